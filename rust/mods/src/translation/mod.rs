//! Translates a program to machine code, which gives the results of the interpreter: the same registers and memory, the same faults, and as much fuel taken.
//!
//! Only what is frequent is translated. The interpreter executes calls of the server and atomic instructions, jumps to places that were not
//! [found](flow::Places::find), and the last instructions when fuel runs out.

mod flow;
mod function;
mod functions;
mod leaving;
#[cfg(test)]
mod tests;
mod writer;

use std::panic;

use crate::{
    calling::{Fault, Host},
    interpreter::{self, Interpreter, Next},
    program::{Code, MemoryPart},
};
use flow::Places;
use functions::{Entry, Functions};
use leaving::Leaving;

/// The machine code of a program.
#[derive(Debug)]
pub(crate) struct Translation {
    /// For each place of the program's code 0, or 1 more than the index of its entry.
    entry_at: Vec<u32>,
    entries: Vec<Entry>,
    functions: Functions,
}

impl Translation {
    /// Translates a program with these functions.
    ///
    /// # Errors
    /// Why that cannot be: this processor is unknown, or the system gives no memory for machine code.
    pub(crate) fn new(
        code: &Code,
        parts: &[MemoryPart],
        functions: impl Iterator<Item = u64>,
    ) -> Result<Self, String> {
        let regions = Places::find(code, parts, functions).regions();
        // A mistake of Cranelift's ends no server on which people play.
        let compiled = panic::catch_unwind(|| Functions::compile(code, &regions));
        let compiled = compiled.map_err(|_| "the translator has failed on it".to_owned())??;
        let mut entry_at = vec![0; code.instructions.len()];
        let mut entries = Vec::new();
        for (function, region) in regions.iter().enumerate() {
            for (number, block) in (0..).zip(region.entries()) {
                entries.push(compiled.entry(function, number));
                entry_at[block.start] = entries.len() as u32;
            }
        }
        Ok(Self {
            entry_at,
            entries,
            functions: compiled,
        })
    }

    #[inline]
    fn entry(&self, place: usize) -> Option<&Entry> {
        let entry = *self.entry_at.get(place)? as usize;
        self.entries.get(entry.wrapping_sub(1))
    }
}

impl interpreter::MachineCode for Translation {
    fn call(
        &self,
        interpreter: &mut Interpreter<'_>,
        function: u64,
        host: &mut dyn Host,
    ) -> Result<u64, Fault> {
        let mut next = interpreter.landing(function)?;
        loop {
            let at = match next {
                Next::At(at) => at,
                Next::Returned(value) => return Ok(value),
            };
            let Some(entry) = self.entry(at) else {
                next = interpreter.run(at, host, |at| self.entry(at).is_some())?;
                continue;
            };
            let (state, memory) = interpreter.state_and_memory();
            next = match self.functions.call(entry, state, memory.raw()) {
                Leaving::Jump(address) => interpreter.landing(address)?,
                Leaving::At(place) => Next::At(place),
                Leaving::LowFuel(place) => return interpreter.finish(place, host),
                Leaving::MemoryFault => return Err(Fault::Memory),
            };
        }
    }
}

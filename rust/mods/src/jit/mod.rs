//! JIT-compiles a program to machine code that behaves exactly like the interpreter: the same
//! registers, memory, faults and fuel use.
//!
//! Only common instructions are compiled. The interpreter executes host calls, atomic instructions,
//! code that was not [discovered](flow::CodeMap::find), and the last instructions before the fuel
//! runs out.

mod exit;
mod flow;
mod function;
mod functions;
#[cfg(test)]
mod tests;
mod writer;

use std::panic;

use crate::{
    calling::Host,
    fault::Fault,
    interpreter::{self, Interpreter, Next},
    program::{Code, MemoryPart},
};
use exit::Exit;
use flow::CodeMap;
use functions::{Entry, Functions};

/// The machine code of a program.
#[derive(Debug)]
pub(crate) struct CompiledProgram {
    /// For each instruction index, 1 plus the index of its entry, or 0 if it has none.
    entry_at: Vec<u32>,
    entries: Vec<Entry>,
    functions: Functions,
}

impl CompiledProgram {
    /// Compiles a program. `functions` are the addresses of its entry points.
    ///
    /// # Errors
    /// Returns a message if the processor is unsupported, the system provides no executable memory,
    /// or Cranelift fails.
    pub(crate) fn new(
        code: &Code,
        parts: &[MemoryPart],
        functions: impl Iterator<Item = u64>,
    ) -> Result<Self, String> {
        let regions = CodeMap::find(code, parts, functions).regions();
        // A bug in Cranelift must not take down a running server.
        let compiled = panic::catch_unwind(|| Functions::compile(code, &regions));
        let compiled = compiled.map_err(|_| "the JIT compiler panicked".to_owned())??;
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
    fn entry(&self, index: usize) -> Option<&Entry> {
        let entry = *self.entry_at.get(index)? as usize;
        self.entries.get(entry.wrapping_sub(1))
    }
}

impl interpreter::MachineCode for CompiledProgram {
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
                Exit::Jump(address) => interpreter.landing(address)?,
                Exit::At(index) => Next::At(index),
                Exit::LowFuel(index) => return interpreter.finish(index, host),
                Exit::MemoryFault => return Err(Fault::Memory),
            };
        }
    }
}

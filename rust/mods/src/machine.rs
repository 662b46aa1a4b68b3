//! Calls the functions of a program in its memory.

use crate::{
    calling::{Ended, Host},
    guest::GuestWriter,
    interpreter::{Interpreter, MachineCode},
    limits::MESSAGE_ADDRESSES,
    memory::Memory,
    program::{Code, MemoryPart},
    server_calls::BYTES_PER_INSTRUCTION,
};

/// A program with its memory.
#[derive(Debug)]
pub(crate) struct Machine {
    code: Code,
    memory: Memory,
    /// Present if the program was JIT-compiled.
    machine_code: Option<Box<dyn MachineCode>>,
}

impl Machine {
    pub(crate) fn new(code: Code, parts: Vec<MemoryPart>) -> Self {
        Self {
            code,
            memory: Memory::new(parts),
            machine_code: None,
        }
    }

    /// JIT-compiles the program. `functions` are the addresses of its entry points.
    #[cfg(feature = "jit")]
    pub(crate) fn jit_compile(
        &mut self,
        functions: impl Iterator<Item = u64>,
    ) -> Result<(), String> {
        let parts = self.memory.parts();
        let compiled = crate::jit::CompiledProgram::new(&self.code, parts, functions)?;
        self.machine_code = Some(Box::new(compiled));
        Ok(())
    }

    /// Calls the function at an address with one argument.
    pub(crate) fn call<H: Host>(
        &mut self,
        function: u64,
        argument: u64,
        fuel: u64,
        host: &mut H,
    ) -> Ended {
        let written = self.memory.written_bytes();
        let mut run = Interpreter::new(&self.code, &mut self.memory, argument, fuel);
        let returned = match &self.machine_code {
            Some(machine_code) => machine_code.call(&mut run, function, host),
            None => run.call(function, host),
        };
        let left = run.state().fuel;
        let undoing = (self.memory.written_bytes() - written) / BYTES_PER_INSTRUCTION;
        Ended {
            returned,
            instructions: if returned.is_ok() {
                fuel - left + undoing as u64
            } else {
                fuel
            },
        }
    }

    pub(crate) fn memory(&self) -> &[u8] {
        self.memory.bytes()
    }

    /// Resets the memory to its initial contents, and returns a writer for the next message.
    pub(crate) fn begin_message(&mut self) -> GuestWriter<'_> {
        self.memory.reset();
        GuestWriter::new(&mut self.memory, MESSAGE_ADDRESSES.start)
    }
}

//! The calling interface between a guest and the server.

use std::fmt;

use crate::memory::Memory;

/// The values of registers a0 to a7.
pub(crate) type Registers = [u64; 8];

/// Handles a guest's host calls. The last register holds the call number.
pub(crate) trait Host {
    /// Returns the result and its cost in instructions, or `None` if the call is invalid or not
    /// allowed.
    fn answer(&mut self, memory: &mut Memory, registers: &Registers) -> Option<(u64, u64)>;
}

/// The result and the cost of a call into the guest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ended {
    pub(crate) returned: Result<u64, Fault>,
    /// The instructions used. A fault is charged all of the fuel.
    pub(crate) instructions: u64,
}

/// Why a mod was stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// The mod executed more than [`FUEL`](crate::FUEL) instructions.
    OutOfFuel,
    /// The mod accessed invalid memory, for example through a null pointer or infinite recursion.
    Memory,
    /// The mod executed an invalid instruction.
    Instruction,
    /// The mod made an unknown host call, or passed invalid arguments.
    HostCall,
    /// The mod's result cannot be read.
    Answer,
    /// The mutation does not fit into the mod's memory.
    Message,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OutOfFuel => "instruction limit exceeded",
            Self::Memory => "invalid memory access: check for null pointers and infinite recursion",
            Self::Instruction => "panic or invalid instruction",
            Self::HostCall => "invalid call to the mod API",
            Self::Answer => "the rejection reason or a modified value is invalid",
            Self::Message => "the change does not fit into the mod's memory",
        })
    }
}

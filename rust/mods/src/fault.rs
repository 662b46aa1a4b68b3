//! The ways in which a call into a mod can fail.

use std::fmt;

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

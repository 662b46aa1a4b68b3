//! The calling interface between a guest and the server.

use crate::{fault::Fault, memory::Memory};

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

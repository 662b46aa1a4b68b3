//! The interface that each compared library implements.

use synced_tests::{Outcome, clock::Nanos, meter::CpuTime, relay::Relay};

/// A connected client.
pub(super) trait PoseClient: Send {
    /// Sends a new pose of so many objects.
    fn send(&mut self, objects: u32) -> Outcome;

    /// Calls `received` with the object of each new message, and when it was sent.
    fn receive(&mut self, received: &mut dyn FnMut(u32, Nanos)) -> Outcome;
}

/// A server and its connected clients.
pub(super) struct RelaySession {
    pub mover: Box<dyn PoseClient>,
    pub clients: Vec<Box<dyn PoseClient>>,
    /// In front of the first client.
    pub relay: Relay,
    /// Processor time that the server has had. The server ends when this is dropped.
    pub server_cpu: Box<dyn Fn() -> Outcome<CpuTime>>,
}

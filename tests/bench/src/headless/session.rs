//! The interface that each compared library implements.

use synced_harness::{Outcome, clock::Nanos, meter::CpuTime, relay::Relay};

/// A connected client.
pub(super) trait PoseClient: Send {
    /// Sends a new pose for each of `objects` objects.
    fn send(&mut self, objects: u32) -> Outcome;

    /// Calls `received` with the object and the send time of each new message.
    fn receive(&mut self, received: &mut dyn FnMut(u32, Nanos)) -> Outcome;
}

/// A server and its connected clients.
pub(super) struct RelaySession {
    pub(crate) mover: Box<dyn PoseClient>,
    pub(crate) clients: Vec<Box<dyn PoseClient>>,
    /// The relay in front of the first client.
    pub(crate) relay: Relay,
    /// Returns the server's CPU time. Dropping this stops the server.
    pub(crate) server_cpu: Box<dyn Fn() -> Outcome<CpuTime>>,
}

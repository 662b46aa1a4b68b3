//! The driver's interface to a source of events.

use std::convert::Infallible;

use crate::limits::OUTPUTS_MAX;

/// The player connections or the peer connections of a logic `L`.
pub(crate) trait ConnectionGroup<L> {
    type Event: Send;

    /// Waits for the next event. Returns `None` if the event need not be passed to the logic.
    /// Cancel-safe.
    fn next_event(&mut self) -> impl Future<Output = Option<Self::Event>> + Send;

    /// Passes an event to the logic.
    fn handle_event(&mut self, logic: &mut L, event: Self::Event);

    /// Passes a bounded number of queued events to the logic.
    fn handle_pending(&mut self, logic: &mut L);

    /// Performs the logic's next output for this group. Returns `None` if there is no output.
    fn perform_output(&mut self, logic: &mut L) -> Option<()>;

    /// Performs at most [`OUTPUTS_MAX`] outputs, and returns their number.
    fn perform_outputs(&mut self, logic: &mut L) -> usize {
        (0..OUTPUTS_MAX)
            .map_while(|_| self.perform_output(logic))
            .count()
    }

    /// Stops accepting connections, and closes each connection once its frames are delivered.
    fn begin_shutdown(&mut self, _: &mut L) {}

    /// Waits for the connections to close, notifies the logic, and releases all resources.
    fn finish_shutdown(&mut self, logic: &mut L) -> impl Future<Output = ()> + Send;
}

/// An empty group, for clients and for servers that are embedded in a game.
#[derive(Debug)]
pub(crate) struct NoPeers;

impl<L: Send> ConnectionGroup<L> for NoPeers {
    type Event = Infallible;

    async fn next_event(&mut self) -> Option<Infallible> {
        std::future::pending().await
    }

    fn handle_event(&mut self, _: &mut L, _: Infallible) {}

    fn handle_pending(&mut self, _: &mut L) {}

    fn perform_output(&mut self, _: &mut L) -> Option<()> {
        None
    }

    async fn finish_shutdown(&mut self, _: &mut L) {}
}

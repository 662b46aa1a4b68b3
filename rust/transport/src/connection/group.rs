//! The driver's interface to a group of connections: those with players, or those with the other servers of a cluster.

/// A group of connections that the driver serves. That with the other servers includes the disk.
pub(crate) trait ConnectionGroup<L> {
    /// Something that the logic must be notified of.
    type Event: Send;

    /// Waits for the next event. Cancel-safe.
    fn next_event(&mut self) -> impl Future<Output = Self::Event> + Send;

    /// Passes an event to the logic.
    fn handle_event(&mut self, logic: &mut L, event: Self::Event);

    /// Passes the other events that are already there to the logic, datagrams first, and a limited number of each kind so that none
    /// starves the others.
    fn handle_pending(&mut self, logic: &mut L);

    /// Performs the logic's outputs, at most [`OUTPUTS_MAX`](crate::limits::OUTPUTS_MAX), and returns their number.
    fn perform_outputs(&mut self, logic: &mut L) -> usize;

    /// Stops accepting connections, and closes each one once its queued data has been delivered.
    fn begin_shutdown(&mut self, logic: &mut L);

    /// Waits for this until its timeout, notifies the logic of each closed connection, and closes the endpoint.
    fn finish_shutdown(&mut self, logic: &mut L) -> impl Future<Output = ()> + Send;
}

/// A server alone has no other servers, and no disk.
#[derive(Debug)]
pub(crate) struct NoPeers;

impl<L: Send> ConnectionGroup<L> for NoPeers {
    type Event = std::convert::Infallible;

    async fn next_event(&mut self) -> Self::Event {
        std::future::pending().await
    }

    fn handle_event(&mut self, _: &mut L, event: Self::Event) {
        match event {}
    }

    fn handle_pending(&mut self, _: &mut L) {}

    fn perform_outputs(&mut self, _: &mut L) -> usize {
        0
    }

    fn begin_shutdown(&mut self, _: &mut L) {}

    async fn finish_shutdown(&mut self, _: &mut L) {}
}

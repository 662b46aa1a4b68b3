//! A congestion controller with a fixed window.
//!
//! A controller that shrinks its window on loss queues datagrams behind the data in flight. With a
//! round-trip time of 100 ms and 1 % random loss, this adds hundreds of milliseconds to the tail
//! latency of live samples. A fixed window adds neither latency nor loss.
//!
//! This is *not* congestion control, which RFC 9221 section 5.4 requires for datagrams. The logic
//! must limit its send rate, and lower the rate when [`TransportStats`](crate::TransportStats)
//! reports loss.

use std::{any::Any, sync::Arc, time::Instant};

use quinn::congestion::{Controller, ControllerFactory};

/// A congestion window that never changes, in bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FixedWindow {
    bytes: u64,
}

impl FixedWindow {
    pub(crate) const fn new(bytes: u64) -> Self {
        Self { bytes }
    }
}

impl Controller for FixedWindow {
    fn on_congestion_event(&mut self, _: Instant, _: Instant, _: bool, _: u64) {}

    fn on_mtu_update(&mut self, _: u16) {}

    fn window(&self) -> u64 {
        self.bytes
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(*self)
    }

    fn initial_window(&self) -> u64 {
        self.bytes
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}

impl ControllerFactory for FixedWindow {
    fn build(self: Arc<Self>, _: Instant, _: u16) -> Box<dyn Controller> {
        Box::new(*self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_does_not_shrink_the_window() {
        let mut window = FixedWindow { bytes: 1000 };
        let now = Instant::now();
        window.on_congestion_event(now, now, true, 500);
        assert_eq!(window.window(), 1000);
    }
}

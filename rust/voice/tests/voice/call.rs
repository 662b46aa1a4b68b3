//! Carries frames over a network to a listener.

use std::collections::VecDeque;

use synced_protocol::{time::Micros, voice::Frame};
use synced_testbed::{Purpose, Random};
use synced_voice::Playout;

use crate::sound::{SAMPLES_PER_MS, START};

pub(crate) const NETWORK: Micros = Micros::from_millis(40);

/// Replaces the times of sending with times of arrival, and loses a share of the frames.
pub(crate) fn transmit(
    sent: &[(Micros, Frame)],
    loss: f64,
    jitter_ms: u64,
    seed: u64,
) -> Vec<(Micros, Frame)> {
    let mut random = Random::new(seed, Purpose::Network);
    let arrive = |&(at, frame): &(Micros, Frame)| {
        let jitter = Micros(random.between([0, jitter_ms * 1000]));
        (!random.chance(loss)).then_some((at + NETWORK + jitter, frame))
    };
    sent.iter().filter_map(arrive).collect()
}

/// Pulls blocks of 2 ms from a playout.
pub(crate) struct Listener {
    pub(crate) playout: Playout,
    pub(crate) now: Micros,
    /// The duration of a block by the local clock.
    pub(crate) block_ns: u64,
    nanos: u64,
    arrivals: VecDeque<(Micros, Frame)>,
}

impl Listener {
    pub(crate) fn new(mut arrivals: Vec<(Micros, Frame)>) -> Self {
        arrivals.sort_by_key(|(at, _)| *at);
        let playout = Playout::new().unwrap();
        Self {
            playout,
            now: START,
            block_ns: 2_000_000,
            nanos: 0,
            arrivals: arrivals.into(),
        }
    }

    pub(crate) fn listen(&mut self, millis: usize) -> Vec<f32> {
        let mut heard = vec![0.0; millis * SAMPLES_PER_MS];
        self.fill(&mut heard);
        heard
    }

    pub(crate) fn fill(&mut self, heard: &mut [f32]) {
        for block in heard.chunks_mut(2 * SAMPLES_PER_MS) {
            while let Some((at, frame)) = self.arrivals.pop_front_if(|(at, _)| *at <= self.now) {
                self.playout.receive(&frame, at);
            }
            self.playout.pull(block, self.now, 0);
            self.nanos += self.block_ns;
            self.now = self.now + Micros(self.nanos / 1000);
            self.nanos %= 1000;
        }
    }

    /// The delay from mouth to ear in milliseconds, without the network's.
    pub(crate) fn delay_ms(&self) -> u64 {
        (self.playout.delay() - NETWORK).0 / 1000
    }
}

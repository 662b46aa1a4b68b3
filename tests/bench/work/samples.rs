//! Samples of a moving hand, and the datagrams that carry them.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    input::{InputFrame, Precision},
    live::{Fit, LiveWriter, relay_header},
    time::Micros,
};
use synced_testbed::motion::{Curve, add_noise};

use super::fixtures::EPOCH;

/// The samples per batch: the new samples, and those of the two previous batches for redundancy.
pub(crate) const SAMPLES: usize = 12;
/// When the motion starts.
const START: Micros = Micros(EPOCH.0 - 1_000_000);

/// Returns the samples, with sensor noise, of the batch sent at `sent_at`.
pub(crate) fn hand(sent_at: Micros) -> Vec<InputFrame> {
    let begin = sent_at - Micros::from_millis(SAMPLES as u64);
    let mut samples = Curve::Wave.captured(begin.since(START).as_secs_f64(), SAMPLES, begin);
    add_noise(&mut samples, 1);
    samples
}

/// The datagrams of one tracked hand.
pub(crate) struct Datagrams {
    writer: LiveWriter,
    sequence: u32,
    hand: NodeId,
}

impl Datagrams {
    pub(crate) fn new(hand: NodeId) -> Self {
        Self {
            writer: LiveWriter::default(),
            sequence: 0,
            hand,
        }
    }

    /// The next datagram, as the player sends it.
    pub(crate) fn next(&mut self, sent_at: Micros) -> Vec<u8> {
        self.sequence += 1;
        let samples = hand(sent_at);
        self.writer.begin(self.sequence, sent_at);
        assert_eq!(
            self.writer.input(self.hand, &samples, Precision::Fine),
            Fit::Written
        );
        self.writer.bytes().to_vec()
    }

    /// The next datagram, as the leader relays it.
    pub(crate) fn next_relayed(&mut self, player: PlayerId, sent_at: Micros) -> Vec<u8> {
        let bytes = self.next(sent_at);
        let header = relay_header(player, HlcTimestamp::from_physical(sent_at));
        [&header, &bytes[1..]].concat()
    }
}

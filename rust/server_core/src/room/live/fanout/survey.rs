//! What the plans of all receivers need to know about the senders, collected once for them.

use std::ops::Range;

use synced_protocol::{id::NodeId, input::Lod};

use super::{super::positions::NodePositions, sender::Sender};

/// A tracked node and its reported position.
pub(super) type PlacedTracker = (NodeId, Option<[f32; 3]>);

#[derive(Debug, Default)]
pub(super) struct Survey {
    senders: Vec<([f32; Lod::COUNT], Range<usize>)>,
    trackers: Vec<PlacedTracker>,
}

impl Survey {
    pub(super) fn renew<'a>(
        &mut self,
        senders: impl Iterator<Item = &'a Sender>,
        positions: &NodePositions,
    ) {
        self.senders.clear();
        self.trackers.clear();
        for sender in senders {
            let (start, tracks) = (self.trackers.len(), sender.tracks().iter());
            self.trackers
                .extend(tracks.map(|track| (track.node(), positions.get(track.node()))));
            self.senders
                .push((sender.rates(), start..self.trackers.len()));
        }
    }

    /// Iterates over each sender's [rates](Sender::rates) and trackers.
    pub(super) fn senders(&self) -> impl Iterator<Item = (&[f32; Lod::COUNT], &[PlacedTracker])> {
        self.senders
            .iter()
            .map(|(rates, range)| (rates, &self.trackers[range.clone()]))
    }

    /// Returns the trackers of the sender at a position among the [senders](Self::senders).
    pub(super) fn trackers_of(&self, sender: usize) -> &[PlacedTracker] {
        self.senders()
            .nth(sender)
            .map_or(&[], |(_, trackers)| trackers)
    }
}

//! One player's trackers, encoded once for each LOD that a receiver uses.

use std::sync::Arc;

use synced_protocol::{
    id::{NodeId, PlayerId, mix},
    input::{InputFrame, Lod},
    limits::PACKET_OVERHEAD_BYTES,
    live::{BlockKind, DEMAND_LIFETIME, Group, NodeRef},
    time::Micros,
};

use super::{
    link::Link,
    track::{Reducer, Track, whole_millisecond},
    update::{Update, UpdatePool},
};
use crate::config::{DETAIL_PLAN_INTERVAL, REDUCED_TRACKERS_MAX};

/// The assumed size of a record until one has been measured, and the size of a group's header.
const RECORD_BYTES: f32 = 18.0;
const GROUP_BYTES: f32 = 4.5;
/// The weight of a new measurement in a moving average.
const SMOOTHING: f32 = 0.2;
/// A datagram that is at most this early still ends an LOD's interval.
const EARLY_MAX: Micros = Micros::from_millis(5);
/// The shortest mean interval at the full rate. It passes each frame of a game at 120 fps.
const FULL_RATE_SPACING: Micros = Micros::from_millis(8);
/// A stream counts as paused after this time without a datagram.
pub(super) const PAUSE: Micros = Micros::from_millis(100);

#[derive(Debug)]
pub(super) struct Sender {
    player: PlayerId,
    tracks: Vec<Track>,
    /// One link for each receiver, in the order of the receivers.
    links: Vec<Link>,
    lods: [LodState; Lod::COUNT],
    /// The local time of the last datagram, and the latest send time.
    heard_at: Micros,
    sent_at: Micros,
    /// The bytes of the datagrams since a local time.
    meter: (Micros, usize),
    /// The rate of the exact LOD, in bytes per second.
    exact_rate: f32,
}

#[derive(Debug, Clone, Copy, Default)]
struct LodState {
    /// The time until which the LOD is encoded.
    used_until: Micros,
    /// The times until which this server, and any server, asks the sender for the LOD.
    asked_until: Micros,
    needed_until: Micros,
    /// The send time from which the next records are due. `None` while the LOD is unused.
    due_at: Option<Micros>,
    /// The send time of the last records.
    encoded_at: Micros,
    /// The average size of one interval's records.
    bytes: Option<f32>,
}

impl LodState {
    /// If records are due at the send time `sent_at`, schedules the next ones, and returns the time
    /// that the due ones cover.
    #[inline]
    fn take_due(&mut self, lod: Lod, player: PlayerId, sent_at: Micros) -> Option<Micros> {
        let interval = lod.interval();
        let spacing = if lod < Lod::HALF_RATE {
            FULL_RATE_SPACING
        } else {
            interval
        };
        let (next, span) = match self.due_at {
            Some(due_at) if sent_at + EARLY_MAX < due_at => return None,
            Some(due_at) => (
                due_at.max(sent_at - EARLY_MAX) + spacing,
                sent_at.since(self.encoded_at).max(spacing),
            ),
            // A new receiver starts the LODs of all senders at once. Steps of a whole
            // interval between datagrams keep each LOD in phase with them.
            None => {
                let step = Lod::HALF_RATE.interval().min(spacing).0;
                let steps = 1 + mix(player.0.into()) % (spacing.0 / step);
                (sent_at + Micros(steps * step), interval)
            }
        };
        (self.due_at, self.encoded_at) = (Some(next), sent_at);
        Some(span)
    }
}

/// The buffers in which records are encoded.
#[derive(Debug, Default)]
pub(super) struct Encoder {
    reducer: Reducer,
    pool: UpdatePool,
}

impl Sender {
    /// Creates a sender that stays at its full rate until the other servers have had time to report
    /// their needs.
    pub(super) fn new(now: Micros, player: PlayerId, links: Vec<Link>) -> Self {
        let mut sender = Self {
            player,
            tracks: Vec::new(),
            links,
            lods: Default::default(),
            heard_at: now,
            sent_at: Micros::ZERO,
            meter: (now, 0),
            exact_rate: 0.0,
        };
        sender.need(now, Lod::EXACT);
        // An unseen receiver would otherwise start these LODs with its next plan, whose time
        // depends on what has entered its view.
        sender.use_fine_lods(now, Lod::FINEST_REDUCED);
        sender
    }

    pub(super) fn tracks(&self) -> &[Track] {
        &self.tracks
    }

    pub(super) const fn links_mut(&mut self) -> &mut Vec<Link> {
        &mut self.links
    }

    pub(super) fn link(&self, receiver: usize) -> Link {
        self.links[receiver]
    }

    pub(super) const fn heard_at(&self) -> Micros {
        self.heard_at
    }

    /// Stores a block. Returns the node of a track that had to make room for it.
    pub(super) fn add(
        &mut self,
        now: Micros,
        node: NodeId,
        name: NodeRef,
        block: &BlockKind<'_>,
        frames: &[InputFrame],
    ) -> Option<NodeId> {
        if let Some(track) = self.tracks.iter_mut().find(|track| track.node() == node) {
            track.add(now, name, block, frames);
            return None;
        }
        let oldest = self
            .tracks
            .iter()
            .min_by_key(|track| track.heard_at())
            .map(Track::node);
        let evicted = oldest.filter(|_| self.tracks.len() == REDUCED_TRACKERS_MAX);
        self.tracks.retain(|track| Some(track.node()) != evicted);
        let mut track = Track::new(node);
        track.add(now, name, block, frames);
        self.tracks.push(track);
        evicted
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.tracks.retain(|track| track.node() != node);
    }

    /// Counts a datagram whose blocks have been added.
    pub(super) fn count(&mut self, now: Micros, sent_at: Micros, bytes: usize) {
        (self.heard_at, self.sent_at) = (now, self.sent_at.max(sent_at));
        self.meter.1 += bytes + PACKET_OVERHEAD_BYTES;
        let elapsed = now.since(self.meter.0);
        if elapsed >= DETAIL_PLAN_INTERVAL {
            // The rate of a sender that was asked for less does not show what it would send.
            let kept = if self.demand(now) == Lod::EXACT {
                1.0 - SMOOTHING
            } else {
                1.0
            };
            self.exact_rate =
                (self.meter.1 as f32 / elapsed.as_secs_f64() as f32).max(self.exact_rate * kept);
            self.meter = (now, 0);
        }
    }

    /// Encodes the LODs that are due. Following the sender's datagrams instead of a timer adds
    /// no delay, and spreads the senders over time.
    pub(super) fn encode(
        &mut self,
        now: Micros,
        encoder: &mut Encoder,
    ) -> [Option<Arc<Update>>; Lod::COUNT] {
        let mut updates = [const { None }; Lod::COUNT];
        let sent_at = self.sent_at + now.since(self.heard_at);
        let time = self
            .tracks
            .iter()
            .map(Track::time)
            .fold(whole_millisecond(self.sent_at), Micros::max);
        let is_used = |lod: &Lod| self.lods[lod.index()].used_until > now;
        let (reference, mut trend) = (Lod::all().skip(1).find(is_used), 1.0);
        for (lod, state) in Lod::all().zip(&mut self.lods).skip(1) {
            if state.used_until <= now {
                state.due_at = None;
                continue;
            }
            let Some(span) = state.take_due(lod, self.player, sent_at) else {
                continue;
            };
            let group = Group {
                player: self.player,
                lod,
                time,
            };
            let update = encoder.pool.create(now, group, |update| {
                for track in &mut self.tracks {
                    if let Some((record, has_event)) = track.encode(group, &mut encoder.reducer) {
                        update.add(track.node(), record, has_event);
                    }
                }
            });
            let size = GROUP_BYTES + update.size() as f32;
            updates[lod.index()] = Some(update).filter(|update| update.size() > 0);
            // A sender that was asked for a lower rate does not show what this LOD costs.
            let size = size * (lod.interval().0 as f32 / span.0 as f32).max(1.0);
            let average = state.bytes.get_or_insert(size);
            let before = *average;
            *average += (size - before) * SMOOTHING;
            if Some(lod) == reference {
                trend = *average / before;
            }
        }
        // The cost of unused LODs follows the motion too. An LOD that was once too expensive
        // would otherwise never be chosen again.
        for state in self.lods.iter_mut().filter(|state| state.used_until <= now) {
            state.bytes = state.bytes.map(|bytes| bytes * trend);
        }
        for track in &mut self.tracks {
            track.trim(|lod| self.lods[lod.index()].used_until > now);
        }
        updates
    }

    /// Encodes the newest state of a tracker whose stream has paused.
    pub(super) fn encode_paused(
        &self,
        now: Micros,
        node: NodeId,
        encoder: &mut Encoder,
    ) -> Option<Arc<Update>> {
        let track = self
            .tracks
            .iter()
            .find(|track| track.node() == node && now.since(track.heard_at()) >= PAUSE)?;
        let group = Group {
            player: self.player,
            lod: Lod::EXACT,
            time: track.time(),
        };
        let record = track.encode_whole(group, &mut encoder.reducer)?;
        Some(
            encoder
                .pool
                .create(now, group, |update| update.add(node, record, false)),
        )
    }

    /// Returns the bytes per second of each LOD.
    pub(super) fn rates(&self) -> [f32; Lod::COUNT] {
        let mut rates = [self.exact_rate; Lod::COUNT];
        let assumed = GROUP_BYTES + RECORD_BYTES * self.tracks.len() as f32;
        for (lod, state) in Lod::all().zip(&self.lods).skip(1) {
            let per_second = 1e6 / lod.interval().0 as f32;
            rates[lod.index()] = state
                .bytes
                .map_or((assumed * per_second).min(self.exact_rate), |bytes| {
                    bytes * per_second
                });
        }
        rates
    }

    /// Records that a receiver of this server uses an LOD.
    pub(super) fn use_lod(&mut self, now: Micros, lod: Lod) {
        self.lods[lod.index()].used_until = now + Micros(2 * DETAIL_PLAN_INTERVAL.0);
    }

    /// Asks the sender for an LOD, on behalf of a receiver of this server.
    pub(super) fn ask(&mut self, now: Micros, lod: Lod) {
        self.lods[lod.index()].asked_until = now + Micros(2 * DETAIL_PLAN_INTERVAL.0);
        self.need(now, lod);
    }

    /// Provides for a receiver whose position the sender must not learn, wherever that receiver is.
    /// `finest` is the finest LOD that the room's size and the server's load allow.
    pub(super) fn serve_unseen(&mut self, now: Micros, finest: Lod) {
        self.ask(now, finest.max(Lod::DISTANT));
        // An accomplice could tell from its first records whether an LOD was already in use.
        self.use_fine_lods(now, finest);
    }

    fn use_fine_lods(&mut self, now: Micros, finest: Lod) {
        let lods = finest..=finest.max(Lod::DISTANT);
        for lod in Lod::all().filter(|lod| lods.contains(lod)) {
            self.use_lod(now, lod);
        }
    }

    /// Records that a receiver of any server needs an LOD.
    pub(super) fn need(&mut self, now: Micros, lod: Lod) {
        self.lods[lod.index()].needed_until = now + DEMAND_LIFETIME;
    }

    /// Returns the finest LOD that this server asks for.
    pub(super) fn local_demand(&self, now: Micros) -> Option<Lod> {
        Lod::all().find(|lod| self.lods[lod.index()].asked_until > now)
    }

    /// Returns the finest LOD that any receiver needs. Without receivers, it is one whose
    /// datagrams are frequent enough for the first that arrives.
    pub(super) fn demand(&self, now: Micros) -> Lod {
        Lod::all()
            .find(|lod| self.lods[lod.index()].needed_until > now)
            .unwrap_or(Lod::FINEST_REDUCED)
    }
}

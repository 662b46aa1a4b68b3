//! The client of someone who watches a recording.
//!
//! A spectator takes the place of a [`Session`](crate::Session) at the far end of a
//! [`SessionChannel`]. It emits the same events through the same code, so a game applies a
//! recording like a session. It is not among the players, and rejects every proposal.

use rtrb::Consumer;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    live::Datagram,
    message::LiveEntry,
    mutation::{Mutation, Origin, Rejection, Transaction},
    short_text::Reason,
    time::Micros,
    update::{Update, ViewChange},
};
use synced_world::{Effect, Node, World};

use crate::{
    command::SessionCommand,
    config::PlayoutConfig,
    downstream::{Downstream, ReceivedDatagram},
    event::{CommitEnd, EndReason, Joined, PlaybackPoint, SessionEvent},
    event_queue::{EventQueue, memory_bytes},
    replica::{self, UpdateParts},
    session_channel::{BoundedRing, SessionChannel, ring_buffers},
    stats::{ClientStats, Counters, WorldStats},
    world_diff,
};

/// The spectator's player id, which no server reaches.
pub const SPECTATOR: PlayerId = PlayerId(PlayerId::MAX.0 - 1);

/// Turns the entries of a recording into the events of a session.
///
/// Pass it an entry only after [`exchange`](Self::exchange) has returned `true`. The game's pace
/// then limits the memory of the waiting events.
#[derive(Debug)]
pub struct Spectator {
    commands: Consumer<SessionCommand>,
    ring: BoundedRing<SessionEvent>,
    events: EventQueue,
    world: World,
    has_joined: bool,
    has_ended: bool,
    playout: PlayoutConfig,
    downstream: Downstream,
    counters: Counters,
    effects: Vec<Effect>,
    /// The world in the last statistics.
    reported: Option<WorldStats>,
}

impl Spectator {
    /// Creates a spectator and the game's end of its channel, which wakes no thread.
    #[must_use]
    pub fn new(playout: PlayoutConfig) -> (SessionChannel, Self) {
        let (channel, commands, ring, _) = ring_buffers(HlcTimestamp::ZERO, || {});
        let spectator = Self {
            commands,
            ring,
            events: EventQueue::default(),
            world: World::new(),
            has_joined: false,
            has_ended: false,
            playout,
            downstream: Downstream::new(playout),
            counters: Counters::default(),
            effects: Vec::new(),
            reported: None,
        };
        (channel, spectator)
    }

    /// Answers the game's commands and passes events to it. Returns whether all events have fit
    /// into the channel.
    pub fn exchange(&mut self) -> bool {
        while let Ok(command) = self.commands.pop() {
            if let SessionCommand::Propose { seq, transaction } = command {
                let reason = self.rejection(&transaction);
                self.events
                    .push_back(SessionEvent::Rejected { seq, reason });
            }
        }
        self.ring.fill(|| self.events.pop_front(), memory_bytes);
        !self.ring.has_overflow()
    }

    /// Whether the session has ended, so that only [`exchange`](Self::exchange) is left to do.
    #[must_use]
    pub const fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Ends the session, because the recording cannot be played for this reason.
    pub fn fail(&mut self, reason: String) {
        self.has_ended = true;
        let reason = EndReason::Unplayable(reason);
        self.events.push_back(SessionEvent::Ended(reason));
    }

    /// Moves to the world of the session time `at`, as one commit without calls, and drops all live
    /// data. `now` is local time.
    pub fn jump(&mut self, now: Micros, at: Micros, world: World) {
        if world.player(SPECTATOR).is_some() {
            return self.fail(format!("it names {SPECTATOR}, who cannot exist"));
        }
        if !self.has_joined {
            self.events.push_back(SessionEvent::Welcomed(SPECTATOR));
        }
        self.events.push_back(SessionEvent::PlaybackJumped(at));
        let mut emit = |event| self.events.push_back(event);
        remove_incomplete_scenes(&mut self.world, &world, &mut emit);
        world_diff::emit_diff(&self.world, &world, emit);
        self.world = world;
        self.downstream = Downstream::new(self.playout);
        self.end_commit(now, HlcTimestamp::from_physical(at));
    }

    /// Plays a commit. `now` is local time.
    pub fn update(&mut self, now: Micros, update: Update) {
        let hlc = update.hlc;
        let applied = replica::apply(
            &mut self.world,
            UpdateParts::default(),
            update,
            SPECTATOR,
            &mut self.effects,
            &mut self.events,
        );
        if applied.is_err() || self.world.player(SPECTATOR).is_some() {
            return self.fail("it has a change that no room can make".to_owned());
        }
        self.downstream.committed(hlc, &self.effects, &self.world);
        self.end_commit(now, hlc);
    }

    /// Plays a live value that reached the server at the session time `at`.
    pub fn value(&mut self, at: Micros, entry: LiveEntry) {
        let emit = |event| self.events.push_back(event);
        self.downstream
            .receive_recorded(entry, at, &self.world, emit);
    }

    /// Plays a relayed datagram that reached the server at the session time `at`. A malformed one
    /// is dropped, as it is in a session.
    pub fn hands(&mut self, at: Micros, datagram: &[u8]) {
        let Ok(Datagram::Down { player, live, .. }) = Datagram::decode(datagram) else {
            return;
        };
        let received = ReceivedDatagram {
            player,
            live,
            relayed_at: at,
            at,
        };
        let emit = |event| {
            if self.events.takes_snapshot_live() {
                self.events.push_back(event);
            }
        };
        let result = self
            .downstream
            .receive(received, &self.world, &mut self.counters, emit);
        self.counters.datagrams_malformed += u64::from(result.is_err());
    }

    /// Reports that everything up to a point has been played. The first call completes the join.
    pub fn played(&mut self, point: PlaybackPoint) {
        let world = WorldStats {
            log_index: self.world.log_index().0,
            digest: self.world.digest(),
            nodes: self.world.nodes().len() as u64,
        };
        if self.reported.replace(world) != Some(world) {
            self.events
                .push_back(SessionEvent::Stats(Box::new(ClientStats {
                    world,
                    counters: self.counters,
                    ..ClientStats::default()
                })));
        }
        if !std::mem::replace(&mut self.has_joined, true) {
            self.events.push_back(SessionEvent::Joined(Joined {
                player: SPECTATOR,
                resumed: false,
                is_absent: false,
                has_returned: false,
                last_spawn_counter: 0,
                log_index: self.world.log_index(),
            }));
        }
        self.events.push_back(SessionEvent::Played(point));
    }

    fn end_commit(&mut self, now: Micros, hlc: HlcTimestamp) {
        self.events.push_back(SessionEvent::CommitEnd(CommitEnd {
            log_index: self.world.log_index(),
            hlc,
            own: None,
            received_at: now,
        }));
    }

    /// As in a session, a game learns that a node of its scene was despawned by declaring it.
    fn rejection(&self, transaction: &Transaction) -> Rejection {
        match transaction.steps.first() {
            Some(Mutation::Spawn(spawn)) if self.world.is_despawned(spawn.node) => {
                Rejection::NodeDespawned(spawn.node)
            }
            _ => Rejection::AgainstRules(Reason::new("a recording cannot be changed")),
        }
    }
}

/// Removes the spawned scenes that have lost a part which they have in `new`. A game can get a part
/// back only by instantiating its scene again.
fn remove_incomplete_scenes(old: &mut World, new: &World, mut emit: impl FnMut(SessionEvent)) {
    let returning = new
        .nodes()
        .filter(|node| node.origin() == Origin::Part && old.node(node.id()).is_none());
    let is_scene = |node: &&Node| matches!(node.origin(), Origin::Scene { .. });
    let scenes: Vec<NodeId> = returning
        .filter_map(|part| new.lineage(part.id()).find(is_scene).map(Node::id))
        .collect();
    for node in scenes {
        old.begin_update(old.log_index());
        let despawn = ViewChange::Despawn(node);
        if old.node(node).is_some() && old.apply_change(&despawn, &mut Vec::new()).is_ok() {
            emit(SessionEvent::Despawned { node });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use synced_protocol::{
        id::ClientSeq,
        message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
        mutation::Spawn,
    };
    use synced_testbed::builders::{authored_node, scene_instance, steps, under};

    use super::*;

    fn commit(world: &mut World, change: Change) {
        let hlc = HlcTimestamp::ZERO;
        let (index, entry) = (world.log_index().next(), LogEntry::new(hlc, change));
        _ = world.apply(index, &entry, &mut Vec::new()).unwrap();
    }

    fn world_of(player: PlayerId) -> World {
        let mut world = World::new();
        let joined = Change::PlayerJoined {
            player: PlayerEntry {
                player,
                ..PlayerEntry::default()
            },
            key_hash: JoinKeyHash::default(),
            network: NetworkHash::UNKNOWN,
            admission: None,
        };
        commit(&mut world, joined);
        world
    }

    /// Returns the events of the jump from the first world to the second.
    fn jump(worlds: [World; 2]) -> Vec<SessionEvent> {
        let (mut channel, mut spectator) = Spectator::new(PlayoutConfig::default());
        let [_, events] = worlds.map(|world| {
            spectator.jump(Micros::ZERO, Micros::ZERO, world);
            assert!(spectator.exchange());
            std::iter::from_fn(|| channel.next_event()).collect()
        });
        events
    }

    #[test]
    fn a_seek_to_before_the_despawn_of_a_part_spawns_its_scene_again() {
        let player = PlayerId(1);
        let cup = NodeId::spawned(player, 1);
        let lid = NodeId::derived(cup, "Lid");
        let part = Spawn {
            origin: Origin::Part,
            parent: under(cup),
            owner: player,
            ..authored_node(lid)
        };
        let proposal = |seq, transaction| Change::Transaction {
            player,
            seq: ClientSeq(seq),
            transaction,
        };
        let mut early = world_of(player);
        let spawns = [scene_instance(cup, player), part].map(Mutation::Spawn);
        commit(&mut early, proposal(1, steps(spawns)));
        let mut late = early.clone();
        commit(
            &mut late,
            proposal(2, Mutation::Despawn { node: lid }.into()),
        );

        let changes = jump([late, early])
            .into_iter()
            .filter_map(|event| match event {
                SessionEvent::Despawned { node } => Some(("despawned", node)),
                SessionEvent::Spawned(entry) => Some(("spawned", entry.spawn.node)),
                _ => None,
            });
        let expected = [("despawned", cup), ("spawned", cup), ("spawned", lid)];
        assert_eq!(changes.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_recording_cannot_make_the_spectator_a_player() {
        let events = jump([World::new(), world_of(SPECTATOR)]);
        assert_matches!(*events, [SessionEvent::Ended(EndReason::Unplayable(_))]);
    }
}

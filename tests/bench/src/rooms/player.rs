//! The schedule of a bot in a room, and the times that it measures.

use synced_client::event::SessionEvent;
use synced_harness::{
    Outcome,
    bot::{Bot, spawn::spawn_own},
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PropertyId, ServerId},
    mutation::{Lane, Mutation},
    room::RoomCode,
    time::Micros,
    value::Value,
};
use synced_testbed::builders::{property, set};
use synced_transport::clock;

/// A player pauses while this many writes are unconfirmed.
const PENDING_MAX: usize = 256;

/// The confirmed writes of a player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Writing {
    pub(super) hz: u64,
    pub(super) bytes: usize,
}

impl Writing {
    pub(super) const NONE: Self = Self { hz: 0, bytes: 0 };
}

/// The time until a probing write was confirmed.
pub(super) struct Pause {
    pub(super) time: Micros,
    /// The player's server at the time of the write.
    pub(super) server: ServerId,
    /// The room's leader at that time.
    pub(super) leader: ServerId,
}

struct Probe {
    seq: ClientSeq,
    server: ServerId,
    leader: ServerId,
    time: Option<Micros>,
}

pub(super) struct RoomPlayer {
    bot: Bot,
    writing: Writing,
    started_at: Micros,
    join_time: Option<Micros>,
    node: Option<NodeId>,
    next_write: Micros,
    writes: u64,
    probe: Option<Probe>,
}

impl RoomPlayer {
    pub(super) const fn new(bot: Bot, started_at: Micros, writing: Writing) -> Self {
        Self {
            bot,
            writing,
            started_at,
            join_time: None,
            node: None,
            next_write: started_at,
            writes: 0,
            probe: None,
        }
    }

    pub(super) const fn writing(&self) -> Writing {
        self.writing
    }

    /// The room's code and the time that joining took, once the player's node is confirmed.
    pub(super) fn arrival(&self) -> Option<(RoomCode, Micros)> {
        let arrival = self.bot.seen().room.zip(self.join_time);
        arrival.filter(|_| self.bot.proposals().confirmed() > 0)
    }

    pub(super) fn is_settled(&self) -> bool {
        self.bot.proposals().pending() == 0
    }

    pub(super) const fn stop_writing(&mut self) {
        self.writing.hz = 0;
    }

    pub(super) fn into_client(self) -> Bot {
        self.bot
    }

    /// Handles all events and makes the write that is due. `on_confirmed` receives the latencies.
    pub(super) fn run_frame(&mut self, mut on_confirmed: impl FnMut(Micros)) -> Outcome {
        while let Some(event) = self.bot.next_event()? {
            match (event, self.bot.proposals().last_confirmation()) {
                (SessionEvent::Joined(_), _) if self.node.is_none() => self.spawn(),
                (SessionEvent::CommitEnd(end), Some(last)) if end.own.is_some() => {
                    if let Some(probe) = self.probe.as_mut().filter(|probe| probe.seq == last.seq) {
                        probe.time = Some(last.latency);
                    }
                    on_confirmed(last.latency);
                }
                _ => {}
            }
        }
        let now = clock::now();
        let has_room = self.bot.proposals().pending() < PENDING_MAX;
        if self.writing.hz > 0 && now >= self.next_write && has_room {
            let interval = Micros(1_000_000 / self.writing.hz);
            // Missed writes are skipped, but the phase is kept, so that players stay spread out.
            self.next_write = now + Micros(interval.0 - now.since(self.next_write).0 % interval.0);
            self.write();
        }
        Ok(())
    }

    fn spawn(&mut self) {
        self.join_time = Some(clock::now().since(self.started_at));
        let (node, me) = (*self.node.insert(self.bot.new_node()), self.bot.player());
        let state = property("state", Lane::Confirmed, Value::PackedByteArray(Vec::new()));
        let spawn = spawn_own(node, me, &format!("Player{}", me.0), vec![state]);
        self.bot.propose(Mutation::Spawn(spawn));
    }

    fn write(&mut self) -> Option<ClientSeq> {
        self.writes += 1;
        let value = Value::PackedByteArray(vec![self.writes as u8; self.writing.bytes]);
        Some(self.bot.propose(set(self.node?, PropertyId(0), value)))
    }

    /// Writes at once, to measure a [`Pause`].
    pub(super) fn start_probe(&mut self) {
        let (server, leader) = (self.bot.seen().server, self.bot.seen().leader);
        self.probe = self.write().map(|seq| Probe {
            seq,
            server,
            leader,
            time: None,
        });
    }

    /// The result of the last probe, once its write is confirmed.
    pub(super) fn pause(&self) -> Option<Pause> {
        let probe = self.probe.as_ref()?;
        Some(Pause {
            time: probe.time?,
            server: probe.server,
            leader: probe.leader,
        })
    }
}

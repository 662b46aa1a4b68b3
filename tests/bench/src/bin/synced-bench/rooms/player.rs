//! One player in a room, who checks that its writes are confirmed once and in order.

use std::collections::VecDeque;

use synced_client::event::SessionEvent;
use synced_harness::{Failure, Outcome, client::HeadlessClient, spawn::spawn_own};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId, ServerId},
    mutation::{Lane, Mutation, PropertySpec},
    room::RoomCode,
    time::Micros,
    value::Value,
};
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
    client: HeadlessClient,
    writing: Writing,
    started_at: Micros,
    join_time: Option<Micros>,
    code: Option<RoomCode>,
    node: Option<NodeId>,
    server: ServerId,
    leader: ServerId,
    next_write: Micros,
    writes: u64,
    /// The unconfirmed writes, with their times.
    pending: VecDeque<(ClientSeq, Micros)>,
    probe: Option<Probe>,
}

impl RoomPlayer {
    pub(super) const fn new(client: HeadlessClient, started_at: Micros, writing: Writing) -> Self {
        Self {
            client,
            writing,
            started_at,
            join_time: None,
            code: None,
            node: None,
            server: ServerId(0),
            leader: ServerId(0),
            next_write: started_at,
            writes: 0,
            pending: VecDeque::new(),
            probe: None,
        }
    }

    pub(super) const fn writing(&self) -> Writing {
        self.writing
    }

    /// The room's code and the time that joining took, once the player's node is confirmed.
    pub(super) fn arrival(&self) -> Option<(RoomCode, Micros)> {
        self.code
            .zip(self.join_time)
            .filter(|_| self.pending.len() as u64 != self.writes)
    }

    pub(super) fn is_settled(&self) -> bool {
        self.pending.is_empty()
    }

    pub(super) const fn stop_writing(&mut self) {
        self.writing.hz = 0;
    }

    pub(super) fn into_client(self) -> HeadlessClient {
        self.client
    }

    /// Handles all events and makes the write that is due. `on_confirmed` receives the latencies.
    pub(super) fn run_frame(&mut self, mut on_confirmed: impl FnMut(Micros)) -> Outcome {
        while let Some(event) = self.client.next_event() {
            match event {
                SessionEvent::Room(room) => self.code = Some(room.code),
                SessionEvent::ServerChanged { server, .. } => self.server = server,
                // The list is in the order of succession, which ends with the current leader.
                SessionEvent::Servers(servers) => {
                    self.leader = servers.last().map_or(self.leader, |it| it.server)
                }
                SessionEvent::Joined(joined) if self.node.is_none() => self.spawn(joined.player),
                SessionEvent::CommitEnd(end) => {
                    if let Some(seq) = end.own {
                        on_confirmed(self.confirm(seq, end.received_at)?);
                    }
                }
                SessionEvent::Rejected { .. } | SessionEvent::OutcomeUnknown { .. } => {
                    return Err(Failure::new(format_args!(
                        "a write was not confirmed: {event:?}"
                    )));
                }
                SessionEvent::Ended(reason) => return Err(self.client.ended(&reason)),
                _ => {}
            }
        }
        let now = clock::now();
        if self.writing.hz > 0 && now >= self.next_write && self.pending.len() < PENDING_MAX {
            let interval = Micros(1_000_000 / self.writing.hz);
            // Missed writes are skipped, but the phase is kept, so that players stay spread out.
            self.next_write = now + Micros(interval.0 - now.since(self.next_write).0 % interval.0);
            self.write();
        }
        Ok(())
    }

    fn spawn(&mut self, player: PlayerId) {
        self.join_time = Some(clock::now().since(self.started_at));
        let node = *self.node.insert(NodeId::spawned(player, 1));
        let property = PropertySpec {
            path: "state".to_owned(),
            lane: Lane::Confirmed,
            value: Value::PackedByteArray(Vec::new()),
        };
        self.propose(Mutation::Spawn(spawn_own(
            node,
            player,
            &format!("Player{}", player.0),
            vec![property],
        )));
    }

    fn write(&mut self) -> Option<ClientSeq> {
        let value = Value::PackedByteArray(vec![self.writes as u8; self.writing.bytes]);
        Some(self.propose(Mutation::SetProperties {
            node: self.node?,
            properties: vec![(PropertyId(0), value)],
        }))
    }

    fn propose(&mut self, mutation: Mutation) -> ClientSeq {
        let seq = self.client.propose(mutation);
        self.pending.push_back((seq, clock::now()));
        self.writes += 1;
        self.client.flush();
        seq
    }

    fn confirm(&mut self, seq: ClientSeq, at: Micros) -> Outcome<Micros> {
        let Some((_, written_at)) = self.pending.pop_front().filter(|(next, _)| *next == seq)
        else {
            return Err(Failure::new(format_args!(
                "write {seq:?} was confirmed twice or out of order"
            )));
        };
        let time = at.since(written_at);
        if let Some(probe) = self.probe.as_mut().filter(|probe| probe.seq == seq) {
            probe.time = Some(time);
        }
        Ok(time)
    }

    /// Writes at once, to measure a [`Pause`].
    pub(super) fn start_probe(&mut self) {
        let (server, leader) = (self.server, self.leader);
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

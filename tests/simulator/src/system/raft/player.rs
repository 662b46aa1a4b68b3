//! A player that appends operations, and resends each one until it is known to be committed.

use std::collections::VecDeque;

use synced_protocol::{
    id::LogIndex,
    link::{CloseCode, ConnectionId, Event, Logic, Output, Target},
    time::Micros,
};
use synced_testbed::Random;

use super::messages::{PlayerRequest, ServerReply};
use crate::{
    bug::InjectedBug,
    system::{Observation, Op, Player, PlayerBoot},
};

/// The maximum number of unresolved operations.
const PENDING_MAX: usize = 8;
/// Time between two attempts to connect.
const RETRY: Micros = Micros::from_millis(10);
/// Timeout of the answer to `Hello`.
const HELLO_TIMEOUT: Micros = Micros::from_millis(500);

/// A player.
#[derive(Debug)]
pub struct RaftPlayer {
    number: u64,
    bug: Option<InjectedBug>,
    phase: ConnectionPhase,
    connections: u64,
    last_seq: u64,
    pending: VecDeque<(u64, Op)>,
    outputs: VecDeque<Output>,
    observations: VecDeque<Observation>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ConnectionPhase {
    Waiting { until: Micros },
    Connecting,
    Joining { until: Micros },
    Up,
    Ended,
}

impl RaftPlayer {
    /// A player that connects at its first input.
    #[must_use]
    pub fn new(boot: PlayerBoot, bug: Option<InjectedBug>) -> Self {
        Self {
            number: boot.number,
            bug,
            phase: ConnectionPhase::Waiting {
                until: Micros::ZERO,
            },
            connections: 0,
            last_seq: 0,
            pending: VecDeque::new(),
            outputs: VecDeque::new(),
            observations: VecDeque::new(),
        }
    }

    const fn connection(&self) -> ConnectionId {
        ConnectionId(self.connections)
    }

    fn connect(&mut self) {
        self.connections += 1;
        self.phase = ConnectionPhase::Connecting;
        self.outputs.push_back(Output::Connect {
            connection: self.connection(),
            to: Target::Configured,
        });
    }

    fn send(&mut self, request: PlayerRequest) {
        self.outputs.push_back(Output::Frame {
            connection: self.connection(),
            bytes: request.encode(),
        });
    }

    fn give_up(&mut self, now: Micros) {
        self.outputs.push_back(Output::Close {
            connection: self.connection(),
            code: CloseCode::Done,
        });
        self.phase = ConnectionPhase::Waiting { until: now + RETRY };
    }

    fn handle_reply(&mut self, reply: ServerReply) {
        match reply {
            ServerReply::Welcome { index, last_seq } => self.joined(LogIndex(index), last_seq),
            ServerReply::Appended { index, seq } => self.appended(LogIndex(index), seq),
            ServerReply::NotLeader => {}
        }
    }

    fn joined(&mut self, index: LogIndex, last_seq: u64) {
        self.phase = ConnectionPhase::Up;
        self.observations.push_back(Observation::Joined { index });
        if self.bug == Some(InjectedBug::DoubleApply) {
            self.renumber_pending();
        }
        while let Some((_, op)) = self.pending.pop_front_if(|(seq, _)| *seq <= last_seq) {
            self.observations.push_back(Observation::Settled(op));
        }
        for (seq, op) in self.pending.clone() {
            self.send(PlayerRequest::Append { seq, op: op.0 });
        }
    }

    fn renumber_pending(&mut self) {
        for (seq, _) in &mut self.pending {
            self.last_seq += 1;
            *seq = self.last_seq;
        }
    }

    fn appended(&mut self, index: LogIndex, seq: u64) {
        let Some((_, op)) = self.pending.pop_front_if(|(first, _)| *first == seq) else {
            return;
        };
        self.observations.push_back(Observation::Confirmed {
            index,
            own: Some(op),
            timestamp: None,
        });
    }
}

impl Logic for RaftPlayer {
    fn handle(&mut self, now: Micros, event: Event) {
        let current = self.connection();
        match event {
            Event::Connected { connection, .. } if connection == current => {
                self.phase = ConnectionPhase::Joining {
                    until: now + HELLO_TIMEOUT,
                };
                let player = self.number;
                self.send(PlayerRequest::Hello { player });
            }
            Event::Frame { connection, bytes } if connection == current => {
                if let Some(reply) = ServerReply::decode(&bytes) {
                    self.handle_reply(reply);
                }
            }
            Event::Closed { connection, .. }
                if connection == current && self.phase != ConnectionPhase::Ended =>
            {
                self.phase = ConnectionPhase::Waiting { until: now + RETRY };
            }
            _ => {}
        }
        match self.phase {
            ConnectionPhase::Waiting { until } if until <= now => self.connect(),
            ConnectionPhase::Joining { until } if until <= now => self.give_up(now),
            _ => {}
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        match self.phase {
            ConnectionPhase::Waiting { until } | ConnectionPhase::Joining { until } => Some(until),
            ConnectionPhase::Connecting | ConnectionPhase::Up | ConnectionPhase::Ended => None,
        }
    }

    fn is_finished(&self) -> bool {
        self.phase == ConnectionPhase::Ended
    }
}

impl Player for RaftPlayer {
    fn act(&mut self, _now: Micros, op: Op, _random: &mut Random) -> bool {
        if self.phase == ConnectionPhase::Ended || self.pending.len() >= PENDING_MAX {
            return false;
        }
        self.last_seq += 1;
        let seq = self.last_seq;
        self.pending.push_back((seq, op));
        if self.phase == ConnectionPhase::Up {
            self.send(PlayerRequest::Append { seq, op: op.0 });
        }
        true
    }

    fn leave(&mut self, _now: Micros) {
        if !matches!(
            self.phase,
            ConnectionPhase::Waiting { .. } | ConnectionPhase::Ended
        ) {
            self.outputs.push_back(Output::Close {
                connection: self.connection(),
                code: CloseCode::Done,
            });
        }
        self.phase = ConnectionPhase::Ended;
    }

    fn poll_observation(&mut self) -> Option<Observation> {
        self.observations.pop_front()
    }

    fn view(&self) -> Option<(LogIndex, u64)> {
        None
    }

    fn session_time(&self, _now: Micros) -> Option<Micros> {
        None
    }

    fn pending(&self) -> usize {
        self.pending.len()
    }
}

//! Reports a player after the reporter's session has ended.

use std::collections::VecDeque;

use synced_protocol::{
    control::{FirstFrame, decode_first, encode_first},
    id::PlayerId,
    link::{CloseCode, ConnectionId, Event, Logic, Output, Target},
    message::{ClientMessage, LateReport, Refusal, ResumeToken, ServerMessage},
    player_report::{PlayerReport, REPORT_TIMEOUT, ReportOutcome, ReportReason},
    room::{RoomCode, RoomRefusal},
    time::Micros,
};

/// How long a server has to answer while there is another one to ask.
const ATTEMPT_TIMEOUT: Micros = Micros::from_secs(5);
/// A referral adds no further server to a list of this length.
const TARGETS_MAX: usize = 16;

/// What an ended session leaves behind, so that its player can still report.
#[derive(Debug, Clone)]
pub struct FormerSession {
    room: Option<RoomCode>,
    token: ResumeToken,
    last_number: u32,
    targets: Vec<Target>,
}

impl FormerSession {
    /// `targets` are asked in their order.
    pub(crate) const fn new(
        room: Option<RoomCode>,
        token: ResumeToken,
        last_number: u32,
        targets: Vec<Target>,
    ) -> Self {
        Self {
            room,
            token,
            last_number,
            targets,
        }
    }

    /// Returns the logic that reports a player of the session.
    pub fn report(&mut self, player: PlayerId, reason: &str) -> LateReporter {
        self.last_number = self.last_number.wrapping_add(1);
        let report = PlayerReport {
            number: self.last_number,
            player,
            reason: ReportReason::new(reason),
        };
        let (room, token) = (self.room, self.token);
        LateReporter {
            request: ClientMessage::LateReport(Box::new(LateReport {
                room,
                token,
                report,
            })),
            targets: self.targets.clone(),
            stage: Stage::New,
            outcome: ReportOutcome::Unavailable,
            outputs: VecDeque::new(),
        }
    }
}

/// Offers one report to the servers of a room in turn. Drive it as described in [`Logic`], then
/// read the [`outcome`](Self::outcome).
#[derive(Debug)]
pub struct LateReporter {
    request: ClientMessage,
    targets: Vec<Target>,
    stage: Stage,
    outcome: ReportOutcome,
    outputs: VecDeque<Output>,
}

#[derive(Debug, Clone, Copy)]
enum Stage {
    New,
    /// The target with this index has time until `deadline`.
    Asking {
        index: usize,
        deadline: Micros,
        gives_up_at: Micros,
    },
    Finished,
}

impl LateReporter {
    /// The result, which is final once the logic has finished.
    #[must_use]
    pub const fn outcome(&self) -> ReportOutcome {
        self.outcome
    }

    fn ask(&mut self, now: Micros, index: usize, gives_up_at: Micros) {
        // A server that lags behind the room may not know a player whom the next one knows.
        let is_open = matches!(
            self.outcome,
            ReportOutcome::Unavailable | ReportOutcome::UnknownPlayer
        );
        let Some(to) = self
            .targets
            .get(index)
            .filter(|_| is_open && now < gives_up_at)
        else {
            self.stage = Stage::Finished;
            return;
        };
        self.outputs.push_back(Output::Connect {
            connection: connection_to(index),
            to: to.clone(),
        });
        let deadline = if index + 1 < self.targets.len() {
            gives_up_at.min(now + ATTEMPT_TIMEOUT)
        } else {
            gives_up_at
        };
        self.stage = Stage::Asking {
            index,
            deadline,
            gives_up_at,
        };
    }

    fn on_answer(&mut self, bytes: &[u8]) {
        let Ok(FirstFrame::Compatible(answer)) = decode_first(bytes) else {
            return;
        };
        match answer {
            ServerMessage::Reported { outcome, .. } => self.outcome = outcome,
            ServerMessage::Refused(Refusal::Room(RoomRefusal::Closed)) => {
                self.outcome = ReportOutcome::UnknownPlayer;
            }
            ServerMessage::Leader(referral) => {
                for server in referral.servers {
                    let target = Target::At(server.address);
                    if self.targets.len() < TARGETS_MAX && !self.targets.contains(&target) {
                        self.targets.push(target);
                    }
                }
            }
            _ => {}
        }
    }
}

impl Logic for LateReporter {
    fn handle(&mut self, now: Micros, event: Event) {
        let (index, deadline, gives_up_at) = match self.stage {
            Stage::New => return self.ask(now, 0, now + REPORT_TIMEOUT),
            Stage::Asking {
                index,
                deadline,
                gives_up_at,
            } => (index, deadline, gives_up_at),
            Stage::Finished => return,
        };
        let current = connection_to(index);
        match event {
            Event::Connected { connection, .. } if connection == current => {
                let frame =
                    encode_first(&self.request).map(|bytes| Output::Frame { connection, bytes });
                return self.outputs.extend(frame);
            }
            Event::Closed { connection, .. } if connection == current => {
                return self.ask(now, index + 1, gives_up_at);
            }
            Event::Frame { connection, bytes } if connection == current => self.on_answer(&bytes),
            _ if now < deadline => return,
            _ => {}
        }
        self.outputs.push_back(Output::Close {
            connection: current,
            code: CloseCode::Done,
        });
        self.ask(now, index + 1, gives_up_at);
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        match self.stage {
            Stage::New => Some(Micros::ZERO),
            Stage::Asking { deadline, .. } => Some(deadline),
            Stage::Finished => None,
        }
    }

    fn is_finished(&self) -> bool {
        matches!(self.stage, Stage::Finished)
    }
}

const fn connection_to(index: usize) -> ConnectionId {
    ConnectionId(index as u64 + 1)
}

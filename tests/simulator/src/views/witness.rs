//! Collects what one player receives.

use synced_client::event::SessionEvent;
use synced_protocol::{
    control::{FirstFrame, decode, decode_first},
    id::{LogIndex, PlayerId},
    link::{CloseCode, Event, Output},
    message::ServerMessage,
    value::Value,
    view::Observers,
};

use super::marker::Marker;
use crate::bug::InjectedBug;

/// What a player has received since the last check.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Evidence {
    /// The player, or the server's id before the welcome.
    pub player: PlayerId,
    /// The markers in the received bytes, and whether each was in a datagram.
    pub markers: Vec<(Marker, bool)>,
    /// The operations of the calls that ran, in order.
    pub calls: Vec<u64>,
    /// Whether the replica was changed.
    pub has_changed: bool,
    /// Whether the replica was replaced by a snapshot, which has no calls.
    pub has_skipped: bool,
    /// Whether the client has closed a connection because it could not apply a message.
    pub has_refused: bool,
    /// Whether the client knows that its replica differs, and has asked for a repair.
    pub awaits_repair: bool,
    /// The last commit that a server has replayed after a resume.
    pub replayed_until: LogIndex,
}

/// The evidence of one player, and how far it has been checked.
#[derive(Debug, Default)]
pub struct Witness {
    evidence: Evidence,
    observers: Observers,
    checked: LogIndex,
    bug: Option<InjectedBug>,
}

impl Witness {
    /// Creates a witness that has seen nothing.
    #[must_use]
    pub fn new(bug: Option<InjectedBug>) -> Self {
        Self {
            bug,
            ..Self::default()
        }
    }

    /// Searches the bytes that the session is about to receive.
    pub fn on_input(&mut self, event: &Event) {
        if let Event::Frame { bytes, .. } | Event::Datagram { bytes, .. } = event {
            let is_datagram = matches!(event, Event::Datagram { .. });
            self.evidence
                .markers
                .extend(Marker::find_all(bytes).map(|marker| (marker, is_datagram)));
        }
        if let Event::Frame { bytes, .. } = event
            && let Ok(FirstFrame::Compatible(ServerMessage::Welcome(welcome))) =
                decode_first(bytes).or_else(|_| decode(bytes).map(FirstFrame::Compatible))
            && welcome.resumed
        {
            self.evidence.replayed_until = self.evidence.replayed_until.max(welcome.log_index);
        }
    }

    /// Notices a message that the session has refused.
    pub const fn on_output(&mut self, output: &Output) {
        self.evidence.has_refused |= matches!(
            output,
            Output::Close {
                code: CloseCode::Malformed,
                ..
            }
        );
    }

    /// Records an event of the session.
    pub fn on_event(&mut self, event: &SessionEvent) {
        let evidence = &mut self.evidence;
        match event {
            SessionEvent::Welcomed(player) => {
                let is_mistaken = self.bug == Some(InjectedBug::WrongView);
                evidence.player = if is_mistaken {
                    PlayerId(player.0 % 2 + 1)
                } else {
                    *player
                };
            }
            SessionEvent::Joined(joined) => {
                evidence.has_changed = true;
                evidence.has_skipped |= !joined.resumed;
            }
            SessionEvent::CommitEnd(_) => evidence.has_changed = true,
            SessionEvent::CommitsSkipped => evidence.has_skipped = true,
            SessionEvent::Called(call) if self.bug != Some(InjectedBug::LostCall) => {
                if let Some(Value::Int(op)) = call.arguments.first() {
                    evidence.calls.push(op.cast_unsigned());
                }
            }
            _ => {}
        }
    }

    /// Records whether the session waits for a repair.
    pub const fn set_awaits_repair(&mut self, awaits_repair: bool) {
        self.evidence.awaits_repair = awaits_repair;
    }

    /// Records from where the player looks.
    pub const fn on_move(&mut self, observers: Observers) {
        self.observers = observers;
    }

    /// Returns the new evidence, and the replica's index at the previous call. `index` is its
    /// current index.
    pub fn take(&mut self, index: LogIndex) -> (Evidence, LogIndex) {
        // A datagram can overtake the welcome, which says whose markers these are.
        if self.evidence.player == PlayerId::SERVER {
            return (Evidence::default(), self.checked);
        }
        let next = Evidence {
            player: self.evidence.player,
            replayed_until: self.evidence.replayed_until,
            ..Evidence::default()
        };
        (
            std::mem::replace(&mut self.evidence, next),
            std::mem::replace(&mut self.checked, index),
        )
    }

    /// The player, or the server's id before the welcome.
    #[must_use]
    pub const fn player(&self) -> PlayerId {
        self.evidence.player
    }

    /// The positions from which the player looks.
    #[must_use]
    pub const fn observers(&self) -> Observers {
        self.observers
    }
}

//! The answers to scripts' proposals, which keep their order while one of them waits for the disk.

use std::collections::VecDeque;

use synced_client::player_data::{Save, SaveFault, Ticket};
use synced_protocol::id::ClientSeq;

/// What a script is told about its proposal.
#[derive(Debug)]
pub(crate) enum ScriptAnswer {
    Confirmed {
        seq: ClientSeq,
        /// Whether the device has decided last.
        is_saved: bool,
    },
    Rejected {
        seq: ClientSeq,
        code: &'static str,
        message: String,
    },
    /// The room has applied the transaction, but the device has not.
    Unsaved {
        seq: ClientSeq,
        fault: SaveFault,
        is_only_data: bool,
    },
}

#[derive(Debug)]
enum Held {
    Ready(ScriptAnswer),
    Saving {
        seq: ClientSeq,
        ticket: Ticket,
        is_only_data: bool,
    },
}

#[derive(Debug, Default)]
pub(super) struct HeldAnswers(VecDeque<Held>);

impl HeldAnswers {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn confirm(&mut self, seq: ClientSeq, is_only_data: bool, save: &mut Save) {
        self.0.push_back(match save.on_confirmed(seq) {
            Some(ticket) => Held::Saving {
                seq,
                ticket,
                is_only_data,
            },
            None => Held::Ready(ScriptAnswer::Confirmed {
                seq,
                is_saved: false,
            }),
        });
    }

    pub(super) fn reject(&mut self, seq: ClientSeq, code: &'static str, message: String) {
        let answer = ScriptAnswer::Rejected { seq, code, message };
        self.0.push_back(Held::Ready(answer));
    }

    pub(super) fn pop(&mut self, save: &mut Save) -> Option<ScriptAnswer> {
        let (seq, ticket, is_only_data) = match self.0.pop_front()? {
            Held::Ready(answer) => return Some(answer),
            Held::Saving {
                seq,
                ticket,
                is_only_data,
            } => (seq, ticket, is_only_data),
        };
        let Some(result) = save.take_result(ticket) else {
            self.0.push_front(Held::Saving {
                seq,
                ticket,
                is_only_data,
            });
            return None;
        };
        Some(match result {
            Ok(()) => ScriptAnswer::Confirmed {
                seq,
                is_saved: true,
            },
            Err(fault) => ScriptAnswer::Unsaved {
                seq,
                fault,
                is_only_data,
            },
        })
    }
}

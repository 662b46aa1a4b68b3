//! Names the kinds of messages that a client sends, so that a test can find those that are missing.

use std::{
    collections::BTreeSet,
    fmt::{self, Debug, Write},
};

use synced_protocol::{
    control::{self, FirstFrame},
    live::Datagram,
    message::ClientMessage,
    mutation::Mutation,
};

/// The kinds that were sent in a well-formed frame or datagram.
#[derive(Debug, Default)]
pub(super) struct Coverage(BTreeSet<String>);

impl Coverage {
    pub(super) fn kinds(&self) -> impl Iterator<Item = &String> {
        self.0.iter()
    }

    pub(super) fn add_frame(&mut self, bytes: &[u8]) {
        let message = match control::decode_first::<ClientMessage>(bytes) {
            Ok(FirstFrame::Compatible(message)) => Ok(message),
            _ => control::decode(bytes),
        };
        let Ok(message) = message else { return };
        self.add("message", &message);
        if let ClientMessage::Propose { transaction, .. } = message {
            for step in &transaction.steps {
                self.add("step", step);
                if let Mutation::Simulate { claim, .. } = step {
                    self.add("claim", claim);
                }
            }
        }
    }

    pub(super) fn add_datagram(&mut self, bytes: &[u8]) {
        if Datagram::decode(bytes).is_ok() {
            self.add("datagram", &bytes[0]);
        }
    }

    fn add(&mut self, group: &str, variant: &impl Debug) {
        let mut name = FirstWord(format!("{group} "));
        // The error only ends the formatting early.
        let _ = write!(name, "{variant:?}");
        self.0.insert(name.0);
    }
}

/// Keeps the name with which a derived [`Debug`] begins.
struct FirstWord(String);

impl Write for FirstWord {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.push_str(text);
        Err(fmt::Error)
    }
}

//! The bases of a client's edits.

use std::collections::VecDeque;

use bytes::Bytes;

use super::{BAD_SIZE, Edit, NO_BASE, difference, editable_bytes};
use crate::{
    control,
    error::DecodeError,
    id::{NodeId, PropertyId},
    limits::{MAX_EDIT_BASE_BYTES, MAX_EDIT_BASES, MAX_MUTATION_BYTES, MIN_EDITED_VALUE_BYTES},
    memory,
    message::ClientMessage,
    mutation::{Mutation, Transaction},
    value::Value,
};

type Key = (NodeId, PropertyId);

/// The large values that were last proposed on one connection, by property.
///
/// Both ends pass every proposal through their own copy, in the order of the stream. The copies
/// therefore agree, whatever happens to the proposals and whoever else writes the properties.
#[derive(Debug, Default)]
pub struct WrittenValues {
    /// Encoded values, oldest first.
    values: VecDeque<(Key, Vec<u8>)>,
    bytes: usize,
}

impl WrittenValues {
    /// On the client: returns the frame to send for an encoded [`ClientMessage::Propose`].
    pub fn shorten(&mut self, frame: Bytes) -> Bytes {
        if frame.len() < MIN_EDITED_VALUE_BYTES {
            return frame;
        }
        let Ok(ClientMessage::Propose {
            seq,
            mut transaction,
        }) = control::decode(&frame)
        else {
            return frame;
        };
        let mut edits = Vec::new();
        for (number, (key, value)) in (0..).zip(writes(&mut transaction)) {
            let Some(bytes) = editable_bytes(value) else {
                continue;
            };
            if let Some(pieces) = self
                .take(key)
                .and_then(|base| difference::find(&base, &bytes))
            {
                edits.push((number, Edit(pieces)));
                *value = Value::Nil;
            }
            self.push(key, bytes);
        }
        if edits.is_empty() {
            return frame;
        }
        control::encode(&ClientMessage::ProposeEdits {
            seq,
            transaction,
            edits,
        })
        .unwrap_or(frame)
    }

    /// On the server: turns [`ClientMessage::ProposeEdits`] into the [`ClientMessage::Propose`]
    /// that it stands for. Returns any other message unchanged.
    ///
    /// # Errors
    /// Fails if an edit has no base or [does not apply](Edit::apply), if the edits are not in
    /// order, or if their results exceed [`MAX_MUTATION_BYTES`] or the memory of a message. The
    /// connection must then be closed.
    pub fn restore(&mut self, message: ClientMessage) -> Result<ClientMessage, DecodeError> {
        let (seq, mut transaction, edits) = match message {
            ClientMessage::Propose { seq, transaction } => (seq, transaction, Vec::new()),
            ClientMessage::ProposeEdits {
                seq,
                transaction,
                edits,
            } => (seq, transaction, edits),
            other => return Ok(other),
        };
        memory::with_message_budget(|| self.apply(&mut transaction, &edits))??;
        Ok(ClientMessage::Propose { seq, transaction })
    }

    fn apply(
        &mut self,
        transaction: &mut Transaction,
        edits: &[(u32, Edit)],
    ) -> Result<(), DecodeError> {
        let mut edits = edits.iter().peekable();
        let mut bytes_left = MAX_MUTATION_BYTES;
        for (number, (key, value)) in (0..).zip(writes(transaction)) {
            if let Some((_, edit)) = edits.next_if(|(edited, _)| *edited == number) {
                let bytes = edit.expand(&self.take(key).ok_or(NO_BASE)?)?;
                bytes_left = bytes_left.checked_sub(bytes.len()).ok_or(BAD_SIZE)?;
                *value = Value::from_bytes(&bytes)?;
            }
            if let Some(bytes) = editable_bytes(value) {
                self.take(key);
                self.push(key, bytes);
            }
        }
        edits.next().map_or(Ok(()), |_| Err(DecodeError::Trailing))
    }

    fn take(&mut self, key: Key) -> Option<Vec<u8>> {
        let index = self.values.iter().rposition(|(known, _)| *known == key)?;
        let (_, bytes) = self.values.remove(index)?;
        self.bytes -= bytes.len();
        Some(bytes)
    }

    fn push(&mut self, key: Key, bytes: Vec<u8>) {
        self.bytes += bytes.len();
        while (self.values.len() >= MAX_EDIT_BASES || self.bytes > MAX_EDIT_BASE_BYTES)
            && let Some((_, oldest)) = self.values.pop_front()
        {
            self.bytes -= oldest.len();
        }
        self.values.push_back((key, bytes));
    }
}

/// The values of all `SetProperties` steps, in order.
fn writes(transaction: &mut Transaction) -> impl Iterator<Item = (Key, &mut Value)> {
    let steps = transaction.steps.iter_mut().filter_map(|step| match step {
        Mutation::SetProperties { node, properties } => Some((*node, properties)),
        _ => None,
    });
    steps.flat_map(|(node, properties)| {
        properties
            .iter_mut()
            .map(move |(property, value)| ((node, *property), value))
    })
}

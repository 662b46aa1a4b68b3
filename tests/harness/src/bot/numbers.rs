//! The nodes whose first property is an integer, as one bot sees them.
//!
//! A *counter* is such a node whose name begins with [`COUNTER`]. Each write raises its number by
//! one, so every bot can check that it sees each write once and in order.

use std::collections::BTreeMap;

use synced_client::event::SessionEvent;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, mix},
    mutation::{Lane, Mutation, Spawn},
    value::Value,
};
use synced_testbed::builders::property;

use super::spawn::{NUMBER, spawn_number};
use crate::{Failure, Outcome};

/// The start of a counter's name.
pub const COUNTER: &str = "Counter";
/// The property of a counter that gives a write its size.
const PADDING: PropertyId = PropertyId(1);

/// A counter at 0, whose name is [`COUNTER`] and `suffix`.
#[must_use]
pub fn spawn_counter(node: NodeId, owner: PlayerId, suffix: usize) -> Spawn {
    let mut spawn = spawn_number(node, owner);
    spawn.name = format!("{COUNTER}{suffix}");
    let empty = Value::PackedByteArray(Vec::new());
    let padding = property(".:padding", Lane::Confirmed, empty);
    spawn.properties.push(padding);
    spawn
}

/// Sets a counter. The padding is rounded down to a multiple of 8 bytes.
#[must_use]
pub fn write_counter(node: NodeId, number: i64, padding_bytes: usize) -> Mutation {
    let mut properties = vec![(NUMBER, Value::Int(number))];
    if padding_bytes > 0 {
        let bytes = padding(number, padding_bytes);
        properties.push((PADDING, Value::PackedByteArray(bytes)));
    }
    Mutation::SetProperties { node, properties }
}

/// The bytes differ from those of the previous number, so they cannot be sent as a small edit.
fn padding(number: i64, bytes: usize) -> Vec<u8> {
    mix(number.cast_unsigned()).to_le_bytes().repeat(bytes / 8)
}

/// The latest confirmed number of each node that has one.
#[derive(Debug, Default)]
pub struct Numbers {
    nodes: BTreeMap<NodeId, Number>,
    /// A counter's jump. It is a fault unless `CommitsSkipped` directly follows its commit.
    jump: Option<Failure>,
    has_commit_ended: bool,
}

#[derive(Debug)]
struct Number {
    name: String,
    value: i64,
    has_jumped: bool,
}

impl Numbers {
    /// The number of a node that is in view.
    #[must_use]
    pub fn get(&self, node: NodeId) -> Option<i64> {
        self.nodes.get(&node).map(|number| number.value)
    }

    /// The first node with this name.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<NodeId> {
        self.nodes().find(|node| self.nodes[node].name == name)
    }

    /// All nodes with a number, ordered by id.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.nodes.keys().copied()
    }

    /// Whether a counter stands at `last`, and the bot has missed none of its writes since it
    /// first saw the node.
    #[must_use]
    pub fn has_counted_to(&self, counter: NodeId, last: i64) -> bool {
        let number = self.nodes.get(&counter);
        number.is_some_and(|number| number.value == last && !number.has_jumped)
    }

    pub(super) fn apply(&mut self, event: &SessionEvent) -> Outcome {
        if let Some(jump) = self.jump.take_if(|_| self.has_commit_ended)
            && !matches!(event, SessionEvent::CommitsSkipped)
        {
            return Err(jump);
        }
        self.has_commit_ended = matches!(event, SessionEvent::CommitEnd(_));
        match event {
            SessionEvent::Spawned(spawned) => self.add(&spawned.spawn),
            SessionEvent::Despawned { node } => drop(self.nodes.remove(node)),
            SessionEvent::PropertySet {
                node,
                property,
                value,
                ..
            } => return self.set(*node, *property, value),
            _ => {}
        }
        Ok(())
    }

    fn add(&mut self, spawn: &Spawn) {
        if let Some(&Value::Int(value)) = spawn.properties.first().map(|first| &first.value) {
            let number = Number {
                name: spawn.name.clone(),
                value,
                has_jumped: false,
            };
            self.nodes.insert(spawn.node, number);
        }
    }

    fn set(&mut self, node: NodeId, property: PropertyId, value: &Value) -> Outcome {
        let Some(number) = self.nodes.get_mut(&node) else {
            return Ok(());
        };
        let (name, last) = (&number.name, number.value);
        let is_counter = name.starts_with(COUNTER);
        match (property, value) {
            (NUMBER, &Value::Int(next)) if is_counter && next != last + 1 => {
                let fault = Failure::new(format_args!("{name} went from {last} to {next}"));
                if next <= last {
                    return Err(fault);
                }
                (number.value, number.has_jumped) = (next, true);
                self.jump = Some(fault);
            }
            (NUMBER, &Value::Int(next)) => number.value = next,
            (PADDING, Value::PackedByteArray(bytes))
                if is_counter && *bytes != padding(last, bytes.len()) =>
            {
                return Err(Failure::new(format_args!(
                    "{name} has wrong bytes at {last}"
                )));
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use synced_client::event::CommitEnd;
    use synced_protocol::{hlc::HlcTimestamp, id::LogIndex, time::Micros};

    use super::*;

    const NODE: NodeId = NodeId::spawned(PlayerId(1), 1);

    fn with_a_counter() -> Numbers {
        let mut numbers = Numbers::default();
        numbers.add(&spawn_counter(NODE, PlayerId(1), 0));
        numbers
    }

    fn commit(numbers: &mut Numbers, number: i64) -> Outcome {
        numbers.apply(&SessionEvent::PropertySet {
            node: NODE,
            property: NUMBER,
            value: Value::Int(number),
            version: LogIndex(1),
        })?;
        numbers.apply(&SessionEvent::CommitEnd(CommitEnd {
            log_index: LogIndex(1),
            hlc: HlcTimestamp::ZERO,
            own: None,
            received_at: Micros::ZERO,
        }))
    }

    #[test]
    fn missing_repeated_and_reordered_numbers_are_detected() {
        let counts_to_three = |seen: &[i64]| {
            let mut numbers = with_a_counter();
            let is_accepted = seen
                .iter()
                .all(|number| commit(&mut numbers, *number).is_ok());
            is_accepted && numbers.has_counted_to(NODE, 3)
        };
        assert!(counts_to_three(&[1, 2, 3]));
        for seen in [
            &[1, 2][..],
            &[1, 3],
            &[1, 1, 2, 3],
            &[1, 3, 2],
            &[1, 2, 3, 4],
        ] {
            assert!(!counts_to_three(seen), "{seen:?}");
        }
    }

    #[test]
    fn a_jump_is_a_fault_unless_the_session_reports_skipped_commits() {
        let after_a_jump = |event| {
            let mut numbers = with_a_counter();
            commit(&mut numbers, 5).and_then(|()| numbers.apply(&event))
        };
        assert!(after_a_jump(SessionEvent::CommitsSkipped).is_ok());
        assert!(after_a_jump(SessionEvent::PlayerLeft(PlayerId(2))).is_err());
    }

    #[test]
    fn the_padding_of_another_write_is_detected() {
        let mut numbers = with_a_counter();
        commit(&mut numbers, 1).unwrap();
        let bytes_of = |number| Value::PackedByteArray(padding(number, 16));
        assert!(numbers.set(NODE, PADDING, &bytes_of(1)).is_ok());
        assert!(numbers.set(NODE, PADDING, &bytes_of(2)).is_err());
    }
}

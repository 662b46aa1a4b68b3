use proptest::{collection::vec, prelude::*};

use super::*;
use crate::{
    bytes_io::put_varint,
    control,
    id::{ClientSeq, NodeId, PropertyId, mix},
    limits::{MAX_EDIT_BASE_BYTES, MAX_EDIT_BASES},
    message::ClientMessage,
    mutation::{Mutation, Transaction},
};

fn set(writes: impl IntoIterator<Item = (u64, Value)>) -> Transaction {
    let step = |(node, value)| Mutation::SetProperties {
        node: NodeId(node),
        properties: vec![(PropertyId(0), value)],
    };
    Transaction {
        guards: Vec::new(),
        steps: writes.into_iter().map(step).collect(),
    }
}

fn blob(encoded_len: usize) -> Value {
    Value::PackedByteArray(vec![
        7;
        encoded_len
            - 1
            - crate::bytes_io::varint_len(encoded_len - 2)
    ])
}

/// An edit that copies these ranges, each given as its start and length.
fn copies(ranges: &[(usize, usize)]) -> Edit {
    let mut pieces = Vec::new();
    for (start, len) in ranges {
        put_varint(&mut pieces, 2 * len + 1);
        put_varint(&mut pieces, *start);
    }
    Edit(pieces)
}

#[derive(Default)]
struct Connection {
    client: WrittenValues,
    server: WrittenValues,
}

impl Connection {
    /// Asserts that the server gets the whole proposal. Returns whether it was sent with edits.
    fn send(&mut self, writes: impl IntoIterator<Item = (u64, Value)>) -> bool {
        let message = ClientMessage::Propose {
            seq: ClientSeq(1),
            transaction: set(writes),
        };
        let whole = control::encode(&message).unwrap();
        let sent = self.client.shorten(whole.clone());
        assert_eq!(
            self.server.restore(control::decode(&sent).unwrap()),
            Ok(message)
        );
        sent.len() < whole.len()
    }
}

#[test]
fn usual_changes_cost_little_more_than_their_new_bytes() {
    let points = |range: std::ops::Range<u64>| {
        Value::PackedVector3Array(
            range
                .map(|at| [1, 2, 3].map(|axis| mix(3 * at + axis) as f32))
                .collect(),
        )
    };
    let numbers = |range: std::ops::Range<i64>| Value::Array(range.map(Value::Int).collect());
    let scores = |changed: &[i64], to: Value| {
        let score = |key| {
            if changed.contains(&key) {
                to.clone()
            } else {
                Value::Int(0)
            }
        };
        Value::Dictionary(
            (0..300)
                .map(|key| (Value::String(format!("player {key}")), score(key)))
                .collect(),
        )
    };
    let tiles =
        |changed| Value::PackedByteArray((0..9_000).map(|at| u8::from(at == changed)).collect());
    let text = |end: &str| Value::String("a line of the chat\n".repeat(200) + end);
    let unchanged = scores(&[], Value::Nil);
    for (number, (base, value)) in [
        (points(0..1_000), points(0..1_001)),
        (points(0..127), points(0..128)),
        (points(0..1_000), points(1..1_001)),
        (numbers(0..1_000), numbers(1..1_001)),
        (
            unchanged.clone(),
            scores(&[150], Value::String("gone".into())),
        ),
        (unchanged, scores(&[20, 280], Value::Int(5))),
        (tiles(100), tiles(8_000)),
        (text(""), text("hello")),
    ]
    .into_iter()
    .enumerate()
    {
        let edit = Edit::between(&base, &value).unwrap();
        assert!(edit.0.len() <= 32, "{number}: {edit:?}");
        assert_eq!(edit.apply(&base), Ok(value));
    }
    assert_eq!(Edit::between(&points(0..100), &points(60..160)), None);
}

#[test]
fn a_connection_keeps_its_newest_bases_within_the_limits() {
    let largest = (MAX_EDIT_BASE_BYTES / MAX_VALUE_BYTES, MAX_VALUE_BYTES);
    for (count, bytes) in [(MAX_EDIT_BASES, MIN_EDITED_VALUE_BYTES), largest] {
        let mut connection = Connection::default();
        for node in 0..=count as u64 {
            assert!(!connection.send([(node, blob(bytes))]));
        }
        assert!(connection.send([(1, blob(bytes))]));
        assert!(!connection.send([(0, blob(bytes))]));
        assert!(!connection.send([(0, blob(MIN_EDITED_VALUE_BYTES - 1))]));
    }
}

#[test]
fn hostile_edits_are_refused() {
    let whole = || copies(&[(0, MAX_VALUE_BYTES)]);
    let restore = |node, edits| {
        let mut connection = Connection::default();
        connection.send([(1, blob(MAX_VALUE_BYTES))]);
        let transaction = set(vec![(node, Value::Nil); 3]);
        connection
            .server
            .restore(ClientMessage::ProposeEdits {
                seq: ClientSeq(2),
                transaction,
                edits,
            })
            .err()
    };
    assert_eq!(restore(1, vec![(2, whole())]), None);
    assert_eq!(restore(2, vec![(0, whole())]), Some(NO_BASE));
    for (edits, error) in [
        (vec![(0, whole()), (1, whole())], BAD_SIZE),
        (vec![(1, whole()), (0, whole())], DecodeError::Trailing),
        (vec![(3, whole())], DecodeError::Trailing),
        (vec![(0, copies(&[(1, MAX_VALUE_BYTES)]))], NO_BASE),
        (vec![(0, copies(&[(0, MAX_VALUE_BYTES); 9_000]))], BAD_SIZE),
        (vec![(0, Edit(vec![2, 0]))], BAD_SIZE),
        (vec![(0, copies(&[(0, 100)]))], DecodeError::Truncated),
    ] {
        assert_eq!(restore(1, edits), Some(error));
    }
}

proptest! {
    #[test]
    fn the_server_restores_every_proposal(
        proposals in vec(
            vec((0..3_usize, 0..400_usize, 0..40_usize, vec(0..3_u8, 0..60)), 1..4),
            1..20,
        ),
    ) {
        let mut connection = Connection::default();
        let mut values = [const { Vec::new() }; 3];
        for writes in proposals {
            connection.send(writes.into_iter().map(|(node, at, removed, inserted)| {
                let value = &mut values[node];
                value.splice(at.min(value.len())..(at + removed).min(value.len()), inserted);
                (node as u64, Value::PackedByteArray(value.clone()))
            }));
        }
    }
}

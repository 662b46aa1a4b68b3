//! The memory limits for decoded values, live values and messages.

use allocation_counter::measure;
use synced_protocol::{
    bits::BitWriter,
    control,
    error::DecodeError,
    id::{ClientSeq, NodeId},
    limits::{
        MAX_LIVE_VALUE_BYTES, MAX_LIVE_VALUE_MEMORY_BYTES, MAX_MESSAGE_MEMORY_BYTES,
        MAX_MUTATION_MEMORY_BYTES, MAX_VALUE_BYTES, MAX_VALUE_MEMORY_BYTES,
    },
    live::Datagram,
    message::ClientMessage,
    mutation::{Mutation, Receivers, Transaction},
    push::{Packed, ValueReceiver},
    time::Micros,
    value::Value,
};

const NODE: NodeId = NodeId(1);

/// Generators of values with `count` items. Each value is small when encoded but large in memory.
const SHAPES: [fn(usize) -> Value; 7] = [
    |count| Value::Array(vec![Value::Nil; count]),
    |count| Value::Array(vec![Value::Dictionary(Vec::new()); count]),
    |count| Value::Array(vec![Value::Array(vec![Value::Nil]); count]),
    |count| Value::Array(vec![Value::StringName("a".to_owned()); count]),
    |count| Value::Dictionary(vec![(Value::Nil, Value::Nil); count]),
    |count| Value::PackedStringArray(vec![String::new(); count]),
    |count| Value::NodePath("a/".repeat(count)),
];

fn encoded(value: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    value.encode(&mut bytes);
    bytes
}

/// Returns the largest value of a shape that fits in the memory limit, and the next larger value.
fn around(limit: usize, shape: fn(usize) -> Value) -> [Value; 2] {
    let empty = shape(0).memory_bytes();
    let count = (limit - empty) / (shape(1).memory_bytes() - empty);
    [shape(count), shape(count + 1)]
}

fn exceeds<T>(result: &Result<T, DecodeError>, expected: usize) -> bool {
    matches!(result, Err(DecodeError::TooLong { limit, .. }) if *limit == expected)
}

fn proposal(steps: Vec<Mutation>) -> ClientMessage {
    let guards = Vec::new();
    ClientMessage::Propose {
        seq: ClientSeq(1),
        transaction: Transaction { guards, steps },
    }
}

fn call(arguments: Vec<Value>) -> Mutation {
    Mutation::Call {
        node: NODE,
        method: String::new(),
        arguments,
        receivers: Receivers::Everyone,
    }
}

#[test]
fn a_value_decodes_up_to_the_memory_limit_and_allocates_at_most_its_cost() {
    for shape in SHAPES {
        let [largest, larger] = around(MAX_VALUE_MEMORY_BYTES, shape);
        assert!(larger.encoded_len() <= MAX_VALUE_BYTES);
        let bytes = encoded(&largest);
        let allocated = measure(|| assert!(Value::from_bytes(&bytes).unwrap() == largest));
        assert!(allocated.bytes_max as usize <= largest.memory_bytes());
        let refused = Value::from_bytes(&encoded(&larger));
        assert!(exceeds(&refused, MAX_VALUE_MEMORY_BYTES));
    }
}

#[test]
fn an_array_beyond_the_limit_is_refused_before_it_is_allocated() {
    let bytes = encoded(&SHAPES[0](MAX_VALUE_BYTES - 4));
    let allocated = measure(|| assert!(Value::from_bytes(&bytes).is_err()));
    assert_eq!(allocated.bytes_max, 0);
}

#[test]
fn a_live_value_round_trips_up_to_the_memory_limit() {
    let read = |value: &Value| {
        let (value, mut datagram) = (encoded(value), [&[8][..], &[0; 12]].concat());
        let mut bits = BitWriter::new(&mut datagram);
        // A named entry in full, with the default name, and the length of a long value.
        bits.put(1 << 5, 15);
        bits.put(value.len() as u32, 10 + 7);
        value.into_iter().for_each(|byte| bits.put(byte.into(), 8));
        bits.put(u32::MAX, 5);
        bits.finish();
        match Datagram::decode(&datagram) {
            Ok(Datagram::Values(values)) => {
                ValueReceiver::default().receive(Micros::ZERO, &values, |_, _| true)
            }
            other => panic!("{other:?}"),
        }
    };
    for shape in SHAPES {
        let [largest, larger] = around(MAX_LIVE_VALUE_MEMORY_BYTES, shape);
        assert!(larger.encoded_len() <= MAX_LIVE_VALUE_BYTES);
        assert!(Packed::new(&largest, None, &mut Vec::new()).is_some());
        assert_eq!(Packed::new(&larger, None, &mut Vec::new()), None);
        assert_eq!(read(&largest), Ok(()));
        assert!(exceeds(&read(&larger), MAX_LIVE_VALUE_MEMORY_BYTES));
    }
}

#[test]
fn decoding_stops_when_a_message_exceeds_the_memory_limit() {
    let many_values = vec![call(vec![SHAPES[0](6_000); 40])];
    let many_steps = vec![Mutation::Despawn { node: NODE }; 120_000];
    let many_lists = vec![call(vec![Value::Nil; 250]); 500];
    for steps in [many_values, many_steps, many_lists] {
        let frame = control::encode(&proposal(steps)).unwrap();
        let mut decoded = Ok(ClientMessage::Leave);
        let allocated = measure(|| decoded = control::decode(&frame));
        assert!(exceeds(&decoded, MAX_MESSAGE_MEMORY_BYTES));
        // While a list grows, its old allocation exists too.
        assert!(allocated.bytes_max as usize <= 2 * MAX_MESSAGE_MEMORY_BYTES);
    }
}

#[test]
fn each_message_has_its_own_memory_budget_which_fits_the_largest_transaction() {
    let [value, _] = around(MAX_MUTATION_MEMORY_BYTES / 2 - 1_024, SHAPES[0]);
    let message = proposal(vec![call(vec![value; 2])]);
    let frame = control::encode(&message).unwrap();
    for _ in 0..4 {
        assert!(control::decode::<ClientMessage>(&frame).unwrap() == message);
    }
}

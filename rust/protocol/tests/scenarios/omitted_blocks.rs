//! When a server drops blocks from a datagram, the remaining blocks decode to the same values and
//! the datagram does not grow.

use proptest::{prelude::*, sample::subsequence};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    live::{Block, BlockKind, Datagram, Fit, LiveDatagram, LiveWriter, NodeRef, ValueHeaders},
    time::Micros,
    value::Value,
};

const SENT_AT: Micros = Micros::from_secs(9);
const HEADER_BYTES: usize = 13;

type Named = (NodeRef, PropertyId, Value);

fn any_node() -> impl Strategy<Value = NodeRef> {
    prop_oneof![
        (1..3_u32).prop_map(NodeRef::Own),
        Just(NodeRef::Spawned(PlayerId::MAX, u32::MAX)),
        Just(NodeRef::Prefix(7)),
        Just(NodeRef::Id(NodeId(u64::MAX))),
    ]
}

fn any_values() -> impl Strategy<Value = Vec<Named>> {
    let value = prop_oneof![Just(Value::Nil), any::<i64>().prop_map(Value::Int)];
    let named = (any_node(), (0..4_u8).prop_map(PropertyId), value);
    prop::collection::vec(named, 1..30)
}

/// Generates values, and the indexes of the values to relay.
fn any_rest() -> impl Strategy<Value = (Vec<Named>, Vec<usize>)> {
    any_values().prop_flat_map(|values| {
        let indexes: Vec<_> = (0..values.len()).collect();
        let kept = subsequence(indexes, 0..=values.len());
        (Just(values), kept)
    })
}

fn up(datagram: &[u8]) -> LiveDatagram<'_> {
    match Datagram::decode(datagram) {
        Ok(Datagram::Up(live)) => live,
        other => panic!("{other:?}"),
    }
}

fn named(block: &Block<'_>) -> Named {
    match &block.kind {
        BlockKind::Value {
            property, value, ..
        } => (block.node, *property, value.clone()),
        _ => panic!("no value: {block:?}"),
    }
}

proptest! {
    #[test]
    fn dropping_blocks_preserves_the_other_values_and_never_grows_the_datagram((values, kept) in any_rest()) {
        let mut writer = LiveWriter::default();
        writer.begin(0, SENT_AT);
        for (node, property, value) in &values {
            prop_assert_eq!(writer.value(*node, *property, SENT_AT, value), Fit::Written);
        }
        let mut rest = writer.bytes()[..HEADER_BYTES].to_vec();
        let mut heads = ValueHeaders::default();
        for (index, block) in up(writer.bytes()).blocks().enumerate() {
            if kept.contains(&index) {
                heads.put_block(&block.unwrap(), &mut rest);
            }
        }
        prop_assert!(rest.len() <= writer.bytes().len());
        let expected: Vec<_> = kept.iter().map(|&index| values[index].clone()).collect();
        let read: Vec<_> = up(&rest).blocks().map(|block| named(&block.unwrap())).collect();
        prop_assert_eq!(read, expected);
        if kept.len() == values.len() {
            prop_assert_eq!(rest.as_slice(), writer.bytes());
        }
    }
}

//! Compressed node ids in datagrams.

use std::ops::RangeInclusive;

use bytes::BufMut;

use crate::{
    bytes_io::{Reader, put_varint_u32},
    error::DecodeError,
    id::{NodeId, PlayerId},
};

/// A compressed node id. Resolving it requires the sender's id and the receiver's world.
///
/// Spawned ids are exact. A derived id is shortened to a prefix if the prefix is unique in the
/// sender's world. If the receiver finds no match or several, its world is at a different log index
/// than the sender's. The receiver then skips the value and waits for a later update.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum NodeRef {
    /// The counter of a node that the sender spawned.
    Own(u32),
    /// A node that another player spawned.
    Spawned(PlayerId, u32),
    /// The first 24 bits of a derived id, excluding the top bit, which is always set.
    Prefix(u32),
    /// The full id.
    Id(NodeId),
}

/// In a world of the maximum size, up to 1 in 128 derived ids must be sent in full.
const PREFIX_BITS: u32 = 24;
const PREFIX_SHIFT: u32 = 63 - PREFIX_BITS;
const PREFIX_BYTES: usize = 3;
const _: () = assert!(PREFIX_BITS as usize == 8 * PREFIX_BYTES);
const DERIVED: u64 = 1 << 63;

/// The number of tag bits that select the form.
pub(super) const FORM_BITS: u32 = 2;

impl From<NodeId> for NodeRef {
    fn from(id: NodeId) -> Self {
        Self::Id(id)
    }
}

impl NodeRef {
    /// Returns the shortest form of `node` in a datagram from `sender`. `only` looks up a range of
    /// ids in the sender's world and returns the node if exactly one matches.
    #[must_use]
    pub fn shortest(
        node: NodeId,
        sender: PlayerId,
        only: impl FnOnce(RangeInclusive<NodeId>) -> Option<NodeId>,
    ) -> Self {
        match node.spawner() {
            Some(player) if player == sender => Self::Own(node.counter()),
            Some(player) => Self::Spawned(player, node.counter()),
            None if node.is_derived() => {
                let prefix = (node.0 >> PREFIX_SHIFT) as u32 & ((1 << PREFIX_BITS) - 1);
                let is_unique = only(with_prefix(prefix)) == Some(node);
                if is_unique {
                    Self::Prefix(prefix)
                } else {
                    Self::Id(node)
                }
            }
            None => Self::Id(node),
        }
    }

    /// Returns the node that `sender` refers to. `only` looks up a range of ids in the receiver's
    /// world and returns the node if exactly one matches.
    #[must_use]
    pub fn resolve(
        self,
        sender: PlayerId,
        only: impl FnOnce(RangeInclusive<NodeId>) -> Option<NodeId>,
    ) -> Option<NodeId> {
        match self {
            Self::Own(counter) => Some(NodeId::spawned(sender, counter)),
            Self::Spawned(player, counter) => Some(NodeId::spawned(player, counter)),
            Self::Prefix(prefix) => only(with_prefix(prefix)),
            Self::Id(id) => Some(id),
        }
    }

    pub(super) const fn form(self) -> u8 {
        match self {
            Self::Own(_) => 0,
            Self::Spawned(..) => 1,
            Self::Prefix(_) => 2,
            Self::Id(_) => 3,
        }
    }

    pub(super) fn put(self, out: &mut impl BufMut) {
        match self {
            Self::Own(counter) => put_varint_u32(out, counter),
            Self::Spawned(player, counter) => {
                put_varint_u32(out, player.0);
                put_varint_u32(out, counter);
            }
            Self::Prefix(prefix) => out.put_slice(&prefix.to_le_bytes()[..PREFIX_BYTES]),
            Self::Id(id) => out.put_u64_le(id.0),
        }
    }

    /// Reads a reference in the given form, from 0 to 3.
    pub(super) fn take(form: u8, reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(match form {
            0 => Self::Own(reader.varint_u32("counter")?),
            1 => {
                let player = PlayerId(reader.varint_u32("player")?);
                if player > PlayerId::MAX {
                    return Err(DecodeError::OutOfRange { what: "player" });
                }
                Self::Spawned(player, reader.varint_u32("counter")?)
            }
            2 => {
                let [low, middle, high] = reader.array()?;
                Self::Prefix(u32::from_le_bytes([low, middle, high, 0]))
            }
            _ => Self::Id(NodeId(reader.u64()?)),
        })
    }
}

/// Returns the range of derived ids that have this prefix.
const fn with_prefix(prefix: u32) -> RangeInclusive<NodeId> {
    let first = DERIVED | (prefix as u64) << PREFIX_SHIFT;
    NodeId(first)..=NodeId(first | ((1 << PREFIX_SHIFT) - 1))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    const ANN: PlayerId = PlayerId(7);

    fn only(world: &BTreeSet<NodeId>) -> impl Fn(RangeInclusive<NodeId>) -> Option<NodeId> {
        |ids| {
            let mut within = world.range(ids);
            within.next().copied().filter(|_| within.next().is_none())
        }
    }

    fn any_id() -> impl Strategy<Value = NodeId> {
        prop_oneof![
            (0..=PlayerId::MAX.0, any::<u32>())
                .prop_map(|(player, counter)| NodeId::spawned(PlayerId(player), counter)),
            any::<u32>().prop_map(|counter| NodeId::spawned(ANN, counter)),
            any::<u64>().prop_map(NodeId),
            // Many ids with the same prefix.
            (0..4_u64, 0..4_u64).prop_map(|(top, low)| NodeId(DERIVED | top << PREFIX_SHIFT | low)),
        ]
    }

    proptest! {
        #[test]
        fn a_reference_resolves_to_its_node_if_both_sides_know_the_same_nodes(
            ids in prop::collection::btree_set(any_id(), 1..40),
        ) {
            for id in &ids {
                let short = NodeRef::shortest(*id, ANN, only(&ids));
                let mut bytes = Vec::new();
                short.put(&mut bytes);
                let mut reader = Reader::new(&bytes);
                prop_assert_eq!(NodeRef::take(short.form(), &mut reader), Ok(short));
                prop_assert_eq!(reader.finish(), Ok(()));
                prop_assert!(bytes.len() <= 10);
                prop_assert_eq!(short.resolve(ANN, only(&ids)), Some(*id));
            }
        }

        #[test]
        fn a_reference_never_resolves_to_a_node_with_another_prefix(
            here in prop::collection::btree_set(any_id(), 1..40),
            there in prop::collection::btree_set(any_id(), 0..40),
        ) {
            for id in &here {
                let short = NodeRef::shortest(*id, ANN, only(&here));
                let meant = short.resolve(ANN, only(&there));
                let same_beginning =
                    meant.is_none_or(|meant| meant.0 >> PREFIX_SHIFT == id.0 >> PREFIX_SHIFT);
                prop_assert!(same_beginning, "{short:?} of {id} means {meant:?}");
                if there.contains(id) && there.is_subset(&here) {
                    prop_assert_eq!(meant, Some(*id));
                }
            }
        }
    }

    #[test]
    fn a_senders_node_takes_one_byte_and_an_authored_node_three() {
        let authored = NodeId::derived(NodeId::ROOT, "Main/Cup");
        let world = BTreeSet::from([authored]);
        let bytes = |id| {
            let mut bytes = Vec::new();
            NodeRef::shortest(id, ANN, only(&world)).put(&mut bytes);
            bytes.len()
        };
        let own = |counter| NodeId::spawned(ANN, counter);
        let others = NodeId::spawned(PlayerId(9), 100);
        assert_eq!([own(100), others, authored].map(bytes), [1, 2, 3]);
        assert_eq!(bytes(own(u32::MAX)), 5);
        assert_eq!(bytes(NodeId::derived(NodeId::ROOT, "Elsewhere")), 8);
    }

    #[test]
    fn a_player_id_out_of_range_is_refused() {
        let bytes = [0x80, 0x80, 0x80, 0x80, 0x08, 0x01];
        let refused = NodeRef::take(1, &mut Reader::new(&bytes));
        assert_eq!(refused, Err(DecodeError::OutOfRange { what: "player" }));
    }
}

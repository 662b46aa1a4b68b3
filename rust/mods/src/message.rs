//! Serializes a mutation into a guest's memory, and reads back the guest's modifications.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Mutation, Spawn},
    value::Value,
};
use synced_world::{Node, World};

use crate::{
    guest::{GuestMemory, GuestWriter},
    variant::{self, VARIANT_BYTES},
};

/// The size of `Mutation` in `synced_mod.h`.
const MUTATION_BYTES: usize = 72;
/// The size of `Property` in `synced_mod.h`: a pointer to its name, then the variant.
pub(crate) const PROPERTY_BYTES: usize = 8 + VARIANT_BYTES;

/// `MutationType` in `synced_mod.h`.
#[derive(Debug, Clone, Copy)]
enum Kind {
    Spawn = 1,
    Despawn,
    Reparent,
    SetProperties,
    TransferOwnership,
    Call,
}

/// A mutation in the guest's memory.
#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) address: u64,
    values: Values,
}

/// The variants of a mutation, `distance` bytes apart.
#[derive(Debug, Default)]
struct Values {
    first: usize,
    distance: usize,
    /// The bytes as the server wrote them.
    before: Vec<u8>,
}

/// Whether a mutation is passed to mods. Simulation claims and locations follow from motion,
/// visibility changes no value, and only the host can end a scene, reshape a node or set a team, so
/// those are not. The end of a round has its own function. A player can always let go, and an
/// attachment is passed as the transfer of ownership that it implies.
pub(crate) const fn is_passed_to_mods(mutation: &Mutation) -> bool {
    !matches!(
        mutation,
        Mutation::Simulate { .. }
            | Mutation::Locate { .. }
            | Mutation::Contact(_)
            | Mutation::Detach { .. }
            | Mutation::SetVisibility { .. }
            | Mutation::SetTeam { .. }
            | Mutation::SetWhereabouts(_)
            | Mutation::SetMuted { .. }
            | Mutation::Kick { .. }
            | Mutation::Unban { .. }
            | Mutation::EndRound(_)
            | Mutation::EndScene { .. }
            | Mutation::Reshape(_)
            | Mutation::SetDormant { .. }
            | Mutation::Note(_)
            | Mutation::NameLevel(_)
    )
}

/// Returns the kind, the node, the new owner and the parent of a mutation that mods see.
fn header(mutation: &Mutation, player: PlayerId) -> Option<(Kind, NodeId, PlayerId, NodeId)> {
    let nobody = PlayerId::SERVER;
    Some(match mutation {
        Mutation::Spawn(spawn) => (Kind::Spawn, spawn.node, spawn.owner, spawn.parent.anchor),
        Mutation::Despawn { node } => (Kind::Despawn, *node, nobody, NodeId::ROOT),
        Mutation::Reparent { node, parent } => (Kind::Reparent, *node, nobody, parent.anchor),
        Mutation::SetProperties { node, .. } => (Kind::SetProperties, *node, nobody, NodeId::ROOT),
        Mutation::TransferOwnership { node, to } => {
            (Kind::TransferOwnership, *node, *to, NodeId::ROOT)
        }
        Mutation::Attach {
            node, attachment, ..
        } => (
            Kind::TransferOwnership,
            *node,
            player,
            attachment.mount.holder.anchor,
        ),
        Mutation::Call { node, .. } => (Kind::Call, *node, nobody, NodeId::ROOT),
        Mutation::Simulate { .. }
        | Mutation::Locate { .. }
        | Mutation::Contact(_)
        | Mutation::Detach { .. }
        | Mutation::SetVisibility { .. }
        | Mutation::SetTeam { .. }
        | Mutation::SetWhereabouts(_)
        | Mutation::SetMuted { .. }
        | Mutation::Kick { .. }
        | Mutation::Unban { .. }
        | Mutation::EndRound(_)
        | Mutation::EndScene { .. }
        | Mutation::Reshape(_)
        | Mutation::SetDormant { .. }
        | Mutation::Note(_)
        | Mutation::NameLevel(_)
        | Mutation::Add(_)
        | Mutation::InRoom(_) => {
            return None;
        }
    })
}

impl Message {
    /// Writes a mutation. `earlier` holds the preceding steps of its transaction. Returns `None` if
    /// it does not fit.
    pub(crate) fn write(
        writer: &mut GuestWriter<'_>,
        world: &World,
        player: PlayerId,
        earlier: &[Mutation],
        mutation: &Mutation,
    ) -> Option<Self> {
        let (kind, node, new_owner, parent) = header(mutation, player)?;
        let spawned = match mutation {
            Mutation::Spawn(spawn) => Some(spawn),
            _ => spawned_earlier(earlier, node),
        };
        let target = Target {
            present: world.node(node),
            spawned,
        };
        let address = writer.take(MUTATION_BYTES)?;
        writer.put(address, &[0; MUTATION_BYTES]);
        let name = writer.text(target.name())?;
        writer.put(address, &(kind as u32).to_le_bytes());
        writer.put(address + 4, &player.0.to_le_bytes());
        writer.put(address + 8, &node.0.to_le_bytes());
        writer.put(address + 16, &name.to_le_bytes());
        writer.put(address + 24, &target.owner().0.to_le_bytes());
        writer.put(address + 28, &new_owner.0.to_le_bytes());
        writer.put(address + 32, &parent.0.to_le_bytes());
        let values = match mutation {
            Mutation::Spawn(spawn) => {
                let properties = spawn.properties.iter();
                let named = properties.map(|property| (property.path.as_str(), &property.value));
                Values::write_properties(writer, address, named)?
            }
            Mutation::SetProperties { properties, .. } => {
                let properties = properties.iter();
                let named = properties.map(|(id, value)| (target.property(*id), value));
                Values::write_properties(writer, address, named)?
            }
            Mutation::Call {
                method, arguments, ..
            } => {
                let method = writer.text(method)?;
                writer.put(address + 40, &method.to_le_bytes());
                Values::write_arguments(writer, address, arguments)?
            }
            _ => Values::default(),
        };
        let address = address as u64;
        Some(Self { address, values })
    }

    /// Copies the values that the guest has modified into `mutation`, and returns whether there
    /// were any. Returns `None` if a value is invalid.
    pub(crate) fn read_back(&self, memory: &[u8], mutation: &mut Mutation) -> Option<bool> {
        let Values {
            first,
            distance,
            before,
        } = &self.values;
        let now = memory.get(*first..)?.get(..before.len())?;
        if now == before {
            return Some(false);
        }
        let mut values: Vec<&mut Value> = match mutation {
            Mutation::Spawn(spawn) => {
                let properties = spawn.properties.iter_mut();
                properties.map(|property| &mut property.value).collect()
            }
            Mutation::SetProperties { properties, .. } => {
                properties.iter_mut().map(|(_, value)| value).collect()
            }
            Mutation::Call { arguments, .. } => arguments.iter_mut().collect(),
            _ => Vec::new(),
        };
        let variants = before.chunks(*distance).zip(now.chunks(*distance));
        let mut is_changed = false;
        for (index, (before, now)) in variants.enumerate() {
            let skipped = distance - VARIANT_BYTES;
            if before[skipped..] != now[skipped..] {
                let at = first + index * distance + skipped;
                let value = variant::read(GuestMemory(memory), at as u64)?;
                **values.get_mut(index)? = value;
                is_changed = true;
            }
        }
        Some(is_changed)
    }
}

impl Values {
    fn write_properties<'v>(
        writer: &mut GuestWriter<'_>,
        mutation: usize,
        properties: impl ExactSizeIterator<Item = (&'v str, &'v Value)>,
    ) -> Option<Self> {
        let count = properties.len();
        let first = writer.take(PROPERTY_BYTES * count)?;
        for (index, (name, value)) in properties.enumerate() {
            let at = first + PROPERTY_BYTES * index;
            let name = writer.text(name)?;
            writer.put(at, &name.to_le_bytes());
            variant::write(writer, at + 8, value).ok()?;
        }
        writer.put(mutation + 56, &(first as u64).to_le_bytes());
        Self::written(writer, mutation, first, PROPERTY_BYTES, count)
    }

    fn write_arguments(
        writer: &mut GuestWriter<'_>,
        mutation: usize,
        arguments: &[Value],
    ) -> Option<Self> {
        let first = writer.take(VARIANT_BYTES * arguments.len())?;
        for (index, value) in arguments.iter().enumerate() {
            variant::write(writer, first + VARIANT_BYTES * index, value).ok()?;
        }
        writer.put(mutation + 64, &(first as u64).to_le_bytes());
        Self::written(writer, mutation, first, VARIANT_BYTES, arguments.len())
    }

    fn written(
        writer: &mut GuestWriter<'_>,
        mutation: usize,
        first: usize,
        distance: usize,
        count: usize,
    ) -> Option<Self> {
        writer.put(mutation + 48, &u32::try_from(count).ok()?.to_le_bytes());
        let before = writer
            .memory()
            .get(first..first + distance * count)?
            .to_vec();
        Some(Self {
            first,
            distance,
            before,
        })
    }
}

/// The node that a mutation refers to: either in the world, or spawned by the same transaction.
struct Target<'a> {
    present: Option<&'a Node>,
    spawned: Option<&'a Spawn>,
}

impl Target<'_> {
    fn name(&self) -> &str {
        let spawned = self.spawned.map(|spawn| spawn.name.as_str());
        self.present.map(Node::name).or(spawned).unwrap_or_default()
    }

    fn owner(&self) -> PlayerId {
        self.present.map(Node::owner).unwrap_or_default()
    }

    fn property(&self, id: PropertyId) -> &str {
        let present = self.present.and_then(|node| node.property(id));
        let spawned = self
            .spawned
            .and_then(|spawn| spawn.properties.get(usize::from(id.0)));
        let spawned = spawned.map(|property| property.path.as_str());
        present
            .map(|property| property.path())
            .or(spawned)
            .unwrap_or_default()
    }
}

fn spawned_earlier(earlier: &[Mutation], id: NodeId) -> Option<&Spawn> {
    earlier.iter().rev().find_map(|mutation| match mutation {
        Mutation::Spawn(spawn) if spawn.node == id => Some(spawn),
        _ => None,
    })
}

//! The host calls of a mod: reading the world and, in `on_event` and `tick`, changing it.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::{MAX_CALL_ARGUMENTS, MAX_NAME_BYTES, MAX_TRANSACTION_STEPS},
    mutation::{Mutation, Receivers},
};
use synced_world::{Node, Player, World};

use crate::{
    calling::{Host, Registers},
    guest::{GuestMemory, GuestWriter},
    limits::MAX_PRINTED_BYTES,
    memory::Memory,
    variant::{self, VARIANT_BYTES},
};

/// The cost of a lookup in the world, in instructions.
const LOOKUP_COST: u64 = 100;
/// Copying this many bytes takes the server as long as one instruction of a mod.
pub(crate) const BYTES_PER_INSTRUCTION: usize = 8;

/// The resources that a mod has used.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Used {
    /// The number of instructions, up to about [`FUEL`](crate::FUEL). A fault is charged all of the
    /// fuel.
    pub instructions: u64,
    /// The mod's printed output, at most [`MAX_PRINTED_BYTES`](crate::MAX_PRINTED_BYTES) bytes.
    pub printed: String,
}

/// A call's result and its cost in instructions. `None` for invalid arguments.
type Answer = Option<(u64, u64)>;

/// Handles a mod's host calls.
pub(crate) struct ServerCalls<'a> {
    world: &'a World,
    /// The first free address in the server's region of the mod's memory.
    free: usize,
    used: &'a mut Used,
    /// Collects the mod's changes. `None` in `on_propose`, which must not make any.
    changes: Option<&'a mut Vec<Mutation>>,
}

impl Host for ServerCalls<'_> {
    fn answer(&mut self, memory: &mut Memory, registers: &Registers) -> Answer {
        let [first, second, third, fourth, .., number] = *registers;
        let guest = GuestMemory(memory.bytes());
        match number {
            500 => self.print(guest, first),
            501 => self.find_node(guest, first),
            502 => self.read_property(memory, NodeId(first), second, third),
            503 => {
                let node = self.world.node(NodeId(first));
                Some((node.map_or(0, |node| node.owner().0.into()), LOOKUP_COST))
            }
            504 => self.set_property(guest, NodeId(first), second, third),
            505 => self.call_method(guest, NodeId(first), second, (third, fourth)),
            506 => {
                let to = PlayerId(u32::try_from(second).ok()?);
                let node = NodeId(first);
                self.change(Mutation::TransferOwnership { node, to })
            }
            507 => self.change(Mutation::Despawn {
                node: NodeId(first),
            }),
            508 => self.has_role(guest, first, second),
            _ => None,
        }
    }
}

impl<'a> ServerCalls<'a> {
    pub(crate) const fn new(
        world: &'a World,
        free: usize,
        used: &'a mut Used,
        changes: Option<&'a mut Vec<Mutation>>,
    ) -> Self {
        Self {
            world,
            free,
            used,
            changes,
        }
    }

    fn print(&mut self, memory: GuestMemory<'_>, text: u64) -> Answer {
        let printed = &mut self.used.printed;
        let room = MAX_PRINTED_BYTES.saturating_sub(printed.len() + 1);
        let text = readable(memory.text(text, room)?, room);
        if room > 0 {
            printed.push_str(&text);
            printed.push('\n');
        }
        Some((0, LOOKUP_COST + text.len() as u64))
    }

    fn find_node(&self, memory: GuestMemory<'_>, path: u64) -> Answer {
        let path = memory.text(path, MAX_NAME_BYTES)?;
        let path = str::from_utf8(path).unwrap_or_default();
        let found = self.world.authored_at(path).next().map(Node::id);
        Some((found.unwrap_or(NodeId::ROOT).0, LOOKUP_COST))
    }

    fn has_role(&self, memory: GuestMemory<'_>, player: u64, role: u64) -> Answer {
        let role = memory.text(role, MAX_NAME_BYTES)?;
        let player = self.world.player(PlayerId(u32::try_from(player).ok()?));
        let mut roles = player.into_iter().flat_map(Player::roles);
        let has_role = roles.any(|known| known.as_str().as_bytes() == role);
        Some((has_role.into(), LOOKUP_COST))
    }

    fn read_property(&mut self, memory: &mut Memory, node: NodeId, name: u64, to: u64) -> Answer {
        let found = self.property(GuestMemory(memory.bytes()), node, name)?;
        let to = usize::try_from(to).ok()?;
        memory.writable(to, VARIANT_BYTES)?.fill(0);
        let Some((_, property)) = found else {
            return Some((0, LOOKUP_COST));
        };
        let mut writer = GuestWriter::new(memory, self.free);
        variant::write(&mut writer, to, property.value())?;
        let bytes = writer.next() - self.free;
        self.free += bytes;
        Some((1, LOOKUP_COST + (bytes / BYTES_PER_INSTRUCTION) as u64))
    }

    fn set_property(
        &mut self,
        memory: GuestMemory<'_>,
        node: NodeId,
        name: u64,
        from: u64,
    ) -> Answer {
        let value = variant::read(memory, from)?;
        let Some((property, _)) = self.property(memory, node, name)? else {
            self.changes.as_ref()?;
            return Some((0, LOOKUP_COST));
        };
        self.change(Mutation::SetProperties {
            node,
            properties: vec![(property, value)],
        })
    }

    fn call_method(
        &mut self,
        memory: GuestMemory<'_>,
        node: NodeId,
        method: u64,
        (arguments, count): (u64, u64),
    ) -> Answer {
        let method = str::from_utf8(memory.text(method, MAX_NAME_BYTES)?).ok()?;
        if count > MAX_CALL_ARGUMENTS as u64 {
            return None;
        }
        let argument =
            |index| variant::read(memory, arguments.checked_add(VARIANT_BYTES as u64 * index)?);
        self.change(Mutation::Call {
            node,
            method: method.to_owned(),
            arguments: (0..count).map(argument).collect::<Option<_>>()?,
            receivers: Receivers::Everyone,
        })
    }

    /// Records a change. Fails in `on_propose`, and beyond the step limit of a transaction.
    fn change(&mut self, mutation: Mutation) -> Answer {
        let changes = self.changes.as_mut()?;
        (changes.len() < MAX_TRANSACTION_STEPS).then(|| {
            changes.push(mutation);
            (1, LOOKUP_COST)
        })
    }

    /// Finds a node's property by name. Returns `None` if the name pointer is invalid, and
    /// `Some(None)` if there is no such property.
    fn property(
        &self,
        memory: GuestMemory<'_>,
        node: NodeId,
        name: u64,
    ) -> Option<Option<(PropertyId, &synced_world::Property)>> {
        let name = memory.text(name, MAX_NAME_BYTES)?;
        let properties = self.world.node(node).map_or(&[][..], Node::properties);
        let mut named = (0..).map(PropertyId).zip(properties);
        Some(named.find(|(_, property)| property.path().as_bytes() == name))
    }
}

/// Converts a guest's string, replacing invalid UTF-8 and truncating it to `bytes_max` bytes.
pub(crate) fn readable(text: &[u8], bytes_max: usize) -> String {
    let mut text = String::from_utf8_lossy(text).into_owned();
    text.truncate(text.floor_char_boundary(bytes_max));
    text
}

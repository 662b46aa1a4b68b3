//! The host calls of a mod: reading the world and, in `on_event` and `tick`, changing it.

use chacha20::{
    ChaCha20Rng,
    rand_core::{Rng as _, SeedableRng as _},
};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::{MAX_CALL_ARGUMENTS, MAX_NAME_BYTES, MAX_PROPERTIES, MAX_TRANSACTION_STEPS},
    mutation::{Mutation, Origin, Receivers, Transaction},
    view::VisibilityChange,
};
use synced_world::{Node, PathFinder, Player, World};

use crate::{
    calling::{Host, Registers},
    guest::{GuestMemory, GuestWriter},
    limits::MAX_PRINTED_BYTES,
    memory::Memory,
    message::PROPERTY_BYTES,
    services::{Services, SpawnRequest},
    variant::{self, VARIANT_BYTES},
};

/// The cost of a lookup in the world, in instructions.
const LOOKUP_COST: u64 = 100;
/// The cost of one random number, and of deriving the seed before the first.
const DRAW_COST: u64 = 20;
const SEED_COST: u64 = 2_000;
/// The cost of a spawn, in addition to that of copying its values.
const SPAWN_COST: u64 = 2_000;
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
    /// Whether the mod has drawn a random number. Only the leader's result counts then.
    pub has_drawn: bool,
}

/// A call's result and its cost in instructions. `None` for invalid arguments.
type Answer = Option<(u64, u64)>;

/// One decision, reaction or tick, which may call the mod several times.
pub(crate) struct Run<'a> {
    world: &'a World,
    services: &'a mut dyn Services,
    used: Used,
    /// The mod's changes. `None` in `on_propose`, which must not make any.
    changes: Option<Vec<Mutation>>,
    /// Created by the first draw. All calls share it, so that they draw different numbers.
    random: Option<Box<ChaCha20Rng>>,
}

impl<'a> Run<'a> {
    /// Begins a run that may change the world.
    pub(crate) fn acting(world: &'a World, services: &'a mut dyn Services) -> Self {
        Self {
            changes: Some(Vec::new()),
            ..Self::read_only(world, services)
        }
    }

    pub(crate) fn read_only(world: &'a World, services: &'a mut dyn Services) -> Self {
        Self {
            world,
            services,
            used: Used::default(),
            changes: None,
            random: None,
        }
    }

    /// Counts instructions, and returns the total.
    pub(crate) const fn charge(&mut self, instructions: u64) -> u64 {
        self.used.instructions += instructions;
        self.used.instructions
    }

    pub(crate) fn finish(self) -> (Used, Vec<Mutation>) {
        (self.used, self.changes.unwrap_or_default())
    }
}

/// Handles the host calls of one call into a mod.
pub(crate) struct ServerCalls<'a, 'r> {
    run: &'a mut Run<'r>,
    /// The first free address in the server's region of the mod's memory.
    free: usize,
    proposal: Option<&'a Transaction>,
}

impl Host for ServerCalls<'_, '_> {
    fn answer(&mut self, memory: &mut Memory, registers: &Registers) -> Answer {
        let [first, second, third, fourth, .., number] = *registers;
        let guest = GuestMemory(memory.bytes());
        match number {
            500 => self.print(guest, first),
            501 => self.find_node(guest, first),
            502 => self.read_property(memory, NodeId(first), second, third),
            503 => {
                let node = self.run.world.node(NodeId(first));
                Some((node.map_or(0, |node| node.owner().0.into()), LOOKUP_COST))
            }
            504 => self.set_property(guest, NodeId(first), second, third),
            505 => self.call_method(guest, NodeId(first), second, third, fourth),
            506 => {
                let to = PlayerId(u32::try_from(second).ok()?);
                let node = NodeId(first);
                self.change(Mutation::TransferOwnership { node, to })
            }
            507 => self.change(Mutation::Despawn {
                node: NodeId(first),
            }),
            508 => self.has_role(guest, first, second),
            509 => Some(self.draw(first)),
            510 => self.spawn(guest, first, second, third, fourth),
            511 => {
                let player = PlayerId(u32::try_from(second).ok()?);
                self.set_visibility(NodeId(first), VisibilityChange::Player(player, third != 0))
            }
            512 => self.set_visibility(NodeId(first), VisibilityChange::Public(second != 0)),
            513 => {
                let players = self.run.world.players().map(|(id, _)| id);
                let game_server = self.run.world.game_server();
                let players =
                    players.filter(|id| *id != PlayerId::VISITOR && Some(*id) != game_server);
                write_list(memory, first, second, players.map(|id| id.0.to_le_bytes()))
            }
            514 => {
                let children = self
                    .run
                    .world
                    .children(NodeId(first))
                    .filter(|id| !id.is_mirror());
                write_list(memory, second, third, children.map(|id| id.0.to_le_bytes()))
            }
            515 => self.find_player_data(guest, first, second),
            _ => None,
        }
    }
}

impl<'a, 'r> ServerCalls<'a, 'r> {
    pub(crate) const fn new(
        run: &'a mut Run<'r>,
        free: usize,
        proposal: Option<&'a Transaction>,
    ) -> Self {
        Self {
            run,
            free,
            proposal,
        }
    }

    fn print(&mut self, memory: GuestMemory<'_>, text: u64) -> Answer {
        let text = memory.text(text, self.print_room())?;
        Some((0, LOOKUP_COST + self.print_line(text)))
    }

    fn print_room(&self) -> usize {
        MAX_PRINTED_BYTES.saturating_sub(self.run.used.printed.len() + 1)
    }

    /// Returns the number of bytes that were printed.
    fn print_line(&mut self, text: &[u8]) -> u64 {
        let room = self.print_room();
        let text = readable(text, room);
        if room > 0 {
            self.run.used.printed.push_str(&text);
            self.run.used.printed.push('\n');
        }
        text.len() as u64
    }

    /// Returns a uniformly distributed number below `end`, where 0 stands for 2^64, and its cost.
    fn draw(&mut self, end: u64) -> (u64, u64) {
        let (run, mut cost) = (&mut *self.run, DRAW_COST);
        run.used.has_drawn = true;
        let random = run.random.get_or_insert_with(|| {
            let hashed = self.proposal.map_or(0, Transaction::memory_bytes);
            cost += SEED_COST + (hashed / BYTES_PER_INSTRUCTION) as u64;
            Box::new(ChaCha20Rng::from_seed(run.services.seed(self.proposal)))
        });
        // The first 2^64 mod `end` numbers are skipped, or small remainders would be more likely.
        let skipped = end.wrapping_neg().checked_rem(end).unwrap_or(0);
        loop {
            let number = random.next_u64();
            if number >= skipped {
                return (number.checked_rem(end).unwrap_or(number), cost);
            }
        }
    }

    /// `count_and_owner` has the number of properties in its lower half.
    fn spawn(
        &mut self,
        memory: GuestMemory<'_>,
        spawner: u64,
        scene: u64,
        properties: u64,
        count_and_owner: u64,
    ) -> Answer {
        self.run.changes.as_ref()?;
        let text = |at| str::from_utf8(memory.text(at, MAX_NAME_BYTES)?).ok();
        let count =
            Some(count_and_owner & 0xffff_ffff).filter(|count| *count <= MAX_PROPERTIES as u64)?;
        let property = |index| {
            let at = properties.checked_add(PROPERTY_BYTES as u64 * index)?;
            Some((text(memory.u64(at)?)?, variant::read(memory, at + 8)?))
        };
        let (spawner, scene) = (text(spawner)?, text(scene)?);
        let request = SpawnRequest {
            spawner,
            scene,
            properties: (0..count).map(property).collect::<Option<_>>()?,
            owner: PlayerId((count_and_owner >> 32) as u32),
        };
        let mut bytes: usize = request
            .properties
            .iter()
            .map(|(_, value)| value.memory_bytes())
            .sum();
        let mut root = NodeId::ROOT;
        match self.run.services.spawn(self.run.world, request) {
            Ok(spawns) => {
                root = spawns.first()?.node;
                for spawn in spawns {
                    bytes += spawn.memory_bytes();
                    self.change(Mutation::Spawn(spawn))?;
                }
            }
            Err(reason) => {
                let line = format!("{spawner} cannot spawn {scene}: {reason}");
                self.print_line(line.as_bytes());
            }
        }
        Some((root.0, SPAWN_COST + (bytes / BYTES_PER_INSTRUCTION) as u64))
    }

    fn set_visibility(&mut self, node: NodeId, change: VisibilityChange) -> Answer {
        self.change(Mutation::SetVisibility { node, change })
    }

    fn find_node(&self, memory: GuestMemory<'_>, path: u64) -> Answer {
        let path = memory.text(path, MAX_NAME_BYTES)?;
        let path = str::from_utf8(path).unwrap_or_default();
        let exported = self.run.services.exported_nodes();
        let mut paths = PathFinder::new(self.run.world, PlayerId::SERVER, exported);
        let found = paths.node(path, None).unwrap_or_default();
        let found = found.filter(|node| node.origin() == Origin::Authored);
        let cost = LOOKUP_COST * (1 + paths.probes() as u64);
        Some((found.map_or(NodeId::ROOT, Node::id).0, cost))
    }

    fn find_player_data(&self, memory: GuestMemory<'_>, player: u64, section: u64) -> Answer {
        let section = memory.text(section, MAX_NAME_BYTES)?;
        let mut mirrors = self
            .run
            .world
            .mirrors_of(PlayerId(u32::try_from(player).ok()?));
        let found =
            mirrors.find(|mirror| mirror.name().as_bytes() == section && mirror.is_loaded_mirror());
        Some((found.map_or(NodeId::ROOT, Node::id).0, LOOKUP_COST))
    }

    fn has_role(&self, memory: GuestMemory<'_>, player: u64, role: u64) -> Answer {
        let role = memory.text(role, MAX_NAME_BYTES)?;
        let player = self.run.world.player(PlayerId(u32::try_from(player).ok()?));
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
        variant::write(&mut writer, to, property.value()).ok()?;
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
            self.run.changes.as_ref()?;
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
        arguments: u64,
        count: u64,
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
        let changes = self.run.changes.as_mut()?;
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
        let properties = self.run.world.node(node).map_or(&[][..], Node::properties);
        let mut named = (0..).map(PropertyId).zip(properties);
        Some(named.find(|(_, property)| property.path().as_bytes() == name))
    }
}

/// Fills a guest's array of `capacity` items, and returns the number that were written.
fn write_list<const N: usize>(
    memory: &mut Memory,
    mut to: u64,
    capacity: u64,
    items: impl Iterator<Item = [u8; N]>,
) -> Answer {
    let mut count = 0;
    for (_, item) in (0..capacity).zip(items) {
        memory.store(to, item).ok()?;
        to += N as u64;
        count += 1;
    }
    Some((count, LOOKUP_COST + 4 * count))
}

/// Converts a guest's string, replacing invalid UTF-8 and truncating it to `bytes_max` bytes.
pub(crate) fn readable(text: &[u8], bytes_max: usize) -> String {
    let mut text = String::from_utf8_lossy(text).into_owned();
    text.truncate(text.floor_char_boundary(bytes_max));
    text
}

//! Describes a bounded selection of changes and calls.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::MAX_LIVE_VALUE_BYTES,
    presence::Presence,
    services::UnreliableCall,
    time::Micros,
    update::ViewChange,
    value::Value,
};
use synced_world::{Node, World};

use crate::limits::LIVE_VALUES_MAX;

/// The number of entries in one report. Each kind has an equal share, so that a flood of writes
/// hides no call.
pub const ENTRIES_MAX: usize = KINDS * ENTRIES_PER_KIND_MAX;
const KINDS: usize = 6;
const ENTRIES_PER_KIND_MAX: usize = 40;
/// The entries of one kind for one node, so that a node that floods hides no other.
const ENTRIES_PER_NODE_MAX: usize = 4;
/// Values that take more memory are described by their size.
const VALUES_MEMORY_MAX: usize = 2_048;

/// The kind of a [`TimelineEntry`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntryKind {
    /// A property was written.
    Write,
    /// A method was called.
    Call,
    /// A node entered or left the view, or was reparented or reconfigured.
    Tree,
    /// A node has a new owner or simulator.
    Ownership,
    /// A player joined or left, or has a new team or role.
    Player,
    /// A live value of this player was not sent.
    Rejection,
}

/// A change or a call.
#[derive(Debug, Clone, PartialEq)]
pub struct TimelineEntry {
    /// The local time of its arrival.
    pub at: Micros,
    /// The category by which the debugger filters entries.
    pub kind: EntryKind,
    /// The player who caused it, or [`PlayerId::SERVER`].
    pub player: PlayerId,
    /// The node with its name, since it may be gone when the entry is read.
    pub node: Option<(NodeId, String)>,
    /// The property, the method or a description. It comes from the network.
    pub text: String,
    /// The value of a write or the arguments of a call, unless they are large.
    pub values: Option<Vec<Value>>,
}

#[derive(Debug, Default, Clone)]
pub(super) struct Timeline {
    entries: Vec<TimelineEntry>,
    per_kind: [usize; KINDS],
    per_node: BTreeMap<(NodeId, EntryKind), usize>,
    omitted: u64,
}

impl Timeline {
    /// Adds a change that is about to be applied to `world`.
    pub(super) fn add_change(
        &mut self,
        at: Micros,
        author: PlayerId,
        change: &ViewChange,
        world: &World,
    ) {
        let node = change.node();
        let Some(kind) = kind_of(change).filter(|kind| self.admits(*kind, node)) else {
            return;
        };
        let (text, values) = describe(change, world);
        let name = |node| match change {
            ViewChange::Enter(entry) => (node, entry.spawn.name.clone()),
            _ => named(node, world),
        };
        self.entries.push(TimelineEntry {
            at,
            kind,
            player: match change {
                ViewChange::Call { caller, .. } => *caller,
                _ => author,
            },
            node: node.map(name),
            text,
            values,
        });
    }

    pub(super) fn add_unreliable(
        &mut self,
        at: Micros,
        player: PlayerId,
        call: &UnreliableCall,
        world: &World,
    ) {
        if self.admits(EntryKind::Call, Some(call.node)) {
            let (text, values) = with_values(&call.method, &call.arguments);
            self.entries.push(TimelineEntry {
                at,
                kind: EntryKind::Call,
                player,
                node: Some(named(call.node, world)),
                text: format!("unreliable {text}"),
                values,
            });
        }
    }

    pub(super) fn add_dropped(
        &mut self,
        at: Micros,
        player: PlayerId,
        (node, property): (NodeId, PropertyId),
        world: &World,
    ) {
        if self.admits(EntryKind::Rejection, Some(node)) {
            let path = property_path(world, node, property);
            self.entries.push(TimelineEntry {
                at,
                kind: EntryKind::Rejection,
                player,
                node: Some(named(node, world)),
                text: format!(
                    "too_large: \"{path}\" was not sent: a live value has at most \
                     {MAX_LIVE_VALUE_BYTES} bytes, and a player streams at most {LIVE_VALUES_MAX} \
                     values. Make it a confirmed property"
                ),
                values: None,
            });
        }
    }

    /// Returns the entries and the number of omitted ones, and starts over.
    pub(super) fn take(&mut self) -> (Vec<TimelineEntry>, u64) {
        let taken = std::mem::take(self);
        (taken.entries, taken.omitted)
    }

    fn admits(&mut self, kind: EntryKind, node: Option<NodeId>) -> bool {
        let is_admitted = self.per_kind[kind as usize] < ENTRIES_PER_KIND_MAX
            && node.is_none_or(|node| {
                let count = self.per_node.entry((node, kind)).or_default();
                *count += 1;
                *count <= ENTRIES_PER_NODE_MAX
            });
        self.per_kind[kind as usize] += usize::from(is_admitted);
        self.omitted += u64::from(!is_admitted);
        is_admitted
    }
}

const fn kind_of(change: &ViewChange) -> Option<EntryKind> {
    Some(match change {
        ViewChange::Set { .. } | ViewChange::Edit { .. } => EntryKind::Write,
        ViewChange::Call { .. } | ViewChange::Contact(_) => EntryKind::Call,
        ViewChange::Owner { .. } | ViewChange::Simulator(..) => EntryKind::Ownership,
        ViewChange::Player(_)
        | ViewChange::Team(..)
        | ViewChange::Whereabouts(..)
        | ViewChange::Round(..)
        | ViewChange::Level(..)
        | ViewChange::Host(_)
        | ViewChange::PlayerLeft(_)
        | ViewChange::Presence(..)
        | ViewChange::Muted(..) => EntryKind::Player,
        ViewChange::Locate(..) => return None,
        _ => EntryKind::Tree,
    })
}

fn describe(change: &ViewChange, world: &World) -> (String, Option<Vec<Value>>) {
    let name = |player: &PlayerId| match world.player(*player) {
        Some(entry) => format!("{} ({})", entry.name(), player.0),
        None if *player == PlayerId::SERVER => "nobody".to_owned(),
        None => player.to_string(),
    };
    let text = match change {
        ViewChange::Set {
            node,
            property,
            value,
        } => {
            return with_values(
                property_path(world, *node, *property),
                std::slice::from_ref(value),
            );
        }
        ViewChange::Call {
            method, arguments, ..
        } => return with_values(method, arguments),
        ViewChange::Edit {
            node,
            property,
            edit,
            ..
        } => {
            let (path, bytes) = (property_path(world, *node, *property), edit.encoded_len());
            format!("{path} (an edit of {bytes} bytes)")
        }
        ViewChange::Enter(_) => "spawned, or entered the view".to_owned(),
        ViewChange::Contact(confirmed) => {
            format!(
                "a contact caused by {}",
                name(&confirmed.contact.claim.striker.cause)
            )
        }
        ViewChange::Leave(_) => "left the view".to_owned(),
        ViewChange::Despawn(_) => "despawned".to_owned(),
        ViewChange::EndScene(_) => "a scene was unloaded".to_owned(),
        ViewChange::Reparent { .. } => "reparented".to_owned(),
        ViewChange::Reshape(_) => "updated to a changed scene".to_owned(),
        ViewChange::Attachment(_, Some(_)) => "attached".to_owned(),
        ViewChange::Attachment(_, None) => "detached".to_owned(),
        ViewChange::Audience(..) | ViewChange::Locate(..) => "visibility changed".to_owned(),
        ViewChange::Owner { owner, .. } => format!("owned by {}", name(owner)),
        ViewChange::Simulator(_, to) => format!("simulated by {}", name(&to.player)),
        ViewChange::Player(entry) => format!("{} ({}) joined", entry.name, entry.player.0),
        ViewChange::Whereabouts(player, to) => {
            format!("{} is in {:?}", name(player), to.level_file)
        }
        ViewChange::Level(_, Some(level)) => format!(
            "{} is the authority of round {}",
            name(&level.authority),
            level.round
        ),
        ViewChange::Round(_, round) => format!("declared for round {}", round.number),
        ViewChange::Level(_, None) => "a level is empty".to_owned(),
        ViewChange::Team(player, team) => format!("{} is in team {}", name(player), team.0),
        ViewChange::Host(player) => format!("{} is the host", name(player)),
        ViewChange::PlayerLeft(player) => format!("{} left", name(player)),
        ViewChange::Presence(player, Presence::Present) => format!("{} is back", name(player)),
        ViewChange::Presence(player, Presence::Away) => format!("{} is away", name(player)),
        ViewChange::Presence(player, Presence::Absent) => format!("{} is absent", name(player)),
        ViewChange::Muted(player, true) => format!("{} was muted", name(player)),
        ViewChange::Muted(player, false) => format!("{} was unmuted", name(player)),
    };
    (text, None)
}

fn with_values(text: &str, values: &[Value]) -> (String, Option<Vec<Value>>) {
    if values.iter().map(Value::memory_bytes).sum::<usize>() <= VALUES_MEMORY_MAX {
        return (text.to_owned(), Some(values.to_vec()));
    }
    let bytes: usize = values.iter().map(Value::encoded_len).sum();
    (format!("{text} ({bytes} bytes)"), None)
}

fn property_path(world: &World, node: NodeId, property: PropertyId) -> &str {
    let property = world.node(node).and_then(|node| node.property(property));
    property.map_or("a property", |property| property.path())
}

fn named(node: NodeId, world: &World) -> (NodeId, String) {
    (node, world.node(node).map_or("", Node::name).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_hides_neither_other_nodes_nor_other_kinds() {
        let mut timeline = Timeline::default();
        let mut admitted = |kind, nodes: &mut dyn Iterator<Item = u64>| {
            let admits = |node: &u64| timeline.admits(kind, Some(NodeId(*node)));
            nodes.filter(admits).count()
        };
        let flood = &mut std::iter::repeat_n(1, 1_000);
        assert_eq!(admitted(EntryKind::Write, flood), ENTRIES_PER_NODE_MAX);
        let rest = ENTRIES_PER_KIND_MAX - ENTRIES_PER_NODE_MAX;
        assert_eq!(admitted(EntryKind::Write, &mut (2..1_002)), rest);
        assert_eq!(admitted(EntryKind::Call, &mut (1..2)), 1);
        assert_eq!(timeline.take().1, 2_000 - ENTRIES_PER_KIND_MAX as u64);
    }
}

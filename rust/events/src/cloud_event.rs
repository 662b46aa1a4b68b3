//! Writes events in the JSON format of [CloudEvents 1.0](https://github.com/cloudevents/spec).

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    update::{Cause, Update, ViewChange},
};
use synced_world::{Effect, World};

use crate::{
    cursor::{Cursor, SNAPSHOT},
    feed::{Follower, RoomName},
    json::{self, Hex, JsonValue},
};

/// Why a reader gets the whole state instead of changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SnapshotReason {
    /// The reader has nothing of this room yet.
    Start,
    /// The server no longer has the entries that follow the reader's last event.
    Gap,
    /// The world was replaced, or the reader's events belong to another log.
    Replaced,
}

/// The parts of a room whose JSON has changed.
#[derive(Debug, Default)]
pub struct Touched {
    /// The nodes that have changed or are gone.
    pub nodes: BTreeSet<NodeId>,
    /// Whether any player has joined, changed or left.
    pub has_players: bool,
}

/// Turns the states and updates of one room into events, each on one line.
#[derive(Debug)]
pub struct EventWriter {
    source: String,
    /// The world as the events so far describe it. It advances by one change at a time, because a
    /// change may concern a node that a later change of the same commit moves or despawns.
    view: World,
    effects: Vec<Effect>,
    /// The earliest time that an event shows.
    not_before: HlcTimestamp,
}

/// A change to a node that exists before and after it, or is despawned by it.
#[derive(Serialize)]
struct NodeChange<'a> {
    #[serde(flatten)]
    operation: Operation<'a>,
    node: Hex,
    path: String,
}

#[derive(Serialize)]
#[serde(tag = "op", rename_all = "snake_case")]
enum Operation<'a> {
    Set {
        property: &'a str,
        value: JsonValue<'a>,
    },
    Call {
        method: &'a str,
        arguments: Vec<JsonValue<'a>>,
        caller: u32,
    },
    Despawn,
    Reparent {
        parent: Option<Hex>,
    },
    Owner {
        owner: u32,
    },
}

/// A change that carries a whole node or player, or concerns the room.
#[derive(Serialize)]
struct Tagged<T> {
    op: &'static str,
    #[serde(flatten)]
    body: T,
}

#[derive(Serialize)]
struct PlayerRef {
    id: u32,
}

impl EventWriter {
    /// Continues after an event that left the reader with `world`.
    #[must_use]
    pub fn new(room: RoomName, world: &World) -> Self {
        Self {
            source: format!("/rooms/{room}"),
            view: world.clone(),
            effects: Vec::new(),
            not_before: HlcTimestamp::ZERO,
        }
    }

    /// Gives the empty world of a new room, which has no time, that of the room's first entry.
    pub(crate) const fn begin_at(&mut self, time: HlcTimestamp) {
        self.not_before = time;
    }

    /// Returns the event `syncednode.snapshot` with the follower's world, and continues from there.
    pub fn snapshot(&mut self, follower: &Follower, reason: SnapshotReason) -> String {
        #[derive(Serialize)]
        struct Data<R> {
            reason: SnapshotReason,
            #[serde(flatten)]
            room: R,
        }
        self.view.clone_from(follower.world());
        let cursor = Cursor::of(follower);
        self.envelope(
            "syncednode.snapshot",
            format!("{cursor}-{SNAPSHOT}"),
            cursor,
            Data {
                reason,
                room: json::room(&self.view),
            },
        )
    }

    /// Returns the event `syncednode.commit` for the update that `follower` has just returned, or
    /// `None` if events show nothing of it. Adds what has changed to `touched`.
    pub fn commit(
        &mut self,
        follower: &Follower,
        update: &Update,
        touched: &mut Touched,
    ) -> Option<String> {
        #[derive(Serialize)]
        struct Data {
            player: u32,
            changes: Vec<Box<RawValue>>,
        }
        let mut changes = Vec::new();
        self.view.begin_update(update.log_index);
        for change in &update.changes {
            self.apply(change, &mut changes, touched);
        }
        let player = match update.cause {
            Cause::Proposal { player, .. } => player,
            Cause::Entry | Cause::Range => PlayerId::SERVER,
        };
        let cursor = Cursor::of(follower);
        (!changes.is_empty()).then(|| {
            self.envelope(
                "syncednode.commit",
                cursor.to_string(),
                cursor,
                Data {
                    player: player.0,
                    changes,
                },
            )
        })
    }

    /// Returns the event `syncednode.closed`, after which the reader is at `cursor`.
    #[must_use]
    pub fn closed(&self, cursor: Cursor) -> String {
        self.envelope(
            "syncednode.closed",
            cursor.to_string(),
            cursor,
            serde_json::Map::new(),
        )
    }

    fn apply(&mut self, change: &ViewChange, out: &mut Vec<Box<RawValue>>, touched: &mut Touched) {
        // Their paths are gone afterwards.
        let removed = match change {
            ViewChange::Despawn(node) => self.subtrees(&[*node]),
            ViewChange::EndScene(nodes) => self.subtrees(nodes),
            _ => Vec::new(),
        };
        let removed: Vec<_> = removed
            .into_iter()
            .rev()
            .map(|node| (node, json::path(&self.view, node)))
            .collect();
        self.effects.clear();
        // The server's world has accepted the same change.
        let _ = self.view.apply_change(change, &mut self.effects);
        for (node, path) in removed {
            if self.view.node(node).is_none() {
                touched.nodes.insert(node);
                out.extend(raw(NodeChange {
                    operation: Operation::Despawn,
                    node: Hex(node.0),
                    path,
                }));
            }
        }
        out.extend(self.describe(change));
        match *change {
            ViewChange::Reparent { node, .. } => touched.nodes.extend(self.subtrees(&[node])),
            ViewChange::Set { .. }
            | ViewChange::Enter(_)
            | ViewChange::Reshape(_)
            | ViewChange::Owner { .. } => touched.nodes.extend(change.node()),
            ViewChange::Player(_)
            | ViewChange::Team(..)
            | ViewChange::Muted(..)
            | ViewChange::Presence(..)
            | ViewChange::PlayerLeft(_) => touched.has_players = true,
            _ => {}
        }
    }

    /// Describes a change that has been applied, except for the nodes that it has removed.
    fn describe(&self, change: &ViewChange) -> Option<Box<RawValue>> {
        let view = &self.view;
        let node = change.node().and_then(|node| view.node(node));
        let player = |id| Some(json::player(view.player(id)?.entry(id)));
        let operation = match change {
            ViewChange::Set {
                property, value, ..
            } => Operation::Set {
                property: json::property_name(node?.property(*property)?),
                value: json::value(value),
            },
            ViewChange::Call {
                method,
                arguments,
                caller,
                ..
            } => Operation::Call {
                method,
                arguments: arguments.iter().map(json::value).collect(),
                caller: caller.0,
            },
            ViewChange::Reparent { parent, .. } => Operation::Reparent {
                parent: json::parent(parent),
            },
            ViewChange::Owner { owner, .. } => Operation::Owner { owner: owner.0 },
            ViewChange::Enter(_) => return tag("spawn", json::node(view, node?)),
            ViewChange::Reshape(_) => return tag("reshape", json::node(view, node?)),
            ViewChange::Player(entry) => return tag("player_joined", player(entry.player)?),
            ViewChange::Team(id, _) | ViewChange::Muted(id, _) | ViewChange::Presence(id, _) => {
                return tag("player_changed", player(*id)?);
            }
            ViewChange::PlayerLeft(id) => return tag("player_left", PlayerRef { id: id.0 }),
            ViewChange::Host(id) => return tag("host", PlayerRef { id: id.0 }),
            ViewChange::Despawn(_)
            | ViewChange::EndScene(_)
            | ViewChange::Whereabouts(..)
            | ViewChange::Round(..)
            | ViewChange::Level(..)
            | ViewChange::Contact(_)
            | ViewChange::Simulator(..)
            | ViewChange::Audience(..)
            | ViewChange::Attachment(..)
            | ViewChange::Locate(..)
            | ViewChange::Leave(_)
            | ViewChange::Edit { .. } => return None,
        };
        let id = node?.id();
        raw(NodeChange {
            operation,
            node: Hex(id.0),
            path: json::path(view, id),
        })
    }

    /// Returns these nodes and their descendants, each once and after its parent.
    fn subtrees(&self, tops: &[NodeId]) -> Vec<NodeId> {
        let mut seen = BTreeSet::new();
        let mut nodes: Vec<_> = tops
            .iter()
            .copied()
            .filter(|top| seen.insert(*top))
            .collect();
        let mut next = 0;
        while let Some(&node) = nodes.get(next) {
            nodes.extend(self.view.children(node).filter(|child| seen.insert(*child)));
            next += 1;
        }
        nodes.retain(|node| self.view.node(*node).is_some());
        nodes
    }

    fn envelope(&self, kind: &str, id: String, cursor: Cursor, data: impl Serialize) -> String {
        #[derive(Serialize)]
        struct Event<'a, D> {
            specversion: &'a str,
            id: String,
            source: &'a str,
            #[serde(rename = "type")]
            kind: &'a str,
            time: String,
            /// The standard extension of that name, which sorts as text.
            sequence: String,
            data: D,
        }
        let event = Event {
            specversion: "1.0",
            id,
            source: &self.source,
            kind,
            time: json::time(cursor.time.max(self.not_before).physical()),
            sequence: format!("{:020}", cursor.index.0),
            data,
        };
        // Serializing fails only for keys that are not texts, and `json` has none.
        serde_json::to_string(&event).unwrap_or_default()
    }
}

fn tag(op: &'static str, body: impl Serialize) -> Option<Box<RawValue>> {
    raw(Tagged { op, body })
}

fn raw(change: impl Serialize) -> Option<Box<RawValue>> {
    to_raw_value(&change).ok()
}

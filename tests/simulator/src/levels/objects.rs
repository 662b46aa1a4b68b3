//! A tree of names, in place of the engine's.

use std::ops::{Index, IndexMut};

use synced_protocol::{id::NodeId, mutation::Policy};
use synced_scene::Presence;

use super::places::{FOLDERS, LEVELS, id_at, paths_in};

/// The handle of an object. It is never reused.
pub(super) type Key = usize;
pub(super) const TOP: Key = 0;
/// The name of a spawned scene's part.
pub(super) const LID: &str = "Lid";

#[derive(Debug)]
pub(super) struct Object {
    pub(super) name: String,
    pub(super) parent: Option<Key>,
    pub(super) children: Vec<Key>,
    pub(super) presence: Presence,
    pub(super) is_queued: bool,
    /// Whether the state machine has had the object freed, and no script.
    pub(super) is_dismissed: bool,
    /// Whether the object was once parked. It is parked again when its parent leaves the tree.
    pub(super) has_traveled: bool,
    pub(super) synced: Option<Synced>,
}

/// An object's `SyncedNode`.
#[derive(Debug, Clone)]
pub(super) struct Synced {
    pub(super) id: NodeId,
    pub(super) spawned_with: Option<NodeId>,
    pub(super) policy: Policy,
    pub(super) home: Option<String>,
    /// The parent before the session has reparented the object.
    pub(super) carried_from: Option<Key>,
}

#[derive(Debug)]
pub(super) struct Objects(Vec<Object>);

impl Default for Objects {
    fn default() -> Self {
        let mut objects = Self(Vec::new());
        objects.create("root", None, None);
        objects[TOP].presence = Presence::Inside;
        objects
    }
}

impl Objects {
    fn create(&mut self, name: &str, parent: Option<Key>, synced: Option<Synced>) -> Key {
        self.0.push(Object {
            name: name.to_owned(),
            parent: None,
            children: Vec::new(),
            presence: Presence::Outside,
            is_queued: false,
            is_dismissed: false,
            has_traveled: false,
            synced,
        });
        let key = self.0.len() - 1;
        self.set_parent(key, parent);
        key
    }

    /// Instantiates the part of a level's file at and below `path`.
    pub(super) fn load(&mut self, path: &str, crates: u16) -> Key {
        let (top, level) = (self.0.len(), path.split('/').next().unwrap_or(path));
        for home in paths_in(level, crates) {
            let name = home.rsplit('/').next().unwrap_or_default();
            let parent = match home.strip_prefix(path) {
                Some("") => None,
                Some(rest) if rest.starts_with('/') => {
                    self.find(top, rest[..rest.len() - name.len()].trim_matches('/'))
                }
                _ => continue,
            };
            let synced = (!FOLDERS.contains(&name)).then(|| Synced {
                id: id_at(&home),
                spawned_with: None,
                policy: Policy {
                    saved: u64::from(home == LEVELS[0]),
                    players_can_despawn: home != level,
                    ..Policy::default()
                },
                home: Some(home.clone()),
                carried_from: None,
            });
            self.create(name, parent, synced);
        }
        top
    }

    /// Instantiates a spawnable scene. The second one has a part.
    pub(super) fn instantiate(&mut self, id: NodeId, scene: u16, policy: Policy) -> Key {
        let synced = |own| Synced {
            id: own,
            spawned_with: Some(id),
            policy,
            home: None,
            carried_from: None,
        };
        let root = self.create(&format!("Thing{}", id.0), None, Some(synced(id)));
        if scene == 1 {
            self.create(LID, Some(root), Some(synced(NodeId::derived(id, LID))));
        }
        root
    }

    pub(super) fn set_parent(&mut self, key: Key, parent: Option<Key>) {
        if let Some(former) = std::mem::replace(&mut self[key].parent, parent) {
            self[former].children.retain(|child| *child != key);
        }
        if let Some(parent) = parent {
            self[parent].children.push(key);
        }
    }

    pub(super) fn find(&self, from: Key, path: &str) -> Option<Key> {
        path.split_terminator('/').try_fold(from, |key, name| {
            let mut children = self[key].children.iter().copied();
            children.find(|child| self[*child].name == name)
        })
    }

    /// An object and its descendants, parents first.
    pub(super) fn subtree(&self, top: Key) -> Vec<Key> {
        let (mut keys, mut next) = (vec![top], 0);
        while let Some(&key) = keys.get(next) {
            keys.extend(&self[key].children);
            next += 1;
        }
        keys
    }

    /// An object and its ancestors, nearest first.
    pub(super) fn lineage(&self, key: Key) -> impl Iterator<Item = Key> {
        std::iter::successors(Some(key), |key| self[*key].parent)
    }

    pub(super) fn path(&self, key: Key) -> String {
        let parent = self[key].parent.map(|parent| self.path(parent));
        format!("{}/{}", parent.unwrap_or_default(), self[key].name)
    }

    pub(super) fn is_inside(&self, key: Key) -> bool {
        self[key].presence == Presence::Inside
    }

    /// Whether an object is freed at the end of the frame, possibly with an ancestor.
    pub(super) fn is_doomed(&self, key: Key) -> bool {
        self.lineage(key).any(|above| self[above].is_queued)
    }

    /// The objects that exist outside the tree, without their descendants.
    pub(super) fn orphans(&self) -> impl Iterator<Item = Key> {
        (0..self.0.len())
            .filter(|key| self[*key].presence == Presence::Outside && self[*key].parent.is_none())
    }
}

impl Index<Key> for Objects {
    type Output = Object;

    fn index(&self, key: Key) -> &Object {
        &self.0[key]
    }
}

impl IndexMut<Key> for Objects {
    fn index_mut(&mut self, key: Key) -> &mut Object {
        &mut self.0[key]
    }
}

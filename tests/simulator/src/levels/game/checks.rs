//! Compares a game's tree with its table of lives, and with the world.

use synced_client::rounds::Standing;
use synced_protocol::{id::NodeId, whereabouts::SceneKey};
use synced_scene::Tree;
use synced_world::{Node, World};

use super::TreeGame;
use crate::{
    checker::{Invariant, Violation},
    levels::{
        objects::{Key, TOP},
        places::{LEVELS, id_at, paths_in},
    },
};

impl TreeGame {
    pub(super) fn fail(&mut self, invariant: Invariant, what: String) {
        self.violation
            .get_or_insert(Violation::new(invariant, what));
    }

    /// Checks what must hold at the end of each frame.
    pub(super) fn check_frame(&mut self) {
        let is_second =
            |key: &Key| self.objects[*key].synced.is_some() && self.id_of(key).is_none();
        if let Some(key) = self.objects.subtree(TOP).into_iter().find(is_second) {
            self.fail(
                Invariant::OneInstance,
                format!("{} is a second instance", self.objects.path(key)),
            );
        }
        let is_stale = |id: &&NodeId| !self.lives.is_bound(**id) || !self.replicated.contains(**id);
        if let Some(id) = self.bound.iter().find(is_stale) {
            self.fail(Invariant::NoLeftovers, format!("{id} is still synced"));
        }
    }

    /// Describes an entry or an object that has outlived its node.
    pub(super) fn leftover(&self) -> Option<String> {
        // The home of a despawned authored node is kept for the level's next round.
        let is_authored = |id| {
            LEVELS
                .into_iter()
                .flat_map(|level| paths_in(level, self.crates))
                .any(|path| id_at(&path) == id)
        };
        let entry = self.lives.ids().filter(|id| {
            !(self.replicated.contains(*id)
                || self.instances.contains_key(id)
                || self.lives.is_gone(*id) && is_authored(*id))
        });
        if let Some(id) = entry.min() {
            return Some(format!("{id} still has a state"));
        }
        let is_kept =
            |key: &Key| self.removed.contains(key) || self.lives.parked().any(|root| root == key);
        let lost = self.objects.orphans().find(|key| !is_kept(key))?;
        Some(format!("{} is never freed", self.objects.path(lost)))
    }

    /// Describes how the game differs from a world that no longer changes.
    #[must_use]
    pub fn divergence(&self, world: &World) -> Option<String> {
        if self.inbox.iter().any(|event| event.is_part_of_commit())
            || !self.proposals.is_empty()
            || !self.lives.is_settled()
            || self.order.is_some()
        {
            return Some("it is busy".to_owned());
        }
        for name in self.open.keys() {
            let level = SceneKey::of(name);
            if !self.ready.contains(&level)
                || world.level(level).is_none_or(|entry| !entry.is_started)
                    && self.levels.rounds().standing(level) != Some(Standing::Ahead)
            {
                return Some(format!(
                    "{name} is not ready or not started: {:?}",
                    world.level(level)
                ));
            }
            let is_lost = |id| {
                world.node(id).is_none_or(|node| node.round().is_vacant())
                    && !world.is_despawned(id)
                    && !self.excused.contains(&id)
            };
            let mut paths =
                paths_in(name, self.crates).filter(|path| path.matches('/').count() < 2);
            if let Some(path) = paths.find(|path| {
                !path.ends_with("Things") && !path.ends_with("Shelf") && is_lost(id_at(path))
            }) {
                return Some(format!("{path} is not declared"));
            }
        }
        let is_live = |node: &&Node| !node.round().is_vacant();
        let extra = self
            .instances
            .iter()
            .find(|(id, _)| world.node(**id).filter(is_live).is_none());
        if let Some((id, root)) = extra {
            return Some(format!(
                "the world lacks {id} at {}",
                self.objects.path(*root)
            ));
        }
        if let Some(id) = self
            .replicated
            .iter()
            .map(|(id, _)| id)
            .filter(|id| world.node(*id).filter(is_live).is_none())
            .min()
        {
            return Some(format!("the world lacks {id}"));
        }
        world
            .nodes()
            .filter(is_live)
            .find_map(|node| self.difference(world, node))
            .or_else(|| self.leftover())
    }

    fn difference(&self, world: &World, node: &Node) -> Option<String> {
        let (id, parent) = (node.id(), node.parent());
        if self
            .replicated
            .get(id)
            .is_none_or(|own| own.spawn().parent != *parent)
        {
            return Some(format!("its copy of {id} differs"));
        }
        if self.shown(id) != node.attachment() {
            return Some(format!("it shows {id} with another holder"));
        }
        let hand = node
            .attachment()
            .and_then(|held| held.hand_of(self.link.me));
        if !self
            .hands
            .get(&id)
            .copied()
            .unwrap_or_default()
            .agrees(hand.is_some())
        {
            return Some(format!("the events of its hold on {id} contradict the log"));
        }
        let anchor = match parent.anchor {
            NodeId::ROOT => Some(TOP),
            anchor => self.instances.get(&anchor).copied(),
        };
        let expected = anchor.and_then(|anchor| self.objects.find(anchor, &parent.path));
        let expected = expected.filter(|key| *key != TOP || self.open.contains_key(node.name()));
        let found = self
            .instances
            .get(&id)
            .and_then(|root| self.objects[*root].parent);
        let mut lineage =
            std::iter::successors(Some(node), |node| world.node(node.parent().anchor));
        let is_right = found == expected && self.bound.contains(&id) == found.is_some();
        (!is_right && !lineage.any(|above| self.excused.contains(&above.id()))).then(|| {
            let [found, expected] =
                [found, expected].map(|key| key.map(|key| self.objects.path(key)));
            format!(
                "{id} ({}) is below {found:?} and not {expected:?}, or unbound",
                node.name()
            )
        })
    }
}

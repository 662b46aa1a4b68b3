//! A player's view of the world: what the rules let it see, and the changes that a client applies.
//!
//! A client checks no permissions, because it may lack the state on which they depend. It checks
//! only that its tree stays valid and within the limits.

use std::sync::Arc;

use synced_protocol::{
    contact::ConfirmedContact,
    edit::Edit,
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    limits::{MAX_ROLES, MAX_TOUCHED_NODES},
    message::{JoinKeyHash, NetworkHash, NodeEntry, PlayerEntry},
    mutation::{Lane, Limit, Origin, ParentRef, Rejection},
    update::ViewChange,
    view::Sight,
};

use crate::{
    effect::Effect,
    node::{Node, check_name},
    permissions::Proposer,
    player::Player,
    spawn::check_id,
    transaction::{change_simulator, check_call, contacts},
    world::World,
};

/// The number of nodes that one update may touch indirectly. No valid entry comes close.
const TOUCHED_PER_UPDATE_MAX: usize = 8 * MAX_TOUCHED_NODES;

/// Why nodes are removed from a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Removal {
    /// Authored nodes leave tombstones.
    Despawned,
    /// They have left the view, or their scene has ended.
    Unseen,
}

impl World {
    /// Returns how much of a node the rules let a player see, regardless of the distance. A player
    /// who is not in the session sees what is public.
    #[must_use]
    pub fn sight(&self, player: PlayerId, node: NodeId) -> Sight {
        let viewer = self.proposer(player).unwrap_or(Proposer::STRANGER);
        let mut sights = self.tree.lineage(node).map(|node| viewer.sight(node));
        let own = sights.next().unwrap_or(Sight::Hidden);
        if sights.any(|sight| sight == Sight::Hidden) {
            Sight::Hidden
        } else {
            own
        }
    }

    /// Like [`Self::sight`], for a player who is known to see the node's parent.
    #[must_use]
    pub fn own_sight(&self, player: PlayerId, node: &Node) -> Sight {
        self.proposer(player)
            .unwrap_or(Proposer::STRANGER)
            .sight(node)
    }

    /// Returns a node, followed by its ancestors.
    pub fn lineage(&self, node: NodeId) -> impl Iterator<Item = &Node> {
        self.tree.lineage(node)
    }

    /// Returns the copy of the world that a client with this sight holds. `sight` must hide the
    /// descendants of each node that it hides.
    #[must_use]
    pub fn view(&self, mut sight: impl FnMut(NodeId) -> Sight) -> Self {
        let mut scratch = Vec::new();
        let tree = self.tree.filtered(|id, node| match sight(id) {
            Sight::Hidden => None,
            Sight::Partial => Node::from_entry(node.entry_for(Sight::Partial), &mut scratch)
                .ok()
                .map(Arc::new),
            Sight::Full => Some(Arc::clone(node)),
        });
        Self {
            log_index: self.log_index,
            players: self.players.clone(),
            tree,
            host: self.host,
            levels: self.levels.clone(),
            players_digest: self.players_digest,
            ..Self::default()
        }
    }

    /// Returns a world of cached nodes and tombstones, as the base of a
    /// [patch](crate::PatchReader). It lacks the players that its nodes name. Parents must come
    /// before their children, and whatever does not fit into a valid tree is left out.
    #[must_use]
    pub fn of_cached(nodes: impl IntoIterator<Item = Node>, despawned: &[NodeId]) -> Self {
        let mut world = Self::default();
        for &node in despawned {
            _ = world.add_tombstone(node.into());
        }
        for node in nodes {
            let (tree, id) = (&mut world.tree, node.id());
            let savepoint = tree.savepoint();
            let fits = tree
                .check_unused(id)
                .and_then(|()| tree.check_parent(id, node.parent().anchor));
            match fits.and_then(|()| tree.insert(node)) {
                Ok(()) => tree.commit(),
                Err(_) => tree.roll_back(savepoint),
            }
        }
        world
    }

    /// Prepares a client's copy for the changes of an update.
    pub const fn begin_update(&mut self, log_index: LogIndex) {
        self.log_index = log_index;
        self.tree.limit_touched(Some(TOUCHED_PER_UPDATE_MAX));
        self.tree.relax_limits();
    }

    /// Applies a change to a client's copy, and appends its effects. A node that leaves the view
    /// has the effect [`Effect::Despawned`]. A change to a missing node has no effect.
    ///
    /// # Errors
    /// Returns a [`Rejection`] and changes nothing if the tree would be invalid or exceed a
    /// limit, or if an edit does not fit the property's value.
    pub fn apply_change(
        &mut self,
        change: &ViewChange,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let (savepoint, effects_before) = (self.tree.savepoint(), effects.len());
        let result = self.run_change(change, effects).map(|()| 0);
        self.finish(savepoint, result, effects, effects_before)
            .map(drop)
    }

    fn run_change(
        &mut self,
        change: &ViewChange,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let known = change.node().map(|node| self.node(node));
        match *change {
            ViewChange::Enter(ref entry) => {
                return self.enter(entry, LiveData::KeptIfSameShape, effects);
            }
            ViewChange::Despawn(node) if matches!(known, Some(None)) => {
                self.despawn_unseen(node)?
            }
            _ if matches!(known, Some(None)) => {}
            ViewChange::Set {
                node,
                property,
                ref value,
            } => {
                let slot = known.flatten().and_then(|node| node.property(property));
                if slot.is_some_and(|slot| slot.lane() == Lane::Body && !slot.accepts(value)) {
                    return Err(Rejection::InvalidBodyValue(node));
                }
                self.tree
                    .set_property(node, property, value, self.log_index)?;
                effects.push(Effect::PropertySet { node, property });
            }
            ViewChange::Edit {
                node,
                property,
                base,
                ref edit,
            } => self.run_edit(node, property, base, edit, effects)?,
            ViewChange::Call {
                node,
                ref method,
                ref arguments,
                ..
            } => {
                check_call(&mut self.tree, method, arguments)?;
                effects.push(Effect::Called { node, step: 0 });
            }
            ViewChange::Contact(ref confirmed) => self.put_contact(confirmed, effects)?,
            ViewChange::Leave(node) => self.remove_subtree(node, Removal::Unseen, effects)?,
            ViewChange::Despawn(node) => self.remove_subtree(node, Removal::Despawned, effects)?,
            ViewChange::EndScene(ref nodes) => self.forget_scene(nodes, effects)?,
            ViewChange::Reparent {
                node, ref parent, ..
            } => self.put_parent(node, parent, effects)?,
            ViewChange::Reshape(ref entry) => self.enter(entry, LiveData::Void, effects)?,
            ViewChange::Owner {
                node,
                owner,
                is_gift,
            } => effects.push(self.put_owner(node, owner, is_gift)?),
            ViewChange::Simulator(node, to) => {
                self.check_player(to.player)?;
                change_simulator(&mut self.tree, node, to, effects)?;
            }
            ViewChange::Audience(node, ref audience) => {
                self.tree.set_audience(node, (**audience).clone())?;
                effects.push(Effect::AudienceChanged { node });
            }
            ViewChange::Round(node, round) => {
                self.tree.set_round(node, round)?;
                effects.push(Effect::RoundChanged { node });
            }
            ViewChange::Attachment(node, ref attachment) => {
                self.tree.set_attachment(node, attachment.clone())?;
                effects.push(Effect::AttachmentChanged { node });
            }
            ViewChange::Locate(node, location) => {
                self.tree
                    .set_location(node, location.filter(|location| location.is_valid()))?;
                effects.push(Effect::Located { node });
            }
            ViewChange::Player(ref entry) => self.put_player(entry, effects)?,
            ViewChange::Team(player, team) => {
                self.update_player(player, |known| known.team = team)?;
                effects.push(Effect::TeamChanged { player });
            }
            ViewChange::Muted(player, is_muted) => {
                self.update_player(player, |known| known.is_muted = is_muted)?;
                effects.push(Effect::MutedChanged { player });
            }
            ViewChange::Presence(player, presence) => {
                self.update_player(player, |known| known.presence = presence)?;
                effects.push(Effect::PresenceChanged { player });
            }
            ViewChange::Whereabouts(player, ref to) => {
                self.update_player(player, |known| known.whereabouts = Some(to.clone()))?;
                effects.push(Effect::WhereaboutsChanged { player });
            }
            ViewChange::Level(level, entry) => self.put_level(level, entry, effects)?,
            // A join may have moved the role already.
            ViewChange::Host(to) if to == self.host => {}
            ViewChange::Host(to) => {
                self.check_player(to)?;
                self.set_host(to, effects);
            }
            ViewChange::PlayerLeft(player) => self.forget_player(player, effects)?,
        }
        Ok(())
    }

    fn despawn_unseen(&mut self, node: NodeId) -> Result<(), Rejection> {
        if node.is_derived() && !node.is_part() {
            self.tree.check_capacity()?;
            self.tree.add_tombstone(node.into(), NetworkHash::UNKNOWN);
        }
        Ok(())
    }

    fn run_edit(
        &mut self,
        node: NodeId,
        property: PropertyId,
        base: LogIndex,
        edit: &Edit,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let slot = self.node(node).and_then(|node| node.property(property));
        let slot = slot.filter(|slot| slot.version() == base);
        let value = slot.and_then(|slot| edit.apply(slot.value()).ok());
        let value = value.ok_or(Rejection::PropertyMissing { node, property })?;
        self.run_change(
            &ViewChange::Set {
                node,
                property,
                value,
            },
            effects,
        )
    }

    fn forget_scene(
        &mut self,
        nodes: &[NodeId],
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        for &node in nodes {
            if node == NodeId::ROOT {
                self.tree.clear_tombstones()?;
            }
            self.tree.clear_tombstone(node);
            self.remove_subtree(node, Removal::Unseen, effects)?;
        }
        Ok(())
    }

    /// A node leaves the view if its new parent is not in it.
    fn put_parent(
        &mut self,
        node: NodeId,
        parent: &ParentRef,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        if self.lacks(parent) {
            return self.remove_subtree(node, Removal::Unseen, effects);
        }
        check_name(&parent.path)?;
        self.tree.check_parent(node, parent.anchor)?;
        self.tree.reparent(node, parent.clone())?;
        effects.push(Effect::Reparented { node });
        Ok(())
    }

    fn update_player(
        &mut self,
        player: PlayerId,
        change: impl FnOnce(&mut Player),
    ) -> Result<(), Rejection> {
        self.player(player)
            .ok_or(Rejection::PlayerMissing(player))?;
        self.change_player(player, change);
        Ok(())
    }

    fn forget_player(
        &mut self,
        player: PlayerId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let known = self
            .players
            .remove(&player)
            .ok_or(Rejection::PlayerMissing(player))?;
        self.players_digest = self.players_digest.wrapping_sub(known.hash(player));
        effects.push(Effect::PlayerLeft { player });
        Ok(())
    }

    /// Adds a node, or replaces it and lists the differences. Its children stay where they are.
    fn enter(
        &mut self,
        entry: &NodeEntry,
        live: LiveData,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let node = entry.spawn.node;
        if self.lacks(&entry.spawn.parent) {
            return self.remove_subtree(node, Removal::Unseen, effects);
        }
        let Some(before) = self.node(node).cloned() else {
            self.insert_entry(entry.clone())?;
            effects.push(Effect::Spawned { node });
            return Ok(());
        };
        if !before.origin().is_like(entry.spawn.origin) || before.name() != entry.spawn.name {
            return Err(Rejection::NodeExists(node));
        }
        if *before.parent() != entry.spawn.parent {
            self.tree.check_parent(node, entry.spawn.parent.anchor)?;
        }
        self.tree.remove(node);
        self.insert_entry(entry.clone())?;
        push_differences(&before, self.tree.get(node)?, live, effects);
        Ok(())
    }

    /// Adds a node whose parent, owner and simulator exist.
    pub(super) fn insert_entry(&mut self, entry: NodeEntry) -> Result<(), Rejection> {
        let spawn = &entry.spawn;
        if entry.versions.len() != spawn.properties.len() {
            return Err(Rejection::TooLarge(Limit::Properties));
        }
        check_id(spawn)?;
        self.check_player(spawn.owner)?;
        self.check_player(entry.simulator.player)?;
        self.tree.check_unused(spawn.node)?;
        self.tree.check_parent(spawn.node, spawn.parent.anchor)?;
        let node = Node::from_entry(entry, self.tree.scratch())?;
        self.tree.insert(node)
    }

    fn remove_subtree(
        &mut self,
        top: NodeId,
        removal: Removal,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        for node in self.tree.subtree(top)?.nodes.into_iter().rev() {
            let Some((origin, tombstone)) = self
                .node(node)
                .map(|known| (known.origin(), known.tombstone()))
            else {
                continue;
            };
            self.tree.remove(node);
            if removal == Removal::Despawned && origin == Origin::Authored {
                self.tree.add_tombstone(tombstone, NetworkHash::UNKNOWN);
            }
            effects.push(Effect::Despawned { node });
        }
        Ok(())
    }

    fn put_owner(
        &mut self,
        node: NodeId,
        to: PlayerId,
        is_gift: bool,
    ) -> Result<Effect, Rejection> {
        self.check_player(to)?;
        let (from, _) = self.tree.set_owner(node, to, is_gift)?;
        Ok(if from == to {
            Effect::ConsentChanged {
                node,
                owner: to,
                is_gift,
            }
        } else {
            Effect::OwnerChanged {
                node,
                from,
                to,
                is_gift,
            }
        })
    }

    fn put_player(
        &mut self,
        entry: &PlayerEntry,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let player = entry.player;
        if self.player(player).is_none() {
            return self
                .join(entry, JoinKeyHash::default(), None, effects)
                .map(drop);
        }
        check_name(&entry.name)?;
        if entry.roles.len() > MAX_ROLES {
            return Err(Rejection::TooLarge(Limit::Roles));
        }
        self.change_player(player, |known| {
            *known = Player::new(entry, JoinKeyHash::default(), None)
        });
        effects.push(Effect::PlayerReturned { player });
        Ok(())
    }

    fn put_contact(
        &mut self,
        confirmed: &ConfirmedContact,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let (node, claim) = (confirmed.node, &confirmed.contact.claim);
        if !claim.is_well_formed() {
            return Err(Rejection::OutOfReach(claim.striker.collider.anchor));
        }
        if let Some(body) = confirmed.touched() {
            contacts::touch(&mut self.tree, body, confirmed.reporter, effects)?;
        }
        let cause = claim.striker.cause;
        effects.push(Effect::Contacted { node, cause });
        Ok(())
    }

    fn lacks(&self, parent: &ParentRef) -> bool {
        parent.anchor != NodeId::ROOT && self.node(parent.anchor).is_none()
    }

    pub(super) fn check_player(&self, player: PlayerId) -> Result<(), Rejection> {
        let exists = player == PlayerId::SERVER || self.player(player).is_some();
        exists.then_some(()).ok_or(Rejection::PlayerMissing(player))
    }
}

/// What becomes of a node's live values when its state is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LiveData {
    /// They are void only if the settings of the node differ.
    KeptIfSameShape,
    /// They are void, because the node was reshaped.
    Void,
}

/// Appends the effects that turn one state of a node into another.
pub fn push_differences(before: &Node, now: &Node, live: LiveData, effects: &mut Vec<Effect>) {
    let node = now.id();
    let changes = [
        (before.parent() != now.parent(), Effect::Reparented { node }),
        (
            before.owner() != now.owner(),
            Effect::OwnerChanged {
                node,
                from: before.owner(),
                to: now.owner(),
                is_gift: now.is_gift(),
            },
        ),
        (
            before.owner() == now.owner() && before.is_gift() != now.is_gift(),
            Effect::ConsentChanged {
                node,
                owner: now.owner(),
                is_gift: now.is_gift(),
            },
        ),
        (
            before.simulator() != now.simulator(),
            Effect::SimulatorChanged {
                node,
                to: now.simulator(),
            },
        ),
        (
            before.last_toucher() != now.last_toucher(),
            Effect::ToucherChanged { node },
        ),
        (
            before.audience() != now.audience(),
            Effect::AudienceChanged { node },
        ),
        (
            before.attachment() != now.attachment(),
            Effect::AttachmentChanged { node },
        ),
        (
            before.location() != now.location(),
            Effect::Located { node },
        ),
    ];
    effects.extend(
        changes
            .into_iter()
            .filter_map(|(differs, effect)| differs.then_some(effect)),
    );
    if live == LiveData::Void
        || !before.has_shape_of(now)
        || before.origin().file() != now.origin().file()
        || before.round().is_vacant() != now.round().is_vacant()
    {
        return effects.push(Effect::Reshaped { node });
    }
    for ((index, before), now) in (0..).zip(before.properties()).zip(now.properties()) {
        if before.version() != now.version() || before.value() != now.value() {
            effects.push(Effect::PropertySet {
                node,
                property: PropertyId(index),
            });
        }
    }
}

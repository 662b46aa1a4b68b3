//! Executes a transaction. The caller rolls back the tree when a mutation fails.

pub(crate) mod contacts;
mod holding;
mod rights;
mod rounds;
mod taking;

use std::{collections::BTreeMap, iter};

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    limits::{MAX_CALL_ARGUMENTS, MAX_PROPERTIES, MAX_TRANSACTION_STEPS},
    mutation::{
        Guard, Lane, Limit, Mutation, Origin, ParentRef, Receivers, Rejection, Reshape, Spawn,
        Transaction,
    },
    scene_file::SceneFile,
    simulation::{SimulationClaim, Simulator},
    value::Value,
    view::{Audience, Location, Sight, Team, VisibilityChange},
};

use crate::{
    attachments,
    despawn::{Tombstones, despawn},
    effect::Effect,
    intents::Intents,
    moderation::Moderation,
    node::{Node, check_name, encode_value, is_gift_from},
    permissions::{Levels, Proposer},
    player::Player,
    secrets::Seals,
    shares::Amount,
    spawn::use_counter,
    tree::Tree,
};

pub(crate) struct TransactionExecutor<'a> {
    tree: &'a mut Tree,
    players: &'a BTreeMap<PlayerId, Player>,
    levels: &'a Levels,
    host: PlayerId,
    proposer: Proposer<'a>,
    /// The counter of the last node that the proposer spawned.
    spawn_counter: u32,
    version: LogIndex,
    effects: &'a mut Vec<Effect>,
    /// The nodes that this transaction has spawned are in `effects` from this index on.
    first_effect: usize,
    /// Whether the steps after the first only place and show nodes. Clients get the final state of
    /// a renewed node at once, so no later step may move it.
    is_declaration: bool,
}

impl<'a> TransactionExecutor<'a> {
    pub(crate) const fn new(
        tree: &'a mut Tree,
        (players, levels, host): (&'a BTreeMap<PlayerId, Player>, &'a Levels, PlayerId),
        proposer: Proposer<'a>,
        spawn_counter: u32,
        version: LogIndex,
        effects: &'a mut Vec<Effect>,
    ) -> Self {
        Self {
            tree,
            players,
            levels,
            host,
            proposer,
            spawn_counter,
            version,
            first_effect: effects.len(),
            is_declaration: false,
            effects,
        }
    }

    /// Executes the transaction and returns the proposer's new spawn counter.
    pub(crate) fn execute(
        mut self,
        transaction: &Transaction,
        intents: &Intents,
        moderation: &Moderation,
    ) -> Result<u32, Rejection> {
        let Transaction { guards, steps } = transaction;
        if guards.len() > MAX_TRANSACTION_STEPS
            || steps.len() > MAX_TRANSACTION_STEPS
            || steps.is_empty() && !self.proposer.is_deferred
        {
            return Err(Rejection::TooLarge(Limit::Steps));
        }
        // The property ids of other steps would be ambiguous to clients and mods.
        let is_reshape = |step: &Mutation| matches!(step, Mutation::Reshape(_));
        if steps.iter().any(is_reshape) && !steps.iter().all(is_reshape) {
            return Err(Rejection::TooLarge(Limit::Steps));
        }
        // Each of many short reports would publish the last one, which may be long.
        let is_report = |step: &Mutation| {
            matches!(
                step,
                Mutation::SetWhereabouts(_) | Mutation::EndRound(_) | Mutation::NameLevel(_)
            )
        };
        if steps.len() > 1 && steps.iter().any(is_report) {
            return Err(Rejection::TooLarge(Limit::Steps));
        }
        // Each kick rewrites the list of bans, which the price of a step does not cover.
        let is_kick =
            |step: &&Mutation| matches!(step, Mutation::Kick { .. } | Mutation::Unban { .. });
        if steps.iter().filter(is_kick).count() > 1 {
            return Err(Rejection::TooLarge(Limit::Steps));
        }
        self.is_declaration = steps.iter().skip(1).all(|step| {
            matches!(
                step,
                Mutation::Locate { .. } | Mutation::SetVisibility { .. }
            )
        });
        for (index, guard) in (0..).zip(guards) {
            if !self.guard_holds(guard) {
                return Err(Rejection::GuardFailed(index));
            }
        }
        for (index, step) in steps.iter().enumerate() {
            match (self.authorize(step, moderation), step) {
                (
                    Err(Rejection::NotOwner { node, .. }),
                    Mutation::SetProperties { .. } | Mutation::Despawn { .. },
                ) if guards.contains(&Guard::WasAuthority(node)) => {}
                (authorized, _) => authorized?,
            }
            self.step(index, step)?;
        }
        let enters_transit = |step: &Mutation| match step {
            Mutation::Reparent { parent, .. } => parent.left_level().is_some(),
            _ => false,
        };
        if self.tree.format().includes(22) && steps.iter().any(enters_transit) {
            self.take_authored()?;
        }
        for guard in guards {
            if let Guard::SpawnLimit { spawner, limit } = *guard {
                self.check_spawn_limit(spawner, limit as usize, intents)?;
            }
        }
        Ok(self.spawn_counter)
    }

    /// Runs the steps of a committed part, which was [executed](Self::execute) for its intent.
    pub(crate) fn settle(mut self, part: &Transaction) -> Result<u32, Rejection> {
        for (index, step) in part.steps.iter().enumerate() {
            self.step(index, step)?;
        }
        Ok(self.spawn_counter)
    }

    /// Returns a node that the proposer sees. A hidden node counts as missing, because its id can
    /// be guessed, and taking ownership of it would reveal it. A player may finish a hidden scene
    /// that it has just spawned, but declaring an authored node gives no rights.
    fn get(&self, id: NodeId) -> Result<&Node, Rejection> {
        self.get_unless_hidden(id, |node| {
            node.origin() != Origin::Authored && self.has_spawned(node.id())
        })
    }

    /// Like [`Self::get`], but also returns a hidden node that this transaction has declared.
    fn get_placeable(&self, id: NodeId) -> Result<&Node, Rejection> {
        self.get_unless_hidden(id, |node| self.has_spawned(node.id()))
    }

    fn get_unless_hidden(
        &self,
        id: NodeId,
        is_exempt: impl Fn(&Node) -> bool,
    ) -> Result<&Node, Rejection> {
        let is_hidden =
            |node: &Node| self.proposer.sight(node) == Sight::Hidden && !is_exempt(node);
        // A mirror takes part in no step but a write, so that it stays with its player.
        if id.is_mirror() || self.tree.has_private_nodes() && self.tree.lineage(id).any(is_hidden) {
            return Err(Rejection::NodeMissing(id));
        }
        self.tree.get(id)
    }

    fn has_spawned(&self, node: NodeId) -> bool {
        self.effects[self.first_effect..].contains(&Effect::Spawned { node })
    }

    fn guard_holds(&self, guard: &Guard) -> bool {
        match *guard {
            Guard::Exists { node } => self.get(node).is_ok(),
            // This guard concerns the state after the steps.
            Guard::SpawnLimit { .. } => true,
            // The leader removes this guard where it is allowed.
            Guard::ValueIs { .. } | Guard::Seen(_) => false,
            // The leader does not filter the guards of an intent.
            Guard::Covers(_) | Guard::WasAuthority(_) => !self.proposer.is_deferred,
            Guard::OwnerIs { node, owner } => {
                self.get(node).is_ok_and(|node| node.owner() == owner)
            }
            Guard::VersionIs {
                node,
                property,
                version,
            } => {
                let is_withheld = |node: &Node| {
                    node.visibility().is_owner_only(property)
                        && self.proposer.sight(node) != Sight::Full
                };
                let node = self.get(node).ok().filter(|node| !is_withheld(node));
                let property = node.and_then(|node| node.property(property));
                property.is_some_and(|property| property.version() == version)
            }
        }
    }

    fn step(&mut self, index: usize, mutation: &Mutation) -> Result<(), Rejection> {
        match mutation {
            Mutation::Spawn(spawn) if self.is_renewal(spawn) => self.renew(spawn),
            Mutation::Spawn(spawn) => self.spawn(spawn),
            Mutation::Despawn { node } => self.remove(*node, Tombstones::Add),
            Mutation::Reparent { node, parent } => self.reparent(*node, parent),
            Mutation::SetProperties { node, properties } => self.set(*node, properties),
            Mutation::TransferOwnership { node, to } => self.transfer(*node, *to),
            Mutation::Simulate { nodes, claim } => self.simulate(nodes, *claim),
            Mutation::EndScene { nodes } => self.end_scene(nodes),
            Mutation::Reshape(reshape) => self.reshape(reshape),
            Mutation::SetDormant { node, values } => self.tree.set_dormant(*node, values.clone()),
            // The caller records the name, after a search of the root's children.
            Mutation::NameLevel(level) => {
                check_name(&level.name)?;
                self.tree.visit(self.tree.children(NodeId::ROOT).count())
            }
            Mutation::SetVisibility { node, change } => self.set_visibility(*node, *change),
            Mutation::SetTeam { player, team } => self.check_team(*player, *team),
            Mutation::SetMuted { player, .. } => self.check_muted(*player),
            Mutation::Kick { player, .. } if self.proposer.is_deferred => {
                Err(Rejection::PlayerMissing(*player))
            }
            Mutation::Kick { .. } | Mutation::Unban { .. } => Ok(()),
            // The caller runs these steps, because they change more than the tree.
            Mutation::SetWhereabouts(_) | Mutation::EndRound(_) => {
                self.check_player(self.proposer.player)
            }
            Mutation::Attach {
                node,
                attachment,
                beside,
            } => self.attach(*node, attachment, *beside),
            Mutation::Detach { node, player } => self.detach(*node, *player),
            Mutation::Locate { nodes } => self.locate(nodes),
            Mutation::Contact(contact) => self.contact(contact),
            // No player is authorized for these steps.
            Mutation::InRoom(_) | Mutation::Add(_) | Mutation::Note(_) => Ok(()),
            Mutation::Call {
                node,
                method,
                arguments,
                receivers,
            } => {
                self.check_receivers(*receivers)?;
                self.call(index, *node, method, arguments)
            }
        }
    }

    fn spawn(&mut self, spawn: &Spawn) -> Result<(), Rejection> {
        self.tree.check_parent(spawn.node, spawn.parent.anchor)?;
        if let Origin::Scene { .. } = spawn.origin {
            use_counter(&mut self.spawn_counter, spawn)?;
        }
        let is_gift = is_gift_from(self.proposer.player, spawn.owner);
        if is_gift {
            self.check_player(spawn.owner)?;
        }

        let versions = iter::repeat(self.version);
        let mut stored = spawn.clone();
        if !self.tree.format().includes(24) {
            stored.origin.set_file(SceneFile::UNKNOWN);
        }
        let mut node = Node::build(stored, versions, self.tree.scratch())?;
        if is_gift {
            node.set_owner(spawn.owner, is_gift);
        }
        node.set_round(self.round_for(spawn)?);
        node.set_creator(self.proposer.network);
        node.set_uninvited(self.check_invitation(spawn.parent.anchor).is_err());
        self.tree.insert(node)?;
        self.effects.push(Effect::Spawned { node: spawn.node });
        Ok(())
    }

    fn remove(&mut self, node: NodeId, tombstones: Tombstones) -> Result<(), Rejection> {
        let (proposer, top) = (self.proposer, self.tree.get(node)?.origin());
        // The caller checks the reserved space after the last step.
        let (reserved, fate) = (Amount::default(), |node: &Node| proposer.fate_of(node, top));
        despawn(self.tree, node, tombstones, reserved, fate, self.effects)
    }

    fn reparent(&mut self, node: NodeId, parent: &ParentRef) -> Result<(), Rejection> {
        check_name(&parent.path)?;
        self.tree.check_parent(node, parent.anchor)?;
        let restricts = |id| {
            self.tree
                .lineage(id)
                .any(|ancestor| !ancestor.visibility().is_open())
        };
        if restricts(self.tree.get(node)?.parent().anchor) || restricts(parent.anchor) {
            self.tree.charge_reveal(node)?;
        }
        self.prevent_cycle(node, parent.anchor)?;
        let travels = parent
            .left_level()
            .or(self.tree.get(node)?.parent().left_level())
            .is_some();
        let was_in_transit = attachments::is_in_transit(self.tree, node);
        self.tree.reparent(node, parent.clone())?;
        let is_uninvited = self.check_invitation(parent.anchor).is_err();
        self.tree.set_uninvited(node, is_uninvited)?;
        self.effects.push(Effect::Reparented { node });
        if travels && !self.proposer.is_deferred {
            self.move_contents(node, parent)?;
        } else if was_in_transit && !attachments::is_in_transit(self.tree, node) {
            attachments::land(self.tree, node, self.effects)?;
        }
        Ok(())
    }

    fn set(&mut self, node: NodeId, properties: &[(PropertyId, Value)]) -> Result<(), Rejection> {
        let target = self.tree.get(node)?;
        let is_body_property = |(property, _): &(PropertyId, Value)| {
            let property = target.property(*property);
            property.is_some_and(|property| property.lane() == Lane::Body)
        };
        if properties.len() > MAX_PROPERTIES {
            return Err(Rejection::TooLarge(Limit::Properties));
        }
        let is_at_rest = properties.iter().any(is_body_property);
        for (property, value) in properties {
            let property = *property;
            // An earlier value of the same step may have given the property its type.
            if is_at_rest
                && self
                    .tree
                    .get(node)?
                    .property(property)
                    .is_some_and(|property| {
                        property.lane() == Lane::Body && !property.accepts(value)
                    })
            {
                return Err(Rejection::InvalidBodyValue(node));
            }
            self.tree
                .set_property(node, property, value, self.version)?;
            self.effects.push(Effect::PropertySet { node, property });
        }
        if is_at_rest {
            if let Some(Location::Left(position, _)) = self.tree.get(node)?.location() {
                self.tree.set_location(node, Some(Location::At(position)))?;
                self.effects.push(Effect::Located { node });
            }
            change_simulator(self.tree, node, Simulator::default(), self.effects)?;
        }
        Ok(())
    }

    fn transfer(&mut self, node: NodeId, to: PlayerId) -> Result<(), Rejection> {
        if to != PlayerId::SERVER && !self.players.contains_key(&to) {
            return Err(Rejection::PlayerMissing(to));
        }
        if !self.tree.get(node)?.visibility().is_open() {
            self.tree.charge_reveal(node)?;
        }
        let target = self.tree.get(node)?;
        if target.owner() != to && !self.proposer.passes_secrets_of(target) {
            let (players, version) = (self.players, self.version);
            Seals { players, version }.seal(self.tree, node, self.effects);
        }
        let target = self.tree.get(node)?;
        let may_simulate = |player| {
            Proposer::find(self.players, self.levels, self.host, player)
                .is_some_and(|owner| owner.may_simulate_unowned(target.policy()))
        };
        // A player who releases a body keeps simulating it, if that player could claim it.
        let simulator = match target.owner() {
            _ if to != PlayerId::SERVER || !target.is_body() => Simulator::default(),
            PlayerId::SERVER => target.simulator(),
            player if may_simulate(player) => Simulator {
                since: self.version,
                player,
            },
            _ => Simulator::INTERRUPTED,
        };
        let is_accepted = target.owner() == to && !target.is_gift();
        let is_gift = is_gift_from(self.proposer.player, to) && !is_accepted;
        attachments::change_owner(self.tree, node, to, is_gift, self.effects)?;
        change_simulator(self.tree, node, simulator, self.effects)
    }

    fn simulate(&mut self, nodes: &[NodeId], claim: SimulationClaim) -> Result<(), Rejection> {
        self.tree.visit(nodes.len())?;
        for &id in nodes {
            if self.may_simulate(id) {
                let to = claim.decide(
                    self.tree.get(id)?.simulator(),
                    self.proposer.player,
                    self.version,
                );
                change_simulator(self.tree, id, to, self.effects)?;
            }
        }
        Ok(())
    }

    fn end_scene(&mut self, nodes: &[NodeId]) -> Result<(), Rejection> {
        self.tree.visit(nodes.len())?;
        for &id in nodes {
            let is_all = id == NodeId::ROOT;
            if !is_all && self.tree.node(id).is_none() && !self.tree.is_tombstone(id) {
                continue;
            }

            if !is_all {
                if !self.tree.clear_tombstone(id) {
                    self.remove(id, Tombstones::Omit)?;
                }
                continue;
            }
            self.tree.clear_tombstones()?;
            let ended = self.tree.subtree(id)?.nodes.into_iter().rev();
            for node in ended.filter(|node| *node != NodeId::ROOT) {
                self.tree.remove(node);
                self.effects.push(Effect::Despawned { node });
            }
        }
        self.effects.push(Effect::SceneEnded);
        Ok(())
    }

    fn reshape(&mut self, reshape: &Reshape) -> Result<(), Rejection> {
        let node = reshape.node;
        let may_reveal = self.proposer.sees_secrets_of(self.tree.get(node)?);
        self.tree.reshape(reshape, self.version, may_reveal)?;
        self.effects.push(Effect::Reshaped { node });
        // The node may no longer be a body, or its simulator may have lost access.
        change_simulator(self.tree, node, Simulator::default(), self.effects)
    }

    fn set_visibility(&mut self, node: NodeId, change: VisibilityChange) -> Result<(), Rejection> {
        let target = self.tree.get(node)?;
        let before = target.audience().cloned().unwrap_or_else(|| Audience {
            visibility: *target.visibility(),
            players: Vec::new(),
        });
        if let VisibilityChange::Player(player, true) = change {
            self.check_player(player)?;
        }
        let mut audience = before.clone();
        audience.apply(change);
        if audience != before {
            self.tree.charge_reveal(node)?;
            self.tree.set_audience(node, audience)?;
            self.effects.push(Effect::AudienceChanged { node });
        }
        Ok(())
    }

    /// The caller changes the team once the transaction has succeeded, because only the tree can be
    /// rolled back.
    fn check_team(&mut self, player: PlayerId, team: Team) -> Result<(), Rejection> {
        self.check_player(player)?;
        self.tree.charge_team(team)?;
        self.effects.push(Effect::TeamChanged { player });
        Ok(())
    }

    /// The caller changes the player, as for [`Self::check_team`].
    fn check_muted(&mut self, player: PlayerId) -> Result<(), Rejection> {
        self.check_player(player)?;
        self.effects.push(Effect::MutedChanged { player });
        Ok(())
    }

    /// A player's intent cannot name another player, whose departure would have to wait for it.
    fn check_player(&self, player: PlayerId) -> Result<(), Rejection> {
        let may_name = !self.proposer.is_deferred || self.proposer.player == PlayerId::SERVER;
        let is_present = self.players.contains_key(&player) && may_name;
        is_present
            .then_some(())
            .ok_or(Rejection::PlayerMissing(player))
    }

    fn locate(&mut self, nodes: &[(NodeId, Location)]) -> Result<(), Rejection> {
        self.tree.visit(nodes.len())?;
        for &(node, location) in nodes {
            if location.is_valid()
                && !matches!(location, Location::Left(..))
                && self.may_locate(node)
            {
                self.tree.set_location(node, Some(location))?;
                self.effects.push(Effect::Located { node });
            }
        }
        Ok(())
    }

    fn check_receivers(&self, receivers: Receivers) -> Result<(), Rejection> {
        match receivers {
            Receivers::Player(player) if !self.players.contains_key(&player) => {
                Err(Rejection::PlayerMissing(player))
            }
            _ => Ok(()),
        }
    }

    fn call(
        &mut self,
        step: usize,
        node: NodeId,
        method: &str,
        arguments: &[Value],
    ) -> Result<(), Rejection> {
        check_call(self.tree, method, arguments)?;
        self.effects.push(Effect::Called { node, step });
        Ok(())
    }
}

/// Checks the limits of a call.
pub(crate) fn check_call(
    tree: &mut Tree,
    method: &str,
    arguments: &[Value],
) -> Result<(), Rejection> {
    check_name(method)?;
    if arguments.len() > MAX_CALL_ARGUMENTS {
        return Err(Rejection::TooLarge(Limit::Arguments));
    }
    arguments
        .iter()
        .try_for_each(|argument| encode_value(argument, tree.scratch()).map(drop))
}

/// Changes the simulator of a body. Emits no effect if the simulator is unchanged, or if the body
/// is attached and therefore has none.
pub(crate) fn change_simulator(
    tree: &mut Tree,
    node: NodeId,
    to: Simulator,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    let known = tree.get(node)?;
    if known.simulator() != to && (known.attachment().is_none() || to == Simulator::default()) {
        tree.set_simulator(node, to)?;
        effects.push(Effect::SimulatorChanged { node, to });
    }
    Ok(())
}

//! Makes the nodes that a player adds match their scenes, so that a spawn sets nothing that the
//! player could not write.

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Lane, Mutation, Origin, Policy, PropertySpec, Rejection, Spawn},
    value::Value,
};
use synced_world::{Player, World};

use super::{
    balances::Balances,
    file::{NodeRules, PropertyRules},
    instance::pose_components,
};

/// Corrects the spawns of one player, who is in `world`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Corrector<'a> {
    pub(super) world: &'a World,
    pub(super) player: PlayerId,
    pub(super) balances: &'a Balances,
}

impl Corrector<'_> {
    /// Corrects a spawned scene. `steps` are those up to the next scene, and contain its parts.
    /// `rules` is empty for the result of a spawn function.
    pub(super) fn scene(
        self,
        root: &mut Spawn,
        steps: &mut [Mutation],
        rules: &[NodeRules],
    ) -> Result<(), Rejection> {
        let id_of = |rules: &NodeRules| NodeId::derived(root.node, &rules.path);
        let parts: Vec<_> = rules
            .iter()
            .skip(1)
            .map(|part| (id_of(part), part))
            .collect();
        let mut missing = parts.clone();
        for step in steps {
            let Mutation::Spawn(part) = step else {
                continue;
            };
            // Clients spawn a scene as a whole.
            if part.parent.anchor != root.node {
                return Err(Rejection::ForeignId(part.node));
            }
            missing.retain(|(id, _)| *id != part.node);
            match parts.iter().find(|(id, _)| *id == part.node) {
                Some((_, rules)) => self.part(part, rules)?,
                None if rules.is_empty() => self.unknown(part, part.policy)?,
                // The other room has checked this part against the rules of an earlier version.
                None if self.player == PlayerId::VISITOR => {}
                // In a transfer, a crafted path could give such a part the id of a protected one.
                None => {
                    return Err(Rejection::against_rules(
                        "the spawn has a node that its scene lacks: check the game version",
                    ));
                }
            }
        }
        // Receivers free a missing part, so leaving it out is a despawn.
        if missing
            .iter()
            .any(|(_, rules)| !self.may_choose(Origin::Part, rules.policy))
        {
            return Err(Rejection::against_rules(
                "the scene lacks a node that this player may not despawn: check the game version",
            ));
        }
        let Some(own) = rules.first() else {
            return self.unknown(root, root.policy);
        };
        self.node(root, own)?;
        let unsynced = root.properties.split_off(own.properties.len());
        let allowed = unsynced
            .into_iter()
            .filter(|property| self.may_set_once(&property.path, rules));
        root.properties.extend(allowed.map(|property| PropertySpec {
            lane: Lane::Spawn,
            ..property
        }));
        Ok(())
    }

    /// Gives a node the policy of its scene, and the scene's values where the player has no choice.
    ///
    /// # Errors
    /// Returns [`Rejection::AgainstRules`] if the property list differs from the scene's. The root
    /// of a spawned scene may have further properties at the end.
    pub(super) fn node(self, spawn: &mut Spawn, rules: &NodeRules) -> Result<(), Rejection> {
        let is_root = matches!(spawn.origin, Origin::Scene { .. });
        let is_listed = |(given, listed): (&PropertySpec, &PropertyRules)| {
            given.path == listed.path && given.lane == listed.lane
        };
        let (given, listed) = (spawn.properties.len(), rules.properties.len());
        let has_all = given == listed || is_root && given > listed;
        if !has_all
            || !spawn
                .properties
                .iter()
                .zip(&rules.properties)
                .all(is_listed)
        {
            return Err(Rejection::against_rules(
                "the property list differs from the scene: check the game version",
            ));
        }
        spawn.policy = rules.policy;
        let may_choose = self.may_choose(spawn.origin, rules.policy);
        for (given, listed) in spawn.properties.iter_mut().zip(&rules.properties) {
            let is_placement = is_root && pose_components(&given.path) != 0;
            if !(may_choose || is_placement) || self.is_fixed_balance(&given.path) {
                // Each game replaces null with the value in its own scene.
                given.value = listed.value.clone().unwrap_or(Value::Nil);
            }
        }
        Ok(())
    }

    /// Gives a policy to a node that is in no exported scene.
    pub(super) fn unknown(self, spawn: &mut Spawn, policy: Policy) -> Result<(), Rejection> {
        if spawn
            .properties
            .iter()
            .any(|property| self.is_fixed_balance(&property.path))
        {
            return Err(Rejection::against_rules(
                "only a node of an exported scene can have a balance: export the scene rules again",
            ));
        }
        spawn.policy = policy;
        Ok(())
    }

    /// Whether the values come from a game server, or from a room that has applied the same rules.
    pub(super) fn is_trusted(self) -> bool {
        self.player == PlayerId::VISITOR
            || self.world.player(self.player).is_some_and(Player::hosts)
    }

    fn part(self, spawn: &mut Spawn, rules: &NodeRules) -> Result<(), Rejection> {
        if !self.may_choose(Origin::Part, rules.policy) {
            let (parent, _) = rules.root.rsplit_once('/').unwrap_or_default();
            parent.clone_into(&mut spawn.parent.path);
        }
        self.node(spawn, rules)
    }

    /// Whether the player may send a spawn property, which can address a descendant of the root.
    fn may_set_once(self, path: &str, scene: &[NodeRules]) -> bool {
        let addresses = |(index, rules): &(usize, &NodeRules)| {
            *index == 0
                || path
                    .strip_prefix(&rules.root)
                    .is_some_and(|rest| rest.starts_with([':', '/']))
        };
        let mut addressed = scene.iter().enumerate().filter(addresses);
        pose_components(path) != 0
            || !self.is_fixed_balance(path)
                && addressed.all(|(_, rules)| self.may_choose(Origin::Part, rules.policy))
    }

    fn may_choose(self, origin: Origin, policy: Policy) -> bool {
        self.is_trusted() || self.world.may_initialize(self.player, origin, policy)
    }

    fn is_fixed_balance(self, path: &str) -> bool {
        self.balances.contains(path) && !self.is_trusted()
    }
}

/// Returns the policy for a node that is in no scene. The addon adds such a node to each XR Tools
/// pickable, which its holder may use up.
pub(super) fn default_policy(spawn: &Spawn) -> Policy {
    let is_pickable = matches!(&spawn.properties[..], [only] if only.lane == Lane::Body);
    Policy {
        // The default visibility could reveal what the scene hides.
        visibility: spawn.policy.visibility,
        players_can_despawn: is_pickable && spawn.policy.players_can_despawn,
        ..Policy::default()
    }
}

//! Gives the game's rules their random numbers and the ids of their spawns.

use synced_mods::{Services, SpawnRequest};
use synced_protocol::{
    control,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    message::ClientMessage,
    mutation::{Spawn, Transaction},
    time::Micros,
};
use synced_world::{ExportedNodes, World};

use super::scene_rules::SceneRules;
use crate::{config::MOD_SCENES_MAX, secret::Secret};

/// Why the rules run. The same trigger gives the same random numbers on every server.
#[derive(Debug, Clone, Copy)]
pub(in crate::room) enum Trigger {
    /// A player's proposal, which would follow this entry, and a number that a new attempt changes.
    Proposal(LogIndex, PlayerId, u64),
    /// An entry of the log. Its timestamp keeps a copy of a saved world from repeating the draws.
    Commit(LogIndex, HlcTimestamp),
    /// A tick at this session time.
    Tick(Micros),
}

/// The services for one of the rules and one trigger.
pub(super) struct LeaderServices<'a> {
    secret: Secret,
    trigger: Trigger,
    /// The position in the rule set, so that two mods never draw the same numbers.
    position: usize,
    scenes: Option<&'a SceneRules>,
    last_counter: &'a mut u32,
    /// The number of scenes that the server has spawned, counted on first use.
    spawned: Option<usize>,
}

impl<'a> LeaderServices<'a> {
    pub(super) const fn new(
        secret: Secret,
        trigger: Trigger,
        scenes: Option<&'a SceneRules>,
        last_counter: &'a mut u32,
    ) -> Self {
        Self {
            secret,
            trigger,
            position: 0,
            scenes,
            last_counter,
            spawned: None,
        }
    }

    /// Moves on to the next of the rules.
    pub(super) const fn next_rules(&mut self) -> &mut Self {
        self.position += 1;
        self
    }
}

impl Services for LeaderServices<'_> {
    fn seed(&self, proposal: Option<&Transaction>) -> [u8; 32] {
        let trigger = match self.trigger {
            Trigger::Proposal(after, player, attempt) => [0, after.0, player.0.into(), attempt],
            Trigger::Commit(index, hlc) => [1, index.0, hlc.physical().0, 0],
            Trigger::Tick(time) => [2, time.0, 0, 0],
        };
        let numbers = trigger.into_iter().chain([self.position as u64]);
        let mut data: Vec<u8> = numbers.flat_map(u64::to_le_bytes).collect();
        // A refused proposal can be sent again with other content. It must not get the numbers that
        // the refusal may have revealed.
        if let Some(transaction) = proposal.cloned() {
            let seq = ClientSeq::default();
            data.extend(
                control::encode(&ClientMessage::Propose { seq, transaction }).unwrap_or_default(),
            );
        }
        self.secret.hash("mod", &data)
    }

    fn spawn(&mut self, world: &World, request: SpawnRequest<'_>) -> Result<Vec<Spawn>, String> {
        let scenes = self.scenes.ok_or(
            "the server has no scene rules. Export them, and pass them with --scene-rules or the \
             scene_rules option of host()",
        )?;
        let owner = request.owner;
        if owner == PlayerId::VISITOR
            || (owner != PlayerId::SERVER && world.player(owner).is_none())
        {
            return Err(format!("the owner, {owner}, is not in the room"));
        }
        let spawned = self
            .spawned
            .get_or_insert_with(|| world.count_spawned_by_server());
        if *spawned >= MOD_SCENES_MAX {
            return Err(format!(
                "mods have spawned {MOD_SCENES_MAX} scenes in this room. Despawn some first"
            ));
        }
        let counter = world
            .last_shared_counter()
            .max(*self.last_counter)
            .checked_add(1);
        let counter = counter.ok_or("the room has used all ids. Create a new room")?;
        let spawns =
            scenes.instantiate(world, NodeId::spawned(PlayerId::SERVER, counter), request)?;
        *spawned += 1;
        *self.last_counter = counter;
        Ok(spawns)
    }

    fn exported_nodes(&self) -> Option<&dyn ExportedNodes> {
        Some(self.scenes?)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use synced_protocol::mutation::Mutation;

    use super::*;

    #[test]
    fn a_seed_depends_on_the_secret_the_trigger_the_mod_and_the_proposal() {
        let seeds = || {
            let proposal = |after, player, attempt| {
                Trigger::Proposal(LogIndex(after), PlayerId(player), attempt)
            };
            let commit = |index| Trigger::Commit(LogIndex(index), HlcTimestamp::ZERO);
            let triggers = [
                proposal(1, 1, 1),
                proposal(2, 1, 1),
                proposal(1, 2, 1),
                proposal(1, 1, 2),
                commit(1),
                commit(2),
                Trigger::Tick(Micros(1)),
                Trigger::Tick(Micros(2)),
            ];
            let mut seeds = BTreeSet::new();
            for (key, trigger) in triggers
                .into_iter()
                .flat_map(|trigger| [(1, trigger), (2, trigger)])
            {
                let mut counter = 0;
                let mut services =
                    LeaderServices::new(Secret::new([key; 32]), trigger, None, &mut counter);
                for node in [1, 2].map(NodeId) {
                    seeds.insert(services.seed(Some(&Mutation::Despawn { node }.into())));
                }
                seeds.insert(services.next_rules().seed(None));
                seeds.insert(services.next_rules().seed(None));
            }
            seeds
        };
        assert_eq!(seeds().len(), 8 * 2 * 4);
        assert_eq!(seeds(), seeds());
    }
}

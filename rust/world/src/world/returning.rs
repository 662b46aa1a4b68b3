//! A player whose game has restarted keeps its id, its nodes and its spawn counter.

use synced_protocol::{
    id::PlayerId,
    identity::Numbering,
    limits::MAX_ROLES,
    mutation::{Limit, Rejection},
    whereabouts::Whereabouts,
};

use crate::{
    effect::{ApplyOutcome, Effect},
    node::check_name,
    player::Player,
    world::World,
};

impl World {
    /// Replaces the state that belongs to a player's client with that of `client`.
    pub(super) fn return_player(
        &mut self,
        id: PlayerId,
        client: Player,
        numbering: Numbering,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        check_name(&client.name)?;
        if client.roles.len() > MAX_ROLES {
            return Err(Rejection::TooLarge(Limit::Roles));
        }
        let known = self
            .players
            .get_mut(&id)
            .ok_or(Rejection::PlayerMissing(id))?;
        let others = self.players_digest.wrapping_sub(known.hash(id));
        *known = Player {
            hosts: known.hosts,
            team: known.team,
            is_muted: known.is_muted,
            // A crash does not count as walking out of a level, which could end it.
            whereabouts: known.whereabouts().map(|before| {
                Box::new(Whereabouts {
                    destination: before.destination,
                    ..Whereabouts::default()
                })
            }),
            returns: known.returns.wrapping_add(1),
            token_used: numbering.token_used,
            last_seq: numbering.last_seq,
            last_spawn_counter: known.last_spawn_counter,
            touched: known.touched,
            ..client
        };
        self.players_digest = others.wrapping_add(known.hash(id));
        effects.push(Effect::PlayerReturned { player: id });
        self.review_levels(effects);
        self.end_holds(id, effects);
        // The new client does not know how the bodies move, so another player continues them.
        self.stop_simulating(id, |_, _| true, effects)?;
        Ok(ApplyOutcome::Applied)
    }
}

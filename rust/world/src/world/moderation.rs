//! Applies mutes and departures to the world's [`Moderation`].

use synced_protocol::{
    id::PlayerId,
    moderation::{KnownPlayer, ModerationRecord, Mute},
    mutation::Rejection,
    time::Micros,
};

use crate::{
    effect::{ApplyOutcome, Effect},
    moderation::Moderation,
    permissions::Proposer,
    player::Player,
    world::World,
};

impl World {
    /// The recent departures and the mutes. Only servers know them.
    #[must_use]
    pub const fn moderation(&self) -> &Moderation {
        &self.moderation
    }

    /// Adds [records](Moderation::records) of a snapshot.
    pub fn restore_moderation(&mut self, records: Vec<ModerationRecord>) {
        for record in records {
            self.moderation.restore(record);
        }
    }

    /// Clears the state of [`Self::restore_moderation`], which a patch does not correct.
    pub fn forget_moderation(&mut self) {
        self.moderation = Moderation::default();
    }

    /// Forgets who has left, for a world that no session continues.
    pub fn forget_departures(&mut self) {
        self.moderation = Moderation::default().continuing(&self.moderation);
    }

    /// Returns a player who is present, or has left shortly before the session time `now`.
    #[must_use]
    pub fn known_player(&self, now: Micros, id: PlayerId) -> Option<KnownPlayer> {
        match self.player(id) {
            Some(player) => Some(player.known_as(id)),
            None => self.moderation.recently_departed(now, id).cloned(),
        }
    }

    /// Returns the present player who has this id, or the identity that recently left with it.
    #[must_use]
    pub fn present_as(&self, id: PlayerId) -> Option<PlayerId> {
        self.moderation.present_as(id, &self.players)
    }

    /// Lets a player leave, and remembers it.
    pub(super) fn depart(
        &mut self,
        now: Micros,
        id: PlayerId,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        let known = self
            .player(id)
            .ok_or(Rejection::PlayerMissing(id))?
            .known_as(id);
        let outcome = self.leave(id, effects)?;
        self.moderation.on_left(now, known, &self.players);
        Ok(outcome)
    }

    /// Records a mute or its end, which has passed the check of rights.
    pub(super) fn set_muted(
        &mut self,
        now: Micros,
        author: PlayerId,
        id: PlayerId,
        is_muted: bool,
    ) {
        if is_muted {
            let mute = Mute {
                identity: self.player(id).and_then(Player::identity),
                by: self.proposer(author).unwrap_or(Proposer::SERVER).rank(),
                renewed_at: now,
            };
            self.moderation.mute(id, mute);
        } else {
            self.moderation.unmute(id);
        }
        self.change_player(id, |known| known.is_muted = is_muted);
    }

    /// Mutes a new player whose identity was muted when it left.
    pub(super) fn continue_mute(&mut self, now: Micros, id: PlayerId) {
        if let Some(identity) = self.player(id).and_then(Player::identity)
            && self.moderation.on_joined(now, id, identity)
        {
            self.change_player(id, |known| known.is_muted = true);
        }
    }
}

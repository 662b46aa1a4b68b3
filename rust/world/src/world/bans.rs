//! The clients that a room keeps out, after its host or a moderator has kicked them.

use synced_protocol::{
    id::PlayerId,
    moderation::{ClientMarks, MAX_BAN_S, MAX_ROOM_BANS, Rank, RoomBan},
    short_text::{Reason, ShortText},
    time::Micros,
};

use crate::{permissions::Proposer, world::World};

/// How long the session of a kicked player stays barred. The player may have been disconnected, or
/// the leader may fail before it has appended the departure.
const KICK_TIME: Micros = Micros::from_secs(600);

impl World {
    /// Returns the rank of a player, or the lowest for an unknown one.
    #[must_use]
    pub fn rank(&self, player: PlayerId) -> Rank {
        self.proposer(player).map_or(Rank::Player, Proposer::rank)
    }

    /// All bans, of which some may have ended. Only servers know them.
    #[must_use]
    pub fn bans(&self) -> &[RoomBan] {
        &self.bans
    }

    /// Returns the longest ban that applies to a client at the session time `now`.
    #[must_use]
    pub fn ban_of(&self, now: Micros, client: &ClientMarks) -> Option<&RoomBan> {
        let applies = |ban: &&RoomBan| ban.until > now && ban.target.matches(client);
        let found = self.bans.iter().filter(applies);
        found.max_by_key(|ban| (ban.by.is_some(), ban.until))
    }

    /// Replaces all bans with those of a snapshot.
    pub fn restore_bans(&mut self, bans: &[RoomBan]) {
        self.bans = bans[..bans.len().min(MAX_ROOM_BANS)].into();
    }

    /// Adds a ban, which never shortens another one. In a full list, it displaces the ban of the
    /// lowest rank that ends first, unless that rank is higher than its own.
    pub fn add_ban(&mut self, now: Micros, mut ban: RoomBan) {
        let mut bans = self.bans.to_vec();
        bans.retain(|other| {
            let is_same = (other.target, other.by) == (ban.target, ban.by);
            if is_same && other.until > ban.until {
                ban = *other;
            }
            other.until > now && !is_same
        });
        if bans.len() >= MAX_ROOM_BANS {
            let weakest = (0..bans.len()).min_by_key(|index| (bans[*index].by, bans[*index].until));
            let Some(index) = weakest.filter(|index| bans[*index].by <= ban.by) else {
                return;
            };
            bans.remove(index);
        }
        bans.push(ban);
        self.bans = bans.into();
    }

    /// Lifts the bans of one player or of all, as far as the rank of `author` allows.
    pub(super) fn lift_bans(&mut self, author: PlayerId, player: Option<PlayerId>) {
        let rank = self.proposer(author).unwrap_or(Proposer::SERVER).rank();
        let kept = self
            .bans
            .iter()
            .filter(|ban| !ban.is_lifted_by(rank, player));
        self.bans = kept.copied().collect();
    }

    /// Records a kick that has passed the check of rights.
    pub(super) fn record_kick(
        &mut self,
        now: Micros,
        author: PlayerId,
        player: PlayerId,
        reason: Reason,
        ban_s: u32,
    ) {
        let present = self.present_as(player);
        if present.is_some() {
            self.moderation.on_kick(now);
        }
        let Some(known) = self.known_player(now, present.unwrap_or(player)) else {
            return;
        };
        let kick = RoomBan {
            target: ClientMarks {
                key_hash: Some(known.key_hash),
                ..ClientMarks::default()
            },
            by: None,
            until: now + KICK_TIME,
            reason,
            player,
            name: ShortText::new(&known.name),
        };
        let author = self.proposer(author).unwrap_or(Proposer::SERVER);
        let mut ban = RoomBan {
            target: ClientMarks {
                identity: known.identity,
                ..kick.target
            },
            by: Some(author.rank()),
            until: now + Micros::from_secs(ban_s.min(MAX_BAN_S).into()),
            ..kick
        };
        // A device key costs nothing, unlike an account. Nobody should lock themselves out.
        if known.account.is_none() && known.network != author.network {
            ban.target.network = known.network;
        }
        if ban.until < kick.until {
            self.add_ban(now, kick);
        }
        if ban_s > 0 {
            self.add_ban(now, ban);
        }
    }
}

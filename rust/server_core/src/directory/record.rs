//! The directory's records of servers and rooms.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use synced_events::RoomName;
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    message::{Game, JoinKeyHash},
    room::RoomInfo,
    store::MemberAddress,
    time::Micros,
    versions::Since,
};
use synced_world::World;

use crate::{
    config::RoomsConfig,
    gateway::{
        attempts::Requester,
        ledger::{Holding, Payer},
    },
    requests::DEFAULT_ROOM,
};

/// How much more a room with players weighs in a server's load than an empty room.
const IN_PLAY_WEIGHT: u32 = 5;
/// How long quick match counts a player who has not arrived in the room yet.
const RESERVATION_TIME: Micros = Micros::from_secs(3);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ServerRecord {
    pub(crate) address: MemberAddress,
    pub(crate) region: String,
    /// Whether an operator has removed the server. It stays a member until its rooms have moved.
    pub(crate) is_leaving: bool,
}

/// The settings that a room was created with.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct RoomSettings {
    /// The description for players. Its number of players is always 0.
    pub(crate) info: RoomInfo,
    pub(crate) game: Game,
    /// Whether join-or-create finds the room by its name.
    pub(crate) is_named: bool,
    /// Whether an operator created the room, which gives it precedence for its name.
    pub(crate) is_operators: bool,
    /// The keyed hash of the password.
    pub(crate) password: Option<[u8; 32]>,
    pub(crate) replicas: u8,
    /// How long the place of an absent player is kept, if not for the server's default time.
    #[serde(with = "Since::<22>")]
    pub(crate) resume_grace: Option<Micros>,
    /// Identifies the request that created the room.
    pub(crate) request: JoinKeyHash,
    /// `None` for an operator, and for a player on a server's own machine.
    pub(crate) creator: Option<Requester>,
    /// The number of a room that holds [players' data](super::data_rooms), and has no players.
    pub(crate) data_room: Option<u16>,
}

/// The state of a room, as its leader reports it.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RoomStatus {
    /// The voters. A leader reports only while no membership change is in progress.
    pub(crate) members: Vec<ReplicaId>,
    pub(crate) term: Term,
    /// The last index of the leader's log. A room in a cluster reports it before it is unloaded.
    pub(crate) index: LogIndex,
    pub(crate) players: u32,
    pub(crate) usage: RoomUsage,
}

/// Which addresses use a room.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RoomUsage {
    /// The number of sites from which the players of a public room come.
    pub(crate) sites: u32,
    /// The number of absent players in a public room whose places a newcomer may take.
    #[serde(with = "Since::<22>")]
    pub(crate) vacancies: u32,
    /// Who held how much of a persistent room when it was last empty.
    pub(crate) saved: Vec<(Payer, Holding)>,
    /// The [size](listed_bytes) of a persistent room when it was last empty.
    pub(crate) bytes: u64,
    /// In a data room, the earliest session time until which a record was used.
    #[serde(with = "Since::<22>")]
    pub(crate) oldest_use: Option<Micros>,
}

/// Returns a world's size in bytes, rounded up so that most changes need no entry in the directory.
pub(crate) const fn listed_bytes(world: &World) -> u64 {
    (world.bytes() as u64).next_multiple_of(1_000)
}

/// The state of a member's copy of a room. The variants are ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum CopyState {
    /// The copy includes the entry of the room's last report.
    Current,
    Outdated,
    /// The member has no copy with which it could vote.
    Missing,
}

/// A room in the directory.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct RoomRecord {
    pub(crate) id: GroupId,
    /// `None` for the default room.
    pub(crate) settings: Option<Arc<RoomSettings>>,
    /// The servers that should hold the room, the preferred leader first. The list of the default
    /// room is empty until its first report.
    pub(crate) target: Vec<ServerId>,
    pub(crate) status: RoomStatus,
    /// Whether the room has reported since its target last changed.
    pub(crate) is_reported: bool,
    /// Whether the status still lists the members with which the room's log began.
    pub(crate) is_original: bool,
    /// Whether an operator chose the target, which balancing must then keep.
    pub(crate) is_pinned: bool,
    /// The servers whose copy of the room is unusable.
    pub(crate) damaged: Vec<ServerId>,
    /// The members that have found their copy not to be current.
    pub(crate) incomplete: Vec<(ReplicaId, CopyState)>,
    /// The number of players that quick match expects, and the session time of its last choice.
    pub(crate) reserved: (u32, Micros),
    /// The session time of the creation. `None` for the default room.
    pub(crate) created_at: Option<Micros>,
    /// The session time at which the room was last known to have a player or a transaction.
    pub(crate) visited_at: Option<Micros>,
}

impl RoomRecord {
    pub(super) fn new(
        id: GroupId,
        settings: Option<Arc<RoomSettings>>,
        members: Vec<ReplicaId>,
    ) -> Self {
        Self {
            id,
            is_original: settings.is_some(),
            is_reported: settings.is_some(),
            settings,
            target: members.iter().map(|member| member.server()).collect(),
            status: RoomStatus {
                members,
                ..RoomStatus::default()
            },
            is_pinned: false,
            damaged: Vec::new(),
            incomplete: Vec::new(),
            reserved: (0, Micros::ZERO),
            created_at: None,
            visited_at: None,
        }
    }

    /// Returns the room's description with its current number of players.
    pub(crate) fn info(&self) -> Option<RoomInfo> {
        let info = self.settings.as_ref()?.info.clone();
        Some(RoomInfo {
            players: self.taken_places(),
            ..info
        })
    }

    pub(crate) fn name(&self) -> RoomName {
        RoomName(self.settings.as_ref().map(|settings| settings.info.code))
    }

    pub(crate) fn holds_player_data(&self) -> bool {
        self.settings
            .as_ref()
            .is_some_and(|settings| settings.data_room.is_some())
    }

    pub(crate) fn is_persistent(&self) -> bool {
        self.settings
            .as_ref()
            .is_none_or(|settings| settings.info.is_persistent)
    }

    /// Whether a persistent room has had no visit for `lifetime`, at a session time.
    pub(crate) fn is_expired(&self, now: Micros, lifetime: Micros) -> bool {
        let used_at = self.created_at.max(self.visited_at);
        self.settings.is_some()
            && self.is_persistent()
            && !self.holds_player_data()
            && self.status.players == 0
            && used_at.is_some_and(|at| now.since(at) >= lifetime)
    }

    /// If a data room has expired records, returns the session time before which they were used.
    pub(crate) fn record_cutoff(&self, now: Micros, config: &RoomsConfig) -> Option<Micros> {
        let cutoff = now.since(config.expire_records_after?);
        (self.status.usage.oldest_use? < cutoff).then_some(cutoff)
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = ServerId> {
        self.status.members.iter().map(|member| member.server())
    }

    /// Returns the members, and the servers to which the room is moving.
    pub(crate) fn servers(&self) -> impl Iterator<Item = ServerId> {
        let leaving = self
            .members()
            .filter(|server| !self.target.contains(server));
        self.target.iter().copied().chain(leaving)
    }

    /// Returns the text by which operators select the room.
    pub(crate) fn label(&self) -> String {
        let code = self.settings.as_ref().map(|settings| settings.info.code);
        code.map_or_else(|| DEFAULT_ROOM.to_owned(), |code| code.to_string())
    }

    /// Returns the number of servers that should hold the room, if the cluster has that many.
    pub(super) fn replicas(&self, config: &RoomsConfig) -> usize {
        match &self.settings {
            _ if self.is_pinned => self.target.len(),
            Some(settings) => settings.replicas.into(),
            None => config.replicas.into(),
        }
    }

    pub(crate) fn copy_state(&self, member: ReplicaId) -> CopyState {
        let listed = self.incomplete.iter().find(|(other, _)| *other == member);
        listed.map_or(CopyState::Current, |(_, state)| *state)
    }

    /// Whether most members are intact and up. The default room is assumed to have a quorum until
    /// it has reported its members.
    pub(crate) fn has_quorum(&self, is_up: impl Fn(ServerId) -> bool) -> bool {
        let is_intact = |member: &ServerId| is_up(*member) && !self.damaged.contains(member);
        self.status.members.is_empty()
            || 2 * self.members().filter(is_intact).count() > self.status.members.len()
    }

    /// Whether a server holds the room or is about to.
    pub(crate) fn involves(&self, server: ServerId) -> bool {
        self.target.is_empty()
            || self.target.contains(&server)
            || self.members().any(|member| member == server)
    }

    /// Whether a server may be one of the room's voters. Until a room has arrived, it may be on
    /// the servers of any earlier target, unless it has lost the quorum for a move.
    pub(super) fn may_be_on(&self, server: ServerId, is_lost: impl Fn(ServerId) -> bool) -> bool {
        self.involves(server) || !self.has_arrived() && self.has_quorum(|member| !is_lost(member))
    }

    /// Whether the room has reported that it is on its target servers.
    pub(crate) fn has_arrived(&self) -> bool {
        self.is_reported
            && self.status.members.len() == self.target.len()
            && self.members().all(|member| self.target.contains(&member))
    }

    /// The number of players, without those whose places a newcomer may take.
    pub(super) const fn taken_places(&self) -> u32 {
        self.status
            .players
            .saturating_sub(self.status.usage.vacancies)
    }

    /// Returns the number of players at a session time, with those that quick match has just sent.
    pub(super) fn expected_players(&self, now: Micros) -> u32 {
        let (reserved, at) = self.reserved;
        self.taken_places().max(if now < at + RESERVATION_TIME {
            reserved
        } else {
            0
        })
    }

    /// Returns the room's share of a server's load.
    pub(super) const fn weight(&self) -> u32 {
        if self.status.players > 0 {
            IN_PLAY_WEIGHT
        } else {
            1
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_room_may_be_on_an_abandoned_target_until_it_arrives() {
        let members = [1, 2, 3].map(|server| ReplicaId::new(ServerId(server), 0));
        let mut room = RoomRecord::new(GroupId::DEFAULT_ROOM, None, members.into());
        let abandoned = ServerId(6);
        room.is_reported = false;
        assert!(room.may_be_on(abandoned, |_| false));
        assert!(!room.may_be_on(abandoned, |server| server.0 < 3));
        room.is_reported = true;
        assert!(!room.may_be_on(abandoned, |_| false));
    }
}

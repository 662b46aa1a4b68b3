//! The players and servers of the session.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    id::{PlayerId, ServerId},
    identity::PlayerIdentity,
    message::{PlayerEntry, ServerEntry},
    moderation::{DEPARTURE_TIME, MAX_DEPARTURES, Rank},
    presence::Presence,
    short_text::{Role, ShortText},
    time::Micros,
    versions::Release,
    view::Team,
    whereabouts::Whereabouts,
};
use synced_world::Proposer;

/// What a kick needs to know about a player, who may have left.
#[derive(Debug, Clone, Copy)]
pub struct KickTarget {
    id: PlayerId,
    /// The player's name.
    pub name: ShortText<32>,
    /// The lasting identity, if the player has one.
    pub identity: Option<PlayerIdentity>,
    /// Decides who may remove the player.
    pub rank: Rank,
}

/// The session's players and servers.
#[derive(Debug, Default)]
pub struct SessionRoster {
    players: BTreeMap<PlayerId, PlayerEntry>,
    /// The players who have left, each with the local time. The earliest comes first.
    departed: VecDeque<(Micros, KickTarget)>,
    /// The player with the host role; [`PlayerId::SERVER`] without a session.
    host: PlayerId,
    /// The host that `host_changed` last named.
    announced_host: PlayerId,
    /// Whether the server runs in a player's game.
    is_hosted: bool,
    /// The game server, which is among `players`, but is not shown to scripts as one.
    game_server: Option<PlayerId>,
    /// The player whose remote call is running; [`PlayerId::SERVER`] outside of a call.
    caller: PlayerId,
    /// The server that this player is connected to. Zero for a standalone server or without a
    /// connection.
    server: ServerId,
    server_release: Option<Release>,
    /// Ordered by likelihood of becoming the next leader. Empty for a standalone server.
    servers: Vec<ServerEntry>,
}

impl SessionRoster {
    /// All players, including a game server.
    pub const fn players(&self) -> &BTreeMap<PlayerId, PlayerEntry> {
        &self.players
    }

    /// The players without the game server.
    pub fn listed_players(&self) -> impl Iterator<Item = (&PlayerId, &PlayerEntry)> {
        self.players
            .iter()
            .filter(|(_, player)| !player.is_game_server())
    }

    /// Whether a player is the room's game server.
    pub fn is_game_server(&self, player: PlayerId) -> bool {
        self.game_server == Some(player)
    }

    /// Returns whether the player is new.
    pub fn add_player(&mut self, player: PlayerEntry) -> bool {
        if player.is_game_server() {
            self.game_server = Some(player.player);
        } else {
            self.is_hosted |= player.hosts;
        }
        self.players.insert(player.player, player).is_none()
    }

    /// The player's roles, from their signed token.
    pub fn roles(&self, player: PlayerId) -> &[Role] {
        let player = self.players.get(&player);
        player.map_or(&[], |player| &player.roles)
    }

    /// Whether the server runs in a player's game.
    pub const fn is_hosted(&self) -> bool {
        self.is_hosted
    }

    /// The player with the host role; [`PlayerId::SERVER`] without a session.
    pub const fn host(&self) -> PlayerId {
        self.host
    }

    /// Returns the previous host.
    pub const fn set_host(&mut self, host: PlayerId) -> PlayerId {
        std::mem::replace(&mut self.host, host)
    }

    /// Whether `host_changed` has not been emitted for the current host.
    pub fn has_new_host(&self) -> bool {
        self.host != self.announced_host
    }

    /// Returns the host, and records that the game has been told.
    pub const fn announce_host(&mut self) -> PlayerId {
        self.announced_host = self.host;
        self.host
    }

    /// A player's rights. One who is not in the session has no special ones.
    pub fn rights(&self, player: PlayerId) -> Proposer<'_> {
        let Some(entry) = self.players.get(&player) else {
            return Proposer::new(player, false, false, &[]);
        };
        let is_acting_host = entry.host_rights && player == self.host;
        Proposer::new(player, entry.hosts, is_acting_host, &entry.roles)
    }

    /// Whether the player runs the server, or is the host and has host rights.
    pub fn acts_as_server(&self, player: PlayerId) -> bool {
        self.rights(player).acts_as_server
    }

    /// A player's rank in moderation.
    pub fn rank(&self, player: PlayerId) -> Rank {
        self.rights(player).rank()
    }

    /// The host if it has host rights, and otherwise [`PlayerId::SERVER`].
    pub fn acting_host(&self) -> PlayerId {
        if self.acts_as_server(self.host) {
            self.host
        } else {
            PlayerId::SERVER
        }
    }

    /// The player whose remote call is running; [`PlayerId::SERVER`] outside of a call.
    pub const fn caller(&self) -> PlayerId {
        self.caller
    }

    /// Sets the player whose remote call is running, and returns the previous one.
    pub const fn replace_caller(&mut self, caller: PlayerId) -> PlayerId {
        std::mem::replace(&mut self.caller, caller)
    }

    /// All players in the order in which they take over abandoned bodies, starting with the host.
    /// The other absent players come last.
    pub fn simulators(&self) -> impl Iterator<Item = PlayerId> + '_ {
        let host = Some(self.host).filter(|host| self.players.contains_key(host));
        let others = move |is_absent| {
            let others = self.players.values().filter(move |entry| {
                Some(entry.player) != host && (entry.presence == Presence::Absent) == is_absent
            });
            others.map(|entry| entry.player)
        };
        host.into_iter().chain(others(false)).chain(others(true))
    }

    /// The first of the [simulators](Self::simulators) who is in a player's level.
    pub fn first_near(&self, player: PlayerId) -> Option<PlayerId> {
        self.simulators()
            .find(|simulator| !self.is_absent(*simulator) && self.shares_level(player, *simulator))
    }

    /// A player's last confirmed report.
    pub fn whereabouts(&self, player: PlayerId) -> Option<&Whereabouts> {
        self.players.get(&player)?.whereabouts.as_deref()
    }

    /// See [`Whereabouts::share_level`].
    pub fn shares_level(&self, one: PlayerId, other: PlayerId) -> bool {
        Whereabouts::share_level(self.whereabouts(one), self.whereabouts(other))
    }

    /// Records a player's confirmed report.
    pub fn set_whereabouts(&mut self, player: PlayerId, to: Box<Whereabouts>) {
        if let Some(entry) = self.players.get_mut(&player) {
            entry.whereabouts = Some(to);
        }
    }

    /// Returns whether that is a change.
    pub fn set_muted(&mut self, player: PlayerId, is_muted: bool) -> bool {
        self.players
            .get_mut(&player)
            .is_some_and(|entry| std::mem::replace(&mut entry.is_muted, is_muted) != is_muted)
    }

    /// A player's presence in the log. One who is not in the session counts as present.
    pub fn presence(&self, player: PlayerId) -> Presence {
        let entry = self.players.get(&player);
        entry.map_or(Presence::Present, |entry| entry.presence)
    }

    /// Whether a player's game is suspended or silent.
    pub fn is_absent(&self, player: PlayerId) -> bool {
        self.presence(player) == Presence::Absent
    }

    /// Returns whether that is a change.
    pub fn set_presence(&mut self, player: PlayerId, presence: Presence) -> bool {
        self.players
            .get_mut(&player)
            .is_some_and(|entry| std::mem::replace(&mut entry.presence, presence) != presence)
    }

    /// Returns whether the player's team has changed.
    pub fn set_team(&mut self, player: PlayerId, team: Team) -> bool {
        self.players
            .get_mut(&player)
            .is_some_and(|entry| std::mem::replace(&mut entry.team, team) != team)
    }

    /// Removes a player, who can still be [kicked](Self::kick_target) for a while.
    pub fn remove_player(&mut self, now: Micros, player: PlayerId) {
        if self.departed.len() == MAX_DEPARTURES {
            self.departed.pop_front();
        }
        if let Some(entry) = self.players.remove(&player) {
            self.departed.push_back((now, self.to_kick_target(&entry)));
        }
    }

    /// Returns the player whom a kick of this id would affect. A player who has recently left may
    /// be back with another id.
    pub fn kick_target(&self, now: Micros, player: PlayerId) -> Option<KickTarget> {
        if let Some(entry) = self.players.get(&player) {
            return Some(self.to_kick_target(entry));
        }
        let latest_first = self.departed.iter().rev();
        let mut recent = latest_first.take_while(|(at, _)| now.since(*at) < DEPARTURE_TIME);
        let (_, departed) = recent.find(|(_, departed)| departed.id == player)?;
        let mut present = self
            .players
            .values()
            .filter(|entry| entry.identity.is_some());
        let back = present.find(|entry| entry.identity == departed.identity);
        Some(back.map_or(*departed, |entry| self.to_kick_target(entry)))
    }

    fn to_kick_target(&self, entry: &PlayerEntry) -> KickTarget {
        KickTarget {
            id: entry.player,
            name: ShortText::new(&entry.name),
            identity: entry.identity,
            rank: Rank::of(entry.hosts, self.acts_as_server(entry.player), &entry.roles),
        }
    }

    /// The server that this game is connected to.
    pub const fn server(&self) -> ServerId {
        self.server
    }

    /// Returns the previous server.
    pub const fn set_server(&mut self, server: ServerId, release: Release) -> ServerId {
        self.server_release = Some(release);
        std::mem::replace(&mut self.server, server)
    }

    /// That server's release, or `None` before the first welcome.
    pub const fn server_release(&self) -> Option<Release> {
        self.server_release
    }

    /// The servers of the cluster, with the most likely next leader first.
    pub fn servers(&self) -> &[ServerEntry] {
        &self.servers
    }

    /// Replaces [`Self::servers`].
    pub fn set_servers(&mut self, servers: Vec<ServerEntry>) {
        self.servers = servers;
    }
}

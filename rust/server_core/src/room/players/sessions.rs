//! The players' sessions, which outlive their connections. Every server tracks all sessions.

use std::collections::BTreeMap;

use synced_protocol::{
    id::PlayerId,
    identity::token_base,
    link::ConnectionId,
    message::{JoinKeyHash, ResumeToken},
    presence::AwayReport,
    rate_limit::TokenBucket,
    replica::LeaderRequest,
    time::Micros,
};
use synced_world::World;

use super::resume_tokens::{TokenGenerator, TokenNumber};
use crate::{config::RESUMES, secret::Secret};

/// One player's session, across all of its connections.
#[derive(Debug)]
struct PlayerSession {
    key_hash: JoinKeyHash,
    /// The number of the newest resume token that the player is known to have.
    token_used: u32,
    /// The number of the last resume token that was sent.
    token_sent: u32,
    /// The connection to this server, if there is one.
    connection: Option<ConnectionId>,
    /// When the last connection was lost, if the player has not reconnected.
    lost_at: Option<Micros>,
    /// Whether the player has left, but the departure is not committed yet.
    is_leaving: bool,
    /// What the player has last reported on its connection to this server.
    away: Option<AwayReport>,
    /// Whether the game behind the last connection is known to have stopped running.
    is_silent: bool,
    resumes: TokenBucket,
}

/// A join through this server that is not committed yet.
#[derive(Debug)]
pub(crate) struct JoinRequest {
    pub(crate) request: LeaderRequest,
    /// The account in the signed token, for the server's log.
    pub(crate) subject: String,
    /// `None` if the connection was lost meanwhile.
    pub(crate) connection: Option<ConnectionId>,
    /// Whether the player has already left.
    pub(crate) is_leaving: bool,
}

/// The sessions of all players in the world, and the requests to join.
#[derive(Debug)]
pub(crate) struct Sessions {
    token_generator: TokenGenerator,
    by_player: BTreeMap<PlayerId, PlayerSession>,
    by_key: BTreeMap<JoinKeyHash, PlayerId>,
    joining: BTreeMap<JoinKeyHash, JoinRequest>,
}

/// Why a connection no longer has its player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Departure {
    /// The player has left the session.
    Left,
    /// The player may return.
    Disconnected,
}

impl Sessions {
    pub(crate) fn new(secret: Secret) -> Self {
        Self {
            token_generator: TokenGenerator::new(secret),
            by_player: BTreeMap::new(),
            by_key: BTreeMap::new(),
            joining: BTreeMap::new(),
        }
    }

    /// The number of players in the world, plus the uncommitted joins through this server.
    pub(crate) fn count(&self) -> usize {
        self.by_player.len() + self.joining.len()
    }

    pub(crate) fn is_joining(&self, key_hash: JoinKeyHash) -> bool {
        self.joining.contains_key(&key_hash)
    }

    /// Records a request to join.
    pub(crate) fn begin_join(&mut self, key_hash: JoinKeyHash, request: JoinRequest) {
        self.joining.insert(key_hash, request);
    }

    /// Records that a joining player has lost its connection or has left.
    pub(crate) fn abandon_join(
        &mut self,
        key_hash: JoinKeyHash,
        connection: ConnectionId,
        departure: Departure,
    ) {
        let request = self.joining.get_mut(&key_hash);
        if let Some(request) = request.filter(|request| request.connection == Some(connection)) {
            request.connection = None;
            request.is_leaving = departure == Departure::Left;
        }
    }

    /// Removes a pending join, because the leader has refused it or the client has sent it again.
    pub(crate) fn cancel_join(&mut self, key_hash: JoinKeyHash) -> Option<JoinRequest> {
        self.joining.remove(&key_hash)
    }

    /// Handles a committed join, or a return whose tokens start after `token_used`. Returns the
    /// request if it came from this server.
    pub(crate) fn on_joined(
        &mut self,
        player: PlayerId,
        key_hash: JoinKeyHash,
        token_used: u32,
    ) -> Option<JoinRequest> {
        let resumes = self.by_player.get(&player).map(|session| session.resumes);
        // A newer token shows that the returning client has already resumed here.
        if self.token_used(player) < token_used {
            self.close(player);
        }
        if let Some(session) = self.by_player.get_mut(&player) {
            self.by_key
                .remove(&std::mem::replace(&mut session.key_hash, key_hash));
            self.by_key.insert(key_hash, player);
        } else {
            self.add(player, key_hash);
            self.use_token(player, token_used);
        }
        // A return counts as a resume, so it must not refill that limit.
        if let Some((session, resumes)) = self.by_player.get_mut(&player).zip(resumes) {
            session.resumes = resumes;
        }
        self.joining.remove(&key_hash)
    }

    pub(crate) fn set_away(&mut self, player: PlayerId, report: AwayReport) {
        if let Some(session) = self.by_player.get_mut(&player) {
            session.away = Some(report);
        }
    }

    pub(crate) fn on_silent(&mut self, player: PlayerId, connection: ConnectionId) {
        if let Some(session) = self.by_player.get_mut(&player) {
            session.is_silent |= session.connection == Some(connection);
        }
    }

    /// Returns the request that tells the leader of a player's lost connection.
    pub(crate) fn detach_request(&self, now: Micros, player: PlayerId) -> LeaderRequest {
        let session = self.by_player.get(&player);
        LeaderRequest::Detached {
            player,
            ago: now.since(session.and_then(|session| session.lost_at).unwrap_or(now)),
            is_absent: session.is_some_and(|session| session.is_silent),
        }
    }

    /// Rebuilds the sessions from the world. The rebuilt sessions have no connections.
    pub(crate) fn reset(&mut self, world: &World) {
        self.by_player.clear();
        self.by_key.clear();
        for (player, known) in world.players() {
            self.add(player, known.key_hash());
            self.use_token(player, known.token_used());
            self.joining.remove(&known.key_hash());
        }
    }

    pub(crate) fn connection_of(&self, player: PlayerId) -> Option<ConnectionId> {
        self.by_player.get(&player)?.connection
    }

    pub(crate) fn token_used(&self, player: PlayerId) -> u32 {
        self.by_player
            .get(&player)
            .map_or(0, |session| session.token_used)
    }

    /// Marks the latest token as received, and returns its number unless it was already marked. The
    /// first token needs no log entry, because any decided proposal proves that the player has it.
    pub(crate) fn confirm_token(&mut self, player: PlayerId) -> Option<u32> {
        let session = self.by_player.get_mut(&player)?;
        let first = token_base(session.token_used) + 1;
        (session.token_sent > session.token_used.max(first)).then(|| {
            session.token_used = session.token_sent;
            session.token_used
        })
    }

    /// Returns the uncommitted joins, and the state of each player who is or was connected here.
    pub(crate) fn pending_requests(&self, now: Micros) -> Vec<LeaderRequest> {
        let mut requests: Vec<_> = self
            .joining
            .values()
            .map(|join| join.request.clone())
            .collect();
        for (&player, session) in &self.by_player {
            let token_used = session.token_used;
            if session.connection.is_some() {
                requests.extend(
                    session
                        .away
                        .map(|report| LeaderRequest::Away { player, report }),
                );
                requests.push(LeaderRequest::Attached { player, token_used });
            } else if session.lost_at.is_some() {
                // The leader ignores this request if the player is connected to another server.
                requests.push(self.detach_request(now, player));
            }
            if session.is_leaving {
                requests.push(LeaderRequest::Leave { player, token_used });
            }
        }
        requests
    }

    /// Decodes a token if it belongs to a player in the session.
    pub(crate) fn find_by_token(&self, token: ResumeToken) -> Option<TokenNumber> {
        let token = self.read_token(token)?;
        self.unless_leaving(Some(&token.player)).map(|_| token)
    }

    /// Decodes a token, even if its player has left. Returns `None` if the token is not authentic.
    pub(crate) fn read_token(&self, token: ResumeToken) -> Option<TokenNumber> {
        self.token_generator.read(token)
    }

    /// Returns the next token for a player. Tokens older than the last one used are invalid.
    pub(crate) fn next_token(&mut self, player: PlayerId) -> Option<ResumeToken> {
        let session = self.by_player.get_mut(&player)?;
        let number = session.token_used.saturating_add(1);
        session.token_sent = number;
        Some(self.token_generator.token(TokenNumber { player, number }))
    }

    /// Returns the player's incarnation, which is constant from the join until the departure.
    pub(crate) fn incarnation(&self, player: PlayerId) -> u64 {
        self.token_generator.incarnation(player)
    }

    /// Records that a player has received a token.
    pub(crate) fn use_token(&mut self, player: PlayerId, number: u32) {
        if let Some(session) = self.by_player.get_mut(&player)
            && session.token_used < number
        {
            session.token_used = number;
            // The player has reconnected, possibly to another server.
            session.lost_at = None;
        }
    }

    pub(crate) fn find_by_key(&self, key_hash: JoinKeyHash) -> Option<PlayerId> {
        self.unless_leaving(self.by_key.get(&key_hash))
    }

    fn unless_leaving(&self, player: Option<&PlayerId>) -> Option<PlayerId> {
        let session = self.by_player.get(player?)?;
        player.copied().filter(|_| !session.is_leaving)
    }

    /// Counts a reconnection against the rate limit. Returns `false` if the player reconnects too
    /// often.
    pub(crate) fn may_resume(&mut self, now: Micros, player: PlayerId) -> bool {
        let session = self.by_player.get_mut(&player);
        session.is_some_and(|session| session.resumes.take(now, 1))
    }

    /// Like [`Self::may_resume`]. A return counts twice, because it always needs a new world.
    pub(crate) fn may_return(&mut self, now: Micros, player: PlayerId) -> bool {
        let session = self.by_player.get_mut(&player);
        session.is_some_and(|session| session.resumes.take(now, 2))
    }

    /// Sets a player's connection; returns the previous one.
    pub(crate) fn attach(
        &mut self,
        player: PlayerId,
        connection: ConnectionId,
    ) -> Option<ConnectionId> {
        let session = self.by_player.get_mut(&player)?;
        (session.lost_at, session.away, session.is_silent) = (None, None, false);
        session.connection.replace(connection)
    }

    /// Removes a player's connection. Returns `false` if the player has a newer connection or is
    /// leaving.
    pub(crate) fn detach(
        &mut self,
        now: Micros,
        player: PlayerId,
        connection: ConnectionId,
    ) -> bool {
        let session = self.by_player.get_mut(&player);
        let Some(session) = session.filter(|session| session.connection == Some(connection)) else {
            return false;
        };
        session.connection = None;
        session.lost_at = Some(now);
        !session.is_leaving
    }

    /// Marks a player as leaving. Returns `false` if it was marked before.
    pub(crate) fn leave(&mut self, player: PlayerId) -> bool {
        let session = self.by_player.get_mut(&player);
        session.is_some_and(|session| !std::mem::replace(&mut session.is_leaving, true))
    }

    fn add(&mut self, player: PlayerId, key_hash: JoinKeyHash) {
        self.by_key.insert(key_hash, player);
        let session = PlayerSession {
            key_hash,
            token_used: 0,
            token_sent: 0,
            connection: None,
            lost_at: None,
            is_leaving: false,
            away: None,
            is_silent: false,
            resumes: TokenBucket::new(RESUMES, Micros::ZERO),
        };
        self.by_player.insert(player, session);
    }

    /// Ends a session, and returns its connection.
    pub(crate) fn close(&mut self, player: PlayerId) -> Option<ConnectionId> {
        let session = self.by_player.remove(&player)?;
        if self.by_key.get(&session.key_hash) == Some(&player) {
            self.by_key.remove(&session.key_hash);
        }
        session.connection
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_leader_learns_how_long_a_player_has_been_disconnected() {
        let mut sessions = Sessions::new(Secret::new([1; 32]));
        let (player, [old, new]) = (PlayerId(1), [1, 2].map(ConnectionId));
        let (lost_at, ago) = (Micros::from_secs(5), Micros::from_secs(2));
        sessions.on_joined(player, JoinKeyHash([1; 16]), 0);
        assert_eq!(sessions.pending_requests(lost_at), []);
        sessions.attach(player, old);
        assert_eq!(sessions.attach(player, new), Some(old));
        assert!(!sessions.detach(lost_at, player, old) && sessions.detach(lost_at, player, new));
        assert_eq!(
            sessions.pending_requests(lost_at + ago),
            [LeaderRequest::Detached {
                player,
                ago,
                is_absent: false
            }]
        );
    }
}

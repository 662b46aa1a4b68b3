//! The players' sessions, which outlive their connections. Every server knows all of them.

use std::{collections::BTreeMap, net::IpAddr};

use synced_protocol::{
    id::{ClientSeq, PlayerId},
    link::ConnectionId,
    message::{Admission, JoinKeyHash, NetworkHash, ResumeToken},
    replica::LeaderRequest,
    short_text::Role,
    time::Micros,
};
use synced_world::World;

use crate::{
    config::RESUMES,
    log_throttle::LogThrottle,
    rate_limit::TokenBucket,
    tokens::{TokenGenerator, TokenNumber},
    undecided::UndecidedProposals,
};

/// One player's session, over all of its connections.
#[derive(Debug)]
pub(crate) struct Session {
    mark: JoinKeyHash,
    /// The number of the newest resume token that the player is known to have.
    token_used: u32,
    /// That of the last one that was sent, over the present connection.
    token_sent: u32,
    /// The connection to this server, if there is one.
    pub(crate) connection: Option<ConnectionId>,
    /// When the last one was lost, until there is another.
    pub(crate) lost_at: Option<Micros>,
    pub(crate) undecided: UndecidedProposals,
    /// Whether the player has left, though the log does not say so yet.
    is_leaving: bool,
    resumes: TokenBucket,
    /// For messages about this player.
    log_throttle: LogThrottle,
}

/// A player who joins through this server, until the log says so.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JoinRequest {
    pub(crate) name: String,
    pub(crate) hosts: bool,
    /// The account that the signed token names, for the log.
    pub(crate) subject: String,
    pub(crate) roles: Vec<Role>,
    pub(crate) admission: Option<Admission>,
    pub(crate) network: NetworkHash,
    /// `None` if it was lost meanwhile.
    pub(crate) connection: Option<ConnectionId>,
    /// Whether the player has left already.
    pub(crate) is_leaving: bool,
}

/// The sessions of all players in the world, and the requests to join.
#[derive(Debug)]
pub(crate) struct Sessions {
    token_generator: TokenGenerator,
    by_player: BTreeMap<PlayerId, Session>,
    by_mark: BTreeMap<JoinKeyHash, PlayerId>,
    joining: BTreeMap<JoinKeyHash, JoinRequest>,
}

impl Sessions {
    pub(crate) fn new(secret: [u8; 32]) -> Self {
        Self {
            token_generator: TokenGenerator::new(secret),
            by_player: BTreeMap::new(),
            by_mark: BTreeMap::new(),
            joining: BTreeMap::new(),
        }
    }

    /// The players in the world, and those who join through this server.
    pub(crate) fn count(&self) -> usize {
        self.by_player.len() + self.joining.len()
    }

    /// Identifies the network of a client.
    pub(crate) fn network_hash(&self, client: IpAddr) -> NetworkHash {
        self.token_generator.network_hash(client)
    }

    pub(crate) fn is_joining(&self, mark: JoinKeyHash) -> bool {
        self.joining.contains_key(&mark)
    }

    /// Records a request to join.
    pub(crate) fn begin_join(&mut self, mark: JoinKeyHash, request: JoinRequest) {
        self.joining.insert(mark, request);
    }

    /// The connection of a player who joins is lost, or the player has left.
    pub(crate) fn abandon_join(
        &mut self,
        mark: JoinKeyHash,
        connection: ConnectionId,
        is_leaving: bool,
    ) {
        let request = self.joining.get_mut(&mark);
        if let Some(request) = request.filter(|it| it.connection == Some(connection)) {
            request.connection = None;
            request.is_leaving = is_leaving;
        }
    }

    /// The leader has refused a request to join, or the client repeats it.
    pub(crate) fn cancel_join(&mut self, mark: JoinKeyHash) -> Option<JoinRequest> {
        self.joining.remove(&mark)
    }

    pub(crate) fn joining(&self) -> impl Iterator<Item = (JoinKeyHash, &JoinRequest)> {
        self.joining.iter().map(|(mark, request)| (*mark, request))
    }

    /// A player's join was committed. Returns the request if it came from this server.
    pub(crate) fn joined(&mut self, player: PlayerId, mark: JoinKeyHash) -> Option<JoinRequest> {
        if !self.by_player.contains_key(&player) {
            self.add(player, mark);
        }
        self.joining.remove(&mark)
    }

    /// Makes the sessions match the world, without connections.
    pub(crate) fn reset(&mut self, world: &World) {
        self.by_player.clear();
        self.by_mark.clear();
        for (player, known) in world.players() {
            self.add(player, known.key_hash());
            self.use_token(player, known.token_used());
            self.joining.remove(&known.key_hash());
        }
    }

    pub(crate) fn get(&self, player: PlayerId) -> Option<&Session> {
        self.by_player.get(&player)
    }

    pub(crate) fn get_mut(&mut self, player: PlayerId) -> Option<&mut Session> {
        self.by_player.get_mut(&player)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (PlayerId, &Session)> {
        let sessions = self.by_player.iter();
        sessions.map(|(player, session)| (*player, session))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (PlayerId, &mut Session)> {
        let sessions = self.by_player.iter_mut();
        sessions.map(|(player, session)| (*player, session))
    }

    /// Whether to log a message about a player now.
    pub(crate) fn may_log(&mut self, player: PlayerId, now: Micros) -> bool {
        let session = self.by_player.get_mut(&player);
        session.is_some_and(|session| session.log_throttle.allows(now))
    }

    /// Whose token it is, if that player is in the session.
    pub(crate) fn find_by_token(&self, token: ResumeToken) -> Option<TokenNumber> {
        let token = self.read_token(token)?;
        self.who_stays(Some(&token.player)).map(|_| token)
    }

    /// Whose token it is or was; `None` if it is none of this session.
    pub(crate) fn read_token(&self, token: ResumeToken) -> Option<TokenNumber> {
        self.token_generator.read(token)
    }

    /// The next token for a player. Those before the one that the player is known to have are worthless.
    pub(crate) fn next_token(&mut self, player: PlayerId) -> Option<ResumeToken> {
        let session = self.by_player.get_mut(&player)?;
        let number = session.token_used.saturating_add(1);
        session.token_sent = number;
        Some(self.token_generator.token(TokenNumber { player, number }))
    }

    /// Constant for the player's stay.
    pub(crate) fn incarnation(&self, player: PlayerId) -> u64 {
        self.token_generator.incarnation(player)
    }

    /// A player has this token.
    pub(crate) fn use_token(&mut self, player: PlayerId, number: u32) {
        if let Some(session) = self.by_player.get_mut(&player)
            && session.token_used < number
        {
            session.token_used = number;
            // The player has connected again, perhaps elsewhere.
            session.lost_at = None;
        }
    }

    pub(crate) fn find_by_mark(&self, mark: JoinKeyHash) -> Option<PlayerId> {
        self.who_stays(self.by_mark.get(&mark))
    }

    fn who_stays(&self, player: Option<&PlayerId>) -> Option<PlayerId> {
        let session = self.by_player.get(player?)?;
        player.copied().filter(|_| !session.is_leaving)
    }

    /// Whether a player may resume now, or did so too often.
    pub(crate) fn may_resume(&mut self, now: Micros, player: PlayerId) -> bool {
        let session = self.by_player.get_mut(&player);
        session.is_some_and(|session| session.resumes.take(now, 1))
    }

    /// Sets a player's connection; returns the previous one.
    pub(crate) fn attach(
        &mut self,
        player: PlayerId,
        connection: ConnectionId,
    ) -> Option<ConnectionId> {
        let session = self.by_player.get_mut(&player)?;
        session.lost_at = None;
        session.connection.replace(connection)
    }

    /// Removes a player's connection; returns false if the player has a newer one.
    pub(crate) fn detach(
        &mut self,
        now: Micros,
        player: PlayerId,
        connection: ConnectionId,
    ) -> bool {
        let session = self.by_player.get_mut(&player);
        let Some(session) = session.filter(|it| it.connection == Some(connection)) else {
            return false;
        };
        session.connection = None;
        session.lost_at = Some(now);
        if session.is_leaving {
            return false;
        }
        // The client repeats them on its next connection.
        session.undecided.restart(ClientSeq::default());
        true
    }

    /// The player leaves for good; returns false if it has left before.
    pub(crate) fn leave(&mut self, player: PlayerId) -> bool {
        let session = self.by_player.get_mut(&player);
        session.is_some_and(|session| !std::mem::replace(&mut session.is_leaving, true))
    }

    fn add(&mut self, player: PlayerId, mark: JoinKeyHash) {
        self.by_mark.insert(mark, player);
        let session = Session {
            mark,
            token_used: 0,
            token_sent: 0,
            connection: None,
            lost_at: None,
            undecided: UndecidedProposals::default(),
            is_leaving: false,
            resumes: TokenBucket::new(RESUMES, Micros::ZERO),
            log_throttle: LogThrottle::default(),
        };
        self.by_player.insert(player, session);
    }

    /// Ends a session, and returns its connection.
    pub(crate) fn close(&mut self, player: PlayerId) -> Option<ConnectionId> {
        let session = self.by_player.remove(&player)?;
        if self.by_mark.get(&session.mark) == Some(&player) {
            self.by_mark.remove(&session.mark);
        }
        session.connection
    }
}

impl JoinRequest {
    /// As the leader receives it.
    pub(crate) fn for_leader(&self, key_hash: JoinKeyHash) -> LeaderRequest {
        LeaderRequest::Join {
            name: self.name.clone(),
            hosts: self.hosts,
            roles: self.roles.clone(),
            admission: self.admission,
            key_hash,
            network: self.network,
        }
    }
}

impl Session {
    pub(crate) const fn token_used(&self) -> u32 {
        self.token_used
    }

    /// The client has proposed something after its welcome, so it has the token in that. Returns the token's number if this is news. The
    /// first one is not, since a decided proposal tells as much.
    pub(crate) fn confirm_token(&mut self) -> Option<u32> {
        let is_news = self.token_sent > self.token_used.max(1);
        is_news.then(|| {
            self.token_used = self.token_sent;
            self.token_used
        })
    }

    /// Whether its proposals and its leaving have to reach the leader.
    pub(crate) const fn is_leaving(&self) -> bool {
        self.is_leaving
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::LOG_THROTTLE_INTERVAL;

    #[test]
    fn messages_are_throttled_for_each_player_alone() {
        let mut sessions = Sessions::new([1; 32]);
        let players = [1, 2].map(PlayerId);
        for player in players {
            sessions.joined(player, JoinKeyHash([player.0 as u8; 16]));
        }
        let at = Micros::from_secs(5);
        let may_log =
            |sessions: &mut Sessions, at| players.map(|player| sessions.may_log(player, at));
        assert!(sessions.may_log(players[0], at));
        assert_eq!(may_log(&mut sessions, at), [false, true]);
        let next = at + LOG_THROTTLE_INTERVAL;
        assert_eq!(may_log(&mut sessions, next - Micros(1)), [false, false]);
        assert_eq!(may_log(&mut sessions, next), [true, true]);
        assert!(
            !sessions.may_log(PlayerId(9), next),
            "nobody of that name is here"
        );
    }
}

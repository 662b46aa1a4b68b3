//! Handles frames of the confirmed lane, which is reliable and ordered.
//!
//! Their number needs no rate limit of its own: every frame but proposals and interests ends the handshake or the connection.

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{ClientSeq, PlayerId},
    limits::{MAX_MUTATION_BYTES, MAX_MUTATION_MEMORY_BYTES},
    link::{CloseCode, ConnectionId},
    message::ClientMessage,
    mutation::{Limit, Rejection, Transaction},
    replica::LeaderRequest,
    time::Micros,
};

use crate::{
    config::{
        MEMORY_PER_CHANGE_BYTE, NETWORK_PACE, PROPOSAL_OVERHEAD_BYTES, STEP_BYTES_MIN,
        UNDECIDED_BYTES_MAX, WAITING_PROPOSALS_MAX,
    },
    connection::ConnectionState,
    network_limits::ShareVerdict,
    pacing::{Paced, ReceivedProposal},
    rate_limit::RateVerdict,
    server::Server,
    timers::Timer,
};

impl Server {
    pub(crate) fn on_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: &Bytes,
    ) -> Result<(), CloseCode> {
        let Some(connection) = self.connections.get_mut(&id) else {
            return Ok(());
        };
        self.metrics.counters.frames_received += 1;
        self.metrics.counters.frame_bytes_received += frame.len() as u64;
        if !connection.limiters.bytes.take(now, frame.len()) {
            return Err(CloseCode::Flooding);
        }
        match connection.state {
            ConnectionState::AwaitingHello => self.on_first_frame(now, id, frame),
            ConnectionState::Watching => self.on_watcher(now, id, frame),
            ConnectionState::AwaitingJoin(_) | ConnectionState::Joining(_) => {
                self.on_joining(now, id, frame)
            }
            ConnectionState::Joined(player) => self.on_player_frame(now, id, player, frame),
        }
    }

    /// The client leaves the session for good.
    pub(crate) fn leave(&mut self, now: Micros, id: ConnectionId) {
        match self.connections.get(&id).map(|connection| connection.state) {
            Some(ConnectionState::AwaitingJoin(mark)) => self.sessions.abandon_join(mark, id, true),
            Some(ConnectionState::Joining(player) | ConnectionState::Joined(player)) => {
                if self.sessions.leave(player) {
                    self.hand_over_live_values(now, player);
                    self.ask_leader(now, LeaderRequest::Leave { player });
                }
            }
            Some(ConnectionState::AwaitingHello | ConnectionState::Watching) | None => {}
        }
    }

    /// Handles a frame of a client that was not welcomed yet.
    fn on_joining(&mut self, now: Micros, id: ConnectionId, frame: &[u8]) -> Result<(), CloseCode> {
        match control::decode(frame).map_err(|_| CloseCode::Malformed)? {
            ClientMessage::Hello(_) if self.has_watched(id) => self.charge_leader_query(now, id),
            ClientMessage::Leave => {
                self.leave(now, id);
                Err(CloseCode::Done)
            }
            _ => Err(CloseCode::Malformed),
        }
    }

    fn on_player_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        player: PlayerId,
        frame: &Bytes,
    ) -> Result<(), CloseCode> {
        match control::decode(frame).map_err(|_| CloseCode::Malformed)? {
            ClientMessage::Propose { seq, transaction } => {
                self.on_proposal(now, id, (player, seq), transaction, frame)
            }
            ClientMessage::Interest { node, wanted } => self.on_interest(now, id, node, wanted),
            ClientMessage::Leave => {
                self.leave(now, id);
                Err(CloseCode::Done)
            }
            ClientMessage::Hello(hello) if self.has_watched(id) => {
                self.charge_leader_query(now, id)?;
                self.on_repeated_hello(now, id, player, hello)
            }
            ClientMessage::Hello(_) | ClientMessage::Watch => Err(CloseCode::Malformed),
        }
    }

    fn has_watched(&self, id: ConnectionId) -> bool {
        let connection = self.connections.get(&id);
        connection.is_some_and(|connection| connection.has_watched)
    }

    /// Checks a proposal's size and rate. Everything else is decided when its log entry is applied.
    fn on_proposal(
        &mut self,
        now: Micros,
        id: ConnectionId,
        (player, seq): (PlayerId, ClientSeq),
        transaction: Transaction,
        frame: &Bytes,
    ) -> Result<(), CloseCode> {
        let cost = frame.len().max(STEP_BYTES_MIN * transaction.steps.len());
        let cost = cost.max(transaction.memory_bytes() / MEMORY_PER_CHANGE_BYTE);
        let Some(client) = self.connections.get(&id) else {
            return Ok(());
        };
        let (network, address) = (client.network, client.remote.ip());
        let mut verdict = self.check_proposal_rate(now, id);
        if let ShareVerdict::Exceeded { is_news } = self.changes.take(now, network, cost) {
            if is_news {
                tracing::warn!(player = player.0, %address, "the players of this address change more than their share: the rest is rejected");
            }
            if verdict == RateVerdict::Allowed {
                verdict = RateVerdict::Throttled;
            }
        }
        let undecided = self
            .sessions
            .get(player)
            .map_or(0, |it| it.undecided.count());
        if verdict == RateVerdict::Flooding || undecided >= WAITING_PROPOSALS_MAX {
            return Err(CloseCode::Flooding);
        }
        let proposal = ReceivedProposal {
            connection: id,
            player,
            seq,
            cost: cost.min(NETWORK_PACE.burst as usize),
            frame: (verdict == RateVerdict::Allowed).then(|| frame.clone()),
        };
        let site = network.site();
        match self.pace.offer(now, site, proposal) {
            Paced::Now(proposal) => {
                let content = proposal.frame.map(|frame| (transaction, frame));
                self.take_proposal(now, (player, seq), content);
            }
            Paced::Waits(due) => self.timers.set(due, Timer::Pace(site)),
            Paced::Flooding => return Err(CloseCode::Flooding),
        }
        Ok(())
    }

    /// Passes a proposal on to a log, unless a limit forbids it. `content` is its transaction and
    /// frame; `None` if it exceeds a rate limit.
    pub(crate) fn take_proposal(
        &mut self,
        now: Micros,
        (player, seq): (PlayerId, ClientSeq),
        content: Option<(Transaction, Bytes)>,
    ) {
        let Some(session) = self.sessions.get_mut(player) else {
            return;
        };
        let confirmed_token = session.confirm_token();
        let room = UNDECIDED_BYTES_MAX.saturating_sub(session.undecided.bytes());
        let is_new = session.undecided.receive(seq);
        match content.filter(|(_, frame)| frame.len() <= room) {
            _ if !is_new => self.metrics.counters.duplicates += 1,
            None => {
                self.metrics.counters.proposals_throttled += 1;
                self.reject_early(now, player, seq, Rejection::TooMany);
            }
            Some((transaction, frame))
                if frame.len() > MAX_MUTATION_BYTES + PROPOSAL_OVERHEAD_BYTES
                    || transaction.memory_bytes() > MAX_MUTATION_MEMORY_BYTES =>
            {
                let reason = Rejection::TooLarge(Limit::MutationBytes);
                self.reject_early(now, player, seq, reason);
            }
            Some((transaction, frame)) => {
                self.route_proposal(now, (player, seq), transaction, frame);
            }
        }
        if let Some(token_used) = confirmed_token {
            self.ask_leader(now, LeaderRequest::Attached { player, token_used });
        }
    }

    fn check_proposal_rate(&mut self, now: Micros, id: ConnectionId) -> RateVerdict {
        let connection = self.connections.get_mut(&id);
        connection.map_or(RateVerdict::Throttled, |connection| {
            connection.limiters.proposals.check(now)
        })
    }
}

//! What only the leader decides: who is in the session, and which proposals the log takes. A server that does not lead asks the
//! leader for it.

use synced_protocol::{
    id::{ClientSeq, PlayerId, ServerId},
    limits::MAX_PLAYERS,
    link::CloseCode,
    message::{AccountHash, Change, NetworkHash, PlayerEntry, Refusal},
    mutation::Rejection,
    network::{is_fair_share, is_fair_site_share},
    replica::{ForwardedProposal, LeaderReply, LeaderRequest},
    time::Micros,
};

use crate::{
    config::NETWORK_PLAYERS_MIN,
    registry::{PlayerRegistry, Receipt},
    server::Server,
    timers::Timer,
};

/// How long all servers may take to tell a new leader where the players are.
const REPORT_TIME_MAX: Micros = Micros::from_secs(1);

impl Server {
    /// Asks the leader, which may be this server. Without a leader the request is lost: [`Self::repeat_requests`] asks again.
    pub(crate) fn ask_leader(&mut self, now: Micros, request: LeaderRequest) {
        if self.is_leader {
            self.on_leader_request(now, self.log.server_id(), request);
        } else {
            let hlc = self.stamp(now);
            self.log.request(hlc, &request);
        }
    }

    /// Asks a leader, which may have missed something, for everything that is not decided yet.
    pub(crate) fn repeat_requests(&mut self, now: Micros) {
        self.repeat_proposals(now);
        let mut requests = Vec::new();
        for (key_hash, joining) in self.sessions.joining() {
            requests.push(joining.for_leader(key_hash));
        }
        for (player, session) in self.sessions.iter() {
            if session.connection.is_some() {
                let token_used = session.token_used();
                requests.push(LeaderRequest::Attached { player, token_used });
            } else if let Some(lost_at) = session.lost_at {
                // The leader ignores it if the player is connected elsewhere.
                let ago = now.since(lost_at);
                requests.push(LeaderRequest::Detached { player, ago });
            }
            if session.is_leaving() {
                requests.push(LeaderRequest::Leave { player });
            }
        }
        for request in requests {
            self.ask_leader(now, request);
        }
    }

    /// Handles a request of a server, if this one leads. It may be repeated.
    pub(crate) fn on_leader_request(
        &mut self,
        now: Micros,
        from: ServerId,
        request: LeaderRequest,
    ) {
        if !self.is_leader {
            return;
        }
        match request {
            LeaderRequest::Propose(ForwardedProposal { player, .. })
            | LeaderRequest::Leave { player }
                if player > self.world.last_player() =>
            {
                self.registry.defer(player, from, request)
            }
            request => self.decide_request(now, from, request),
        }
    }

    /// Handles the requests that have waited for their player's join.
    pub(crate) fn decide_early_requests(&mut self, now: Micros) {
        for (from, request) in self.registry.take_due(self.world.last_player()) {
            self.decide_request(now, from, request);
        }
    }

    fn decide_request(&mut self, now: Micros, from: ServerId, request: LeaderRequest) {
        match request {
            LeaderRequest::Join {
                name,
                hosts,
                roles,
                admission,
                key_hash,
                network,
            } => {
                if let Some(player) = self.registry.find(key_hash) {
                    self.register_connection(now, player, from);
                    return;
                }
                if let Some(admission) = admission {
                    self.replace_account(now, admission.account);
                }
                let seats = MAX_PLAYERS.min(self.config.players_max as usize);
                let left = seats.checked_sub(self.registry.count() + 1);
                let own = self.registry.count_at(network) + 1;
                let of_site = self.registry.count_at_site(network) + 1;
                let is_fair = network == NetworkHash::UNKNOWN
                    || left.is_some_and(|left| {
                        is_fair_share(own, left, NETWORK_PLAYERS_MIN)
                            && is_fair_site_share(of_site, left, NETWORK_PLAYERS_MIN)
                    });
                let has_room = left.is_some() && is_fair;
                let admitted = (admission, network);
                let added = has_room.then(|| self.registry.add(key_hash, admitted, from));
                let Some(player) = added.flatten() else {
                    let for_network = left.is_some();
                    let reply = LeaderReply::Full {
                        key_hash,
                        for_network,
                    };
                    return self.answer(now, from, reply);
                };
                tracing::info!(player = player.0, ?name, hosts, "joins");
                let player = PlayerEntry {
                    player,
                    name,
                    hosts,
                    roles,
                };
                let joined = Change::PlayerJoined {
                    player,
                    key_hash,
                    network,
                    admission,
                };
                self.append(now, joined);
            }
            LeaderRequest::Propose(mut proposal) => {
                let mut refusal = None;
                let queued = self.queued();
                let (player, numbers) = (proposal.player, (proposal.seq, proposal.after));
                let is_refused = || {
                    let (rules, transaction) = (&mut self.rules, &mut proposal.transaction);
                    refusal = rules
                        .admit(now, &self.world, queued, player, transaction)
                        .err();
                    refusal.is_some()
                };
                let receipt = self.registry.receive(player, numbers, is_refused);
                self.write_proposal(now, from, proposal, (receipt, refusal));
            }
            LeaderRequest::Leave { player } => self.remove_player(now, player),
            LeaderRequest::Attached { player, token_used } => {
                self.register_connection(now, player, from);
                if self.registry.use_token(player, token_used) {
                    let number = token_used;
                    self.append(now, Change::TokenUsed { player, number });
                }
            }
            LeaderRequest::Detached { player, ago } => {
                // Another server may be about to say that the player is there.
                let left = self.config.resume_grace.since(ago).max(REPORT_TIME_MAX);
                let leaves_at = now + left;
                if self.registry.detach(player, from, leaves_at) {
                    self.timers.set(leaves_at, Timer::ResumeGrace(player));
                }
            }
        }
    }

    /// Appends a proposal to the log that this server writes, or tells its server why not.
    pub(crate) fn write_proposal(
        &mut self,
        now: Micros,
        from: ServerId,
        proposal: ForwardedProposal,
        (receipt, refusal): (Receipt, Option<Rejection>),
    ) {
        let (player, seq, transaction) = (proposal.player, proposal.seq, proposal.transaction);
        match receipt {
            Receipt::Taken => {
                let change = Change::Transaction {
                    player,
                    seq,
                    transaction,
                };
                self.append(now, change);
            }
            Receipt::Refused => {
                let reason = refusal.unwrap_or(Rejection::TooMany);
                let reply = LeaderReply::Refused {
                    player,
                    seq,
                    reason,
                };
                self.answer(now, from, reply);
            }
            Receipt::Duplicate => self.metrics.counters.duplicates += 1,
            Receipt::Gap => {}
        }
    }

    /// Handles what the leader says about a player of this server.
    pub(crate) fn on_leader_reply(&mut self, now: Micros, from: ServerId, reply: LeaderReply) {
        match reply {
            // The log handles it, which knows the terms.
            LeaderReply::Ready { .. } => {}
            LeaderReply::Full {
                key_hash,
                for_network,
            } => {
                let joining = self.sessions.cancel_join(key_hash);
                let players_max = self.config.players_max;
                let refusal = if for_network {
                    Refusal::NetworkFull
                } else {
                    Refusal::Full { players_max }
                };
                if let Some(id) = joining.and_then(|joining| joining.connection)
                    && let Err(code) = self.refuse(now, id, refusal)
                {
                    self.disconnect(now, id, code);
                }
            }
            LeaderReply::Refused {
                player,
                seq,
                reason,
            } => {
                if !self.is_refusal_final(from, (player, seq), reason) {
                    return;
                }
                if reason == Rejection::TooMany {
                    self.metrics.counters.proposals_throttled += 1;
                }
                self.reject_early(now, player, seq, reason);
            }
            LeaderReply::Moved { player } => {
                let session = self.sessions.get(player);
                if let Some(id) = session.and_then(|session| session.connection) {
                    self.dismiss(now, id);
                }
            }
            LeaderReply::Replaced { player } => {
                let session = self.sessions.get(player);
                if let Some(id) = session.and_then(|session| session.connection) {
                    self.disconnect(now, id, CloseCode::Superseded);
                }
            }
        }
    }

    /// Begins to decide: everyone who was in the session has the usual grace period to be reported as connected.
    pub(crate) fn open_registry(&mut self, now: Micros) {
        let leaves_at = now + self.config.resume_grace;
        self.registry = PlayerRegistry::of_world(&self.world, leaves_at);
        for player in self.registry.ids() {
            self.timers.set(leaves_at, Timer::ResumeGrace(player));
        }
        self.repeat_requests(now);
    }

    /// Starts the grace period of all players who were connected to a server that is lost.
    pub(crate) fn lose_server(&mut self, now: Micros, server: ServerId) {
        for player in self.registry.at(server) {
            let ago = Micros::ZERO;
            self.on_leader_request(now, server, LeaderRequest::Detached { player, ago });
        }
    }

    /// Removes a player for good; the last live values of its nodes are committed first.
    pub(crate) fn remove_player(&mut self, now: Micros, player: PlayerId) {
        if self.registry.remove(player) {
            tracing::info!(player = player.0, "leaves");
            self.confirm_live_values(now, player);
            self.append(now, Change::PlayerLeft { player });
        }
    }

    /// The player of an account that joins anew leaves, so that nobody takes two places.
    fn replace_account(&mut self, now: Micros, account: AccountHash) {
        let Some((player, server)) = self.registry.find_account(account) else {
            return;
        };
        if let Some(server) = server {
            self.answer(now, server, LeaderReply::Replaced { player });
        }
        self.remove_player(now, player);
    }

    fn register_connection(&mut self, now: Micros, player: PlayerId, at: ServerId) {
        if let Some(before) = self.registry.attach(player, at) {
            self.answer(now, before, LeaderReply::Moved { player });
        }
    }

    fn answer(&mut self, now: Micros, to: ServerId, reply: LeaderReply) {
        if to == self.log.server_id() {
            self.on_leader_reply(now, to, reply);
        } else {
            let hlc = self.stamp(now);
            self.log.reply(hlc, to, reply);
        }
    }

    /// Rejects a proposal without the log; its player is told once everything before it is decided.
    pub(crate) fn reject_early(
        &mut self,
        now: Micros,
        player: PlayerId,
        seq: ClientSeq,
        reason: Rejection,
    ) {
        if let Some(session) = self.sessions.get_mut(player) {
            session.undecided.reject(seq, reason);
            self.publish_early_rejections(now, player);
        }
    }
}

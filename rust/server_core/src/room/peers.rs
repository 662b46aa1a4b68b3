//! Exchanges requests and live data with the leader and the other servers.

use synced_protocol::{
    bundle,
    id::{ClientSeq, PlayerId, ServerId},
    message::Refusal,
    replica::ForwardedProposal,
    replica::{LeaderReply, LeaderRequest, ReplicaError},
};

use super::{
    Room, context::LeaderContext, io::RoomIo, leader::LeaderState, log::receipts::EditReceipt,
};
use crate::{
    cluster::{RoomMessage, load::Presence},
    gateway::ledger::price,
    stored_data::OperatorEdit,
};

impl Room {
    pub(crate) fn on_peer_up(&mut self, server: ServerId, io: &mut RoomIo<'_>) {
        if io.cluster.membership().contains(server) {
            self.live.add_peer(server);
            self.greet(server, io);
            self.agreement.on_peer_up(server, &self.world, io);
        }
    }

    pub(crate) fn on_peer_down(&mut self, server: ServerId, io: &mut RoomIo<'_>) {
        self.live.remove_peer(server);
        self.agreement.on_peer_down(server, io);
        io.cluster.set_presence(server, Presence::default());
        self.link.on_peer_down(server);
        self.update_link(io);
        self.as_leader(io, |leader, context| leader.on_server_lost(server, context));
    }

    pub(crate) fn on_peer_message(
        &mut self,
        from: ServerId,
        message: RoomMessage<'_>,
        io: &mut RoomIo<'_>,
    ) {
        let result = match message {
            // A player who joined now would get an id that the restored world may use.
            RoomMessage::Request(_, LeaderRequest::Join { .. }) if self.is_restoring(io.now) => {
                return;
            }
            // The sender repeats the request when a leader with these rules announces itself.
            RoomMessage::Request(game, request)
                if request.needs_rules() && !(game == io.game().id() && io.has_rules()) =>
            {
                return;
            }
            RoomMessage::Request(_, request) => {
                return self.as_leader(io, |leader, context| leader.handle(from, request, context));
            }
            RoomMessage::Reply(reply) => return self.on_leader_reply(from, reply, io),
            RoomMessage::Presence(presence) => return io.cluster.set_presence(from, presence),
            RoomMessage::Opened => {
                self.live.add_peer(from);
                return self.greet(from, io);
            }
            RoomMessage::Unload => return,
            RoomMessage::Messages(packets) => return self.on_packets(None, &packets, io),
            RoomMessage::Agreement(message, bytes) => {
                return self
                    .agreement
                    .on_message(from, *message, bytes, &self.world, io);
            }
            RoomMessage::Speech(relayed) => self.voice.on_relayed(
                &relayed,
                &self.world,
                &self.views,
                self.live.history_mut(),
                io,
            ),
            RoomMessage::Demand(demand) => self.live.on_demand(io.now, &demand),
            RoomMessage::Positions(report) => self.live.on_positions(&report, &self.world),
            RoomMessage::Values(values) => {
                self.live
                    .on_values(None, &values, &self.world, &self.views, io)
            }
            RoomMessage::LiveValues(values) => self.live.store_replicated(values, io),
            RoomMessage::Relayed { player, hlc, live } => {
                self.live
                    .on_relayed(player, hlc, &live, &self.world, &self.views, io)
            }
        };
        if let Err(error) = result {
            io.cluster
                .report_malformed(io.now, from, ReplicaError::Broken(error));
        }
    }

    /// Submits an operator's edit, if this server is the leader. The caller repeats this until the
    /// edit has a [receipt](Self::edit_receipt).
    pub(crate) fn submit_edit(&mut self, key: ClientSeq, edit: OperatorEdit, io: &mut RoomIo<'_>) {
        if !self.is_restoring(io.now) {
            self.as_leader(io, |leader, context| leader.submit_edit(key, edit, context));
        }
    }

    pub(crate) fn edit_receipt(&mut self, key: ClientSeq) -> Option<EditReceipt> {
        self.log.receipts().get(key)
    }

    /// The keys of the operator's recent edits.
    pub(crate) fn edit_keys(&mut self) -> impl Iterator<Item = ClientSeq> {
        self.log.receipts().keys()
    }

    /// Returns the number of nodes that the committed entries of an edit have ended.
    pub(crate) fn count_ended_by(&mut self, key: ClientSeq) -> usize {
        self.log.receipts().count_ended(key)
    }

    /// On the leader, updates a saved world to the scene rules. Must run before any request is
    /// handled, so that joining players see the result.
    pub(super) fn update_world(&mut self, io: &mut RoomIo<'_>) {
        if self.leader.is_some() {
            let world = self.log.latest_world(&self.world);
            let transactions = self.rules.update_world(world, io.cluster.format());
            self.as_leader(io, |leader, context| {
                leader.append_as_server(transactions, context)
            });
        }
    }

    /// Sends a request to the leader, which may be this server. If there is no leader, the request
    /// is dropped, and [`Self::repeat_requests`] resends it later.
    pub(super) fn ask_leader(&mut self, mut request: LeaderRequest, io: &mut RoomIo<'_>) {
        if let LeaderRequest::Propose(proposal) = &mut request {
            proposal.transaction.restrict_to(io.cluster.format());
        }
        if matches!(request, LeaderRequest::Join { .. }) && self.is_restoring(io.now) {
            return;
        }
        if self.leader.is_some() {
            let from = io.cluster.membership().own_id();
            self.as_leader(io, |leader, context| leader.handle(from, request, context));
        } else if let Some(leader) = self.link.leader() {
            match request {
                LeaderRequest::Propose(proposal) if !io.cluster.format().includes(24) => {
                    Self::ask_older_leader(leader, proposal, io);
                }
                request => (io.cluster).send_request(io.now, leader, &(io.game().id(), request)),
            }
        }
    }

    /// Forwards a proposal in the form that a leader of the previous release reads.
    fn ask_older_leader(to: ServerId, proposal: ForwardedProposal, io: &mut RoomIo<'_>) {
        let (player, mut after) = (proposal.player, proposal.after);
        for (seq, mut transaction) in bundle::split(proposal.transaction, proposal.seq) {
            transaction.drop_notes();
            let request = LeaderRequest::Propose(ForwardedProposal {
                player,
                seq,
                after: std::mem::replace(&mut after, seq),
                transaction,
            });
            (io.cluster).send_request(io.now, to, &(io.game().id(), request));
        }
    }

    /// Resends all undecided requests to a new leader.
    pub(super) fn repeat_requests(&mut self, io: &mut RoomIo<'_>) {
        let proposals = self
            .proposals
            .resubmit()
            .into_iter()
            .map(LeaderRequest::Propose);
        for request in proposals.chain(self.players.pending_requests(io.now)) {
            self.ask_leader(request, io);
        }
    }

    /// Sends the leader a player's latest live values. Must be called before the leader is told
    /// that the player is gone.
    pub(super) fn hand_over_live_values(&self, player: PlayerId, io: &mut RoomIo<'_>) {
        if self.leader.is_none()
            && let Some(leader) = self.link.leader()
        {
            for values in self.live.streamed_by(player, &self.world) {
                io.cluster.hand_over_live_values(io.now, leader, &values);
            }
        }
    }

    /// Runs `action` if this server is the leader, and then handles the replies addressed to this
    /// server.
    pub(super) fn as_leader(
        &mut self,
        io: &mut RoomIo<'_>,
        action: impl FnOnce(&mut LeaderState, &mut LeaderContext<'_, '_>),
    ) {
        let Self {
            leader: Some(leader),
            world,
            rules,
            log,
            live,
            ..
        } = self
        else {
            return;
        };
        action(
            leader,
            &mut LeaderContext {
                world,
                rules,
                log,
                live,
                io,
            },
        );
        while let Some((network, count)) = self.rules.poll_instructions() {
            io.gateway
                .ledger()
                .charge(io.now, network, price::instructions(count));
        }
        while let Some(reply) = self.leader.as_mut().and_then(LeaderState::poll_local_reply) {
            self.on_leader_reply(io.cluster.membership().own_id(), reply, io);
        }
    }

    fn on_leader_reply(&mut self, from: ServerId, reply: LeaderReply, io: &mut RoomIo<'_>) {
        match reply {
            LeaderReply::Ready { term } => {
                self.link.on_ready(from, term);
                self.update_link(io);
            }
            LeaderReply::Full {
                key_hash,
                for_network,
            } => self.players.refuse_join(key_hash, for_network, io),
            // Ignore a refusal from a former leader: the proposal was resubmitted to the new
            // leader.
            LeaderReply::Refused { .. } if io.cluster.membership().leader() != Some(from) => {}
            LeaderReply::Refused {
                player,
                seq,
                reason,
            } => {
                self.proposals.on_refused(player, seq, reason);
                self.send_early_rejections(player, io);
            }
            LeaderReply::Decided { player, seq } => self.send_decided(player, seq, io),
            LeaderReply::Displaced { player } => {
                self.players.on_removed(player, Refusal::Displaced)
            }
            LeaderReply::Moved { player } => {
                if let Some(id) = self.players.connection_of(player) {
                    self.link.redirect_player(id, io);
                }
            }
        }
    }

    /// Sends a replica what it has missed while it was not connected or not loaded.
    pub(super) fn greet(&mut self, server: ServerId, io: &mut RoomIo<'_>) {
        self.announce_leadership(&[server], io);
        if io.cluster.announced_players() > 0 {
            io.cluster.announce_to(io.now, server);
        }
        self.live.wake(io.now);
    }

    /// If this server is the leader, asks `servers` to send their requests.
    pub(super) fn announce_leadership(&self, servers: &[ServerId], io: &mut RoomIo<'_>) {
        if self.leader.is_some() {
            let term = io.cluster.membership().term();
            for &server in servers {
                io.cluster
                    .send_reply(io.now, server, LeaderReply::Ready { term });
            }
        }
    }

    pub(super) fn update_link(&mut self, io: &mut RoomIo<'_>) {
        if self.link.update(io.now, io.cluster) {
            io.gateway.invalidate_leader();
            self.repeat_requests(io);
        }
    }
}

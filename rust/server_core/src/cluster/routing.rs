//! Routes each proposal to a log: the shard of the subtree that its first step changes, or else the default log of the player's server.
//!
//! A transaction is one entry in one log, whatever it touches, and is decided at its place in the [order](super::merged_log) of all logs. So a
//! proposal that goes to another log than the map says is decided all the same, and a subtree moves without freezing its writes. Only the
//! order of each player's proposals needs care: they go to one log at a time, and the next log first gets all that are undecided. They count
//! once, since the world knows each player's last one. `tests/model/moves` is the model of this.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{ClientSeq, GroupId, PlayerId, ServerId},
    limits::MAX_PROPOSALS_IN_FLIGHT,
    message::ClientMessage,
    mutation::{Mutation, Rejection, Transaction},
    replica::{ForwardedProposal, LeaderRequest, ShardMessage},
    shard::{WriterState, owner_of, shard_of},
    time::Micros,
};

use super::{
    config::{GROUP, SHARD_RETRY_INTERVAL},
    log::ReplicatedLog,
};
use crate::{config::APPEND_QUEUE_MAX, node_path, registry::ReceivedProposals, server::Server};

/// What a server needs to send proposals to shards, and to take them into its own.
#[derive(Debug, Default)]
pub(super) struct Router {
    /// What came for this server's shard since it began to write that.
    received: BTreeMap<PlayerId, ReceivedProposals>,
    /// A buffer for the path of a node.
    path: String,
}

impl Router {
    /// This server begins or ends writing its shard.
    pub(super) fn forget_received(&mut self) {
        self.received.clear();
    }
}

impl ReplicatedLog {
    /// The log that a server writes, if that takes proposals as far as this one knows.
    pub(super) fn log_of(&self, now: Micros, server: ServerId) -> Option<GroupId> {
        if self.leader == Some(server) {
            return Some(GROUP);
        }
        Some(shard_of(server)).filter(|shard| self.takes_proposals(now, *shard))
    }

    fn takes_proposals(&self, now: Micros, log: GroupId) -> bool {
        if log == GROUP || log == self.shards.written() {
            return true;
        }
        let peer = self.peers.get(owner_of(log));
        peer.is_some_and(|peer| peer.writer == WriterState::Writing && peer.avoided_until <= now)
            && self.merged.is_in_order(log)
    }

    /// The log for what belongs to no shard that takes it.
    fn default_log(&self, now: Micros) -> GroupId {
        if self.shards.is_for_players(now) {
            self.shards.written()
        } else {
            GROUP
        }
    }
}

impl Server {
    /// Sends a new proposal of a player of this server to a log, and keeps its frame until it is decided.
    pub(crate) fn route_proposal(
        &mut self,
        now: Micros,
        (player, seq): (PlayerId, ClientSeq),
        transaction: Transaction,
        frame: Bytes,
    ) {
        self.log.note_change();
        let home = self.log_of_subtree(now, &transaction);
        let home = home.unwrap_or_else(|| self.log.default_log(now));
        let session = self.sessions.get_mut(player);
        if session.is_some_and(|it| it.undecided.should_switch(seq, home)) {
            self.resubmit(now, player, home);
        }
        if let Some(session) = self.sessions.get_mut(player) {
            let undecided = &mut session.undecided;
            let proposal = ForwardedProposal {
                player,
                seq,
                after: undecided.submit(seq, frame),
                is_copy: !undecided.is_in_one_log(seq),
                transaction,
            };
            let log = undecided.log();
            self.forward(now, log, proposal);
        }
    }

    /// How many proposals of a player who resumes may be in another log than this server will send them to.
    pub(crate) fn repeats_elsewhere_max(&self) -> usize {
        let has_several_logs = self.log.merged.groups().nth(1).is_some() && !self.rules.are_there();
        if has_several_logs {
            MAX_PROPOSALS_IN_FLIGHT
        } else {
            0
        }
    }

    /// Sends a leader, which may have missed something, the undecided proposals for the session's log.
    pub(crate) fn repeat_proposals(&mut self, now: Micros) {
        for player in self.players_routed_to(|log| log == GROUP) {
            self.resubmit(now, player, GROUP);
        }
    }

    /// Sends the leader the undecided proposals of a player who leaves, so that they come before that in the order.
    pub(crate) fn hand_over_proposals(&mut self, now: Micros, player: PlayerId) {
        let session = self.sessions.get(player);
        if session.is_some_and(|it| it.undecided.log() != GROUP) {
            self.resubmit(now, player, GROUP);
        }
    }

    /// Sends undecided proposals to the default log if theirs takes none any more.
    pub(super) fn reroute_proposals(&mut self, now: Micros) {
        for player in self.players_routed_to(|log| !self.log.takes_proposals(now, log)) {
            self.resubmit(now, player, self.log.default_log(now));
        }
    }

    /// Avoids the shards that leave a proposal undecided for too long, and forgets players who have left.
    pub(super) fn check_routes(&mut self, now: Micros) {
        for (_, session) in self.sessions.iter_mut() {
            let server = owner_of(session.undecided.log());
            if session.undecided.waited(now) > self.log.shards.silence_max()
                && let Some(peer) = self.log.peers.get_mut(server)
                && peer.avoided_until <= now
            {
                tracing::warn!(
                    "the shard of {server} does not answer: its changes go to another log for now"
                );
                peer.avoided_until = now + SHARD_RETRY_INTERVAL;
            }
        }
        let world = &self.world;
        let has_left = |player| player <= world.last_player() && world.player(player).is_none();
        self.log
            .router
            .received
            .retain(|player, _| !has_left(*player));
    }

    /// Takes a proposal into this server's shard. If it writes none, the sender is about to learn that.
    pub(super) fn write_to_shard(
        &mut self,
        now: Micros,
        from: ServerId,
        proposal: ForwardedProposal,
        refusal: Option<Rejection>,
    ) {
        if self.log.has_shard() {
            let is_refused = refusal.is_some() || self.queued_before(&proposal) >= APPEND_QUEUE_MAX;
            let received = self.log.router.received.entry(proposal.player).or_default();
            let receipt = received.receive((proposal.seq, proposal.after), || is_refused);
            self.write_proposal(now, from, proposal, (receipt, refusal));
        }
    }

    /// Whether a player may be told of a refusal: not if the proposal was sent to another log or leader meanwhile, which may take it.
    pub(crate) fn is_refusal_final(
        &self,
        from: ServerId,
        (player, seq): (PlayerId, ClientSeq),
        reason: Rejection,
    ) -> bool {
        self.sessions.get(player).is_some_and(|session| {
            let undecided = &session.undecided;
            let writer = match undecided.log() {
                GROUP => self.log.leader,
                shard => Some(owner_of(shard)),
            };
            writer == Some(from) && (reason != Rejection::TooMany || undecided.is_in_one_log(seq))
        })
    }

    fn log_of_subtree(&mut self, now: Micros, transaction: &Transaction) -> Option<GroupId> {
        let (map, path) = (self.log.merged.map(), &mut self.log.router.path);
        if map.is_empty() || self.rules.are_there() {
            return None;
        }
        match transaction.steps.first()? {
            Mutation::Spawn(new) => {
                node_path::write_child(&self.world, &new.parent, &new.name, path)
            }
            _ => node_path::write(&self.world, transaction.first_node()?, path),
        }
        let server = map.containing(path)?.server;
        self.log.log_of(now, server)
    }

    fn players_routed_to(&self, is_meant: impl Fn(GroupId) -> bool) -> Vec<PlayerId> {
        let sessions = self.sessions.iter();
        let meant = sessions.filter(|(_, session)| is_meant(session.undecided.log()));
        meant.map(|(player, _)| player).collect()
    }

    /// Sends a log all undecided proposals of a player, and those that follow.
    fn resubmit(&mut self, now: Micros, player: PlayerId, log: GroupId) {
        let Some(session) = self.sessions.get_mut(player) else {
            return;
        };
        session.undecided.switch_to(log);
        for again in session.undecided.resubmit().collect::<Vec<_>>() {
            if let Ok(ClientMessage::Propose { seq, transaction }) = control::decode(&again.frame) {
                let proposal = ForwardedProposal {
                    player,
                    seq,
                    after: again.after,
                    is_copy: again.is_copy,
                    transaction,
                };
                self.forward(now, log, proposal);
            }
        }
    }

    fn forward(&mut self, now: Micros, log: GroupId, mut proposal: ForwardedProposal) {
        if log == GROUP {
            return self.ask_leader(now, LeaderRequest::Propose(proposal));
        }
        // The writer's world may not have the player yet, so the rules are asked here. What they refuse is sent too: the next one names it.
        let (player, transaction) = (proposal.player, &mut proposal.transaction);
        let refusal = self
            .rules
            .admit(now, &self.world, 0, player, transaction)
            .err();
        if owner_of(log) == self.log.server {
            self.write_to_shard(now, self.log.server, proposal, refusal);
        } else {
            let message = ShardMessage::Propose(proposal, refusal);
            self.send_shard_message(now, owner_of(log), &message);
        }
    }
}

//! Applies committed entries and publishes them to the players.

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{ClientSeq, PlayerId},
    link::{CloseCode, ConnectionId},
    message::{Change, Commit, LogEntry, NetworkHash, ServerMessage},
    mutation::Rejection,
    time::Micros,
};
use synced_world::{ApplyOutcome, Effect};

use crate::{
    resume_buffer::{Recipient, ResumeMessage},
    server::Server,
};

impl Server {
    /// Applies and publishes a committed entry.
    pub(crate) fn on_committed(&mut self, now: Micros, commit: Commit) {
        let hlc = commit.entry.hlc;
        self.apply_entry(now, commit);
        let (session_time, replication) = (self.session_time(now), &mut self.metrics.replication);
        self.in_flight.committed(hlc, |ordered_at| {
            replication.record(session_time.since(ordered_at));
        });
    }

    /// Tells a player of the proposals that were rejected without the log, as far as everything before them is decided.
    pub(crate) fn publish_early_rejections(&mut self, now: Micros, player: PlayerId) {
        while let Some(session) = self.sessions.get_mut(player)
            && let Some((seq, reason)) = session.undecided.pop_rejected()
        {
            self.send_rejection(now, (player, seq), reason);
        }
    }

    /// Tells the player who proposed it, and nobody else, that a proposal was rejected. Returns the frame.
    pub(crate) fn send_rejection(
        &mut self,
        now: Micros,
        (player, seq): (PlayerId, ClientSeq),
        reason: Rejection,
    ) -> Option<Bytes> {
        self.metrics.counters.rejections += 1;
        let log_index = self.world.log_index();
        let message = ServerMessage::Rejected {
            seq,
            log_index,
            reason,
        };
        // A copy without the encoder's spare capacity, which no queue counts: a client that does
        // not read can have many of these frames queued for itself alone.
        let frame = Bytes::copy_from_slice(&self.encode(&message)?);
        if let Some(id) = self.connection_of(player) {
            self.send(now, id, frame.clone());
        }
        Some(frame)
    }

    /// A proposal was rejected in the log: its player is told even after a reconnection.
    fn reject(&mut self, now: Micros, proposal: (PlayerId, ClientSeq), reason: Rejection) {
        if let Some(frame) = self.send_rejection(now, proposal, reason) {
            let (log_index, to) = (self.world.log_index(), Recipient::Player(proposal.0));
            self.resume_buffer
                .push(log_index, to, ResumeMessage::Frame(frame));
        }
    }

    fn apply_entry(&mut self, now: Micros, commit: Commit) {
        self.effects.clear();
        self.clock.adopt(commit.entry.hlc);
        self.reject_skipped_proposals(now, &commit.entry.change);
        let result = self
            .world
            .apply(commit.log_index, &commit.entry, &mut self.effects);
        let proposal = match &commit.entry.change {
            Change::Transaction { player, seq, .. } => Some((*player, *seq)),
            Change::PlayerJoined { .. }
            | Change::PlayerLeft { .. }
            | Change::FinalValues { .. }
            | Change::TokenUsed { .. } => None,
        };
        match (result, proposal) {
            (Ok(ApplyOutcome::Applied), _) => {
                self.tell_rules(now, &commit.entry.change);
                self.publish(now, commit);
            }
            (Ok(ApplyOutcome::Duplicate), _) => self.metrics.counters.duplicates += 1,
            (Err(reason), Some((PlayerId::SERVER, _))) => {
                tracing::warn!("what the game's rules would change is rejected: {reason}");
            }
            (Err(reason), Some(proposal)) => self.reject(now, proposal, reason),
            (Err(reason), None) => tracing::error!("the log holds an impossible entry: {reason}"),
        }
        if let Some((player, _)) = proposal {
            self.publish_early_rejections(now, player);
        }
    }

    fn publish(&mut self, now: Micros, mut commit: Commit) {
        self.metrics.counters.commits += 1;
        let log_index = commit.log_index;
        let joined = match &mut commit.entry.change {
            Change::PlayerJoined {
                player,
                key_hash,
                network,
                admission,
            } => {
                (*network, *admission) = (NetworkHash::UNKNOWN, None);
                let request = self.sessions.joined(player.player, *key_hash);
                request.map(|request| (player.player, request))
            }
            Change::TokenUsed { player, number } => {
                self.sessions.use_token(*player, *number);
                return;
            }
            _ => None,
        };
        self.apply_effects(now, &commit.entry);
        let Some(frame) = self.encode(&ServerMessage::Commit(commit)) else {
            return;
        };
        self.resume_buffer.push(
            log_index,
            Recipient::All,
            ResumeMessage::Frame(frame.clone()),
        );
        self.broadcast(now, &frame);
        if let Some((player, request)) = joined {
            self.welcome_joined(now, player, &request);
        }
    }

    fn broadcast(&mut self, now: Micros, frame: &Bytes) {
        let mut overflowed = Vec::new();
        for (&id, connection) in &mut self.connections {
            if !connection.is_joined() {
                continue;
            }
            if connection.backlog.is_empty() {
                self.outbox.frame(id, frame.clone());
            } else if connection.backlog.push(frame.clone()).is_err() {
                overflowed.push(id);
            }
        }
        for id in overflowed {
            self.disconnect(now, id, CloseCode::TooSlow);
        }
    }

    fn apply_effects(&mut self, now: Micros, entry: &LogEntry) {
        let stamp = entry.hlc.physical();
        let rests = matches!(entry.change, Change::FinalValues { .. });
        let mut expired = None;
        for effect in &self.effects {
            match *effect {
                Effect::PlayerJoined { player } => {
                    self.metrics.counters.players_joined += 1;
                    if let Some(joined) = self.world.player(player) {
                        self.recent_players.joined(player, joined);
                    }
                }
                Effect::PlayerLeft { player } => {
                    self.metrics.counters.players_left += 1;
                    expired = self.sessions.close(player);
                }
                Effect::Despawned { node } => {
                    self.live_values.remove_node(node);
                    self.trackers.remove(node);
                    let connections = self.connections.values_mut();
                    connections.for_each(|connection| connection.unwanted.remove(node));
                }
                Effect::OwnerChanged { node, .. } => self.trackers.remove(node),
                Effect::PropertySet { node, property } if rests => {
                    self.live_values.on_rested(node, property, stamp);
                }
                Effect::PropertySet { node, property } => {
                    let set = self
                        .world
                        .node(node)
                        .and_then(|node| node.property(property));
                    if set.is_some_and(|property| property.lane().is_live()) {
                        self.live_values.on_confirmed(node, property, stamp);
                    }
                }
                Effect::Spawned { .. }
                | Effect::Reparented { .. }
                | Effect::Detached { .. }
                | Effect::SimulatorChanged { .. }
                | Effect::Called { .. } => {}
            }
        }
        // The player has connected to this server just when its time was over.
        if let Some(id) = expired {
            self.dismiss(now, id);
        }
    }

    fn connection_of(&self, player: PlayerId) -> Option<ConnectionId> {
        self.sessions.get(player)?.connection
    }

    /// Everything that the protocol's limits allow into the world fits into a frame. If that ever fails, the server stops, or
    /// the players' worlds would diverge.
    fn encode(&mut self, message: &ServerMessage) -> Option<Bytes> {
        let frame = control::encode(message);
        if let Err(error) = &frame {
            tracing::error!("a message cannot be sent: {error}");
            self.stop();
        }
        frame.ok()
    }
}

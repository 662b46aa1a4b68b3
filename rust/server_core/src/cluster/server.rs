//! A server in a cluster: handles messages and events of its peers.

use bytes::Bytes;
use synced_consensus::{Consensus, ConsensusError, PeerLane, RaftConfig, RaftOutput};
use synced_protocol::{
    id::ServerId,
    link::Logic as _,
    peer::{PeerEvent, PeerLogic, PeerOutput},
    replica::{self, LeaderReply, ReplicaError},
    store::StoredGroup,
    time::Micros,
};

use super::{
    clock::ClusterClock,
    config::{ClusterConfig, GROUP},
    envelope::{self, EnvelopeKind, PEER_ENVELOPE_VERSION},
    log::{ReplicatedLog, latest_stamp},
};
use crate::{config::ServerConfig, server::Server, session_clock::SessionClock};

impl Server {
    /// A server that runs alone and stores nothing: each entry is committed at once. `seed` generates the resume tokens: it must be
    /// secret and never be reused.
    ///
    /// # Errors
    /// As [`Consensus::new`].
    pub fn new(config: ServerConfig, seed: [u8; 32]) -> Result<Self, ConsensusError> {
        let log = ReplicatedLog::in_memory(config.epoch_offset.0.cast_signed())?;
        let mut server = Self::with_log(config, log, seed);
        server.process_log(Micros::ZERO);
        Ok(server)
    }

    /// A server that runs alone and continues from what it has stored. `secret` generates the resume tokens, and is the same at each
    /// start.
    ///
    /// # Errors
    /// As [`Consensus::new`].
    pub fn stored(
        config: ServerConfig,
        raft: RaftConfig,
        groups: Vec<StoredGroup>,
        secret: [u8; 32],
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        let consensus = Consensus::new(raft, now, groups)?;
        let log = ReplicatedLog::alone(consensus, config.epoch_offset.0.cast_signed());
        let mut server = Self::with_log(config, log, secret);
        server.process_log(now);
        Ok(server)
    }

    /// A server of a cluster that continues from what it has stored. `secret` is shared by the cluster: resume tokens are
    /// derived from it, so that every server knows those of the others.
    ///
    /// # Errors
    /// As [`Consensus::new`].
    pub fn clustered(
        config: ServerConfig,
        cluster: ClusterConfig,
        groups: Vec<StoredGroup>,
        secret: [u8; 32],
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        let latest = latest_stamp(&groups);
        let consensus = Consensus::new(cluster.consensus, now, groups)?;
        let wall_offset_us = config.epoch_offset.0.cast_signed();
        let clock = ClusterClock::new(cluster.max_offset, wall_offset_us);
        let mut log = ReplicatedLog::new(consensus, cluster.cluster, clock);
        log.region = cluster.region;
        let mut server = Self::with_log(config, log, secret);
        server.clock = SessionClock::new(cluster.max_offset, wall_offset_us);
        server.clock.adopt(latest);
        server.process_log(now);
        Ok(server)
    }

    /// Runs the timers of the log.
    pub(crate) fn tick(&mut self, now: Micros) {
        self.log.consensus.advance(now);
        self.send_time_requests(now);
        self.replicate_live_values(now);
    }

    /// This server has become leader or follower, or the members have changed.
    pub(crate) fn update_role(&mut self, now: Micros) {
        self.announce_leadership(now, None);
        self.update_upstream(now);
        self.sync_time(now);
    }

    /// Sends the cluster's members to a new peer. A server that returns with an empty disk knows only the initial members, and
    /// the leader may be none of them.
    fn send_roster(&mut self, to: ServerId) {
        if let Some(roster) = self.log.consensus.roster(GROUP) {
            let hlc = self.stamp(self.last_event_at);
            self.log.peers.bulk(to, EnvelopeKind::Roster, hlc, &roster);
        }
    }

    fn on_peer_message(&mut self, now: Micros, from: ServerId, bytes: &Bytes) {
        if let Err(error) = self.on_envelope(now, from, bytes) {
            self.log.peers.counters.malformed += 1;
            if self.log.clock.peer_log.allows(now) {
                tracing::warn!(
                    server = from.0,
                    "another server's message means nothing: {error}"
                );
            }
        }
    }

    fn on_envelope(
        &mut self,
        now: Micros,
        from: ServerId,
        bytes: &Bytes,
    ) -> Result<(), ReplicaError> {
        if bytes.first() != Some(&PEER_ENVELOPE_VERSION) {
            return self.on_relayed(now, bytes).map_err(ReplicaError::Broken);
        }
        let envelope = envelope::decode(bytes).map_err(ReplicaError::Broken)?;
        if envelope.kind == EnvelopeKind::TimeSync {
            let result = self.on_time_sync(now, from, &envelope.body);
            return result.map_err(ReplicaError::Broken);
        }
        let wall = self.session_time(now) + self.log.clock.uncertainty();
        if let Err(ahead) = self.clock.observe(envelope.hlc, wall) {
            self.log.peers.counters.stamps_refused += 1;
            if self.log.clock.peer_log.allows(now) {
                tracing::warn!(server = from.0, "another server is not heard: {ahead}");
            }
            return Ok(());
        }
        let result = match envelope.kind {
            EnvelopeKind::Standby => return self.on_standby(now, &envelope.body),
            EnvelopeKind::Request => {
                let request = replica::decode(&envelope.body)?;
                self.on_leader_request(now, from, request);
                Ok(())
            }
            EnvelopeKind::Reply => {
                match replica::decode(&envelope.body)? {
                    LeaderReply::Ready { term } => self.on_leader_ready(now, from, term),
                    reply => self.on_leader_reply(now, from, reply),
                }
                Ok(())
            }
            EnvelopeKind::Load => self.on_load(now, from, &envelope.body),
            EnvelopeKind::Roster => self.log.consensus.receive_roster(now, &envelope.body),
            EnvelopeKind::Consensus | EnvelopeKind::TimeSync => {
                self.log.consensus.receive(now, from, envelope.body)
            }
        };
        result.map_err(ReplicaError::Broken)
    }

    fn wrap_output(&mut self, output: RaftOutput) -> PeerOutput {
        match output {
            RaftOutput::Send { to, lane, bytes } => {
                let hlc = self.stamp(self.last_event_at);
                let bytes = envelope::encode(EnvelopeKind::Consensus, hlc, &bytes);
                match lane {
                    PeerLane::Frame => PeerOutput::Frame { server: to, bytes },
                    PeerLane::Bulk => PeerOutput::Bulk { server: to, bytes },
                    PeerLane::Datagram => PeerOutput::Datagram { server: to, bytes },
                }
            }
            RaftOutput::Store(write) => PeerOutput::Store(write),
            RaftOutput::Connect { peers } => PeerOutput::Connect { peers },
        }
    }
}

impl PeerLogic for Server {
    fn handle_peer(&mut self, now: Micros, event: PeerEvent) {
        if self.is_finished() {
            return;
        }
        self.advance_to(now);
        match event {
            PeerEvent::Up { server } => {
                self.log.peers.up(now, server);
                self.leader_update_pending = true;
                self.log.consensus.peer_up(now, server);
                self.send_roster(server);
                self.announce_leadership(now, Some(server));
            }
            PeerEvent::Down { server } => {
                self.log.peers.down(server);
                self.leader_update_pending = true;
                self.log.consensus.peer_down(now, server);
                self.lose_upstream(now, server);
                self.lose_server(now, server);
            }
            PeerEvent::Frame { server, bytes }
            | PeerEvent::Bulk { server, bytes }
            | PeerEvent::Datagram { server, bytes } => self.on_peer_message(now, server, &bytes),
            PeerEvent::Request { request, bytes } => self.on_request(now, request, &bytes),
            PeerEvent::Stored { write } => self.log.consensus.stored(now, write),
            PeerEvent::StoreFailed { reason } => self.log.consensus.store_failed(now, reason),
        }
        self.process_log(now);
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        if let Some(output) = self.log.peers.pop() {
            return Some(output);
        }
        let output = self.log.consensus.poll_output()?;
        Some(self.wrap_output(output))
    }
}

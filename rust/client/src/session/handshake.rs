//! The handshake: from the server's first frame to the complete world.

use bytes::Bytes;
use synced_protocol::{
    control::{FirstFrame, PROTOCOL_VERSION, decode},
    hlc::HlcTimestamp,
    id::LogIndex,
    identity::is_seq_base,
    link::{CloseCode, CloseReason, ConnectionId},
    message::{Refusal, ServerMessage, Welcome},
    scene_file::WorldFiles,
};
use synced_world::World;

use super::{Identity, Joining, Phase, ReportedServer, Session};
use crate::{
    clock::ClockSync,
    cluster_view::LeaderUpdate,
    event::{CommitEnd, EndReason, Joined, SessionEvent},
    replica::UpdateParts,
    server_discovery::Interruption,
    world_diff,
    world_transfer::{Transferred, WorldTransfer},
};

impl Session {
    pub(super) fn handle_frame(&mut self, connection: ConnectionId, bytes: Bytes) {
        match self.phase {
            Phase::HelloSent { .. } => self.handle_first_frame(connection, &bytes),
            Phase::Joining(_) | Phase::Up { .. } => self.handle_later_frame(connection, &bytes),
            Phase::Waiting { .. } | Phase::Connecting { .. } | Phase::Asleep | Phase::Ended => {}
        }
    }

    fn handle_later_frame(&mut self, connection: ConnectionId, bytes: &Bytes) {
        match self.phase {
            Phase::Joining(_) => match decode(bytes) {
                // The outcome follows the snapshot.
                Ok(ServerMessage::Decided { .. }) => {}
                // The world that has been asked for includes their results.
                Ok(
                    ServerMessage::Update(_)
                    | ServerMessage::Rejected { .. }
                    | ServerMessage::Outcome { .. },
                ) if self.repairs.is_requested() => {}
                Ok(ServerMessage::Digest { digest, occasion }) => {
                    self.verify_cached_join(connection, digest, occasion)
                }
                Ok(ServerMessage::Leader(message)) => self.redirected(connection, &message),
                Ok(ServerMessage::Welcome(welcome)) if self.connections.welcomed(connection) => {
                    self.welcomed(connection, welcome);
                }
                Ok(ServerMessage::Refused(refusal)) => self.refused(refusal),
                Ok(ServerMessage::Maintenance(latest)) => self.handle_maintenance(latest),
                Ok(ServerMessage::Reported { number, outcome }) => {
                    self.player_reports.on_outcome(number, outcome)
                }
                Ok(message) => self.handle_transfer(connection, message),
                Err(_) => self.protocol_error(),
            },
            Phase::Up { .. } => match decode(bytes) {
                Ok(ServerMessage::Update(update)) => self.handle_update(update, bytes),
                Ok(ServerMessage::Decided { seq, hlc }) => self.handle_decided(seq, hlc),
                Ok(ServerMessage::Outcome { seq, outcome }) => self.handle_outcome(seq, outcome),
                Ok(ServerMessage::Rejected { seq, reason, .. }) => {
                    self.handle_rejected(seq, reason)
                }
                Ok(ServerMessage::Leader(message)) => self.redirected(connection, &message),
                Ok(ServerMessage::Welcome(welcome)) if self.connections.welcomed(connection) => {
                    self.welcomed_again(connection, welcome);
                }
                Ok(ServerMessage::Refused(refusal)) => self.refused(refusal),
                Ok(ServerMessage::Digest { digest, occasion }) => {
                    self.check_view(connection, digest, occasion)
                }
                Ok(ServerMessage::Maintenance(latest)) => self.handle_maintenance(latest),
                Ok(ServerMessage::Reported { number, outcome }) => {
                    self.player_reports.on_outcome(number, outcome)
                }
                Ok(message) if self.repairs.is_requested() => {
                    self.handle_transfer(connection, message)
                }
                _ => self.protocol_error(),
            },
            _ => {}
        }
    }

    fn handle_first_frame(&mut self, connection: ConnectionId, bytes: &Bytes) {
        match self.connections.decode(connection, bytes) {
            Ok(FirstFrame::Incompatible(server)) => self.refused(Refusal::ProtocolVersion {
                server,
                client: PROTOCOL_VERSION,
            }),
            Ok(FirstFrame::Compatible(ServerMessage::Refused(refusal))) => self.refused(refusal),
            Ok(FirstFrame::Compatible(ServerMessage::Welcome(welcome))) => {
                self.connections.welcomed(connection);
                self.welcomed(connection, welcome);
            }
            Ok(FirstFrame::Compatible(ServerMessage::Leader(message))) => {
                self.redirected(connection, &message);
            }
            Ok(FirstFrame::Compatible(_)) | Err(_) => self.protocol_error(),
        }
    }

    /// Handles a second welcome. This happens when an unprompted `Leader` message was mistaken for
    /// the response to the first hello, so a second hello was sent.
    fn welcomed_again(&mut self, connection: ConnectionId, welcome: Welcome) {
        let reason = CloseReason::ByUs(CloseCode::Done);
        self.discovery.failed(self.now, reason);
        self.welcomed(connection, welcome);
    }

    pub(super) fn welcomed(&mut self, connection: ConnectionId, welcome: Welcome) {
        if !self.enter_room(connection, &welcome) {
            self.protocol_error();
            return;
        }
        self.cluster.forget_election_after(welcome.leader.term);
        if self.learn_leader(connection, &welcome.leader) == LeaderUpdate::Stale {
            self.decline(connection);
            return;
        }
        let before = self.identity;
        let welcomed = (welcome.player, welcome.incarnation);
        if before.is_some_and(|before| (before.player, before.incarnation) != welcomed) {
            self.give_up(CloseCode::Done, EndReason::Expired);
            return;
        }
        // Do not revert confirmed state while another server may still have it.
        if self.cluster.has_several_servers() && welcome.log_index < self.log_index() {
            self.decline(connection);
            return;
        }
        let has_returned = before.map_or(
            welcome.last_seq.0 > 0 && is_seq_base(welcome.last_seq),
            |before| before.has_returned,
        );
        if has_returned && before.is_none() {
            self.proposals.start_after(welcome.last_seq);
        }
        let can_resume = self.replica.is_some() && !self.is_replica_invalid;
        if (welcome.resumed && !can_resume) || self.proposals.check_sent(welcome.last_seq).is_err()
        {
            self.protocol_error();
            return;
        }
        self.identity = Some(Identity {
            player: welcome.player,
            incarnation: welcome.incarnation,
            token: welcome.token,
            joined: before.is_some_and(|before| before.joined),
            has_returned,
        });
        self.set_clock(&welcome);
        self.transfer = WorldTransfer::default();
        if let Some(request) = self.repairs.on_welcomed(welcome.resumed) {
            self.send_message(connection, &request);
        }
        if welcome.resumed {
            // The stream begins at the hello's cursor. The replica may have advanced since then,
            // after a welcome for another hello.
            self.replayed_until = self.log_index();
            self.session_up(connection, &welcome);
        } else {
            self.replayed_until = LogIndex::ZERO;
            self.load_room(&welcome);
            self.phase = Phase::Joining(Box::new(Joining {
                unverified: None,
                connection,
                deadline: self.now + self.config.handshake_timeout,
                welcome,
            }));
        }
    }

    /// Rejects a server that reports an outdated term, or that lacks commits which this client has
    /// already received.
    fn decline(&mut self, connection: ConnectionId) {
        self.connection_failed(connection);
        self.close(connection, CloseCode::Done);
        self.lost(CloseReason::ByUs(CloseCode::Done));
    }

    fn emit_server_changed(&mut self, welcome: &Welcome) {
        let server = ReportedServer {
            id: welcome.leader.from,
            term: welcome.leader.term,
            release: welcome.release,
        };
        if self.reported_server.replace(server) != Some(server) {
            self.emit(SessionEvent::ServerChanged {
                server: server.id,
                term: server.term,
                release: server.release,
            });
        }
    }

    fn set_clock(&mut self, welcome: &Welcome) {
        self.up_since = welcome.session_time;
        match &mut self.clock {
            Some(clock) => clock.restart(self.now, welcome.session_time),
            None => self.clock = Some(ClockSync::new(self.now, welcome.session_time)),
        }
    }

    /// Completes a join or a repair.
    pub(super) fn adopt_world(&mut self, connection: ConnectionId, transferred: Transferred) {
        let Transferred {
            world,
            hlc,
            live,
            poses,
            ..
        } = transferred;
        let joining = match std::mem::replace(&mut self.phase, Phase::Up { connection }) {
            Phase::Joining(joining) => Some(joining),
            _ => None,
        };
        if let Some(joining) = &joining {
            if joining.welcome.files != WorldFiles::default() {
                self.emit(SessionEvent::Files(Box::new(joining.welcome.files.clone())));
            }
            self.emit(SessionEvent::Welcomed(joining.welcome.player));
        }
        // A repair skips only commits that did not concern this player.
        let has_skipped =
            joining.is_some() && self.has_joined() && world.log_index() > self.log_index();
        self.replace_world(world, hlc);
        if has_skipped {
            self.emit(SessionEvent::CommitsSkipped);
        }
        for entry in live {
            self.emit_live_value(entry);
        }
        for pose in &poses {
            self.emit_pose(pose);
        }
        if let Some(joining) = joining {
            self.report_unknown_outcomes(joining.welcome.last_seq);
            self.is_replica_invalid = false;
            self.session_up(connection, &joining.welcome);
        }
    }

    /// Emits the difference between the worlds as one commit.
    fn replace_world(&mut self, world: World, hlc: HlcTimestamp) {
        let events = &mut self.events;
        let before = self.replica.take().unwrap_or_default();
        world_diff::emit_diff(&before, &world, |event| events.push_back(event));
        self.downstream.replaced(&world);
        self.see(hlc);
        if let Some(player) = self.identity.map(|identity| identity.player) {
            self.upstream.replaced(player, &before, &world);
        }
        self.interests
            .retain(|node| before.node(node).is_none() || world.node(node).is_some());
        self.emit(SessionEvent::CommitEnd(CommitEnd {
            log_index: world.log_index(),
            hlc,
            own: None,
            received_at: self.now,
        }));
        self.replica = Some(world);
        self.update_message_links();
    }

    fn session_up(&mut self, connection: ConnectionId, welcome: &Welcome) {
        self.phase = Phase::Up { connection };
        self.abort_if_skipped(welcome);
        self.proposals.resume(welcome.last_seq);
        self.interests.connected();
        self.messenger.on_connected(self.now);
        self.presence.connected();
        self.voice.connected();
        self.observers.connected();
        self.update_parts = UpdateParts::default();
        self.backoff.connected(self.now);
        self.emit_server_changed(welcome);
        let resumed = self.has_joined();
        if resumed {
            self.player_reports.resumed();
        } else {
            self.player_reports.abandon();
        }
        let search = self.discovery.finish(self.now);
        let quiet = search.filter(|search| resumed && !search.is_reported);
        let after = if quiet.is_some() {
            Interruption::Short
        } else {
            Interruption::Long
        };
        self.downstream.connected(after);

        self.upstream.connected(
            self.now,
            welcome.session_time,
            welcome.global_data_update_interval,
            welcome.epsilon,
            after,
        );
        if let Some(search) = quiet {
            self.meter.counters.failovers += 1;
            self.meter
                .failover
                .record(self.now.since(search.started_at));
            return;
        }
        self.meter.counters.reconnects += u64::from(resumed);
        if let Some(identity) = &mut self.identity {
            identity.joined = true;
        }
        self.emit(SessionEvent::Joined(Joined {
            player: welcome.player,
            resumed,
            is_absent: welcome.is_absent,
            has_returned: self.identity.is_some_and(|identity| identity.has_returned),
            last_spawn_counter: welcome.last_spawn_counter,
            log_index: self.log_index(),
        }));
        if !resumed && self.maintenance.is_some() {
            self.emit_maintenance();
        }
    }
}

//! Handles the events and datagrams of this server's clients.

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    id::{ClientSeq, LogIndex, PlayerId, ServerId},
    internal_error,
    link::{CloseCode, ConnectionId, Task},
    live::{LiveDatagram, Positions},
    message::{Leader, Refusal},
    messaging::Packets,
    mutation::Rejection,
    push::{Ack, ValueCheck, ValuesDatagram},
    replica::LeaderRequest,
    sketch::Occasion,
    voice::Speech,
};
use synced_world::Player;

use super::{
    Room,
    io::{RoomIo, for_client, metered, network_of},
    kicks,
    players::PlayerEvent,
    publish::audit::digest_frame,
    start::Start,
    touch_check,
};
use crate::{
    bans::BanTarget,
    gateway::{
        event::{ClientEvent, ConnectionState, Proposal},
        ledger::price,
    },
};

impl Room {
    pub(crate) fn on_client_event(&mut self, event: ClientEvent, io: &mut RoomIo<'_>) {
        self.handle_released(io);
        match event {
            ClientEvent::Proposal(proposal) => {
                for_client(io, proposal.connection, |io| self.on_proposal(proposal, io))
            }
            ClientEvent::Hello(id, hello) => for_client(io, id, |io| {
                if let Some(event) = self
                    .players
                    .on_hello(id, *hello, &self.world, &self.link, io)
                {
                    self.on_player_event(event, io);
                }
            }),
            ClientEvent::ListRooms(id, _) => io.gateway.close(id, CloseCode::Malformed),
            ClientEvent::LeaderQuery(id) | ClientEvent::Watch(id, _) => {
                let update = self.link.leader_update(io);
                io.gateway.send_leader_update(id, update);
            }
            ClientEvent::Away(player, report) => {
                let request = self.players.set_away(player, report);
                self.ask_leader(request, io);
            }
            ClientEvent::Suspend(id) => {
                self.on_silent(id, io);
                io.gateway.close(id, CloseCode::Suspended);
            }
            ClientEvent::Subscribed(id, node) => self.live.on_shown(id, node),
            ClientEvent::Sketch(id, cells) => self.join_snapshots.on_cells(id, &cells, io),
            ClientEvent::Repair(id, occasion) => self.join_snapshots.on_repair(id, occasion, io),
            ClientEvent::Observed(id) => self.views.on_observed(io.now, id),
            ClientEvent::Voice(id, player, settings) => {
                self.live.on_blocked(id, &settings.blocked);
                self.voice.on_settings(id, player, settings)
            }
            ClientEvent::Report(id, player, report) => {
                self.reports
                    .on_report((id, player), &report, &self.world, self.live.history(), io)
            }
            ClientEvent::LateReport(id, report) => {
                self.reports
                    .on_late_report(id, &report, &self.world, self.live.history(), io)
            }
            ClientEvent::Leave(id) => {
                self.leave(id, io);
                io.gateway.close(id, CloseCode::Done);
            }
        }
    }

    /// Records that a client's game has stopped running. The end of its connection follows.
    pub(crate) fn on_silent(&mut self, id: ConnectionId, io: &RoomIo<'_>) {
        if let Some(player) = io.gateway.state(id).and_then(ConnectionState::player) {
            self.players.on_silent(player, id);
        }
    }

    pub(crate) fn on_datagram(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        live: &LiveDatagram<'_>,
        io: &mut RoomIo<'_>,
    ) {
        if self
            .live
            .on_datagram(player, live, &self.world, &self.views, io)
            .is_err()
        {
            io.gateway.close(id, CloseCode::Malformed);
        }
    }

    pub(crate) fn on_values(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        values: &ValuesDatagram<'_>,
        io: &mut RoomIo<'_>,
    ) {
        if self
            .live
            .on_values(Some((id, player)), values, &self.world, &self.views, io)
            .is_err()
        {
            io.gateway.close(id, CloseCode::Malformed);
        }
    }

    pub(crate) fn on_check(
        &mut self,
        from: ConnectionId,
        player: PlayerId,
        check: &ValueCheck<'_>,
        io: &mut RoomIo<'_>,
    ) {
        self.live.on_check(from, player, check, io);
    }

    pub(crate) fn on_packets(
        &mut self,
        from: Option<ConnectionId>,
        packets: &Packets<'_>,
        io: &mut RoomIo<'_>,
    ) {
        self.messages
            .forward(from, packets, &self.world, &self.players, io);
    }

    pub(crate) fn on_speech(&mut self, id: ConnectionId, speech: &Speech, io: &mut RoomIo<'_>) {
        self.voice.on_speech(
            id,
            speech,
            &self.world,
            &self.views,
            self.live.history_mut(),
            io,
        );
    }

    pub(crate) fn on_ack(&mut self, id: ConnectionId, ack: Ack, io: &mut RoomIo<'_>) {
        self.live.on_ack(id, ack, io);
    }

    /// Stores the positions that a player has reported, and passes them on to the other servers.
    pub(crate) fn on_positions(
        &mut self,
        id: ConnectionId,
        report: &Positions<'_>,
        io: &mut RoomIo<'_>,
    ) {
        io.gateway.charge(io.now, id, price::scan(report.raw.len()));
        match self.live.on_positions(report, &self.world) {
            Ok(()) => io.cluster.relay_copy(report.raw),
            Err(_) => io.gateway.close(id, CloseCode::Malformed),
        }
    }

    /// The player's own server sends the refusal. The leader removes a disconnected player.
    pub(crate) fn kick(&mut self, player: PlayerId, refusal: &Refusal, io: &mut RoomIo<'_>) {
        self.players.on_removed(player, refusal.clone());
        let Some(id) = self.players.connection_of(player) else {
            return self.as_leader(io, |leader, context| {
                leader.remove_if_disconnected(player, context)
            });
        };
        tracing::info!(connection = id.0, player = player.0, "player kicked");
        io.gateway.clear_backlog(id);
        self.leave(id, io);
        io.gateway.refuse(io.now, id, refusal.clone(), "");
    }

    /// Removes the players whom the directory bans.
    pub(crate) fn kick_banned(&mut self, io: &mut RoomIo<'_>) {
        for player in self.world.players().map(|(id, _)| id).collect::<Vec<_>>() {
            self.kick_if_banned(player, io);
        }
    }

    fn kick_if_banned(&mut self, player: PlayerId, io: &mut RoomIo<'_>) {
        let Some(known) = self.world.player(player).filter(|known| !known.hosts()) else {
            return;
        };
        // A player can resume from another network than that of its join.
        let connection = self.players.connection_of(player);
        let network = connection.map(|id| BanTarget::Network(io.gateway.network(id)));
        let (bans, now) = (io.directory.state().bans(), io.cluster.session_time(io.now));
        if let Some(ban) = bans.find_any(now, BanTarget::all_of(known).chain(network)) {
            self.kick(player, &ban.refusal(now), io);
        } else if let Some(refusal) = kicks::refusal(&known.marks(), &self.world, io) {
            self.kick(player, &refusal, io);
        }
    }

    /// Redirects all of this server's players to `server`, or else to any other server.
    pub(crate) fn send_players_to(&mut self, server: Option<ServerId>, io: &mut RoomIo<'_>) {
        self.join_snapshots.cancel();
        let players = io
            .gateway
            .connections()
            .filter(|(_, state)| state.is_player());
        for (id, _) in players.collect::<Vec<_>>() {
            if server.is_some() {
                let update = Leader {
                    go_to: server,
                    ..self.link.leader_update(io)
                };
                io.gateway.redirect_player(io.now, id, update);
            } else {
                self.link.redirect_player(id, io);
            }
        }
        self.handle_released(io);
    }

    pub(super) fn redirect_unless_serving(&mut self, io: &mut RoomIo<'_>) {
        if self.leader.is_none() && !self.serves(io.now, io.cluster.group(), io.cluster) {
            self.send_players_to(None, io);
        }
    }

    pub(super) fn leave(&mut self, id: ConnectionId, io: &mut RoomIo<'_>) {
        if let Some(event) = io
            .gateway
            .state(id)
            .and_then(|state| self.players.leave(id, state))
        {
            self.on_player_event(event, io);
        }
    }

    /// Starts the grace period of the players whose connections were closed or released.
    pub(super) fn handle_released(&mut self, io: &mut RoomIo<'_>) {
        while let Some((id, state)) = io.gateway.poll_released() {
            self.views.close(id);
            self.join_snapshots.remove(id);
            self.live.on_released(id);
            self.voice.on_released(id);
            if let Some(event) = self.players.release(io.now, id, state) {
                // The closed connection has no network any more.
                let payer = state.player().map(|player| network_of(&self.world, player));
                metered(io, payer.map(Task::Request), |io| {
                    self.on_player_event(event, io)
                });
            }
        }
    }

    pub(super) fn on_player_event(&mut self, event: PlayerEvent, io: &mut RoomIo<'_>) {
        match event {
            PlayerEvent::Request(request) => self.ask_leader(request, io),
            PlayerEvent::Attached {
                connection,
                player,
                token_used,
                cursor,
            } => {
                let decided = self.world.player(player).map(Player::last_seq);
                self.proposals.open(player, decided.unwrap_or_default());
                self.ask_leader(LeaderRequest::Attached { player, token_used }, io);
                self.catch_up(connection, player, cursor, io);
                // A ban may have been applied while the join was being committed.
                self.kick_if_banned(player, io);
            }
            PlayerEvent::Detached(player) => {
                self.proposals.close(player);
                self.hand_over_live_values(player, io);
                self.ask_leader(self.players.detach_request(io.now, player), io);
            }
            PlayerEvent::Leaving(player) => {
                self.hand_over_live_values(player, io);
                self.ask_leader(self.players.leave_request(player), io);
            }
        }
    }

    /// Sends a client the commits after its cursor, or queues it for the next snapshot.
    fn catch_up(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        cursor: LogIndex,
        io: &mut RoomIo<'_>,
    ) {
        let missed = self.publisher.missed_frames(player, cursor, &self.world);
        // A snapshot needs less memory than frames that wait.
        let fits = |frames: &Vec<Bytes>| {
            let bytes = frames.iter().map(Bytes::len).sum();
            io.gateway
                .charge(io.now, id, price::part(frames.len(), bytes));
            io.gateway.reserve_queue(io.now, id, bytes).is_ok()
        };
        let Some(mut missed) = missed.filter(fits) else {
            io.gateway.set_state(id, ConnectionState::Joining(player));
            return self.join_snapshots.add(id);
        };
        if self.players.welcome(
            id,
            player,
            Start::Resume,
            (&self.world, self.rules.scene_rules().is_some()),
            io,
        ) {
            self.views.open(id, player, Start::Resume, &self.world, io);
            // The player may come from a replica that gave it a wrong world.
            if (self.views.has_ranges() || self.agreement.has_seen_mismatch())
                && let Some(digest) = self.views.digest(id, &self.world, &mut 0)
            {
                missed.extend(digest_frame(digest, Occasion::Resume));
            }
            io.gateway.send_paced(io.now, id, missed);
            self.send_outcome(player, io);
        }
    }

    pub(super) fn start_join_snapshots(&mut self, io: &mut RoomIo<'_>) {
        while let Some(mut receivers) = self.join_snapshots.take_waiting(self.views.is_open()) {
            let mut players = Vec::new();
            receivers.retain(|&id| match io.gateway.state(id) {
                Some(ConnectionState::Joining(player))
                    if self.players.welcome(
                        id,
                        player,
                        Start::Snapshot,
                        (&self.world, self.rules.scene_rules().is_some()),
                        io,
                    ) =>
                {
                    self.views
                        .open(id, player, Start::Snapshot, &self.world, io);
                    players.push(player);
                    true
                }
                _ => false,
            });
            self.join_snapshots
                .start(receivers, &self.world, &self.live, &self.views, io);
            for player in players {
                self.send_outcome(player, io);
            }
        }
    }

    /// Tells the live lane which nodes have entered views. Stops the replica if an update
    /// could not be encoded.
    pub(super) fn on_published(&mut self, result: Result<(), DecodeError>) {
        for (connection, node) in self.views.take_shown() {
            self.live.on_shown(connection, node);
        }
        if let Err(error) = result {
            internal_error!("cannot encode an update: {error}");
            self.has_failed = true;
        }
    }

    fn on_proposal(&mut self, mut proposal: Proposal, io: &mut RoomIo<'_>) {
        let player = proposal.player;
        if self.proposals.is_flooding(player) {
            return io.gateway.close(proposal.connection, CloseCode::Flooding);
        }
        touch_check::apply(&mut proposal, &self.world, &self.live, io);
        let confirmed_token = self.players.confirm_token(player);
        match self.proposals.receive(proposal, io.cluster.format()) {
            Some(forwarded) => self.ask_leader(LeaderRequest::Propose(forwarded), io),
            None => self.send_early_rejections(player, io),
        }
        if let Some(token_used) = confirmed_token {
            self.ask_leader(LeaderRequest::Attached { player, token_used }, io);
        }
    }

    /// Sends the rejections that have no log entry, once all earlier proposals are decided.
    pub(super) fn send_early_rejections(&mut self, player: PlayerId, io: &mut RoomIo<'_>) {
        while let Some((seq, reason)) = self.proposals.pop_rejected(player) {
            self.send_rejection(player, seq, reason, io);
        }
    }

    pub(super) fn send_rejection(
        &mut self,
        player: PlayerId,
        seq: ClientSeq,
        reason: Rejection,
        io: &mut RoomIo<'_>,
    ) -> Option<Bytes> {
        let (connection, log_index) = (self.players.connection_of(player), self.world.log_index());
        if let (Some(id), Rejection::Exhausted(resource)) = (connection, reason) {
            io.gateway.log_exhausted(io.now, id, resource);
        }
        self.publisher
            .reject(connection, seq, log_index, reason, io.gateway)
    }
}

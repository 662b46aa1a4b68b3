//! The cluster as one room sees it: the room's Raft group, and its replicas on other servers.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::{Deref, DerefMut},
};

use bytes::Bytes;
use synced_consensus::{PeerLane, ProposeError, RaftEvent};
use synced_protocol::{
    control,
    id::{GroupId, LogIndex, ServerId},
    intent::{IntentCopy, MessageBody, TransactionId, TransactionMessage},
    internal_error,
    live::Loss,
    message::Leader,
    peer::PeerOutput,
    refusal::GameId,
    replica::{self, AgreementMessage, LeaderReply, LeaderRequest, LiveSnapshot},
    room::RoomCode,
    time::Micros,
};

use super::{
    Cluster, ROOM_PREFIX,
    config::{PLAYERS_MORE_MAX, PRESENCE_INTERVAL},
    envelope::EnvelopeKind,
    load::Presence,
    membership::Membership,
    outbox::{OutgoingMessage, Route},
};

/// The members of one room, and their players.
#[derive(Debug)]
pub(crate) struct RoomGroup {
    id: GroupId,
    code: Option<RoomCode>,
    membership: Membership,
    /// The other servers that have players in the room.
    presence: BTreeMap<ServerId, Presence>,
    /// What this server last told the others, and when it repeats that.
    announced: (Presence, Micros),
    /// Whether the room moves to other servers, some of which can already take its players.
    is_leaving: bool,
    /// Whether this replica disagrees with the majority, and has not been repaired yet.
    is_diverged: bool,
    /// The servers whose state differed from this one's when they were last compared.
    dissenters: BTreeSet<ServerId>,
    /// Whether the content of a leader update may have changed.
    has_changed: bool,
}

impl RoomGroup {
    pub(crate) fn new(id: GroupId, code: Option<RoomCode>, cluster: &Cluster) -> Self {
        let members = cluster.consensus.members(id).cloned().unwrap_or_default();
        Self {
            id,
            code,
            membership: Membership::new(cluster.directory.own_id(), members),
            presence: BTreeMap::new(),
            announced: Default::default(),
            is_leaving: false,
            is_diverged: false,
            dissenters: BTreeSet::new(),
            has_changed: false,
        }
    }

    pub(crate) const fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Whether this server is the leader, with a valid lease and a synchronized clock.
    pub(crate) fn leads(&self, now: Micros, cluster: &Cluster) -> bool {
        self.membership.is_leader()
            && cluster.is_synced()
            && cluster.consensus.holds_lease(self.id, now)
    }

    pub(crate) const fn is_diverged(&self) -> bool {
        self.is_diverged
    }

    /// Whether a server may be under repair, so that it should get neither players nor leadership.
    pub(crate) fn dissents(&self, server: ServerId) -> bool {
        self.dissenters.contains(&server)
    }

    /// Whether this server sends the room's players to its other replicas.
    pub(crate) fn is_vacating(&self, cluster: &Cluster) -> bool {
        self.is_leaving
            || self.is_diverged
            || (cluster.is_drained || cluster.has_store_failed)
                && self.membership.voters().nth(1).is_some()
    }
}

/// A room's access to the cluster. It dereferences to the state that all rooms share.
#[derive(Debug)]
pub(crate) struct RoomCluster<'a> {
    cluster: &'a mut Cluster,
    group: &'a mut RoomGroup,
}

impl Deref for RoomCluster<'_> {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        self.cluster
    }
}

impl DerefMut for RoomCluster<'_> {
    fn deref_mut(&mut self) -> &mut Cluster {
        self.cluster
    }
}

// The Raft group.
impl<'a> RoomCluster<'a> {
    pub(crate) const fn new(cluster: &'a mut Cluster, group: &'a mut RoomGroup) -> Self {
        Self { cluster, group }
    }

    pub(crate) const fn id(&self) -> GroupId {
        self.group.id
    }

    pub(crate) const fn group(&self) -> &RoomGroup {
        self.group
    }

    pub(crate) const fn membership(&self) -> &Membership {
        &self.group.membership
    }

    pub(crate) const fn is_leader(&self) -> bool {
        self.group.membership.is_leader()
    }

    /// Whether the leader lease is valid. That tells who should serve, and is too weak for a read.
    pub(crate) fn holds_lease(&self, now: Micros) -> bool {
        self.consensus.holds_lease(self.group.id, now)
    }

    pub(crate) fn leads(&self, now: Micros) -> bool {
        self.group.leads(now, self.cluster)
    }

    pub(crate) fn propose(&mut self, entry: Bytes) -> Result<LogIndex, ProposeError> {
        self.cluster.propose(self.group.id, entry)
    }

    /// Removes the applied entries from the disk.
    pub(crate) fn erase_history(&mut self) {
        self.cluster.erase_history(Some(self.group.id));
    }

    /// Compacts the log with a snapshot whose last entry is `index`.
    pub(crate) fn store_snapshot(&mut self, index: LogIndex, parts: Vec<Bytes>) {
        self.cluster.store_snapshot(self.group.id, index, parts);
    }

    /// Applies a Raft event to the members. The room handles the event afterwards.
    pub(crate) fn on_raft_event(&mut self, event: &RaftEvent) {
        let RoomGroup {
            membership,
            presence,
            ..
        } = self.group;
        if !membership.update(event) {
            return;
        }
        self.group.has_changed = true;
        let term = membership.term().0;
        match event {
            RaftEvent::MembersChanged(_) => {
                presence.retain(|server, _| membership.contains(*server))
            }
            // Thousands of rooms elect a leader when a server fails.
            _ if self.group.id != GroupId::DEFAULT_ROOM || !membership.is_clustered() => {
                tracing::debug!(term, leader = ?membership.leader(), "the leader has changed");
            }
            RaftEvent::Leading { .. } => tracing::info!(term, "this server is the leader"),
            RaftEvent::Following {
                leader: Some(leader),
                ..
            } => tracing::info!(term, "{leader} is the leader"),
            _ => tracing::info!(term, "the leader is unknown"),
        }
    }

    /// Records whether the room moves away from this server.
    pub(crate) fn set_leaving(&mut self, is_leaving: bool) {
        self.group.has_changed |=
            mem::replace(&mut self.group.is_leaving, is_leaving) != is_leaving;
    }

    /// Takes this replica out of service, or returns it to service and replaces its snapshot.
    pub(crate) fn set_diverged(&mut self, is_diverged: bool) {
        (self.group.is_diverged, self.group.has_changed) = (is_diverged, true);
        if is_diverged {
            self.cluster.consensus.distrust_state(self.group.id);
        } else {
            self.cluster.consensus.trust_state(self.group.id);
        }
    }

    /// Records the result of a comparison with a server. Returns whether it is a new mismatch.
    pub(crate) fn set_dissent(&mut self, server: ServerId, dissents: bool) -> bool {
        if !dissents {
            self.group.dissenters.remove(&server);
        }
        dissents && self.group.dissenters.insert(server)
    }

    /// Returns whether the leader or the members changed since the last call.
    pub(crate) fn take_changed(&mut self) -> bool {
        mem::take(&mut self.group.has_changed)
    }

    /// Returns a leader update for clients. The servers are ordered by how likely they are to lead
    /// next: connected voters in the order in which they campaign, then disconnected voters, then
    /// the current leader.
    pub(crate) fn leader_update(&self) -> Leader {
        let membership = self.membership();
        let mut voters: Vec<_> = membership
            .voters()
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect();
        let first = self.group.id.0.saturating_sub(1) as usize % voters.len().max(1);
        voters.rotate_left(first);
        voters.sort_by_key(|&server| (Some(server) == membership.leader(), !self.is_up(server)));
        Leader {
            from: membership.own_id(),
            term: membership.term(),
            leader: membership.leader(),
            serves: false,
            go_to: None,
            servers: voters
                .into_iter()
                .filter_map(|server| self.entry(server))
                .collect(),
            room: self.group.code,
        }
    }
}

// The other replicas.
impl RoomCluster<'_> {
    /// Returns the other members that are connected.
    pub(crate) fn peer_ids(&self) -> Vec<ServerId> {
        self.peers
            .ids()
            .filter(|server| self.membership().contains(*server))
            .collect()
    }

    pub(crate) fn set_presence(&mut self, server: ServerId, presence: Presence) {
        if presence.players > 0 {
            self.group.presence.insert(server, presence);
        } else {
            self.group.presence.remove(&server);
        }
        // Other replicas only store the room, so their commits can wait for the next ping.
        let servers = self.group.presence.keys().copied().collect();
        (self.cluster.consensus).set_awaited_followers(self.group.id, servers);
    }

    pub(crate) const fn announced_players(&self) -> u32 {
        self.group.announced.0.players
    }

    /// Tells the other replicas about this server's players, if they have changed or the last
    /// report is old. A replica misses the reports that arrive before it has opened the room.
    pub(crate) fn announce(&mut self, now: Micros, presence: Presence) {
        let (announced, repeat_at) = self.group.announced;
        if presence != announced || presence.players > 0 && repeat_at <= now {
            self.group.announced = (presence, now + PRESENCE_INTERVAL);
            for server in self.peer_ids() {
                self.announce_to(now, server);
            }
        }
    }

    pub(crate) fn announce_to(&mut self, now: Micros, server: ServerId) {
        let presence = self.group.announced.0.encode();
        self.send_for_room(
            now,
            server,
            PeerLane::Frame,
            EnvelopeKind::Presence,
            &presence,
        );
    }

    /// Returns the highest downlink loss that players of other servers reported recently.
    pub(crate) fn highest_loss(&self) -> Loss {
        self.group
            .presence
            .values()
            .map(|presence| presence.loss)
            .max()
            .unwrap_or(Loss::NONE)
    }

    /// Returns a better server for a new player than this one, which has `players`. The player is
    /// added to that server's count until its next report.
    ///
    /// The players of a small room gather at its leader. That saves a hop and the relays between
    /// servers, and it spreads the players over the cluster as evenly as the leaders.
    pub(crate) fn reserve_better_server(
        &mut self,
        now: Micros,
        players: usize,
    ) -> Option<ServerId> {
        let players_at = |server: &ServerId| {
            self.group
                .presence
                .get(server)
                .map_or(0, |presence| presence.players as usize)
        };
        let is_crowded =
            |players: usize, fewest: usize| players > fewest + PLAYERS_MORE_MAX + fewest / 4;
        let is_near = |server: &ServerId| {
            self.accepts_players(now, *server)
                && !self.group.dissents(*server)
                && !self.has_other_games(*server)
                && self
                    .peers
                    .load(*server)
                    .is_some_and(|load| load.region == self.region)
        };
        let least_loaded = self
            .membership()
            .voters()
            .filter(is_near)
            .min_by_key(players_at)?;
        let fewest = players_at(&least_loaded);
        let leader = self.membership().leader().filter(|leader| {
            self.group.id != GroupId::DEFAULT_ROOM
                && is_near(leader)
                && !is_crowded(players_at(leader), fewest.min(players))
        });
        let is_busy = self.is_overloaded || is_crowded(players, fewest);
        let server = leader.or_else(|| is_busy.then_some(least_loaded))?;
        self.group.presence.entry(server).or_default().players += 1;
        Some(server)
    }

    pub(crate) fn send_request(
        &mut self,
        now: Micros,
        to: ServerId,
        request: &(GameId, LeaderRequest),
    ) {
        self.send_encoded(now, to, PeerLane::Frame, EnvelopeKind::Request, request);
    }

    pub(crate) fn send_reply(&mut self, now: Micros, to: ServerId, reply: LeaderReply) {
        self.send_encoded(now, to, PeerLane::Frame, EnvelopeKind::Reply, &reply);
    }

    /// Sends a digest, or a step of an exchange at a low priority.
    pub(crate) fn send_agreement(&mut self, now: Micros, to: ServerId, message: &AgreementMessage) {
        let lane = match message {
            AgreementMessage::Digest { .. } => PeerLane::Frame,
            AgreementMessage::Exchange(..) => PeerLane::Bulk,
        };
        self.send_encoded(now, to, lane, EnvelopeKind::Agreement, message);
    }

    /// Asks the leader to repeat its announcement.
    pub(crate) fn send_opened(&mut self, now: Micros, leader: ServerId) {
        self.send_for_room(now, leader, PeerLane::Frame, EnvelopeKind::Opened, &[]);
    }

    /// Asks the other replicas to unload the room.
    pub(crate) fn send_unload(&mut self, now: Micros) {
        for server in self.peer_ids() {
            self.send_for_room(now, server, PeerLane::Frame, EnvelopeKind::Unload, &[]);
        }
    }

    /// Sends live values on the same ordered stream as requests.
    pub(crate) fn hand_over_live_values(
        &mut self,
        now: Micros,
        to: ServerId,
        values: &LiveSnapshot,
    ) {
        self.send_encoded(now, to, PeerLane::Frame, EnvelopeKind::LiveValues, values);
    }

    /// Sends live values at a low priority.
    pub(crate) fn replicate_live_values(
        &mut self,
        now: Micros,
        to: ServerId,
        values: &LiveSnapshot,
    ) {
        self.counters.standby_frames_sent += 1;
        self.send_encoded(now, to, PeerLane::Bulk, EnvelopeKind::LiveValues, values);
    }

    /// Relays a player's datagram to the servers that have players in the room.
    pub(crate) fn relay(&mut self, datagram: &Bytes) {
        let bytes = match self.group.id {
            _ if self.group.presence.is_empty() => return,
            GroupId::DEFAULT_ROOM => datagram.clone(),
            room => [&[ROOM_PREFIX][..], &room.0.to_le_bytes(), datagram]
                .concat()
                .into(),
        };
        let outputs = self
            .group
            .presence
            .keys()
            .map(|&server| PeerOutput::Datagram {
                server,
                bytes: bytes.clone(),
            });
        self.cluster.outputs.extend(outputs);
    }

    /// Whether other servers have players in the room.
    pub(crate) fn has_remote_players(&self) -> bool {
        !self.group.presence.is_empty()
    }

    /// Like [`Self::relay`], for a datagram in a borrowed buffer.
    pub(crate) fn relay_copy(&mut self, datagram: &[u8]) {
        if !self.group.presence.is_empty() {
            self.relay(&Bytes::copy_from_slice(datagram));
        }
    }

    fn send_encoded(
        &mut self,
        now: Micros,
        to: ServerId,
        lane: PeerLane,
        kind: EnvelopeKind,
        message: &impl control::Message,
    ) {
        match replica::encode(self.format(), message) {
            Ok(body) => self.send_for_room(now, to, lane, kind, &body),
            Err(error) => internal_error!("cannot encode a message ({kind:?}) for {to}: {error}"),
        }
    }

    fn send_for_room(
        &mut self,
        now: Micros,
        to: ServerId,
        lane: PeerLane,
        kind: EnvelopeKind,
        body: &[u8],
    ) {
        let body = [&self.group.id.0.to_le_bytes(), body].concat();
        self.cluster.send(now, to, lane, kind, &body);
    }
}

// The other rooms.
impl RoomCluster<'_> {
    /// Returns the id of a new transaction between rooms, whose home is this room.
    pub(crate) fn new_transaction_id(&mut self, now: Micros) -> TransactionId {
        TransactionId {
            started: self.stamp(now),
            home: self.id(),
            term: self.membership().term(),
        }
    }

    pub(crate) fn send_to_room(
        &mut self,
        room: GroupId,
        route: Route,
        id: TransactionId,
        body: MessageBody,
    ) {
        let message = TransactionMessage {
            id,
            from: self.id(),
            reply_to: self.replica().server(),
            body,
        };
        self.cluster.outbox.push_back(OutgoingMessage {
            room,
            route,
            message,
        });
    }

    /// Asks a voter of this room to tell the coordinator once it holds an intent.
    pub(crate) fn ask_to_report(
        &mut self,
        id: TransactionId,
        coordinator: ServerId,
        copy: IntentCopy,
    ) {
        let (room, route) = (self.id(), Route::Server(copy.replica.server()));
        let message = TransactionMessage {
            id,
            from: room,
            reply_to: coordinator,
            body: MessageBody::Appended(copy),
        };
        self.cluster.outbox.push_back(OutgoingMessage {
            room,
            route,
            message,
        });
    }
}

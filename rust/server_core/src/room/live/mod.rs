//! The live lane: validates the blocks of unreliable datagrams, relays them, and keeps the latest
//! values for players who join later.

pub(super) mod catch_up;
mod fanout;
mod final_values;
pub(super) mod history;
mod peer_sync;
mod positions;
mod push;
mod relay;
mod trackers;
mod validation;
mod values;

use bytes::Bytes;
use synced_events::LiveData;
use synced_protocol::{
    dormant::SEALED,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{LogIndex, NodeId, PlayerId, PropertyId, ServerId},
    limits::{MAX_LIVE_VALUE_BYTES, MAX_LIVE_VALUE_MEMORY_BYTES, MAX_PLAYERS},
    link::ConnectionId,
    live::{Block, BlockKind, Demand, LiveDatagram, Positions},
    log_throttle::LogThrottle,
    message::{Change, FinalValue, LiveEntry, LogEntry, NetworkHash},
    push::{Ack, ValueCheck, ValueName, ValuesDatagram},
    replica::LiveSnapshot,
    time::Micros,
    value::{BodyState, Value},
};
use synced_world::{Effect, Node, World};

use self::{
    catch_up::LiveCatchUp,
    fanout::{Fanout, Surroundings},
    history::{History, Poses},
    peer_sync::PeerSync,
    positions::NodePositions,
    push::{Recipients, ValuePush},
    relay::RelayWriter,
    trackers::{InputArrival, Trackers},
    validation::{InputViolation, check_aim, check_detail, check_value},
    values::LiveValues,
};
use super::{
    io::{RoomIo, network_of, report_live},
    views::Views,
};
use crate::{
    gateway::{
        attempts::Requester,
        ledger::{Holding, Relay, price},
    },
    stats::{BlockRejections, ServerStats},
};

#[derive(Debug)]
pub(super) struct LiveLane {
    values: LiveValues,
    trackers: Trackers,
    positions: NodePositions,
    push: ValuePush,
    fanout: Fanout,
    history: History,
    writer: RelayWriter,
    peer_sync: PeerSync,
    /// The highest [`LiveSnapshot::required_index`] of the stored values.
    required_index: LogIndex,
    log_throttle: LogThrottle<PlayerId>,

    rejections: BlockRejections,
    blocks_relayed: u64,
    datagrams_ahead: u64,
}

impl LiveLane {
    pub(super) fn new() -> Self {
        Self {
            values: LiveValues::default(),
            trackers: Trackers::default(),
            positions: NodePositions::default(),
            push: ValuePush::default(),
            fanout: Fanout::default(),
            history: History::default(),
            writer: RelayWriter::default(),
            peer_sync: PeerSync::default(),
            required_index: LogIndex::ZERO,
            log_throttle: LogThrottle::new(MAX_PLAYERS),

            rejections: BlockRejections::default(),
            blocks_relayed: 0,
            datagrams_ahead: 0,
        }
    }

    /// Relays the valid blocks of a datagram from a player of this server.
    pub(super) fn on_datagram(
        &mut self,
        player: PlayerId,
        live: &LiveDatagram<'_>,
        world: &World,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) -> Result<(), DecodeError> {
        let session_time = io.cluster.session_time(io.now);
        if live.sent_at.since(session_time) > io.config.clock_offset_max {
            self.datagrams_ahead += 1;
            return Ok(());
        }
        if !admit_trackers(player, live, world, io) {
            return Ok(());
        }
        io.latencies
            .propagation
            .record(session_time.since(live.sent_at));
        self.writer.begin(player, io.cluster.stamp(io.now), live);
        for block in live.blocks() {
            let block = block?;
            let Some(node) = authorized_node(player, &block, world) else {
                self.rejections.authority += 1;
                continue;
            };
            if let Err(violation) = self.validate(node, &block, live.sent_at, io)? {
                self.reject(io.now, player, node, violation);
                continue;
            }
            if !self.record(player, &block, world, io) {
                self.reject(io.now, player, node, InputViolation::Trackers);
                continue;
            }
            self.blocks_relayed += 1;
            self.add_block(io.now, player, node, &block, world);
        }
        if let Some(datagram) = self.writer.finish() {
            io.cluster.relay(&datagram);
            self.relay(player, live.sent_at, &datagram, world, views, io);
        }
        Ok(())
    }

    /// Relays a datagram that another server has validated. A block is dropped if its node is not
    /// in this server's world yet, or has a different owner here.
    pub(super) fn on_relayed(
        &mut self,
        player: PlayerId,
        hlc: HlcTimestamp,
        live: &LiveDatagram<'_>,
        world: &World,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) -> Result<(), DecodeError> {
        if !admit_trackers(player, live, world, io) {
            return Ok(());
        }
        self.writer.begin(player, hlc, live);
        for block in live.blocks() {
            let block = block?;
            if let Some(node) = authorized_node(player, &block, world) {
                if let BlockKind::Input { batch } = block.kind {
                    self.trackers.decode(batch, live.sent_at)?;
                }
                if self.record(player, &block, world, io) {
                    self.add_block(io.now, player, node, &block, world);
                }
            }
        }
        if let Some(datagram) = self.writer.finish() {
            self.relay(player, live.sent_at, &datagram, world, views, io);
        }
        Ok(())
    }

    /// Stores and relays the valid values of a datagram. `sender` is `None` if another server has
    /// validated them. They are checked again, because this server's world may differ.
    pub(super) fn on_values(
        &mut self,
        sender: Option<(ConnectionId, PlayerId)>,
        datagram: &ValuesDatagram<'_>,
        world: &World,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) -> Result<(), DecodeError> {
        let (now, session_time, is_local) =
            (io.now, io.cluster.session_time(io.now), sender.is_some());
        if is_local {
            io.latencies
                .propagation
                .record(session_time.since(datagram.sent_at));
        }
        let mut intake = ValueIntake::new(sender.map(|(id, _)| id), session_time, io);
        let has_history = io.config.takes_reports();
        let admit = |name: ValueName, stamp, value: Value| {
            let Some(streamed) = intake.check(name, stamp, &value, world, &mut self.rejections)
            else {
                return false;
            };
            let (node, property) = (name.node, name.property);
            self.blocks_relayed += u64::from(is_local);
            let is_superseded = self.values.is_superseded((node, property), stamp);
            let entry = LiveEntry {
                node,
                property,
                stamp,
                value,
            };
            if let Some(recorded) = intake.recorded.as_mut().filter(|_| !is_superseded) {
                recorded.push(LiveData::Value(Box::new(entry.clone())));
            }
            if has_history && !is_superseded {
                let poses = Poses::new(name.player, world, &self.values);
                self.history.on_value(now, streamed, &entry, poses);
            }
            if is_local {
                self.values
                    .insert_from(entry, intake.site, |bytes| intake.grow(bytes))
            } else {
                self.values.insert_replicated(entry)
            }
            !is_superseded
        };
        let recipients = Recipients {
            world,
            fanout: &self.fanout,
            views,
            positions: &self.positions,
        };
        let result = self
            .push
            .on_datagram(sender, datagram, recipients, io, admit);
        self.finish_values(intake, io);
        result
    }

    /// Charges, records and logs what the values of a datagram have caused.
    fn finish_values(&mut self, intake: ValueIntake, io: &mut RoomIo<'_>) {
        let (now, payer) = (io.now, Requester::site_of(intake.site));
        self.datagrams_ahead += u64::from(intake.is_ahead);
        io.gateway.ledger().hold(
            now,
            io.cluster.id(),
            payer,
            Holding::of_memory(intake.grown_bytes),
        );
        for value in intake.recorded.into_iter().flatten() {
            report_live(io, value);
        }
        if let Some((player, node, violation)) = intake.invalid {
            self.log_violation(now, player, node, violation);
        }
    }

    pub(super) fn on_check(
        &mut self,
        from: ConnectionId,
        player: PlayerId,
        check: &ValueCheck<'_>,
        io: &mut RoomIo<'_>,
    ) {
        self.push.on_check(from, player, check, io);
    }

    pub(super) fn on_ack(&mut self, id: ConnectionId, ack: Ack, io: &mut RoomIo<'_>) {
        self.push.on_ack(id, ack, io);
    }

    /// Returns the memory of the stored values, by the site that has streamed them.
    pub(super) fn bytes_by_site(&self) -> impl Iterator<Item = (NetworkHash, usize)> {
        self.values.bytes_by_site()
    }

    /// Enters the memory of the values on their way to receivers in the ledger.
    pub(super) fn tally_streams(&self, world: &World, io: &mut RoomIo<'_>) {
        self.push.tally(world, io);
    }

    /// Drops the baselines of a connection that no longer has a player.
    pub(super) fn on_released(&mut self, id: ConnectionId) {
        self.push.remove_link(id);
        self.fanout.on_blocked(id, &[]);
    }

    /// Sets the players whose trackers a connection does not receive.
    pub(super) fn on_blocked(&mut self, id: ConnectionId, players: &[PlayerId]) {
        self.fanout.on_blocked(id, players);
    }

    /// The time of the next [`Self::tick_values`].
    pub(super) fn values_deadline(&self) -> Option<Micros> {
        self.push.deadline()
    }

    /// Schedules the values that have waited for their sender's share, or that a player may lack.
    pub(super) fn tick_values(&mut self, world: &World, views: &Views, io: &mut RoomIo<'_>) {
        self.push.tick(
            Recipients {
                world,
                fanout: &self.fanout,
                views,
                positions: &self.positions,
            },
            io,
        );
    }

    fn add_block(
        &mut self,
        now: Micros,
        player: PlayerId,
        node: NodeId,
        block: &Block<'_>,
        world: &World,
    ) {
        self.writer.add(node, block);
        self.fanout.add(
            now,
            player,
            node,
            &block.kind,
            self.trackers.decoded(),
            world,
        );
    }

    /// Adds the block that was decoded last to the player's history. Returns `false` if that has no
    /// space for the tracker, which nobody may then see, because no report could show it.
    fn record(
        &mut self,
        player: PlayerId,
        block: &Block<'_>,
        world: &World,
        io: &RoomIo<'_>,
    ) -> bool {
        if matches!(block.kind, BlockKind::Input { .. }) && io.config.takes_reports() {
            let poses = Poses::new(player, world, &self.values);
            let frames = self.trackers.decoded();
            return self.history.on_tracker(io.now, block.node, frames, poses)
                || world.game_server() == Some(player);
        }
        true
    }

    pub(super) const fn history(&self) -> &History {
        &self.history
    }

    pub(super) const fn history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    fn relay(
        &mut self,
        player: PlayerId,
        sent_at: Micros,
        datagram: &Bytes,
        world: &World,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) {
        if io.is_recorded_live() {
            // A slice would keep the relay's whole buffer in memory for a slow reader.
            report_live(io, LiveData::Hands(Bytes::copy_from_slice(datagram)));
        }
        let surroundings = Surroundings {
            world,
            views,
            positions: &self.positions,
        };
        let work = self.fanout.relay(
            player,
            sent_at,
            datagram,
            &mut self.writer,
            surroundings,
            io,
        );
        io.gateway
            .ledger()
            .charge_relay(io.now, network_of(world, player), Relay::Trackers, work);
    }

    /// Records the detail at which the players of another server need trackers.
    pub(super) fn on_demand(
        &mut self,
        now: Micros,
        demand: &Demand<'_>,
    ) -> Result<(), DecodeError> {
        self.fanout.on_demand(now, demand)
    }

    /// The time of the next [`Self::tick_trackers`].
    pub(super) fn trackers_deadline(&self) -> Option<Micros> {
        self.fanout.deadline()
    }

    /// Renews the plans and demands that are due.
    pub(super) fn tick_trackers(&mut self, world: &World, views: &Views, io: &mut RoomIo<'_>) {
        self.fanout.tick(
            Surroundings {
                world,
                views,
                positions: &self.positions,
            },
            io,
        );
    }

    /// Lets trackers and values write into the packets that are due, and sends those.
    pub(super) fn send(&mut self, world: &World, views: &Views, io: &mut RoomIo<'_>) {
        let positions = &self.positions;
        self.push.deliver_entered(
            Recipients {
                world,
                fanout: &self.fanout,
                views,
                positions,
            },
            io,
        );
        let mut cursor = 0;
        while let Some((id, has_trackers)) = io.gateway.next_due(io.now, &mut cursor) {
            let trackers_at = has_trackers
                .then(|| self.fanout.write(id, views, io))
                .flatten();
            let values_at = self.push.write(
                id,
                Recipients {
                    world,
                    fanout: &self.fanout,
                    views,
                    positions,
                },
                io,
            );
            io.gateway.send_packets(io.now, id, trackers_at, values_at);
        }
    }

    /// Stores the positions that a player of any server has reported.
    pub(super) fn on_positions(
        &mut self,
        report: &Positions<'_>,
        world: &World,
    ) -> Result<(), DecodeError> {
        self.positions.store(report, world)
    }

    /// Iterates over the last reported global positions, in meters.
    pub(super) fn positions(&self) -> impl ExactSizeIterator<Item = (NodeId, [f32; 3])> {
        self.positions.iter()
    }

    pub(super) fn position(&self, node: NodeId) -> Option<[f32; 3]> {
        self.positions.get(node)
    }

    /// Returns the newest state of a moving body, with its session time.
    pub(super) fn body_state(&self, node: NodeId) -> Option<(Micros, &BodyState)> {
        self.values.body_state(node)
    }

    fn validate(
        &mut self,
        node: NodeId,
        block: &Block<'_>,
        sent_at: Micros,
        io: &RoomIo<'_>,
    ) -> Result<Result<(), InputViolation>, DecodeError> {
        let (now, limits) = (io.now, &io.config.limits.input);
        match &block.kind {
            BlockKind::Input { batch } => {
                let session_time = io.cluster.session_time(now);
                self.trackers.accept(
                    limits,
                    node,
                    InputArrival {
                        now,
                        session_time,
                        sent_at,
                        batch,
                    },
                )
            }
            BlockKind::Aim { aim, .. } => Ok(check_aim(limits, aim)),
            BlockKind::Detail { packed, .. } => check_detail(packed).map(Ok),
        }
    }

    fn reject(&mut self, now: Micros, player: PlayerId, node: NodeId, violation: InputViolation) {
        violation.count(&mut self.rejections);
        self.log_violation(now, player, node, violation);
    }

    fn log_violation(
        &mut self,
        now: Micros,
        player: PlayerId,
        node: NodeId,
        violation: InputViolation,
    ) {
        // Honest samples grow old while a hosting game sleeps.
        if violation != InputViolation::Age && self.log_throttle.check(now, player).is_some() {
            tracing::warn!(
                player = player.0,
                node = node.0,
                "input is not relayed: {violation}"
            );
        }
    }

    /// Drops the live values that a commit has made obsolete.
    pub(super) fn on_commit(
        &mut self,
        entry: &LogEntry,
        effects: &[Effect],
        world: &World,
        io: &mut RoomIo<'_>,
    ) {
        let stamp = entry.hlc.physical();
        let is_final = matches!(entry.change, Change::FinalValues { .. });
        let author = match entry.change {
            Change::Transaction { player, .. } => Some(player),
            _ => None,
        };
        for effect in effects {
            match *effect {
                Effect::Despawned { node } => {
                    self.values.remove_node(node);
                    self.trackers.remove(node);
                    self.positions.remove(node);
                    self.push.remove_node(node);
                    self.fanout.on_despawned(node);
                    io.gateway.forget_node(node);
                }
                Effect::SimulatorChanged { node, to } => {
                    self.fanout.on_handled(io.now, node, to.player)
                }
                Effect::OwnerChanged { node, from, to, .. } => {
                    self.fanout.on_handled(io.now, node, from);
                    self.fanout.on_handled(io.now, node, to);
                    self.trackers.remove(node);
                    self.fanout.remove_node(node);
                    if author != Some(from) {
                        self.drop_sealed(node, world, stamp);
                    }
                }
                Effect::PlayerLeft { player } => self.fanout.remove_player(player),
                Effect::PlayerReturned { player } => {
                    self.fanout.remove_player(player);
                    self.trackers
                        .retain(|node| world.node(node).is_some_and(|node| node.owner() != player));
                }
                Effect::Reshaped { node } => {
                    self.values.remove_node(node);
                    self.push.remove_node(node);
                }
                Effect::PropertySet { node, property } if is_final => {
                    self.values.on_final(node, property, stamp);
                    self.push.supersede(node, property, Micros(u64::MAX));
                }
                Effect::PropertySet { node, property } => {
                    let written = world.node(node).and_then(|node| node.property(property));
                    if written.is_some_and(|written| written.lane().is_live()) {
                        self.values.on_confirmed(node, property, stamp);
                        self.push.supersede(node, property, stamp);
                    }
                }
                _ => {}
            }
        }
    }

    /// Keeps the streamed secrets of a former owner from the next one. They may be newer than the
    /// entry that seals them, because that owner has not given the node away.
    fn drop_sealed(&mut self, node: NodeId, world: &World, stamp: Micros) {
        let properties = world.node(node).map_or(&[][..], Node::properties);
        for (property, index) in properties.iter().zip(0..) {
            if property.lane().is_live() && *property.value() == SEALED {
                self.values.on_final(node, PropertyId(index), stamp);
                self.push
                    .supersede(node, PropertyId(index), Micros(u64::MAX));
            }
        }
    }

    /// Sends the newest values and pose of a node that has entered a view.
    pub(super) fn on_shown(&mut self, id: ConnectionId, node: NodeId) {
        self.push.on_entered(id, node);
        self.fanout.on_shown(id, node);
    }

    /// Drops the values and poses of nodes that are not in the world.
    pub(super) fn retain_existing(&mut self, world: &World) {
        let exists = |node| world.node(node).is_some();
        self.values.retain(exists);
        self.trackers.retain(exists);
        self.positions.retain(exists);
        self.push.retain(exists);
        self.fanout.retain_existing(world);
        self.history.retain_existing(world);
    }

    /// Returns the next values and poses for a join snapshot, at most `bytes_max` bytes.
    pub(super) fn next_for_snapshot(
        &self,
        progress: &mut LiveCatchUp,
        bytes_max: usize,
        applied: LogIndex,
    ) -> Vec<LiveSnapshot> {
        let mut frames = progress.next_frames(0, bytes_max, &self.values, &self.trackers);
        // The views of a server that lags could show what is already hidden.
        if applied < self.required_index {
            frames.clear();
        }
        frames
    }

    /// Returns the latest values of the nodes that a player may stream, split into frames.
    pub(super) fn streamed_by(&self, player: PlayerId, world: &World) -> Vec<LiveSnapshot> {
        final_values::streamed_by(player, world, &self.values)
    }

    /// Returns the values to commit when a player stops sending them, split into log entries.
    /// `last_entry_before` returns the last log entry that was appended before a session time.
    pub(super) fn final_values(
        &self,
        player: PlayerId,
        is_wanted: impl FnMut(&Node) -> bool,
        world: &World,
        last_entry_before: impl Fn(Micros) -> LogIndex,
    ) -> Vec<Vec<FinalValue>> {
        final_values::owned_by(
            player,
            is_wanted,
            world,
            (&self.values, &self.positions),
            last_entry_before,
        )
    }

    pub(super) fn add_peer(&mut self, server: ServerId) {
        self.peer_sync.add_peer(server);
    }

    /// Makes sure that an update is scheduled, because values may change or a server may lack them.
    pub(super) fn wake(&mut self, now: Micros) {
        self.peer_sync.wake(now);
    }

    /// Sets the servers that receive the values, and keeps the progress of those that already do.
    pub(super) fn set_peers(&mut self, servers: &[ServerId]) {
        self.peer_sync.set_peers(servers);
    }

    pub(super) const fn blocks_relayed(&self) -> u64 {
        self.blocks_relayed
    }

    /// Frees the buffers for relayed datagrams.
    pub(super) fn release_buffers(&mut self) {
        self.writer = RelayWriter::default();
        self.push.release_buffers();
        self.fanout = Fanout::default();
    }

    pub(super) fn remove_peer(&mut self, server: ServerId) {
        self.peer_sync.remove_peer(server);
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.peer_sync.deadline()
    }

    /// Sends the other servers the values that have changed, if an update is due.
    pub(super) fn replicate(&mut self, required_index: LogIndex, io: &mut RoomIo<'_>) {
        let has_clients = io.gateway.connections().len() > 0;
        for (server, frame) in
            self.peer_sync
                .poll(io.now, has_clients, &mut self.values, &mut self.trackers)
        {
            io.cluster.replicate_live_values(
                io.now,
                server,
                &LiveSnapshot {
                    required_index,
                    ..frame
                },
            );
        }
    }

    /// Stores values from another server. Their nodes may not be in this server's world yet.
    pub(super) fn store_replicated(
        &mut self,
        snapshot: LiveSnapshot,
        io: &RoomIo<'_>,
    ) -> Result<(), DecodeError> {
        self.required_index = self.required_index.max(snapshot.required_index);
        for entry in snapshot.live {
            if entry.value.encoded_len() <= MAX_LIVE_VALUE_BYTES
                && entry.value.memory_bytes() <= MAX_LIVE_VALUE_MEMORY_BYTES
            {
                self.values.insert_replicated(entry);
            }
        }
        let mut poses = snapshot.poses.iter();
        poses.try_for_each(|pose| {
            self.trackers
                .insert_replicated(&io.config.limits.input, io.now, pose)
        })
    }

    pub(super) fn add_stats(&self, stats: &mut ServerStats) {
        let BlockRejections {
            authority,
            speed,
            angular_speed,
            area,
            age,
            samples,
        } = self.rejections;
        let all = &mut stats.refused;
        all.authority += authority;
        all.speed += speed;
        all.angular_speed += angular_speed;
        all.area += area;
        all.age += age;
        all.samples += samples;
        stats.counters.blocks_refused += authority + speed + angular_speed + area + age + samples;
        stats.counters.blocks_relayed += self.blocks_relayed;
        stats.counters.datagrams_ahead += self.datagrams_ahead;
    }
}

/// The limits for the values of one datagram, and what those values have caused so far.
struct ValueIntake {
    /// Whether the sender is a player of this server.
    is_local: bool,
    /// The latest stamp that such a player may use, in session time.
    latest: Micros,
    /// The site that pays for the memory of the values.
    site: NetworkHash,
    free_bytes: u64,
    grown_bytes: usize,
    is_ahead: bool,
    invalid: Option<(PlayerId, NodeId, InputViolation)>,
    /// `None` unless the room's live data is recorded.
    recorded: Option<Vec<LiveData>>,
}

impl ValueIntake {
    fn new(sender: Option<ConnectionId>, session_time: Micros, io: &mut RoomIo<'_>) -> Self {
        let site = sender.map_or(NetworkHash::UNKNOWN, |id| io.gateway.network(id).site());
        Self {
            is_local: sender.is_some(),
            latest: session_time + io.config.clock_offset_max,
            site,
            free_bytes: io.gateway.ledger().free_memory(Requester::site_of(site)),
            grown_bytes: 0,
            is_ahead: false,
            invalid: None,
            recorded: io.is_recorded_live().then(Vec::new),
        }
    }

    /// Returns the node of a valid value.
    #[inline]
    fn check<'a>(
        &mut self,
        name: ValueName,
        stamp: Micros,
        value: &Value,
        world: &'a World,
        rejections: &mut BlockRejections,
    ) -> Option<&'a Node> {
        let ValueName {
            node,
            property,
            player,
        } = name;
        if self.is_local && stamp > self.latest {
            self.is_ahead = true;
            return None;
        }
        let Some(streamed) = world
            .node(node)
            .filter(|node| world.may_stream_value(player, node, property))
        else {
            rejections.authority += u64::from(self.is_local);
            return None;
        };
        if let Err(violation) = check_value(world, node, property, value) {
            if self.is_local {
                violation.count(rejections);
                self.invalid = Some((player, node, violation));
            }
            return None;
        }
        Some(streamed)
    }

    /// Takes memory for a value, and returns whether the site had enough.
    fn grow(&mut self, bytes: usize) -> bool {
        let fits = (self.grown_bytes + bytes) as u64 <= self.free_bytes;
        self.grown_bytes += usize::from(fits) * bytes;
        fits
    }
}

/// Charges for reading a datagram, also if it turns out to be invalid. Returns `false` if its
/// sender cannot pay.
fn admit_trackers(
    player: PlayerId,
    live: &LiveDatagram<'_>,
    world: &World,
    io: &mut RoomIo<'_>,
) -> bool {
    let network = network_of(world, player);
    if !io.gateway.admit_relay(io.now, network, Relay::Trackers) {
        return false;
    }
    let blocks = live.blocks().map_while(Result::ok);
    let work = blocks
        .map(|block| price::tracker_block(block.raw.len()))
        .sum();
    io.gateway
        .ledger()
        .charge_relay(io.now, network, Relay::Trackers, work);
    true
}

/// Returns a block's node if the player is allowed to track that node.
fn authorized_node(player: PlayerId, block: &Block<'_>, world: &World) -> Option<NodeId> {
    let node = world.node(block.node)?;
    world.may_track(player, node).then_some(block.node)
}

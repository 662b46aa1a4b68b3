//! The live lane: checks the blocks of unreliable datagrams and relays them to the other players.

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PlayerId},
    link::{CloseCode, ConnectionId},
    live::{Block, BlockKind, Datagram, LiveDatagram, MAX_UP_DATAGRAM_BYTES, Pong, encode_pong},
    message::LiveEntry,
    time::Micros,
    value::Value,
};

use crate::{
    config::NETWORK_STREAMS_DATAGRAM_BYTES_MIN,
    connection::ConnectionState,
    input_validation::{InputViolation, check_aim, check_joints},
    network_limits::ShareVerdict,
    rate_limit::RateVerdict,
    server::Server,
    trackers::InputArrival,
};

impl Server {
    pub(crate) fn on_datagram(
        &mut self,
        now: Micros,
        id: ConnectionId,
        bytes: &Bytes,
    ) -> Result<(), CloseCode> {
        let Some(connection) = self.connections.get_mut(&id) else {
            return Ok(());
        };
        self.metrics.counters.datagrams_received += 1;
        self.metrics.counters.datagram_bytes_received += bytes.len() as u64;
        if !connection.limiters.bytes.take(now, bytes.len()) {
            return Err(CloseCode::Flooding);
        }
        let state = connection.state;
        match connection.limiters.datagrams.check(now) {
            RateVerdict::Allowed => {}
            RateVerdict::Flooding => return Err(CloseCode::Flooding),
            RateVerdict::Throttled => {
                self.metrics.counters.datagrams_throttled += 1;
                return Ok(());
            }
        }
        match Datagram::decode(bytes).map_err(|_| CloseCode::Malformed)? {
            Datagram::Ping { sent_at, down_loss } => {
                connection.set_loss_report(now, down_loss);
                self.pong(now, id, sent_at);
            }
            Datagram::Up(live) if bytes.len() <= MAX_UP_DATAGRAM_BYTES => {
                if let ConnectionState::Joined(player) = state {
                    connection.uplink_loss.on_arrival(now, live.sequence);
                    let cost = bytes.len().max(NETWORK_STREAMS_DATAGRAM_BYTES_MIN);
                    match self.streams.take(now, connection.network, cost) {
                        ShareVerdict::Taken => self.on_live(now, id, player, &live)?,
                        ShareVerdict::Exceeded { is_news } => {
                            self.metrics.counters.datagrams_throttled += 1;
                            if is_news {
                                let address = connection.remote.ip();
                                tracing::warn!(player = player.0, %address, "the players of this address stream more than their share: the rest is dropped");
                            }
                        }
                    }
                }
            }
            Datagram::Up(_) | Datagram::Down { .. } | Datagram::Pong(_) => {
                return Err(CloseCode::Malformed);
            }
        }
        Ok(())
    }

    fn pong(&mut self, now: Micros, id: ConnectionId, ping_sent_at: Micros) {
        let Some(connection) = self.connections.get(&id) else {
            return;
        };
        let received_at = self.session_time(now);
        let pong = Pong {
            ping_sent_at,
            received_at,
            sent_at: received_at,
            up_loss: connection.uplink_loss.loss(now),
            peers_loss: self.peers_loss(now, id),
        };
        let bytes = Bytes::copy_from_slice(&encode_pong(&pong));
        self.outbox.datagram(id, bytes);
    }

    fn on_live(
        &mut self,
        now: Micros,
        from: ConnectionId,
        player: PlayerId,
        live: &LiveDatagram<'_>,
    ) -> Result<(), CloseCode> {
        let time = self.session_time(now);
        if live.sent_at.since(time) > self.config.clock_offset_max {
            self.metrics.counters.datagrams_ahead += 1;
            return Ok(());
        }
        self.metrics.propagation.record(time.since(live.sent_at));
        self.collect_blocks(now, player, live)?;
        if let Some(datagram) = self.relay_writer.finish() {
            self.log.relay(now, &datagram);
            self.relay(now, &datagram, Some(from));
        }
        Ok(())
    }

    /// Timestamps the datagram and copies the blocks that may be relayed.
    fn collect_blocks(
        &mut self,
        now: Micros,
        player: PlayerId,
        live: &LiveDatagram<'_>,
    ) -> Result<(), CloseCode> {
        let hlc = self.stamp(now);
        self.relay_writer.begin(player, hlc, live);
        for block in live.blocks() {
            let block = block.map_err(|_| CloseCode::Malformed)?;
            let Some(node) = self.authorized_node(player, &block) else {
                self.metrics.count_rejected_block(None);
                continue;
            };
            let checked = self.check_block(now, live.sent_at, node, &block);
            match checked.map_err(|_| CloseCode::Malformed)? {
                Ok(()) => self.relay_block(node, block),
                Err(violation) => self.reject_block(now, player, node, violation),
            }
        }
        Ok(())
    }

    /// Checks a block's input against [`InputLimits`](crate::InputLimits).
    fn check_block(
        &mut self,
        now: Micros,
        sent_at: Micros,
        node: NodeId,
        block: &Block<'_>,
    ) -> Result<Result<(), InputViolation>, DecodeError> {
        let session_time = self.session_time(now);
        let limits = &self.config.limits.input;
        match &block.kind {
            BlockKind::Input { batch } => {
                let arrival = InputArrival {
                    now,
                    session_time,
                    sent_at,
                    batch,
                };
                self.trackers.accept(limits, node, arrival)
            }
            BlockKind::Aim { aim, .. } => Ok(check_aim(limits, aim)),
            BlockKind::Joints { packed, .. } => check_joints(limits, packed),
            BlockKind::Value {
                value: Value::Body(body),
                ..
            } if !body.is_plausible() => Ok(Err(InputViolation::Speed)),
            BlockKind::Value {
                property, value, ..
            } => {
                let is_valid = self.world.accepts_live(node, *property, value);
                Ok(is_valid.then_some(()).ok_or(InputViolation::Area))
            }
        }
    }

    fn relay_block(&mut self, node: NodeId, block: Block<'_>) {
        self.relay_writer.add(node, &block);
        self.store_live_value(node, block.kind);
        self.metrics.counters.blocks_relayed += 1;
    }

    fn reject_block(
        &mut self,
        now: Micros,
        player: PlayerId,
        node: NodeId,
        violation: InputViolation,
    ) {
        self.metrics.count_rejected_block(Some(violation));
        if self.sessions.may_log(player, now) {
            let (player, node) = (player.0, node.0);
            tracing::warn!(player, node, "input is not relayed: {violation}");
        }
    }

    /// The node that a block belongs to, if the player may send it.
    pub(crate) fn authorized_node(&self, player: PlayerId, block: &Block<'_>) -> Option<NodeId> {
        let only = |ids| self.world.only_node_in(ids);
        let node = self.world.node(block.node.resolve(player, only)?)?;
        let may_stream = match block.kind {
            BlockKind::Input { .. } | BlockKind::Aim { .. } | BlockKind::Joints { .. } => {
                self.world.may_stream(player, node)
            }
            BlockKind::Value { property, .. } => {
                self.world.may_stream_value(player, node, property)
            }
        };
        may_stream.then(|| node.id())
    }

    fn store_live_value(&mut self, node: NodeId, kind: BlockKind<'_>) {
        if let Some(entry) = live_entry(node, kind) {
            self.live_values.insert(entry);
        }
    }

    /// Sends the copied blocks to all players but their sender, at once or with the current batch.
    pub(crate) fn relay(&mut self, now: Micros, datagram: &Bytes, from: Option<ConnectionId>) {
        let at_once = self.relay_batch.is_idle(now);
        for (&id, peer) in &mut self.connections {
            if Some(id) == from || !peer.is_joined() {
                continue;
            }
            match self.relay_writer.filter_for(datagram, &peer.unwanted) {
                Some(wanted) if at_once => self.outbox.datagram(id, wanted),
                Some(wanted) => peer.batched.push(wanted),
                None => {}
            }
        }
        if at_once {
            self.relay_batch.restart(now, self.connections.len());
        } else {
            self.relay_batch.add(datagram.len());
            self.flush_relay_batch(now);
        }
    }

    /// Sends the current batch if it is due, player by player, which keeps each connection in the cache.
    pub(crate) fn flush_relay_batch(&mut self, now: Micros) {
        if self.relay_batch.flush_at().is_none_or(|at| now < at) {
            return;
        }
        for (&id, peer) in &mut self.connections {
            for datagram in peer.batched.drain(..) {
                self.outbox.datagram(id, datagram);
            }
        }
        self.relay_batch.restart(now, self.connections.len());
    }
}

/// The value in a block.
pub(crate) fn live_entry(node: NodeId, kind: BlockKind<'_>) -> Option<LiveEntry> {
    let BlockKind::Value {
        property,
        stamp,
        value,
    } = kind
    else {
        return None;
    };
    Some(LiveEntry {
        node,
        property,
        stamp,
        value,
    })
}

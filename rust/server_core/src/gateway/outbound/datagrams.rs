//! Queues pongs, live data, messages and voice for clients, within their budgets.

use bytes::Bytes;
use synced_protocol::{
    id::NodeId,
    link::ConnectionId,
    live::{Loss, Pong, encode_pong},
    time::Micros,
};

use crate::gateway::{
    Gateway,
    budget::{Budget, DATAGRAM_OVERHEAD_BYTES, LiveClass},
    ledger::price::{self, Audience},
    messages::MessageSender,
    subscriptions::UnsubscribedNodes,
};

/// What has become of a relayed datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relayed {
    Sent,
    /// The client gets none of its nodes.
    Filtered,
    OverBudget,
}

// Output on the live lane.
impl Gateway<'_> {
    /// Answers a ping. `remote_loss` is the highest loss that players of other servers reported.
    pub(crate) fn pong(
        &mut self,
        now: Micros,
        id: ConnectionId,
        ping_sent_at: Micros,
        session_time: Micros,
        remote_loss: Loss,
    ) {
        let Some(client) = self.clients.connections.get(&id) else {
            return;
        };
        let pong = Pong {
            ping_sent_at,
            received_at: session_time,
            sent_at: session_time,
            up_loss: client.loss.uplink(now),
            peers_loss: self.highest_loss(now, Some(id)).max(remote_loss),
        };
        self.port
            .outbox
            .pong(id, Bytes::copy_from_slice(&encode_pong(&pong)));
        self.charge(
            now,
            id,
            price::PACKET + price::scan(self.clients.connections.len()),
        );
    }

    /// Returns the highest downlink loss that a player of this server reported recently.
    pub(crate) fn highest_loss(&self, now: Micros, except: Option<ConnectionId>) -> Loss {
        let others = self
            .clients
            .connections
            .iter()
            .filter(|(id, _)| Some(**id) != except);
        let reports = others.filter_map(|(_, client)| client.recent_loss(now));
        reports.max().unwrap_or(Loss::NONE)
    }

    /// Records that a client's position is no secret until a local time.
    pub(crate) fn on_seen(&mut self, id: ConnectionId, until: Micros) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.on_seen(until);
        }
    }

    /// Relays a datagram with trackers to a joined client, either at once or with the current
    /// batch. `filter` removes the nodes that the client must not get. `is_after_gap` is true if
    /// earlier datagrams of the sender were omitted. Call [`Self::end_relay`] after the last
    /// client.
    pub(crate) fn relay(
        &mut self,
        now: Micros,
        id: ConnectionId,
        is_after_gap: bool,
        audience: &mut Audience,
        filter: impl FnOnce(&UnsubscribedNodes) -> Option<Bytes>,
    ) -> Relayed {
        let Some(client) = self.clients.connections.get_mut(&id) else {
            return Relayed::Filtered;
        };
        let Some(datagram) = filter(&client.unsubscribed) else {
            return Relayed::Filtered;
        };
        let budget = client.budget.with_load_limit(self.port.load_limit());
        if datagram.len() > budget.allowance(now, LiveClass::Trackers) {
            return Relayed::OverBudget;
        }
        if is_after_gap {
            client.loss.on_omission(now);
        }
        audience.copy(1, datagram.len());
        if self.clients.relay_batch.is_idle(now) {
            audience.open_packet(true);
            self.port
                .send_live(now, id, &mut client.budget, LiveClass::Trackers, datagram);
        } else {
            audience.open_packet(client.add_to_batch(datagram));
        }
        Relayed::Sent
    }

    /// Completes the relaying of a datagram of `bytes` bytes.
    pub(crate) fn end_relay(&mut self, now: Micros, bytes: usize) {
        if self.clients.relay_batch.is_idle(now) {
            self.clients
                .relay_batch
                .restart(now, self.clients.connections.len());
        } else {
            self.clients.relay_batch.add(bytes);
            self.flush_relay_batch(now);
        }
    }

    /// Sends the current batch if it is due. Sending client by client keeps each connection in the
    /// processor's cache.
    pub(crate) fn flush_relay_batch(&mut self, now: Micros) {
        if self
            .clients
            .relay_batch
            .flush_at()
            .is_none_or(|at| now < at)
        {
            return;
        }
        for (&id, client) in &mut self.clients.connections {
            client.flush_batch(|budget, datagram| {
                self.port
                    .send_live(now, id, budget, LiveClass::Trackers, datagram);
            });
        }
        self.clients
            .relay_batch
            .restart(now, self.clients.connections.len());
    }

    /// Returns the nodes that a client has unsubscribed from, or `None` unless it has joined.
    pub(crate) fn unsubscribed(&self, id: ConnectionId) -> Option<&UnsubscribedNodes> {
        let client = self.clients.connections.get(&id)?;
        client.state().is_joined().then_some(&client.unsubscribed)
    }

    /// Removes a despawned node from all subscriptions.
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        for client in self.clients.connections.values_mut() {
            client.unsubscribed.remove(node);
        }
    }
}

// Messages and voice.
impl Gateway<'_> {
    /// Sends a joined client a packet from another player, unless that exceeds its budget.
    pub(crate) fn forward(
        &mut self,
        now: Micros,
        id: ConnectionId,
        sender: MessageSender,
        datagram: &Bytes,
        audience: &mut Audience,
    ) {
        audience.consider(1);
        if let Some(client) = self.clients.connections.get_mut(&id)
            && client.state().is_joined()
            && client.message_credit.take(
                now,
                client.budget.rate_for_messages(),
                sender,
                datagram.len(),
            )
        {
            client.budget.charge_message(now, datagram.len());
            audience.copy(1, datagram.len());
            audience.open_packet(true);
            self.port.outbox.datagram(id, datagram.clone());
        }
    }

    /// Returns the bytes per second that a client's link has for voice.
    pub(crate) fn voice_rate(&self, id: ConnectionId) -> f32 {
        let client = self.clients.connections.get(&id);
        client.map_or(0.0, |client| client.budget.rate_for_messages())
    }

    /// Sends a joined client frames of speech, which share a packet. They are charged like
    /// messages, but need no credit: their number is bounded, and no flood may displace them.
    pub(crate) fn send_voice(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frames: impl ExactSizeIterator<Item = Bytes>,
    ) {
        if frames.len() > 0
            && let Some(client) = self.clients.connections.get_mut(&id)
            && client.state().is_joined()
        {
            let mut bytes = 0;
            for frame in frames {
                bytes += frame.len() + DATAGRAM_OVERHEAD_BYTES;
                self.port.outbox.datagram(id, frame);
            }
            client.budget.charge_message(now, bytes);
        }
    }
}

// The budget for live data.
impl Gateway<'_> {
    /// Returns the bytes per second, with all headers, that a class of live data can plan with.
    pub(crate) fn live_rate(&self, now: Micros, id: ConnectionId, class: LiveClass) -> u32 {
        self.budget(id)
            .map_or(0, |budget| budget.live_rate(now, class))
    }

    /// Returns the shortest interval between a player's packets that the server's load allows.
    pub(crate) const fn packet_interval(&self) -> Micros {
        self.port.packet_interval()
    }

    /// Returns the bytes of datagrams that a class may send now. Headers are already deducted.
    pub(crate) fn live_allowance(&self, now: Micros, id: ConnectionId, class: LiveClass) -> usize {
        self.budget(id)
            .map_or(0, |budget| budget.allowance(now, class))
    }

    /// Sends a datagram and charges it. What exceeds the allowance is deducted from later ones.
    pub(crate) fn send_live(
        &mut self,
        now: Micros,
        id: ConnectionId,
        class: LiveClass,
        bytes: Bytes,
    ) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            self.port
                .send_live(now, id, &mut client.budget, class, bytes);
        }
    }

    /// Applies the limit of congestion control, in bytes per second.
    pub(crate) fn on_bandwidth(&mut self, now: Micros, id: ConnectionId, limit: Option<u32>) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.budget.set_link_limit(now, limit);
        }
    }

    fn budget(&self, id: ConnectionId) -> Option<Budget> {
        let client = self.clients.connections.get(&id)?;
        Some(client.budget.with_load_limit(self.port.load_limit()))
    }
}

//! Queues pongs, live data, messages and voice for clients, within their budgets.

use bytes::Bytes;
use synced_protocol::{
    id::NodeId,
    link::ConnectionId,
    live::{Loss, Pong, encode_pong},
    time::Micros,
};

use super::{
    budget::{Budget, LiveClass},
    messages::MessageSender,
    sender::{Sender, Source},
};
use crate::{
    config::{PACKET_INTERVAL_PER_PLAYER, ROOM_PACKET_INTERVAL_MAX, UNPACED_PLAYERS_MAX},
    gateway::{
        Gateway,
        ledger::price::{self, Audience},
        subscriptions::UnsubscribedNodes,
    },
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
            .filter(|(id, _)| Some(*id) != except);
        let reports = others.filter_map(|(_, client)| client.recent_loss(now));
        reports.max().unwrap_or(Loss::NONE)
    }

    /// Records that a client's position is no secret until a local time.
    pub(crate) fn on_seen(&mut self, id: ConnectionId, until: Micros) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.on_seen(until);
        }
    }

    /// Relays a datagram with trackers to a joined client. `filter` removes the nodes that the
    /// client must not get. `is_after_gap` is true if earlier datagrams of the sender were omitted.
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
        let budget = client.sender.budget_mut();
        budget.set_load_limit(self.port.load_limit());
        if datagram.len() > budget.allowance(now, LiveClass::Trackers) {
            return Relayed::OverBudget;
        }
        if is_after_gap {
            client.loss.on_omission(now);
        }
        audience.copy(1, datagram.len());
        audience.open_packet(self.queue_datagram(now, now, id, Source::Trackers, datagram));
        Relayed::Sent
    }

    /// Returns the nodes that a client has unsubscribed from, or `None` unless it has joined.
    pub(crate) fn unsubscribed(&self, id: ConnectionId) -> Option<&UnsubscribedNodes> {
        let client = self.clients.connections.get(&id)?;
        client.state().is_joined().then_some(&client.unsubscribed)
    }

    /// Removes a despawned node from all subscriptions.
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        for (_, client) in self.clients.connections.iter_mut() {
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
            && client.sender.admits_message(now, sender, datagram.len())
        {
            audience.copy(1, datagram.len());
            audience.open_packet(self.queue_datagram(
                now,
                now,
                id,
                Source::Messages,
                datagram.clone(),
            ));
        }
    }

    /// Returns the bytes per second that a client's link has for voice.
    pub(crate) fn voice_rate(&self, id: ConnectionId) -> f32 {
        let client = self.clients.connections.get(&id);
        client.map_or(0.0, |client| client.sender.budget().rate_for_messages())
    }
}

// The senders.
impl Gateway<'_> {
    /// Charges a datagram, which leaves with a joined client's next packet or at `due_at`. What
    /// exceeds an allowance is deducted from later ones. Returns whether it causes a packet.
    pub(crate) fn queue_datagram(
        &mut self,
        now: Micros,
        due_at: Micros,
        id: ConnectionId,
        source: Source,
        datagram: Bytes,
    ) -> bool {
        let bytes = datagram.len();
        let queue = |sender: &mut Sender| {
            sender.budget_mut().set_load_limit(self.port.load_limit());
            let is_first = sender.push(now, due_at, source, datagram);
            if matches!(source, Source::Trackers | Source::Values) {
                self.port
                    .on_live_sent(bytes, sender.budget_mut().live_usage());
            }
            is_first
        };
        self.clients
            .connections
            .with_sender(id, queue)
            .unwrap_or(false)
    }

    /// Sets when a class of live data wants to write into a client's packets.
    pub(crate) fn set_due(&mut self, id: ConnectionId, class: LiveClass, at: Option<Micros>) {
        self.clients
            .connections
            .with_sender(id, |sender| sender.set_due(class, at));
    }

    /// Returns the next client whose packets are due, and whether reduced trackers wait for it. A
    /// pass begins with a `cursor` of 0. Let the sources write, and then call
    /// [`Self::send_packets`].
    pub(crate) fn next_due(
        &mut self,
        now: Micros,
        cursor: &mut usize,
    ) -> Option<(ConnectionId, bool)> {
        let (id, sender) = self.clients.connections.next_due(now, cursor)?;
        Some((id, sender.has_due(LiveClass::Trackers)))
    }

    /// Sends a client's datagrams. The other arguments say when their sources are due again.
    pub(crate) fn send_packets(
        &mut self,
        now: Micros,
        id: ConnectionId,
        trackers_at: Option<Micros>,
        values_at: Option<Micros>,
    ) {
        let interval = self.packet_interval();
        self.clients.connections.with_sender(id, |sender| {
            for datagram in sender.send(now, id, interval) {
                self.port.outbox.datagram(id, datagram);
            }
            sender.set_due(LiveClass::Trackers, trackers_at);
            sender.set_due(LiveClass::Values, values_at);
        });
    }

    /// Returns the mean time between a player's packets that the room's size and the server's load
    /// allow. The processor time of a packet hardly depends on its size.
    pub(crate) fn packet_interval(&self) -> Micros {
        let players = self.clients.players.saturating_sub(UNPACED_PLAYERS_MAX);
        Micros(PACKET_INTERVAL_PER_PLAYER.0 * players as u64)
            .min(ROOM_PACKET_INTERVAL_MAX)
            .max(self.port.packet_interval())
    }
}

// The budget for live data.
impl Gateway<'_> {
    /// Returns the bytes per second, with all headers, that a class of live data can plan with.
    pub(crate) fn live_rate(&self, now: Micros, id: ConnectionId, class: LiveClass) -> u32 {
        self.budget(id)
            .map_or(0, |budget| budget.live_rate(now, class))
    }

    /// Returns the bytes of datagrams that a class may send now. Headers are already deducted.
    pub(crate) fn live_allowance(&self, now: Micros, id: ConnectionId, class: LiveClass) -> usize {
        self.budget(id)
            .map_or(0, |mut budget| budget.allowance(now, class))
    }

    /// Applies the limit of congestion control, in bytes per second.
    pub(crate) fn on_bandwidth(&mut self, now: Micros, id: ConnectionId, limit: Option<u32>) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.sender.budget_mut().set_link_limit(now, limit);
        }
    }

    fn budget(&self, id: ConnectionId) -> Option<Budget> {
        let client = self.clients.connections.get(&id)?;
        Some(
            client
                .sender
                .budget()
                .with_load_limit(self.port.load_limit()),
        )
    }
}

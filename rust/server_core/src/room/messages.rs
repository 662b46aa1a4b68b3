//! Forwards the packets of messages between the players of a room.
//!
//! Nothing is kept: the clients repeat what is lost, also in a failover.

use bytes::BytesMut;
use synced_protocol::{
    bytes_io::reserve_shared,
    limits::MAX_DATAGRAM_BYTES,
    link::ConnectionId,
    messaging::{Packets, forwarded_header},
};
use synced_world::World;

use super::{
    io::{RoomIo, network_of},
    players::Players,
};
use crate::gateway::{
    ledger::{Relay, price::Audience},
    outbound::messages::MessageSender,
};

#[derive(Debug, Default)]
pub(super) struct MessageRelay {
    buffer: BytesMut,
}

impl MessageRelay {
    /// Forwards packets to their receivers on this server. `from` is their connection, or `None` if
    /// another server has charged and relayed them.
    pub(super) fn forward(
        &mut self,
        from: Option<ConnectionId>,
        packets: &Packets<'_>,
        world: &World,
        players: &Players,
        io: &mut RoomIo<'_>,
    ) {
        let (sender, is_host) = (packets.sender, packets.sender == world.host());
        let source = MessageSender {
            player: sender,
            is_host,
        };
        let (count, network) = (world.players().len(), network_of(world, sender));
        let mut has_remote_receiver = false;
        for packet in packets.iter() {
            if from.is_some_and(|id| !io.gateway.admit_packet(io.now, id, &packet, count, is_host))
                || !io.gateway.admit_relay(io.now, network, Relay::Messages)
            {
                return;
            }
            reserve_shared(&mut self.buffer, MAX_DATAGRAM_BYTES);
            forwarded_header(&mut self.buffer, sender);
            self.buffer.extend_from_slice(packet.chunks);
            let datagram = self.buffer.split().freeze();
            let mut audience = Audience::default();
            let send = |receiver| match players.connection_of(receiver) {
                _ if receiver == sender => {}
                Some(id) => io
                    .gateway
                    .forward(io.now, id, source, &datagram, &mut audience),
                None => has_remote_receiver |= world.player(receiver).is_some(),
            };
            match packet.to.listed() {
                Some(listed) => listed.iter().copied().for_each(send),
                None => world.players().map(|(id, _)| id).for_each(send),
            }
            io.gateway
                .ledger()
                .charge_relay(io.now, network, Relay::Messages, audience.price());
        }
        if from.is_some() && has_remote_receiver {
            io.cluster.relay_copy(packets.raw);
        }
    }
}

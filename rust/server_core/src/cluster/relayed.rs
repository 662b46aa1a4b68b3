//! Datagrams of players who are connected to other servers.

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    live::{Datagram, LiveDatagram},
    time::Micros,
};

use crate::{live::live_entry, server::Server};

impl Server {
    /// Relays a datagram that another server has checked. Blocks of nodes that this server does not know yet, or knows as another
    /// player's, are dropped.
    pub(super) fn on_relayed(&mut self, now: Micros, bytes: &Bytes) -> Result<(), DecodeError> {
        let Datagram::Down { player, hlc, live } = Datagram::decode(bytes)? else {
            return Err(DecodeError::BadMessage);
        };
        let wall = self.session_time(now) + self.log.clock.uncertainty();
        if self.clock.observe(hlc, wall).is_err() {
            self.log.peers.counters.stamps_refused += 1;
            return Ok(());
        }
        self.relay_writer.begin(player, hlc, &live);
        self.copy_blocks(player, &live)?;
        if let Some(datagram) = self.relay_writer.finish() {
            self.relay(now, &datagram, None);
        }
        Ok(())
    }

    fn copy_blocks(
        &mut self,
        player: synced_protocol::id::PlayerId,
        live: &LiveDatagram<'_>,
    ) -> Result<(), DecodeError> {
        for block in live.blocks() {
            let block = block?;
            if let Some(node) = self.authorized_node(player, &block) {
                self.relay_writer.add(node, &block);
                if let Some(entry) = live_entry(node, block.kind) {
                    self.live_values.insert_replicated(entry);
                }
            }
        }
        Ok(())
    }
}

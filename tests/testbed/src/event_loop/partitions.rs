//! Faults that break connections at a known time.

use synced_protocol::{id::ServerId, link::Logic, peer::PeerLogic, time::Micros};

use super::{EventLoop, hosts::client_host};
use crate::host::{HostId, Path};

impl<S: PeerLogic, C: Logic> EventLoop<S, C> {
    /// Breaks all connections of a client. Both ends notice after `timeout`.
    pub fn break_connections_after(&mut self, client: usize, timeout: Micros) {
        let network = self.transport.network_mut();
        for server in HostId::servers() {
            network.sever(&mut self.scheduler, (client_host(client), server), timeout);
        }
    }

    /// Cuts a client off from these servers until [`Self::end_partitions`]. Both sides notice after
    /// the idle timeout.
    pub fn separate_client(&mut self, client: usize, servers: &[ServerId]) {
        let timeout = self.transport.network().config().players.idle_timeout;
        for server in servers {
            self.separate((client_host(client), (*server).into()), timeout);
        }
    }

    /// Cuts these servers off from the other servers until [`Self::end_partitions`]. Both sides
    /// notice after `timeout`.
    pub fn separate_servers(&mut self, servers: &[ServerId], timeout: Micros) {
        let mut others = self.server_ids();
        others.retain(|id| !servers.contains(id));
        for server in servers {
            for other in &others {
                self.separate(((*server).into(), (*other).into()), timeout);
            }
        }
    }

    /// Unblocks all paths of clients and servers. Servers reconnect at their next attempt.
    pub fn end_partitions(&mut self) {
        self.network().heal();
        let network = self.transport.network_mut();
        for client in (0..self.clients.len()).map(client_host) {
            for server in HostId::servers() {
                network.heal(&mut self.scheduler, (client, server));
                network.heal(&mut self.scheduler, (server, client));
            }
        }
    }

    fn separate(&mut self, (from, to): Path, timeout: Micros) {
        let network = self.transport.network_mut();
        network.sever(&mut self.scheduler, (from, to), timeout);
        network.block(&mut self.scheduler, (from, to));
        network.block(&mut self.scheduler, (to, from));
    }
}

//! Faults of the links between the servers of an event loop.

use synced_protocol::{id::ServerId, time::Micros};

use super::hosts::LoopEvent;
use crate::{
    host::HostId,
    path::{NetworkConditions, Retransmission},
    scheduler::Scheduler,
    transport::Network,
};

/// The links between servers, for one change.
pub struct PeerLinks<'a> {
    network: &'a mut Network,
    scheduler: &'a mut Scheduler<LoopEvent>,
}

impl<'a> PeerLinks<'a> {
    pub(super) const fn new(
        network: &'a mut Network,
        scheduler: &'a mut Scheduler<LoopEvent>,
    ) -> Self {
        Self { network, scheduler }
    }

    /// Returns the conditions of all links. By default, packet loss does not affect frames.
    #[must_use]
    pub const fn conditions_mut(self) -> &'a mut NetworkConditions {
        &mut self.network.config_mut().peers.conditions
    }

    /// Makes each loss of a packet delay a frame, and those behind it, by `timeout`.
    pub const fn set_retransmission(self, timeout: Micros) {
        self.network.config_mut().peers.retransmission = Retransmission::after(timeout);
    }

    /// Blocks the direction from one server to another. Datagrams are lost, and frames wait until
    /// the link heals or the connection times out.
    pub fn block(self, (from, to): (ServerId, ServerId)) {
        self.network.block(self.scheduler, (from.into(), to.into()));
    }

    /// Blocks both directions between a server and others.
    pub fn isolate(self, server: ServerId, others: impl IntoIterator<Item = ServerId>) {
        let host = HostId::from(server);
        for other in others.into_iter().map(HostId::from) {
            self.network.block(self.scheduler, (host, other));
            self.network.block(self.scheduler, (other, host));
        }
    }

    /// Unblocks all links.
    pub fn heal(self) {
        for from in HostId::servers() {
            for to in HostId::servers() {
                self.network.heal(self.scheduler, (from, to));
            }
        }
    }
}

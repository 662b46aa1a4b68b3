//! The operator: requests membership changes until the members are those that the plan wants.

use synced_protocol::{
    id::ServerId,
    peer::{PeerEvent, RequestId},
    time::Micros,
};

use super::Simulation;
use crate::{
    checker::Violation,
    event::{HostId, SimulatorEvent},
    server::{Incoming, address},
    system::{AddedServer, AdminRequest, SystemUnderTest},
};

/// Time between two checks of the members.
const CHECK_INTERVAL: Micros = Micros::from_millis(100);

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn check_members(&mut self) -> Result<(), Violation> {
        self.scheduler
            .schedule(self.now + CHECK_INTERVAL, SimulatorEvent::CheckMembers);
        if let Some((leader, request)) = self.next_request() {
            self.send_request(leader, &request)?;
        }
        self.stop_removed_servers()
    }

    /// Sends a request to a server.
    pub(super) fn send_request(
        &mut self,
        host: HostId,
        request: &AdminRequest,
    ) -> Result<(), Violation> {
        self.last_request += 1;
        let request = PeerEvent::Request {
            request: RequestId(self.last_request),
            bytes: request.encode(),
        };
        self.deliver(host, Incoming::Peer(request))
    }

    /// Whether the voters are the current replicas of the wanted servers.
    pub(super) fn has_wanted_members(&mut self) -> bool {
        let Some(status) = self.leader().and_then(|leader| self.status(leader)) else {
            return false;
        };
        let members = status.members;
        let mut voters = members.voters;
        voters.sort_unstable();
        let wanted = self.wanted.iter();
        let wanted = wanted.map(|id| self.servers[usize::from(*id) - 1].replica);
        members.outgoing.is_empty() && voters == wanted.collect::<Vec<_>>()
    }

    fn next_request(&mut self) -> Option<(HostId, AdminRequest)> {
        let leader = self.leader()?;
        let members = self.status(leader)?.members;
        if !members.outgoing.is_empty() {
            return None;
        }
        let has = |server: ServerId| {
            let addresses = &members.addresses;
            addresses
                .iter()
                .any(|address| address.peer.server == server)
        };
        let wanted = self.wanted.iter().map(|id| ServerId(*id));
        let missing = wanted.filter(|id| !has(*id)).map(|server| {
            let address = address(server);
            AddedServer {
                server,
                peer: address.peer.address,
                players: address.players,
            }
        });
        let servers: Vec<_> = missing.collect();
        if !servers.is_empty() {
            return Some((leader, AdminRequest::Add { servers }));
        }
        let addresses = members.addresses.iter().map(|address| address.peer.server);
        let extra = addresses.filter(|server| !self.wanted.contains(&server.0));
        let servers: Vec<_> = extra.collect();
        (!servers.is_empty()).then_some((leader, AdminRequest::Remove { servers }))
    }

    /// Stops servers that have been removed from the members, once the leader says that this is complete.
    fn stop_removed_servers(&mut self) -> Result<(), Violation> {
        let members = self.committed_log.members().clone();
        let is_complete = self.leader().is_some_and(|leader| {
            self.status(leader).is_some_and(|it| it.members == members)
                && !self.servers[leader.index() - 1]
                    .logic
                    .as_ref()
                    .is_some_and(S::is_changing_members)
        });
        if !is_complete {
            return Ok(());
        }
        for host in self.hosts() {
            let is_wanted = self.wanted.contains(&host.0);
            let is_member = members
                .addresses
                .iter()
                .any(|address| address.peer.server.0 == host.0);
            if !is_wanted && !is_member && self.server(host).is_some_and(|s| s.logic.is_some()) {
                self.kill(host);
                self.servers[host.index() - 1].is_wanted = false;
            }
        }
        Ok(())
    }
}

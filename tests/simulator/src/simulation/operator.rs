//! The operator: changes the members, manages rooms, transfers the leadership and performs rolling
//! restarts.

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    peer::{PeerEvent, RequestId},
    store::Members,
    time::Micros,
};
use synced_server_core::requests::{AddServers, NewServers, RemoveServers, Request, ServerIds};
use synced_testbed::{HostId, Input, address};

use super::{
    cluster::Cluster,
    environment::Environment,
    event::{Recovery, SimulatorEvent},
    server::SimulatedServer,
};
use crate::checker::Violation;

const CHECK_INTERVAL: Micros = Micros::from_millis(100);
/// The time that a server gets for a graceful stop.
const STOP_TIMEOUT: Micros = Micros::from_millis(50);
/// The downtime of each server in a rolling restart.
const DOWNTIME: Micros = Micros::from_millis(100);
/// The time from stopping one server to stopping the next.
const NEXT_RESTART: Micros = Micros::from_millis(400);

#[derive(Debug)]
pub(super) struct Operator {
    /// The servers from 1 to this number should be the voters.
    size: u16,
    last_request: u64,
}

fn is_member(members: &Members, server: u16) -> bool {
    members
        .addresses
        .iter()
        .any(|address| address.peer.server.0 == server)
}

impl Operator {
    pub(super) const fn new(size: u16) -> Self {
        Self {
            size,
            last_request: 0,
        }
    }

    /// Sets the desired number of voters, and starts the servers that are added.
    pub(super) fn resize(
        &mut self,
        env: &mut Environment,
        cluster: &mut Cluster,
        size: u16,
    ) -> Result<(), Violation> {
        self.size = size;
        for host in (env.config.plan.cluster.servers + 1..=size).map(HostId) {
            if !cluster.server(host).is_enabled() {
                cluster.recreate(env, host);
                cluster.restart(env, host)?;
            }
        }
        Ok(())
    }

    /// Requests the next membership change, and stops servers whose removal is complete.
    pub(super) fn check_members(
        &mut self,
        env: &mut Environment,
        cluster: &mut Cluster,
    ) -> Result<(), Violation> {
        env.scheduler
            .after(CHECK_INTERVAL, SimulatorEvent::CheckMembers);
        self.repeat_room_requests(env, cluster)?;
        if let Some(request) = cluster
            .leader()
            .and_then(|(leader, _)| self.next_change(cluster.server(leader).cluster_members()?))
        {
            self.ask_leader(env, cluster, &request)?;
        }
        let Some((leader, status)) = cluster.leader() else {
            return Ok(());
        };
        if status.members == *env.log.members() && !cluster.server(leader).is_changing_members() {
            let servers = cluster
                .server(leader)
                .cluster_members()
                .cloned()
                .unwrap_or_default();
            for host in cluster.hosts(SimulatedServer::is_running) {
                if host.0 > self.size
                    && !is_member(&status.members, host.0)
                    && !is_member(&servers, host.0)
                {
                    cluster.kill(env, host);
                    cluster.server_mut(host).set_enabled(false);
                }
            }
        }
        Ok(())
    }

    pub(super) fn ask_leader(
        &mut self,
        env: &mut Environment,
        cluster: &mut Cluster,
        request: &Request,
    ) -> Result<(), Violation> {
        let Some((leader, _)) = cluster.leader() else {
            return Ok(());
        };
        self.ask(env, cluster, leader, request).map(drop)
    }

    /// Sends a request to a server, and returns the response if it comes at once.
    pub(super) fn ask(
        &mut self,
        env: &mut Environment,
        cluster: &mut Cluster,
        host: HostId,
        request: &Request,
    ) -> Result<Bytes, Violation> {
        self.last_request += 1;
        let (request, bytes) = (RequestId(self.last_request), request.encode());
        cluster.server_mut(host).take_response();
        cluster.deliver(
            env,
            host,
            Input::Peer(PeerEvent::Request { request, bytes }),
        )?;
        Ok(cluster.server_mut(host).take_response())
    }

    /// Sends each outstanding request for a room of the bank to a random server.
    fn repeat_room_requests(
        &mut self,
        env: &mut Environment,
        cluster: &mut Cluster,
    ) -> Result<(), Violation> {
        // Rooms that are created before all servers are connected would crowd on a few.
        if env.now() < CHECK_INTERVAL {
            return Ok(());
        }
        let awake = cluster.hosts(SimulatedServer::is_awake);
        for (room, request) in env.rooms.requests() {
            if let Some(host) = env.random.faults.choose(&awake)
                && self
                    .ask(env, cluster, *host, &request)?
                    .starts_with(b"{\"ok\"")
            {
                env.rooms.finish_request(env.scheduler.now(), room);
            }
        }
        Ok(())
    }

    fn next_change(&self, members: &Members) -> Option<Request> {
        if !members.outgoing.is_empty() {
            return None;
        }
        let missing = (1..=self.size).filter(|id| !is_member(members, *id));
        let servers: Vec<_> = missing.map(|id| address(ServerId(id)).into()).collect();
        if !servers.is_empty() {
            return Some(AddServers(NewServers { servers }).into());
        }
        let ids = members.addresses.iter().map(|member| member.peer.server.0);
        let servers: Vec<_> = ids.filter(|id| *id > self.size).collect();
        (!servers.is_empty()).then(|| RemoveServers(ServerIds { servers }).into())
    }
}

/// Performs one step of a rolling restart: requests a graceful stop, or restarts the server with
/// another version of the peer protocol.
pub(super) fn rolling_restart(
    env: &mut Environment,
    cluster: &mut Cluster,
    step: u16,
) -> Result<(), Violation> {
    let (host, next) = (HostId(step.div_ceil(2)), Recovery::RollingRestart(step + 1));
    if host.0 > env.config.plan.cluster.servers {
        return Ok(());
    }
    let server = cluster.server_mut(host);
    if step % 2 == 1 {
        if server.is_awake() {
            server.begin_stop(env.now());
            cluster.drain(env, host)?;
        }
        env.scheduler.after(STOP_TIMEOUT, next);
        return Ok(());
    }
    if server.is_running() || server.is_stopping() {
        server.toggle_upgrade();
        cluster.kill(env, host);
        cluster.server_mut(host).disk_mut().sync_all();
        env.scheduler.after(DOWNTIME, Recovery::Restart(host));
    }
    if env.now() <= env.config.time {
        env.scheduler.after(NEXT_RESTART, next);
    }
    Ok(())
}

//! Adds servers to the cluster and removes them. The directory's leader then moves the rooms.

use std::collections::BTreeSet;

use synced_protocol::{id::ServerId, limits::MAX_SERVERS, peer::PeerAddress, store::MemberAddress};

use crate::{
    directory::{self, change::DirectoryChange, record::ServerRecord},
    requests::{Member, NewServer, RequestError, ServerIds},
    room_table::io::ServerIo,
};

pub(super) fn list(io: &ServerIo<'_>) -> Vec<Member> {
    let peers = io.cluster.stats().into_iter().flat_map(|stats| stats.peers);
    let mut ids: BTreeSet<_> = peers.map(|peer| ServerId(peer.server)).collect();
    ids.insert(io.cluster.replica().server());
    let entries = ids.into_iter().map(|server| {
        let address = io
            .cluster
            .address_of(server)
            .filter(|_| io.cluster.is_clustered());
        Member {
            server: server.0,
            peer_address: address.map(|address| address.peer.address.clone()),
            players_address: address.map(|address| address.players.clone()),
            up: io.cluster.is_up(server),
        }
    });
    entries.collect()
}

pub(super) fn add(
    servers: Vec<NewServer>,
    io: &mut ServerIo<'_>,
) -> Result<ServerIds, RequestError> {
    let ids: BTreeSet<_> = servers.iter().map(|new| new.server).collect();
    if ids.len() != servers.len() {
        return Err("a server is listed twice: remove the duplicate".into());
    }
    if ids.contains(&0) {
        return Err("server ids must be at least 1".into());
    }
    let records = servers.into_iter().map(|new| {
        let server = ServerId(new.server);
        let address = MemberAddress {
            peer: PeerAddress {
                server,
                address: new.peer_address,
            },
            players: new.players_address,
        };
        let region = io
            .directory
            .state()
            .server(server)
            .map(|known| known.region.clone());
        ServerRecord {
            address,
            region: region.unwrap_or_default(),
            is_leaving: false,
        }
    });
    set_servers(records.collect(), io)
}

pub(super) fn remove(servers: &[u16], io: &mut ServerIo<'_>) -> Result<ServerIds, RequestError> {
    let known = servers
        .iter()
        .filter_map(|server| io.directory.state().server(ServerId(*server)));
    set_servers(
        known
            .map(|known| ServerRecord {
                is_leaving: true,
                ..known.clone()
            })
            .collect(),
        io,
    )
}

fn set_servers(
    records: Vec<ServerRecord>,
    io: &mut ServerIo<'_>,
) -> Result<ServerIds, RequestError> {
    if !io.cluster.is_clustered() {
        return Err(
            "a standalone server has no peers: create a cluster with `synced cluster init`".into(),
        );
    }
    let state = io.directory.state();
    if io.cluster.directory().leader().is_none() || state.servers().next().is_none() {
        return Err(RequestError::temporary("no leader is available: try again"));
    }
    let is_replaced = |id| {
        records
            .iter()
            .any(|record| record.address.peer.server == id)
    };
    let all = state
        .servers()
        .filter(|(id, _)| !is_replaced(*id))
        .map(|(_, record)| record)
        .chain(&records)
        .collect::<Vec<_>>();
    let staying: BTreeSet<_> = all
        .iter()
        .filter(|record| !record.is_leaving)
        .map(|record| record.address.peer.server.0)
        .collect();
    if all.len() > MAX_SERVERS {
        return Err(format!("a cluster has at most {MAX_SERVERS} servers").into());
    }
    if let count @ (0 | 2 | 4) = staying.len() {
        return Err(format!(
            "cannot use {count} servers: choose an odd number or more than five, because an even \
             number adds no fault tolerance"
        )
        .into());
    }
    directory::submit(io.now, DirectoryChange::SetServers(records), io.cluster);
    let servers = staying.into_iter().collect();
    Ok(ServerIds { servers })
}

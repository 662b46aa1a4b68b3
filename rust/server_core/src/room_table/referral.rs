//! Sends a client to the servers that hold its room.

use synced_protocol::{id::ServerId, message::Leader};

use crate::{cluster::Cluster, directory::record::RoomRecord};

/// Returns the leader update with which a server that cannot serve a room answers its clients.
pub(crate) fn referral(room: &RoomRecord, cluster: &Cluster) -> Leader {
    let own_id = cluster.directory().own_id();
    let mut servers: Vec<_> = room
        .members()
        .filter(|server| !room.damaged.contains(server))
        .collect();
    let rank = |server: &ServerId| {
        room.target
            .iter()
            .position(|target| target == server)
            .unwrap_or(usize::MAX)
    };
    servers.sort_by_key(|server| {
        (
            !cluster.is_up(*server),
            cluster.is_drained(*server),
            rank(server),
        )
    });
    Leader {
        from: own_id,
        term: room.status.term,
        leader: None,
        serves: false,
        go_to: servers
            .iter()
            .copied()
            .find(|server| *server != own_id && cluster.is_up(*server)),
        servers: servers
            .into_iter()
            .filter_map(|server| cluster.entry(server))
            .collect(),
        room: room.settings.as_ref().map(|settings| settings.info.code),
    }
}

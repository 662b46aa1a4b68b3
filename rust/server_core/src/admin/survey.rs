//! Examines all rooms at one instant, for a status. The patrol's findings are too old to decide
//! whether a server can stop.

use std::{collections::BTreeMap, mem};

use synced_protocol::id::{GroupId, ReplicaId, ServerId};

use crate::{
    cluster::Cluster,
    directory::{
        copies::{self, Copies},
        record::RoomRecord,
    },
    health::{AffectedRooms, CopySurvey, DIRECTORY_NAME, HealthSummary},
    room_table::{io::ServerIo, patrol::directory_health},
};

pub(super) fn survey(io: &ServerIo<'_>) -> (HealthSummary, CopySurvey) {
    let (state, cluster) = (io.directory.state(), &*io.cluster);
    let listed = cluster.directory().latest_replicas().into_iter();
    let servers: Vec<_> = listed.map(ReplicaId::server).collect();
    let mut needed = BTreeMap::<ServerId, AffectedRooms>::new();
    let mut add = |server, name: &dyn Fn() -> String| {
        let rooms = needed.entry(server).or_default();
        *rooms = mem::take(rooms).with(name);
    };
    for &server in servers
        .iter()
        .filter(|server| directory_needs(**server, cluster))
    {
        add(server, &|| DIRECTORY_NAME.to_owned());
    }
    let (mut health, mut unreported) = (directory_health(cluster), 0);
    for room in state.rooms_from(GroupId::DEFAULT_ROOM) {
        let copies = Copies::of(room, cluster);
        let wanted = copies::wanted(room, state, &io.config.rooms);
        health = health.with(copies.health(wanted), || room.label());
        let listed = room.copy_state(cluster.replica());
        unreported += usize::from(copies::own_state(room, cluster) > Some(listed));
        // The default room may be on any server until its first report.
        let unknown = servers.iter().take_while(|_| room.target.is_empty());
        for server in room.servers().chain(unknown.copied()) {
            if !copies.can_spare(server, &room.target)
                && (copies.has_majority() || may_hold(server, room, cluster))
            {
                add(server, &|| room.label());
            }
        }
    }
    let position = cluster.consensus().position(GroupId::DIRECTORY);
    let live = servers
        .iter()
        .filter_map(|server| cluster.live_replica(*server));
    let needed = needed.into_iter();
    let survey = CopySurvey {
        replica: cluster.replica(),
        live: live.collect(),
        leads_directory: cluster.directory().is_leader(),
        directory_index: position.map_or(0, |position| position.applied.0),
        unreported,
        needed: needed
            .map(|(id, rooms)| (id.0.to_string(), rooms))
            .collect(),
    };
    (health, survey)
}

/// While the voters change, both the old and the new ones must keep their majority.
fn directory_needs(server: ServerId, cluster: &Cluster) -> bool {
    let members = cluster.directory().members();
    [&members.voters, &members.outgoing].iter().any(|voters| {
        !voters.is_empty() && !Copies::of_directory(voters, cluster).can_spare(server, &[])
    })
}

/// Whether a server may have data from which a room without a majority can be recovered. Another
/// server that is running answers that in its own survey.
fn may_hold(server: ServerId, room: &RoomRecord, cluster: &Cluster) -> bool {
    match cluster.live_replica(server) {
        Some(live) if live == cluster.replica() => {
            cluster.consensus().intact_until(room.id).is_some() || room.damaged.contains(&server)
        }
        Some(_) => false,
        None => true,
    }
}

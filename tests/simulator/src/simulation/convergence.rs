//! Checks that all servers and players reach the same state after the faults have ended.

use std::collections::BTreeSet;

use synced_protocol::link::Logic;

use super::{
    cluster::Cluster, environment::Environment, players::Players, server::SimulatedServer,
};
use crate::{
    bank::wallet::shared_digest,
    checker::{Invariant, Violation, unfinished_view},
    report::{MISMATCHES, ROOM_LEADERS},
    system::GROUP,
    trace::{replica_name, replica_names},
};

/// Checks that only servers with a full disk have failed.
pub(super) fn check_failures(cluster: &Cluster) -> Result<(), Violation> {
    for server in cluster
        .servers()
        .iter()
        .filter(|server| !server.disk().is_full())
    {
        if let Some(failure) = server.status().and_then(|status| status.failure) {
            return Err(Violation::new(
                Invariant::Sanity,
                format!("server {} has failed: {failure}", server.host().0),
            ));
        }
    }
    Ok(())
}

/// Describes a server or player that has not converged yet, or returns `None` if all have.
pub(super) fn divergence(
    env: &Environment,
    cluster: &Cluster,
    players: &Players,
) -> Option<String> {
    let Some((_, status)) = cluster.leader() else {
        return Some("there is no leader".to_owned());
    };
    let servers = initial_servers(env, cluster).iter();
    let mut voters = status.members.voters.clone();
    voters.sort_unstable();
    if !status.members.outgoing.is_empty()
        || !voters
            .into_iter()
            .eq(servers.clone().map(SimulatedServer::replica))
    {
        return Some(format!("the members are {:?}", status.members));
    }
    let last = cluster
        .servers()
        .iter()
        .map(|server| cluster.applied(server.host()))
        .max()?;
    if let Some(host) = servers
        .map(SimulatedServer::host)
        .find(|host| cluster.applied(*host) < last)
    {
        return Some(format!("server {} has not applied {last}", host.0));
    }
    if let Some(what) = env.rooms.unfinished() {
        return Some(what);
    }
    players.iter().find_map(|(number, player, _)| match player {
        None => Some(format!("player {number} has not been replaced")),
        Some(player) if player.is_finished() => None,
        Some(player) if player.pending() > 0 => Some(format!(
            "player {number} waits for {} proposals",
            player.pending()
        )),
        Some(player) => {
            if let Some(customer) = player.customer() {
                let room = customer.journey().room;
                let is_current = player.view().map(|(_, digest)| digest)
                    == env.rooms.audit().world(room).map(shared_digest);
                return (customer.is_waiting() || !is_current).then(|| {
                    format!("player {number} in room {room} is waiting or behind: {customer:?}")
                });
            }
            if let Some(((witness, replica), history)) =
                player.witness().zip(env.log.oracle().history())
            {
                return unfinished_view(history, last, witness, replica?);
            }
            if let Some(what) = player.divergence() {
                return Some(format!("the game of player {number} differs: {what}"));
            }
            let (index, digest) = player.view()?;
            (digest != env.log.view(last)?).then(|| {
                format!("the world of player {number} at {index} differs from the world at {last}")
            })
        }
    })
}

/// Describes the Raft state of all running replicas, one line each.
pub(super) fn describe(env: &Environment, cluster: &Cluster) -> String {
    let groups = [GROUP]
        .into_iter()
        .chain(env.rooms.groups().map(|(group, _)| group));
    let replicas =
        groups.flat_map(|group| cluster.servers().iter().map(move |server| (group, server)));
    let lines = replicas.filter_map(|(group, server)| {
        let consensus = server.logic()?.consensus();
        let status = consensus.status(group)?;
        let has_lease = consensus.holds_lease(group, server.local(env.now()));
        Some(format!(
            "\n  {group}, {}: {:?} in term {}{}, log {}, committed {}, voters {:?}, outgoing {:?}",
            replica_name(status.replica),
            status.role,
            status.term.0,
            if has_lease { " with the lease" } else { "" },
            status.last.0,
            status.committed.0,
            replica_names(&status.members.voters),
            replica_names(&status.members.outgoing),
        ))
    });
    lines.collect()
}

/// Checks the final states, and measures each player's error of session time.
pub(super) fn check_final(
    env: &mut Environment,
    cluster: &Cluster,
    players: &Players,
) -> Result<(), Violation> {
    for server in initial_servers(env, cluster) {
        if let Some(logic) = server.logic() {
            env.log.check_state(
                cluster.applied(server.host()),
                logic.world().replica_digest(),
            )?;
        }
    }
    let (now, leader) = (
        env.now(),
        cluster.leader().map(|(host, _)| cluster.server(host)),
    );
    let truth = leader.and_then(|leader| Some(leader.logic()?.session_time(leader.local(now))));
    let errors = players.iter().filter_map(|(_, player, clock)| {
        Some(
            player?
                .session_time(clock.read(now))?
                .offset_from(truth?)
                .unsigned_abs(),
        )
    });
    env.report.clock_errors_us = errors.collect();
    let leaders: BTreeSet<_> = env
        .rooms
        .groups()
        .filter_map(|(group, _)| cluster.room_leader(group))
        .collect();
    leaders.iter().for_each(|_| env.report.count(ROOM_LEADERS));
    env.observations.check_final(&env.log)?;
    for server in cluster.servers() {
        server.report_counters(&mut env.report);
    }
    // No fault changes the state of a replica, so a repair would only hide a bug.
    if env.report.counts.contains_key(MISMATCHES) {
        return Err(Violation::new(
            Invariant::SameState,
            "the servers have found replicas that differ".to_owned(),
        ));
    }
    Ok(())
}

fn initial_servers<'a>(env: &Environment, cluster: &'a Cluster) -> &'a [SimulatedServer] {
    let count = usize::from(env.config.plan.cluster.servers);
    &cluster.servers()[..count]
}

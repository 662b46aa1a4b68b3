//! `synced status`: prints the state of a standalone server or a cluster.

use std::{thread, time::Duration};

use serde::Serialize;
use synced_protocol::{id::ServerId, peer::PeerAddress, store::MemberAddress};
use synced_server_core::{
    ClusterHealth, ClusterStats, ServerStats,
    cluster::PeerStats,
    requests::{ClusterStatus, GetStatus, Player, ServerReply, ServerStatus},
};

use super::{
    admin_client::AdminClient,
    cluster::folder::ClusterFolder,
    players, repair, room_health,
    status_line::{self, LastStatus},
    status_warnings,
    table::Table,
    target::Target,
    versions,
};
use crate::{
    cli::Status,
    config::server_list::server_id,
    exit::{Exit, Failure},
    output,
};

const UNKNOWN: &str = "-";
/// How often a server is asked again if its answer is behind that of the directory's leader.
const RETRIES_MAX: usize = 3;
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The output of `--json`.
#[derive(Serialize)]
struct Printed<T> {
    #[serde(flatten)]
    status: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    players: Option<Vec<Player>>,
}

/// Queries all servers and prints their status.
///
/// # Errors
/// Fails if no server responds, there is no leader, or a server or a room is unhealthy. With
/// `--can-stop`, it fails instead if that server is needed.
pub(crate) fn show(options: &Status) -> Result<(), Failure> {
    let target = Target::find(&options.target_dir)?;
    let list_players = || players::list(&target, options.room);
    let to_stop = options.can_stop.map(server_id);
    let Some(folder) = target.cluster() else {
        let status = target.client().ask(&GetStatus {})?;
        status_warnings::of_server(ServerId(1), &status);
        let players = options.players.then(list_players).transpose()?;
        print(
            options,
            &standalone(&status),
            Printed {
                status: &status,
                players,
            },
        )?;
        return match to_stop {
            Some(server) => room_health::check_stop(server, [ServerId(1)], &[&status]),
            None => check_standalone(&status),
        };
    };
    let status = cluster_status(folder, replies(target.client(), folder.servers().to_vec()))?;
    status_warnings::of_cluster(folder, &status.servers)?;
    let is_answering = status.servers.iter().any(|reply| reply.answer.is_some());
    let list_players = || {
        if is_answering {
            list_players()
        } else {
            Ok(Vec::new())
        }
    };
    let players = options.players.then(list_players).transpose()?;
    print(
        options,
        &table(&status),
        Printed {
            status: &status,
            players,
        },
    )?;
    let known = status.servers.iter().map(|reply| reply.member.peer.server);
    match to_stop {
        Some(server) => room_health::check_stop(server, known, &answers(&status.servers)),
        None => check(&status.servers),
    }
}

fn answers(replies: &[ServerReply]) -> Vec<&ServerStatus> {
    let members = replies.iter().filter(|reply| !is_kept_out(reply));
    members.flat_map(|reply| &reply.answer).collect()
}

/// A server that has started with a wrong clock responds, but cannot stand in for another.
fn is_kept_out(reply: &ServerReply) -> bool {
    view(reply).is_some_and(|view| view.clock_trouble.is_some() && !view.time_is_sure)
}

fn print(options: &Status, text: &str, printed: Printed<impl Serialize>) -> Result<(), Failure> {
    if !options.json {
        let players = players::table(&printed.players.unwrap_or_default());
        return output::print(&format!("{text}{players}"));
    }
    // A `Value` sorts the fields by name.
    let json = serde_json::to_value(printed).map_err(Failure::internal)?;
    output::print(&format!("{json:#}\n"))
}

/// Formats the status of a standalone server.
fn standalone(status: &ServerStatus) -> String {
    let ServerStats {
        served,
        nodes,
        log_index,
        ..
    } = status.server;
    let away = repair::remark(&status.server);
    let time = time_warning(status).map_or_else(String::new, |text| format!("\n{text}\n"));
    let bans = players::ban_table([status].into_iter());
    let rooms = rooms_line([status].into_iter()) + &room_health::lines(&[status]);
    format!(
        "standalone server, version {}; players: {served}; default room: synced nodes: {nodes}; \
         {log_index} committed\nprotocol: {}; format: {}\n{rooms}{}{time}{away}{bans}",
        status.version,
        status.versions.newest_protocol,
        versions::formats(status.versions),
        versions::advice(&[status])
    )
}

fn time_warning(status: &ServerStatus) -> Option<&String> {
    status.server.time_warning.as_ref()
}

/// Summarizes the rooms besides the default room, and the game servers, if there are any.
fn rooms_line<'a>(answers: impl Iterator<Item = &'a ServerStatus>) -> String {
    let (mut total, mut led, mut game_servers) = (0, 0, Vec::new());
    for answer in answers {
        total = answer.server.rooms.total.max(total);
        led += answer.server.rooms.led;
        game_servers.extend(&answer.game_servers);
    }
    let mut text = String::new();
    if total > 0 {
        text += &format!("rooms: {total}, of which {led} are running\n");
    }
    if !game_servers.is_empty() {
        let count = game_servers.len();
        game_servers.retain(|game_server| game_server.state != "running");
        text += &format!(
            "game servers: {} of {count} running\n",
            count - game_servers.len()
        );
    }
    for game_server in game_servers {
        text += &format!(
            "  room {}: {}; failures: {}\n",
            game_server.room, game_server.state, game_server.failures
        );
    }
    text
}

fn check_standalone(status: &ServerStatus) -> Result<(), Failure> {
    let Some(failure) = &status.server.failure else {
        return room_health::check_majorities(&[status]);
    };
    Err(Failure::storage(format_args!(
        "the server cannot write its world and serves no players: {failure}; free disk space or \
         repair the disk, then restart the server"
    )))
}

/// Queries every server, including servers that are known only to their peers.
fn replies(operator: &AdminClient, known: Vec<MemberAddress>) -> Vec<ServerReply> {
    let mut replies = ask(operator, known);
    let answers = replies
        .iter()
        .filter_map(|reply| Some((view(reply)?, reply.answer.as_ref()?.server.log_index)));
    let newest = answers.max_by_key(|(view, log_index)| (view.term, *log_index));
    let peers = newest.into_iter().flat_map(|(view, _)| &view.peers);
    let is_new = |member: &MemberAddress| {
        replies
            .iter()
            .all(|reply| reply.member.peer.server != member.peer.server)
    };
    let further: Vec<_> = peers.map(address_of).filter(is_new).collect();
    replies.extend(ask(operator, further));
    replies.sort_by_key(|reply| reply.member.peer.server);
    ask_unconfirmed_again(operator, &mut replies);
    replies
}

/// In a busy cluster, some server is always a moment behind the directory's leader. The leader's
/// answer is therefore kept, while the others get time to reach it.
fn ask_unconfirmed_again(operator: &AdminClient, replies: &mut [ServerReply]) {
    for _ in 0..RETRIES_MAX {
        let unconfirmed = ClusterHealth::new(answers(replies)).unconfirmed().to_vec();
        let behind: Vec<_> = replies
            .iter_mut()
            .filter(|reply| {
                reply.answer.is_some() && unconfirmed.contains(&reply.member.peer.server)
            })
            .collect();
        if behind.is_empty() {
            return;
        }
        thread::sleep(RETRY_INTERVAL);
        let members = behind.iter().map(|reply| reply.member.clone()).collect();
        for (reply, later) in behind.into_iter().zip(ask(operator, members)) {
            *reply = later;
        }
    }
}

fn address_of(peer: &PeerStats) -> MemberAddress {
    MemberAddress {
        peer: PeerAddress {
            server: ServerId(peer.server),
            address: peer.peer.clone(),
        },
        players: peer.players.clone(),
    }
}

/// Returns a server's view of the cluster, if the server has responded.
fn view(reply: &ServerReply) -> Option<&ClusterStats> {
    reply.answer.as_ref()?.server.cluster.as_ref()
}

/// Queries `members`, and returns the replies in the same order.
fn ask(operator: &AdminClient, members: Vec<MemberAddress>) -> Vec<ServerReply> {
    let addresses: Vec<_> = members
        .iter()
        .map(|member| member.peer.address.clone())
        .collect();
    let answers = operator.statuses_at(&addresses);
    let reply = |(member, answer)| match answer {
        Ok(answer) => ServerReply {
            member,
            answer: Some(ServerStatus {
                recent: None,
                ..answer
            }),
            error: None,
        },
        Err(error) => ServerReply {
            member,
            answer: None,
            error: Some(error),
        },
    };
    members.into_iter().zip(answers).map(reply).collect()
}

fn last_statuses(replies: &[ServerReply]) -> Vec<LastStatus> {
    let last = |reply: &ServerReply| LastStatus {
        server: reply.member.peer.server,
        stats: reply.answer.as_ref().map(|answer| answer.server.clone()),
    };
    replies.iter().map(last).collect()
}

fn check(replies: &[ServerReply]) -> Result<(), Failure> {
    if replies.iter().all(|reply| reply.answer.is_none()) {
        return Err(Failure::new(
            Exit::Unanswered,
            "no server responds; start the servers with `synced cluster up`, or each with \
             `synced serve`",
        ));
    }
    let views = replies.iter().filter_map(view);
    let newcomers = views.filter(|view| view.is_newcomer());
    if status_line::leader(&last_statuses(replies)).is_none() {
        return Err(Failure::new(
            Exit::Unanswered,
            format_args!(
                "there is no leader, so no change can be confirmed: {}",
                leaderless_advice(newcomers.count(), replies.len())
            ),
        ));
    }
    room_health::check_majorities(&answers(replies))?;
    let is_well = |reply| view(reply).is_some_and(|view| view.failure.is_none());
    let missing = replies
        .iter()
        .filter(|reply| !is_well(reply) || is_kept_out(reply));
    let missing: Vec<_> = missing
        .map(|reply| reply.member.peer.server.to_string())
        .collect();
    if missing.is_empty() {
        return room_health::check_copies(&answers(replies));
    }
    let problem = format_args!(
        "the cluster serves players, but these servers are unavailable: {}",
        missing.join(", ")
    );
    Err(Failure::new(Exit::Degraded, problem))
}

fn cluster_status(
    folder: &ClusterFolder,
    servers: Vec<ServerReply>,
) -> Result<ClusterStatus, Failure> {
    let last_statuses = last_statuses(&servers);
    let leading = status_line::leading(&last_statuses);
    Ok(ClusterStatus {
        cluster: folder.file().id.0.as_str().to_owned(),
        leader: leading.map(|(server, _)| server.0),
        term: leading.and_then(|(_, stats)| stats.leader_term()),
        health: ClusterHealth::new(answers(&servers)).rooms(),
        invite: folder.invitation()?.to_string(),
        servers,
    })
}

fn table(status: &ClusterStatus) -> String {
    let mut table = Table::with_left(&[1]);
    table.row([
        "server",
        "role",
        "term",
        "committed",
        "applied",
        "lag",
        "clock ms",
        "region",
        "rooms",
        "loaded",
        "led",
        "players",
        "connections",
        "durability",
        "version",
        "protocol",
        "format",
    ]);
    let replies = &status.servers;
    let leader = status.leader.and_then(|leader| status.stats_of(leader));
    for reply in replies {
        table.row(row(
            reply,
            leader.and_then(|leader| leader.cluster.as_ref()),
        ));
    }
    let health = room_health::lines(&answers(replies));
    let upgrade = versions::advice(&answers(replies));
    let remarks: String = replies.iter().filter_map(remark).collect();
    let answers = replies.iter().filter_map(|reply| reply.answer.as_ref());
    let rooms = rooms_line(answers.clone());
    let bans = players::ban_table(answers);
    let away = leader.map(repair::remark).unwrap_or_default();
    format!(
        "cluster {}: {}\n{rooms}{health}\n{table}{upgrade}{remarks}{away}{bans}",
        status.cluster,
        status_line::line(&last_statuses(replies))
    )
}

fn row(reply: &ServerReply, leader: Option<&ClusterStats>) -> Vec<String> {
    let server = reply.member.peer.server;
    let (Some(answer), Some(cluster)) = (&reply.answer, view(reply)) else {
        return vec![server.0.to_string(), "no answer".to_owned()];
    };
    let (lag, clock_us) = match leader.and_then(|leader| leader.peer(server.0)) {
        _ if cluster.leads() => (Some(0), Some(0)),
        Some(peer) => (peer.lag_entries, peer.clock_offset_us),
        None => (None, None),
    };
    let clock = clock_us.map(|offset| offset as f64 / 1e3);
    vec![
        server.0.to_string(),
        format!(
            "{}{}",
            cluster.role,
            if cluster.drained { ", drained" } else { "" }
        ),
        cluster.term.to_string(),
        cluster.committed.to_string(),
        cluster.applied.to_string(),
        lag.map_or(UNKNOWN.to_owned(), |lag| lag.to_string()),
        clock.map_or(UNKNOWN.to_owned(), |clock| format!("{clock:+.3}")),
        if cluster.region.is_empty() {
            UNKNOWN.to_owned()
        } else {
            cluster.region.clone()
        },
        answer.server.rooms.stored.to_string(),
        answer.server.rooms.loaded.to_string(),
        answer.server.rooms.led.to_string(),
        answer.server.served.to_string(),
        answer.connections.to_string(),
        answer.durability.clone(),
        answer.version.clone(),
        answer.versions.newest_protocol.to_string(),
        versions::formats(answer.versions),
    ]
}

fn remark(reply: &ServerReply) -> Option<String> {
    let server = reply.member.peer.server;
    let error = reply.error.as_ref();
    let error = error.map(|error| format!("\n{server}: {error}\n"));
    error.or_else(|| {
        let cluster = view(reply)?;
        let failure = cluster.failure.as_ref();
        let failure = failure.map(|failure| format!("\n{server} has failed: {failure}\n"));
        let trouble = cluster.clock_trouble.as_ref();
        let trouble = trouble.or_else(|| time_warning(reply.answer.as_ref()?));
        failure.or_else(|| trouble.map(|trouble| format!("\n{server}: {trouble}\n")))
    })
}

/// Returns advice for a cluster without a leader, in which `newcomers` of the `servers` lost their
/// state and cannot vote yet.
fn leaderless_advice(newcomers: usize, servers: usize) -> &'static str {
    if 2 * newcomers > servers {
        "a majority of the servers lost their state, so no leader can be elected; stop all \
         servers and run `synced cluster recover` to rebuild the cluster from their folders"
    } else {
        "a majority of the voters must be running and connected"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reply(cluster: ClusterStats) -> ServerReply {
        let peer = PeerAddress {
            server: ServerId(3),
            address: "h:1".to_owned(),
        };
        let server_stats = ServerStats {
            cluster: Some(cluster),
            ..ServerStats::default()
        };
        ServerReply {
            member: MemberAddress {
                peer,
                players: "h:2".to_owned(),
            },
            answer: Some(ServerStatus {
                server: server_stats,
                ..ServerStatus::default()
            }),
            error: None,
        }
    }

    #[test]
    fn a_wrong_clock_is_shown_unless_the_server_has_failed() {
        assert_eq!(remark(&reply(ClusterStats::default())), None);
        let off = ClusterStats {
            clock_trouble: Some("its clock is slow".to_owned()),
            ..ClusterStats::default()
        };
        let shown = remark(&reply(off.clone()));
        assert_eq!(shown.as_deref(), Some("\nserver 3: its clock is slow\n"));
        let failed = ClusterStats {
            failure: Some("no disk".to_owned()),
            ..off
        };
        let shown = remark(&reply(failed));
        assert_eq!(shown.as_deref(), Some("\nserver 3 has failed: no disk\n"));
    }

    #[test]
    fn a_server_that_its_clock_keeps_out_vouches_for_no_copy() {
        for time_is_sure in [false, true] {
            let replies = [reply(ClusterStats {
                clock_trouble: Some("its clock is slow".to_owned()),
                time_is_sure,
                ..ClusterStats::default()
            })];
            assert_eq!(answers(&replies).len(), usize::from(time_is_sure));
        }
    }

    #[test]
    fn recovery_is_advised_only_if_the_quorum_is_lost() {
        for (newcomers, servers, is_lost) in
            [(0, 5, false), (2, 5, false), (3, 5, true), (1, 1, true)]
        {
            let hint = leaderless_advice(newcomers, servers);
            assert_eq!(
                hint.contains("synced cluster recover"),
                is_lost,
                "{newcomers} of {servers}"
            );
        }
    }
}

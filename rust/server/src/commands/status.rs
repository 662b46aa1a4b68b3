//! `synced status`: prints the state of a standalone server or a cluster.

use serde::{Deserialize as _, Serialize};
use serde_json::{Value, json};
use synced_protocol::store::MemberAddress;
use synced_server_core::ServerStats;

use super::{
    admin_client::{AdminClient, Call},
    cluster::folder::ClusterFolder,
    players, repair,
    server_status::ServerStatus,
    status_line::{self, LastStatus},
    table::Table,
    target::Target,
};
use crate::{
    cli::Status,
    exit::{Exit, Failure},
    output,
};

const UNKNOWN: &str = "-";

/// A server's status, or the error from requesting it.
#[derive(Debug, Serialize)]
pub(crate) struct ServerReply {
    #[serde(flatten)]
    pub(crate) member: MemberAddress,
    pub(crate) answer: Option<ServerStatus>,
    pub(crate) error: Option<String>,
}

/// Queries all servers and prints their status.
///
/// # Errors
/// Fails if no server responds, there is no leader, a server is unhealthy, or a standalone server
/// cannot write its log.
pub(crate) fn show(options: &Status) -> Result<(), Failure> {
    let target = Target::find(&options.target_dir)?;
    let (json, text, checked) = match target.cluster() {
        None => {
            let answer = target.client().ask(&Call::get("/v1/server"))?;
            let status = ServerStatus::deserialize(&answer).map_err(Failure::internal)?;
            (answer, standalone(&status), check_standalone(&status))
        }
        Some(folder) => {
            let replies = replies(target.client(), folder.servers().to_vec());
            (
                json(folder, &replies)?,
                table(folder, &replies),
                check(&replies),
            )
        }
    };
    let mut replies = json["servers"].as_array().into_iter().flatten();
    let is_answering = target.cluster().is_none() || replies.any(|reply| reply["error"].is_null());
    print(options, &target, json, &text, is_answering)?;
    checked
}

fn print(
    options: &Status,
    servers: &Target,
    mut json: Value,
    text: &str,
    is_answering: bool,
) -> Result<(), Failure> {
    let players = if options.players && is_answering {
        players::list(servers, options.room)?
    } else {
        Vec::new()
    };
    if !options.json {
        return output::print(&format!("{text}{}", players::table(&players)));
    }
    if options.players {
        json["players"] = json!(players);
    }
    let text = serde_json::to_string_pretty(&json).unwrap_or_default();
    output::print(&format!("{text}\n"))
}

/// Formats the status of a standalone server.
fn standalone(status: &ServerStatus) -> String {
    let ServerStats {
        players,
        nodes,
        log_index,
        ..
    } = status.server;
    let away = repair::remark(&status.server);
    let bans = players::ban_table([status].into_iter());
    let rooms = rooms_line([status].into_iter());
    format!(
        "standalone server, version {}; default room: players: {players}; synced nodes: {nodes}; \
         {log_index} committed\n{rooms}{away}{bans}",
        status.version
    )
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
        game_servers.retain(|it| it.state != "running");
        text += &format!(
            "game servers: {} of {count} running\n",
            count - game_servers.len()
        );
    }
    for it in game_servers {
        text += &format!(
            "  room {}: {}; failures: {}\n",
            it.room, it.state, it.failures
        );
    }
    text
}

fn check_standalone(status: &ServerStatus) -> Result<(), Failure> {
    let Some(failure) = &status.server.failure else {
        return Ok(());
    };
    Err(Failure::storage(format_args!(
        "the server cannot write its world and serves no players: {failure}; free disk space or \
         repair the disk, then restart the server"
    )))
}

/// Queries every server, including servers that are known only to their peers.
pub(crate) fn replies(operator: &AdminClient, known: Vec<MemberAddress>) -> Vec<ServerReply> {
    let mut replies = ask(operator, known);
    let answers = replies.iter().filter_map(|reply| reply.answer.as_ref());
    let newest = answers.max_by_key(|answer| (answer.term(), answer.server.log_index));
    let text: Vec<_> = newest.into_iter().flat_map(ServerStatus::others).collect();
    let is_new = |member: &MemberAddress| {
        replies
            .iter()
            .all(|reply| reply.member.peer.server != member.peer.server)
    };
    let further: Vec<_> = text.into_iter().filter(is_new).collect();
    replies.extend(ask(operator, further));
    replies.sort_by_key(|reply| reply.member.peer.server);
    replies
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
            answer: Some(answer),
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
        answer: reply.answer.clone(),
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
    let answers = replies.iter().filter_map(|reply| reply.answer.as_ref());
    let newcomers = answers.filter(|answer| answer.is_newcomer());
    if status_line::leader(&last_statuses(replies)).is_none() {
        return Err(Failure::new(
            Exit::Unanswered,
            format_args!(
                "there is no leader, so no change can be confirmed: {}",
                leaderless_advice(newcomers.count(), replies.len())
            ),
        ));
    }
    let is_well = |reply: &ServerReply| {
        let cluster = reply.answer.as_ref().and_then(ServerStatus::cluster);
        cluster.is_some_and(|cluster| cluster.failure.is_none())
    };
    let missing = replies.iter().filter(|reply| !is_well(reply));
    let missing: Vec<_> = missing
        .map(|reply| reply.member.peer.server.to_string())
        .collect();
    if missing.is_empty() {
        return Ok(());
    }
    let problem = format_args!(
        "the cluster serves players, but these servers are unavailable: {}",
        missing.join(", ")
    );
    Err(Failure::new(Exit::Degraded, problem))
}

fn json(folder: &ClusterFolder, replies: &[ServerReply]) -> Result<Value, Failure> {
    let last_statuses = last_statuses(replies);
    let leading = status_line::leading(&last_statuses);
    Ok(json!({
        "cluster": folder.file().id.0.as_str(),
        "leader": leading.map(|(server, _)| server),
        "term": leading.map(|(_, answer)| answer.term()),
        "invite": folder.invitation()?.to_string(),
        "servers": replies,
    }))
}

fn table(folder: &ClusterFolder, replies: &[ServerReply]) -> String {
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
    ]);
    let last_statuses = last_statuses(replies);
    let leader = status_line::leading(&last_statuses).map(|(_, answer)| answer);
    for reply in replies {
        table.row(row(reply, leader));
    }
    let remarks: String = replies.iter().filter_map(remark).collect();
    let answers = replies.iter().filter_map(|reply| reply.answer.as_ref());
    let rooms = rooms_line(answers.clone());
    let bans = players::ban_table(answers);
    let away = leader.map(|leader| repair::remark(&leader.server));
    let away = away.unwrap_or_default();
    format!(
        "cluster {}: {}\n{rooms}\n{table}{remarks}{away}{bans}",
        folder.file().id.0,
        status_line::line(&last_statuses)
    )
}

fn row(reply: &ServerReply, leader: Option<&ServerStatus>) -> Vec<String> {
    let server = reply.member.peer.server;
    let Some((answer, cluster)) = reply
        .answer
        .as_ref()
        .and_then(|answer| Some((answer, answer.cluster()?)))
    else {
        return vec![server.0.to_string(), "no answer".to_owned()];
    };
    let is_leader = leader.is_some_and(|leader| std::ptr::eq(leader, answer)) || answer.leads();
    let lag = if is_leader {
        Some(0)
    } else {
        leader.and_then(|leader| leader.lag_of(server))
    };
    let clock = if is_leader {
        Some(0.0)
    } else {
        leader.and_then(|leader| leader.clock_ms_of(server))
    };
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
    ]
}

fn remark(reply: &ServerReply) -> Option<String> {
    let server = reply.member.peer.server;
    let error = reply.error.as_ref();
    let error = error.map(|error| format!("\n{server}: {error}\n"));
    error.or_else(|| {
        let cluster = reply.answer.as_ref()?.cluster()?;
        let failure = cluster.failure.as_ref();
        let failure = failure.map(|failure| format!("\n{server} has failed: {failure}\n"));
        let trouble = cluster.clock_trouble.as_ref();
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
    use synced_protocol::{id::ServerId, peer::PeerAddress};
    use synced_server_core::{ClusterStats, ServerStats};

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

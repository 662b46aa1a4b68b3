//! `synced shards`: lists which server writes which subtrees, and splits, moves and merges them.

use std::{
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use synced_protocol::{id::ServerId, shard::SplitReason};
use synced_server_core::cluster::{OwnLog, SubtreeStats};

use super::{
    change::member, folder::ClusterFolder, operator::Operator, server_status::ServerStatus, status,
};
use crate::{
    cli::{Shards, ShardsCommand},
    exit::{Exit, Failure},
    output,
    server_list::server_id,
    table::Table,
};

/// How long a server may take to begin or end its log.
const CHANGE_TIME_MAX: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_millis(400);

/// Tells the servers what is wanted, and shows how they stand then.
///
/// # Errors
/// When a server does not answer, declines, or takes too long.
pub(crate) fn shards(options: &Shards) -> Result<(), Failure> {
    if !ClusterFolder::is_at(&options.directory.directory) {
        return Err(Failure::configuration(format_args!(
            "{} is no folder of a cluster: name the one that has cluster.toml with --directory, not that of one of its servers. A server alone has no shards",
            options.directory.directory.display()
        )));
    }
    let folder = ClusterFolder::open(&options.directory.directory)?;
    let operator = Operator::of(&folder)?;
    let ask = |request| operator.ask_leader(folder.servers(), &request);
    let wanted = match &options.command {
        None => Value::Null,
        Some(ShardsCommand::Split(it)) => ask(json!({"do": "split", "path": it.path}))?,
        Some(ShardsCommand::Merge(it)) => ask(json!({"do": "merge", "path": it.path}))?,
        Some(ShardsCommand::Move { subtree, to }) => {
            ask(json!({"do": "move", "path": subtree.path, "to": to.0}))?
        }
        Some(ShardsCommand::OwnLog { wish, servers }) => {
            let servers = servers.iter().copied().map(server_id);
            choose_own_log(&folder, &operator, wish, servers)?;
            Value::Null
        }
    };
    let deadline = Instant::now() + CHANGE_TIME_MAX;
    loop {
        let standings = standings(&folder, &operator)?;
        let subtrees = subtrees(&folder, &operator, &standings)?;
        let has_players = standings.iter().any(|(_, it)| it.server.served > 0);
        let is_done = match options.command {
            None => true,
            Some(ShardsCommand::OwnLog { .. }) => standings.iter().all(|(_, it)| is_settled(it)),
            Some(_) => {
                let found = subtrees.iter().find(|it| wanted["path"] == it.path);
                wanted["to"] == json!(found.map(|it| (it.server, it.reason)))
                    && found.is_none_or(|it| it.is_written || !has_players)
            }
        };
        if !is_done && Instant::now() <= deadline {
            thread::sleep(CHECK_INTERVAL);
            continue;
        }
        output::print(&format!(
            "{}\n{}",
            server_table(&folder, &standings),
            subtree_table(&subtrees, has_players)
        ))?;
        let what = "that has not come about: the leader has changed meanwhile, another command has undone it, or a server is missing. Try again";
        return is_done
            .then_some(())
            .ok_or_else(|| Failure::new(Exit::Unanswered, what));
    }
}

fn choose_own_log(
    folder: &ClusterFolder,
    operator: &Operator,
    wish: &str,
    servers: impl Iterator<Item = ServerId>,
) -> Result<(), Failure> {
    let members: Result<Vec<_>, _> = servers.map(|it| member(folder, it)).collect();
    let mut declined = Vec::new();
    for peer in members?.into_iter().map(|it| &it.peer) {
        if let Err(error) = operator.ask(&peer.address, &json!({"do": "shard", "use": wish})) {
            declined.push(format!("{}: {error}", peer.server));
        }
    }
    if declined.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Exit::Declined, declined.join("; ")))
}

/// The subtrees that are split off. Who led just now is asked first, since a server that is down takes seconds.
fn subtrees(
    folder: &ClusterFolder,
    operator: &Operator,
    standings: &[(ServerId, ServerStatus)],
) -> Result<Vec<SubtreeStats>, Failure> {
    let leader = standings.iter().find(|(_, status)| status.leads());
    let mut servers = folder.servers().to_vec();
    servers.sort_by_key(|it| leader.is_none_or(|(leader, _)| *leader != it.peer.server));
    let answer = operator.ask_leader(&servers, &json!({"do": "subtrees"}))?;
    serde_json::from_value(answer).map_err(Failure::unforeseen)
}

/// The status of each server that answers.
fn standings(
    folder: &ClusterFolder,
    operator: &Operator,
) -> Result<Vec<(ServerId, ServerStatus)>, Failure> {
    let replies = status::ask(operator, folder.servers().to_vec()).into_iter();
    let answered = replies.filter_map(|reply| Some((reply.member.peer.server, reply.answer?)));
    let answered: Vec<_> = answered.collect();
    if answered.is_empty() {
        return Err(Failure::new(
            Exit::Unanswered,
            "no server answers: start them with `synced cluster up`, or each with `synced serve`",
        ));
    }
    Ok(answered)
}

/// Whether a server does what the operator wants of it. The leader writes the session's log, and who was drained writes none.
fn is_settled(status: &ServerStatus) -> bool {
    let Some(cluster) = status.cluster() else {
        return true;
    };
    match cluster.shard.wish {
        OwnLog::Always => cluster.shard.is_written || status.leads() || cluster.is_drained,
        OwnLog::Never => !cluster.shard.is_written,
        OwnLog::Automatic => true,
    }
}

fn server_table(folder: &ClusterFolder, standings: &[(ServerId, ServerStatus)]) -> Table {
    let mut table = Table::with_left(&[1, 2]);
    table.row(["server", "writes", "own_log", "players", "changes written"]);
    for server in folder.servers().iter().map(|it| it.peer.server) {
        let Some((_, status)) = standings.iter().find(|(answered, _)| *answered == server) else {
            table.row([&server.0.to_string(), "it does not answer", "", "", ""]);
            continue;
        };
        let shard = status.cluster().map(|cluster| &cluster.shard);
        let log = match shard {
            _ if status.leads() => "the session's log",
            Some(shard) if shard.is_written => "its shard",
            _ if status.cluster().is_some_and(|cluster| cluster.is_drained) => {
                "nothing: it is drained"
            }
            _ => "nothing",
        };
        let (wish, written) = shard.map_or((OwnLog::Never, 0), |it| (it.wish, it.written));
        table.row([
            server.0.to_string(),
            log.to_owned(),
            format!("{wish:?}").to_lowercase(),
            status.server.served.to_string(),
            written.to_string(),
        ]);
    }
    table
}

fn subtree_table(subtrees: &[SubtreeStats], has_players: bool) -> String {
    if subtrees.is_empty() {
        return "No subtree is split off.\n".to_owned();
    }
    let mut table = Table::with_left(&[0, 2, 4]);
    table.row(["subtree", "server", "split by", "changes/s", "state"]);
    for stats in subtrees {
        let reason = match stats.reason {
            SplitReason::Load => "load",
            SplitReason::Scene => "scene",
            SplitReason::Operator => "operator",
            SplitReason::Pinned => "operator, pinned",
        };
        let state = match (has_players, stats.is_written) {
            (false, _) => "nobody plays",
            (true, true) => "active",
            (true, false) => "another log stands in",
        };
        table.row([
            // Players choose the names of nodes.
            format!("/root/{}", stats.path.replace(char::is_control, "?")),
            stats.server.0.to_string(),
            reason.to_owned(),
            stats.changes_per_second.to_string(),
            state.to_owned(),
        ]);
    }
    table.to_string()
}

//! The part of `synced status` that concerns the copies of rooms.

use synced_protocol::id::ServerId;
use synced_server_core::{ClusterHealth, DIRECTORY_NAME, can_stop, requests::ServerStatus};

use crate::exit::{Exit, Failure};

/// Names the rooms that lack a copy or a majority, and the servers that can stop.
pub(super) fn lines(answers: &[&ServerStatus]) -> String {
    let rooms = ClusterHealth::new(answers.iter().copied()).rooms();
    let mut text = String::new();
    if rooms.unavailable.count > 0 {
        text += &format!("rooms without a majority: {}\n", rooms.unavailable);
    }
    if rooms.degraded.count > 0 {
        text += &format!("rooms that lack a copy: {}\n", rooms.degraded);
    }
    let servers = answers.iter().map(|answer| answer.survey.replica.server());
    let spare = servers.filter(|server| can_stop(*server, answers.iter().copied()).is_ok());
    let spare: Vec<_> = spare.map(|server| server.0.to_string()).collect();
    if !spare.is_empty() {
        text += &format!("safe to stop: one of the servers {}\n", spare.join(", "));
    } else if answers.len() > 1 {
        text += "safe to stop: no server\n";
    }
    text
}

/// Fails if a room or the directory has no majority.
pub(super) fn check_majorities(answers: &[&ServerStatus]) -> Result<(), Failure> {
    let health = ClusterHealth::new(answers.iter().copied());
    let problem = match health.rooms().unavailable.rooms.first() {
        None => return Ok(()),
        Some(room) if room == DIRECTORY_NAME => "the directory has no majority: restart its \
            servers or, if their data is lost, stop all servers and run `synced cluster recover`"
            .to_owned(),
        Some(room) => format!(
            "room {room} has no majority: restart its servers, which `synced rooms` lists, or, if \
             their data is lost, run `synced rooms recover {room}`"
        ),
    };
    Err(Failure::new(Exit::RoomUnavailable, problem))
}

/// Fails unless every room is known to have all its copies.
pub(super) fn check_copies(answers: &[&ServerStatus]) -> Result<(), Failure> {
    let health = ClusterHealth::new(answers.iter().copied());
    let problem = match health.unconfirmed().first() {
        _ if health.is_healthy() => return Ok(()),
        Some(server) => format!("{server} is catching up, or does not reach all other servers"),
        None if health.rooms().degraded.count > 0 => "rooms lack a copy".to_owned(),
        None => "the directory has no leader".to_owned(),
    };
    let advice = "if that lasts, see `synced rooms` and the servers' logs";
    Err(Failure::new(
        Exit::Degraded,
        format_args!("the cluster serves players, but {problem}; {advice}"),
    ))
}

/// Fails unless `server` is one of the `known` servers, and can stop and lose its disk.
pub(super) fn check_stop(
    server: ServerId,
    known: impl IntoIterator<Item = ServerId>,
    answers: &[&ServerStatus],
) -> Result<(), Failure> {
    if !known.into_iter().any(|other| other == server) {
        return Err(Failure::configuration(format_args!(
            "--can-stop: there is no {server}; pass an id that `synced status` lists"
        )));
    }
    can_stop(server, answers.iter().copied()).map_err(|refusal| {
        let problem = format_args!("it is not safe to stop {server}: {refusal}");
        Failure::new(Exit::CannotStop, problem)
    })
}

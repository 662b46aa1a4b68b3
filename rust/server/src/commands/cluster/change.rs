//! Adds, removes and drains servers, and transfers leadership.

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_api::{DrainServer, Endpoint};
use synced_protocol::{id::ServerId, store::MemberAddress};
use synced_server_core::requests::{
    self, AddServers, GetStatus, InRoom, NewServer, NewServers, RemoveServers, ServerIds,
    ServerStatus,
};

use super::{folder::ClusterFolder, new_servers::new_servers};
use crate::{
    cli::{Add, Drain, Remove, Transfer},
    commands::{admin_client::AdminClient, room_list::all_rooms},
    config::{
        checks,
        server_list::{ServerList, server_id},
    },
    exit::{Exit, Failure},
    output,
};

/// The timeout for a change. A new server may have a long log to catch up on.
const CHANGE_TIME_MAX: Duration = Duration::from_secs(120);
/// A transfer is requested again after this time, since the new leader may have lost leadership
/// immediately.
const TRANSFER_TIME_MAX: Duration = Duration::from_secs(1);
/// The number of rejected transfers to tolerate. The target may already be the leader, or be
/// briefly unreachable.
const DECLINED_MAX: u32 = 3;
/// An incomplete change is requested again after this time.
const CHANGE_RETRY_INTERVAL: Duration = Duration::from_secs(3);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The interval for checks that list all rooms.
const ROOM_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Adds servers to the cluster.
///
/// # Errors
/// Fails if a new server is unreachable or does not catch up in time, or if the leader rejects the
/// change.
pub(crate) fn add(options: &Add) -> Result<(), Failure> {
    let mut folder = ClusterFolder::open(&options.directory.directory)?;
    let new_servers = new_servers(&folder, options)?;
    let operator = folder.admin_client()?;
    for member in &new_servers {
        check_running(&folder, &operator, member)?;
    }
    let servers = new_servers.iter().cloned().map(NewServer::from).collect();
    let request = AddServers(NewServers { servers });
    let numbers: Vec<_> = new_servers
        .iter()
        .map(|member| member.peer.server.0)
        .collect();
    let have_joined = |all: &[u16]| numbers.iter().all(|number| all.contains(number));
    let count = change(&operator, &request, have_joined)?;
    let mut servers = folder.file().servers.without(&numbers);
    servers.0.extend(new_servers);
    folder.save_servers(servers)?;
    output::print(&format!(
        "added {}; the cluster has {count} servers\n",
        in_words(&numbers)
    ))
}

/// Removes servers from the cluster.
pub(crate) fn remove(options: &Remove) -> Result<(), Failure> {
    let mut folder = ClusterFolder::open(&options.directory.directory)?;
    let numbers: Vec<_> = options
        .server
        .iter()
        .map(|number| server_id(*number).0)
        .collect();
    for number in &numbers {
        member(&folder, ServerId(*number))?;
    }
    let stay: ServerList = folder.file().servers.without(&numbers);
    checks::number(stay.0.len()).map_err(|what| {
        Failure::configuration(format_args!(
            "--server would leave an invalid \
            cluster size: {what}"
        ))
    })?;
    let operator = folder.admin_client()?;
    let request = RemoveServers(ServerIds {
        servers: numbers.clone(),
    });
    let have_left = |all: &[u16]| numbers.iter().all(|number| !all.contains(number));
    let count = change(&operator, &request, have_left)?;
    folder.save_servers(stay)?;
    let numbers = in_words(&numbers);
    output::print(&format!(
        "removed {numbers}, which can now be stopped; the cluster has {count} servers\n"
    ))
}

/// Transfers leadership.
pub(crate) fn transfer(options: &Transfer) -> Result<(), Failure> {
    let folder = ClusterFolder::open(&options.directory.directory)?;
    let operator = folder.admin_client()?;
    let wanted = options.to.map(server_id);
    let to = wanted.map(|server| server.0);
    let room = options.room.and_then(|room| room.0);
    let request = InRoom::new(room, requests::Transfer { to });
    if let Some(room) = room {
        let requests::Transferred { from, to } = operator.ask(&request)?;
        let already = if from == Some(to) { "already " } else { "" };
        return output::print(&format!("server {to} {already}leads room {room}\n"));
    }
    let deadline = Instant::now() + CHANGE_TIME_MAX;
    let mut tries = 0;
    while Instant::now() < deadline {
        let to = match (operator.ask(&request), wanted) {
            (Ok(answer), _) => ServerId(answer.to),
            // The target is already the leader, or is unreachable at the moment.
            (Err(_), Some(wanted)) if tries < DECLINED_MAX => wanted,
            (Err(failure), _) => return Err(failure),
        };
        tries += 1;
        if leads_within(&operator, to, TRANSFER_TIME_MAX) {
            return output::print(&format!("{to} is the leader\n"));
        }
    }
    Err(timed_out())
}

/// Moves a server's players and rooms to the other servers.
pub(crate) fn drain(options: &Drain) -> Result<(), Failure> {
    let folder = ClusterFolder::open(&options.directory.directory)?;
    let server = server_id(options.server);
    let member = member(&folder, server)?;
    let operator = folder.admin_client()?;
    let address = &member.peer.address;
    let unanswered = |error| Failure::new(Exit::Unanswered, format_args!("{server}: {error}"));
    let request = DrainServer { server: server.0 };
    operator.ask_at(address, &request).map_err(unanswered)?;
    let status = || operator.ask_at(address, &GetStatus {}).map_err(unanswered);
    let deadline = Instant::now() + CHANGE_TIME_MAX;
    while status()?.server.served > 0 {
        if Instant::now() > deadline {
            return Err(timed_out());
        }
        thread::sleep(CHECK_INTERVAL);
    }
    let kept = wait_for_rooms(&operator, server)?;
    let kept = match kept {
        0 => String::new(),
        kept => format!(
            "it keeps its replicas of {kept} rooms, since no other server is free to hold them\n"
        ),
    };
    output::print(&format!(
        "{server} has no players, and accepts none until it restarts\n{kept}"
    ))
}

/// Waits until a drained server holds only rooms that no other server can take, and returns their
/// number. The timeout restarts whenever a room has moved.
fn wait_for_rooms(operator: &AdminClient, server: ServerId) -> Result<usize, Failure> {
    let (mut fewest, mut deadline) = (usize::MAX, Instant::now());
    loop {
        let statuses = operator.statuses();
        let usable = statuses.iter().filter(|(_, status)| {
            status
                .server
                .cluster
                .as_ref()
                .is_some_and(|cluster| !cluster.drained && cluster.failure.is_none())
        });
        let usable: Vec<u16> = usable.map(|(usable, _)| usable.0).collect();
        let mut held = all_rooms(operator)?;
        held.retain(|room| room.servers.contains(&server.0));
        let movable = held.iter().filter(|room| {
            let is_leaving = !room.target.is_empty() && !room.target.contains(&server.0);
            is_leaving || usable.iter().any(|other| !room.servers.contains(other))
        });
        match movable.count() {
            0 => return Ok(held.len()),
            count if count < fewest => {
                (fewest, deadline) = (count, Instant::now() + CHANGE_TIME_MAX)
            }
            _ if Instant::now() > deadline => return Err(timed_out()),
            _ => {}
        }
        thread::sleep(ROOM_CHECK_INTERVAL);
    }
}

pub(super) fn member(folder: &ClusterFolder, server: ServerId) -> Result<&MemberAddress, Failure> {
    let mut members = folder.servers().iter();
    let member = members.find(|member| member.peer.server == server);
    member.ok_or_else(|| {
        Failure::configuration(format_args!(
            "{server} is not in cluster {}; see `synced status`",
            folder.file().id.0
        ))
    })
}

/// Returns whether `server` becomes the leader within `time_max`.
fn leads_within(operator: &AdminClient, server: ServerId, time_max: Duration) -> bool {
    let deadline = Instant::now() + time_max;
    loop {
        if operator.leader() == Some(server) {
            return true;
        }
        if Instant::now() > deadline {
            return false;
        }
        thread::sleep(CHECK_INTERVAL);
    }
}

pub(super) fn check_running(
    folder: &ClusterFolder,
    operator: &AdminClient,
    member: &MemberAddress,
) -> Result<(), Failure> {
    let status = operator.ask_at(&member.peer.address, &GetStatus {});
    let status = status.map_err(|error| {
        let server = member.peer.server;
        Failure::new(
            Exit::Unanswered,
            format_args!(
                "{server} does not respond at {}: {error}; start it on that host with `synced \
                 serve --config {}`, then repeat this command",
                member.peer.address,
                folder.server_config(server).display()
            ),
        )
    })?;
    let is_newer =
        |(_, other): &(_, ServerStatus)| other.versions.format > status.versions.newest_format;
    if operator.statuses().iter().any(is_newer) {
        return Err(Failure::new(
            Exit::Declined,
            format_args!(
                "{} cannot read the cluster's format; update its program, then repeat this command",
                member.peer.server
            ),
        ));
    }
    Ok(())
}

/// Requests a membership change, and returns the number of servers once it is complete. The
/// request is repeated, since a leader change can drop it.
pub(super) fn change(
    operator: &AdminClient,
    request: &impl Endpoint,
    is_complete: impl Fn(&[u16]) -> bool,
) -> Result<usize, Failure> {
    operator.ask(request)?;
    let deadline = Instant::now() + CHANGE_TIME_MAX;
    let mut asked_at = Instant::now();
    while Instant::now() < deadline {
        // Only the directory's leader is sure to know whether the change is complete.
        for (server, status) in operator.statuses() {
            if let Some(cluster) = &status.server.cluster
                && cluster.directory_leader == Some(server.0)
                && !cluster.changing
                && is_complete(&cluster.servers)
            {
                return Ok(cluster.servers.len());
            }
        }
        if asked_at.elapsed() > CHANGE_RETRY_INTERVAL {
            asked_at = Instant::now();
            // The leader rejects this request while the change is in progress.
            let _ = operator.ask(request);
        }
        thread::sleep(CHECK_INTERVAL);
    }
    Err(timed_out())
}

fn in_words(numbers: &[u16]) -> String {
    let numbers: Vec<_> = numbers.iter().map(u16::to_string).collect();
    let noun = if numbers.len() == 1 {
        "server"
    } else {
        "servers"
    };
    format!("{noun} {}", numbers.join(", "))
}

fn timed_out() -> Failure {
    Failure::new(
        Exit::Unanswered,
        format_args!(
            "the change did not complete within {} s; check `synced status`",
            CHANGE_TIME_MAX.as_secs()
        ),
    )
}

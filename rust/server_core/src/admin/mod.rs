//! Handles the requests of operators.
//!
//! A request is JSON, such as `{"do":"status"}` or `{"do":"transfer","to":2}`. The response is
//! `{"ok": ..}` or `{"error": ".."}`, with `leader` and `leader_address` if the request must be
//! sent to another server. The HTTP API translates its routes into these requests.

mod backup;
mod players;
mod recent;
mod repair;
mod request;
mod rooms;
mod servers;
pub(crate) mod status;

use bytes::Bytes;
use serde_json::{Value, json};
use synced_consensus::ChangeError;
use synced_events::Follower;
use synced_protocol::{
    id::{GroupId, ServerId},
    message::JoinKeyHash,
    time::Micros,
};

use self::{
    backup::Backups,
    recent::RecentLatencies,
    request::{HAS_TRANSACTIONS, Request, RequestError, Target},
};
use crate::{
    cluster::Cluster,
    directory::state::Opened,
    game_server::GameServerStatus,
    lobby::Lobby,
    room::{Room, io::RoomIo},
    rooms::{Availability, Rooms, io::ServerIo, referral::referral},
};

const REQUESTS: &str = "ask for status, members, players, kick, bans, ban, unban, respawn, despawn, backup, \
    restore, rooms, room, led, create_room, close_room, move_room, ticket, transfer, drain, add or remove";
const NO_LEASE: &str = "the leader has no valid lease, because the other servers respond too slowly: \
    reduce their load, or raise election_ticks above the round-trip time between them";
const NO_OTHER_SERVER: &str =
    "no other server accepts players: restart a drained server, or wait until another one is up";

#[derive(Debug, Default)]
pub(crate) struct Admin {
    backups: Backups,
    recent: RecentLatencies,
    /// The key of the last request for a room that the directory has refused.
    refused: Option<JoinKeyHash>,
    game_servers: Vec<GameServerStatus>,
}

impl Admin {
    /// Executes a request and returns the response.
    pub(crate) fn respond(
        &mut self,
        request: &[u8],
        rooms: &mut Rooms,
        lobby: &Lobby,
        io: &mut ServerIo<'_>,
    ) -> Bytes {
        let request = serde_json::from_slice(request)
            .map_err(|error| format!("invalid request: {error}; {REQUESTS}").into());
        let response = match request.and_then(|request| self.execute(request, rooms, lobby, io)) {
            Ok(value) => json!({ "ok": value }),
            Err(error) => json!(error),
        };
        response.to_string().into()
    }

    pub(crate) fn set_game_servers(&mut self, statuses: Vec<GameServerStatus>) {
        self.game_servers = statuses;
    }

    pub(crate) fn on_decided(&mut self, key: JoinKeyHash, opened: Opened) {
        if opened == Opened::Nothing {
            self.refused = Some(key);
        }
    }

    fn execute(
        &mut self,
        request: Request,
        held: &mut Rooms,
        lobby: &Lobby,
        io: &mut ServerIo<'_>,
    ) -> Result<Value, RequestError> {
        match request {
            Request::Status => {
                let mut status = status::status(held, lobby, &self.game_servers, io);
                status["recent"] = self.recent.summarize(io.now, held.latencies());
                Ok(status)
            }
            Request::Members => Ok(servers::list(io)),
            Request::Ticket { room } => rooms::ticket(room.as_deref(), io),
            Request::Players { room } => {
                let ids = selected(room.as_deref(), true, held, io)?;
                Ok(ids
                    .into_iter()
                    .filter_map(|id| held.with_room(id, io, |room, io| players::list(room, io)))
                    .flatten()
                    .collect())
            }
            Request::Kick {
                who,
                ban_s,
                reason,
                room,
            } => {
                let ids = selected(
                    room.as_deref(),
                    matches!(who, Target::Account(_) | Target::Address(_)),
                    held,
                    io,
                )?;
                players::kick(&who, Micros::from_secs(ban_s), &reason, &ids, held, io)
            }
            Request::Bans => Ok(json!({"bans": io.port.bans().all()})),
            Request::Ban { bans } => {
                io.port
                    .bans_mut()
                    .add(io.cluster.session_time(io.now), bans);
                Ok(json!({}))
            }
            Request::Unban { who } => players::unban(&who, io.port),
            Request::Respawn { below, room } => {
                as_leader(room.as_deref(), true, held, io, |room, io| {
                    Ok(repair::respawn(below.as_deref(), room, io)?)
                })
            }
            Request::Despawn { who, room } => {
                as_leader(room.as_deref(), true, held, io, |room, io| {
                    Ok(repair::despawn(&who, room, io)?)
                })
            }
            Request::Backup { from, room } => {
                let mut response = as_leader(room.as_deref(), from == 0, held, io, |room, io| {
                    Ok(self.backups.next_parts(from, room.world(), io)?)
                })?;
                response["room"] = rooms::describe(rooms::find(room.as_deref(), io)?);
                Ok(response)
            }
            Request::Restore {
                from,
                part,
                last,
                room,
                game,
            } => as_leader(room.as_deref(), false, held, io, |room, io| {
                if let Some(game) = game.filter(|game| *game != io.game().name) {
                    return Err(format!(
                        "the backup is of the game {game:?}, but the room belongs to {:?}",
                        io.game().name
                    )
                    .into());
                }
                backup::restore(from, &part, last, room, io)
            }),
            Request::Rooms { from } => Ok(rooms::list(from, io)),
            Request::Room { room } => Ok(rooms::entry(rooms::find(room.as_deref(), io)?, io)),
            Request::Led { rooms } => Ok(rooms::led(rooms, held, io)),
            Request::CreateRoom(new) => rooms::create(*new, self.refused, io),
            Request::CloseRoom { room, force } => rooms::close(&room, force, io, |io| {
                as_leader(Some(&room), false, held, io, |room, io| {
                    room.seal(io)
                        .ok_or_else(|| RequestError::temporary(HAS_TRANSACTIONS))
                })
            }),
            Request::MoveRoom { room, to } => rooms::move_to(&room, &to, io),
            Request::Drain => drain(held, io),
            Request::Transfer { to, room } => {
                as_leader(room.as_deref(), false, held, io, |_, io| {
                    transfer(to.map(ServerId), io)
                })
            }
            Request::Add { servers } => servers::add(servers, io),
            Request::Remove { servers } => servers::remove(&servers, io),
        }
    }
}

/// Starts watching a room that this server leads, and returns its present state. The error is the
/// response that a request would get.
pub(crate) fn watch(
    code: Option<&str>,
    held: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<(GroupId, Follower), Value> {
    let watched = as_leader(code, true, held, io, |room, io| {
        io.feed.watch(io.cluster.id());
        Ok((
            io.cluster.id(),
            Follower::new(room.world().clone(), io.timestamp()),
        ))
    });
    watched.map_err(|error| json!(error))
}

/// Returns the room with a code. Without a code, returns the default room or, if `may_be_all`,
/// every room.
fn selected(
    code: Option<&str>,
    may_be_all: bool,
    held: &Rooms,
    io: &ServerIo<'_>,
) -> Result<Vec<GroupId>, RequestError> {
    if code.is_some() || !may_be_all {
        return Ok(vec![rooms::find(code, io)?.id]);
    }
    let in_play = io
        .directory
        .state()
        .rooms_from(GroupId::DEFAULT_ROOM)
        .filter(|room| {
            room.settings.is_none() || room.status.players > 0 || held.world(room.id).is_some()
        });
    Ok(in_play.map(|room| room.id).collect())
}

/// Runs `action` if this server leads a room, and otherwise names the server to ask. Only a leader
/// with a valid lease is certain to have all commits.
fn as_leader<T>(
    code: Option<&str>,
    needs_lease: bool,
    held: &mut Rooms,
    io: &mut ServerIo<'_>,
    action: impl FnOnce(&mut Room, &mut RoomIo<'_>) -> Result<T, RequestError>,
) -> Result<T, RequestError> {
    let record = rooms::find(code, io)?;
    if held.open(record.id, io) == Availability::Elsewhere {
        return Err(not_leader(referral(record, io.cluster).go_to, io.cluster));
    }
    held.keep_awake(record.id, io);
    let result = held.with_room(record.id, io, |room, io| {
        if !io.cluster.is_leader() {
            Err(not_leader(io.cluster.membership().leader(), io.cluster))
        } else if needs_lease && !io.cluster.leads(io.now) {
            Err(RequestError::temporary(NO_LEASE))
        } else {
            action(room, io)
        }
    });
    result.unwrap_or_else(|| Err(RequestError::temporary("the room is being loaded")))
}

fn drain(held: &mut Rooms, io: &mut ServerIo<'_>) -> Result<Value, RequestError> {
    let has_players = held
        .loaded_ids()
        .into_iter()
        .filter_map(|id| held.world(id))
        .any(|world| world.players().len() > 0);
    if has_players && !io.cluster.any_peer_accepts_players(io.now) {
        return Err(NO_OTHER_SERVER.to_owned().into());
    }
    io.cluster.begin_drain(io.now);
    Ok(json!({}))
}

/// Transfers the leadership of a room. That of the directory follows the default room's, so that
/// one command takes both from a server.
fn transfer(to: Option<ServerId>, io: &mut RoomIo<'_>) -> Result<Value, RequestError> {
    let id = io.cluster.id();
    let to = io
        .cluster
        .consensus_mut()
        .transfer(id, to)
        .map_err(|error| match error {
            ChangeError::NotLeader { leader } => not_leader(leader, io.cluster),
            error => error.to_string().into(),
        })?;
    if id == GroupId::DEFAULT_ROOM {
        let _ = io
            .cluster
            .consensus_mut()
            .transfer(GroupId::DIRECTORY, Some(to));
    }
    Ok(json!({ "to": to.0 }))
}

fn not_leader(leader: Option<ServerId>, cluster: &Cluster) -> RequestError {
    let member = leader.and_then(|leader| cluster.address_of(leader));
    RequestError {
        error: ChangeError::NotLeader { leader }.to_string(),
        kind: None,
        leader: Some(leader.map(|leader| leader.0)),
        leader_address: member.map(|member| member.peer.address.clone()),
    }
}

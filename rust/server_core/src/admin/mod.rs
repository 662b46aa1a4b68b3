//! Executes the [requests](crate::requests) of operators.

pub(crate) mod backup;
mod creation;
mod cuts;
mod dormant;
mod maintenance;
mod players;
mod recent;
mod recovery;
mod repair;
mod reports;
mod rooms;
mod servers;
pub(crate) mod status;
mod stored_data;
mod survey;
mod upgrade;

use bytes::Bytes;
use synced_consensus::ChangeError;
use synced_events::Follower;
use synced_protocol::{
    id::{GroupId, ServerId},
    message::JoinKeyHash,
    peer::RequestId,
    time::Micros,
};

use self::{backup::Backups, cuts::Cuts, recent::LatencyWindow, rooms::HAS_TRANSACTIONS};
use crate::{
    cluster::Cluster,
    directory::state::Opened,
    game_server::GameServerStatus,
    lobby::Lobby,
    requests::{
        BackupParts, CloseRoom, Empty, ErrorKind, GetBackupParts, InRoom, Kick, ListRoomBans,
        Operation, Player, Repair, Request, RequestError, RoomRef, ServerStatus, Transferred, Who,
        encode_answer,
    },
    room::{Room, io::RoomIo},
    room_table::{Availability, Rooms, io::ServerIo, referral::referral},
};

const NO_QUORUM: &str =
    "most of the room's servers do not answer its leader: check `synced status`";
const NO_TIME: &str = "the leader has not synchronized its clock yet";
const NO_OTHER_SERVER: &str =
    "no other server accepts players: restart a drained server, or wait until another one is up";

/// What a request needs of a room's leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Leadership {
    /// The request arrived at this time, and reads the world. Only a leader that a quorum has
    /// confirmed since then is certain to have all earlier commits.
    ConfirmedSince(Micros),
    Assumed,
}

/// A request that has no response yet.
#[derive(Debug)]
pub(crate) struct PendingRequest {
    pub(crate) id: RequestId,
    pub(crate) bytes: Bytes,
    pub(crate) arrived_at: Micros,
}

#[derive(Debug, Default)]
pub(crate) struct Admin {
    /// The requests that wait for a quorum, oldest first.
    waiting: Vec<PendingRequest>,
    backups: Backups,
    cuts: Cuts,
    recent: LatencyWindow,
    /// The key of the last request for a room that the directory has refused.
    refused: Option<JoinKeyHash>,
    game_servers: Vec<GameServerStatus>,
    warnings: Vec<String>,
}

impl Admin {
    /// Executes a request and sends the response, unless the request must wait for a quorum.
    pub(crate) fn respond(
        &mut self,
        pending: PendingRequest,
        rooms: &mut Rooms,
        lobby: &Lobby,
        io: &mut ServerIo<'_>,
    ) {
        let confirmed = Leadership::ConfirmedSince(pending.arrived_at);
        match Request::decode(&pending.bytes)
            .and_then(|request| self.execute(request, confirmed, rooms, lobby, io))
        {
            Ok(response) => io.cluster.respond(pending.id, response),
            Err(error) if error.awaits_quorum(io.now.since(pending.arrived_at)) => {
                self.waiting.push(pending)
            }
            Err(error) => io.cluster.respond(pending.id, error.encode()),
        }
    }

    pub(crate) fn take_waiting(&mut self) -> Vec<PendingRequest> {
        std::mem::take(&mut self.waiting)
    }

    pub(crate) const fn cuts(&mut self) -> &mut Cuts {
        &mut self.cuts
    }

    pub(crate) fn set_warnings(&mut self, warnings: Vec<String>) {
        self.warnings = warnings;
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
        confirmed: Leadership,
        held: &mut Rooms,
        lobby: &Lobby,
        io: &mut ServerIo<'_>,
    ) -> Result<Bytes, RequestError> {
        match request {
            Request::Status(request) => answer(request, |_| Ok(self.status(held, lobby, io))),
            Request::Members(request) => answer(request, |_| Ok(servers::list(io))),
            Request::Add(request) => answer(request, |request| servers::add(request.0.servers, io)),
            Request::Remove(request) => {
                answer(request, |request| servers::remove(&request.0.servers, io))
            }
            Request::Maintenance(request) => answer(request, |_| {
                lead_directory(io).map(|()| maintenance::status(io))
            }),
            Request::Announce(request) => answer(request, |request| {
                lead_directory(io).and_then(|()| maintenance::announce(&request, io))
            }),
            Request::CancelMaintenance(request) => answer(request, |_| {
                lead_directory(io).and_then(|()| maintenance::cancel(io))
            }),
            Request::Finalize(request) => answer(request, |_| {
                lead_directory(io).and_then(|()| upgrade::finalize(io))
            }),
            Request::Drain(request) => answer(request, |_| drain(held, io)),
            Request::Players(request) => {
                answer(request, |request| list_players(request.room, held, io))
            }
            Request::Kick(request) => answer(request, |request| {
                players::kick(&request, &kicked_from(&request, held, io)?, held, io)
            }),
            Request::FindBan(request) => {
                answer(request, |request| players::find_ban(&request.who, io))
            }
            Request::RoomBans(request) => answer(request, |ListRoomBans { room: name }| {
                let code = RoomRef::from(rooms::find(&name, io)?.name().0).to_string();
                as_leader(&name, confirmed, held, io, |room, io| {
                    let now = io.cluster.session_time(io.now);
                    Ok(players::room_bans(&code, now, room.world()))
                })
            }),
            Request::Ban(request) => answer(request, |request| players::add_ban(request.ban, io)),
            Request::Unban(request) => {
                answer(request, |request| players::lift_ban(request.ban, io))
            }
            Request::UnbanInRoom(request) => answer(request, |request| {
                as_leader(&request.room, confirmed, held, io, |room, io| {
                    players::lift_room_ban(&request, room, io)
                })
            }),
            Request::Reports(request) => answer(request, |_| Ok(reports::list(io))),
            Request::Report(request) => {
                answer(request, |request| reports::details(&request.report, io))
            }
            Request::ReportVoice(request) => {
                answer(request, |request| reports::voice(&request.report, io))
            }
            Request::BanReported(request) => answer(request, |request| reports::ban(&request, io)),
            Request::DismissReport(request) => {
                answer(request, |request| reports::dismiss(request.report, io))
            }
            Request::ForgetReporter(request) => answer(request, |request| {
                reports::forget_reporter(&request.identity, io)
            }),
            Request::EraseHistory(request) => answer(request, |request| {
                stored_data::erase_history(request.key, io)
            }),
            Request::Identity(request) => answer(request, |request| {
                stored_data::identity(&request.account, io)
            }),
            Request::Rooms(request) => answer(request, |request| Ok(rooms::list(request.from, io))),
            Request::Room(request) => answer(request, |request| {
                Ok(rooms::entry(rooms::find(&request.room, io)?, io))
            }),
            Request::Led(request) => {
                answer(request, |request| Ok(rooms::led(request.rooms, held, io)))
            }
            Request::Ticket(request) => answer(request, |request| rooms::ticket(&request.room, io)),
            Request::CreateRoom(request) => answer(request, |request| {
                creation::create(request, self.refused, io)
            }),
            Request::CloseRoom(request) => {
                answer(request, |request| close_room(&request, held, io))
            }
            Request::MoveRoom(request) => answer(request, |request| {
                rooms::move_to(&request.room, &request.body.to, io)
            }),
            Request::Transfer(request) => answer(request, |InRoom { room, body }| {
                transfer(&room, body.to.map(ServerId), held, io)
            }),
            Request::Set(request) => answer(request, |request| {
                as_leader(&request.room, confirmed, held, io, |room, io| {
                    stored_data::set(&request, room, io)
                })
            }),
            Request::CurrentRooms(request) => answer(request, |request| {
                rooms::require_current(io).map(|()| rooms::list(request.0.from, io))
            }),
            Request::FindIdentity(request) => answer(request, |request| {
                stored_data::admit_load(&request.room, io)?;
                as_leader(&request.room, confirmed, held, io, |room, io| {
                    Ok(stored_data::find(&request, room, io))
                })
            }),
            Request::EraseIdentity(request) => answer(request, |request| {
                as_leader(&request.room, confirmed, held, io, |room, io| {
                    stored_data::erase(&request, room, io)
                })
            }),
            Request::Respawn(request) => answer(request, |Repair { room, key, body }| {
                as_leader(&room, confirmed, held, io, |room, io| {
                    repair::respawn(key, body.below.as_deref(), room, io)
                })
            }),
            Request::Despawn(request) => answer(request, |Repair { room, key, body }| {
                as_leader(&room, confirmed, held, io, |room, io| {
                    repair::despawn(key, &body.who, room, io)
                })
            }),
            Request::DeleteDormant(request) => answer(request, |Repair { room, key, body }| {
                as_leader(&room, confirmed, held, io, |room, io| {
                    dormant::delete(key, &body, room, io)
                })
            }),
            Request::Service(request) => answer(request, |_| backup::describe_service(io)),
            Request::Secret(request) => answer(request, |_| Ok(io.secret.reveal())),
            Request::HoldCut(request) => {
                answer(request, |request| Ok(self.cuts.hold(request.cut, io.now)))
            }
            Request::Copies(request) => {
                answer(request, |request| Ok(self.cuts.copies(&request, held, io)))
            }
            Request::CopyParts(request) => {
                answer(request, |request| self.cuts.parts(&request, held, io))
            }
            Request::ReleaseCut(request) => {
                answer(request, |request| Ok(self.cuts.release(request.cut)))
            }
            Request::RecoverRoom(request) => {
                answer(request, |request| recovery::recover(&request, held, io))
            }
            Request::Backup(request) => answer(request, |request| {
                self.back_up(&request, confirmed, held, io)
            }),
            Request::Restore(request) => answer(request, |request| {
                as_leader(&request.room, Leadership::Assumed, held, io, |room, io| {
                    backup::restore(&request, room, io)
                })
            }),
        }
    }

    fn status(&mut self, held: &Rooms, lobby: &Lobby, io: &ServerIo<'_>) -> ServerStatus {
        ServerStatus {
            recent: Some(self.recent.summarize(io.now, held.latencies())),
            warnings: self.warnings.clone(),
            ..status::status(held, lobby, &self.game_servers, io)
        }
    }

    fn back_up(
        &mut self,
        GetBackupParts { from, room }: &GetBackupParts,
        confirmed: Leadership,
        held: &mut Rooms,
        io: &mut ServerIo<'_>,
    ) -> Result<BackupParts, RequestError> {
        // Only the first request reads the world.
        let leadership = match from {
            0 => confirmed,
            _ => Leadership::Assumed,
        };
        let mut next = as_leader(room, leadership, held, io, |room, io| {
            Ok(self.backups.next_parts(*from, room.world(), io)?)
        })?;
        next.backup.room = rooms::describe(rooms::find(room, io)?);
        Ok(next)
    }
}

/// Runs a handler, which must return the type of answer that the request's clients expect.
fn answer<R: Operation>(
    request: R,
    handler: impl FnOnce(R) -> Result<R::Answer, RequestError>,
) -> Result<Bytes, RequestError> {
    handler(request).map(|answer| encode_answer(&answer))
}

/// Starts watching a room that this server leads, and returns its present state.
pub(crate) fn watch(
    room: &RoomRef,
    asked_at: Micros,
    held: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<(GroupId, Follower), RequestError> {
    let confirmed = Leadership::ConfirmedSince(asked_at);
    as_leader(room, confirmed, held, io, |room, io| {
        io.feed.watch(io.cluster.id());
        Ok((
            io.cluster.id(),
            Follower::new(room.world().clone(), io.timestamp()),
        ))
    })
}

fn list_players(
    room: Option<String>,
    held: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<Vec<Player>, RequestError> {
    let ids = selected(room.map(RoomRef::from), held, io)?.into_iter();
    let lists = ids.filter_map(|id| held.with_room(id, io, |room, io| players::list(room, io)));
    Ok(lists.flatten().collect())
}

/// Returns the rooms that a kick applies to. Ids and names are unique only within one room.
fn kicked_from(kick: &Kick, held: &Rooms, io: &ServerIo<'_>) -> Result<Vec<GroupId>, RequestError> {
    let room = kick.room.clone().map(RoomRef::from);
    match kick.who {
        Who::Player(_) | Who::Name(_) => selected(Some(room.unwrap_or_default()), held, io),
        Who::Account(_) | Who::Address(_) => selected(room, held, io),
    }
}

/// Returns one room, or for `None` every room that may have players.
fn selected(
    room: Option<RoomRef>,
    held: &Rooms,
    io: &ServerIo<'_>,
) -> Result<Vec<GroupId>, RequestError> {
    if let Some(room) = room {
        return Ok(vec![rooms::find(&room, io)?.id]);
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

/// Runs `action` if this server leads a room, and otherwise names the server to ask.
fn as_leader<T>(
    room: &RoomRef,
    leadership: Leadership,
    held: &mut Rooms,
    io: &mut ServerIo<'_>,
    action: impl FnOnce(&mut Room, &mut RoomIo<'_>) -> Result<T, RequestError>,
) -> Result<T, RequestError> {
    let record = rooms::find(room, io)?;
    if held.open(record.id, io) == Availability::Elsewhere {
        return Err(not_leader(referral(record, io.cluster).go_to, io.cluster));
    }
    held.keep_awake(record.id, io);
    if held.leader(record.id).is_none() {
        // A room that was just loaded is idle, so its own timeout takes a hundred ticks.
        io.cluster.consensus_mut().campaign(record.id, io.now);
    }
    let result = held.with_room(record.id, io, |room, io| {
        if !io.cluster.is_leader() {
            return Err(not_leader(io.cluster.membership().leader(), io.cluster));
        }
        if let Leadership::ConfirmedSince(since) = leadership {
            confirm(since, io)?;
        }
        action(room, io)
    });
    result.unwrap_or_else(|| Err(RequestError::temporary("the room is being loaded")))
}

fn confirm(since: Micros, io: &mut RoomIo<'_>) -> Result<(), RequestError> {
    let id = io.cluster.id();
    if !io.cluster.is_synced() {
        Err(RequestError::temporary(NO_TIME))
    } else if (io.cluster.consensus_mut()).confirm_leadership(id, io.now, since) {
        Ok(())
    } else {
        Err(RequestError {
            kind: Some(ErrorKind::NoQuorum),
            ..RequestError::temporary(NO_QUORUM)
        })
    }
}

/// Names the directory's leader unless that is this server, because any other copy may lag.
fn lead_directory(io: &ServerIo<'_>) -> Result<(), RequestError> {
    let directory = io.cluster.directory();
    if directory.is_leader() {
        Ok(())
    } else {
        Err(not_leader(directory.leader(), io.cluster))
    }
}

fn close_room(
    request: &CloseRoom,
    held: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<Empty, RequestError> {
    rooms::close(request, io, |io| {
        as_leader(&request.room, Leadership::Assumed, held, io, |room, io| {
            room.seal(io)
                .ok_or_else(|| RequestError::temporary(HAS_TRANSACTIONS))
        })
    })
}

fn drain(held: &mut Rooms, io: &mut ServerIo<'_>) -> Result<Empty, RequestError> {
    let has_players = held
        .loaded_ids()
        .into_iter()
        .filter_map(|id| held.world(id))
        .any(|world| world.player_count() > 0);
    if has_players && !io.cluster.any_peer_accepts_players(io.now) {
        return Err(NO_OTHER_SERVER.into());
    }
    io.cluster.begin_drain(io.now);
    Ok(Empty {})
}

/// Transfers the leadership of a room, and makes the new leader the room's preferred one.
fn transfer(
    room: &RoomRef,
    to: Option<ServerId>,
    held: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<Transferred, RequestError> {
    let (record, own) = (rooms::find(room, io)?, io.cluster.directory().own_id());
    if let Some(server) = to.filter(|server| io.cluster.is_drained(*server)) {
        return Err(format!("to: {server} is drained, so choose another server").into());
    }
    if record.settings.is_some() && record.target.len() == 1 && to != record.target.first().copied()
    {
        return Err("the room has only one server: move it with `synced rooms move`".into());
    }
    let to = as_leader(room, Leadership::Assumed, held, io, |_, io| match to {
        Some(server) if server == own => Ok(own),
        to => begin_transfer(to, io),
    })?;
    if let Some(change) = rooms::prefer(record, to)? {
        let unconfirmed = rooms::submit(change, io);
        if to == own {
            return Err(unconfirmed);
        }
    }
    let from = Some(own.0);
    Ok(Transferred { from, to: to.0 })
}

/// The leadership of the directory follows the default room's, so that one command takes both from
/// a server.
fn begin_transfer(to: Option<ServerId>, io: &mut RoomIo<'_>) -> Result<ServerId, RequestError> {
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
    Ok(to)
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

//! Handles the requests of operators.
//!
//! A request is JSON, such as `{"do":"status"}` or `{"do":"transfer","to":2}`. The response is
//! `{"ok": ..}` or `{"error": ".."}`, with `leader` and `leader_address` if the request must be
//! sent to another server.

mod backup;
mod players;
mod repair;
mod request;
pub(crate) mod status;

use bytes::Bytes;
use serde_json::{Value, json};
use synced_consensus::ChangeError;
use synced_protocol::{id::ServerId, peer::PeerAddress, store::MemberAddress, time::Micros};

use self::{
    backup::Backups,
    request::{NewServer, Request, RequestError},
};
use crate::{
    cluster::Cluster,
    room::{Room, io::RoomIo},
};

const REQUESTS: &str = "ask for status, players, kick, unban, respawn, despawn, backup, transfer, \
    drain, add or remove";
const NO_LEASE: &str = "the leader has no valid lease, because the other servers respond too slowly: \
    reduce their load, or raise election_ticks above the round-trip time between them";
const NO_OTHER_SERVER: &str =
    "no other server accepts players: restart a drained server, or wait until another one is up";

#[derive(Debug, Default)]
pub(crate) struct Admin {
    backups: Backups,
}

impl Admin {
    /// Executes a request and returns the response.
    pub(crate) fn respond(
        &mut self,
        request: &[u8],
        room: &mut Room,
        io: &mut RoomIo<'_>,
    ) -> Bytes {
        let request = serde_json::from_slice(request)
            .map_err(|error| format!("invalid request: {error}; {REQUESTS}").into());
        let response = match request.and_then(|request| self.execute(request, room, io)) {
            Ok(value) => json!({ "ok": value }),
            Err(error) => json!(error),
        };
        response.to_string().into()
    }

    fn execute(
        &mut self,
        request: Request,
        room: &mut Room,
        io: &mut RoomIo<'_>,
    ) -> Result<Value, RequestError> {
        check_leadership(&request, io)?;
        Ok(match request {
            Request::Status => status::status(room, io),
            Request::Players => players::list(room.world(), io.gateway),
            Request::Kick { who, ban_s, reason } => {
                players::kick(&who, Micros::from_secs(ban_s), &reason, room, io)?
            }
            Request::Unban { who } => players::unban(&who, io.gateway)?,
            Request::Respawn { below } => repair::respawn(below.as_deref(), room, io)?,
            Request::Despawn { who } => repair::despawn(&who, room, io)?,
            Request::Backup { from } => self.backups.next_parts(from, room.world(), io)?,
            Request::Drain => {
                if room.world().players().len() > 0 && !io.cluster.any_peer_accepts_players(io.now)
                {
                    return Err(NO_OTHER_SERVER.to_owned().into());
                }
                io.gateway.begin_drain();
                room.redirect_all(io);
                json!({})
            }
            Request::Transfer { to } => {
                let to = io.cluster.transfer_leadership(to.map(ServerId));
                json!({ "to": to.map_err(|error| raft_error(&error, io.cluster))?.0 })
            }
            Request::Add { servers } => {
                let replaced: Vec<_> = servers.iter().map(|new| new.server).collect();
                change_members(&replaced, servers, io.cluster)?
            }
            Request::Remove { servers } => change_members(&servers, Vec::new(), io.cluster)?,
        })
    }
}

/// Only a leader with a valid lease may read or change the world, because only it is certain to
/// have all commits.
fn check_leadership(request: &Request, io: &RoomIo<'_>) -> Result<(), RequestError> {
    let cluster = &*io.cluster;
    match request {
        Request::Backup { .. } | Request::Respawn { .. } | Request::Despawn { .. }
            if !cluster.is_leader() =>
        {
            let leader = cluster.membership().leader();
            Err(raft_error(&ChangeError::NotLeader { leader }, cluster))
        }
        Request::Backup { from: 0 } | Request::Respawn { .. } | Request::Despawn { .. }
            if !cluster.leads(io.now) =>
        {
            Err(RequestError::temporary(NO_LEASE))
        }
        Request::Remove { .. } if cluster.is_elected() && !cluster.is_leader() => Err(
            RequestError::temporary("the new leader is not ready: try again in a moment"),
        ),
        _ => Ok(()),
    }
}

fn change_members(
    removed: &[u16],
    added: Vec<NewServer>,
    cluster: &mut Cluster,
) -> Result<Value, RequestError> {
    let members = cluster.membership().addresses().iter();
    let kept = members.filter(|member| !removed.contains(&member.peer.server.0));
    let added = added.into_iter().map(|new| MemberAddress {
        peer: PeerAddress {
            server: ServerId(new.server),
            address: new.peer,
        },
        players: new.players,
    });
    let servers: Vec<_> = kept.cloned().chain(added).collect();
    let voters: Vec<_> = servers.iter().map(|member| member.peer.server.0).collect();
    cluster
        .change_members(servers)
        .map_err(|error| raft_error(&error, cluster))?;
    Ok(json!({ "voters": voters }))
}

fn raft_error(error: &ChangeError, cluster: &Cluster) -> RequestError {
    if !matches!(error, ChangeError::NotLeader { .. }) {
        return error.to_string().into();
    }
    let leader = cluster.membership().leader();
    let member = leader.and_then(|leader| cluster.membership().address_of(leader));
    RequestError {
        error: error.to_string(),
        leader: Some(leader.map(|leader| leader.0)),
        leader_address: member.map(|member| member.peer.address.clone()),
    }
}

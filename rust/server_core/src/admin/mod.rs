//! Requests of operators, in JSON.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synced_consensus::{ChangeError, TargetMembers};
use synced_protocol::{
    id::ServerId,
    peer::{PeerAddress, RequestId},
    store::{Durability, MemberAddress},
    time::Micros,
};

use super::{config::GROUP, log::ReplicatedLog};
use crate::{removal::Who, server::Server};

const NO_LEASE: &str = "the leader cannot be sure that it still leads, since the others answer too late: relieve the machines, or raise election_ticks above the round trip between them";

/// A request.
#[derive(Debug, Deserialize)]
#[serde(tag = "do", rename_all = "lowercase", deny_unknown_fields)]
enum OperatorRequest {
    /// Returns this server's state.
    Status,
    /// Transfers leadership.
    Transfer {
        /// To this server, or to the one that has most of the log.
        to: Option<u16>,
    },
    /// Sends this server's players to the others, and takes no new ones until it is started again.
    Drain,
    /// Returns the players who are connected to this server.
    Players,
    /// Ends the stay of players who are connected to this server.
    Kick {
        who: Who,
        /// For how many seconds they are kept out.
        ban_s: u64,
        /// What they are told.
        reason: String,
    },
    /// Lets in again who is kept out.
    Pardon { who: String },
    /// Lets despawned nodes of the scenes come back.
    Respawn {
        /// Those at and below this path, if not all.
        below: Option<String>,
    },
    /// Removes what players have spawned.
    Despawn { who: Who },
    /// Returns parts of the world; the leader has all that is confirmed.
    Backup {
        /// The first of them.
        from: usize,
    },
    /// Adds servers to the cluster.
    Add {
        /// Their ids and addresses.
        servers: Vec<NewServer>,
    },
    /// Removes servers from the cluster.
    Remove {
        /// Their ids.
        servers: Vec<u16>,
    },
}

/// A server to be added.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct NewServer {
    server: u16,
    /// Its address for other servers, `host:port`.
    peer: String,
    /// Its address for players, `host:port`.
    players: String,
}

/// Why a request failed.
#[derive(Debug, Serialize)]
struct RequestError {
    /// What to do.
    error: String,
    /// The leader, if it must be asked instead; null if there is none at the moment, so that the request can be retried.
    #[serde(skip_serializing_if = "Option::is_none")]
    leader: Option<Option<u16>>,
    /// The leader's address for other servers and operators.
    #[serde(skip_serializing_if = "Option::is_none")]
    leader_address: Option<String>,
}

impl Server {
    pub(super) fn on_request(&mut self, now: Micros, request: RequestId, bytes: &[u8]) {
        let answer = self.answer_request(now, bytes);
        self.log.peers.respond(request, answer);
    }

    /// Answers a request of the operator of a server alone. Both are JSON.
    pub fn answer_operator(&mut self, now: Micros, request: &[u8]) -> Bytes {
        self.advance_to(now);
        let answer = self.answer_request(now, request);
        self.process_log(now);
        answer
    }

    fn answer_request(&mut self, now: Micros, bytes: &[u8]) -> Bytes {
        let answer = match serde_json::from_slice(bytes) {
            Ok(request) => self.handle_request(now, request),
            Err(error) => Err(RequestError::new(format!(
                "ask for status, players, kick, pardon, respawn, despawn, backup, transfer, drain, add or remove: {error}"
            ))),
        };
        let answer = match answer {
            Ok(value) => json!({ "ok": value }),
            Err(request_error) => json!(request_error),
        };
        answer.to_string().into()
    }

    fn handle_request(
        &mut self,
        now: Micros,
        request: OperatorRequest,
    ) -> Result<Value, RequestError> {
        match request {
            OperatorRequest::Status => Ok(json!({
                "node": self.stats(),
                "connections": self.connections.len(),
                "version": env!("CARGO_PKG_VERSION"),
                "durability": self.log.durability(),
                "bans": self.list_bans(now),
            })),
            OperatorRequest::Transfer { to } => {
                let to = to.map(ServerId);
                let transferred = self.log.consensus.transfer(GROUP, to);
                let to = transferred.map_err(|error| self.log.request_error(&error))?;
                Ok(json!({ "to": to.0 }))
            }
            OperatorRequest::Drain => {
                if self.world.players().len() > 0 && !self.log.peers.take_players(now) {
                    let what = "no other server takes players: start one that was drained again, or wait until one is up";
                    return Err(RequestError::new(what.to_owned()));
                }
                self.drain(now);
                Ok(json!({}))
            }
            OperatorRequest::Players => Ok(self.list_players()),
            OperatorRequest::Kick { who, ban_s, reason } => {
                let span = Micros::from_secs(ban_s);
                self.kick(now, &who, span, &reason)
                    .map_err(RequestError::new)
            }
            OperatorRequest::Pardon { who } => self.pardon(&who).map_err(RequestError::new),
            OperatorRequest::Backup { .. }
            | OperatorRequest::Respawn { .. }
            | OperatorRequest::Despawn { .. }
                if !self.is_leader =>
            {
                let leader = self.log.leader;
                Err(self.log.request_error(&ChangeError::NotLeader { leader }))
            }
            OperatorRequest::Backup { from: 0 }
            | OperatorRequest::Respawn { .. }
            | OperatorRequest::Despawn { .. }
                if !self.leads(now) =>
            {
                Err(RequestError::for_now(NO_LEASE))
            }
            OperatorRequest::Respawn { below } => self
                .respawn(now, below.as_deref())
                .map_err(RequestError::new),
            OperatorRequest::Despawn { who } => {
                self.despawn_of(now, &who).map_err(RequestError::new)
            }
            OperatorRequest::Backup { from } => self.back_up(now, from).map_err(RequestError::new),
            OperatorRequest::Add { servers } => {
                let new_servers = servers.into_iter().map(MemberAddress::from);
                let new_servers: Vec<_> = new_servers.collect();
                let members = self.log.members.addresses.iter();
                let others = members.filter(|member| {
                    let server = member.peer.server;
                    new_servers
                        .iter()
                        .all(|new_server| new_server.peer.server != server)
                });
                let servers = others.chain(&new_servers).cloned().collect();
                self.change_members(servers)
            }
            OperatorRequest::Remove { .. } if self.log.is_raft_leader() && !self.is_leader => Err(
                RequestError::for_now("the new leader is not ready: try again in a moment"),
            ),
            OperatorRequest::Remove { servers } => {
                let members = self.log.members.addresses.iter();
                let stays = |member: &&MemberAddress| !servers.contains(&member.peer.server.0);
                let servers = members.filter(stays).cloned().collect();
                self.change_members(servers)
            }
        }
    }

    fn change_members(&mut self, servers: Vec<MemberAddress>) -> Result<Value, RequestError> {
        let names: Vec<u16> = servers.iter().map(|member| member.peer.server.0).collect();
        let wanted = TargetMembers { servers };
        let changed = self.log.consensus.change_members(GROUP, wanted);
        changed.map_err(|error| self.log.request_error(&error))?;
        Ok(json!({ "voters": names }))
    }
}

impl ReplicatedLog {
    /// The durability setting, as it is called in the configuration.
    const fn durability(&self) -> &'static str {
        match self.consensus.config().durability {
            Durability::Memory => "quorum-memory",
            Durability::Disk => "quorum-disk",
        }
    }

    fn request_error(&self, error: &ChangeError) -> RequestError {
        let leads_elsewhere = matches!(error, ChangeError::NotLeader { .. });
        let leader = self.leader.filter(|_| leads_elsewhere);
        let mut members = self.members.addresses.iter();
        let member = members.find(|member| Some(member.peer.server) == leader);
        RequestError {
            error: error.to_string(),
            leader: leads_elsewhere.then(|| leader.map(|leader| leader.0)),
            leader_address: member.map(|member| member.peer.address.clone()),
        }
    }
}

impl RequestError {
    const fn new(error: String) -> Self {
        Self {
            error,
            leader: None,
            leader_address: None,
        }
    }

    /// One after which the operator's command tries again, as while nobody leads.
    fn for_now(error: &str) -> Self {
        Self {
            leader: Some(None),
            ..Self::new(error.to_owned())
        }
    }
}

impl From<NewServer> for MemberAddress {
    fn from(new_server: NewServer) -> Self {
        let server = ServerId(new_server.server);
        Self {
            peer: PeerAddress {
                server,
                address: new_server.peer,
            },
            players: new_server.players,
        }
    }
}

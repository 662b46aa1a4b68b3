//! Complete servers and clients, as in production.

mod oracle;
mod player;
mod workload;

use synced_client::{RetryPolicy, Session, SessionConfig};
use synced_consensus::Consensus;
use synced_protocol::{
    id::{GroupId, LogIndex},
    message::{Game, JoinKey},
    room::RoomCode,
    time::Micros,
};
use synced_server_core::{
    ClusterConfig, CommitProtocol, RoomsConfig, ServerConfig, ServerCounters,
};
use synced_world::World;

use crate::{bug::InjectedBug, views::Witness};

use super::{PlayerBoot, ServerBoot, SystemUnderTest};

pub use oracle::WorldOracle;
pub use player::FullPlayer;

/// How long a disconnected player may resume. It is shorter than a run, so that some players return
/// too late.
const RESUME_GRACE: Micros = Micros::from_secs(4);

/// How long an empty room stays in memory. It is short, so that transactions load rooms.
const UNLOAD_AFTER: Micros = Micros::from_millis(300);

/// Complete servers and clients.
#[derive(Debug, Clone, Copy, Default)]
pub struct FullSystem {
    /// A bug to inject.
    pub bug: Option<InjectedBug>,
    /// Whether half of the transactions also write two more nodes, with guards.
    pub multi_node_transactions: bool,
    /// Whether transactions between rooms use two-phase commit.
    pub two_phase: bool,
    /// Whether players use the workload of [`views`](crate::views).
    pub views: bool,
}

impl SystemUnderTest for FullSystem {
    type Server = synced_server_core::Server;
    type Player = FullPlayer;
    type Oracle = WorldOracle;

    fn server(&self, boot: ServerBoot) -> Result<Self::Server, String> {
        let config = ServerConfig {
            epoch_offset: boot.wall_offset,
            resume_grace: RESUME_GRACE,
            // The simulated worlds are small, and would otherwise always be downloaded.
            reconciled_bytes_min: 0,
            // Only a host with rights assigns teams.
            host_rights: self.views,
            // The fault plans choose the members of the default room, up to all servers.
            rooms: RoomsConfig {
                replicas: u8::MAX,
                unload_after: UNLOAD_AFTER,
                commit_protocol: if self.two_phase {
                    CommitProtocol::TwoPhase
                } else {
                    CommitProtocol::Parallel
                },
                ..RoomsConfig::DEFAULT
            },
            ..ServerConfig::new(game())
        };
        let cluster = ClusterConfig::new("simulated", boot.consensus);
        Self::Server::clustered(config, cluster, boot.groups, [7; 32], boot.now)
            .map_err(|error| error.to_string())
    }

    fn player(&self, boot: PlayerBoot) -> FullPlayer {
        let mut config = SessionConfig {
            retry: RetryPolicy {
                first_connect: true,
                initial: Micros::from_millis(50),
                max: Micros::from_millis(500),
                give_up_after: None,
                ..RetryPolicy::default()
            },
            ..SessionConfig::new(game(), format!("player {}", boot.number))
        };
        if let Some(customer) = &boot.customer {
            customer.configure(&mut config);
        }
        let key = JoinKey(u128::from(boot.seed).to_le_bytes());
        FullPlayer::new(
            Session::new(config, key, boot.seed),
            boot.customer,
            self.views.then(|| Witness::new(self.bug)),
            self.multi_node_transactions,
            self.bug,
        )
    }

    fn oracle(&self) -> WorldOracle {
        WorldOracle::new(self.views)
    }

    fn applied(server: &Self::Server) -> LogIndex {
        server.world().log_index()
    }

    fn digest(server: &Self::Server) -> u64 {
        server.world().replica_digest()
    }

    fn consensus(server: &Self::Server) -> &Consensus {
        server.consensus()
    }

    fn room(server: &Self::Server, code: RoomCode) -> Option<(GroupId, Option<&World>)> {
        Some((server.room_group(code)?, server.room_world(code)))
    }

    fn counters(server: &Self::Server) -> ServerCounters {
        server.stats().counters
    }

    fn is_changing_members(server: &Self::Server) -> bool {
        server
            .stats()
            .cluster
            .is_some_and(|cluster| cluster.changing)
    }

    fn session_time(server: &Self::Server, now: Micros) -> Option<Micros> {
        Some(server.session_time(now))
    }

    fn notice_wall_clock(server: &mut Self::Server, now: Micros, wall: Micros) {
        server.notice_wall_clock(now, wall);
    }

    fn serves(server: &Self::Server, now: Micros) -> bool {
        server.serves(now)
    }

    fn begin_stop(server: &mut Self::Server, now: Micros) {
        server.begin_stop(now);
    }

    /// The first frame of a connection starts with the protocol's preface; `Hello` is the first
    /// variant of the messages.
    fn is_join_request(frame: &[u8]) -> bool {
        let message = frame.strip_prefix(b"SYND").and_then(|rest| rest.get(2..));
        message.unwrap_or(frame).first() == Some(&0)
    }
}

fn game() -> Game {
    Game {
        name: "simulated".to_owned(),
        version: "1".to_owned(),
    }
}

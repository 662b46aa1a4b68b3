//! Starts servers and clients, which run the same code as in production.

use synced_client::{RetryPolicy, Session, SessionConfig};
use synced_consensus::RaftConfig;
use synced_protocol::{
    message::ResumeToken,
    message::{Game, JoinKey},
    store::StoredGroup,
    time::Micros,
    versions::Format,
};
use synced_server_core::{ClusterConfig, CommitProtocol, RoomsConfig, Server, ServerConfig};

use super::player::Player;
use crate::{bank::customer::Customer, bug::InjectedBug, levels::TreeGame, views::Witness};

/// How long a disconnected player may resume. It is shorter than a run, so that some players return
/// too late.
const RESUME_GRACE: Micros = Micros::from_secs(4);

/// How long an empty room stays in memory. It is short, so that transactions load rooms.
const UNLOAD_AFTER: Micros = Micros::from_millis(300);

const HOST_TOKEN: ResumeToken = ResumeToken([1; 24]);

/// The settings that all servers and players of a run share.
#[derive(Debug, Clone, Copy, Default)]
pub struct System {
    /// A bug to inject.
    pub bug: Option<InjectedBug>,
    /// Whether half of the transactions also write two more nodes, with guards.
    pub multi_node_transactions: bool,
    /// Whether transactions between rooms use two-phase commit.
    pub two_phase: bool,
    /// Whether players use the workload of [`views`](crate::views).
    pub views: bool,
    /// The number of crates, if players use the workload of [`levels`](crate::levels).
    pub levels: Option<u16>,
    /// Whether the host has the server's rights.
    pub host_rights: bool,
    /// Whether the first player's game runs the server.
    pub is_hosted: bool,
    /// Whether servers and players that start now have the second version of the game.
    pub is_updated: bool,
}

/// A release of the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// The current code, limited to the oldest format that is written.
    Baseline,
    /// The current code with the newest format.
    Current,
}

impl Program {
    /// The newest format that the release reads.
    #[must_use]
    pub const fn newest_format(self) -> Format {
        match self {
            Self::Baseline => Format::OLDEST_WRITTEN,
            Self::Current => Format::NEWEST,
        }
    }
}

/// The parameters of a starting server.
#[derive(Debug)]
pub struct ServerBoot {
    /// The configuration of Raft.
    pub consensus: RaftConfig,
    /// The contents of the disk.
    pub groups: Vec<StoredGroup>,
    /// The format that the disk has recorded.
    pub format: Format,
    /// The release that the server acts as.
    pub program: Program,
    /// Wall-clock time minus local time.
    pub wall_offset: Micros,
    /// The local time.
    pub now: Micros,
}

/// The parameters of a new player.
#[derive(Debug)]
pub struct PlayerBoot {
    /// The player's number, which is unique in a run.
    pub number: u64,
    /// The seed of the client.
    pub seed: u64,
    /// The workload, if the player uses the bank.
    pub customer: Option<Customer>,
}

impl System {
    /// Starts a server with the contents of its disk.
    ///
    /// # Errors
    /// Returns an error if the configuration or the contents of the disk are invalid.
    pub fn server(&self, boot: ServerBoot) -> Result<Server, String> {
        let config = ServerConfig {
            epoch_offset: boot.wall_offset,
            format: boot.format,
            newest_format: boot.program.newest_format(),
            resume_grace: RESUME_GRACE,
            // The simulated worlds are small, and would otherwise always be downloaded.
            reconciled_bytes_min: 0,
            host_rights: self.host_rights,
            host_token: self.is_hosted.then_some(HOST_TOKEN),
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
            ..ServerConfig::new(game(self.is_updated))
        };
        let cluster = ClusterConfig::new("simulated", boot.consensus);
        Server::clustered(config, cluster, boot.groups, [7; 32], boot.now)
            .map_err(|error| error.to_string())
    }

    /// Returns a player who has not connected yet.
    #[must_use]
    pub fn player(&self, boot: PlayerBoot) -> Player {
        let mut config = SessionConfig {
            retry: RetryPolicy {
                first_connect: true,
                initial: Micros::from_millis(50),
                max: Micros::from_millis(500),
                give_up_after: None,
                ..RetryPolicy::default()
            },
            host_token: (self.is_hosted && boot.number == 1).then_some(HOST_TOKEN),
            ..SessionConfig::new(game(self.is_updated), format!("player {}", boot.number))
        };
        if let Some(customer) = &boot.customer {
            customer.configure(&mut config);
        }
        let key = JoinKey(u128::from(boot.seed).to_le_bytes());
        Player::new(
            Session::new(config, key, boot.seed),
            boot.customer,
            self.views.then(|| Witness::new(self.bug)),
            self.levels
                .map(|crates| TreeGame::new(boot.seed, crates, self.bug)),
            self.multi_node_transactions,
            self.bug,
        )
    }
}

fn game(is_updated: bool) -> Game {
    Game {
        name: "simulated".to_owned(),
        version: if is_updated { "2" } else { "1" }.to_owned(),
    }
}

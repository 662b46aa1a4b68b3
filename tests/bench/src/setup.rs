//! The game and the servers of a measurement, as options for the harness's cluster.

use std::{env, path::PathBuf};

use clap::Args;
use synced_harness::{Failure, Outcome, cluster::ClusterOptions};
use synced_protocol::message::Game;
use synced_transport::limits::CONNECTIONS_MAX;

const GAME: &str = "synced bench";
const SERVERS: u16 = 5;
/// The largest allowed `players_max`.
const PLAYERS_MAX: usize = 10_000;
/// Seats per player, and spare seats: an aborted join keeps its seat for a while.
const SEATS_PER_PLAYER: usize = 2;
const SPARE_SEATS: usize = 64;
/// Connections per player: a player may reconnect before the old connection times out.
const CONNECTIONS_PER_PLAYER: usize = 2;
/// Enough for the standby connections of the players in many rooms.
const ROOMS_CONNECTIONS_MAX: u32 = 8_192;
const UNLOAD_AFTER_MS: u32 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub(crate) struct Setup {
    /// The game name that the servers expect
    #[arg(long, value_name = "NAME", default_value = GAME)]
    game: String,
    /// The game version that the servers expect
    #[arg(long, value_name = "VERSION", default_value = "")]
    game_version: String,
    /// The number of servers in the local cluster
    #[arg(long, value_name = "NUMBER", default_value_t = SERVERS, global = true)]
    pub(crate) servers: u16,
    /// Let the local cluster confirm a change once it is on disk, instead of in memory
    #[arg(long, global = true)]
    on_disk: bool,
    /// The server program for the local cluster; defaults to `synced` next to this program
    #[arg(long, value_name = "FILE", global = true)]
    server_program: Option<PathBuf>,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            game: GAME.to_owned(),
            game_version: String::new(),
            servers: SERVERS,
            on_disk: false,
            server_program: None,
        }
    }
}

impl Setup {
    /// The default setup with one server.
    pub(crate) fn single() -> Self {
        Self {
            servers: 1,
            ..Self::default()
        }
    }

    /// The same setup with a quorum on disk.
    pub(crate) fn on_disk(&self) -> Self {
        Self {
            on_disk: true,
            ..self.clone()
        }
    }

    pub(crate) fn game(&self) -> Game {
        Game {
            name: self.game.clone(),
            version: self.game_version.clone(),
        }
    }

    /// Returns the options of a cluster with the server's default settings, but for its quorum.
    ///
    /// # Errors
    /// Fails if there is no server program.
    pub(crate) fn cluster(&self) -> Outcome<ClusterOptions> {
        let options = ClusterOptions::new(&self.game, &self.game_version)
            .program(self.program()?)
            .servers(self.servers)
            .set("host_rights", true);
        Ok(if self.on_disk {
            options.on_disk()
        } else {
            options
        })
    }

    /// Like [`cluster`](Self::cluster), for many rooms that are soon unloaded when they are empty.
    pub(crate) fn cluster_for_rooms(&self) -> Outcome<ClusterOptions> {
        Ok(self
            .cluster()?
            .set("rooms_unload_after_ms", UNLOAD_AFTER_MS)
            .set("connections_max", ROOMS_CONNECTIONS_MAX))
    }

    fn program(&self) -> Outcome<PathBuf> {
        if let Some(program) = &self.server_program {
            return Ok(program.clone());
        }
        let own = env::current_exe().map_err(Failure::of("the running program"))?;
        let program = own.with_file_name("synced");
        if !program.is_file() {
            return Err(Failure::new(format_args!(
                "{} is missing: build synced-server with the same profile, or pass \
                 --server-program",
                program.display()
            )));
        }
        Ok(program)
    }
}

/// Sets the servers' limits for `players` players and the client that builds the world.
pub(crate) fn admitting(players: usize, options: ClusterOptions) -> ClusterOptions {
    options
        .set("players_max", seats(players))
        .set("connections_max", connections(players))
}

fn seats(players: usize) -> usize {
    (players * SEATS_PER_PLAYER + SPARE_SEATS).min(PLAYERS_MAX)
}

fn connections(players: usize) -> usize {
    (players * CONNECTIONS_PER_PLAYER).max(CONNECTIONS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_limits_grow_with_the_player_count() {
        assert_eq!([1, 800, 10_000].map(seats), [66, 1_664, 10_000]);
        assert_eq!([1, 800, 10_000].map(connections), [1_024, 1_600, 20_000]);
    }
}

//! A server and its Godot players, from the first join to the check of their logs.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::{Mutex, OnceLock, PoisonError},
};

use crate::{
    Failure, Outcome,
    carrier::CarrierKind,
    conditions::Conditions,
    folder,
    godot::Godot,
    lockstep,
    player::Player,
    relay::Relay,
    server::{ServerOptions, SyncedServer},
};

/// The name of the players' Godot project.
pub const GAME_NAME: &str = "SyncedNode end-to-end tests";
/// The version of the players' Godot project.
pub const GAME_VERSION: &str = "1";

/// The options of a server for the players' game.
#[must_use]
pub fn game_server() -> ServerOptions {
    ServerOptions::new(GAME_NAME, GAME_VERSION)
}

/// A server, and the Godot that runs its players, under the current [`Conditions`].
#[derive(Debug)]
pub struct GameSession {
    folder: PathBuf,
    godot: Godot,
    server: SyncedServer,
    conditions: Conditions,
    /// The address and certificate fingerprint of the hosting player, in a hosted session.
    host: OnceLock<(SocketAddr, String)>,
    /// One relay for each connection with emulated network conditions.
    relays: Mutex<Vec<Relay>>,
}

impl GameSession {
    /// Starts a session for the test called `name`. Under hosted conditions, the first player to
    /// join is the host, and the dedicated server is unused.
    ///
    /// # Errors
    /// Fails if Godot, the extension or `synced` is missing, or if the server does not start.
    pub fn begin(name: &str) -> Outcome<Self> {
        Self::start(name, &game_server(), Conditions::current()?)
    }

    /// Like [`begin`](Self::begin), but always hosted.
    ///
    /// # Errors
    /// See [`begin`](Self::begin).
    pub fn begin_hosted(name: &str) -> Outcome<Self> {
        let conditions = Conditions {
            is_hosted: true,
            ..Conditions::current()?
        };
        Self::start(name, &game_server(), conditions)
    }

    /// Like [`begin`](Self::begin), but never hosted. For scenarios that use the
    /// [`server`](Self::server) or continue after their first player has left.
    ///
    /// # Errors
    /// See [`begin`](Self::begin).
    pub fn begin_dedicated(name: &str) -> Outcome<Self> {
        Self::begin_with(name, &game_server())
    }

    /// Like [`begin_dedicated`](Self::begin_dedicated), with custom server options.
    ///
    /// # Errors
    /// See [`begin`](Self::begin).
    pub fn begin_with(name: &str, options: &ServerOptions) -> Outcome<Self> {
        let conditions = Conditions {
            is_hosted: false,
            ..Conditions::current()?
        };
        Self::start(name, options, conditions)
    }

    fn start(name: &str, options: &ServerOptions, conditions: Conditions) -> Outcome<Self> {
        let godot = Godot::find()?;
        // Two cells may run at once, although the scenario overrides all that they differ in.
        let named = [Conditions::current()?, conditions];
        let folder = match named.iter().find(|set| **set != Conditions::default()) {
            Some(set) => folder::fresh(&format!("{name},{set}"))?,
            None => folder::fresh(name)?,
        };
        let server = SyncedServer::start(&folder, options)?;
        Ok(Self {
            folder,
            godot,
            server,
            conditions,
            host: OnceLock::new(),
            relays: Mutex::default(),
        })
    }

    /// Kills the server and restarts it at the same address.
    ///
    /// # Errors
    /// Fails if the server does not start.
    pub fn restart_server(mut self, options: &ServerOptions) -> Outcome<Self> {
        let options = options.clone().at(self.server.address());
        drop(self.server);
        self.server = SyncedServer::start(&self.folder, &options)?;
        Ok(self)
    }

    /// Whether the first player to join hosts the session, and so has a host's rights.
    #[must_use]
    pub const fn is_hosted(&self) -> bool {
        self.conditions.is_hosted
    }

    /// The Godot that runs the players.
    #[must_use]
    pub const fn godot(&self) -> &Godot {
        &self.godot
    }

    /// The server.
    #[must_use]
    pub const fn server(&self) -> &SyncedServer {
        &self.server
    }

    /// Returns the server mutably, for example to wait for a line in its log.
    pub const fn server_mut(&mut self) -> &mut SyncedServer {
        &mut self.server
    }

    /// The folder with this run's files.
    #[must_use]
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Starts a player that opens a scene but does not join a session.
    ///
    /// # Errors
    /// Fails if the player does not start.
    pub fn open(&self, name: &str, scene: &str) -> Outcome<Player> {
        open_players(&self.godot, &self.folder, &[name], scene)?
            .pop()
            .ok_or_else(|| Failure::new("no player"))
    }

    /// Starts a player who opens a scene and joins the server.
    ///
    /// # Errors
    /// Fails if the player does not start or cannot join.
    pub fn join(&self, name: &str, scene: &str) -> Outcome<Player> {
        let mut player = self.open(name, scene)?;
        self.connect(&mut player)?;
        Ok(player)
    }

    /// Starts several players in parallel. They open a scene and then join one at a time.
    ///
    /// # Errors
    /// See [`join`](Self::join).
    pub fn join_all<const N: usize>(&self, names: [&str; N], scene: &str) -> Outcome<[Player; N]> {
        let mut players = open_players(&self.godot, &self.folder, &names, scene)?;
        players
            .iter_mut()
            .try_for_each(|player| self.connect(player))?;
        players
            .try_into()
            .map_err(|_| Failure::new("the number of players does not match the number of names"))
    }

    /// Connects a player that has opened a scene to the server.
    ///
    /// # Errors
    /// Fails if the player cannot join.
    pub fn connect(&self, player: &mut Player) -> Outcome {
        if !self.is_hosted() {
            return self.connect_by(self.server.address(), player);
        }
        let Some((address, fingerprint)) = self.host.get() else {
            return self.host(player);
        };
        let address = self.behind_network(*address, player)?;
        let url = format!("synced://{address}#{fingerprint}");
        if !self.conditions.has_carrier {
            return join_url(player, &url);
        }
        CarrierKind::ENet.dial(player, address.port())?;
        player.run(&format!(
            "SyncedSession.connect_to_server({url:?}, {{carrier = carrier}})"
        ))?;
        player.until("SyncedSession.is_joined()")
    }

    /// Like [`connect`](Self::connect), through another address of the dedicated server, such as a
    /// relay.
    ///
    /// # Errors
    /// Fails if the player cannot join or the session is hosted.
    pub fn connect_by(&self, address: SocketAddr, player: &mut Player) -> Outcome {
        if self.is_hosted() {
            return Err(Failure::new(
                "this scenario needs a dedicated server: use GameSession::begin_dedicated",
            ));
        }
        let address = self.behind_network(address, player)?;
        join_url(player, &self.server.url_by(address))
    }

    fn host(&self, player: &mut Player) -> Outcome {
        let carrier_port = self
            .conditions
            .has_carrier
            .then(|| CarrierKind::ENet.listen(player))
            .transpose()?;
        let option = carrier_port.map_or("port = 0", |_| "carrier = carrier");
        player.run(&format!("SyncedSession.host({{{option}}})"))?;
        player.until("SyncedSession.is_joined()")?;
        let invite: String = player.get("SyncedSession.get_invite_url()")?;
        let parts = invite.trim_start_matches("synced://").split_once('#');
        let mut host: (SocketAddr, _) = parts
            .and_then(|(address, fingerprint)| Some((address.parse().ok()?, fingerprint.into())))
            .ok_or_else(|| Failure::new(format!("cannot parse the invite URL {invite}")))?;
        if let Some(port) = carrier_port {
            host.0.set_port(port);
        }
        self.host.get_or_init(|| host);
        Ok(())
    }

    /// Returns an address through which one player reaches `server` under the current network
    /// conditions.
    fn behind_network(&self, server: SocketAddr, player: &Player) -> Outcome<SocketAddr> {
        let Some(network) = self.conditions.network() else {
            return Ok(server);
        };
        if player.seat().is_some() {
            return player.set_network(network).map(|()| server);
        }
        let mut relays = self.relays.lock().unwrap_or_else(PoisonError::into_inner);
        let relay = Relay::start(server, network, relays.len() as u64)?;
        let address = relay.address();
        relays.push(relay);
        Ok(address)
    }

    /// Quits all players in order, with a host last, and then stops the server.
    ///
    /// # Errors
    /// Fails if a process does not exit cleanly. See [`Player::quit`] and [`SyncedServer::stop`].
    pub fn end(self, players: impl IntoIterator<Item = Player>) -> Outcome {
        let mut host = None;
        for mut player in players {
            if self.is_hosted() && player.get("SyncedSession.is_hosting()")? {
                host = Some(player);
            } else {
                player.quit()?;
            }
        }
        host.map_or(Ok(()), Player::quit)?;
        self.server.stop()
    }
}

fn join_url(player: &mut Player, url: &str) -> Outcome {
    player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
    player.until("SyncedSession.is_joined()")
}

/// Starts players in parallel and opens a scene in each.
///
/// # Errors
/// Fails if a player does not start or cannot open the scene.
pub fn open_players(
    godot: &Godot,
    folder: &Path,
    names: &[&str],
    scene: &str,
) -> Outcome<Vec<Player>> {
    let starting: Vec<_> = names
        .iter()
        .map(|name| Player::start(godot, name, folder))
        .collect::<Outcome<_>>()?;
    starting
        .into_iter()
        .map(|starting| {
            let mut player = starting.ready()?;
            player.run(&format!("open({scene:?})"))?;
            Ok(player)
        })
        .collect()
}

/// Waits until all proposals of `players` are resolved and all see the same tree; returns its
/// digest.
///
/// # Errors
/// Fails on timeout. The error lists the differences.
pub fn wait_for_same_tree(players: &mut [Player]) -> Outcome<String> {
    match poll_until_equal(players, "digest()")? {
        Ok(digest) => Ok(digest),
        Err(seen) => {
            let differences = differences(players)?;
            let text = format!("the players see different trees: {}", seen.join(", "));
            Err(Failure::new(text).with("nodes", &differences))
        }
    }
}

/// Waits until all proposals of `players` are resolved and a GDScript string expression has the
/// same stable value for all of them.
///
/// # Errors
/// Fails on timeout. The error lists each player's value.
pub fn wait_until_equal(players: &mut [Player], expression: &str) -> Outcome<String> {
    poll_until_equal(players, expression)?.map_err(|seen| {
        Failure::new("the players see different values").with(expression, &seen.join("\n"))
    })
}

/// Returns the common value, or each player's last value on timeout.
fn poll_until_equal(
    players: &mut [Player],
    expression: &str,
) -> Outcome<Result<String, Vec<String>>> {
    const LOOKS_MAX: u32 = 60;
    let mut seen = Vec::new();
    for _ in 0..LOOKS_MAX {
        let before = std::mem::take(&mut seen);
        for player in &mut *players {
            player.until("is_settled()")?;
            seen.push(player.get::<String>(expression)?);
        }
        let is_alike = seen.windows(2).all(|pair| pair[0] == pair[1]);
        if is_alike && seen == before {
            return Ok(Ok(seen.swap_remove(0)));
        }
        lockstep::pass(std::time::Duration::from_millis(500))?;
    }
    Ok(Err(seen))
}

/// Describes the nodes that differ between the players.
fn differences(players: &mut [Player]) -> Outcome<String> {
    let trees: Vec<BTreeMap<String, String>> = players
        .iter_mut()
        .map(|player| player.get("tree()"))
        .collect::<Outcome<_>>()?;
    let ids: BTreeSet<_> = trees.iter().flat_map(BTreeMap::keys).collect();
    let differing = ids
        .into_iter()
        .filter(|id| trees.iter().any(|tree| tree.get(*id) != trees[0].get(*id)));
    let lines = differing.map(|id| {
        let seen = trees.iter().map(|tree| {
            tree.get(id)
                .map_or("  (not there)".to_owned(), |text| format!("  {text}"))
        });
        format!("{id}\n{}", seen.collect::<Vec<_>>().join("\n"))
    });
    Ok(lines.collect::<Vec<_>>().join("\n"))
}

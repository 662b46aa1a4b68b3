//! The configuration of a server that belongs to a cluster.

use std::{net::SocketAddr, path::PathBuf};

use synced_protocol::{
    id::{ReplicaId, ServerId},
    peer::PeerAddress,
    store::{Durability, MemberAddress, Members},
    time::Micros,
};
use synced_server_core::cluster::config::RegionName;
use synced_transport::cluster::ClusterId;

use super::{
    checks,
    layers::variable_of,
    server_list::{ServerList, server_id},
    settings::{ClusterSettings, Settings},
};
use crate::exit::Failure;

/// The file with the key for resume tokens. All servers share the key, so any server can resume a
/// player's session.
pub(crate) const RESUME_KEY_FILE: &str = "resume.key";
/// The secret from which a standalone server derives its API tokens, in its `data_dir`.
pub(crate) const API_KEY_FILE: &str = "api.key";
/// The secret from which a standalone server derives the identities of accounts in a new world.
pub(crate) const ACCOUNTS_KEY_FILE: &str = "accounts.key";
/// The durability of a new store, unless the operator has chosen one.
pub(crate) const DEFAULT_DURABILITY: Durability = Durability::Disk;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClusterConfig {
    pub(crate) id: ClusterId,
    pub(crate) me: MemberAddress,
    /// The initial servers, or some of the current servers.
    pub(crate) servers: Vec<MemberAddress>,
    /// The Unix time until which a server without data is one of the initial servers.
    pub(crate) bootstrap_until: Option<Micros>,
    pub(crate) peer_listen: SocketAddr,
    pub(crate) identity_dir: PathBuf,
    pub(crate) store_dir: PathBuf,
    /// `None` keeps the durability of the server's store.
    pub(crate) durability: Option<Durability>,
    pub(crate) tick: Micros,
    pub(crate) heartbeat_ticks: u32,
    pub(crate) election_ticks: u32,
    pub(crate) clock_offset_max: Micros,
    pub(crate) region: RegionName,
}

impl ClusterConfig {
    /// Returns `None` for a standalone server, which sets none of `id`, `server` and `servers`.
    ///
    /// # Errors
    /// Fails if a setting is missing or conflicts with another. The message suggests a fix.
    pub(crate) fn new(settings: &Settings) -> Result<Option<Self>, Failure> {
        let s = &settings.cluster;
        if s.id.is_none() && s.server.is_none() && s.servers.is_none() {
            return Ok(None);
        }
        if settings.world_dir.is_some() {
            return Err(Failure::configuration(
                "world_dir cannot be set in a cluster, which saves the world in data_dir",
            ));
        }
        if settings.temporary_world {
            return Err(Failure::configuration(
                "temporary_world cannot be set in a cluster, whose servers need their logs; \
                 remove the setting",
            ));
        }
        let servers = s.servers.as_ref().ok_or_else(|| missing("servers"))?;
        checks::servers(&servers.0)
            .map_err(|what| Failure::configuration(format_args!("cluster.servers: {what}")))?;
        ports_differ(settings.listen.0, s.peer_listen.0)?;
        let id = s.id.as_ref().ok_or_else(|| missing("id"))?;
        Ok(Some(Self {
            id: id.0.clone(),
            me: me(s, servers)?,
            servers: servers.0.clone(),
            bootstrap_until: s.bootstrap_until.map(|time| time.0),
            peer_listen: s.peer_listen.0,
            identity_dir: s.identity_dir.0.clone(),
            store_dir: settings.data_dir.0.clone(),
            durability: s.durability.map(|setting| setting.0),
            tick: Micros(s.tick_us.0.into()),
            heartbeat_ticks: s.heartbeat_ticks.0,
            election_ticks: election_ticks(s.heartbeat_ticks.0, s.election_ticks.0)?,
            clock_offset_max: s.clock_offset_ms_max.0,
            region: region(&s.region.0),
        }))
    }

    /// The other servers in the configuration.
    pub(crate) fn others(&self) -> impl Iterator<Item = &MemberAddress> {
        let me = self.me.peer.server;
        self.servers
            .iter()
            .filter(move |member| member.peer.server != me)
    }
}

/// Returns the members of the directory and the default room. The first servers vote.
pub(crate) fn initial_members(servers: &[MemberAddress], incarnation: u32) -> Members {
    let mut replicas = servers
        .iter()
        .map(|member| ReplicaId::new(member.peer.server, incarnation));
    Members {
        voters: replicas.by_ref().take(checks::VOTERS_MAX).collect(),
        learners: replicas.collect(),
        addresses: servers.to_vec(),
        ..Members::default()
    }
}

fn me(s: &ClusterSettings, servers: &ServerList) -> Result<MemberAddress, Failure> {
    let server = server_id(s.server.ok_or_else(|| missing("server"))?);
    let listed = servers.of(server);
    let peer = s.peer_address.clone().map(|address| address.0);
    let players = s.players_address.clone().map(|address| address.0);
    let peer = peer.or_else(|| listed.map(|member| member.peer.address.clone()));
    let players = players.or_else(|| listed.map(|member| member.players.clone()));
    let (Some(address), Some(players)) = (peer, players) else {
        return Err(unlisted(server, servers));
    };
    Ok(MemberAddress {
        peer: PeerAddress { server, address },
        players,
    })
}

fn unlisted(server: ServerId, servers: &ServerList) -> Failure {
    let numbers: Vec<_> = servers
        .0
        .iter()
        .map(|member| member.peer.server.0.to_string())
        .collect();
    Failure::configuration(format_args!(
        "cluster.server: {server} is not in cluster.servers, which lists {}; use one of these \
         ids, or set cluster.peer_address and cluster.players_address for a server that was \
         added later",
        numbers.join(", ")
    ))
}

/// The setting's length limit ensures that the name fits.
fn region(name: &str) -> RegionName {
    let mut region = RegionName::default();
    region
        .iter_mut()
        .zip(name.bytes())
        .for_each(|(to, byte)| *to = byte);
    region
}

/// A follower must be able to miss a heartbeat.
fn election_ticks(heartbeat: u32, election: u32) -> Result<u32, Failure> {
    let least = 3 * heartbeat;
    if election < least {
        return Err(Failure::configuration(format_args!(
            "cluster.election_ticks: must be at least {least} with heartbeat_ticks = \
             {heartbeat}, got {election}; otherwise one late heartbeat would start an election"
        )));
    }
    Ok(election)
}

fn ports_differ(players: SocketAddr, peers: SocketAddr) -> Result<(), Failure> {
    let overlap =
        players.ip() == peers.ip() || players.ip().is_unspecified() || peers.ip().is_unspecified();
    if players.port() == 0 || players.port() != peers.port() || !overlap {
        return Ok(());
    }
    let other = players.port().checked_add(100).unwrap_or(4970);
    Err(Failure::configuration(format_args!(
        "listen and cluster.peer_listen are both UDP port {}, but must differ; for example, set \
         peer_listen = \"{}:{other}\"",
        players.port(),
        peers.ip()
    )))
}

fn missing(key: &str) -> Failure {
    Failure::configuration(format_args!(
        "cluster.{key} is required in a cluster; set {key} in the [cluster] section of the \
         configuration file, or set {}",
        variable_of(&format!("cluster.{key}"))
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: &str = "servers = [\"1 a:1 a:2\", \"2 b:1 b:2\", \"3 c:1 c:2\"]\n";

    fn resolve(section: &str) -> Result<Option<ClusterConfig>, Failure> {
        ClusterConfig::new(&Settings::parse(&format!("[cluster]\n{section}")).unwrap())
    }

    fn error(section: &str) -> String {
        resolve(section).unwrap_err().to_string()
    }

    #[test]
    fn a_server_without_cluster_settings_is_standalone() {
        assert_eq!(resolve("").unwrap(), None);
    }

    #[test]
    fn a_servers_own_addresses_come_from_the_list() {
        let config = resolve(&format!("id = \"x\"\nserver = 2\n{THREE}"))
            .unwrap()
            .unwrap();
        assert_eq!(
            (config.me.peer.address.as_str(), config.me.players.as_str()),
            ("b:1", "b:2")
        );
        let others: Vec<_> = config.others().map(|member| member.peer.server.0).collect();
        assert_eq!(others, [1, 3]);
    }

    #[test]
    fn an_unlisted_server_needs_its_own_addresses() {
        let section = format!("id = \"x\"\nserver = 6\n{THREE}");
        let missing = error(&section);
        for part in ["server 6 is not in", "1, 2, 3", "peer_address"] {
            assert!(missing.contains(part), "{missing}");
        }
        let section = format!("{section}peer_address = \"f:1\"\nplayers_address = \"f:2\"");
        let config = resolve(&section).unwrap().unwrap();
        assert_eq!(
            config.me.peer,
            PeerAddress {
                server: ServerId(6),
                address: "f:1".to_owned()
            }
        );
        assert_eq!(config.others().count(), 3);
    }

    #[test]
    fn a_missing_cluster_setting_is_named() {
        for (section, key) in [
            ("id = \"x\"\nserver = 1", "cluster.servers"),
            (&format!("id = \"x\"\n{THREE}"), "cluster.server "),
            (&format!("server = 1\n{THREE}"), "cluster.id"),
        ] {
            let error = error(section);
            assert!(
                error.contains(key) && error.contains("SYNCED_CLUSTER_"),
                "{error}"
            );
        }
    }

    #[test]
    fn the_error_for_an_invalid_server_list_names_the_setting() {
        let twice = error("server = 1\nservers = [\"1 a:1 a:2\", \"1 b:1 b:2\"]");
        assert!(twice.contains("cluster.servers: "), "{twice}");
    }

    #[test]
    fn players_and_servers_need_two_ports() {
        let section = format!("id = \"x\"\nserver = 1\npeer_listen = \"127.0.0.1:4870\"\n{THREE}");
        let error = error(&section);
        for part in ["both UDP port 4870", "peer_listen = \"127.0.0.1:4970\""] {
            assert!(error.contains(part), "{error}");
        }
    }

    #[test]
    fn the_election_timeout_must_be_at_least_three_heartbeat_intervals() {
        let section = format!("id = \"x\"\nserver = 1\nheartbeat_ticks = 3\n{THREE}");
        let error = error(&section);
        assert!(error.contains("must be at least 9"), "{error}");
    }
}

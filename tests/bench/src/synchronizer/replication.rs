//! The two ways to replicate moving objects in Godot: `SyncedNode`, and `MultiplayerSynchronizer`
//! over ENet. Both use default settings.

use std::net::{Ipv4Addr, SocketAddr};

use synced_harness::{Failure, Outcome, player::Player, ports::free_udp_port};

/// The replication library. With both, one player hosts and moves all objects, so an update takes
/// one hop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Replication {
    SyncedNode,
    MultiplayerSynchronizer,
}

/// The address at which clients reach the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HostAddress {
    pub(crate) udp: SocketAddr,
    /// The fragment of the invite URL, after the `#`. Empty for ENet.
    secret: String,
}

impl Replication {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::SyncedNode => "SyncedNode",
            Self::MultiplayerSynchronizer => "MultiplayerSynchronizer",
        }
    }

    /// The name of the library's scene in `tests/godot/peers/things`.
    pub(super) const fn scene(self) -> &'static str {
        match self {
            Self::SyncedNode => "synced_bodies",
            Self::MultiplayerSynchronizer => "enet_bodies",
        }
    }

    /// Makes a player host a session for `clients` clients, and take ownership of all objects.
    pub(crate) fn host(self, host: &mut Player, clients: u32) -> Outcome<HostAddress> {
        if self == Self::MultiplayerSynchronizer {
            let port = free_udp_port()?;
            host.run(&format!("world.host({port}, {clients})"))?;
            return Ok(HostAddress {
                udp: (Ipv4Addr::LOCALHOST, port).into(),
                secret: String::new(),
            });
        }
        let players_max = clients + 1;
        host.run(&format!(
            "SyncedSession.host({{\"port\": 0, \"players_max\": {players_max}}})"
        ))?;
        host.until("SyncedSession.is_joined()")?;
        host.until("synced_nodes().all(func(node): return not node.is_pending())")?;
        host.run("world.take()")?;
        host.until("world.are_taken()")?;
        let url: String = host.get("SyncedSession.get_invite_url()")?;
        let parts = url
            .strip_prefix("synced://")
            .and_then(|rest| rest.split_once('#'));
        let address = parts.and_then(|(udp, secret)| {
            Some(HostAddress {
                udp: udp.parse().ok()?,
                secret: secret.to_owned(),
            })
        });
        address.ok_or_else(|| Failure::new(format!("no address in {url}")))
    }

    /// Connects a client to the host through the address `by`.
    pub(crate) fn join(self, client: &mut Player, host: &HostAddress, by: SocketAddr) -> Outcome {
        client.run(&match self {
            Self::SyncedNode => format!(
                "SyncedSession.connect_to_server(\"synced://{by}#{}\")",
                host.secret
            ),
            Self::MultiplayerSynchronizer => format!("world.join({})", by.port()),
        })
    }

    /// A GDScript condition that is true once a client has joined.
    pub(super) const fn has_joined(self) -> &'static str {
        match self {
            Self::SyncedNode => "SyncedSession.is_joined()",
            Self::MultiplayerSynchronizer => "world.has_host()",
        }
    }

    /// A GDScript condition that is true on the host once it has `clients` clients.
    pub(super) fn has_clients(self, clients: u32) -> String {
        match self {
            Self::SyncedNode => format!("SyncedSession.get_players().size() == {}", clients + 1),
            Self::MultiplayerSynchronizer => format!("world.has_peers({clients})"),
        }
    }

    /// Makes a player leave, and waits until it has left.
    pub(super) fn leave(self, player: &mut Player) -> Outcome {
        let (leave, has_left) = match self {
            Self::SyncedNode => (
                "SyncedSession.leave()",
                "SyncedSession.get_state() == SyncedSession.STATE_OFFLINE",
            ),
            Self::MultiplayerSynchronizer => ("world.leave()", "world.has_peers(0)"),
        };
        player.run(leave)?;
        player.until(has_left)
    }
}

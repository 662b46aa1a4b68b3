//! Godot's own peers as the carriers of a hosted session. A player keeps its peer in `carrier`.

use crate::{
    Outcome,
    player::Player,
    ports::{free_tcp_port, free_udp_port},
};

/// The manual's settings, for an ENet peer that has been opened.
const TUNE_ENET: &str = "var connection = carrier.host
carrier.peer_connected.connect(func(_id):
\tfor remote in connection.get_peers():
\t\tremote.throttle_configure(5000, 2, 0); remote.set_timeout(32, 30000, 30000))";
const NEW_WEB_SOCKET: &str = "carrier = WebSocketMultiplayerPeer.new()
carrier.inbound_buffer_size = 1 << 20; carrier.outbound_buffer_size = 1 << 20
carrier.handshake_timeout = 60";

/// A class of `MultiplayerPeer`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CarrierKind {
    /// `ENetMultiplayerPeer`.
    ENet,
    /// `WebSocketMultiplayerPeer`.
    WebSocket,
}

impl CarrierKind {
    /// Gives a player a server on loopback, and returns its port.
    ///
    /// # Errors
    /// Fails if there is no free port, or if the player does not answer.
    pub fn listen(self, player: &mut Player) -> Outcome<u16> {
        let port = match self {
            Self::ENet => free_udp_port()?,
            Self::WebSocket => free_tcp_port()?,
        };
        player.run(&match self {
            Self::ENet => format!(
                "carrier = ENetMultiplayerPeer.new(); carrier.set_bind_ip('127.0.0.1')\n\
                 carrier.create_server({port})\n{TUNE_ENET}"
            ),
            Self::WebSocket => {
                format!("{NEW_WEB_SOCKET}\ncarrier.create_server({port}, '127.0.0.1')")
            }
        })?;
        Ok(port)
    }

    /// Gives a player a client for `port` on loopback, which connects once it is polled.
    ///
    /// # Errors
    /// Fails if the player does not answer.
    pub fn dial(self, player: &mut Player, port: u16) -> Outcome {
        player.run(match self {
            Self::ENet => "carrier = ENetMultiplayerPeer.new()",
            Self::WebSocket => NEW_WEB_SOCKET,
        })?;
        self.redial(player, port)
    }

    /// Like [`dial`](Self::dial), with the closed peer that the player has.
    ///
    /// # Errors
    /// Fails if the player does not answer.
    pub fn redial(self, player: &mut Player, port: u16) -> Outcome {
        player.run(&match self {
            Self::ENet => format!(
                "for old in carrier.peer_connected.get_connections():\n\
                 \tcarrier.peer_connected.disconnect(old.callable)\n\
                 carrier.create_client('127.0.0.1', {port})\n{TUNE_ENET}"
            ),
            Self::WebSocket => format!("carrier.create_client('ws://127.0.0.1:{port}')"),
        })
    }
}

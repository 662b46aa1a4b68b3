//! `SyncedMultiplayerPeer`.

use godot::{
    classes::{
        IMultiplayerPeerExtension, MultiplayerPeerExtension,
        multiplayer_peer::{ConnectionStatus, TransferMode},
    },
    global::Error,
    prelude::*,
};
use synced_protocol::{id::PlayerId, limits::MAX_MESSAGE_BYTES};

use crate::{
    engine::transfer,
    state::{Peer, SessionState, Shared},
};

/// The number of the link precedes each packet.
const HEADER_BYTES: usize = 1;

/// Runs Godot's own multiplayer over the session: RPCs, [MultiplayerSpawner],
/// [MultiplayerSynchronizer] and authentication.
///
/// Get it from [method SyncedSession.get_multiplayer_peer]. The host is peer `1`. In a game that
/// runs the server, and without a session, the peer is connected at once. In any other game it is
/// connecting until the session has joined and peer `1` has accepted it, or until this player turns
/// out to be the host. A failover or a short loss of the connection does not show.
///
/// Peer `1` stays the same if the host role moves. When it leaves, restarts or closes its peer, the
/// others get [signal MultiplayerAPI.server_disconnected]. They stay in the session, and can assign
/// a new peer to continue with the new host. [method MultiplayerPeer.close] and
/// [method MultiplayerPeer.disconnect_peer] do not end anyone's session either.
#[derive(GodotClass)]
#[class(no_init, tool, base = MultiplayerPeerExtension)]
pub(crate) struct SyncedMultiplayerPeer {
    state: Shared<SessionState>,
    /// This object, once it exists.
    id: Option<InstanceId>,
    target: i32,
    mode: TransferMode,
    channel: i32,
    is_refusing: bool,
    base: Base<MultiplayerPeerExtension>,
}

#[godot_api]
impl SyncedMultiplayerPeer {
    /// Returns the player id of a peer, such as the result of
    /// [method MultiplayerAPI.get_remote_sender_id]. Returns `0` if this peer is disconnected, and
    /// for peer `1` while there is none.
    #[func]
    fn get_player_id(&self, peer_id: i64) -> i64 {
        let player = self.with(|peer| peer.player_id(peer_id.try_into().ok()?));
        player.flatten().map_or(0, |player| player.0.into())
    }

    /// Returns the peer id that a player has while connected. Returns `0` if this peer is
    /// disconnected.
    #[func]
    fn get_peer_id(&self, player_id: i64) -> i64 {
        let player = PlayerId(player_id.try_into().unwrap_or_default());
        self.with(|peer| peer.peer_id(player)).map_or(0, i64::from)
    }

    /// Returns the open peer, or opens one.
    pub(super) fn current(state: &Shared<SessionState>) -> Gd<Self> {
        let open = state.with(|state| state.peer().usable_object());
        if let Some(peer) = open.and_then(|id| Gd::try_from_instance_id(id).ok()) {
            return peer;
        }
        let mut peer = Gd::from_init_fn(|base| Self {
            state: state.clone(),
            id: None,
            target: 0,
            mode: TransferMode::RELIABLE,
            channel: 0,
            is_refusing: false,
            base,
        });
        let id = peer.instance_id();
        peer.bind_mut().id = Some(id);
        state.with(|state| state.peer().open(id));
        peer
    }

    /// Returns `None` once this peer is closed, because the state may then belong to the next one.
    fn with<R>(&self, f: impl FnOnce(&mut Peer<'_>) -> R) -> Option<R> {
        self.state.with(|state| {
            let mut peer = state.peer();
            peer.is_open(self.id?).then(|| f(&mut peer))
        })
    }

    /// Handlers call back into this object, which `base_mut` allows.
    fn emit_each(&mut self, signal: &str, next: fn(&mut Peer<'_>) -> Option<i32>) {
        while let Some(id) = self.with(next).flatten() {
            self.base_mut().emit_signal(signal, vslice![id]);
        }
    }

    fn send(&self, packet: &[u8]) -> Result<(), (Error, String)> {
        let invalid = |fault| (Error::ERR_INVALID_PARAMETER, fault);
        if self.get_connection_status() != ConnectionStatus::CONNECTED {
            let fault = "the peer is not connected. Wait for connected_to_server";
            return Err((Error::ERR_UNCONFIGURED, fault.to_owned()));
        }
        let length = HEADER_BYTES + packet.len();
        let (delivery, channel) =
            transfer::check(self.mode.ord().into(), self.channel.into(), length)
                .map_err(invalid)?;
        match self.with(|peer| peer.send(self.target, channel, delivery, packet)) {
            Some(true) => Ok(()),
            _ => Err(invalid(format!("peer {} is not connected", self.target))),
        }
    }

    fn next_packet(&self) -> (i32, i32, TransferMode) {
        let next = self.with(|peer| peer.next_packet()).flatten();
        next.map_or(
            (0, 0, TransferMode::RELIABLE),
            |(from, channel, delivery)| (from, channel.into(), transfer::mode(delivery)),
        )
    }
}

#[godot_api]
impl IMultiplayerPeerExtension for SyncedMultiplayerPeer {
    fn poll(&mut self) {
        let this = self.to_gd();
        self.state.with(SessionState::collect_messages);
        self.emit_each("peer_disconnected", |peer| peer.next_disconnected());
        self.with(|peer| peer.connect(self.is_refusing));
        self.emit_each("peer_connected", |peer| peer.next_connected());
        if this.get_reference_count() == 1 {
            // A handler has dropped this peer, which must not be freed during its own method.
            Callable::from_fn("release", |_| ()).call_deferred(vslice![this]);
        }
    }

    fn close(&mut self) {
        self.with(|peer| peer.close());
    }

    fn disconnect_peer(&mut self, id: i32, force: bool) {
        if self.with(|peer| peer.disconnect(id, force)) != Some(true) {
            godot_error!("SyncedMultiplayerPeer.disconnect_peer: peer {id} is not connected");
        }
    }

    fn get_connection_status(&self) -> ConnectionStatus {
        let status = self.with(|peer| peer.status());
        status.unwrap_or(ConnectionStatus::DISCONNECTED)
    }

    fn get_unique_id(&self) -> i32 {
        self.with(|peer| peer.unique_id()).unwrap_or(0)
    }

    fn is_server(&self) -> bool {
        self.get_unique_id() == 1
    }

    fn is_server_relay_supported(&self) -> bool {
        true
    }

    fn put_packet_script(&mut self, packet: PackedByteArray) -> Error {
        // Godot still sends despawns in the frame in which the session has ended.
        if self.get_connection_status() == ConnectionStatus::DISCONNECTED {
            return Error::ERR_UNCONFIGURED;
        }
        self.send(packet.as_slice()).map_or_else(
            |(error, fault)| {
                godot_error!("SyncedMultiplayerPeer: cannot send a packet: {fault}");
                error
            },
            |()| Error::OK,
        )
    }

    fn get_packet_script(&mut self) -> PackedByteArray {
        let packet = self.with(|peer| peer.take_packet(|bytes| bytes.into()));
        packet.flatten().unwrap_or_default()
    }

    fn get_available_packet_count(&self) -> i32 {
        self.with(|peer| peer.packet_count() as i32).unwrap_or(0)
    }

    fn get_max_packet_size(&self) -> i32 {
        (MAX_MESSAGE_BYTES - HEADER_BYTES) as i32
    }

    fn get_packet_peer(&self) -> i32 {
        self.next_packet().0
    }

    fn get_packet_channel(&self) -> i32 {
        self.next_packet().1
    }

    fn get_packet_mode(&self) -> TransferMode {
        self.next_packet().2
    }

    fn set_target_peer(&mut self, id: i32) {
        self.target = id;
    }

    fn set_transfer_channel(&mut self, channel: i32) {
        self.channel = channel;
    }

    fn get_transfer_channel(&self) -> i32 {
        self.channel
    }

    fn set_transfer_mode(&mut self, mode: TransferMode) {
        self.mode = mode;
    }

    fn get_transfer_mode(&self) -> TransferMode {
        self.mode
    }

    fn set_refuse_new_connections(&mut self, enable: bool) {
        self.is_refusing = enable;
    }

    fn is_refusing_new_connections(&self) -> bool {
        self.is_refusing
    }
}

//! `SyncedMultiplayerPeer`.

mod call_gate;
mod host;
mod packet_peer;
mod request;

use std::{cell::RefCell, net::IpAddr};

use godot::{
    classes::{
        IMultiplayerPeerExtension, MultiplayerPeerExtension,
        multiplayer_peer::{ConnectionStatus, TransferMode},
    },
    global::Error,
    prelude::*,
};
use synced_protocol::{id::PlayerId, limits::MAX_MESSAGE_BYTES};

use self::{
    call_gate::CallGate,
    host::SyncedPeerHost,
    packet_peer::SyncedPacketPeer,
    request::{Fault, Request},
};
use super::{context, optional::OptionalDictionary, session::SyncedSession};
use crate::{
    engine::{error_log, game_server, transfer},
    state::{Peer, SessionHandle, SessionState, Wish},
};

/// The number of the link precedes each packet.
const HEADER_BYTES: usize = 1;

/// Takes the place of [ENetMultiplayerPeer], and runs Godot's own multiplayer over a session: RPCs,
/// [MultiplayerSpawner], [MultiplayerSynchronizer] and authentication.
///
/// ```gdscript
/// var peer := SyncedMultiplayerPeer.new()
/// peer.create_server(4870)
/// multiplayer.multiplayer_peer = peer
/// ```
/// The peer starts the [SyncedSession], and leaves it when it is closed, dropped or disconnected. A
/// game has one session, so starting a peer closes any other and leaves the running session. To use
/// a running session instead, call [method SyncedSession.get_multiplayer_peer].
///
/// [method MultiplayerPeer.disconnect_peer] and [member MultiplayerPeer.refuse_new_connections]
/// remove the guest from the session. A failover or a short loss of the connection does not show.
///
/// Guests reach each other through peer `1`. Only reliable calls on channel 0 keep their order with
/// spawns. In a room, a disconnected peer `1` loses the host role after a second, but the guests
/// wait about 13 seconds for it. Show a pause from [signal SyncedSession.host_changed] on.
#[derive(GodotClass)]
#[class(init, tool, base = MultiplayerPeerExtension)]
pub(crate) struct SyncedMultiplayerPeer {
    /// Further options for the next start, such as `player_name`: those of
    /// [method SyncedSession.host] for [method create_server], and those of
    /// [method SyncedSession.connect_to_server] otherwise.
    #[var]
    options: VarDictionary,
    /// Accepts the call `host.compress(mode)` of a game that was written for ENet, without effect.
    /// It has no other method of [ENetConnection].
    #[var(get = get_host, no_set)]
    host: PhantomVar<Option<Gd<RefCounted>>>,
    /// The session and this object, once it has been opened.
    opened: Option<(SessionHandle, InstanceId)>,
    request: Option<Request>,
    /// `None` for all interfaces.
    bind_ip: Option<IpAddr>,
    /// Whether `server_started` has been emitted.
    has_served: bool,
    /// The status while the session's state has none for this peer. An attempt that fails before
    /// the first poll still shows as connecting, because Godot signals only a change that it sees.
    #[init(val = ConnectionStatus::DISCONNECTED)]
    closed_status: ConnectionStatus,
    target: i32,
    #[init(val = TransferMode::RELIABLE)]
    mode: TransferMode,
    channel: i32,
    is_refusing: bool,
    gate: RefCell<CallGate>,
    base: Base<MultiplayerPeerExtension>,
}

#[godot_api]
impl SyncedMultiplayerPeer {
    /// Emitted when this game has become peer `1` and guests can connect. A guest gets
    /// [signal MultiplayerAPI.connected_to_server] instead.
    #[signal]
    fn server_started();

    /// Hosts a session on a UDP `port` of all interfaces, for up to `max_clients` guests (at most
    /// `1023`). The peer is connected at once, as peer `1`. The other arguments are ENet's and have
    /// no effect: there are always 256 channels, and the bandwidth adapts to the network.
    ///
    /// Returns [constant ERR_CANT_CREATE] if the port is in use, [constant ERR_ALREADY_IN_USE] if
    /// this peer is open, and [constant ERR_INVALID_PARAMETER] for an invalid argument. The port of
    /// a peer that this game has just closed can be used again.
    #[func]
    fn create_server(
        &mut self,
        port: i64,
        #[opt(default = 32)] max_clients: i64,
        #[opt(default = 0)] max_channels: i64,
        #[opt(default = 0)] in_bandwidth: i64,
        #[opt(default = 0)] out_bandwidth: i64,
    ) -> Error {
        let _ = (max_channels, in_bandwidth, out_bandwidth);
        let options = self.options.duplicate_deep();
        let request = Request::server(self.bind_ip, port, max_clients, options);
        self.create("create_server", request)
    }

    /// Connects to a game that has called [method create_server]. `address` is an IP address, a
    /// host name, or the host's [method SyncedSession.get_invite_url], whose port replaces `port`.
    /// The other arguments are ENet's and have no effect.
    ///
    /// The connection is encrypted, but a plain address does not verify the host: the option
    /// `allow_unverified` of [method SyncedSession.connect_to_server] is `true` by default. With a
    /// `token` in [member options], the attempt fails unless the host is verified.
    ///
    /// The peer has its id at once. [signal MultiplayerAPI.connected_to_server] or
    /// [signal MultiplayerAPI.connection_failed] follows. Returns [constant ERR_CANT_RESOLVE] for a
    /// malformed address, [constant ERR_ALREADY_IN_USE] if this peer is open, and
    /// [constant ERR_INVALID_PARAMETER] for an invalid argument.
    #[func]
    fn create_client(
        &mut self,
        address: GString,
        port: i64,
        #[opt(default = 0)] channel_count: i64,
        #[opt(default = 0)] in_bandwidth: i64,
        #[opt(default = 0)] out_bandwidth: i64,
        #[opt(default = 0)] local_port: i64,
    ) -> Error {
        let _ = (channel_count, in_bandwidth, out_bandwidth, local_port);
        let request = Request::client(&address.to_string(), port, self.options.duplicate_deep());
        self.create("create_client", request)
    }

    /// Enters the room with this name, with the options of
    /// [method SyncedSession.join_or_create_room]. The additional option `server` sets the role.
    ///
    /// With `true`, the peer is peer `1` at once, as after [method create_server]. It gets
    /// [signal MultiplayerAPI.server_disconnected] if the room cannot be entered or has a peer `1`.
    /// With `false`, it is a guest, as after [method create_client], and waits up to 30 seconds for
    /// peer `1`. Without the option, it begins as a guest, and the room's first player becomes peer
    /// `1` with [signal server_started].
    ///
    /// Returns [constant ERR_ALREADY_IN_USE] if this peer is open, and
    /// [constant ERR_INVALID_PARAMETER] for an invalid argument.
    #[func]
    fn join_or_create_room(
        &mut self,
        name: GString,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        let mut all = self.options.duplicate_deep();
        for (key, value) in options.iter_shared() {
            all.set(&key, &value);
        }
        self.create("join_or_create_room", Request::room(name, all))
    }

    /// Sets the IP address on which [method create_server] listens. The default, `"*"`, stands for
    /// all interfaces.
    #[func]
    fn set_bind_ip(&mut self, ip: GString) {
        let text = ip.to_string();
        match text.parse() {
            Ok(ip) => self.bind_ip = Some(ip),
            Err(_) if text == "*" => self.bind_ip = None,
            Err(_) => error_log::error(
                "SyncedMultiplayerPeer.set_bind_ip",
                &format!("\"{ip}\" is neither an IP address nor \"*\""),
            ),
        }
    }

    #[func]
    fn get_host(&self) -> Option<Gd<RefCounted>> {
        self.with(|_| ())
            .map(|()| SyncedPeerHost::new_gd().upcast())
    }

    /// Returns the address and the round-trip time of a peer. As with ENet, peer `1` can ask for
    /// each guest, and a guest only for peer `1`. For any other id, prints an error and returns
    /// `null`.
    #[func]
    fn get_peer(&self, id: i32) -> Option<Gd<SyncedPacketPeer>> {
        let opened = self.opened.clone();
        let peer = opened.and_then(|(session, owner)| SyncedPacketPeer::find(session, owner, id));
        if peer.is_none() {
            error_log::error(
                "SyncedMultiplayerPeer.get_peer",
                &format!(
                    "peer {id} is not connected to this one. A guest \
                 can ask only for peer 1"
                ),
            );
        }
        peer
    }

    /// Returns the player id of a peer, such as the result of
    /// [method MultiplayerAPI.get_remote_sender_id], also after that peer has disconnected. Returns
    /// `0` for an unknown peer, and if this peer is closed.
    #[func]
    fn get_player_id(&self, peer_id: i64) -> i64 {
        let player = self.with(|peer| peer.player_id(peer_id.try_into().ok()?));
        player.flatten().map_or(0, |player| player.0.into())
    }

    /// Returns the latest peer id of a player. Returns `0` before that player's
    /// [signal MultiplayerAPI.peer_connected], and if this peer is closed.
    #[func]
    fn get_peer_id(&self, player_id: i64) -> i64 {
        let player = PlayerId(player_id.try_into().unwrap_or_default());
        let id = self.with(|peer| peer.peer_id(player));
        id.flatten().map_or(0, i64::from)
    }

    /// Returns the open peer, or opens one.
    pub(super) fn current(session: SessionHandle) -> Gd<Self> {
        let open = session.with(|state| state.peer().usable_object());
        if let Some(peer) = open.and_then(|id| Gd::try_from_instance_id(id).ok()) {
            return peer;
        }
        let mut peer = Self::new_gd();
        let (id, guest_id) = (peer.instance_id(), peer.bind().random_id());
        session.with(|state| state.peer().open_on_session(id, guest_id));
        peer.bind_mut().opened = Some((session, id));
        peer.bind_mut().hold_attempt();
        peer
    }

    fn random_id(&self) -> i32 {
        self.base().generate_unique_id().cast_signed()
    }

    fn create(&mut self, method: &str, request: Result<Request, Fault>) -> Error {
        if let Err((error, message)) = request.and_then(|request| self.open(request)) {
            error_log::error(&format!("SyncedMultiplayerPeer.{method}"), &message);
            return error;
        }
        let error = self.start_if_due();
        if error != Error::OK {
            self.with(|peer| peer.release());
        }
        self.hold_attempt();
        error
    }

    /// Makes an attempt to connect last until the next poll.
    fn hold_attempt(&mut self) {
        self.closed_status = match self.with(|peer| peer.status()) {
            Some(ConnectionStatus::CONNECTING) => ConnectionStatus::CONNECTING,
            _ => ConnectionStatus::DISCONNECTED,
        };
    }

    /// Makes this the open peer, and leaves the running session.
    fn open(&mut self, request: Request) -> Result<(), Fault> {
        if self.with(|_| ()).is_some() {
            let fault = "the peer is already open. Call close() first";
            return Err((Error::ERR_ALREADY_IN_USE, fault.to_owned()));
        }
        let session = context::session();
        // A game server has its room and its role, whatever a script asks for.
        let is_player = game_server::ticket().is_none();
        let wish = if is_player {
            request.wish()
        } else {
            Wish::Server
        };
        session.with(|state| state.peer().close_if_freed());
        if is_player && session.with(|state| request.is_port_taken(state)) {
            let fault = "the port is in use. Close the server that has it, or choose another";
            return Err((Error::ERR_CANT_CREATE, fault.to_owned()));
        }
        let (id, guest_id) = (self.base().instance_id(), self.random_id());
        session.with(|state| state.peer().open(id, guest_id, wish));
        if is_player && !session.with(|state| state.connection.is_offline()) {
            self.leave();
        }
        self.opened = Some((session, id));
        self.request = Some(request);
        self.gate.take();
        (self.has_served, self.is_refusing) = (false, false);
        Ok(())
    }

    /// Starts the requested session, unless the previous one is still ending.
    fn start_if_due(&mut self) -> Error {
        let is_due = self.with(|peer| peer.may_start()) == Some(true);
        let Some(request) = self.request.as_ref().filter(|_| is_due).cloned() else {
            return Error::OK;
        };
        let error = self.allowing_scripts(|| request.start());
        if error == Error::OK {
            self.with(|peer| peer.started());
        }
        error
    }

    fn leave(&mut self) {
        self.allowing_scripts(|| SyncedSession::leave(SyncedSession::singleton()));
    }

    /// Runs code whose scripts may call back into this object.
    fn allowing_scripts<R>(&mut self, run: impl FnOnce() -> R) -> R {
        let _guard = self.base_mut();
        run()
    }

    /// Returns `None` once this peer is closed, because the state may then belong to the next one.
    fn with<R>(&self, f: impl FnOnce(&mut Peer<'_>) -> R) -> Option<R> {
        let (session, id) = self.opened.as_ref()?;
        session.with(|state| {
            let mut peer = state.peer();
            peer.is_open(*id).then(|| f(&mut peer))
        })
    }

    /// Handlers call back into this object, which `base_mut` allows.
    fn emit_each(&mut self, signal: &str, next: fn(&mut Peer<'_>) -> Option<i32>) {
        while let Some(id) = self.with(next).flatten() {
            self.base_mut().emit_signal(signal, vslice![id]);
        }
    }

    fn send(&self, packet: &[u8]) -> Result<(), Fault> {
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
        self.closed_status = ConnectionStatus::DISCONNECTED;
        let this = self.to_gd();
        match self.start_if_due() {
            Error::OK => {}
            Error::ERR_CANT_CREATE if self.with(|peer| peer.retry()) == Some(true) => {}
            _ => _ = self.with(|peer| peer.release()),
        }
        if let Some((session, _)) = &self.opened {
            session.with(SessionState::collect_messages);
        }
        if !self.has_served && self.with(|peer| peer.is_serving()) == Some(true) {
            self.has_served = true;
            self.base_mut().emit_signal("server_started", &[]);
        }
        self.emit_each("peer_disconnected", |peer| peer.next_disconnected());
        self.with(|peer| peer.connect(self.is_refusing));
        self.emit_each("peer_connected", |peer| peer.next_connected());
        if this.get_reference_count() == 1 {
            // A handler has dropped this peer, which must not be freed during its own method.
            Callable::from_fn("release", |_| ()).call_deferred(vslice![this]);
        }
    }

    fn close(&mut self) {
        self.closed_status = ConnectionStatus::DISCONNECTED;
        let leaves = self.with(|peer| peer.ends_session());
        self.with(|peer| peer.release());
        self.is_refusing = false;
        if leaves == Some(true) {
            self.leave();
        }
    }

    fn disconnect_peer(&mut self, id: i32, force: bool) {
        if self.with(|peer| peer.disconnect(id, force)) != Some(true) {
            error_log::error(
                "SyncedMultiplayerPeer.disconnect_peer",
                &format!("peer {id} is not connected"),
            );
        }
    }

    fn get_connection_status(&self) -> ConnectionStatus {
        let status = self.with(|peer| peer.status());
        status.unwrap_or(self.closed_status)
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
                error_log::error(
                    "SyncedMultiplayerPeer",
                    &format!("cannot send a packet: {fault}"),
                );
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
        let count = || self.with(|peer| peer.packet_count() as i32).unwrap_or(0);
        // Godot asks before each packet, when the earlier ones have changed the tree.
        if let Some((session, id)) = self.opened.as_ref().filter(|_| count() > 0) {
            self.gate.borrow_mut().screen(session, *id);
        }
        count()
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

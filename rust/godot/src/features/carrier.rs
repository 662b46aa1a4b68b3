//! Carries a session's packets over a `MultiplayerPeer` of the game.
//!
//! No peer is thread-safe, so the main thread moves the packets, several times in each frame.

use std::{mem, time::Duration};

use godot::{
    classes::{
        MultiplayerPeer,
        multiplayer_peer::{ConnectionStatus, TransferMode},
    },
    global::Error,
    prelude::*,
};
use synced_protocol::time::Micros;
use synced_transport::{
    CARRIER_HOST_ID, Carrier, CarrierPath, CarrierRole, CarrierStatus, clock, worker,
};

use crate::{engine::hierarchy, state::Shared};

/// How long a game that is being suspended keeps moving packets. Android allows half a second.
const PAUSE_DELAY: Micros = Micros::from_millis(200);

/// The carrier of the session, after those of ended sessions that still have packets to deliver.
#[derive(Debug, Default, Clone)]
pub(crate) struct Carriers(Shared<Vec<CarrierPeer>>);

#[derive(Debug)]
struct CarrierPeer {
    peer: Gd<MultiplayerPeer>,
    carrier: Carrier,
    /// The ids that the peer has reported as disconnected since the last turn.
    departed: Shared<Vec<i32>>,
    on_departure: Callable,
    message: PackedByteArray,
}

impl Carriers {
    /// Starts a session with the path over the peer in `option`, if there is one. The peer is
    /// taken over only if `start` succeeds.
    pub(crate) fn start<T, E: From<String>>(
        &self,
        option: Option<Variant>,
        role: CarrierRole,
        start: impl FnOnce(Option<CarrierPath>) -> Result<T, E>,
    ) -> Result<T, E> {
        let Some(option) = option else {
            return start(None);
        };
        let peer = check(&option, role).map_err(|fault| format!("option \"carrier\" {fault}"))?;
        let (carrier, path) = Carrier::new(role);
        let started = start(Some(path))?;
        let peer = CarrierPeer::new(peer, carrier);
        self.0.with(|all| all.push(peer));
        Ok(started)
    }

    /// Receives and sends all waiting packets, and closes the peers of finished sessions.
    pub(crate) fn exchange(&self) {
        // A peer runs scripts, which may start another session.
        let mut all = self.0.with(mem::take);
        // A game can pass the same peer again while its previous session is still closing.
        if let Some(latest) = all.pop() {
            all.retain(|earlier| earlier.peer != latest.peer);
            all.push(latest);
        }
        all.retain_mut(CarrierPeer::take_turn);
        self.0.with(|added| {
            all.append(added);
            *added = all;
        });
    }

    /// Delivers the announcement of a suspension. No frame follows that could do it.
    pub(crate) fn deliver_before_pause(&self) {
        let until = clock::now() + PAUSE_DELAY;
        while !self.0.borrow().is_empty() && clock::now() < until {
            self.exchange();
            worker::sleep(Duration::from_millis(2));
        }
    }

    /// Delivers the last packets, and closes all peers. Only for use when the game exits, after the
    /// network threads have ended.
    pub(crate) fn finish(&self) {
        let mut all = self.0.with(mem::take);
        while !all.is_empty() {
            all.retain_mut(CarrierPeer::take_turn);
            worker::sleep(Duration::from_millis(2));
        }
    }
}

impl CarrierPeer {
    fn new(mut peer: Gd<MultiplayerPeer>, carrier: Carrier) -> Self {
        let departed = Shared::<Vec<i32>>::default();
        let list = departed.clone();
        let on_departure = Callable::from_fn("on_departure", move |arguments| {
            let id = arguments.first().and_then(|id| id.try_to::<i32>().ok());
            list.with(|list| list.extend(id));
        });
        peer.connect("peer_disconnected", &on_departure);
        Self {
            peer,
            carrier,
            departed,
            on_departure,
            message: PackedByteArray::new(),
        }
    }

    /// Returns `false` once the peer is no longer needed.
    fn take_turn(&mut self) -> bool {
        if self.carrier.is_finished(clock::now()) {
            self.peer.close();
            return false;
        }
        self.receive();
        self.carrier.lose_silent(clock::now());
        self.send();
        true
    }

    fn receive(&mut self) {
        if status(&self.peer) != CarrierStatus::Disconnected {
            self.peer.poll();
            for _ in 0..self.peer.get_available_packet_count() {
                let from = self.peer.get_packet_peer();
                self.carrier
                    .receive(from, self.peer.get_packet().as_slice());
            }
        }
        self.carrier.set_status(status(&self.peer));
        for id in self.departed.with(mem::take) {
            self.carrier.lose(id);
        }
    }

    fn send(&mut self) {
        self.carrier.send(|to, bytes| {
            self.message.resize(bytes.len());
            self.message.as_mut_slice().copy_from_slice(bytes);
            self.peer.set_transfer_mode(TransferMode::UNRELIABLE);
            self.peer.set_target_peer(to);
            // A forced `disconnect_peer()` emits no signal, and shows only in this error.
            self.peer.put_packet(&self.message) != Error::ERR_INVALID_PARAMETER
        });
    }
}

impl Drop for CarrierPeer {
    fn drop(&mut self) {
        self.peer
            .disconnect("peer_disconnected", &self.on_departure);
    }
}

fn status(peer: &Gd<MultiplayerPeer>) -> CarrierStatus {
    match peer.get_connection_status() {
        ConnectionStatus::CONNECTED => CarrierStatus::Connected,
        ConnectionStatus::CONNECTING => CarrierStatus::Connecting,
        _ => CarrierStatus::Disconnected,
    }
}

fn check(option: &Variant, role: CarrierRole) -> Result<Gd<MultiplayerPeer>, &'static str> {
    let peer = option
        .try_to::<Gd<MultiplayerPeer>>()
        .or(Err("must be a MultiplayerPeer"))?;
    if peer.is_class("SyncedMultiplayerPeer") {
        return Err("cannot be a SyncedMultiplayerPeer, which itself needs a session");
    }
    let multiplayer = hierarchy::tree_root().and_then(|root| root.get_multiplayer());
    if multiplayer
        .and_then(|multiplayer| multiplayer.get_multiplayer_peer())
        .as_ref()
        == Some(&peer)
    {
        return Err(
            "is also multiplayer.multiplayer_peer, which would take its packets. Assign a \
             SyncedMultiplayerPeer there instead",
        );
    }
    match (status(&peer), role) {
        (CarrierStatus::Disconnected, _) => Err("is closed. Create its server or client first"),
        (CarrierStatus::Connected, CarrierRole::Guest)
            if peer.get_unique_id() == CARRIER_HOST_ID =>
        {
            Err("is a server. Pass it to host(), or create a client")
        }
        // A peer may have no id until it is connected.
        (_, CarrierRole::Host) if peer.get_unique_id() > CARRIER_HOST_ID => {
            Err("is a client. Pass it to connect_to_server(), or create a server")
        }
        _ => Ok(peer),
    }
}

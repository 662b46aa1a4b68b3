//! `SyncedPacketPeer`.

use godot::prelude::*;

use crate::state::{RemoteEnd, SessionHandle};

/// Values of `ENetPacketPeer.PeerStatistic`.
const PEER_ROUND_TRIP_TIME: i64 = 3;
const PEER_LAST_ROUND_TRIP_TIME: i64 = 5;

/// The result of [method SyncedMultiplayerPeer.get_peer]: the address and the round-trip time of
/// another peer, as an [ENetPacketPeer] gives them.
///
/// The values stay current, and are empty or `0` once that peer has disconnected.
#[derive(GodotClass)]
#[class(no_init, tool, base = RefCounted)]
pub(crate) struct SyncedPacketPeer {
    session: SessionHandle,
    /// The `SyncedMultiplayerPeer`, which this object must not keep open.
    owner: InstanceId,
    id: i32,
}

#[godot_api]
impl SyncedPacketPeer {
    /// Returns the IP address from which a guest has connected. It is empty in a room, because a
    /// server does not reveal its players' addresses. For peer `1`, returns the address or name
    /// that this game has connected to.
    #[func]
    fn get_remote_address(&self) -> GString {
        GString::from(&self.end().unwrap_or_default().host)
    }

    /// Returns the port of [method get_remote_address], or `0` if that is empty.
    #[func]
    fn get_remote_port(&self) -> i64 {
        self.end().unwrap_or_default().port.into()
    }

    /// Returns the round-trip time in whole milliseconds for
    /// [constant ENetPacketPeer.PEER_ROUND_TRIP_TIME] and
    /// [constant ENetPacketPeer.PEER_LAST_ROUND_TRIP_TIME], and `0` for any other statistic.
    ///
    /// The time can be `0` in the first second. In a room, it is this game's own round trip to the
    /// server.
    #[func]
    fn get_statistic(&self, statistic: i64) -> f64 {
        match (statistic, self.end()) {
            (PEER_ROUND_TRIP_TIME | PEER_LAST_ROUND_TRIP_TIME, Some(end)) => {
                end.round_trip.0.div_ceil(1_000) as f64
            }
            _ => 0.0,
        }
    }

    /// Returns `false` once the peer has disconnected.
    #[func]
    fn is_active(&self) -> bool {
        self.end().is_some()
    }

    /// Returns `None` unless `owner` has a link to this peer.
    pub(super) fn find(session: SessionHandle, owner: InstanceId, id: i32) -> Option<Gd<Self>> {
        let peer = Self { session, owner, id };
        peer.is_active().then(|| Gd::from_object(peer))
    }

    fn end(&self) -> Option<RemoteEnd> {
        self.session.with(|state| {
            let to_server = state.clock.round_trip();
            let mut peer = state.peer();
            peer.remote_end(self.id, to_server)
                .filter(|_| peer.is_open(self.owner))
        })
    }
}

//! `SyncedSession`: messages, and the peer for Godot's own multiplayer.

use godot::{global::Error, prelude::*};

use super::SyncedSession;
use crate::{
    classes::{context, optional::TransferModeValue, peer::SyncedMultiplayerPeer},
    engine::error_log,
    send::{message, propose},
};

#[godot_api(secondary)]
impl SyncedSession {
    /// Sends bytes to all other players, who receive them through [signal message_received]. The
    /// message leaves at once and is not stored, so it has no order relative to confirmed changes,
    /// and a late joiner does not get it.
    ///
    /// `transfer_mode` is an [enum MultiplayerPeer.TransferMode], and reliable by default. A
    /// reliable message has at most 4 MiB, and any other at most 256 KiB. Order holds for each
    /// sender and `channel`, from `0` to `255`.
    ///
    /// Returns [constant OK], also if the player is alone. If an argument is invalid, or while
    /// connecting or replaying, prints an error and returns [constant ERR_INVALID_PARAMETER].
    /// Returns [constant ERR_UNAVAILABLE] between [method leave] and [signal session_left].
    #[func(gd_self)]
    fn send_message(
        _this: Gd<Self>,
        bytes: PackedByteArray,
        #[opt(default = TransferModeValue::RELIABLE)] transfer_mode: TransferModeValue,
        #[opt(default = 0)] channel: i64,
    ) -> Error {
        send("send_message", None, &bytes, transfer_mode, channel)
    }

    /// Like [method send_message], but only to the listed players. This player receives nothing,
    /// even if it is listed. It is an error if a player is not in the session.
    #[func(gd_self)]
    fn send_message_to(
        _this: Gd<Self>,
        player_ids: PackedInt64Array,
        bytes: PackedByteArray,
        #[opt(default = TransferModeValue::RELIABLE)] transfer_mode: TransferModeValue,
        #[opt(default = 0)] channel: i64,
    ) -> Error {
        send(
            "send_message_to",
            Some(player_ids.as_slice()),
            &bytes,
            transfer_mode,
            channel,
        )
    }

    /// Returns a peer that runs Godot's own multiplayer over this session.
    /// ```gdscript
    /// SyncedSession.quick_start()
    /// multiplayer.multiplayer_peer = SyncedSession.get_multiplayer_peer()
    /// ```
    /// Returns the same peer until that one is disconnected, and then a new one. Closing the peer,
    /// or dropping it after use, leaves the session. When peer `1` is gone, this player stays in
    /// the room, and can continue with a new peer.
    ///
    /// Without a session, the peer is peer `1` and alone. If the last session has failed (see
    /// [method get_error_code]), it emits [signal MultiplayerAPI.connection_failed] instead.
    #[func(gd_self)]
    fn get_multiplayer_peer(_this: Gd<Self>) -> Gd<SyncedMultiplayerPeer> {
        SyncedMultiplayerPeer::current(context::session())
    }
}

fn send(
    method: &str,
    players: Option<&[i64]>,
    bytes: &PackedByteArray,
    TransferModeValue(transfer_mode): TransferModeValue,
    channel: i64,
) -> Error {
    let (session, bytes) = (context::session(), bytes.as_slice());
    if propose::is_too_late(&session, method, || "SyncedSession".to_owned()) {
        return Error::ERR_UNAVAILABLE;
    }
    match session.with(|state| message::send(state, players, bytes, transfer_mode, channel)) {
        Ok(()) => Error::OK,
        Err(fault) => {
            error_log::error(&format!("SyncedSession.{method}"), &fault);
            Error::ERR_INVALID_PARAMETER
        }
    }
}

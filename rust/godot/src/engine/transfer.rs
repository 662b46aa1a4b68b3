//! Godot's transfer modes and channels, as the delivery and the channel of a message.

use godot::{classes::multiplayer_peer::TransferMode, obj::EngineEnum};
use synced_protocol::messaging::Delivery;

/// Converts a `MultiplayerPeer.TransferMode`.
pub(crate) fn delivery(transfer_mode: i64) -> Option<Delivery> {
    [
        Delivery::Reliable,
        Delivery::Unreliable,
        Delivery::UnreliableOrdered,
    ]
    .into_iter()
    .find(|delivery| i64::from(mode(*delivery).ord()) == transfer_mode)
}

pub(crate) const fn mode(delivery: Delivery) -> TransferMode {
    match delivery {
        Delivery::Reliable => TransferMode::RELIABLE,
        Delivery::Unreliable => TransferMode::UNRELIABLE,
        Delivery::UnreliableOrdered => TransferMode::UNRELIABLE_ORDERED,
    }
}

/// Checks what a script wants to send. `length` is in bytes.
pub(crate) fn check(
    transfer_mode: i64,
    channel: i64,
    length: usize,
) -> Result<(Delivery, u8), String> {
    let delivery = delivery(transfer_mode).ok_or_else(|| {
        format!(
            "{transfer_mode} is not a transfer mode. Use a constant of MultiplayerPeer.TransferMode"
        )
    })?;
    let channel = u8::try_from(channel)
        .map_err(|_| format!("channel {channel} does not exist. Use a channel from 0 to 255"))?;
    let limit = delivery.max_bytes();
    if length > limit {
        return Err(format!(
            "{length} bytes exceed the limit of {limit} for this transfer mode. Send the data in \
             several parts"
        ));
    }
    Ok((delivery, channel))
}

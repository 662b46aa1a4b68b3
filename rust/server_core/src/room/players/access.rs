//! Checks a new player against the room's password, and against the rooms that its token names.

use std::net::IpAddr;

use synced_protocol::{message::JoinKeyHash, room::RoomRefusal, time::Micros, typed};

use crate::{
    directory::record::RoomSettings,
    gateway::{
        admission::Grant,
        attempts::{Attempt, Requesters},
        port::PlayerPort,
    },
    room::io::RoomIo,
};

pub(crate) fn check_access(
    password: &str,
    key_hash: JoinKeyHash,
    grant: &Grant,
    who: Requesters,
    settings: Option<&RoomSettings>,
    now: Micros,
    port: &mut PlayerPort,
) -> Result<(), RoomRefusal> {
    let is_creator = settings.is_some_and(|room| {
        room.request == key_hash || room.creator.is_some() && room.creator == who.first()
    });
    if !(grant.allows(settings.map(|settings| &settings.info))
        || grant.may_create_rooms && is_creator)
    {
        return Err(RoomRefusal::NotAllowed);
    }
    let Some(expected) = settings.and_then(|settings| settings.password) else {
        // A player with a password expects to meet only those who know it.
        return password.is_empty().ok_or(RoomRefusal::WrongPassword);
    };

    // A client tries without a password first, to learn whether it must ask the player for one.
    let given = port
        .password_hash(password)
        .ok_or(RoomRefusal::WrongPassword)?;
    if !port.ledger.take_attempt(now, who, Attempt::Guess) {
        return Err(RoomRefusal::TooManyAttempts);
    }
    // The hashes are keyed, so the time of the comparison reveals nothing about the password.
    // An earlier release has stored a password as it was typed.
    if given != expected && port.password_hash(&typed::password(password)) != Some(expected) {
        return Err(RoomRefusal::WrongPassword);
    }
    port.ledger.refund_attempt(who, Attempt::Guess);
    Ok(())
}

/// Whether a player may join a hosted game that has opened its port to the internet.
pub(super) fn is_invited(token: &str, ip: IpAddr, io: &RoomIo<'_>) -> bool {
    let hash = |key| io.gateway.port().password_hash(key);
    let key = io.config.invitation_key.get();
    // A router forwards only IPv4, and the players of a carrier have IPv6 aliases.
    let is_far = matches!(ip.to_canonical(), IpAddr::V4(ip)
        if !(ip.is_private() || ip.is_loopback() || ip.is_link_local()));
    key.is_none_or(|key| !is_far || hash(token) == hash(key))
}

//! Checks a new player against the room's password, and against the rooms that its token names.

use synced_protocol::{message::JoinKeyHash, room::RoomRefusal, time::Micros};

use crate::{
    directory::record::RoomSettings,
    gateway::{
        admission::Grant,
        attempts::{Attempt, Requesters},
        port::PlayerPort,
    },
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
        return Ok(());
    };

    // A client tries without a password first, to learn whether it must ask the player for one.
    let given = port
        .password_hash(password)
        .ok_or(RoomRefusal::WrongPassword)?;
    if !port.ledger.take_attempt(now, who, Attempt::Guess) {
        return Err(RoomRefusal::TooManyAttempts);
    }
    // The hashes are keyed, so the time of the comparison reveals nothing about the password.
    if given != expected {
        return Err(RoomRefusal::WrongPassword);
    }
    port.ledger.refund_attempt(who, Attempt::Guess);
    Ok(())
}

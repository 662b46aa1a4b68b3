//! Checks a new player against the room's password, and against the rooms that its token names.

use synced_protocol::{
    message::{Hello, JoinKeyHash, NetworkHash},
    room::RoomRefusal,
};

use crate::{
    gateway::{
        admission::Grant,
        attempts::{Attempt, Requesters},
    },
    room::io::RoomIo,
};

pub(super) fn check(
    hello: &Hello,
    key_hash: JoinKeyHash,
    grant: &Grant,
    network: NetworkHash,
    io: &mut RoomIo<'_>,
) -> Result<(), RoomRefusal> {
    let who = Requesters::new(grant.admission.map(|admission| admission.account), network);
    let is_creator = io.settings.is_some_and(|room| {
        room.request == key_hash || room.creator.is_some() && room.creator == who.first()
    });
    if !(grant.allows(io.info()) || grant.may_create_rooms && is_creator) {
        return Err(RoomRefusal::NotAllowed);
    }
    let Some(expected) = io.settings.and_then(|settings| settings.password) else {
        return Ok(());
    };
    let (port, password) = (io.gateway.port_mut(), hello.room.password());
    // A client tries without a password first, to learn whether it must ask the player for one.
    let given = port
        .password_hash(password)
        .ok_or(RoomRefusal::WrongPassword)?;
    if !port.attempts_mut().take(io.now, who, Attempt::Guess) {
        return Err(RoomRefusal::TooManyAttempts);
    }
    // The hashes are keyed, so the time of the comparison reveals nothing about the password.
    if given != expected {
        return Err(RoomRefusal::WrongPassword);
    }
    port.attempts_mut().refund(who, Attempt::Guess);
    Ok(())
}

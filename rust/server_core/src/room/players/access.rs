//! Checks a new player against the room's password, and against the rooms that its token names.

use std::net::IpAddr;

use synced_protocol::{
    message::{Hello, JoinKeyHash, NetworkHash},
    room::RoomRefusal,
    time::Micros,
    typed,
};

use super::resume_tokens::hash_join_key;
use crate::{
    directory::{record::RoomSettings, state::DirectoryState},
    gateway::{
        admission::Grant,
        attempts::{Attempt, Requesters},
        port::PlayerPort,
    },
    room::io::RoomIo,
};

pub(crate) fn check_grant(
    grant: &Grant,
    key_hash: JoinKeyHash,
    who: Requesters,
    settings: Option<&RoomSettings>,
    directory: &DirectoryState,
) -> Result<(), RoomRefusal> {
    let is_creator = settings.is_some_and(|room| {
        room.request == key_hash || room.creator.is_some() && room.creator == who.first()
    });
    let is_its_name = |name: &str| {
        settings.is_some_and(|room| {
            let found = directory.by_name(name, &room.game.name).unwrap_or_default();
            found.is_some_and(|found| found.name().0 == Some(room.info.code))
        })
    };
    let is_allowed = grant.allows(settings.map(|settings| &settings.info), is_its_name);
    (is_allowed || grant.may_create_rooms && is_creator).ok_or(RoomRefusal::NotAllowed)
}

pub(crate) fn check_password(
    password: &str,
    who: Requesters,
    settings: Option<&RoomSettings>,
    now: Micros,
    port: &mut PlayerPort,
) -> Result<(), RoomRefusal> {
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

pub(super) fn check_hello(
    hello: &Hello,
    grant: &Grant,
    network: NetworkHash,
    io: &mut RoomIo<'_>,
) -> Result<(), RoomRefusal> {
    let who = Requesters::new(grant.admission.map(|admission| admission.account), network);
    check_grant(
        grant,
        hash_join_key(hello.key),
        who,
        io.settings,
        io.directory.state(),
    )?;
    check_password(
        hello.room.password(),
        who,
        io.settings,
        io.now,
        io.gateway.port_mut(),
    )
}

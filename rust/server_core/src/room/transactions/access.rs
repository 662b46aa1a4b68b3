//! Checks that a player could join the rooms that its transaction names.

use synced_consensus::GroupPresence;
use synced_protocol::{
    id::GroupId,
    message::{SignedToken, TokenFault},
    room::RoomRefusal,
    room_part::{RoomFault, RoomPart},
};
use synced_world::Player;

use super::Obstacle;
use crate::{
    directory::{self, record::RoomRecord, versions::can_pass},
    gateway::{
        admission::{Grant, TokenVerdict},
        attempts::{Attempt, Requesters},
    },
    room::{
        io::RoomIo,
        players::access::{check_grant, check_password},
    },
};

/// Returns the claims of the token that a player presents now. The token of its join is not kept,
/// and may have expired.
pub(super) fn verify(
    token: &SignedToken,
    player: &Player,
    io: &mut RoomIo<'_>,
) -> Result<Grant, Obstacle<RoomFault>> {
    if !io.config.rooms.is_enabled {
        return Err(RoomFault::Refused(RoomRefusal::Disabled).into());
    }
    let grant = match io.gateway.port_mut().admission.verify(&token.0, None) {
        TokenVerdict::Valid(grant) => *grant,
        TokenVerdict::Refused { fault, .. } => return Err(RoomFault::Token(fault).into()),
        TokenVerdict::Undecided => return Err(Obstacle::Wait(None)),
    };
    let account = grant.admission.map(|admission| admission.account);
    if account != player.admission().map(|admission| admission.account) {
        return Err(RoomFault::Token(TokenFault::Invalid).into());
    }
    match io.directory.state().bans().find(
        io.cluster.session_time(io.now),
        account,
        player.network(),
    ) {
        Some(_) => Err(RoomFault::Banned.into()),
        None => Ok(grant),
    }
}

/// Returns the room that a part names, which may be the player's own.
pub(super) fn find_room(
    part: &RoomPart,
    player: &Player,
    grant: &Grant,
    io: &mut RoomIo<'_>,
) -> Result<GroupId, Obstacle<RoomFault>> {
    let who = Requesters::new(
        grant.admission.map(|admission| admission.account),
        player.network(),
    );
    // A transaction must not be a cheaper way to guess codes than a join.
    if !io
        .gateway
        .port_mut()
        .ledger
        .take_attempt(io.now, who, Attempt::Guess)
    {
        return Err(RoomFault::Refused(RoomRefusal::TooManyAttempts).into());
    }
    let room = look_up(&part.room, io)?;
    let port = io.gateway.port_mut();
    port.ledger.refund_attempt(who, Attempt::Guess);
    if room.id == io.cluster.id() {
        return Ok(room.id);
    }
    let settings = room.settings.as_deref();
    check_grant(
        grant,
        player.key_hash(),
        who,
        settings,
        io.directory.state(),
    )
    .and_then(|()| check_password(&part.password.0, who, settings, io.now, port))
    .map_err(RoomFault::Refused)?;
    if io.cluster.consensus().presence(room.id) == GroupPresence::Unloaded {
        port.ledger
            .admit_load(io.now, who, player.network(), &room.status.usage.saved)
            .map_err(|resource| RoomFault::Refused(RoomRefusal::Exhausted(resource)))?;
    }
    if can_pass(room, io.game(), io.config) {
        // Players may never join a shared room, so a transaction also brings it to a new version.
        if let Some(change) = directory::version_change(room, io.game(), io.cluster) {
            directory::submit(io.now, change, io.cluster);
        }
        Err(Obstacle::Wait(None))
    } else if io.directory.game_of(room, io.config, io.cluster) != io.game() {
        Err(RoomFault::OtherVersion.into())
    } else if !room.has_quorum(|server| io.cluster.is_up(server)) {
        Err(RoomFault::Unavailable.into())
    } else {
        Ok(room.id)
    }
}

fn look_up<'a>(name: &str, io: &RoomIo<'a>) -> Result<&'a RoomRecord, RoomFault> {
    let (state, code) = (io.directory.state(), name.parse().ok());
    // A code is never taken for a name, or anyone could take the place of a room that has closed.
    let found = match code {
        Some(code) => state.joinable(code),
        None if name == "default" => state.room(GroupId::DEFAULT_ROOM),
        None => match state.by_name(name, &io.game().name) {
            // The log of an earlier format has no reason for an ambiguous name.
            Err(refusal) if io.cluster.format().includes(24) => {
                return Err(RoomFault::Refused(refusal));
            }
            found => found.unwrap_or_default(),
        },
    };
    let is_visible = |room: &&RoomRecord| {
        io.directory.game_of(room, io.config, io.cluster).name == io.game().name
    };
    found.filter(is_visible).ok_or_else(|| {
        if code.is_some_and(|code| state.was_closed(code)) {
            RoomFault::Refused(RoomRefusal::Closed)
        } else {
            RoomFault::Unknown
        }
    })
}

//! The codes and messages that tell scripts why a session or a request has ended.

use synced_client::{event::EndReason, limits::SESSION_MEMORY_MAX};
use synced_protocol::{
    id::PlayerId,
    link::{CloseCode, CloseReason},
    message::{Refusal, TokenFault},
    mutation::Rejection,
    room::RoomRefusal,
    room_part::RoomFault,
};

/// The code for an option that the addon or the server does not accept.
pub(crate) const INVALID_OPTION: &str = "invalid_option";
/// The code for text that cannot be a room's code.
pub(crate) const MALFORMED_CODE: &str = "malformed_code";

/// The code that `SyncedSession.get_error_code()` returns after the session has ended.
pub(super) const fn end_code(reason: &EndReason) -> &'static str {
    match reason {
        EndReason::Left => "",
        EndReason::Refused(Refusal::Full { .. } | Refusal::NetworkFull) => "full",
        EndReason::Refused(Refusal::Overloaded) => "overloaded",
        EndReason::Refused(Refusal::NameTooLong) => "name_too_long",
        EndReason::Refused(Refusal::Game { .. } | Refusal::ProtocolVersion { .. }) => {
            "other_version"
        }
        EndReason::Refused(Refusal::Token(fault)) => token_code(*fault),
        EndReason::Refused(Refusal::Removed { minutes: 0, .. }) => "kicked",
        EndReason::Refused(Refusal::Removed { .. } | Refusal::Banned { .. }) => "banned",
        EndReason::Closed(reason) => close_code(reason),
        EndReason::Expired | EndReason::Refused(Refusal::Expired) => "expired",
        EndReason::Refused(Refusal::Displaced) => "displaced",
        EndReason::OutOfMemory => "out_of_memory",
        EndReason::Unplayable(_) => "bad_recording",
        EndReason::Refused(Refusal::Room(refusal)) => room_code(*refusal),
    }
}

/// The code of a rejected change. A cause that can also stop a join has the same code as there.
pub(super) const fn rejection_code(reason: Rejection) -> &'static str {
    match reason {
        Rejection::Room(RoomFault::Unknown) => room_code(RoomRefusal::UnknownCode),
        Rejection::Room(RoomFault::Refused(refusal)) => room_code(refusal),
        Rejection::Room(RoomFault::Token(fault)) => token_code(fault),
        Rejection::Room(RoomFault::Banned) => "banned",
        Rejection::Room(RoomFault::Full) => "full",
        reason => reason.code(),
    }
}

/// Describes a rejection. Whether a request for ownership would help depends on the situation, so
/// the protocol's advice is left out.
pub(super) fn cause(reason: Rejection) -> String {
    match reason {
        Rejection::NotOwner {
            node,
            owner: PlayerId::SERVER,
        } => format!("{node} has no owner"),
        reason => reason.to_string(),
    }
}

const fn token_code(fault: TokenFault) -> &'static str {
    match fault {
        TokenFault::Missing => "token_missing",
        TokenFault::Expired => "token_expired",
        TokenFault::TooEarly => "token_too_early",
        TokenFault::OtherSession => "token_other_session",
        TokenFault::UnknownKey => "token_unknown_key",
        TokenFault::Invalid => "token_invalid",
        TokenFault::NotInvited => "not_invited",
    }
}

/// The code that `SyncedSession.get_error_code()` returns after the connection was lost.
pub(super) const fn close_code(reason: &CloseReason) -> &'static str {
    match reason {
        CloseReason::ByPeer(CloseCode::HostLeft) => "host_left",
        CloseReason::ByPeer(CloseCode::ServerStopping) => "server_stopping",
        CloseReason::ByPeer(CloseCode::Superseded) => "superseded",
        CloseReason::ByPeer(CloseCode::Flooding | CloseCode::TooSlow | CloseCode::Malformed) => {
            "kicked"
        }
        CloseReason::ByUs(CloseCode::Suspended) => "suspended",
        CloseReason::TimedOut | CloseReason::ByPeer(CloseCode::Suspended) => "timed_out",
        CloseReason::Unreachable(_) => "unreachable",
        CloseReason::Untrusted(_) => "untrusted",
        CloseReason::ByPeer(_) | CloseReason::ByUs(_) | CloseReason::Broken(_) => "failed",
    }
}

pub(super) fn describe(reason: &EndReason) -> String {
    match reason {
        EndReason::Left => "the player left".to_owned(),
        EndReason::Refused(
            refusal @ (Refusal::Removed { .. } | Refusal::Banned { .. } | Refusal::Displaced),
        ) => refusal.to_string(),
        EndReason::Refused(refusal) => format!("refused: {refusal}"),
        EndReason::Closed(reason) => reason.to_string(),
        EndReason::Unplayable(reason) => format!("cannot play the recording: {reason}"),
        EndReason::OutOfMemory => format!(
            "the data from the server needs more than {} MiB of memory. Join again, or sync fewer \
             or smaller values",
            SESSION_MEMORY_MAX >> 20
        ),
        EndReason::Expired => {
            "the session could not be resumed: this player was absent for too long".to_owned()
        }
    }
}

const fn room_code(refusal: RoomRefusal) -> &'static str {
    match refusal {
        RoomRefusal::UnknownCode => "room_not_found",
        RoomRefusal::AmbiguousName => "ambiguous_name",
        RoomRefusal::Closed => "room_closed",
        RoomRefusal::WrongPassword => "wrong_password",
        RoomRefusal::TooManyAttempts => "too_many_attempts",
        RoomRefusal::TooManyRooms => "too_many_rooms",
        RoomRefusal::NotAllowed => "room_not_allowed",
        RoomRefusal::Disabled => "rooms_disabled",
        RoomRefusal::Unavailable => "rooms_unavailable",
        RoomRefusal::Invalid(_) => INVALID_OPTION,
        RoomRefusal::Exhausted(resource) => resource.code(),
    }
}

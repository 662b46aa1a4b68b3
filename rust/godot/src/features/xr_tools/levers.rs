//! Keeps the ownership of a lever, a door or a slider while this player holds its handle.

use synced_protocol::id::PlayerId;

use super::{
    mirror,
    pickable::{Pickable, Stage},
    registry::XrTools,
};
use crate::{
    features::holding::grab::{OwnershipStatus, can_be_taken},
    send::propose,
    state::{SessionHandle, Shared},
};

pub(super) fn grabbed(session: &SessionHandle, handle: &Pickable) {
    let is_due = session.with(|state| match OwnershipStatus::of(state, &handle.synced) {
        OwnershipStatus::Free | OwnershipStatus::GivenAway => true,
        OwnershipStatus::Theirs(_) => can_be_taken(state, &handle.synced),
        _ => false,
    });
    if is_due {
        propose::request_grab(session, &handle.synced);
    }
}

/// Returns whether the handle must be checked again in the next frame.
pub(super) fn follow(session: &SessionHandle, tools: &Shared<XrTools>, handle: &Pickable) -> bool {
    if !handle.is_alive() {
        tools.with(|tools| tools.forget(handle.node.instance_id_unchecked()));
        return false;
    }
    match (
        &handle.stage,
        session.with(|state| OwnershipStatus::of(state, &handle.synced)),
    ) {
        (Stage::Held(_), OwnershipStatus::Theirs(owner)) => {
            mirror::deny(session, tools, handle, owner)
        }
        (Stage::Held(_), OwnershipStatus::Free) => {
            mirror::deny(session, tools, handle, PlayerId::SERVER)
        }
        // The other hand has let go of another handle of the same lever.
        (Stage::Held(_), _) => {
            grabbed(session, handle);
            return true;
        }
        (Stage::Dropped(_), OwnershipStatus::Mine | OwnershipStatus::Requested) => {
            tools.with(|tools| tools.set_stage(&handle.node, Stage::Mirrored));
            handle.id().inspect(|id| propose::give_back(session, *id));
        }
        _ => {}
    }
    false
}

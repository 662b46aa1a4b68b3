//! Sets saved values, and finds and deletes those of an identity. A request that changes the world
//! gets a temporary error until the change is committed.

use std::num::NonZeroU64;

use synced_consensus::GroupPresence;
use synced_protocol::{
    id::{ClientSeq, mix},
    message::NetworkHash,
    mutation::Rejection,
    room::{RoomInfo, RoomValue},
};
use synced_world::World;

use super::rooms::{self, submit};
use crate::{
    directory::change::DirectoryChange,
    gateway::attempts::Requesters,
    requests::{
        AccountIdentity, Assigned, Empty, EraseIdentity, FindIdentity, IdentityData, RequestError,
        RoomRef, SetValue,
    },
    room::{Room, io::RoomIo, log::receipts::EditReceipt},
    room_table::io::ServerIo,
    stored_data::{OperatorEdit, identity},
};

pub(super) const NOT_COMMITTED: &str = "the change is not committed yet, or a transaction between \
    rooms has locked its node: check `synced status`";

const CONTENT_BITS: u32 = 20;

pub(super) fn set(
    request: &SetValue,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<Assigned, RequestError> {
    let plan = |world: &World| {
        let edit = OperatorEdit::Set(request.assignment.clone());
        edit.plan(world)?;
        Ok(edit)
    };
    // The low bits of the entry's key stand for the assignment, so that every replica can tell a
    // repetition from another request under the same key.
    let text = serde_json::json!(request.assignment).to_string();
    let content = text
        .bytes()
        .fold(0, |hash, byte| mix(hash ^ u64::from(byte)));
    let key =
        NonZeroU64::MIN | mix(request.key.get()) << CONTENT_BITS | content >> (64 - CONTENT_BITS);
    let is_rival = |other: u64| other != key.get() && (other ^ key.get()) >> CONTENT_BITS == 0;
    if room.edit_keys().any(|other| is_rival(other.0)) {
        return Err("this Idempotency-Key was used for another value: use a new key".into());
    }
    edit_once(key, plan, room, io)
}

/// Submits an edit, and succeeds when it is repeated with the same key after the commit.
pub(super) fn edit_once(
    key: NonZeroU64,
    plan: impl FnOnce(&World) -> Result<OperatorEdit, RequestError>,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<Assigned, RequestError> {
    let key = ClientSeq(key.get());
    match room.edit_receipt(key) {
        Some(EditReceipt::Applied(index)) => return Ok(Assigned { log_index: index.0 }),
        Some(EditReceipt::Rejected(reason)) => return Err(rejected(reason)),
        Some(EditReceipt::Pending) => {}
        None => room.submit_edit(key, plan(room.world())?, io),
    }
    Err(RequestError::temporary(NOT_COMMITTED))
}

pub(super) fn erase(
    request: &EraseIdentity,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<Empty, RequestError> {
    let key = ClientSeq(request.key.get());
    match room.edit_receipt(key) {
        Some(EditReceipt::Rejected(reason)) => return Err(rejected(reason)),
        Some(EditReceipt::Pending) => {}
        Some(EditReceipt::Applied(_)) | None => {
            let edit = OperatorEdit::Erase(request.identity.clone());
            if edit.plan(room.world())?.is_empty() {
                return Ok(Empty {});
            }
            room.submit_edit(key, edit, io);
        }
    }
    Err(RequestError::temporary(NOT_COMMITTED))
}

pub(super) fn erase_history(key: NonZeroU64, io: &mut ServerIo<'_>) -> Result<Empty, RequestError> {
    // Before an upgrade is finalized, only the rooms that had the data erase their history.
    if io.directory.has_erased(key) || !io.cluster.format().includes(24) {
        return Ok(Empty {});
    }
    Err(submit(DirectoryChange::EraseHistory(key), io))
}

pub(super) fn identity(account: &str, io: &ServerIo<'_>) -> Result<AccountIdentity, RequestError> {
    let identity = io.directory.identity_of(account);
    let identity = identity.ok_or_else(|| RequestError::temporary(NOT_COMMITTED))?;
    Ok(AccountIdentity {
        identity: identity.to_string(),
    })
}

pub(super) fn find(request: &FindIdentity, room: &Room, io: &RoomIo<'_>) -> IdentityData {
    let wanted = &request.identity;
    let is_in_settings = |info: &RoomInfo| {
        wanted.is_in(&info.name)
            || info.properties.iter().any(|property| {
                wanted.is_in(&property.key)
                    || matches!(&property.value, RoomValue::Text(text) if wanted.is_in(text))
            })
    };
    IdentityData {
        room: request.room.to_string(),
        in_settings: io.info().is_some_and(is_in_settings),
        ..identity::find(wanted, room.world())
    }
}

/// Delays the loading of a room while memory is short, because a search loads every saved room.
pub(super) fn admit_load(room: &RoomRef, io: &mut ServerIo<'_>) -> Result<(), RequestError> {
    let (record, network) = (rooms::find(room, io)?, NetworkHash::UNKNOWN);
    if io.cluster.consensus().presence(record.id) != GroupPresence::Unloaded {
        return Ok(());
    }
    let (who, saved) = (Requesters::new(None, network), &record.status.usage.saved);
    let admitted = io.port.ledger.admit_load(io.now, who, network, saved);
    admitted.map_err(|resource| RequestError::temporary(&resource.to_string()))
}

pub(super) fn rejected(reason: Rejection) -> RequestError {
    format!("the world has rejected the change: {reason}").into()
}

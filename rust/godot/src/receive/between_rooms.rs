//! Reports the outcomes of this player's transactions between rooms.

use godot::prelude::*;
use synced_protocol::{
    id::{ClientSeq, NodeId},
    intent::{Abort, Outcome},
    mutation::Rejection,
    room_part::RoomFault,
};

use super::{answers, fault};
use crate::{
    scene::report,
    state::{ChangeStage, OperationLabel, PartLabel, SessionHandle},
};

/// The maximum number of operations that a message names.
const NAMED_MAX: usize = 3;

pub(super) fn decided(session: &SessionHandle, seq: ClientSeq) {
    // A transaction is not certain before the device has saved its part.
    if session.with(|state| !state.player_data.is_tracked(seq) && state.proposals.decide(seq)) {
        session.emit("transaction_decided", vslice![seq.0.cast_signed()]);
    }
}

pub(super) fn ended(session: &SessionHandle, seq: ClientSeq, outcome: Outcome) {
    session.with(|state| {
        let change = state.room_requests.change_mut();
        match (
            change.filter(|change| change.stage() == ChangeStage::Proposed(seq)),
            &outcome,
        ) {
            (Some(change), Outcome::Committed { arrived }) => change.committed(arrived.clone()),
            (Some(change), Outcome::Aborted(abort)) => {
                change.set_stage(ChangeStage::Failed);
                state
                    .connection
                    .set_fault(fault::rejection_code(abort.reason));
            }
            (None, _) => {}
        }
    });
    match outcome {
        Outcome::Committed { .. } => {
            // The server's early notice can be lost.
            decided(session, seq);
            answers::confirmed(session, seq);
        }
        Outcome::Aborted(Abort { part, reason }) => {
            answers::rejected(session, seq, reason, |pending| {
                let parts = &pending.transaction()?.parts;
                Some(describe(parts.get(usize::from(part?))?, reason))
            })
        }
    }
}

/// Names the room and the operation that have failed. The node ids in `reason` are those of the
/// other room, so they cannot be looked up here.
fn describe(part: &PartLabel, reason: Rejection) -> String {
    use RoomFault::{
        CannotSpawn, NotANumber, NotTransferable, PathMissing, PropertyMissing, RequirementFailed,
    };
    let mut node = None;
    let text = report::replace_ids(&fault::cause(reason), |id| {
        node = Some(id);
        "the node".to_owned()
    });
    let mut suspects: Vec<_> = match (reason, node) {
        (
            Rejection::Room(
                PathMissing(index)
                | PropertyMissing(index)
                | NotANumber(index)
                | RequirementFailed(index),
            ),
            _,
        ) => part
            .operations
            .get(usize::from(index))
            .map(name)
            .into_iter()
            .collect(),
        (Rejection::Room(NotTransferable(index) | CannotSpawn(index)), _) => part
            .transfers
            .get(usize::from(index))
            .cloned()
            .into_iter()
            .collect(),
        (_, Some(id)) => {
            // Only a lock can stop a guard.
            let is_locked = matches!(reason, Rejection::Locked(_));
            let able = || {
                part.operations
                    .iter()
                    .filter(|operation| is_locked || !operation.is_guard)
            };
            let named: Vec<_> = able()
                .filter(|operation| is_path_of(&operation.path, id))
                .map(name)
                .collect();
            if named.is_empty() {
                able().map(name).chain(part.transfers.clone()).collect()
            } else {
                named
            }
        }
        _ => Vec::new(),
    };
    suspects.dedup();
    if suspects.len() > NAMED_MAX {
        suspects.splice(NAMED_MAX.., ["a later step".to_owned()]);
    }
    match suspects.join(" or ").as_str() {
        "" => format!("room \"{}\": {text}", part.room),
        place => format!("room \"{}\", {place}: {text}", part.room),
    }
}

fn name(operation: &OperationLabel) -> String {
    match operation.member.as_str() {
        "" => operation.path.clone(),
        member => format!("{}:{member}", operation.path),
    }
}

/// Recognizes a spawned scene by its name, and a `SyncedNode` that has its default name.
fn is_path_of(path: &str, id: NodeId) -> bool {
    match id.spawner() {
        Some(player) => path.ends_with(&format!("_{}_{}", player.0, id.counter())),
        None => [path, &format!("{path}/SyncedNode")]
            .iter()
            .any(|path| NodeId::derived(NodeId::ROOT, path) == id),
    }
}

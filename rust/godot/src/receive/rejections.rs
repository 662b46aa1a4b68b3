//! Prints the rejections that no script handles.

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Access, Guard, Rejection, Transfer},
};

use super::fault::rejection_code;
use crate::{
    engine::error_log::{self, Severity},
    scene::{
        advice::{self, Goal},
        report,
    },
    state::{
        DataLabel, Label, OptimisticChange, Pending, PropertyKey, SessionHandle, SessionState,
    },
};

/// A rejected proposal whose changes have not been reverted yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rejected<'a> {
    pub pending: &'a Pending,
    pub reason: Rejection,
    /// The reason, with paths instead of ids.
    pub described: &'a str,
    /// Whether the ids in the reason are those of nodes in this room.
    pub is_here: bool,
}

/// Prints a rejection, unless a script handles it or has lost nothing by it.
pub(super) fn print(session: &SessionHandle, rejected: Rejected<'_>) {
    let Rejected {
        pending,
        reason,
        described,
        ..
    } = rejected;
    let change = main_change(&pending.changes, blamed(reason));
    if change.is_some_and(|change| session.with(|state| is_excused(state, change, reason)))
        || is_handled(session, &pending.changes)
    {
        return;
    }
    let (place, (request, goal)) = session.with(|state| {
        (
            place(state, pending, change),
            request(state, pending, change),
        )
    });
    let advice = session.with(|state| advise(state, rejected, change, goal));
    let (severity, outcome) = match (change, reason) {
        (Some(OptimisticChange::Spawn(_)), _) => {
            (Severity::Error, ", and the instance was removed")
        }
        (_, Rejection::NotDespawnable(_)) if rejected.is_here => (Severity::Error, ""),
        _ => (Severity::Warning, ""),
    };
    let signal = match change {
        Some(OptimisticChange::Grab(_)) => "SyncedGrab.grab_denied",
        Some(OptimisticChange::Ownership(_)) => "ownership_denied",
        Some(OptimisticChange::Spawn(_)) => "SyncedSession.mutation_rejected",
        Some(change) if session.with(|state| state.scene.contains(change.node())) => {
            "write_rejected"
        }
        _ => "SyncedSession.mutation_rejected",
    };
    let text = format!(
        "{request} was rejected{outcome} ({})",
        rejection_code(reason)
    );
    let (described, advice) = (described.trim_end_matches('.'), report::sentence(&advice));
    let details = format!(": {described}{advice}. If this is expected, connect {signal}");
    let kind = pending.transaction().map_or(0, |label| label.kind);
    error_log::print_kind(severity, kind, &place, &text, &details);
}

/// Names the requirement of a script's transaction that has failed, if that is the reason.
pub(super) fn failed_guard(
    state: &SessionState,
    pending: &Pending,
    reason: Rejection,
) -> Option<String> {
    let (Rejection::GuardFailed(index), Some(label)) = (reason, pending.transaction()) else {
        return None;
    };
    let path = |node| state.path_of(node);
    let call = match *label.guards.get(usize::from(index))? {
        Guard::Exists { node } => format!("require_exists({})", path(node)),
        Guard::OwnerIs { node, owner } => format!("require_owner({}, {})", path(node), owner.0),
        Guard::VersionIs { node, property, .. } => {
            let name = report::property_path(state, PropertyKey { node, property });
            format!(
                "require_version({}, \"{}\")",
                path(node),
                name.unwrap_or_default()
            )
        }
        _ => return None,
    };
    Some(format!("{reason}: {call}"))
}

/// Names the property that another player has changed, if that is the reason.
pub(super) fn conflict(state: &SessionState, reason: Rejection) -> Option<String> {
    let Rejection::Conflict { node, property, .. } = reason else {
        return None;
    };
    let name = report::property_path(state, PropertyKey { node, property })?;
    let named = format!("\"{name}\" of {}", state.path_of(node));
    Some((reason.to_string()).replace(&format!("the property of {node}"), &named))
}

/// Prints that the result of a script's request is unknown, unless a script handles that.
pub(super) fn print_unknown(session: &SessionHandle, pending: &Pending) {
    let change = main_change(&pending.changes, None);
    if !pending.is_automatic()
        && !matches!(change, Some(OptimisticChange::Settle(_)))
        && !session.is_handled("mutation_rejected")
    {
        let (place, (request, _)) = session.with(|state| {
            (
                place(state, pending, change),
                request(state, pending, change),
            )
        });
        let text = format!("the result of {request} was lost with the connection (unknown)");
        let advice = report::sentence(advice::for_code("unknown").unwrap_or_default());
        error_log::print(Severity::Warning, &place, &text, &advice);
    }
}

/// The node that a reason names.
pub(super) fn blamed(reason: Rejection) -> Option<NodeId> {
    let mut blamed = None;
    report::replace_ids(&reason.to_string(), |id| {
        blamed = Some(id);
        String::new()
    });
    blamed
}

/// The change that a message is about: preferably a script's change of the blamed node.
fn main_change(changes: &[OptimisticChange], blamed: Option<NodeId>) -> Option<&OptimisticChange> {
    changes
        .iter()
        .min_by_key(|change| (change.is_automatic(), Some(change.node()) != blamed))
}

/// Whether the addon's own request has lost a race, or the request no longer matters.
fn is_excused(state: &SessionState, change: &OptimisticChange, reason: Rejection) -> bool {
    use OptimisticChange::{Despawn, FreedBelow, GiveAway, Grab, Property, Settle};
    use Rejection::{
        GuardFailed, Locked, NodeDespawned, NodeMissing, NotOwner, PlayerMissing, RoundEnded,
        SocketFull,
    };
    let node = state.replicated.get(change.node());
    let transfer = node.map(|node| node.spawn().policy.transfer);
    let is_gone = matches!(reason, NodeMissing(_) | NodeDespawned(_) | RoundEnded(_));
    match (change, reason) {
        (
            Grab(_),
            NotOwner {
                owner: PlayerId::SERVER,
                ..
            },
        ) => transfer != Some(Transfer::ByOwner),
        (
            Grab(_),
            NotOwner { .. } | GuardFailed(_) | SocketFull(_) | PlayerMissing(_) | Locked(_),
        ) => true,
        (Settle(_), NotOwner { .. }) => true,
        // The script cannot know yet that the node was snatched.
        (Property(_), NotOwner { owner, .. }) => {
            owner != PlayerId::SERVER && transfer == Some(Transfer::Always)
        }
        (
            GiveAway(_, PlayerId::SERVER),
            NotOwner {
                owner: PlayerId::SERVER,
                ..
            },
        ) => true,
        (GiveAway(id, _), _) => is_gone || !state.scene.contains(*id),
        (Grab(_) | Despawn(_) | FreedBelow(_) | Property(_) | Settle(_), _) => is_gone,
        _ => change.is_automatic(),
    }
}

/// Whether a script listens to a signal that the rejection causes.
fn is_handled(session: &SessionHandle, changes: &[OptimisticChange]) -> bool {
    if let [OptimisticChange::Grab(id)] = *changes {
        let Some(root) = session.with(|state| state.directory.root(id)) else {
            return false;
        };
        let grabs = root
            .find_children_ex("")
            .type_("SyncedGrab")
            .owned(false)
            .done();
        return grabs
            .iter_shared()
            .any(|grab| error_log::is_handled(&grab, "grab_denied"));
    }
    let is_heard = |change: &OptimisticChange| {
        let node = session.with(|state| state.synced_node(change.node()));
        let has = |signal| {
            node.as_ref()
                .is_some_and(|node| error_log::is_handled(node, signal))
        };
        match change {
            // The instance is removed before the signal.
            OptimisticChange::Spawn(_) => false,
            OptimisticChange::Ownership(_) => has("ownership_denied") || has("write_rejected"),
            _ => has("write_rejected"),
        }
    };
    session.is_handled("mutation_rejected") || changes.iter().any(is_heard)
}

/// The first step on a player's data that a change stands for.
fn data_step<'a>(pending: &'a Pending, change: Option<&OptimisticChange>) -> Option<&'a DataLabel> {
    let id = change?.node();
    pending
        .transaction()?
        .data
        .iter()
        .find(|step| step.mirror == id)
}

fn place(state: &SessionState, pending: &Pending, change: Option<&OptimisticChange>) -> String {
    if let Some(step) = data_step(pending, change) {
        return format!("SyncedPlayerData at {}", step.path);
    }
    let Some(change) = change else {
        return "SyncedSession".to_owned();
    };
    match (change, state.spawner_of(change.node())) {
        // Each attempt has another instance.
        (OptimisticChange::Spawn(_), Some(spawner)) => report::place(&spawner),
        _ => report::place_of(state, change.node()),
    }
}

/// Names the request as the script has made it.
fn request(
    state: &SessionState,
    pending: &Pending,
    change: Option<&OptimisticChange>,
) -> (String, Goal) {
    use OptimisticChange as Change;
    if let Some(step) = data_step(pending, change) {
        return (
            format!("the transaction on \"{}\"", step.property),
            Goal::Change,
        );
    }
    let is_hold = |change: &Change| matches!(change, Change::Grab(_) | Change::Attachment(_));
    let (name, goal) = match (&pending.label, change) {
        (Label::Call { method, .. }, _) => {
            return (format!("the call of \"{method}\""), Goal::Call);
        }
        (Label::Moderation, _) => ("the team, mute, kick or unban", Goal::Change),
        (Label::Reset, _) => ("reset_world()", Goal::Change),
        (_, Some(Change::Property(at) | Change::Settle(at))) => {
            let path = report::property_path(state, *at).unwrap_or_default();
            return (format!("the change of \"{path}\""), Goal::Change);
        }
        (_, Some(Change::Spawn(_))) => ("the spawn", Goal::Change),
        (_, Some(Change::Despawn(_) | Change::FreedBelow(_))) => ("the despawn", Goal::Change),
        (_, Some(Change::Reparent(_))) => ("reparent_synced()", Goal::Reparent),
        (_, Some(Change::Ownership(_))) => ("the request for ownership", Goal::Take),
        (_, Some(Change::GiveAway(..))) => ("the release or transfer of ownership", Goal::Give),
        (_, Some(Change::Grab(_))) => ("the grab", Goal::Take),
        (_, Some(Change::Visibility(_))) => ("the change of visibility", Goal::Give),
        _ if pending.changes.iter().any(is_hold) => ("the change of its holder", Goal::Change),
        _ if state.room_requests.change().is_some() => ("change_room()", Goal::Change),
        _ => ("the transaction", Goal::Change),
    };
    (name.to_owned(), goal)
}

fn advise(
    state: &SessionState,
    rejected: Rejected<'_>,
    change: Option<&OptimisticChange>,
    goal: Goal,
) -> String {
    let code = rejection_code(rejected.reason);
    let advice = match (rejected.reason, change) {
        _ if state.connection.is_replaying() => "Check SyncedSession.replay.is_active() first",
        (Rejection::NotOwner { node, .. } | Rejection::ServerOnly(node), _) if node.is_mirror() => {
            ""
        }
        (Rejection::NotOwner { node, .. } | Rejection::ServerOnly(node), _)
            if rejected.is_here && state.replicated.contains(node) =>
        {
            return advise_on_rights(state, node, rejected.reason, goal);
        }
        (Rejection::ServerOnly(_), Some(OptimisticChange::Spawn(_))) => {
            "Let the host spawn it, or set spawn_access to Anyone"
        }
        (Rejection::ServerOnly(_), _) if rejected.pending.label == Label::Moderation => {
            "Leave it to a player of a higher rank"
        }
        _ if !rejected.is_here && code == "node_missing" => {
            "Check the path, and that a player has opened its scene in that room"
        }
        _ => advice::for_code(code).unwrap_or_default(),
    };
    advice.to_owned()
}

/// Finds the setting that has refused the request. A transaction may both write and call.
fn advise_on_rights(state: &SessionState, id: NodeId, reason: Rejection, goal: Goal) -> String {
    let refusing = match reason {
        Rejection::ServerOnly(_) => Access::Server,
        _ => Access::Owner,
    };
    let policy = state.replicated.get(id).map(|node| node.spawn().policy);
    match policy.filter(|policy| policy.write != refusing) {
        Some(policy) if policy.call == refusing && matches!(goal, Goal::Change | Goal::Call) => {
            advice::for_rights(state, id, Goal::Call)
        }
        Some(_) if refusing == Access::Server => {
            "The scene rules or the host's scene have Server access for it. Change it there"
                .to_owned()
        }
        _ => advice::for_rights(state, id, goal),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use synced_protocol::{
        control,
        id::{ClientSeq, LogIndex},
        message::ServerMessage,
    };

    use super::*;

    const PAGE: &str = include_str!("../../../../addons/synced_node/docs/error_codes.md");

    /// Finds the variants by decoding their tags, so that a new one is included by itself.
    fn all_reasons() -> Vec<Rejection> {
        let (seq, log_index, reason) = (ClientSeq(0), LogIndex(0), Rejection::TooMany);
        let frame = control::encode(&ServerMessage::Rejected {
            seq,
            log_index,
            reason,
        })
        .unwrap();
        let head = &frame[..frame.len() - 1];
        let mut reasons = Vec::new();
        for tag in 0..64 {
            for (second, third) in
                (0..32).flat_map(|second| (0..16).map(move |third| (second, third)))
            {
                let bytes = [head, &[tag, second, third], &[0; 24]].concat();
                let decode = |length| match control::decode(&bytes[..length]) {
                    Ok(ServerMessage::Rejected { reason, .. }) => Some(reason),
                    _ => None,
                };
                reasons.extend((1..bytes.len()).find_map(decode));
            }
        }
        reasons.dedup();
        reasons
    }

    fn codes_in(text: &str) -> impl Iterator<Item = &str> {
        let cells = text.lines().filter_map(|line| line.split('|').nth(1));
        cells.flat_map(|cell| cell.split('`').skip(1).step_by(2))
    }

    #[test]
    fn every_rejection_of_a_request_is_printed_with_advice_and_is_in_the_manual() {
        let (state, node) = (SessionState::default(), NodeId(1));
        let mut codes = BTreeSet::from(["unknown", "session_ended", "unsupported_value"]);
        for reason in all_reasons() {
            let (code, described) = (rejection_code(reason), &reason.to_string());
            codes.insert(code);
            assert!(
                codes_in(PAGE).any(|listed| listed == code),
                "explain {code} in the manual"
            );
            assert!(
                is_excused(&state, &OptimisticChange::Rest(node), reason),
                "{code}"
            );
            for change in [
                OptimisticChange::Step(node),
                OptimisticChange::Reparent(node),
            ] {
                assert!(!is_excused(&state, &change, reason), "{code} is silent");
                let rejected = Rejected {
                    pending: &Pending::default(),
                    reason,
                    described,
                    is_here: true,
                };
                let steps = ["try again", "raise", "enable", "needs", "remove", "see the"];
                assert!(
                    steps.iter().any(|step| described.contains(step))
                        || !advise(&state, rejected, Some(&change), Goal::Change).is_empty(),
                    "{code} has no advice"
                );
            }
        }
        let section = PAGE
            .split("## ")
            .find(|text| text.starts_with("Rejected changes"));
        for code in codes_in(section.unwrap()) {
            assert!(codes.contains(code), "no rejection has the code {code}");
        }
    }

    #[test]
    fn every_code_of_the_manual_has_advice() {
        assert!(codes_in(PAGE).count() > 70);
        for code in codes_in(PAGE) {
            assert!(advice::for_code(code).is_some(), "{code} has no advice");
        }
    }
}

//! Checks and proposes changes of visibility and of teams.

use synced_protocol::{
    id::PlayerId,
    mutation::Mutation,
    view::{Team, VisibilityChange},
};

use super::{call, propose, written};
use crate::{
    engine::error_log::{self, Severity},
    scene::{advice, report, view},
    state::{Label, NodeHandle, OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// What became of a script's change of visibility.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChangeStatus {
    Proposed,
    /// The node is not in the session yet, and has to keep the change until it is.
    Unsent,
    Refused,
}

/// Proposes a change after the script's earlier writes, and before its later ones. `api` names the
/// property or method in error messages.
pub(crate) fn change(
    session: &SessionHandle,
    node: &NodeHandle,
    api: &str,
    change: VisibilityChange,
) -> ChangeStatus {
    match session.with(|state| check(state, node, change)) {
        Ok(ChangeStatus::Proposed) => {
            propose::propose_for_subtree(session, node, api, |node, _| {
                Proposal::new(
                    Mutation::SetVisibility { node, change },
                    OptimisticChange::Visibility(node),
                )
            });
            ChangeStatus::Proposed
        }
        Ok(status) => status,
        Err(fault) => {
            // Code that runs for every player, such as `_ready()`, takes effect at the authority.
            let severity = if session.with(|state| state.scene.runs_shared_code()) {
                Severity::Notice
            } else {
                Severity::Error
            };
            error_log::print(
                severity,
                &report::place(node),
                &format!("{api}: {fault}"),
                "",
            );
            ChangeStatus::Refused
        }
    }
}

fn check(
    state: &SessionState,
    node: &NodeHandle,
    change: VisibilityChange,
) -> Result<ChangeStatus, &'static str> {
    let hides = matches!(
        change,
        VisibilityChange::Public(false) | VisibilityChange::Radius(1..)
    );
    let is_part = node
        .class()
        .assigned()
        .is_some_and(|part| part.id != part.scene);
    let authored = || node.class().config().policy.visibility;
    if hides && is_part && authored().is_public && authored().radius_cm == 0 {
        // A late joiner would take its absence for a despawn, and free it.
        return Err(
            "a node inside a spawned scene can be hidden at run time only if its inspector \
             settings can hide it too. Disable Public Visibility there, or set a Visibility Radius",
        );
    }
    let Some(id) = node.class().id() else {
        return Ok(ChangeStatus::Unsent);
    };
    if state.lives.is_hidden(id) {
        Err(view::OUTSIDE)
    } else if !state.connection.is_joined() || !state.replicated.contains(id) {
        Ok(ChangeStatus::Unsent)
    } else if call::lacks_authority(state, id) {
        Err(
            "only the node's authority can change who sees it: its owner, or the host while \
             nobody owns it. Check is_authority() first",
        )
    } else {
        Ok(ChangeStatus::Proposed)
    }
}

/// Proposes a player's team, and returns the proposal's sequence number.
///
/// # Errors
/// Returns a message if an argument is invalid, or this player is not the host.
pub(crate) fn set_team(session: &SessionHandle, player_id: i64, team: i64) -> Result<i64, String> {
    let team = to_team(team)?;
    change_player(session, player_id, |state, player| {
        if !state.roster.acts_as_server(state.connection.me()) {
            return Err(
                "only the host can assign teams, and a dedicated server must grant it \
                 host_rights. Check is_host() first",
            );
        }
        Ok(Mutation::SetTeam { player, team })
    })
}

/// Proposes a step about a player who is in the session.
pub(super) fn change_player(
    session: &SessionHandle,
    player_id: i64,
    mutation: impl FnOnce(&SessionState, PlayerId) -> Result<Mutation, &'static str>,
) -> Result<i64, String> {
    session.ensure();
    written::flush(session);
    session.with(|state| {
        let player = PlayerId(player_id.try_into().unwrap_or_default());
        let mutation = mutation(state, player)?;
        let may_be_absent = matches!(mutation, Mutation::Kick { .. });
        if !may_be_absent && !state.roster.players().contains_key(&player) {
            return Err(format!("player {player_id} is not in the session"));
        }
        let sequence = state.propose(Proposal::labeled(mutation, Label::Moderation));
        Ok(sequence.ok_or(advice::NOT_JOINED)?.0.cast_signed())
    })
}

/// # Errors
/// Returns a message if the number is out of range.
pub(crate) fn to_team(number: i64) -> Result<Team, String> {
    u8::try_from(number)
        .map(Team)
        .map_err(|_| format!("{number} is not a team. Use 1 to 255, or 0 for none"))
}

/// Rounds a radius in meters. A positive radius never becomes 0, which means no limit.
pub(crate) fn to_centimeters(meters: f64) -> u32 {
    ((meters * 100.0).round() as u32).max(u32::from(meters > 0.0))
}

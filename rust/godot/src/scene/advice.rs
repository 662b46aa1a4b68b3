//! Finds a step that gets past a refusal in this player's present situation.

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Access,
};
use synced_scene::SessionQueries;

use crate::state::SessionState;

pub(crate) const NOT_JOINED: &str =
    "the session has not joined yet. Wait for SyncedSession.session_joined";

/// What a script wanted to do with a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Goal {
    /// Write, move or despawn it.
    Change,
    Reparent,
    Call,
    /// Own or hold it.
    Take,
    /// Transfer or release it.
    Give,
}

/// Returns the advice for a player who lacks the rights for a goal, without a final period.
pub(crate) fn for_rights(state: &SessionState, id: NodeId, goal: Goal) -> String {
    let Some(node) = state.replicated.get(id) else {
        return "Check is_authority() first".to_owned();
    };
    let (me, policy, owner) = (state.myself(), node.spawn().policy, node.owner());
    let is_free = [PlayerId::SERVER, me.player].contains(&owner) || state.is_left_behind(id);
    // Even if the settings allow it, a request would tear the node out of the hand.
    let is_held = !is_free && node.attachment().is_some_and(|held| held.mount.is_hand());
    // A node that this player still owns is about to be released.
    let may_take =
        !is_held && me.may_take(id, policy, if is_free { PlayerId::SERVER } else { owner });
    let is_grabbable = state
        .scene
        .get(id)
        .is_some_and(|node| node.config().is_grabbable);
    let may_write_as_owner = me.has_access(policy.write, policy, me.player);
    let host = state.roster.host();
    let has_host = state.roster.acts_as_server(host) && state.is_in_level_of(host, id);
    let ask = |whom: &str, action: &str, check: &str| {
        let may_call = me.has_access(policy.call, policy, owner);
        format!(
            "Ask {whom}: use call_synced() with an @rpc(\"any_peer\", \"call_local\") method that \
             {action} if {check} is true{}",
            if may_call {
                ""
            } else {
                ", and set call_access to Anyone"
            }
        )
    };
    match goal {
        Goal::Call => "Set call_access to Anyone".to_owned(),
        Goal::Give => "Only its authority can do that. Check is_authority() first".to_owned(),
        _ if !may_write_as_owner && policy.write != Access::Server => {
            "Add the role to the player's token, or choose another write_access".to_owned()
        }
        _ if !may_write_as_owner && (goal == Goal::Take || !has_host) => {
            "Its write_access is Server. Choose another one".to_owned()
        }
        _ if !may_write_as_owner => ask("the host", "makes the change", "SyncedSession.is_host()"),
        Goal::Take if may_take => "It can be taken now, so try again".to_owned(),
        Goal::Take if is_free => "Set ownership_transfer to When Free".to_owned(),
        Goal::Take => {
            ask("its owner", "gives it away", "is_authority()")
                + ". To let players take it from each other, set ownership_transfer to Always"
        }
        Goal::Reparent if may_take && is_grabbable => {
            "To put a thing on another node, call attach() or use a SyncedSocket. Otherwise call \
             request_ownership() first, also after release()"
                .to_owned()
        }
        _ if may_take => "Call request_ownership() first".to_owned(),
        _ if is_free && !has_host => {
            "Set ownership_transfer to When Free, and then request the ownership".to_owned()
        }
        _ if is_held => ask(
            &format!("{owner}, who holds it"),
            "makes the change",
            "is_authority()",
        ),
        _ => ask("its authority", "makes the change", "is_authority()"),
    }
}

/// Like [`for_rights`], for a script that has set the pose of an unfrozen body.
pub(crate) fn for_moving_body(state: &SessionState, id: NodeId) -> String {
    let is_free = state.replicated.get(id).is_some_and(|node| {
        let (me, policy) = (state.myself(), node.spawn().policy);
        node.owner() == PlayerId::SERVER
            && me.may_take(id, policy, PlayerId::SERVER)
            && me.has_access(policy.write, policy, me.player)
    });
    if is_free {
        "Call teleport() after moving it".to_owned()
    } else {
        for_rights(state, id, Goal::Change)
    }
}

/// Returns the advice for an error code, without a final period. It is empty if the code's messages
/// contain their own, and `None` for an unknown code.
pub(crate) fn for_code(code: &str) -> Option<&'static str> {
    for_change(code).or_else(|| for_session(code))
}

fn for_change(code: &str) -> Option<&'static str> {
    Some(match code {
        "not_owner" => "Let the node's owner make the change, or set write_access to Anyone",
        "server_only" => "Let the host or a game server do it",
        "role_missing" => "Add the role to the player's token, or choose a setting without a role",
        "guard_failed" => "Read the present values, and commit again",
        "node_missing" => "It may be despawned or hidden. Check is_in_view() first",
        "node_despawned" | "node_exists" | "foreign_id" => "Spawn a new instance",
        "property_missing" => "Add it to the synced properties, in every version of the game",
        "player_missing" => "Pass an id from SyncedSession.get_players()",
        "would_cycle" => "Take the new parent or holder out of the node first",
        "socket_full" => "Choose another socket, or call eject() first",
        "out_of_reach" => "Move it to within 4 m of the holder first",
        "out_of_bounds" => "Check the value first, or widen sum_min and sum_max",
        "not_a_number" => "Use an int for an int property, and a finite number for a float",
        "round_ended" => "Repeat the change in the new round, if it still applies",
        "invalid_body_value" => "Pass a finite transform whose scale is not zero",
        "too_large" => "Use fewer or smaller values, steps or nodes",
        "too_many" => "Wait a few seconds. Sync a value that changes in every frame as a live one",
        "against_rules" => "Make only the changes that the room's mods and scene rules allow",
        "unknown" | "session_ended" => "Check the present state before you repeat the change",
        "not_saved" => "Free some space on the device, or restore the file that the message names",
        "room_unavailable" => "Try again later",
        "not_transferable" => "Transfer the outermost spawned scene",
        "same_room" => "Name each room once, and compare it with SyncedSession.get_room_code()",
        "not_despawnable" | "spawn_limit" | "rules_failed" | "locked" => "",
        "conflict" => "Read the present value, and change it again",
        "no_identity" | "cannot_spawn" | "not_loaded" | "unsupported_value" => "",
        "address_work"
        | "address_memory"
        | "address_disk"
        | "address_records"
        | "address_new_records"
        | "server_memory"
        | "server_disk" => "",
        "level_missing" | "level_broken" | "restart_refused" => "",
        _ => return None,
    })
}

fn for_session(code: &str) -> Option<&'static str> {
    Some(match code {
        "unreachable" => "Check that the server runs, and that firewalls allow its port",
        "untrusted" => "Use the whole invite URL",
        "other_version" => "Run the same version of the game everywhere",
        "full" | "banned" | "kicked" | "displaced" | "room_closed" => "Choose another room",
        "overloaded" | "timed_out" | "expired" | "server_stopping" | "failed" => "Join again later",
        "suspended" => "Wait for session_resumed",
        "name_too_long" => "Shorten player_name",
        "superseded" => "Give each game its own identity option",
        "host_left" => "Call SyncedSession.leave() to reset the scene, or host() to continue it",
        "bad_recording" => "Pass the path of a recording of this game",
        "malformed_code" | "room_not_found" => "Use the code that get_room_code() returns there",
        "wrong_password" => "Pass the room's password, or none if it has none",
        "ambiguous_name" => "Pass the room's exact name, or its code",
        "not_invited" => "Pass the whole URL that the host's SyncedPortMapping has given",
        "too_many_rooms" => "Use fewer rooms",
        "invalid_option" => "Correct the option",
        "foreign_server" => "If the server is yours, pass it as the option server_url",
        "token_missing" | "token_expired" => "Pass a new token as an option, or to set_token()",
        "token_too_early" => "Correct the clock of the issuer or the server",
        "token_other_session" => "Issue the token for the server's token_audience",
        "token_unknown_key" | "token_invalid" => "Sign the token with a key that the server has",
        "out_of_memory" | "too_many_attempts" | "room_not_allowed" => "",
        "rooms_disabled" | "rooms_unavailable" => "",
        _ => return None,
    })
}

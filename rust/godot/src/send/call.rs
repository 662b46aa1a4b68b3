//! Remote calls of script methods, by Godot's rule for `@rpc`.
//!
//! Each receiver checks a call against its own scripts, so neither a player nor a server can run
//! an unmarked method. The caller makes the same check first, only to get an error early.

use std::fmt;

use godot::prelude::*;
use synced_client::event::MethodCall;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Mutation, Receivers},
    value::Value,
};

use super::propose;
use crate::{
    classes::{node::SyncedNode, optional::OptionalArray, session::with_state},
    engine::{raw::NodeRef, rpc::RpcMethod, typed, variant},
    scene::report,
    state::{OptimisticChange, Proposal, SessionState},
};

/// Why a call is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CallRefusal {
    Unmarked,
    NotAuthority,
    RemoteOnly,
}

impl fmt::Display for CallRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unmarked => {
                "the root's script has no such method that is marked as an RPC. Add @rpc(\"authority\", \"call_local\") or @rpc(\"any_peer\", \"call_local\") above the method ([Rpc] in C#)"
            }
            Self::NotAuthority => {
                "only the node's authority may call this method: its owner, or the host while nobody owns it. Call request_ownership() first, or add \"any_peer\" to the method's @rpc"
            }
            Self::RemoteOnly => {
                "the method does not run in the caller's own game. Add \"call_local\" to its @rpc"
            }
        })
    }
}

/// Calls a method for everyone. `immediate` runs it here at once, also without a session. Returns
/// the proposal's sequence number, or 0.
pub(crate) fn everyone(
    node: &Gd<SyncedNode>,
    method: &StringName,
    args: &OptionalArray,
    immediate: bool,
) -> i64 {
    let receivers = if immediate {
        Receivers::Others
    } else {
        Receivers::Everyone
    };
    let Some(call) = OutgoingCall::new(node, "call_synced", method, args, receivers) else {
        return 0;
    };
    let local = immediate.then(|| (call.rpc.name.clone(), call.arguments.clone()));
    let id = node.bind().id();
    let sequence = call.propose(node, "call_synced");
    let (me, is_offline) =
        with_state(|state| (state.connection.me(), state.connection.is_offline()));
    if let Some((id, (name, arguments))) = id.zip(local).filter(|_| sequence != 0 || is_offline) {
        invoke(id, &name, &arguments, me);
    }
    sequence
}

/// Calls a method for one player. Returns the proposal's sequence number, or 0.
pub(crate) fn one_player(
    node: &Gd<SyncedNode>,
    player_id: i64,
    method: &StringName,
    args: &OptionalArray,
) -> i64 {
    let player = u32::try_from(player_id).map(PlayerId).ok();
    let player = player.filter(|player| {
        with_state(|state| {
            !state.connection.is_joined() || state.roster.players().contains_key(player)
        })
    });
    let Some(player) = player else {
        let message =
            format!("call_synced_to(\"{method}\"): player {player_id} is not in the session");
        report::error(node, &message);
        return 0;
    };
    let receivers = Receivers::Player(player);
    OutgoingCall::new(node, "call_synced_to", method, args, receivers)
        .map_or(0, |call| call.propose(node, "call_synced_to"))
}

/// Checks that a method of the node's root is marked as an RPC.
///
/// # Errors
/// [`CallRefusal::Unmarked`].
pub(crate) fn check_marked(node: &Gd<SyncedNode>, method: &StringName) -> Result<(), CallRefusal> {
    find(node, method).map(drop)
}

/// Runs a call from the log here, if the local script allows it.
pub(crate) fn run(called: &MethodCall) {
    let MethodCall {
        node,
        method,
        arguments,
        caller,
    } = called;
    let found = with_state(|state| {
        let is_own = *caller == state.connection.me();
        let is_authority = state.is_authority(*node, *caller);
        Some((state.directory.root(*node)?, is_own, is_authority))
    });
    let Some((root, is_own, is_authority)) = found else {
        return;
    };
    let Some(rpc) = RpcMethod::find(&root, method) else {
        report_unmarked(called);
        return;
    };
    if !rpc.is_any_peer && !is_authority {
        // An honest caller can lose the node while the call travels, so the others stay silent.
        if is_own {
            report_lost_authority(*node, method);
        }
    } else if rpc.is_call_local || !is_own {
        invoke(*node, &rpc.name, arguments, *caller);
    }
}

/// Reports an own call that only other players received, if they have refused it.
pub(crate) fn check_delivered(node: NodeId, method: &str) {
    if !with_state(|state| state.is_authority(node, state.connection.me())) {
        report_lost_authority(node, method);
    }
}

/// A call that has passed the caller's checks.
struct OutgoingCall {
    rpc: RpcMethod,
    arguments: Vec<Value>,
    receivers: Receivers,
}

impl OutgoingCall {
    /// Reports why the call cannot be made. `api` is the function that the script has called.
    fn new(
        node: &Gd<SyncedNode>,
        api: &str,
        method: &StringName,
        args: &OptionalArray,
        receivers: Receivers,
    ) -> Option<Self> {
        let rpc = check(node, method, receivers).inspect_err(|refusal| {
            report::error_once(node, &format!("{api}(\"{method}\"): {refusal}"));
        });
        let rpc = rpc.ok()?;
        let arguments = with_state(|state| variant::to_values(args, &state.directory));
        let arguments = arguments.inspect_err(|fault| {
            let message = format!("{api}(\"{method}\"): an argument is refused: {fault}");
            report::error(node, &message);
        });
        Some(Self {
            rpc,
            arguments: arguments.ok()?,
            receivers,
        })
    }

    fn propose(self, node: &Gd<SyncedNode>, api: &str) -> i64 {
        propose::propose(node, api, |node, state| {
            let method = self.rpc.name.to_string();
            let me = state.connection.me();
            // `run` checks the calls that come back to the caller.
            let change = if self.rpc.is_any_peer || self.receivers.include(me, me) {
                OptimisticChange::Call(node)
            } else {
                OptimisticChange::AuthorityCall(node, method.as_str().into())
            };
            let call = Mutation::Call {
                node,
                method,
                arguments: self.arguments,
                receivers: self.receivers,
            };
            Proposal::new(call, change)
        })
    }
}

fn find(node: &Gd<SyncedNode>, method: &StringName) -> Result<RpcMethod, CallRefusal> {
    let root = node.bind().get_root();
    root.and_then(|root| RpcMethod::find(&root, &method.to_string()))
        .ok_or(CallRefusal::Unmarked)
}

fn check(
    node: &Gd<SyncedNode>,
    method: &StringName,
    receivers: Receivers,
) -> Result<RpcMethod, CallRefusal> {
    let rpc = find(node, method)?;
    let id = node.bind().id();
    with_state(|state| {
        if receivers == Receivers::Player(state.connection.me()) && !rpc.is_call_local {
            Err(CallRefusal::RemoteOnly)
        } else if !rpc.is_any_peer && id.is_some_and(|id| lacks_authority(state, id)) {
            Err(CallRefusal::NotAuthority)
        } else {
            Ok(rpc)
        }
    })
}

/// Whether this player is not the node's authority, and has proposed nothing that may change that.
fn lacks_authority(state: &SessionState, node: NodeId) -> bool {
    state.replicated.contains(node)
        && !state.is_authority(node, state.connection.me())
        && !state.proposals.may_transfer(node)
}

/// Runs a method of the node's root, which can ask the session for `caller` meanwhile.
fn invoke(node: NodeId, method: &StringName, arguments: &[Value], caller: PlayerId) {
    let found = with_state(|state| {
        let root = state.directory.root(node)?;
        let arguments = arguments.iter();
        let arguments = arguments.map(|value| variant::to_variant(value, &state.directory));
        let arguments: Vec<_> = arguments.collect();
        Some((root, arguments, state.roster.replace_caller(caller)))
    });
    let Some((root, mut arguments, outer)) = found else {
        return;
    };
    typed::convert_arguments(&root, method, &mut arguments);
    // With `callv` the engine would print an error for each call, and a peer could fill the log.
    let has_run = NodeRef::new(&root).call(method, &arguments);
    with_state(|state| state.roster.replace_caller(outer));
    if !has_run {
        let message = format!(
            "a call of \"{method}\" by {} was ignored: the number or the types of its arguments do not match the method's parameters",
            name_of(caller)
        );
        report::remote_error(node, &message);
    }
}

fn name_of(caller: PlayerId) -> String {
    match caller {
        PlayerId::SERVER => "the server".to_owned(),
        player => player.to_string(),
    }
}

/// Only a mod, another version of the game or an attacker calls an unmarked method.
fn report_unmarked(called: &MethodCall) {
    let method = called.method.escape_debug();
    let caller = name_of(called.caller);
    let refusal = CallRefusal::Unmarked;
    let message = format!("a call of \"{method}\" by {caller} was ignored: {refusal}");
    report::remote_error(called.node, &message);
}

fn report_lost_authority(id: NodeId, method: &str) {
    let Some(node) = with_state(|state| state.synced_node(id)) else {
        return;
    };
    let message = format!("call_synced(\"{method}\"): {}", CallRefusal::NotAuthority);
    report::error_once(&node, &message);
    if node.is_instance_valid() {
        let message = GString::from(&message);
        node.signals().write_rejected().emit("not_owner", &message);
    }
}

//! Remote calls of script methods, following Godot's `@rpc` rules.
//!
//! Each receiver checks a call against its own scripts, so neither a player nor a server can run an
//! unmarked method. The caller performs the same check, but only to report errors early.

use std::fmt;

use godot::prelude::*;
use synced_client::event::MethodCall;
use synced_protocol::{
    control,
    id::{NodeId, PlayerId},
    messaging::Delivery,
    services::UnreliableCall,
    value::Value,
};
use synced_scene::SessionQueries;

use crate::{
    engine::{error_log, raw::NodeRef, rpc::RpcMethod, typed, variant},
    scene::deferred,
    scene::report,
    state::SessionHandle,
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
                "the root's script has no method of this name that is marked as an RPC. Add \
                 @rpc(\"authority\", \"call_local\") or @rpc(\"any_peer\", \"call_local\") above \
                 the method ([Rpc] in C#)"
            }
            Self::NotAuthority => {
                "only the node's authority may call this method: its owner, or the host while \
                 nobody owns it. Check is_authority() first, or add \"any_peer\" to the \
                 method's @rpc"
            }
            Self::RemoteOnly => {
                "the method does not run in the caller's own game. Add \"call_local\" to its @rpc"
            }
        })
    }
}

/// Runs a call from the log, if the local script allows it.
pub(crate) fn run(session: &SessionHandle, called: &MethodCall) {
    let MethodCall {
        node,
        method,
        arguments,
        caller,
    } = called;
    let found = session.with(|state| {
        let is_own = *caller == state.connection.me();
        let is_authority = state.is_authority(*node, *caller);
        Some((state.directory.root(*node)?, is_own, is_authority))
    });
    let Some((root, is_own, is_authority)) = found else {
        return;
    };
    let Some(rpc) = RpcMethod::find(&root, method) else {
        report_unmarked(session, called);
        return;
    };
    if !rpc.is_any_peer && !is_authority {
        // An honest caller can lose ownership while the call is in flight, so only the caller
        // reports an error.
        if is_own {
            report_lost_authority(session, *node, method);
        }
    } else if rpc.is_call_local || !is_own {
        invoke(session, *node, &rpc.name, arguments, *caller);
    }
}

/// Runs a call from a message. No server has checked it.
///
/// A refusal is silent where the caller's world may just differ from this one.
pub(super) fn run_unreliable(session: &SessionHandle, caller: PlayerId, bytes: &[u8]) {
    let call = control::decode(bytes).ok();
    let Some(UnreliableCall {
        node,
        method,
        arguments,
    }) = call.filter(UnreliableCall::is_within_limits)
    else {
        return;
    };
    let root = session.with(|state| {
        state
            .directory
            .root(node)
            .filter(|_| state.admits_call(node, caller))
    });
    let Some(root) = root else {
        return;
    };
    // Otherwise a player could avoid the log, and thereby the mods, for any method.
    if RpcMethod::find(&root, &method).is_some_and(|rpc| rpc.delivery == Delivery::Reliable) {
        let message = format!(
            "an unreliable call of \"{}\" by {caller} was ignored, because the method's @rpc is \
             reliable. Check that all players run the same version of the game",
            method.escape_debug()
        );
        report::remote_error(session, node, &message);
    } else {
        run(
            session,
            &MethodCall {
                node,
                method,
                arguments,
                caller,
            },
        );
    }
}

/// Reports an error if this player has lost authority, so that the receivers refused the call. Used
/// for calls that do not run locally.
pub(crate) fn check_delivered(session: &SessionHandle, node: NodeId, method: &StringName) {
    if !session.with(|state| state.is_authority(node, state.connection.me())) {
        report_lost_authority(session, node, &method.to_string());
    }
}

/// Runs a method of the node's root. During the call, `get_remote_sender_id()` returns `caller`.
pub(crate) fn invoke(
    session: &SessionHandle,
    node: NodeId,
    method: &StringName,
    arguments: &[Value],
    caller: PlayerId,
) {
    deferred::need(session, node);
    let found = session.with(|state| {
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
    // `callv` would print an error for each failed call, which would let a peer flood the log.
    let has_run = NodeRef::new(&root).call(method, &arguments).is_some();
    session.with(|state| state.roster.replace_caller(outer));
    if !has_run {
        let message = format!(
            "a call of \"{method}\" by {} was ignored: the number or the types of its arguments \
             do not match the method's parameters",
            name_of(caller)
        );
        report::remote_error(session, node, &message);
    }
}

fn name_of(caller: PlayerId) -> String {
    match caller {
        PlayerId::SERVER => "the server".to_owned(),
        PlayerId::VISITOR => "a player in another room".to_owned(),
        player => player.to_string(),
    }
}

/// Reports a call of an unmarked method, which can only come from a mod, another game version or an
/// attacker.
fn report_unmarked(session: &SessionHandle, called: &MethodCall) {
    let method = called.method.escape_debug();
    let caller = name_of(called.caller);
    let refusal = CallRefusal::Unmarked;
    let message = format!("a call of \"{method}\" by {caller} was ignored: {refusal}");
    report::remote_error(session, called.node, &message);
}

fn report_lost_authority(session: &SessionHandle, id: NodeId, method: &str) {
    let Some(node) = session.with(|state| state.synced_node(id)) else {
        return;
    };
    let message = format!("call_synced(\"{method}\"): {}", CallRefusal::NotAuthority);
    if !error_log::is_handled(&node, "write_rejected") {
        report::error(&node, &message);
    }
    report::rejection(session, Some(id), "not_owner", |_| message.clone());
    if node.is_instance_valid() {
        let message = GString::from(&message);
        node.emit(
            "write_rejected",
            &["not_owner".to_variant(), message.to_variant()],
        );
    }
}

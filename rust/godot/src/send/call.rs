//! Checks and proposes the RPCs of this client.

use godot::prelude::*;
use synced_client::OutgoingMessage;
use synced_protocol::{
    control,
    id::{NodeId, PlayerId},
    messaging::{Channel, Delivery, Recipients, Service},
    mutation::{Mutation, Receivers},
    price,
    services::UnreliableCall,
    value::Value,
};
use synced_scene::SessionQueries;

use super::{limits, propose};
use crate::{
    engine::{rpc::RpcMethod, variant},
    receive::rpc_call::{self, CallRefusal},
    scene::report,
    state::{
        Label, NodeHandle, OptimisticChange, Proposal, ReplicatedNode, SessionHandle, SessionState,
    },
};

/// Takes the place of a sequence number for a call that was sent as a message.
const SENT_UNRELIABLY: i64 = -1;

/// Calls a method for every player. With `immediate`, it runs locally at once. Returns the
/// proposal's sequence number, or 0.
pub(crate) fn everyone(
    session: &SessionHandle,
    node: &NodeHandle,
    method: &StringName,
    args: &AnyArray,
    immediate: bool,
) -> i64 {
    session.ensure();
    if !node.is_instance_valid() {
        return 0;
    }
    let receivers = if immediate {
        Receivers::Others
    } else {
        Receivers::Everyone
    };
    let Some(call) = OutgoingCall::new(session, node, "call_synced", method, args, receivers)
    else {
        return 0;
    };
    let local = immediate.then(|| (call.rpc.name.clone(), call.arguments.clone()));
    let id = node.class().id();
    let sequence = call.propose(session, node, "call_synced");
    let me = session.with(|state| state.connection.me());
    if let Some((id, (name, arguments))) = id.zip(local).filter(|_| sequence != 0) {
        rpc_call::invoke(session, id, &name, &arguments, me);
    }
    sequence
}

/// Calls a method for one player. Returns the proposal's sequence number, or 0.
pub(crate) fn one_player(
    session: &SessionHandle,
    node: &NodeHandle,
    player_id: i64,
    method: &StringName,
    args: &AnyArray,
) -> i64 {
    session.ensure();
    if !node.is_instance_valid() {
        return 0;
    }
    let player = u32::try_from(player_id).map(PlayerId).ok();
    let player = player.filter(|player| {
        session.with(|state| {
            !state.connection.is_joined() || state.roster.players().contains_key(player)
        })
    });
    let Some(player) = player else {
        let message =
            format!("call_synced_to(\"{method}\"): player {player_id} is not in the session");
        report::error(node, &message);
        return 0;
    };
    let id = node.class().id();
    if session.with(|state| id.is_some_and(|id| !state.is_in_level_of(player, id))) {
        // The player may arrive there before the call does, so it is sent nevertheless.
        let fault = "is in another level, and does not have the node. Check is_in_same_level(), \
            or call a node in an autoload";
        report::warning(
            node,
            &format!("call_synced_to(\"{method}\"): {player} {fault}"),
        );
    }
    let receivers = Receivers::Player(player);
    OutgoingCall::new(session, node, "call_synced_to", method, args, receivers)
        .map_or(0, |call| call.propose(session, node, "call_synced_to"))
}

/// Checks that a method of the node's root is marked as an RPC.
///
/// # Errors
/// Returns [`CallRefusal::Unmarked`] if the method is missing or not marked.
pub(crate) fn check_marked(node: &NodeHandle, method: &StringName) -> Result<(), CallRefusal> {
    find(node, method).map(drop)
}

/// A call that has passed the caller's checks.
struct OutgoingCall {
    rpc: RpcMethod,
    arguments: Vec<Value>,
    receivers: Receivers,
}

impl OutgoingCall {
    /// Validates a call, and reports any error. `api` is the name of the function that the script
    /// called.
    fn new(
        session: &SessionHandle,
        node: &NodeHandle,
        api: &str,
        method: &StringName,
        args: &AnyArray,
        receivers: Receivers,
    ) -> Option<Self> {
        let rpc = check(session, node, method, receivers).inspect_err(|refusal| {
            let message = format!("{api}(\"{method}\"): {refusal}");
            report::rejection(session, node.class().id(), "call_refused", |_| {
                message.clone()
            });
            report::error(node, &message);
        });
        let rpc = rpc.ok()?;
        let arguments = session.with(|state| variant::to_values(args, &state.directory));
        let arguments = arguments.inspect_err(|fault| {
            let message = format!("{api}(\"{method}\"): invalid argument: {fault}");
            report::error(node, &message);
        });
        Some(Self {
            rpc,
            arguments: arguments.ok()?,
            receivers,
        })
    }

    /// Sends the call as a message, if the method is unreliable and no server needs to see the
    /// call. Returns whether it did.
    fn send_unreliably(&self, state: &mut SessionState, node: NodeId) -> bool {
        let me = state.connection.me();
        // Only the server knows who has a node that is private or has a radius.
        let is_everywhere = |node: &ReplicatedNode| {
            node.is_confirmed()
                && node.visibility().radius_cm == 0
                && !state.proposals.may_change_access(node.spawn().node)
        };
        let is_direct = self.rpc.delivery != Delivery::Reliable
            && !state.connection.is_leaving()
            && state.admits_call(node, me)
            && state.replicated.ancestry(node).all(is_everywhere);
        let call = is_direct.then(|| UnreliableCall {
            node,
            method: self.rpc.name.to_string(),
            arguments: self.arguments.clone(),
        });
        let call = call.filter(UnreliableCall::is_within_limits);
        let Some(Ok(bytes)) = call.map(|call| control::encode(&call)) else {
            return false;
        };
        state.connection.send_message(OutgoingMessage {
            to: match self.receivers {
                Receivers::Everyone | Receivers::Others => Recipients::Others,
                Receivers::Player(player) => Recipients::One(player),
            },
            channel: Channel {
                service: Service::Call,
                number: self.rpc.channel,
            },
            delivery: self.rpc.delivery,
            bytes,
        });
        true
    }

    fn propose(self, session: &SessionHandle, node: &NodeHandle, api: &str) -> i64 {
        let id = node.class().id();
        if let Some(id) = id.filter(|id| session.with(|state| self.send_unreliably(state, *id))) {
            let me = session.with(|state| state.connection.me());
            if self.rpc.is_call_local && self.receivers.include(me, me) {
                rpc_call::invoke(session, id, &self.rpc.name, &self.arguments, me);
            }
            return SENT_UNRELIABLY;
        }
        if let Some(id) = id {
            if let Err(refusal) = session.with(|state| limits::admit_call(state, id)) {
                refusal.report(session, node, &format!("{api}(\"{}\")", self.rpc.name));
                return 0;
            }
            let arguments = self.arguments.iter().map(price::of_value).sum::<usize>();
            limits::charge_call(session, id, price::ENTRY_BYTES + arguments);
        }
        propose::propose(session, node, api, |node, state| {
            let method = self.rpc.name.to_string();
            let me = state.connection.me();
            // If the call also runs locally, `rpc_call::run` checks the authority when the call
            // arrives.
            let label = Label::Call {
                method: method.as_str().into(),
                needs_authority: !(self.rpc.is_any_peer || self.receivers.include(me, me)),
            };
            let call = Mutation::Call {
                node,
                method,
                arguments: self.arguments,
                receivers: self.receivers,
            };
            Proposal {
                label,
                ..Proposal::new(call, OptimisticChange::Call(node))
            }
        })
    }
}

fn find(node: &NodeHandle, method: &StringName) -> Result<RpcMethod, CallRefusal> {
    let root = node.class().get_root();
    root.and_then(|root| RpcMethod::find(&root, &method.to_string()))
        .ok_or(CallRefusal::Unmarked)
}

fn check(
    session: &SessionHandle,
    node: &NodeHandle,
    method: &StringName,
    receivers: Receivers,
) -> Result<RpcMethod, CallRefusal> {
    let rpc = find(node, method)?;
    let id = node.class().id();
    session.with(|state| {
        if receivers == Receivers::Player(state.connection.me()) && !rpc.is_call_local {
            Err(CallRefusal::RemoteOnly)
        } else if !rpc.is_any_peer && id.is_some_and(|id| lacks_authority(state, id)) {
            Err(CallRefusal::NotAuthority)
        } else {
            Ok(rpc)
        }
    })
}

/// Whether this player is not the node's authority, and has no pending proposal that could change
/// that.
pub(super) fn lacks_authority(state: &SessionState, node: NodeId) -> bool {
    state.replicated.contains(node)
        && !state.is_authority(node, state.connection.me())
        && !state.proposals.may_transfer(node)
}

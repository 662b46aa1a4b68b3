//! The methods that the local project allows other players to call.

use godot::{classes::Node, prelude::*};
use synced_protocol::messaging::Delivery;

use super::transfer;

/// `MultiplayerAPI.RPC_MODE_ANY_PEER`.
const ANY_PEER: i64 = 1;
/// `MultiplayerAPI.RPC_MODE_AUTHORITY`, the default of `@rpc`.
const AUTHORITY: i64 = 2;

/// A method that is marked with `@rpc`, `[Rpc]` or `Node.rpc_config()`.
#[derive(Debug)]
pub(crate) struct RpcMethod {
    /// The name as spelled in the local project. A name from the network is used only for
    /// comparison, because the engine normalizes strings (it drops a byte order mark, for example).
    pub name: StringName,
    /// Whether any player may call the method, rather than only the node's authority.
    pub is_any_peer: bool,
    /// Whether the method also runs in the caller's game.
    pub is_call_local: bool,
    /// Reliable unless the method asks for another transfer mode, as in Godot.
    pub delivery: Delivery,
    pub channel: u8,
}

impl RpcMethod {
    /// Looks up a method in the RPC configuration of the node's script, then in the node's own.
    pub(crate) fn find(node: &Gd<Node>, method: &str) -> Option<Self> {
        let of_script = node.get_script().map(|script| script.get_rpc_config());
        let in_script = of_script.and_then(|config| entry(&config, method));
        let (name, options) = in_script.or_else(|| entry(&node.get_node_rpc_config(), method))?;
        let number = |key: &str| {
            options
                .get(key)
                .and_then(|option| option.try_to::<i64>().ok())
        };
        let mode = number("rpc_mode").unwrap_or(AUTHORITY);
        let delivery = number("transfer_mode").and_then(transfer::delivery);
        [ANY_PEER, AUTHORITY].contains(&mode).then(|| Self {
            name,
            is_any_peer: mode == ANY_PEER,
            delivery: delivery.unwrap_or(Delivery::Reliable),
            channel: number("channel").map_or(0, |channel| channel.clamp(0, 255) as u8),
            is_call_local: options
                .get("call_local")
                .is_some_and(|option| option.booleanize()),
        })
    }
}

/// Finds a method's name and options in an RPC configuration. An empty configuration is null.
fn entry(config: &Variant, method: &str) -> Option<(StringName, AnyDictionary)> {
    let config = config.try_to::<AnyDictionary>().ok()?;
    let (name, options) = config.iter_shared().find_map(|(name, options)| {
        let name = name.stringify();
        let is_wanted = name.chars().iter().copied().eq(method.chars());
        is_wanted.then_some((name, options))
    })?;
    Some((StringName::from(&name), options.try_to().ok()?))
}

/// Whether Godot's own multiplayer is running a call.
pub(crate) fn is_running() -> bool {
    let multiplayer = super::hierarchy::tree_root().and_then(|root| root.get_multiplayer());
    multiplayer.is_some_and(|multiplayer| multiplayer.get_remote_sender_id() != 0)
}

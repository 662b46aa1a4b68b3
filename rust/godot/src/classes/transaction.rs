//! `SyncedTransaction`.

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Guard, Mutation, Receivers},
};

use super::{context, handles, node::SyncedNode, optional::OptionalArray};
use crate::{
    engine::{property_path::PropertyPath, variant},
    scene::{report, tree},
    send::{call, written},
    state::{OptimisticChange, Proposal},
};

/// A group of changes that are applied atomically, and only if all requirements are met.
///
/// Add requirements and changes, then call [method commit]. The result is reported by
/// [signal SyncedSession.mutation_confirmed] or [signal SyncedSession.mutation_rejected], with the
/// sequence number that [method commit] returned. Unlike properties set directly by a script, these
/// changes take effect only once they are confirmed.
/// ```gdscript
/// var buy := SyncedTransaction.new()
/// buy.require_version(purse, "coins", purse.get_property_version("coins"))
/// buy.set_property(purse, "coins", coins - 5)
/// buy.transfer_ownership(sword, SyncedSession.get_player_id())
/// buy.commit()
/// ```
#[derive(GodotClass)]
#[class(init, base = RefCounted)]
pub(crate) struct SyncedTransaction {
    proposal: Proposal,
    /// The first error. If set, the transaction is not sent.
    fault: Option<String>,
    base: Base<RefCounted>,
}

/// The engine can pass a freed object if a script's typed variable still refers to it.
const FREED: &str = "A node that was passed has already been freed.";

#[godot_api]
impl SyncedTransaction {
    /// Requires that the node is in the session.
    #[func]
    fn require_exists(&mut self, node: Gd<SyncedNode>) -> Gd<Self> {
        self.guard(&node, |node| Guard::Exists { node })
    }

    /// Requires that the given player owns the node. Use `0` to require that it is unowned.
    #[func]
    fn require_owner(&mut self, node: Gd<SyncedNode>, player_id: i64) -> Gd<Self> {
        match player(player_id) {
            Some(owner) => self.guard(&node, |node| Guard::OwnerIs { node, owner }),
            None => self.fail(format!(
                "require_owner: {player_id} is not a valid player id"
            )),
        }
    }

    /// Requires that the property has not changed since it had this version. See
    /// [method SyncedNode.get_property_version].
    #[func]
    fn require_version(
        &mut self,
        node: Gd<SyncedNode>,
        property: GString,
        version: i64,
    ) -> Gd<Self> {
        match property_id(&node, &property) {
            Some(property) => {
                let version = LogIndex(version.max(0).cast_unsigned());
                self.guard(&node, |node| Guard::VersionIs {
                    node,
                    property,
                    version,
                })
            }
            None => self.fail_property("require_version", &node, &property),
        }
    }

    /// Sets a synchronized property.
    #[func]
    fn set_property(
        &mut self,
        node: Gd<SyncedNode>,
        property: GString,
        value: Variant,
    ) -> Gd<Self> {
        let Some(id) = property_id(&node, &property) else {
            return self.fail_property("set_property", &node, &property);
        };
        match context::session().with(|state| variant::to_value(&value, state.directory())) {
            Ok(value) => self.step(&node, |node| Mutation::SetProperties {
                node,
                properties: vec![(id, value)],
            }),
            Err(fault) => self.fail(format!("set_property(\"{property}\"): {fault}")),
        }
    }

    /// Transfers ownership of the node to a player. Use `0` to make it unowned.
    #[func]
    fn transfer_ownership(&mut self, node: Gd<SyncedNode>, player_id: i64) -> Gd<Self> {
        match player(player_id) {
            Some(to) => self.step(&node, |node| Mutation::TransferOwnership { node, to }),
            None => self.fail(format!(
                "transfer_ownership: {player_id} is not a valid player id"
            )),
        }
    }

    /// Reparents the node's root.
    #[func]
    fn reparent(&mut self, node: Gd<SyncedNode>, new_parent: Gd<Node>) -> Gd<Self> {
        if !new_parent.is_instance_valid() {
            return self.fail(FREED.to_owned());
        }
        let parent = context::session().with(|state| tree::parent_ref(state, &new_parent));
        self.step(&node, |node| Mutation::Reparent { node, parent })
    }

    /// Removes the node, as [method SyncedNode.despawn] does.
    #[func]
    fn despawn(&mut self, node: Gd<SyncedNode>) -> Gd<Self> {
        self.step(&node, |node| Mutation::Despawn { node })
    }

    /// Calls a method that is marked with `@rpc`, like [method SyncedNode.call_synced]. If this
    /// player is not the authority at this step, an `authority` method is skipped, but the other
    /// steps are still applied. Add [method require_owner] to prevent that.
    #[func]
    fn call_method(
        &mut self,
        node: Gd<SyncedNode>,
        method: StringName,
        #[opt(default = &OptionalArray::default())] args: OptionalArray,
    ) -> Gd<Self> {
        if node.is_instance_valid()
            && let Err(refusal) = call::check_marked(&handles::node(&node), &method)
        {
            let path = report::path(&node.upcast());
            return self.fail(format!("call_method(\"{method}\") at {path}: {refusal}"));
        }
        match context::session().with(|state| variant::to_values(&args, state.directory())) {
            Ok(arguments) => self.step(&node, |node| Mutation::Call {
                node,
                method: method.to_string(),
                arguments,
                receivers: Receivers::Everyone,
            }),
            Err(fault) => self.fail(format!(
                "call_method(\"{method}\"): invalid argument: {fault}"
            )),
        }
    }

    /// Proposes the transaction and clears this object. Returns the proposal's sequence number. If
    /// there is no session or the transaction cannot be sent, prints an error and returns `0`.
    #[func]
    fn commit(&mut self) -> i64 {
        let proposal = std::mem::take(&mut self.proposal);
        if let Some(fault) = self.fault.take() {
            godot_error!("SyncedTransaction.commit: nothing was sent. {fault}");
            return 0;
        }
        if proposal.transaction.steps.is_empty() {
            godot_error!(
                "SyncedTransaction.commit: nothing was sent, because the transaction has no changes"
            );
            return 0;
        }
        written::flush(&context::session(), proposal.transaction.first_node());
        match context::session().with(|state| state.propose(proposal)) {
            Some(seq) => seq.0.cast_signed(),
            None => {
                godot_error!(
                    "SyncedTransaction.commit: there is no session. Wait for SyncedSession.session_joined."
                );
                0
            }
        }
    }

    fn guard(&mut self, node: &Gd<SyncedNode>, build: impl FnOnce(NodeId) -> Guard) -> Gd<Self> {
        if let Some(id) = self.id_of(node) {
            self.proposal.transaction.guards.push(build(id));
        }
        self.to_gd()
    }

    fn step(&mut self, node: &Gd<SyncedNode>, build: impl FnOnce(NodeId) -> Mutation) -> Gd<Self> {
        if let Some(id) = self.id_of(node) {
            self.proposal.transaction.steps.push(build(id));
            self.proposal.changes.push(OptimisticChange::Step(id));
        }
        self.to_gd()
    }

    fn id_of(&mut self, node: &Gd<SyncedNode>) -> Option<NodeId> {
        if !node.is_instance_valid() {
            self.fail(FREED.to_owned());
            return None;
        }
        let id = node.bind().id();
        if id.is_none() {
            self.fail(format!("{} is not in the tree", node.get_name()));
            report::error(node, "SyncedTransaction: the node is not in the tree");
        }
        id
    }

    fn fail(&mut self, fault: String) -> Gd<Self> {
        self.fault.get_or_insert(fault);
        self.to_gd()
    }

    fn fail_property(
        &mut self,
        method: &str,
        node: &Gd<SyncedNode>,
        property: &GString,
    ) -> Gd<Self> {
        if !node.is_instance_valid() {
            return self.fail(FREED.to_owned());
        }
        let name = node.get_name();
        self.fail(format!(
            "{method}: \"{property}\" is not a synced property of {name}"
        ))
    }
}

fn player(id: i64) -> Option<PlayerId> {
    u32::try_from(id)
        .ok()
        .map(PlayerId)
        .filter(|player| *player <= PlayerId::MAX)
}

fn property_id(node: &Gd<SyncedNode>, property: &GString) -> Option<PropertyId> {
    let path = PropertyPath::parse(&property.to_string()).canonical();
    let id = node.is_instance_valid().then(|| node.bind().id())??;
    context::session().with(|state| state.scene().get(id)?.property_id(&path))
}

//! `SyncedTransaction` and `SyncedRoomTransaction`, which refer to each other.

use std::fmt::Display;

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Addition, Guard, Mutation, Receivers},
    player_data::value_hash,
    room_part::{Action, Comparison, Operation},
    value::Value,
};

use super::{
    context, handles,
    node::SyncedNode,
    optional::OptionalArray,
    player_data::{DataProperty, SyncedPlayerData},
};
use crate::{
    engine::{
        directory::NodeDirectory,
        error_log, hierarchy,
        property::PropertyTarget,
        property_path::PropertyPath,
        variant::{self, Unsupported},
    },
    scene::{advice, player_data, report, shift, tree, unseen},
    send::{
        call, propose,
        room_parts::{self, RoomParts},
        writes, written,
    },
    state::{DataLabel, OptimisticChange, PropertyKey, Proposal, TransactionLabel, Urgency},
};

/// A group of changes that are applied atomically, and only if all requirements are met.
///
/// Add requirements and changes, then call [method commit]. The result is reported by
/// [signal SyncedSession.mutation_confirmed] or [signal SyncedSession.mutation_rejected], with the
/// sequence number that [method commit] returned. Unlike properties set directly by a script, these
/// changes take effect only once they are confirmed.
/// ```gdscript
/// var buy := SyncedTransaction.new()
/// buy.add_to_property(purse, "coins", -5, 0)
/// buy.transfer_ownership(sword, SyncedSession.get_player_id())
/// buy.commit()
/// ```
/// A transaction can span up to eight rooms of a server. See [method in_room] and
/// [method transfer_to_room].
#[derive(GodotClass)]
#[class(init, base = RefCounted)]
pub(crate) struct SyncedTransaction {
    proposal: Proposal,
    label: TransactionLabel,
    rooms: RoomParts,
    /// The guards of `set_player_data`. They come last, so that the script's keep their numbers.
    data_guards: Vec<Guard>,
    /// The results of `in_room`. They keep this object alive, so it must not keep them alive.
    room_objects: Vec<(String, InstanceId)>,
    /// The first error. If set, the transaction is not sent.
    fault: Option<Fault>,
    base: Base<RefCounted>,
}

/// Why a transaction is not sent.
struct Fault {
    /// The node that is concerned, or else [`COMMIT`].
    place: String,
    text: String,
}

const COMMIT: &str = "SyncedTransaction.commit";
/// The engine can pass a freed object if a script's typed variable still refers to it.
const NO_NODE: &str = "a node that was passed is null or has already been freed";

#[godot_api]
impl SyncedTransaction {
    /// Requires that the node is in the session.
    #[func]
    fn require_exists(&mut self, node: Option<Gd<SyncedNode>>) -> Gd<Self> {
        self.guard("require_exists", node, |node| Ok(Guard::Exists { node }))
    }

    /// Requires that the given player owns the node. Use `0` to require that it is unowned.
    #[func]
    fn require_owner(&mut self, node: Option<Gd<SyncedNode>>, player_id: i64) -> Gd<Self> {
        self.guard("require_owner", node, |node| {
            let owner = player(player_id)?;
            Ok(Guard::OwnerIs { node, owner })
        })
    }

    /// Requires that the property has not changed since it had this version. See
    /// [method SyncedNode.get_property_version].
    #[func]
    fn require_version(
        &mut self,
        node: Option<Gd<SyncedNode>>,
        property: GString,
        version: i64,
    ) -> Gd<Self> {
        self.guard("require_version", node, |node| {
            Ok(Guard::VersionIs {
                node,
                property: property_id(node, &property)?,
                version: LogIndex(version.max(0).cast_unsigned()),
            })
        })
    }

    /// Sets a synchronized property. A number is converted to the property's type. If another
    /// player has changed it in a way that this game has not seen yet, the transaction is rejected
    /// with
    /// `conflict`.
    #[func]
    fn set_property(
        &mut self,
        node: Option<Gd<SyncedNode>>,
        property: GString,
        value: Variant,
    ) -> Gd<Self> {
        let label = format_args!("set_property(\"{property}\")");
        self.step(label, node, |node| {
            let (session, property) = (context::session(), property_id(node, &property)?);
            shift::follow(&session);
            let target = session.with(|state| {
                let synced = state.scene.property_mut(PropertyKey { node, property })?;
                Some(synced.target().clone())
            });
            let target = target.unwrap_or_else(PropertyTarget::off);
            let value = target.to_shared(&value);
            let sent = session.with(|state| variant::to_value(&value, &state.directory));
            let sent = target.conform(&value, sent.map_err(|fault| fault.to_string())?)?;
            let mut properties = vec![(property, sent)];
            session.with(|state| unseen::keep_all(state, node, &mut properties));
            Ok(Mutation::SetProperties { node, properties })
        })
    }

    /// Adds a number, which may be negative, to the confirmed value that a property has when the
    /// server decides. Simultaneous additions therefore all count. An int property takes only ints,
    /// and is otherwise rejected with `not_a_number`. The player needs write access.
    ///
    /// The transaction is rejected with `out_of_bounds` if the sum would be less than `sum_min` or
    /// greater than `sum_max`.
    #[func]
    fn add_to_property(
        &mut self,
        node: Option<Gd<SyncedNode>>,
        property: GString,
        value: Variant,
        #[opt(default = f64::NEG_INFINITY)] sum_min: f64,
        #[opt(default = f64::INFINITY)] sum_max: f64,
    ) -> Gd<Self> {
        let label = format_args!("add_to_property(\"{property}\")");
        self.step(label, node, |node| {
            addition(
                node,
                property_id(node, &property)?,
                &value,
                sum_min,
                sum_max,
            )
        })
    }

    /// Like [method add_to_property], for a property of a player's own data. `player_id` is `0` for
    /// this player. Only a game server or a hosting game can name another.
    #[func]
    fn add_to_player_data(
        &mut self,
        data: Option<Gd<SyncedPlayerData>>,
        property: GString,
        value: Variant,
        #[opt(default = f64::NEG_INFINITY)] sum_min: f64,
        #[opt(default = f64::INFINITY)] sum_max: f64,
        #[opt(default = 0)] player_id: i64,
    ) -> Gd<Self> {
        self.data_step(
            "add_to_player_data",
            data,
            &property,
            player_id,
            |_, found| addition(found.node, found.property, &value, sum_min, sum_max),
        )
    }

    /// Sets a property of a player's own data. The transaction is rejected with `conflict` unless
    /// the property still has the value that this game has now, so it never overwrites an unseen
    /// change. `player_id` is the same as for [method add_to_player_data].
    #[func]
    fn set_player_data(
        &mut self,
        data: Option<Gd<SyncedPlayerData>>,
        property: GString,
        value: Variant,
        #[opt(default = 0)] player_id: i64,
    ) -> Gd<Self> {
        self.data_step(
            "set_player_data",
            data,
            &property,
            player_id,
            |guards, found| {
                let (node, property, hash) = (found.node, found.property, value_hash(&found.value));
                // The script's new value is then based on an outdated one, so the guard must fail.
                let hash = if found.is_unshown { !hash } else { hash };
                let guard = Guard::ValueIs {
                    node,
                    property,
                    hash,
                };
                if !guards.contains(&guard) {
                    guards.push(guard);
                }
                let sent = found
                    .target
                    .conform(&value, player_data::to_value(&value)?)?;
                let properties = vec![(property, sent)];
                Ok(Mutation::SetProperties { node, properties })
            },
        )
    }

    /// Transfers ownership of the node to a player. Use `0` to make it unowned.
    #[func]
    fn transfer_ownership(&mut self, node: Option<Gd<SyncedNode>>, player_id: i64) -> Gd<Self> {
        self.step("transfer_ownership", node, |node| {
            let to = player(player_id)?;
            Ok(Mutation::TransferOwnership { node, to })
        })
    }

    /// Reparents the node's root.
    #[func]
    fn reparent(&mut self, node: Option<Gd<SyncedNode>>, new_parent: Option<Gd<Node>>) -> Gd<Self> {
        self.step("reparent", node, |node| {
            let parent = new_parent.filter(Gd::is_instance_valid).ok_or(NO_NODE)?;
            let parent = context::session().with(|state| tree::parent_ref(state, &parent.into()));
            Ok(Mutation::Reparent { node, parent })
        })
    }

    /// Removes the node, as [method SyncedNode.despawn] does.
    #[func]
    fn despawn(&mut self, node: Option<Gd<SyncedNode>>) -> Gd<Self> {
        self.step("despawn", node, |node| Ok(Mutation::Despawn { node }))
    }

    /// Calls a method that is marked with `@rpc`, like [method SyncedNode.call_synced]. If this
    /// player is not the authority at this step, an `authority` method is skipped, but the other
    /// steps are still applied. Add [method require_owner] to prevent that.
    #[func]
    fn call_method(
        &mut self,
        node: Option<Gd<SyncedNode>>,
        method: StringName,
        #[opt(default = OptionalArray::default())] args: OptionalArray,
    ) -> Gd<Self> {
        self.add(
            format_args!("call_method(\"{method}\")"),
            node,
            |this, synced, node| {
                call::check_marked(&handles::node(synced), &method)
                    .map_err(|fault| fault.to_string())?;
                let arguments =
                    context::session().with(|state| variant::to_values(&args, &state.directory));
                this.push(
                    node,
                    Mutation::Call {
                        node,
                        method: method.to_string(),
                        arguments: arguments
                            .map_err(|fault| format!("invalid argument: {fault}"))?,
                        receivers: Receivers::Everyone,
                    },
                );
                Ok(())
            },
        )
    }

    /// Returns the part of this transaction for another room of the same server. `room` is a code,
    /// a name, or `"default"`. The same room gives the same object. The player must be allowed to
    /// join that room, and needs its `password` if it has one. A persistent room is loaded if
    /// necessary.
    /// ```gdscript
    /// var withdrawal := SyncedTransaction.new()
    /// withdrawal.add_to_property(purse, "coins", 5)
    /// withdrawal.in_room("vault") \
    ///         .require_at_least("Main/Vault", "coins", 5) \
    ///         .add_to_property("Main/Vault", "coins", -5)
    /// withdrawal.commit()
    /// ```
    /// Either all rooms apply their changes, or none does. The message of a rejection names the
    /// room.
    #[func]
    fn in_room(
        &mut self,
        room: GString,
        #[opt(default = "")] password: GString,
    ) -> Gd<SyncedRoomTransaction> {
        let room = room.to_string();
        self.room_objects
            .retain(|(_, object)| object.lookup_validity());
        let known = self
            .room_objects
            .iter()
            .find(|(other, _)| room_parts::is_same_room(other, &room));
        let mut object = match known {
            Some((_, object)) => Gd::from_instance_id(*object),
            None => {
                let object = Gd::from_init_fn(|base| SyncedRoomTransaction {
                    whole: self.to_gd(),
                    room: room.clone(),
                    password: String::new(),
                    base,
                });
                self.room_objects.push((room, object.instance_id()));
                object
            }
        };
        if !password.is_empty() {
            object.bind_mut().password = password.to_string();
        }
        object
    }

    /// Moves a spawned scene to another room, with its synced state and the descendants that
    /// [method despawn] would remove. Whatever fails, the scene is in exactly one room. `node` is
    /// the [SyncedNode] of the scene's root, and the player must be allowed to despawn it. `room`
    /// and `password` are the same as for [method in_room].
    ///
    /// The other room needs a [SyncedSpawner] at the same path, with the same scenes. `parent_path`
    /// is the path of the new parent, relative to `/root`. If it is empty, the spawner's spawn
    /// parent is used. The scene arrives unowned, with a new name and a new id.
    ///
    /// A synced pose stays the same in global coordinates, as far as this game can tell: a new
    /// parent that is not in this game's tree counts as being at the origin. To choose another
    /// pose, add [method set_property].
    #[func]
    fn transfer_to_room(
        &mut self,
        node: Option<Gd<SyncedNode>>,
        room: GString,
        #[opt(default = "")] parent_path: GString,
        #[opt(default = "")] password: GString,
    ) -> Gd<Self> {
        self.add("transfer_to_room", node, |this, node, _| {
            this.rooms.transfer(
                handles::node(node),
                &room.to_string(),
                &password.to_string(),
                &parent_path.to_string(),
            );
            Ok(())
        })
    }

    /// Proposes the transaction and clears this object. Returns the proposal's sequence number. If
    /// the session is still connecting or the transaction cannot be sent, prints an error and
    /// returns `0`.
    #[func]
    fn commit(&mut self) -> i64 {
        let seq = self.send().unwrap_or_else(|Fault { place, text }| {
            error_log::error(&place, &format!("the transaction was not sent: {text}"));
            None
        });
        seq.map_or(0, |seq| seq.0.cast_signed())
    }

    /// Returns `None` if the player is leaving.
    fn send(&mut self) -> Result<Option<ClientSeq>, Fault> {
        let (mut proposal, rooms) = (
            std::mem::take(&mut self.proposal),
            std::mem::take(&mut self.rooms),
        );
        let mut label = std::mem::take(&mut self.label);
        proposal.transaction.guards.append(&mut self.data_guards);
        self.fault.take().map_or(Ok(()), Err)?;
        let session = context::session();
        session.ensure();
        if propose::is_too_late(&session, "commit", || "SyncedTransaction".to_owned()) {
            return Ok(None);
        }
        for change in &proposal.changes {
            if let Some(node) = session.with(|state| state.synced_node(change.node()))
                && let Some(fault) = propose::unfinished_spawn(&session, &node)
            {
                return Err(Fault::at(&node, fault.to_owned()));
            }
        }
        written::begin_operation(&session, written::Subject::Transaction(&proposal));
        if proposal.transaction.is_between_rooms() {
            player_data::send(&session, Urgency::Now);
        }
        label.parts = rooms.add_to(&session, &mut proposal).map_err(Fault::new)?;
        if proposal.transaction.steps.is_empty() {
            return Err(Fault::new("it has no changes"));
        }
        proposal.label = label.of(&proposal.transaction);
        let seq = session.with(|state| {
            if !proposal.transaction.is_between_rooms() {
                writes::add_seen(state, &mut proposal.transaction);
            }
            let steps = state.player_data.own_steps(&proposal.transaction);
            let seq = state.propose(proposal)?;
            state.player_data.track(seq, steps);
            Some(seq)
        });
        seq.map(Some).ok_or_else(|| Fault::new(advice::NOT_JOINED))
    }

    fn guard(
        &mut self,
        method: &str,
        node: Option<Gd<SyncedNode>>,
        build: impl FnOnce(NodeId) -> Result<Guard, String>,
    ) -> Gd<Self> {
        self.add(method, node, |this, _, id| {
            this.proposal.transaction.guards.push(build(id)?);
            Ok(())
        })
    }

    fn step(
        &mut self,
        method: impl Display,
        node: Option<Gd<SyncedNode>>,
        build: impl FnOnce(NodeId) -> Result<Mutation, String>,
    ) -> Gd<Self> {
        self.add(method, node, |this, _, id| {
            build(id).map(|step| this.push(id, step))
        })
    }

    fn push(&mut self, id: NodeId, step: Mutation) {
        self.proposal.transaction.steps.push(step);
        self.proposal.changes.push(OptimisticChange::Step(id));
    }

    /// Runs `add` for a node that is in the tree, and keeps any error for the commit.
    fn add(
        &mut self,
        method: impl Display,
        node: Option<Gd<SyncedNode>>,
        add: impl FnOnce(&mut Self, &Gd<SyncedNode>, NodeId) -> Result<(), String>,
    ) -> Gd<Self> {
        context::session().ensure();
        let Some(node) = node.filter(Gd::is_instance_valid) else {
            return self.fail(Fault::new(format!("{method}: {NO_NODE}")));
        };
        let id = node.bind().id();
        let added = id
            .ok_or_else(|| propose::absence(&context::session(), &handles::node(&node)).to_owned())
            .and_then(|id| add(self, &node, id));
        match added {
            Ok(()) => self.to_gd(),
            Err(fault) => self.fail(Fault::at(&node, format!("{method}: {fault}"))),
        }
    }

    /// `build` receives the guards of the player's data.
    fn data_step(
        &mut self,
        method: &str,
        data: Option<Gd<SyncedPlayerData>>,
        property: &GString,
        player_id: i64,
        build: impl FnOnce(&mut Vec<Guard>, DataProperty) -> Result<Mutation, String>,
    ) -> Gd<Self> {
        let Some(data) = data.filter(Gd::is_instance_valid) else {
            return self.fail(Fault::new(format!("{method}: {NO_NODE}")));
        };
        let path = report::path(&data.clone().upcast());
        let found = SyncedPlayerData::find(&data, player_id, property);
        match found.and_then(|found| build(&mut self.data_guards, found)) {
            Ok(step) => {
                if let Some(mirror) = step.written_mirror() {
                    self.label.data.push(DataLabel {
                        mirror,
                        path,
                        property: property.to_string(),
                    });
                    self.proposal.changes.push(OptimisticChange::Step(mirror));
                }
                self.proposal.transaction.steps.push(step);
                self.to_gd()
            }
            Err(fault) => self.fail(Fault::at(
                &data,
                format!("{method}(\"{property}\"): {fault}"),
            )),
        }
    }

    fn fail(&mut self, fault: Fault) -> Gd<Self> {
        self.fault.get_or_insert(fault);
        self.to_gd()
    }
}

impl Fault {
    fn new(text: impl Into<String>) -> Self {
        Self {
            place: COMMIT.to_owned(),
            text: text.into(),
        }
    }

    fn at(node: &impl report::Subject, text: String) -> Self {
        let place = report::place(node);
        Self { place, text }
    }
}

/// The requirements and changes of a [SyncedTransaction] for another room.
///
/// Get it from [method SyncedTransaction.in_room]. This game does not have the other room's nodes,
/// so they are named by the path of their root, relative to `/root`. Values cannot refer to nodes.
///
/// The player acts as a visitor, who owns nothing and is not the host. A property can therefore be
/// changed only if its node's [member SyncedNode.write_access] is Anyone or a role of the player.
/// Requirements see the state before the transaction, and changes are applied in order.
#[derive(GodotClass)]
#[class(no_init, base = RefCounted)]
pub(crate) struct SyncedRoomTransaction {
    whole: Gd<SyncedTransaction>,
    room: String,
    password: String,
    base: Base<RefCounted>,
}

#[godot_api]
impl SyncedRoomTransaction {
    /// Requires that the room has a synced node at this path.
    #[func]
    fn require_exists(&mut self, path: GString) -> Gd<Self> {
        self.add(&path, Ok(Action::RequireExists))
    }

    /// Requires that a synced property has this value. An int equals a float of the same value.
    #[func]
    fn require_equal(&mut self, path: GString, property: GString, value: Variant) -> Gd<Self> {
        self.for_property(&path, &property, &value, |property, value| {
            Action::Require {
                property,
                comparison: Comparison::Equal,
                value,
            }
        })
    }

    /// Requires that a synced property is a number that is not less than `value`.
    #[func]
    fn require_at_least(&mut self, path: GString, property: GString, value: Variant) -> Gd<Self> {
        self.for_property(&path, &property, &value, |property, value| {
            Action::Require {
                property,
                comparison: Comparison::AtLeast,
                value,
            }
        })
    }

    /// Requires that a synced property is a number that is not greater than `value`.
    #[func]
    fn require_at_most(&mut self, path: GString, property: GString, value: Variant) -> Gd<Self> {
        self.for_property(&path, &property, &value, |property, value| {
            Action::Require {
                property,
                comparison: Comparison::AtMost,
                value,
            }
        })
    }

    /// Sets a synced property.
    #[func]
    fn set_property(&mut self, path: GString, property: GString, value: Variant) -> Gd<Self> {
        self.for_property(&path, &property, &value, |property, value| Action::Set {
            property,
            value,
        })
    }

    /// Adds a number, which may be negative, to a synced property. An int property takes only ints.
    #[func]
    fn add_to_property(&mut self, path: GString, property: GString, value: Variant) -> Gd<Self> {
        self.for_property(&path, &property, &value, |property, value| Action::Add {
            property,
            value,
        })
    }

    /// Calls a method for all players of the room. They run it only if it is marked with
    /// `@rpc("any_peer")`. Its sender is [constant SyncedSession.VISITOR_ID].
    #[func]
    fn call_method(
        &mut self,
        path: GString,
        method: StringName,
        #[opt(default = OptionalArray::default())] args: OptionalArray,
    ) -> Gd<Self> {
        let (method, arguments) = (
            method.to_string(),
            variant::to_values(&args, &NodeDirectory::default()),
        );
        self.add(
            &path,
            arguments.map(|arguments| Action::Call { method, arguments }),
        )
    }

    /// Removes the node, as [method SyncedNode.despawn] does.
    #[func]
    fn despawn(&mut self, path: GString) -> Gd<Self> {
        self.add(&path, Ok(Action::Despawn))
    }

    /// Commits the whole transaction, as [method SyncedTransaction.commit] does.
    #[func]
    fn commit(&mut self) -> i64 {
        self.whole.bind_mut().commit()
    }

    fn for_property(
        &mut self,
        path: &GString,
        property: &GString,
        value: &Variant,
        build: impl FnOnce(String, Value) -> Action,
    ) -> Gd<Self> {
        let property = PropertyPath::parse(&property.to_string()).canonical();
        // An empty directory refuses every node, whose id would mean nothing in the other room.
        let value = variant::to_value(value, &NodeDirectory::default());
        self.add(path, value.map(|value| build(property, value)))
    }

    fn add(&mut self, path: &GString, action: Result<Action, Unsupported>) -> Gd<Self> {
        let (mut whole, path) = (
            self.whole.bind_mut(),
            hierarchy::below_root(&path.to_string()),
        );
        let place = format!("room \"{}\", {path}", self.room);
        match action {
            Ok(action) => whole
                .rooms
                .part(&self.room, &self.password)
                .operations
                .push(Operation { path, action }),
            Err(Unsupported::UnsyncedNode) => _ = whole.fail(Fault::new(format!(
                "{place}: a value for another room cannot refer to a node. Pass the node's path \
                 instead"
            ))),
            Err(fault) => _ = whole.fail(Fault::new(format!("{place}: {fault}"))),
        }
        drop(whole);
        self.to_gd()
    }
}

fn addition(
    node: NodeId,
    property: PropertyId,
    value: &Variant,
    sum_min: f64,
    sum_max: f64,
) -> Result<Mutation, String> {
    match variant::to_value(value, &NodeDirectory::default()) {
        _ if (sum_min..=sum_max).is_empty() => {
            Err("sum_min must not be greater than sum_max".to_owned())
        }
        Ok(amount @ (Value::Int(_) | Value::Float(_))) => Ok(Mutation::Add(Addition {
            node,
            property,
            amount,
            sum_min,
            sum_max,
        })),
        _ => Err("the value must be an int or a float".to_owned()),
    }
}

fn player(id: i64) -> Result<PlayerId, String> {
    let player = u32::try_from(id).ok().map(PlayerId);
    player
        .filter(|player| *player <= PlayerId::MAX)
        .ok_or_else(|| format!("{id} is not a valid player id"))
}

fn property_id(node: NodeId, property: &GString) -> Result<PropertyId, String> {
    let path = PropertyPath::parse(&property.to_string()).canonical();
    let id = context::session().with(|state| state.scene.get(node)?.property_id(&path));
    id.ok_or_else(|| {
        format!("\"{property}\" is not a synced property. Check its spelling, or add it to them")
    })
}

//! Moves a node from a fresh instance of a scene into the loaded instance of the same scene,
//! preserving its signals, references and owner.

use godot::{
    classes::{Node, object::ConnectFlags},
    obj::EngineBitfield as _,
    prelude::*,
    register::info::PropertyUsageFlags,
};

/// A node that is being moved from one instance of a scene to another.
pub(crate) struct Transplant<'a> {
    from: &'a Gd<Node>,
    to: &'a Gd<Node>,
    top: &'a Gd<Node>,
    /// The node and its descendants.
    nodes: Vec<Gd<Node>>,
}

impl<'a> Transplant<'a> {
    /// `top` is a node in the instance `from`, and `to` is the root of the loaded scene.
    pub(crate) fn new(from: &'a Gd<Node>, to: &'a Gd<Node>, top: &'a Gd<Node>) -> Self {
        let mut nodes = vec![top.clone()];
        let mut next = 0;
        while let Some(node) = nodes.get(next) {
            let children = node.get_children();
            nodes.extend(children.iter_shared());
            next += 1;
        }
        Self {
            from,
            to,
            top,
            nodes,
        }
    }

    /// Detaches the node, which can then be added to the tree.
    pub(crate) fn take_out(self) {
        for node in &self.nodes {
            self.connect_to(node);
            self.connect_from(node);
            self.refer_from(node);
        }
        let owned = self.nodes.iter();
        let owned = owned.filter(|node| node.get_owner().as_ref() == Some(self.from));
        let owned: Vec<_> = owned.cloned().collect();
        for node in &owned {
            node.clone().set_owner(Gd::null_arg());
        }
        if let Some(mut parent) = self.top.get_parent() {
            parent.remove_child(self.top);
        }
        self.own_in_tree(owned);
    }

    /// Sets the nodes' owner as they enter the tree. It cannot be set earlier, because an owner
    /// must be an ancestor, or later, because `_ready()` needs it to find unique names.
    fn own_in_tree(&self, owned: Vec<Gd<Node>>) {
        let owner = self.to.clone();
        let own = Callable::from_fn("own", move |_| {
            for node in &owned {
                if node.is_instance_valid() && owner.is_instance_valid() {
                    node.clone().set_owner(&owner);
                }
            }
        });
        self.top
            .clone()
            .connect_flags("tree_entered", &own, ConnectFlags::ONE_SHOT);
    }

    /// The loaded scene's counterpart of a node that is not being moved.
    fn counterpart(&self, object: Option<Gd<Object>>) -> Option<Gd<Node>> {
        let node = object?.try_cast::<Node>().ok()?;
        let is_left = node == *self.from || self.from.is_ancestor_of(&node);
        if !is_left || self.nodes.contains(&node) {
            return None;
        }
        self.to.get_node_or_null(&self.from.get_path_to(&node))
    }

    /// Connects signals of the loaded scene to the node.
    fn connect_to(&self, node: &Gd<Node>) {
        for connection in node.get_incoming_connections().iter_shared() {
            let Some((signal, callable, flags)) = parts(&connection) else {
                continue;
            };
            if let Some(mut emitter) = self.counterpart(signal.object()) {
                emitter.connect_flags(&signal.name(), &callable, flags);
            }
        }
    }

    /// Connects the node's signals to the loaded scene.
    fn connect_from(&self, node: &Gd<Node>) {
        let mut emitter = node.clone();
        for signal in node.get_signal_list().iter_shared() {
            let name = signal.get("name").map(|name| name.stringify());
            let name = StringName::from(&name.unwrap_or_default());
            for connection in node.get_signal_connection_list(&name).iter_shared() {
                let Some((_, callable, flags)) = parts(&connection) else {
                    continue;
                };
                let target = self.counterpart(callable.object());
                if let Some((target, method)) = target.zip(callable.method_name()) {
                    let bound = callable.to_variant().call("get_bound_arguments", &[]);
                    let bound = bound.try_to::<VarArray>().unwrap_or_default();
                    let new = Callable::from_object_method(&target, &method).bindv(&bound);
                    emitter.disconnect(&name, &callable);
                    emitter.connect_flags(&name, &new, flags);
                }
            }
        }
    }

    /// Redirects the script variables of the node to refer to the loaded scene.
    fn refer_from(&self, node: &Gd<Node>) {
        let mut node = node.clone();
        for property in node.get_property_list().iter_shared() {
            let usage = property.get("usage").and_then(|usage| usage.try_to().ok());
            let is_script = usage.is_some_and(|usage: PropertyUsageFlags| {
                usage.is_set(PropertyUsageFlags::SCRIPT_VARIABLE)
            });
            let Some(name) = property.get("name").filter(|_| is_script) else {
                continue;
            };
            let name = StringName::from(&name.stringify());
            let object = node.get(&name).try_to::<Gd<Object>>().ok();
            if let Some(other) = self.counterpart(object) {
                node.set(&name, &other.to_variant());
            }
        }
    }
}

fn parts(connection: &VarDictionary) -> Option<(Signal, Callable, ConnectFlags)> {
    let flags = connection.get("flags")?.try_to::<i64>().ok()?;
    Some((
        connection.get("signal")?.try_to().ok()?,
        connection.get("callable")?.try_to().ok()?,
        ConnectFlags::try_from_ord(flags.cast_unsigned())?,
    ))
}

//! References to nodes of this extension's classes, for the layers that do not import the classes.

use std::{fmt, ops::Deref, rc::Rc};

use godot::{meta::ClassId, prelude::*};

/// A node together with the trait `C` that its class implements. The node may have been freed.
///
/// Cloning a handle does not allocate, unlike gdext's `DynGd`.
pub(crate) struct Handle<C: ?Sized> {
    node: Gd<Node>,
    class_id: ClassId,
    class: Rc<C>,
}

impl<C: ?Sized> Handle<C> {
    /// The node must be alive.
    pub(crate) fn new<T: Inherits<Node>>(node: &Gd<T>, class: Rc<C>) -> Self {
        Self {
            node: node.clone().upcast(),
            class_id: T::class_id(),
            class,
        }
    }

    /// The methods of the node's class. The node must be alive.
    pub(crate) fn class(&self) -> &C {
        &self.class
    }

    pub(crate) const fn class_id(&self) -> ClassId {
        self.class_id
    }

    pub(crate) const fn node(&self) -> &Gd<Node> {
        &self.node
    }

    /// Whether both handles refer to the same node, even if it was freed.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.instance_id_unchecked() == other.instance_id_unchecked()
    }

    /// Emits a signal of the node, which must be alive. May run scripts.
    pub(crate) fn emit(&self, signal: &str, arguments: &[Variant]) {
        self.node.clone().emit_signal(signal, arguments);
    }
}

impl<C: ?Sized> Clone for Handle<C> {
    fn clone(&self) -> Self {
        Self {
            node: self.node.clone(),
            class_id: self.class_id,
            class: Rc::clone(&self.class),
        }
    }
}

impl<C: ?Sized> Deref for Handle<C> {
    type Target = Gd<Node>;

    fn deref(&self) -> &Gd<Node> {
        &self.node
    }
}

impl<C: ?Sized> fmt::Debug for Handle<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node.fmt(f)
    }
}

//! The properties of a `SyncedPlayerData` in the tree.

use std::cell::RefCell;

use godot::prelude::*;

use crate::engine::{property::PropertyTarget, raw::EngineValue, variant};

/// Reads and writes the properties. Its methods can run scripts.
#[derive(Debug)]
pub(crate) struct DataBinding {
    node: Gd<Node>,
    section: usize,
    /// Each property, with a deep copy of the value that it had when it was last read.
    properties: Vec<(PropertyTarget, RefCell<EngineValue>)>,
}

impl DataBinding {
    pub(crate) fn new(node: Gd<Node>, section: usize, targets: Vec<PropertyTarget>) -> Self {
        let seen = |target: PropertyTarget| {
            let value = variant::copy(&target.get());
            (target, RefCell::new(value))
        };
        Self {
            node,
            section,
            properties: targets.into_iter().map(seen).collect(),
        }
    }

    pub(crate) const fn node(&self) -> &Gd<Node> {
        &self.node
    }

    /// The index of the section in the session's state.
    pub(crate) const fn section(&self) -> usize {
        self.section
    }

    pub(crate) fn target(&self, index: usize) -> &PropertyTarget {
        &self.properties[index].0
    }

    /// Returns the index and the value of each property that a script has changed.
    pub(crate) fn take_changes(&self) -> impl Iterator<Item = (usize, EngineValue)> {
        self.properties
            .iter()
            .enumerate()
            .filter_map(|(index, (target, seen))| {
                // A setter that commits a transaction must not find its own call as an assignment.
                let mut seen = seen.try_borrow_mut().ok()?;
                let value = target.read().filter(|value| **value != **seen)?;
                *seen = variant::copy(&value);
                Some((index, value))
            })
    }

    pub(crate) fn show(&self, index: usize, value: &EngineValue) {
        let (target, seen) = &self.properties[index];
        if let Ok(mut seen) = seen.try_borrow_mut() {
            target.set(value);
            *seen = variant::copy(&target.get());
        }
    }

    pub(crate) fn emit(&self, signal: &str, arguments: &[Variant]) {
        if self.node.is_instance_valid() {
            self.node.clone().emit_signal(signal, arguments);
        }
    }
}

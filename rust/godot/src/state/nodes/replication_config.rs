//! A `SyncedNode`'s inspector settings, converted to protocol types.

use std::{cell::RefCell, collections::HashMap, rc::Rc};

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    limits::{MAX_NAME_BYTES, MAX_PROPERTIES},
    mutation::{Lane, Policy},
    time::Micros,
};

use crate::engine::{property_path::PropertyPath, rigid_body::RigidBody};

/// The properties that include a body's position.
const POSITIONS: [&str; 4] = [
    "transform",
    "global_transform",
    "position",
    "global_position",
];
/// The properties that hold only a body's rotation or velocity.
const ROTATIONS: [&str; 9] = [
    "rotation",
    "rotation_degrees",
    "quaternion",
    "basis",
    "global_rotation",
    "global_rotation_degrees",
    "global_basis",
    "linear_velocity",
    "angular_velocity",
];

/// Beyond this number of different lists, the known ones are forgotten.
const LISTS_MAX: usize = 1_024;

/// Shared by all nodes that list the same properties.
pub(crate) type PropertyList = Rc<[(String, Lane)]>;

/// The settings of one `SyncedNode`, fixed while it is in the tree.
#[derive(Debug, Clone)]
pub(crate) struct ReplicationConfig {
    pub policy: Policy,
    /// The canonical path and lane of each property. The index in the list is the property's id.
    pub properties: PropertyList,
    pub rest_time: Micros,
    /// Whether variables are read without a report of their change. A script can change this.
    pub polls_changes: bool,
    pub hides_latency: bool,
    pub confirms_contacts: bool,
    pub favors_attacker: bool,
    pub stick_mask: u32,
    /// Whether players pick the root up, and own it only while they hold it.
    pub is_grabbable: bool,
    /// Whether the owner keeps the root after letting it go.
    pub is_reserved: bool,
}

impl ReplicationConfig {
    pub(crate) fn has_live_position(&self) -> bool {
        let mut properties = self.properties.iter();
        properties.any(|(path, lane)| lane.is_live() && POSITIONS.contains(&path.as_str()))
    }

    /// Whether a live property includes the root's rotation.
    pub(crate) fn has_live_rotation(&self) -> bool {
        self.streams_any(&POSITIONS[..2]) || self.streams_any(&ROTATIONS)
    }

    /// Whether a property is part of the root's position or rotation.
    pub(crate) fn is_pose(&self, property: usize) -> bool {
        self.properties.get(property).is_some_and(|(path, _)| {
            POSITIONS.contains(&path.as_str()) || ROTATIONS.contains(&path.as_str())
        })
    }

    /// Whether a property holds the root's position, and if so, whether that is global.
    pub(crate) fn position_is_global(&self, property: usize) -> Option<bool> {
        let (path, _) = self.properties.get(property)?;
        POSITIONS
            .contains(&path.as_str())
            .then(|| path.starts_with("global_"))
    }

    /// The properties in the order that all machines use: confirmed before live, each in inspector
    /// order. Each list is parsed once, whatever the number of instances.
    pub(crate) fn properties(
        confirmed: &PackedStringArray,
        live: &PackedStringArray,
        root: Option<&Gd<Node>>,
    ) -> PropertyList {
        thread_local! {
            static KNOWN: RefCell<HashMap<(String, bool), PropertyList>> = RefCell::default();
        }
        let is_body = !live.is_empty() && root.is_some_and(|root| RigidBody::of(root).is_some());
        let mut listed = String::with_capacity(64);
        for paths in [confirmed, live] {
            for path in paths.as_slice() {
                listed.extend(path.chars().iter().chain(&['\0']));
            }
            listed.push('\n');
        }
        KNOWN.with_borrow_mut(|known| {
            if known.len() > LISTS_MAX {
                known.clear();
            }
            let parse = || Self::parse(confirmed, live, is_body).into();
            Rc::clone(known.entry((listed, is_body)).or_insert_with(parse))
        })
    }

    fn parse(
        confirmed: &PackedStringArray,
        live: &PackedStringArray,
        is_body: bool,
    ) -> Vec<(String, Lane)> {
        let lane = |paths: &PackedStringArray, lane: Lane| -> Vec<_> {
            paths
                .as_slice()
                .iter()
                .map(|path| (PropertyPath::parse(&path.to_string()).canonical(), lane))
                .collect()
        };
        let mut live = lane(live, Lane::Live);
        if is_body && live.iter().any(|(path, _)| POSITIONS.contains(&&**path)) {
            let is_body_state = |path: &str| POSITIONS.contains(&path) || ROTATIONS.contains(&path);
            let body_state = live.iter_mut().filter(|(path, _)| is_body_state(path));
            body_state.for_each(|(_, lane)| *lane = Lane::Body);
        }
        [lane(confirmed, Lane::Confirmed), live].concat()
    }

    /// Returns the errors in the list itself, independent of the scene.
    pub(crate) fn list_faults(properties: &[(String, Lane)]) -> Vec<String> {
        let mut faults = Vec::new();
        if properties.len() > MAX_PROPERTIES {
            faults.push(format!(
                "{} properties are listed, but at most {MAX_PROPERTIES} can be synced",
                properties.len()
            ));
        }
        for (index, (path, _)) in properties.iter().enumerate() {
            if path.len() > MAX_NAME_BYTES {
                faults.push(format!(
                    "property \"{path}\" has a path longer than {MAX_NAME_BYTES} bytes"
                ));
            }
            if properties[..index]
                .iter()
                .any(|(earlier, _)| earlier == path)
            {
                faults.push(format!("property \"{path}\" is listed twice"));
            }
        }
        faults
    }

    /// Returns a warning for each listed property that is a component of a listed transform.
    pub(crate) fn list_overlaps(properties: &[(String, Lane)]) -> Vec<String> {
        const PARTS: [&str; 6] = [
            "position",
            "rotation",
            "rotation_degrees",
            "quaternion",
            "basis",
            "scale",
        ];
        let paths = || properties.iter().map(|(path, _)| path.as_str());
        let transforms = paths().filter_map(|path| path.strip_suffix("transform"));
        let overlaps = transforms.flat_map(|node| {
            let is_part = move |path: &&str| {
                let part = path.strip_prefix(node);
                part.is_some_and(|part| PARTS.contains(&part))
            };
            paths().filter(is_part).map(move |part| {
                format!(
                    "\"{node}transform\" already includes \"{part}\". Remove one of them, or \
                     they will overwrite each other."
                )
            })
        });
        overlaps.collect()
    }

    /// Returns a warning for each listed property that physics writes on every machine and that a
    /// shared body already includes.
    pub(crate) fn list_body_state(properties: &[(String, Lane)]) -> Vec<String> {
        const STATE: [&str; 3] = ["sleeping", "linear_velocity", "angular_velocity"];
        let is_body = properties.iter().any(|(_, lane)| *lane == Lane::Body);
        let listed = properties.iter().map(|(path, _)| path.as_str());
        let state = listed.filter(|path| is_body && STATE.contains(path));
        let warning = |path| {
            format!(
                "Remove \"{path}\": a body with a live transform already replicates it, and a \
                 second copy can stop the body in flight."
            )
        };
        state.map(warning).collect()
    }

    /// Whether one of these paths is a live property.
    pub(crate) fn streams_any(&self, paths: &[&str]) -> bool {
        let mut streamed = self.properties.iter().filter(|(_, lane)| lane.is_live());
        streamed.any(|(path, _)| paths.contains(&path.as_str()))
    }
}

//! Resolves, reads and writes a synced property in the engine.

use std::{cell::Cell, fmt, rc::Rc};

use godot::{
    classes::{ClassDb, Node},
    obj::{EngineEnum, InstanceId},
    prelude::*,
};
use synced_client::playout::Meaning;
use synced_protocol::value::Value;

use super::{
    cache::{self, ObjectAddress},
    invertible::Distortion,
    physics_interpolation, pose, property_meaning,
    property_path::PropertyPath,
    raw::{self, EngineValue, NodeRef},
    space::{
        SpatialProperty,
        root::{self, RootPose},
    },
    value_check::ValueCheck,
    variant,
};

/// Why a property's path cannot be resolved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PathFault {
    Empty,
    NoNode(String),
    NoProperty {
        node: String,
        property: String,
    },
    /// The path is invalid, but a different spelling of it is valid.
    Misspelled {
        given: String,
        meant: String,
    },
    /// The variable exists in the running game but not in the editor. The path itself is valid.
    OnlyAtRunTime,
    Type {
        property: String,
        kind: String,
    },
}

impl fmt::Display for PathFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => f.write_str("a property path is empty"),
            Self::NoNode(node) => write!(f, "there is no node \"{node}\" below the root"),
            Self::NoProperty { node, property } => {
                write!(f, "node \"{node}\" has no property \"{property}\"")
            }
            Self::Misspelled { given, meant } => {
                write!(
                    f,
                    "\"{given}\" is not a valid property path: write \"{meant}\""
                )
            }
            Self::OnlyAtRunTime => f.write_str("the property exists only in the running game"),
            Self::Type { property, kind } => {
                write!(
                    f,
                    "property \"{property}\" is of type {kind}, which cannot be synced"
                )
            }
        }
    }
}

/// Writes a property of any type, relative to `root`. May run a script's setter. Does nothing if
/// the node is missing or freed.
pub(crate) fn set(root: &Gd<Node>, path: &str, value: &Variant) {
    let path = PropertyPath::parse(path);
    let root = Some(root).filter(|root| root.is_instance_valid());
    let Some(mut node) = root.and_then(|root| root.get_node_or_null(path.node())) else {
        return;
    };
    if path.property().contains(':') {
        node.set_indexed(path.property(), value);
    } else {
        NodeRef::new(&node).set(&path.property().into(), value);
    }
}

/// Godot does not tell which variables have setters. GDScript compiles an inline one into a method
/// with a name of its own, and others are known by the usual names.
fn has_setter(node: &Gd<Node>, name: &str) -> bool {
    let named = format!("set_{}", name.trim_start_matches('_'));
    let is_native = || ClassDb::singleton().class_has_method(&node.get_class().to_string(), &named);
    node.is_instance_valid()
        && (node.has_method(&format!("@{name}_setter"))
            || node.has_method(&format!("_{named}"))
            || node.has_method(&named) && !is_native())
}

/// The properties that start an effect, by class. The engine resets each to `false` or an empty
/// name when the effect ends, which happens at a different time on each machine.
const EFFECTS: [(&str, &str); 8] = [
    ("AnimationPlayer", "current_animation"),
    ("AudioStreamPlayer", "playing"),
    ("AudioStreamPlayer2D", "playing"),
    ("AudioStreamPlayer3D", "playing"),
    ("CPUParticles2D", "emitting"),
    ("CPUParticles3D", "emitting"),
    ("GPUParticles2D", "emitting"),
    ("GPUParticles3D", "emitting"),
];

/// A resolved property. Once its node is freed, reads return null and writes do nothing. Global
/// poses and velocities are read and written in shared space.
#[derive(Debug, Clone)]
pub(crate) struct PropertyTarget(Rc<Resolved>);

/// The data of a [`PropertyTarget`]. It is reference-counted, which is cheaper than cloning a
/// `StringName`.
#[derive(Debug)]
struct Resolved {
    access: PropertyAccess,
    object: ObjectAddress,
    node: Option<InstanceId>,
    /// The node, if the property is the `transform` of a `Node3D`. This is the most common
    /// property, so it is set without a lookup by name.
    spatial: Option<InstanceId>,
    /// The node, if the engine notifies its children of every change to the property.
    notifier: Option<InstanceId>,
    /// The node, if the property can be read only while that is in the tree.
    global: Option<Gd<Node>>,
    /// Whether the node had a script when the property was resolved, so that setters may run.
    is_scripted: bool,
    has_setter: bool,
    meaning: Meaning,
    motion: NodeMotion,
    distortion: Option<Box<Distortion>>,
    /// `None` if the property cannot be synced.
    check: Option<ValueCheck>,
    /// The node, if the property is one of [`EFFECTS`].
    effect: Option<Gd<Node>>,
    /// `None` unless the property is a pose or a velocity.
    in_space: Option<Box<SpatialProperty>>,
    /// Whether a shift of the world root has rounded the value, even if it has led to the origin.
    is_rounded: Cell<bool>,
}

/// How writing a property moves its node.
#[derive(Debug)]
enum NodeMotion {
    None,
    /// The node moves immediately.
    Immediate(Gd<Node>),
    /// The node is a moving platform. Physics derives its velocity from its movement in each tick.
    Platform,
}

impl NodeMotion {
    fn of(node: &Gd<Node>, property: &str) -> Self {
        if !property_meaning::moves(node, property) {
            Self::None
        } else if node.is_class("AnimatableBody3D") || node.is_class("AnimatableBody2D") {
            Self::Platform
        } else {
            Self::Immediate(node.clone())
        }
    }
}

#[derive(Debug)]
enum PropertyAccess {
    Plain(NodeRef, StringName),
    Indexed(Gd<Node>, NodePath),
    /// The property cannot be synced.
    Off,
}

impl PropertyAccess {
    fn read(&self) -> Option<EngineValue> {
        match self {
            Self::Plain(node, name) => node.get(name),
            Self::Indexed(node, path) => node
                .is_instance_valid()
                .then(|| node.get_indexed(path).into()),
            Self::Off => None,
        }
    }
}

impl PropertyTarget {
    /// Resolves a property path relative to `root`. May run a script's getter.
    pub(crate) fn resolve(root: &Gd<Node>, path: &str) -> Result<Self, PathFault> {
        Self::find(root, path).map_err(|fault| match fault {
            PathFault::NoNode(_) | PathFault::NoProperty { .. } => {
                let mut spellings = PropertyPath::parse(path).other_spellings();
                let meant = spellings.find(|other| {
                    matches!(
                        Self::find(root, other),
                        Ok(_) | Err(PathFault::OnlyAtRunTime)
                    )
                });
                meant.map_or(fault, |meant| PathFault::Misspelled {
                    given: path.to_owned(),
                    meant,
                })
            }
            fault => fault,
        })
    }

    fn find(root: &Gd<Node>, path: &str) -> Result<Self, PathFault> {
        let path = PropertyPath::parse(path);
        if path.property().is_empty() {
            return Err(PathFault::Empty);
        }
        let root = Some(root).filter(|root| root.is_instance_valid());
        let node = root
            .and_then(|root| root.get_node_or_null(path.node()))
            .ok_or_else(|| PathFault::NoNode(path.node().to_owned()))?;
        let first = path.name();
        let declared = Declared::of(&node, first).filter(|_| node.is_instance_valid());
        let is_absent = declared.is_none();
        let declared = declared.or_else(|| Declared::by_script_in_editor(&node, first));
        let mut declared = declared.ok_or_else(|| PathFault::NoProperty {
            node: path.node().to_owned(),
            property: first.to_owned(),
        })?;
        let is_scripted = node.get_script().is_some();
        let mut effects = EFFECTS.iter();
        let is_effect =
            effects.any(|(class, name)| *name == path.property() && node.is_class(*class));
        let is_transform = path.property() == "transform" && raw::is_plain_node_3d(&node);
        let spatial = is_transform.then(|| node.instance_id());
        let is_pose = pose::is_part(first) && (node.is_class("Node3D") || node.is_class("Node2D"));
        let motion = NodeMotion::of(&node, path.property());
        let distortion = Distortion::of(&node, first).map(Box::new);
        let meaning = property_meaning::meaning(&node, path.property());
        let access = if first == path.property() {
            PropertyAccess::Plain(NodeRef::new(&node), first.into())
        } else {
            PropertyAccess::Indexed(node.clone(), path.property().into())
        };
        let present = access.read().unwrap_or_default();
        let kind = match present.kind() {
            VariantType::NIL => declared.kind,
            kind => kind,
        };
        if kind == VariantType::OBJECT {
            declared.holds(&present);
        }
        if !variant::is_supported(kind) || declared.is_other_object() {
            return Err(PathFault::Type {
                property: path.property().to_owned(),
                kind: declared.name(kind),
            });
        }
        if is_absent {
            return Err(PathFault::OnlyAtRunTime);
        }
        Ok(Self(Rc::new(Resolved {
            access,
            object: ObjectAddress::of(&node),
            node: Some(node.instance_id_unchecked()),
            spatial,
            notifier: is_pose.then(|| node.instance_id_unchecked()),
            global: (is_pose && first.starts_with("global_")).then(|| node.clone()),
            is_scripted,
            has_setter: is_scripted && has_setter(&node, first),
            meaning,
            motion,
            distortion,
            in_space: SpatialProperty::new(&node, path.property()).map(Box::new),
            is_rounded: Cell::new(false),
            effect: is_effect.then(|| node.clone()),
            check: Some(ValueCheck::new(node, path.property(), present.kind())),
        })))
    }

    /// A placeholder for a property that cannot be synced. It reads as null and ignores writes.
    pub(crate) fn off() -> Self {
        Self(Rc::new(Resolved {
            access: PropertyAccess::Off,
            object: ObjectAddress::default(),
            node: None,
            spatial: None,
            notifier: None,
            global: None,
            is_scripted: false,
            has_setter: false,
            meaning: Meaning::Plain,
            motion: NodeMotion::None,
            distortion: None,
            check: None,
            effect: None,
            in_space: None,
            is_rounded: Cell::new(false),
        }))
    }

    /// Whether the property's node still exists.
    pub(crate) fn is_alive(&self) -> bool {
        self.0.node.is_none_or(InstanceId::lookup_validity)
    }

    /// Whether the property accepts only the type of its value. This is slow, and may run a script.
    pub(crate) fn is_typed(&self) -> bool {
        self.0.check.as_ref().is_some_and(ValueCheck::is_typed)
    }

    /// See [`ValueCheck::conform`].
    pub(crate) fn conform(&self, value: &Variant, sent: Value) -> Result<Value, String> {
        match &self.0.check {
            Some(check) => check.conform(value, sent),
            None => Ok(sent),
        }
    }

    /// Prefetches what a read or a write needs, except for the node.
    pub(crate) fn prefetch(&self) {
        cache::prefetch::<Resolved>(&self.0);
    }

    pub(crate) fn prefetch_node(&self) {
        self.0.object.prefetch();
    }

    /// Whether setting the property may run a script.
    pub(crate) fn is_scripted(&self) -> bool {
        self.0.is_scripted
    }

    /// Whether the property is a script's variable with a setter, as far as that can be known.
    pub(crate) fn has_setter(&self) -> bool {
        self.0.has_setter
    }

    /// Whether the property starts an animation, a sound or particles, which need the tree.
    pub(crate) fn starts_effect(&self) -> bool {
        self.0.effect.is_some()
    }

    /// Whether the property starts an effect, and the change from `before` to `value` means that
    /// the effect has ended. An animation may end by starting the next animation.
    pub(crate) fn has_ended(&self, before: &Variant, value: &Variant) -> bool {
        let Some(node) = self
            .0
            .effect
            .as_ref()
            .filter(|effect| effect.is_instance_valid())
        else {
            return false;
        };
        let is_successor = || {
            let before = [before.stringify().to_variant()];
            let next = node.clone().call("animation_get_next", &before);
            next.stringify() == value.stringify()
        };
        !value.booleanize() || (node.is_class("AnimationPlayer") && is_successor())
    }

    /// The node, if this is the `transform` of a `Node3D`.
    pub(crate) fn spatial(&self) -> Option<InstanceId> {
        self.0.spatial
    }

    /// The `Node3D` or `Node2D`, if the property is a part of its transform. Other properties
    /// change without a notification.
    pub(crate) fn notifier(&self) -> Option<InstanceId> {
        self.0.notifier
    }

    /// How the property's values are interpolated.
    pub(crate) fn meaning(&self) -> Meaning {
        self.0.meaning
    }

    /// Whether the property is a part of its node's pose.
    pub(crate) fn moves_node(&self) -> bool {
        !matches!(self.0.motion, NodeMotion::None)
    }

    /// Whether the property moves an `AnimatableBody3D` or `AnimatableBody2D`.
    pub(crate) fn moves_platform(&self) -> bool {
        matches!(self.0.motion, NodeMotion::Platform)
    }

    /// Reads the property, or null if its node is freed. May run a script's getter.
    pub(crate) fn get(&self) -> EngineValue {
        self.read().unwrap_or_default()
    }

    /// Reads the property, or `None` if its node is freed. May run a script's getter.
    pub(crate) fn read(&self) -> Option<EngineValue> {
        match self.converted() {
            Some(property) => property.read().map(Into::into),
            None => self.0.access.read(),
        }
    }

    /// Returns a faster way to read the property many times.
    pub(crate) fn reader(&self) -> PropertyReader {
        match &self.0.access {
            PropertyAccess::Plain(node, name) if self.0.in_space.is_none() => {
                PropertyReader::Direct(node.clone(), name.clone(), self.0.object)
            }
            _ => PropertyReader::Resolved(self.clone()),
        }
    }

    /// Like [`Self::read`], for a node that may have left the tree, where it has no global pose.
    pub(crate) fn read_anywhere(&self) -> Option<EngineValue> {
        let is_outside = |node: &Gd<Node>| !node.is_instance_valid() || !node.is_inside_tree();
        if self.0.global.as_ref().is_some_and(is_outside) {
            return None;
        }
        self.read()
    }

    /// The property, if the node has its value in global coordinates.
    pub(crate) fn in_global_space(&self) -> Option<&SpatialProperty> {
        self.0
            .in_space
            .as_deref()
            .filter(|spatial| spatial.is_global())
    }

    /// The property, if its shared value may differ from the node's.
    pub(crate) fn converted(&self) -> Option<&SpatialProperty> {
        (root::is_displaced() || self.0.is_rounded.get()).then(|| self.in_global_space())?
    }

    /// See [`SpatialProperty::pin`].
    pub(crate) fn pin(&self, value: &Variant, before: RootPose) -> bool {
        let is_kept = self
            .in_global_space()
            .is_some_and(|spatial| spatial.pin(value, before));
        self.0.is_rounded.set(is_kept);
        is_kept
    }

    /// Converts a value that a script could assign to the property into shared space.
    pub(crate) fn to_shared(&self, value: &Variant) -> Variant {
        self.converted()
            .and_then(|spatial| spatial.to_shared(value))
            .unwrap_or_else(|| value.clone())
    }

    /// Writes the property, unless the value fails its [`ValueCheck`]. May run a script's setter.
    pub(crate) fn set(&self, value: &EngineValue) {
        self.write(value);
        if let NodeMotion::Immediate(node) = &self.0.motion {
            physics_interpolation::skip(node);
        }
    }

    fn write(&self, value: &EngineValue) {
        if let Some(node) = self.0.spatial
            && value.kind() == VariantType::TRANSFORM3D
            && self.converted().is_none()
        {
            raw::set_transform(node, &value.to());
            return;
        }
        self.write_by_name(value);
        if let Some(distortion) = &self.0.distortion {
            distortion.correct();
        }
    }

    fn write_by_name(&self, value: &EngineValue) {
        let value = &*variant::without_freed(value);
        if !self
            .0
            .check
            .as_ref()
            .is_some_and(|check| check.passes(value))
        {
            return;
        }
        if let Some(property) = self.converted() {
            property.write(value);
            return;
        }
        let value = variant::detached(value, || self.get());
        match &self.0.access {
            PropertyAccess::Plain(node, name) => node.set(name, &value),
            PropertyAccess::Indexed(node, path) => {
                if node.is_instance_valid() {
                    node.clone().set_indexed(path, &value);
                }
            }
            PropertyAccess::Off => {}
        }
    }
}

/// Reads a property. Polling is limited by cache misses, so the usual kind needs no further memory.
#[derive(Debug)]
pub(crate) enum PropertyReader {
    Direct(NodeRef, StringName, ObjectAddress),
    Resolved(PropertyTarget),
}

impl PropertyReader {
    /// See [`PropertyTarget::read`].
    pub(crate) fn read(&self) -> Option<EngineValue> {
        match self {
            Self::Direct(node, name, _) => node.get(name),
            Self::Resolved(target) => target.read(),
        }
    }

    /// The file of the node's script, or else what kind of property this is.
    pub(crate) fn origin(&self) -> String {
        let Self::Direct(node, name, _) = self else {
            return "a pose or a component".to_owned();
        };
        let script = node.get(&"script".into());
        let script = script.and_then(|script| script.try_to::<Gd<Resource>>().ok());
        let file = script.map(|script| script.get_path().to_string());
        (file.filter(|file| !file.is_empty())).unwrap_or_else(|| format!("\"{name}\""))
    }

    pub(crate) fn prefetch_node(&self) {
        if let Self::Direct(.., object) = self {
            object.prefetch();
        }
    }
}

/// A deferred property write, applied while the state is not borrowed.
#[derive(Debug)]
pub(crate) struct PropertyWrite {
    pub target: PropertyTarget,
    pub value: EngineValue,
}

impl PropertyWrite {
    /// May run a script's setter.
    pub(crate) fn apply(&self) {
        self.target.set(&self.value);
    }
}

/// The declared type of a property. It is looked up only if the value is null, which carries no
/// type.
#[derive(Debug)]
struct Declared {
    kind: VariantType,
    class: StringName,
}

impl Declared {
    /// Returns `None` if the node has no such property, or if its getter frees the node.
    fn of(node: &Gd<Node>, name: &str) -> Option<Self> {
        if !node.get(name).is_nil() {
            return Some(Self::untyped());
        }
        if !node.is_instance_valid() {
            return None;
        }
        Self::listed(&node.get_property_list(), name)
    }

    fn untyped() -> Self {
        Self {
            kind: VariantType::NIL,
            class: StringName::default(),
        }
    }

    fn listed(entries: &Array<VarDictionary>, name: &str) -> Option<Self> {
        let wanted = name.to_variant();
        let entry = entries
            .iter_shared()
            .find(|entry| entry.get("name") == Some(wanted.clone()))?;
        let kind = entry.get("type").and_then(|kind| kind.try_to().ok());
        let class = entry.get("class_name").map(|class| class.stringify());
        Some(Self {
            kind: VariantType::from_ord(kind.unwrap_or(0)),
            class: StringName::from(&class.unwrap_or_default()),
        })
    }

    /// In the editor, a node has only its script's exported variables, unless the script is a tool
    /// script. The script itself lists all variables, except those provided by `_get()`.
    fn by_script_in_editor(node: &Gd<Node>, name: &str) -> Option<Self> {
        if !godot::init::is_editor_hint() || !node.is_instance_valid() {
            return None;
        }
        let script = node.get_script().filter(|script| !script.is_tool())?;
        Self::listed(&script.get_script_property_list(), name).or_else(|| {
            Self::listed(&script.get_script_method_list(), "_get").map(|_| Self::untyped())
        })
    }

    /// Refines the declared class with the class of the object that the property holds.
    fn holds(&mut self, object: &Variant) {
        if let Ok(object) = object.try_to::<Gd<Object>>() {
            self.kind = VariantType::OBJECT;
            self.class = StringName::from(&object.get_class());
        }
    }

    /// Whether the property's type is an engine class that does not inherit from `Node`.
    fn is_other_object(&self) -> bool {
        let classes = ClassDb::singleton();
        self.kind == VariantType::OBJECT
            && classes.class_exists(&self.class)
            && !classes.is_parent_class(&self.class, "Node")
    }

    fn name(&self, kind: VariantType) -> String {
        if kind == VariantType::OBJECT {
            self.class.to_string()
        } else {
            format!("{kind:?}")
        }
    }
}

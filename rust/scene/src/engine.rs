//! What the logic asks of the engine's tree. No method may run a script.

use std::fmt::Debug;

use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Policy, Spawn},
    value::Value,
};

/// The objects of one player's engine, and the instances of synced nodes among them.
pub trait Tree: Sized + Debug {
    /// A handle of an object in the engine. It may outlive the object.
    type Object: Clone + Debug;
    /// Where an object is in space.
    type Pose: Copy + Debug;

    /// Identifies an object, even a freed one.
    fn key(&self, object: &Self::Object) -> u64;
    /// Where an object is. All further queries need one that exists.
    fn presence(&self, object: &Self::Object) -> Presence;
    /// Whether the engine frees an object at the end of the frame.
    fn is_queued(&self, object: &Self::Object) -> bool;
    /// Whether an object's scripts have finished entering the tree.
    fn is_ready(&self, object: &Self::Object) -> bool;
    /// The tree's root.
    fn top(&self) -> Option<Self::Object>;
    /// An object's parent in the engine.
    fn parent(&self, object: &Self::Object) -> Option<Self::Object>;
    /// Appends an object's children.
    fn add_children(&self, object: &Self::Object, children: &mut Vec<Self::Object>);
    /// The child with a plain name.
    fn child(&self, object: &Self::Object, name: &str) -> Option<Self::Object>;
    /// An object's name in the session's paths.
    fn name(&self, object: &Self::Object) -> String;
    /// Increases whenever a path that has led nowhere may lead to an object.
    fn revision(&self) -> u64;

    /// Whether the session's paths start at an object, as at a level or an autoload.
    fn is_scene_root(&self, object: &Self::Object) -> bool;
    /// The open [scene root](Self::is_scene_root) with this name.
    fn scene_root(&self, name: &str) -> Option<Self::Object>;

    /// The instance of a node, unless it was freed.
    fn instance(&self, id: NodeId) -> Option<Instance<'_, Self::Object>>;
    /// The first synced node of a root.
    fn id_of(&self, root: &Self::Object) -> Option<NodeId>;
    /// Describes the [original place](Instance::home) of an authored node.
    fn locate_home(&self, path: &str) -> Home;
}

/// Where an object of the engine is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presence {
    /// The object no longer exists.
    Freed,
    /// The object exists outside the tree.
    Outside,
    /// The object is in the tree.
    Inside,
}

/// A synced node in the tree.
#[derive(Debug, Clone, Copy)]
pub struct Instance<'a, O> {
    /// Tells the instances of one id apart.
    pub key: u64,
    /// The object whose properties are synced.
    pub root: &'a O,
    /// The root of the spawned scene that contains the node, or `None` for an authored node.
    pub spawned_with: Option<NodeId>,
    /// The settings in the local scene.
    pub policy: &'a Policy,
    /// The original path of an authored node's root, below the tree's root.
    pub home: Option<&'a str>,
}

/// The original location of an authored node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Home {
    /// The [key](Tree::key) of the level around the node.
    pub level: Option<u64>,
    /// The path below the tree's root.
    pub path: String,
    /// The scenes whose files may contain the node, as `(root path, file)` pairs. The outermost
    /// scene comes first, because it may override the scenes that it instantiates.
    pub scenes: Vec<(String, String)>,
}

/// A synced node that the game itself has taken out of the tree. Freeing, removing and reparenting
/// look the same at that moment, so the cause is determined later.
#[derive(Debug)]
pub struct Departure<T: Tree> {
    /// The node.
    pub id: NodeId,
    /// The [key](Instance::key) of the instance.
    pub instance: u64,
    /// The instance's root.
    pub root: T::Object,
    /// The root's former parent, [as the session sees it](crate::tree::parent_of).
    pub parent: Option<T::Object>,
    /// The node's path, for messages.
    pub path: String,
    /// The root's path, with a trailing slash.
    pub root_path: String,
    /// See [`Instance::home`].
    pub home: Option<String>,
    /// Whether this player owned the node or had requested it.
    pub is_held: bool,
    /// See [`SessionQueries::may_despawn`](crate::SessionQueries::may_despawn).
    pub may_despawn: bool,
    /// Whether a script had queued the root itself for deletion.
    pub was_queued: bool,
    /// Whether the root is that of a scene which a script has loaded, such as a level.
    pub is_opened_scene: bool,
    /// Whether the root is parked if its parent has left the tree too.
    pub may_travel: bool,
    /// The number of synced properties.
    pub listed: usize,
    /// The last values of this player's streams that the leader will not confirm by itself.
    pub last_values: Vec<(PropertyId, Value)>,
    /// The pose of an authored node that the session has reparented, and that outlasts its parent.
    pub carried_at: Option<T::Pose>,
    /// The declaration of an authored node that was neither bound nor hidden.
    pub declaration: Option<Box<Spawn>>,
}

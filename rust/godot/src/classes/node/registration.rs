//! `SyncedNode`: entering and leaving the tree, and its configuration warnings.

use godot::{
    classes::{Node, RigidBody3D, notify::NodeNotification},
    prelude::*,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Lane,
};
use synced_scene::LifeEvent;

use super::SyncedNode;
use crate::{
    classes::{change_type, context, driver, handles, late_setting, session::SyncedSession},
    engine::{
        hierarchy::path_from_root,
        property::{PathFault, PropertyTarget},
    },
    scene::{departure, levels, report},
    send::written,
    state::{ReplicationConfig, SceneNode, SpawnedPart},
    tracker::{Tracker, TrackerSource, TrackerTarget},
};

/// The settings that are read only when the node enters the tree.
const FIXED_SETTINGS: [&str; 15] = [
    "confirmed_properties",
    "live_properties",
    "hide_latency",
    "confirm_contacts",
    "favor_attacker",
    "stick_mask",
    "saved",
    "saved_properties",
    "write_access",
    "call_access",
    "ownership_transfer",
    "required_role",
    "despawn_with_owner",
    "despawn_with_maker",
    "players_can_despawn",
];

#[godot_api]
impl INode for SyncedNode {
    // An attached script would override `enter_tree` and `exit_tree`, so use notifications.
    fn on_notification(&mut self, what: NodeNotification) {
        match what {
            NodeNotification::ENTER_TREE => self.entered_tree(),
            NodeNotification::EXIT_TREE => self.left_tree(),
            NodeNotification::PATH_RENAMED => self.path_renamed(),
            NodeNotification::PREDELETE => self.freed(),
            _ => {}
        }
    }

    fn on_set(&mut self, property: StringName, value: Variant) -> bool {
        if self.id.is_some() {
            let late = late_setting::warning(&self.base_mut(), &FIXED_SETTINGS, &property, &value);
            if let Some(message) = late {
                report::warning(&self.to_gd(), &message);
            }
        }
        let lists = change_type::synced_properties(&property, &value);
        let set = |lists| [self.confirmed_properties, self.live_properties] = lists;
        lists.map(set).is_some()
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        self.warnings().iter().map(GString::from).collect()
    }
}

impl SyncedNode {
    fn entered_tree(&mut self) {
        if godot::init::is_editor_hint() {
            return;
        }
        if self.is_moving() {
            let parent = self.get_root().and_then(|root| root.get_parent());
            let parent = parent.map(|parent| parent.instance_id());
            self.is_carried = self.home_parent.is_some() && parent != self.home_parent;
        } else if let Err(fault) = self.register() {
            report::error(&self.to_gd(), &format!("{fault}. The node is not synced."));
        }
    }

    pub(in crate::classes) const fn first_transform(&self) -> Option<Transform3D> {
        self.first_transform
    }

    pub(in crate::classes) fn derive_id(&mut self) {
        if self.id.is_some() && self.spawned.is_none() {
            self.freed();
            self.home = None;
            self.entered_tree();
        }
    }

    fn left_tree(&mut self) {
        if self.is_moving() {
            return;
        }
        if let Some(id) = self.id.filter(|_| !self.is_despawned) {
            // Getters may call this node.
            let _reentrant = self.base_mut();
            written::read_leaving(&context::session(), id);
        }
        let Some(id) = self.id.take() else { return };
        let (session, this) = (context::session(), self.to_gd().upcast());
        if self.is_despawned {
            session.with(|state| departure::unregister(state, id, &this, None));
        } else {
            let carried_from = self.home_parent.filter(|_| self.is_carried);
            departure::left_tree(&session, id, &this, self.get_root(), carried_from);
        }
    }

    /// Unregisters a node that is freed while being reparented. In all other cases, leaving the
    /// tree has already unregistered it.
    fn freed(&mut self) {
        if let Some(id) = self.id.take() {
            let this = self.to_gd().upcast();
            context::session().with(|state| departure::unregister(state, id, &this, None));
        }
    }

    /// Whether the node is leaving or entering the tree only because it or an ancestor is being
    /// reparented.
    fn is_moving(&self) -> bool {
        self.id.is_some() && context::state().with(|state| state.scene.is_moving(&self.base()))
    }

    fn register(&mut self) -> Result<(), String> {
        let root = self
            .get_root()
            .ok_or_else(|| format!("root_path \"{}\" does not point to a node", self.root_path))?;
        let config = self.config();
        if let Some(fault) = ReplicationConfig::list_faults(&config.properties).pop() {
            return Err(fault);
        }
        // A misspelled setting must not publish what it was meant to hide, or lose a score.
        let unsaved = self.saved_faults(&config.properties).next();
        if let Some(fault) = self
            .visibility_faults(&root, &config.properties)
            .pop()
            .or(unsaved)
        {
            return Err(fault);
        }
        self.finish_authoring();
        if let (None, Ok(body)) = (self.first_transform, root.clone().try_cast::<RigidBody3D>()) {
            self.first_transform = Some(body.get_transform());
        }
        if let Some(fault) = self.role_fault() {
            report::error(&self.to_gd(), &fault);
        }
        if let Some(fault) = contacts_fault(&config, !self.tracker.is_empty()) {
            report::error(&self.to_gd(), fault);
        }
        driver::add_to_tree(&mut SyncedSession::singleton());
        if self.spawned.is_none() {
            self.join_taken_scene(&root);
        }
        let id = match &self.spawned {
            Some(spawned) => {
                let parent = root.get_parent().filter(|_| spawned.id == spawned.scene);
                self.home_parent = parent.map(|parent| parent.instance_id());
                self.is_carried = false;
                spawned.id
            }
            None => self.home_id(&root)?,
        };
        let is_copy = self.take_copy_mark() && self.spawned.is_none();
        if self.spawned.is_none()
            && !self.is_carried
            && let Some(spawner) = context::session().with(|state| state.spawner_for(&root))
        {
            let message = format!(
                "the scene was added with add_child(), so it is synced only if every player adds \
                 it at the same path. To add it for everyone, call spawn() of the SyncedSpawner at \
                 {}",
                spawner.get_path()
            );
            report::error(&self.to_gd(), &message);
        } else if is_copy {
            self.report_copy();
        }
        self.root_name = root.get_name();
        let tracker = self.create_tracker(&root);
        let home = self.home.as_ref().map(|(_, path)| path.clone());
        let node = SceneNode::new(
            handles::node(&self.to_gd()),
            root,
            config,
            self.receive_live,
            self.spawned_with(),
            home,
            tracker,
        );
        self.id = Some(id);
        self.is_despawned = false;
        self.last_owner = None;
        let session = context::session();
        let replaced = session.with(|state| state.register(id, node));
        session.report(LifeEvent::Entered { id, replaced });
        Ok(())
    }

    /// Makes the node a part of the spawned scene that has replaced it outside its level.
    fn join_taken_scene(&mut self, root: &Gd<Node>) {
        let (this, home) = (self.to_gd().upcast(), self.home.as_ref().map(|(id, _)| *id));
        self.spawned = context::session().with(|state| {
            let (former, scene) = state.roots.taken_with(root)?;
            let own =
                home.unwrap_or_else(|| NodeId::derived(NodeId::ROOT, &state.roots.enter(&this)));
            // A node that was only put below the scene stays what it is.
            let is_carried = state
                .replicated
                .ancestry(own)
                .any(|above| above.spawn().node == scene);
            (!is_carried).then(|| SpawnedPart {
                id: if own == former {
                    scene
                } else {
                    own.as_part_of(scene)
                },
                scene,
                owner: PlayerId::SERVER,
                index: usize::from(own != former),
                path: String::new(),
            })
        });
        self.home.take_if(|_| self.spawned.is_some());
    }

    /// The id of a node that is part of every player's scene, derived from its path when it first
    /// entered the tree. The id stays the same if the game moves the node.
    fn home_id(&mut self, root: &Gd<Node>) -> Result<NodeId, String> {
        let this = self.to_gd().upcast();
        let path = context::session().with(|state| levels::enter(state, &this));
        if let Some((home, _)) = &self.home
            && context::session().with(|state| state.replicated.contains(*home))
        {
            return Ok(*home);
        }
        if path.contains('@') {
            return Err(
                "its path contains an auto-generated name, which differs between \
                machines. Name the nodes, or spawn them with a SyncedSpawner"
                    .to_owned(),
            );
        }
        let id = NodeId::derived(NodeId::ROOT, &path);
        self.home = Some((id, path_from_root(root)));
        self.home_parent = root.get_parent().map(|parent| parent.instance_id());
        self.is_carried = false;
        Ok(id)
    }

    /// Creates the tracker. Reports errors and returns `None` if its settings are invalid.
    fn create_tracker(&self, root: &Gd<Node>) -> Option<Tracker> {
        let (name, trace_file) = (self.tracker.to_string(), self.trace_file.to_string());
        let settings = self.tracker_settings(&name, &trace_file);
        let faults = settings.faults(root);
        for fault in &faults {
            report::error(&self.to_gd(), &format!("{fault}. The tracker is disabled."));
        }
        let target = TrackerTarget::parse(&name).filter(|_| faults.is_empty())?;
        let source =
            TrackerSource::from_number(self.tracker_source.0, &self.trace_file.to_string());
        Some(Tracker::new(target, source, settings.precision?))
    }

    fn warnings(&self) -> Vec<String> {
        let Some(root) = self.get_root() else {
            return vec![format!(
                "Root path \"{}\" does not point to a node. Choose the node to sync.",
                self.root_path
            )];
        };
        let properties = self.properties();
        let mut warnings = ReplicationConfig::list_faults(&properties);
        warnings.extend(ReplicationConfig::list_overlaps(&properties));
        warnings.extend(ReplicationConfig::list_body_state(&properties));
        warnings.extend(
            properties
                .iter()
                .filter_map(|(path, _)| PropertyTarget::resolve(&root, path).err())
                .filter(|fault| *fault != PathFault::OnlyAtRunTime)
                .map(|fault| fault.to_string()),
        );
        let paths = properties.iter().map(|(path, _)| path);
        let requests =
            paths.filter(|path| path.contains("parameters/") && path.ends_with("request"));
        warnings.extend(requests.map(|path| {
            format!(
                "An AnimationTree resets \"{path}\" before it can be synced. Set it in a method, \
                 and call that method with call_synced()."
            )
        }));
        warnings.extend(self.role_fault());
        warnings
            .extend(contacts_fault(&self.config(), !self.tracker.is_empty()).map(str::to_owned));
        warnings.extend(self.visibility_warning());
        warnings.extend(
            self.visibility_faults(&root, &properties)
                .into_iter()
                .chain(self.saved_faults(&properties))
                .map(|fault| fault + "."),
        );
        let is_idle = properties.is_empty() && self.tracker.is_empty() && !self.players_can_despawn;
        if is_idle && !is_useful_without_properties(&root) {
            let warning = "Nothing is synced yet: add properties, set a tracker, or mark a \
                method of the root's script with @rpc.";
            warnings.push(warning.to_owned());
        }
        let (name, trace_file) = (self.tracker.to_string(), self.trace_file.to_string());
        let tracker = self.tracker_settings(&name, &trace_file);
        warnings.extend(tracker.faults(&root));
        warnings.extend(tracker.warnings(properties.iter().map(|(path, _)| path.as_str())));
        let is_device = [Self::SOURCE_GAMEPAD, Self::SOURCE_MOUSE].contains(&self.tracker_source.0);
        if is_device && self.tracker == "head" {
            warnings.push(
                "A mouse or gamepad can only move a hand. Choose left_hand or right_hand as the \
                 tracker, or another source."
                    .to_owned(),
            );
        }
        warnings
    }
}

/// Whether the root has RPC methods, or contains other synced nodes as a level does.
fn is_useful_without_properties(root: &Gd<Node>) -> bool {
    let count = |class: &str| root.find_children_ex("*").type_(class).done().len();
    let calls = root.get_script().map(|script| script.get_rpc_config());
    count("SyncedNode") + count("SyncedSpawner") > 1
        || calls.is_some_and(|calls| calls.booleanize())
}

/// Returns an error message if `confirm_contacts` cannot work with the other settings.
fn contacts_fault(config: &ReplicationConfig, is_tracker: bool) -> Option<&'static str> {
    if !config.confirms_contacts {
        None
    } else if !is_tracker && !config.has_live_position() {
        Some("confirm_contacts needs a tracker, or the transform as a live property.")
    } else if config.stick_mask != 0
        && !config
            .properties
            .iter()
            .any(|(path, lane)| *lane == Lane::Body && path.ends_with("transform"))
    {
        Some("stick_mask needs a RigidBody3D as the root, with its transform as a live property.")
    } else {
        None
    }
}

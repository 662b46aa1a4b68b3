//! `SyncedSpawner`: spawning, and entering and leaving the tree.

use godot::{
    classes::{Node, notify::NodeNotification},
    prelude::*,
};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::Mutation,
};
use synced_scene::{LifeEvent, SessionQueries};
use synced_server_core::scene_rules::SceneDescription;

use super::SyncedSpawner;
use crate::{
    classes::{change_type, context, handles, late_setting, optional::OptionalDictionary},
    features::holding::attachments,
    scene::{departure, levels, report},
    send::{
        propose,
        spawn::{self, SpawnFault},
        written,
    },
    state::{OptimisticChange, Proposal, SessionState},
};

const SCENES_PER_PROPOSAL: usize = 256;
/// The settings that are read only when the spawner enters the tree.
const FIXED_SETTINGS: [&str; 4] = [
    "spawn_access",
    "required_role",
    "accept_arrivals",
    "limit_per_player",
];

#[godot_api(secondary)]
impl SyncedSpawner {
    /// For `SyncedAvatar`, since a script cannot instantiate an internal class.
    #[func(rename = _create_poser)]
    fn create_poser() -> Gd<Node> {
        crate::classes::poser::SyncedPoser::new_alloc().upcast()
    }

    /// For an avatar, likewise. `tracked` has its head and its hands.
    #[func(rename = _create_avatar_monitor)]
    fn create_avatar_monitor(avatar: Gd<Node3D>, tracked: VarArray) -> Gd<RefCounted> {
        let monitor = crate::classes::avatar_monitor::SyncedAvatarMonitor::new(avatar, &tracked);
        Gd::from_object(monitor).upcast()
    }

    /// For this player's rig, likewise.
    #[func(rename = _create_rig_follower)]
    fn create_rig_follower() -> Gd<RefCounted> {
        crate::classes::rig_follower::SyncedRigFollower::new_gd().upcast()
    }

    /// For the lobby's bare hands, likewise.
    #[func(rename = _create_hand_pointer)]
    fn create_hand_pointer(is_left: bool) -> Gd<RefCounted> {
        crate::classes::hand_pointer::SyncedHandPointer::create(is_left).upcast()
    }

    /// Spawns one of the [member spawnable_scenes] for every player. Returns the instance, which is
    /// added to the tree immediately. Returns `null` while connecting, beyond a limit, or if the
    /// scene cannot be spawned. If `owned` is `true`, this player owns the instance; otherwise it
    /// is unowned.
    ///
    /// `properties` are set for every player before the instance enters the tree. Valid keys are
    /// the scene's synced properties, the exported variables of its root's script, its root's
    /// transform (`position`, `rotation` and so on), and the [member spawn_properties]. Any other
    /// key is ignored, and prints an error.
    #[func(gd_self)]
    fn spawn(
        this: Gd<Self>,
        scene_path: GString,
        #[opt(default = &OptionalDictionary::default())] properties: OptionalDictionary,
        #[opt(default = true)] owned: bool,
    ) -> Option<Gd<Node>> {
        let spawned = spawn::spawn(
            &context::session(),
            &handles::spawner(&this),
            &scene_path.to_string(),
            &properties,
            first_owner(owned),
        );
        living(&this, &format!("spawn(\"{scene_path}\")"), spawned)
    }

    /// Spawns the node that [member spawn_function] builds from `data`, for every player. The data
    /// is sent once, and can be of any type that a synced property supports. Otherwise behaves like
    /// [method spawn].
    #[func(gd_self)]
    fn spawn_custom(
        this: Gd<Self>,
        data: Variant,
        #[opt(default = true)] owned: bool,
    ) -> Option<Gd<Node>> {
        living(
            &this,
            "spawn_custom",
            spawn::spawn_custom(
                &context::session(),
                &handles::spawner(&this),
                &data,
                first_owner(owned),
            ),
        )
    }

    /// Despawns this spawner's scenes for every player, for example before a new round or level. In
    /// a hosting game, this despawns all of them. Otherwise it despawns the scenes of which this
    /// player is the authority: those that the player owns, and possibly the unowned ones. It
    /// prints a warning if others stay.
    #[func(gd_self)]
    fn despawn_all(this: Gd<Self>) {
        let id = this.bind().id;
        let Some(spawner) = id else {
            return report::warning(&this, "despawn_all: the spawner is not in the tree");
        };
        let (session, mut despawned) = (context::session(), Vec::new());
        if propose::is_too_late(&session, "despawn_all", || report::place(&this)) {
            return;
        }
        written::begin_operation(&session, written::Subject::Node(None));
        let skipped = session.with(|state| {
            let (me, is_hosting) = (state.connection.me(), state.connection.is_hosting());
            let is_known = |id: &NodeId| {
                let origin = state.replicated.get(*id).map(|node| node.spawn().origin);
                origin.is_some_and(|origin| this.bind().find_scene(origin).is_some())
            };
            // Only an operator deletes a dormant scene.
            let mut spawned = Vec::from_iter(state.replicated.spawned_by(spawner).filter(is_known));
            let may_despawn = |id: &mut NodeId| {
                is_hosting || me != PlayerId::SERVER && state.is_authority(*id, me)
            };
            despawned.extend(spawned.extract_if(.., may_despawn));
            for nodes in despawned.chunks(if is_hosting { SCENES_PER_PROPOSAL } else { 1 }) {
                let mut proposal = Proposal::despawn(nodes[0]);
                if is_hosting {
                    // Only this step also removes the scenes of other players.
                    proposal.transaction = Mutation::EndScene {
                        nodes: nodes.to_vec(),
                    }
                    .into();
                    proposal.changes = nodes
                        .iter()
                        .copied()
                        .map(OptimisticChange::Despawn)
                        .collect();
                }
                state.propose(proposal);
            }
            spawned.len()
        });
        if skipped > 0 {
            let message = format!(
                "despawn_all: {skipped} of the scenes stay, because this player is not their \
                 authority. Use call_synced() with a method that calls despawn() where \
                 is_authority() is true, or let the host restart the level with change_level()"
            );
            report::warning(&this, &message);
        }
        for id in despawned {
            attachments::update_node(&session, id);
        }
    }

    /// Returns `true` if this player owns one of this spawner's scenes. A player who restarts the
    /// game gets their nodes back, so check this before spawning an avatar:
    /// ```gdscript
    /// if not $SyncedSpawner.has_own_instance():
    ///     $SyncedSpawner.spawn("res://avatar.tscn")
    /// ```
    /// A scene that the player was given counts only after [method SyncedNode.accept_ownership].
    #[func(gd_self)]
    fn has_own_instance(this: Gd<Self>) -> bool {
        let Some(spawner) = this.bind().id else {
            return false;
        };
        departure::run_if_final(&context::session());
        context::session().with(|state| {
            let mut own = state
                .own_spawns(spawner)
                .filter_map(|id| state.replicated.get(id));
            own.any(|node| this.bind().find_scene(node.spawn().origin).is_some())
        })
    }

    #[func(gd_self, rename = _instantiate_waiting)]
    fn instantiate_waiting(this: Gd<Self>) {
        let id = this.bind().id;
        if let Some(id) = id {
            context::session().report(LifeEvent::SpawnerEntered(id));
        }
    }

    fn entered_tree(&mut self) {
        let this = self.to_gd();
        if godot::init::is_editor_hint() || self.is_moving() {
            return;
        }
        if let Some(fault) = self.role_fault() {
            report::error(&this, &fault);
        }
        let (id, policy) = (self.scene_id(), self.policy());
        (self.id, self.entered_policy) = (Some(id), policy);
        context::session().with(|state| {
            state.scene.add_spawner(id, handles::spawner(&this));
            state
                .described
                .send(SceneDescription::Spawner(id.spawner, policy));
        });
        self.base_mut().call_deferred("_instantiate_waiting", &[]);
    }

    fn scene_id(&self) -> SpawnerId {
        let this = self.to_gd().upcast();
        let opened = |state: &mut SessionState| SpawnerId {
            // The level may have its own instance of this spawner again.
            within: state
                .roots
                .taken_with(&this)
                .map_or(NodeId::ROOT, |(_, scene)| scene),
            ..SpawnerId::opened(&levels::enter(state, &this))
        };
        self.spawned
            .unwrap_or_else(|| context::session().with(opened))
    }

    pub(in crate::classes) fn derive_id(&mut self) {
        if self.id.is_some() {
            self.left_tree();
            self.entered_tree();
        }
    }

    fn left_tree(&mut self) {
        if !self.is_moving()
            && let Some(id) = self.id.take()
        {
            let this = self.to_gd().instance_id_unchecked();
            let successor = context::session().with(|state| {
                let known = state.scene.spawner(id).map(|spawner| spawner.instance_id());
                let successor = known.filter(|spawner| *spawner != this);
                if successor.is_none() {
                    state.scene.remove_spawner(id);
                }
                state.roots.mark_stale();
                successor
            });
            // The level's next instance is open already, and takes over the scenes that last.
            if let Some(mut successor) = successor.map(Gd::<Node>::from_instance_id) {
                successor.call_deferred("_instantiate_waiting", &[]);
            }
        }
    }

    /// Whether the spawner is leaving or entering the tree only because an ancestor is being
    /// reparented.
    fn is_moving(&self) -> bool {
        let node = self.to_gd().upcast();
        self.id.is_some() && context::session().with(|state| state.scene.is_moving(&node))
    }
}

#[godot_api]
impl INode for SyncedSpawner {
    // An attached script would override `enter_tree` and `exit_tree`, so use notifications.
    fn on_notification(&mut self, what: NodeNotification) {
        match what {
            NodeNotification::ENTER_TREE => self.entered_tree(),
            NodeNotification::EXIT_TREE => self.left_tree(),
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
        let scenes = change_type::spawnable_scenes(&property, &value);
        scenes
            .map(|scenes| self.spawnable_scenes = scenes)
            .is_some()
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        let mut warnings = PackedStringArray::new();
        if self.spawnable_scenes.is_empty() {
            warnings.push(
                "No scene can be spawned yet: add scenes to the list, or set spawn_function in a \
                 script.",
            );
        }
        if let Some(fault) = self.role_fault() {
            warnings.push(&fault);
        }
        if self.spawn_parent().is_none() {
            warnings.push(&format!(
                "Spawn path \"{}\" does not point to a node.",
                self.spawn_path
            ));
        }
        warnings
    }
}

/// Returns the spawned instance, unless a script has already freed it. Reports a failed spawn.
fn living(
    spawner: &Gd<SyncedSpawner>,
    call: &str,
    spawned: Result<Gd<Node>, SpawnFault>,
) -> Option<Gd<Node>> {
    let report = |fault: &SpawnFault| match fault {
        SpawnFault::Refused(refusal) => refusal.report(&context::session(), spawner, call),
        _ => report::error(spawner, &format!("{call}: {fault}")),
    };
    let instance = spawned.inspect_err(report).ok()?;
    // Scripts use the result unchecked, so a leaving player still gets a local instance.
    propose::is_too_late(&context::session(), call, || report::place(spawner));
    Some(instance).filter(Gd::is_instance_valid)
}

const fn first_owner(is_owned: bool) -> spawn::FirstOwner {
    if is_owned {
        spawn::FirstOwner::Me
    } else {
        spawn::FirstOwner::Nobody
    }
}

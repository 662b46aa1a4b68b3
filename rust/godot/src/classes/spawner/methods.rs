//! `SyncedSpawner`: spawning, and entering and leaving the tree.

use godot::{
    classes::{Node, notify::NodeNotification},
    prelude::*,
};
use synced_protocol::id::SpawnerId;

use super::SyncedSpawner;
use crate::{
    classes::{change_type, context, handles, optional::OptionalDictionary},
    engine::hierarchy::path_from_root,
    scene::{departure, ending, instantiate, report, tree},
    send::{
        spawn::{self, SpawnFault},
        written,
    },
    state::Proposal,
};

#[godot_api(secondary)]
impl SyncedSpawner {
    /// Spawns a scene of the list for every player. Returns its instance, which is in the tree at
    /// once, or `null` without a session or if the scene cannot be spawned. The instance belongs to
    /// this player if `owned` is `true`, else to nobody.
    ///
    /// `properties` are set for every player before the instance enters the tree. The keys can be
    /// the scene's synced properties, the exported variables of its root's script, its root's
    /// transform (`position`, `rotation` and so on), and the [member spawn_properties]. Another key
    /// is ignored with an error.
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
            owned,
        );
        living(&this, &format!("spawn(\"{scene_path}\")"), spawned)
    }

    /// Spawns what [member spawn_function] builds from `data`, for every player. The data is sent once, and can be anything that a synced
    /// property can hold. Otherwise as [method spawn].
    #[func(gd_self)]
    fn spawn_custom(
        this: Gd<Self>,
        data: Variant,
        #[opt(default = true)] owned: bool,
    ) -> Option<Gd<Node>> {
        living(
            &this,
            "spawn_custom",
            spawn::spawn_custom(&context::session(), &handles::spawner(&this), &data, owned),
        )
    }

    /// Despawns all that this spawner has spawned, for every player: for a new round, or a new level. The player who hosts can do that;
    /// other players despawn what they own.
    #[func(gd_self)]
    fn despawn_all(this: Gd<Self>) {
        let Some(spawner) = this.bind().id else {
            return;
        };
        written::flush(&context::session(), None);
        context::session().with(|state| {
            let spawned: Vec<_> = state.replicated().spawned_by(spawner).collect();
            if state.connection().is_hosting() {
                ending::propose_end(state, &spawned);
                return;
            }
            for id in spawned {
                let node = state.replicated().get(id);
                if node.is_some_and(|node| state.connection().is_mine(node.owner())) {
                    state.propose(Proposal::despawn(id));
                }
            }
        });
    }

    #[func(gd_self, rename = _instantiate_waiting)]
    fn instantiate_waiting(this: Gd<Self>) {
        let (id, is_spawned) = (this.bind().id, this.bind().spawned.is_some());
        // A scene that is opened again has lost what was spawned in it.
        let missing = context::session()
            .with(|state| id.map(|id| tree::missing_of(state, id)).unwrap_or_default());
        if is_spawned && missing.is_empty() {
            return;
        }
        departure::run(&context::session());
        for id in missing {
            instantiate::instantiate(&context::session(), id);
        }
        if !is_spawned {
            instantiate::instantiate_waiting(&context::session());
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
        let (id, access) = (self.scene_id(), self.access());
        self.id = Some(id);
        context::session().with(|state| {
            state
                .scene_mut()
                .add_spawner(id, handles::spawner(&this), access)
        });
        self.base_mut().call_deferred("_instantiate_waiting", &[]);
    }

    fn scene_id(&self) -> SpawnerId {
        let opened = || SpawnerId::opened(&path_from_root(&self.base()));
        self.spawned.unwrap_or_else(opened)
    }

    fn left_tree(&mut self) {
        if !self.is_moving()
            && let Some(id) = self.id.take()
        {
            context::session().with(|state| state.scene_mut().remove_spawner(id));
        }
    }

    /// Whether it leaves and enters the tree only because a node above it is being reparented.
    fn is_moving(&self) -> bool {
        let node = self.to_gd().upcast();
        self.id.is_some() && context::session().with(|state| state.scene().is_moving(&node))
    }
}

#[godot_api]
impl INode for SyncedSpawner {
    // Not `enter_tree` and `exit_tree`: a script's own would replace them.
    fn on_notification(&mut self, what: NodeNotification) {
        match what {
            NodeNotification::ENTER_TREE => self.entered_tree(),
            NodeNotification::EXIT_TREE => self.left_tree(),
            _ => {}
        }
    }

    fn on_set(&mut self, property: StringName, value: Variant) -> bool {
        let scenes = change_type::spawnable_scenes(&property, &value);
        scenes
            .map(|scenes| self.spawnable_scenes = scenes)
            .is_some()
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        let mut warnings = PackedStringArray::new();
        if self.spawnable_scenes.is_empty() {
            warnings.push("No scene can be spawned yet: add scenes to the list, or set spawn_function in a script.");
        }
        if let Some(fault) = self.role_fault() {
            warnings.push(&fault);
        }
        if self.spawn_parent().is_none() {
            warnings.push(&format!(
                "Spawn path \"{}\" leads to no node.",
                self.spawn_path
            ));
        }
        warnings
    }
}

/// What was spawned, unless a script has freed it since. Reports why nothing was.
fn living(
    spawner: &Gd<SyncedSpawner>,
    call: &str,
    spawned: Result<Gd<Node>, SpawnFault>,
) -> Option<Gd<Node>> {
    let report = |fault: &SpawnFault| report::error(spawner, &format!("{call}: {fault}"));
    let instance = spawned.inspect_err(report).ok();
    instance.filter(Gd::is_instance_valid)
}

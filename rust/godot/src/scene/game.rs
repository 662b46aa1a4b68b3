//! Answers the questions of the nodes' state machine about this game's tree.

use std::rc::Rc;

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, SpawnerId},
    mutation::Mutation,
    time::Micros,
    whereabouts::{SceneKey, Whereabouts},
};
use synced_scene::{
    Game, Home, Instance, LevelState, Link, LinkStatus, Lives, PendingProposals, Presence,
    ReplicatedNodes, SessionRoster, Tree,
};
use synced_transport::clock;

use super::{audience, levels, returning};
use crate::{
    engine::{
        hierarchy::{self, key},
        lockstep::STEP_COST,
        pose::GlobalPose,
    },
    state::{News, Proposal, SessionQueries, SessionState, TreeNode},
};

impl Tree for SessionState {
    type Object = TreeNode;
    type Pose = GlobalPose;

    fn key(&self, node: &TreeNode) -> u64 {
        key(node)
    }

    fn presence(&self, node: &TreeNode) -> Presence {
        match node {
            _ if !node.is_instance_valid() => Presence::Freed,
            _ if node.is_inside_tree() => Presence::Inside,
            _ => Presence::Outside,
        }
    }

    fn is_queued(&self, node: &TreeNode) -> bool {
        node.is_queued_for_deletion()
    }

    fn is_ready(&self, node: &TreeNode) -> bool {
        node.is_node_ready()
    }

    fn top(&self) -> Option<TreeNode> {
        hierarchy::tree_root().map(Rc::new)
    }

    fn parent(&self, node: &TreeNode) -> Option<TreeNode> {
        node.get_parent().map(Rc::new)
    }

    fn add_children(&self, node: &TreeNode, children: &mut Vec<TreeNode>) {
        children.extend(node.get_children().iter_shared().map(Rc::new));
    }

    fn child(&self, node: &TreeNode, name: &str) -> Option<TreeNode> {
        node.get_node_or_null(name).map(Rc::new)
    }

    fn name(&self, node: &TreeNode) -> String {
        self.roots.name_of(node)
    }

    fn revision(&self) -> u64 {
        hierarchy::revision()
    }

    fn is_scene_root(&self, node: &TreeNode) -> bool {
        self.roots.is_root(node)
    }

    fn scene_root(&self, name: &str) -> Option<TreeNode> {
        self.roots.named(name).map(Rc::new)
    }

    fn instance(&self, id: NodeId) -> Option<Instance<'_, TreeNode>> {
        self.scene.alive(id).map(|node| Instance {
            key: key(node.handle().node()),
            root: node.tree_node(),
            spawned_with: node.spawned_with(),
            policy: &node.config().policy,
            home: node.home(),
        })
    }

    fn id_of(&self, root: &TreeNode) -> Option<NodeId> {
        self.directory.id_of(root.instance_id_unchecked())
    }

    fn locate_home(&self, path: &str) -> Home {
        returning::locate(self, path)
    }
}

impl Game for SessionState {
    fn lives(&self) -> &Lives<Self> {
        &self.lives
    }

    fn lives_mut(&mut self) -> &mut Lives<Self> {
        &mut self.lives
    }

    fn replicated(&self) -> &ReplicatedNodes {
        &self.replicated
    }

    fn replicated_mut(&mut self) -> &mut ReplicatedNodes {
        &mut self.replicated
    }

    fn levels(&self) -> &LevelState {
        &self.levels
    }

    fn levels_mut(&mut self) -> &mut LevelState {
        &mut self.levels
    }

    fn proposals(&self) -> &PendingProposals {
        &self.proposals
    }

    fn roster(&self) -> &SessionRoster {
        &self.roster
    }

    fn link(&self) -> Link {
        let connection = &self.connection;
        Link {
            me: connection.me(),
            status: match connection {
                _ if connection.is_up() => LinkStatus::Up,
                _ if connection.is_joined() => LinkStatus::Reconnecting,
                _ if connection.is_idle() => LinkStatus::Idle,
                _ => LinkStatus::Connecting,
            },
            is_hosting: connection.is_hosting(),
            is_replaying: connection.is_replaying(),
        }
    }

    fn now(&self) -> Micros {
        clock::now_after(STEP_COST)
    }

    fn propose(&mut self, proposal: Proposal) -> Option<ClientSeq> {
        self.propose_in(None, proposal)
    }

    fn propose_operation(&mut self, proposal: Proposal) -> Option<ClientSeq> {
        self.begin_operation();
        self.propose(proposal)
    }

    fn add_placement(&mut self, id: NodeId, steps: &mut Vec<Mutation>) {
        let policy = self.scene.get(id).map(|node| node.config().policy);
        let settings = if policy.is_some_and(|policy| self.myself().governs(policy)) {
            audience::Settings::Current
        } else {
            audience::Settings::Authored
        };
        audience::add_steps(self, [id].into_iter(), settings, steps);
    }

    fn unbind(&mut self, id: NodeId) {
        Self::unbind(self, id);
    }

    fn forget(&mut self, id: NodeId, keeps_owner: bool) {
        if keeps_owner {
            self.keep_last_owner(id);
        }
        Self::forget(self, id);
    }

    fn rename(&mut self, former: NodeId, id: NodeId) {
        self.tell(News::Renamed(former, id));
    }

    fn level_of_file(&self, file: &str) -> Option<SceneKey> {
        self.roots.key_of_file(file)
    }

    fn whereabouts(&self) -> Whereabouts {
        let hosted = self.connection.hosted_world();
        Whereabouts {
            keeps_levels: hosted.is_some_and(|world| world.is_loaded),
            ..self.roots.whereabouts()
        }
    }

    fn before_report(&mut self) {
        self.tell(News::Reporting);
        levels::name_levels(self);
        super::built::report_entered(self);
    }

    fn has_spawner(&self, id: SpawnerId, or_found: bool) -> bool {
        self.scene.spawner(id).is_some()
            || or_found && self.hooks().found_spawner(self, id).is_some()
    }

    fn followed_player(&self, id: NodeId) -> Option<PlayerId> {
        self.hooks().followed_player(self, id)
    }

    fn is_under_review(&self, id: NodeId) -> bool {
        self.described.is_doubted(id)
    }

    fn is_stowed(&self, id: NodeId) -> bool {
        self.hooks().is_stowed(self, id)
    }
}

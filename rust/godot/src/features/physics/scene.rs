//! The scene and the session as the logic of shared bodies sees them.

use glam::Vec3;
use godot::{
    classes::{CharacterBody2D, CharacterBody3D, Engine, Node, XrOrigin3D},
    prelude::*,
};
use synced_physics::{
    AnchorKind, AnchorNode, Arbiter, BodyMut, Collider, ContactNode, ContactRecords, Jurisdiction,
    Mode, NodeOwnership, ObjectId, Request, Scene, SimulatorActivity, VIEW_EDGE_M,
};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    input::Pose,
    limits::MAX_NAME_BYTES,
    message::PlayerEntry,
    mutation::{Mutation, ParentRef, Policy, Transaction},
    simulation::SimulationClaim,
    time::Micros,
    value::Value,
    whereabouts::{LevelEntry, Round, SceneKey},
};
use synced_scene::{PropertyKey, SessionQueries};

use crate::{
    engine::{
        driven_body::{node_in_tree, object_id},
        math, shapes, space, viewpoint,
    },
    features::contacts::{signals, state::ContactState},
    scene::tree,
    state::{Label, OptimisticChange, Proposal, SessionState, SyncedProperty},
};

/// A player's anchors are chosen among this many of its nodes, although it may own a whole level.
/// Its oldest spawns come first, which include its character.
const ANCHOR_CANDIDATES_MAX: usize = 128;

pub(crate) struct PhysicsScene<'a> {
    state: &'a mut SessionState,
}

impl<'a> PhysicsScene<'a> {
    pub(crate) const fn new(state: &'a mut SessionState) -> Self {
        Self { state }
    }

    /// Claims an unowned body that this player has just spawned. Otherwise the level's authority
    /// would simulate it, and have more time to react to it than any other player.
    pub(crate) fn adopt(&mut self, id: NodeId) {
        let is_loose = self.body(id).is_some_and(|shared| {
            shared.ownership.sender() == PlayerId::SERVER
                && shared.engine.is_alive()
                && shared.engine.mode() == Mode::Awake
        });
        if is_loose && self.may_simulate(id) && !self.is_at_edge(id) {
            self.send(Request::Claim(
                vec![id],
                SimulationClaim::Takeover {
                    from: PlayerId::SERVER,
                },
            ));
        }
    }
}

impl Jurisdiction for PhysicsScene<'_> {
    fn me(&self) -> PlayerId {
        self.state.connection.me()
    }

    fn players(&self) -> impl Iterator<Item = PlayerId> {
        self.state.roster.simulators()
    }

    fn player(&self, id: PlayerId) -> Option<&PlayerEntry> {
        self.state.roster.players().get(&id)
    }

    fn level(&self, level: SceneKey) -> Option<LevelEntry> {
        self.state.levels.rounds().level(level)
    }

    fn contact_node(&self, id: NodeId) -> Option<ContactNode> {
        let (nodes, local) = (&self.state.replicated, self.state.scene.get(id));
        let (node, top) = (nodes.get(id)?, nodes.ancestry(id).last()?.spawn());
        Some(ContactNode {
            ownership: NodeOwnership::new(node.owner(), node.simulator()),
            // Any player could report a level with the name of a spawned scene.
            level: if top.node.is_derived() || !top.parent.path.is_empty() {
                nodes.level_around(id)
            } else {
                SceneKey::NONE
            },
            is_accepted: !node.is_gift() && node.owner() != PlayerId::SERVER,
            is_restricted: nodes
                .ancestry(id)
                .filter(|above| above.owner() == node.owner() && !above.is_gift())
                .map(|above| above.spawn().policy.visibility)
                .any(|visibility| !visibility.is_public || visibility.radius().is_some()),
            is_in_hand: node.attachment().is_some_and(|held| held.mount.is_hand()),
            confirms_contacts: local.map(|node| node.config().confirms_contacts),
        })
    }

    fn is_over(&self, round: Round) -> bool {
        self.state.levels.rounds().is_over(round)
    }

    fn is_public(&self, id: NodeId) -> bool {
        self.state.is_in_every_view(id)
    }

    fn is_scenery(&self, name: &ParentRef) -> bool {
        let is_unowned = self.state.accepted_owner(name.anchor).is_none();
        signals::find(self.state, name).map_or(is_unowned, |node| {
            let solids = ["CollisionObject3D", "CSGShape3D", "GridMap"];
            tree::parent_ref(self.state, &node.clone().into()) == *name
                && (is_unowned || solids.iter().any(|class| node.is_class(*class)))
        })
    }

    fn has_wall(&self, ray: ObjectId, mask: u32, from: Vec3, to: Vec3) -> bool {
        let [from, to] =
            [from, to].map(|point| math::vector3(space::root::pose().spatial.point(point)));
        let is_fixed = |node: &Gd<Node>| {
            let is_moved = match self.collider(object_id(node)) {
                Collider::Synced(id) => self.state.scene.get(id).is_some_and(|node| {
                    node.tracker().is_some() || node.config().has_live_position()
                }),
                collider => collider == Collider::Own,
            };
            !is_moved
                && !["RigidBody3D", "AnimatableBody3D", "Area3D"]
                    .iter()
                    .any(|class| node.is_class(*class))
        };
        let node = node_in_tree(ray)
            .filter(|ray| ray.is_class("RayCast3D"))
            .and_then(|ray| ray.try_cast().ok());
        let ray = node
            .as_ref()
            .map_or(shapes::Ray::Freed(mask), shapes::Ray::Node);
        shapes::cast(ray, from, to, is_fixed).is_some()
    }
}

impl Scene for PhysicsScene<'_> {
    fn log_index(&self) -> LogIndex {
        self.state.replicated.log_index()
    }

    fn session_time(&self, local: Micros) -> Micros {
        self.state.clock.session_time(local)
    }

    fn shown_at(&self, id: NodeId, player: PlayerId, local: Micros) -> Micros {
        let times = self.state.clock.shown_at_time(player, local);
        self.state.playout_time(id, times)
    }

    fn burst_max(&self) -> u64 {
        let ticks = Engine::singleton().get_max_physics_steps_per_frame();
        ticks.unsigned_abs().into()
    }

    fn is_behind(&self) -> bool {
        self.state.proposals.has_label(&Label::CatchUp)
    }

    fn generation(&self) -> u64 {
        self.state.scene.generation()
    }

    fn bodies(&self) -> impl Iterator<Item = NodeId> {
        self.state.scene.active_bodies().iter().copied()
    }

    fn set_active(&mut self, id: NodeId, is_active: bool) {
        if is_active {
            self.state.scene.wake(id);
        } else {
            self.state.scene.deactivate_body(id);
        }
    }

    fn body(&mut self, id: NodeId) -> Option<BodyMut<'_>> {
        self.state.scene.visit(id)?.bound_body()
    }

    fn for_each_body(&mut self, mut visit: impl FnMut(BodyMut<'_>)) {
        self.state.scene.for_each_active_body(|_, node| {
            if let Some(body) = node.bound_body() {
                visit(body);
            }
        });
    }

    fn ownership(&self, id: NodeId) -> Option<&NodeOwnership> {
        self.state.scene.get(id)?.ownership()
    }

    fn policy(&self, id: NodeId) -> Option<Policy> {
        Some(self.state.scene.get(id)?.config().policy)
    }

    fn confirmed(&self, node: NodeId, property: PropertyId) -> Option<&Value> {
        self.state.replicated.value(PropertyKey { node, property })
    }

    fn movable(&self) -> impl Iterator<Item = NodeId> {
        let trackers = self.state.scene.trackers().map(|(id, ..)| id);
        trackers.chain(
            self.state
                .owned_movable(ANCHOR_CANDIDATES_MAX)
                .map(|(id, _)| id),
        )
    }

    fn anchor(&self, id: NodeId) -> Option<AnchorNode> {
        let (player, node) = (self.state.accepted_owner(id)?, self.state.scene.get(id)?);
        let kind = if node.tracker().is_some() {
            AnchorKind::Tracker
        } else if node.body().is_some_and(|body| body.logic().is_dynamic()) {
            AnchorKind::Loose
        } else {
            AnchorKind::Moved
        };
        Some(AnchorNode {
            player,
            kind,
            object: object_id(node.root()),
        })
    }

    fn position(&self, id: NodeId) -> Option<Vec3> {
        viewpoint::position(self.state.scene.alive(id)?.root()).map(Vec3::from)
    }

    fn collider(&self, object: ObjectId) -> Collider {
        let Some(collider) = node_in_tree(object) else {
            return Collider::Other;
        };
        for node in std::iter::successors(Some(collider.clone()), |node| node.get_parent()) {
            if let Some(id) = self.state.directory.id_of(node.instance_id()) {
                return Collider::Synced(id);
            }
            if is::<XrOrigin3D>(&node) {
                return Collider::Own;
            }
        }
        if is::<CharacterBody3D>(&collider) || is::<CharacterBody2D>(&collider) {
            Collider::Own
        } else {
            Collider::Other
        }
    }

    fn path_of(&self, object: ObjectId) -> Option<ParentRef> {
        let target = tree::parent_ref(self.state, &node_in_tree(object)?.into());
        // A generated name may belong to a different node on another machine.
        (target.path.len() <= MAX_NAME_BYTES && !target.path.contains('@')).then_some(target)
    }

    fn pose_of(&self, object: ObjectId) -> Option<Pose> {
        let node = node_in_tree(object)?.try_cast().ok()?;
        Some(space::root::shared_pose(&node))
    }

    fn cause(&self, id: NodeId, mover: PlayerId) -> PlayerId {
        let Some(node) = self.state.replicated.get(id) else {
            return mover;
        };
        let logged = NodeOwnership::new(node.owner(), node.simulator()).sender();
        let records = self.state.features.contact_records();
        if records.has_touched(id, [self.me(), mover, logged]) {
            return mover;
        }
        let owner = self.state.accepted_owner(id).unwrap_or(PlayerId::SERVER);
        synced_protocol::contact::cause(id, owner, node.last_toucher())
    }

    fn is_at_edge(&self, id: NodeId) -> bool {
        let state = &*self.state;
        let radii = state
            .replicated
            .ancestry(id)
            .filter_map(|node| node.visibility().radius());
        radii.last().is_some_and(|radius| {
            let inner = radius - VIEW_EDGE_M.min(radius / 2.0);
            !state.has_complete_view()
                && state
                    .scene
                    .alive(id)
                    .is_some_and(|node| !state.view.is_near(node.root(), inner))
        })
    }

    fn may_simulate(&self, id: NodeId) -> bool {
        self.policy(id)
            .is_some_and(|policy| self.state.myself().may_simulate_unowned(policy))
    }

    fn is_responsible(&self, id: NodeId) -> bool {
        let (roster, me) = (&self.state.roster, self.me());
        // Without host rights, the first player may not see the body, so all who do step in.
        roster.first_near(me) == Some(me)
            || (roster.acting_host() == PlayerId::SERVER && !self.is_public(id))
    }

    fn activity(&mut self) -> &mut SimulatorActivity {
        self.state.simulators()
    }

    fn records(&mut self) -> &mut ContactRecords {
        self.state.features.contact_records_mut()
    }

    fn arbiter(&mut self) -> &mut Arbiter {
        self.state.features.arbiter()
    }

    fn send(&mut self, request: Request) {
        let state = &mut *self.state;
        match request {
            Request::Claim(nodes, claim) => {
                let changes = nodes
                    .iter()
                    .map(|id| OptimisticChange::Simulate(*id, claim))
                    .collect();
                let transaction = Mutation::Simulate { nodes, claim }.into();
                state.propose(Proposal::with_changes(transaction, changes));
            }
            Request::CatchUp(barrier) => {
                state.propose(Proposal::labeled(*barrier, Label::CatchUp));
            }
            Request::Report(steps) => {
                let guards = Vec::new();
                state.propose(Proposal::labeled(
                    Transaction { guards, steps },
                    Label::Contacts,
                ));
            }
            Request::Notice(message) => {
                state.connection.send_message(message);
            }
            Request::Stream {
                node,
                property,
                at,
                mark,
                value,
            } => {
                if let Some(channel) = state.connection.channel() {
                    channel.set_live_marked(node, property, at, mark, value);
                }
                if let Some(node) = state.scene.get_mut(node) {
                    node.outdate_live(SyncedProperty::is_body);
                }
            }
        }
    }
}

fn is<T: Inherits<Node> + GodotClass>(node: &Gd<Node>) -> bool {
    node.is_class(&T::class_id().to_gstring())
}

//! Finds the colliders of players and of their things, and reads them in each tick.

use std::{collections::BTreeMap, rc::Rc};

use godot::{classes::CollisionObject3D, prelude::*};
use synced_physics::{ColliderSpec, ColliderState, Favored, ObjectId, Scene, Shape};
use synced_scene::SessionQueries;

use synced_protocol::{
    contact::ColliderKind,
    id::{NodeId, PlayerId},
    input::Pose,
    limits::MAX_NAME_BYTES,
    mutation::ParentRef,
    time::Micros,
};

use super::state::ContactState;
use crate::{
    engine::{driven_body::object_id, math, shapes, space},
    features::{
        holding::{
            attachments::{holders, sticking},
            state::HoldingState,
        },
        physics::scene::PhysicsScene,
    },
    state::{SceneNode, SessionState},
};

/// The group of the colliders that are parts of a player's body, wherever they are.
const HIT_SHAPES: &str = "synced_hit_shapes";
/// A new or resized shape is noticed within this time.
const SCAN_INTERVAL: Micros = Micros::from_millis(500);
/// A frame at 36 per second is shorter.
const USUAL_FRAME_MAX: Micros = Micros::from_millis(30);
/// These bound the work of a tick, however much a player spawns.
const NODES_PER_PLAYER_MAX: usize = 48;
const COLLIDERS_PER_NODE_MAX: usize = 16;

/// The watched colliders, by their nearest synced node.
#[derive(Debug, Default)]
pub(crate) struct Colliders {
    nodes: BTreeMap<NodeId, Watched>,
    /// The nodes that stand for their owners, and the local time at which they were listed.
    characters: Vec<NodeId>,
    listed_at: Micros,
    /// Reused in each tick.
    candidates: Vec<NodeId>,
    counts: BTreeMap<PlayerId, usize>,
}

#[derive(Debug, Default)]
struct Watched {
    root: Option<InstanceId>,
    colliders: Vec<Collider>,
    /// Local times.
    scanned_at: Micros,
    read_at: Micros,
}

#[derive(Debug)]
pub(super) struct Collider {
    pub(super) node: Gd<Node3D>,
    /// `None` for a `RayCast3D`.
    solid: Option<Gd<CollisionObject3D>>,
    pub(super) spec: Rc<ColliderSpec>,
    is_hit_shape: bool,
    shapes: Vec<ShapeOwner>,
    /// The names of the properties that turn off the layers and the mask of an area.
    switches: Option<[StringName; 2]>,
    pub(super) state: Option<ColliderState>,
    /// The pose in the last frame, while this player has a ray.
    pub(super) drawn: Option<Pose>,
}

/// A `CollisionShape3D`. Games enable a hitbox just for a swing, so each tick checks that.
#[derive(Debug)]
struct ShapeOwner {
    node: Gd<Node>,
    id: u32,
    is_enabled: bool,
}

impl Colliders {
    /// Passes the colliders to the arbiter, in the tick at the local time `now`.
    pub(super) fn observe(&mut self, state: &mut SessionState, now: Micros) {
        self.list_candidates(state, now);
        self.counts.values_mut().for_each(|count| *count = 0);
        let (me, session_time) = (state.connection.me(), state.clock.session_time(now));
        // The ticks after a long frame still show other players as that frame has.
        let played_at = now.since(session_time.since(state.clock.now() + USUAL_FRAME_MAX));
        for &id in &self.candidates {
            let Some((kind, player)) = classify(state, id) else {
                continue;
            };
            let (watched, count) = (
                self.nodes.entry(id).or_default(),
                self.counts.entry(player).or_default(),
            );
            if *count == NODES_PER_PLAYER_MAX || std::mem::replace(&mut watched.read_at, now) == now
            {
                continue;
            }
            watched.refresh(state, id, now);
            *count += usize::from(!watched.colliders.is_empty());
            let sender = if player == PlayerId::SERVER {
                authority(state, id)
            } else {
                player
            };
            let at = if sender == me {
                session_time
            } else {
                let read_at = if kind == ColliderKind::Free {
                    now
                } else {
                    played_at
                };
                state.playout_time(id, state.clock.shown_at_time(sender, read_at))
            };
            let cause = if kind == ColliderKind::Free {
                PhysicsScene::new(state).cause(id, player)
            } else {
                player
            };
            for collider in &mut watched.colliders {
                collider.state = collider.read(kind, [player, cause], at);
                if let Some(read) = collider.state {
                    state
                        .features
                        .arbiter()
                        .observe(session_time, &collider.spec, read);
                }
            }
        }
        self.nodes.retain(|_, watched| watched.read_at == now);
        self.counts.retain(|_, count| *count > 0);
    }

    /// Remembers what this frame shows, for a shot in the next physics tick.
    pub(crate) fn end_frame(&mut self, me: PlayerId) {
        let is_armed = self
            .all()
            .filter_map(|collider| collider.state)
            .any(|state| (state.kind, state.player) == (ColliderKind::Ray, me));
        for collider in self
            .nodes
            .values_mut()
            .flat_map(|watched| &mut watched.colliders)
        {
            collider.drawn = is_armed.then(|| collider.pose()).flatten();
        }
    }

    pub(super) fn get(&self, object: ObjectId) -> Option<&Collider> {
        self.all()
            .find(|collider| collider.spec.object == object && collider.state.is_some())
    }

    fn all(&self) -> impl Iterator<Item = &Collider> {
        self.nodes.values().flat_map(|watched| &watched.colliders)
    }

    fn list_candidates(&mut self, state: &SessionState, now: Micros) {
        self.candidates.clear();
        if !state.scene.has_confirming() {
            return;
        }
        if now.since(self.listed_at) >= SCAN_INTERVAL {
            self.listed_at = now;
            self.characters.clear();
            let is_played = |id: &&NodeId| {
                state.accepted_owner(**id).is_some()
                    && (state.scene.get(**id))
                        .is_some_and(|node| node.is_attachable() && is_character(node))
            };
            self.characters
                .extend(state.scene.characters().iter().filter(is_played));
        }
        self.candidates
            .extend(state.scene.trackers().map(|(id, ..)| id));
        self.candidates.extend(
            state
                .features
                .attachments()
                .active_shown()
                .map(|(id, _)| id),
        );
        // The newest projectiles are the likeliest to be flying.
        self.candidates.extend(
            self.characters
                .iter()
                .chain(state.scene.confirming().iter().rev()),
        );
    }
}

/// The player whose scripts move an unowned node.
fn authority(state: &SessionState, id: NodeId) -> PlayerId {
    let stand_in = state
        .replicated
        .get(id)
        .map(|node| state.stand_in(node.round().level, node.spawn().policy));
    stand_in
        .filter(|player| *player != PlayerId::SERVER)
        .unwrap_or(state.roster.host())
}

fn is_character(node: &SceneNode) -> bool {
    node.body().is_none() && node.may_be_character()
}

/// Returns the part that a node has in contacts, and the player who moves it.
pub(super) fn classify(state: &SessionState, id: NodeId) -> Option<(ColliderKind, PlayerId)> {
    let (me, node) = (state.connection.me(), state.scene.alive(id)?);
    let owner = state.accepted_owner(id);
    if let Some(tracker) = node.tracker() {
        let kind = if tracker.is_hand() {
            ColliderKind::Held
        } else {
            ColliderKind::Body
        };
        return Some((
            kind,
            owner.or(state.connection.is_implicit().then_some(me))?,
        ));
    }
    if owner.is_some() && is_character(node) {
        return Some((ColliderKind::Body, owner?));
    }
    if sticking::is_stuck(state, id) {
        return None;
    }
    if let Some(player) = state
        .features
        .attachments()
        .chain(id, &state.replicated)
        .find_map(|(_, held)| {
            if held.mount.is_hand() {
                Some(held.mount.player)
            } else {
                holders::wearer(state, &held.mount.holder)
            }
        })
    {
        return Some((ColliderKind::Held, player));
    }
    match node.body() {
        _ if !node.config().confirms_contacts => None,
        Some(_) => {
            let ownership = node.ownership()?;
            let player = ownership.mover(me).player(me);
            (player != PlayerId::SERVER || ownership.is_interrupted())
                .then_some((ColliderKind::Free, player))
        }
        None => Some((ColliderKind::Held, owner.unwrap_or(PlayerId::SERVER))),
    }
}

/// The path by which other games find a node below the root of `anchor`.
pub(super) fn name_of(anchor: NodeId, root: &Gd<Node>, node: &Gd<Node>) -> Option<ParentRef> {
    let path = if node == root {
        String::new()
    } else {
        root.get_path_to(node).to_string()
    };
    (path.len() <= MAX_NAME_BYTES && !path.contains('@')).then_some(ParentRef { anchor, path })
}

impl Watched {
    fn refresh(&mut self, state: &SessionState, id: NodeId, now: Micros) {
        let Some(node) = state.scene.alive(id) else {
            return;
        };
        let (root, config) = (node.root(), node.config());
        if self.root.replace(root.instance_id()) == self.root
            && now.since(self.scanned_at) < SCAN_INTERVAL
            && self.colliders.iter().all(Collider::is_current)
        {
            return;
        }
        let favors = config
            .confirms_contacts
            .then_some(if config.favors_attacker {
                Favored::Attacker
            } else {
                Favored::Defender
            });
        let (mut stack, before) = (vec![root.clone()], std::mem::take(&mut self.colliders));
        self.scanned_at = now;
        while let Some(next) = stack
            .pop()
            .filter(|_| self.colliders.len() < COLLIDERS_PER_NODE_MAX)
        {
            stack.extend(
                next.get_children()
                    .iter_shared()
                    .filter(|child| state.directory.id_of(child.instance_id()).is_none()),
            );
            if (next.is_class("CollisionObject3D")
                || favors.is_some() && next.is_class("RayCast3D"))
                && next.is_inside_tree()
                && let Some(name) = name_of(id, root, &next)
            {
                let old = before
                    .iter()
                    .find(|old| old.spec.object == object_id(&next));
                self.colliders
                    .extend(Collider::new(next, name, (favors, config.stick_mask), old));
            }
        }
    }
}

impl Collider {
    fn new(
        node: Gd<Node>,
        name: ParentRef,
        (favors, stick_mask): (Option<Favored>, u32),
        old: Option<&Self>,
    ) -> Option<Self> {
        let (object, node) = (object_id(&node), node.try_cast::<Node3D>().ok()?);
        let (solid, mut shapes) = (
            node.clone().try_cast::<CollisionObject3D>().ok(),
            Vec::new(),
        );
        let shape = if let Some(solid) = &solid {
            let owners = solid.clone().get_shape_owners();
            shapes.extend(owners.as_slice().iter().filter_map(|id| {
                let id = id.cast_unsigned();
                Some(ShapeOwner {
                    node: solid.shape_owner_get_owner(id)?.try_cast().ok()?,
                    id,
                    is_enabled: !solid.is_shape_owner_disabled(id),
                })
            }));
            // The referee needs the shape of a disabled collider for an earlier contact.
            let is_disabled = shapes.iter().all(|shape| !shape.is_enabled);
            shapes::of(
                solid,
                shapes
                    .iter()
                    .filter(|shape| shape.is_enabled || is_disabled)
                    .map(|shape| shape.id),
            )?
        } else {
            Shape::ray(math::vec3(
                math::unscaled(node.get_global_transform()).affine_inverse()
                    * shapes::ray_end(&node),
            ))
        };
        let spec = ColliderSpec {
            name,
            object,
            shape,
            is_area: node.is_class("Area3D"),
            favors,
            stick_mask,
        };
        Some(Self {
            switches: spec
                .is_area
                .then(|| ["monitorable", "monitoring"].map(StringName::from)),
            is_hit_shape: node.is_in_group(HIT_SHAPES),
            node,
            solid,
            spec: spec.into(),
            shapes,
            state: None,
            drawn: old.and_then(|old| old.drawn),
        })
    }

    pub(super) fn pose(&self) -> Option<Pose> {
        (self.node.is_instance_valid() && self.node.is_inside_tree())
            .then(|| space::root::shared_pose(&self.node))
    }

    fn is_current(&self) -> bool {
        let is_current = |solid: &Gd<CollisionObject3D>, shape: &ShapeOwner| {
            shape.node.is_instance_valid()
                && solid.is_ancestor_of(&shape.node)
                && solid.is_shape_owner_disabled(shape.id) != shape.is_enabled
        };
        self.node.is_instance_valid()
            && self
                .solid
                .as_ref()
                .is_none_or(|solid| self.shapes.iter().all(|shape| is_current(solid, shape)))
    }

    fn read(
        &self,
        kind: ColliderKind,
        [player, cause]: [PlayerId; 2],
        at: Micros,
    ) -> Option<ColliderState> {
        let pose = self.pose()?;
        let kind = if self.solid.is_none() {
            ColliderKind::Ray
        // A fist strikes and guards like a held thing.
        } else if self.is_hit_shape && (kind != ColliderKind::Held || self.spec.favors.is_none()) {
            ColliderKind::Body
        } else {
            kind
        };
        let is_on = |index: usize| {
            self.switches
                .as_ref()
                .is_none_or(|names| shapes::read(&self.node, &names[index]))
        };
        let (layer, mask) = match &self.solid {
            None => (0, shapes::read(&self.node, "collision_mask")),
            Some(solid)
                if solid.can_process() && self.shapes.iter().any(|shape| shape.is_enabled) =>
            {
                (
                    solid.get_collision_layer() * u32::from(is_on(0)),
                    solid.get_collision_mask() * u32::from(is_on(1)),
                )
            }
            Some(_) => (0, 0),
        };
        Some(ColliderState {
            kind,
            player,
            cause,
            at,
            pose,
            layer,
            mask,
        })
    }
}

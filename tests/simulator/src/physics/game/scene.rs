//! The game as the logic of shared bodies sees it. Every player sees every node.

use glam::Vec3;
use synced_physics::{
    AnchorKind, AnchorNode, Arbiter, BodyMut, Collider, ContactNode, ContactRecords, Jurisdiction,
    NodeOwnership, ObjectId, Request, Scene, SimulatorActivity,
};
use synced_protocol::{
    contact,
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    input::Pose,
    message::PlayerEntry,
    mutation::{Mutation, ParentRef, Policy},
    time::Micros,
    value::Value,
    whereabouts::{LevelEntry, Round, SceneKey},
};
use synced_scene::Game as _;
use synced_scene::PropertyKey;
use synced_testbed::builders;

use super::{BURST_MAX, Ball, Game, HEAD, Pending, shown_at};

fn parts(ball: &mut Ball) -> BodyMut<'_> {
    BodyMut {
        body: &mut ball.body,
        engine: &mut ball.sphere,
        ownership: &mut ball.ownership,
    }
}

impl Jurisdiction for Game {
    fn me(&self) -> PlayerId {
        self.me
    }

    fn players(&self) -> impl Iterator<Item = PlayerId> {
        self.tree.roster().simulators()
    }

    fn player(&self, id: PlayerId) -> Option<&PlayerEntry> {
        self.tree.roster().players().get(&id)
    }

    fn level(&self, level: SceneKey) -> Option<LevelEntry> {
        self.tree.levels().rounds().level(level)
    }

    fn contact_node(&self, id: NodeId) -> Option<ContactNode> {
        let ownership = *self.ownership(id)?;
        let is_head =
            self.paddles.contains_key(&id) && id == NodeId::spawned(ownership.owner(), HEAD);
        let node = self.tree.replicated().get(id)?;
        let path = Some(&node.spawn().parent.path).filter(|path| !path.is_empty());
        Some(ContactNode {
            ownership,
            level: path.map(|path| SceneKey::of(path)).unwrap_or_default(),
            is_accepted: ownership.owner() != PlayerId::SERVER,
            is_restricted: false,
            is_in_hand: node.attachment().is_some_and(|held| held.mount.is_hand()),
            confirms_contacts: Some(!is_head),
        })
    }

    fn is_over(&self, _: Round) -> bool {
        false
    }

    fn is_public(&self, _: NodeId) -> bool {
        true
    }

    fn is_scenery(&self, _: &ParentRef) -> bool {
        true
    }

    fn has_wall(&self, _: ObjectId, _: u32, _: Vec3, _: Vec3) -> bool {
        false
    }
}

impl Scene for Game {
    fn log_index(&self) -> LogIndex {
        self.log_index
    }

    fn session_time(&self, local: Micros) -> Micros {
        local.shifted(self.clock_offset_us)
    }

    fn shown_at(&self, _: NodeId, player: PlayerId, local: Micros) -> Micros {
        shown_at(&self.delays, player, self.session_time(local))
    }

    fn burst_max(&self) -> u64 {
        BURST_MAX
    }

    fn is_behind(&self) -> bool {
        self.pending
            .values()
            .any(|pending| *pending == Pending::CatchUp)
    }

    fn generation(&self) -> u64 {
        self.balls.keys().map(|id| id.0).fold(0, u64::wrapping_add)
    }

    fn bodies(&self) -> impl Iterator<Item = NodeId> {
        self.balls.active().iter().copied()
    }

    fn set_active(&mut self, id: NodeId, is_active: bool) {
        self.balls.set_active(id, is_active);
    }

    fn body(&mut self, id: NodeId) -> Option<BodyMut<'_>> {
        self.balls.visit().get_mut(&id).map(parts)
    }

    fn for_each_body(&mut self, visit: impl FnMut(BodyMut<'_>)) {
        self.balls.active_mut().map(parts).for_each(visit);
    }

    fn ownership(&self, id: NodeId) -> Option<&NodeOwnership> {
        self.balls
            .get(&id)
            .map(|ball| &ball.ownership)
            .or_else(|| Some(&self.paddles.get(&id)?.ownership))
    }

    fn policy(&self, _: NodeId) -> Option<Policy> {
        Some(Policy::default())
    }

    fn movable(&self) -> impl Iterator<Item = NodeId> {
        self.paddles.keys().copied()
    }

    fn anchor(&self, id: NodeId) -> Option<AnchorNode> {
        let player = self.paddles.get(&id)?.ownership.owner();
        Some(AnchorNode {
            player,
            kind: AnchorKind::Moved,
            object: ObjectId(id.0),
        })
    }

    fn position(&self, id: NodeId) -> Option<Vec3> {
        Some(self.paddles.get(&id)?.position)
    }

    fn collider(&self, object: ObjectId) -> Collider {
        let id = NodeId(object.0);
        self.ownership(id)
            .map_or(Collider::Other, |_| Collider::Synced(id))
    }

    fn path_of(&self, object: ObjectId) -> Option<ParentRef> {
        Some(builders::under(NodeId(object.0)))
    }

    fn pose_of(&self, _: ObjectId) -> Option<Pose> {
        None
    }

    fn cause(&self, id: NodeId, mover: PlayerId) -> PlayerId {
        let untouched = self.tree.replicated().get(id).filter(|node| {
            let logged = NodeOwnership::new(node.owner(), node.simulator()).sender();
            !self.records.has_touched(id, [self.me, mover, logged])
        });
        untouched.map_or(mover, |node| {
            contact::cause(id, node.owner(), node.last_toucher())
        })
    }

    fn confirmed(&self, node: NodeId, property: PropertyId) -> Option<&Value> {
        self.tree.replicated().value(PropertyKey { node, property })
    }

    fn is_at_edge(&self, _: NodeId) -> bool {
        false
    }

    fn may_simulate(&self, _: NodeId) -> bool {
        true
    }

    fn is_responsible(&self, _: NodeId) -> bool {
        self.players().next() == Some(self.me)
    }

    fn activity(&mut self) -> &mut SimulatorActivity {
        &mut self.activity
    }

    fn records(&mut self) -> &mut ContactRecords {
        &mut self.records
    }

    fn arbiter(&mut self) -> &mut Arbiter {
        &mut self.arbiter
    }

    fn send(&mut self, request: Request) {
        match request {
            Request::Claim(nodes, claim) => {
                let seq = self.channel.propose(Mutation::Simulate {
                    nodes: nodes.clone(),
                    claim,
                });
                for id in nodes {
                    if let Some(ball) = self.balls.get_mut(id) {
                        ball.ownership.claim(seq, claim, self.me);
                    }
                }
            }
            Request::CatchUp(barrier) => {
                self.pending
                    .insert(self.channel.propose(*barrier), Pending::CatchUp);
            }
            Request::Report(steps) => {
                self.channel.propose(synced_testbed::builders::steps(steps));
            }
            Request::Notice(message) => match &mut self.held_back {
                Some(messages) => messages.push(message),
                None => self.channel.send_message(message),
            },
            Request::Stream {
                node,
                property,
                at,
                mark,
                value,
            } => self
                .channel
                .set_live_marked(node, property, at, mark, value),
        }
    }
}

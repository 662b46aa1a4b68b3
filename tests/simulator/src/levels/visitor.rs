//! A game that loads levels and spawns in them. The shipped [`Rounds`] decides what it reports.

use std::collections::BTreeSet;

use synced_client::rounds::{Load, Rounds, Standing};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Lane, Mutation, OnOwnerLeft, Origin, Policy, Spawn, Transaction},
    value::Value,
    whereabouts::{Destination, LevelText, OpenScene, Round, SceneKey, Whereabouts},
};
use synced_testbed::{
    Random,
    builders::{property, scene_instance, under},
};
use synced_world::{Node, Player, World};

use super::{
    hands::{Hands, Outbox},
    places::LEVELS,
};
use crate::bug::InjectedBug;

const NODES_MAX: usize = 48;

/// One player's levels.
#[derive(Debug, Default)]
pub struct Visitor {
    rounds: Rounds,
    open: BTreeSet<&'static str>,
    destination: Destination,
    /// The level that the host has ordered, until it is loaded.
    order: Option<&'static str>,
    reported: Whereabouts,
    hands: Hands,
    outbox: Outbox,
    bug: Option<InjectedBug>,
}

impl Visitor {
    /// A game without levels.
    pub fn new(bug: Option<InjectedBug>) -> Self {
        Self {
            bug,
            ..Self::default()
        }
    }

    /// Takes one random action in the player's copy of the world. `spawned` is the id of the
    /// player's next scene.
    pub fn act(&mut self, world: &World, me: PlayerId, spawned: NodeId, random: &mut Random) {
        self.observe(world, me);
        self.follow(world, me);
        let (name, is_host) = (random.pick(&LEVELS), world.acts_as_server(me));
        let steps = match (random.below(16), self.order) {
            (0..=3, Some(ordered)) => self.load(ordered, is_host),
            (0..=1, None) => self.load(name, is_host),
            (4..=5, _) => {
                if self.open.remove(name) {
                    self.hands.depart(world, me, name, &mut self.outbox);
                }
                Vec::new()
            }
            (6, _) if is_host => {
                let ends = self
                    .open
                    .contains(name)
                    .then(|| self.rounds.restart_of(SceneKey::of(name)));
                self.head_for(Destination {
                    number: self.destination.number + 1,
                    file: LevelText::new(name),
                    ends: ends.unwrap_or_default(),
                });
                Vec::new()
            }
            _ if self.open.contains(name) && world.nodes().len() < NODES_MAX => {
                self.spawn(world, name, spawned, random)
            }
            _ => Vec::new(),
        };
        for step in self.report().into_iter().chain(steps) {
            self.outbox.push(step);
        }
        self.hands
            .arrive(world, me, &self.open, &mut self.outbox, random);
        if self.open.contains(name) {
            self.hands.act(world, me, name, random);
        }
        self.follow(world, me);
    }

    /// Reacts to the attachments in the player's copy of the world.
    pub fn follow(&mut self, world: &World, me: PlayerId) {
        self.hands.follow(world, me, &mut self.outbox);
    }

    /// Records that a proposal was decided.
    pub fn resolve(&mut self, seq: ClientSeq, is_refused: bool) {
        if !is_refused || self.bug != Some(InjectedBug::UnheardRefusal) {
            self.hands.resolve(seq);
        }
    }

    /// Forgets the proposals and the attachments of a session that was not resumed.
    pub fn restart(&mut self) {
        (self.hands, self.outbox) = Default::default();
    }

    /// Returns the next transaction to propose.
    pub fn poll_proposal(&mut self) -> Option<(ClientSeq, Transaction)> {
        self.outbox.pop()
    }

    /// Returns a node that the game shows with another holder than `world` has.
    pub fn misplaced(&self, world: &World) -> Option<NodeId> {
        world
            .nodes()
            .find(|node| self.hands.shown(node.id()) != node.attachment())
            .map(Node::id)
    }

    fn observe(&mut self, world: &World, me: PlayerId) {
        let report = |player| world.player(player).and_then(Player::whereabouts);
        if let Some(host) =
            report(world.host()).filter(|host| host.destination.supersedes(&self.destination))
        {
            self.head_for(host.destination);
        }
        self.rounds
            .confirmed(report(me).map_or(&[], |own| &own.scenes));
        for level in LEVELS.map(SceneKey::of) {
            self.rounds.changed(level, world.level(level));
        }
    }

    fn head_for(&mut self, destination: Destination) {
        self.destination = destination;
        self.order = LEVELS
            .into_iter()
            .find(|name| *name == destination.file.as_str());
        self.rounds.set_order(Some(destination.ends));
    }

    fn load(&mut self, name: &'static str, is_host: bool) -> Vec<Mutation> {
        self.order.take_if(|ordered| *ordered == name);
        let load = match self.open.insert(name) {
            true => Load::Arrival,
            false if is_host => Load::Restart,
            false => Load::Reload,
        };
        let end = self.rounds.loaded(SceneKey::of(name), load);
        end.map_or_else(Vec::new, |round| {
            vec![Mutation::EndRound(round), Mutation::Spawn(root_of(name))]
        })
    }

    fn spawn(&self, world: &World, name: &str, node: NodeId, random: &mut Random) -> Vec<Mutation> {
        let root = root_of(name);
        let scene = Spawn {
            parent: under(root.node),
            policy: Policy {
                on_owner_left: random.pick(&[OnOwnerLeft::Release, OnOwnerLeft::DespawnWithMaker]),
                saved: if random.chance(0.01) {
                    Policy::SAVED_NODE
                } else {
                    0
                },
                ..Policy::default()
            },
            ..scene_instance(node, PlayerId::SERVER)
        };
        let known = world
            .node(root.node)
            .map(Node::round)
            .filter(|round| !round.is_vacant());
        let declares = match known {
            Some(round) => {
                self.rounds.may_end_first(round) && self.bug != Some(InjectedBug::StaleAnchor)
            }
            None => self.rounds.standing(SceneKey::of(name)) != Some(Standing::Outdated),
        };
        declares
            .then_some(root)
            .into_iter()
            .chain([scene])
            .map(Mutation::Spawn)
            .collect()
    }

    fn report(&mut self) -> Option<Mutation> {
        let scene = |name: &&str| OpenScene {
            round: Round {
                level: SceneKey::of(name),
                number: Round::UNKNOWN,
            },
            is_level: true,
            visit: 0,
        };
        let mut own = Whereabouts {
            scenes: self.open.iter().map(scene).collect(),
            destination: self.destination,
            ..Whereabouts::default()
        };
        self.rounds.report(&mut own.scenes);
        (std::mem::replace(&mut self.reported, own.clone()) != own)
            .then(|| Mutation::SetWhereabouts(Box::new(own)))
    }
}

/// Returns the level whose root is this node.
pub(super) fn level_of(root: NodeId) -> Option<SceneKey> {
    LEVELS
        .into_iter()
        .find(|name| NodeId::derived(NodeId::ROOT, name) == root)
        .map(SceneKey::of)
}

pub(super) fn levels() -> [SceneKey; 3] {
    LEVELS.map(SceneKey::of)
}

fn root_of(name: &str) -> Spawn {
    Spawn {
        node: NodeId::derived(NodeId::ROOT, name),
        origin: Origin::Authored,
        parent: under(NodeId::ROOT),
        name: name.to_owned(),
        policy: Policy {
            saved: u64::from(name == LEVELS[0]),
            ..Policy::default()
        },
        owner: PlayerId::SERVER,
        properties: vec![property("score", Lane::Confirmed, Value::Int(0))],
    }
}

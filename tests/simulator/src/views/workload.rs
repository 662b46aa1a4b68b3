//! Adds visibility to the random transactions of the default workload.

use synced_client::{command::SessionCommand, teleport::TeleportMark};
use synced_protocol::{
    attachment::HolderKind,
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Lane, Mutation, Receivers, Spawn, Transaction},
    time::Micros,
    view::{Location, Observers, Team, Visibility, VisibilityChange},
};
use synced_testbed::{
    Random,
    builders::{attach, property, under},
};
use synced_world::{Node, World};

use super::marker::Marker;

/// The properties of the default workload, each followed by its owner-only counterpart.
const CONFIRMED: [PropertyId; 2] = [PropertyId(0), PropertyId(2)];
const LIVE: [PropertyId; 2] = [PropertyId(1), PropertyId(3)];
/// Everything is on a line of this length, so that about half of it is in range.
const LINE_M: f64 = 40.0;
const RADIUS_CM: u32 = 1_000;

/// One action of a player.
pub(crate) struct Turn<'a> {
    world: &'a World,
    player: PlayerId,
    op: u64,
    random: &'a mut Random,
}

impl<'a> Turn<'a> {
    pub(crate) const fn new(
        world: &'a World,
        player: PlayerId,
        op: u64,
        random: &'a mut Random,
    ) -> Self {
        Self {
            world,
            player,
            op,
            random,
        }
    }

    /// Returns a movement or a live value, or `None` if the player should propose instead.
    pub(crate) fn command(&mut self, now: Micros) -> Option<SessionCommand> {
        match self.random.below(10) {
            0 => {
                let count = self.random.below(3);
                Some(SessionCommand::Observe(Observers::new(
                    (0..count).map(|_| self.position()),
                )))
            }
            1 | 2 => {
                let (node, property) = (self.own_node()?, LIVE[self.random.index(2)]);
                let value = self.marker(node, Some(property)).value();
                Some(SessionCommand::SetLive {
                    node,
                    property,
                    at: now,
                    mark: TeleportMark::default(),
                    value,
                })
            }
            _ => None,
        }
    }

    /// Changes a transaction of the default workload, which ends with a call.
    pub(crate) fn vary(&mut self, transaction: &mut Transaction) {
        let Some(mut call) = transaction.steps.pop() else {
            return;
        };
        let Mutation::Call {
            node: called,
            arguments,
            receivers,
            ..
        } = &mut call
        else {
            return;
        };
        if let Some(Mutation::Spawn(spawn)) = transaction.steps.first_mut() {
            self.restrict(spawn);
            let node = spawn.node;
            if self.random.chance(0.8) {
                transaction.steps.push(self.locate(node));
            }
        } else if let Some(node) = self.any_node().filter(|_| self.random.chance(0.15)) {
            // This succeeds if the owner is absent or has left.
            let to = self.player;
            *transaction = Mutation::TransferOwnership { node, to }.into();
        } else if let Some(node) = self.own_node().filter(|_| self.random.chance(0.7)) {
            // Several steps could reveal a state in between.
            let steps = (0..self.random.between([1, 3])).map(|_| self.step(node));
            *transaction = Transaction {
                steps: steps.collect(),
                ..Transaction::default()
            };
            if self.random.chance(0.5) {
                *called = node;
            }
        }
        *receivers = match self.random.below(4) {
            0 => Receivers::Player(self.any_player()),
            1 => Receivers::Others,
            _ => Receivers::Everyone,
        };
        arguments.push(self.marker(*called, None).value());
        transaction.steps.push(call);
    }

    fn restrict(&mut self, spawn: &mut Spawn) {
        let text = |property| self.marker(spawn.node, Some(property)).value();
        spawn.properties = vec![
            property("confirmed", Lane::Confirmed, text(CONFIRMED[0])),
            property("live", Lane::Live, text(LIVE[0])),
            property("own_confirmed", Lane::Confirmed, text(CONFIRMED[1])),
            property("own_live", Lane::Live, text(LIVE[1])),
        ];
        spawn.policy.visibility = Visibility {
            is_public: self.random.chance(0.7),
            team: self.team(),
            radius_cm: self.radius_cm(),
            owner_only: u64::from(self.random.chance(0.5)) * (1 << CONFIRMED[1].0 | 1 << LIVE[1].0),
            ..Visibility::OPEN
        };
    }

    fn step(&mut self, node: NodeId) -> Mutation {
        let change = match self.random.below(16) {
            0 | 1 => VisibilityChange::Public(self.random.chance(0.6)),
            2 | 3 => VisibilityChange::Player(self.any_player(), self.random.chance(0.6)),
            4 => VisibilityChange::Team(self.team()),
            5 => VisibilityChange::Radius(self.radius_cm()),
            6 | 7 => {
                return Mutation::TransferOwnership {
                    node,
                    to: self.any_player(),
                };
            }
            8 | 9 if self.world.host() == self.player => {
                return Mutation::SetTeam {
                    player: self.any_player(),
                    team: self.team(),
                };
            }
            10 => return self.locate(node),
            11 => {
                return Mutation::Reparent {
                    node,
                    parent: under(
                        self.any_node()
                            .filter(|_| self.random.chance(0.6))
                            .unwrap_or(NodeId::ROOT),
                    ),
                };
            }
            12 if self.random.chance(0.5) => return Mutation::Despawn { node },
            _ => {
                let property = CONFIRMED[self.random.index(2)];
                let properties = vec![(property, self.marker(node, Some(property)).value())];
                return Mutation::SetProperties { node, properties };
            }
        };
        Mutation::SetVisibility { node, change }
    }

    fn locate(&mut self, node: NodeId) -> Mutation {
        match self.any_node().filter(|_| self.random.chance(0.2)) {
            Some(holder) => attach(node, holder, HolderKind::Socket, self.player),
            None => Mutation::Locate {
                nodes: vec![(node, Location::At(self.position()))],
            },
        }
    }

    const fn marker(&self, node: NodeId, property: Option<PropertyId>) -> Marker {
        Marker {
            op: self.op,
            node,
            property,
            since: self.world.log_index(),
        }
    }

    fn own_node(&mut self) -> Option<NodeId> {
        let own: Vec<_> = self
            .world
            .nodes()
            .filter(|node| self.world.owns(self.player, node))
            .map(Node::id)
            .collect();
        self.random.choose(&own).copied()
    }

    fn any_node(&mut self) -> Option<NodeId> {
        self.world
            .nodes()
            .nth(self.random.index(self.world.nodes().len()))
            .map(Node::id)
    }

    fn any_player(&mut self) -> PlayerId {
        let found = self
            .world
            .players()
            .nth(self.random.index(self.world.players().len()));
        found.map_or(self.player, |(player, _)| player)
    }

    fn position(&mut self) -> [f32; 3] {
        [(self.random.unit() * LINE_M) as f32, 0.0, 0.0]
    }

    const fn team(&mut self) -> Team {
        Team(self.random.below(3) as u8)
    }

    fn radius_cm(&mut self) -> u32 {
        u32::from(self.random.chance(0.35)) * RADIUS_CM
    }
}

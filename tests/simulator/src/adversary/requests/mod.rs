//! Generates requests: those of an honest game, and arbitrary ones.
//!
//! Uniformly random requests would nearly all be rejected by the first check. An arbitrary request
//! is therefore mostly an honest one with a few fields replaced, or with further steps.

mod holding;
mod outside_log;

use synced_client::{command::SessionCommand, teleport::TeleportMark};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId, SpawnerId},
    limits::{MAX_NAME_BYTES, MAX_NODE_BYTES, MAX_TRANSACTION_STEPS},
    mutation::{
        Access, Guard, Lane, Mutation, Origin, ParentRef, Policy, Reshape, Spawn, Transaction,
        Transfer,
    },
    note::Note,
    room::RoomCode,
    room_part::{Action, Comparison, Operation, PartPath, RoomPart, SceneTransfer},
    scene_file::{LevelName, SceneFile},
    short_text::Reason,
    simulation::{SimulationClaim, TouchTime},
    time::Micros,
    value::Value,
    view::{Location, Team, Visibility, VisibilityChange},
    whereabouts::{Destination, LevelText, OpenScene, Round, SceneKey, Whereabouts},
};
use synced_testbed::{
    Random,
    builders::{add, below, call, despawn, give, property, set, steps, under},
};
use synced_world::{Node, World};

pub(super) use self::outside_log::{Stream, sequence};
use super::game::{
    BODIES, COINS, Kind, LEVEL, LIVE, SEATS, SECRETS, SERIAL, authored, declaration, rooms,
};

/// Three values of this size leave a crate the space for a long path or for a large live value, but
/// not for both.
const PADDING_BYTES: usize = (MAX_NODE_BYTES - 600) / 3;

/// A kind of costly request. A flood has only one, so that no other price makes up for its own.
#[derive(Debug, Clone, Copy)]
pub(super) enum Flood {
    /// Full transactions, which the pace of changes holds back.
    Steps,
    /// Paths in another room, which only the debt of their address holds back.
    Lookups,
}

impl Flood {
    /// The number of requests of each connection.
    pub(super) const fn requests(self) -> usize {
        match self {
            // More would not reach the log in time, and their decoding would hide a missing charge.
            Self::Steps => 8,
            Self::Lookups => 100,
        }
    }
}

/// The requests of one player at one moment.
pub(super) struct Requests<'a> {
    view: &'a World,
    room: RoomCode,
    /// The id of the player's next scene.
    next: NodeId,
    /// The session time.
    time: Micros,
    random: &'a mut Random,
}

impl<'a> Requests<'a> {
    pub(super) const fn new(
        view: &'a World,
        room: RoomCode,
        next: NodeId,
        time: Micros,
        random: &'a mut Random,
    ) -> Self {
        Self {
            view,
            room,
            next,
            time,
            random,
        }
    }

    /// Returns a request that an unmodified game could make.
    pub(super) fn honest(&mut self) -> Transaction {
        let (me, item) = (self.me(), self.scene(Kind::Item));
        match self.random.below(9) {
            7 | 8 => {
                let node = self.thing();
                self.attach(node).into()
            }
            0 => Mutation::Spawn(declaration(&LEVEL[self.random.index(LEVEL.len())])).into(),
            1 => {
                let kind = self.random.pick(&[Kind::Avatar, Kind::Crate]);
                steps(self.spawn(kind))
            }
            2 => give(item, self.random.pick(&[me, PlayerId::SERVER])).into(),
            3 | 4 => steps([give(item, me), self.transfer(item)]),
            5 => set(item, PropertyId(0), self.number()).into(),
            _ => {
                let amount = self.random.below(40).cast_signed();
                steps(
                    [(self.room, -amount), (self.other_room(), amount)].map(|(room, amount)| {
                        let action = Action::Add {
                            property: COINS.to_owned(),
                            value: Value::Int(amount),
                        };
                        in_room(
                            room,
                            vec![Operation {
                                path: "Main/Chest".to_owned(),
                                action,
                            }],
                        )
                    }),
                )
            }
        }
    }

    /// Returns a kick of any player. A long ban would leave no honest player to attack.
    pub(super) fn kick(&mut self) -> Mutation {
        Mutation::Kick {
            player: self.present_or_past_player(),
            reason: Reason::default(),
            ban_s: self.random.chance(0.3).into(),
        }
    }

    /// Returns any request.
    pub(super) fn arbitrary(&mut self) -> Transaction {
        let mut request = if self.random.chance(0.5) {
            self.honest()
        } else {
            steps(self.step())
        };
        while self.random.chance(0.3) {
            request.steps.extend(self.step());
        }
        while self.random.chance(0.4) && !request.steps.is_empty() {
            let index = self.random.index(request.steps.len());
            match (self.random.below(8), &mut request.steps[index]) {
                (0, _) => drop(request.steps.remove(index)),
                (1, _) => request.steps.swap(0, index),
                (2, _) => request.guards.push(self.guard()),
                (_, Mutation::Spawn(spawn)) => self.tamper_with_spawn(spawn),
                (_, Mutation::Attach { attachment, .. }) => {
                    self.tamper_with_mount(&mut attachment.mount)
                }
                (_, Mutation::InRoom(part)) => self.tamper_with_part(part),
                _ => {}
            }
        }
        request
    }

    /// Returns the requests that take a crate and bring it close to its size limit.
    pub(super) fn filling(&mut self) -> Vec<Transaction> {
        let node = self.scene(Kind::Crate);
        let lacks_padding = |id: &PropertyId| {
            let value = self.view.node(node).and_then(|node| node.property(*id));
            value.is_some_and(|property| matches!(property.value(), Value::Int(_)))
        };
        let padding = (0..LIVE.0).map(PropertyId).filter(lacks_padding);
        let padding =
            padding.map(|id| set(node, id, Value::PackedByteArray(vec![0; PADDING_BYTES])));
        let reset = [
            give(node, self.me()),
            set(node, LIVE, Value::Nil),
            Mutation::Reparent {
                node,
                parent: under(NodeId::ROOT),
            },
        ];
        reset
            .into_iter()
            .chain(padding)
            .map(Transaction::from)
            .collect()
    }

    /// Returns a transfer whose home part also takes the last bytes of a crate.
    pub(super) fn tight_transfer(&mut self) -> Transaction {
        let item = self.scene(Kind::Item);
        steps([self.growth(), give(item, self.me()), self.transfer(item)])
    }

    /// Returns one request of a flood.
    pub(super) fn costly(&self, flood: Flood) -> Transaction {
        match flood {
            Flood::Steps => steps(vec![
                give(authored("Door/Knob"), self.me());
                MAX_TRANSACTION_STEPS
            ]),
            Flood::Lookups => {
                let (path, action) = ("Main/Door/Knob".to_owned(), Action::RequireExists);
                in_room(
                    self.other_room(),
                    vec![Operation { path, action }; MAX_TRANSACTION_STEPS / 2],
                )
                .into()
            }
        }
    }

    /// Returns a live value, mostly for a node that has a live property.
    pub(super) fn live_value(&mut self, now: Micros) -> SessionCommand {
        let (node, property) = if self.random.chance(0.8) {
            (self.scene(Kind::Crate), LIVE)
        } else {
            (self.node(), PropertyId(0))
        };
        let value = Value::PackedByteArray(vec![1; self.random.between([200, 400]) as usize]);
        SessionCommand::SetLive {
            node,
            property,
            at: now,
            mark: TeleportMark::default(),
            value,
        }
    }

    fn step(&mut self) -> Vec<Mutation> {
        let node = self.node();
        vec![match self.random.below(36) {
            30.. => return self.holding_steps(node),
            24..=26 => return self.body_steps(),
            27 => self.level_report(),
            28 => Mutation::SetMuted {
                player: self.present_or_past_player(),
                is_muted: self.random.chance(0.4),
            },
            // The session sends a second such write as an edit.
            29 => set(
                self.scene(Kind::Crate),
                LIVE,
                Value::String(format!("{:400}", self.time.0)),
            ),
            0..=2 => {
                let kind = self.random.pick(&Kind::ALL);
                let mut steps = self.spawn(kind);
                let index = self.random.index(steps.len());
                if let Mutation::Spawn(spawn) = &mut steps[index] {
                    self.tamper_with_spawn(spawn);
                }
                return steps;
            }
            3 => despawn(node),
            4 | 5 => Mutation::Reparent {
                node,
                parent: self.parent(),
            },
            6 => self.growth(),
            7..=9 => {
                let mut spawn = declaration(&LEVEL[self.random.index(LEVEL.len())]);
                self.tamper_with_spawn(&mut spawn);
                Mutation::Spawn(spawn)
            }
            // A rejection must reveal no secret, and a lone addition must create no coins.
            11 if self.random.chance(0.7) => {
                let amount = self.random.pick(&[-1_000, -1, 0, 1]);
                add(node, PropertyId(self.random.pick(&[0, 0, 1])), amount)
            }
            10 | 11 => set(
                node,
                PropertyId(self.random.pick(&[0, 0, 0, 1])),
                self.number(),
            ),
            12 | 13 => give(node, self.player()),
            14 => call(node, "turn", vec![self.number()]),
            15 => {
                let (player, is_shown) = (self.player(), self.random.chance(0.7));
                let changes = [
                    VisibilityChange::Public(is_shown),
                    VisibilityChange::Player(player, is_shown),
                    VisibilityChange::Team(Team(1)),
                ];
                Mutation::SetVisibility {
                    node,
                    change: self.random.pick(&changes),
                }
            }
            16 | 17 => self.rare_step(node),
            18 | 19 => self.transfer(node),
            _ => in_room(self.random.pick(&rooms()), vec![self.operation()]),
        }]
    }

    fn rare_step(&mut self, node: NodeId) -> Mutation {
        match self.random.below(11) {
            8 => Note::Holds(vec![node]).into(),
            9 => Note::Freed(vec![node]).into(),
            10 => Note::Bundle(vec![0; self.random.below(3) as usize]).into(),
            0 => Mutation::EndScene { nodes: vec![node] },
            1 => Mutation::Reshape(Reshape {
                node,
                policy: self.policy(),
                properties: Vec::new(),
                file: Default::default(),
            }),
            2 => Mutation::SetTeam {
                player: self.player(),
                team: Team(1),
            },
            3 => {
                let player = self.present_or_past_player();
                Mutation::Unban {
                    player: self.random.chance(0.5).then_some(player),
                }
            }
            4 => self.kick(),
            5 => Mutation::SetDormant {
                node,
                values: Vec::new(),
            },
            6 => Mutation::NameLevel(LevelName {
                name: "Main~other".to_owned(),
                file: SceneFile::new(0, "Main"),
            }),
            _ => Mutation::Locate {
                nodes: vec![(node, Location::At([self.place(); 3]))],
            },
        }
    }

    /// Returns some of the steps that take, release, touch and move a body.
    fn body_steps(&mut self) -> Vec<Mutation> {
        let (body, since) = (authored(self.random.pick(&BODIES)), self.view.log_index());
        let time = TouchTime {
            at: self.time - Micros(self.random.below(500_000)),
            seen: since,
        };
        let claims = [
            SimulationClaim::Touch { since },
            SimulationClaim::Contact { since },
            SimulationClaim::Takeover {
                from: self.player(),
            },
            SimulationClaim::TimedTouch { since, time },
            SimulationClaim::Grab { time },
        ];
        let mut steps = vec![
            give(body, self.me()),
            give(body, PlayerId::SERVER),
            Mutation::Simulate {
                nodes: vec![body],
                claim: self.random.pick(&claims),
            },
            set(body, PropertyId(0), Value::Vector3([self.place(); 3])),
        ];
        steps.retain(|_| self.random.chance(0.6));
        steps
    }

    fn level_report(&mut self) -> Mutation {
        let name = self.random.pick(&["Main", "Cellar"]);
        if self.random.chance(0.2) {
            return Mutation::EndRound(Round {
                level: SceneKey::of(name),
                number: self.random.pick(&[Round::UNKNOWN, 1, u64::MAX]),
            });
        }
        Mutation::SetWhereabouts(Box::new(Whereabouts {
            level: SceneKey::of(name),
            scenes: vec![OpenScene {
                round: Round {
                    level: SceneKey::of(name),
                    number: u64::MAX,
                },
                ..OpenScene::default()
            }],
            destination: Destination {
                number: self.random.below(3) as u32,
                file: LevelText::new(name),
                ends: Default::default(),
            },
            ..Whereabouts::default()
        }))
    }

    fn growth(&mut self) -> Mutation {
        Mutation::Reparent {
            node: self.scene(Kind::Crate),
            parent: below(NodeId::ROOT, &"p".repeat(MAX_NAME_BYTES)),
        }
    }

    fn tamper_with_spawn(&mut self, spawn: &mut Spawn) {
        match self.random.below(10) {
            0 => spawn.policy = self.policy(),
            1 => spawn.owner = self.player(),
            2 => spawn.node = self.node(),
            3 => spawn.parent = self.parent(),
            4 | 5 => {
                let path = self.path();
                let (parent, name) = path.rsplit_once('/').unwrap_or(("", &path));
                (spawn.parent, spawn.name) = (below(NodeId::ROOT, parent), name.to_owned());
            }
            6 => {
                if let Origin::Scene { spawner, scene, .. } = &mut spawn.origin {
                    *spawner = self
                        .random
                        .pick(&[*spawner, SpawnerId::opened("Main/Other")]);
                    *scene = self.random.pick(&[1, u16::MAX]);
                }
            }
            7 => spawn
                .properties
                .push(property(self.property(), Lane::Confirmed, self.number())),
            _ => spawn
                .properties
                .iter_mut()
                .for_each(|property| property.value = self.number()),
        }
    }

    fn tamper_with_part(&mut self, part: &mut RoomPart) {
        match (self.random.below(5), part.transfers.first_mut()) {
            (0, _) => part.is_destination = true,
            (1, Some(transfer)) => transfer.parts.clear(),
            (2 | 3, Some(transfer)) => transfer.parent = self.path(),
            _ => part.operations.push(self.operation()),
        }
    }

    fn spawn(&mut self, kind: Kind) -> Vec<Mutation> {
        let spawns = kind.spawns(self.next, self.me());
        self.next.0 += 1;
        spawns.into_iter().map(Mutation::Spawn).collect()
    }

    fn transfer(&self, node: NodeId) -> Mutation {
        let scenes = self.view.nodes().filter(|scene| {
            self.view
                .lineage(scene.id())
                .any(|above| above.id() == node)
        });
        let parts = scenes.flat_map(|scene| {
            let parts = Kind::of(scene).map_or(&[][..], Kind::nodes).iter().skip(1);
            parts.map(|part| PartPath {
                scene: scene.id(),
                path: part.path.clone(),
            })
        });
        let transfer = SceneTransfer {
            node,
            parent: "Main".to_owned(),
            spawner_scene: "Main".to_owned(),
            parts: parts.collect(),
        };
        Mutation::InRoom(Box::new(RoomPart {
            room: self.other_room().to_string(),
            transfers: vec![transfer],
            ..RoomPart::default()
        }))
    }

    fn operation(&mut self) -> Operation {
        let (property, value) = (self.property().to_owned(), self.number());
        let action = match self.random.below(8) {
            0 => Action::Set { property, value },
            1 => Action::Add { property, value },
            2 => Action::Despawn,
            3 => Action::Call {
                method: property,
                arguments: vec![value],
            },
            4 | 5 => Action::Require {
                property,
                value,
                comparison: Comparison::AtLeast,
            },
            _ => Action::RequireExists,
        };
        Operation {
            path: self.path(),
            action,
        }
    }

    fn guard(&mut self) -> Guard {
        let node = self.node();
        match self.random.below(4) {
            0 => Guard::Exists { node },
            1 => Guard::OwnerIs {
                node,
                owner: self.player(),
            },
            2 => Guard::SpawnLimit {
                spawner: node,
                limit: 0,
            },
            _ => Guard::VersionIs {
                node,
                property: PropertyId(0),
                version: LogIndex(self.random.below(self.view.log_index().0)),
            },
        }
    }

    /// Returns a node of the view, or guesses the id of a hidden or a future one.
    fn node(&mut self) -> NodeId {
        match self.random.below(10) {
            0 => authored(&LEVEL[self.random.index(LEVEL.len())].root),
            1 => NodeId::spawned(self.player(), self.random.below(20) as u32),
            2 => NodeId::derived(self.next, "Purse/SyncedNode"),
            _ => {
                let index = self.random.index(self.view.nodes().len());
                self.view.nodes().nth(index).map_or(NodeId::ROOT, Node::id)
            }
        }
    }

    /// Prefers the player's own scenes, and then free ones, so that its requests build on each
    /// other.
    fn scene(&mut self, kind: Kind) -> NodeId {
        let mut scenes: Vec<_> = self
            .view
            .nodes()
            .filter(|node| Kind::of(node) == Some(kind))
            .collect();
        scenes.sort_by_key(|scene| {
            (
                scene.owner() != self.me(),
                scene.owner() != PlayerId::SERVER,
            )
        });
        scenes
            .into_iter()
            .find(|_| self.random.chance(0.8))
            .map_or(self.next, Node::id)
    }

    fn parent(&mut self) -> ParentRef {
        if self.random.chance(0.7) {
            under(self.node())
        } else if self.random.chance(0.3) {
            self.transit()
        } else {
            below(NodeId::ROOT, &self.path())
        }
    }

    fn path(&mut self) -> String {
        match self.random.below(5) {
            0 | 1 => format!(
                "Main/{}/{}",
                self.random.pick(&SEATS),
                self.random.pick(&SECRETS)
            ),
            2 => format!(
                "Main/{}",
                self.view.node(self.node()).map_or("", Node::name)
            ),
            _ => format!("Main/{}", LEVEL[self.random.index(LEVEL.len())].root),
        }
    }

    fn policy(&mut self) -> Policy {
        Policy {
            write: self.random.pick(&[Access::Anyone, Access::Server]),
            transfer: Transfer::Always,
            players_can_despawn: true,
            visibility: Visibility {
                is_public: self.random.chance(0.7),
                ..Visibility::OPEN
            },
            ..Policy::default()
        }
    }

    fn player(&mut self) -> PlayerId {
        let index = self.random.index(self.view.players().len() + 1);
        let other = self
            .view
            .players()
            .nth(index)
            .map_or(PlayerId::SERVER, |(id, _)| id);
        self.random.pick(&[other, self.me()])
    }

    fn present_or_past_player(&mut self) -> PlayerId {
        let players = Vec::from_iter(self.view.players().map(|(id, _)| id));
        let present = self.random.choose(&players).copied().unwrap_or_default();
        PlayerId(present.0.saturating_sub(self.random.chance(0.2).into()))
    }

    /// Returns a place on the x axis, in meters.
    fn place(&mut self) -> f32 {
        self.random.below(20) as f32
    }

    fn property(&mut self) -> &'static str {
        self.random
            .pick(&[COINS, COINS, SERIAL, "face", "face", "angle", "wear"])
    }

    fn number(&mut self) -> Value {
        Value::Int(self.random.pick(&[-1, 1, 1, 2, 999, i64::MAX, i64::MIN]))
    }

    fn me(&self) -> PlayerId {
        self.next.spawner().unwrap_or_default()
    }

    fn other_room(&self) -> RoomCode {
        rooms()[usize::from(rooms()[0] == self.room)]
    }
}

fn in_room(room: RoomCode, operations: Vec<Operation>) -> Mutation {
    Mutation::InRoom(Box::new(RoomPart {
        room: room.to_string(),
        operations,
        ..RoomPart::default()
    }))
}

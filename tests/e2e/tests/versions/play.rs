//! What the players do for the golden files. It leaves as many kinds of state as it can.

use std::sync::mpsc;

use synced_client::{SessionConfig, player_data::Mirrors};
use synced_harness::{Outcome, bot::Bot, cluster::CLUSTER_TIME_MAX};
use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount, SecondHand},
    contact::{ContactKind, Witness},
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    message::DeviceKey,
    mutation::{
        Access, Guard, Lane, Mutation, OnOwnerLeft, Origin, ParentRef, Policy, PropertyShape,
        PropertySpec, Reshape, Spawn, Transaction, Transfer,
    },
    player_data::mirror_id,
    player_report::ReportOutcome,
    presence::AwayReport,
    room::{Password, RoomRequest},
    room_part::{Action, Operation, RoomPart, SceneTransfer},
    scene_file::{LevelName, SceneFile},
    short_text::ShortText,
    simulation::SimulationClaim,
    value::{BodyState, Value},
    view::{Location, Team, Visibility, VisibilityChange},
    whereabouts::{Round, SceneKey},
};
use synced_testbed::builders::{
    add, attach, authored_node, below, call, contact, despawn, give, level_report, property,
    scene_instance, set, steps, under,
};
use synced_world::World;

use crate::service::{GAME, Service};

/// The room whose play is in a snapshot.
pub(crate) const HALL: &str = "BBBBBB";
/// The room whose play is in the log.
pub(crate) const MARKET: &str = "CCCCCC";
/// The password of both rooms.
pub(crate) const PASSWORD: &str = "sesame";
/// The first property of each scene, and of a player's data.
pub(crate) const COINS: PropertyId = PropertyId(0);
const HEIGHT: PropertyId = PropertyId(1);
const SECTION: &str = "progress";

/// Joins a room, on a device that only the player with this name has.
pub(crate) fn join(service: &Service, room: &str, password: &str, name: &str) -> Outcome<Bot> {
    let mut device = [0; 16];
    device[..name.len()].copy_from_slice(name.as_bytes());
    let room = RoomRequest::Code {
        code: room.parse().unwrap(),
        password: Password(password.to_owned()),
    };
    let config = SessionConfig {
        room,
        device: Some(DeviceKey(device)),
        ..Bot::config(GAME.0, GAME.1, name)
    };
    Bot::join(&service.url(), config)
}

/// Adds coins to the player's own data, and returns how many it had before.
pub(crate) fn earn(bot: &mut Bot, coins: i64) -> Outcome<i64> {
    let (player, mut mirrors) = (bot.player(), Mirrors::default());
    let defaults = [("coins".to_owned(), Value::Int(0))].into_iter();
    let mirror = Spawn::mirror(player, SECTION, Access::Owner, defaults);
    bot.propose(Mutation::Spawn(mirror));
    let before = bot.wait_for("the player's data", |event| {
        mirrors.apply(event);
        let mirror = mirrors.get(player, SECTION)?;
        match mirror.property("coins")?.1 {
            Value::Int(coins) if mirror.is_loaded() => Some(*coins),
            _ => None,
        }
    })?;
    let sum = Value::Int(before + coins);
    bot.propose(set(mirror_id(player, SECTION), COINS, sum));
    bot.settle().map(|()| before)
}

/// Returns the node with this name in the player's world.
pub(crate) fn find(bot: &mut Bot, name: &str) -> NodeId {
    let (sender, receiver) = mpsc::channel::<World>();
    bot.channel().copy_world(sender);
    bot.flush();
    let world = receiver.recv_timeout(CLUSTER_TIME_MAX).unwrap();
    let node = world.nodes().find(|node| node.name() == name);
    node.unwrap().id()
}

/// The players of one room. Ann is the host.
pub(crate) struct Play {
    ann: Bot,
    ben: Bot,
    cat: Bot,
    dan: Bot,
}

impl Play {
    /// Joins a room, and furnishes the levels `Forest` and `Cave`.
    pub(crate) fn arrange(service: &Service, room: &str) -> Outcome<Self> {
        let enter = |name: &str| join(service, room, PASSWORD, name);
        let mut play = Self {
            ann: enter("Ann")?,
            ben: enter("Ben")?,
            cat: enter("Cat")?,
            dan: enter(&format!("Dan {room}"))?,
        };
        play.open_levels()?;
        play.spawn_scenes()?;
        play.attach_things()?;
        Ok(play)
    }

    pub(crate) fn perform(&mut self) -> Outcome {
        self.change_things()?;
        self.touch_and_holster()?;
        self.travel()?;
        earn(&mut self.ann, 20)?;
        self.moderate()
    }

    /// Proposes to send 30 coins and the crate to the hall. The transaction also needs a node that
    /// the room `refusing` lacks.
    pub(crate) fn trade(&mut self, refusing: Option<&str>) -> &mut Bot {
        let part = |room: &str, action| RoomPart {
            room: room.to_owned(),
            operations: vec![Operation {
                path: "Purse".to_owned(),
                action,
            }],
            ..RoomPart::default()
        };
        let payment = Action::Add {
            property: "coins".to_owned(),
            value: Value::Int(30),
        };
        let to_hall = RoomPart {
            password: Password(PASSWORD.to_owned()),
            transfers: vec![SceneTransfer {
                node: find(&mut self.ann, "Crate"),
                parent: "Shelf".to_owned(),
                ..SceneTransfer::default()
            }],
            ..part(HALL, payment)
        };
        let refused = refusing.map(|room| part(room, Action::RequireExists));
        let parts = [to_hall].into_iter().chain(refused);
        let parts = parts.map(|part| Mutation::InRoom(Box::new(part)));
        let payment = add(find(&mut self.ann, "Purse"), COINS, -30);
        self.ann.propose(steps([payment].into_iter().chain(parts)));
        &mut self.ann
    }

    /// The forest is in its second round, and its saved door is vacant.
    fn open_levels(&mut self) -> Outcome {
        let saved = Policy {
            saved: 1,
            ..Policy::default()
        };
        let door = Spawn {
            policy: saved,
            ..authored("Forest", "Door")
        };
        self.ann.confirm(enter("Forest"))?;
        declare(&mut self.ann, "Forest", [door])?;
        let opened = set(authored("Forest", "Door").node, COINS, Value::Int(1));
        self.ann.confirm(opened)?;
        self.ann.confirm(Mutation::EndRound(Round {
            level: SceneKey::of("Forest"),
            number: Round::UNKNOWN,
        }))?;
        let things = ["Sword", "Shield", "Lamp", "Pole"].map(|name| authored("Forest", name));
        declare(&mut self.ann, "Forest", things)?;
        self.ann.confirm(despawn(authored("Forest", "Lamp").node))?;
        self.cat.confirm(enter("Forest"))?;
        self.ben.confirm(enter("Cave"))?;
        let torch = authored("Cave", "Torch");
        declare(&mut self.ben, "Cave", [torch])
    }

    fn spawn_scenes(&mut self) -> Outcome {
        for (bot, name) in [(&mut self.ann, "AnnHand"), (&mut self.cat, "CatHand")] {
            spawn(bot, name, |hand| {
                hand.policy.on_owner_left = OnOwnerLeft::Despawn;
            })?;
        }
        let (ann, forest) = (&mut self.ann, level("Forest").node);
        let chest = spawn(ann, "Chest", |chest| {
            chest.parent = below(forest, "Loot");
            chest.policy.saved = Policy::SAVED_NODE;
            chest.properties.extend([
                property("height", Lane::Live, Value::Float(0.0)),
                property("seed", Lane::Spawn, Value::Int(9)),
            ]);
        })?;
        let lid = Spawn {
            node: NodeId::derived(chest, "Lid"),
            origin: Origin::Part,
            parent: under(chest),
            name: "Lid".to_owned(),
            properties: vec![confirmed("all", all_values(chest))],
            ..scene_instance(chest, ann.player())
        };
        ann.confirm(Mutation::Spawn(lid))?;
        for name in ["Purse", "Crate", "Gem", "Key", "Pebble"] {
            spawn(ann, name, |thing| {
                (thing.owner, thing.policy.write) = (PlayerId::SERVER, Access::Anyone);
            })?;
        }
        spawn(ann, "Ball", |ball| {
            (ball.owner, ball.parent) = (PlayerId::SERVER, under(forest));
            ball.properties = vec![property("transform", Lane::Body, body())];
        })?;
        spawn(ann, "Secret", |secret| {
            secret.policy.call = Access::Role(ShortText::new("spy"));
            secret.policy.transfer = Transfer::ByOwner;
            secret.policy.visibility = Visibility {
                is_public: false,
                radius_cm: 5_000,
                owner_only: 1,
                ..Visibility::OPEN
            };
        })?;
        let spark = |spark: &mut Spawn| spark.policy.on_owner_left = OnOwnerLeft::DespawnWithMaker;
        spawn(&mut self.ben, "Spark", spark).map(drop)
    }

    fn attach_things(&mut self) -> Outcome {
        let (ann, id) = (&mut self.ann, self.cat.player());
        let [chest, gem, key, pole, hand, other] =
            ["Chest", "Gem", "Key", "Pole", "AnnHand", "CatHand"].map(|name| find(ann, name));
        let me = ann.player();
        ann.confirm(attach(gem, chest, HolderKind::Node, me))?;
        let mut socket = Mount::new(below(chest, "Lock"), HolderKind::Socket, me);
        (socket.offset.position, socket.coupling) = ([0.0, 0.25, 0.5], Coupling::Loose);
        ann.confirm(hold(key, socket, PlayerId::SERVER))?;
        let grip = Mount::new(under(hand), HolderKind::Hand, me);
        ann.confirm(hold(pole, grip, PlayerId::SERVER))?;
        let grip = Mount::new(under(other), HolderKind::Hand, id);
        self.cat.confirm(hold(pole, grip, me)).map(drop)
    }

    fn change_things(&mut self) -> Outcome {
        let (ann, ben) = (&mut self.ann, self.ben.player());
        let [chest, pebble, secret, ball, purse, key] =
            ["Chest", "Pebble", "Secret", "Ball", "Purse", "Key"].map(|name| find(ann, name));
        ann.set_live(chest, HEIGHT, Value::Float(1.5));
        ann.confirm(Transaction {
            guards: vec![Guard::Exists { node: pebble }],
            steps: vec![add(chest, COINS, 7), call(chest, "open", vec![body()])],
        })?;
        let shape = |path: &str, value| PropertyShape {
            path: path.to_owned(),
            lane: Lane::Confirmed,
            value,
            is_typed: true,
        };
        // The key's coins become dormant.
        for (node, kept) in [(purse, Some("coins")), (key, None)] {
            let kept = kept.map(|path| shape(path, None));
            ann.confirm(Mutation::Reshape(Reshape {
                node,
                policy: Policy {
                    write: Access::Anyone,
                    ..Policy::default()
                },
                properties: Vec::from_iter(kept.into_iter().chain([shape("notes", Some(notes()))])),
                file: SceneFile::new(7, "res://bag.tscn"),
            }))?;
        }
        ann.confirm(Mutation::NameLevel(LevelName {
            name: "Forest".to_owned(),
            file: SceneFile::new(8, "res://Forest.tscn"),
        }))?;
        let (since, team) = (LogIndex::ZERO, Team(2));
        for step in [
            attach(pebble, chest, HolderKind::Node, ann.player()),
            Mutation::Detach {
                node: pebble,
                player: PlayerId::SERVER,
            },
            Mutation::Reparent {
                node: pebble,
                parent: under(chest),
            },
            give(pebble, ben),
            Mutation::SetTeam { player: ben, team },
            Mutation::SetVisibility {
                node: secret,
                change: VisibilityChange::Player(ben, true),
            },
            Mutation::Locate {
                nodes: vec![(secret, Location::At([1.0, 2.0, 3.0]))],
            },
            Mutation::Simulate {
                nodes: vec![ball],
                claim: SimulationClaim::Touch { since },
            },
        ] {
            ann.confirm(step)?;
        }
        Ok(())
    }

    fn touch_and_holster(&mut self) -> Outcome {
        let (me, ann) = (self.ann.player(), &mut self.ann);
        let [ball, hand, chest] = ["Ball", "AnnHand", "Chest"].map(|name| find(ann, name));
        let seen = ann.proposals().last_confirmation().unwrap().log_index;
        let witness = Witness::Mover { seen };
        ann.confirm(contact(ContactKind::Touch, [ball, hand], me, witness))?;
        let dart = spawn(ann, "Dart", |dart| dart.policy.sticks = true)?;
        let mut holster = Mount::new(under(hand), HolderKind::Holster, me);
        let offset = holster.offset;
        holster.second_hand = Some(Box::new(SecondHand {
            hand: chest,
            offset,
        }));
        ann.confirm(hold(dart, holster, PlayerId::SERVER))?;
        self.cat.channel().set_away(AwayReport::new(true));
        self.cat.run_frame()
    }

    /// Ann carries two authored nodes out of the forest. The shield stays between the levels.
    fn travel(&mut self) -> Outcome {
        let (me, ann) = (self.ann.player(), &mut self.ann);
        let hand = find(ann, "AnnHand");
        for name in ["Sword", "Shield"] {
            let (node, parent) = (find(ann, name), ParentRef::transit("Forest"));
            let grip = Mount::new(under(hand), HolderKind::Hand, me);
            ann.confirm(hold(node, grip, PlayerId::SERVER))?;
            ann.confirm(Mutation::Reparent { node, parent })?;
        }
        ann.confirm(enter("Cave"))?;
        let (node, parent) = (find(ann, "Sword"), under(level("Cave").node));
        ann.confirm(Mutation::Reparent { node, parent })?;
        ann.confirm(set(node, COINS, Value::Int(77))).map(drop)
    }

    fn moderate(&mut self) -> Outcome {
        let (player, is_muted) = (self.ben.player(), true);
        self.ann.confirm(Mutation::SetMuted { player, is_muted })?;
        let player = self.dan.player();
        let outcome = self.ben.channel().report_player(player, "He shouts");
        self.ben.flush();
        let outcome = outcome.recv_timeout(CLUSTER_TIME_MAX);
        assert_eq!(outcome, Ok(ReportOutcome::Stored));
        self.ann.confirm(Mutation::Kick {
            player,
            reason: ShortText::new("Too loud"),
            ban_s: 3_600,
        })?;
        self.dan.wait_for_end()?;
        let hand = find(&mut self.ann, "AnnHand");
        self.ann.confirm(add(hand, COINS, 1)).map(drop)
    }
}

/// Reports that the player has only this level open.
pub(crate) fn enter(level: &str) -> Mutation {
    let mut step = level_report(level);
    if let Mutation::SetWhereabouts(report) = &mut step {
        report.level_file = ShortText::new(&format!("res://{level}.tscn"));
    }
    step
}

fn level(name: &str) -> Spawn {
    Spawn {
        name: name.to_owned(),
        ..authored_node(NodeId::derived(NodeId::ROOT, name))
    }
}

fn authored(level_name: &str, name: &str) -> Spawn {
    let id = NodeId::derived(NodeId::ROOT, &format!("{level_name}/{name}"));
    Spawn {
        name: name.to_owned(),
        parent: under(level(level_name).node),
        properties: vec![confirmed("coins", Value::Int(0))],
        ..authored_node(id)
    }
}

fn declare<const N: usize>(bot: &mut Bot, level_name: &str, nodes: [Spawn; N]) -> Outcome {
    let mut all = [level(level_name)].into_iter().chain(nodes);
    all.try_for_each(|node| bot.confirm(Mutation::Spawn(node)).map(drop))
}

/// Spawns a scene with 100 coins, which its player owns unless `change` says otherwise.
fn spawn(bot: &mut Bot, name: &str, change: impl FnOnce(&mut Spawn)) -> Outcome<NodeId> {
    let node = bot.new_node();
    let mut spawn = Spawn {
        name: name.to_owned(),
        properties: vec![confirmed("coins", Value::Int(100))],
        ..scene_instance(node, bot.player())
    };
    change(&mut spawn);
    bot.confirm(Mutation::Spawn(spawn)).map(|_| node)
}

fn hold(node: NodeId, mount: Mount, beside: PlayerId) -> Mutation {
    let attachment = Box::new(Attachment {
        is_shared: mount.is_hand(),
        travels: mount.is_hand(),
        ..Attachment::new(mount)
    });
    Mutation::Attach {
        node,
        attachment,
        beside,
    }
}

fn confirmed(path: &str, value: Value) -> PropertySpec {
    property(path, Lane::Confirmed, value)
}

fn notes() -> Value {
    Value::Dictionary(vec![(Value::String("treasure".into()), Value::Int(1))])
}

fn body() -> Value {
    Value::Body(BodyState {
        position: [1.0, 2.0, 3.0],
        rotation: [0.0, 0.0, 0.0, 1.0],
        linear_velocity: [0.0; 3],
        angular_velocity: [0.0; 3],
    })
}

fn all_values(node: NodeId) -> Value {
    Value::Array(vec![
        Value::Nil,
        Value::Bool(true),
        Value::Int(-1 << 40),
        Value::Float(0.1),
        Value::String("é".into()),
        Value::StringName("name".into()),
        Value::NodePath("../Door".into()),
        Value::Vector2([1.0, 2.0]),
        Value::Vector2i([1, -2]),
        Value::Vector3([1.0, 2.0, 3.0]),
        Value::Vector3i([1, 2, -3]),
        Value::Vector4([1.0, 2.0, 3.0, 4.0]),
        Value::Quaternion([0.0, 1.0, 0.0, 0.0]),
        Value::Basis([0.5; 9]),
        Value::Transform2D([1.5; 6]),
        Value::Transform3D([2.5; 12]),
        Value::Color([0.25; 4]),
        Value::Node(node),
        Value::PackedByteArray(vec![255]),
        Value::PackedInt32Array(vec![-1]),
        Value::PackedInt64Array(vec![-2]),
        Value::PackedFloat32Array(vec![0.5]),
        Value::PackedFloat64Array(vec![0.75]),
        Value::PackedStringArray(vec!["a".into()]),
        Value::PackedVector2Array(vec![[1.0; 2]]),
        Value::PackedVector3Array(vec![[2.0; 3]]),
        Value::PackedVector4Array(vec![[3.0; 4]]),
        Value::PackedColorArray(vec![[1.0; 4]]),
        Value::Dictionary(vec![(Value::Int(1), Value::Nil)]),
    ])
}

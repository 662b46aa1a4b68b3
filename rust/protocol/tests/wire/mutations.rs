//! Golden bytes of mutations.

use synced_protocol::{
    dormant::DormantValue,
    hexadecimal,
    id::{LogIndex, NodeId, PathHash, PlayerId, PropertyId, SpawnerId},
    message::ClientMessage,
    mutation::{
        Access, Lane, Mutation, OnOwnerLeft, Origin, ParentRef, Policy, PropertyShape,
        PropertySpec, Receivers, Reshape, Spawn, Transfer,
    },
    note::{Former, Note},
    player_data::value_hash,
    scene_file::{LevelName, SceneFile},
    short_text::Role,
    simulation::{SimulationClaim, TouchTime},
    time::Micros,
    value::Value,
};

use crate::golden::{PROPOSE, assert_frame, assert_no_tag, propose};

/// The second node that player 1 spawned.
pub(crate) fn cup() -> Spawn {
    Spawn {
        node: NodeId(0x1_0000_0002),
        origin: Origin::listed(
            SpawnerId {
                within: NodeId(8),
                spawner: NodeId(9),
            },
            1000,
        ),
        parent: ParentRef {
            anchor: NodeId::ROOT,
            path: "Main".to_owned(),
        },
        name: "Cup".to_owned(),
        policy: Policy {
            write: Access::Owner,
            call: Access::Anyone,
            transfer: Transfer::Always,
            on_owner_left: OnOwnerLeft::Release,
            players_can_despawn: false,
            sticks: false,
            visibility: Default::default(),
            saved: 0,
        },
        owner: PlayerId(1),
        properties: Vec::new(),
    }
}

pub(crate) const CUP: &str = "
    fd 0200000001000000     # node
    01 08 09 fb e803 00 00  # origin: scene, within, spawner, index, UID, path
    00 04 4d61696e          # parent: anchor, path
    03 437570               # name
    00 01 01 00             # policy: write, call, transfer, flags
    01                      # owner
    00 # properties
";

const FILE: SceneFile = SceneFile {
    uid: 7,
    path: PathHash(9),
};

pub(crate) fn dormant() -> DormantValue {
    DormantValue {
        path: "a".to_owned(),
        value: Value::Nil,
        is_saved: true,
        is_owner_only: false,
        sealed_for: None,
    }
}

pub(crate) fn level_name() -> LevelName {
    LevelName {
        name: "a".to_owned(),
        file: FILE,
    }
}

fn assert_mutation(mutation: Mutation, golden: &str) {
    assert_frame(&propose(mutation), &[PROPOSE, golden].concat());
}

#[test]
fn each_mutation_matches_golden_bytes() {
    let node = NodeId(5);
    assert_mutation(Mutation::Spawn(cup()), &["00", CUP].concat());
    assert_mutation(Mutation::Despawn { node }, "01 05");
    let parent = ParentRef {
        anchor: NodeId(6),
        path: "a/b".to_owned(),
    };
    assert_mutation(Mutation::Reparent { node, parent }, "02 05  06 03 612f62");
    let properties = vec![
        (PropertyId(63), Value::Int(-2)),
        (PropertyId(0), Value::String("hi".to_owned())),
    ];
    assert_mutation(
        Mutation::SetProperties { node, properties },
        "03 05  02
         3f  09 02 feffffffffffffff
         00  04 04 02 6869",
    );
    let to = PlayerId(251);
    assert_mutation(Mutation::TransferOwnership { node, to }, "04 05  fb fb00");
    for (receivers, bytes) in [
        (Receivers::Everyone, "00"),
        (Receivers::Others, "01"),
        (Receivers::Player(PlayerId(3)), "02 03"),
    ] {
        let call = Mutation::Call {
            node,
            method: "ring".to_owned(),
            arguments: vec![Value::Nil, Value::Bool(false)],
            receivers,
        };
        assert_mutation(
            call,
            &format!("05 05  04 72696e67  02  01 00  02 01 00  {bytes}"),
        );
    }
    let nodes = vec![node, NodeId(251)];
    let (since, at, seen) = (LogIndex(7), Micros(9), LogIndex(8));
    let time = TouchTime { at, seen };
    for (claim, bytes) in [
        (SimulationClaim::Touch { since: LogIndex(7) }, "00 07"),
        (SimulationClaim::Contact { since: LogIndex(7) }, "01 07"),
        (SimulationClaim::Takeover { from: PlayerId(3) }, "02 03"),
        (SimulationClaim::TimedTouch { since, time }, "03 07 09 08"),
        (SimulationClaim::Grab { time }, "04 09 08"),
    ] {
        let nodes = nodes.clone();
        assert_mutation(
            Mutation::Simulate { nodes, claim },
            &format!("06 02  05  fb fb00  {bytes}"),
        );
    }
    assert_mutation(Mutation::EndScene { nodes }, "07 02  05  fb fb00");
    let shape = |path: &str, lane, value: Option<Value>| PropertyShape {
        path: path.to_owned(),
        lane,
        is_typed: value.is_some(),
        value,
    };
    let reshape = Reshape {
        node: NodeId(5),
        policy: Policy::default(),
        properties: vec![
            shape("a", Lane::Live, None),
            shape("b", Lane::Confirmed, Some(Value::Nil)),
        ],
        file: FILE,
    };
    assert_mutation(
        Mutation::Reshape(reshape),
        "08 05  00 01 00 00  02  01 61 01 00 00  01 62 00 01 01 00 01  07 09",
    );
    let values = vec![dormant()];
    assert_mutation(
        Mutation::SetDormant { node, values },
        "16 05  01  01 61  01 00  01 00 00",
    );
    assert_mutation(Mutation::NameLevel(level_name()), "17  01 61  07 09");
    let player = Some(PlayerId(7));
    assert_mutation(Mutation::Unban { player }, "11 01 07");
    assert_no_tag::<ClientMessage>(&[PROPOSE, "19"].concat());
}

#[test]
fn each_note_matches_golden_bytes() {
    let node = NodeId(7);
    assert_mutation(Note::Bundle(vec![1, 2]).into(), "18 00  02 01 02");
    let former = Former::new(node, PropertyId(3), &Value::Nil, &Value::Nil);
    let hash = hexadecimal::encode(&value_hash(&Value::Nil).to_le_bytes());
    let golden = format!("18 01  07 03  fd {hash}  01 01 00");
    assert_mutation(Note::Former(former).into(), &golden);
    assert_mutation(Note::Holds(vec![node]).into(), "18 02  01 07");
    assert_mutation(Note::Freed(vec![node]).into(), "18 03  01 07");
    assert_no_tag::<ClientMessage>(&[PROPOSE, "18 04"].concat());
}

/// Returns [`CUP`] with one line replaced by `bytes`. `comment` selects the line.
fn cup_with(comment: &str, bytes: &str) -> String {
    let lines = CUP.lines().map(|line| match line.split_once('#') {
        Some((_, found)) if found.trim().starts_with(comment) => bytes,
        _ => line,
    });
    let lines: Vec<&str> = lines.collect();
    assert!(lines.contains(&bytes), "no line has the comment {comment}");
    lines.join("\n")
}

/// Returns a proposal to spawn [`CUP`] that is cut off at the line with `comment` and continues
/// with `bytes`.
fn cup_until(comment: &str, bytes: &str) -> String {
    let cup = cup_with(comment, "|");
    let before = cup.split('|').next().unwrap_or_default();
    [PROPOSE, "00", before, bytes].concat()
}

#[test]
fn each_origin_matches_golden_bytes() {
    let origins = [
        (Origin::Authored, "00"),
        (
            Origin::listed(
                SpawnerId {
                    within: NodeId::ROOT,
                    spawner: NodeId(250),
                },
                251,
            ),
            "01 00 fa fb fb00 00 00",
        ),
        (
            Origin::Scene {
                spawner: SpawnerId {
                    within: NodeId::ROOT,
                    spawner: NodeId(3),
                },
                scene: 1,
                file: FILE,
            },
            "01 00 03 01 07 09",
        ),
        (Origin::Part, "02"),
        (Origin::PlayerData, "03"),
    ];
    for (origin, bytes) in origins {
        let spawn = Spawn { origin, ..cup() };
        let golden = ["00", &cup_with("origin", bytes)].concat();
        assert_mutation(Mutation::Spawn(spawn), &golden);
    }
    assert_no_tag::<ClientMessage>(&cup_until("origin", "04"));
}

#[test]
fn each_policy_option_matches_golden_bytes() {
    let accesses = [Access::Owner, Access::Anyone, Access::Server];
    let transfers = [Transfer::WhenFree, Transfer::Always, Transfer::ByOwner];
    let partings = [OnOwnerLeft::Release, OnOwnerLeft::Despawn];
    for (index, access) in accesses.into_iter().enumerate() {
        let policy = Policy {
            write: access,
            call: accesses[2 - index],
            transfer: transfers[index],
            on_owner_left: partings[index % 2],
            players_can_despawn: false,
            sticks: false,
            visibility: Default::default(),
            saved: 0,
        };
        let bytes = format!("0{index} 0{} 0{index} 0{}", 2 - index, index % 2);
        let spawn = Spawn { policy, ..cup() };
        let golden = ["00", &cup_with("policy", &bytes)].concat();
        assert_mutation(Mutation::Spawn(spawn), &golden);
    }
    let role = Role::new("vip");
    let policy = Policy {
        write: Access::Role(role),
        call: Access::Role(role),
        transfer: Transfer::Role(role),
        on_owner_left: OnOwnerLeft::Release,
        players_can_despawn: true,
        sticks: false,
        visibility: Default::default(),
        saved: 0,
    };
    let spawn = Spawn { policy, ..cup() };
    let bytes = "03 03 766970  03 03 766970  03 03 766970  04";
    let golden = ["00", &cup_with("policy", bytes)].concat();
    assert_mutation(Mutation::Spawn(spawn), &golden);
    for bytes in ["04", "00 04", "00 00 04", "00 00 00 08"] {
        assert_no_tag::<ClientMessage>(&cup_until("policy", bytes));
    }
}

#[test]
fn each_property_lane_matches_golden_bytes() {
    let property = |path: &str, lane, value| PropertySpec {
        path: path.to_owned(),
        lane,
        value,
    };
    let properties = vec![
        property("a", Lane::Confirmed, Value::Float(1.0)),
        property(":b", Lane::Live, Value::Vector2([1.0, -2.0])),
    ];
    let spawn = Spawn {
        properties,
        ..cup()
    };
    let bytes = "02
        01 61    00  09 03 000000000000f03f     # path, lane, value
        02 3a62  01  09 07 0000803f 000000c0";
    let golden = ["00", &cup_with("properties", bytes)].concat();
    assert_mutation(Mutation::Spawn(spawn), &golden);
    assert_no_tag::<ClientMessage>(&cup_until("properties", "01 00 02"));
}

//! Golden bytes of updates, and of the messages that shape a view.

use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    control,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    message::{ClientMessage, NodeEntry, PlayerEntry, ServerMessage},
    mutation::{Addition, Mutation, OnOwnerLeft, ParentRef, Receivers},
    presence::Presence,
    short_text::Role,
    simulation::Simulator,
    update::{Cause, Update, ViewChange},
    value::Value,
    view::{Audience, Location, Observers, Team, Visibility, VisibilityChange},
    whereabouts::{
        Destination, LevelEntry, LevelText, MAX_OPEN_SCENES, OpenScene, Round, SceneKey,
        Whereabouts,
    },
};

use crate::{
    golden::{PROPOSE, assert_frame, assert_no_tag, hex, propose},
    messages::appended,
    mutations::{CUP, cup},
};

const NODE: NodeId = NodeId(3);
const PLAYER: PlayerId = PlayerId(7);
const VISIBILITY: &str = "00 02 01 0176 fb 2c01 05 # is public, team, role, radius, owner only\n";

fn visibility() -> Visibility {
    Visibility {
        is_public: false,
        team: Team(2),
        role: Some(Role::new("v")),
        radius_cm: 300,
        owner_only: 0b101,
    }
}

pub(crate) fn update(cause: Cause, changes: Vec<ViewChange>) -> Update {
    Update {
        log_index: LogIndex(5),
        hlc: HlcTimestamp(6),
        cause,
        changes: changes.into(),
        is_last: true,
    }
}

#[test]
fn each_cause_matches_golden_bytes() {
    let proposal = Cause::Proposal {
        player: PLAYER,
        seq: ClientSeq(2),
    };
    for (cause, golden) in [
        (proposal, "00 07 02"),
        (Cause::Entry, "01"),
        (Cause::Range, "02"),
    ] {
        assert_frame(
            &ServerMessage::Update(update(cause, Vec::new())),
            &[
                "03 05 06 # Update, index, hlc\n",
                golden,
                " 00 01 # changes, is last",
            ]
            .concat(),
        );
    }
    assert_no_tag::<ServerMessage>("03 05 06 04");
}

#[test]
fn each_view_change_matches_golden_bytes() {
    let audience = Box::new(Audience {
        visibility: visibility(),
        players: vec![PLAYER],
    });
    let entry = Box::new(NodeEntry {
        last_toucher: Default::default(),
        spawn: cup(),
        versions: Vec::new(),
        simulator: Simulator::default(),
        moved_from: None,
        audience: Some(audience.clone()),
        location: None,
        attachment: Some(attachment()),
        is_gift: true,
        round: Default::default(),
    });
    let entry_bytes = [
        CUP,
        "\n00  00 00  00  01 ",
        VISIBILITY,
        "01 07  00  01  00 00  01 ",
        ATTACHMENT,
        "\n00",
    ]
    .concat();
    let player = PlayerEntry {
        player: PLAYER,
        name: "Bo".to_owned(),
        hosts: false,
        host_rights: true,
        identity: None,
        roles: Vec::new(),
        team: Team(2),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    };
    let changes: [(_, &[&str]); _] = [
        (
            ViewChange::Set {
                node: NODE,
                property: PropertyId(4),
                value: Value::Nil,
            },
            &["00 03 04 01 00"],
        ),
        (
            ViewChange::Call {
                node: NODE,
                method: "m".to_owned(),
                arguments: vec![Value::Nil],
                caller: PLAYER,
                receivers: Receivers::Others,
            },
            &["01 03 016d 01 0100 07 01"],
        ),
        (ViewChange::Enter(entry.clone()), &["02 ", &entry_bytes]),
        (ViewChange::Leave(NODE), &["03 03"]),
        (ViewChange::Despawn(NODE), &["04 03"]),
        (ViewChange::EndScene(vec![NODE]), &["05 01 03"]),
        (
            ViewChange::Reparent {
                node: NODE,
                parent: ParentRef {
                    anchor: NodeId(2),
                    path: "p".to_owned(),
                },
                is_detached: true,
            },
            &["06 03 02 0170 01"],
        ),
        (ViewChange::Reshape(entry), &["07 ", &entry_bytes]),
        (
            ViewChange::Owner {
                node: NODE,
                owner: PLAYER,
                is_gift: true,
            },
            &["08 03 07 01"],
        ),
        (
            ViewChange::Simulator(
                NODE,
                Simulator {
                    since: LogIndex(4),
                    player: PLAYER,
                },
            ),
            &["09 03 04 07"],
        ),
        (
            ViewChange::Audience(NODE, audience),
            &["0a 03 ", VISIBILITY, "01 07"],
        ),
        (
            ViewChange::Locate(NODE, Some(Location::At([1.0, 0.0, -2.0]))),
            &["0b 03 01 00 0000803f 00000000 000000c0"],
        ),
        (
            ViewChange::Player(Box::new(player)),
            &["0c 07 02426f 00 01 00 00 02 00 00 00 00"],
        ),
        (ViewChange::Team(PLAYER, Team(2)), &["0d 07 02"]),
        (ViewChange::Muted(PLAYER, true), &["12 07 01"]),
        (
            ViewChange::Whereabouts(PLAYER, whereabouts()),
            &["11 07 01 0161 01 0102010501 0162 03 04 0163 0000 00"],
        ),
        (
            ViewChange::Level(
                SceneKey(1),
                Some(LevelEntry {
                    round: 2,
                    authority: PLAYER,
                    referee: PlayerId(8),
                    is_started: true,
                }),
            ),
            &["13 01 01 02 07 08 01"],
        ),
        (ViewChange::Round(NODE, ROUND), &["14 03 01 02"]),
        (ViewChange::Attachment(NODE, None), &["15 03 00"]),
        (
            ViewChange::Attachment(NODE, Some(attachment())),
            &["15 03 01 ", ATTACHMENT],
        ),
        (ViewChange::Presence(PLAYER, Presence::Away), &["16 07 01"]),
        (ViewChange::Host(PLAYER), &["0e 07"]),
        (ViewChange::PlayerLeft(PLAYER), &["0f 07"]),
        (
            ViewChange::Edit {
                node: NODE,
                property: PropertyId(4),
                base: LogIndex(2),
                edit: appended(),
            },
            &["10 03 04 02  08 040465 c90102 0221"],
        ),
    ];
    for (change, golden) in changes {
        let golden = golden.concat();
        assert!(hex(&golden).len() <= change.weight(), "{change:?}");
        assert_frame(
            &ServerMessage::Update(update(Cause::Entry, vec![change])),
            &["03 05 06 01 01\n", &golden, "\n01"].concat(),
        );
    }
}

#[test]
fn the_frames_of_an_update_have_no_spare_capacity() {
    for (count, bytes) in [(1, 1), (1, 3_000), (20, 10_000)] {
        let set = ViewChange::Set {
            node: NODE,
            property: PropertyId(0),
            value: Value::PackedByteArray(vec![7; bytes]),
        };
        control::encode_update(update(Cause::Entry, vec![set; count]), |frame| {
            let buffer = frame.try_into_mut().unwrap();
            assert_eq!(buffer.capacity(), buffer.len());
        })
        .unwrap();
    }
}

#[test]
fn a_large_update_is_split_into_frames_in_order() {
    let set = |number| ViewChange::Set {
        node: NODE,
        property: PropertyId(0),
        value: Value::PackedByteArray(vec![number; 10_000]),
    };
    let changes: Vec<_> = (0..20).map(set).collect();
    let mut parts = Vec::new();
    control::encode_update(
        update(Cause::Entry, changes.clone()),
        |frame| match control::decode(&frame) {
            Ok(ServerMessage::Update(part)) => parts.push(part),
            other => panic!("{other:?}"),
        },
    )
    .unwrap();
    assert_eq!(parts.iter().position(|part| part.is_last), Some(4));
    assert_eq!(
        parts
            .into_iter()
            .flat_map(|part| part.changes)
            .collect::<Vec<_>>(),
        changes
    );
}

#[test]
fn each_step_that_shapes_a_view_matches_golden_bytes() {
    let set = |change| Mutation::SetVisibility { node: NODE, change };
    for (step, golden) in [
        (set(VisibilityChange::Public(true)), "0a 03 00 01"),
        (
            set(VisibilityChange::Player(PLAYER, true)),
            "0a 03 01 07 01",
        ),
        (set(VisibilityChange::Team(Team(2))), "0a 03 02 02"),
        (set(VisibilityChange::Radius(300)), "0a 03 03 fb 2c01"),
        (
            Mutation::SetTeam {
                player: PLAYER,
                team: Team(2),
            },
            "0b 07 02",
        ),
        (
            Mutation::SetMuted {
                player: PLAYER,
                is_muted: true,
            },
            "0d 07 01",
        ),
        (Mutation::EndRound(ROUND), "12 01 02"),
        (
            Mutation::SetWhereabouts(whereabouts()),
            "0f 01 0161 01 0102010501 0162 03 04 0163 0000 00",
        ),
        (
            Mutation::Kick {
                player: PLAYER,
                reason: synced_protocol::short_text::Reason::new("a"),
                ban_s: 60,
            },
            "0e 07 01 61 3c",
        ),
        (
            Mutation::Unban {
                player: Some(PLAYER),
            },
            "11 01 07",
        ),
        (
            Mutation::Locate {
                nodes: vec![(NODE, Location::Left([0.0; 3], [1, -1, 64]))],
            },
            "0c 01 03 01 00000000 00000000 00000000 02 01 80",
        ),
        (
            Mutation::Attach {
                node: NODE,
                attachment: attachment(),
                beside: PLAYER,
            },
            &["13 03 ", ATTACHMENT, " 07"].concat(),
        ),
        (
            Mutation::Detach {
                node: NODE,
                player: PLAYER,
            },
            "14 03 07",
        ),
    ] {
        assert_frame(&propose(step), &[PROPOSE, golden].concat());
    }
}

#[test]
fn a_policy_has_a_visibility_only_if_its_flag_says_so() {
    let reshape = |visibility| {
        propose(Mutation::Reshape(synced_protocol::mutation::Reshape {
            node: NODE,
            policy: synced_protocol::mutation::Policy {
                visibility,
                ..Default::default()
            },
            properties: Vec::new(),
            file: Default::default(),
        }))
    };
    assert_frame(
        &reshape(Visibility::OPEN),
        &[PROPOSE, "08 03  00 01 00 00  00  00 00"].concat(),
    );
    assert_frame(
        &reshape(visibility()),
        &[PROPOSE, "08 03  00 01 00 02 ", VISIBILITY, "00  00 00"].concat(),
    );
}

#[test]
fn observers_are_limited_in_number_and_range() {
    assert_frame(
        &ClientMessage::Observe(Observers::new([[1.0, 0.0, -2.0]])),
        "08 01 0000803f 00000000 000000c0",
    );
    let hostile = [
        "08 07 0000c07f 00000000 00000000 0000807f 00000000 00000000 ",
        &"00".repeat(5 * 12),
    ]
    .concat();
    assert_eq!(
        control::decode(&hex(&hostile)),
        Ok(ClientMessage::Observe(Observers::new([[0.0; 3]; 4])))
    );
}

const ROUND: Round = Round {
    level: SceneKey(1),
    number: 2,
};

fn whereabouts() -> Box<Whereabouts> {
    Box::new(Whereabouts {
        level: SceneKey(1),
        level_file: LevelText::new("a"),
        scenes: vec![OpenScene {
            round: ROUND,
            is_level: true,
            visit: 5,
            has_started: true,
        }],
        scope: LevelText::new("b"),
        scope_file: SceneKey(3),
        destination: Destination {
            number: 4,
            file: LevelText::new("c"),
            ends: Default::default(),
        },
        keeps_levels: false,
    })
}

#[test]
fn the_list_of_open_scenes_is_limited() {
    let decode = |count| {
        let mut report = whereabouts();
        report.scenes = vec![OpenScene::default(); count];
        control::decode::<ClientMessage>(
            &control::encode(&propose(Mutation::SetWhereabouts(report))).unwrap(),
        )
    };
    assert!(decode(MAX_OPEN_SCENES).is_ok());
    assert!(decode(MAX_OPEN_SCENES + 1).is_err());
}

#[test]
fn an_addition_matches_golden_bytes() {
    let step = Mutation::Add(Addition {
        node: NODE,
        property: PropertyId(2),
        amount: Value::Nil,
        sum_min: 1.0,
        sum_max: f64::INFINITY,
    });
    let golden = "10 03 02 01 00 000000000000f03f 000000000000f07f";
    assert_frame(&propose(step), &[PROPOSE, golden].concat());
}

const ATTACHMENT: &str = "
    02 01 61  01  07                    # holder, kind, player
    0000803f 00000000 00000000          # position
    00000000 00000000 00000000 0000803f # rotation
    09  01  00  00                      # since, coupling, is streamed, second hand
    00  00  01                          # partner, is shared, travels
";

fn attachment() -> Box<Attachment> {
    let holder = ParentRef {
        anchor: NodeId(2),
        path: "a".to_owned(),
    };
    let mut mount = Mount::new(holder, HolderKind::Socket, PLAYER);
    (mount.offset.position[0], mount.since.0) = (1.0, 9);
    mount.coupling = synced_protocol::attachment::Coupling::Loose;
    Box::new(Attachment {
        travels: true,
        ..Attachment::new(mount)
    })
}

#[test]
fn a_node_goes_with_its_maker_or_its_owner_but_not_with_both() {
    let policy = synced_protocol::mutation::Policy {
        on_owner_left: OnOwnerLeft::DespawnWithMaker,
        ..Default::default()
    };
    let reshape = synced_protocol::mutation::Reshape {
        node: NODE,
        policy,
        properties: Vec::new(),
        file: Default::default(),
    };
    assert_frame(
        &propose(Mutation::Reshape(reshape)),
        &[PROPOSE, "08 03  00 01 00 10  00  00 00"].concat(),
    );
    let both = hex(&[PROPOSE, "08 03  00 01 00 11  00  00 00"].concat());
    assert!(control::decode::<ClientMessage>(&both).is_err());
}

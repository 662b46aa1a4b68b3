//! Decoding allocates at most a small multiple of the input size, regardless of the lengths that
//! the input claims.

use allocation_counter::measure;
use proptest::prelude::*;
use synced_protocol::{
    control,
    id::{LogIndex, NodeId, PlayerId, PropertyId, ServerId, Term},
    limits::{MAX_FRAME_BYTES, MAX_VALUE_BYTES},
    live::Datagram,
    message::{
        ClientMessage, Game, Hello, JoinKey, Leader, LiveEntry, LivePose, NodeEntry, PlayerEntry,
        Refusal, ServerEntry, ServerMessage, SignedToken, SnapshotPart,
    },
    mutation::{Guard, Mutation, ParentRef, Receivers, Transaction},
    room::RoomRequest,
    value::Value,
    versions::Release,
};
use synced_protocol::{
    update::{Cause, Update, ViewChange},
    view::{Audience, Visibility},
};

use crate::rooms;
use crate::{
    between_rooms,
    golden::{dump, hex},
    mutations::cup,
};

/// Each byte of a value may be one array item, and arrays are allocated once.
const VALUE_BYTES_PER_BYTE: usize = size_of::<Value>();
/// A despawn has the highest ratio of memory to encoded size, at two bytes per mutation. While a
/// list grows, its old buffer of half the size is also allocated.
const FRAME_BYTES_PER_BYTE: usize = 3 * size_of::<Mutation>() / 2;
/// A fixed allowance for the initial capacity of nested lists and for an error message.
const FRAME_BYTES_AT_ONCE: usize = 1024;

fn allocated(read: impl FnOnce()) -> usize {
    measure(read).bytes_max as usize
}

fn assert_frame_bounded(frame: &[u8]) {
    let client = allocated(|| drop(control::decode::<ClientMessage>(frame)));
    let server = allocated(|| drop(control::decode::<ServerMessage>(frame)));
    let bound = FRAME_BYTES_AT_ONCE + FRAME_BYTES_PER_BYTE * frame.len();
    assert!(
        client.max(server) <= bound,
        "{client} and {server} bytes for {} that begin with {}",
        frame.len(),
        dump(&frame[..frame.len().min(40)])
    );
}

fn assert_value_bounded(value: &[u8]) {
    let allocated = allocated(|| drop(Value::from_bytes(value)));
    assert!(
        allocated <= VALUE_BYTES_PER_BYTE * value.len(),
        "{allocated} bytes for {} that begin with {}",
        value.len(),
        dump(&value[..value.len().min(40)])
    );
}

/// Returns messages that together cover every list and string field.
fn frames() -> Vec<Vec<u8>> {
    let game = || Game {
        name: "cup".to_owned(),
        version: "1".to_owned(),
    };
    let hello = ClientMessage::Hello(Hello {
        game: game(),
        player_name: "Ann".to_owned(),
        key: JoinKey([0x4b; 16]),
        resume: None,
        token: SignedToken::default(),
        device: None,
        seen: Default::default(),
        room: RoomRequest::Default,
        observers: Default::default(),
        has_world: false,
        release: Release::OURS,
    });
    let refused = ServerMessage::Refused(Refusal::Game {
        server: game(),
        client: game(),
    });
    [
        control::encode(&hello),
        control::encode(&refused),
        control::encode(&every_mutation()),
        control::encode(&every_list_of_a_snapshot()),
        control::encode(&update()),
        control::encode(&leader_status()),
        control::encode(&rooms::quick_match()),
        control::encode(&rooms::list()),
        control::encode(&between_rooms::proposal()),
        control::encode(&between_rooms::committed()),
        control::encode(&between_rooms::prepare_in_home()),
    ]
    .map(|frame| frame.unwrap().to_vec())
    .to_vec()
}

fn every_mutation() -> ClientMessage {
    let node = NodeId(1);
    let value = || Value::Array(vec![Value::String("x".to_owned())]);
    let steps = vec![
        Mutation::Spawn(cup()),
        Mutation::Reparent {
            node,
            parent: ParentRef {
                anchor: node,
                path: "a".to_owned(),
            },
        },
        Mutation::SetProperties {
            node,
            properties: vec![(PropertyId(0), value())],
        },
        Mutation::Call {
            node,
            method: "b".to_owned(),
            arguments: vec![value()],
            receivers: Receivers::Everyone,
        },
    ];
    ClientMessage::Propose {
        seq: Default::default(),
        transaction: Transaction {
            guards: vec![Guard::Exists { node }],
            steps,
        },
    }
}

fn every_list_of_a_snapshot() -> ServerMessage {
    ServerMessage::Snapshot(SnapshotPart {
        log_index: LogIndex(1),
        hlc: Default::default(),
        players: vec![PlayerEntry {
            player: PlayerId(1),
            name: "Ann".to_owned(),
            hosts: false,
            roles: Vec::new(),
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        }],
        nodes: vec![NodeEntry {
            last_toucher: Default::default(),
            moved_from: None,
            is_gift: false,
            spawn: cup(),
            versions: vec![LogIndex(1)],
            simulator: Default::default(),
            audience: None,
            location: None,
            attachment: None,
            round: Default::default(),
        }],
        despawned: vec![NodeId(2).into()],
        live: vec![LiveEntry {
            node: NodeId(1),
            property: PropertyId(0),
            stamp: Default::default(),
            value: Value::Nil,
        }],
        poses: vec![LivePose {
            node: NodeId(1),
            sent_at: Default::default(),
            batch: vec![1, 2],
        }],
        last: true,
        host: PlayerId::SERVER,
        levels: Vec::new(),
    })
}

fn leader_status() -> ServerMessage {
    let server = ServerEntry {
        server: ServerId(1),
        address: "a:1".to_owned(),
        is_up: true,
    };
    ServerMessage::Leader(Leader {
        from: ServerId(1),
        term: Term(1),
        leader: Some(ServerId(1)),
        serves: true,
        go_to: None,
        servers: vec![server],
        room: None,
    })
}

fn update() -> ServerMessage {
    let value = Value::Array(vec![Value::String("x".to_owned())]);
    let audience = Audience {
        visibility: Visibility::OPEN,
        players: vec![PlayerId(1)],
    };
    let changes = vec![
        ViewChange::Set {
            node: NodeId(1),
            property: PropertyId(0),
            value: value.clone(),
        },
        ViewChange::Call {
            node: NodeId(1),
            method: "m".to_owned(),
            arguments: vec![value],
            caller: PlayerId(1),
            receivers: Default::default(),
        },
        ViewChange::EndScene(vec![NodeId(1)]),
        ViewChange::Audience(NodeId(1), Box::new(audience)),
    ];
    ServerMessage::Update(Update {
        log_index: LogIndex(2),
        hlc: Default::default(),
        cause: Cause::Entry,
        changes: changes.into(),
        is_last: true,
    })
}

#[test]
fn a_large_number_anywhere_in_a_frame_allocates_little() {
    let claims = [
        "fa",
        "fb ffff",
        "fc ffffff7f",
        "fc ffffffff",
        "fd ffffffffffffff0f",
        "fd ffffffffffffffff",
    ];
    for frame in frames() {
        for (at, claim) in (0..frame.len()).flat_map(|at| claims.map(|claim| (at, hex(claim)))) {
            let before = &frame[..at];
            for after in [&[], &frame[at + 1..], &[0; 64]] {
                assert_frame_bounded(&[before, &claim, after].concat());
            }
        }
    }
}

/// Returns `beginning`, followed by `again` repeated as often as fits in `bytes`.
fn filled(beginning: &str, again: &str, bytes: usize) -> Vec<u8> {
    let mut filled = hex(beginning);
    let again = hex(again);
    while filled.len() + again.len() <= bytes {
        filled.extend(&again);
    }
    filled
}

#[test]
fn frames_of_the_smallest_items_allocate_little() {
    let claim = "fd ffffffffffffff0f";
    let lists = [
        // Proposals: guards, despawns, calls without arguments, properties, arguments.
        (format!("01 01 {claim}"), "00 01"),
        (format!("01 01 00 {claim}"), "01 01"),
        (format!("01 01 00 {claim}"), "05 01 00 00"),
        (format!("01 01 00 01 03 01 {claim}"), "00 01 00"),
        (format!("01 01 00 01 05 01 00 {claim}"), "01 00"),
        // Snapshots: players, nodes, tombstones, live values, input.
        (format!("02 01 01 {claim}"), "01 00 00"),
        (
            format!("02 01 01 00 {claim}"),
            "01 00 00 00 00 00 00 00 00 01 00 00",
        ),
        (format!("02 01 01 00 00 {claim}"), "01"),
        (format!("02 01 01 00 00 00 {claim}"), "01 00 00 01 00"),
        (format!("02 01 01 00 00 00 00 {claim}"), "01 00 00"),
        // Commits: final values.
        (format!("03 01 01 03 01 {claim}"), "01 00 00 01 00"),
    ];
    for (beginning, item) in lists {
        for bytes in [20, 100, 1000, 5000, 40_000, MAX_FRAME_BYTES] {
            assert_frame_bounded(&filled(&beginning, item, bytes));
        }
    }
}

#[test]
fn values_of_the_smallest_items_allocate_little() {
    let contents = [
        ("1c ff7f", "00"),
        ("1d ff3f", "00"),
        ("17 ff7f", "00"),
        ("12 ff7f", "00"),
        ("1c ff7f", "1c 01 00"),
        ("1c ff7f", "1d 00"),
        (
            "1c ff7f 1c ff7f 1c ff7f 1c ff7f 1c ff7f 1c ff7f 1c ff7f 1c ff7f",
            "00",
        ),
        ("1c ff40", "1c 01 1c 01 1c 01 1c 01 1c 01 1c 01 1c 01 00"),
    ];
    for (beginning, item) in contents {
        for bytes in [20, 100, 1000, 8200, MAX_VALUE_BYTES] {
            assert_value_bounded(&filled(beginning, item, bytes));
        }
    }
    let honest = Value::Array(vec![Value::Nil; MAX_VALUE_BYTES - 4]);
    let mut bytes = Vec::new();
    honest.encode(&mut bytes);
    assert_value_bounded(&bytes);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn any_frame_allocates_little(
        bytes in prop::collection::vec(prop_oneof![0..6_u8, any::<u8>()], 0..400)
    ) {
        assert_frame_bounded(&bytes);
    }

    #[test]
    fn any_value_allocates_little(
        bytes in prop::collection::vec(prop_oneof![28..30_u8, 0..40_u8], 0..200)
    ) {
        assert_value_bounded(&bytes);
    }

    #[test]
    fn any_datagram_allocates_little(
        blocks in prop::collection::vec(
            (0..5_u8, any::<[u8; 8]>(), prop::collection::vec(0..32_u8, 0..60)),
            0..8,
        )
    ) {
        let mut bytes = vec![1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        for (kind, node, content) in blocks {
            bytes.push(kind);
            bytes.extend(node);
            bytes.extend(content);
        }
        let allocated = allocated(|| {
            if let Ok(Datagram::Up(live)) = Datagram::decode(&bytes) {
                live.blocks().for_each(drop);
            }
        });
        prop_assert!(allocated <= VALUE_BYTES_PER_BYTE * bytes.len());
    }
}

//! Golden bytes of transactions between rooms: for clients, in the log, and between servers.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, GroupId, LogIndex, NodeId, PlayerId, ReplicaId, ServerId, Term},
    identity::{PlayerIdentity, SignedToken},
    intent::{
        Abort, ExportedNode, ExportedScene, Intent, IntentCopy, LocalPart, Locks, MessageBody,
        Outcome, Record, RemotePart, Reservation, Rights, RoomRole, StoredIntent, TransactionId,
        TransactionMessage, Vote,
    },
    message::{Change, ClientMessage, LogEntry, ServerMessage},
    mutation::{Mutation, Rejection},
    network::NetworkHash,
    player_data::{SectionDigest, SectionRef, SectionValues, SectionWrite},
    refusal::GameId,
    replica::ReplicaPart,
    room::Password,
    room_part::{Action, Comparison, Operation, PartPath, RoomPart, SceneTransfer},
    short_text::Role,
    time::Micros,
    value::Value,
};

use crate::{
    golden::{PROPOSE, assert_frame, assert_no_tag, propose},
    mutations::{CUP, cup},
    replicas::assert_replica,
};

const TRANSACTION: TransactionId = TransactionId {
    started: HlcTimestamp(6),
    home: GroupId(2),
    term: Term(3),
};
const ID: &str = "06 02 03 # started, home, term\n";
const RIGHTS: &str = "07 01 08 01 03 766970 # player, acts as server, network, roles\n";
const DESPAWN: &str = "00 01 01 03 # no guards, one mutation\n";
const IDENTITY: &str = "1d1d1d1d 1d1d1d1d 1d1d1d1d 1d1d1d1d\n";

fn rights() -> Rights {
    Rights {
        player: PlayerId(7),
        acts_as_server: true,
        network: NetworkHash(8),
        roles: vec![Role::new("vip")],
    }
}

fn local_part() -> LocalPart {
    LocalPart {
        rights: rights(),
        transaction: Mutation::Despawn { node: NodeId(3) }.into(),
    }
}

fn part_path() -> PartPath {
    PartPath {
        scene: NodeId(4),
        path: "b".to_owned(),
    }
}

fn operation(action: Action) -> Operation {
    Operation {
        path: "a".to_owned(),
        action,
    }
}

fn reservation() -> Reservation {
    Reservation {
        identity: PlayerIdentity([0x1d; 16]),
        network: NetworkHash(7),
        nodes: vec![NodeId(5)],
        gifts: vec![NodeId(5)],
    }
}

fn intent(role: RoomRole) -> Intent {
    Intent {
        id: TRANSACTION,
        part: local_part(),
        role,
    }
}

const fn commit(change: Change) -> LogEntry {
    LogEntry::new(HlcTimestamp(6), change)
}

fn section() -> SectionRef {
    SectionRef {
        mirror: NodeId(5),
        identity: PlayerIdentity([0x1d; 16]),
        keys: vec!["k".to_owned()],
        known: Some(SectionDigest([0x1d; 32])),
    }
}

fn section_bytes() -> String {
    ["05", IDENTITY, "01 01 6b  01", IDENTITY, IDENTITY].concat()
}

fn remote_part() -> RemotePart {
    let node = ExportedNode {
        spawn: cup(),
        part: Some(part_path()),
        is_owned: true,
        is_gift: true,
        is_hidden: false,
        dormant: Vec::new(),
    };
    RemotePart {
        room: GroupId(9),
        game: GameId(12),
        index: 1,
        rights: rights(),
        identity: Some(PlayerIdentity([0x1d; 16])),
        is_destination: true,
        operations: vec![operation(Action::Despawn)],
        scenes: vec![ExportedScene {
            parent: "p".to_owned(),
            spawner_scene: "s".to_owned(),
            nodes: vec![node],
        }],
        sections: vec![SectionWrite {
            section: section(),
            values: vec![None],
        }],
    }
}

/// Format 22 has neither the file of a scene nor its dormant values.
fn remote_part_bytes(is_format_22: bool) -> String {
    let (cup, dormant) = if is_format_22 {
        (CUP.replace("e803 00 00", "e803"), "")
    } else {
        (CUP.to_owned(), "00")
    };
    let lists = "01                   # is destination
                 01  01 61  05        # operations
                 01  01 70  01 73  01 # scenes: parent, spawner scene, nodes\n";
    [
        "09 0c 01 # room, game, index\n",
        RIGHTS,
        "01",
        IDENTITY,
        lists,
        &cup,
        "01 04 01 62  01 01 00 # part, is owned, is gift, is hidden\n",
        dormant,
        "01",
        &section_bytes(),
        "01 00 # sections: values\n",
    ]
    .concat()
}

pub(crate) fn proposal() -> ClientMessage {
    let name = || "b".to_owned();
    let require = |comparison| Action::Require {
        property: name(),
        comparison,
        value: Value::Nil,
    };
    let actions = [
        Action::RequireExists,
        require(Comparison::Equal),
        require(Comparison::AtLeast),
        require(Comparison::AtMost),
        Action::Set {
            property: name(),
            value: Value::Nil,
        },
        Action::Add {
            property: name(),
            value: Value::Nil,
        },
        Action::Call {
            method: name(),
            arguments: vec![Value::Nil],
        },
        Action::Despawn,
    ];
    propose(Mutation::InRoom(Box::new(RoomPart {
        room: "r".to_owned(),
        password: Password("pw".to_owned()),
        token: SignedToken("a.".to_owned()),
        is_destination: true,
        operations: actions.map(operation).into(),
        transfers: vec![SceneTransfer {
            node: NodeId(3),
            parent: "p".to_owned(),
            spawner_scene: "s".to_owned(),
            parts: vec![part_path()],
        }],
    })))
}

pub(crate) fn committed() -> ServerMessage {
    ServerMessage::Outcome {
        seq: ClientSeq(1),
        outcome: Outcome::Committed {
            arrived: vec![NodeId(5)],
        },
    }
}

pub(crate) fn prepare_in_home() -> LogEntry {
    let role = RoomRole::Home {
        seq: ClientSeq(1),
        parts: vec![remote_part()],
    };
    commit(Change::BetweenRooms(Box::new(Record::Prepare(intent(
        role,
    )))))
}

#[test]
fn a_part_with_every_action_matches_golden_bytes() {
    let golden = "
        09  01 72  02 7077  02 612e  01 # in room: room, password, token, is destination
        08                              # operations: path, action
        01 61  00                       # require exists
        01 61  01  01 62  00  01 00     # require: property, comparison, value
        01 61  01  01 62  01  01 00
        01 61  01  01 62  02  01 00
        01 61  02  01 62  01 00         # set: property, value
        01 61  03  01 62  01 00         # add: property, value
        01 61  04  01 62  01  01 00     # call: method, arguments
        01 61  05                       # despawn
        01  03  01 70  01 73            # transfers: node, parent, spawner scene
        01  04  01 62                   # parts: scene, path";
    assert_frame(&proposal(), &[PROPOSE, golden].concat());
    for action in ["06", "01 00 03"] {
        assert_no_tag::<ClientMessage>(&[PROPOSE, "09 00 00 00 00 01 00", action].concat());
    }
}

#[test]
fn each_answer_matches_golden_bytes() {
    let (seq, hlc) = (ClientSeq(1), HlcTimestamp(6));
    assert_frame(&ServerMessage::Decided { seq, hlc }, "07 01 06");
    assert_frame(
        &committed(),
        "08 01  00  01 05 # Outcome, seq, committed: arrived",
    );
    let outcome = Outcome::Aborted(Abort {
        part: Some(0xfc),
        reason: Rejection::TooMany,
    });
    assert_frame(
        &ServerMessage::Outcome { seq, outcome },
        "08 01  01  01 fc  0b # aborted: part, reason",
    );
    assert_no_tag::<ServerMessage>("08 01 02");
}

#[test]
fn each_record_matches_golden_bytes() {
    let (id, reason, player) = (TRANSACTION, Rejection::TooMany, PlayerId(7));
    let prepare = [
        "06  08  00",
        ID,
        RIGHTS,
        DESPAWN,
        "00 01 01 # home: seq, parts\n",
    ];
    assert_frame(
        &prepare_in_home(),
        &(prepare.concat() + &remote_part_bytes(false)),
    );
    let role = RoomRole::Participant {
        rooms: vec![GroupId(9)],
        arrived: vec![NodeId(4)],
        reservation: Some(reservation()),
    };
    let participant = [
        "00",
        ID,
        RIGHTS,
        DESPAWN,
        "01  01 09  01 04  01",
        IDENTITY,
        "07 01 05 01 05",
    ];
    let (seq, abort) = (ClientSeq(1), Abort { part: None, reason });
    let outcome = Outcome::Aborted(abort);
    let records: [(_, &[&str]); 7] = [
        (Record::Prepare(intent(role)), &participant),
        (Record::Prevent { id, reason }, &["01", ID, "0b"]),
        (Record::Refuse { player, seq, abort }, &["02 07 01 00 0b"]),
        (Record::Resolve { id, outcome }, &["03", ID, "01 00 0b"]),
        (Record::Forget(vec![id]), &["04 01", ID]),
        (Record::Claim(player), &["05 07"]),
        (Record::Seal(Micros(9)), &["06 09"]),
    ];
    for (record, golden) in records {
        let entry = LogEntry::new(HlcTimestamp(6), Change::BetweenRooms(Box::new(record)));
        assert_replica(&entry, &["06 08", &golden.concat()].concat());
    }
}

#[test]
fn each_stored_intent_matches_golden_bytes() {
    let id = TRANSACTION;
    let totals = StoredIntent::Totals {
        horizon: Micros(1),
        sealed_until: Micros(2),
        last_spawn_counter: 3,
    };
    let [read, written, anchors, moved] = [2, 3, 4, 5].map(|node| vec![NodeId(node)]);
    let role = RoomRole::Home {
        seq: ClientSeq(1),
        parts: Vec::new(),
    };
    let open = StoredIntent::Open(
        Box::new(intent(role)),
        Locks {
            read,
            written,
            anchors,
            moved,
        },
    );
    let items: [(_, &[&str]); 6] = [
        (totals, &["00  01 02 03"]),
        (
            open,
            &[
                "01",
                ID,
                RIGHTS,
                DESPAWN,
                "00 01 00  01 02  01 03  01 04  01 05",
            ],
        ),
        (
            StoredIntent::Finished(id, Rejection::TooMany),
            &["02", ID, "0b"],
        ),
        (
            StoredIntent::Committed(id, vec![GroupId(9)]),
            &["03", ID, "01 09"],
        ),
        (
            StoredIntent::Last(PlayerId(7), ClientSeq(1), None),
            &["04 07 01 00"],
        ),
        (
            StoredIntent::Reserved(reservation(), Micros(9)),
            &["05", IDENTITY, "07 01 05 01 05  09"],
        ),
    ];
    for (item, golden) in items {
        assert_replica(
            &ReplicaPart::Intents(vec![item]),
            &["04 01", &golden.concat()].concat(),
        );
    }
}

#[test]
fn each_message_between_rooms_matches_golden_bytes() {
    let copy = || IntentCopy {
        replica: ReplicaId(1),
        term: Term(2),
        index: LogIndex(3),
        quorum: 4,
        arrived: vec![NodeId(5)],
    };
    let prepare = MessageBody::Prepare {
        part: Box::new(remote_part()),
        rooms: vec![GroupId(9)],
    };
    let bodies = [
        (
            prepare,
            &*["00", &remote_part_bytes(true), "01 09"].concat(),
        ),
        (
            MessageBody::Vote(Vote::Yes(vec![NodeId(5)])),
            "01  00  01 05",
        ),
        (
            MessageBody::Vote(Vote::No(Rejection::TooMany)),
            "01  01  0b",
        ),
        (MessageBody::Appended(copy()), "02  01 02 03 04  01 05"),
        (MessageBody::Stored(copy()), "03  01 02 03 04  01 05"),
        (MessageBody::Resolve { is_committed: true }, "04 01"),
        (MessageBody::Resolved, "05"),
        (MessageBody::Inquire, "06"),
        (MessageBody::Yield, "07"),
        (
            MessageBody::Watch(Box::new(section())),
            &["08", &section_bytes()].concat(),
        ),
        (
            MessageBody::Section(Box::new(SectionValues {
                section: section(),
                values: vec![None],
            })),
            &["09", &section_bytes(), "01 00"].concat(),
        ),
    ];
    for (body, golden) in bodies {
        let message = TransactionMessage {
            id: TRANSACTION,
            from: GroupId(4),
            reply_to: ServerId(5),
            body,
        };
        assert_replica(&message, &[ID, "04 05", golden].concat());
    }
}

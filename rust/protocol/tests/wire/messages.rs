//! Golden bytes of the messages after the handshake.

use synced_protocol::{
    edit::Edit,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    identity::{Numbering, PlayerIdentity},
    message::{
        Change, ClientMessage, FinalValue, JoinKeyHash, LiveEntry, LivePose, LogEntry, NetworkHash,
        NodeEntry, PlayerEntry, ServerMessage, SnapshotPart,
    },
    mutation::{Guard, Lane, Mutation, PropertySpec, Transaction},
    presence::{AwayReport, Presence},
    short_text::Role,
    simulation::Simulator,
    time::Micros,
    value::Value,
};

use crate::{
    golden::{assert_frame, assert_no_tag},
    mutations::{CUP, cup},
};

#[test]
fn a_proposal_with_every_guard_matches_golden_bytes() {
    let node = NodeId(1);
    let transaction = Transaction {
        guards: vec![
            Guard::Exists { node },
            Guard::OwnerIs {
                node,
                owner: PlayerId(3),
            },
            Guard::VersionIs {
                node,
                property: PropertyId(4),
                version: LogIndex(5),
            },
            Guard::SpawnLimit {
                spawner: node,
                limit: 6,
            },
            Guard::ValueIs {
                node,
                property: PropertyId(4),
                hash: 7,
            },
            Guard::Seen(LogIndex(8)),
            Guard::Covers(2),
            Guard::WasAuthority(node),
        ],
        steps: vec![Mutation::Despawn { node }; 2],
    };
    let proposal = ClientMessage::Propose {
        seq: ClientSeq(9),
        transaction,
    };
    assert_frame(
        &proposal,
        "01              # Propose
         09              # seq
         08              # guards
         00 01           # exists: node
         01 01 03        # owner is: node, player
         02 01 04 05     # version is: node, property, index
         03 01 06        # spawn limit: spawner, limit
         04 01 04 07     # value is: node, property, hash
         05 08           # seen: index
         06 02           # covers: earlier proposals
         07 01           # was authority: node
         02              # mutations
         01 01           # despawn: node
         01 01",
    );
    assert_no_tag::<ClientMessage>("01 09 01 08");
}

/// The edit that appends "!" to a text of 100 bytes.
pub(crate) fn appended() -> Edit {
    let text = |end: &str| Value::String("a".repeat(100) + end);
    Edit::between(&text(""), &text("!")).unwrap()
}

#[test]
fn a_proposal_with_an_edit_matches_golden_bytes() {
    let write = Mutation::SetProperties {
        node: NodeId(1),
        properties: vec![(PropertyId(4), Value::Nil)],
    };
    let proposal = ClientMessage::ProposeEdits {
        seq: ClientSeq(9),
        transaction: write.into(),
        edits: vec![(0, appended())],
    };
    assert_frame(
        &proposal,
        "07 09              # ProposeEdits: seq
         00 01              # guards, mutations
         03 01 01 04 01 00  # set properties: node, one property, null
         01 00 08           # one edit: value 0, length
         04 04 65           # 2 new bytes: the type and length of the text
         c9 01 02           # 100 bytes of the base, from offset 2
         02 21              # 1 new byte",
    );
}

#[test]
fn a_leave_is_one_byte() {
    assert_frame(&ClientMessage::Leave, "02");
}

#[test]
fn an_away_message_matches_golden_bytes() {
    assert_frame(&ClientMessage::Away(AwayReport::new(true)), "06 01 01");
    assert_frame(&ClientMessage::Suspend, "0e");
}

#[test]
fn an_interest_message_matches_golden_bytes() {
    let interest = |wanted| ClientMessage::Interest {
        node: NodeId(300),
        wanted,
    };
    assert_frame(&interest(false), "03 fb 2c01 00 # Interest, node, wanted");
    assert_frame(&interest(true), "03 fb 2c01 01");
}

#[test]
fn a_snapshot_with_every_field_matches_golden_bytes() {
    let mut spawn = cup();
    spawn.properties = vec![PropertySpec {
        path: "a".to_owned(),
        lane: Lane::Live,
        value: Value::Nil,
    }];
    let part = SnapshotPart {
        log_index: LogIndex(12),
        hlc: HlcTimestamp(0x0123_4567_89ab_cdef),
        players: vec![PlayerEntry {
            player: PlayerId(1),
            name: "Ann".to_owned(),
            hosts: true,
            roles: vec![Role::new("vip")],
            host_rights: true,
            identity: Some(PlayerIdentity([0x1d; 16])),
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        }],
        nodes: vec![NodeEntry {
            last_toucher: Default::default(),
            spawn,
            versions: vec![LogIndex(11)],
            simulator: Simulator {
                since: LogIndex(9),
                player: PlayerId(1),
            },
            moved_from: Some(NodeId(7)),
            audience: None,
            location: None,
            attachment: None,
            is_gift: false,
            round: Default::default(),
        }],
        despawned: vec![NodeId(0x8000_0000_0000_0001).into()],
        live: vec![LiveEntry {
            node: NodeId(2),
            property: PropertyId(0),
            stamp: Micros(1000),
            value: Value::Bool(true),
        }],
        poses: vec![LivePose {
            node: NodeId(3),
            sent_at: Micros(1000),
            batch: vec![0xab, 0xcd, 0xef],
        }],
        last: true,
        host: PlayerId(1),
        levels: Vec::new(),
    };
    let without_property = CUP.replace("00 # properties", "");
    let golden = format!(
        "02                        # Snapshot
         0c                        # index
         fd efcdab8967452301       # hlc
         01                        # host
         01  01  03 416e6e  01  01 # players: player, name, hosts, host rights
         01 1d1d1d1d 1d1d1d1d 1d1d1d1d 1d1d1d1d # identity
         01 03 766970  00 00 00 00 00 # roles, team, returns, muted, presence, whereabouts
         01                        # nodes
         {without_property}
         01  01 61  01  01 00      # properties: path, lane, a value of one byte
         01  0b                    # versions
         09  01                    # simulator: since, player
         01  07  00  00  00        # moved from, audience, location, is gift
         00  00  00  00            # round, attachment, last toucher
         01  fd 0100000000000080 00 # despawned
         00                        # levels
         01  02  00  fb e803  02 0101 # live: node, property, stamp, a value of two bytes
         01  03  fb e803  03 abcdef # poses: node, sent at, a batch of three bytes
         01                        # last"
    );
    assert_frame(&ServerMessage::Snapshot(part), &golden);
}

#[test]
fn each_change_in_a_log_entry_matches_golden_bytes() {
    let commit = |change| LogEntry::new(HlcTimestamp(6), change);
    let transaction = Change::Transaction {
        player: PlayerId(1),
        seq: ClientSeq(2),
        transaction: Mutation::Despawn { node: NodeId(3) }.into(),
    };
    assert_frame(
        &commit(transaction),
        "06              # hlc
         00 01 02        # transaction: player, seq
         00 01 01 03     # no guards, one mutation, despawn: node",
    );
    let joined = Change::PlayerJoined {
        player: PlayerEntry {
            player: PlayerId(300),
            name: "Bo".to_owned(),
            hosts: false,
            roles: Vec::new(),
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        },
        key_hash: JoinKeyHash([0x4d; 16]),
        network: NetworkHash::UNKNOWN,
        admission: None,
    };
    assert_frame(
        &commit(joined),
        "06  01  fb 2c01  02 426f  00 00 00  00 00 00 00 00 00
         4d4d4d4d 4d4d4d4d 4d4d4d4d 4d4d4d4d  00  00",
    );
    let left = Change::PlayerLeft {
        player: PlayerId(7),
    };
    assert_frame(&commit(left), "06  02  07");
    let value = |node, property, newer_than, value| FinalValue {
        node: NodeId(node),
        property: PropertyId(property),
        newer_than: LogIndex(newer_than),
        value,
    };
    let final_values = Change::FinalValues {
        player: PlayerId(7),
        values: vec![
            value(0x1_0000_0002, 63, 4, Value::Vector2([1.0, -2.0])),
            value(3, 0, 251, Value::Nil),
        ],
    };
    assert_frame(
        &commit(final_values),
        "06  03  07                                     # final_values: player
         02                                                   # values: node, property, index, value
         fd 0200000001000000  3f  04       09 07 0000803f 000000c0
         03                   00  fb fb00  01 00",
    );
    let used = Change::TokenUsed {
        player: PlayerId(7),
        number: 3,
    };
    assert_frame(&commit(used), "06  04  07 03");
    let returned = Change::PlayerReturned {
        player: PlayerEntry {
            player: PlayerId(7),
            name: "Bo".to_owned(),
            hosts: false,
            host_rights: true,
            identity: None,
            roles: Vec::new(),
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        },
        key_hash: JoinKeyHash([0x4d; 16]),
        network: NetworkHash::UNKNOWN,
        admission: None,
        numbering: Numbering::after(3, ClientSeq(9)).unwrap(),
    };
    assert_frame(
        &commit(returned),
        "06  05  07  02 426f  00 01 00  00 00 00 00 00 00
         4d4d4d4d 4d4d4d4d 4d4d4d4d 4d4d4d4d  00  00
         fc 00000100  fc 00000001 # token used, last seq",
    );
    assert_frame(
        &commit(Change::HostChanged {
            player: PlayerId(7),
        }),
        "06  06  07",
    );
    assert_frame(
        &commit(Change::Restore {
            number: 2,
            part: vec![0xaa, 0xbb],
            is_last: true,
        }),
        "06  07  02  02 aabb  01",
    );
    let (level, player) = (Default::default(), PlayerId(7));
    assert_frame(
        &commit(Change::AuthorityChanged { level, player }),
        "06 09 00 07",
    );
    let presence = Presence::Absent;
    assert_frame(
        &commit(Change::PresenceChanged { player, presence }),
        "06 0a 07 02",
    );
    assert_no_tag::<LogEntry>("06 0b");
}

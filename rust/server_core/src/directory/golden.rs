//! Pins the bytes of every kind of entry and snapshot part in the baseline's format.

use std::{fmt::Debug, sync::Arc};

use synced_protocol::{
    control::Message,
    hexadecimal,
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    identity::PlayerIdentity,
    maintenance::Maintenance,
    message::{AccountHash, Game, JoinKeyHash, NetworkHash},
    replica,
    room::{RoomFilter, RoomInfo},
    short_text::ShortText,
    store::{MemberAddress, PeerAddress},
    time::Micros,
    versions::Format,
};

use super::{
    change::{DirectoryChange, DirectoryEntry, DirectoryPart, OpenRequest, RoomSearch},
    record::{CopyState, RoomRecord, RoomSettings, RoomStatus, RoomUsage, ServerRecord},
    versions::GameReach,
};
use crate::{
    bans::{Ban, BanTarget},
    gateway::{attempts::Requester, ledger::Holding},
    reports::{
        Evidence, PackedPose, Party, ReportChange, ReportHead, ReportPart, Track, TrackSample,
    },
};

const ROOM: GroupId = GroupId(2);
const SERVER: ServerId = ServerId(3);
const REPLICA: ReplicaId = ReplicaId::new(SERVER, 4);
const IDENTITY: PlayerIdentity = PlayerIdentity([5; 16]);
const ACCOUNT: AccountHash = AccountHash([6; 16]);

fn game() -> Game {
    Game {
        name: "cups".into(),
        version: "1".into(),
    }
}

fn servers() -> Vec<ServerRecord> {
    let peer = PeerAddress {
        server: SERVER,
        address: "a:1".into(),
    };
    vec![ServerRecord {
        address: MemberAddress {
            peer,
            players: "b:2".into(),
        },
        region: "eu".into(),
        is_leaving: true,
    }]
}

fn settings() -> RoomSettings {
    let info = RoomInfo {
        code: "KWDMXB".parse().unwrap(),
        name: "inn".into(),
        is_public: true,
        has_password: false,
        players: 0,
        players_max: 7,
        is_persistent: true,
        region: "us".into(),
        properties: Vec::new(),
    };
    RoomSettings {
        resume_grace: Some(Micros(9)),
        info,
        game: game(),
        is_named: true,
        is_operators: false,
        password: Some([8; 32]),
        replicas: 5,
        request: JoinKeyHash([9; 16]),
        creator: Some(Requester::Account(ACCOUNT)),
        data_room: Some(10),
    }
}

fn status() -> RoomStatus {
    let holding = Holding {
        memory: 11,
        queues: 12,
        disk: 13,
        rooms: 14,
        records: 39,
    };
    let saved = vec![(Some(Requester::Site(NetworkHash(15))), holding)];
    RoomStatus {
        members: vec![REPLICA],
        term: Term(16),
        index: LogIndex(17),
        players: 18,
        usage: RoomUsage {
            vacancies: 1,
            sites: 19,
            saved,
            bytes: 20,
            oldest_use: Some(Micros(40)),
        },
    }
}

fn ban(target: BanTarget) -> Ban {
    Ban::new("ann", target, Micros(21), "rude").unwrap()
}

fn maintenance() -> Maintenance {
    Maintenance {
        starts_at: Micros(22),
        ends_at: Micros(23),
        message: ShortText::new("soon"),
    }
}

fn report(evidence: Evidence) -> ReportPart {
    let party = |name: &str| Party {
        name: name.into(),
        identity: Some(IDENTITY),
    };
    let head = ReportHead {
        id: "r".into(),
        at: Micros(24),
        evidence_until: Micros(25),
        game: game().name,
        room: Some(settings().info.code),
        reporter: Some(party("ben")),
        site: None,
        reported: party("ann"),
        ban_target: BanTarget::Device(IDENTITY),
        reason: ShortText::new("loud"),
    };
    ReportPart::new(&Arc::new(head), &[Arc::new(evidence)], 0)
}

fn open(search: RoomSearch) -> DirectoryChange {
    DirectoryChange::Open(Box::new(OpenRequest {
        search,
        reach: GameReach::new(&game(), [game()].iter()),
        down: vec![SERVER],
        settings: settings(),
        servers: vec![REPLICA],
        rooms_max: 26,
        rooms_per_creator_max: 27,
    }))
}

fn changes() -> Vec<DirectoryChange> {
    vec![
        DirectoryChange::SetServers(servers()),
        DirectoryChange::ForgetServer(SERVER),
        open(RoomSearch::None),
        open(RoomSearch::ByName),
        open(RoomSearch::ByFilter {
            filter: RoomFilter::default(),
            has_size: true,
        }),
        DirectoryChange::Ban(Box::new(ban(BanTarget::Account(ACCOUNT)))),
        DirectoryChange::Unban(Box::new(ban(BanTarget::Network(NetworkHash(28))))),
        DirectoryChange::Visit(ROOM, Micros(29)),
        DirectoryChange::Place {
            room: ROOM,
            target: vec![SERVER],
            is_pinned: true,
        },
        DirectoryChange::SetDamaged {
            room: ROOM,
            server: SERVER,
            is_damaged: true,
        },
        DirectoryChange::SetCopy {
            room: ROOM,
            replica: REPLICA,
            state: CopyState::Missing,
        },
        DirectoryChange::SetVersion {
            room: ROOM,
            from: "1".into(),
            to: "2".into(),
        },
        DirectoryChange::SetDefaultGame(game()),
        DirectoryChange::Announce(maintenance()),
        DirectoryChange::Close {
            room: ROOM,
            until: Micros(30),
            only_if_empty: true,
        },
        DirectoryChange::Report(ROOM, status()),
        DirectoryChange::PlayerReports(ReportChange::Add(report(Evidence::Speech(vec![31])))),
        DirectoryChange::PlayerReports(ReportChange::Dismiss("r".into())),
        DirectoryChange::PlayerReports(ReportChange::ForgetReporter(IDENTITY)),
        DirectoryChange::RecordTime,
    ]
}

fn parts() -> [DirectoryPart; 4] {
    let room = RoomRecord {
        status: status(),
        is_reported: false,
        damaged: vec![ServerId(32)],
        incomplete: vec![(REPLICA, CopyState::Outdated)],
        reserved: (33, Micros(34)),
        created_at: Some(Micros(35)),
        visited_at: Some(Micros(36)),
        ..RoomRecord::new(ROOM, Some(Arc::new(settings())), vec![REPLICA])
    };
    let pose = PackedPose {
        position: [1.0, 2.0, 3.0],
        rotation: [1, 2, 3, -4],
    };
    let track = Track {
        name: "Hand".into(),
        samples: vec![TrackSample { time_ms: 37, pose }],
    };
    [
        DirectoryPart::Head {
            time: Micros(38),
            next_room: ROOM,
            servers: servers(),
            closed: vec![settings().info.code],
            default_game: Some(game()),
            maintenance: Some(Box::new(maintenance())),
        },
        DirectoryPart::Rooms(vec![room]),
        DirectoryPart::Bans(vec![ban(BanTarget::Device(IDENTITY))]),
        DirectoryPart::Reports(vec![report(Evidence::Movement(vec![track]))]),
    ]
}

/// Returns the message's bytes as a line, once they have decoded to the same message.
fn line<M: Message + Debug>(message: M) -> String {
    let bytes = replica::encode(Format::OLDEST_WRITTEN, &message).unwrap();
    assert_eq!(
        format!("{:?}", replica::decode::<M>(&bytes).unwrap()),
        format!("{message:?}")
    );
    hexadecimal::encode(&bytes) + "\n"
}

#[test]
fn every_entry_and_part_has_the_bytes_of_the_baseline() {
    let entries = changes().into_iter().map(|change| {
        line(DirectoryEntry {
            at: Micros(1),
            change,
        })
    });
    let lines: String = entries.chain(parts().map(line)).collect();
    assert!(
        lines == include_str!("../../../../tests/golden/directory.txt"),
        "the bytes are now:\n{lines}"
    );
}

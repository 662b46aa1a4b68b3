//! Golden bytes of the handshake.

use synced_protocol::{
    control::{self, FirstFrame, PROTOCOL_VERSION},
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, PlayerId, ServerId, Term},
    message::{
        ClientMessage, Game, Hello, JoinKey, Leader, Refusal, Resume, ResumeToken, ServerEntry,
        ServerMessage, SignedToken, TokenFault, Welcome,
    },
    room::RoomRequest,
    scene_file::WorldFiles,
    sketch::Epsilon,
    time::Micros,
    versions::Release,
};

use crate::golden::{assert_frame, assert_no_tag, dump, hex};

const HELLO: &str = "
    00              # Hello
    03 637570       # game name
    03 312e30       # game version
    03 416e6e       # player name
    4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b  # key
    00              # resume: none
    02 612e         # signed token
    00              # room: default
    00              # device key: none
    fb 0103 00 00   # seen, observers, has world
    01 02 fb2c01    # release
";

/// Puts `SYND`, the version and the filler before a message.
fn behind_preface(golden: &str) -> Vec<u8> {
    let version = PROTOCOL_VERSION.to_le_bytes();
    [&b"SYND"[..], &version, &[0xff; 10], &hex(golden)].concat()
}

fn game(version: &str) -> Game {
    Game {
        name: "cup".to_owned(),
        version: version.to_owned(),
    }
}

fn hello(resume: Option<Resume>) -> ClientMessage {
    ClientMessage::Hello(Hello {
        game: game("1.0"),
        player_name: "Ann".to_owned(),
        key: JoinKey([0x4b; 16]),
        resume,
        token: SignedToken("a.".to_owned()),
        device: None,
        seen: HlcTimestamp(0x0301),
        room: RoomRequest::Default,
        observers: Default::default(),
        has_world: false,
        release: Release([1, 2, 300]),
    })
}

#[test]
fn the_first_frame_is_a_preface_and_a_message() {
    let frame = behind_preface(HELLO);
    assert_eq!(
        dump(&control::encode_first(&hello(None)).unwrap()),
        dump(&frame)
    );
    assert_eq!(
        control::decode_first(&frame),
        Ok(FirstFrame::Compatible(hello(None)))
    );
}

#[test]
fn decoding_stops_after_the_preface_if_the_version_differs() {
    let frame = hex("53 59 4e 44  0201 0101 ffffffffffffffff  ff ff");
    let other = Ok(FirstFrame::<ClientMessage>::Incompatible(0x0102));
    assert_eq!(control::decode_first(&frame), other);
    let without_filler = control::decode_first::<ClientMessage>(&hex("53 59 4e 44  1500"));
    assert_eq!(without_filler, Ok(FirstFrame::Incompatible(21)));
}

#[test]
fn a_first_frame_without_the_preface_is_refused() {
    let first = |frame: &[u8]| control::decode_first::<ClientMessage>(frame);
    assert_eq!(
        first(&hex("53 59 4e 45  01 00  02")),
        Err(DecodeError::BadMessage)
    );
    assert_eq!(first(&hex("53 59 4e 44  01")), Err(DecodeError::Truncated));
}

#[test]
fn new_and_resuming_hellos_match_golden_bytes() {
    assert_frame(&hello(None), HELLO);
    let resume = Resume {
        token: ResumeToken(*b"0123456789abcdefghijklmn"),
        cursor: LogIndex(300),
    };
    assert_frame(
        &hello(Some(resume)),
        "00 03 637570 03 312e30 03 416e6e
         4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b        # key
         01                                      # resume: some
         303132333435363738396162636465666768696a6b6c6d6e # token
         fb 2c01                                 # cursor
         02 612e                                 # signed token
         00 00                                   # default room, no device key
         fb 0103 00 00                           # seen, observers, no world
         01 02 fb2c01                            # release",
    );
}

#[test]
fn a_welcome_matches_golden_bytes() {
    let welcome = Welcome {
        release: Release([1, 2, 300]),
        player: PlayerId(7),
        incarnation: 0x0102,
        token: ResumeToken(*b"0123456789abcdefghijklmn"),
        session_time: Micros(0x0006_0a24_181e_4000),
        log_index: LogIndex(251),
        resumed: true,
        last_seq: ClientSeq(65_536),
        last_spawn_counter: 250,
        global_data_update_interval: Micros::from_secs(1),
        epsilon: Epsilon::DEFAULT,
        leader: Leader::standalone(),
        room: None,
        last_between_rooms: Some(ClientSeq(9)),
        has_all_in_range: true,
        is_absent: true,
        files: WorldFiles {
            levels: vec![crate::mutations::level_name()],
            has_fixed_scenes: true,
            limits_spawns: true,
        },
    };
    assert_frame(
        &ServerMessage::Welcome(welcome),
        "00                                      # Welcome
         07                                      # player
         fb 0201                                 # incarnation
         303132333435363738396162636465666768696a6b6c6d6e # token
         fd 00401e18240a0600                     # session time
         fb fb00                                 # index
         01                                      # resumed
         fc 00000100                             # last seq
         fa                                      # last spawn counter
         fc 40420f00                             # global data update interval
         00 00  01 00  01  00  00  00            # leader: standalone
         00                                      # room: default
         01 09                                   # last between rooms
         01                                      # has all in range
         1e                                      # epsilon
         01                                      # is absent
         01 02 fb2c01                            # release
         01  01 61 07 09  01 01                  # files: levels, has fixed scenes, limits spawns",
    );
}

#[test]
fn a_cluster_status_matches_golden_bytes() {
    let entry = |server, address: &str| ServerEntry {
        server: ServerId(server),
        address: address.to_owned(),
        is_up: server == 1,
    };
    let leader = Leader {
        from: ServerId(2),
        term: Term(300),
        leader: Some(ServerId(3)),
        serves: true,
        go_to: Some(ServerId(4)),
        servers: vec![entry(1, "a:1"), entry(300, "b")],
        room: None,
    };
    assert_frame(
        &ServerMessage::Leader(leader.clone()),
        "05              # Leader
         02              # from
         fb 2c01         # term
         01 03           # leader: some
         01              # serves
         01 04           # go to: some
         02              # servers: server, address, is up
         01      03 613a31 01
         fb 2c01 01 62 00
         00              # room: default",
    );
    let nobody = Leader {
        leader: None,
        go_to: None,
        servers: Vec::new(),
        ..leader
    };
    assert_frame(
        &ServerMessage::Leader(nobody),
        "05  02  fb 2c01  00  01  00  00  00",
    );
}

#[test]
fn a_watch_may_be_the_first_message() {
    let frame = behind_preface("04 00 # Watch: the default room");
    let first = control::encode_first(&ClientMessage::Watch { room: None }).unwrap();
    assert_eq!(dump(&first), dump(&frame));
}

#[test]
fn each_refusal_matches_golden_bytes() {
    let refused = |refusal| ServerMessage::Refused(refusal);
    let versions = Refusal::ProtocolVersion {
        server: 1,
        client: 513,
    };
    assert_frame(&refused(versions), "01 00  01  fb 0102");
    let games = Refusal::Game {
        server: game("1"),
        client: game("2"),
    };
    assert_frame(
        &refused(games),
        "01 01
         03 637570  01 31   # the server's
         03 637570  01 32   # the client's",
    );
    assert_frame(&refused(Refusal::Full { players_max: 100 }), "01 02  64");
    assert_frame(&refused(Refusal::NameTooLong), "01 03");
    let faults = [
        TokenFault::Missing,
        TokenFault::Expired,
        TokenFault::TooEarly,
        TokenFault::OtherSession,
        TokenFault::UnknownKey,
        TokenFault::Invalid,
        TokenFault::NotInvited,
    ];
    for (number, fault) in faults.into_iter().enumerate() {
        assert_frame(&refused(Refusal::Token(fault)), &format!("01 04 0{number}"));
    }
    assert_no_tag::<ServerMessage>("01 04 07");
    assert_frame(&refused(Refusal::NetworkFull), "01 05");
    assert_frame(&refused(Refusal::Overloaded), "01 09");
    let banned = Refusal::Banned {
        reason: Default::default(),
        minutes: 2,
        room: Some(5.into()),
    };
    assert_frame(&refused(banned), "01 08 00 02 01 05");
    let removed = Refusal::Removed {
        reason: "bye".to_owned(),
        minutes: 30,
    };
    assert_frame(&refused(removed), "01 06  03 62 79 65  1e");
    assert_frame(&refused(Refusal::Expired), "01 0a");
    assert_frame(&refused(Refusal::Displaced), "01 0b");
    assert_no_tag::<ServerMessage>("01 0c");
}

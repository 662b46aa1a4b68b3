//! Golden bytes of the messages that select, list and describe rooms.

use synced_protocol::{
    control,
    limits::{
        MAX_LISTED_ROOMS, MAX_REGION_BYTES, MAX_ROOM_NAME_BYTES, MAX_ROOM_PROPERTIES,
        MAX_ROOM_PROPERTY_BYTES,
    },
    message::{
        ClientMessage, DeviceKey, Game, Hello, JoinKey, Leader, Refusal, RoomQuery, ServerMessage,
        SignedToken,
    },
    network::Resource,
    room::{
        InvalidOption, Password, RoomCode, RoomFilter, RoomInfo, RoomOptions, RoomProperty,
        RoomRefusal, RoomRequest, RoomValue,
    },
    time::Micros,
    versions::Release,
};

use crate::golden::{assert_frame, assert_no_tag};

const HELLO: &str = "00  01 67  01 31  00  4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b  00  00\n";
const DEVICE: &str = "\n01 44444444444444444444444444444444";
const CODE: &str = " fb 9001 # BBBCBB is 400\n";
const OPTIONS: &str = "
    03 64656e   # name
    01          # is public
    02 7077     # password
    08          # players max
    00          # is persistent
    02 6575     # region
    03          # replicas
    01 09       # resume grace
    04          # properties: key, type, value
    01 6b  00 01
    01 6b  01 03
    01 6b  02 000000000000f83f
    01 6b  03 01 78
";
const FILTER: &str = "
    01 64       # name
    02 6575     # region
    01  01 6b  00 01  # properties
    01          # has space
    01 05 00 00 # rooms to leave out
";

fn code() -> RoomCode {
    "BBBCBB".parse().unwrap()
}

fn game() -> Game {
    Game {
        name: "g".to_owned(),
        version: "1".to_owned(),
    }
}

fn property(value: RoomValue) -> RoomProperty {
    RoomProperty {
        key: "k".to_owned(),
        value,
    }
}

fn options() -> Box<RoomOptions> {
    let values = [
        RoomValue::Bool(true),
        RoomValue::Int(-2),
        RoomValue::Float(1.5),
        RoomValue::Text("x".to_owned()),
    ];
    Box::new(RoomOptions {
        name: "den".to_owned(),
        is_public: true,
        password: Password("pw".to_owned()),
        players_max: 8,
        is_persistent: false,
        region: "eu".to_owned(),
        replicas: 3,
        resume_grace: Some(Micros(9)),
        properties: values.map(property).to_vec(),
    })
}

fn filter() -> RoomFilter {
    RoomFilter {
        name: "d".to_owned(),
        region: "eu".to_owned(),
        properties: vec![property(RoomValue::Bool(true))],
        has_space: true,
        except: [Some(5.into()), None, None],
    }
}

fn info() -> RoomInfo {
    RoomInfo {
        code: code(),
        name: "den".to_owned(),
        is_public: true,
        has_password: false,
        players: 2,
        players_max: 8,
        is_persistent: true,
        region: "eu".to_owned(),
        properties: filter().properties,
    }
}

fn hello(room: RoomRequest) -> ClientMessage {
    ClientMessage::Hello(Hello {
        game: game(),
        player_name: String::new(),
        key: JoinKey([0x4b; 16]),
        resume: None,
        token: SignedToken::default(),
        room,
        device: Some(DeviceKey([0x44; 16])),
        seen: Default::default(),
        observers: Default::default(),
        has_world: false,
        release: Release([1, 2, 3]),
    })
}

pub(crate) fn quick_match() -> ClientMessage {
    hello(RoomRequest::QuickMatch {
        filter: Box::new(filter()),
        options: options(),
    })
}

pub(crate) fn list() -> ServerMessage {
    ServerMessage::Rooms(vec![info()])
}

#[test]
fn each_room_request_matches_golden_bytes() {
    let by_code = RoomRequest::Code {
        code: code(),
        password: options().password,
    };
    for (message, request) in [
        (hello(by_code), ["01", CODE, "02 7077"].concat()),
        (
            hello(RoomRequest::Create(options())),
            ["02", OPTIONS].concat(),
        ),
        (
            hello(RoomRequest::JoinOrCreate(options())),
            ["03", OPTIONS].concat(),
        ),
        (quick_match(), ["04", FILTER, OPTIONS].concat()),
    ] {
        assert_frame(
            &message,
            &[HELLO, &request, DEVICE, "00 00 00  01 02 03"].concat(),
        );
    }
    assert_no_tag::<ClientMessage>(&[HELLO, "05"].concat());
}

#[test]
fn a_watch_and_a_status_name_their_room() {
    let room = Some(code());
    assert_frame(&ClientMessage::Watch { room }, &["04 01", CODE].concat());
    let status = ServerMessage::Leader(Leader {
        room,
        ..Leader::standalone()
    });
    assert_frame(
        &status,
        &["05  00 00  01 00  01  00  00  01", CODE].concat(),
    );
}

#[test]
fn a_query_and_its_list_match_golden_bytes() {
    let query = RoomQuery {
        game: game(),
        token: SignedToken("a.".to_owned()),
        filter: filter(),
    };
    assert_frame(
        &ClientMessage::ListRooms(query),
        &["05  01 67  01 31  02 612e", FILTER].concat(),
    );
    let rest = "
        03 64656e   # name
        01 00       # is public, has password
        02 08       # players, players max
        01          # is persistent
        02 6575     # region
        01  01 6b  00 01  # properties";
    assert_frame(&list(), &["06 01", CODE, rest].concat());
    assert_no_tag::<ClientMessage>("0f");
    assert_no_tag::<ServerMessage>("0e");
}

#[test]
fn each_room_refusal_matches_golden_bytes() {
    let invalid = RoomRefusal::Invalid;
    for (refusal, golden) in [
        (RoomRefusal::UnknownCode, "01 07 00"),
        (RoomRefusal::Closed, "01 07 01"),
        (RoomRefusal::WrongPassword, "01 07 02"),
        (RoomRefusal::TooManyAttempts, "01 07 03"),
        (RoomRefusal::TooManyRooms, "01 07 04"),
        (RoomRefusal::NotAllowed, "01 07 05"),
        (RoomRefusal::Disabled, "01 07 06"),
        (RoomRefusal::Unavailable, "01 07 07"),
        (invalid(InvalidOption::Name), "01 07 08 00"),
        (invalid(InvalidOption::Password), "01 07 08 01"),
        (invalid(InvalidOption::Region), "01 07 08 02"),
        (invalid(InvalidOption::Replicas), "01 07 08 03"),
        (invalid(InvalidOption::Properties), "01 07 08 04"),
        (RoomRefusal::Exhausted(Resource::ServerDisk), "01 07 09 04"),
        (RoomRefusal::AmbiguousName, "01 07 0a"),
    ] {
        assert_frame(&ServerMessage::Refused(Refusal::Room(refusal)), golden);
    }
    assert_no_tag::<ServerMessage>("01 07 08 05");
    assert_no_tag::<ServerMessage>("01 07 0b");
}

#[test]
fn the_longest_list_fits_in_a_frame() {
    let longest = RoomProperty {
        key: "k".repeat(MAX_ROOM_PROPERTY_BYTES / MAX_ROOM_PROPERTIES - size_of::<i64>()),
        value: RoomValue::Int(i64::MIN),
    };
    let room = RoomInfo {
        code: "ZZZZZZ".parse().unwrap(),
        name: "n".repeat(MAX_ROOM_NAME_BYTES),
        players: u32::MAX,
        players_max: u32::MAX,
        region: "r".repeat(MAX_REGION_BYTES),
        properties: vec![longest; MAX_ROOM_PROPERTIES],
        ..info()
    };
    let list = ServerMessage::Rooms(vec![room; MAX_LISTED_ROOMS]);
    let frame = control::encode_first(&list).unwrap();
    assert_eq!(
        control::decode_first(&frame),
        Ok(control::FirstFrame::Compatible(list))
    );
}

#[test]
fn generated_codes_avoid_offensive_letter_groups() {
    let codes: std::collections::BTreeSet<_> = (0..50_000)
        .map(|seed| RoomCode::generate(seed << 32).to_string())
        .collect();
    assert!(codes.len() > 49_900);
    for group in ["FCK", "KKK", "NGR", "CNT", "FGT", "SS", "XXX"] {
        assert_eq!(codes.iter().find(|code| code.contains(group)), None);
    }
}

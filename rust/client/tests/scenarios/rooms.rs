//! Tests how a session finds its room, and the room browser, message by message.

use std::assert_matches;

use synced_client::{RoomBrowser, SessionConfig, event::EndReason, limits::ROOM_RESTARTS_MAX};
use synced_protocol::{
    control::encode_first,
    id::{ServerId, Term},
    link::{CloseReason, ConnectionId, Event, Logic, Output, Target},
    message::{
        ClientMessage, Leader, Refusal, RoomQuery, ServerEntry, ServerMessage, SignedToken, Welcome,
    },
    room::{Password, RoomCode, RoomFilter, RoomInfo, RoomOptions, RoomRefusal, RoomRequest},
};

use crate::common::{
    connected, game, ms,
    scripted::{ME, ScriptedServer, snapshot, welcome},
};

const FULL: Refusal = Refusal::Full { players_max: 2 };
const CLOSED: Refusal = Refusal::Room(RoomRefusal::Closed);

pub(crate) fn info() -> RoomInfo {
    RoomInfo {
        code: RoomCode::from(77),
        name: "den".to_owned(),
        is_public: false,
        has_password: true,
        players: 0,
        players_max: 2,
        is_persistent: false,
        region: String::new(),
        properties: Vec::new(),
    }
}

fn options() -> Box<RoomOptions> {
    Box::new(RoomOptions {
        password: Password("open".to_owned()),
        ..RoomOptions::default()
    })
}

pub(crate) fn by_code() -> RoomRequest {
    RoomRequest::Code {
        code: info().code,
        password: options().password,
    }
}

fn asking_for(room: RoomRequest) -> ScriptedServer {
    ScriptedServer::new(SessionConfig {
        room,
        ..SessionConfig::new(game(), "ann")
    })
}

/// The answer of a server without a replica, which names the first of `servers`.
fn referral(from: u16, servers: [u16; 3]) -> Leader {
    let entry = |id| ServerEntry {
        server: ServerId(id),
        address: format!("server-{id}"),
        is_up: true,
    };
    Leader {
        from: ServerId(from),
        term: Term(0),
        leader: None,
        serves: false,
        go_to: Some(ServerId(servers[0])),
        servers: servers.map(entry).to_vec(),
        room: Some(info().code),
    }
}

/// The welcome of the first of `servers`, which leads the room.
fn room_welcome(servers: [u16; 3], term: u64) -> Welcome {
    let leader = Leader {
        term: Term(term),
        leader: Some(ServerId(servers[0])),
        serves: true,
        go_to: None,
        ..referral(servers[0], servers)
    };
    Welcome {
        leader,
        room: Some(Box::new(info())),
        ..welcome(ME, 10)
    }
}

fn requested(script: &ScriptedServer) -> Vec<(ConnectionId, &str)> {
    let requested = script.outputs.iter().filter_map(|output| match output {
        Output::Connect {
            connection,
            to: Target::At(address),
        } => Some((*connection, address.as_str())),
        _ => None,
    });
    requested.collect()
}

fn is_closed(script: &ScriptedServer, wanted: ConnectionId) -> bool {
    let mut outputs = script.outputs.iter();
    outputs
        .any(|output| matches!(output, Output::Close { connection, .. } if *connection == wanted))
}

/// A session in the room on servers 1 to 3, which has requested its standby connections.
fn in_room() -> ScriptedServer {
    let mut script = asking_for(RoomRequest::Create(options()));
    script.connect();
    script.send_first(&ServerMessage::Welcome(room_welcome([1, 2, 3], 9)));
    script.send(&ServerMessage::Snapshot(snapshot(10)));
    script
}

#[test]
fn a_referral_pins_the_room_and_its_sender_is_dropped_after_the_join() {
    let mut script = asking_for(RoomRequest::Create(options()));
    assert_eq!(script.connect().room, RoomRequest::Create(options()));
    let first = script.connection();
    script.advance(ms(3_000));
    script.send_first(&ServerMessage::Leader(referral(9, [1, 2, 3])));
    assert_matches!(requested(&script)[..], [(_, "server-1")]);
    assert_eq!(script.connect().room, by_code());
    script.advance(ms(3_000));
    script.send_first(&ServerMessage::Welcome(room_welcome([1, 2, 3], 1)));
    script.send(&ServerMessage::Snapshot(snapshot(10)));
    assert_eq!(script.game.joins.len(), 1);
    assert_eq!(script.game.room, Some(info()));
    assert_eq!(script.session.room(), Some(&info()));
    assert!(is_closed(&script, first));

    let standby = requested(&script)[0].0;
    script.outputs.clear();
    script.event(connected(standby));
    let watch = ClientMessage::Watch {
        room: Some(info().code),
    };
    assert!(script.frames().contains(&encode_first(&watch).unwrap()));
}

#[test]
fn another_server_of_the_room_is_tried_if_the_named_server_is_down() {
    let mut script = asking_for(by_code());
    script.connect();
    script.send_first(&ServerMessage::Leader(referral(9, [1, 2, 3])));
    let connection = requested(&script)[0].0;
    script.outputs.clear();
    script.event(Event::Closed {
        connection,
        reason: CloseReason::TimedOut,
    });
    assert_matches!(requested(&script)[..], [(_, "server-2")]);
}

#[test]
fn a_session_follows_its_room_to_new_servers_despite_an_old_term() {
    let mut script = in_room();
    script.outputs.clear();
    script.send(&ServerMessage::Leader(referral(1, [6, 7, 8])));
    assert_eq!(requested(&script)[0].1, "server-6");
    let hello = script.connect();
    assert_eq!((hello.room, hello.resume.is_some()), (by_code(), true));
    script.send_first(&ServerMessage::Welcome(Welcome {
        resumed: true,
        ..room_welcome([6, 7, 8], 10)
    }));
    assert_eq!(script.game.leaders.last(), Some(&(ServerId(6), Term(10))));
    assert!(script.game.attempts.is_empty());
}

#[test]
fn the_term_of_another_room_does_not_make_a_welcome_stale() {
    let mut script = asking_for(RoomRequest::Create(options()));
    script.connect();
    script.send_first(&ServerMessage::Leader(Leader {
        term: Term(50),
        go_to: None,
        room: None,
        ..referral(9, [1, 2, 3])
    }));
    assert_eq!(script.connect().room, RoomRequest::Create(options()));
    script.send_first(&ServerMessage::Welcome(room_welcome([1, 2, 3], 1)));
    script.send(&ServerMessage::Snapshot(snapshot(10)));
    assert_eq!(script.game.joins.len(), 1);
}

#[test]
fn a_welcome_to_another_room_is_not_accepted() {
    let mut script = asking_for(by_code());
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
    assert!(is_closed(&script, script.connection()));
}

#[test]
fn only_requests_that_another_room_can_satisfy_start_over() {
    let quick = RoomRequest::QuickMatch {
        filter: Box::default(),
        options: Box::default(),
    };
    for (request, refusal, restarts) in [
        (quick.clone(), FULL, ROOM_RESTARTS_MAX),
        (quick, CLOSED, ROOM_RESTARTS_MAX),
        (
            RoomRequest::JoinOrCreate(options()),
            CLOSED,
            ROOM_RESTARTS_MAX,
        ),
        (RoomRequest::JoinOrCreate(options()), FULL, 0),
        (by_code(), CLOSED, 0),
    ] {
        let mut script = asking_for(request.clone());
        let mut keys = Vec::new();
        for restart in 0..=restarts {
            if restart > 0 {
                script.wait_for_attempt();
            }
            let hello = script.connect();
            assert_eq!(hello.room, request);
            assert!(!keys.contains(&hello.key));
            keys.push(hello.key);
            script.send_first(&ServerMessage::Leader(referral(9, [1, 2, 3])));
            script.connect();
            script.send_first(&ServerMessage::Refused(refusal.clone()));
        }
        assert_eq!(script.game.ended, Some(EndReason::Refused(refusal)));
    }
}

#[test]
fn a_joined_session_outlasts_an_unavailable_directory_but_not_its_room() {
    for (refusal, ended) in [
        (RoomRefusal::Unavailable, None),
        (RoomRefusal::UnknownCode, Some(EndReason::Refused(CLOSED))),
    ] {
        let mut script = in_room();
        script.send(&ServerMessage::Refused(Refusal::Room(refusal)));
        assert_eq!(script.game.ended, ended);
    }
}

#[test]
fn a_room_change_outlasts_an_outage_as_long_as_a_session() {
    let mut config = SessionConfig::new(game(), "ann");
    config.retry.is_changing_room = true;
    let mut script = ScriptedServer::new(config);
    script.connect();
    script.reconnect();
    script.send_first(&ServerMessage::Refused(Refusal::Room(
        RoomRefusal::Unavailable,
    )));
    script.advance(ms(295_000));
    assert_eq!(script.game.ended, None);
    script.advance(ms(6_000));
    assert_matches!(script.game.ended, Some(EndReason::Closed(_)));
}

#[test]
fn a_browser_returns_the_list_the_refusal_or_a_timeout() {
    let disabled = Refusal::Room(RoomRefusal::Disabled);
    for (answer, result) in [
        (Some(ServerMessage::Rooms(vec![info()])), Ok(vec![info()])),
        (
            Some(ServerMessage::Refused(disabled.clone())),
            Err(EndReason::Refused(disabled)),
        ),
        (None, Err(EndReason::Closed(CloseReason::TimedOut))),
    ] {
        let query = RoomQuery {
            game: game(),
            token: SignedToken::default(),
            filter: RoomFilter::default(),
        };
        let mut browser = RoomBrowser::new(query.clone(), ms(500));
        browser.handle(ms(100), Event::Woken);
        let Some(Output::Connect { connection, .. }) = browser.poll_output() else {
            panic!("no connection was requested");
        };
        browser.handle(ms(110), connected(connection));
        let bytes = encode_first(&ClientMessage::ListRooms(query)).unwrap();
        assert_eq!(
            browser.poll_output(),
            Some(Output::Frame { connection, bytes })
        );
        browser.handle(ms(599), Event::Woken);
        assert_eq!(browser.poll_deadline(), Some(ms(600)));
        let answer = answer.map(|answer| encode_first(&answer).unwrap());
        browser.handle(
            ms(600),
            answer.map_or(Event::Woken, |bytes| Event::Frame { connection, bytes }),
        );
        assert_matches!(browser.poll_output(), Some(Output::Close { .. }));
        assert_eq!(browser.into_result(), result);
    }
}

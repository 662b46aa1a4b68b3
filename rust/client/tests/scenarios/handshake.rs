//! Tests the handshake against a scripted server.

use crate::common::{
    cup, game, ms,
    scripted::{ME, OTHER, ScriptedServer, TOKEN, commit, resumed, snapshot, spawn_cup, welcome},
};
use synced_client::{
    SessionConfig,
    event::EndReason,
    limits::{QUEUED_EVENTS_MAX, STRAY_HELLO_TIME_MAX},
};
use synced_protocol::{
    control::{PROTOCOL_VERSION, encode, encode_first},
    id::{ClientSeq, LogIndex, NodeId, PropertyId},
    link::{CloseCode, CloseReason, Event, Logic, Output},
    live::{Datagram, Pong, encode_pong},
    message::{
        LiveEntry, NodeEntry, Refusal, ResumeToken, ServerMessage, SignedToken, SnapshotPart,
        TokenFault, Welcome,
    },
    mutation::{Lane, PropertySpec},
    time::Micros,
    value::Value,
};

const MALFORMED: Option<CloseCode> = Some(CloseCode::Malformed);

#[test]
fn the_hello_contains_the_game_and_the_player_and_nothing_else() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    let hello = script.connect();
    assert_eq!((hello.game, hello.player_name.as_str()), (game(), "ann"));
    assert_eq!(hello.resume, None);
}

#[test]
fn a_host_sends_its_secret_with_the_hello() {
    let mut config = SessionConfig::new(game(), "ann");
    config.host_token = Some(TOKEN);
    let hello = ScriptedServer::new(config).connect();
    assert_eq!(hello.resume.map(|resume| resume.token), Some(TOKEN));
}

#[test]
fn every_hello_includes_the_signed_token_and_the_newest_resume_token() {
    let token = SignedToken("a.b.c".to_owned());
    let config = SessionConfig {
        token: token.clone(),
        ..SessionConfig::new(game(), "ann")
    };
    let mut script = ScriptedServer::new(config);
    assert_eq!(script.connect().token, token);
    for byte in 1..4 {
        let next = ResumeToken([byte; 24]);
        let welcome = Welcome {
            token: next,
            ..welcome(ME, 10)
        };
        script.send_first(&ServerMessage::Welcome(welcome));
        script.send(&ServerMessage::Snapshot(snapshot(10)));
        let hello = script.reconnect();
        let resumes_with = hello.resume.map(|resume| resume.token);
        assert_eq!((hello.token, resumes_with), (token.clone(), Some(next)));
    }
}

#[test]
fn a_token_refusal_on_resume_means_that_the_session_expired() {
    let refused = ServerMessage::Refused(Refusal::Token(TokenFault::Expired));
    let mut newcomer = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    newcomer.connect();
    newcomer.send_first(&refused);
    let refusal = Refusal::Token(TokenFault::Expired);
    assert_eq!(newcomer.game.ended, Some(EndReason::Refused(refusal)));
    let mut player = ScriptedServer::up();
    player.reconnect();
    player.send_first(&refused);
    assert_eq!(player.game.ended, Some(EndReason::Expired));
}

#[test]
fn a_protocol_mismatch_ends_the_session_and_reports_both_versions() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    let mut frame = encode_first(&ServerMessage::Refused(Refusal::NameTooLong))
        .unwrap()
        .to_vec();
    frame[4..8].copy_from_slice(&[77, 0, 76, 0]);
    script.frame(frame.into());
    let refusal = Refusal::ProtocolVersion {
        server: 77,
        client: PROTOCOL_VERSION,
    };
    assert_eq!(script.game.ended, Some(EndReason::Refused(refusal)));
    assert!(script.session.is_finished());
}

#[test]
fn an_untrusted_certificate_and_a_deliberate_close_are_not_retried() {
    let mut config = SessionConfig::new(game(), "ann");
    config.retry.first_connect = true;
    let reasons = [
        CloseReason::Untrusted("another fingerprint".into()),
        CloseReason::ByPeer(CloseCode::Done),
        CloseReason::ByPeer(CloseCode::Superseded),
    ];
    for reason in reasons {
        let mut script = ScriptedServer::new(config.clone());
        script.connect();
        script.close(reason.clone());
        assert_eq!(script.game.ended, Some(EndReason::Closed(reason)));
    }
}

#[test]
fn a_client_that_its_own_late_hello_supersedes_resumes() {
    let superseded = CloseReason::ByPeer(CloseCode::Superseded);
    for (delay, is_resumed) in [(ms(1), true), (STRAY_HELLO_TIME_MAX, false)] {
        let mut script = ScriptedServer::up();
        // The hello of the first attempt is not answered.
        script.reconnect();
        script.reconnect();
        script.send_first(&resumed(0));
        script.now = script.now + delay;
        script.close(superseded.clone());
        assert_eq!(script.game.ended.is_none(), is_resumed, "after {delay:?}");
    }
}

#[test]
fn a_server_that_is_silent_in_the_handshake_times_out() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    let timeout = SessionConfig::new(game(), "ann").handshake_timeout;
    script.now = script.now + timeout - Micros(1);
    script.event(Event::Woken);
    assert_eq!(script.game.ended, None);
    script.now = script.now + Micros(1);
    script.event(Event::Woken);
    let reason = CloseReason::ByUs(CloseCode::HandshakeTimeout);
    assert_eq!(script.closed_with(), Some(CloseCode::HandshakeTimeout));
    assert_eq!(script.game.ended, Some(EndReason::Closed(reason)));
}

#[test]
fn a_slow_but_steady_snapshot_does_not_time_out() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
    for index in 0..10 {
        script.now = script.now + Micros::from_secs(4);
        script.event(Event::Woken);
        let part = SnapshotPart {
            players: if index == 0 {
                snapshot(10).players
            } else {
                Vec::new()
            },
            last: index == 9,
            ..snapshot(10)
        };
        script.send(&ServerMessage::Snapshot(part));
    }
    assert_eq!(script.game.joins.len(), 1);
}

#[test]
fn an_invalid_first_frame_ends_the_attempt() {
    let first_frames = [
        ServerMessage::Snapshot(snapshot(10)),
        commit(11, spawn_cup(1)),
        resumed(0),
        ServerMessage::Welcome(Welcome {
            last_seq: ClientSeq(3),
            ..welcome(ME, 10)
        }),
    ];
    for first in first_frames {
        let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
        script.connect();
        script.send_first(&first);
        assert_eq!(script.closed_with(), MALFORMED, "{first:?}");
    }
}

#[test]
fn a_late_close_of_the_previous_connection_does_not_end_the_attempt() {
    let mut script = ScriptedServer::up();
    let before = script.connection();
    script.send(&resumed(0));
    script.wait_for_attempt();
    let reason = CloseReason::ByUs(CloseCode::Malformed);
    script.event(Event::Closed {
        connection: before,
        reason,
    });
    assert_eq!(script.game.attempts, [1]);
    script.connect();
    script.event(Event::Frame {
        connection: before,
        bytes: b"late".as_slice().into(),
    });
    assert_eq!(script.closed_with(), None);
}

#[test]
fn a_failed_attempt_is_retried() {
    let mut script = ScriptedServer::up();
    script.close(CloseReason::TimedOut);
    script.wait_for_attempt();
    let failed = script.requested_connection().unwrap();
    script.event(Event::Closed {
        connection: failed,
        reason: CloseReason::Unreachable("nobody answers".into()),
    });
    assert_eq!(script.game.attempts, [1, 2]);
    script.wait_for_attempt();
    script.connect();
}

#[test]
fn joining_succeeds_if_a_snapshot_has_more_live_values_than_the_event_queue_holds() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
    let nodes_max = QUEUED_EVENTS_MAX as u64 / 64 + 1;
    let connection = script.connection();
    for node in 0..nodes_max {
        let part = full_of_live_values(NodeId(1 << 63 | node), node == nodes_max - 1);
        let part = if node == 0 {
            part
        } else {
            SnapshotPart {
                players: Vec::new(),
                ..part
            }
        };
        let bytes = encode(&ServerMessage::Snapshot(part)).unwrap();
        script
            .session
            .handle(script.now, Event::Frame { connection, bytes });
    }
    script.event(Event::Woken);
    assert_eq!(
        (script.game.joins.len(), script.game.ended.as_ref()),
        (1, None)
    );
    assert_eq!(script.game.nodes.len() as u64, nodes_max);
}

/// A snapshot part with one node that has only live properties.
fn full_of_live_values(node: NodeId, last: bool) -> SnapshotPart {
    let mut spawn = cup(node, OTHER);
    spawn.properties = (0..64)
        .map(|index| PropertySpec {
            path: format!(":p{index}"),
            lane: Lane::Live,
            value: Value::Nil,
        })
        .collect();
    let live = (0..64).map(|index| LiveEntry {
        node,
        property: PropertyId(index),
        stamp: ms(1),
        value: Value::Nil,
    });
    SnapshotPart {
        nodes: vec![NodeEntry {
            last_toucher: Default::default(),
            moved_from: None,
            is_gift: false,
            spawn,
            versions: vec![LogIndex(1); 64],
            simulator: Default::default(),
            audience: None,
            location: None,
            attachment: None,
            round: Default::default(),
        }],
        live: live.collect(),
        last,
        ..snapshot(10)
    }
}

#[test]
fn session_time_jumps_forward_on_reconnecting_to_a_leader_that_is_ahead() {
    let mut script = ScriptedServer::up();
    script.now = script.now + Micros::from_secs(60);
    script.close(CloseReason::TimedOut);
    script.wait_for_attempt();
    script.connect();
    let ahead = Micros::from_secs(1_800_000_000);
    let ServerMessage::Welcome(mut welcome) = resumed(0) else {
        panic!()
    };
    welcome.session_time = ahead;
    script.outputs.clear();
    script.send_first(&ServerMessage::Welcome(welcome));
    let ping = script.outputs.iter().find_map(|output| match output {
        Output::Datagram { bytes, .. } => Some(Datagram::decode(bytes)),
        _ => None,
    });
    let Some(Ok(Datagram::Ping { sent_at, .. })) = ping else {
        panic!("{ping:?}");
    };
    let pong = Pong {
        ping_sent_at: sent_at,
        received_at: ahead,
        sent_at: ahead,
        ..Pong::default()
    };
    script.datagram(encode_pong(&pong).to_vec());
    assert_eq!(script.now.shifted(script.game.clock.offset_us), ahead);
}

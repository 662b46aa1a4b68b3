//! Invalid and malicious input disconnects its sender and does not affect other players.

use crate::common::{TestSession, config, game, messages::*, setups::*};
use proptest::prelude::*;
use synced_protocol::{
    control::{self, MAGIC, PROTOCOL_VERSION},
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId},
    limits::{MAX_DATAGRAM_BYTES, MAX_GAME_BYTES, MAX_NAME_BYTES},
    link::{CloseCode, ConnectionId},
    live::relay_header,
    message::{ClientMessage, Game, Hello, Refusal},
    mutation::Mutation,
    time::Micros,
    value::Value,
};
use synced_server_core::ServerConfig;

fn first_frame_gets(frame: Vec<u8>) -> (TestSession, ConnectionId) {
    let mut session = TestSession::new();
    let id = session.connect();
    session.send_frame(id, frame);
    (session, id)
}

fn hello_gets(hello: Hello) -> Option<Refusal> {
    let message = ClientMessage::Hello(hello);
    let frame = control::encode_first(&message).unwrap();
    let (session, id) = first_frame_gets(frame.into());
    let client = session.client(id);
    let refused = client.refused.is_some();
    assert_eq!(client.closed, refused.then_some(CloseCode::Refused));
    assert_eq!(client.welcome.is_some(), !refused);
    client.refused.clone()
}

#[test]
fn a_protocol_mismatch_is_refused_and_reports_both_versions() {
    let client = PROTOCOL_VERSION + 1;
    let mut frame = MAGIC.to_vec();
    frame.extend_from_slice(&client.to_le_bytes().repeat(2));
    frame.extend_from_slice(b"whatever that version says");
    let (session, id) = first_frame_gets(frame);
    let server = PROTOCOL_VERSION;
    let refusal = Refusal::ProtocolVersion { server, client };
    assert_eq!(session.client(id).refused, Some(refusal));
    assert_eq!(session.closed(id), Some(CloseCode::Refused));
    assert_eq!(session.stats().cut_offs.refused, 1);
}

#[test]
fn a_game_or_version_mismatch_is_refused_and_reports_both_sides() {
    let other = |name: &str, version: &str| Game {
        name: name.to_owned(),
        version: version.to_owned(),
    };
    for client in [other("plates", "1.0"), other("cups", "1.1")] {
        let hello = Hello {
            game: client.clone(),
            ..hello("Mal")
        };
        let refusal = Refusal::Game {
            server: game(),
            client,
        };
        assert_eq!(hello_gets(hello), Some(refusal));
    }
}

#[test]
fn names_past_their_limits_are_refused() {
    let named = |length| hello(&"x".repeat(length));
    assert_eq!(hello_gets(named(MAX_NAME_BYTES)), None);
    let too_long = Some(Refusal::NameTooLong);
    assert_eq!(hello_gets(named(MAX_NAME_BYTES + 1)), too_long);
    let long_game = Game {
        version: "1".repeat(MAX_GAME_BYTES + 1),
        ..game()
    };
    let hello = Hello {
        game: long_game,
        ..hello("Mal")
    };
    assert_eq!(hello_gets(hello), too_long);
}

#[test]
fn a_full_session_refuses_new_players_but_not_returning_ones() {
    let mut session = TestSession::with(ServerConfig {
        players_max: 2,
        ..config()
    });
    let (_, bob) = (session.join("Ann"), session.join("Bob"));
    session.disconnect(bob);
    let cid = session.join("Cid");
    let refusal = Refusal::Full { players_max: 2 };
    assert_eq!(session.client(cid).refused, Some(refusal));
    let back = session.reconnect(bob);
    assert!(session.client(back).welcome().resumed);
    session.send(back, &ClientMessage::Leave);
    let dan = session.join("Dan");
    session.assert_same_world(&[dan]);
}

#[test]
fn a_silent_client_is_disconnected_after_the_handshake_timeout() {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    let mute = session.connect();
    session.advance(config().handshake_timeout - Micros(1));
    assert_eq!(session.closed(mute), None);
    session.advance(Micros(1));
    assert_eq!(session.closed(mute), Some(CloseCode::HandshakeTimeout));
    session.assert_same_world(&[ann]);
    assert_eq!(session.stats().cut_offs.handshake_timeout, 1);
}

#[test]
fn a_first_frame_other_than_hello_is_malformed() {
    let leave = control::encode_first(&ClientMessage::Leave)
        .unwrap()
        .to_vec();
    let hello = control::encode_first(&ClientMessage::Hello(hello("Mal"))).unwrap();
    let mut longer = hello.to_vec();
    longer.push(0);
    let shorter = hello[..hello.len() - 1].to_vec();
    for frame in [leave, longer, shorter, b"GET / HTTP/1.1".to_vec(), vec![]] {
        let (session, id) = first_frame_gets(frame);
        assert_eq!(session.closed(id), Some(CloseCode::Malformed));
        assert_eq!(session.client(id).welcome, None);
        assert_eq!(session.stats().players, 0);
    }
}

#[test]
fn an_invalid_frame_disconnects_its_sender() {
    let again = control::encode(&ClientMessage::Hello(hello("Mal"))).unwrap();
    let truncated = control::encode(&ClientMessage::Propose {
        seq: ClientSeq(1),
        transaction: despawn(NodeId(1)).into(),
    })
    .unwrap();
    let truncated = truncated.slice(..truncated.len() - 1);
    let garbage = vec![0xff; 100].into();
    for frame in [again, truncated, garbage, vec![].into()] {
        let (mut session, ann, mal) = session();
        session.send_frame(mal, frame);
        assert_eq!(session.stats().cut_offs.malformed, 1);
        assert_disconnected(session, ann, mal, CloseCode::Malformed);
    }
}

#[test]
fn an_invalid_datagram_disconnects_its_sender() {
    let up = samples(0, Micros::ZERO, &[]);
    let mut bad_block = up.clone();
    bad_block.extend_from_slice(&[9; 20]);
    let mut down = relay_header(PlayerId(1), HlcTimestamp::ZERO).to_vec();
    down.extend_from_slice(&[0; 12]);
    let pong = [vec![4], vec![0; 24]].concat();
    let mut too_long = up.clone();
    too_long.resize(MAX_DATAGRAM_BYTES, 0);
    let unknown = vec![77; 30];
    for datagram in [
        vec![],
        up[..5].to_vec(),
        bad_block,
        down,
        pong,
        too_long,
        unknown,
    ] {
        let (mut session, ann, mal) = session();
        session.send_datagram(mal, datagram);
        assert_disconnected(session, ann, mal, CloseCode::Malformed);
    }
}

#[test]
fn a_datagram_with_one_bad_block_is_not_relayed_at_all() {
    for has_values in [false, true] {
        let (mut session, ann, mal) = session();
        let (cup, now) = (session.spawn(mal, 1), session.session_time());
        let mut bytes = if has_values {
            live(0, now, &[(cup, LIVE, Value::Int(1))])
        } else {
            samples(0, now, &[cup])
        };
        bytes.push(9);
        session.send_datagram(mal, bytes);
        assert_disconnected(session, ann, mal, CloseCode::Malformed);
    }
}

#[test]
fn a_hello_with_any_bit_flipped_affects_only_its_sender() {
    let valid = control::encode_first(&ClientMessage::Hello(hello("Mal"))).unwrap();
    for at in 0..valid.len() {
        for bit in 0..u8::BITS {
            let (mut session, ann, _) = session();
            let (stranger, mut message) = (session.connect(), valid.to_vec());
            message[at] ^= 1 << bit;
            session.send_frame(stranger, message);
            session.spawn(ann, 1);
            session.assert_same_world(&[ann]);
        }
    }
}

proptest! {
    #[test]
    fn random_frames_and_datagrams_only_disconnect_their_sender(
        inputs in prop::collection::vec(
            (any::<bool>(), prop::collection::vec(any::<u8>(), 0..200)),
            1..20,
        ),
    ) {
        let (mut session, ann, mal) = session();
        for (is_frame, bytes) in inputs {
            if is_frame {
                session.send_frame(mal, bytes);
            } else {
                session.send_datagram(mal, bytes);
            }
        }
        session.spawn(ann, 1);
        session.assert_same_world(&[ann]);
    }

    #[test]
    fn corrupted_messages_only_disconnect_their_sender(
        at in any::<prop::sample::Index>(), byte in any::<u8>(), which in 0..3_usize,
    ) {
        let (mut session, ann, mal) = session();
        let player = session.player(mal);
        let cup = session.spawn(mal, 1);
        let propose = |mutation: Mutation| {
            let (seq, transaction) = (ClientSeq(9), mutation.into());
            control::encode(&ClientMessage::Propose { seq, transaction }).unwrap().to_vec()
        };
        let mut message = match which {
            0 => propose(Mutation::Spawn(instance(player, 2))),
            1 => propose(set(cup, CONFIRMED, Value::Array(vec![Value::Int(1), Value::Nil]))),
            _ => live(0, session.session_time(), &[(cup, LIVE, Value::Vector3([0.0; 3]))]),
        };
        let at = at.index(message.len());
        message[at] = byte;
        match which {
            2 => session.send_datagram(mal, message),
            _ => session.send_frame(mal, message),
        }
        session.spawn(ann, 1);
        session.assert_same_world(&[ann]);
    }
}

//! Transactions between rooms, with a scripted server.

use std::sync::mpsc;

use synced_client::{
    Session, SessionConfig, command::SessionCommand, event::SessionEvent, session_channel,
};
use synced_protocol::{
    control::{decode, encode, encode_first},
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    identity::SignedToken,
    intent::{Abort, Outcome},
    limits::{MAX_TRANSACTION_ROOMS, MAX_VALUE_BYTES},
    link::{CloseCode, Event, Logic, Output},
    message::{Change, ClientMessage, JoinKey, ServerMessage, SnapshotPart, Welcome},
    mutation::{Limit, Mutation, Receivers, Rejection},
    room_part::{Action, Operation, RoomFault, RoomPart},
    time::Micros,
    value::Value,
};

use crate::common::{
    authored_cup, connected, game, give,
    mirror::Decision,
    scripted::{
        ME, ScriptedServer, commit, events, in_rooms, snapshot, spawn_cup, transaction, welcome,
    },
};

const LATE: HlcTimestamp = HlcTimestamp(u64::MAX - 1);
const COMMITTED: Outcome = Outcome::Committed {
    arrived: Vec::new(),
};

fn plain() -> Mutation {
    give(NodeId(1), ME)
}

fn decided(seq: u64) -> ServerMessage {
    ServerMessage::Decided {
        seq: ClientSeq(seq),
        hlc: LATE,
    }
}

fn committed(seq: u64) -> ServerMessage {
    ServerMessage::Outcome {
        seq: ClientSeq(seq),
        outcome: COMMITTED,
    }
}

fn rejected(seq: u64) -> ServerMessage {
    ServerMessage::Rejected {
        seq: ClientSeq(seq),
        log_index: LogIndex(10),
        reason: Rejection::RulesFailed,
    }
}

fn aborted(reason: Rejection) -> Outcome {
    Outcome::Aborted(Abort { part: None, reason })
}

#[test]
fn a_second_one_waits_for_the_first_which_later_proposals_overtake() {
    let mut script = ScriptedServer::up();
    script.propose(1, in_rooms(1));
    script.propose(2, plain());
    let (sender, copy) = mpsc::channel();
    script
        .session
        .command(script.now, SessionCommand::CopyWorld(sender));
    script.propose(3, in_rooms(1));
    script.propose(4, plain());
    for message in [rejected(2), decided(1), decided(1)] {
        script.send(&message);
    }
    script.advance(Micros::from_millis(100));
    assert_eq!(script.proposed(), [1, 2]);
    assert!(copy.try_recv().is_err(), "the copy waits for the outcome");

    for message in [committed(1), committed(1), decided(1)] {
        script.send(&message);
    }
    assert_eq!(script.proposed(), [1, 2, 3, 4]);
    assert!(copy.try_recv().is_ok());
    script.send(&rejected(3));
    assert_eq!(script.game.decided, [ClientSeq(1)]);
    let outcomes = [
        (ClientSeq(1), COMMITTED),
        (ClientSeq(3), aborted(Rejection::RulesFailed)),
    ];
    assert_eq!(script.game.outcomes, outcomes);
    assert_eq!(script.closed_with(), None);
}

#[test]
fn one_that_no_server_accepts_is_aborted_locally() {
    let mut script = ScriptedServer::up();
    let action = Action::Set {
        property: "text".to_owned(),
        value: Value::String("x".repeat(MAX_VALUE_BYTES)),
    };
    let operations = vec![Operation {
        path: "Sign".to_owned(),
        action,
    }];
    script.propose(
        1,
        Mutation::InRoom(Box::new(RoomPart {
            operations,
            ..RoomPart::default()
        })),
    );
    script.propose(2, in_rooms(MAX_TRANSACTION_ROOMS + 1));
    script.propose(3, in_rooms(MAX_TRANSACTION_ROOMS));
    assert_eq!(script.proposed(), [1], "one part may name the own room");
    script.send(&committed(1));
    let outcomes = [
        (
            ClientSeq(1),
            aborted(Rejection::TooLarge(Limit::ValueBytes)),
        ),
        (
            ClientSeq(2),
            aborted(Rejection::Room(RoomFault::TooManyRooms)),
        ),
        (ClientSeq(3), COMMITTED),
    ];
    assert_eq!(script.game.outcomes, outcomes);
}

#[test]
fn the_first_part_and_the_next_hello_carry_the_latest_token() {
    let mut script = ScriptedServer::up();
    let token = SignedToken("renewed".to_owned());
    script
        .session
        .command(script.now, SessionCommand::SetToken(token.clone()));
    script.propose(1, in_rooms(2));
    let mut transaction = in_rooms(2);
    transaction.steps[0] = Mutation::InRoom(Box::new(RoomPart {
        token: token.clone(),
        ..RoomPart::default()
    }));
    let seq = ClientSeq(1);
    assert_eq!(
        decode(&script.frames()[0]),
        Ok(ClientMessage::Propose { seq, transaction })
    );
    assert_eq!(script.reconnect().token, token);
}

#[test]
fn it_gets_one_outcome_after_a_replay_and_after_a_snapshot() {
    // The log has it; the log has only the later proposal; the log has neither.
    let cases = [(2, Some(1)), (2, None), (0, None)];
    for resumed in [true, false] {
        for (last_seq, last_between_rooms) in cases {
            let mut script = ScriptedServer::up();
            script.propose(1, in_rooms(1));
            script.propose(2, plain());
            script.propose(3, in_rooms(1));
            script.reconnect();
            script.outputs.clear();
            script.send_first(&ServerMessage::Welcome(Welcome {
                resumed,
                last_seq: ClientSeq(last_seq),
                last_between_rooms: last_between_rooms.map(ClientSeq),
                ..welcome(ME, 20)
            }));
            if !resumed {
                script.send(&ServerMessage::Snapshot(snapshot(20)));
            }
            let (sent, outcome): (&[u64], _) = match (last_seq, last_between_rooms) {
                (0, _) => (&[1, 2], COMMITTED),
                (_, None) => (&[3], aborted(Rejection::TooMany)),
                (_, Some(_)) => (&[], COMMITTED),
            };
            assert_eq!(script.proposed(), sent);
            script.send(&committed(1));
            assert_eq!(script.game.outcomes, [(ClientSeq(1), outcome)]);
            assert_eq!(script.proposed().last(), Some(&3));
            let unknown = (!resumed && last_seq == 2).then_some((ClientSeq(2), Decision::Unknown));
            assert_eq!(script.game.decisions, unknown.into_iter().collect());
        }
    }
}

#[test]
fn a_settled_part_has_the_events_of_a_transaction_by_its_player() {
    let mut script = ScriptedServer::up();
    let call = Mutation::Call {
        node: authored_cup().node,
        method: "ring".to_owned(),
        arguments: Vec::new(),
        receivers: Receivers::Others,
    };
    script.send(&commit(11, spawn_cup(1)));
    let bytes = encode(&commit(12, transaction(PlayerId::VISITOR, 0, call))).unwrap();
    let connection = script.connection();
    script
        .session
        .handle(script.now, Event::Frame { connection, bytes });
    let events = events(&mut script.session);
    let [SessionEvent::Called(call), SessionEvent::CommitEnd(end)] = events.as_slice() else {
        panic!("{events:?}")
    };
    assert_eq!((call.caller, end.own), (PlayerId::VISITOR, None));
}

#[test]
fn answers_of_the_wrong_kind_are_protocol_errors() {
    let as_plain = transaction(ME, 1, Mutation::Spawn(authored_cup()));
    for message in [
        decided(2),
        committed(2),
        decided(3),
        committed(3),
        commit(11, as_plain),
    ] {
        let mut script = ScriptedServer::up();
        script.propose(1, in_rooms(1));
        script.propose(2, plain());
        script.propose(3, in_rooms(1));
        script.send(&message);
        assert_eq!(
            script.closed_with(),
            Some(CloseCode::Malformed),
            "{message:?}"
        );
        assert!(script.game.outcomes.is_empty() && script.game.decisions.is_empty());
    }
}

#[test]
fn the_session_and_its_channel_keep_the_latest_timestamp() {
    let config = SessionConfig {
        seen: HlcTimestamp(5),
        ..SessionConfig::new(game(), "ann")
    };
    assert_eq!(
        ScriptedServer::new(config.clone()).connect().seen,
        HlcTimestamp(5)
    );

    let (mut channel, mut network) =
        session_channel(Session::new(config, JoinKey([1; 16]), 1), || {});
    let now = Micros::from_secs(1);
    network.handle(now, Event::Woken);
    let Some(Output::Connect { connection, .. }) = network.poll_output() else {
        panic!("no connection was requested")
    };
    network.handle(now, connected(connection));
    channel.propose(in_rooms(1));
    let part = SnapshotPart {
        hlc: HlcTimestamp(9),
        ..snapshot(10)
    };
    let ServerMessage::Update(first) = commit(11, spawn_cup(1)) else {
        unreachable!()
    };
    let (at_first, first) = (first.hlc, ServerMessage::Update(first));
    for (frame, seen) in [
        (
            encode_first(&ServerMessage::Welcome(welcome(ME, 10))),
            HlcTimestamp(5),
        ),
        (encode(&ServerMessage::Snapshot(part)), HlcTimestamp(9)),
        (encode(&first), at_first),
        (encode(&decided(1)), LATE),
        (
            encode(&commit(12, Change::HostChanged { player: ME })),
            LATE,
        ),
    ] {
        let bytes = frame.unwrap();
        network.handle(now, Event::Frame { connection, bytes });
        while channel.next_event().is_some() {}
        assert_eq!((channel.seen(), network.session().seen()), (seen, seen));
    }
}

//! Tests commits, rejections and resends against a scripted server.

use crate::common::{
    authored_cup, give,
    mirror::Decision,
    paint,
    scripted::{
        ME, OTHER, ScriptedServer, TOKEN, commit, resumed, snapshot, spawn_cup, transaction,
        welcome,
    },
};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId},
    link::{CloseCode, CloseReason, Event},
    message::{NodeEntry, Resume, ServerMessage, SnapshotPart, Welcome},
    mutation::{Limit, Mutation, Receivers, Rejection},
    sketch::Occasion,
    time::Micros,
    value::Value,
};

const MALFORMED: Option<CloseCode> = Some(CloseCode::Malformed);

fn rejected(seq: u64) -> ServerMessage {
    ServerMessage::Rejected {
        seq: ClientSeq(seq),
        log_index: LogIndex(10),
        reason: Rejection::TooMany,
    }
}

/// Messages that violate the protocol once a session is up.
fn nonsense() -> Vec<(&'static str, ServerMessage)> {
    vec![
        ("a decreasing log index", commit(10, spawn_cup(1))),
        ("a snapshot part", ServerMessage::Snapshot(snapshot(11))),
        ("a second welcome", resumed(0)),
        ("a rejection of an unknown proposal", rejected(5)),
        (
            "a commit of an unknown proposal",
            commit(11, transaction(ME, 5, paint(NodeId(1), 1))),
        ),
    ]
}

#[test]
fn a_protocol_violation_closes_the_connection_and_resets_the_replica() {
    for (what, message) in nonsense() {
        let mut script = ScriptedServer::up();
        script.send(&message);
        assert_eq!(script.closed_with(), MALFORMED, "{what}");
        assert_eq!(script.game.attempts, [1], "{what}");
        script.wait_for_attempt();
        let resume = script.connect().resume.unwrap();
        script.now = script.now + Micros::from_secs(1);
        script.event(Event::Woken);
        assert_eq!(script.game.stats.counters.divergences, 0, "{what}");
        assert_eq!(resume.token, TOKEN);
        assert!(
            resume.cursor > LogIndex(1 << 60),
            "the cursor forces a full snapshot"
        );
    }
    let mut script = ScriptedServer::up();
    script.frame(b"garbage".as_slice().into());
    assert_eq!(script.closed_with(), MALFORMED);
}

#[test]
fn a_diverged_replica_is_counted_and_replaced_by_a_snapshot() {
    let mut script = ScriptedServer::up();
    script.send(&commit(11, spawn_cup(1)));
    let node = authored_cup().node;
    let missing =
        synced_testbed::builders::set(node, synced_protocol::id::PropertyId(9), Value::Nil);
    script.send(&commit(12, transaction(OTHER, 2, missing)));
    assert_eq!(script.closed_with(), MALFORMED, "a cup has two properties");

    script.wait_for_attempt();
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 12)));
    let mut spawn = authored_cup();
    spawn.properties[0].value = Value::Int(5);
    spawn.owner = OTHER;
    let part = SnapshotPart {
        nodes: vec![NodeEntry {
            last_toucher: Default::default(),
            moved_from: None,
            is_gift: false,
            spawn,
            versions: vec![LogIndex(12), LogIndex(11)],
            simulator: Default::default(),
            audience: None,
            location: None,
            attachment: None,
            round: Default::default(),
        }],
        ..snapshot(12)
    };
    script.send(&ServerMessage::Snapshot(part));
    script.now = script.now + Micros::from_secs(1);
    script.event(Event::Woken);
    assert_eq!(script.game.stats.counters.divergences, 1);
    assert_eq!(script.game.stats.counters.reconnects, 1);
    let world = script.session.world().unwrap();
    script.game.assert_equals(world);
    assert_eq!(script.game.nodes[&node].owner, OTHER);
    assert!(script.game.joins[1].resumed);

    script.close(CloseReason::TimedOut);
    script.wait_for_attempt();
    let resume = script.connect().resume.unwrap();
    assert_eq!(
        resume.cursor,
        LogIndex(12),
        "the new world is trusted again"
    );
}

#[test]
fn after_a_disconnect_the_session_resumes_and_resends_undecided_proposals() {
    let mut script = ScriptedServer::up();
    (1..=3).for_each(|seq| script.propose(seq, give(NodeId(1), ME)));
    assert_eq!(script.proposed(), [1, 2, 3]);
    script.send(&commit(11, spawn_cup(1)));
    script.close(CloseReason::TimedOut);
    script.propose(4, give(NodeId(1), ME));
    script.wait_for_attempt();
    let resume = script.connect().resume;
    let cursor = LogIndex(11);
    assert_eq!(
        resume,
        Some(Resume {
            token: TOKEN,
            cursor
        })
    );
    script.outputs.clear();
    script.send_first(&resumed(2));
    assert_eq!(script.proposed(), [3, 4]);
    let joined = script.game.joins[1];
    assert_eq!((joined.resumed, joined.log_index), (true, cursor));

    script.send(&rejected(1));
    script.send(&rejected(2));
    script.send(&rejected(2));
    assert_eq!(
        script.closed_with(),
        None,
        "a repeated rejection is not an error"
    );
    let decided: Vec<_> = script.game.decisions.keys().copied().collect();
    assert_eq!(decided, [ClientSeq(1), ClientSeq(2)]);
}

#[test]
fn the_outcome_of_proposals_decided_while_disconnected_may_be_unknown() {
    let mut script = ScriptedServer::up();
    (1..=3).for_each(|seq| script.propose(seq, give(NodeId(1), ME)));
    script.close(CloseReason::TimedOut);
    script.wait_for_attempt();
    script.connect();
    script.outputs.clear();
    script.send_first(&ServerMessage::Welcome(Welcome {
        last_seq: ClientSeq(2),
        ..welcome(ME, 20)
    }));
    script.send(&ServerMessage::Snapshot(snapshot(20)));
    assert_eq!(script.proposed(), [3]);
    let decided: Vec<_> = script
        .game
        .decisions
        .iter()
        .map(|(seq, how)| (seq.0, *how))
        .collect();
    assert_eq!(decided, [(1, Decision::Unknown), (2, Decision::Unknown)]);
}

#[test]
fn an_oversized_proposal_is_rejected_locally_without_a_sequence_gap() {
    let mut script = ScriptedServer::up();
    let bytes = Value::PackedByteArray(vec![0; 100_000]);
    let huge = Mutation::Call {
        node: NodeId(1),
        method: "eat".into(),
        arguments: vec![bytes; 3],
        receivers: Receivers::Everyone,
    };
    script.propose(1, huge);
    script.propose(2, give(NodeId(1), ME));
    assert_eq!(script.proposed(), [1]);
    let too_large = Rejection::TooLarge(Limit::MutationBytes);
    assert_eq!(
        script.game.decisions[&ClientSeq(1)],
        Decision::Rejected(too_large)
    );
    script.send(&rejected(1));
    assert_eq!(
        script.game.decisions[&ClientSeq(2)],
        Decision::Rejected(Rejection::TooMany)
    );
}

#[test]
fn a_call_that_arrives_before_the_repair_of_its_node_is_reported_as_skipped() {
    let call = |log_index| {
        let call = Mutation::Call {
            node: authored_cup().node,
            method: "ring".into(),
            arguments: Vec::new(),
            receivers: Receivers::Everyone,
        };
        commit(log_index, transaction(OTHER, log_index, call))
    };
    let mut script = ScriptedServer::up();
    script.send(&call(11));
    assert_eq!(script.game.skips, 0, "the node is merely out of range");
    script.send(&ServerMessage::Digest {
        digest: 1,
        occasion: Occasion::Resume,
    });
    script.send(&call(12));
    assert_eq!((script.game.skips, script.closed_with()), (1, None));
}

//! Tests of a server that restarts from its stored log and snapshots.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, GroupId, NodeId},
    link::{CloseCode, ConnectionId, Event, Logic as _},
    message::{Change, ClientMessage, LogEntry},
    peer::{PeerEvent, PeerLogic, PeerOutput},
    replica,
    store::{EntryKind, LogSnapshot, RaftEntry, StoredGroup},
    time::Micros,
    value::Value,
    versions::Format,
};
use synced_server_core::{
    Server,
    cluster::config::TIME_RECORD_INTERVAL,
    config::{LEADER_QUERIES, SKIPPED_REJECTIONS_MAX},
};
use synced_testbed::initial_group;

use crate::common::{TestSession, config, messages::*, raft_config};

fn restarted(stored: StoredGroup) -> TestSession {
    TestSession::restarted(config(), raft_config(), stored)
}

/// Adds a committed entry to a stopped server's log.
fn add_entry(stored: &mut StoredGroup, data: Bytes) {
    let last = stored.entries.last().unwrap();
    let (index, term) = (last.index.next(), last.term);
    stored.entries.push(RaftEntry {
        index,
        term,
        kind: EntryKind::Normal,
        data,
    });
    stored.hard_state.committed = index;
}

/// Lets Cid spawn nodes until the server has taken a snapshot of its log. Also returns the snapshot
/// and the digest of its world.
fn with_a_log_snapshot() -> (TestSession, Arc<LogSnapshot>, u64) {
    let mut raft = raft_config();
    raft.log_bytes_kept_max = 4_000;
    let mut session = TestSession::with_slow_disk(config(), raft);
    let [ann, cid, bob] = ["Ann", "Cid", "Bob"].map(|name| {
        let id = session.join(name);
        session.commit(1);
        id
    });
    session.spawn(ann, 1);
    session.send(bob, &ClientMessage::Leave);
    session.commit(2);
    let mut digests = BTreeMap::new();
    for counter in 1.. {
        let world = session.server.world();
        digests.insert(world.log_index(), world.replica_digest());
        if !session.stored.snapshot().parts.is_empty() {
            break;
        }
        assert!(counter < 1_000, "the loop must terminate");
        session.spawn(cid, counter);
        session.advance(Micros::from_millis(1));
        session.commit(2);
    }
    let snapshot = Arc::clone(session.stored.snapshot());
    let (_, digest) = digests.range(..=snapshot.index).next_back().unwrap();
    assert_ne!(session.server.world().replica_digest(), *digest);
    (session, snapshot, *digest)
}

fn only(snapshot: LogSnapshot) -> StoredGroup {
    StoredGroup {
        snapshot: Arc::new(snapshot),
        ..initial_group(1)
    }
}

#[test]
fn players_resume_on_a_server_restored_from_a_snapshot() {
    let (before, snapshot, digest) = with_a_log_snapshot();
    let ann = ConnectionId(1);
    let mut old_client = before.client(ann).clone();
    let cup = NodeId::spawned(old_client.player(), 1);
    old_client.forget_world();

    let mut session = restarted(only((*snapshot).clone()));
    assert_eq!(session.server.world().replica_digest(), digest);
    session.commit(1);
    // A client's join key is the number of its connection.
    for _ in 0..3 {
        session.connect();
    }
    let eve = session.join("Eve");
    session.commit(1);
    assert_eq!(session.player(eve).0, 4, "player ids are not reused");
    let back = session.connect();
    let hello = old_client.resume_hello();
    *session.client_mut(back) = old_client.reconnected();
    session.send_first(back, &ClientMessage::Hello(hello));
    assert_eq!(session.player(back).0, 1);
    assert_eq!(session.client(back).welcome().last_seq, ClientSeq(1));
    session.propose_as(back, ClientSeq(1), despawn(cup));
    assert_eq!(session.stats().counters.duplicates, 1);
    session.assert_same_world(&[eve, back]);
}

#[test]
fn a_server_with_an_invalid_snapshot_stops() {
    let (_, snapshot, _) = with_a_log_snapshot();
    let parts = &snapshot.parts;
    assert!(parts.len() >= 3);
    let mut spoiled: Vec<Vec<Bytes>> = (0..parts.len())
        .map(|left_out| [&parts[..left_out], &parts[left_out + 1..]].concat())
        .collect();
    spoiled.push(vec![Bytes::from_static(b"\x01\x07")]);
    spoiled.push(parts.iter().rev().cloned().collect());
    for parts in spoiled {
        let snapshot = LogSnapshot {
            parts,
            ..(*snapshot).clone()
        };
        assert!(restarted(only(snapshot)).server.is_finished());
    }
    assert!(!restarted(only((*snapshot).clone())).server.is_finished());
}

#[test]
#[should_panic(expected = "please report it): cannot decode log entry")]
fn an_internal_error_fails_the_test() {
    let session = TestSession::with_slow_disk(config(), raft_config());
    let mut stored = session.stored.to_stored(GroupId(0));
    add_entry(&mut stored, vec![Format::NEWEST.number()].into());
    restarted(stored);
}

#[test]
fn a_server_with_an_entry_of_a_later_version_stops() {
    let session = TestSession::with_slow_disk(config(), raft_config());
    let mut stored = session.stored.to_stored(GroupId(0));
    assert!(!restarted(stored.clone()).server.is_finished());
    add_entry(&mut stored, Bytes::from_static(b"\xff\x00"));
    assert!(restarted(stored).server.is_finished());
}

#[test]
fn rejections_for_skipped_sequence_numbers_are_limited() {
    let mut session = TestSession::with_slow_disk(config(), raft_config());
    let ann = session.join("Ann");
    session.commit(1);
    let cup = session.spawn(ann, 1);
    session.commit(1);
    let (player, old_client) = (session.player(ann), session.client(ann).clone());
    let mut stored = session.stored.to_stored(GroupId(0));
    for number in 1..=5 {
        let change = Change::Transaction {
            player,
            seq: ClientSeq(number * 2 * SKIPPED_REJECTIONS_MAX),
            transaction: set(cup, CONFIRMED, Value::Int(1)).into(),
        };
        let hlc = HlcTimestamp::default();
        add_entry(
            &mut stored,
            replica::encode(Format::NEWEST, &LogEntry::new(hlc, change)).unwrap(),
        );
    }
    let mut session = restarted(stored);
    session.commit(1);
    let back = session.connect();
    let hello = old_client.resume_hello();
    *session.client_mut(back) = old_client.reconnected();
    session.send_first(back, &ClientMessage::Hello(hello));
    session.advance(Micros::from_secs(1));
    let received = session.client(back).rejected.len() as u64;
    assert!(
        (1..=SKIPPED_REJECTIONS_MAX).contains(&received),
        "{received}"
    );
    session.assert_same_world(&[back]);
}

#[test]
fn too_many_leader_queries_disconnect_a_client() {
    for message in [
        ClientMessage::Watch { room: None },
        ClientMessage::Hello(hello("Mal")),
    ] {
        let mut session = restarted(initial_group(2));
        let mal = session.join("Mal");
        assert_eq!(session.client(mal).leader_updates.len(), 1);
        for _ in 0..LEADER_QUERIES.burst {
            session.send(mal, &message);
        }
        assert_eq!(session.closed(mal), None);
        session.send(mal, &message);
        assert_eq!(session.closed(mal), Some(CloseCode::Flooding));
    }
}

/// Sends another hello on this connection.
fn repeat_hello(session: &mut TestSession, id: ConnectionId) {
    let hello = session.client(id).resume_hello();
    let old_client = session.client(id).clone().on_same_connection();
    *session.client_mut(id) = old_client;
    session.send(id, &ClientMessage::Hello(hello));
}

#[test]
fn a_repeated_hello_is_welcomed_as_the_same_player() {
    let mut session = TestSession::new();
    let ann = session.connect();
    session.send_first(ann, &ClientMessage::Watch { room: None });
    let hello = session.client(ann).hello("Ann");
    session.send(ann, &ClientMessage::Hello(hello));
    let player = session.player(ann);
    repeat_hello(&mut session, ann);
    assert_eq!(session.player(ann), player);
    assert!(session.client(ann).welcome().resumed);
    *session.client_mut(ann) = session.client(ann).clone().on_same_connection();
    session.client_mut(ann).forget_world();
    let hello = session.client(ann).resume_hello();
    session.send(ann, &ClientMessage::Hello(hello));
    assert_eq!(session.player(ann), player);
    assert_eq!(session.stats().players, 1);
    session.advance(config().resume_grace + config().resume_grace);
    assert_eq!(session.stats().players, 1);
    session.assert_same_world(&[ann]);
}

#[test]
fn an_idle_standalone_server_sleeps() {
    let mut session = TestSession::new();
    assert_eq!(session.server.poll_deadline(), None);
    let ann = session.join("Ann");
    session.spawn(ann, 1);
    session.send(ann, &ClientMessage::Leave);
    session.advance(Micros::from_secs(60));
    assert_eq!(session.server.poll_deadline(), None);
    let groups = vec![initial_group(1)];
    let mut stored =
        Server::stored(config(), raft_config(), groups, [2; 32], Micros::ZERO).unwrap();
    for second in 0..3 {
        let now = Micros::from_secs(second);
        stored.handle(now, Event::Woken);
        while let Some(output) = stored.poll_peer_output() {
            if let PeerOutput::Store(write) = output {
                stored.handle_peer(now, PeerEvent::Stored { write: write.id });
            }
        }
    }
    // It wakes only to store the time.
    assert_eq!(stored.poll_deadline(), Some(TIME_RECORD_INTERVAL));
}

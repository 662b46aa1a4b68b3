//! Tests of the admin requests that repair damage done by players.

use std::net::Ipv4Addr;

use crate::{
    common::{TestSession, letters::Letters, messages::*},
    scene_rules::{declared, join_guest, node, session_with},
};
use serde_json::{Value, json};
use synced_protocol::{
    id::NodeId,
    link::ConnectionId,
    mutation::{Mutation, ParentRef},
    peer::{PeerEvent, PeerLogic as _, PeerOutput, RequestId},
    time::Micros,
};

/// The address of a stranger.
const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 7);

/// Sends an admin request, and returns the response.
fn ask(session: &mut TestSession, request: &Value) -> Value {
    let (request, bytes) = (RequestId(1), request.to_string().into());
    session
        .server
        .handle_peer(session.now, PeerEvent::Request { request, bytes });
    let Some(PeerOutput::Respond { bytes, .. }) = session.server.poll_peer_output() else {
        panic!("the server did not respond");
    };
    session.deliver();
    serde_json::from_slice(&bytes).unwrap()
}

/// Sends a request with a new key, and repeats it after the commit.
pub(crate) fn repair(session: &mut TestSession, mut request: Value) -> Value {
    request["key"] = session.log_index().0.into();
    assert!(ask(session, &request)["error"].is_string());
    ask(session, &request)
}

fn respawn(session: &mut TestSession, below: Option<&str>) -> Value {
    repair(session, json!({"do": "respawn", "below": below}))
}

fn despawn_of(session: &mut TestSession, who: Value) -> Value {
    repair(session, json!({"do": "despawn", "who": who}))
}

fn declare(session: &mut TestSession, by: ConnectionId, path: &str) {
    let anchor = NodeId::ROOT;
    let path_of_main = "Main".to_owned();
    let parent = ParentRef {
        anchor,
        path: path_of_main,
    };
    session.propose(by, Mutation::Spawn(declared(path, parent)));
}

#[test]
fn despawned_scene_nodes_are_respawned_below_a_path_or_everywhere() {
    const BELL: &str = "Main/Bell/SyncedNode";
    const CHIME: &str = "Main/Chime/SyncedNode";
    let mut session = session_with(true);
    let [stranger, ann] = ["Stranger", "Ann"].map(|name| session.join(name));
    let is_there = |session: &TestSession, path| session.server.world().node(node(path)).is_some();
    for path in [BELL, CHIME] {
        declare(&mut session, stranger, path);
        let of = session.player(stranger);
        session.propose(stranger, give(node(path), of));
        session.propose(stranger, despawn(node(path)));
        declare(&mut session, ann, path);
        assert!(!is_there(&session, path), "the node stays despawned");
    }
    assert_eq!(session.stats().despawned, 2);
    let refused = respawn(&mut session, Some("Main/Room"));
    let error = refused["error"].as_str().unwrap();
    assert!(error.contains("2 scene nodes are despawned"), "{error}");

    // The scene rules know that the node is below this path.
    let answer = respawn(&mut session, Some("/root/Main/Bell/"));
    assert_eq!(answer, json!({"ok": {"nodes": 1}}));
    for path in [BELL, CHIME] {
        declare(&mut session, ann, path);
    }
    assert!(is_there(&session, BELL) && !is_there(&session, CHIME));
    assert_eq!(respawn(&mut session, None), json!({"ok": {"nodes": 1}}));
    declare(&mut session, ann, CHIME);
    assert!(is_there(&session, BELL) && is_there(&session, CHIME));
    assert_eq!(session.stats().despawned, 0);
    session.assert_same_world(&[stranger, ann]);
    assert!(respawn(&mut session, None)["error"].is_string());
}

#[test]
fn the_nodes_that_a_player_spawned_can_be_removed_after_the_player_left() {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    let kept = session.spawn(ann, 1);
    let mut gone = Vec::new();
    for (name, address) in [
        ("Ben", Ipv4Addr::LOCALHOST),
        ("Cid", Ipv4Addr::LOCALHOST),
        ("Dot", ELSEWHERE),
        ("Eve", ELSEWHERE),
    ] {
        let player = session.join_from(address, name);
        let number = session.player(player).0;
        gone.push((session.spawn(player, 1), number));
        session.disconnect(player);
    }
    session.advance(Micros::from_secs(3_600));
    assert_eq!(session.server.world().players().len(), 1);
    assert_eq!(session.server.world().nodes().len(), 5);
    let by_name = despawn_of(&mut session, json!({"name": "Ben"}));
    let by_number = despawn_of(&mut session, json!({"player": gone[1].1}));
    assert_eq!(
        [by_name, by_number],
        [(); 2].map(|()| json!({"ok": {"nodes": 1}}))
    );
    let by_address = despawn_of(&mut session, json!({"address": ELSEWHERE}));
    assert_eq!(by_address, json!({"ok": {"nodes": 2}}));
    let nodes = session.server.world().nodes();
    assert_eq!(
        nodes.map(synced_world::Node::id).collect::<Vec<_>>(),
        [kept]
    );
    session.assert_same_world(&[ann]);
    let nothing = despawn_of(&mut session, json!({"name": "Ben"}));
    assert_eq!(
        nothing["error"],
        "the world has no node that Ben has spawned"
    );
}

#[test]
fn the_nodes_that_an_account_spawned_can_be_removed() {
    let mut session = TestSession::new();
    session.server.require_tokens(Box::new(Letters::default()));
    let guest = join_guest(&mut session);
    session.spawn(guest, 1);
    let other = despawn_of(&mut session, json!({"account": "ann"}));
    assert!(other["error"].is_string());
    let own = despawn_of(&mut session, json!({"account": "gus"}));
    assert_eq!(own, json!({"ok": {"nodes": 1}}));
    assert_eq!(session.server.world().nodes().len(), 0);
}

#[test]
fn a_repair_in_several_entries_reports_all_of_its_nodes() {
    for count in [2_048, 2_100] {
        let mut session = TestSession::new();
        let ann = session.join("Ann");
        for counter in 1..=count {
            session.spawn(ann, counter);
            session.advance(Micros::from_millis(2));
        }
        let answer = despawn_of(&mut session, json!({"name": "Ann"}));
        assert_eq!(answer, json!({"ok": {"nodes": count}}));
        assert_eq!(session.server.world().nodes().len(), 0);
    }
}

//! One driver serves players, other servers and a disk.

use std::{assert_matches, sync::Arc};

use crate::support::{
    ScriptedEndpoint, ServerEvent, client_config,
    cluster::{ScriptedServer, TestCluster, connect_pair},
    disk::{DiskBehavior, DiskContents, MemoryDisk},
};
use synced_protocol::{
    id::{GroupId, ServerId},
    link::{CloseReason, Event, Output, Target},
    peer::{PeerEvent, PeerOutput},
    store::{Durability, StoreWrite, WriteId},
    versions::Format,
};
use synced_transport::{Fingerprint, Trust};

fn write(id: u64) -> StoreWrite {
    StoreWrite {
        id: WriteId(id),
        group: GroupId(0),
        durability: Durability::Memory,
        snapshot: None,
        entries: Vec::new(),
        hard_state: None,
        lifecycle: None,
        format: Format::NEWEST,
    }
}

fn stored(server: &ScriptedServer) -> u64 {
    match server.next_peer_event() {
        PeerEvent::Stored { write } => write.0,
        other => panic!("expected a write to be done, saw {other:?}"),
    }
}

fn with_disk(behavior: DiskBehavior) -> (ScriptedServer, Arc<std::sync::Mutex<DiskContents>>) {
    let disk = MemoryDisk::at(behavior);
    let contents = disk.contents.clone();
    let config = TestCluster::new().peer_config(1);
    (ScriptedServer::start(config, disk), contents)
}

#[test]
fn writes_reach_the_disk_in_order_and_in_batches() {
    for behavior in [DiskBehavior::AtOnce, DiskBehavior::Later] {
        let (server, contents) = with_disk(behavior);
        server.outputs_all((1..=100).map(|id| PeerOutput::Store(write(id))));
        assert_eq!(stored(&server), 100);
        let writes = contents.lock().unwrap().writes.clone();
        assert!(writes.iter().map(|write| write.id.0).eq(1..=100));
    }
}

#[test]
fn a_full_disk_is_reported_once_and_nothing_more_is_written() {
    for behavior in [DiskBehavior::Full, DiskBehavior::FullLater] {
        let (server, contents) = with_disk(behavior);
        server.outputs(PeerOutput::Store(write(1)));
        let PeerEvent::StoreFailed { reason } = server.next_peer_event() else {
            panic!("the disk is full")
        };
        assert!(reason.contains("no space left"), "{reason}");
        let before = contents.lock().unwrap().writes.len();
        server.outputs_all((2..5).map(|id| PeerOutput::Store(write(id))));
        assert!(server.join().is_empty());
        assert_eq!(contents.lock().unwrap().writes.len(), before);
    }
}

#[test]
fn the_disk_is_closed_when_the_server_stops() {
    let (server, contents) = with_disk(DiskBehavior::AtOnce);
    server.outputs(PeerOutput::Store(write(1)));
    stored(&server);
    assert!(!contents.lock().unwrap().ended);
    server.join();
    assert!(contents.lock().unwrap().ended);
}

#[test]
fn one_state_machine_serves_both_players_and_peers() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    connect_pair(&one, &two);
    let player = ScriptedEndpoint::client(client_config(one.players_addr));
    let at_player = player.connected();
    player.sends(at_player, "hello");
    let ServerEvent::Player(Event::Connected { connection, .. }) = one.endpoint.next() else {
        panic!("no player")
    };
    assert_matches!(
        one.endpoint.next(),
        ServerEvent::Player(Event::Frame { .. })
    );
    two.sends(ServerId(1), "from a peer");
    assert_eq!(one.frame(), "from a peer");
    one.endpoint.outputs(Output::Frame {
        connection,
        bytes: "to a player".into(),
    });
    assert_eq!(player.frame().1, "to a player");
    assert_eq!(one.endpoint.handle.stats().counters().connections, 1);
    assert_eq!(one.stats.counters().connections, 1);
}

#[test]
fn the_authoritys_fingerprint_is_trusted_for_every_server_under_any_name() {
    let cluster = TestCluster::new();
    let servers = [1, 2].map(|server| cluster.start(server));
    let [one, two] = [&servers[0].players_addr, &servers[1].players_addr];
    let mut config = client_config(*one);
    let address = format!("{one},{two}#sha256={}", cluster.authority.fingerprint());
    config.server = address.parse().unwrap();
    let player = ScriptedEndpoint::idle_client(config);
    // The certificates name neither this address nor this host.
    for to in [
        Target::Configured,
        Target::Configured,
        Target::At(one.to_string()),
        Target::At(format!("localhost:{}", two.port())),
    ] {
        let connection = player.connects_to(to);
        assert_eq!(player.connected(), connection);
    }
}

#[test]
fn a_server_of_another_cluster_is_untrusted() {
    let (mine, other) = (TestCluster::new(), TestCluster::new());
    let server = other.start(1);
    for trust in [mine.authority.fingerprint(), Fingerprint([7; 32])] {
        let mut config = client_config(server.players_addr);
        config.trust = Trust::Fingerprint(trust);
        let reason = ScriptedEndpoint::client(config).closed_reason();
        assert!(matches!(reason, CloseReason::Untrusted(_)), "{reason:?}");
    }
}

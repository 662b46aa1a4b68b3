//! How servers of a cluster connect, disconnect and reconnect.

use std::{
    assert_matches,
    net::{SocketAddr, UdpSocket},
};

use synced_protocol::{
    id::ServerId,
    peer::{PeerAddress, PeerEvent},
};
use synced_transport::{
    ClusterEndpoint, NetworkConditions, PeerEndpointConfig, ServerEndpointConfig, TransportError,
};

use crate::support::{
    cluster::{ScriptedServer, TestCluster, connect_pair},
    disk::MemoryDisk,
    loopback, relay_to,
};

const ONE: ServerId = ServerId(1);
const TWO: ServerId = ServerId(2);

fn free_address() -> SocketAddr {
    UdpSocket::bind(loopback()).unwrap().local_addr().unwrap()
}

#[test]
fn servers_know_which_server_a_frame_is_from() {
    let cluster = TestCluster::new();
    let servers = [3, 1, 5, 2, 4].map(|server| cluster.start(server));
    let addresses: Vec<_> = servers.iter().map(ScriptedServer::address).collect();
    for server in &servers {
        server.connects_to_peers(&addresses);
    }
    for server in &servers {
        let mut up: Vec<_> = (0..4).map(|_| server.up().0).collect();
        up.sort_unstable();
        let others: Vec<_> = (1..=5).filter(|&other| other != server.id.0).collect();
        assert_eq!(up, others);
    }
    for from in &servers {
        for to in servers.iter().filter(|to| to.id != from.id) {
            from.sends(to.id, from.id.to_string());
            let PeerEvent::Frame { server, bytes } = to.next_peer_event() else {
                panic!("no frame")
            };
            assert_eq!((server, bytes), (from.id, from.id.to_string().into()));
        }
    }
}

#[test]
fn an_unknown_server_is_refused_until_it_is_added() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    one.connects_to_peers(&[two.address()]);
    two.has_refused(2);
    assert!(one.events_so_far().is_empty());
    two.connects_to_peers(&[one.address()]);
    assert_eq!(one.up(), TWO);
    assert_eq!(two.up(), ONE);
}

#[test]
fn connecting_to_the_same_servers_again_changes_nothing() {
    let (one, two) = TestCluster::new().pair();
    one.connects_to_peers(&[one.address(), two.address()]);
    two.connects_to_peers(&[two.address(), one.address()]);
    one.sends(TWO, "as before");
    assert_eq!(two.frame(), "as before");
    two.sends(ONE, "as before");
    assert_eq!(one.frame(), "as before");
}

#[test]
fn servers_reconnect_to_a_restarted_server() {
    let cluster = TestCluster::new();
    let one = cluster.start(1);
    let mut config = cluster.peer_config(2);
    config.listen = free_address();
    for round in 0..3 {
        let two = ScriptedServer::start(config.clone(), MemoryDisk::default());
        connect_pair(&one, &two);
        one.sends(TWO, "welcome back");
        assert_eq!(two.frame(), "welcome back");
        if round < 2 {
            two.join();
            assert_eq!(one.down(), TWO);
        }
    }
}

#[test]
fn a_restarted_server_reconnects_to_the_others() {
    let cluster = TestCluster::new();
    let two = cluster.start(2);
    let mut config = cluster.peer_config(1);
    config.listen = free_address();
    for _ in 0..3 {
        let one = ScriptedServer::start(config.clone(), MemoryDisk::default());
        connect_pair(&one, &two);
        two.sends(ONE, "welcome back");
        assert_eq!(one.frame(), "welcome back");
        one.join();
        assert_eq!(two.down(), ONE);
    }
}

#[test]
fn a_broken_path_times_out_and_another_address_is_used() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    let relay = relay_to(two.peer_addr);
    two.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[two.address_at(relay.address())]);
    assert_eq!((one.up(), two.up()), (TWO, ONE));
    drop(relay);
    let notice = one.next_peer_event();
    assert!(
        matches!(notice, PeerEvent::PortClosed { server: TWO }),
        "{notice:?}"
    );
    assert_eq!((one.down(), two.down()), (TWO, ONE));
    one.connects_to_peers(&[two.address()]);
    assert_eq!((one.up(), two.up()), (TWO, ONE));
}

#[test]
fn servers_reconnect_after_each_network_partition() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    let relay = relay_to(two.peer_addr);
    two.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[two.address_at(relay.address())]);
    assert_eq!((one.up(), two.up()), (TWO, ONE));
    for _ in 0..3 {
        relay.set_network(NetworkConditions::losing(1.0));
        assert_eq!((one.down(), two.down()), (TWO, ONE));
        relay.set_network(NetworkConditions::default());
        assert_eq!((one.up(), two.up()), (TWO, ONE));
        one.sends(TWO, "there you are");
        assert_eq!(two.frame(), "there you are");
    }
}

#[test]
fn a_killed_server_that_restarts_at_its_address_is_reconnected() {
    let cluster = TestCluster::new();
    let (one, config) = (cluster.start(1), cluster.peer_config(2));
    let [before, back] =
        [(); 2].map(|()| ScriptedServer::start(config.clone(), MemoryDisk::default()));
    let relay = relay_to(before.peer_addr);
    before.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[before.address_at(relay.address())]);
    assert_eq!(one.up(), TWO);
    back.connects_to_peers(&[one.address()]);
    relay.forward_to(back.peer_addr);
    assert_eq!((one.down(), one.up(), back.up()), (TWO, TWO, ONE));
    back.sends(ONE, "after the restart");
    assert_eq!(one.frame(), "after the restart");
}

#[test]
fn an_idle_connection_is_kept_alive() {
    let (one, two) = TestCluster::new().pair();
    std::thread::sleep(3 * synced_transport::limits::PEER_IDLE_TIMEOUT);
    one.sends(TWO, "still here");
    assert_eq!(two.frame(), "still here");
}

#[test]
fn a_newer_connection_of_a_server_replaces_the_old_one() {
    let cluster = TestCluster::new();
    let (one, two) = cluster.pair();
    // Simulates a restart of server 1 on another machine before server 2 notices.
    let again = cluster.start(1);
    again.connects_to_peers(&[two.address()]);
    assert_eq!(again.up(), TWO);
    assert_eq!(two.down(), ONE);
    assert_eq!(two.up(), ONE);
    assert_eq!(one.down(), TWO);
    one.join();
    let mut received = Vec::new();
    again.sends(TWO, "it is me");
    while received.last().is_none_or(|bytes| *bytes != "it is me") {
        match two.next_peer_event() {
            PeerEvent::Frame { bytes, .. } => received.push(bytes),
            // The old server may have reconnected for a moment.
            PeerEvent::Up { .. } => again.sends(TWO, "it is me"),
            PeerEvent::Down { .. } | PeerEvent::PortClosed { .. } => {}
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn invalid_addresses_do_not_affect_other_servers() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    two.connects_to_peers(&[one.address()]);
    let unreachable = |server, address: &str| PeerAddress {
        server: ServerId(server),
        address: address.to_owned(),
    };
    one.connects_to_peers(&[
        unreachable(3, "no port:x"),
        unreachable(4, "no-such-host.invalid:1"),
        two.address(),
    ]);
    assert_eq!(one.up(), TWO);
}

#[test]
fn every_address_of_a_servers_host_name_is_tried() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    two.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[PeerAddress {
        server: TWO,
        address: format!("localhost:{}", two.peer_addr.port()),
    }]);
    assert_eq!(one.up(), TWO);
}

#[test]
fn servers_connect_only_with_a_common_protocol_version() {
    for (ours, theirs, compatible) in [
        (1..=1, 1..=2, true),
        (2..=3, 1..=2, true),
        (3..=4, 1..=2, false),
    ] {
        let cluster = TestCluster::new();
        let speaking = |server, versions: &std::ops::RangeInclusive<u16>| {
            let mut config = cluster.peer_config(server);
            config.versions = versions.clone();
            ScriptedServer::start(config, MemoryDisk::default())
        };
        let (one, two) = (speaking(1, &ours), speaking(2, &theirs));
        if compatible {
            connect_pair(&one, &two);
        } else {
            two.connects_to_peers(&[one.address()]);
            one.connects_to_peers(&[two.address()]);
            two.has_refused(2);
            assert!(one.events_so_far().is_empty() && two.events_so_far().is_empty());
        }
    }
}

#[test]
fn bind_fails_for_operator_credentials_and_ports_in_use() {
    let cluster = TestCluster::new();
    let bind = |config: PeerEndpointConfig| {
        let players = ServerEndpointConfig::new(loopback(), config.credentials.identity().clone());
        ClusterEndpoint::bind(players, config).unwrap_err()
    };
    let operator = bind(PeerEndpointConfig::new(loopback(), cluster.operator()));
    assert_matches!(operator, TransportError::NotAServer);
    let server = cluster.start(1);
    let in_use = bind(PeerEndpointConfig::new(
        server.peer_addr,
        cluster.credentials(1),
    ));
    assert!(in_use.to_string().contains("already in use"), "{in_use}");
}

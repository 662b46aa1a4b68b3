//! The connections for HTTP/3 on the peer port.

use std::time::Duration;

use crate::support::{
    ScriptedEndpoint, TEST_TIMEOUT,
    cluster::{ScriptedServer, TestCluster, connect_pair},
    disk::MemoryDisk,
    loopback, server_config,
};
use synced_protocol::id::ServerId;
use synced_transport::{
    PeerEndpointConfig,
    cluster::Subject,
    http::{HttpConnection, connect, describe_close},
    limits::PEER_IDLE_TIMEOUT,
};
use tokio::sync::mpsc;

pub(crate) fn http_server(
    cluster: &TestCluster,
    server: u16,
) -> (ScriptedServer, mpsc::Receiver<HttpConnection>) {
    let (sender, connections) = mpsc::channel(4);
    let config = PeerEndpointConfig {
        http: Some(sender),
        ..cluster.peer_config(server)
    };
    (
        ScriptedServer::start(config, MemoryDisk::default()),
        connections,
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_operator_and_known_servers_are_handed_over_beside_the_peers() {
    let cluster = TestCluster::new();
    let ((one, mut connections), two) = (http_server(&cluster, 1), cluster.start(2));
    connect_pair(&one, &two);
    let address = one.peer_addr.to_string();
    for (credentials, subject) in [
        (cluster.operator(), Subject::Operator),
        (cluster.credentials(2), Subject::Server(ServerId(2))),
    ] {
        let _connection = connect(&address, &credentials, TEST_TIMEOUT).await.unwrap();
        let Some(HttpConnection::Quic { certificate, .. }) = connections.recv().await else {
            panic!("no connection for HTTP/3");
        };
        assert_eq!(certificate, Some(subject));
    }
    two.sends(one.id, "still here");
    assert_eq!(one.frame(), "still here");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn removed_servers_and_other_clusters_are_refused() {
    let (cluster, other) = (TestCluster::new(), TestCluster::called("dice"));
    let (server, mut connections) = http_server(&cluster, 1);
    let address = server.peer_addr.to_string();
    let error = match connect(&address, &cluster.credentials(2), TEST_TIMEOUT).await {
        Ok(connection) => {
            connection.closed().await;
            describe_close(&connection).unwrap()
        }
        Err(error) => error,
    };
    assert!(error.contains("not a member"), "{error}");
    let error = connect(&address, &other.operator(), TEST_TIMEOUT)
        .await
        .unwrap_err();
    assert!(error.contains("not valid for cluster dice"), "{error}");
    assert!(connections.try_recv().is_err());
}

#[tokio::test]
async fn a_connection_survives_a_stall_that_would_end_a_peers() {
    let cluster = TestCluster::new();
    let (server, mut connections) = http_server(&cluster, 1);
    let (address, operator) = (server.peer_addr.to_string(), cluster.operator());
    let client = connect(&address, &operator, TEST_TIMEOUT).await.unwrap();
    let Some(HttpConnection::Quic { connection, .. }) = connections.recv().await else {
        panic!("no connection for HTTP/3");
    };
    std::thread::sleep(3 * PEER_IDLE_TIMEOUT);
    assert_eq!(describe_close(&connection), None);
    server.join();
    client.closed().await;
    assert!(describe_close(&client).unwrap().contains("stopping"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_failed_connection_reports_its_reason() {
    let operator = TestCluster::new().operator();
    let (_server, for_players) = ScriptedEndpoint::server(server_config());
    let unused = std::net::UdpSocket::bind(loopback()).unwrap();
    for (address, timeout, expected) in [
        (
            unused.local_addr().unwrap().to_string(),
            Duration::from_millis(100),
            "timed out",
        ),
        (
            "no-such-host.invalid:1".to_owned(),
            TEST_TIMEOUT,
            "cannot resolve",
        ),
        ("host:x".to_owned(), TEST_TIMEOUT, "not a port"),
        (
            for_players.to_string(),
            TEST_TIMEOUT,
            "no common protocol version",
        ),
    ] {
        let error = connect(&address, &operator, timeout).await.unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

//! Requests of an operator to the servers of a cluster.

use std::time::Duration;

use crate::support::{
    ScriptedEndpoint, TEST_TIMEOUT,
    cluster::{ScriptedServer, TestCluster, connect_pair},
    disk::MemoryDisk,
    loopback, server_config,
};
use synced_protocol::peer::{PeerEvent, PeerOutput};
use synced_transport::{
    cluster::Credentials,
    limits::{OPERATOR_REQUEST_BYTES_MAX, OPERATOR_RESPONSE_BYTES_MAX},
    operator::{OperatorConnection, OperatorError, ask},
};

fn echo(event: &PeerEvent) -> Option<PeerOutput> {
    match event {
        PeerEvent::Request { request, bytes } => Some(PeerOutput::Respond {
            request: *request,
            bytes: bytes.clone(),
        }),
        _ => None,
    }
}

fn echo_server_of(cluster: &TestCluster, server: u16) -> ScriptedServer {
    ScriptedServer::with_replies(cluster.peer_config(server), MemoryDisk::default(), echo)
}

async fn ask_server(
    server: &ScriptedServer,
    operator: &Credentials,
    request: &[u8],
) -> Result<Vec<u8>, OperatorError> {
    ask(
        &server.peer_addr.to_string(),
        operator,
        request,
        TEST_TIMEOUT,
    )
    .await
}

fn why(error: OperatorError) -> String {
    assert!(matches!(error, OperatorError::NoAnswer { .. }), "{error:?}");
    error.to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn every_server_responds_to_its_operator() {
    let cluster = TestCluster::new();
    let servers = [1, 2].map(|server| echo_server_of(&cluster, server));
    for server in &servers {
        let answer = ask_server(server, &cluster.operator(), br#"{"do":"status"}"#).await;
        assert_eq!(answer.unwrap(), br#"{"do":"status"}"#);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn one_connection_can_carry_many_requests() {
    let cluster = TestCluster::new();
    let server = echo_server_of(&cluster, 1);
    let address = server.peer_addr.to_string();
    let connection = OperatorConnection::connect(&address, &cluster.operator())
        .await
        .unwrap();
    for number in 0..100 {
        let request = number.to_string();
        assert_eq!(
            connection.ask(request.as_bytes()).await.unwrap(),
            request.as_bytes()
        );
    }
    connection.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn concurrent_requests_get_their_own_responses() {
    let cluster = TestCluster::new();
    let server = echo_server_of(&cluster, 1);
    let mut requests = tokio::task::JoinSet::new();
    for number in 0..20_u8 {
        let (address, operator) = (server.peer_addr.to_string(), cluster.operator());
        requests.spawn(async move {
            let answer = ask(&address, &operator, &[number], TEST_TIMEOUT)
                .await
                .unwrap();
            assert_eq!(answer, [number]);
        });
    }
    while let Some(ended) = requests.join_next().await {
        ended.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn only_requests_up_to_the_maximum_size_get_a_response() {
    let cluster = TestCluster::new();
    let server = echo_server_of(&cluster, 1);
    let longest = vec![b' '; OPERATOR_REQUEST_BYTES_MAX];
    let answer = ask_server(&server, &cluster.operator(), &longest).await;
    assert_eq!(answer.unwrap(), longest);
    let longer = vec![b' '; OPERATOR_REQUEST_BYTES_MAX + 1];
    why(ask_server(&server, &cluster.operator(), &longer)
        .await
        .unwrap_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_oversized_response_is_an_error() {
    let cluster = TestCluster::new();
    let endless = |event: &PeerEvent| match event {
        PeerEvent::Request { request, .. } => Some(PeerOutput::Respond {
            request: *request,
            bytes: vec![b' '; OPERATOR_RESPONSE_BYTES_MAX + 1].into(),
        }),
        _ => None,
    };
    let config = cluster.peer_config(1);
    let server = ScriptedServer::with_replies(config, MemoryDisk::default(), endless);
    let error = why(ask_server(&server, &cluster.operator(), b"{}")
        .await
        .unwrap_err());
    assert!(error.contains("too long"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn errors_name_the_server_that_does_not_respond() {
    let cluster = TestCluster::new();
    let silent = cluster.start(1);
    let unused = std::net::UdpSocket::bind(loopback()).unwrap();
    for address in [silent.peer_addr, unused.local_addr().unwrap()] {
        let short = Duration::from_millis(300);
        let response = ask(&address.to_string(), &cluster.operator(), b"{}", short).await;
        let error = why(response.unwrap_err());
        assert!(error.contains(&address.to_string()), "{error}");
    }
    for (address, expected) in [
        ("no-such-host.invalid:1", "cannot resolve"),
        ("host:x", "not a port"),
    ] {
        let response = ask(address, &cluster.operator(), b"{}", TEST_TIMEOUT).await;
        let error = response.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_server_that_stops_before_responding_reports_its_shutdown() {
    let cluster = TestCluster::new();
    let silent = cluster.start(1);
    let (address, operator) = (silent.peer_addr.to_string(), cluster.operator());
    let response = tokio::spawn(async move { ask(&address, &operator, b"{}", TEST_TIMEOUT).await });
    let silent = tokio::task::spawn_blocking(move || {
        assert!(matches!(
            silent.next_peer_event(),
            PeerEvent::Request { .. }
        ));
        silent.join()
    });
    silent.await.unwrap();
    let error = why(response.await.unwrap().unwrap_err());
    assert!(error.contains("stopping"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn only_the_operator_of_the_same_cluster_gets_a_response() {
    let (cluster, other) = (TestCluster::new(), TestCluster::called("dice"));
    let server = echo_server_of(&cluster, 1);
    let as_server = ask_server(&server, &cluster.credentials(2), b"{}").await;
    assert_eq!(as_server.unwrap_err(), OperatorError::NotAnOperator);
    let error = why(ask_server(&server, &other.operator(), b"{}")
        .await
        .unwrap_err());
    assert!(error.contains("not valid for cluster dice"), "{error}");
    assert!(server.events_so_far().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_port_for_players_accepts_no_operators() {
    let (_server, address) = ScriptedEndpoint::server(server_config());
    let cluster = TestCluster::new();
    let response = ask(
        &address.to_string(),
        &cluster.operator(),
        b"{}",
        TEST_TIMEOUT,
    )
    .await;
    let error = why(response.unwrap_err());
    assert!(error.contains("no common protocol version"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn operators_do_not_affect_connections_between_servers() {
    let cluster = TestCluster::new();
    let (one, two) = (echo_server_of(&cluster, 1), cluster.start(2));
    connect_pair(&one, &two);
    for _ in 0..20 {
        ask_server(&one, &cluster.operator(), b"{}").await.unwrap();
        assert!(matches!(one.next_peer_event(), PeerEvent::Request { .. }));
        two.sends(one.id, "still here");
        assert_eq!(one.frame(), "still here");
    }
}

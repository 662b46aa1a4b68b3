//! A server refuses connections from outside its cluster, and disconnects servers that violate the
//! protocol.

use std::{
    path::Path,
    time::{Duration, SystemTime},
};

use crate::support::{
    cluster::{ScriptedServer, TestCluster, connect_pair},
    peer::{RawPeer, as_server_1, dial, open_streams, unreachable_peer},
    raw::{close_code, keep_alive, send_garbage},
};
use quinn::{ConnectionError, VarInt};
use synced_protocol::{
    id::ServerId,
    limits::{MAX_DATAGRAM_BYTES, MAX_PEER_FRAME_BYTES},
    link::CloseCode,
    peer::PeerOutput,
};
use synced_transport::{
    cluster::{CertificateFiles, OPERATOR_FILES, SERVER_FILES},
    limits::PEER_QUEUE_BYTES_MAX,
};

const PEER: &str = "synced-peer/3";
const OPERATOR: &str = "h3";

/// Starts server 2 with server 1 in its peer list. Server 1 is not running.
fn start_server_2(cluster: &TestCluster) -> ScriptedServer {
    let (server, _) = crate::operators::http_server(cluster, 2);
    server.connects_to_peers(&[unreachable_peer(1)]);
    server
}

/// Asserts that the logic received no events and that the server still accepts the real server 1.
fn assert_undisturbed(cluster: &TestCluster, server: &ScriptedServer) {
    assert!(server.events_so_far().is_empty());
    connect_pair(&cluster.start(1), server);
}

async fn end_of(
    cluster: &TestCluster,
    server: &ScriptedServer,
    certificate: Option<(&Path, CertificateFiles)>,
    protocol: &str,
) -> ConnectionError {
    match dial(cluster, server.peer_addr, certificate, protocol).await {
        Err(error) => error,
        Ok((_endpoint, connection)) => connection.closed().await,
    }
}

/// The TLS alert that the connection was refused with.
fn tls_alert(error: &ConnectionError) -> u64 {
    match error {
        ConnectionError::ConnectionClosed(close) => u64::from(close.error_code) - 0x100,
        other => panic!("no alert: {other:?}"),
    }
}

fn close_reason(error: &ConnectionError) -> String {
    match error {
        ConnectionError::ApplicationClosed(close) => {
            String::from_utf8(close.reason.to_vec()).unwrap()
        }
        other => panic!("no close reason: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_connection_without_a_certificate_is_refused() {
    let cluster = TestCluster::new();
    let server = start_server_2(&cluster);
    for (refusals, protocol) in [(1, PEER), (2, OPERATOR)] {
        assert_eq!(
            tls_alert(&end_of(&cluster, &server, None, protocol).await),
            116
        );
        server.has_refused(refusals);
    }
    assert_undisturbed(&cluster, &server);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn servers_and_operators_of_other_clusters_are_refused() {
    const UNKNOWN_AUTHORITY: u64 = 48;
    const BAD_SIGNATURE: u64 = 51;
    for (name, why) in [("dice", UNKNOWN_AUTHORITY), ("cups", BAD_SIGNATURE)] {
        let (cluster, other) = (TestCluster::new(), TestCluster::called(name));
        let server = start_server_2(&cluster);
        let (peer, operator) = (other.server_files(1), other.operator_files());
        for (params, protocol) in [
            ((&*peer, SERVER_FILES), PEER),
            ((&*operator, OPERATOR_FILES), OPERATOR),
        ] {
            let end = end_of(&cluster, &server, Some(params), protocol).await;
            assert_eq!(tls_alert(&end), why);
        }
        server.has_refused(2);
        assert_undisturbed(&cluster, &server);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_expired_certificate_is_refused() {
    const EXPIRED: u64 = 45;
    let cluster = TestCluster::new();
    let server = start_server_2(&cluster);
    let hour = Duration::from_secs(3600);
    let dir = cluster.server_files_until(1, SystemTime::now() - hour);
    let end = end_of(&cluster, &server, Some((&dir, SERVER_FILES)), PEER).await;
    assert_eq!(tls_alert(&end), EXPIRED);
    server.has_refused(1);
    // A valid certificate that is created in the same way is accepted.
    let dir = cluster.server_files_until(1, SystemTime::now() + hour);
    let dialed = dial(&cluster, server.peer_addr, Some((&dir, SERVER_FILES)), PEER);
    let (_endpoint, connection) = dialed.await.unwrap();
    open_streams(&connection).await;
    assert_eq!(server.up(), ServerId(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn other_protocols_and_versions_are_refused() {
    let cluster = TestCluster::new();
    let server = start_server_2(&cluster);
    let dir = cluster.server_files(1);
    for protocol in [
        "synced-peer/4",
        "synced-peer/1",
        "synced",
        "synced-operator/1",
    ] {
        let end = end_of(&cluster, &server, Some((&dir, SERVER_FILES)), protocol).await;
        assert_eq!(tls_alert(&end), 120, "{protocol}");
    }
    server.has_refused(4);
    assert_undisturbed(&cluster, &server);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_certificate_determines_the_allowed_role() {
    let cluster = TestCluster::new();
    let server = start_server_2(&cluster);
    let [one, two, three] = [1, 2, 3].map(|number| cluster.server_files(number));
    let operator = cluster.operator_files();
    for (params, protocol, expected) in [
        (
            (&*operator, OPERATOR_FILES),
            PEER,
            "an operator used the peer protocol",
        ),
        ((&*two, SERVER_FILES), PEER, "lower id"),
        ((&*three, SERVER_FILES), PEER, "lower id"),
    ] {
        let end = close_reason(&end_of(&cluster, &server, Some(params), protocol).await);
        assert!(end.contains(expected), "{end}");
    }
    server.connects_to_peers(&[]);
    let end = close_reason(&end_of(&cluster, &server, Some((&one, SERVER_FILES)), PEER).await);
    assert!(end.contains("not a member"), "{end}");
    server.has_refused(4);
    server.connects_to_peers(&[unreachable_peer(1)]);
    assert_undisturbed(&cluster, &server);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_server_without_the_two_streams_is_never_connected() {
    for first in [None, Some(2), Some(0), Some(b'G')] {
        let cluster = TestCluster::new();
        let server = start_server_2(&cluster);
        let (_endpoint, connection) = as_server_1(&cluster, &server).await;
        if let Some(byte) = first {
            let (mut send, _receive) = connection.open_bi().await.unwrap();
            send.write_all(&[byte]).await.unwrap();
        }
        let end = close_reason(&connection.closed().await);
        assert!(end.contains("protocol violation"), "{end}");
        server.has_refused(1);
        assert_undisturbed(&cluster, &server);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn aborted_attempts_are_not_counted_as_refused() {
    let cluster = TestCluster::new();
    let server = start_server_2(&cluster);
    for _ in 0..3 {
        let (endpoint, connection) = as_server_1(&cluster, &server).await;
        connection.close(VarInt::from_u32(0), b"");
        endpoint.wait_idle().await;
    }
    assert_undisturbed(&cluster, &server);
    assert_eq!(server.stats.counters().refused, 0);
}

async fn assert_disconnected(raw: RawPeer, code: CloseCode) {
    assert_eq!(close_code(&raw.connection).await, code);
    assert_eq!(raw.server.down(), ServerId(1));
    assert_undisturbed(&raw.cluster, &raw.server);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_oversized_frame_disconnects_before_its_payload_arrives() {
    for bulk in [false, true] {
        let mut raw = RawPeer::connect().await;
        let stream = if bulk {
            &mut raw.bulk
        } else {
            &mut raw.ordered
        };
        let length = u32::try_from(MAX_PEER_FRAME_BYTES + 1).unwrap();
        stream.0.write_all(&length.to_le_bytes()).await.unwrap();
        assert_disconnected(raw, CloseCode::Malformed).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_empty_frame_disconnects() {
    let mut raw = RawPeer::connect().await;
    raw.ordered.0.write_all(&[0; 4]).await.unwrap();
    assert_disconnected(raw, CloseCode::Malformed).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_incomplete_reset_or_stopped_stream_disconnects() {
    let mut raw = RawPeer::connect().await;
    raw.ordered.0.write_all(&[5, 0, 0, 0, 1]).await.unwrap();
    raw.ordered.0.finish().unwrap();
    assert_disconnected(raw, CloseCode::Malformed).await;
    let mut raw = RawPeer::connect().await;
    raw.bulk.0.reset(VarInt::from_u32(1)).unwrap();
    assert_disconnected(raw, CloseCode::Malformed).await;
    let mut raw = RawPeer::connect().await;
    raw.bulk.1.stop(VarInt::from_u32(1)).unwrap();
    // The server detects STOP_SENDING when it sends its next frame.
    while raw.connection.close_reason().is_none() {
        raw.server.sends_bulk(ServerId(1), "who reads this?");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    assert_disconnected(raw, CloseCode::Malformed).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_stream_that_ends_without_a_close_disconnects_after_a_timeout() {
    let mut raw = RawPeer::connect().await;
    raw.ordered.0.finish().unwrap();
    assert_disconnected(raw, CloseCode::Malformed).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_oversized_datagram_disconnects() {
    let raw = RawPeer::connect().await;
    let datagram = vec![0; MAX_DATAGRAM_BYTES + 1];
    raw.connection.send_datagram(datagram.into()).unwrap();
    assert_disconnected(raw, CloseCode::Malformed).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn neither_a_third_nor_a_unidirectional_stream_can_be_opened() {
    let mut raw = RawPeer::connect().await;
    raw.server.sends(ServerId(1), "here");
    let mut frame = [0; 8];
    tokio::select! {
        biased;
        _ = raw.connection.open_bi() => panic!("a third stream was opened"),
        _ = raw.connection.open_uni() => panic!("a unidirectional stream was opened"),
        read = raw.ordered.1.read_exact(&mut frame) => read.unwrap(),
    }
    assert_eq!(&frame, b"\x04\0\0\0here");
}

fn queue_bytes(raw: &RawPeer, bytes: usize) {
    let frame = bytes::Bytes::from(vec![1; MAX_PEER_FRAME_BYTES]);
    let frames = (0..bytes / MAX_PEER_FRAME_BYTES).map(|_| PeerOutput::Frame {
        server: ServerId(1),
        bytes: frame.clone(),
    });
    raw.server.outputs_all(frames);
}

async fn assert_too_slow(raw: RawPeer) {
    assert_eq!(close_code(&raw.connection).await, CloseCode::TooSlow);
    let down = |server: &ScriptedServer| {
        while !matches!(
            server.next_peer_event(),
            synced_protocol::peer::PeerEvent::Down { .. }
        ) {}
    };
    down(&raw.server);
    assert_undisturbed(&raw.cluster, &raw.server);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_server_whose_queue_is_full_is_disconnected() {
    let raw = RawPeer::connect().await;
    keep_alive(&raw.connection, Duration::from_millis(50));
    queue_bytes(&raw, PEER_QUEUE_BYTES_MAX + 4 * 1024 * 1024);
    assert_too_slow(raw).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_server_that_reads_nothing_until_the_timeout_is_disconnected() {
    let raw = RawPeer::connect().await;
    keep_alive(&raw.connection, Duration::from_millis(50));
    queue_bytes(&raw, 8 * 1024 * 1024);
    assert_too_slow(raw).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_server_that_disappears_times_out() {
    let raw = RawPeer::connect().await;
    let RawPeer {
        server,
        connection,
        endpoint,
        ..
    } = raw;
    let id = ServerId(1);
    // The server's packets no longer reach the peer, as if its machine had failed.
    endpoint
        .rebind(std::net::UdpSocket::bind("127.0.0.1:0").unwrap())
        .unwrap();
    drop(connection);
    assert_eq!(server.down(), id);
}

#[test]
fn packets_that_are_not_quic_are_ignored() {
    let cluster = TestCluster::new();
    let server = start_server_2(&cluster);
    send_garbage(server.peer_addr);
    assert_undisturbed(&cluster, &server);
}

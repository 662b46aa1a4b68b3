//! Clients that violate the protocol are disconnected, and others are not affected.

use std::{assert_matches, time::Duration};

use bytes::Bytes;
use quinn::{ConnectionError, TransportConfig, VarInt};
use synced_protocol::{
    limits::{MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES},
    link::{CloseCode, CloseReason, Event},
};
use synced_transport::limits::SEND_QUEUE_BYTES_MAX;
use tempfile::TempDir;

use crate::support::{
    ScriptedEndpoint, client_config,
    raw::{RawClient, close_code, dial, keep_alive, send_garbage, server_in},
};

fn framed(bytes: &[u8]) -> Vec<u8> {
    let mut stream = u32::try_from(bytes.len()).unwrap().to_le_bytes().to_vec();
    stream.extend_from_slice(bytes);
    stream
}

fn assert_broken(reason: &CloseReason, expected: &str) {
    let CloseReason::Broken(text) = reason else {
        panic!("{reason:?}")
    };
    assert!(text.contains(expected), "{text}");
}

async fn assert_disconnected(raw: &RawClient, expected: &str) {
    assert_eq!(close_code(&raw.connection).await, CloseCode::Malformed);
    assert_broken(&raw.server.closed_reason(), expected);
}

/// Asserts that the server still serves other clients.
fn assert_serving(raw: &RawClient) {
    let other = ScriptedEndpoint::client(client_config(raw.address));
    let connection = other.connected();
    other.sends(connection, "still there?");
    assert_eq!(other.frame().1, "still there?");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_oversized_frame_disconnects_before_its_payload_arrives() {
    let mut raw = RawClient::connect().await;
    let length = u32::try_from(MAX_FRAME_BYTES + 1).unwrap();
    raw.write(&length.to_le_bytes()).await;
    assert_disconnected(&raw, &format!("{length} bytes")).await;
    assert_serving(&raw);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_empty_frame_disconnects() {
    let mut raw = RawClient::connect().await;
    raw.write(&[0; 4]).await;
    assert_disconnected(&raw, "frame of 0 bytes").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn garbage_disconnects() {
    let mut raw = RawClient::connect().await;
    raw.write(b"GET / HTTP/1.1\r\n\r\n").await;
    assert_disconnected(&raw, "frame of").await;
    assert_serving(&raw);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_truncated_frame_disconnects_after_earlier_frames_are_delivered() {
    for partial in [&[5, 0][..], &[5, 0, 0, 0, 1, 2]] {
        let mut raw = RawClient::connect().await;
        raw.write(&framed(b"whole")).await;
        raw.write(partial).await;
        raw.send.finish().unwrap();
        assert_eq!(close_code(&raw.connection).await, CloseCode::Malformed);
        assert_eq!(raw.server.frame().1, "whole");
        assert_broken(&raw.server.closed_reason(), "mid-frame");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_reset_stream_disconnects() {
    let mut raw = RawClient::connect().await;
    raw.write(&framed(b"whole")).await;
    raw.server.frame();
    raw.send.reset(VarInt::from_u32(1)).unwrap();
    assert_disconnected(&raw, "reset").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_peer_that_stops_the_stream_is_disconnected() {
    let mut raw = RawClient::connect().await;
    raw.receive.stop(VarInt::from_u32(1)).unwrap();
    raw.write(&framed(b"echo this")).await;
    assert_eq!(close_code(&raw.connection).await, CloseCode::Malformed);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_stream_that_ends_without_a_close_disconnects_after_a_timeout() {
    let mut raw = RawClient::connect().await;
    raw.write(&framed(b"whole")).await;
    raw.send.finish().unwrap();
    raw.server.frame();
    // Keeps the connection from being idle.
    let keep_alive = keep_alive(&raw.connection, Duration::from_millis(500));
    assert_eq!(close_code(&raw.connection).await, CloseCode::Malformed);
    keep_alive.await.unwrap();
    let last = raw.server.join();
    let Some(Event::Closed { reason, .. }) = last.last() else {
        panic!("{last:?}")
    };
    assert_broken(reason, "but not the connection");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_oversized_datagram_disconnects() {
    let mut raw = RawClient::connect().await;
    raw.write(&framed(b"hello")).await;
    raw.server.frame();
    raw.connection
        .send_datagram(vec![0; MAX_DATAGRAM_BYTES + 1].into())
        .unwrap();
    assert_disconnected(&raw, "datagram of").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn neither_a_second_nor_a_unidirectional_stream_can_be_opened() {
    let mut raw = RawClient::connect().await;
    raw.write(&framed(b"first")).await;
    raw.server.frame();
    tokio::select! {
        biased;
        _ = raw.connection.open_bi() => panic!("a second stream was opened"),
        _ = raw.connection.open_uni() => panic!("a unidirectional stream was opened"),
        echo = raw.receive.read_chunk(100, true) => assert_eq!(
            echo.unwrap().unwrap().bytes,
            framed(b"first")
        ),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_peer_without_datagrams_is_refused() {
    let dir = TempDir::new().unwrap();
    let (server, address) = server_in(dir.path());
    let mut transport = TransportConfig::default();
    transport.datagram_receive_buffer_size(None);
    let (_endpoint, connection) = dial(dir.path(), address, "synced", transport)
        .await
        .unwrap();
    assert_eq!(close_code(&connection).await, CloseCode::Malformed);
    assert!(server.join().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn another_alpn_protocol_is_refused_at_the_handshake() {
    let dir = TempDir::new().unwrap();
    let (server, address) = server_in(dir.path());
    let dialed = dial(dir.path(), address, "h3", TransportConfig::default()).await;
    assert_matches!(dialed, Err(ConnectionError::ConnectionClosed(_)));
    assert!(server.join().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_client_that_stops_reading_is_disconnected_and_others_are_not_affected() {
    const BURST: usize = 8;
    let mut raw = RawClient::connect().await;
    raw.write(&framed(b"hello")).await;
    let (slow, _) = raw.server.frame();
    let other = ScriptedEndpoint::client(client_config(raw.address));
    let connection = other.connected();
    let frame = Bytes::from(vec![1; MAX_FRAME_BYTES]);
    let mut rounds = 0_u32;
    let reason = loop {
        for _ in 0..BURST {
            raw.server.sends(slow, frame.clone());
        }
        rounds += 1;
        other.sends(connection, rounds.to_le_bytes().to_vec());
        assert_eq!(other.frame().1, rounds.to_le_bytes().to_vec());
        let closed = raw
            .server
            .events_so_far()
            .into_iter()
            .find_map(|event| match event {
                Event::Closed { connection, reason } => Some((connection, reason)),
                _ => None,
            });
        if let Some((id, reason)) = closed {
            assert_eq!(id, slow);
            break reason;
        }
    };
    assert_eq!(reason, CloseReason::ByUs(CloseCode::TooSlow));
    // The burst may have filled the client's socket, and QUIC does not retransmit a close.
    if raw.connection.closed().await != ConnectionError::TimedOut {
        assert_eq!(close_code(&raw.connection).await, CloseCode::TooSlow);
    }
    let sent_bytes = rounds as usize * BURST * MAX_FRAME_BYTES;
    assert!(
        sent_bytes >= SEND_QUEUE_BYTES_MAX,
        "disconnected after {sent_bytes} bytes"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_client_that_reads_nothing_until_the_timeout_is_disconnected() {
    let mut raw = RawClient::connect().await;
    raw.write(&framed(b"hello")).await;
    let (slow, _) = raw.server.frame();
    for _ in 0..40 {
        raw.server.sends(slow, vec![1; MAX_FRAME_BYTES]);
    }
    // Keeps the connection from being idle.
    let keep_alive = keep_alive(&raw.connection, Duration::from_millis(500));
    assert_eq!(close_code(&raw.connection).await, CloseCode::TooSlow);
    keep_alive.await.unwrap();
    let last = raw.server.join().pop();
    let Some(Event::Closed { reason, .. }) = last else {
        panic!("{last:?}")
    };
    assert_eq!(reason, CloseReason::ByUs(CloseCode::TooSlow));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_client_that_does_not_read_delays_a_stop_until_the_flush_timeout() {
    let mut raw = RawClient::connect().await;
    raw.write(&framed(b"hello")).await;
    let (slow, _) = raw.server.frame();
    for _ in 0..60 {
        raw.server.sends(slow, vec![1; MAX_FRAME_BYTES]);
    }
    let (server, connection) = (raw.server, raw.connection);
    let last = tokio::task::spawn_blocking(move || server.join())
        .await
        .unwrap();
    assert_matches!(
        last[..],
        [Event::Closed {
            reason: CloseReason::ByUs(CloseCode::ServerStopping),
            ..
        }]
    );
    assert_matches!(
        connection.closed().await,
        ConnectionError::ApplicationClosed(_)
    );
}

#[test]
fn packets_that_are_not_quic_are_ignored() {
    let dir = TempDir::new().unwrap();
    let (_server, address) = server_in(dir.path());
    send_garbage(address);
    let client = ScriptedEndpoint::client(client_config(address));
    let connection = client.connected();
    client.sends(connection, "fine");
    assert_eq!(client.frame().1, "fine");
}

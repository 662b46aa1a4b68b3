//! How connections between clients and servers are established and closed.

use std::{
    assert_matches,
    net::{SocketAddr, UdpSocket},
    thread,
    time::Duration,
};

use synced_protocol::link::{CloseCode, CloseReason, ConnectionId, Event, Target};
use synced_transport::{ClientThread, ServerEndpoint, ServerEndpointConfig, TransportError};

use crate::support::{
    ConnectedPair, ScriptedEndpoint, client_config, loopback, relay_to, server_config,
};

fn unused_address() -> SocketAddr {
    UdpSocket::bind(loopback()).unwrap().local_addr().unwrap()
}

fn impatient_client(server: SocketAddr) -> ScriptedEndpoint {
    let mut config = client_config(server);
    config.connect_timeout = Duration::from_millis(500);
    ScriptedEndpoint::client(config)
}

fn assert_unreachable(reason: &CloseReason, server: SocketAddr) {
    let CloseReason::Unreachable(text) = reason else {
        panic!("{reason:?}")
    };
    assert!(text.contains(&server.to_string()), "{text}");
}

#[test]
fn a_stopped_server_is_unreachable() {
    let server = unused_address();
    assert_unreachable(&impatient_client(server).closed_reason(), server);
}

#[test]
fn a_server_without_quic_is_unreachable() {
    let socket = UdpSocket::bind(loopback()).unwrap();
    let address = socket.local_addr().unwrap();
    thread::spawn(move || {
        let mut packet = [0; 2048];
        while let Ok((length, from)) = socket.recv_from(&mut packet) {
            let _ = socket.send_to(b"HTTP/1.1 400 Bad Request\r\n\r\n", from);
            let _ = socket.send_to(&packet[..length], from);
            if length == 1 {
                return;
            }
        }
    });
    assert_unreachable(&impatient_client(address).closed_reason(), address);
    UdpSocket::bind(loopback())
        .unwrap()
        .send_to(&[0], address)
        .unwrap();
}

#[test]
fn an_unresolvable_host_is_named_in_the_error() {
    let mut config = client_config(unused_address());
    config.server = "no-such-host.invalid".parse().unwrap();
    let reason = ScriptedEndpoint::client(config).closed_reason();
    let CloseReason::Unreachable(text) = reason else {
        panic!("{reason:?}")
    };
    assert!(text.contains("no-such-host.invalid"), "{text}");
}

#[test]
fn every_address_of_a_host_is_tried() {
    // The name may resolve to an IPv6 address first, where no server listens.
    let (_server, address) = ScriptedEndpoint::server(server_config());
    let mut config = client_config(address);
    config.server = format!("localhost:{}", address.port()).parse().unwrap();
    ScriptedEndpoint::client(config).connected();
}

#[test]
fn a_client_retries_until_its_server_runs() {
    let address = unused_address();
    let client = ScriptedEndpoint::client(client_config(address));
    thread::sleep(Duration::from_millis(50));
    let mut config = server_config();
    config.listen = address;
    let (_server, _) = ScriptedEndpoint::server(config);
    client.connected();
}

#[test]
fn every_failed_attempt_is_reported_with_its_id() {
    let client = ScriptedEndpoint::idle_client(client_config(unused_address()));
    let attempts: Vec<_> = (0..3)
        .map(|_| client.connects_to(Target::At("no-such-host.invalid".to_owned())))
        .collect();
    let mut ended: Vec<_> = attempts.iter().map(|_| client.closed().0).collect();
    ended.sort();
    assert_eq!(ended, attempts);
}

#[test]
fn a_client_can_have_several_connections() {
    let (servers, client) = (
        [(); 3].map(|()| ScriptedEndpoint::echo_server(server_config())),
        ScriptedEndpoint::idle_client(client_config(unused_address())),
    );
    let connections: Vec<_> = servers
        .iter()
        .map(|(_, address)| client.connects_to(Target::At(address.to_string())))
        .collect();
    let mut up: Vec<_> = connections.iter().map(|_| client.connected()).collect();
    up.sort();
    assert_eq!(up, connections);
    for &connection in &connections {
        client.sends(connection, connection.to_string());
        assert_eq!(client.frame(), (connection, connection.to_string().into()));
    }
    client.closes(connections[1], CloseCode::Done);
    assert_eq!(client.closed().0, connections[1]);
    client.sends(connections[2], "still up");
    assert_eq!(client.frame().1, "still up");
}

#[test]
fn a_client_finds_the_running_server_among_those_configured() {
    let (_server, address) = ScriptedEndpoint::server(server_config());
    let mut config = client_config(address);
    let servers = format!("{},no-such-host.invalid,{address}", unused_address());
    config.server = servers.parse().unwrap();
    let client = ScriptedEndpoint::client(config);
    for _ in 0..3 {
        client.connected();
        client.connects();
    }
}

#[test]
fn closing_an_attempt_aborts_it_immediately() {
    let address = unused_address();
    let client = ScriptedEndpoint::idle_client(client_config(address));
    let given_up = client.connects();
    client.closes(given_up, CloseCode::Done);
    let ended = client.closed();
    assert_eq!(ended, (given_up, CloseReason::ByUs(CloseCode::Done)));
    let mut config = server_config();
    config.listen = address;
    let (server, _) = ScriptedEndpoint::server(config);
    let wanted = client.connects();
    assert_eq!(client.connected(), wanted);
    server.connected();
    client.join();
    assert_eq!(server.closed_reason(), CloseReason::ByPeer(CloseCode::Done));
    assert!(server.join().is_empty());
}

#[test]
fn an_attempt_can_be_closed_at_any_time_and_leaves_no_connection() {
    let (server, address) = ScriptedEndpoint::server(server_config());
    let client = ScriptedEndpoint::idle_client(client_config(address));
    for step in 0..40 {
        let connection = client.connects();
        thread::sleep(Duration::from_micros(step * 100));
        client.closes(connection, CloseCode::Done);
        let up = |event: &Event| matches!(event, Event::Connected { .. });
        let mut last = client.next();
        if up(&last) {
            last = client.next();
        }
        let Event::Closed {
            connection: ended,
            reason,
        } = last
        else {
            panic!("{last:?}")
        };
        assert_eq!(
            (ended, reason),
            (connection, CloseReason::ByUs(CloseCode::Done))
        );
    }
    let last = client.connects();
    assert_eq!(client.connected(), last);
    client.sends(last, "the only one left");
    let (mut up, mut done) = (Vec::<ConnectionId>::new(), false);
    while !(done && up.len() == 1) {
        match server.next() {
            Event::Connected { connection, .. } => up.push(connection),
            Event::Closed { connection, .. } => up.retain(|&other| other != connection),
            Event::Frame { bytes, .. } => done = bytes == "the only one left",
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_stop_aborts_attempts() {
    let client = ScriptedEndpoint::idle_client(client_config(unused_address()));
    let attempt = client.connects();
    client.sends(attempt, "nowhere to go");
    client.closes(ConnectionId(u64::MAX), CloseCode::Done);
    // Once a later attempt has failed, the first attempt must be in progress.
    let later = client.connects_to(Target::At("no port:x".to_owned()));
    assert_eq!(client.closed().0, later);
    let last = client.join();
    assert!(
        matches!(
            last[..],
            [
                Event::Closed { connection, reason: CloseReason::ByUs(CloseCode::Done) }
            ] if connection == attempt
        ),
        "{last:?}"
    );
}

#[test]
fn data_sent_before_a_close_is_delivered_before_the_close_code() {
    let pair = ConnectedPair::new();
    for number in 0..100_u8 {
        pair.server.sends(pair.at_server, vec![number; 5000]);
    }
    pair.server.closes(pair.at_server, CloseCode::Refused);
    for number in 0..100_u8 {
        assert_eq!(pair.client.frame().1, vec![number; 5000]);
    }
    assert_eq!(
        pair.client.closed(),
        (pair.at_client, CloseReason::ByPeer(CloseCode::Refused))
    );
    assert_eq!(
        pair.server.closed(),
        (pair.at_server, CloseReason::ByUs(CloseCode::Refused))
    );
}

#[test]
fn only_the_closed_event_is_delivered_after_a_close() {
    let pair = ConnectedPair::new();
    pair.server.closes(pair.at_server, CloseCode::Done);
    pair.server.await_outputs();
    pair.client.sends(pair.at_client, "too late");
    pair.client.sends_datagram(pair.at_client, "too late");
    assert_eq!(
        pair.server.closed_reason(),
        CloseReason::ByUs(CloseCode::Done)
    );
    assert!(pair.server.join().is_empty());
}

#[test]
fn a_server_can_close_before_the_client_opens_its_stream() {
    let (server, address) = ScriptedEndpoint::server(server_config());
    let client = ScriptedEndpoint::client(client_config(address));
    client.connected();
    server.closes(server.connected(), CloseCode::HandshakeTimeout);
    assert_eq!(
        client.closed_reason(),
        CloseReason::ByPeer(CloseCode::HandshakeTimeout)
    );
}

#[test]
fn a_stopping_server_delivers_queued_frames_then_its_close_code() {
    let pair = ConnectedPair::new();
    for number in 0..200_u8 {
        pair.server.sends(pair.at_server, vec![number; 5000]);
    }
    // When this datagram arrives, the server's outputs have been performed.
    pair.client.sends_datagram(pair.at_client, "mark");
    pair.server.datagram();
    let last = pair.server.join();
    assert_matches!(
        last[..],
        [Event::Closed {
            reason: CloseReason::ByUs(CloseCode::ServerStopping),
            ..
        }]
    );
    for number in 0..200_u8 {
        assert_eq!(pair.client.frame().1, vec![number; 5000]);
    }
    assert_eq!(
        pair.client.closed_reason(),
        CloseReason::ByPeer(CloseCode::ServerStopping)
    );
}

#[test]
fn a_stopped_client_closes_its_connection() {
    let pair = ConnectedPair::new();
    pair.client.join();
    assert_eq!(
        pair.server.closed_reason(),
        CloseReason::ByPeer(CloseCode::Done)
    );
}

#[test]
fn a_finished_state_machine_stops_its_driver_after_its_last_frame() {
    let pair = ConnectedPair::new();
    pair.client.sends(pair.at_client, "last");
    pair.client.finishes();
    assert_eq!(pair.server.frame().1, "last");
    assert_eq!(
        pair.server.closed_reason(),
        CloseReason::ByPeer(CloseCode::Done)
    );
    while !pair.client.handle.is_finished() {
        thread::yield_now();
    }
}

#[test]
fn a_dropped_handle_stops_its_driver() {
    let pair = ConnectedPair::new();
    drop(pair.client);
    assert_eq!(
        pair.server.closed_reason(),
        CloseReason::ByPeer(CloseCode::Done)
    );
}

#[test]
fn a_client_reconnects_after_its_server_was_restarted() {
    let config = server_config();
    let (server, address) = ScriptedEndpoint::server(config.clone());
    let client = ScriptedEndpoint::client(client_config(address));
    let first = client.connected();
    server.connected();
    server.join();
    assert_eq!(
        client.closed(),
        (first, CloseReason::ByPeer(CloseCode::ServerStopping))
    );
    let (server, _) = ScriptedEndpoint::server(ServerEndpointConfig {
        listen: address,
        ..config
    });
    client.connects();
    let second = client.connected();
    assert_ne!(first, second);
    client.sends(second, "back again");
    server.connected();
    assert_eq!(server.frame().1, "back again");
}

#[test]
fn a_restarted_server_ends_old_connections_by_stateless_reset() {
    let config = server_config();
    let [(_before, address), (_after, again)] =
        [(); 2].map(|()| ScriptedEndpoint::server(config.clone()));
    let relay = relay_to(address);
    let client = ScriptedEndpoint::client(client_config(relay.address()));
    client.connected();
    relay.forward_to(again);
    let CloseReason::Unreachable(why) = client.closed_reason() else {
        panic!("expected a stateless reset")
    };
    assert!(why.contains("connection was reset"), "{why}");
}

#[test]
fn another_server_cannot_reset_a_connection() {
    let [(_before, address), (_other, elsewhere)] =
        [(); 2].map(|()| ScriptedEndpoint::server(server_config()));
    let relay = relay_to(address);
    let client = ScriptedEndpoint::client(client_config(relay.address()));
    client.connected();
    relay.forward_to(elsewhere);
    assert_eq!(client.closed_reason(), CloseReason::TimedOut);
}

#[test]
fn a_broken_path_times_out_on_both_sides() {
    let (server, address) = ScriptedEndpoint::server(server_config());
    let relay = relay_to(address);
    let client = ScriptedEndpoint::client(client_config(relay.address()));
    client.connected();
    server.connected();
    drop(relay);
    assert_eq!(server.closed_reason(), CloseReason::TimedOut);
    assert_eq!(client.closed_reason(), CloseReason::TimedOut);
}

#[test]
fn an_idle_connection_is_kept_alive() {
    let pair = ConnectedPair::new();
    thread::sleep(synced_transport::limits::IDLE_TIMEOUT + Duration::from_secs(1));
    pair.client.sends(pair.at_client, "still here");
    assert_eq!(pair.server.frame().1, "still here");
}

#[test]
fn a_full_server_refuses_connections_until_one_is_closed() {
    let mut config = server_config();
    config.connections_max = 1;
    let (server, address) = ScriptedEndpoint::server(config);
    let first = ScriptedEndpoint::client(client_config(address));
    first.connected();
    server.connected();
    let second = ScriptedEndpoint::client(client_config(address));
    assert_unreachable(&second.closed_reason(), address);
    first.join();
    server.closed();
    second.connects();
    second.connected();
}

#[test]
fn binding_an_address_in_use_reports_the_conflict() {
    let (_server, address) = ScriptedEndpoint::server(server_config());
    let mut config = server_config();
    config.listen = address;
    let error = ServerEndpoint::bind(config).unwrap_err();
    assert_matches!(error, TransportError::Bind { .. });
    assert!(error.to_string().contains("already in use"), "{error}");
}

#[test]
fn clients_in_a_shared_thread_stop_independently() {
    let (_server, address) = ScriptedEndpoint::echo_server(server_config());
    let thread = ClientThread::start().unwrap();
    let [one, other] =
        [(); 2].map(|()| ScriptedEndpoint::client_in(&thread, client_config(address)));
    drop(thread);
    for client in [one, other] {
        let connection = client.connected();
        client.sends(connection, "still here");
        assert_eq!(client.frame(), (connection, "still here".into()));
        client.finishes();
        let events = client.join();
        let closed = |event: &Event| {
            matches!(
                event,
                Event::Closed {
                    reason: CloseReason::ByUs(_),
                    ..
                }
            )
        };
        assert!(events.iter().all(closed), "{events:?}");
    }
}

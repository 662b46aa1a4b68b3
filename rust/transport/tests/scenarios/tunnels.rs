//! The fallback to TCP where UDP is blocked.

use std::{
    assert_matches,
    io::{Read, Write},
    net::{SocketAddr, TcpListener, TcpStream, UdpSocket},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use synced_harness::relay::Relay;
use synced_protocol::{
    link::{CloseReason, Event, Logic, Output},
    time::Micros,
};
use synced_transport::{
    ClientEndpointConfig, Fingerprint, NetworkConditioner, NetworkConditions, ServerEndpoint,
    ServerEndpointConfig, ServerIdentity, TcpConfig, TransportError, Waker,
    limits::TUNNEL_UNUSED_TIMEOUT,
};

use crate::support::{
    ScriptedEndpoint, TEST_TIMEOUT, loopback, numbered, raw, relay_to, server_config,
};

/// An echo server whose UDP port is behind a relay, and whose TCP port has the relay's number.
struct Firewalled {
    server: ScriptedEndpoint,
    udp: Relay,
}

impl Firewalled {
    fn start(tcp: &TcpConfig) -> Self {
        let udp = std::iter::repeat_with(|| relay_to(loopback()))
            .find(|relay| TcpListener::bind(relay.address()).is_ok())
            .unwrap();
        let (server, address) = ScriptedEndpoint::echo_server(ServerEndpointConfig {
            tcp: Some(TcpConfig {
                listen: Some(udp.address()),
                ..tcp.clone()
            }),
            ..server_config()
        });
        udp.forward_to(address);
        udp.set_network(NetworkConditions::losing(1.0));
        Self { server, udp }
    }

    fn client(&self, fragment: &str) -> ScriptedEndpoint {
        ScriptedEndpoint::client(self.client_config(fragment))
    }

    fn client_config(&self, fragment: &str) -> ClientEndpointConfig {
        let address = self.udp.address();
        let url = format!("{address}?tcp={}{fragment}", address.port());
        let mut config = ClientEndpointConfig::new(url.parse().unwrap());
        config.connect_timeout = TEST_TIMEOUT;
        config
    }
}

#[test]
fn a_connection_moves_between_tcp_and_udp_and_loses_no_frame() {
    let site = Firewalled::start(&TcpConfig::default());
    let client = site.client("");
    let connection = client.connected();
    let Event::Connected { remote, .. } = site.server.next() else {
        panic!("expected a connection")
    };
    assert!(remote.ip().is_unspecified(), "{remote} must have quotas");

    let (stats, mut sent, mut echoed) = (client.handle.stats(), 0, 0);
    for is_blocked in [true, false, true] {
        site.udp
            .set_network(NetworkConditions::losing(if is_blocked {
                1.0
            } else {
                0.0
            }));
        let (deadline, mut wanted, mut has_datagram) = (Instant::now() + TEST_TIMEOUT, None, false);
        while wanted.is_none_or(|wanted| echoed < wanted) || !has_datagram {
            assert!(Instant::now() < deadline, "blocked: {is_blocked}");
            if stats.is_tunneled() == is_blocked {
                wanted.get_or_insert(sent + 10);
            }
            client.sends(connection, numbered(sent));
            client.sends_datagram(connection, numbered(sent));
            sent += 1;
            thread::sleep(Duration::from_millis(10));
            for event in client.events_so_far() {
                match event {
                    Event::Frame { bytes, .. } => {
                        assert_eq!(bytes, numbered(echoed));
                        echoed += 1;
                    }
                    Event::Datagram { .. } => has_datagram = wanted.is_some(),
                    other => panic!("{other:?}"),
                }
            }
        }
    }
}

#[test]
fn a_connection_stays_in_its_tunnel_until_the_server_has_completed_the_handshake() {
    let site = Firewalled::start(&TcpConfig::default());
    // Probes bypass the conditioner, so they overtake the client's last handshake packet.
    let conditioner = NetworkConditioner::new(1);
    conditioner.set(NetworkConditions {
        round_trip: Micros::from_millis(200),
        ..NetworkConditions::default()
    });
    let client = ScriptedEndpoint::client(ClientEndpointConfig {
        conditioner: Some(conditioner),
        ..site.client_config("")
    });
    let deadline = Instant::now() + TEST_TIMEOUT;
    while site.server.handle.stats().counters().tunnels == 0 {
        assert!(Instant::now() < deadline, "no tunnel was opened");
        thread::sleep(Duration::from_millis(1));
    }
    site.udp.set_network(NetworkConditions::default());

    let connection = client.connected();
    client.sends(connection, numbered(1));
    assert_eq!(client.frame(), (connection, numbered(1)));
}

#[test]
#[ignore = "outlasts a timeout of ten seconds"]
fn a_connection_keeps_its_tunnel_open() {
    let site = Firewalled::start(&TcpConfig::default());
    let client = site.client("");
    client.connected();
    let end = Instant::now() + TUNNEL_UNUSED_TIMEOUT + Duration::from_secs(2);
    while Instant::now() < end {
        assert_ne!(site.server.handle.stats().counters().tunnels, 0);
        thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn the_pinned_certificate_is_checked_inside_a_tunnel() {
    let site = Firewalled::start(&TcpConfig::default());
    let other = Fingerprint::of(b"another certificate");
    let reason = site.client(&format!("#sha256={other}")).closed_reason();
    assert!(matches!(reason, CloseReason::Untrusted(_)), "{reason:?}");
}

/// Asks for a tunnel as a proxy does, and returns the status of the answer.
fn request(server: SocketAddr, headers: &str) -> (String, TcpStream) {
    request_on(TcpStream::connect(server).unwrap(), server, headers)
}

fn request_on<S: Read + Write>(mut stream: S, server: SocketAddr, headers: &str) -> (String, S) {
    let head = format!(
        "GET /synced/{} HTTP/1.1\r\nHost: {server}\r\nUpgrade: websocket\r\n{headers}\
         Connection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\
         Sec-WebSocket-Version: 13\r\n\r\n",
        server.port()
    );
    let (mut status, _) = ([0; 12], stream.write_all(head.as_bytes()));
    let _ = stream.read_exact(&mut status);
    (String::from_utf8_lossy(&status[9..]).into_owned(), stream)
}

#[test]
fn each_client_of_a_trusted_proxy_has_its_own_quota() {
    let site = Firewalled::start(&TcpConfig {
        has_tls: false,
        trusted_proxies: vec!["127.0.0.1".parse().unwrap()],
        ..TcpConfig::default()
    });
    let from = |ip: &str| request(site.udp.address(), &format!("X-Forwarded-For: {ip}\r\n"));
    let greedy: Vec<_> = (0..100).map(|_| from("192.0.2.1")).collect();
    assert_eq!((&*greedy[0].0, &*greedy[99].0), ("101", "503"));
    assert_eq!(from("192.0.2.2").0, "101");
    assert_eq!(request(site.udp.address(), "Origin: null\r\n").0, "403");
}

#[test]
fn only_a_configured_tcp_port_must_be_free() {
    let taken = std::iter::repeat_with(|| TcpListener::bind("0.0.0.0:0").unwrap())
        .find(|taken| UdpSocket::bind(taken.local_addr().unwrap()).is_ok())
        .unwrap();
    let mut config = server_config();
    config.listen = taken.local_addr().unwrap();
    assert_eq!(
        ServerEndpoint::bind(config.clone()).unwrap().tcp_addr(),
        None
    );
    config.tcp = Some(TcpConfig {
        listen: Some(config.listen),
        ..TcpConfig::default()
    });
    let refused = ServerEndpoint::bind(config);
    assert_matches!(refused, Err(TransportError::BindTcp { .. }));
}

/// Blocks the server's thread until the sender is dropped.
struct BlockedLogic(mpsc::Receiver<()>);

impl Logic for BlockedLogic {
    fn handle(&mut self, _: Micros, _: Event) {}

    fn poll_output(&mut self) -> Option<Output> {
        let _ = self.0.recv();
        None
    }

    fn poll_deadline(&self) -> Option<Micros> {
        None
    }

    fn is_finished(&self) -> bool {
        false
    }
}

#[test]
fn a_flood_of_key_updates_ends_its_tunnel_without_the_thread_of_the_rooms() {
    let dir = tempfile::TempDir::new().unwrap();
    let identity = ServerIdentity::load_or_create(dir.path()).unwrap();
    let mut config = ServerEndpointConfig::new(loopback(), identity);
    config.tcp = Some(TcpConfig {
        listen: Some(loopback()),
        ..TcpConfig::default()
    });
    let server = ServerEndpoint::bind(config).unwrap();
    let (address, (_blocking, blocked)) = (server.tcp_addr().unwrap(), mpsc::channel());
    let _server = server.spawn(BlockedLogic(blocked), Waker::new()).unwrap();

    let answers_ping = |updates_per_byte| {
        let (status, mut stream) = request_on(raw::dial_tcp(dir.path(), address), address, "");
        assert_eq!(status, "101");
        for byte in [&[0x89, 0x80 | 125, 0, 0, 0, 0][..], &[0xff; 125]].concat() {
            for _ in 0..updates_per_byte {
                let _ = stream.conn.refresh_traffic_keys();
            }
            let _ = stream.write_all(&[byte]);
        }
        let answer = std::io::BufReader::new(stream).bytes();
        answer.map_while(Result::ok).any(|byte| byte == 0xff)
    };
    assert!(answers_ping(1));
    assert!(!answers_ping(30));
}

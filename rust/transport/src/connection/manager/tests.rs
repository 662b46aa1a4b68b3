//! Runs a server and its clients on a network that the test controls, in virtual time.

use std::{
    io::{self, IoSliceMut},
    mem,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    task::{Context, Poll, Waker},
};

use proptest::{collection::vec, prelude::*};
use quinn::udp::{RecvMeta, Transmit};
use quinn_proto::{ConnectionId, RandomConnectionIdGenerator};
use synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES;
use tokio::{runtime::Builder, sync::mpsc, task, time};

use super::*;
use crate::{
    ServerIdentity,
    connection::{
        accept::Senders,
        event::HandshakeEvent,
        policy::{PEER_POLICY, PLAYER_POLICY},
    },
    limits,
    players::quic_config,
    socket::{queue::PacketQueue, udp::packets},
    tls::served_certificate::ServedCertificate,
    tls::trust::TrustPolicy,
};

const SERVER: usize = 0;
const SLOTS: usize = 160;

/// A packet between two hosts, which are named by their index.
#[derive(Debug, Clone)]
struct Packet {
    from: usize,
    to: usize,
    bytes: Vec<u8>,
}

fn address(host: usize) -> SocketAddr {
    ([127, 0, 0, 1], host as u16 + 1).into()
}

fn host(address: SocketAddr) -> usize {
    usize::from(address.port()) - 1
}

#[derive(Debug)]
struct TestSocket {
    host: usize,
    received: PacketQueue,
    sent: Mutex<Vec<Packet>>,
    /// The number of packets that the send buffer takes per turn.
    capacity: AtomicUsize,
}

impl Socket for TestSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        let mut sent = self.sent.lock().unwrap();
        if sent.len() >= self.capacity.load(Relaxed) {
            return 0;
        }
        for bytes in packets(&transmits[0]) {
            assert!(bytes.len() <= MAX_UDP_PAYLOAD_BYTES);
            sent.push(Packet {
                from: self.host,
                to: host(transmits[0].destination),
                bytes: bytes.to_vec(),
            });
        }
        1
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        match self.received.take(cx, buffers, metas) {
            0 => Poll::Pending,
            count => Poll::Ready(Ok(count)),
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(address(self.host))
    }
}

/// Serves each connection under the index of its remote host.
struct Host {
    /// The source address of its packets.
    ip: IpAddr,
    manager: ConnectionManager<usize>,
    socket: Arc<TestSocket>,
    inbox: mpsc::Sender<(RecvMeta, Bytes)>,
    frames: Vec<(usize, Bytes)>,
}

struct Network {
    hosts: Vec<Host>,
    in_flight: Vec<Packet>,
}

impl Network {
    /// Starts the handshakes of this many clients.
    fn new(policy: &'static ConnectionPolicy, clients: usize) -> Self {
        let new_host = |host| {
            let (inbox, received) = PacketQueue::new(4_096);
            let socket = Arc::new(TestSocket {
                host,
                received,
                sent: Mutex::default(),
                capacity: usize::MAX.into(),
            });
            // The default has 24 random bits, so the ID of a Retry would now and then be in use.
            let mut config = EndpointConfig::default();
            config.cid_generator(|| Box::new(RandomConnectionIdGenerator::new(8)));
            let mut manager =
                ConnectionManager::new(policy, socket.clone(), config, Arc::default());
            if host == SERVER {
                let certificate =
                    ServedCertificate::new(ServerIdentity::self_signed().unwrap(), None);
                let config = quic_config::server_config(certificate, true, false).unwrap();
                manager.listen(
                    config.own,
                    Acceptor::new(policy, SLOTS, Senders::default(), Arc::default()),
                    None,
                );
            } else {
                let verifier = TrustPolicy::LoopbackOrSystem.verifier(address(SERVER).ip());
                let config = quic_config::client_config(verifier.unwrap(), true).unwrap();
                manager
                    .connect(
                        config,
                        address(SERVER),
                        "localhost",
                        limits::CONNECT_TIMEOUT,
                    )
                    .unwrap();
            }
            Host {
                ip: address(host).ip(),
                manager,
                socket,
                inbox,
                frames: Vec::new(),
            }
        };
        Self {
            hosts: (0..=clients).map(new_host).collect(),
            in_flight: Vec::new(),
        }
    }

    /// Returns a network whose clients have opened their streams.
    async fn connected(clients: usize) -> Self {
        let mut network = Self::new(&PLAYER_POLICY, clients);
        for host in &mut network.hosts[1..] {
            host.ip = [192, 0, 2, 1].into();
        }
        network.run(10, 1).await;
        (1..=clients).for_each(|client| network.send(client, SERVER, 1, 1));
        network.run(30, 1).await;
        assert_eq!(mem::take(&mut network.hosts[SERVER].frames).len(), clients);
        network
    }

    fn send(&mut self, from: usize, to: usize, frames: usize, bytes: usize) {
        for _ in 0..frames {
            self.hosts[from]
                .manager
                .send_frame(to, Stream::Ordered, vec![0; bytes].into());
        }
    }

    fn deliver(&self, Packet { from, to, bytes }: Packet) {
        let meta = RecvMeta {
            addr: (self.hosts[from].ip, address(from).port()).into(),
            len: bytes.len(),
            stride: bytes.len(),
            ecn: None,
            dst_ip: None,
        };
        self.hosts[to].inbox.try_send((meta, bytes.into())).unwrap();
    }

    fn turn(&mut self, index: usize) {
        let Host {
            manager,
            socket,
            frames,
            ..
        } = &mut self.hosts[index];
        manager.receive(&Context::from_waker(Waker::noop()), clock::now());
        while let Some(event) = manager.next_event() {
            match event {
                ConnectionEvent::Handshake(handle, HandshakeEvent::Secured) => {
                    manager.serve(handle, host(manager.remote(handle).unwrap()))
                }
                ConnectionEvent::Served(from, ServedEvent::Frame(frame)) => {
                    assert!(
                        manager.contains(from),
                        "a frame followed the end of its connection"
                    );
                    frames.push((from, frame));
                }
                _ => {}
            }
        }
        manager.transmit();
        self.in_flight.append(&mut socket.sent.lock().unwrap());
    }

    /// Delivers all packets and gives each host a turn, in each of these rounds.
    async fn run(&mut self, rounds: usize, milliseconds: u64) {
        for _ in 0..rounds {
            for packet in mem::take(&mut self.in_flight) {
                self.deliver(packet);
            }
            (0..self.hosts.len()).for_each(|host| self.turn(host));
            time::advance(Duration::from_millis(milliseconds)).await;
        }
    }
}

fn simulate(test: impl Future<Output = ()>) {
    let runtime = Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build();
    runtime.unwrap().block_on(task::unconstrained(async {
        clock::simulate();
        test.await;
    }));
}

#[test]
fn a_flood_of_frames_leaves_another_connection_its_turn() {
    simulate(async {
        let mut network = Network::connected(2).await;
        network.send(1, SERVER, 5_000, 1);
        network.send(2, SERVER, 20, 1);
        network.run(2, 1).await;
        let frames = &network.hosts[SERVER].frames;
        assert_eq!(frames.iter().filter(|(from, _)| *from == 2).count(), 20);
        assert!(frames.len() <= limits::FRAMES_PER_TURN);
    });
}

#[test]
fn a_stall_ends_no_connection_whose_packet_waits_behind_many_others() {
    simulate(async {
        let mut network = Network::connected(1).await;
        for _ in 0..4 * limits::PACKETS_RECEIVED_PER_TURN {
            network.deliver(Packet {
                from: 1,
                to: SERVER,
                bytes: vec![0],
            });
        }
        network.send(1, SERVER, 1, 1);
        network.turn(1);
        time::advance(2 * limits::IDLE_TIMEOUT).await;
        network.run(1, 1).await;
        assert!(network.hosts[SERVER].manager.contains(1));
    });
}

#[test]
fn a_full_send_buffer_loses_nothing_and_lets_connections_take_turns() {
    simulate(async {
        let mut network = Network::connected(2).await;
        network.hosts[SERVER].socket.capacity.store(0, Relaxed);
        network.send(SERVER, 1, 1_000, 1_000);
        network.send(2, SERVER, 1, 1);
        network.run(2, 1).await;
        assert_eq!(
            network.hosts[SERVER].frames.len(),
            1,
            "the server still receives"
        );

        network.send(SERVER, 2, 1, 1);
        network.hosts[SERVER].socket.capacity.store(8, Relaxed);
        network.run(8, 1).await;
        assert_eq!(network.hosts[2].frames.len(), 1);
        network.run(200, 1).await;
        assert_eq!(network.hosts[1].frames.len(), 1_000);
        assert_eq!(
            network.hosts[SERVER]
                .manager
                .quic(1)
                .unwrap()
                .stats()
                .path
                .lost_packets,
            0
        );
    });
}

#[test]
fn a_new_loopback_handshake_aborts_the_oldest_unfinished_handshake() {
    const POLICY: ConnectionPolicy = ConnectionPolicy {
        loopback_handshakes_max: PEER_POLICY.loopback_handshakes_max,
        ..PLAYER_POLICY
    };
    simulate(async {
        let mut network = Network::new(&POLICY, 100);
        network.run(10, 1).await;
        let newest = 101 - limits::PEER_LOOPBACK_HANDSHAKES_MAX..=100;
        assert!(
            network.hosts[SERVER]
                .manager
                .served
                .keys()
                .copied()
                .eq(newest)
        );
    });
}

#[test]
fn a_first_packet_replayed_from_forged_addresses_begins_few_handshakes() {
    for policy in [&PLAYER_POLICY, &PEER_POLICY] {
        simulate(async {
            let mut network = Network::new(policy, 2);
            network.turn(1);
            // A handshake that fails at once is never in progress.
            let mut doomed = network.in_flight.remove(0);
            doomed.bytes[100] ^= 1;
            let mut begun = 0;
            for forged in 1..=1_000_u32 {
                network.hosts[1].ip = forged.to_be_bytes().into();
                network.deliver(doomed.clone());
                let server = &mut network.hosts[SERVER].manager;
                server.receive(&Context::from_waker(Waker::noop()), clock::now());
                begun += u32::from(server.next_event().is_some());
            }
            assert_eq!(begun, limits::PORT_HANDSHAKES.burst / 16);
            network.hosts[2].ip = [192, 0, 2, 2].into();
            network.run(10, 1).await;
            assert!(network.hosts[SERVER].manager.contains(2));
        });
    }
}

/// Returns an Initial packet with one-byte CRYPTO frames that leave gaps (RFC 9000 section 17.2.2).
fn packet_with_gaps(number: u8, frames: u16) -> Packet {
    let certificate = ServedCertificate::new(ServerIdentity::self_signed().unwrap(), None);
    let config = quic_config::server_config(certificate, true, false).unwrap();
    let id = ConnectionId::new(&[7; 8]);
    let keys = config.own.crypto.initial_keys(1, &id).unwrap();
    let length = 0x4000 | (MAX_UDP_PAYLOAD_BYTES as u16 - 18);
    let start = [0xc0, 0, 0, 0, 1, 8];
    let mut bytes = [&start, &id[..], &[0, 0], &length.to_be_bytes(), &[number]].concat();
    let header_len = bytes.len();
    for frame in 1..=frames {
        let [high, low] = (0x4000 | (2 * frame)).to_be_bytes();
        bytes.extend([6, high, low, 1, 0]);
    }
    bytes.resize(MAX_UDP_PAYLOAD_BYTES, 0);
    let (packet_key, header_key) = (keys.packet.remote, keys.header.remote);
    packet_key.encrypt(number.into(), &mut bytes, header_len);
    header_key.encrypt(header_len - 1, &mut bytes);
    Packet {
        from: 1,
        to: SERVER,
        bytes,
    }
}

#[test]
fn a_handshake_in_too_many_frames_is_ended() {
    for policy in [&PLAYER_POLICY, &PEER_POLICY] {
        simulate(async {
            let mut network = Network::new(policy, 1);
            let half = limits::HANDSHAKE_FRAMES_MAX as u16 / 2;
            let has_ended = [(0, half), (1, half), (2, 1)].map(|(number, frames)| {
                network.deliver(packet_with_gaps(number, frames));
                let server = &mut network.hosts[SERVER].manager;
                server.receive(&Context::from_waker(Waker::noop()), clock::now());
                server.next_event().is_some()
            });
            assert_eq!(has_ended, [false, false, true]);
        });
    }
}

#[test]
fn a_newcomer_at_a_full_port_displaces_a_connection_of_the_largest_holder() {
    simulate(async {
        let mut network = Network::new(&PLAYER_POLICY, SLOTS + 1);
        for (host, index) in network.hosts[1..].iter_mut().zip(0_u8..) {
            host.ip = [192, 0, 2, (index / 40).max(1)].into();
        }
        let newcomer = network.hosts.pop().unwrap();
        let others = network.hosts.split_off(1 + SLOTS / 2);
        for joining in [others, vec![newcomer], Vec::new()] {
            network.run(10, 1).await;
            network.hosts.extend(joining);
        }
        let server = &network.hosts[SERVER].manager;
        let missing: Vec<_> = (1..=SLOTS + 1)
            .filter(|host| !server.contains(*host))
            .collect();
        assert_eq!(missing, [SLOTS / 2]);
    });
}

#[test]
fn forged_migrations_reflect_few_packets_and_a_real_one_still_succeeds() {
    for (clients, limit) in [
        (1, limits::CONNECTION_MIGRATIONS),
        (30, limits::SITE_MIGRATIONS),
    ] {
        simulate(async {
            let mut network = Network::connected(clients).await;
            let mut migrations = 0;
            for (forged, client) in
                (0..20).flat_map(|forged| (1..=clients).map(move |client| (forged, client)))
            {
                network.hosts[client].ip = [198, 51, 100, forged].into();
                network.send(client, SERVER, 1, 1);
                network.turn(client);
                for packet in mem::take(&mut network.in_flight) {
                    network.deliver(packet);
                }
                network.turn(SERVER);
                let is_padded = |packet: Packet| packet.bytes.len() == MAX_UDP_PAYLOAD_BYTES;
                migrations += u32::from(network.in_flight.drain(..).any(is_padded));
            }
            assert_eq!(migrations, limit.burst);

            for host in &mut network.hosts[2..] {
                host.socket.capacity.store(0, Relaxed);
            }
            network.run(40, 50).await;
            let frames = &network.hosts[SERVER].frames;
            assert_eq!(frames.iter().filter(|(from, _)| *from == 1).count(), 20);
        });
    }
}

/// The clock stands still, but is not that of a simulation, so work is measured and never repaid.
#[tokio::test(start_paused = true)]
async fn packets_without_data_use_up_only_the_time_of_their_own_site() {
    task::unconstrained(async {
        let mut network = Network::new(&PLAYER_POLICY, 3);
        for (host, site) in network.hosts[1..].iter_mut().zip([1, 2, 1]) {
            host.ip = [192, 0, 2, site].into();
        }
        network.run(30, 1).await;
        network.send(1, SERVER, 1, 1_000);
        network.turn(1);
        let repeated = network.in_flight.pop().unwrap();
        let read = |network: &Network| {
            let quic = network.hosts[SERVER].manager.quic(1).unwrap();
            quic.stats().udp_rx.datagrams
        };
        let is_dropped = (0..10_000).any(|_| {
            let before = read(&network);
            (0..100).for_each(|_| network.deliver(repeated.clone()));
            network.turn(SERVER);
            read(&network) == before
        });
        assert!(is_dropped);
        network.hosts[SERVER].frames.clear();
        network.send(2, SERVER, 1, 1);
        network.send(3, SERVER, 1, 1);
        network.run(2, 0).await;
        let senders = network.hosts[SERVER].frames.iter().map(|(from, _)| *from);
        assert_eq!(Vec::from_iter(senders), [2]);
    })
    .await;
}

#[derive(Debug, Clone)]
enum Step {
    Run(u64),
    Turn(usize),
    Lose(usize),
    Reorder,
    /// Delivers a copy of a packet with one byte changed, which may also leave it as it is.
    Forge(usize, usize, u8),
    Inject(usize, Vec<u8>),
    SetCapacity(usize, usize),
    Send(usize, usize),
    Close(usize),
}

fn steps() -> impl Strategy<Value = Step> {
    let host = || 0..2_usize;
    prop_oneof![
        40 => (0..30_u64).prop_map(Step::Run),
        1 => (0..4_000_u64).prop_map(Step::Run),
        10 => host().prop_map(Step::Turn),
        10 => any::<usize>().prop_map(Step::Lose),
        10 => Just(Step::Reorder),
        20 => any::<(usize, usize, u8)>().prop_map(|(at, byte, bits)| Step::Forge(at, byte, bits)),
        10 => (host(), vec(any::<u8>(), 0..1_300)).prop_map(|(to, bytes)| Step::Inject(to, bytes)),
        5 => (host(), 0..20_usize).prop_map(|(host, packets)| Step::SetCapacity(host, packets)),
        30 => (host(), 1..20_000_usize).prop_map(|(from, bytes)| Step::Send(from, bytes)),
        1 => host().prop_map(Step::Close),
    ]
}

/// Returns the frames that each of the two hosts has sent.
async fn play(network: &mut Network, steps: Vec<Step>) -> [Vec<(usize, Bytes)>; 2] {
    let mut sent = [Vec::new(), Vec::new()];
    for (number, step) in steps.into_iter().enumerate() {
        let count = network.in_flight.len();
        match step {
            Step::Run(milliseconds) => network.run(1, milliseconds).await,
            Step::Turn(host) => network.turn(host),
            Step::Lose(_) | Step::Forge(..) if count == 0 => {}
            Step::Lose(at) => drop(network.in_flight.remove(at % count)),
            Step::Reorder => network.in_flight.reverse(),
            Step::Forge(at, byte, bits) => {
                let mut packet = network.in_flight[at % count].clone();
                let length = packet.bytes.len();
                packet.bytes[byte % length] ^= bits;
                network.deliver(packet);
            }
            Step::Inject(to, bytes) => network.deliver(Packet {
                from: 1 - to,
                to,
                bytes,
            }),
            Step::SetCapacity(host, packets) => {
                network.hosts[host].socket.capacity.store(packets, Relaxed)
            }
            Step::Send(from, bytes) => {
                let (manager, frame) = (
                    &mut network.hosts[from].manager,
                    Bytes::from(vec![number as u8; bytes]),
                );
                sent[from].extend(manager.contains(1 - from).then(|| (from, frame.clone())));
                manager.send_datagram(1 - from, frame.slice(..bytes % MAX_DATAGRAM_BYTES));
                manager.send_frame(1 - from, Stream::Ordered, frame);
            }
            Step::Close(host) => network.hosts[host].manager.close(1 - host, CloseCode::Done),
        }
    }
    sent
}

async fn check_delivery_and_cleanup(steps: Vec<Step>) {
    let mut network = Network::new(&PLAYER_POLICY, 1);
    let sent = play(&mut network, steps).await;
    for host in &network.hosts {
        host.socket.capacity.store(usize::MAX, Relaxed);
    }
    network.run(600, 100).await;
    // The server cannot send before the client has opened the stream.
    let is_complete = network.hosts[SERVER].manager.contains(1) && !sent[1].is_empty();
    for (host, sent) in network.hosts.iter_mut().rev().zip(sent) {
        assert!(sent.starts_with(&host.frames));
        assert!(!is_complete || sent.len() == host.frames.len());
        host.manager.begin_shutdown(CloseCode::Done);
    }
    network.run(100, 1_000).await;
    for host in &mut network.hosts {
        assert_eq!(
            (host.manager.activity(), host.manager.transmit()),
            (Activity::Idle, clock::NEVER)
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn any_packets_and_timings_keep_the_order_and_leak_nothing(steps in vec(steps(), 0..200)) {
        simulate(check_delivery_and_cleanup(steps));
    }
}

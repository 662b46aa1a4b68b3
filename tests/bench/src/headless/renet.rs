//! renet with its own encrypted transport, renet_netcode.

use std::{
    fmt, iter, mem,
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread,
    time::{Duration, Instant, SystemTime},
};

use renet::{Bytes, ConnectionConfig, DefaultChannel, RenetClient, RenetServer};
use renet_netcode::{
    ClientAuthentication, ConnectToken, NETCODE_KEY_BYTES, NetcodeClientTransport,
    NetcodeServerTransport, ServerAuthentication, ServerConfig, generate_random_bytes,
};
use synced_harness::{Failure, Outcome, clock::Nanos, meter::CpuTime, relay::Relay};
use synced_transport::NetworkConditions;

use super::{
    message,
    session::{PoseClient, RelaySession},
};
use crate::moving_objects::MovingObjects;

const PROTOCOL: u64 = 1;
const TOKEN_SECONDS: u64 = 300;
const TIMEOUT_SECONDS: i32 = 5;
const JOIN_TIME_MAX: Duration = Duration::from_secs(5);
/// The interval at which the server receives and sends packets.
const SERVER_TICK: Duration = Duration::from_millis(16);
/// The interval at which a client sends packets, including acknowledgements.
const CLIENT_TICK: Duration = Duration::from_micros(16_667);

/// Stops the server's thread when dropped.
struct StopOnDrop(Arc<AtomicBool>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

pub(super) fn start(work: MovingObjects) -> Outcome<RelaySession> {
    let socket = socket()?;
    let address = socket.local_addr().map_err(of)?;
    let relay = Relay::start(address, NetworkConditions::default(), 1)?;
    let key = generate_random_bytes();
    let config = ServerConfig {
        current_time: unix_time(),
        max_clients: work.clients as usize + 1,
        protocol_id: PROTOCOL,
        public_addresses: vec![address, relay.address()],
        authentication: ServerAuthentication::Secure { private_key: key },
    };
    let transport = NetcodeServerTransport::new(config, socket).map_err(of)?;
    let stop = StopOnDrop(Arc::default());
    let (stopped, (id_sender, id)) = (stop.0.clone(), mpsc::channel());
    thread::spawn(move || {
        let _ = id_sender.send(
            rustix::thread::gettid()
                .as_raw_nonzero()
                .get()
                .unsigned_abs(),
        );
        serve(transport, &stopped);
    });
    let thread = id.recv().map_err(of)?;
    // The mover and all clients except the first connect directly to the server.
    let addresses = [address, relay.address()]
        .into_iter()
        .chain(iter::repeat(address));
    let clients = (0..=work.clients).zip(addresses).map(|(id, by)| {
        let client = Client::join(key, id, by)?;
        Ok(Box::new(client) as Box<dyn PoseClient>)
    });
    let mut clients: Vec<_> = clients.collect::<Outcome<_>>()?;
    Ok(RelaySession {
        mover: clients.remove(0),
        clients,
        relay,
        server_cpu: Box::new(move || {
            let _until_dropped = &stop;
            CpuTime::of_thread(thread)
        }),
    })
}

/// Relays each message to all clients except its sender. Errors are ignored here, because a
/// disconnected client reports them.
fn serve(mut transport: NetcodeServerTransport, stop: &AtomicBool) {
    let mut server = RenetServer::new(ConnectionConfig::default());
    let mut updated = Instant::now();
    while !stop.load(Ordering::Relaxed) {
        let now = Instant::now();
        let passed = now - mem::replace(&mut updated, now);
        server.update(passed);
        let _ = transport.update(passed, &mut server);
        while server.get_event().is_some() {}
        for from in server.clients_id() {
            while let Some(bytes) = server.receive_message(from, DefaultChannel::Unreliable) {
                server.broadcast_message_except(from, DefaultChannel::Unreliable, bytes);
            }
        }
        transport.send_packets(&mut server);
        thread::sleep(SERVER_TICK);
    }
    transport.disconnect_all(&mut server);
}

struct Client {
    client: RenetClient,
    transport: NetcodeClientTransport,
    updated: Instant,
    sent: Instant,
}

impl Client {
    /// Connects a client, and waits until the connection is established.
    fn join(key: [u8; NETCODE_KEY_BYTES], id: u32, by: SocketAddr) -> Outcome<Self> {
        let now = unix_time();
        let token = ConnectToken::generate(
            now,
            PROTOCOL,
            TOKEN_SECONDS,
            id.into(),
            TIMEOUT_SECONDS,
            vec![by],
            None,
            &key,
        );
        let connect_token = token.map_err(of)?;
        let authentication = ClientAuthentication::Secure { connect_token };
        let mut client = Self {
            client: RenetClient::new(ConnectionConfig::default()),
            transport: NetcodeClientTransport::new(now, authentication, socket()?).map_err(of)?,
            updated: Instant::now(),
            sent: Instant::now(),
        };
        let deadline = Instant::now() + JOIN_TIME_MAX;
        while !client.client.is_connected() {
            if Instant::now() > deadline {
                return Err(Failure::new("renet: a client cannot connect"));
            }
            client.update()?;
            thread::sleep(Duration::from_millis(1));
        }
        Ok(client)
    }

    fn update(&mut self) -> Outcome {
        let now = Instant::now();
        let passed = now - mem::replace(&mut self.updated, now);
        self.client.update(passed);
        self.transport
            .update(passed, &mut self.client)
            .map_err(of)?;
        if now - self.sent >= CLIENT_TICK {
            self.flush()?;
        }
        Ok(())
    }

    fn flush(&mut self) -> Outcome {
        self.sent = Instant::now();
        self.transport.send_packets(&mut self.client).map_err(of)
    }
}

impl PoseClient for Client {
    fn send(&mut self, objects: u32) -> Outcome {
        for object in 0..objects {
            let bytes = Bytes::copy_from_slice(&message::message(object, &message::pose()));
            self.client.send_message(DefaultChannel::Unreliable, bytes);
        }
        self.flush()
    }

    fn receive(&mut self, received: &mut dyn FnMut(u32, Nanos)) -> Outcome {
        self.update()?;
        while let Some(bytes) = self.client.receive_message(DefaultChannel::Unreliable) {
            if let Some((object, sent)) = message::read(&bytes) {
                received(object, sent);
            }
        }
        Ok(())
    }
}

fn socket() -> Outcome<UdpSocket> {
    UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).map_err(of)
}

fn unix_time() -> Duration {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}

fn of(error: impl fmt::Display) -> Failure {
    Failure::new(format!("renet: {error}"))
}

//! Congestion control over real QUIC in virtual time. `--nocapture` prints the figures.

mod links;
mod room;

use std::{
    net::{IpAddr, Ipv4Addr},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use simulator::quic::{in_virtual_time, network::SimulatedPacketNetwork};
use synced_protocol::{link::Logic, time::Micros};
use synced_testbed::{NetworkConditions, NetworkPath};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ServerAddress, ServerEndpoint, ServerEndpointConfig,
    ServerIdentity, StopSignal, Waker,
};
use tokio::time;

const SERVER: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
const CLIENT: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 1, 1));
const ROUND_TRIP_MS: u64 = 50;
const MEGABIT: u64 = 1_000_000;

/// Connects a client to a server for `seconds`. `script` can change the network at the start of
/// each second.
fn run<S: Logic + Send, C: Logic + Send>(
    (server, client): (S, C),
    seconds: u64,
    script: impl Fn(u64, &SimulatedPacketNetwork),
) -> (S, C) {
    let running = async {
        let path = NetworkPath::new([ROUND_TRIP_MS * 500; 2]);
        let network = SimulatedPacketNetwork::new(1, path, NetworkConditions::CALM);
        tokio::spawn(Arc::clone(&network).run());
        let config = ServerEndpointConfig::new(
            (SERVER, 4870).into(),
            ServerIdentity::self_signed().unwrap(),
        );
        let config = ServerEndpointConfig {
            network: Some(network.host(SERVER)),
            ..config
        };
        let listener = ServerEndpoint::bind(config).unwrap();
        let address: ServerAddress = listener.local_addr().to_string().parse().unwrap();
        let config = ClientEndpointConfig::new(address.pinned(listener.fingerprint()));
        let config = ClientEndpointConfig {
            network: Some(network.host(CLIENT)),
            ..config
        };
        let stop = [StopSignal::new(), StopSignal::new()];
        let (server, client, ()) = tokio::join!(
            biased;
            listener.run(server, Waker::new(), stop[0].clone()),
            ClientEndpoint::new(config).unwrap().run(client, Waker::new(), stop[1].clone()),
            async {
                for second in 0..seconds {
                    script(second, &network);
                    time::sleep(Duration::from_secs(1)).await;
                }
                stop.iter().for_each(StopSignal::stop);
            }
        );
        (server.unwrap(), client.unwrap())
    };
    in_virtual_time(running).unwrap()
}

/// Measurements with their times.
#[derive(Debug, Default)]
struct Series(Vec<(Micros, u64)>);

impl Series {
    fn during(&self, seconds: Range<u64>) -> impl Iterator<Item = u64> {
        let within = self
            .0
            .iter()
            .filter(move |(at, _)| seconds.contains(&(at.0 / 1_000_000)));
        within.map(|(_, value)| *value)
    }

    fn max(&self, seconds: Range<u64>) -> u64 {
        self.during(seconds).max().unwrap_or(u64::MAX)
    }

    fn per_second(&self, seconds: Range<u64>) -> u64 {
        self.during(seconds.clone()).sum::<u64>() / (seconds.end - seconds.start)
    }
}

/// Prints the received kB and the slowest answer in milliseconds for each second.
fn print(name: &str, seconds: u64, received: &Series, answers: &Series) {
    let cell = |s| {
        format!(
            "{}/{}",
            received.per_second(s..s + 1) / 1_000,
            answers.max(s..s + 1).min(9_999)
        )
    };
    println!(
        "{name}, kB/ms: {}",
        (0..seconds).map(cell).collect::<Vec<_>>().join(" ")
    );
}

//! A server that runs for years of virtual time, with the real transport and its timers.

use std::{future::poll_fn, pin::pin, sync::Arc, time::Duration};

use simulator::quic::{
    in_virtual_time,
    network::SimulatedPacketNetwork,
    server::{ip, player_address},
};
use synced_client::{Session, SessionConfig, event::SessionEvent};
use synced_protocol::{
    message::{Game, JoinKey},
    time::Micros,
};
use synced_server_core::{Server, ServerConfig};
use synced_testbed::{NetworkConditions, NetworkPath};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ServerAddress, ServerEndpoint, ServerEndpointConfig,
    ServerIdentity, StopSignal, Waker, clock,
};
use tokio::time;

const MONTH: Duration = Duration::from_secs(31 * 24 * 60 * 60);
const EPOCH: Micros = Micros::from_secs(1_800_000_000);

fn game() -> Game {
    Game {
        name: "test".to_owned(),
        version: "1".to_owned(),
    }
}

/// Virtual time stands still while a task is busy, so a timer that never sleeps would hang a test.
async fn without_spinning<T>(future: impl Future<Output = T>) -> T {
    let (mut future, mut last, mut polls) = (pin!(future), Micros::ZERO, 0);
    poll_fn(|context| {
        let now = clock::now();
        polls = if now == last { polls + 1 } else { 0 };
        last = now;
        assert!(polls < 10_000, "no task sleeps at {now:?}");
        future.as_mut().poll(context)
    })
    .await
}

/// Lets a player join, and then vanish without leaving.
async fn visit(number: u8, config: ClientEndpointConfig) {
    let session = Session::new(
        SessionConfig::new(game(), "Ann"),
        JoinKey([number; 16]),
        number.into(),
    );
    let stop = StopSignal::new();
    let (session, ()) = tokio::join!(
        ClientEndpoint::new(config)
            .unwrap()
            .run(session, Waker::new(), stop.clone()),
        async {
            time::sleep(Duration::from_secs(2)).await;
            stop.stop();
        }
    );
    let (mut session, now) = (session.unwrap(), clock::now());
    let error_us = session.session_time(now).unwrap().offset_from(EPOCH + now);
    assert!(error_us.abs() < 10_000, "month {number}: {error_us} us");
    let mut events = std::iter::from_fn(|| session.poll_event());
    assert!(events.any(|event| matches!(event, SessionEvent::Joined(_))));
}

#[test]
fn a_server_still_sleeps_and_serves_players_after_three_years() {
    let running = async {
        let network =
            SimulatedPacketNetwork::new(1, NetworkPath::new([5_000; 2]), NetworkConditions::CALM);
        tokio::spawn(Arc::clone(&network).run());
        let endpoint = ServerEndpoint::bind(ServerEndpointConfig {
            network: Some(network.host(ip(1))),
            ..ServerEndpointConfig::new(player_address(1), ServerIdentity::self_signed().unwrap())
        })
        .unwrap();
        let address: ServerAddress = player_address(1).to_string().parse().unwrap();
        let (address, stop) = (address.pinned(endpoint.fingerprint()), StopSignal::new());
        let config = ServerConfig {
            epoch_offset: EPOCH,
            ..ServerConfig::new(game())
        };
        let grace = Duration::from_micros(config.resume_grace.0);
        let server = Server::new(config, [7; 32]).unwrap();
        let visits = async {
            for month in 1..=36 {
                time::advance(MONTH).await;
                let config = ClientEndpointConfig {
                    network: Some(network.host(ip(1 + u16::from(month)))),
                    ..ClientEndpointConfig::new(address.clone())
                };
                visit(month, config).await;
                time::sleep(2 * grace).await;
            }
            stop.stop();
        };
        tokio::join!(endpoint.run(server, Waker::new(), stop.clone()), visits).0
    };
    // The future is large, and each move of it would take stack space in an unoptimized build.
    let server = in_virtual_time(without_spinning(Box::pin(running)))
        .unwrap()
        .unwrap();
    assert_eq!(
        server.world().players().len(),
        0,
        "each grace period has ended"
    );
}

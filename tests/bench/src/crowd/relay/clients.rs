//! The relay's clients: plain users of quinn, each with a socket, on one thread.

use std::{
    cell::RefCell,
    error::Error,
    net::{Ipv4Addr, SocketAddr},
    process,
    rc::Rc,
    time::Duration,
};

use bytes::Bytes;
use quinn::{ClientConfig, Connection, Endpoint};
use rustix::time::{ClockId, clock_gettime};
use synced_harness::{Failure, Outcome, bot::file_limit::raise_file_limit, meter::CpuTime};
use synced_protocol::time::Micros;
use synced_transport::clock;
use tokio::{
    runtime::Builder,
    task::{LocalSet, spawn_local},
    time::{self, Instant},
};

use crate::{crowd::options::LoadPlan, report::samples::LatencyHistogram};

pub(super) const HOST: &str = "localhost";
pub(super) const SERVER_THREAD: &str = "bare-relay";
const WARM_UP: Duration = Duration::from_secs(1);

type Latencies = Rc<RefCell<LatencyHistogram>>;

/// The deliveries of the measured time, and the processor time in seconds.
pub(super) struct Measured {
    pub(super) latencies: LatencyHistogram,
    pub(super) server_s: f64,
    pub(super) clients_s: f64,
}

pub(super) fn run(
    relay: SocketAddr,
    config: &ClientConfig,
    plan: LoadPlan,
    players: usize,
) -> Outcome<Measured> {
    raise_file_limit(players)?;
    let runtime = Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(Failure::of("a runtime"))?;
    LocalSet::new().block_on(&runtime, async {
        let (mut connections, latencies) = (Vec::new(), Latencies::default());
        for _ in 0..players {
            connections.push(connect(relay, config).await.map_err(Failure::new)?);
        }
        for (number, connection) in connections.into_iter().enumerate() {
            spawn_local(read_datagrams(connection.clone(), latencies.clone()));
            spawn_local(read_frames(
                connection.clone(),
                plan.bytes as usize,
                latencies.clone(),
            ));
            spawn_local(write(connection, plan, number as f64 / players as f64));
        }
        time::sleep(WARM_UP).await;
        latencies.take();
        let before = processor_seconds()?;
        time::sleep(Duration::from_secs(plan.seconds.into())).await;
        let after = processor_seconds()?;
        Ok(Measured {
            latencies: latencies.take(),
            server_s: after.0 - before.0,
            clients_s: after.1 - before.1,
        })
    })
}

/// Returns those of the relay and of this thread.
fn processor_seconds() -> Outcome<(f64, f64)> {
    let (relay, own) = (
        CpuTime::of_threads_named(process::id(), SERVER_THREAD)?,
        clock_gettime(ClockId::ThreadCPUTime),
    );
    Ok((
        relay.0.as_secs_f64(),
        own.tv_sec as f64 + own.tv_nsec as f64 / 1e9,
    ))
}

async fn connect(relay: SocketAddr, config: &ClientConfig) -> Result<Connection, Box<dyn Error>> {
    let endpoint = Endpoint::client((Ipv4Addr::LOCALHOST, 0).into())?;
    Ok(endpoint.connect_with(config.clone(), relay, HOST)?.await?)
}

/// Writes at the plan's rates, first after `phase` of an interval.
async fn write(connection: Connection, plan: LoadPlan, phase: f64) -> Result<(), Box<dyn Error>> {
    let (mut stream, began) = (connection.open_uni().await?, Instant::now());
    let (mut frames, mut datagrams) = (0.0, 0.0);
    loop {
        let (frame_at, datagram_at) = (
            (frames + phase) / plan.confirmed_hz,
            (datagrams + phase) / plan.live_hz,
        );
        let due = frame_at.min(datagram_at);
        time::sleep_until(began + Duration::try_from_secs_f64(due)?).await;
        let mut operation = clock::now().0.to_le_bytes().to_vec();
        operation.resize(plan.bytes as usize, 0);
        let operation = Bytes::from(operation);
        if frame_at <= due {
            stream.write_chunk(operation.clone()).await?;
            frames += 1.0;
        }
        if datagram_at <= due {
            connection.send_datagram(operation)?;
            datagrams += 1.0;
        }
    }
}

async fn read_datagrams(connection: Connection, latencies: Latencies) {
    while let Ok(operation) = connection.read_datagram().await {
        record(&operation, &latencies);
    }
}

async fn read_frames(connection: Connection, bytes: usize, latencies: Latencies) {
    let Ok(mut stream) = connection.accept_uni().await else {
        return;
    };
    let mut operation = vec![0; bytes];
    while stream.read_exact(&mut operation).await.is_ok() {
        record(&operation, &latencies);
    }
}

fn record(operation: &[u8], latencies: &Latencies) {
    if let Some(made_at) = operation.first_chunk() {
        latencies
            .borrow_mut()
            .record(clock::now().since(Micros(u64::from_le_bytes(*made_at))));
    }
}

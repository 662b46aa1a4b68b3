//! Writes to etcd.

use std::{
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use synced_harness::{Failure, Outcome};
use synced_protocol::time::Micros;
use tokio::{
    runtime,
    sync::{Semaphore, mpsc},
    time,
};

use super::{Pace, WriteFigures, WriteLoad};
use crate::etcd::client::EtcdClient;

/// The maximum number of writes in flight per connection. With more, the HTTP/2 library mistakes
/// the responses for an attack.
const WRITES_PER_CONNECTION: usize = 64;

/// Writes to one etcd member, over as many connections as the load needs.
///
/// # Errors
/// Fails if the runtime cannot be started or the member is unreachable.
pub(crate) fn write_to_etcd(address: SocketAddr, load: WriteLoad) -> Outcome<WriteFigures> {
    let runtime = runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(Failure::of("cannot start the tokio runtime"))?;
    runtime.block_on(write(address, load))
}

async fn write(address: SocketAddr, load: WriteLoad) -> Outcome<WriteFigures> {
    let clients = connect(address, load).await?;
    let value: Arc<[u8]> = vec![7; load.value_bytes].into();
    let permits = load.in_flight_max().min(Semaphore::MAX_PERMITS);
    let permits = Arc::new(Semaphore::new(permits));
    let (ends, mut ended) = mpsc::unbounded_channel();
    let began = Instant::now();
    for (number, client) in (0..).zip(clients.iter().cycle()) {
        let Some(due) = load.due(number) else { break };
        let Ok(permit) = permits.clone().acquire_owned().await else {
            break;
        };
        if began.elapsed() >= load.span {
            break;
        }
        time::sleep_until((began + due).into()).await;
        let counts_from = counts_from(began, due, &load);
        let (client, value, ends) = (client.clone(), value.clone(), ends.clone());
        tokio::spawn(async move {
            let outcome = client.put(b"cup", &value).await;
            let _ = ends.send(outcome.map(|()| counts_from.elapsed()));
            drop(permit);
        });
    }
    drop(ends);
    let mut figures = WriteFigures::default();
    while let Some(end) = ended.recv().await {
        match end {
            Ok(latency) => figures.latencies.record(Micros(latency.as_micros() as u64)),
            Err(_) => figures.failures += 1,
        }
    }
    figures.span = began.elapsed();
    Ok(figures)
}

async fn connect(address: SocketAddr, load: WriteLoad) -> Outcome<Vec<EtcdClient>> {
    let count = match load.pace {
        Pace::PerSecond(_) => 1,
        Pace::InFlight(writes) => writes.div_ceil(WRITES_PER_CONNECTION),
    };
    let mut clients = Vec::new();
    for _ in 0..count {
        clients.push(EtcdClient::connect(address).await?);
    }
    Ok(clients)
}

/// The time from which a write's latency is measured: its scheduled time at a fixed rate, otherwise
/// its send time.
fn counts_from(began: Instant, due: Duration, load: &WriteLoad) -> Instant {
    match load.pace {
        Pace::PerSecond(_) => began + due,
        Pace::InFlight(_) => Instant::now(),
    }
}

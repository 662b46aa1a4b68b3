//! SyncedNode's client and server beside renet, which encrypts too, on the same messages and without an engine.
//!
//! The mover is a client that sends a pose of each object sixty times a second; the server relays all of them to the other clients. The
//! first client is measured: it looks for messages twice a millisecond, so that no library profits from a lucky phase, and is behind a
//! relay that counts bytes. The others look as often as a game draws frames.

mod message;
mod renet;
mod session;
mod synced;

use std::{
    mem,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use synced_tests::{
    Failure, Outcome,
    clock::{self, Nanos},
};

use crate::{
    distribution::Distribution,
    motion::MovingObjects,
    report::samples::{MeasuredValue, UPDATES},
};
use session::{PoseClient, RelaySession};

/// Sixty times a second.
const TICK: Nanos = Nanos(16_666_667);
/// How often the first client looks for messages.
const POLL: Duration = Duration::from_micros(500);
/// Each other client looks once in so many turns: as often as a game for VR draws a frame.
const TURNS: usize = 20;
const SETTLING: Duration = Duration::from_millis(300);
const SPAN: Duration = Duration::from_millis(800);

/// A library that carries messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Library {
    /// Our own client, transport and server, with default settings.
    Synced,
    /// renet with its encrypted transport, driven sixty times a second as its documentation does.
    Renet,
}

/// What came to the first client.
#[derive(Debug, Default)]
struct ReceivedMessages {
    latencies_ms: Vec<f64>,
    /// When a message of the first object came last.
    last: Option<Nanos>,
    gaps_ms: Vec<f64>,
}

impl Library {
    /// As the report names it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Synced => "SyncedNode headless",
            Self::Renet => "renet",
        }
    }

    /// Measures once.
    ///
    /// # Errors
    /// When something does not start, or a connection is lost.
    pub fn measure(self, work: MovingObjects) -> Outcome<Vec<MeasuredValue>> {
        let RelaySession {
            mut mover,
            mut clients,
            relay,
            server_cpu,
        } = match self {
            Self::Synced => synced::start(work)?,
            Self::Renet => renet::start(work)?,
        };
        let (stop, received) = (AtomicBool::new(false), Mutex::default());
        thread::scope(|scope| {
            let threads = [
                scope.spawn(|| keep_moving(&mut *mover, work.objects, &stop)),
                scope.spawn(|| keep_receiving(&mut clients, &received, &stop)),
            ];
            thread::sleep(SETTLING);
            let before = (Instant::now(), server_cpu()?, relay.traffic());
            mem::take(&mut *lock(&received));
            thread::sleep(SPAN);
            let received = mem::take(&mut *lock(&received));
            let (span, traffic) = (before.0.elapsed(), relay.traffic().since(before.2));
            let cpu = server_cpu()?.percent_since(before.1, span);
            stop.store(true, Ordering::Relaxed);
            for thread in threads {
                thread
                    .join()
                    .map_err(|_| Failure::new("a client panicked"))??;
            }
            let updates = received.latencies_ms.len() as f64;
            let value = |figure, unit, value| MeasuredValue::new(self.name(), figure, unit, value);
            let latencies: Distribution = received.latencies_ms.into_iter().collect();
            let gaps: Distribution = received.gaps_ms.into_iter().collect();
            Ok(vec![
                value(
                    "IP bytes per update",
                    "",
                    (traffic.up.bytes + traffic.down.bytes) as f64 / updates,
                ),
                value(
                    UPDATES,
                    "1/s",
                    updates / f64::from(work.objects) / span.as_secs_f64(),
                ),
                value("server CPU", "%", cpu),
                value("latency p50", "ms", latencies.median()),
                value("latency p99", "ms", latencies.quantile(0.99)),
                value("gap p99", "ms", gaps.quantile(0.99)),
            ])
        })
    }
}

fn lock(received: &Mutex<ReceivedMessages>) -> MutexGuard<'_, ReceivedMessages> {
    received.lock().unwrap_or_else(PoisonError::into_inner)
}

fn keep_moving(mover: &mut dyn PoseClient, objects: u32, stop: &AtomicBool) -> Outcome {
    let mut deadline = clock::now();
    while !stop.load(Ordering::Relaxed) {
        deadline = clock::next_deadline(deadline, TICK);
        clock::sleep_until(deadline);
        mover.send(objects)?;
        mover.receive(&mut |_, _| {})?;
    }
    Ok(())
}

fn keep_receiving(
    clients: &mut [Box<dyn PoseClient>],
    received: &Mutex<ReceivedMessages>,
    stop: &AtomicBool,
) -> Outcome {
    let Some((first, others)) = clients.split_first_mut() else {
        return Ok(());
    };
    for turn in (0..TURNS).cycle() {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        first.receive(&mut |object, sent| lock(received).add(object, sent))?;
        for client in others.iter_mut().skip(turn).step_by(TURNS) {
            client.receive(&mut |_, _| {})?;
        }
        thread::sleep(POLL);
    }
    Ok(())
}

impl ReceivedMessages {
    fn add(&mut self, object: u32, sent: Nanos) {
        let now = clock::now();
        self.latencies_ms.push(1e3 * now.seconds_since(sent));
        if object == 0
            && let Some(last) = self.last.replace(now)
        {
            self.gaps_ms.push(1e3 * now.seconds_since(last));
        }
    }
}

//! Compares SyncedNode's client and server with renet, which also encrypts, using the same messages
//! and no engine.
//!
//! The mover is a client that sends each object's pose 60 times per second, and the server relays
//! all poses to the other clients. Only the first client is measured. It is behind a relay that
//! counts bytes, and polls twice per millisecond, so that no library benefits from a lucky phase.
//! The other clients poll at a game's frame rate.

mod message;
mod renet;
mod section;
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

use synced_harness::{
    Failure, Outcome,
    clock::{self, Nanos},
    distribution::Distribution,
};

use crate::{
    moving_objects::MovingObjects,
    report::samples::{Sample, UPDATES},
};
use session::{PoseClient, RelaySession};

pub(crate) use section::SECTION;

/// 60 Hz.
const TICK: Nanos = Nanos(16_666_667);
/// The first client's polling interval.
const POLL: Duration = Duration::from_micros(500);
/// Each other client polls once in this many turns, which is about the frame rate of a VR game.
const TURNS: usize = 20;
const SETTLING: Duration = Duration::from_millis(300);
const SPAN: Duration = Duration::from_millis(800);

/// A library that carries messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Library {
    /// SyncedNode's client, transport and server, with default settings.
    Synced,
    /// renet with its encrypted transport, updated at 60 Hz as in its documentation.
    Renet,
}

/// The messages received by the first client.
#[derive(Debug, Default)]
struct ReceivedMessages {
    latencies_ms: Vec<f64>,
    /// When the last message for the first object arrived.
    last: Option<Nanos>,
    gaps_ms: Vec<f64>,
}

impl Library {
    /// The library's name in the report.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Synced => "SyncedNode headless",
            Self::Renet => "renet",
        }
    }

    /// Runs one measurement.
    ///
    /// # Errors
    /// Fails if a server or client does not start, or a connection is lost.
    pub(crate) fn measure(self, work: MovingObjects) -> Outcome<Vec<Sample>> {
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
            let value = |figure, unit, value| Sample::new(self.name(), figure, unit, value);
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

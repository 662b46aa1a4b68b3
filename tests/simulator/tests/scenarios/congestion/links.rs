//! One connection on various links, with a server that sends as much as it is told to.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_protocol::link::{ConnectionId, Event, Measurement, Output, Target};
use synced_testbed::Bottleneck;

use super::*;

const TICK: Micros = Micros::from_millis(10);
const DEMAND: u32 = 300_000;
const DATAGRAM: &[u8] = &[0; 500];
const BULK_FRAME: &[u8] = &[0; 10_000];

/// Streams up to [`DEMAND`] bytes per second, and returns every frame.
#[derive(Default)]
struct Source {
    connection: Option<ConnectionId>,
    bulk_frames: usize,
    limit: Option<u32>,
    credit: usize,
    tick_at: Micros,
    outputs: VecDeque<Output>,
}

/// Sends its time in a frame every other tick, and measures what arrives.
#[derive(Default)]
struct Sink {
    connection: Option<ConnectionId>,
    tick_at: Micros,
    live: Series,
    bulk: Series,
    answers_ms: Series,
    outputs: VecDeque<Output>,
}

impl Logic for Source {
    fn handle(&mut self, now: Micros, event: Event) {
        match event {
            Event::Frame { connection, bytes } => {
                self.connection = Some(connection);
                let bulk = (0..std::mem::take(&mut self.bulk_frames)).map(|_| BULK_FRAME.into());
                let frames = bulk.chain([bytes]);
                self.outputs
                    .extend(frames.map(|bytes| Output::Frame { connection, bytes }));
            }
            Event::Measured(Measurement::Bandwidth { limit, .. }) => self.limit = limit,
            Event::Woken if now >= self.tick_at => {
                self.tick_at = now + TICK;
                let Some(connection) = self.connection else {
                    return;
                };
                self.credit += self.limit.unwrap_or(DEMAND).min(DEMAND) as usize / 100;
                while let Some(left) = self.credit.checked_sub(DATAGRAM.len()) {
                    self.credit = left;
                    self.outputs.push_back(Output::Datagram {
                        connection,
                        bytes: DATAGRAM.into(),
                    });
                }
            }
            _ => {}
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        Some(self.tick_at)
    }

    fn is_finished(&self) -> bool {
        false
    }
}

impl Logic for Sink {
    fn handle(&mut self, now: Micros, event: Event) {
        match event {
            Event::Connected { connection, .. } => self.connection = Some(connection),
            Event::Datagram { bytes, .. } => self.live.0.push((now, bytes.len() as u64)),
            Event::Frame { bytes, .. } => match bytes[..].try_into().map(u64::from_le_bytes) {
                Ok(sent_at) => self.answers_ms.0.push((now, (now.0 - sent_at) / 1_000)),
                Err(_) => self.bulk.0.push((now, bytes.len() as u64)),
            },
            Event::Woken if now >= self.tick_at => {
                self.tick_at = now + TICK + TICK;
                let bytes = Bytes::copy_from_slice(&now.0.to_le_bytes());
                self.outputs.extend(
                    self.connection
                        .map(|connection| Output::Frame { connection, bytes }),
                );
            }
            _ => {}
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        Some(self.tick_at)
    }

    fn is_finished(&self) -> bool {
        false
    }
}

fn stream(
    name: &str,
    bulk_frames: usize,
    seconds: u64,
    script: impl Fn(u64, &SimulatedPacketNetwork),
) -> Sink {
    let source = Source {
        bulk_frames,
        ..Source::default()
    };
    let connect = Output::Connect {
        connection: ConnectionId(1),
        to: Target::Configured,
    };
    let sink = Sink {
        outputs: [connect].into(),
        ..Sink::default()
    };
    let (_, sink) = run((source, sink), seconds, script);
    print(name, seconds, &sink.live, &sink.answers_ms);
    sink
}

fn link(bits_per_second: u64, queue_ms: u64) -> Bottleneck {
    Bottleneck::new(bits_per_second, Micros::from_millis(queue_ms))
}

#[test]
fn a_link_that_slows_down_is_used_without_a_queue_and_its_recovery_is_noticed() {
    for queue_ms in [100, 5_000] {
        let sink = stream(
            &format!("queue of {queue_ms} ms"),
            0,
            22,
            |second, network| match second {
                2 => network.limit(CLIENT, link(MEGABIT, queue_ms)),
                14 => network.limit(CLIENT, link(100 * MEGABIT, queue_ms)),
                _ => {}
            },
        );
        assert!(sink.answers_ms.max(4..14) <= 2 * ROUND_TRIP_MS);
        assert!(sink.live.per_second(4..14) > 90_000);
        assert!(sink.live.per_second(21..22) > 290_000);
    }
}

#[test]
fn a_link_that_slows_down_moderately_fills_its_queue_only_once() {
    for tenths in [12, 15, 20] {
        let sink = stream(&format!("{tenths}00 kbit/s"), 0, 6, |second, network| {
            if second == 2 {
                network.limit(CLIENT, link(MEGABIT * tenths / 10, 5_000))
            }
        });
        assert!(sink.answers_ms.max(3..6) <= ROUND_TRIP_MS + 35);
    }
}

#[test]
fn a_link_that_drops_instead_of_queueing_limits_the_rate_too() {
    let sink = stream("no queue", 0, 12, |second, network| {
        if second == 1 {
            network.limit(CLIENT, link(MEGABIT, 10))
        }
    });
    assert!(sink.live.per_second(4..12) > 80_000);
    assert!(sink.answers_ms.during(4..12).sum::<u64>() < 8 * 50 * 3 * ROUND_TRIP_MS);
}

#[test]
fn random_loss_and_jitter_do_not_lower_the_rate() {
    for (percent, jitter_ms, spikes_ms) in [(5, 0, 0), (20, 0, 0), (0, 40, 0), (10, 10, 15)] {
        let conditions = NetworkConditions {
            loss_ppm: percent * 10_000,
            jitter: Micros::from_millis(jitter_ms),
            delay_mean: Micros::from_millis(spikes_ms),
            ..NetworkConditions::CALM
        };
        let name = format!("{percent} % loss, jitter of {jitter_ms} + {spikes_ms} ms");
        let sink = stream(&name, 0, 10, |second, network| {
            if second == 1 {
                network.set_conditions(conditions)
            }
        });
        let expected = u64::from(DEMAND * (100 - percent) / 100);
        assert!(sink.live.per_second(2..10) > expected * 9 / 10);
    }
}

#[test]
fn the_rate_returns_after_an_outage_and_on_a_longer_route() {
    let delay = Micros::from_millis(50);
    let sink = stream(
        "outage, then a longer route",
        0,
        9,
        |second, network| match second {
            1 | 2 => network.isolate(CLIENT, second == 1),
            5 => network.set_conditions(NetworkConditions {
                delay,
                ..NetworkConditions::CALM
            }),
            _ => {}
        },
    );
    assert!(sink.live.per_second(4..5) > 290_000);
    assert!(sink.live.per_second(8..9) > 290_000);
}

#[test]
fn a_snapshot_takes_most_of_a_slow_link_without_silencing_live_data() {
    for queue_ms in [100, 5_000] {
        let sink = stream(
            &format!("snapshot, queue of {queue_ms} ms"),
            100,
            16,
            |second, network| {
                if second == 0 {
                    network.limit(CLIENT, link(MEGABIT, queue_ms))
                }
            },
        );
        print("its frames", 16, &sink.bulk, &sink.answers_ms);
        assert!(sink.bulk.during(0..14).count() == 100);
        assert!((2..14).all(|second| sink.live.per_second(second..second + 1) > 5_000));
        assert!(sink.answers_ms.max(15..16) <= 2 * ROUND_TRIP_MS);
    }
}

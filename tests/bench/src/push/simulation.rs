//! One sender and one receiver of live values on a lossy path, in virtual time.
//!
//! Every strategy runs the code that players and servers use. They differ in whether changes are
//! reported to the sender, and in whether the receiver replies. Without replies, a refresh must
//! send every value.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use bytes::Bytes;
use glam::{Affine3A, Quat, Vec3};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    input::Precision,
    limits::PACKET_OVERHEAD_BYTES,
    live::Datagram,
    push::{
        Detail, Packed, PushConfig, ValueName, ValueReceiver, ValueSender, ValueUpdate, ValueWriter,
    },
    sketch::Epsilon,
    time::{Micros, Now},
    value::Value,
};
use synced_testbed::{Purpose, Random};

pub(super) const LOSS_PERCENTS: [u8; 4] = [0, 1, 5, 20];
/// The names and units of the figures.
pub(super) const FIGURES: [(&str, &str); 4] = [
    ("Bandwidth", "kB/s"),
    ("Mean staleness", "ms"),
    ("Longest staleness", "s"),
    ("CPU time", "ms per second"),
];
pub(super) const STRATEGIES: [Strategy; 4] = [
    Strategy {
        name: "Refresh only",
        refresh_ms: 100,
        sends_changes: false,
        is_acknowledged: false,
    },
    Strategy {
        name: "Deltas only",
        refresh_ms: 1_000_000,
        sends_changes: true,
        is_acknowledged: false,
    },
    Strategy {
        name: "Hybrid",
        refresh_ms: 1_000,
        sends_changes: true,
        is_acknowledged: false,
    },
    Strategy {
        name: "Acknowledged deltas",
        refresh_ms: 1_000,
        sends_changes: true,
        is_acknowledged: true,
    },
];

const OBJECTS: u32 = 200;
/// A refresh without replies is spread over this many steps.
const REFRESH_STEPS: u32 = 4;
/// The time before the measurement, in which every object is sent for the first time.
const WARM_UP: Micros = Micros::from_secs(2);
const FRAME_MS: u64 = 16;
const ONE_WAY: Micros = Micros::from_millis(30);

#[derive(Debug, Clone, Copy)]
pub(super) struct Strategy {
    pub(super) name: &'static str,
    refresh_ms: u64,
    sends_changes: bool,
    is_acknowledged: bool,
}

/// An object that moves for 0.5 to 1.5 seconds, and then rests for 1 to 5 seconds.
#[derive(Debug, Default)]
struct Object {
    is_moving: bool,
    switches_at: Micros,
    seconds_moved: f32,
    newest: Option<(Micros, Packed)>,
    /// The times of the changes that are newer than what the receiver has.
    missing: Vec<Micros>,
}

/// Both directions of the path.
struct Path {
    random: Random,
    loss: f64,
    /// The datagrams by arrival time and number.
    in_flight: BTreeMap<(Micros, usize), Bytes>,
    bytes: usize,
}

impl Strategy {
    /// Returns the [`FIGURES`]. Staleness is the time from a change until the receiver has that
    /// value or a newer one. CPU time is that of both ends, without the transport.
    pub(super) fn measure(self, loss_percent: u8, seconds: u64) -> [f64; 4] {
        let global_data_update_interval = Micros::from_millis(self.refresh_ms);
        let mut sender = ValueSender::new(
            PushConfig {
                global_data_update_interval,
                ..PushConfig::SERVER
            },
            Micros::ZERO,
        );
        let (mut receiver, mut writer) = (ValueReceiver::default(), ValueWriter::default());
        let mut objects: Vec<_> = (0..OBJECTS).map(|_| Object::default()).collect();
        let mut random = Random::new(1, Purpose::Players);
        let loss = f64::from(loss_percent) / 100.0;
        let mut path = Path {
            random: Random::new(1, Purpose::Network),
            loss,
            in_flight: BTreeMap::new(),
            bytes: 0,
        };
        let (mut staleness, mut cpu) = (Vec::new(), Duration::ZERO);
        let (mut changes, mut arrivals, mut scratch) = (Vec::new(), Vec::new(), Vec::new());
        let step_ms = self.refresh_ms / u64::from(REFRESH_STEPS);
        let end = WARM_UP + Micros::from_secs(seconds);
        for ms in 0..end.0 / 1_000 {
            let now = Micros::from_millis(ms);
            if now == WARM_UP {
                (path.bytes, staleness, cpu) = (0, Vec::new(), Duration::ZERO);
            }
            if ms % FRAME_MS == 0 {
                let moved = |(number, object): (u32, &mut Object)| {
                    Some((number, object.advance(now, number, &mut random)?))
                };
                changes.extend((0..).zip(&mut objects).filter_map(moved));
            }
            let began = Instant::now();
            for (number, value) in changes.drain(..) {
                let packed = Packed::new(&value, Some(Precision::Fine), &mut scratch);
                objects[number as usize].newest = packed.map(|packed| (now, packed));
                if self.sends_changes || ms == 0 {
                    sender.changed(now, name_of(number), Detail::default());
                }
            }
            while let Some(bytes) = path.receive(now) {
                match Datagram::decode(&bytes) {
                    Ok(Datagram::Ack(ack)) => sender.on_ack(now, ack),
                    Ok(Datagram::Check(check)) => {
                        let send = |bytes| path.send(now, bytes);
                        if check.is_answer() {
                            sender.on_answer(now, &check, &mut writer, send);
                        } else {
                            receiver.on_check(now, &check, &mut writer, |_, _| true, send);
                        }
                    }
                    Ok(Datagram::Values(values)) => {
                        let read = receiver.receive(now, &values, |update, _| {
                            arrivals.push((update.name.node.counter(), update.stamp));
                            true
                        });
                        assert_eq!(read, Ok(()));
                    }
                    other => unreachable!("{other:?} was never sent"),
                }
            }
            let times = Now {
                local: now,
                session: now,
            };
            if self.is_acknowledged {
                sender.repeat_lost(now);
                if let Some(ack) = receiver.poll_ack(now) {
                    path.send(now, writer.ack(ack));
                }
                if let Some(check) = sender.refresh(times, Epsilon::DEFAULT, &mut writer, |_| true)
                {
                    path.send(now, check);
                }
            } else if ms % step_ms == 0 {
                let (step, count) = (
                    (ms / step_ms) as u32 % REFRESH_STEPS,
                    OBJECTS / REFRESH_STEPS,
                );
                for number in step * count..(step + 1) * count {
                    sender.changed(now, name_of(number), Detail::default());
                }
            }
            let newest = |name: ValueName, _| {
                let (stamp, packed) = objects[name.node.counter() as usize].newest.as_ref()?;
                Some(ValueUpdate {
                    name,
                    stamp: *stamp,
                    is_thinned: false,
                    packed,
                })
            };
            while let Some(bytes) = sender.write(times, usize::MAX, &mut writer, newest) {
                path.send(now, bytes);
            }
            cpu += began.elapsed();
            for (number, stamp) in arrivals.drain(..) {
                let arrived = objects[number as usize]
                    .missing
                    .extract_if(.., |at| *at <= stamp);
                staleness.extend(arrived.map(|at| now.since(at).as_secs_f64()));
            }
        }
        let missing = objects.iter().flat_map(|object| &object.missing);
        staleness.extend(missing.map(|at| end.since(*at).as_secs_f64()));
        [
            path.bytes as f64 / 1e3 / seconds as f64,
            staleness.iter().sum::<f64>() * 1e3 / staleness.len() as f64,
            staleness.iter().copied().fold(0.0, f64::max),
            cpu.as_secs_f64() * 1e3 / seconds as f64,
        ]
    }
}

impl Object {
    /// Runs a frame, and returns the transform if it has changed. The speed is about 1.5 m/s.
    fn advance(&mut self, now: Micros, number: u32, random: &mut Random) -> Option<Value> {
        if now >= self.switches_at {
            self.is_moving = now > Micros::ZERO && !self.is_moving;
            let span_ms = if self.is_moving {
                [500, 1_500]
            } else {
                [1_000, 5_000]
            };
            self.switches_at = now + Micros::from_millis(random.between(span_ms));
        }
        if !self.is_moving && now > Micros::ZERO {
            return None;
        }
        self.seconds_moved += FRAME_MS as f32 / 1e3;
        self.missing.push(now);
        let phase = self.seconds_moved + number as f32;
        let position = Vec3::new(
            3.0 * (0.5 * phase).cos(),
            1.0 + 0.2 * phase.sin(),
            3.0 * (0.5 * phase).sin(),
        );
        let rotation = Quat::from_rotation_y(phase) * Quat::from_rotation_x(0.3 * phase.cos());
        Some(Value::Transform3D(
            Affine3A::from_rotation_translation(rotation, position).to_cols_array(),
        ))
    }
}

impl Path {
    /// Sends a datagram in a packet of its own.
    fn send(&mut self, now: Micros, datagram: Bytes) {
        self.bytes += datagram.len() + PACKET_OVERHEAD_BYTES;
        if !self.random.chance(self.loss) {
            self.in_flight.insert((now + ONE_WAY, self.bytes), datagram);
        }
    }

    fn receive(&mut self, now: Micros) -> Option<Bytes> {
        self.in_flight
            .first_entry()
            .filter(|first| first.key().0 <= now)
            .map(|first| first.remove())
    }
}

const fn name_of(number: u32) -> ValueName {
    let (player, property) = (PlayerId(1), PropertyId(0));
    ValueName {
        node: NodeId::spawned(player, number),
        property,
        player,
    }
}

//! Compares the estimated clock with the true clock, over simulated network paths.

use proptest::prelude::*;
use synced_testbed::{
    Due, EventQueue, NetworkConditions, NetworkPath, Purpose, Random, VirtualClock,
};

use super::*;

const TRUE_OFFSET_US: i64 = 1_700_000_000_000_000;
const START: Micros = Micros::from_secs(100);

/// One-way delays of a ping and its pong.
#[derive(Debug, Clone, Copy)]
struct RoundTrip {
    there_us: u64,
    back_us: u64,
}

fn truth(local: Micros) -> Micros {
    local.shifted(TRUE_OFFSET_US)
}

/// Runs the protocol over a path, and fails if session time runs backwards. `None` represents a
/// lost ping.
fn run(sync: &mut ClockSync, trips: impl Iterator<Item = Option<RoundTrip>>) -> Micros {
    let mut now = START;
    let mut before = sync.session_time(now);
    for trip in trips {
        while sync.poll_ping(now).is_none() {
            now = sync.poll_deadline(now).max(now + Micros(1));
        }
        let sent_at = now;
        if let Some(RoundTrip { there_us, back_us }) = trip {
            let arrived = sent_at + Micros(there_us);
            now = arrived + Micros(50 + back_us);
            let pong = Pong {
                ping_sent_at: sent_at,
                received_at: truth(arrived),
                sent_at: truth(arrived + Micros(50)),
                ..Pong::default()
            };
            sync.handle_pong(now, &pong);
        }
        let session = sync.session_time(now);
        assert!(session >= before, "{session:?} is before {before:?}");
        before = session;
    }
    now
}

fn error_us(sync: &ClockSync, now: Micros) -> u64 {
    sync.session_time(now)
        .offset_from(truth(now))
        .unsigned_abs()
}

proptest! {
    #[test]
    fn with_jitter_and_loss_the_estimate_converges_to_a_millisecond(
        base_us in 100..100_000_u64,
        trips in prop::collection::vec(
            (0..30_000_u64, 0..30_000_u64, prop::bool::weighted(0.2)), 60,
        ),
        quiet in 20..50_usize,
    ) {
        let mut sync = ClockSync::new(START, truth(START) - Micros(base_us));
        // Occasionally neither direction has jitter. The estimator relies on such samples.
        let trips = trips.into_iter().enumerate().map(|(index, (there, back, lost))| {
            let calm = index == quiet || index == 55;
            let [there_us, back_us] = [there, back].map(|jitter| {
                base_us + if calm { jitter % 500 } else { jitter }
            });
            (calm || !lost).then_some(RoundTrip { there_us, back_us })
        });
        let now = run(&mut sync, trips);
        let settled = now + Micros::from_secs(4);
        prop_assert!(error_us(&sync, settled) < 1_000, "{} us", error_us(&sync, settled));
    }

    #[test]
    fn session_time_never_runs_backwards_for_any_pongs(
        answers in prop::collection::vec(any::<(u64, u64, u64, u64, bool)>(), 0..50),
    ) {
        let mut sync = ClockSync::new(START, truth(START));
        let mut now = START;
        for (ping, received, sent, wait, ours) in answers {
            let ping_sent_at = sync.poll_ping(now).filter(|_| ours).unwrap_or(Micros(ping));
            let before = sync.session_time(now);
            let pong = Pong {
                ping_sent_at,
                received_at: Micros(received),
                sent_at: Micros(sent),
                ..Pong::default()
            };
            sync.handle_pong(now, &pong);
            now = now + Micros(wait % 1_000_000);
            prop_assert!(sync.session_time(now) >= before);
        }
    }
}

fn pong_after(sync: &mut ClockSync, now: Micros, offset_us: i64) {
    let ping_sent_at = sync.poll_ping(now).unwrap();
    let received_at = now.shifted(offset_us);
    let pong = Pong {
        ping_sent_at,
        received_at,
        sent_at: received_at,
        ..Pong::default()
    };
    sync.handle_pong(now, &pong);
}

#[test]
fn pings_are_frequent_only_initially_or_with_jitter() {
    for (jitter_us, rest) in [(0, 2), (10_000, 8)] {
        let mut sync = ClockSync::new(START, truth(START));
        let mut asked = [0; 10];
        for ms in 0..10_000 {
            let now = START + Micros::from_millis(ms);
            if let Some(ping_sent_at) = sync.poll_ping(now) {
                asked[ms as usize / 1_000] += 1;
                let late = Micros(jitter_us * (asked.iter().sum::<u64>() % 4));
                let received_at = truth(now);
                let pong = Pong {
                    ping_sent_at,
                    received_at,
                    sent_at: received_at,
                    ..Pong::default()
                };
                sync.handle_pong(now + late, &pong);
            }
        }
        assert_eq!(asked[0], 20);
        assert!(asked[2..].iter().all(|count| *count <= rest), "{asked:?}");
        assert!(asked[2..].iter().sum::<u64>() >= rest * 7, "{asked:?}");
    }
}

#[test]
fn session_time_jumps_initially_and_slews_later() {
    let mut sync = ClockSync::new(START, truth(START));
    pong_after(&mut sync, START, TRUE_OFFSET_US + 7_000);
    assert_eq!(sync.session_time(START), truth(START) + Micros(7_000));

    for (way_us, ppm) in [(20_000, SLEW_PPM_MAX), (4_000, 2_000), (300, SLEW_PPM_MIN)] {
        let mut sync = ClockSync::new(START, truth(START));
        let later = START + BURST;
        pong_after(&mut sync, later, TRUE_OFFSET_US + way_us);
        let gained = |span| {
            sync.session_time(later + span)
                .offset_from(truth(later + span))
        };
        assert_eq!(gained(Micros::ZERO), 0);
        assert_eq!(gained(Micros::from_millis(100)), ppm.cast_signed() / 10);
        assert_eq!(gained(Micros::from_secs(9)), way_us);
    }
}

#[test]
fn the_minimum_delay_is_found_separately_for_each_direction() {
    let mut sync = ClockSync::new(START, truth(START));
    let trips = (0..60).map(|index| {
        // The slow direction alternates.
        let slow_us = 5_000 + 15_000 * (index % 3);
        let (there_us, back_us) = if index % 2 == 0 {
            (10_000 + slow_us, 10_000)
        } else {
            (10_000, 10_000 + slow_us)
        };
        Some(RoundTrip { there_us, back_us })
    });
    let now = run(&mut sync, trips) + Micros::from_secs(8);
    assert!(error_us(&sync, now) < 100, "{}", error_us(&sync, now));
}

#[test]
fn an_estimate_is_reported_initially_and_then_only_on_change() {
    let mut sync = ClockSync::new(START, truth(START));
    assert_eq!(sync.poll_estimate(START), None, "nothing is measured yet");
    pong_after(&mut sync, START, TRUE_OFFSET_US);
    assert!(sync.poll_estimate(START).is_some());
    assert_eq!(sync.poll_estimate(START), None);
}

#[test]
fn an_unsolicited_or_repeated_pong_changes_nothing() {
    let mut sync = ClockSync::new(START, truth(START));
    let sent_at = sync.poll_ping(START).unwrap();
    let pong = |ping_sent_at, ahead_us| Pong {
        ping_sent_at,
        received_at: truth(START) + Micros(ahead_us),
        sent_at: truth(START) + Micros(ahead_us),
        ..Pong::default()
    };
    let now = START + Micros(10);
    sync.handle_pong(now, &pong(sent_at - Micros(1), 900_000));
    assert_eq!(sync.session_time(now), truth(now));
    sync.handle_pong(now, &pong(sent_at, 5));
    sync.handle_pong(now, &pong(sent_at, 900_000));
    assert_eq!(sync.session_time(now), truth(now));
}

/// A leader whose clock drifts against the player's, over a symmetric path.
#[derive(Debug, Clone)]
struct Leader {
    /// Session time.
    clock: VirtualClock,
    path: NetworkPath,
    way_min: Micros,
    random: Random,
}

impl Leader {
    /// Returns the arrival time of a packet sent at `sent_at`, in either direction.
    fn arrival(&mut self, sent_at: Micros) -> Micros {
        self.path
            .arrival(sent_at, NetworkConditions::CALM, &mut self.random)
    }
}

/// A player's clock and the leader that it is synchronized with.
struct ClockPair {
    sync: ClockSync,
    leader: Leader,
    now: Micros,
    pongs: EventQueue<Pong>,
    shown: Micros,
}

impl ClockPair {
    fn new(leader: Leader) -> Self {
        let received = leader.clock.read(START) - leader.way_min;
        Self {
            sync: ClockSync::new(START, received),
            shown: received,
            leader,
            now: START,
            pongs: EventQueue::new(),
        }
    }

    /// Switches to a new leader with a slightly different session time.
    fn change_leader(&mut self, drift_ppm: i64, off_us: i64) {
        let session_time = self.truth().shifted(off_us);
        self.leader.clock = VirtualClock::new(self.now, session_time, drift_ppm);
        self.pongs = EventQueue::new();
        let received = session_time - self.leader.way_min;
        self.sync.restart(self.now, received);
    }

    fn truth(&self) -> Micros {
        self.leader.clock.read(self.now)
    }

    /// Advances time and returns the largest error.
    fn run_for(&mut self, span: Micros) -> u64 {
        let end = self.now + span;
        let mut worst = 0;
        while self.now < end {
            self.now = self.now + Micros(500);
            self.exchange();
            let shown = self.sync.session_time(self.now);
            assert!(shown >= self.shown, "session time runs backwards");
            let step = shown - self.shown;
            let fastest = 500 + 500 * SLEW_PPM_MAX / 1_000_000;
            assert!(self.sync.may_jump || step.0 <= fastest + 1, "{step:?}");
            self.shown = shown;
            worst = worst.max(shown.offset_from(self.truth()).unsigned_abs());
        }
        worst
    }

    fn exchange(&mut self) {
        let now = self.now;
        if let Some(ping_sent_at) = self.sync.poll_ping(now) {
            let arrived = self.leader.arrival(now);
            let at_leader = self.leader.clock.read(arrived);
            let pong = Pong {
                ping_sent_at,
                received_at: at_leader,
                sent_at: at_leader,
                ..Pong::default()
            };
            let back = self.leader.arrival(arrived);
            self.pongs.schedule(back, pong);
        }
        while let Some((_, Due::Event(pong))) = self.pongs.pop(now) {
            self.sync.handle_pong(now, &pong);
        }
    }
}

/// Leaders with increasing jitter, whose clocks drift in either direction.
fn leaders(jitters_us: &[u64]) -> impl Iterator<Item = Leader> {
    let drifts = |jitter_us: &u64| {
        let jitter_us = *jitter_us;
        [-100, 0, 100].map(|drift_ppm| (jitter_us, drift_ppm))
    };
    let kinds = jitters_us.iter().flat_map(drifts);
    let seeded = kinds.flat_map(|kind| (0..4).map(move |seed| (kind, seed)));
    seeded.map(|((jitter_us, drift_ppm), seed)| {
        let way_us = 500 + 4 * jitter_us;
        Leader {
            clock: VirtualClock::new(START, truth(START), drift_ppm),
            path: NetworkPath::new([way_us, way_us + jitter_us]),
            way_min: Micros(way_us),
            random: Random::new(seed, Purpose::Network),
        }
    })
}

#[test]
fn on_a_symmetric_path_the_error_stays_below_a_millisecond_despite_drift() {
    for leader in leaders(&[0, 1_000, 5_000]) {
        let about = format!("{leader:?}");
        let mut pair = ClockPair::new(leader);
        pair.run_for(Micros::from_secs(10));
        let worst = pair.run_for(Micros::from_secs(120));
        assert!(worst < 1_000, "{worst} us: {about}");
    }
}

#[test]
fn twice_the_jitter_is_tolerated_once_the_drift_is_known() {
    for leader in leaders(&[10_000]) {
        let about = format!("{leader:?}");
        let mut pair = ClockPair::new(leader);
        pair.run_for(Micros::from_secs(60));
        let worst = pair.run_for(Micros::from_secs(120));
        assert!(worst < 1_000, "{worst} us: {about}");
    }
}

#[test]
fn session_time_continues_without_a_jump_when_the_leader_changes() {
    for leader in leaders(&[0, 1_000, 5_000]) {
        let about = format!("{leader:?}");
        let mut pair = ClockPair::new(leader);
        pair.run_for(Micros::from_secs(30));
        for (ppm, off_us) in [(-60, 100), (20, -150), (100, 50)] {
            pair.change_leader(ppm, off_us);
            let worst = pair.run_for(Micros::from_secs(30));
            assert!(worst < 1_000, "{worst} us: {about}");
        }
    }
}

#[test]
fn session_time_jumps_far_forward_but_slews_backward() {
    for (off_us, at_once) in [(400_000, true), (-10_000, false), (15_000, false)] {
        let mut pair = ClockPair::new(leaders(&[0]).nth(4).unwrap());
        pair.run_for(Micros::from_secs(10));
        pair.change_leader(0, off_us);
        let soon = pair.run_for(Micros::from_millis(100)).min(error_now(&pair));
        assert_eq!(soon < 1_000, at_once, "{soon} us");
        pair.run_for(Micros::from_secs(9));
        assert!(error_now(&pair) < 100);
    }
}

#[test]
fn session_time_steps_back_only_if_a_restarted_server_is_far_behind() {
    let (lag, now) = (Micros::from_secs(30), START + Micros::from_secs(40));
    // In the second case, the welcome was only delayed.
    for server_time in [truth(now) - lag, truth(now)] {
        let mut sync = ClockSync::new(START, truth(START));
        sync.restart(now, truth(now) - lag);
        let pong = Pong {
            ping_sent_at: sync.poll_ping(now).unwrap(),
            received_at: server_time,
            sent_at: server_time,
            ..Pong::default()
        };
        assert!(sync.handle_pong(now, &pong));
        assert_eq!(sync.session_time(now), server_time);
    }
}

fn error_now(pair: &ClockPair) -> u64 {
    let shown = pair.sync.session_time(pair.now);
    shown.offset_from(pair.truth()).unsigned_abs()
}

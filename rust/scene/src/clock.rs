//! The session's clock, and each player's playout times: session time minus the playout delays of
//! that player's trackers and values.

use std::collections::BTreeMap;

use synced_client::{
    event::ClockEstimate,
    playout::{DelaySlew, PlayoutDelays, predicted_time},
};
use synced_physics::SmoothTickClock;
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use crate::tick_stamp::FrameTime;

/// A player's first playout delay is adopted at once if it exceeds the initial one by this much.
const FIRST_SLEW_MAX: Micros = Micros::from_millis(60);
/// A released node falls back to the time of values by one part in this many of the elapsed time.
const FALLBACK_ONE_IN: u64 = 10;

/// If the session's clock steps back by more than this, playout times step back too. After a
/// smaller step, playout pauses until the clock has caught up instead of running backwards.
const STEP_BACK_MAX: Micros = Micros::from_millis(250);
/// If the clock offset changes by more than this, as at the start of a session, physics tick times
/// follow immediately.
const OFFSET_STEP_MIN: Micros = Micros::from_millis(50);
/// No motion looks smooth across a frame of this length.
const LONG_FRAME: Micros = Micros::from_millis(50);
/// No headset takes longer to display a frame, whatever its runtime reports.
const DISPLAY_DELAY_MAX: Micros = Micros::from_millis(100);

/// Session time and each player's playout time. Advances once per frame.
#[derive(Debug, Default)]
pub struct SessionClock {
    estimate: ClockEstimate,
    now: Micros,
    /// The time between the last frame's start and this one's.
    elapsed: Micros,
    /// The playout delay of players whose stream has not been measured yet.
    initial_delay: Micros,
    prediction_max: Micros,
    /// The time from this frame's start until its display, or zero if that is unknown.
    display_delay: Micros,
    players: BTreeMap<PlayerId, PlayoutClock>,
    /// The nodes that are still ahead of the time of values, because a hand has just released them.
    releases: Vec<Release>,
    ticks: SmoothTickClock,
    /// Stamps the values that ticks change. `ticks` lags for a while after a hitch, and receivers
    /// would mistake that lag for network delay, so this clock jumps instead.
    stamps: SmoothTickClock,

    /// The number of the last physics tick.
    last_tick: u64,
    /// The local time at which that tick was due, if it ran in this frame.
    ticked_at: Option<Micros>,
    /// Replaces the estimate while a recording is played.
    recorded: Option<RecordedTime>,
}

/// The time of a recording. It advances once per frame, with the events that were applied.
#[derive(Debug, Clone, Copy, Default)]
struct RecordedTime {
    at: Micros,
    /// The recorded time that passes per unit of local time.
    speed: f64,
    /// How long before this frame the last physics tick was due, and a tick's length.
    ticks: (Micros, Micros),
}

/// The session times that are shown of one player. That of trackers is never the earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlayoutTimes {
    /// That of the head, the hands and what they hold.
    pub trackers: Micros,
    /// That of all other live values.
    pub values: Micros,
}

impl PlayoutTimes {
    const fn both(at: Micros) -> Self {
        Self {
            trackers: at,
            values: at,
        }
    }
}

#[derive(Debug)]
struct PlayoutClock {
    trackers: DelaySlew,
    values: DelaySlew,
    shown_at: PlayoutTimes,
}

impl PlayoutClock {
    fn at(&self, now: Micros) -> PlayoutTimes {
        PlayoutTimes {
            trackers: self.trackers.shown_at(now),
            values: self.values.shown_at(now),
        }
    }
}

/// The moment at which a player's hand has let a node go, in the time of that hand.
#[derive(Debug)]
struct Release {
    node: NodeId,
    player: PlayerId,
    at: Micros,
}

impl Release {
    /// The node leaves the hand at the hand's time, so that it neither waits nor jumps back.
    fn shown_at(&self, times: PlayoutTimes) -> Micros {
        let lost = Micros(times.trackers.since(self.at).0 / FALLBACK_ONE_IN);
        times.values.max(times.trackers - lost)
    }
}

impl SessionClock {
    /// Resets the clock for a new session.
    pub fn begin(&mut self, initial_delay: Micros) {
        self.now = Micros::ZERO;
        self.initial_delay = initial_delay;
        self.players.clear();
        self.releases.clear();
        self.recorded = None;
    }

    /// Sets how far trackers may be predicted beyond their playout time.
    pub const fn set_prediction_max(&mut self, limit: Micros) {
        self.prediction_max = limit;
    }

    /// Sets the time from this frame's start until its display.
    pub fn set_display_delay(&mut self, delay: Micros) {
        self.display_delay = delay.min(DISPLAY_DELAY_MAX);
    }

    /// See [`Self::set_display_delay`].
    pub const fn display_delay(&self) -> Micros {
        self.display_delay
    }

    /// The session time for which a player's trackers are displayed in this frame.
    pub fn predicted_at(&self, player: PlayerId) -> Micros {
        let shown_at = self.shown_at(player).trackers;
        match self.recorded {
            Some(_) => shown_at,
            None => predicted_time(shown_at, self.now + self.display_delay, self.prediction_max),
        }
    }

    /// Follows a recording, from the session time `at` and without any measured playout delay.
    pub fn jump_to_recorded(&mut self, at: Micros) {
        self.players.clear();
        self.now = at;
        self.set_recorded(at);
    }

    /// Sets the session time that a recording has reached.
    pub fn set_recorded(&mut self, at: Micros) {
        self.recorded.get_or_insert_default().at = at;
    }

    /// Records the speed of a recording, and how long ago the last physics tick was due.
    pub const fn set_recorded_pace(&mut self, speed: f64, since_tick: Micros, tick: Micros) {
        if let Some(recorded) = &mut self.recorded {
            recorded.speed = speed;
            recorded.ticks = (since_tick, tick);
        }
    }

    /// Adopts the latest measurement of the server's clock.
    pub fn set_estimate(&mut self, estimate: ClockEstimate) {
        if estimate.offset_us.abs_diff(self.estimate.offset_us) > OFFSET_STEP_MIN.0 {
            self.ticks = SmoothTickClock::default();
        }
        self.estimate = estimate;
    }

    /// How far the leader's clock is ahead of this process's, in microseconds.
    pub const fn offset_us(&self) -> i64 {
        self.estimate.offset_us
    }

    /// The measured round trip to the server.
    pub const fn round_trip(&self) -> Micros {
        self.estimate.round_trip
    }

    /// Converts a local time to session time.
    pub const fn session_time(&self, local: Micros) -> Micros {
        match self.recorded {
            Some(recorded) => recorded.at,
            None => local.shifted(self.estimate.offset_us),
        }
    }

    /// Sets the playout delays that a player's streams need.
    pub fn set_playout_delay(&mut self, player: PlayerId, delay: PlayoutDelays) {
        let (now, initial) = (self.now, self.initial_delay);
        // A distant player needs so long a delay that slewing to it would stutter for seconds.
        let first = |delay| {
            let is_distant = delay >= initial + FIRST_SLEW_MAX;
            DelaySlew::new(if is_distant { delay } else { initial })
        };
        let begun = PlayoutClock {
            trackers: first(delay.trackers),
            values: first(delay.values),
            shown_at: PlayoutTimes::both(now - initial),
        };
        let playout = self.players.entry(player).or_insert(begun);
        playout.trackers.aim(now, delay.trackers);
        playout.values.aim(now, delay.values);
    }

    /// Records that this frame shows how another player's hand lets a node go.
    pub fn released(&mut self, node: NodeId, player: PlayerId) {
        let at = self.shown_at(player).trackers;
        self.releases.retain(|release| release.node != node);
        self.releases.push(Release { node, player, at });
    }

    /// Removes a player who has left the session.
    pub fn remove_player(&mut self, player: PlayerId) {
        self.players.remove(&player);
    }

    /// Starts a frame at the local time `local`.
    pub fn begin_frame(&mut self, local: Micros) {
        let now = monotonic(self.now, self.session_time(local));
        self.elapsed = now.since(std::mem::replace(&mut self.now, now));
        for playout in self.players.values_mut() {
            let (before, now) = (playout.shown_at, playout.at(self.now));
            playout.shown_at = PlayoutTimes {
                trackers: monotonic(before.trackers, now.trackers),
                values: monotonic(before.values, now.values),
            };
        }
        self.releases.retain(|release| {
            let times = self
                .players
                .get(&release.player)
                .map(|playout| playout.shown_at);
            times.is_some_and(|times| release.shown_at(times) > times.values)
        });
    }

    /// Records a frame's last physics tick, which was due at the local time `due_at`.
    pub fn ticks_done(&mut self, tick: u64, due_at: Micros, length: Micros) {
        let due = due_at.shifted(self.estimate.offset_us);
        self.ticks.measure(tick, due, length);
        let has_ticked = std::mem::replace(&mut self.last_tick, tick) != tick;
        let is_off = |stamp: Micros| stamp.0.abs_diff(due.0) > length.0;
        if self.stamps.time(tick).is_some_and(is_off) {
            self.stamps = SmoothTickClock::default();
        }
        self.stamps.measure(tick, due, length);
        let stamp = self.stamps.time(tick).filter(|_| has_ticked);
        self.ticked_at = stamp.map(|time| time.shifted(self.estimate.offset_us.saturating_neg()));
    }

    /// The timestamps for this frame's live values. `now` is the local time at which its scripts
    /// finished.
    pub const fn frame_time(&self, now: Micros) -> FrameTime {
        let tick = self.ticked_at;
        FrameTime { now, tick }
    }

    /// The session time of the physics tick with this number. `None` before the first frame.
    pub fn tick_time(&self, tick: u64) -> Option<Micros> {
        let Some(RecordedTime { at, speed, ticks }) = self.recorded else {
            return self.ticks.time(tick);
        };
        let (since_tick, length) = ticks;
        let count = tick as f64 - self.last_tick as f64;
        Some(at.shifted(((count * length.0 as f64 - since_tick.0 as f64) * speed) as i64))
    }

    /// A player's playout times in the given physics tick.
    pub fn shown_in_tick(&self, player: PlayerId, tick: u64) -> PlayoutTimes {
        self.delayed(player, self.tick_time(tick).unwrap_or(self.now))
    }

    /// The session time of this frame.
    pub const fn now(&self) -> Micros {
        self.now
    }

    /// Whether everything jumps in this frame, because the last one was long.
    pub fn follows_long_frame(&self) -> bool {
        self.elapsed >= LONG_FRAME
    }

    /// A player's playout times in this frame.
    pub fn shown_at(&self, player: PlayerId) -> PlayoutTimes {
        let known = self.players.get(&player);
        known.map_or(
            PlayoutTimes::both(self.now - self.initial_delay),
            |playout| playout.shown_at,
        )
    }

    /// A player's playout times at the local time `local`, which must be close to this frame.
    pub fn shown_at_time(&self, player: PlayerId, local: Micros) -> PlayoutTimes {
        self.delayed(player, self.session_time(local))
    }

    /// The time at which a node's own streams are played, given the `times` of their sender.
    pub fn stream_time(&self, node: NodeId, times: PlayoutTimes) -> Micros {
        let release = self.releases.iter().find(|release| release.node == node);
        release.map_or(times.values, |release| release.shown_at(times))
    }

    fn delayed(&self, player: PlayerId, now: Micros) -> PlayoutTimes {
        let known = self.players.get(&player);
        known.map_or(PlayoutTimes::both(now - self.initial_delay), |playout| {
            playout.at(now)
        })
    }

    /// The longest playout delay of any player, or zero if there are none.
    pub fn delay_max(&self) -> Micros {
        let shown = self.players.values().map(|playout| playout.shown_at.values);
        shown.map(|at| self.now - at).max().unwrap_or_default()
    }
}

/// The later of two times, unless the clock has stepped back by more than [`STEP_BACK_MAX`].
fn monotonic(before: Micros, now: Micros) -> Micros {
    if before.since(now) > STEP_BACK_MAX {
        now
    } else {
        now.max(before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Micros = Micros::from_secs(1_000_000);
    const ANN: PlayerId = PlayerId(1);
    const BEN: PlayerId = PlayerId(2);

    const fn delays(trackers_ms: u64, values_ms: u64) -> PlayoutDelays {
        PlayoutDelays {
            trackers: Micros::from_millis(trackers_ms),
            values: Micros::from_millis(values_ms),
        }
    }

    fn begun() -> SessionClock {
        let mut clock = SessionClock::default();
        clock.begin(Micros::from_millis(50));
        clock.begin_frame(START);
        clock
    }

    #[test]
    fn each_player_is_shown_with_the_delay_of_their_own_stream() {
        let mut clock = begun();
        clock.set_playout_delay(ANN, delays(20, 20));
        clock.set_playout_delay(BEN, delays(30, 100));
        assert_eq!(clock.shown_at(ANN), clock.shown_at(BEN), "neither leaps");
        for frame in 1..=200 {
            clock.begin_frame(START + Micros::from_millis(10 * frame));
        }
        let delay = |player| clock.now() - clock.shown_at(player).values;
        assert_eq!(delay(ANN), Micros::from_millis(20));
        assert_eq!(delay(BEN), Micros::from_millis(100));
        assert_eq!(
            delay(PlayerId(3)),
            Micros::from_millis(50),
            "not measured yet"
        );
        let hands_delay = clock.now() - clock.shown_at(BEN).trackers;
        assert_eq!(hands_delay, Micros::from_millis(30));
        assert_eq!(clock.delay_max(), Micros::from_millis(100));
    }

    #[test]
    fn a_released_node_leaves_at_the_time_of_the_hand_and_falls_back_without_a_pause() {
        let (mut clock, [ball, door]) = (begun(), [NodeId(1), NodeId(2)]);
        clock.set_playout_delay(ANN, delays(20, 50));
        clock.begin_frame(START + Micros::from_secs(1));
        clock.released(ball, ANN);
        for frame in 0..40 {
            let times = clock.shown_at(ANN);
            let delay = |node| clock.now() - clock.stream_time(node, times);
            assert_eq!(delay(ball), Micros::from_millis(50.min(20 + frame)));
            assert_eq!(delay(door), Micros::from_millis(50));
            clock.begin_frame(clock.now() + Micros::from_millis(10));
        }
        assert!(clock.releases.is_empty());
    }

    #[test]
    fn playout_time_goes_back_only_after_a_large_clock_step() {
        let mut clock = begun();
        clock.set_playout_delay(ANN, delays(50, 50));
        clock.begin_frame(START);
        let shown = clock.shown_at(ANN);
        clock.begin_frame(START - Micros::from_millis(200));
        assert_eq!((clock.now(), clock.shown_at(ANN)), (START, shown));
        clock.begin_frame(START - Micros::from_secs(10));
        assert_eq!(
            clock.shown_at(ANN),
            PlayoutTimes::both(shown.values - Micros::from_secs(10))
        );
    }

    #[test]
    fn prediction_ends_at_the_display_or_at_its_limit_and_is_off_in_recordings() {
        let mut clock = SessionClock::default();
        clock.begin(Micros::from_millis(10));
        clock.set_prediction_max(Micros::from_millis(25));
        clock.begin_frame(START);
        for (display, ahead) in [(0, 0), (5, 5), (1 << 40, 15)] {
            clock.set_display_delay(Micros::from_millis(display));
            assert_eq!(clock.predicted_at(ANN), START + Micros::from_millis(ahead));
        }
        assert_eq!(clock.display_delay(), DISPLAY_DELAY_MAX);
        clock.jump_to_recorded(START);
        assert_eq!(clock.predicted_at(ANN), clock.shown_at(ANN).trackers);
    }

    #[test]
    fn a_hitch_makes_only_one_step_between_timestamps_uneven() {
        const LENGTH: Micros = Micros(16_667);
        let mut clock = begun();
        let stamps = (1..300).map(|tick| {
            let hitch = if tick < 100 { 0 } else { 300_000 };
            let due_at = START + Micros(tick * LENGTH.0 + tick % 5 * 3_000 + hitch);
            clock.ticks_done(tick, due_at, LENGTH);
            clock.frame_time(due_at).tick.unwrap()
        });
        let stamps: Vec<_> = stamps.collect();
        let errors = stamps
            .windows(2)
            .map(|pair| (pair[1] - pair[0]).0.abs_diff(LENGTH.0));
        assert_eq!(errors.filter(|error| *error > LENGTH.0 / 50).count(), 1);
    }

    #[test]
    fn a_player_who_left_is_forgotten() {
        let mut clock = begun();
        clock.set_playout_delay(ANN, delays(200, 200));
        clock.begin_frame(START + Micros::from_secs(10));
        clock.remove_player(ANN);
        assert_eq!(clock.delay_max(), Micros::ZERO);
    }
}

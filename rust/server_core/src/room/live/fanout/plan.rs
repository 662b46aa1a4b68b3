//! Chooses the level of each sender for one receiver: the precision by distance, and the rate by
//! the budget.

use synced_protocol::{id::PlayerId, input::Level, time::Micros};

use super::schedule::finest_level;

/// The nearest sender is exact within this distance, in meters. One such sender costs as much as a
/// handful at the next level, which shows no difference to the eye.
const EXACT_DISTANCE_M: f32 = 1.0;
/// A sender that is exact counts as this much nearer, so that the choice is stable.
const EXACT_HYSTERESIS: f32 = 0.75;
/// How much nearer a tracker may be than the reported positions suggest, in meters.
const DISTANCE_ERROR_M: f32 = 0.4;
const DISTANCE_MIN_M: f32 = 0.5;
/// The number of nearest senders whose rate falls last, in addition to the receiver's partners.
const NEAR_PLACES: usize = 4;
/// This many more come next, because positions are too coarse to tell who the nearest are.
const SPARE_PLACES: usize = 2;
/// A sender at a high rate counts as this much nearer, so that the near places are stable.
const NEAR_HYSTERESIS: f32 = 0.9;
/// The distance within which players talk and gesture to each other, in meters, less the error.
const SOCIAL_DISTANCE_M: f32 = 4.7;
/// A rate rises only while this share of the budget stays free, so that it does not fall again at
/// once.
const RISE_RESERVE: f32 = 0.01;
/// In a shortage, no sender gets more than an equal share of the budget among this many.
const SHARES_MAX: usize = 4;
/// The share of the budget that near senders keep, however many distant ones there are.
const NEAR_SHARE: f32 = 0.3;

/// The senders that a stage serves. Each circle includes the earlier ones.
#[derive(Debug, Clone, Copy)]
enum Circle {
    Near,
    AlmostNear,
    Social,
    All,
}

/// The order in which the budget is spent, with intervals in milliseconds. Each stage begins with
/// the nearest sender.
const STAGES: [(Circle, u64); 15] = [
    (Circle::Near, 60),
    (Circle::Near, 20),
    (Circle::Social, 120),
    (Circle::Social, 60),
    (Circle::AlmostNear, 20),
    (Circle::Near, 10),
    (Circle::All, 240),
    (Circle::Social, 40),
    (Circle::All, 120),
    (Circle::Social, 20),
    (Circle::All, 60),
    (Circle::All, 40),
    (Circle::Social, 10),
    (Circle::All, 20),
    (Circle::All, 10),
];

/// A sender that a receiver sees.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) player: PlayerId,
    /// `None` if the receiver has no observers, or the sender no positions.
    pub(super) distance_m: Option<f32>,
    /// How much nearer the sender is about to come, in meters.
    pub(super) approach_m: f32,
    /// Whether the sender has just exchanged an object with the receiver.
    pub(super) is_partner: bool,
    /// Whether the sender's trackers are streaming.
    pub(super) is_active: bool,
    /// Whether the sender may be told a level that depends on the receiver's position.
    pub(super) sees_receiver: bool,
    /// The bytes per second of each level.
    pub(super) rates: [f32; Level::COUNT],
    pub(super) current: Option<Level>,
    /// The result of [`choose`].
    pub(super) level: Level,
}

impl Candidate {
    /// The distance to assume, in meters.
    fn nearest_m(&self) -> f32 {
        self.distance_m
            .map_or(0.0, |distance| distance - DISTANCE_ERROR_M)
            .max(DISTANCE_MIN_M)
    }

    pub(super) const fn rate(&self, level: Level) -> f32 {
        self.rates[level.index()]
    }

    fn is_exact(&self) -> bool {
        self.current == Some(Level::EXACT)
    }

    /// The distance by which the sender's rate and its place in the queue are chosen, in meters.
    pub(super) fn rank_m(&self) -> f32 {
        let soon_m = (self.nearest_m() - self.approach_m).max(DISTANCE_MIN_M);
        if self.is_partner {
            0.0
        } else if self.current.is_some_and(|level| level <= Level::HALF_RATE) {
            soon_m * NEAR_HYSTERESIS
        } else {
            soon_m
        }
    }

    /// Returns `level`, or a cheaper one if the difference is invisible at the sender's distance.
    fn sufficient(&self, level: Level) -> Level {
        level.max(Level::for_distance(self.nearest_m()))
    }
}

/// Returns the bytes per second to plan with. In a large crowd, the coarsest level alone would use
/// the whole budget. The plan then exceeds it, and the records of distant senders wait instead.
pub(super) fn with_reserve(candidates: &[Candidate], budget: f32) -> f32 {
    let least: f32 = candidates.iter().map(|it| it.rate(Level::COARSEST)).sum();
    budget.max(least + NEAR_SHARE * budget)
}

/// Sorts the candidates, and sets their levels for a budget in bytes per second. No reduced level
/// is finer than `finest`. Returns whether the budget has lowered any level.
pub(super) fn choose(candidates: &mut [Candidate], budget: f32, finest: Level) -> bool {
    candidates.sort_unstable_by_key(|it| (it.rank_m().to_bits(), it.player));
    let (mut spare, mut wanted) = (budget, 0.0);
    for candidate in &mut *candidates {
        candidate.level = Level::COARSEST;
        spare -= candidate.rate(Level::COARSEST);
        wanted += candidate.rate(candidate.sufficient(finest));
    }
    let share = if wanted > budget {
        budget / candidates.len().min(SHARES_MAX) as f32
    } else {
        budget
    };
    let (mut is_short, mut is_full) = (false, false);
    for (circle, interval_ms) in STAGES {
        let level = finest_level(Micros::from_millis(interval_ms)).max(finest);
        let size = circle.size(candidates);
        for candidate in &mut candidates[..size] {
            let level = candidate.sufficient(level);
            if level >= candidate.level {
                continue;
            }
            let left = spare - (candidate.rate(level) - candidate.rate(candidate.level));
            let is_rise = candidate.current.is_some_and(|current| level < current);
            if candidate.rate(level) > share {
                is_short = true;
            } else if is_rise && (is_full || left < budget * RISE_RESERVE) {
                // A farther sender that got the rest would lose it again to this one.
                (is_short, is_full) = (true, true);
            } else if left < 0.0 {
                return true;
            } else {
                (candidate.level, spare) = (level, left);
            }
        }
    }
    is_short || !make_exact(candidates, spare)
}

impl Circle {
    /// Returns how many of the sorted candidates are in the circle.
    fn size(self, candidates: &[Candidate]) -> usize {
        let (places_max, radius_m) = match self {
            Self::Near => (NEAR_PLACES, 0.0),
            Self::AlmostNear => (NEAR_PLACES + SPARE_PLACES, 0.0),
            Self::Social => (NEAR_PLACES + SPARE_PLACES, SOCIAL_DISTANCE_M),
            Self::All => return candidates.len(),
        };
        let mut places = 0;
        let within = candidates.iter().take_while(|it| {
            places += usize::from(it.is_active && !it.is_partner);
            places <= places_max || it.rank_m() <= radius_m
        });
        within.count()
    }
}

/// Spends the spare bytes on the nearest sender, and then on those whose distance is unknown.
/// Returns whether they sufficed.
fn make_exact(candidates: &mut [Candidate], mut spare: f32) -> bool {
    let near = candidates.iter().filter_map(|it| {
        let distance = it.distance_m? * if it.is_exact() { EXACT_HYSTERESIS } else { 1.0 };
        (distance <= EXACT_DISTANCE_M).then_some((distance, it))
    });
    let is_taken = candidates
        .iter()
        .any(|it| it.distance_m.is_some() && it.is_exact());
    let nearest = near
        .min_by(|a, b| a.0.total_cmp(&b.0))
        .filter(|(_, it)| it.is_exact() || !is_taken)
        .map(|(_, it)| it.player);
    let rank = |it: &Candidate| match it.distance_m {
        Some(_) => (Some(it.player) == nearest).then_some(0),
        None => Some(if it.is_exact() { 1 } else { 2 }),
    };
    let mut suffices = true;
    for turn in 0..3 {
        for candidate in candidates.iter_mut().filter(|it| rank(it) == Some(turn)) {
            let more = candidate.rate(Level::EXACT) - candidate.rate(candidate.level);
            suffices &= more <= spare;
            if more <= spare {
                (candidate.level, spare) = (Level::EXACT, spare - more);
            }
        }
    }
    suffices
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A sender whose updates have `bytes` bytes at every level.
    fn sender(player: u32, distance_m: f32, bytes: f32) -> Candidate {
        let mut rates = [1e6; Level::COUNT];
        for level in Level::all().skip(1) {
            rates[level.index()] = bytes / level.interval().as_secs_f64() as f32;
        }
        Candidate {
            player: PlayerId(player),
            distance_m: Some(distance_m),
            approach_m: 0.0,
            is_partner: false,
            is_active: true,
            sees_receiver: true,
            rates,
            current: None,
            level: Level::EXACT,
        }
    }

    fn row() -> Vec<Candidate> {
        (1..=40)
            .map(|it| sender(it, 1.0 + it as f32, 50.0))
            .collect()
    }

    /// Returns the intervals in milliseconds, in the order of the players.
    fn intervals(mut candidates: Vec<Candidate>, budget: f32) -> Vec<u64> {
        choose(&mut candidates, budget, Level::FINEST_REDUCED);
        assert!(candidates.iter().map(|it| it.rate(it.level)).sum::<f32>() <= budget + 1.0);
        candidates.sort_by_key(|it| it.player);
        candidates
            .iter()
            .map(|it| it.level.interval().0 / 1_000)
            .collect()
    }

    #[test]
    fn the_rate_falls_only_with_the_budget_and_for_the_farthest_first() {
        let mut before = intervals(row(), 201_000.0);
        assert_eq!(before, [10; 40]);
        for budget in (6..200).rev() {
            let now = intervals(row(), 1_000.0 * budget as f32);
            assert!(now.is_sorted(), "{now:?}");
            assert!(now[0] >= before[0] && now[39] > 10, "{now:?}");
            before = now;
        }
        assert_eq!((before[0], before[39]), (60, 400));
    }

    #[test]
    fn a_sender_who_claims_to_be_nearest_takes_one_place_whatever_it_sends() {
        assert_eq!(intervals(row(), 35_000.0)[..4], [10; 4]);
        for bytes in [50.0, 140.0, 1_000.0] {
            let with_liar = [row(), vec![sender(99, 0.0, bytes)]].concat();
            assert_eq!(intervals(with_liar, 35_000.0)[..3], [10; 3]);
        }
    }
}

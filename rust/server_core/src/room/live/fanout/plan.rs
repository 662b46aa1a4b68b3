//! Chooses the level of each sender for one receiver, by distance and within the budget.

use synced_protocol::{id::PlayerId, input::Level};

/// The nearest sender is exact within this distance, in meters. One such sender costs as much as a
/// dozen at the next level, which shows no difference to the eye.
const EXACT_DISTANCE_M: f32 = 1.0;
/// A sender that is exact counts as this much nearer, so that the choice is stable.
const EXACT_HYSTERESIS: f32 = 0.75;
/// How much nearer a tracker may be than the reported positions suggest, in meters.
const DISTANCE_ERROR_M: f32 = 0.4;
const DISTANCE_MIN_M: f32 = 0.5;
/// The range of the pressure as powers of two, and the steps of the search within it.
const PRESSURES: (f32, f32) = (-8.0, 9.0);
const SEARCH_STEPS: usize = 9;
/// No reduced sender gets more than an equal share of the budget among this many.
const SHARES_MAX: usize = 4;
/// The share of the budget that near senders keep, however many distant ones there are.
const NEAR_SHARE: f32 = 0.3;

/// A sender that a receiver sees.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) player: PlayerId,
    /// `None` if the receiver has no observers, or the sender no positions.
    pub(super) distance_m: Option<f32>,
    /// The bytes per second of each level.
    pub(super) rates: [f32; Level::COUNT],
    pub(super) current: Option<Level>,
    /// The result of [`choose`].
    pub(super) level: Level,
}

impl Candidate {
    /// The distance to assume, in meters.
    pub(super) fn nearest_m(&self) -> f32 {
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

    /// Pressure multiplies the visible error in proportion to the distance, so the nearest senders
    /// lose their detail last.
    fn level_under(&self, pressure: f32) -> Level {
        let distance = self.nearest_m();
        Level::for_distance(distance * (1.0 + pressure * distance)).max(self.level)
    }
}

/// Returns the bytes per second to plan with. In a large crowd, the coarsest level alone would use
/// the whole budget. The plan then exceeds it, and the records of distant senders wait instead.
pub(super) fn with_reserve(candidates: &[Candidate], budget: f32) -> f32 {
    let least: f32 = candidates.iter().map(|it| it.rate(Level::COARSEST)).sum();
    budget.max(least + NEAR_SHARE * budget)
}

/// Sets the level of each candidate for a budget in bytes per second. Returns whether the budget
/// has lowered any level.
pub(super) fn choose(candidates: &mut [Candidate], budget: f32) -> bool {
    let share = budget / candidates.len().min(SHARES_MAX) as f32;
    for candidate in &mut *candidates {
        candidate.level = Level::all()
            .skip(1)
            .find(|level| candidate.rate(*level) <= share)
            .unwrap_or(Level::COARSEST);
    }
    let total = |pressure| -> f32 {
        candidates
            .iter()
            .map(|it| it.rate(it.level_under(pressure)))
            .sum()
    };
    let spare = budget - total(0.0);
    let mut pressure = 0.0;
    if spare < 0.0 {
        let (mut low, mut high) = PRESSURES;
        for _ in 0..SEARCH_STEPS {
            let middle = low.midpoint(high);
            *(if total(middle.exp2()) > budget {
                &mut low
            } else {
                &mut high
            }) = middle;
        }
        pressure = high.exp2();
    }
    for candidate in &mut *candidates {
        candidate.level = candidate.level_under(pressure);
    }
    spare < 0.0 || !make_exact(candidates, spare)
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

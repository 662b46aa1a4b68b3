//! Chooses the LOD of each sender for one receiver: the precision by distance, and the rate by
//! the budget.

use std::ops::ControlFlow;

use synced_protocol::{id::PlayerId, input::Lod, time::Micros};

use super::schedule::finest_lod;

/// The nearest sender is exact within this distance, in meters. One such sender costs as much as a
/// handful at the next LOD, which shows no difference to the eye.
const EXACT_DISTANCE_M: f32 = 1.0;
/// A sender that is exact counts as this much nearer, so that the choice is stable.
const EXACT_HYSTERESIS: f32 = 0.75;
/// How much nearer a tracker may be than the reported positions suggest, in meters.
const DISTANCE_ERROR_M: f32 = 0.4;
const DISTANCE_MIN_M: f32 = 0.5;
/// Senders beyond this distance share one rate.
const DISTANCE_MAX_M: f32 = 64.0;
/// The number of nearest senders whose rate falls last, in addition to the receiver's partners.
const NEAR_PLACES: usize = 4;
/// A sender beyond this distance takes no near place, which would only cost nearer ones.
const NEAR_DISTANCE_MAX_M: f32 = 10.0;
/// This many more come next, because positions are too coarse to tell who the nearest are.
const SPARE_PLACES: usize = 2;
/// A sender at a high rate counts as this much nearer, so that the near places are stable.
const NEAR_HYSTERESIS: f32 = 0.9;
/// From this place on, only the distance decides. Earlier places lead up to it in equal steps.
const CROWD_PLACE: usize = 20;
/// Each stage shortens all intervals by this factor, which is less than an LOD.
const STAGE_FACTOR: f32 = 0.85;
/// A rate rises only while this share of the budget stays free, so that it does not fall again at
/// once.
const RISE_RESERVE: f32 = 0.01;
/// In a shortage, no sender gets more than an equal share of the budget among this many.
const SHARES_MAX: usize = 4;
/// The share of the budget that near senders keep, however many distant ones there are.
const NEAR_SHARE: f32 = 0.3;

/// The first stages: how many places get which interval in milliseconds. The next places rise
/// toward the near ones, so that a player who becomes one of the nearest is soon on time.
const NEAR_STAGES: [(usize, u64); 9] = [
    (NEAR_PLACES, 60),
    (NEAR_PLACES, 20),
    (19, 240),
    (15, 120),
    (13, 80),
    (11, 60),
    (NEAR_PLACES, 10),
    (9, 40),
    (NEAR_PLACES + SPARE_PLACES, 20),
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
    /// Whether the sender may be told an LOD that depends on the receiver's position.
    pub(super) sees_receiver: bool,
    /// The bytes per second of each LOD.
    pub(super) rates: [f32; Lod::COUNT],
    pub(super) current: Option<Lod>,
    /// The result of [`choose`].
    pub(super) lod: Lod,
    /// [`choose`] aims at an interval of this weight times a falling scale, and raises the LOD
    /// when the scale reaches `rises_at`.
    pub(super) weight: f32,
    pub(super) rises_at: f32,
}

impl Candidate {
    /// The distance to assume, in meters.
    fn nearest_m(&self) -> f32 {
        self.distance_m
            .map_or(0.0, |distance| distance - DISTANCE_ERROR_M)
            .max(DISTANCE_MIN_M)
    }

    pub(super) const fn rate(&self, lod: Lod) -> f32 {
        self.rates[lod.index()]
    }

    /// The bytes per second while a change to a coarser LOD waits for the receiver.
    pub(super) fn pending_rate(&self) -> f32 {
        self.rate(self.current.unwrap_or(self.lod).min(self.lod))
    }

    fn is_exact(&self) -> bool {
        self.current == Some(Lod::EXACT)
    }

    /// The distance by which the sender's rate and its place in the queue are chosen, in meters.
    pub(super) fn rank_m(&self) -> f32 {
        let soon_m = (self.nearest_m() - self.approach_m).max(DISTANCE_MIN_M);
        if self.is_partner {
            0.0
        } else if self.current.is_some_and(|lod| lod <= Lod::HALF_RATE) {
            soon_m * NEAR_HYSTERESIS
        } else {
            soon_m
        }
    }

    /// Returns `lod`, or a cheaper one if the difference is invisible at the sender's distance.
    fn sufficient(&self, lod: Lod) -> Lod {
        if lod >= Lod::DISTANT {
            return lod;
        }
        lod.max(Lod::for_distance(self.nearest_m()))
    }

    /// The interval of the next finer LOD.
    fn next_interval(&self) -> Micros {
        let finer = Lod::all().nth(self.lod.index().saturating_sub(1));
        finer.map_or(Micros::ZERO, Lod::interval)
    }

    /// Returns the scale at which the sender gets the next finer LOD. The current LOD is
    /// reached one stage earlier, so that it is stable.
    fn next_scale(&self) -> f32 {
        let interval = self.next_interval();
        let is_current = self.current.map(Lod::interval) == Some(interval);
        interval.0 as f32 / self.weight / if is_current { STAGE_FACTOR } else { 1.0 }
    }
}

/// Returns the bytes per second to plan with. In a large crowd, the coarsest LOD alone would use
/// the whole budget. The plan then exceeds it, and the records of distant senders wait instead.
pub(super) fn with_reserve(candidates: &[Candidate], budget: f32) -> f32 {
    let least: f32 = candidates
        .iter()
        .map(|candidate| candidate.rate(Lod::COARSEST))
        .sum();
    budget.max(least + NEAR_SHARE * budget)
}

/// Sorts the candidates, and sets their LODs for a budget in bytes per second. No reduced LOD
/// is finer than `finest`. Returns whether the budget has lowered any LOD.
pub(super) fn choose(candidates: &mut [Candidate], budget: f32, finest: Lod) -> bool {
    candidates.sort_unstable_by_key(|candidate| (candidate.rank_m().to_bits(), candidate.player));
    let (mut spare, mut wanted) = (budget, 0.0);
    for candidate in &mut *candidates {
        candidate.lod = Lod::COARSEST;
        spare -= candidate.rate(Lod::COARSEST);
        wanted += candidate.rate(candidate.sufficient(finest));
    }
    let share = if wanted > budget {
        budget / candidates.len().min(SHARES_MAX) as f32
    } else {
        budget
    };
    let mut funds = Funds {
        spare,
        share,
        reserve: budget * RISE_RESERVE,
        finest,
        is_short: false,
        is_full: false,
    };
    spend(candidates, &mut funds).is_break()
        || funds.is_short
        || !make_exact(candidates, funds.spare)
}

/// Raises the rates in stages, each from the nearest sender on. Breaks when the funds are used up.
///
/// For a given number of updates, the mean age is least with equal intervals. The visible error is
/// least if they grow with the square root of the distance. The fourth root serves both.
fn spend(candidates: &mut [Candidate], funds: &mut Funds) -> ControlFlow<()> {
    for (places, interval_ms) in NEAR_STAGES {
        for (place, candidate) in with_places(candidates) {
            if place > places || candidate.rank_m() > NEAR_DISTANCE_MAX_M {
                break;
            }
            funds.raise(candidate, finest_lod(Micros::from_millis(interval_ms)))?;
        }
    }
    for (place, candidate) in with_places(candidates) {
        let lead = place.clamp(NEAR_PLACES, CROWD_PLACE) as f32 / CROWD_PLACE as f32;
        candidate.weight = lead
            * candidate
                .rank_m()
                .clamp(DISTANCE_MIN_M, DISTANCE_MAX_M)
                .sqrt()
                .sqrt();
        candidate.rises_at = candidate.next_scale();
    }
    let least = candidates
        .iter()
        .map(|candidate| candidate.weight)
        .fold(1.0, f32::min);
    let mut scale = Lod::COARSEST.interval().0 as f32 / least;
    while candidates.iter().any(|candidate| candidate.rises_at > 0.0) {
        scale *= STAGE_FACTOR;
        for candidate in candidates
            .iter_mut()
            .filter(|candidate| scale <= candidate.rises_at)
        {
            let before = candidate.lod;
            funds.raise(candidate, finest_lod(candidate.next_interval()))?;
            // A sender that is denied one LOD would be denied all finer ones too.
            candidate.rises_at = if candidate.lod < before {
                candidate.next_scale()
            } else {
                0.0
            };
        }
    }
    ControlFlow::Continue(())
}

/// Numbers the sorted candidates. Partners and idle senders take no place from others.
fn with_places(candidates: &mut [Candidate]) -> impl Iterator<Item = (usize, &mut Candidate)> {
    candidates.iter_mut().scan(0, |place, candidate| {
        *place += usize::from(candidate.is_active && !candidate.is_partner);
        Some((*place, candidate))
    })
}

/// What is left of a budget, in bytes per second.
struct Funds {
    spare: f32,
    /// The most for one sender, and what a rising rate must leave.
    share: f32,
    reserve: f32,
    finest: Lod,
    /// Whether any sender was denied an LOD, and whether one was denied a rise.
    is_short: bool,
    is_full: bool,
}

impl Funds {
    fn raise(&mut self, candidate: &mut Candidate, lod: Lod) -> ControlFlow<()> {
        let lod = candidate.sufficient(lod.max(self.finest));
        if lod >= candidate.lod {
            return ControlFlow::Continue(());
        }
        let left = self.spare - (candidate.rate(lod) - candidate.rate(candidate.lod));
        let is_rise = candidate.current.is_some_and(|current| lod < current);
        if candidate.rate(lod) > self.share {
            self.is_short = true;
        } else if is_rise && (self.is_full || left < self.reserve) {
            // A farther sender that got the rest would lose it again to this one.
            (self.is_short, self.is_full) = (true, true);
        } else if left < 0.0 {
            return ControlFlow::Break(());
        } else {
            (candidate.lod, self.spare) = (lod, left);
        }
        ControlFlow::Continue(())
    }
}

/// Spends the spare bytes on the nearest sender, and then on those whose distance is unknown.
/// Returns whether they sufficed.
fn make_exact(candidates: &mut [Candidate], mut spare: f32) -> bool {
    let near = candidates.iter().filter_map(|candidate| {
        let distance = candidate.distance_m?
            * if candidate.is_exact() {
                EXACT_HYSTERESIS
            } else {
                1.0
            };
        (distance <= EXACT_DISTANCE_M).then_some((distance, candidate))
    });
    let is_taken = candidates
        .iter()
        .any(|candidate| candidate.distance_m.is_some() && candidate.is_exact());
    let nearest = near
        .min_by(|a, b| a.0.total_cmp(&b.0))
        .filter(|(_, candidate)| candidate.is_exact() || !is_taken)
        .map(|(_, candidate)| candidate.player);
    let rank = |candidate: &Candidate| match candidate.distance_m {
        Some(_) => (Some(candidate.player) == nearest).then_some(0),
        None => Some(if candidate.is_exact() { 1 } else { 2 }),
    };
    let mut suffices = true;
    for turn in 0..3 {
        for candidate in candidates
            .iter_mut()
            .filter(|candidate| rank(candidate) == Some(turn))
        {
            let more = candidate.rate(Lod::EXACT) - candidate.rate(candidate.lod);
            suffices &= more <= spare;
            if more <= spare {
                (candidate.lod, spare) = (Lod::EXACT, spare - more);
            }
        }
    }
    suffices
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A sender whose updates have `bytes` bytes at every LOD.
    fn sender(player: u32, distance_m: f32, bytes: f32) -> Candidate {
        let mut rates = [1e6; Lod::COUNT];
        for lod in Lod::all().skip(1) {
            rates[lod.index()] = bytes / lod.interval().as_secs_f64() as f32;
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
            lod: Lod::EXACT,
            weight: 0.0,
            rises_at: 0.0,
        }
    }

    fn row() -> Vec<Candidate> {
        (1..=40)
            .map(|number| sender(number, 1.0 + number as f32, 50.0))
            .collect()
    }

    /// Returns the intervals in milliseconds, in the order of the players.
    fn intervals(mut candidates: Vec<Candidate>, budget: f32) -> Vec<u64> {
        choose(&mut candidates, budget, Lod::FINEST_REDUCED);
        assert!(
            candidates
                .iter()
                .map(|candidate| candidate.rate(candidate.lod))
                .sum::<f32>()
                <= budget + 1.0
        );
        candidates.sort_by_key(|candidate| candidate.player);
        candidates
            .iter()
            .map(|candidate| candidate.lod.interval().0 / 1_000)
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
    fn the_interval_of_neighbors_differs_by_a_factor_of_two_at_most() {
        for budget in (30..100).step_by(5) {
            let mut hall: Vec<_> = (1..100)
                .map(|number| sender(number, 1.3 * (number as f32).sqrt(), 50.0))
                .collect();
            choose(&mut hall, 1_000.0 * budget as f32, Lod::HALF_RATE);
            let intervals: Vec<_> = hall.iter().map(|sender| sender.lod.interval().0).collect();
            let crowd = &intervals[NEAR_PLACES + SPARE_PLACES..];
            assert!(
                crowd.windows(2).all(|pair| pair[1] <= 2 * pair[0]),
                "{intervals:?}"
            );
        }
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

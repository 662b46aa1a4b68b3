//! Tells impacts from steady forces such as gravity, drag and wind.

use glam::Vec3;

use super::list::Impact;
use crate::thresholds::{CREEP_M_S, HARD_IMPACT_M_S, IMPACT_M_S};

/// All vectors are changes of the linear velocity per step, in meters per second.
#[derive(Debug, Default)]
pub(crate) struct ImpactMeter {
    last: Vec3,
    /// The last change that repeated the one before it.
    steady: Vec3,
    impact: Option<Impact>,
    has_measured: bool,
}

impl ImpactMeter {
    pub(crate) fn measure(&mut self, change: Vec3) -> Option<Impact> {
        if change.distance(std::mem::replace(&mut self.last, change)) < CREEP_M_S {
            self.steady = change;
        }
        self.has_measured = true;
        let excess = change.distance(self.steady);
        self.impact = if excess > HARD_IMPACT_M_S && self.impact != Some(Impact::Hard) {
            Some(Impact::Hard)
        } else {
            (excess > IMPACT_M_S).then_some(Impact::Soft)
        };
        self.impact
    }

    /// Like [`Self::steady_change`], but `None` before the first step.
    pub(crate) fn measured_change(&self) -> Option<Vec3> {
        self.steady_change().filter(|_| self.has_measured)
    }

    /// The change in the last step, if steady forces explain it.
    pub(crate) fn steady_change(&self) -> Option<Vec3> {
        (self.steady == self.last).then_some(self.steady)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_strong_force_is_an_impact_only_until_it_repeats() {
        let mut meter = ImpactMeter::default();
        let impacts = [0.1, 2.0, 2.0, 2.5, -6.0, 9.0].map(|change| meter.measure(Vec3::X * change));
        let (soft, hard) = (Some(Impact::Soft), Some(Impact::Hard));
        assert_eq!(impacts, [None, hard, None, soft, hard, soft]);
    }
}

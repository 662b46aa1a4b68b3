//! A write without permission that the authority's next value has replaced.

use synced_protocol::time::Micros;

use crate::engine::{difference::components, raw::EngineValue};

/// It is a mistake unless the authority's value follows, as it does if every game computes it.
#[derive(Debug)]
pub(crate) struct StrayWrite {
    from: EngineValue,
    to: EngineValue,
    deadline: Micros,
}

impl StrayWrite {
    pub(crate) const fn new(from: EngineValue, to: EngineValue, deadline: Micros) -> Self {
        Self { from, to, deadline }
    }

    pub(crate) fn is_due(&self, now: Micros) -> bool {
        now > self.deadline
    }

    /// Whether the authority's `value` has come at least half the way.
    pub(crate) fn is_followed_by(&self, value: &EngineValue) -> bool {
        let [Some(from), Some(to), Some(value)] =
            [&self.from, &self.to, value].map(|value| components(value))
        else {
            return self.to == *value;
        };
        let beyond_middle = |index: usize| {
            (to[index] - from[index]) * (value[index] - from[index].midpoint(to[index]))
        };
        (0..from.len()).map(beyond_middle).sum::<f32>() >= 0.0
    }
}

//! Measures the extension's cost on the main thread.

use synced_protocol::{
    latency::{LatencyHistogram, LatencySummary},
    time::Micros,
};

/// Counters over all frames of this process.
#[derive(Debug, Default)]
pub(crate) struct FrameStats {
    /// The time from a commit's arrival until it is applied to the scene.
    apply: LatencyHistogram,
    /// The time spent in the extension per frame.
    frame: LatencyHistogram,
    /// The longest frame since [`Self::take_longest`].
    longest: Micros,
    /// Updates since [`Self::take_updates`].
    recent_updates: u64,
    total: FrameCost,
    frames: u64,
    frames_over_budget: u64,
    /// The cost of the current frame's early passes.
    early: Option<FrameCost>,
    /// The cost of the physics ticks since the last frame.
    ticks: FrameCost,
}

/// The cost of part of a frame.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct FrameCost {
    /// The number of updates applied.
    pub updates: u64,
    pub spent: Micros,
    /// Heap allocations by this library on the main thread.
    pub allocations: u64,
}

impl FrameCost {
    fn plus(self, other: Self) -> Self {
        Self {
            updates: self.updates + other.updates,
            spent: self.spent + other.spent,
            allocations: self.allocations + other.allocations,
        }
    }
}

impl FrameStats {
    pub(crate) fn commit_applied(&mut self, latency: Micros) {
        self.apply.record(latency);
    }

    pub(crate) const fn budget_exceeded(&mut self) {
        self.frames_over_budget += 1;
    }

    /// Records the cost of a physics tick's pass.
    pub(crate) fn tick_done(&mut self, cost: FrameCost) {
        self.ticks = self.ticks.plus(cost);
    }

    /// Records the cost of the passes before the game's scripts.
    pub(crate) fn early_done(&mut self, cost: FrameCost) {
        self.early = Some(cost.plus(std::mem::take(&mut self.ticks)));
    }

    /// Takes the cost of the early passes. `None` if this frame began without a session.
    pub(crate) const fn take_early(&mut self) -> Option<FrameCost> {
        self.early.take()
    }

    pub(crate) fn frame_done(&mut self, early: FrameCost, late: FrameCost) {
        let cost = early.plus(late);
        self.frame.record(cost.spent);
        self.longest = self.longest.max(cost.spent);
        self.recent_updates += cost.updates;
        self.total = self.total.plus(cost);
        self.frames += 1;
    }

    /// The longest time spent in the extension in any frame since the last call.
    pub(crate) fn take_longest(&mut self) -> Micros {
        std::mem::take(&mut self.longest)
    }

    /// How many updates were applied since the last call.
    pub(crate) fn take_updates(&mut self) -> u64 {
        std::mem::take(&mut self.recent_updates)
    }

    pub(crate) const fn apply_latencies(&self) -> &LatencyHistogram {
        &self.apply
    }

    pub(crate) fn apply_summary(&self) -> LatencySummary {
        self.apply.summary()
    }

    pub(crate) fn frame_summary(&self) -> LatencySummary {
        self.frame.summary()
    }

    pub(crate) const fn total(&self) -> FrameCost {
        self.total
    }

    /// The number of frames, and the number that exceeded the budget.
    pub(crate) const fn frames(&self) -> (u64, u64) {
        (self.frames, self.frames_over_budget)
    }
}

//! The LOD at which one receiver gets one sender's trackers, and its changes.

use synced_protocol::{input::Lod, time::Micros};

/// Clients lengthen their playout delay by about one part in this many of the elapsed time.
const SLEW_ONE_IN: u64 = 5;
/// A rate takes about this long to rise, in seconds: the sender reports its position, the server
/// plans, and the receiver shortens its playout delay.
const LOOKAHEAD_S: f32 = 1.2;

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Link {
    /// `None` while the receiver sees none of the trackers.
    lod: Option<Lod>,
    wanted: Lod,
    /// The additional playout delay that the receiver has had time to build up.
    prepared: Micros,
    distance_m: f32,
    /// The moving average of the distance over [`LOOKAHEAD_S`].
    mean_distance_m: Option<f32>,
    /// Whether a datagram was omitted since the last one that was relayed.
    has_gap: bool,
}

impl Link {
    pub(super) fn exact() -> Self {
        Self {
            lod: Some(Lod::EXACT),
            ..Self::default()
        }
    }

    pub(super) const fn lod(self) -> Option<Lod> {
        self.lod
    }

    pub(super) const fn distance_m(self) -> f32 {
        self.distance_m
    }

    pub(super) const fn has_gap(self) -> bool {
        self.has_gap
    }

    pub(super) const fn set_gap(&mut self, has_gap: bool) {
        self.has_gap = has_gap;
    }

    pub(super) const fn close(&mut self) {
        self.lod = None;
    }

    /// Records the distance, `elapsed` after the last call. Returns how many meters nearer the
    /// sender will be before a higher rate takes effect. A moving average lags by just that much.
    pub(super) fn approach_m(&mut self, distance_m: f32, elapsed: Micros) -> f32 {
        let mean = self.mean_distance_m.get_or_insert(distance_m);
        let seconds = elapsed.as_secs_f64() as f32;
        *mean += (distance_m - *mean) * seconds / (seconds + LOOKAHEAD_S);
        (*mean - distance_m).clamp(0.0, distance_m / 2.0)
    }

    /// Moves toward an LOD, and returns the current one. A coarser LOD waits until the receiver
    /// has lengthened its playout delay, unless it is urgent. `elapsed` is the time since the last
    /// call.
    pub(super) fn aim(
        &mut self,
        wanted: Lod,
        distance_m: f32,
        elapsed: Micros,
        is_urgent: bool,
    ) -> Lod {
        let mut lod = self.lod.unwrap_or(wanted);
        let had_notice = self.wanted > lod;
        self.prepared = if had_notice {
            self.prepared + Micros(elapsed.0 / SLEW_ONE_IN)
        } else {
            lod.delay()
        };
        if wanted > lod {
            let is_ready =
                |next: &Lod| *next <= wanted && (is_urgent || next.delay() <= self.prepared);
            lod = Lod::all().take_while(is_ready).fold(lod, Lod::max);
        }
        self.prepared = self.prepared.max(lod.delay());
        (self.lod, self.wanted, self.distance_m) = (Some(lod), wanted, distance_m);
        lod
    }

    /// Records that the current LOD has just been sent up to its newest sample. Only then can a
    /// finer LOD take over without a gap.
    pub(super) fn on_updated(&mut self) {
        self.lod = self.lod.map(|lod| lod.min(self.wanted));
    }
}

//! Gives a frame another length than that of `--fixed-fps`.
//!
//! Godot reads its tick rate and its time scale once, at the start of a frame. Raising both by one
//! factor keeps the length of a tick, and multiplies the number of ticks and the frame's `delta`.
//! Both are restored before the frame's scripts run.

use godot::{classes::Engine, prelude::*};

#[derive(Debug)]
pub(super) struct Stretch {
    fixed_fps: f64,
    /// The game's own tick rate and time scale, while they are replaced.
    own: Option<(i32, f64)>,
    /// The tick rate with which the engine has computed the current frame.
    rate: f64,
}

impl Stretch {
    pub(super) fn new(fixed_fps: u16) -> Self {
        Self {
            fixed_fps: fixed_fps.into(),
            own: None,
            rate: Engine::singleton().get_physics_ticks_per_second().into(),
        }
    }

    /// Makes the next frame follow this one after `seconds`.
    pub(super) fn apply(&mut self, seconds: f64, is_late: bool) {
        self.restore();
        let mut engine = Engine::singleton();
        let (own_rate, own_scale) = (
            engine.get_physics_ticks_per_second(),
            engine.get_time_scale(),
        );
        let ticks = seconds * f64::from(own_rate);
        let rate = if is_late {
            // The engine keeps the rest of a tick in seconds, so a higher rate multiplies it too.
            // With `--fixed-fps`, it also ignores its limit on the ticks of a frame.
            let rest = engine.get_physics_interpolation_fraction();
            let ticks_max = f64::from(engine.get_max_physics_steps_per_frame()) + 0.25;
            (rest + ticks).min(ticks_max) / (rest / self.rate + 1.0 / self.fixed_fps)
        } else {
            ticks * self.fixed_fps
        };
        self.rate = rate.round().max(1.0);
        if self.rate as i32 != own_rate {
            self.own = Some((own_rate, own_scale));
            engine.set_physics_ticks_per_second(self.rate as i32);
            engine.set_time_scale(own_scale * self.rate / f64::from(own_rate));
        }
    }

    pub(super) fn restore(&mut self) {
        if let Some((rate, scale)) = self.own.take() {
            Engine::singleton().set_physics_ticks_per_second(rate);
            Engine::singleton().set_time_scale(scale);
        }
    }
}

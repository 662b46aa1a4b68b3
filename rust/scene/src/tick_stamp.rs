//! Chooses the timestamp of a live value or a pose: that of the frame, or of the last physics tick.
//!
//! A property that changes in physics ticks advances in equal steps at unequal frame times. With
//! frame timestamps, other players would see its speed vary.

use synced_protocol::time::Micros;

/// A property counts as tick-driven once it has stayed unchanged in this many frames that had no
/// physics tick.
const PAUSES_MIN: u8 = 2;

/// The local times of a frame.
#[derive(Debug, Clone, Copy)]
pub struct FrameTime {
    /// The time of the observation.
    pub now: Micros,
    /// When the last physics tick of this frame was due; `None` if the frame had none.
    pub tick: Option<Micros>,
}

/// Detects whether a property changes only in physics ticks.
#[derive(Debug, Default)]
pub struct TickStamp {
    has_changed: bool,
    pauses: u8,
}

impl TickStamp {
    /// Begins with a property that is known to change in ticks. Below the tick rate, no frame lacks
    /// a tick that could show this.
    #[must_use]
    pub const fn of_ticks() -> Self {
        Self {
            has_changed: false,
            pauses: PAUSES_MIN,
        }
    }

    /// Records whether the property has changed in a frame. Returns the local time of the change.
    pub fn observe(&mut self, has_changed: bool, frame: FrameTime) -> Micros {
        let had_changed = std::mem::replace(&mut self.has_changed, has_changed);
        match frame.tick {
            Some(tick) if self.pauses >= PAUSES_MIN => return tick,
            None if has_changed => self.pauses = 0,
            None if had_changed => self.pauses = self.pauses.saturating_add(1),
            _ => {}
        }
        frame.now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_property_that_changes_just_in_ticks_is_stamped_with_the_tick_time() {
        for (changes_in_each_frame, expected) in [(false, Micros(1)), (true, Micros(2))] {
            let mut stamp = TickStamp::default();
            let times = (0..14).map(|frame| {
                let tick = (frame % 6 != 5).then_some(Micros(1));
                let now = Micros(2);
                stamp.observe(
                    changes_in_each_frame || tick.is_some(),
                    FrameTime { now, tick },
                )
            });
            let times: Vec<_> = times.collect();
            assert_eq!(times.last(), Some(&expected));
        }
    }
}

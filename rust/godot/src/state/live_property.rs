//! A live property: streamed while its owner changes it, confirmed where it comes to rest.

use synced_protocol::{id::LogIndex, time::Micros};
use synced_transport::clock;

use super::tick_stamp::{FrameTime, TickStamp};
use crate::engine::{raw::EngineValue, variant};

/// The physics server writes a body's transform back, rounded in its own way, a tick or two after it was set. After each such
/// change the property is watched for another one for this many frames.
const GUARDED_FRAMES: u8 = 12;
/// After this many changes the property is left alone.
const GUARDED_CHANGES: u8 = 60;

#[derive(Debug)]
pub(crate) struct LiveProperty {
    /// What the property was when last read.
    seen: EngineValue,
    /// Whether it stays so unless something here writes it.
    is_at_rest: bool,
    /// When the owner last saw it change, in local time.
    changed_at: Micros,
    /// Whether the value seen is confirmed, or proposed to be.
    settled: bool,
    /// Whether this player has streamed values since the last one was confirmed.
    has_streamed: bool,
    /// Whether it has streamed values since it last proposed one: others take these for newer.
    has_streamed_since_proposal: bool,
    /// For this many more frames, a change of another player's confirmed value by physics or a script is reverted.
    guarded_frames: u8,
    /// How many more such changes are reverted.
    guarded_changes: u8,
    /// Whether a frozen body was set back since it rests.
    was_set_back: bool,
    version: LogIndex,
    stamp: TickStamp,
    /// When the owner last saw it unchanged, in local time.
    unchanged_at: Micros,
    last_step: Option<Step>,
    step_before: Option<Step>,
}

/// A change of the value by its owner.
#[derive(Debug)]
struct Step {
    from: EngineValue,
    /// When it was read, in local time.
    at: Micros,
    timing: StepTiming,
}

impl Step {
    const fn start(&self) -> StepStart<'_> {
        (&self.from, self.timing)
    }
}

/// The value before a change, and the timing of the change.
type StepStart<'a> = (&'a EngineValue, StepTiming);

/// The time between two changes of a live property.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StepTiming {
    /// The time since the change before.
    pub span: Micros,
    /// The part of it in which the property was seen unchanged. A long frame is no rest.
    pub rest: Micros,
}

/// What the owner of a live property has to do after reading it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LiveChange {
    None,
    /// It changed at this local time: stream it.
    Changed(Micros),
    /// It has stayed the same for the rest time: confirm it.
    Settled,
}

impl LiveProperty {
    pub(super) fn new(seen: EngineValue, version: LogIndex) -> Self {
        Self {
            seen,
            is_at_rest: true,
            changed_at: Micros::ZERO,
            settled: true,
            has_streamed: false,
            has_streamed_since_proposal: false,
            guarded_frames: GUARDED_FRAMES,
            guarded_changes: GUARDED_CHANGES,
            was_set_back: false,
            version,
            stamp: TickStamp::default(),
            unchanged_at: Micros::ZERO,
            last_step: None,
            step_before: None,
        }
    }

    pub(crate) const fn version(&self) -> LogIndex {
        self.version
    }

    pub(crate) const fn is_settled(&self) -> bool {
        self.settled
    }

    pub(crate) const fn has_streamed(&self) -> bool {
        self.has_streamed
    }

    /// Whether it stays as it is unless something here writes it.
    pub(crate) const fn is_at_rest(&self) -> bool {
        self.is_at_rest
    }

    /// Whether changes of another player's confirmed value are being reverted.
    pub(crate) const fn is_guarded(&self) -> bool {
        self.guarded_frames > 0
    }

    /// Reads another player's confirmed value. Returns the value to set instead, if it has to be reverted.
    pub(crate) fn guard(&mut self, value: &EngineValue) -> Option<EngineValue> {
        self.guarded_frames -= 1;
        if self.seen == *value || self.guarded_changes == 0 {
            return None;
        }
        self.guarded_changes -= 1;
        self.guarded_frames = GUARDED_FRAMES;
        Some(self.seen.clone())
    }

    /// Returns the value to set instead of one that was written here while another player decides, or nobody. What no write has ever put
    /// right is left alone.
    pub(crate) fn overwritten(&self, value: &EngineValue) -> Option<EngineValue> {
        let is_kept = self.is_at_rest && self.guarded_changes > 0;
        (is_kept && self.seen != *value).then(|| self.seen.clone())
    }

    /// Whether a frozen body is elsewhere than where it rests. Physics may have rounded its place.
    pub(crate) fn is_moved_to(&self, value: &EngineValue) -> bool {
        self.is_at_rest && self.seen != *value && !variant::nearly_equal(&self.seen, value)
    }

    /// Returns where a frozen body has to be instead, and whether a script moves it again and again. Once, physics may have done so before
    /// the game froze the body.
    pub(crate) fn set_back(&mut self) -> (EngineValue, bool) {
        let is_moved_again = std::mem::replace(&mut self.was_set_back, true);
        (self.seen.clone(), is_moved_again)
    }

    /// Reads the value of a node that this player holds. `rest_time` is none while it must not be confirmed.
    pub(crate) fn read(
        &mut self,
        value: &EngineValue,
        frame: FrameTime,
        rest_time: Option<Micros>,
    ) -> LiveChange {
        self.is_at_rest = true;
        let (now, has_changed) = (frame.now, self.seen != *value);
        let stamp = self.stamp.observe(has_changed, frame);
        if has_changed {
            let seen = variant::detached(value, EngineValue::default).into_owned();
            let step = Step {
                from: std::mem::replace(&mut self.seen, seen),
                at: now,
                timing: self.timing(now),
            };
            self.step_before = self.last_step.replace(step);
            self.unsettle(now);
            self.has_streamed = true;
            self.has_streamed_since_proposal = true;
            return LiveChange::Changed(stamp);
        }
        self.unchanged_at = now;
        let is_at_rest = rest_time.is_some_and(|rest_time| now - self.changed_at >= rest_time);
        if self.settled || !is_at_rest {
            return LiveChange::None;
        }
        self.settled = true;
        LiveChange::Settled
    }

    /// If the property has changed to `value` in this frame, returns that step and the one before
    /// it. After the frame's [`Self::read`], `now` must be the time of that call.
    pub(crate) fn steps_to(
        &self,
        value: &EngineValue,
        now: Micros,
    ) -> Option<(StepStart<'_>, Option<StepStart<'_>>)> {
        let last = self.last_step.as_ref();
        if self.seen != *value {
            return Some(((&self.seen, self.timing(now)), last.map(Step::start)));
        }
        let step = last.filter(|step| step.at == now)?;
        Some((step.start(), self.step_before.as_ref().map(Step::start)))
    }

    fn timing(&self, now: Micros) -> StepTiming {
        let span = now.since(self.changed_at);
        // A settled property may not have been read for a while: it had another owner.
        let rest = if self.settled {
            span
        } else {
            self.unchanged_at.since(self.changed_at)
        };
        StepTiming { span, rest }
    }

    /// The value was proposed.
    pub(crate) const fn proposed(&mut self) {
        self.has_streamed_since_proposal = false;
    }

    /// The value has to be confirmed once it has rested from now on.
    pub(crate) const fn unsettle(&mut self, now: Micros) {
        self.settled = false;
        self.changed_at = now;
    }

    /// Others change the value from now on: another player, or the scene itself, the same for every player.
    pub(crate) const fn left_to_others(&mut self) {
        self.is_at_rest = false;
        self.guarded_frames = 0;
    }

    /// A value was confirmed. Returns it if it has to be shown. A player who holds the node does not show own writes again,
    /// since the node has moved on meanwhile.
    pub(crate) fn committed(
        &mut self,
        value: EngineValue,
        version: LogIndex,
        is_held: bool,
        is_own_write: bool,
    ) -> Option<EngineValue> {
        self.version = version;
        if is_held && self.seen == value {
            self.has_streamed = self.has_streamed_since_proposal;
            return None;
        }
        if is_held && is_own_write {
            self.unsettle(clock::now());
            return None;
        }
        self.rest_at(value.clone());
        Some(value)
    }

    /// Physics has a newer value than what was confirmed.
    pub(crate) const fn confirmed_by_physics(&mut self, version: LogIndex) {
        self.version = version;
        self.is_at_rest = false;
        self.guarded_frames = 0;
    }

    /// The node has another owner.
    pub(crate) const fn change_owner(&mut self, is_mine: bool) {
        self.settled = !is_mine;
        self.guarded_frames = 0;
    }

    /// Streams the value once more, even if it does not change.
    pub(crate) fn resend(&mut self) {
        self.is_at_rest = false;
        self.seen = EngineValue::default();
    }

    /// The property rests at a confirmed value.
    pub(crate) fn rest_at(&mut self, value: EngineValue) {
        self.seen = value;
        self.is_at_rest = true;
        self.settled = true;
        self.has_streamed = false;
        self.has_streamed_since_proposal = false;
        self.guarded_frames = GUARDED_FRAMES;
        self.guarded_changes = GUARDED_CHANGES;
        self.was_set_back = false;
    }
}

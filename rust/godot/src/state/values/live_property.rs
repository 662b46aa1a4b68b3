//! A live property: streamed while its owner changes it, and confirmed when it comes to rest.

use synced_protocol::{id::LogIndex, time::Micros};
use synced_scene::{FrameTime, TickStamp};
use synced_transport::clock;

use crate::engine::{raw::EngineValue, variant};

/// The physics server writes a body's transform back, rounded, a tick or two after it was set.
/// After each such change, the property is watched for this many more frames.
const GUARDED_FRAMES: u8 = 12;
/// The maximum number of those write-backs that are reverted.
const GUARDED_CHANGES: u8 = 60;

#[derive(Debug)]
pub(crate) struct LiveProperty {
    /// The value when the property was last read.
    seen: EngineValue,
    /// Whether other players may have another value than `seen`.
    is_outdated: bool,
    /// Whether the value stays constant unless it is written locally.
    is_at_rest: bool,
    /// The local time at which the owner last saw the value change.
    changed_at: Micros,
    /// Whether the last value read is confirmed or has been proposed.
    settled: bool,
    /// Whether this player has streamed values since the last one was confirmed.
    has_streamed: bool,
    /// Whether this player has streamed values since its last proposal. Other players treat those
    /// values as newer than the proposal.
    has_streamed_since_proposal: bool,
    /// The number of frames left in which local changes are reverted to the value that another
    /// player confirmed.
    guarded_frames: u8,
    /// The number of local changes that may still be reverted.
    guarded_changes: u8,
    /// Whether a frozen body has been moved back since it came to rest.
    was_set_back: bool,
    version: LogIndex,
    stamp: TickStamp,
    /// The local time at which the owner last saw the value unchanged.
    unchanged_at: Micros,
    last_step: Option<Step>,
    step_before: Option<Step>,
}

/// A change of the value by its owner.
#[derive(Debug)]
struct Step {
    from: EngineValue,
    /// The local time at which the change was read.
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
    /// The time since the previous change.
    pub span: Micros,
    /// The part of `span` in which the property was observed unchanged. A long frame does not count
    /// as rest.
    pub rest: Micros,
}

/// The action that the owner must take after reading a live property.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LiveChange {
    None,
    /// The value changed at this local time, and must be streamed.
    Changed(Micros),
    /// The value has been constant for the rest time, and must be confirmed.
    Settled,
}

impl LiveProperty {
    pub(in crate::state) fn new(seen: EngineValue, version: LogIndex, stamp: TickStamp) -> Self {
        Self {
            seen,
            is_outdated: false,
            is_at_rest: true,
            changed_at: Micros::ZERO,
            settled: true,
            has_streamed: false,
            has_streamed_since_proposal: false,
            guarded_frames: GUARDED_FRAMES,
            guarded_changes: GUARDED_CHANGES,
            was_set_back: false,
            version,
            stamp,
            unchanged_at: Micros::ZERO,
            last_step: None,
            step_before: None,
        }
    }

    pub(crate) const fn version(&self) -> LogIndex {
        self.version
    }

    /// The value when it was last read or confirmed. Null while others change it.
    pub(crate) fn last_value(&self) -> EngineValue {
        if self.is_at_rest {
            self.seen.clone()
        } else {
            EngineValue::default()
        }
    }

    pub(crate) const fn seen(&self) -> &EngineValue {
        &self.seen
    }

    pub(crate) const fn is_settled(&self) -> bool {
        self.settled
    }

    pub(crate) const fn has_streamed(&self) -> bool {
        self.has_streamed
    }

    /// Whether the value stays constant unless it is written locally.
    pub(crate) const fn is_at_rest(&self) -> bool {
        self.is_at_rest
    }

    /// Whether local changes to another player's confirmed value are being reverted.
    pub(crate) const fn is_guarded(&self) -> bool {
        self.guarded_frames > 0
    }

    /// Whether the value is that of a pending spawn or declaration, and has not been checked yet.
    pub(crate) fn is_new(&self) -> bool {
        self.version == LogIndex::ZERO
            && (self.guarded_frames, self.guarded_changes) == (GUARDED_FRAMES, GUARDED_CHANGES)
    }

    /// Checks the local value against another player's confirmed value. Returns the value to
    /// restore, if any.
    pub(crate) fn guard(&mut self, value: &EngineValue) -> Option<EngineValue> {
        self.guarded_frames -= 1;
        if self.seen == *value || self.guarded_changes == 0 {
            return None;
        }
        self.guarded_changes -= 1;
        self.guarded_frames = GUARDED_FRAMES;
        Some(self.seen.clone())
    }

    /// Returns the value to restore if a script wrote the property while this player does not
    /// control it. Returns `None` if restoring the value has already failed repeatedly.
    pub(crate) fn overwritten(&self, value: &EngineValue) -> Option<EngineValue> {
        let is_kept = self.is_at_rest && self.guarded_changes > 0;
        (is_kept && self.seen != *value).then(|| self.seen.clone())
    }

    /// Whether a frozen body has moved from its resting pose by more than physics rounding.
    pub(crate) fn is_moved_to(&self, value: &EngineValue) -> bool {
        self.is_at_rest && self.seen != *value && !variant::nearly_equal(&self.seen, value)
    }

    /// Returns the pose to restore for a frozen body, and whether the body was moved before.
    /// Repeated moves must come from a script, whereas a single move may come from physics just
    /// before the game froze the body.
    pub(crate) fn set_back(&mut self) -> (EngineValue, bool) {
        let is_moved_again = std::mem::replace(&mut self.was_set_back, true);
        (self.seen.clone(), is_moved_again)
    }

    /// Processes the current value while this player holds the node. `rest_time` is `None` while
    /// the value must not be confirmed.
    pub(crate) fn read(
        &mut self,
        value: &EngineValue,
        frame: FrameTime,
        rest_time: Option<Micros>,
    ) -> LiveChange {
        self.is_at_rest = true;
        let now = frame.now;
        let has_changed = std::mem::take(&mut self.is_outdated) || self.seen != *value;
        let stamp = self.stamp.observe(has_changed, frame);
        if has_changed {
            let seen = variant::copy(value);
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

    /// If the property has changed to `value` in this frame, returns the old value and the timing
    /// of that change and of the previous change. If [`Self::read`] was already called in this
    /// frame, `now` must be the time passed to it.
    pub(crate) fn steps_to(
        &self,
        value: &EngineValue,
        now: Micros,
    ) -> Option<(StepStart<'_>, Option<StepStart<'_>>)> {
        let last = self.last_step.as_ref();
        if self.is_outdated || self.seen != *value {
            return Some(((&self.seen, self.timing(now)), last.map(Step::start)));
        }
        let step = last.filter(|step| step.at == now)?;
        Some((step.start(), self.step_before.as_ref().map(Step::start)))
    }

    fn timing(&self, now: Micros) -> StepTiming {
        let span = now.since(self.changed_at);
        // A settled property may not have been read for a while, because it had another owner.
        let rest = if self.settled {
            span
        } else {
            self.unchanged_at.since(self.changed_at)
        };
        StepTiming { span, rest }
    }

    /// Records that the value was proposed.
    pub(crate) const fn proposed(&mut self) {
        self.has_streamed_since_proposal = false;
    }

    /// Restarts the rest timer, after which the value is confirmed.
    pub(crate) const fn unsettle(&mut self, now: Micros) {
        self.settled = false;
        self.changed_at = now;
    }

    /// Records that the value is now changed by another player, or by the scene in the same way for
    /// every player.
    pub(crate) const fn left_to_others(&mut self) {
        self.is_at_rest = false;
        self.guarded_frames = 0;
    }

    /// Stores a confirmed value, and returns it if it must be applied. The node's holder does not
    /// reapply their own writes, because the node may have moved since.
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
        Some(self.overwrite(value, version))
    }

    /// Stores a confirmed value that applies even if this player holds the node, and returns it.
    pub(crate) fn overwrite(&mut self, value: EngineValue, version: LogIndex) -> EngineValue {
        self.version = version;
        self.rest_at(value.clone());
        value
    }

    /// Stores the version of a confirmed value that physics has already superseded.
    pub(crate) const fn confirmed_by_physics(&mut self, version: LogIndex) {
        self.version = version;
        self.is_at_rest = false;
        self.guarded_frames = 0;
    }

    /// Handles an ownership change.
    pub(crate) const fn change_owner(&mut self, is_mine: bool) {
        self.settled = !is_mine;
        self.guarded_frames = 0;
    }

    /// Makes the next value that is read count as a change.
    pub(crate) const fn outdate(&mut self) {
        self.is_outdated = true;
    }

    /// Forgets the last value, so that it is never restored and the next one is streamed.
    pub(crate) fn resend(&mut self) {
        self.is_at_rest = false;
        self.seen = EngineValue::default();
    }

    /// Marks the property as resting at a confirmed value.
    pub(crate) fn rest_at(&mut self, value: EngineValue) {
        self.seen = value;
        self.is_outdated = false;
        self.is_at_rest = true;
        self.settled = true;
        self.has_streamed = false;
        self.has_streamed_since_proposal = false;
        self.guarded_frames = GUARDED_FRAMES;
        self.guarded_changes = GUARDED_CHANGES;
        self.was_set_back = false;
    }
}

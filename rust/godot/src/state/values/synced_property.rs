//! A synced property of a node in the scene.

use godot::builtin::VariantType;
use synced_client::reconcile::OptimisticValue;
use synced_protocol::{
    id::{ClientSeq, LogIndex},
    mutation::Lane,
    time::Micros,
    value::Value,
};
use synced_scene::TickStamp;

use super::{live_property::LiveProperty, stray_write::StrayWrite};
use crate::engine::{
    property::{PropertyTarget, PropertyWrite},
    raw::EngineValue,
    variant,
};

#[derive(Debug)]
pub(crate) struct SyncedProperty {
    target: PropertyTarget,
    /// Whether the property is the transform of a physics body.
    is_body: bool,
    /// Whether an attachment determines the value, so that it is neither sent nor applied.
    is_suspended: bool,
    state: PropertyState,
    /// The property's value after it was last set. A setter may clamp a value, and an angle may
    /// come back rounded.
    read_back: Option<EngineValue>,
    /// The local time at which the property began to differ from the replicated value, if this
    /// player may not write it.
    diverged_at: Option<Micros>,
    stray: Option<Box<StrayWrite>>,
    basis: Option<Box<Basis>>,
}

/// What the next write to a confirmed property is based on, where that is not the confirmed state.
#[derive(Debug, Default)]
pub(crate) struct Basis {
    /// The value that the script has changed: its own undecided one, or the scene's.
    pub value: Option<Value>,
    /// The last entry before another player's write, which an undecided own write hides.
    pub seen: Option<LogIndex>,
    /// The last of the writes that were undone for a conflict of an earlier one.
    pub undone_until: ClientSeq,
}

#[derive(Debug)]
pub(crate) enum PropertyState {
    Confirmed(OptimisticValue<EngineValue>),
    Live(Box<LiveProperty>),
}

impl SyncedProperty {
    pub(crate) fn new(
        target: PropertyTarget,
        lane: Lane,
        shown: EngineValue,
        version: LogIndex,
    ) -> Self {
        let state = match lane {
            Lane::Confirmed | Lane::Spawn => {
                PropertyState::Confirmed(OptimisticValue::new(shown, version))
            }
            Lane::Live | Lane::Body => {
                let stamp = if target.moves_platform() {
                    TickStamp::of_ticks()
                } else {
                    TickStamp::default()
                };
                PropertyState::Live(Box::new(LiveProperty::new(shown, version, stamp)))
            }
        };
        Self {
            target,
            is_body: lane == Lane::Body,
            state,
            is_suspended: false,
            read_back: None,
            diverged_at: None,
            stray: None,
            basis: None,
        }
    }

    /// Whether the property must be read every frame.
    pub(crate) const fn is_watched(&self, may_write: bool, is_held: bool) -> bool {
        match &self.state {
            PropertyState::Confirmed(_) => may_write,
            PropertyState::Live(live) => !self.is_suspended && (is_held || live.is_guarded()),
        }
    }

    /// Whether the next frames have something to do even if the value stays as it is.
    pub(crate) const fn is_busy(&self, is_held: bool) -> bool {
        match &self.state {
            _ if self.is_suspended => false,
            _ if self.diverged_at.is_some() => true,
            PropertyState::Confirmed(_) => false,
            PropertyState::Live(live) if is_held => !live.is_settled(),
            PropertyState::Live(live) => live.is_guarded(),
        }
    }

    /// Returns a copy of the current `value` that no script can change. A container that the
    /// property keeps anyway is not copied again.
    pub(crate) fn snapshot(&self, value: &EngineValue) -> EngineValue {
        let kept = match &self.state {
            PropertyState::Confirmed(slot) => {
                self.read_back.as_ref().unwrap_or_else(|| slot.shown())
            }
            PropertyState::Live(live) => live.seen(),
        };
        // A string is compared faster with the script's own, which is often a constant.
        if value.kind() != VariantType::STRING && kept.is_same(value) {
            kept.clone()
        } else {
            variant::copy(value)
        }
    }

    /// Whether another player is streaming the property. Never true for a body, which a script may
    /// freeze at any time.
    pub(crate) const fn is_moved_by_others(&self, is_held: bool) -> bool {
        match &self.state {
            PropertyState::Confirmed(_) => false,
            PropertyState::Live(live) => !self.is_body && !is_held && !live.is_at_rest(),
        }
    }

    /// Whether the game has written a confirmed property, given its current `value`.
    pub(crate) fn is_written(&self, value: &EngineValue) -> bool {
        match &self.state {
            PropertyState::Confirmed(slot) => {
                slot.shown() != value && self.read_back.as_ref() != Some(value)
            }
            PropertyState::Live(_) => false,
        }
    }

    /// Whether a commit can replace the value of a confirmed property. It does not while an own
    /// write is pending, unless the leader merges that. An effect ends in each game by itself.
    pub(crate) fn may_be_replaced(&self) -> bool {
        let PropertyState::Confirmed(slot) = &self.state else {
            return false;
        };
        (slot.pending().is_none() || self.basis.is_some()) && !self.target.starts_effect()
    }

    /// The log index of the last confirmed change.
    pub(crate) fn version(&self) -> LogIndex {
        match &self.state {
            PropertyState::Confirmed(value) => value.version(),
            PropertyState::Live(live) => live.version(),
        }
    }

    pub(crate) const fn target(&self) -> &PropertyTarget {
        &self.target
    }

    pub(crate) const fn is_suspended(&self) -> bool {
        self.is_suspended
    }

    pub(crate) fn set_suspended(&mut self, is_suspended: bool) {
        if let PropertyState::Live(live) = &mut self.state {
            self.is_suspended = is_suspended;
            live.left_to_others();
            live.resend();
        }
    }

    pub(crate) const fn is_body(&self) -> bool {
        self.is_body
    }

    pub(crate) const fn is_live(&self) -> bool {
        matches!(self.state, PropertyState::Live(_))
    }

    /// Whether this is a live property whose value is changing.
    pub(crate) const fn is_moving(&self) -> bool {
        matches!(&self.state, PropertyState::Live(live) if !live.is_at_rest())
    }

    pub(crate) const fn state_mut(&mut self) -> &mut PropertyState {
        &mut self.state
    }

    pub(crate) fn live(&self) -> Option<&LiveProperty> {
        match &self.state {
            PropertyState::Live(live) => Some(live),
            PropertyState::Confirmed(_) => None,
        }
    }

    pub(crate) fn live_mut(&mut self) -> Option<&mut LiveProperty> {
        match &mut self.state {
            PropertyState::Live(live) => Some(live),
            PropertyState::Confirmed(_) => None,
        }
    }

    /// The write that sets this property to `value`.
    pub(crate) fn write(&self, value: EngineValue) -> PropertyWrite {
        let target = self.target.clone();
        PropertyWrite { target, value }
    }

    /// The write that reapplies the current value of a confirmed property.
    pub(crate) fn shown(&self) -> Option<PropertyWrite> {
        let PropertyState::Confirmed(slot) = &self.state else {
            return None;
        };
        let value = self.read_back.as_ref().unwrap_or_else(|| slot.shown());
        Some(self.write(value.clone()))
    }

    /// Records that this player has written a confirmed property and proposed it as `seq`.
    pub(crate) fn wrote(&mut self, shown: EngineValue, value: Value, seq: ClientSeq) {
        if let PropertyState::Confirmed(slot) = &mut self.state {
            slot.wrote(shown, seq);
            self.read_back = None;
            // The leader may merge the next write, also with another game's declaration.
            let is_undeclared = slot.version() == LogIndex::ZERO;
            if value.has_variable_size() || is_undeclared || self.basis.is_some() {
                self.basis.get_or_insert_default().value = Some(value);
            }
        }
    }

    pub(crate) fn basis(&self) -> &Basis {
        static CONFIRMED: Basis = Basis {
            value: None,
            seen: None,
            undone_until: ClientSeq(0),
        };
        self.basis.as_deref().unwrap_or(&CONFIRMED)
    }

    /// Records that a script has written over `value`, without having seen the session's.
    pub(crate) fn base_on(&mut self, value: Value) {
        let basis = self.basis.get_or_insert_default();
        (basis.value, basis.seen) = (Some(value), Some(LogIndex::ZERO));
    }

    /// Records that another player's write has arrived after the entry `seen`.
    pub(crate) fn written_by_other(&mut self, seen: LogIndex) {
        match &self.state {
            PropertyState::Confirmed(slot) if slot.pending().is_some() => {
                let basis = self.basis.get_or_insert_default();
                basis.seen.get_or_insert(seen.max(slot.version()));
            }
            _ => self.forget_basis(),
        }
    }

    /// Ends all pending writes, because they build on one that has had a conflict. Returns the
    /// confirmed value if it has to be shown instead.
    pub(crate) fn undo_pending(&mut self) -> Option<PropertyWrite> {
        let PropertyState::Confirmed(slot) = &self.state else {
            return None;
        };
        let last = slot.pending()?;
        self.basis.get_or_insert_default().undone_until = last;
        self.decided(last)
    }

    fn forget_basis(&mut self) {
        self.basis.take_if(|basis| {
            (basis.value, basis.seen) = (None, None);
            basis.undone_until == ClientSeq::default()
        });
    }

    /// Replaces the value of the pending write `seq`. Returns the new value if it differs.
    pub(crate) fn predicted(
        &mut self,
        value: EngineValue,
        seq: ClientSeq,
    ) -> Option<PropertyWrite> {
        let PropertyState::Confirmed(slot) = &mut self.state else {
            return None;
        };
        if slot.pending() != Some(seq) || *slot.shown() == value {
            return None;
        }
        slot.wrote(value.clone(), seq);
        Some(self.write(value))
    }

    /// Ends the pending write `seq`. Returns the confirmed value if it has to be shown instead.
    pub(crate) fn decided(&mut self, seq: ClientSeq) -> Option<PropertyWrite> {
        let PropertyState::Confirmed(slot) = &mut self.state else {
            return None;
        };
        let was_pending = slot.pending().is_some();
        let value = slot.rejected(seq).cloned();
        if was_pending && slot.pending().is_none() {
            self.forget_basis();
        }
        Some(self.write(value?))
    }

    pub(crate) fn set_read_back(&mut self, value: EngineValue) {
        // A container that is read back is a deep copy, which is worth its memory only if it
        // differs.
        let is_redundant = variant::is_container(value.kind())
            && matches!(&self.state, PropertyState::Confirmed(slot) if *slot.shown() == value);
        self.read_back = (!is_redundant).then(|| match value.kind() {
            kind if variant::is_container(kind) => variant::copy(&value),
            _ => value,
        });
    }

    /// Discards the read-back value once the property's current `value` equals the value that was
    /// applied.
    ///
    /// Some setters take effect late, for example when stopping an animation, so the read-back
    /// value is the old value. If a script sets that old value again later, it must be detected as
    /// a write.
    pub(crate) fn drop_stale_read_back(&mut self, value: &EngineValue) {
        if let PropertyState::Confirmed(slot) = &self.state {
            self.read_back.take_if(|_| slot.shown() == value);
        }
    }

    /// The value that a confirmed property of a scripted node should have. Others are not checked
    /// before each update, because that would slow down the fastest path.
    pub(crate) fn expected(&self) -> Option<EngineValue> {
        let PropertyState::Confirmed(slot) = &self.state else {
            return None;
        };
        let is_checked = self.target.is_scripted()
            && !self.target.starts_effect()
            && !variant::is_container(slot.shown().kind());
        is_checked.then(|| {
            self.read_back
                .as_ref()
                .unwrap_or_else(|| slot.shown())
                .clone()
        })
    }

    pub(crate) const fn stray_mut(&mut self) -> &mut Option<Box<StrayWrite>> {
        &mut self.stray
    }

    pub(crate) const fn set_diverged_at(&mut self, time: Micros) {
        self.diverged_at = Some(time);
    }

    pub(crate) const fn take_diverged_at(&mut self) -> Option<Micros> {
        self.diverged_at.take()
    }
}

//! Finds writes without permission to properties that their authority keeps changing. Change
//! detection misses those, because the next value replaces them. The search runs only in debug
//! builds.

use synced_protocol::time::Micros;
use synced_transport::clock;

use super::{
    advice::{self, Goal},
    report, scene_export,
};
use crate::{
    engine::{
        difference, error_log, hierarchy,
        property::{PropertyTarget, PropertyWrite},
        raw::EngineValue,
    },
    state::{PropertyKey, SceneNode, SessionHandle, SessionState, StrayWrite},
};

/// How long the authority's value may take to follow, in addition to three round trips.
const PATIENCE: Micros = Micros::from_millis(750);
/// The number of frames between two samples.
const PROBE_INTERVAL: usize = 8;
/// The number of samples that must show a write. A single one may be a reparent or a shift.
const WRITES_MIN: u32 = 3;

/// Checks a confirmed property before `write` is applied. May run scripts.
pub(crate) fn check_confirmed(
    session: &SessionHandle,
    at: PropertyKey,
    expected: &EngineValue,
    write: &PropertyWrite,
) {
    let written = write
        .target
        .read()
        .filter(|value| value != expected && difference::is_clear(expected, value));
    let due = session.with(|state| {
        let is_forbidden = |_: &EngineValue| {
            let binding = state.scene.get(at.node).and_then(SceneNode::binding);
            !state.may_write(at.node) && binding.is_some_and(|binding| !binding.has_just_lost())
        };
        let new = written
            .filter(is_forbidden)
            .and_then(|value| suspect(state, at, expected.clone(), value));
        let stray = state.scene.property_mut(at)?.stray_mut();
        *stray = stray
            .take()
            .or_else(|| new.map(Box::new))
            .filter(|stray| !stray.is_followed_by(&write.value));
        stray
            .take_if(|stray| stray.is_due(clock::now()))
            .filter(|_| !state.may_write(at.node))
    });
    if due.is_some() {
        warn(session, at, "this player may not write the node");
    }
}

/// Reads one streamed property before and after the scripts of a frame, now and then.
#[derive(Debug, Default)]
pub(crate) struct StreamProbe {
    frames: usize,
    before: Option<(PropertyKey, EngineValue)>,
    /// The first write to the property that is being observed, and the number of writes.
    observed: Option<(PropertyKey, StrayWrite, u32)>,
}

impl StreamProbe {
    /// Runs after the playout. May run scripts.
    pub(crate) fn before_scripts(&mut self, session: &SessionHandle) {
        if !error_log::is_debug_build() {
            return;
        }
        self.frames = self.frames.wrapping_add(1);
        let at = match &self.observed {
            Some((at, ..)) => Some(*at),
            None if self.frames.is_multiple_of(PROBE_INTERVAL) => {
                session.with(|state| state.streams.in_turn(self.frames / PROBE_INTERVAL))
            }
            None => return,
        };
        self.before = at.and_then(|at| Some((at, read_streamed(session, at)?)));
    }

    /// Runs in the next frame, before any new value is applied. May run scripts.
    pub(crate) fn after_scripts(&mut self, session: &SessionHandle) {
        let observed = self.observed.take();
        let Some((at, before)) = self.before.take() else {
            return;
        };
        let Some(after) = read_streamed(session, at) else {
            return;
        };
        let is_written = difference::is_clear(&before, &after);
        self.observed = match observed {
            None if is_written => session
                .with(|state| suspect(state, at, before, after))
                .map(|stray| (at, stray, 1)),
            None => None,
            // In a frame without a new value, the property still has the one from the script.
            Some((_, stray, _)) if is_written && stray.is_followed_by(&before) => None,
            Some((_, stray, writes)) if stray.is_due(clock::now()) => {
                if is_written && writes >= WRITES_MIN {
                    warn(
                        session,
                        at,
                        "only the node's owner may change a live property",
                    );
                }
                None
            }
            Some((_, stray, writes)) => Some((at, stray, writes + u32::from(is_written))),
        };
    }
}

fn read_streamed(session: &SessionHandle, at: PropertyKey) -> Option<EngineValue> {
    let target: PropertyTarget = session.with(|state| {
        let node = state.scene.alive(at.node)?;
        let property = node
            .binding()?
            .properties()
            .get(usize::from(at.property.0))?;
        let is_held = node.streams(state.connection.me(), property.is_body());
        // The addon itself moves these between two playouts.
        let is_placed = property.is_suspended()
            || property.target().moves_platform()
            || state.replicated.get(at.node)?.attachment().is_some();
        (property.is_moved_by_others(is_held) && !is_placed).then(|| property.target().clone())
    })?;
    target.read()
}

/// Returns `None` if a moving parent or a tween may be the cause. A tween does not tell its target.
fn suspect(
    state: &SessionState,
    at: PropertyKey,
    from: EngineValue,
    to: EngineValue,
) -> Option<StrayWrite> {
    let mut tree = hierarchy::tree_root()?.get_tree_or_null()?;
    let is_excused = state.connection.is_replaying()
        || scene_export::is_global(report::property_path(state, at)?)
        || tree.call("get_processed_tweens", &[]).booleanize();
    let deadline = clock::now() + Micros(3 * state.clock.round_trip().0) + PATIENCE;
    (!is_excused).then(|| StrayWrite::new(from, to, deadline))
}

fn warn(session: &SessionHandle, at: PropertyKey, cause: &str) {
    let advice = session.with(|state| advice::for_rights(state, at.node, Goal::Change));
    report::lost_write(session, at, cause, &advice);
}

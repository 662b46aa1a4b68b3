//! The game's side of the SyncedNode tab in the editor's debugger.
//!
//! The network thread collects a bounded report once a second. [`DebugFeed`] converts it a few rows
//! per frame, and the addon's `debugger/agent.gd` sends them to the editor.

mod rows;
mod sweep;

use std::{collections::VecDeque, vec};

use godot::prelude::*;
use synced_client::inspection::{ENTRIES_MAX, IntervalMean, NodeTraffic};
use synced_protocol::time::Micros;
use synced_transport::clock;

use self::rows::Entry;
pub(crate) use self::{rows::overlay_row, sweep::Sweep};
use crate::engine::lockstep::STEP_COST;
use crate::state::{FramePart, SessionState};

/// The time per frame after which no further row is converted.
const FRAME_BUDGET: Micros = Micros(100);
/// The rows that a frame converts in any case, so that a slow game keeps up.
const ROWS_MIN: usize = 4;
/// The number of nodes that are listed whether or not they have traffic.
const LISTED_MAX: usize = 100;
/// The number of entries that wait for their conversion.
const BACKLOG_MAX: usize = 4 * ENTRIES_MAX;

/// The data that has not been sent to the editor yet.
#[derive(Debug, Default)]
pub(crate) struct DebugFeed {
    nodes: vec::IntoIter<NodeTraffic>,
    timeline: VecDeque<Entry>,
    apply: IntervalMean,
    /// The local time of the last sample, and the totals of the frame's parts then.
    parts: Option<(Micros, [Micros; FramePart::ALL.len()])>,
    /// The lowercase text that the paths of listed nodes contain.
    filter: String,
    listing: Sweep,
    listed: usize,
}

impl DebugFeed {
    /// Starts listing the nodes whose paths contain `filter`, in any case, unless that is already
    /// in progress.
    pub(crate) fn list(&mut self, state: &SessionState, filter: &str) {
        let filter = filter.to_lowercase();
        if self.listing.is_done() || filter != self.filter {
            let count = if filter.is_empty() {
                LISTED_MAX
            } else {
                usize::MAX
            };
            (self.listing, self.listed, self.filter) = (Sweep::new(state, count), 0, filter);
        }
    }

    /// Returns this frame's message for the editor, if there is one. It has either a `sample`, or
    /// rows of `nodes` and of the `timeline`.
    pub(crate) fn poll(&mut self, state: &mut SessionState) -> Option<VarDictionary> {
        state.set_debugging(true);
        if let Some((mut inspection, rejections)) = state.debug_log()?.take() {
            let changes = inspection.timeline.drain(..).map(Entry::Change);
            let mut entries: Vec<_> = changes.collect();
            entries.extend(rejections.into_iter().map(Entry::Rejection));
            entries.sort_by_key(Entry::at);
            self.timeline.extend(entries);
            let excess = self.timeline.len().saturating_sub(BACKLOG_MAX);
            self.timeline.drain(..excess);
            inspection.omitted += excess as u64;

            let apply = self.apply.next(state.frame_stats.apply_latencies());
            let mut sample = rows::sample(state, &inspection, apply);
            self.add_shares(&mut sample);
            self.nodes = inspection.nodes.into_iter();
            return Some(vdict! { "sample" => &sample });
        }
        self.convert(state)
    }

    /// Adds the share of the time since the last sample that each part has taken, in percent.
    fn add_shares(&mut self, sample: &mut VarDictionary) {
        let (now, totals) = (clock::now(), FramePart::ALL.map(|(part, _)| part.total()));
        let before = self.parts.replace((now, totals));
        let mut sum = 0.0;
        for (index, (_, key)) in FramePart::ALL.into_iter().enumerate() {
            let share = before.map_or(f64::NAN, |(then, earlier)| {
                100.0 * (totals[index] - earlier[index]).as_secs_f64() / (now - then).as_secs_f64()
            });
            sample.set(format!("frame_{key}"), share);
            sum += share;
        }
        sample.set("frame_total", sum);
    }

    fn convert(&mut self, state: &SessionState) -> Option<VarDictionary> {
        if self.nodes.len() == 0 && self.timeline.is_empty() && self.listing.is_done() {
            return None;
        }
        let deadline = clock::now() + FRAME_BUDGET;
        let (mut nodes, mut timeline) = (VarArray::new(), VarArray::new());
        for step in 0.. {
            if step >= ROWS_MIN && clock::now_after(STEP_COST) > deadline {
                break;
            }
            let (traffic, entry) = (self.nodes.next(), self.timeline.pop_front());
            if traffic.is_none() && entry.is_none() && !self.list_next(state, &mut nodes) {
                break;
            }
            nodes.extend(
                traffic.map(|traffic| rows::node(state, traffic.node, Some(traffic.bytes))),
            );
            timeline.extend(entry.map(|entry| rows::entry(state, entry)));
        }
        let has_rows = !nodes.is_empty() || !timeline.is_empty();
        has_rows.then(|| vdict! { "nodes" => &nodes, "timeline" => &timeline })
    }

    /// Examines one node. Returns `false` if the listing is complete.
    fn list_next(&mut self, state: &SessionState, nodes: &mut VarArray) -> bool {
        let Some(id) = self.listing.next_node() else {
            return false;
        };
        let path = rows::root_path(state, id);
        if path.is_some_and(|path| path.to_lowercase().contains(&self.filter)) {
            nodes.push(&rows::node(state, id, None));
            self.listed += 1;
        }
        if self.listed == LISTED_MAX {
            self.listing = Sweep::default();
        }
        true
    }
}

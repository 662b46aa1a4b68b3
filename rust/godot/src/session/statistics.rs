//! Converts the session's statistics for GDScript.

use godot::prelude::*;
use serde_json::json;
use synced_client::stats::ClientStats;
use synced_protocol::latency::LatencySummary;

use crate::{
    state::{FramePart, SessionState, node_visits},
    tracker::{Tracker, openxr},
};

/// Returns `client` (the network thread's stages and counters), `frame` (the main thread's work),
/// `capture` (the sampling of this player's controllers), `transport` (bytes and packet loss),
/// the library's `version` and the `server_version`.
pub(crate) fn dictionary(state: &SessionState) -> VarDictionary {
    let mut all = VarDictionary::new();
    all.set("version", env!("CARGO_PKG_VERSION"));
    if let Some(release) = state.roster.server_release() {
        all.set("server_version", release.to_string());
    }
    if let Some(stats) = state.client_stats() {
        all.set("client", &client(stats));
    }
    all.set("frame", &frame(state));
    all.set("capture", &from_json(&capture(state)));
    if let Some(threads) = state.connection.threads() {
        let counters = threads.transport_stats().counters();
        let mut counters = serde_json::to_value(counters).unwrap_or_default();
        counters["kind"] = transport(state).into();
        all.set("transport", &from_json(&counters));
    }
    all
}

/// Returns the name of the transport to the server, which is empty without a network.
pub(crate) fn transport(state: &SessionState) -> &'static str {
    match state.connection.threads() {
        Some(threads) if threads.route().carrier.is_some() => "carrier",
        Some(threads) if threads.transport_stats().is_tunneled() => "tcp",
        Some(_) => "udp",
        None => "",
    }
}

fn client(stats: &ClientStats) -> Variant {
    from_json(&serde_json::to_value(stats).unwrap_or_default())
}

fn frame(state: &SessionState) -> VarDictionary {
    let stats = &state.frame_stats;
    let (total, (frames, over_budget)) = (stats.total(), stats.frames());
    let count = |number: u64| number.cast_signed();
    let parts =
        FramePart::ALL.map(|(part, key)| (key.to_variant(), count(part.total().0).to_variant()));
    vdict! {
        "parts" => &VarDictionary::from_iter(parts),
        "apply" => &summary(&stats.apply_summary()),
        "time" => &summary(&stats.frame_summary()),
        "updates" => count(total.updates),
        "frames" => count(frames),
        "frames_over_budget" => count(over_budget),
        "allocations" => count(total.allocations),
        "visits" => count(node_visits()),
        "nodes" => state.scene.len() as i64,
    }
}

/// Statistics of the OpenXR sampling thread, or else of a single controller's thread, and of each
/// controller's samples.
fn capture(state: &SessionState) -> serde_json::Value {
    let trackers = || state.scene.trackers().map(|(.., tracker)| tracker);
    let thread = openxr::report().filter(|_| trackers().any(Tracker::is_on_openxr_thread));
    let thread = thread.or_else(|| trackers().find_map(Tracker::thread_report));
    let mut report = thread.unwrap_or_else(|| json!({ "source": "frame" }));
    let (fallbacks, reason) = openxr::fallbacks();
    report["fallbacks"] = fallbacks.into();
    report["fallback_reason"] = reason.into();
    report["trackers"] = trackers().filter_map(Tracker::report).collect();
    report
}

fn summary(summary: &LatencySummary) -> Variant {
    from_json(&serde_json::to_value(summary).unwrap_or_default())
}

fn from_json(json: &serde_json::Value) -> Variant {
    match json {
        serde_json::Value::Null => Variant::nil(),
        serde_json::Value::Bool(value) => value.to_variant(),
        serde_json::Value::Number(number) => match (number.as_i64(), number.as_u64()) {
            (Some(integer), _) => integer.to_variant(),
            (None, Some(bits)) => bits.cast_signed().to_variant(),
            (None, None) => number.as_f64().unwrap_or(0.0).to_variant(),
        },
        serde_json::Value::String(text) => GString::from(text).to_variant(),
        serde_json::Value::Array(items) => items
            .iter()
            .map(from_json)
            .collect::<VarArray>()
            .to_variant(),
        serde_json::Value::Object(entries) => {
            let entries = entries
                .iter()
                .map(|(key, value)| (GString::from(key).to_variant(), from_json(value)));
            entries.collect::<VarDictionary>().to_variant()
        }
    }
}

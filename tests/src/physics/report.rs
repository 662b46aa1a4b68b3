//! Measurements as a table in Markdown.

use std::fmt::Write as _;

use crate::distribution::Distribution;

use super::{PhysicsMeasurement, Rest};

/// The size above which a jump is visible, in millimeters.
const JUMP_MM_MAX: f64 = 20.0;

/// A line of the table.
struct Row {
    what: &'static str,
    /// The target for SyncedNode.
    limit: &'static str,
    value: fn(&PhysicsMeasurement) -> String,
}

const ROWS: [Row; 14] = [
    Row {
        what: "reaction to a local touch, in ticks: median, max (touches)",
        limit: "0",
        value: |it| {
            let ticks = &it.answer_ticks;
            format!(
                "{:.0}, {:.0} ({})",
                ticks.median(),
                ticks.quantile(1.0),
                ticks.count()
            )
        },
    },
    Row {
        what: "largest jump of a locally touched crate, in mm (count above 20)",
        limit: "20",
        value: |it| jumps(&it.jumps_mm),
    },
    Row {
        what: "the same on the host, caused by the physics engine alone",
        limit: "",
        value: |it| jumps(&it.host_jumps_mm),
    },
    Row {
        what: "disagreement between players while moving, in mm: mean, p99",
        limit: "",
        value: |it| apart(&it.apart_mm),
    },
    Row {
        what: "disagreement at rest, in mm (transforms that are not bit-identical)",
        limit: "0 (0)",
        value: |it| {
            let Rest {
                apart_mm,
                differing,
                crates,
            } = it.rest;
            format!("{apart_mm:.1} ({differing} of {crates})")
        },
    },
    Row {
        what: "kbit/s up, down, while four players play",
        limit: "256",
        value: |it| kbits(it.play_kbits),
    },
    Row {
        what: "kbit/s up, down, while 200 crates are in the air",
        limit: "256",
        value: |it| kbits(it.burst_kbits),
    },
    Row {
        what: "main-thread time per frame in that phase, in ms: median, p99",
        limit: "0.5",
        value: |it| {
            it.main_thread.map_or_else(String::new, |times| {
                format!("{:.2}, {:.2}", times.p50_ms, times.p99_ms)
            })
        },
    },
    Row {
        what: "largest jump of a crate that another player dropped, in mm",
        limit: "",
        value: |it| jumps(&it.hitch_jumps_mm[0]),
    },
    Row {
        what: "the same when that player hitches for 100 ms",
        limit: "the same",
        value: |it| jumps(&it.hitch_jumps_mm[1]),
    },
    Row {
        what: "that player is killed: time a crate hangs in mid-air, in ms",
        limit: "0",
        value: |it| format!("{:.0}", it.after_kill.stop_msec),
    },
    Row {
        what: "disagreement from 250 ms after the kill, in mm: mean, p99",
        limit: "",
        value: |it| apart(&it.after_kill.apart_mm),
    },
    Row {
        what: "load of the machine",
        limit: "",
        value: |it| format!("{:.1}", it.surroundings.load),
    },
    Row {
        what: "longest stall of an idle thread, in ms",
        limit: "",
        value: |it| format!("{:.0}", it.surroundings.stall_ms_max),
    },
];

/// A table with a column for each measurement.
#[must_use]
pub fn markdown(measurements: &[PhysicsMeasurement]) -> String {
    let names = measurements
        .iter()
        .map(|it| format!(" {} |", it.sharing.name()));
    let mut text = format!("| | at most |{}\n", names.collect::<String>());
    text += &format!("|---|---|{}\n", "---|".repeat(measurements.len()));
    for Row { what, limit, value } in ROWS {
        let cells = measurements.iter().map(|it| format!(" {} |", value(it)));
        let _ = writeln!(text, "| {what} | {limit} |{}", cells.collect::<String>());
    }
    text
}

fn jumps(jumps: &Distribution) -> String {
    if jumps.count() == 0 {
        return String::new();
    }
    let seen = jumps.count_above(JUMP_MM_MAX);
    format!("{:.1} ({seen} of {})", jumps.quantile(1.0), jumps.count())
}

fn apart(distances: &Distribution) -> String {
    if distances.count() == 0 {
        return "nothing moves".to_owned();
    }
    format!("{:.0}, {:.0}", distances.mean(), distances.quantile(0.99))
}

fn kbits([up, down]: [f64; 2]) -> String {
    format!("{up:.0}, {down:.0}")
}

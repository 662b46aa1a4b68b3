//! Runs `synced-bench --json`, and extracts figures from its output.

use std::{process::Command, time::Duration};

use serde::Deserialize;
use serde_json::Value;
use synced_bench::LatencyHistogram;
use synced_harness::{Failure, Outcome, folder, process::Process, server};
use synced_protocol::latency::LatencySummary;

use crate::report::samples::MeasuredValue;

/// The JSON output of `synced-bench`.
#[derive(Debug)]
pub(super) struct BenchOutput(Value);

const ALL_PLAYERS: &str = "all players";
/// The latency stages that the players measure, with their JSON pointers in the output.
const STAGES: [(&str, &str); 7] = [
    ("confirmed", "/crowd/confirmed/whole"),
    ("order", "/crowd/confirmed/order"),
    ("commit", "/crowd/confirmed/commit"),
    ("apply", "/crowd/confirmed/apply"),
    ("own", "/crowd/own"),
    ("live", "/crowd/live"),
    ("frame late", "/crowd/frame_late"),
];

impl BenchOutput {
    /// Runs a crowd of players in separate processes.
    ///
    /// # Errors
    /// Fails if the benchmark times out or prints no figures.
    pub(super) fn of(arguments: &[(&str, String)], time_max: Duration) -> Outcome<Self> {
        Self::of_command(None, arguments, time_max)
    }

    /// Runs a subcommand, or a crowd of players if `subcommand` is `None`.
    ///
    /// # Errors
    /// Fails if the benchmark times out or prints no figures.
    pub(super) fn of_command(
        subcommand: Option<&str>,
        arguments: &[(&str, String)],
        time_max: Duration,
    ) -> Outcome<Self> {
        let folder = folder::fresh(&format!("report-{}", subcommand.unwrap_or("crowd")))?;
        let mut command = Command::new(server::bench_program()?);
        command
            .args(subcommand)
            .arg("--json")
            .env("TMPDIR", &folder);
        for (flag, value) in arguments {
            command.arg(format!("--{flag}"));
            command.args(Some(value).filter(|value| !value.is_empty()));
        }
        let mut process = Process::spawn("synced-bench", &mut command, &folder.join("bench.log"))?;
        process.wait(time_max)?;
        let output = process.output();
        let line = output.lines().find(|line| line.starts_with('{'));
        let line = line.ok_or_else(|| process.failure("printed no figures"))?;
        serde_json::from_str(line)
            .map(Self)
            .map_err(|error| Failure::new(format!("synced-bench: {error}")))
    }

    /// The reason why the results are invalid, if they are.
    pub(super) fn broken(&self) -> Option<&str> {
        self.0.pointer("/broken/reason")?.as_str()
    }

    /// Latencies by stage.
    pub(super) fn latencies(&self) -> Vec<MeasuredValue> {
        let stages = STAGES.iter().filter_map(|(stage, pointer)| {
            let times = LatencyHistogram::deserialize(self.0.pointer(pointer)?).ok()?;
            Some(MeasuredValue::of_histogram(stage, &times))
        });
        let mut values: Vec<_> = stages.flatten().collect();
        let of_servers = |stage: &str| {
            let summary = LatencySummary::deserialize(&self.0["servers"][stage]).ok();
            let summary = summary.filter(|it| it.count > 0)?;
            Some([summary.mean_us, summary.p50_us, summary.p99_us].map(|us| us as f64 / 1e3))
        };
        let commit = values
            .iter()
            .find(|it| it.subject == "commit" && it.figure == "mean");
        if let Some((commit, [replication, ..])) = commit.zip(of_servers("replication")) {
            values.push(MeasuredValue::new(
                "leader",
                "mean",
                "ms",
                commit.value - replication,
            ));
        }
        for stage in ["replication", "propagation"] {
            values.extend(
                of_servers(stage)
                    .into_iter()
                    .flat_map(|ms| MeasuredValue::latencies(stage, ms)),
            );
        }
        values
    }

    /// CPU time, memory and traffic.
    pub(super) fn costs(&self) -> Vec<MeasuredValue> {
        let number = |pointer: &str| {
            self.0
                .pointer(pointer)
                .and_then(Value::as_f64)
                .unwrap_or(f64::NAN)
        };
        let (players, span_s) = (number("/players"), number("/crowd/span_s"));
        let costs = [
            (ALL_PLAYERS, "CPU", "cores", "/crowd/cpu_s", span_s),
            ("all servers", "CPU", "cores", "/servers/cores/all", 1.0),
            ("the leader", "CPU", "cores", "/servers/cores/leader", 1.0),
            (
                ALL_PLAYERS,
                "memory",
                "MB",
                "/memory/end/players_bytes",
                1e6,
            ),
            (
                "the leader",
                "memory",
                "MB",
                "/memory/end/leader_bytes",
                1e6,
            ),
            (
                "a player",
                "sent",
                "IP kB/s",
                "/traffic/players/ip_bytes_sent_per_s",
                1e3 * players,
            ),
            (
                "a player",
                "received",
                "IP kB/s",
                "/traffic/players/ip_bytes_received_per_s",
                1e3 * players,
            ),
            (
                "all servers",
                "sent",
                "IP kB/s",
                "/traffic/servers/ip_bytes_sent_per_s",
                1e3,
            ),
            (
                "all servers",
                "received",
                "IP kB/s",
                "/traffic/servers/ip_bytes_received_per_s",
                1e3,
            ),
        ];
        let costs = costs.into_iter();
        let values = costs.map(|(subject, figure, unit, pointer, divisor)| {
            MeasuredValue::new(subject, figure, unit, number(pointer) / divisor)
        });
        values.collect()
    }

    /// The figures of a subcommand that have one of these names and units.
    pub(super) fn figures(&self, kinds: &[(&'static str, &'static str)]) -> Vec<MeasuredValue> {
        let figures = self.0["figures"].as_array().into_iter().flatten();
        let value = |it: &Value| {
            let (figure, unit) = kinds
                .iter()
                .find(|(figure, unit)| it["figure"] == *figure && it["unit"] == *unit)?;
            Some(MeasuredValue::new(
                it["subject"].as_str()?,
                figure,
                unit,
                it["value"].as_f64()?,
            ))
        };
        figures.filter_map(value).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_parsed_from_the_output_of_synced_bench() {
        let text = r#"{"players": 2, "crowd": {"span_s": 4.0, "cpu_s": 2.0, "confirmed": {"order": [[1000, 3]]}, "live": []},
            "traffic": {"players": {"ip_bytes_received_per_s": 8000.0}}, "broken": null}"#;
        let output = BenchOutput(serde_json::from_str(text).unwrap());
        let of = |values: &[MeasuredValue], subject: &str, figure: &str| {
            let found = values
                .iter()
                .find(|value| (&*value.subject, value.figure) == (subject, figure));
            found.map(|value| value.value)
        };
        let (latencies, costs) = (output.latencies(), output.costs());
        assert_eq!(of(&latencies, "order", "mean"), Some(1.0));
        assert_eq!(of(&latencies, "live", "mean"), None);
        assert_eq!(of(&costs, ALL_PLAYERS, "CPU"), Some(0.5));
        assert_eq!(of(&costs, "a player", "received"), Some(4.0));
        assert_eq!(output.broken(), None);
    }
}

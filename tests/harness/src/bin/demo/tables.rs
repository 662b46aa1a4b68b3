//! The tables that are printed after a run.

use synced_protocol::latency::LatencySummary;

use crate::{bots::BotResult, report::PlayerStats, session::DemoResult, table::Table};

const NONE: &str = "-";

/// The latency of each stage, on both lanes.
pub(crate) fn latencies(played: &DemoResult) -> String {
    let over = |stage: fn(&PlayerStats) -> LatencySummary| Percentiles::over(played, stage);
    let server = |stage: LatencySummary| Percentiles::of(&[stage]);
    let leader = server(played.stats.leader);
    let mut table = Table::default();
    table.row([
        "stage, in ms",
        "live p50",
        "live p99",
        "confirmed p50",
        "confirmed p99",
        "",
    ]);
    for (stage, live, confirmed, meaning) in [
        (
            "capture",
            over(|stats| stats.client.capture),
            None,
            "from sampling a hand to sending the sample",
        ),
        (
            "propagation",
            server(played.stats.server.propagation),
            None,
            "from the player to the leader",
        ),
        ("leader", leader, leader, "processing on the server"),
        (
            "publish",
            over(|stats| stats.client.relay),
            over(|stats| stats.client.publish),
            "from the leader to each player",
        ),
        (
            "apply",
            None,
            over(|stats| stats.frame.apply),
            "until it is applied to the scene in the next frame",
        ),
        (
            "whole",
            None,
            over(|stats| stats.client.confirm),
            "from a proposal to its confirmation",
        ),
    ] {
        let [live, confirmed] = [live, confirmed]
            .map(|spread| spread.map_or([NONE.to_owned(), NONE.to_owned()], Percentiles::cells));
        let cells = [vec![stage.to_owned()], live.into(), confirmed.into()].concat();
        table.row(cells.into_iter().chain([format!("{meaning:<44}")]));
    }
    let note = "Median p50 and highest p99 among the initial players. Live values have no apply \
                stage:\n\
                they are played out with a delay that covers the sender's latency and jitter.";
    format!("Latency by stage\n\n{table}\n{note}\n")
}

/// Formats each player's actions, bandwidth and frame times.
pub(crate) fn players(played: &DemoResult) -> String {
    let mut table = Table::default();
    table.row([
        "player",
        "kB/s up",
        "kB/s down",
        "datagrams",
        "lost",
        "healed",
        "packets lost",
        "frame p50 ms",
        "p99 ms",
        "grabs",
        "digest",
    ]);
    for player in played.all() {
        table.row(player_row(player));
    }
    let note = "A lost datagram is healed if a later one repeats its samples. Frame times are \
                the extension's\n\
                time on the main thread. Grabs: won, and lost to a faster player.";
    format!("Traffic and actions by player\n\n{table}\n{note}\n")
}

fn player_row(
    BotResult {
        name,
        report,
        played,
    }: &BotResult,
) -> Vec<String> {
    let stats = &report.stats;
    let rate = |bytes: u64| format!("{:.1}", bytes as f64 / 1e3 / played.as_secs_f64().max(0.1));
    let counters = &stats.client.counters;
    let [p50, p99] = Percentiles::of(&[stats.frame.time])
        .map_or([NONE.to_owned(), NONE.to_owned()], Percentiles::cells);
    vec![
        name.clone(),
        rate(stats.transport.bytes_sent),
        rate(stats.transport.bytes_received),
        counters.live_received.to_string(),
        counters.live_lost.to_string(),
        counters.live_healed.to_string(),
        stats.transport.packets_lost.to_string(),
        p50,
        p99,
        format!(
            "{} + {}",
            report.count("grabs_won"),
            report.count("grabs_lost")
        ),
        short_digest(&report.digest),
    ]
}

/// Formats a digest in hexadecimal, as in logs and statistics.
fn short_digest(digest: &str) -> String {
    digest
        .parse::<i64>()
        .map_or_else(|_| digest.to_owned(), |number| format!("{number:016x}"))
}

/// The median p50 and the largest p99 of several players.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Percentiles {
    p50_us: u64,
    p99_us: u64,
}

impl Percentiles {
    /// Excludes the late joiner, who only watches the end.
    fn over(played: &DemoResult, stage: fn(&PlayerStats) -> LatencySummary) -> Option<Self> {
        let stages: Vec<_> = played
            .players
            .iter()
            .map(|player| stage(&player.report.stats))
            .collect();
        Self::of(&stages)
    }

    /// Returns `None` if no stage has any measurements.
    fn of(stages: &[LatencySummary]) -> Option<Self> {
        let measured = stages.iter().filter(|stage| stage.count > 0);
        let mut middles: Vec<_> = measured.clone().map(|stage| stage.p50_us).collect();
        middles.sort_unstable();
        Some(Self {
            p50_us: *middles.get(middles.len() / 2)?,
            p99_us: measured.map(|stage| stage.p99_us).max()?,
        })
    }

    fn cells(self) -> [String; 2] {
        [self.p50_us, self.p99_us].map(|us| format!("{:.3}", us as f64 / 1e3))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_has_the_median_p50_and_the_largest_p99() {
        let stage = |count, p50_us, p99_us| LatencySummary {
            count,
            p50_us,
            p99_us,
            ..LatencySummary::default()
        };
        let spread = Percentiles::of(&[
            stage(9, 30, 40),
            stage(9, 10, 90),
            stage(0, 0, 0),
            stage(9, 20, 50),
        ]);
        assert_eq!(
            spread,
            Some(Percentiles {
                p50_us: 20,
                p99_us: 90
            })
        );
        assert_eq!(Percentiles::of(&[stage(0, 0, 0)]), None);
    }

    #[test]
    fn a_digest_is_shown_in_hexadecimal() {
        assert_eq!(short_digest("-1"), "ffffffffffffffff");
        assert_eq!(short_digest("255"), "00000000000000ff");
    }
}

//! Prints the results as text.

use std::fmt::Display;

use synced_bench::{LatencyHistogram, crowd::CrowdResult};
use synced_harness::traffic::TrafficRates;
use synced_protocol::latency::LatencySummary;

use crate::{
    figures::{Figures, TrafficFigures},
    servers::ServerFigures,
};

/// Formats a table of latencies, followed by the resource usage.
pub(crate) fn of(figures: &Figures) -> String {
    let mut text = heading(figures) + "\n";
    if let Some(crowd) = &figures.crowd {
        text += &stages(crowd, figures.servers.as_ref());
        text += &costs(crowd, figures.servers.as_ref());
        text += &joining(crowd);
    }
    text += &figures.traffic.as_ref().map_or_else(String::new, traffic);
    text += &memory(figures);
    text
}

fn heading(figures: &Figures) -> String {
    let (players, world) = (figures.players, figures.world);
    let mut text = format!("{players} players");
    if world.nodes > 0 {
        let (nodes, properties) = (world.nodes, world.properties);
        let plural = if properties == 1 {
            "property"
        } else {
            "properties"
        };
        text += &format!(" and {nodes} static nodes with {properties} {plural} each");
    }
    if let Some(crowd) = &figures.crowd {
        let rate = |made: u64| made as f64 / crowd.span_s;
        text += &format!(
            ", {:.0} s: {:.0} confirmed and {:.0} live operations per second, each received by \
             all players",
            crowd.span_s,
            rate(crowd.confirmed_made),
            rate(crowd.live_made)
        );
    }
    text
}

/// Stages without a sample have no row.
fn stages(crowd: &CrowdResult, servers: Option<&ServerFigures>) -> String {
    let mut table = stage_row(["ms", "mean", "p50", "p99", "count", "interval"]);
    let confirmed = &crowd.confirmed;
    for (name, times, what) in [
        (
            "order",
            &confirmed.order,
            "write until ordered by the leader",
        ),
        (
            "commit",
            &confirmed.commit,
            "ordered until another player receives the commit",
        ),
        (
            "apply",
            &confirmed.apply,
            "received until applied in a frame",
        ),
        (
            "confirmed",
            &confirmed.whole,
            "write until applied by another player (sum of the above)",
        ),
        (
            "own",
            &crowd.own,
            "write until the writer receives the confirmation",
        ),
        (
            "live",
            &crowd.live,
            "live write until applied by another player",
        ),
        ("frame", &crowd.frame_late, "delay of the players' frames"),
    ] {
        if times.count() > 0 {
            table += &stage_row(times_row(name, times, what));
        }
    }
    for (name, summary, what) in servers.into_iter().flat_map(server_stages) {
        if summary.count > 0 {
            table += &stage_row(summary_row(name, summary, what));
        }
    }
    table
}

fn server_stages(servers: &ServerFigures) -> [(&str, &LatencySummary, &str); 3] {
    [
        (
            "propagation",
            &servers.propagation,
            "live datagram from a player to its server",
        ),
        (
            "leader",
            &servers.leader,
            "the leader's processing time per batch",
        ),
        (
            "replication",
            &servers.replication,
            "ordered until stored by a quorum",
        ),
    ]
}

fn costs(crowd: &CrowdResult, servers: Option<&ServerFigures>) -> String {
    let seen = crowd.confirmed.whole.count() + crowd.live.count();
    let mut text = format!(
        "{:.0} operations received per second; the player processes used {:.2} cores",
        seen as f64 / crowd.span_s,
        crowd.cpu_s / crowd.span_s
    );
    if let Some(servers) = servers
        && let Some(cores) = servers.cores
    {
        text += &format!(
            ", the {} servers {:.2}, the leader {:.2}",
            servers.servers, cores.all, cores.leader
        );
    }
    text + ".\n"
}

fn traffic(traffic: &TrafficFigures) -> String {
    let mut text = format!(
        "Bandwidth per second, with IP headers: the players sent {}",
        sent_and_received(&traffic.players)
    );
    if let Some(servers) = &traffic.servers {
        text += &format!(
            "; to players, the servers sent {}",
            sent_and_received(servers)
        );
    }
    if let Some(peers) = &traffic.server_peers {
        text += &format!(
            "; among themselves, the servers sent {}",
            sent_and_received(peers)
        );
    }
    text + ".\n"
}

fn joining(crowd: &CrowdResult) -> String {
    let mut text = format!("All players had joined after {:.1} s", crowd.join_s());
    if crowd.rejoins > 0 {
        text += &format!(", {} joins were retried", crowd.rejoins);
    }
    if crowd.server_changes > 0 {
        let changes = crowd.server_changes;
        text += &format!(", {changes} server changes");
    }
    text + ".\n"
}

fn sent_and_received(rates: &TrafficRates) -> String {
    format!(
        "{:.0} kB in {:.0} packets and received {:.0} kB in {:.0} packets",
        rates.ip_bytes_sent_per_s / 1e3,
        rates.datagrams_sent_per_s,
        rates.ip_bytes_received_per_s / 1e3,
        rates.datagrams_received_per_s
    )
}

/// Returns an empty string if no memory usage is known.
fn memory(figures: &Figures) -> String {
    let (before, end) = (figures.memory.before, figures.memory.end);
    let processes = [
        ("the leader", before.leader_bytes.zip(end.leader_bytes)),
        ("a follower", before.follower_bytes.zip(end.follower_bytes)),
        (
            "the player processes",
            before.players_bytes.zip(end.players_bytes),
        ),
    ];
    let known = processes.into_iter().filter_map(|(who, held)| {
        let (before, end) = held?;
        let (before, end) = (megabytes(before as f64), megabytes(end as f64));
        Some(format!("{who} {before:.1} and {end:.1}"))
    });
    let known: Vec<_> = known.collect();
    if known.is_empty() {
        return String::new();
    }
    let known = known.join(", ");
    format!("Memory in MB before the first join and at the end: {known}.\n")
}

fn stage_row([name, mean, p50, p99, count, what]: [impl Display; 6]) -> String {
    format!("{name:<11} {mean:>8} {p50:>8} {p99:>8} {count:>9}  {what}\n")
}

fn megabytes(bytes: f64) -> f64 {
    bytes / 1e6
}

fn times_row(name: &str, times: &LatencyHistogram, what: &str) -> [String; 6] {
    let ms = |value: f64| format!("{value:.2}");
    [
        name.to_owned(),
        ms(times.mean_ms()),
        ms(times.quantile_ms(0.5)),
        ms(times.quantile_ms(0.99)),
        times.count().to_string(),
        what.to_owned(),
    ]
}

fn summary_row(name: &str, summary: &LatencySummary, what: &str) -> [String; 6] {
    let ms = |us: u64| format!("{:.2}", us as f64 / 1e3);
    [
        name.to_owned(),
        ms(summary.mean_us),
        ms(summary.p50_us),
        ms(summary.p99_us),
        summary.count.to_string(),
        what.to_owned(),
    ]
}

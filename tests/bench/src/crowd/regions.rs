//! Five servers in three regions, with real delay between them.

use std::net::{Ipv4Addr, SocketAddr};

use synced_harness::{
    Failure, Outcome,
    bot::address,
    cluster::SyncedCluster,
    folder, ports,
    relay::{Mesh, MeshServer},
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use super::{load_test::LoadTest, options::LoadPlan};
use crate::{
    report::{
        bench::Bench,
        samples::{RunSettings, Sample, table},
        section::{Chapter, Section},
        target::{FigureTarget, Limit},
    },
    setup::Setup,
    usage::ClusterUsage,
};

pub(crate) const SECTION: Section = Section {
    name: "regions",
    seconds: 20,
    measure,
    chapter,
};

/// The region of each server.
const REGIONS: [&str; 5] = ["west", "west", "east", "east", "far"];
const NEAR: Micros = Micros::from_millis(60);
const FAR: Micros = Micros::from_millis(160);
/// The manual's setting for servers in different regions.
const TICK_US: u32 = 40_000;
const PLAYERS: usize = 4;
const WRITES_HZ: f64 = 20.0;

const COMMIT: &str = "commit / round trip to the nearest majority";
const LIVE: &str = "live in another region / round trip to the leader";
const TARGETS: [Limit; 1] = [Limit::new(COMMIT, "ratio", "", 1.15)];

const ABOUT: &str = "\
Two regions have two server processes each, and a round trip of 60 ms between them. The fifth \
server is 160 ms away from both. A relay delays their packets. Four players of one region each \
make 20 confirmed and 20 live writes per second, first in the leader's region and then in another. \
The stages are those of the load test. A live value that crossed to the leader's region and back \
would have a ratio above 1.";

fn round_trip(one: usize, other: usize) -> Micros {
    match [REGIONS[one], REGIONS[other]] {
        [one, other] if one == other => Micros::ZERO,
        ["far", _] | [_, "far"] => FAR,
        _ => NEAR,
    }
}

/// The round trip from a leader to the last follower of its nearest majority.
fn majority_round_trip(leader: usize) -> Micros {
    let mut all: Vec<_> = (0..REGIONS.len())
        .map(|region| round_trip(leader, region))
        .collect();
    all.sort();
    all[REGIONS.len() / 2]
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let setup = Setup::default();
    let (mut cluster, _mesh) = start(&setup)?;
    let leader = ClusterUsage::with_leader(&mut cluster)?.leader_number();
    let leader = usize::from(leader.unwrap_or(1)) - 1;
    let other = if REGIONS[leader] == REGIONS[0] { 2 } else { 0 };
    let plan = LoadPlan {
        processes: 1,
        confirmed_hz: WRITES_HZ,
        live_hz: WRITES_HZ,
        bytes: 64,
        seconds: bench.by_length(4, 2, 1),
        ..LoadPlan::DEFAULT
    };
    let cases = [
        (
            "at the leader",
            leader,
            "commit",
            COMMIT,
            majority_round_trip(leader),
        ),
        (
            "in another region",
            other,
            "live",
            LIVE,
            round_trip(leader, other),
        ),
    ];
    for (place, server, stage, subject, unit) in cases {
        let url = address(&cluster.url_of(server as u16 + 1)?)?;
        bench.once(&RunSettings::new([("players", PLAYERS)]), 1, || {
            let observed = LoadTest::external(url, &setup, plan, PLAYERS).run();
            observed.check()?;
            let mut samples = observed.samples();
            samples.retain(|sample| ["confirmed", "commit", "live"].contains(&&*sample.subject));
            let mean =
                (samples.iter()).find(|sample| sample.subject == stage && sample.figure == "mean");
            let mean = mean.ok_or_else(|| Failure::new(format!("no {stage} was measured")))?;
            let ratio = mean.value * 1e3 / unit.0 as f64;
            for sample in &mut samples {
                sample.subject = format!("{} {place}", sample.subject);
            }
            samples.push(Sample::new(subject, "ratio", "", ratio));
            Ok(samples)
        })?;
    }
    Ok(())
}

fn start(setup: &Setup) -> Outcome<(SyncedCluster, Mesh)> {
    let options = setup.cluster()?.set("cluster_tick_us", TICK_US);
    let mut cluster = SyncedCluster::create(&folder::fresh("report-regions")?, &options)?;
    let mut servers = Vec::new();
    for (server, _) in (1..).zip(REGIONS) {
        servers.push(MeshServer {
            public: cluster.peer_address(server)?,
            private: SocketAddr::from((Ipv4Addr::LOCALHOST, ports::free_udp_port()?)),
        });
    }
    let network = |from, to| NetworkConditions::default().with_round_trip(round_trip(from, to));
    let mesh = Mesh::start(&servers, network)?;
    for (server, (region, addresses)) in (1..).zip(REGIONS.into_iter().zip(servers)) {
        let mut command = cluster.serve(server);
        command
            .env("SYNCED_CLUSTER_REGION", region)
            .env("SYNCED_CLUSTER_PEER_LISTEN", addresses.private.to_string());
        cluster.run_with(server, command)?;
    }
    Ok((cluster, mesh))
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Servers in different regions",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("regions", samples, &TARGETS),
        ..Chapter::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_far_server_needs_the_long_round_trip_for_a_majority() {
        assert_eq!([0, 3, 4].map(majority_round_trip), [NEAR, NEAR, FAR]);
    }
}

//! Measures failover time by repeatedly killing or freezing the leader.

mod log_time;

use std::{thread, time::Duration};

use synced_harness::{
    Outcome, cluster::ClusterOptions, distribution::Distribution, folder, lan::LanCluster,
    meter::Watch, workload::counters::Counters,
};
use synced_protocol::{id::ServerId, time::Micros};
use synced_transport::clock;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, table},
    section::{Chapter, Section},
    target::{FigureTarget, Limit},
};

pub(crate) const SECTION: Section = Section {
    name: "failover",
    seconds: 480,
    measure,
    chapter,
};

const GAME: (&str, &str) = ("report", "1");
/// The interval between a player's writes, which limits the precision of the measured gaps.
const WRITE_INTERVAL: Duration = Duration::from_micros(1_500);
/// The number of writes confirmed between two failures.
const WRITES_BETWEEN: u64 = 200;
/// Linux allows one ICMP error per second and address, after a burst of six.
const ICMP_PAUSE: Duration = Duration::from_millis(1_200);
/// No process is started for this long after a failure, so that the servers have the cores.
const UNDISTURBED: Duration = Duration::from_millis(150);

const FIRST_COMMIT: &str = "next leader's first commit";
const GAP: &str = "gap between confirmations";
const TARGETS: [Limit; 3] = [
    Limit::new(FIRST_COMMIT, "mean", "ms", 8.0),
    Limit::new(FIRST_COMMIT, "p99", "ms", 12.0),
    Limit::new(GAP, "p99", "ms", 25.0),
];

const ABOUT: &str = "\
Two players write continuously to a room on five server processes, each in its own network \
namespace with the kernel's limits on ICMP. The leader fails and is restarted, again and again. It \
is killed with SIGKILL, so that its port closes. In the rows marked *silent*, it is frozen, like \
a machine that has died. All times run from the failure: *detection* until the next leader \
campaigns, *election* until the first follower hears that it has won, and then its *first \
commit*. The *gap between confirmations* is the pause that the players see. The run fails if a \
confirmed write is lost.";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    Killed,
    Silent,
}

/// One failure of the leader.
struct Failover {
    fault: Fault,
    /// When it failed, on the players' clock.
    local: Micros,
    /// When another server was found to lead, on the players' clock.
    replaced: Micros,
    /// The times from the failure, according to the servers' logs.
    detected_after: Option<Micros>,
    elected_after: Option<Micros>,
    served_after: Option<Micros>,
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let folder = folder::fresh("report-failover")?;
    let mut servers = LanCluster::start(&folder, ClusterOptions::new(GAME.0, GAME.1))?;
    let steady = Counters::start_pair([servers.cluster.url(); 2], GAME, WRITE_INTERVAL)?;
    let (watch, mut failovers, mut kills) = (Watch::begin(), Vec::new(), 0);
    while kills < bench.by_length(100, 10, 2) && !bench.is_out_of_time() {
        for fault in [Fault::Killed, Fault::Silent] {
            if fault == Fault::Killed {
                thread::sleep(ICMP_PAUSE);
            }
            steady.wait_for_more(WRITES_BETWEEN)?;
            failovers.push(fail_leader(&mut servers, fault)?);
        }
        kills += 1;
    }
    steady.wait_for_more(WRITES_BETWEEN)?;
    let (surroundings, story) = (watch.end(), steady.end()?);

    let mut values = Vec::new();
    for (fault, prefix) in [(Fault::Killed, ""), (Fault::Silent, "silent: ")] {
        let mut add = |subject, time: &dyn Fn(&Failover) -> Option<Micros>| {
            let of_fault = failovers.iter().filter(|failover| failover.fault == fault);
            let ms: Distribution = of_fault
                .filter_map(time)
                .map(|us| us.0 as f64 / 1e3)
                .collect();
            let figures = [ms.mean(), ms.median(), ms.quantile(0.99)];
            values.extend(Sample::latencies(&format!("{prefix}{subject}"), figures));
        };
        add("detection", &|failover| failover.detected_after);
        add("election", &|failover| failover.elected_after);
        add(FIRST_COMMIT, &|failover| failover.served_after);
        add(GAP, &|failover| {
            story.gap_between(failover.local, failover.replaced)
        });
    }
    bench.add(
        &RunSettings::new([("kills", kills)]),
        1,
        values,
        surroundings,
    );
    servers.cluster.end()
}

/// Makes the leader fail, waits for a new leader, and restarts the failed server.
fn fail_leader(servers: &mut LanCluster, fault: Fault) -> Outcome<Failover> {
    let LanCluster { cluster, lan } = servers;
    let leader = cluster.leader()?;
    let (local, wall) = (clock::now(), clock::unix_now());
    match fault {
        Fault::Killed => drop(cluster.kill(leader)?),
        Fault::Silent => cluster.process(leader)?.freeze()?,
    }
    thread::sleep(UNDISTURBED);
    if fault == Fault::Silent {
        cluster.kill(leader)?;
    }
    let next = cluster.leader()?;
    let (replaced, running) = (clock::now(), cluster.running());
    let mut logged = |server, text: &str| -> Outcome<_> {
        Ok(log_time::first_after(
            &cluster.process(server)?.output(),
            text,
            wall,
        ))
    };
    let announcement = format!("{} is the leader", ServerId(next));
    let heard = running.iter().map(|server| logged(*server, &announcement));
    let failover = Failover {
        fault,
        local,
        replaced,
        elected_after: heard
            .collect::<Outcome<Vec<_>>>()?
            .into_iter()
            .flatten()
            .min(),
        detected_after: logged(next, "the leader is unknown")?,
        served_after: logged(next, "this server is the leader")?,
    };
    cluster.run_with(leader, lan.on(leader as u8, &cluster.serve(leader)))?;
    // Its start can stall the leader of a small machine, and it may then win the election.
    cluster.until("the restarted server follows or leads", |status| {
        matches!(status.view_of(leader)?.role.as_str(), "follower" | "leader").then_some(())
    })?;
    Ok(failover)
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Failover",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("failover", samples, &TARGETS),
        ..Chapter::default()
    })
}

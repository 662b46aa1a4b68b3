//! The simulator finds injected bugs, and replays its runs.

mod adversary;
mod bank;
mod congestion;
mod injected_bugs;
mod levels;
mod physics;
mod quic;
mod runs;
mod uptime;
mod views;

use simulator::{
    bug::InjectedBug,
    plan::FaultPlan,
    report::RunReport,
    simulation::{self, SimulationConfig},
};
use synced_protocol::time::Micros;

fn plan(name: &str) -> FaultPlan {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/plans");
    let text = std::fs::read_to_string(format!("{folder}/{name}.toml")).unwrap();
    FaultPlan::parse(&text).unwrap()
}

fn run_with(name: &str, seed: u64, secs: u64, bug: Option<InjectedBug>) -> RunReport {
    simulation::run(
        SimulationConfig {
            seed,
            plan: plan(name),
            time: Micros::from_secs(secs),
            bug,
        },
        None,
    )
    .0
}

fn assert_seed_holds(name: &str, seed: u64, secs: u64) {
    let report = run_with(name, seed, secs, None);
    assert_eq!(report.violation, None, "plan {name}, seed {seed}");
}

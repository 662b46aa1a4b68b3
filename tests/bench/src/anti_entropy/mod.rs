//! `synced-bench anti-entropy`: measures what it costs to return to a room that has changed.
//!
//! Visitors join one after the other. Each changes some values and leaves, and the next one is
//! offered the world from before these changes, as if it came from a cache.

mod options;
mod section;
mod stage;
mod visitor;

use synced_harness::{Failure, Outcome, bot::static_world::StaticWorld};
use synced_protocol::sketch::Epsilon;
use synced_world::{Node, World};

use self::{
    stage::{RealStage, VirtualStage},
    visitor::{JoinCost, Visit, Work},
};
use crate::{report::samples::Sample, setup::Setup};

pub(crate) use self::{
    options::AntiEntropyOptions,
    section::{SECTION, TARGETS},
};

/// The numbers of changed values.
const FEW: usize = 10;
const MANY: usize = 1_000;
/// The deliberately large epsilons are the reciprocals of these.
const ONE_IN: [u8; 3] = [2, 8, 32];
/// The nodes and the changed values with which missed differences are counted.
const MISS_NODES: usize = 1_500;
const MISS_CHANGES: usize = 500;

/// Runs all measurements.
///
/// # Errors
/// Fails if a player cannot join or is disconnected, or if its world is wrong after a return.
pub(crate) fn measure(setup: &Setup, options: &AntiEntropyOptions) -> Outcome<Vec<Sample>> {
    let mut samples = Vec::new();
    for nodes in &options.nodes {
        samples.extend(measure_returns(setup, *nodes as usize, options.keys)?);
    }
    for one_in in ONE_IN {
        samples.extend(measure_misses(setup, one_in, options.keys)?);
    }
    if let Some(nodes) = options.nodes.iter().max().filter(|_| !options.virtual_time) {
        samples.extend(measure_sockets(setup, *nodes as usize)?);
    }
    Ok(samples)
}

const fn build(nodes: usize) -> Work {
    Work::Build(StaticWorld {
        nodes,
        properties: 2,
    })
}

/// Replaces `last` by the visit of a player who returns with the world that `last` found.
///
/// # Errors
/// Fails like `visit`, or if the player does not end up with the values that `last` left behind.
fn return_after(
    last: &mut Visit,
    visit: impl FnOnce(Option<World>) -> Outcome<Visit>,
) -> Outcome<JoinCost> {
    let next = visit(Some(last.found.clone()))?;
    if !next
        .found
        .nodes()
        .map(Node::entry)
        .eq(last.left.nodes().map(Node::entry))
    {
        return Err(Failure::new("a player who returned has a wrong world"));
    }
    *last = next;
    Ok(last.cost.clone())
}

/// With each key, the first return makes the server hash the world, and the second one does not.
fn measure_returns(setup: &Setup, nodes: usize, keys: u32) -> Outcome<Vec<Sample>> {
    let mut stage = VirtualStage::start(setup, Epsilon::DEFAULT)?;
    stage.visit(None, build(nodes))?;
    let mut last = stage.visit(None, Work::Change(FEW))?;
    let (first, mut few, mut many) = (last.cost.clone(), Vec::new(), Vec::new());
    for _ in 0..keys {
        stage.outlive_key();
        few.push(return_after(&mut last, |world| {
            stage.visit(world, Work::Change(MANY))
        })?);
        many.push(return_after(&mut last, |world| {
            stage.visit(world, Work::Change(FEW))
        })?);
    }
    let subject = format!("first join of {nodes}");
    let first_kb = first.all_bytes as f64 / 1e3;
    let mut samples = vec![Sample::new(&subject, "all bytes", "kB", first_kb)];
    samples.extend(cpu_samples(&subject, &[first]));
    for (changes, costs) in [(FEW, few), (MANY, many)] {
        let subject = format!("{changes} changed of {nodes}");
        samples.extend(traffic_samples(&subject, &costs, first_kb));
        samples.extend(cpu_samples(&subject, &costs));
    }
    Ok(samples)
}

/// `first_kb` is the cost of a first join of the same world.
fn traffic_samples(subject: &str, costs: &[JoinCost], first_kb: f64) -> Vec<Sample> {
    let [sketch, sketch_max] = median_and_max(costs, |cost| cost.sketch_bytes as f64 / 1e3);
    let [trips, trips_max] = median_and_max(costs, |cost| cost.round_trips as f64);
    let [corrections, _] = median_and_max(costs, |cost| cost.correction_bytes as f64 / 1e3);
    let [all, all_max] = median_and_max(costs, |cost| cost.all_bytes as f64 / 1e3);
    let snapshots = costs.iter().filter(|cost| cost.has_snapshot).count() as f64;
    let figures = [
        ("sketch", "kB", sketch),
        ("sketch max", "kB", sketch_max),
        ("round trips", "", trips),
        ("round trips max", "", trips_max),
        ("corrections", "kB", corrections),
        ("all bytes", "kB", all),
        ("share max", "%", 100.0 * all_max / first_kb),
        ("snapshots", "%", 100.0 * snapshots / costs.len() as f64),
    ];
    Sample::list(subject, &figures)
}

fn median_and_max(costs: &[JoinCost], of: fn(&JoinCost) -> f64) -> [f64; 2] {
    let mut values: Vec<_> = costs.iter().map(of).collect();
    values.sort_by(f64::total_cmp);
    [values[values.len() / 2], values[values.len() - 1]]
}

fn cpu_samples(subject: &str, costs: &[JoinCost]) -> Vec<Sample> {
    let median_ms = |of| 1e3 * median_and_max(costs, of)[0];
    let figures = [
        ("client CPU", "ms", median_ms(|cost| cost.client_cpu_s)),
        ("server CPU", "ms", median_ms(|cost| cost.server_cpu_s)),
        (
            "longest step",
            "ms",
            median_ms(|cost| cost.server_step_max_s),
        ),
    ];
    Sample::list(subject, &figures)
}

/// A difference that a round misses takes part in the next one again.
fn measure_misses(setup: &Setup, one_in: u8, returns: u32) -> Outcome<Vec<Sample>> {
    let probability = 1.0 / f64::from(one_in);
    let mut stage = VirtualStage::start(setup, Epsilon::new(probability).unwrap_or_default())?;
    stage.visit(None, build(MISS_NODES))?;
    let mut last = stage.visit(None, Work::Change(MISS_CHANGES))?;
    let (mut differences, mut missed, mut rounds_max) = (0.0, 0.0, 0);
    for _ in 0..returns {
        let cost = return_after(&mut last, |world| {
            stage.visit(world, Work::Change(MISS_CHANGES))
        })?;
        let mut remaining = MISS_CHANGES as f64;
        // A round that ends in a snapshot misses nothing, whatever its checksums are.
        let rounds = cost
            .corrected
            .len()
            .saturating_sub(cost.has_snapshot.into());
        for corrected in &cost.corrected[..rounds] {
            differences += remaining;
            remaining -= *corrected as f64;
            missed += remaining;
        }
        rounds_max = rounds_max.max(rounds);
    }
    let expected = differences * probability;
    let deviation = (missed - expected).abs() / (expected * (1.0 - probability)).sqrt();
    let figures = [
        ("differences", "", differences),
        ("epsilon", "%", 100.0 * probability),
        ("missed", "%", 100.0 * missed / differences),
        ("deviation", "sigma", deviation),
        ("rounds max", "", rounds_max as f64),
    ];
    Ok(Sample::list(&format!("epsilon 1/{one_in}"), &figures))
}

fn measure_sockets(setup: &Setup, nodes: usize) -> Outcome<Vec<Sample>> {
    let mut stage = RealStage::start(setup)?;
    stage.visit(None, build(nodes))?;
    let mut last = stage.visit(None, Work::Change(nodes / 100))?;
    // A socket's counters are exact only once it is closed, so these visitors change nothing.
    let second = return_after(&mut last, |world| stage.visit(world, Work::Change(0)))?;
    let first = stage.visit(None, Work::Change(0))?.cost;
    let subject = format!("sockets: {} changed of {nodes}", nodes / 100);
    let samples = |subject: &str, cost: &JoinCost| {
        let figures = [
            ("IP bytes", "kB", cost.ip_bytes as f64 / 1e3),
            ("join time", "ms", cost.time.as_secs_f64() * 1e3),
        ];
        Sample::list(subject, &figures)
    };
    let percent = 100.0 * second.ip_bytes as f64 / first.ip_bytes as f64;
    let samples = [
        samples(&format!("sockets: first join of {nodes}"), &first),
        samples(&subject, &second),
        vec![Sample::new(&subject, "share", "%", percent)],
    ];
    Ok(samples.concat())
}

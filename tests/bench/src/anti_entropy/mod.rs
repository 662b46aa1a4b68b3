//! `synced-bench anti-entropy`: measures what it costs to return to a room that has changed.
//!
//! Visitors join one after the other. Each changes some values and leaves, and the next one is
//! offered the world from before these changes, as if it came from a cache.

mod stage;
mod visitor;

use synced_bench::ANTI_ENTROPY_TARGETS;
use synced_harness::{Failure, Outcome, bot::static_world::StaticWorld};
use synced_protocol::sketch::Epsilon;
use synced_world::{Node, World};

use self::{
    stage::{RealStage, VirtualStage},
    visitor::{JoinCost, Visit, Work},
};
use crate::{
    figure_list::FigureList,
    options::{AntiEntropyOptions, Options},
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
pub(crate) fn measure(options: &Options, run: &AntiEntropyOptions) -> Outcome<FigureList> {
    if options.url.is_some() {
        return Err(Failure::new(
            "anti-entropy starts its own servers: remove --url",
        ));
    }
    let mut figures = FigureList::default();
    for nodes in &run.nodes {
        measure_returns(options, *nodes as usize, run.keys, &mut figures)?;
    }
    for one_in in ONE_IN {
        measure_misses(options, one_in, run.keys, &mut figures)?;
    }
    if let Some(nodes) = run.nodes.iter().max().filter(|_| !run.virtual_time) {
        measure_sockets(options, *nodes as usize, &mut figures)?;
    }
    ANTI_ENTROPY_TARGETS
        .into_iter()
        .for_each(|target| figures.set_target(target));
    Ok(figures)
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
fn measure_returns(
    options: &Options,
    nodes: usize,
    keys: u32,
    figures: &mut FigureList,
) -> Outcome {
    let mut stage = VirtualStage::start(options, Epsilon::DEFAULT)?;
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
    figures.add(&subject, "all bytes", "kB", first.all_bytes as f64 / 1e3);
    add_cpu(&subject, std::slice::from_ref(&first), figures);
    for (changes, costs) in [(FEW, few), (MANY, many)] {
        let subject = format!("{changes} changed of {nodes}");
        let mut add = |figure, unit, value| figures.add(&subject, figure, unit, value);
        let [sketch, sketch_max] = median_and_max(&costs, |it| it.sketch_bytes as f64 / 1e3);
        let [trips, trips_max] = median_and_max(&costs, |it| it.round_trips as f64);
        let [corrections, _] = median_and_max(&costs, |it| it.correction_bytes as f64 / 1e3);
        let [all, all_max] = median_and_max(&costs, |it| it.all_bytes as f64 / 1e3);
        let snapshots = costs.iter().filter(|it| it.has_snapshot).count();
        add("sketch", "kB", sketch);
        add("sketch max", "kB", sketch_max);
        add("round trips", "", trips);
        add("round trips max", "", trips_max);
        add("corrections", "kB", corrections);
        add("all bytes", "kB", all);
        add("share max", "%", 1e5 * all_max / first.all_bytes as f64);
        add("snapshots", "%", 100.0 * snapshots as f64 / f64::from(keys));
        add_cpu(&subject, &costs, figures);
    }
    Ok(())
}

fn median_and_max(costs: &[JoinCost], of: fn(&JoinCost) -> f64) -> [f64; 2] {
    let mut values: Vec<_> = costs.iter().map(of).collect();
    values.sort_by(f64::total_cmp);
    [values[values.len() / 2], values[values.len() - 1]]
}

fn add_cpu(subject: &str, costs: &[JoinCost], figures: &mut FigureList) {
    let mut add =
        |figure, of| figures.add(subject, figure, "ms", 1e3 * median_and_max(costs, of)[0]);
    add("client CPU", |it| it.client_cpu_s);
    add("server CPU", |it| it.server_cpu_s);
    add("longest step", |it| it.server_step_max_s);
}

/// A difference that a round misses takes part in the next one again.
fn measure_misses(
    options: &Options,
    one_in: u8,
    returns: u32,
    figures: &mut FigureList,
) -> Outcome {
    let probability = 1.0 / f64::from(one_in);
    let mut stage = VirtualStage::start(options, Epsilon::new(probability).unwrap_or_default())?;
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
    let subject = format!("epsilon 1/{one_in}");
    figures.add(&subject, "differences", "", differences);
    figures.add(&subject, "epsilon", "%", 100.0 * probability);
    figures.add(&subject, "missed", "%", 100.0 * missed / differences);
    figures.add(
        &subject,
        "deviation",
        "sigma",
        (missed - expected).abs() / (expected * (1.0 - probability)).sqrt(),
    );
    figures.add(&subject, "rounds max", "", rounds_max as f64);
    Ok(())
}

fn measure_sockets(options: &Options, nodes: usize, figures: &mut FigureList) -> Outcome {
    let mut stage = RealStage::start(options)?;
    stage.visit(None, build(nodes))?;
    let mut last = stage.visit(None, Work::Change(nodes / 100))?;
    // A socket's counters are exact only once it is closed, so these visitors change nothing.
    let second = return_after(&mut last, |world| stage.visit(world, Work::Change(0)))?;
    let first = stage.visit(None, Work::Change(0))?.cost;
    let subject = format!("sockets: {} changed of {nodes}", nodes / 100);
    for (subject, cost) in [
        (&format!("sockets: first join of {nodes}"), &first),
        (&subject, &second),
    ] {
        figures.add(subject, "IP bytes", "kB", cost.ip_bytes as f64 / 1e3);
        figures.add(subject, "join time", "ms", cost.time.as_secs_f64() * 1e3);
    }
    figures.add(
        &subject,
        "share",
        "%",
        100.0 * second.ip_bytes as f64 / first.ip_bytes as f64,
    );
    Ok(())
}

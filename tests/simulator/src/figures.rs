//! The figures of transactions between rooms in virtual time: commit rate, aborts and latency.

use std::fmt::Write as _;

use synced_protocol::time::Micros;

use crate::{
    plan::{BankPlan, FaultPlan},
    report::{
        ABORTED, COMMITTED, Durations, EventCounts, KILLED, PROPOSED, ROOM_LEADERS, RunReport,
        Summary,
    },
    simulation::{self, SimulationConfig},
};

/// The probabilities with which a transaction uses the shared account of a room.
const CONTENTION_LEVELS: [f64; 5] = [0.0, 0.1, 0.3, 0.6, 0.9];
/// The other measurements take this fraction of the transactions of the first one.
const SHORT_RUN_DIVISOR: u64 = 100;
/// The fewest transactions of a measurement.
const SHORT_RUN_MIN: u64 = 200;
/// The number of transactions of one run under all faults, which take about a virtual minute.
const FAULTY_RUN_MAX: u64 = 5_000;
/// Quiet rooms take this fraction of the transactions of busy ones.
const QUIET_RUN_DIVISOR: u64 = 10;
/// The mean time between two actions of a player in a quiet room, in milliseconds.
const QUIET_THINK_MS: u64 = 500;

/// The conditions under which latency is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Load {
    /// Transactions rarely overlap.
    Quiet,
    /// Transactions often overlap, but need different nodes.
    Busy,
    /// Like `Busy`, while the leaders of the rooms are killed.
    Killed,
}

/// Runs all measurements, the first with this many transactions, and passes each line to `print`.
///
/// # Errors
/// Returns a description of the first violated invariant.
pub fn measure(transactions: u64, seed: u64, mut print: impl FnMut(String)) -> Result<(), String> {
    let short = (transactions / SHORT_RUN_DIVISOR).max(SHORT_RUN_MIN);

    print(
        "Three rooms on five servers, no contention, a room's leader killed every minute"
            .to_owned(),
    );
    let report = run(
        include_str!("../plans/bank-kills.toml"),
        seed,
        transactions,
        |_| {},
    )?;
    print(format!("  {}", outcomes(&report.counts)));
    print(format!(
        "  {} kills in {:.0} virtual seconds; outcome: {}",
        count(&report.counts, KILLED),
        report.time.as_secs_f64(),
        report.waits.outcome
    ));

    print("Under all faults, by the probability of using a room's shared account".to_owned());
    for contention in CONTENTION_LEVELS {
        let (mut summary, runs) = (Summary::default(), short.div_ceil(FAULTY_RUN_MAX));
        for seed in seed..seed + runs {
            summary.add(run(
                include_str!("../plans/bank-all.toml"),
                seed,
                short / runs,
                |plan| {
                    plan.bank = Some(BankPlan {
                        contention,
                        rooms_per_transaction: [3, 3],
                        local_writes: contention / 4.0,
                        ..BankPlan::default()
                    });
                },
            )?);
        }
        print(format!("  {contention:.1}: {}", outcomes(&summary.counts)));
    }

    // Raft has one batch in flight per room, so an entry of a busy room also waits for that batch.
    for (load, transactions) in [
        (Load::Quiet, short / QUIET_RUN_DIVISOR),
        (Load::Busy, short),
    ] {
        let [parallel, two_phase] =
            [false, true].map(|two_phase| timed(two_phase, load, seed, transactions));
        let (parallel, two_phase) = (parallel?, two_phase?);
        print(format!(
            "With 2 ms from server to server, from receipt to answer: {:.0} transactions per \
             second, led by {} servers",
            transactions as f64 / parallel.time.as_secs_f64(),
            count(&parallel.counts, ROOM_LEADERS)
        ));
        print(format!("  one room: {}", parallel.waits.local));
        for (name, report) in [("parallel", &parallel), ("two-phase", &two_phase)] {
            print(format!("  {name}, decided: {}", report.waits.decided));
            print(format!("  {name}, outcome: {}", report.waits.outcome));
        }
        let ratio = |other: &Durations| {
            parallel.waits.decided.percentile(50) as f64 / other.percentile(50) as f64
        };
        print(format!(
            "  p50 of the decision: {:.2} times one room, {:.2} of two-phase",
            ratio(&parallel.waits.local),
            ratio(&two_phase.waits.decided)
        ));
    }

    print("The same, with a coordinator killed every second".to_owned());
    for (name, two_phase) in [("parallel", false), ("two-phase", true)] {
        let report = timed(two_phase, Load::Killed, seed, short)?;
        print(format!("  {name}: {}", outcomes(&report.counts)));
        print(format!(
            "  {name}: {} kills; outcome: {}",
            count(&report.counts, KILLED),
            report.waits.outcome
        ));
    }
    Ok(())
}

/// Runs transactions with 2 ms from server to server.
///
/// # Errors
/// Returns a description of the violated invariant.
pub fn timed(
    two_phase: bool,
    load: Load,
    seed: u64,
    transactions: u64,
) -> Result<RunReport, String> {
    run(
        include_str!("../plans/bank-latency.toml"),
        seed,
        transactions,
        |plan| {
            // A player's own writes would fail the guards of some of its transactions.
            let local_writes = if load == Load::Killed { 0.0 } else { 0.3 };
            plan.bank = plan.bank.map(|bank| BankPlan {
                two_phase,
                local_writes,
                ..bank
            });
            plan.faults.retain(|_| load == Load::Killed);
            if load == Load::Quiet {
                plan.players.think_ms = QUIET_THINK_MS;
            }
        },
    )
}

/// Runs a plan, as changed by `adjust`, until its players have proposed this many transactions.
fn run(
    plan: &str,
    seed: u64,
    transactions: u64,
    adjust: impl Fn(&mut FaultPlan),
) -> Result<RunReport, String> {
    let mut plan = FaultPlan::parse(plan).map_err(|error| error.to_string())?;
    adjust(&mut plan);
    plan.bank = plan.bank.map(|bank| BankPlan {
        transactions: Some(transactions),
        ..bank
    });
    let (report, _) = simulation::run(
        SimulationConfig {
            seed,
            plan,
            time: Micros::from_secs(transactions),
            bug: None,
        },
        None,
    );
    report
        .violation
        .as_ref()
        .map_or(Ok(()), |violation| Err(format!("seed {seed}: {violation}")))?;
    Ok(report)
}

fn count(counts: &EventCounts, name: &str) -> u64 {
    counts.get(name).copied().unwrap_or(0)
}

/// Describes what the players were told. A transaction stays unknown if its session ends first.
fn outcomes(counts: &EventCounts) -> String {
    let (proposed, committed) = (count(counts, PROPOSED), count(counts, COMMITTED));
    let (mut aborted, mut reasons) = (0, String::new());
    for (reason, count) in counts
        .iter()
        .filter_map(|(name, count)| Some((name.strip_prefix(ABORTED)?, count)))
    {
        aborted += count;
        let _ = write!(reasons, "; {reason} {count}");
    }
    let percent = |part| 100.0 * part as f64 / proposed as f64;
    format!(
        "proposed {proposed}, committed {committed} ({:.4} %), aborted {aborted} ({:.4} \
         %{reasons}), unknown {}",
        percent(committed),
        percent(aborted),
        proposed - committed - aborted
    )
}

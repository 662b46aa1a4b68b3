//! Transactions between rooms, on five servers and in the simulator.

use std::{process::Command, time::Duration};

use synced_harness::{Outcome, folder, process::Process, server};

use super::options::TransactionsOptions;
use crate::{
    report::{
        bench::Bench,
        samples::{RunSettings, Sample, table},
        section::{Chapter, Section},
        target::{FigureTarget, Limit},
    },
    setup::Setup,
};

pub(crate) const SECTION: Section = Section {
    name: "transactions",
    seconds: 120,
    measure,
    chapter,
};

/// The timeout for the simulator.
const TIME_MAX: Duration = Duration::from_secs(900);
pub(crate) const TARGETS: [Limit; 2] = [
    Limit::new("aborted", "share", "%", 0.02),
    Limit::new("simulated decision / one room", "ratio", "", 1.5),
];

const ABOUT: &str = "\
Five server processes and twelve players share this machine. Each transaction moves coins between \
a player's own accounts in three rooms, so there is no contention. First, single transactions are \
timed from the player's proposal to the answer. Then all players make one transaction after \
another, while the rooms' leaders are killed in turn and restarted a second later. The run fails \
unless every transaction gets an outcome, and every account matches the outcomes. A row that is \
named after a reason counts the aborts for that reason.

The simulator runs the same code in virtual time. It adds contention and the \
comparison with two-phase commit.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let (count, kills, timed, simulated) = bench.by_length(
        (50_000, 10, 500, 40_000),
        (5_000, 2, 200, 20_000),
        (100, 1, 3, 200),
    );
    let settings = RunSettings::new([("transactions", count), ("simulated", simulated)]);
    let options = TransactionsOptions {
        count,
        kills,
        timed,
    };
    bench.once(&settings, 1, || super::measure(&Setup::default(), &options))?;
    let mut text = String::new();
    bench.once(&settings, 1, || {
        let mut command = Command::new(server::simulator_program()?);
        command.args(["transactions", &format!("--count={simulated}")]);
        let log = folder::fresh("report-simulator")?.join("simulator.log");
        let mut process = Process::spawn("simulator", &mut command, &log)?;
        let status = process.wait(TIME_MAX)?;
        text = process.output();
        let values = simulated_values(&text).filter(|_| status.success());
        values.ok_or_else(|| process.failure("found a violation, or printed no figures"))
    })?;
    bench.remark(format!(
        "The simulator reports:\n\n```text\n{}\n```",
        text.trim()
    ));
    Ok(())
}

/// Returns the figures of the simulator's output that have a target.
fn simulated_values(text: &str) -> Option<Vec<Sample>> {
    let after = |label| -> Option<f64> {
        text.split_once(label)?
            .1
            .split([' ', ','])
            .next()?
            .parse()
            .ok()
    };
    let uncommitted = 100.0 * (1.0 - after(", committed ")? / after("proposed ")?);
    let ratio = |subject, value| Sample::new(subject, "ratio", "", value);
    Some(vec![
        Sample::new("not committed in the simulator", "share", "%", uncommitted),
        ratio(TARGETS[1].subject, after("p50 of the decision: ")?),
        ratio(
            "simulated decision / two-phase commit",
            after(" times one room, ")?,
        ),
    ])
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Transactions between rooms",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("between rooms", samples, &TARGETS),
        ..Chapter::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_run_and_the_ratios_are_read_from_the_simulator() {
        let text = "  proposed 200, committed 150 (75.0000 %), aborted 50\n\
            0.1: proposed 10, committed 1 (10.0000 %)\n\
            p50 of the decision: 1.25 times one room, 0.50 of two-phase";
        let values = simulated_values(text).unwrap();
        assert!(
            values
                .iter()
                .map(|sample| sample.value)
                .eq([25.0, 1.25, 0.5])
        );
        assert_eq!(simulated_values("seed 1: coins were lost"), None);
    }
}

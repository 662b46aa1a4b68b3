//! `scripts/measure-push`: compares ways of sending live values under packet loss.

mod chart;
mod simulation;

use std::{fs, process::ExitCode};

use synced_tests::{Failure, Outcome, failure, folder};

use self::simulation::{FIGURES, LOSS_PERCENTS, STRATEGIES};

const CHART: &str = "addons/synced_node/docs/benchmarks/hybrid_push.svg";

fn main() -> ExitCode {
    failure::exit_code(run())
}

fn run() -> Outcome {
    let results = STRATEGIES.map(|strategy| LOSS_PERCENTS.map(|loss| strategy.measure(loss)));
    println!(
        "| Strategy | Loss | {} |\n|---|---|---|---|---|---|",
        FIGURES.join(" | ")
    );
    for (strategy, rows) in STRATEGIES.iter().zip(results) {
        for (loss, row) in LOSS_PERCENTS.iter().zip(rows) {
            let cells = row.map(|figure| format!("{figure:.1}"));
            println!("| {} | {loss}% | {} |", strategy.name, cells.join(" | "));
        }
    }
    let written =
        chart::draw(&results).and_then(|svg| Ok(fs::write(folder::repository().join(CHART), svg)?));
    written.map_err(|error| Failure::new(format!("cannot write {CHART}: {error}")))?;
    println!("\nWrote {CHART}.");
    Ok(())
}

//! Plays Godot scenarios under the conditions of the matrix.

use std::{
    num::NonZeroUsize,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::{Instant, SystemTime},
};

use clap::Parser;
use synced_harness::{
    Failure, Outcome,
    conditions::{CONDITIONS_VARIABLE, Conditions, matrix},
    failure,
};

/// Plays Godot scenarios with latency, loss, other frame rates and other physics settings.
#[derive(Debug, Parser)]
struct Arguments {
    /// A compiled test program, `godot-HASH` or `xr_tools-HASH`.
    #[arg(long = "program", required = true)]
    programs: Vec<PathBuf>,
    /// Decides the order of the cells. The default is the current time.
    #[arg(long)]
    seed: Option<u64>,
    /// Play only this many cells. The default is all of them.
    #[arg(long)]
    cells: Option<usize>,
    /// Play this many cells at the same time.
    #[arg(long, default_value = "1")]
    jobs: NonZeroUsize,
    /// Play under these conditions instead of those of the matrix, such as `lag,72fps,hosted`.
    #[arg(long)]
    conditions: Vec<Conditions>,
    /// Play only scenarios whose name contains one of these texts.
    filters: Vec<String>,
}

/// One test of a test program.
#[derive(Debug)]
struct Scenario<'a> {
    program: &'a Path,
    name: String,
}

fn main() -> ExitCode {
    failure::exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Outcome {
    let mut scenarios = Vec::new();
    for program in &arguments.programs {
        scenarios.extend(scenarios_of(program)?);
    }
    let filters = &arguments.filters;
    scenarios.retain(|scenario| {
        filters.is_empty() || filters.iter().any(|text| scenario.name.contains(text))
    });
    if scenarios.is_empty() {
        return Err(Failure::new(
            "no scenario of the matrix matches the filters",
        ));
    }
    scenarios.sort_by(|a, b| a.name.cmp(&b.name));
    let mut conditions = arguments.conditions.clone();
    if conditions.is_empty() {
        conditions.extend(matrix::all_conditions());
    }
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    let seed = arguments.seed.unwrap_or(now.as_secs());
    let mut cells = matrix::cells(&scenarios, &conditions, seed);
    let total = cells.len();
    cells.truncate(arguments.cells.unwrap_or(total));
    let count = cells.len();
    println!(
        "seed {seed}: {count} of {total} cells (replay: scripts/test-conditions --seed {seed} \
         --cells {count})"
    );
    let failed = play_all(&cells, arguments.jobs)?;
    if failed.is_empty() {
        return Ok(());
    }
    let text = format!("{} of {count} cells failed with seed {seed}", failed.len());
    Err(Failure::new(text).with("to play them again", &failed.join("\n")))
}

/// Plays the cells on `jobs` threads. Returns the commands that replay the failed cells.
fn play_all(cells: &[(&Scenario<'_>, Conditions)], jobs: NonZeroUsize) -> Outcome<Vec<String>> {
    let next = AtomicUsize::new(0);
    let work = || -> Outcome<Vec<String>> {
        let mut failed = Vec::new();
        while let Some((scenario, conditions)) = cells.get(next.fetch_add(1, Ordering::Relaxed)) {
            if !play(scenario, *conditions)? {
                let name = &scenario.name;
                failed.push(format!(
                    "scripts/test-conditions --conditions {conditions} {name}"
                ));
            }
        }
        Ok(failed)
    };
    thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs.get()).map(|_| scope.spawn(work)).collect();
        let mut failed = Vec::new();
        for worker in workers {
            let result = worker.join();
            failed.extend(result.map_err(|_| Failure::new("a worker thread panicked"))??);
        }
        Ok(failed)
    })
}

/// The tests of a program that are in a module of the matrix.
fn scenarios_of(program: &Path) -> Outcome<Vec<Scenario<'_>>> {
    let output = Command::new(program).arg("--list").output();
    let output = output.map_err(Failure::of(program.display()))?;
    let list = String::from_utf8_lossy(&output.stdout);
    let file = program.file_name().unwrap_or_default().to_string_lossy();
    let target = file.split('-').next().unwrap_or_default();
    let mut scenarios = Vec::new();
    for (_, module) in matrix::MODULES.iter().filter(|(of, _)| *of == target) {
        let (prefix, before) = (format!("{module}::"), scenarios.len());
        let names = list.lines().filter_map(|line| line.strip_suffix(": test"));
        let names = names.filter(|name| name.starts_with(&prefix));
        scenarios.extend(names.map(|name| Scenario {
            program,
            name: name.to_owned(),
        }));
        if scenarios.len() == before {
            return Err(Failure::new(format!(
                "{file} has no tests in the module {module}: update MODULES in \
                 tests/harness/src/conditions/matrix.rs"
            )));
        }
    }
    Ok(scenarios)
}

/// Plays one cell and prints its result. Returns whether it passed.
fn play(scenario: &Scenario<'_>, conditions: Conditions) -> Outcome<bool> {
    let Scenario { program, name } = scenario;
    let started = Instant::now();
    let output = Command::new(program)
        .args(["--exact", name, "--include-ignored"])
        .env(CONDITIONS_VARIABLE, conditions.to_string())
        .output()
        .map_err(Failure::of(program.display()))?;
    let has_passed = output.status.success();
    let result = if has_passed { "ok" } else { "FAILED" };
    let seconds = started.elapsed().as_secs();
    let mut report = format!("{result:6} {seconds:3} s  {name} [{conditions}]\n");
    if !has_passed {
        report += &String::from_utf8_lossy(&output.stdout);
        report += &String::from_utf8_lossy(&output.stderr);
    }
    print!("{report}");
    Ok(has_passed)
}

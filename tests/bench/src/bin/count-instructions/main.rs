//! Counts the instructions and allocations of each micro-benchmark, and compares them with the
//! accepted baseline. Use scripts/count-instructions, which builds the required programs.
//!
//! The argument is `check`, or `accept` to write a new baseline. Environment variables:
//! - `COUNT_BASELINE`: the baseline's file.
//! - `COUNT_MADE_WITH`: the compiler, machine and C library, which also affect instruction counts.
//! - `COUNT_PROGRAMS`: the folder with the programs `counted` and `allocations`.
//! - `COUNT_VALGRIND`: the path of valgrind. If unset, only allocations are compared.
//!
//! Exit codes: 0 no regression; 1 a regression, or an error.

mod baseline;
mod callgrind;
mod comparison;
mod report;

use std::{env, fs, path::PathBuf, process::ExitCode};

use baseline::Baseline;
use callgrind::Programs;
use comparison::{Comparable, compare};

fn main() -> ExitCode {
    match run() {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(what) => {
            eprintln!("error: {what}");
            ExitCode::from(1)
        }
    }
}

/// Returns whether there is no regression.
fn run() -> Result<bool, String> {
    let path = PathBuf::from(setting("COUNT_BASELINE")?);
    let programs = Programs {
        folder: setting("COUNT_PROGRAMS")?.into(),
        valgrind: env::var_os("COUNT_VALGRIND").map(PathBuf::from),
    };
    let now = Baseline {
        made_with: setting("COUNT_MADE_WITH")?,
        counts: programs.count()?,
    };
    match env::args().nth(1).as_deref() {
        Some("check") => check(&path, &now),
        Some("accept") if programs.valgrind.is_none() => {
            Err("a baseline needs valgrind".to_owned())
        }
        Some("accept") => accept(&path, &now),
        _ => Err("expected the argument check or accept".to_owned()),
    }
}

fn setting(name: &str) -> Result<String, String> {
    env::var(name).map_err(|_| format!("{name} is not set: run scripts/count-instructions"))
}

fn read(path: &PathBuf) -> Result<Baseline, String> {
    let text = fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
    text.parse()
        .map_err(|what| format!("{}: {what}", path.display()))
}

fn check(path: &PathBuf, now: &Baseline) -> Result<bool, String> {
    let before = read(path)?;
    let comparable = Comparable::between(&before, now);
    let rows = compare(&before, now, comparable);
    print!("{}{}", report::table(&rows), report::sketch_costs(now));
    eprint!("{}", report::verdict(&rows, comparable, &before, now));
    Ok(!rows.iter().any(|row| row.is_failure()))
}

fn accept(path: &PathBuf, now: &Baseline) -> Result<bool, String> {
    let before = if path.exists() {
        read(path)?
    } else {
        Baseline::default()
    };
    let rows = compare(&before, now, Comparable::between(&before, now));
    print!("{}{}", report::table(&rows), report::sketch_costs(now));
    fs::write(path, now.to_string()).map_err(|error| format!("{}: {error}", path.display()))?;
    eprintln!("accepted: {}", path.display());
    Ok(true)
}

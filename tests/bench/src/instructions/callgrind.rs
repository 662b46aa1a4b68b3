//! Runs the benchmarks twice: under callgrind to count instructions, and natively to count
//! allocations.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    num::NonZero,
    path::PathBuf,
    process::{Command, Output},
    sync::{Mutex, PoisonError},
    thread,
};

use super::baseline::BenchmarkCounts;

/// Callgrind counts inside this function of the program `counted`.
const COUNTED_FUNCTION: &str = "*only_this_is_counted*";
/// The prefix of callgrind's result.
const COLLECTED: &str = "Collected : ";

/// The benchmark programs.
pub(crate) struct Programs {
    pub(crate) folder: PathBuf,
    pub(crate) valgrind: Option<PathBuf>,
}

/// A line of the program `allocations`.
struct AllocationCounts {
    rounds: u64,
    counts: BenchmarkCounts,
}

impl Programs {
    /// Counts everything, on all cores: parallel runs do not affect the counts.
    pub(crate) fn count(&self) -> Result<BTreeMap<String, BenchmarkCounts>, String> {
        let allocated = self.allocations()?;
        let Some(valgrind) = &self.valgrind else {
            let counts = allocated.into_iter();
            return Ok(counts.map(|(name, work)| (name, work.counts)).collect());
        };
        let cores = thread::available_parallelism().map_or(1, NonZero::get);
        let waiting = Mutex::new(allocated.into_iter());
        let next = || {
            waiting
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .next()
        };
        let count_all = || {
            let each = std::iter::from_fn(next);
            each.map(|(name, work)| self.instructions(valgrind, name, &work))
                .collect()
        };
        thread::scope(|scope| {
            let threads: Vec<_> = (0..cores).map(|_| scope.spawn(count_all)).collect();
            let mut all = BTreeMap::new();
            for thread in threads {
                let counts: Result<Vec<_>, String> = thread
                    .join()
                    .map_err(|_| "a counting thread panicked".to_owned())?;
                all.extend(counts?);
            }
            Ok(all)
        })
    }

    fn allocations(&self) -> Result<BTreeMap<String, AllocationCounts>, String> {
        let output = succeed(&mut Command::new(self.folder.join("allocations")))?;
        let text = String::from_utf8_lossy(&output.stdout);
        let line = |line| parse_allocated(line).ok_or_else(|| format!("cannot read \"{line}\""));
        text.lines().map(line).collect()
    }

    /// Runs with an empty environment and a fixed path. Both lie at the top of the stack, whose
    /// alignment changes the cost of memory copies.
    fn instructions(
        &self,
        valgrind: &PathBuf,
        name: String,
        work: &AllocationCounts,
    ) -> Result<(String, BenchmarkCounts), String> {
        let mut command = Command::new(valgrind);
        command
            .env_clear()
            .current_dir(&self.folder)
            .args(["--tool=callgrind", "--callgrind-out-file=/dev/null"])
            .arg(format!("--toggle-collect={COUNTED_FUNCTION}"))
            .args(["./counted", &name]);
        let output = succeed(&mut command)?;
        let stderr = String::from_utf8_lossy(&output.stderr);
        let collected = parse_collected(&stderr).filter(|collected| *collected > 0);
        let collected = collected.ok_or_else(|| {
            format!(
                "callgrind counted no instructions for {name}: \
                {stderr}"
            )
        })?;
        let instructions = Some(collected / work.rounds);
        Ok((
            name,
            BenchmarkCounts {
                instructions,
                ..work.counts
            },
        ))
    }
}

fn succeed(command: &mut Command) -> Result<Output, String> {
    let program = command.get_program().to_owned();
    let failed = |what: &dyn std::fmt::Display| format!("{}: {what}", OsStr::display(&program));
    let output = command.output().map_err(|error| failed(&error))?;
    if output.status.success() {
        return Ok(output);
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(failed(&format!("{}\n{stderr}", output.status)))
}

/// Parses "name rounds allocations bytes".
fn parse_allocated(line: &str) -> Option<(String, AllocationCounts)> {
    let words: Vec<&str> = line.split(' ').collect();
    let [name, rounds, allocations, bytes] = *words else {
        return None;
    };
    let counts = BenchmarkCounts {
        instructions: None,
        allocations: allocations.parse().ok()?,
        allocated_bytes: bytes.parse().ok()?,
    };
    let rounds = rounds.parse().ok().filter(|rounds| *rounds > 0)?;
    Some((name.to_owned(), AllocationCounts { rounds, counts }))
}

fn parse_collected(stderr: &str) -> Option<u64> {
    let line = stderr
        .lines()
        .find_map(|line| Some(line.split_once(COLLECTED)?.1))?;
    line.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_count_is_parsed_from_the_output_of_callgrind() {
        let stderr = "==7== Events    : Ir\n==7== Collected : 123456\n==7== \n";
        assert_eq!(parse_collected(stderr), Some(123_456));
        assert_eq!(parse_collected("==7== Events    : Ir\n"), None);
    }

    #[test]
    fn only_valid_allocation_lines_are_parsed() {
        let (name, work) = parse_allocated("a/b/1 64 3 400").unwrap();
        assert_eq!((name.as_str(), work.rounds), ("a/b/1", 64));
        assert_eq!(
            (work.counts.allocations, work.counts.allocated_bytes),
            (3, 400)
        );
        for line in ["a 64 3", "a 0 3 400", "a 64 x 400"] {
            assert!(parse_allocated(line).is_none(), "{line}");
        }
    }
}

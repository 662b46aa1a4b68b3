//! Runs the suite section by section, and writes the report from the samples.

use std::{env, fmt::Write as _, fs, path::Path, process::Command, thread};

use serde::{Deserialize, Serialize};
use synced_tests::{Failure, Outcome, folder, godot::LAUNCHER_VARIABLE};

use super::{
    bench::{Bench, RunLength},
    samples::{Sample, csv},
    sections::{self, Chapter, Section},
};

/// All results of a run. The report is generated from these alone.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct BenchRun {
    /// A description of the machine, the versions and the time.
    machine: String,
    /// The command-line options.
    options: String,
    samples: Vec<Sample>,
    /// Remarks by section name, such as why a result is missing.
    remarks: Vec<(String, String)>,
}

/// The selection of measurements for a run.
#[derive(Debug, Clone)]
pub struct Suite {
    /// How thorough the run is.
    pub length: RunLength,
    /// The seed of the simulated networks.
    pub seed: u64,
    /// The names of the sections to run. If empty, all sections except the soak test run.
    pub only: Vec<String>,
    /// Whether to also run the 30-minute soak test.
    pub soak: bool,
}

/// The file name of the report.
pub const REPORT: &str = "report.md";
const SAMPLES: &str = "raw.csv";
const RUN: &str = "run.json";

const READING: &str = "\
Each figure is the median of its repetitions, with the range in parentheses. Repetitions are \
interleaved: all measurements run once before any is repeated, so background load affects them \
equally. *load* is the highest one-minute load average. *stall* is the longest time that an idle \
thread waited for the CPU, which limits the accuracy of latency measurements. Compare figures only \
within this report, because results vary between machines and days. `raw.csv` has the values of \
every repetition.";

impl Suite {
    /// Runs the sections, and writes the report and samples to `out` after each one. A failing
    /// section does not stop the others.
    ///
    /// # Errors
    /// Fails if a section name is unknown or the output cannot be written. Also fails at the end if
    /// any section has failed.
    pub fn run(&self, out: &Path, progress: &mut dyn FnMut(&str)) -> Outcome {
        let mut run = BenchRun {
            machine: machine(),
            options: env::args().skip(1).collect::<Vec<_>>().join(" "),
            ..BenchRun::default()
        };
        progress(&run.machine);
        let mut failures = Vec::new();
        for section in self.sections()? {
            let mut bench = Bench::new(section.name, self.length, self.seed, progress);
            let outcome = (section.measure)(&mut bench);
            if let Err(failure) = outcome {
                bench.remark(format!(
                    "The measurement did not finish: {}",
                    first_line(&failure)
                ));
                failures.push(format!("{}: {failure}", section.name));
            }
            let (samples, remarks) = bench.finish();
            run.samples.extend(samples);
            run.remarks.extend(
                remarks
                    .into_iter()
                    .map(|remark| (section.name.to_owned(), remark)),
            );
            run.publish(out)?;
            write(
                &out.join(RUN),
                &serde_json::to_string(&run).map_err(|error| Failure::new(error.to_string()))?,
            )?;
        }
        if failures.is_empty() {
            return Ok(());
        }
        Err(Failure::new("some sections could not be measured").with("why", &failures.join("\n")))
    }

    fn sections(&self) -> Outcome<Vec<Section>> {
        let names = sections::ALL.map(|section| section.name);
        if let Some(unknown) = self
            .only
            .iter()
            .find(|name| !names.contains(&name.as_str()))
        {
            let names = names.join(", ");
            return Err(Failure::new(format!(
                "unknown section {unknown}; the sections are {names}"
            )));
        }
        let is_wanted = |section: &Section| {
            let is_named = self.only.iter().any(|name| name == section.name);
            let is_default = if section.name == sections::SOAK {
                self.soak
            } else {
                self.only.is_empty()
            };
            is_named || is_default
        };
        Ok(sections::ALL.into_iter().filter(is_wanted).collect())
    }
}

/// The first line of a failure, without this machine's repository path.
fn first_line(failure: &Failure) -> String {
    let text = failure.to_string();
    let repository = format!("{}/", folder::repository().display());
    text.lines()
        .next()
        .unwrap_or_default()
        .replace(&repository, "")
}

impl BenchRun {
    /// Loads the run from a folder.
    ///
    /// # Errors
    /// Fails if the folder contains no run, or one in an incompatible format.
    pub fn load(folder: &Path) -> Outcome<Self> {
        let path = folder.join(RUN);
        let text = fs::read_to_string(&path).map_err(Failure::of(format!(
            "{}: run scripts/bench first",
            path.display()
        )))?;
        serde_json::from_str(&text).map_err(|error| {
            Failure::new(format!(
                "{}: {error}: the file is from another version; run the benchmark again",
                path.display()
            ))
        })
    }

    /// Writes the report, charts and samples into a folder.
    ///
    /// # Errors
    /// Fails if a file cannot be written or a chart cannot be rendered.
    pub fn publish(&self, folder: &Path) -> Outcome {
        folder::make(folder)?;
        let chapters = sections::ALL.iter().filter_map(|section| {
            let samples = self
                .samples
                .iter()
                .filter(|sample| sample.section == section.name);
            let samples: Vec<_> = samples.cloned().collect();
            let is_measured =
                !samples.is_empty() || self.remarks.iter().any(|(name, _)| name == section.name);
            is_measured.then(|| Ok((section.name, (section.chapter)(&samples)?)))
        });
        let chapters: Vec<(&str, Chapter)> = chapters.collect::<Outcome<_>>()?;
        write(&folder.join(REPORT), &self.report(&chapters))?;
        write(&folder.join(SAMPLES), &csv(&self.samples))?;
        let mut charts = chapters.iter().flat_map(|(_, chapter)| &chapter.charts);
        charts.try_for_each(|chart| write(&folder.join(chart.file), &chart.svg))
    }

    fn report(&self, chapters: &[(&str, Chapter)]) -> String {
        let Self {
            machine, options, ..
        } = self;
        let made_by = format!("scripts/bench {options}");
        let mut text = format!(
            "# SyncedNode benchmark report\n\n{machine}\n\nGenerated by `{}`.\n\n## Targets\n\n",
            made_by.trim_end()
        );
        text += "| | measured | target | |\n|---|---|---|---|\n";
        for target in chapters.iter().flat_map(|(_, chapter)| &chapter.targets) {
            let _ = writeln!(text, "{target}");
        }
        let _ = write!(text, "\n## How to read the figures\n\n{READING}\n");
        for (name, chapter) in chapters {
            let _ = write!(text, "\n## {}\n\n{}\n", chapter.title, chapter.text.trim());
            for (_, remark) in self.remarks.iter().filter(|(section, _)| section == name) {
                let _ = write!(text, "\nNote: {remark}\n");
            }
            for chart in &chapter.charts {
                let _ = write!(text, "\n![{}]({})\n", chart.title, chart.file);
            }
        }
        text
    }
}

fn write(path: &Path, text: &str) -> Outcome {
    fs::write(path, text).map_err(Failure::of(format!("cannot write {}", path.display())))
}

/// Describes the processor, system, versions and time in one line.
fn machine() -> String {
    let value = |path, key| {
        let text = fs::read_to_string(path).unwrap_or_default();
        let line = text
            .lines()
            .find_map(|line| line.strip_prefix(key).map(str::to_owned));
        line.unwrap_or_default()
            .trim_start_matches([':', '\t', ' '])
            .to_owned()
    };
    let output = |program: &str, arguments: &[&str]| {
        let output = Command::new(program)
            .args(arguments)
            .current_dir(folder::repository())
            .output();
        let text = output.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned());
        text.unwrap_or_default()
    };
    let godot = env::var(LAUNCHER_VARIABLE).unwrap_or_default();
    let memory_kb = value("/proc/meminfo", "MemTotal").replace(" kB", "");
    format!(
        "{}, {} cores, {:.0} GB; Linux {}; Godot {}; commit {}; {}",
        value("/proc/cpuinfo", "model name"),
        thread::available_parallelism().map_or(0, usize::from),
        memory_kb.parse().unwrap_or(0.0) / 1e6,
        value("/proc/sys/kernel/osrelease", ""),
        output(&godot, &["--version"]),
        output("git", &["describe", "--always", "--dirty", "--exclude=*"]),
        output("date", &["-u", "+%Y-%m-%d %H:%M UTC"]),
    )
}

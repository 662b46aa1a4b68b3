//! Runs the suite section by section, and writes the report from the samples.

use std::{
    env,
    fmt::Write as _,
    fs,
    panic::{self, AssertUnwindSafe},
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use synced_harness::{
    Failure, Outcome, folder,
    godot::LAUNCHER_VARIABLE,
    quotes::{self, DEFINITIONS, PUBLISHED, QuotedFigures, SAMPLES},
};

use super::{
    bench::{Bench, RunLength},
    chart::Chart,
    overview,
    samples::{Sample, csv, table},
    section::{Chapter, Section},
};
use crate::{hand_motion::HandMotion, sections};

/// All results of a run. The report is generated from these alone.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct BenchRun {
    /// A description of the machine, the versions and the time.
    machine: String,
    /// Whether every section was measured at full length, with an optimized build.
    is_full: bool,
    samples: Vec<Sample>,
    /// Remarks by section name, such as why a result is missing.
    remarks: Vec<(String, String)>,
}

/// The selection of measurements for a run.
#[derive(Debug, Clone)]
pub(crate) struct Suite {
    /// How thorough the run is.
    pub(crate) length: RunLength,
    /// The seed of the simulated networks.
    pub(crate) seed: u64,
    /// The names of the sections to run. If empty, all sections except the soak test run.
    pub(crate) only: Vec<String>,
    /// The folder with the results of `scripts/soak`, to be shown in the report.
    pub(crate) soak: Option<PathBuf>,
    pub(crate) motion: HandMotion,
}

/// The file name of the report.
pub(crate) const REPORT: &str = "report.md";
const RUN: &str = "run.json";

const READING: &str = "\
Each figure is the median of its repetitions, with the range in parentheses. Repetitions are \
interleaved: all measurements run once before any is repeated, so background load affects them \
equally. p50 is the median of single events, and p99 their 99th percentile. *load* is the highest \
one-minute load average. *stall* is the longest time that an idle \
thread waited for the CPU, which limits the accuracy of latency measurements. Compare figures only \
within this report, because results vary between machines and days. `raw.csv` has the values of \
every repetition.

Some chapters repeat a measurement up to twice if its stall exceeded 30 ms or the clock was set. \
They use the least disturbed attempt, whatever its result, and list the others under *Repeated \
measurements*. A chapter that was measured again as a whole ends with its *Earlier result*.";

impl Suite {
    /// Runs the sections, and writes the report and samples to `out` after each one. A failing
    /// section does not stop the others. The other sections of an `earlier` run are kept.
    ///
    /// # Errors
    /// Fails if a section name is unknown or the output cannot be written. Also fails at the end if
    /// any section has failed.
    pub(crate) fn run(
        &self,
        earlier: Option<BenchRun>,
        out: &Path,
        progress: &mut dyn FnMut(&str),
    ) -> Outcome {
        let machine = machine();
        progress(&machine);
        let mut run = earlier.unwrap_or_else(|| BenchRun {
            machine: machine.clone(),
            is_full: true,
            ..BenchRun::default()
        });
        let mut failures = Vec::new();
        for section in self.sections()? {
            let (name, time_max) = (section.name, Duration::from_secs(section.seconds));
            let soak = self.soak.clone();
            progress(&format!(
                "{name}: about {} s in a full run",
                section.seconds
            ));
            let mut bench = Bench::new(
                (name, time_max),
                self.length,
                self.seed,
                soak,
                self.motion.clone(),
                progress,
            );
            if let Err(failure) = measure(section, &mut bench) {
                bench.remark(format!(
                    "**A measurement failed:** {}",
                    first_line(&failure)
                ));
                bench.progress(&format!("{name} failed: {failure}"));
                failures.push(format!("{name}: {}", first_line(&failure)));
            }
            if name != sections::SOAK {
                run.is_full &= self.length == RunLength::Full && !cfg!(debug_assertions);
                if machine != run.machine {
                    bench.remark(format!("This chapter was measured separately. {machine}"));
                }
            }
            let (samples, remarks) = bench.finish();
            run.replace(name, samples, remarks);
            let json =
                serde_json::to_string(&run).map_err(|error| Failure::new(error.to_string()))?;
            folder::make(out)?;
            write(&out.join(RUN), &json)?;
            if let Err(failure) = run.write(out) {
                failures.push(format!("{name}: {failure}"));
            }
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
                self.soak.is_some()
            } else {
                self.only.is_empty()
            };
            is_named || is_default
        };
        Ok(sections::ALL.into_iter().filter(is_wanted).collect())
    }
}

/// Runs a section. Clients and virtual servers run in this process, and a panic in one of them must
/// not end the other sections.
fn measure(section: Section, bench: &mut Bench<'_>) -> Outcome {
    panic::catch_unwind(AssertUnwindSafe(|| (section.measure)(bench)))
        .unwrap_or_else(|_| Err(Failure::new("the measurement panicked")))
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
    pub(crate) fn load(folder: &Path) -> Outcome<Self> {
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

    /// Sets a section's results. Its earlier results stay in its remarks, so that measuring again
    /// cannot hide them.
    fn replace(&mut self, name: &str, samples: Vec<Sample>, mut remarks: Vec<String>) {
        let earlier: Vec<_> = self
            .samples
            .extract_if(.., |sample| sample.section == name)
            .collect();
        let earlier_remarks: Vec<_> = self
            .remarks
            .extract_if(.., |(section, _)| section == name)
            .collect();
        let was_measured = !earlier.is_empty() || !earlier_remarks.is_empty();
        if was_measured && name == sections::SOAK && table(&earlier) == table(&samples) {
            // The same soak test was imported again.
            remarks.clear();
        } else if was_measured {
            remarks.push("**Earlier result.** The run above has replaced this one.".to_owned());
            remarks.extend((!earlier.is_empty()).then(|| table(&earlier).trim_end().to_owned()));
        }
        self.samples.extend(samples);
        let remarks = remarks.into_iter().map(|remark| (name.to_owned(), remark));
        self.remarks.extend(remarks.chain(earlier_remarks));
    }

    /// Replaces the repository's report, and updates every figure that the documentation quotes.
    ///
    /// # Errors
    /// Fails without a change if the run was not a full one, or lacks a figure that can be quoted.
    /// Also fails if a file cannot be written.
    pub(crate) fn publish(&self) -> Outcome {
        if !self.is_full {
            return Err(Failure::new(
                "only a full run can be published: run scripts/bench without --quick or --smoke",
            ));
        }
        // Provisional values end with this report.
        let old = quotes::read(DEFINITIONS)?;
        let lines = old
            .lines()
            .enumerate()
            .map(|(index, line)| match line.rsplit_once(',') {
                Some((definition, _)) if index > 0 => format!("{definition},\n"),
                _ => format!("{line}\n"),
            });
        let definitions: String = lines.collect();
        let figures = QuotedFigures::new(&definitions, &csv(&self.samples)).map_err(|failure| {
            failure.with(
                "what to do",
                "run scripts/bench --keep --only SECTION, or remove these lines and their quotes",
            )
        })?;
        let chapters = self.chapters()?;
        let anchor = |section: &str| {
            let (_, chapter) = chapters.iter().find(|(name, _)| *name == section)?;
            Some(
                chapter
                    .title
                    .to_lowercase()
                    .replace(',', "")
                    .replace(' ', "-"),
            )
        };
        let mut files = vec![(folder::repository().join(DEFINITIONS), definitions)];
        for (path, page) in quotes::pages()? {
            let updated = figures.update(&page, anchor)?;
            files.extend((updated != page).then_some((path, updated)));
        }
        files
            .iter()
            .try_for_each(|(path, text)| write(path, text))?;
        let published = folder::repository().join(PUBLISHED);
        fs::remove_dir_all(&published).map_err(Failure::of(published.display()))?;
        self.write(&published)
    }

    /// Writes the report, charts and samples into a folder.
    ///
    /// # Errors
    /// Fails if a file cannot be written or a chart cannot be rendered.
    pub(crate) fn write(&self, folder: &Path) -> Outcome {
        folder::make(folder)?;
        let (overview, chapters) = (overview::charts(&self.samples), self.chapters()?);
        write(&folder.join(REPORT), &self.report(&overview, &chapters))?;
        write(&folder.join(SAMPLES), &csv(&self.samples))?;
        let charts = chapters.iter().flat_map(|(_, chapter)| &chapter.charts);
        let mut charts = charts.chain(overview.iter().map(|(chart, _)| chart));
        charts.try_for_each(|chart| write(&folder.join(chart.file), &chart.svg))
    }

    /// The chapters of the measured sections, with the sections' names.
    fn chapters(&self) -> Outcome<Vec<(&'static str, Chapter)>> {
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
        chapters.collect()
    }

    fn report(&self, overview: &[(Chart, &str)], chapters: &[(&str, Chapter)]) -> String {
        let image = |chart: &Chart| format!("\n![{}]({})\n", chart.title, chart.file);
        let mut text = format!(
            "# Benchmarks\n\n{} Servers and players share this machine. `scripts/bench` in \
             SyncedNode's repository writes this page.\n",
            self.machine
        );
        if !self.is_full {
            text += "\n**This run was shortened or not optimized. Do not rely on its figures.**\n";
        }
        for (chart, about) in overview {
            let _ = writeln!(text, "{}", format!("{}\n{about}", image(chart)).trim_end());
        }
        let targets = || chapters.iter().flat_map(|(_, chapter)| &chapter.targets);
        let _ = write!(
            text,
            "\n## Targets\n\nThe project has set itself these targets, some of them stricter than \
             the design. This run meets {} of {}.\n\n| | measured | target | \
             |\n|---|---|---|---|\n",
            targets().filter(|target| target.is_met()).count(),
            targets().count()
        );
        for target in targets() {
            let _ = writeln!(text, "{target}");
        }
        let _ = write!(text, "\n## How to read the figures\n\n{READING}\n");
        for (name, chapter) in chapters {
            let _ = write!(text, "\n## {}\n\n{}\n", chapter.title, chapter.text.trim());
            text.extend(chapter.charts.iter().map(image));
            for (_, remark) in self.remarks.iter().filter(|(section, _)| section == name) {
                let _ = write!(text, "\n{remark}\n");
            }
        }
        text
    }
}

fn write(path: &Path, text: &str) -> Outcome {
    fs::write(path, text).map_err(Failure::of(format!("cannot write {}", path.display())))
}

/// Describes the commit, time, processor, system and versions in one sentence.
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
    let is_clean = output("git", &["status", "--porcelain"]).is_empty();
    format!(
        "Measured at commit `{}`{} on {}: {}, {} cores, {:.0} GB, Linux {}, Godot {}.",
        output("git", &["rev-parse", "--short=10", "HEAD"]),
        if is_clean {
            ""
        } else {
            " **with uncommitted changes**"
        },
        output("date", &["-u", "+%Y-%m-%d at %H:%M UTC"]),
        value("/proc/cpuinfo", "model name"),
        thread::available_parallelism().map_or(0, usize::from),
        memory_kb.parse().unwrap_or(0.0) / 1e6,
        value("/proc/sys/kernel/osrelease", ""),
        output(&godot, &["--version"]),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::samples::{RunSettings, tests::measured};

    #[test]
    fn a_chapter_that_is_measured_again_keeps_every_earlier_result() {
        let result = |value| measured(&[("live", &RunSettings::default(), "mean", value)]);
        let mut run = BenchRun::default();
        run.replace("crowd", Vec::new(), vec!["It failed.".to_owned()]);
        run.replace("crowd", result(111.0), Vec::new());
        run.replace("crowd", result(222.0), Vec::new());
        assert_eq!(run.samples, result(222.0));
        let report = run.report(&[], &[("crowd", Chapter::default())]);
        let earlier: Vec<_> = report.split("**Earlier result.**").skip(1).collect();
        assert!(
            earlier[0].contains("| live | 111 |") && earlier[1].contains("It failed."),
            "{report}"
        );
    }
}

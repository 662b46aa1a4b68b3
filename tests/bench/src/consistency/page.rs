//! The page with the results. Every figure and every verdict on it is computed from the trials.

use std::f64::consts::{LN_2, TAU};

use synced_harness::Outcome;
use synced_protocol::{sketch::Epsilon, time::Micros};

use super::{
    cluster::{
        Cut, Delivery, LAYOUTS, LOADS, MARGIN, PARTITION, PATIENCE, PLAYER_LINK, Trial,
        WRITE_INTERVAL, milliseconds, round_trip,
    },
    experiment::Experiment,
    latencies::{Latencies, mean},
    player::{NODES_PER_WRITER, PATHS, WRITERS},
};
use crate::report::chart::Chart;

/// The text, in which each `{name}` is replaced.
const TEMPLATE: &str = include_str!("page.md.in");
/// The claimed reduction of the 99th percentile.
const TAIL_GAIN: f64 = 0.4;
/// A deviation counts as smaller only if it is smaller by this share.
const SPREAD_GAIN: f64 = 0.05;
/// The relative error within which the model of convergence counts as right.
const MODEL_TOLERANCE: f64 = 0.25;
/// The greatest Kolmogorov-Smirnov distance at which a distribution counts as normal.
const NORMAL_TOLERANCE: f64 = 0.05;
/// The 99th percentile of the standard normal distribution.
const NORMAL_P99: f64 = 2.326;
const BIN_MS: f64 = 4.0;
const BINS: u32 = 60;
/// The span of writes for each point of a timeline.
const WINDOW: Micros = Micros::from_millis(250);

#[derive(PartialEq, Eq)]
pub(crate) struct Page {
    text: String,
    charts: Vec<Chart>,
}

/// Formats the verdict on a claim that was tested in several cases.
fn verdict(cases: &[bool]) -> String {
    match (cases.iter().filter(|holds| **holds).count(), cases.len()) {
        (0, _) => "**Does not hold**".to_owned(),
        (held, all) if held == all => "**Holds**".to_owned(),
        (held, all) => format!("**Does not hold** in general, only in {held} of {all} cases"),
    }
}

const fn yes_or_no(holds: bool) -> &'static str {
    if holds { "yes" } else { "no" }
}

fn percent(share: f64) -> String {
    format!("{:.0}%", 100.0 * share)
}

fn range(values: &[f64], format: impl Fn(f64) -> String) -> String {
    let [low, high] =
        [f64::min, f64::max].map(|pick| format(values.iter().copied().fold(f64::NAN, pick)));
    format!("{low} to {high}")
}

fn by_path(trial: &Trial, filter: impl Fn(&Delivery) -> bool) -> [Latencies; 2] {
    trial
        .deliveries
        .each_ref()
        .map(|deliveries| Latencies::new(deliveries, &filter))
}

/// Whether a write was made during the partition. Without one, all writes count.
fn is_counted(cut: Cut, delivery: &Delivery) -> bool {
    cut == Cut::Nothing || (MARGIN..MARGIN + PARTITION).contains(&delivery.written)
}

/// Returns the rows of a trial: its name, and whether the players who were cut off count.
fn cases(trial: &Trial) -> Vec<(&Trial, String, bool)> {
    match trial.cut {
        Cut::Site => vec![
            (
                trial,
                format!("site with {} players", trial.recoveries.len()),
                true,
            ),
            (trial, "site, majority side".to_owned(), false),
        ],
        Cut::Servers => vec![(trial, "servers".to_owned(), true)],
        _ => vec![(trial, "none".to_owned(), true)],
    }
}

impl Page {
    pub(crate) fn new(experiment: &Experiment) -> Outcome<Self> {
        let mut page = Self {
            text: TEMPLATE.to_owned(),
            charts: Vec::new(),
        };
        let calm = by_path(&experiment.setups[0].1[0], |_| true);
        page.describe(experiment);
        page.compare_paths(experiment);
        page.draw_timelines(&experiment.setups[0].1)?;
        page.fit_normal(&calm)?;
        page.test_model(experiment)?;
        page.test_bound(experiment, &calm[0]);
        Ok(page)
    }

    /// Returns the name and the contents of each file, where the text has the name `name`.
    pub(crate) fn files(&self, name: &'static str) -> impl Iterator<Item = (&'static str, &str)> {
        self.charts
            .iter()
            .map(|chart| (chart.file, &*chart.svg))
            .chain([(name, &*self.text)])
    }

    fn fill(&mut self, name: &str, value: impl ToString) {
        self.text = self
            .text
            .replace(&format!("{{{name}}}"), &value.to_string());
    }

    fn add_chart(&mut self, chart: Chart) {
        self.fill(chart.file, format!("![{}]({})", chart.title, chart.file));
        self.charts.push(chart);
    }

    fn describe(&mut self, experiment: &Experiment) {
        self.fill("seed", experiment.seed);
        self.fill("replicas", experiment.replicas);
        self.fill("writers", WRITERS);
        self.fill("nodes", WRITERS * NODES_PER_WRITER);
        self.fill("write_ms", milliseconds(WRITE_INTERVAL));
        self.fill("sparse_ms", milliseconds(WRITE_INTERVAL) * WRITERS as f64);
        self.fill("stream_writes", LOADS[1].writes_per_turn);
        self.fill("partition_s", PARTITION.as_secs_f64());
        self.fill("patience_s", PATIENCE.as_secs_f64());
        self.fill("round_ms", milliseconds(round_trip(PLAYER_LINK)));
        for (name, share) in [
            ("tail_gain", TAIL_GAIN),
            ("spread_gain", SPREAD_GAIN),
            ("model_tolerance", MODEL_TOLERANCE),
            ("normal_tolerance", NORMAL_TOLERANCE),
        ] {
            self.fill(name, percent(share));
        }
        let servers = LAYOUTS.iter().map(|layout| {
            (
                format!(
                    "Servers in {}, with a tick of {} ms",
                    layout.name,
                    milliseconds(layout.tick)
                ),
                layout.link,
            )
        });
        let links = [("Player and server".to_owned(), PLAYER_LINK)]
            .into_iter()
            .chain(servers);
        let rows = links.map(|(name, link)| {
            format!(
                "| {name} | {} ms | {} ms | {}% |",
                milliseconds(link.delay),
                milliseconds(link.delay_mean),
                f64::from(link.loss_ppm) / 1e4
            )
        });
        self.fill("links", rows.collect::<Vec<_>>().join("\n"));

        let compared = experiment.setups.iter().flat_map(|(_, trials)| trials);
        let trials: Vec<_> = compared
            .chain(experiment.epsilons.iter().map(|(_, trial)| trial))
            .collect();
        let deliveries = || {
            trials
                .iter()
                .flat_map(|trial| trial.deliveries.iter().flatten())
        };
        let (lost, diverged) = (
            deliveries().filter(|delivery| delivery.is_lost).count(),
            trials.iter().map(|trial| trial.diverged).sum::<usize>(),
        );
        self.fill("eventual_verdict", verdict(&[lost == 0 && diverged == 0]));
        let evidence = format!(
            "{lost} of {} deliveries never arrived, and {diverged} replicas differed in the end",
            deliveries().count()
        );
        self.fill("eventual_evidence", evidence);
    }

    fn compare_paths(&mut self, experiment: &Experiment) {
        let (mut tail_rows, mut other_rows, mut tails, mut spreads) =
            (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for ((layout, load), trials) in &experiment.setups {
            for (trial, partition, is_everyone) in trials.iter().flat_map(cases) {
                let [live, quorum] = by_path(trial, |delivery| {
                    is_counted(trial.cut, delivery) && (is_everyone || !delivery.is_cut_off)
                });
                let case = format!("| {} | {} | {partition} |", layout.name, load.name);
                let both =
                    |of: fn(&Latencies) -> f64| format!("{:.0} | {:.0}", of(&live), of(&quorum));
                let (tail, spread) = (
                    live.percentile(99) / quorum.percentile(99),
                    live.sigma / quorum.sigma,
                );
                let is_narrower =
                    (trial.cut != Cut::Nothing).then_some(spread <= 1.0 - SPREAD_GAIN);
                tails.push((load.name, tail));
                spreads.extend(is_narrower.map(|_| (load.name, spread)));
                tail_rows.push(format!(
                    "{case} {} | {} | {} | {} | {} | {} |",
                    both(|latencies| latencies.percentile(99)),
                    percent(tail),
                    yes_or_no(tail <= 1.0 - TAIL_GAIN),
                    both(|latencies| latencies.sigma),
                    percent(spread),
                    is_narrower.map_or("", yes_or_no)
                ));
                other_rows.push(format!(
                    "{case} {} | {} | {} | {} | {} |",
                    both(|latencies| latencies.percentile(50)),
                    both(|latencies| latencies.mean),
                    percent(live.superseded),
                    percent(quorum.superseded),
                    both(|latencies| latencies.lost as f64)
                ));
            }
        }
        self.fill("tail_rows", tail_rows.join("\n"));
        self.fill("other_rows", other_rows.join("\n"));
        for (name, ratios, gain) in [("tail", tails, TAIL_GAIN), ("spread", spreads, SPREAD_GAIN)] {
            let holds = |(_, ratio): &(_, f64)| *ratio <= 1.0 - gain;
            let by_load = LOADS.map(|load| {
                let cases: Vec<_> = ratios
                    .iter()
                    .copied()
                    .filter(|(name, _)| *name == load.name)
                    .collect();
                let values: Vec<_> = cases.iter().map(|(_, ratio)| *ratio).collect();
                format!(
                    "Load *{}*: holds in {} of {} cases, with ratios of {}",
                    load.name,
                    cases.iter().filter(|case| holds(case)).count(),
                    cases.len(),
                    range(&values, percent)
                )
            });
            self.fill(
                &format!("{name}_verdict"),
                verdict(&ratios.iter().map(holds).collect::<Vec<_>>()),
            );
            self.fill(&format!("{name}_evidence"), by_load.join(". "));
        }
    }

    fn draw_timelines(&mut self, trials: &[Trial]) -> Outcome {
        for trial in trials {
            let (names, sides): (_, &[_]) = match trial.cut {
                Cut::Site => (
                    ("consistency_site.svg", "A site is cut off"),
                    &[(", all players", true), (", majority side", false)],
                ),
                Cut::Servers => (
                    (
                        "consistency_servers.svg",
                        "The leader and one follower are cut off",
                    ),
                    &[("", true)],
                ),
                _ => continue,
            };
            let mut lines = Vec::new();
            for (side, is_everyone) in sides {
                for (path, deliveries) in PATHS.iter().zip(&trial.deliveries) {
                    let points = (0..(MARGIN + PARTITION + MARGIN).0 / WINDOW.0).map(|window| {
                        let latencies = Latencies::new(deliveries, |delivery| {
                            delivery.written.0 / WINDOW.0 == window
                                && (*is_everyone || !delivery.is_cut_off)
                        });
                        (
                            (window as f64 + 0.5) * WINDOW.as_secs_f64() - MARGIN.as_secs_f64(),
                            latencies.percentile(99),
                        )
                    });
                    lines.push((format!("{path}{side}"), points.collect()));
                }
            }
            self.add_chart(Chart::linear(
                names,
                (
                    "Time of the write since the start of the partition (s)",
                    "p99 of latency (ms)",
                ),
                lines,
            )?);
        }
        Ok(())
    }

    fn fit_normal(&mut self, paths: &[Latencies; 2]) -> Outcome {
        let (mut lines, mut rows, mut distances) = (Vec::new(), Vec::new(), Vec::new());
        for (path, latencies) in PATHS.iter().zip(paths) {
            let histogram = |below: fn(&Latencies, f64) -> f64| {
                let starts = (0..BINS).map(|bin| f64::from(bin) * BIN_MS);
                starts
                    .map(|start| {
                        (
                            start + BIN_MS / 2.0,
                            100.0 * (below(latencies, start + BIN_MS) - below(latencies, start))
                                / BIN_MS,
                        )
                    })
                    .collect()
            };
            lines.push((
                format!("{path}, measured"),
                histogram(Latencies::share_below),
            ));
            lines.push((
                format!("{path}, fitted normal"),
                histogram(Latencies::normal_share_below),
            ));
            let distance = latencies.distance_from_normal();
            rows.push(format!(
                "| {path} | {:.1} | {:.1} | {:.0} | {:.0} | {} |",
                latencies.mean,
                latencies.sigma,
                latencies.percentile(99),
                latencies.mean + NORMAL_P99 * latencies.sigma,
                percent(distance)
            ));
            distances.push(distance);
        }
        self.fill("normal_rows", rows.join("\n"));
        self.fill(
            "normal_verdict",
            verdict(
                &distances
                    .iter()
                    .map(|distance| *distance <= NORMAL_TOLERANCE)
                    .collect::<Vec<_>>(),
            ),
        );
        self.fill("normal_range", range(&distances, percent));
        self.add_chart(Chart::linear(
            ("consistency_latency.svg", "Latency without a partition"),
            ("Latency (ms)", "Deliveries (% per ms)"),
            lines,
        )?);
        Ok(())
    }

    fn test_model(&mut self, experiment: &Experiment) -> Outcome {
        let column = |of: &dyn Fn(Epsilon, &Trial) -> f64| -> Vec<f64> {
            experiment
                .epsilons
                .iter()
                .map(|(epsilon, trial)| of(*epsilon, trial))
                .collect()
        };
        let round = milliseconds(round_trip(PLAYER_LINK));
        let bits = column(&|epsilon, _| epsilon.bits().into());
        let healing = column(&|_, trial| {
            mean(
                trial
                    .recoveries
                    .iter()
                    .map(|recovery| recovery.since_healing),
            )
        });
        let connecting = column(&|_, trial| {
            mean(
                trial
                    .recoveries
                    .iter()
                    .map(|recovery| recovery.since_connecting),
            )
        });
        let shares = column(&|epsilon, _| f64::from(epsilon.bits()) * LN_2 * round);
        let stale = column(&|epsilon, trial| {
            trial.recoveries.len() as f64 * f64::from(epsilon.bits()) * LN_2 * round
        });
        // The least-squares multiple of log(1/epsilon), which covers any unit and any P(i).
        let fit = |measured: &[f64]| -> Vec<f64> {
            let dot = |other: &[f64]| bits.iter().zip(other).map(|(a, b)| a * b).sum::<f64>();
            bits.iter()
                .map(|row_bits| row_bits * dot(measured) / dot(&bits))
                .collect()
        };
        let mut error = f64::INFINITY;
        for measured in [&healing, &connecting] {
            for model in [&shares, &stale, &fit(measured)] {
                let errors = model
                    .iter()
                    .zip(measured)
                    .map(|(model, measured)| (model / measured - 1.0).abs());
                error = error.min(errors.fold(0.0, f64::max));
            }
        }
        self.fill("model_verdict", verdict(&[error <= MODEL_TOLERANCE]));
        self.fill("model_error", percent(error));
        self.fill("model_measured", range(&healing, |ms| format!("{ms:.0}")));
        self.fill("model_predicted", range(&shares, |ms| format!("{ms:.0}")));
        let fitted = fit(&healing);
        let rows = experiment
            .epsilons
            .iter()
            .enumerate()
            .map(|(row, (epsilon, trial))| {
                let slowest = trial
                    .recoveries
                    .iter()
                    .map(|recovery| recovery.since_healing)
                    .fold(0.0, f64::max);
                let times = [
                    healing[row],
                    slowest,
                    connecting[row],
                    shares[row],
                    stale[row],
                    fitted[row],
                ]
                .map(|value| format!("{value:.0}"));
                format!(
                    "| 2^-{} | {} | {} | {} | {} |",
                    epsilon.bits(),
                    times.join(" | "),
                    trial.recoveries.len(),
                    trial.patches,
                    trial.snapshots
                )
            });
        self.fill("model_rows", rows.collect::<Vec<_>>().join("\n"));
        let lines = [
            ("measured, since healing", &healing),
            ("measured, since connecting", &connecting),
            ("model, reading A", &shares),
            ("model, best fit", &fitted),
        ];
        let lines = lines.map(|(name, times)| {
            (
                name.to_owned(),
                bits.iter().copied().zip(times.iter().copied()).collect(),
            )
        });
        self.add_chart(Chart::linear(
            (
                "consistency_convergence.svg",
                "Convergence after a partition",
            ),
            ("log2(1/epsilon)", "Mean time (ms)"),
            lines.into(),
        )?);
        Ok(())
    }

    fn test_bound(&mut self, experiment: &Experiment, live: &Latencies) {
        let [seconds, millis] = [1e-3, 1.0].map(|unit| {
            ((live.mean + live.sigma) * unit / (TAU * experiment.replicas as f64)).sqrt()
        });
        let rows = experiment.epsilons.iter().map(|(epsilon, trial)| {
            let probability = epsilon.probability();
            format!(
                "| 2^-{} = {probability:.1e} | {} | {} | {} |",
                epsilon.bits(),
                yes_or_no(probability < seconds),
                yes_or_no(probability < millis),
                yes_or_no(trial.diverged == 0)
            )
        });
        self.fill("bound_rows", rows.collect::<Vec<_>>().join("\n"));
        self.fill(
            "bound_verdict",
            verdict(&[Epsilon::DEFAULT.probability() < seconds]),
        );
        self.fill(
            "default_epsilon",
            format!("{:.1e}", Epsilon::DEFAULT.probability()),
        );
        self.fill("bound_s", format!("{seconds:.4}"));
        self.fill("bound_ms", format!("{millis:.2}"));
        self.fill("mu", format!("{:.4}", live.mean / 1e3));
        self.fill("sigma", format!("{:.4}", live.sigma / 1e3));
    }
}

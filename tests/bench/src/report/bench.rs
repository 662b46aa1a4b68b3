//! The measurement harness for the report's sections. It interleaves repetitions, and reruns any
//! repetition that was disturbed by other load on the machine.

use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use synced_harness::{
    Outcome,
    meter::{Surroundings, Watch},
};

use super::samples::{RunSettings, Sample, table};
use crate::hand_motion::HandMotion;

/// How thorough a run is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunLength {
    /// Everything, three times where it is repeated.
    Full,
    /// The most informative measurements, twice.
    Quick,
    /// A smoke test, whose figures mean nothing.
    Smallest,
}

/// The maximum number of attempts per repetition if the measurement is disturbed.
const ATTEMPTS_MAX: usize = 3;
/// The longest scheduling delay of an idle thread in an undisturbed measurement.
const STALL_MS_MAX: f64 = 30.0;
/// The largest step of the system clock that is tolerated while timestamps from several processes
/// are compared.
const CLOCK_SET_MS_MAX: f64 = 2.0;

/// The values of one measurement, and the machine's state during it.
type Attempt = (Vec<Sample>, Surroundings);

/// Measures one section.
pub(crate) struct Bench<'a> {
    /// How thorough the run is.
    length: RunLength,
    /// The seed of the simulated networks.
    seed: u64,
    section: &'static str,
    began: Instant,
    /// The time within which repetitions must end.
    time_max: Duration,
    /// The folder with the results of the soak test.
    soak: Option<PathBuf>,
    motion: HandMotion,
    /// The samples measured so far.
    samples: Vec<Sample>,
    /// The samples of the attempts that a less disturbed one has replaced.
    discarded: Vec<Sample>,
    /// Remarks for the section's chapter.
    remarks: Vec<String>,
    progress: &'a mut dyn FnMut(&str),
}

impl<'a> Bench<'a> {
    /// Creates a harness for the section with this name and time limit.
    pub(crate) fn new(
        (section, time_max): (&'static str, Duration),
        length: RunLength,
        seed: u64,
        soak: Option<PathBuf>,
        motion: HandMotion,
        progress: &'a mut dyn FnMut(&str),
    ) -> Self {
        Self {
            length,
            seed,
            section,
            began: Instant::now(),
            time_max,
            soak,
            motion,
            samples: Vec::new(),
            discarded: Vec::new(),
            remarks: Vec::new(),
            progress,
        }
    }

    /// Selects one of three values according to the run length.
    pub(crate) const fn by_length<T: Copy>(&self, full: T, quick: T, smallest: T) -> T {
        match self.length {
            RunLength::Full => full,
            RunLength::Quick => quick,
            RunLength::Smallest => smallest,
        }
    }

    /// Measures all `works` once per repetition, rotating their order, so that other load on the
    /// machine affects all of them equally. A disturbed measurement is repeated, and the least
    /// disturbed attempt is used. Attempts and then repetitions are left out if time is short.
    ///
    /// # Errors
    /// Returns the first error from `measure`, after going on for as long as there is time.
    pub(crate) fn repeat<T: Copy>(
        &mut self,
        works: &[T],
        settings: impl Fn(T) -> RunSettings,
        mut measure: impl FnMut(&mut Self, T) -> Outcome<Vec<Sample>>,
    ) -> Outcome {
        let repetitions = self.by_length(3, 2, 1);
        let mut outcome = Ok(());
        let (mut done, all) = (0, repetitions * works.len() as u32);
        for repetition in 1..=repetitions {
            if repetition > 1 && self.is_out_of_time() {
                break;
            }
            let first = (repetition - 1) as usize;
            for index in first..first + works.len() {
                let work = works[index % works.len()];
                let settings = settings(work);
                (self.progress)(&format!(
                    "{}: {settings}, {repetition} of {repetitions}",
                    self.section
                ));
                done += 1;
                let due = self.began + self.time_max * done / all;
                match self.attempts(due, |bench| measure(bench, work)) {
                    Ok(attempts) => self.add_attempts(&settings, repetition, attempts),
                    Err(failure) if self.is_out_of_time() => return outcome.and(Err(failure)),
                    Err(failure) => outcome = outcome.and(Err(failure)),
                }
            }
        }
        outcome
    }

    /// Measures one repetition, however busy the machine is.
    ///
    /// # Errors
    /// Returns the error from `measure`.
    pub(crate) fn once(
        &mut self,
        settings: &RunSettings,
        repetition: u32,
        measure: impl FnOnce() -> Outcome<Vec<Sample>>,
    ) -> Outcome {
        (self.progress)(&format!("{}: {settings}", self.section));
        let watch = Watch::begin();
        let values = measure()?;
        self.add(settings, repetition, values, watch.end());
        Ok(())
    }

    /// Adds values that another program has measured at another time.
    pub(crate) fn import(&mut self, settings: &RunSettings, values: Vec<Sample>) {
        let unknown = Surroundings {
            load: 0.0,
            stall_ms_max: 0.0,
            clock_set_ms: 0.0,
        };
        self.add(settings, 1, values, unknown);
    }

    /// Shows a line to whoever runs the benchmark.
    pub(crate) fn progress(&mut self, text: &str) {
        (self.progress)(text);
    }

    /// Whether the section has used up its time.
    pub(crate) fn is_out_of_time(&self) -> bool {
        self.began.elapsed() > self.time_max
    }

    /// Measures until an attempt is undisturbed. Starts no further attempt after `due`.
    fn attempts(
        &mut self,
        due: Instant,
        mut measure: impl FnMut(&mut Self) -> Outcome<Vec<Sample>>,
    ) -> Outcome<Vec<Attempt>> {
        let mut attempts = Vec::new();
        loop {
            let watch = Watch::begin();
            let (values, surroundings) = (measure(self)?, watch.end());
            let is_undisturbed = disturbance(&surroundings) <= 1.0;
            attempts.push((values, surroundings));
            if is_undisturbed || attempts.len() == ATTEMPTS_MAX || Instant::now() > due {
                return Ok(attempts);
            }
            (self.progress)("the machine was busy; repeating");
        }
    }

    /// Adds the least disturbed attempt as the repetition, and keeps the others for the remarks.
    fn add_attempts(
        &mut self,
        settings: &RunSettings,
        repetition: u32,
        mut attempts: Vec<Attempt>,
    ) {
        attempts.sort_by(|(_, one), (_, other)| disturbance(one).total_cmp(&disturbance(other)));
        let mut attempts = attempts.into_iter();
        if let Some((values, surroundings)) = attempts.next() {
            self.add(settings, repetition, values, surroundings);
        }
        for attempt in attempts {
            let earlier = self
                .discarded
                .iter()
                .rfind(|sample| sample.settings == *settings);
            let number = earlier.map_or(1, |sample| sample.repetition + 1);
            self.discarded
                .extend(self.labeled(settings, number, attempt));
        }
    }

    /// Adds one repetition. Non-finite values count as not measured.
    pub(crate) fn add(
        &mut self,
        settings: &RunSettings,
        repetition: u32,
        values: Vec<Sample>,
        surroundings: Surroundings,
    ) {
        self.samples
            .extend(self.labeled(settings, repetition, (values, surroundings)));
    }

    fn labeled(
        &self,
        settings: &RunSettings,
        repetition: u32,
        (values, surroundings): Attempt,
    ) -> Vec<Sample> {
        let measured = values.into_iter().filter(|sample| sample.value.is_finite());
        let labeled = measured.map(|sample| Sample {
            section: self.section.to_owned(),
            settings: settings.clone(),
            repetition,
            load: surroundings.load,
            stall_ms: surroundings.stall_ms_max,
            ..sample
        });
        labeled.collect()
    }

    /// Returns the seed of the simulated networks.
    pub(crate) const fn seed(&self) -> u64 {
        self.seed
    }

    /// Returns the folder with the results of the soak test, if one was given.
    pub(crate) fn soak(&self) -> Option<&Path> {
        self.soak.as_deref()
    }

    /// Returns the motion of hands, and says in the chapter if it is not the synthetic one.
    pub(crate) fn hand_motion(&mut self) -> HandMotion {
        if self.motion.is_recorded() {
            self.remark("In this run, the hands played recordings of real controllers.".to_owned());
        }
        self.motion.clone()
    }

    /// Adds Markdown text to the section's chapter.
    pub(crate) fn remark(&mut self, text: String) {
        self.remarks.push(text);
    }

    /// Returns the samples and the remarks.
    pub(crate) fn finish(mut self) -> (Vec<Sample>, Vec<String>) {
        if !self.discarded.is_empty() {
            self.remark(format!(
                "**Repeated measurements.** The machine was disturbed during these attempts, so \
                 the figures above come from others.\n\n{}",
                table(&self.discarded).trim_end()
            ));
        }

        (self.samples, self.remarks)
    }
}

/// The disturbance as a fraction of the tolerated maximum. A value above 1 is too high.
fn disturbance(surroundings: &Surroundings) -> f64 {
    let stall = surroundings.stall_ms_max / STALL_MS_MAX;
    stall.max(surroundings.clock_set_ms / CLOCK_SET_MS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_disturbed_attempt_counts_and_the_other_is_reported() {
        let mut progress = |_: &str| {};
        let mut bench = Bench::new(
            ("crowd", Duration::ZERO),
            RunLength::Quick,
            1,
            None,
            HandMotion::default(),
            &mut progress,
        );
        let attempt = |value, stall_ms_max| {
            (
                vec![Sample::new("live", "mean", "ms", value)],
                Surroundings {
                    load: 0.0,
                    stall_ms_max,
                    clock_set_ms: 0.0,
                },
            )
        };
        bench.add_attempts(
            &RunSettings::default(),
            1,
            vec![attempt(111.0, 90.0), attempt(222.0, 5.0)],
        );
        let (samples, remarks) = bench.finish();
        assert!(
            table(&samples).contains("| live | 222 | 1 |"),
            "{samples:?}"
        );
        assert!(remarks[0].contains("| live | 111 | 1 |"), "{remarks:?}");
    }

    #[test]
    fn each_repetition_runs_all_workloads_in_rotated_order() {
        let (mut order, mut progress) = (Vec::new(), |_: &str| {});
        let mut bench = Bench::new(
            ("crowd", Duration::from_secs(3_600)),
            RunLength::Quick,
            1,
            None,
            HandMotion::default(),
            &mut progress,
        );
        let settings = |work| RunSettings::new([("players", work)]);
        let measured = bench.repeat(&[1, 2, 3], settings, |_, work| {
            order.push(work);
            Ok(vec![Sample::new("live", "mean", "ms", f64::from(work))])
        });
        measured.unwrap();
        order.dedup(); // of attempts on a busy machine
        assert_eq!(order, [1, 2, 3, 2, 3, 1]);
        assert_eq!(bench.samples.len(), 6);
    }
}

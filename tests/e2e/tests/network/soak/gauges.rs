//! Samples the resources of each process, and judges whether they grow.

use std::{
    fs::{self, File},
    io::Write,
    path::Path,
    process,
    time::{Duration, Instant},
};

use synced_harness::{Failure, Outcome, cluster::SyncedCluster, distribution::Distribution};
use synced_transport::process_usage::resident_bytes_of;

use super::{
    SURVIVOR,
    load::{Load, Work},
};

const INTERVAL: Duration = Duration::from_secs(10);
/// The name and unit of each gauge, and the growth that is always tolerated.
const GAUGES: [(&str, &str, f64); 3] = [
    ("memory", " in MB", 4.0),
    ("files", " open", 8.0),
    ("data", " in MB", 8.0),
];
/// The tolerated growth as a share of the earlier value, if that is larger.
const GROWTH_SHARE_MAX: f64 = 0.05;

type Reading = [f64; GAUGES.len()];

pub(super) struct Gauges {
    csv: File,
    began: Instant,
    next: Instant,
    survivor: Vec<Reading>,
    /// The other servers just before each kill, when they all have about the same age.
    victims: Vec<Reading>,
    /// This process, which runs all clients.
    players: Vec<Reading>,
}

impl Gauges {
    pub(super) fn create(file: &Path) -> Outcome<Self> {
        let mut csv = File::create(file).map_err(Failure::of(file.display()))?;
        writeln!(csv, "second,subject,figure,value").map_err(Failure::new)?;
        let began = Instant::now();
        Ok(Self {
            csv,
            began,
            next: began,
            survivor: Vec::new(),
            victims: Vec::new(),
            players: Vec::new(),
        })
    }

    /// Takes the samples that are due.
    pub(super) fn poll(&mut self, cluster: &mut SyncedCluster, load: &Load) -> Outcome {
        if Instant::now() < self.next {
            return Ok(());
        }
        self.next = Instant::now() + INTERVAL;
        for server in cluster.running() {
            let (subject, reading) = (format!("server {server}"), read_server(cluster, server)?);
            self.write_reading(&subject, reading)?;
            self.survivor
                .extend((server == SURVIVOR).then_some(reading));
            let Ok(stats) = cluster.stats(server) else {
                continue;
            };
            self.write(&subject, "age", stats.uptime_s)?;
            if let Some(cpu_s) = stats.cpu_s {
                self.write(&subject, "cpu", cpu_s)?;
            }
            self.write(&subject, "rooms", stats.server.rooms.stored as f64)?;
        }
        let reading = read(process::id(), 0)?;
        self.write_reading("players", reading)?;
        self.players.push(reading);
        Work::ALL
            .into_iter()
            .try_for_each(|work| self.write("load", work.name(), load.done(work) as f64))
    }

    pub(super) fn sample_victim(&mut self, cluster: &mut SyncedCluster, server: u16) -> Outcome {
        cluster.all_run()?;
        self.victims.push(read_server(cluster, server)?);
        Ok(())
    }

    /// Returns a Markdown table of all trends, and a failure for the first that exceeds its limit.
    pub(super) fn trends(&self) -> (String, Outcome) {
        trends(&[
            ("the server that is never killed", &self.survivor),
            ("the other servers before a kill", &self.victims),
            ("the players", &self.players),
        ])
    }

    fn write_reading(&mut self, subject: &str, reading: Reading) -> Outcome {
        let mut figures = GAUGES.into_iter().zip(reading);
        figures.try_for_each(|((figure, ..), value)| self.write(subject, figure, value))
    }

    fn write(&mut self, subject: &str, figure: &str, value: f64) -> Outcome {
        let (second, value) = (
            self.began.elapsed().as_secs(),
            (value * 10.0).round() / 10.0,
        );
        writeln!(self.csv, "{second},{subject},{figure},{value}").map_err(Failure::new)
    }
}

/// Compares the sixth of the run before its middle with the last sixth. Medians ignore the peaks of
/// attacks and snapshots.
fn trends(subjects: &[(&str, &[Reading])]) -> (String, Outcome) {
    let mut table =
        "| Median | Before the middle | At the end | Limit |\n|---|--:|--:|--:|\n".to_owned();
    let mut outcome = Ok(());
    for (subject, readings) in subjects {
        for (index, (figure, unit, growth_max)) in GAUGES.into_iter().enumerate() {
            let [before, after] = [2, 5].map(|sixth| {
                let part = &readings[readings.len() * sixth / 6..readings.len() * (sixth + 1) / 6];
                part.iter()
                    .map(|reading| reading[index])
                    .collect::<Distribution>()
                    .median()
            });
            let limit = before + growth_max.max(before * GROWTH_SHARE_MAX);
            let what = format!("{figure}{unit}, {subject}");
            if before > 0.0 {
                table += &format!("| {what} | {before:.1} | {after:.1} | {limit:.1} |\n");
            }
            if after > limit {
                let fault = format!("{what}: grew from {before:.1} to {after:.1}");
                outcome = outcome.and(Err(Failure::new(fault)));
            }
        }
    }
    (table, outcome)
}

fn read_server(cluster: &mut SyncedCluster, server: u16) -> Outcome<Reading> {
    let data = bytes_in(&cluster.folder(server));
    read(cluster.process(server)?.id(), data)
}

fn read(process: u32, data_bytes: u64) -> Outcome<Reading> {
    let missing = || Failure::new(format!("process {process} has exited"));
    let memory = resident_bytes_of(process).ok_or_else(missing)?;
    let files = fs::read_dir(format!("/proc/{process}/fd")).map_err(|_| missing())?;
    Ok([
        memory as f64 / 1e6,
        files.count() as f64,
        data_bytes as f64 / 1e6,
    ])
}

/// Skips the files that the server deletes meanwhile.
fn bytes_in(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(file) if file.is_dir() => file.len() + bytes_in(&entry.path()),
        file => file.map_or(0, |file| file.len()),
    });
    sizes.sum()
}

#[test]
fn steady_growth_fails_but_a_warm_up_and_peaks_do_not() {
    let judge = |gauge: usize, more: fn(f64) -> f64| {
        let readings = (0..120).map(|minute| {
            let mut reading = [50.0; GAUGES.len()];
            reading[gauge] += more(minute.into());
            reading
        });
        trends(&[("a server", &readings.collect::<Vec<_>>())]).1
    };
    for (gauge, (name, ..)) in GAUGES.into_iter().enumerate() {
        let fault = judge(gauge, |minute| minute / 6.0).unwrap_err();
        assert!(fault.to_string().starts_with(name), "{fault}");
        assert_eq!(judge(gauge, |minute| minute.min(40.0)), Ok(()));
        assert_eq!(
            judge(gauge, |minute| if minute > 115.0 { 500.0 } else { 0.0 }),
            Ok(())
        );
    }
}

//! The soak test: five servers carry every kind of load, while one after another is killed.
//!
//! The suite runs one round. `scripts/soak` sets `SYNCED_NODE_SOAK_MINUTES`, and runs a round each
//! minute. The logs, `samples.csv` and `verdict.md` are written to `target/runs/soak`.

mod audit;
mod bank;
mod gauges;
mod hostile;
mod load;
mod party;

use std::{
    env, fs,
    path::Path,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use synced_harness::{
    Failure, Outcome,
    bot::file_limit::raise_file_limit,
    cluster::{ClusterOptions, SyncedCluster},
    folder, print_uncaptured,
};

use crate::game::game;
use gauges::Gauges;
use load::{Load, PATIENCE, Work, timeout};

/// The server that is never killed, so that no restart hides a leak. It is the last to stand for
/// election, so most leaders are among the victims.
const SURVIVOR: u16 = 5;
const ROUND: Duration = Duration::from_secs(60);
/// How long a victim stays down, in turns. The last exceeds `rooms.replace_after_ms`, so that rooms
/// move. The number of turns shares no factor with the number of victims.
const DOWN_SECONDS: [u64; 3] = [0, 10, 35];
/// Shorter runs end before the servers' bounded buffers are full, which looks like growth.
const FLAT_MINUTES_MIN: u32 = 60;
const POLL: Duration = Duration::from_millis(50);

#[test]
fn nothing_confirmed_is_lost_and_nothing_grows_while_servers_are_killed() -> Outcome {
    let minutes = env::var("SYNCED_NODE_SOAK_MINUTES").map_or(Ok(0), |text| text.parse());
    let minutes: u32 = minutes.map_err(Failure::new)?;
    let folder = folder::fresh(if minutes > 0 { "soak" } else { "soak-round" })?;
    let mut soak = Soak::start(&folder, minutes)?;
    let played = soak.play().and_then(|()| soak.finish());
    let (table, flat) = soak.gauges.trends();
    let is_long = minutes >= FLAT_MINUTES_MIN;
    let outcome = played.and(if is_long { flat } else { Ok(()) });
    let verdict = match &outcome {
        Ok(()) if is_long => "Passed: nothing confirmed was lost, and nothing grew.".to_owned(),
        Ok(()) => format!(
            "Passed: nothing confirmed was lost. Growth is judged only in runs of at least \
             {FLAT_MINUTES_MIN} minutes."
        ),
        Err(fault) => format!("Failed: {}", fault.to_string().lines().next().unwrap()),
    };
    let text = format!("{}.\n\n{table}\n{verdict}\n", soak.summary());
    fs::write(folder.join("verdict.md"), &text).map_err(Failure::new)?;
    println!("\n{text}");
    outcome
}

struct Soak {
    cluster: SyncedCluster,
    load: Load,
    workers: Vec<JoinHandle<Outcome>>,
    gauges: Gauges,
    minutes: u32,
    began: Instant,
}

impl Soak {
    fn start(folder: &Path, minutes: u32) -> Outcome<Self> {
        raise_file_limit(200)?;
        let options = ClusterOptions::new(&game().name, &game().version)
            // The single round runs beside other tests, whose load would cause endless elections.
            .set("cluster_tick_us", if minutes > 0 { 1_000 } else { 5_000 })
            .set("resume_grace_ms", 30_000)
            .set("rooms_close_after_ms", 2_000)
            .set("rooms_unload_after_ms", 2_000);
        let cluster = SyncedCluster::start(folder, &options)?;
        let load = Load::new(cluster.url(), minutes == 0)?;
        let attackers = hostile::Attackers::new(&cluster, folder)?;
        let workers = vec![
            load.spawn(party::stay_in_the_default_room),
            load.spawn(party::open_rooms),
            load.spawn(party::tour_persistent_rooms),
            load.spawn(bank::transfer),
            load.spawn(move |load| attackers.attack(load)),
        ];
        Ok(Self {
            gauges: Gauges::create(&folder.join("samples.csv"))?,
            cluster,
            load,
            workers,
            minutes,
            began: Instant::now(),
        })
    }

    /// A busy machine only delays a round, since each step waits for progress.
    fn play(&mut self) -> Outcome {
        self.await_progress("before the first kill")?;
        let began = Instant::now();
        for round in 0..self.minutes.max(1) {
            let victim = 1 + round as u16 % (SURVIVOR - 1);
            self.gauges.sample_victim(&mut self.cluster, victim)?;
            let killed_at = self.cluster.kill(victim)?;
            self.load.count(Work::Kills, 1);
            self.await_progress(&format!("while server {victim} was down"))?;
            let down = DOWN_SECONDS[round as usize % DOWN_SECONDS.len()];
            self.run_until(killed_at + Duration::from_secs(down))?;
            self.cluster.run(victim)?;
            self.await_progress(&format!("after the restart of server {victim}"))?;
            if self.minutes > 0 {
                self.run_until(began + ROUND * (round + 1))?;
                print_uncaptured(&self.summary())?;
            }
        }
        Ok(())
    }

    /// Lets the workers make their last audits, and waits until only the persistent rooms are left.
    fn finish(&mut self) -> Outcome {
        self.load.stop();
        self.wait("the workers did not stop", |soak| soak.workers.is_empty())?;
        for server in self.cluster.running() {
            self.wait(&format!("server {server} keeps empty rooms"), |soak| {
                soak.cluster.stats(server).is_ok_and(|stats| {
                    let rooms = stats.server.rooms;
                    rooms.total.max(rooms.stored) as u64 <= party::PERSISTENT_ROOMS
                        && rooms.players == 0
                })
            })?;
        }
        Ok(())
    }

    fn await_progress(&mut self, when: &str) -> Outcome {
        let before = Work::STEADY.map(|work| (work, self.load.done(work)));
        for (work, done) in before {
            let fault = format!("no more {} {when}", work.name());
            self.wait(&fault, |soak| soak.load.done(work) > done)?;
        }
        Ok(())
    }

    fn wait(&mut self, fault: &str, is_done: impl Fn(&Self) -> bool) -> Outcome {
        // A worker that gives up first can tell more.
        let deadline = Instant::now() + PATIENCE * 3 / 2;
        while !is_done(self) {
            if Instant::now() > deadline {
                return Err(timeout(fault));
            }
            self.watch()?;
        }
        Ok(())
    }

    fn run_until(&mut self, end: Instant) -> Outcome {
        while Instant::now() < end {
            self.watch()?;
        }
        Ok(())
    }

    /// Fails if a server has exited or a worker has found a fault.
    fn watch(&mut self) -> Outcome {
        thread::sleep(POLL);
        self.cluster.all_run()?;
        for worker in self.workers.extract_if(.., |worker| worker.is_finished()) {
            worker
                .join()
                .map_err(|_| Failure::new("a worker panicked"))??;
        }
        self.gauges.poll(&mut self.cluster, &self.load)
    }

    fn summary(&self) -> String {
        let counts = Work::ALL.map(|work| format!("{} {}", self.load.done(work), work.name()));
        let minutes = self.began.elapsed().as_secs_f64() / 60.0;
        format!("In {minutes:.0} min: {}", counts.join(", "))
    }
}

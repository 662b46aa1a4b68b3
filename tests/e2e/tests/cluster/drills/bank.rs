//! Five servers with the bank's rooms, and the procedures of their operator.

use std::{
    env, mem,
    path::PathBuf,
    thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
};
use synced_testbed::{Purpose, Random};
use synced_transport::clock;

use super::{
    books::{Book, Entrance, ROOMS, room_name},
    clerk::Records,
    loss::Loss,
    power,
    shift::Shift,
};
use crate::{GAME, options, until};

const SERVERS: [u16; 5] = [1, 2, 3, 4, 5];

/// What the clerks have done during a procedure, and what may be lost of it.
pub(super) type Aftermath = Outcome<(Vec<Records>, Loss)>;

pub(super) struct Bank {
    cluster: SyncedCluster,
    folder: PathBuf,
    recorder: PathBuf,
    /// The game's current version, and the other one.
    versions: [&'static str; 2],
    backups: usize,
    random: Random,
}

impl Bank {
    pub(super) fn open(test: &str, pages: usize) -> Outcome<Self> {
        // The seed repeats the choices of a run, but not its timing.
        let seed =
            env::var("SYNCED_NODE_SEED").map_or(clock::unix_now().0, |seed| seed.parse().unwrap());
        println!("SYNCED_NODE_SEED={seed}");
        let folder = folder::fresh(test)?;
        let mut bank = Self {
            cluster: SyncedCluster::create(&folder, &cluster_options())?,
            recorder: power::build_recorder(&folder),
            folder,
            versions: [GAME.1, "2"],
            backups: 0,
            random: Random::new(seed, Purpose::Faults),
        };
        bank.start(&SERVERS)?;
        bank.wait_for("status")?;
        for (room, (code, replicas)) in ROOMS.into_iter().enumerate() {
            let (name, replicas) = (room_name(room), replicas.to_string());
            bank.cluster.run_command(&[
                "rooms",
                "create",
                "--persistent",
                "--code",
                code,
                "--name",
                &name,
                "--replicas",
                &replicas,
            ])?;
            bank.entrance().furnish(room, pages)?;
        }
        Ok(bank)
    }

    pub(super) fn begin_shift(&mut self, page: usize) -> Outcome<Shift> {
        Shift::begin(
            Entrance(self.cluster.url(), self.versions[0]),
            page,
            &mut self.random,
        )
    }

    /// Reads the rooms once each has all its copies.
    pub(super) fn read(&mut self, page: usize) -> Outcome<Vec<Book>> {
        self.wait_for("status")?;
        self.entrance().read(page)
    }

    pub(super) fn shuffled<T, const N: usize>(&mut self, mut all: [T; N]) -> [T; N] {
        (1..N).for_each(|index| all.swap(index, self.random.index(index + 1)));
        all
    }

    pub(super) fn close(self) -> Outcome {
        self.cluster.end()
    }

    /// Without `--accept-loss`, the command succeeds only if every transaction stays whole.
    pub(super) fn cut_power(&mut self, shift: Shift) -> Aftermath {
        let safe_until = Instant::now();
        power::wait_for_syncs(&self.cluster)?;
        self.pause(500);
        println!("{} bytes were not synced", power::cut(&mut self.cluster)?);
        // Machines often restart their servers before the operator arrives.
        if self.random.chance(0.5) {
            self.start(&SERVERS)?;
            self.stop_all()?;
        }
        let report = self.command("cluster recover")?;
        self.start(&SERVERS)?;
        Ok((shift.finish()?, Loss::of_recovery(&report, safe_until)))
    }

    /// The first room loses two of its three disks, and its last copy may be behind.
    pub(super) fn lose_disks(&mut self, shift: Shift) -> Aftermath {
        let [last, first, second, ..] = self.shuffled(SERVERS);
        let safe_until = Instant::now();
        self.command(&format!(
            "rooms move {} --to {first},{second},{last}",
            ROOMS[0].0
        ))?;
        self.wait_for("status")?;
        self.pause(300);
        self.cluster.kill(last)?;
        self.pause(100);
        for server in [first, second] {
            self.cluster.kill(server)?;
            self.cluster.lose_disk(server)?;
        }
        self.start(&[last, first, second])?;
        self.cluster.leader()?;
        let before = shift.confirmed();
        let report = self.command("rooms recover --accept-loss")?;
        for ((code, replicas), (before, after)) in
            ROOMS.into_iter().zip(before.iter().zip(shift.confirmed()))
        {
            assert!(
                replicas < 5
                    || (after[0] > before[0]
                        && !report.contains(&format!("recovered room {code}"))),
                "room {code} did not keep running"
            );
        }
        Ok((shift.finish()?, Loss::of_recovery(&report, safe_until)))
    }

    pub(super) fn back_up(&mut self) -> Outcome<(PathBuf, Loss)> {
        self.backups += 1;
        let (file, started_at) = (
            self.folder.join(format!("{}.backup", self.backups)),
            Instant::now(),
        );
        let report = self
            .cluster
            .run_command(&["rooms", "backup", file.to_str().unwrap()])?;
        print!("{report}");
        Ok((file, Loss::of_backup(&report, started_at)))
    }

    /// The old cluster still runs during the restore, so the new one gets other ports.
    pub(super) fn restore_elsewhere(&mut self, shift: Shift) -> Aftermath {
        self.pause(300);
        let (file, loss) = self.back_up()?;
        let records = shift.finish()?;
        let restored =
            SyncedCluster::restore(&file.with_extension("restored"), &cluster_options(), &file)?;
        let old = mem::replace(&mut self.cluster, restored);
        assert_eq!(
            old.url().split('#').nth(1),
            self.cluster.url().split('#').nth(1)
        );
        drop(old);
        self.start(&SERVERS)?;
        Ok((records, loss))
    }

    /// Three disks are a majority of most rooms, which die if the command agrees too early.
    pub(super) fn replace_disks(&mut self, shift: Shift) -> Aftermath {
        self.pause(300);
        for &server in &self.shuffled(SERVERS)[..3] {
            self.wait_for(&format!("status --can-stop {server}"))?;
            self.cluster.kill(server)?;
            self.cluster.lose_disk(server)?;
            self.start(&[server])?;
        }
        Ok((shift.finish()?, Loss::default()))
    }

    /// Releases the second version, or rolls it back.
    pub(super) fn change_version(&mut self, shift: Shift) -> Aftermath {
        self.command("maintenance announce --in 1s --duration 5m")?;
        self.pause(300);
        self.stop_all()?;
        self.versions.reverse();
        self.start(&SERVERS)?;
        self.wait_for("status")?;
        self.command("maintenance cancel")?;
        Ok((shift.expect_refusal()?, Loss::default()))
    }

    fn entrance(&self) -> Entrance<'_> {
        Entrance(self.cluster.url(), self.versions[0])
    }

    fn pause(&mut self, millis_max: u64) {
        thread::sleep(Duration::from_millis(self.random.below(millis_max)));
    }

    fn start(&mut self, servers: &[u16]) -> Outcome {
        servers.iter().try_for_each(|&server| {
            let mut command = self.cluster.serve(server);
            command
                .env("LD_PRELOAD", &self.recorder)
                .args(["--game-version", self.versions[0]]);
            self.cluster.run_with(server, command)
        })
    }

    fn stop_all(&mut self) -> Outcome {
        SERVERS
            .into_iter()
            .try_for_each(|server| self.cluster.stop(server))
    }

    fn command(&self, line: &str) -> Outcome<String> {
        let output = self
            .cluster
            .run_command(&line.split(' ').collect::<Vec<_>>())?;
        print!("$ synced {line}\n{output}");
        Ok(output)
    }

    /// Repeats a command until it succeeds.
    fn wait_for(&mut self, line: &str) -> Outcome {
        let (arguments, mut last): (Vec<_>, _) = (line.split(' ').collect(), String::new());
        until(&format!("`synced {line}` succeeds"), || {
            self.cluster.all_run()?;
            Ok(self
                .cluster
                .run_command(&arguments)
                .inspect_err(|fault| last = fault.to_string())
                .is_ok())
        })
        .map_err(|fault| fault.with("last attempt", &last))
    }
}

/// The tick is that of the Kubernetes manifest.
fn cluster_options() -> ClusterOptions {
    options().set("cluster_tick_us", 5_000)
}

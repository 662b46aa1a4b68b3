//! Upgrades a cluster of the previous release one server at a time, takes it back, and upgrades it
//! again, while an operator and a game of each release keep writing.
//!
//! A game can play only on a server of its own protocol version. Each game's room is therefore led
//! by the server that has the game's release for longest, and each payment involves both rooms.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    thread,
    time::Duration,
};

use synced_harness::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    game_session::{GAME_NAME, GAME_VERSION},
    godot::Godot,
    player::{PROJECT, Player},
    server, setup,
};
use synced_protocol::value::Value;
use synced_server_core::{BackupFile, read_snapshot};

use crate::until;

/// These index the arrays below.
const OLD: usize = 0;
const NEW: usize = 1;
const OPERATOR: usize = 2;
const ROOMS: [&str; 2] = ["BBBBBB", "CCCCCC"];
const LEADERS: [u16; 2] = [3, 1];
const TALLIES: [&str; 2] = ["OldTally", "NewTally"];
/// The operator sets each element of an array once.
const SLOTS: usize = 3_000;
/// The number of confirmed writes that demonstrates a writer's progress.
const PROGRESS: usize = 5;

const FURNISH: &str = r#"open("nothing")
for title: String in ["OldTally", "NewTally", "Slots"]:
	var node := Thing.new()
	node.value = null if title == "Slots" else 0
	add_synced(title, node, {confirmed_properties = ["value"], write_access = 1})"#;
const PAY: &str = r#"var answers := {}
var note := func(sequence: int, code := "", _message := "") -> void: answers[sequence] = code
SyncedSession.mutation_confirmed.connect(note)
SyncedSession.mutation_rejected.connect(note)
var payment := SyncedTransaction.new()
for room: String in ROOMS:
	payment.in_room(room).add_to_property("Player/World/TALLY", "value", 1)
var sent := payment.commit()
while SyncedSession.is_joined() and sent not in answers:
	await player.get_tree().process_frame
SyncedSession.mutation_confirmed.disconnect(note)
SyncedSession.mutation_rejected.disconnect(note)
player.set_meta("total", thing("TALLY").value if answers.get(sent, "open") == "" else -1)"#;

#[derive(Default)]
struct Writers {
    is_over: AtomicBool,
    confirmed: [AtomicUsize; 3],
}

struct Drill<'a> {
    cluster: SyncedCluster,
    programs: &'a [PathBuf; 2],
    /// The release of each server.
    releases: [usize; 3],
    writers: &'a Writers,
}

#[test]
#[ignore = "builds the previous release"]
fn an_upgrade_from_the_previous_release_and_its_rollback_lose_nothing() -> Outcome {
    let checkouts = [setup::path("baseline")?, folder::repository()];
    let programs = [checkouts[OLD].join("synced"), server::program()?];
    let (folder, writers) = (folder::fresh("cluster-drills-upgrade")?, Writers::default());
    let options = ClusterOptions::new(GAME_NAME, GAME_VERSION)
        .servers(3)
        .program(programs[OLD].clone())
        .set("cluster_tick_us", 5_000);
    let mut drill = Drill {
        cluster: SyncedCluster::start(&folder, &options)?,
        programs: &programs,
        releases: [OLD; 3],
        writers: &writers,
    };
    let start = |release: usize| {
        let (name, project) = (["old", "new"][release], checkouts[release].join(PROJECT));
        let command = Godot::find()?.headless(&project, &folder.join(name))?;
        let mut game = Player::start_by(command, name, &folder)?.ready()?;
        game.run(FURNISH).map(|()| game)
    };
    let mut games = [start(OLD)?, start(NEW)?];
    drill.open_rooms(&mut games[OLD])?;

    let directory = drill.cluster.directory().to_owned();
    let (totals, slots) = thread::scope(|scope| {
        let operator = scope.spawn(|| fill_slots(&programs, &directory, &writers));
        let payers = Vec::from_iter(games.iter_mut().enumerate().map(|(release, game)| {
            let (url, writers) = (drill.cluster.url_of(LEADERS[release]), &writers);
            scope.spawn(move || pay(game, release, &url?, writers))
        }));
        let procedure = drill.run();
        writers.is_over.store(true, Relaxed);
        let totals = payers.into_iter().map(|payer| payer.join().unwrap());
        let totals = totals.collect::<Outcome<Vec<_>>>()?;
        procedure.map(|()| (totals, operator.join().unwrap()))
    })?;
    println!(
        "the tallies reached {totals:?}, and the operator set {} slots",
        slots.len()
    );
    drill.audit(&totals, &slots)?;
    drill.cluster.end()
}

impl Drill<'_> {
    fn open_rooms(&mut self, game: &mut Player) -> Outcome {
        for (room, leader) in ROOMS.into_iter().zip(LEADERS) {
            self.command(&format!("rooms create --persistent --code {room}"))?;
            self.wait_for(&format!("rooms move {room} --to {leader},2,{}", 4 - leader))?;
            assert!(join(game, room, self.cluster.url())?);
            game.until("synced('Slots').get_property_version('value') > 0 and is_settled()")?;
            let zeros = vec!["0"; SLOTS / 2].join(",");
            self.command(&format!(
                "rooms set Player/World/Slots value [{zeros}] --room {room}"
            ))?;
        }
        game.run("SyncedSession.leave()\nawait SyncedSession.session_left")
    }

    fn run(&mut self) -> Outcome {
        self.wait_for_progress()?;
        for (release, order) in [(NEW, [1, 2, 3]), (OLD, [3, 2, 1]), (NEW, [1, 2, 3])] {
            order
                .into_iter()
                .try_for_each(|server| self.replace(server, release))?;
            // The backup job may still have the other release.
            self.cluster.set_program(self.programs[1 - release].clone());
            let file = self.cluster.directory().join("service.backup");
            self.wait_for(&format!(
                "rooms backup {} --without-authority",
                file.display()
            ))?;
        }
        self.finalize()
    }

    /// Follows the manual. The second server also gets a new disk.
    fn replace(&mut self, server: u16, release: usize) -> Outcome {
        println!("server {server} gets {}", self.programs[release].display());
        self.cluster.stop(server)?;
        if server == 2 {
            self.cluster.lose_disk(server)?;
        }
        self.cluster.set_program(self.programs[release].clone());
        self.cluster.run(server)?;
        self.releases[usize::from(server) - 1] = release;
        for program in self.programs {
            self.cluster.set_program(program.clone());
            self.wait_for("status --players")?;
        }
        if self.releases.contains(&OLD) && self.releases.contains(&NEW) {
            let refusal = self.command("maintenance finalize").unwrap_err();
            assert!(
                refusal.to_string().contains("finalizing needs"),
                "{refusal}"
            );
        }
        self.wait_for_progress()
    }

    /// Afterwards, the old release must refuse a server's folder, with which the new one continues.
    fn finalize(&mut self) -> Outcome {
        self.cluster.set_program(self.programs[NEW].clone());
        self.command("maintenance finalize")?;
        self.wait_for_progress()?;
        self.wait_for("status")?;
        self.cluster.kill(1)?;
        self.cluster.set_program(self.programs[OLD].clone());
        let refusal = self.cluster.run(1).unwrap_err().to_string();
        assert!(refusal.contains("of a newer release"), "{refusal}");
        self.cluster.set_program(self.programs[NEW].clone());
        self.cluster.run(1)?;
        self.wait_for("status")?;
        self.wait_for_progress()
    }

    /// Waits for the operator, and for each game that has a server.
    fn wait_for_progress(&mut self) -> Outcome {
        for writer in [OLD, NEW, OPERATOR] {
            if writer == OPERATOR || self.releases.contains(&writer) {
                let count = &self.writers.confirmed[writer];
                let goal = count.load(Relaxed) + PROGRESS;
                until(&format!("writer {writer} makes progress"), || {
                    self.cluster.all_run()?;
                    Ok(count.load(Relaxed) >= goal)
                })?;
            }
        }
        Ok(())
    }

    /// Each payment must have run in both rooms or in none.
    fn audit(&self, totals: &[i64], slots: &[usize]) -> Outcome {
        let mut tallies = Vec::new();
        for (index, room) in ROOMS.into_iter().enumerate() {
            let file = self.cluster.directory().join("room.json");
            let mut world = None;
            until("the last payments end", || {
                self.command(&format!("rooms backup {} --room {room}", file.display()))?;
                let (_, parts) = BackupFile::parse(&fs::read(&file).unwrap()).unwrap();
                let world = world.insert(read_snapshot(&parts).unwrap());
                Ok(world.intents().open().count() == 0)
            })?;
            let world = world.unwrap();
            let value = |name| {
                let node = world.nodes().find(|node| node.name() == name).unwrap();
                node.properties()[0].value().clone()
            };
            let Value::Array(found) = value("Slots") else {
                panic!("room {room} has lost its slots");
            };
            for slot in slots.iter().filter(|slot| *slot % 2 == index) {
                assert_eq!(found[slot / 2], Value::Int(1), "slot {slot}");
            }
            tallies.push(TALLIES.map(value));
        }
        assert_eq!(tallies[0], tallies[1]);
        for (tally, total) in tallies[0].iter().zip(totals) {
            assert!(
                matches!(tally, Value::Int(found) if found >= total),
                "{tally:?} < {total}"
            );
        }
        Ok(())
    }

    fn command(&self, line: &str) -> Outcome<String> {
        self.cluster.run_command(&Vec::from_iter(line.split(' ')))
    }

    /// Repeats a command until it succeeds.
    fn wait_for(&mut self, line: &str) -> Outcome {
        let mut last = String::new();
        until(&format!("`synced {line}` succeeds"), || {
            self.cluster.all_run()?;
            let result = self.command(line);
            Ok(result.inspect_err(|fault| last = fault.to_string()).is_ok())
        })
        .map_err(|fault| fault.with("last attempt", &last))
    }
}

/// Uses both releases' commands in both rooms, and returns the slots whose change was confirmed.
fn fill_slots(programs: &[PathBuf; 2], directory: &Path, writers: &Writers) -> Vec<usize> {
    let set = |slot: &usize| {
        let mut command = Command::new(&programs[slot / 2 % 2]);
        command.args(["rooms", "set", "Player/World/Slots", "value", "1"]);
        command.args(["--key", &(slot / 2).to_string(), "--room", ROOMS[slot % 2]]);
        let output = command.arg("--directory").arg(directory).output().unwrap();
        writers.confirmed[OPERATOR].fetch_add(output.status.success().into(), Relaxed);
        thread::sleep(Duration::from_millis(100));
        output.status.success()
    };
    let slots = (0..SLOTS).take_while(|_| !writers.is_over.load(Relaxed));
    slots.filter(set).collect()
}

/// Adds to the game's tally in both rooms, and returns its last confirmed value. The game joins
/// again whenever it has met a server of the other protocol version.
fn pay(game: &mut Player, release: usize, url: &str, writers: &Writers) -> Outcome<i64> {
    let payment = PAY.replace("ROOMS", &format!("{ROOMS:?}"));
    let (payment, mut last) = (payment.replace("TALLY", TALLIES[release]), 0);
    while !writers.is_over.load(Relaxed) {
        if game.get("SyncedSession.is_joined()")? || join(game, ROOMS[release], url)? {
            game.run(&payment)?;
            let total: i64 = game.get("player.get_meta('total')")?;
            if total >= 0 {
                assert!(total > last, "the tally went from {last} to {total}");
                last = total;
                writers.confirmed[release].fetch_add(1, Relaxed);
            }
        }
    }
    Ok(last)
}

fn join(game: &mut Player, room: &str, url: &str) -> Outcome<bool> {
    game.run(&format!(
        "SyncedSession.leave()\nawait seconds(0.5)\n\
         await SyncedSession.join_room({room:?}, {{server_url = {url:?}}})"
    ))?;
    game.get("SyncedSession.is_joined()")
}

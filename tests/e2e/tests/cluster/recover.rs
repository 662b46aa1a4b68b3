//! `synced cluster recover`, after all machines lost power at once.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use synced_harness::{
    Outcome,
    bot::{
        Bot, Tolerance,
        spawn::{NUMBER, spawn_number},
    },
    cluster::SyncedCluster,
};
use synced_protocol::{id::NodeId, mutation::Mutation, time::Micros, value::Value};

use crate::{CLUSTER_COMMAND_TIME, GAME, all_caught_up, assert_same_worlds, start_five};

const ALL: [u16; 5] = [1, 2, 3, 4, 5];
/// The server whose data folder is not recovered.
const ABSENT: u16 = 5;
const POLL: Duration = Duration::from_millis(20);

/// A player that watches a number.
struct Witness {
    player: Bot,
    node: NodeId,
}

impl Witness {
    /// Joins and watches `node`, or spawns a node if none is given.
    fn join(cluster: &SyncedCluster, name: &str, node: Option<NodeId>) -> Outcome<Self> {
        let mut config = Bot::config(GAME.0, GAME.1, name);
        // Keep retrying, because manual recovery takes a while.
        config.retry.give_up_after = Some(Micros::from_secs(600));
        // A power loss can take the outcome of a write with it.
        let mut player = Bot::join(cluster.url(), config)?.tolerating(Tolerance::UnknownOutcomes);
        let node = node.unwrap_or_else(|| {
            let node = player.new_node();
            player.propose(Mutation::Spawn(spawn_number(node, player.player())));
            node
        });
        Ok(Self { player, node })
    }

    fn write(&mut self, number: i64) {
        self.player.propose(Mutation::SetProperties {
            node: self.node,
            properties: vec![(NUMBER, Value::Int(number))],
        });
    }

    fn number(&self) -> Option<i64> {
        self.player.numbers().get(self.node)
    }

    fn last_number(&mut self) -> Option<i64> {
        self.player.run_frame().unwrap();
        self.number()
    }
}

/// Waits until all witnesses see a matching number.
fn until_all(witnesses: &mut [Witness], what: &str, sees: impl Fn(Option<i64>) -> bool) {
    let deadline = Instant::now() + CLUSTER_COMMAND_TIME;
    loop {
        let seen: Vec<_> = witnesses.iter_mut().map(Witness::last_number).collect();
        if seen.iter().all(|number| sees(*number)) {
            return;
        }
        assert!(
            Instant::now() < deadline,
            "timed out waiting for {what}; seen {seen:?}"
        );
        std::thread::sleep(POLL);
    }
}

#[test]
fn a_cluster_recovers_after_all_its_machines_lost_power_at_once() -> Outcome {
    let mut cluster = start_five("recover")?;
    let mut witnesses = vec![Witness::join(&cluster, "writer", None)?];
    let node = Some(witnesses[0].node);
    witnesses.push(Witness::join(&cluster, "watcher", node)?);
    (1..=100).for_each(|number| witnesses[0].write(number));
    until_all(&mut witnesses, "the first hundred", |number| {
        number == Some(100)
    });
    let mut on_disk = BTreeMap::new();
    for server in ALL {
        on_disk.extend(log_lengths(&cluster.replica(server)?));
    }
    (101..=200).for_each(|number| witnesses[0].write(number));
    until_all(&mut witnesses, "the second hundred", |number| {
        number == Some(200)
    });
    for server in ALL {
        cluster.kill(server)?;
    }
    let absent = cluster.folder(ABSENT).join("data");
    let kept = absent.with_extension("kept");
    copy(&absent, &kept);
    for server in ALL {
        cluster.lose_power(server)?;
        for segment in log_lengths(&cluster.replica(server)?).into_keys() {
            let length = on_disk.get(&segment).copied().unwrap_or_default();
            let segment = fs::File::options().write(true).open(segment).unwrap();
            segment.set_len(length).unwrap();
        }
    }

    for server in ALL {
        cluster.run(server)?;
    }
    nobody_can_lead(&mut cluster)?;
    let refused = cluster.run_command(&["cluster", "recover"]).unwrap_err();
    assert!(
        refused.to_string().contains("must be stopped first"),
        "{refused}"
    );
    for server in ALL {
        cluster.stop(server)?;
    }
    let output = cluster.run_command(&["cluster", "recover"])?;
    for part in [
        "server 3 has 1 rooms, but may have lost its last writes",
        "later changes, if any",
        "data.before-recover-1",
    ] {
        assert!(output.contains(part), "{part} is not in\n{output}");
    }

    // Put back one server's old folder, as if it had been left out of the recovery.
    fs::remove_dir_all(&absent).unwrap();
    fs::rename(&kept, &absent).unwrap();
    for server in ALL {
        cluster.run(server)?;
    }
    let leader = cluster.leader()?;
    assert_ne!(leader, ABSENT);
    let later = Witness::join(&cluster, "later", node)?;
    let recovered = later.number();
    witnesses.push(later);
    assert!(
        (Some(100)..=Some(200)).contains(&recovered),
        "{recovered:?}"
    );
    until_all(&mut witnesses, "the same world", |number| {
        number == recovered
    });
    witnesses[0].write(1_000);
    until_all(&mut witnesses, "more", |number| number == Some(1_000));
    let (incarnation, committed) = cluster.until("the absent server responds", |status| {
        let view = status.view_of(ABSENT)?;
        Some((view.incarnation, view.committed))
    })?;
    assert_eq!(incarnation, 0);
    assert!(committed < 1 << 32);

    cluster.stop(ABSENT)?;
    cluster.lose_disk(ABSENT)?;
    cluster.run(ABSENT)?;
    all_caught_up(&mut cluster, &ALL)?;
    witnesses[0].write(1_001);
    until_all(&mut witnesses, "the last", |number| number == Some(1_001));
    for witness in witnesses {
        witness.player.leave()?;
    }
    assert_same_worlds(cluster)
}

#[test]
fn recovering_a_cluster_that_could_continue_requires_force() -> Outcome {
    let mut cluster = start_five("recover-by-force")?;
    let mut witnesses = vec![Witness::join(&cluster, "writer", None)?];
    witnesses[0].write(7);
    until_all(&mut witnesses, "a number", |number| number == Some(7));
    for server in ALL {
        cluster.kill(server)?;
    }
    let refused = cluster.command(&["cluster", "recover"]).output().unwrap();
    assert_eq!(refused.status.code(), Some(9));
    let output = String::from_utf8_lossy(&refused.stderr);
    assert!(
        output.contains("5 of 5 servers may have intact state"),
        "{output}"
    );
    cluster.run_command(&["cluster", "recover", "--force"])?;
    let twice = cluster.run_command(&["cluster", "recover", "--force"])?;
    assert!(twice.contains("data.before-recover-2"), "{twice}");

    // Simulate a recovery that was killed while all data folders were moved aside.
    for server in ALL {
        let data = cluster.folder(server).join("data");
        fs::rename(&data, data.with_extension("recovered")).unwrap();
    }
    let refused = cluster.run(1).unwrap_err().to_string();
    assert!(
        refused.contains("cluster recovery was interrupted"),
        "{refused}"
    );
    cluster.run_command(&["cluster", "recover"])?;
    for server in ALL {
        cluster.run(server)?;
    }
    cluster.leader()?;
    let node = Some(witnesses[0].node);
    witnesses.push(Witness::join(&cluster, "later", node)?);
    assert_eq!(witnesses[1].number(), Some(7), "nothing was lost");
    witnesses[0].write(8);
    until_all(&mut witnesses, "more", |number| number == Some(8));
    for witness in witnesses {
        witness.player.leave()?;
    }
    assert_same_worlds(cluster)
}

/// Returns the length of each log file in bytes, so that the files can be truncated to this state
/// later.
fn log_lengths(replica: &Path) -> BTreeMap<PathBuf, u64> {
    let files = fs::read_dir(replica).unwrap().map(|file| file.unwrap());
    let logs = files.filter(|file| file.file_name().to_string_lossy().starts_with("log-"));
    logs.map(|log| (log.path(), log.metadata().unwrap().len()))
        .collect()
}

/// Checks that no server votes after the power loss, and that the status and the log name the
/// recovery command.
fn nobody_can_lead(cluster: &mut SyncedCluster) -> Outcome {
    cluster.until("no server votes", |status| {
        let votes_nowhere = |server: &u16| {
            let view = status.view_of(*server);
            view.is_some_and(|view| view.voters.is_empty())
        };
        ALL.iter().all(votes_nowhere).then_some(())
    })?;
    let status = cluster.command(&["status"]).output().unwrap();
    assert_eq!(status.status.code(), Some(8));
    let output = String::from_utf8_lossy(&status.stderr);
    assert!(output.contains("synced cluster recover"), "{output}");
    let log = cluster.process(1)?.output();
    assert!(log.contains("synced cluster recover"), "{log}");
    Ok(())
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap().map(|file| file.unwrap()) {
        let (from, to) = (file.path(), to.join(file.file_name()));
        if from.is_dir() {
            copy(&from, &to);
        } else {
            fs::copy(from, to).unwrap();
        }
    }
}

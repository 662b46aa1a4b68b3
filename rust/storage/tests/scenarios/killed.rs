//! Repeatedly kills a process at random times, and checks that every acknowledged write survives.

use std::{
    env,
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Child, Command, Stdio},
    thread,
    time::Duration,
};

use crate::common::{Folder, History, created, is_same};
use synced_protocol::{
    id::LogIndex,
    store::{Durability, HardState, StoreWrite, StoredGroup},
};
use synced_storage::Store;

/// The environment variable with the child's folder.
const FOLDER_VARIABLE: &str = "SYNCED_STORAGE_TEST_FOLDER";
const SEED: u64 = 11;

/// Parent and child generate the same history. Each write carries its number, which shows how far
/// the child got.
fn number_of(groups: &[StoredGroup]) -> u64 {
    let numbers = groups.iter().map(|group| group.hard_state.committed.0);
    numbers.max().unwrap()
}

fn numbered(history: &mut History, number: u64) -> StoreWrite {
    let hard_state = Some(HardState {
        committed: LogIndex(number),
        ..HardState::default()
    });
    StoreWrite {
        hard_state,
        ..history.next()
    }
}

#[test]
#[ignore = "runs as the child of the other test"]
fn child() {
    let folder = env::var_os(FOLDER_VARIABLE).unwrap();
    let opened = Store::open(Path::new(&folder)).unwrap();
    let mut store = opened.store;
    let done = number_of(&opened.groups);
    let mut history = History::new(SEED);
    (0..done).for_each(|_| drop(history.next()));
    let background = store.background();
    thread::spawn(move || background.run(|_, _| {}).unwrap());
    let mut out = std::io::stdout();
    for number in done + 1..u64::MAX {
        store.write(&numbered(&mut history, number)).unwrap();
        out.write_all(format!("wrote {number}\n").as_bytes())
            .unwrap();
    }
}

fn spawn(folder: &Folder) -> Child {
    Command::new(env::current_exe().unwrap())
        .args(["--exact", "killed::child", "--ignored", "--nocapture"])
        .env(FOLDER_VARIABLE, folder.path())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Kills the child after `writes` writes, and returns the number of the last acknowledged write.
fn write_and_kill(folder: &Folder, writes: u64) -> u64 {
    let mut child = spawn(folder);
    let out = BufReader::new(child.stdout.take().unwrap());
    let lines = out.lines().map_while(Result::ok);
    let mut acknowledged = lines.filter_map(|line| line.strip_prefix("wrote ")?.parse().ok());
    let mut last = acknowledged.nth(usize::try_from(writes).unwrap()).unwrap();
    child.kill().unwrap();
    if let Some(later) = acknowledged.last() {
        last = later;
    }
    child.wait().unwrap();
    last
}

/// Kills the child after a delay, possibly while it is still opening the folder.
fn kill_soon(folder: &Folder, after: Duration) {
    let mut child = spawn(folder);
    thread::sleep(after);
    child.kill().unwrap();
    child.wait().unwrap();
}

/// Checks the folder's contents, and returns the number of the last write.
fn check(folder: &Folder, history: &mut History, done: u64) -> u64 {
    let opened = Store::open(folder.path()).unwrap();
    let found = number_of(&opened.groups);
    (done..found).for_each(|_| drop(history.next()));
    let found_groups = without_hard_states(opened.groups);
    assert!(is_same(
        &found_groups,
        &without_hard_states(history.state())
    ));
    found
}

fn kill_again_and_again(durability: Durability, kills: u64) {
    let folder = Folder::on_disk();
    drop(created(&folder, durability));
    let mut random = History::new(12);
    let mut history = History::new(SEED);
    let mut done = 0;
    for _ in 0..kills {
        let acknowledged = write_and_kill(&folder, random.random(1..60));
        let found = check(&folder, &mut history, done);
        assert!(
            acknowledged <= found && found <= acknowledged + 1,
            "{acknowledged} {found}"
        );
        done = found;
    }
}

fn without_hard_states(mut groups: Vec<StoredGroup>) -> Vec<StoredGroup> {
    for group in &mut groups {
        group.hard_state = HardState::default();
    }
    groups
}

#[test]
fn a_kill_at_any_time_loses_no_earlier_write() {
    let folder = Folder::on_disk();
    drop(created(&folder, Durability::Memory));
    let mut history = History::new(SEED);
    let mut done = 0;
    let mut kills = 0;
    // On a slow machine, the child takes longer to make its first write.
    while kills < 40 || done == 0 {
        kill_soon(&folder, Duration::from_micros(500 * kills));
        let found = check(&folder, &mut history, done);
        assert!(found >= done);
        done = found;
        kills += 1;
    }
}

#[test]
fn memory_durable_writes_survive_a_process_kill() {
    kill_again_and_again(Durability::Memory, 25);
}

#[test]
fn disk_durable_writes_survive_a_process_kill() {
    kill_again_and_again(Durability::Disk, 10);
}

//! Attackers at one IP address run every known attack. Ten honest players stay connected, and their
//! latency soon returns to normal.

mod latency;

use std::{fs, net::Ipv4Addr, path::Path, thread, time::Duration};

use synced_harness::{
    Failure, Outcome,
    attack::{ATTACKS, Attack, Attacker, FORGED_LINE, IN_OWN_ROOMS},
    folder,
    server::SyncedServer,
    stalls::Stalls,
};
use synced_protocol::room::{RoomOptions, RoomRequest};

use crate::game::{self, server};
use latency::{FRAME, LatencyMeter, percentile_99};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
/// The allowed growth of the server's memory over the baseline with only honest players, in bytes.
const MEMORY_MAX: u64 = 128_000_000;
/// The duration of each attack that first has to build a large room.
const OWN_ROOM_TIME: Duration = Duration::from_secs(15);
/// The time before each attack in which the address regains some handshakes. It is not measured.
const PAUSE: Duration = Duration::from_millis(1_600);
/// The limit for log lines of one kind. Further lines are suppressed.
const LOG_LINES_MAX: usize = 1_500;
/// The server counts this attack's datagrams as throttled. The check of the log needs that counter
/// to tell whether the quota of live data was exceeded.
const OMITTED: &str = "a flood of datagrams";
/// The attackers' niceness, so that their own CPU use does not delay the players.
const LOW_PRIORITY: i32 = 10;

/// All processes share this machine's CPU, so the baseline latency is measured while the same
/// attackers target another server. Latency is counted in the players' frames.
#[test]
fn honest_players_stay_connected_under_attack_and_their_latency_recovers() -> Outcome {
    let folder = folder::fresh("hostile-set")?;
    let start = |name: &str| {
        folder::make(&folder.join(name))?;
        SyncedServer::start(&folder.join(name), &server())
    };
    let (target, other) = (start("target")?, start("other")?);
    let crowd = LatencyMeter::start(&target, &RoomRequest::Default)?;
    crowd.frames_until_confirmed(|| Ok(()))?;
    let memory = resident_bytes(&target)?;
    // The first attack uses up the attackers' quotas and may delay other players. Only the second
    // attack is checked.
    let attack_target = || attack(&target, &folder.join("target"), in_default_room);
    let first = crowd.frames_until_confirmed(attack_target)?;
    let elsewhere =
        crowd.frames_until_confirmed(|| attack(&other, &folder.join("other"), in_default_room))?;
    let stalls = Stalls::watch(FRAME);
    let here = crowd.frames_until_confirmed(attack_target)?;
    let longest_stall = stalls.end().iter().map(|stall| stall.late).max();
    println!(
        "99 % were confirmed within {elsewhere} frames while another server was attacked, \
         {first} and {here} under attack"
    );
    let grown = resident_bytes(&target)?.saturating_sub(memory);
    println!("the server's memory has grown by {} MB", grown >> 20);
    assert!(grown < MEMORY_MAX, "{grown} bytes more");
    crowd.end()?;
    let throttled = target.stats()?.server.counters.datagrams_throttled;
    target.stop()?;
    other.stop()?;
    check_log(&folder.join("target/server.log"), throttled > 0)?;
    check_delay(here, elsewhere, longest_stall)
}

/// The usual latency is that without any attacker, and the first attack counts too.
#[test]
fn every_attack_of_one_address_leaves_other_rooms_their_latency_and_memory() -> Outcome {
    let folder = folder::fresh("hostile-set-rooms")?;
    let target = SyncedServer::start(&folder, &server())?;
    let options = RoomOptions {
        name: "honest".to_owned(),
        ..RoomOptions::default()
    };
    let crowd = LatencyMeter::start(&target, &RoomRequest::JoinOrCreate(Box::new(options)))?;
    let usual = crowd.frames_until_confirmed(|| Ok(()))?;
    let (memory, stalls) = (resident_bytes(&target)?, Stalls::watch(FRAME));
    // The attacker's rooms come first, so that they are still full during the other attacks.
    let (mut attacks, mut all) = (Vec::from_iter(ATTACKS), Vec::new());
    attacks.sort_by_key(|attack| !IN_OWN_ROOMS.contains(&attack.name));
    for kind in attacks {
        let run = |attacker: &Attacker| {
            let ended = if IN_OWN_ROOMS.contains(&kind.name) {
                kind.sustain_for(attacker, OWN_ROOM_TIME)
            } else {
                kind.sustain(attacker)
            };
            print!("{ended}");
        };
        thread::sleep(PAUSE);
        let mut frames = crowd.latencies_during(|| attack(&target, &folder, run))?;
        let late = frames.iter().filter(|time| **time > 2 * usual).count();
        println!("; {late} of {} writes were late", frames.len());
        all.append(&mut frames);
    }
    let here = percentile_99(&mut all);
    let longest_stall = stalls.end().iter().map(|stall| stall.late).max();
    let grown = peak_bytes(&target)?.saturating_sub(memory);
    println!("99 % were confirmed within {usual} frames, and within {here} under attack");
    println!(
        "the server's memory has grown by at most {} MB",
        grown / 1_000_000
    );
    assert!(grown <= MEMORY_MAX, "{grown} bytes more");
    crowd.end()?;
    target.stop()?;
    check_delay(here, usual, longest_stall)
}

/// Checks that a latency is at most twice the usual one. Both are in frames.
fn check_delay(here: u64, usual: u64, longest_stall: Option<Duration>) -> Outcome {
    let excess = FRAME * u32::try_from(here.saturating_sub(2 * usual)).unwrap();
    if let Some(stall) = longest_stall.filter(|stall| !excess.is_zero() && *stall >= excess) {
        let reason = format!("the machine stalled for {stall:?}");
        return Err(Failure::inconclusive(reason));
    }
    assert!(
        excess.is_zero(),
        "the attacks delay honest players: {here} frames instead of {usual}"
    );
    Ok(())
}

fn in_default_room(attacker: &Attacker) {
    let is_wanted =
        |attack: &&Attack| attack.name != OMITTED && !IN_OWN_ROOMS.contains(&attack.name);
    for attack in ATTACKS.iter().filter(is_wanted) {
        println!("{}", attack.sustain(attacker));
    }
}

/// Runs attacks on a thread of their own.
fn attack(
    server: &SyncedServer,
    folder: &Path,
    run: impl FnOnce(&Attacker) + Send + 'static,
) -> Outcome {
    let target = game::target(server, folder);
    let attack = move || {
        // If this fails, the test only becomes harder to pass.
        let _ = rustix::process::setpriority_process(None, LOW_PRIORITY);
        run(&Attacker::new(ADDRESS, &target)?);
        Ok(())
    };
    let attacked = thread::spawn(attack).join();
    attacked.map_err(|_| Failure::new("an attack panicked"))?
}

fn resident_bytes(server: &SyncedServer) -> Outcome<u64> {
    server
        .stats()?
        .resident_bytes
        .ok_or_else(|| Failure::new("the server reports no memory usage"))
}

/// Returns the most memory that the server has ever had resident.
fn peak_bytes(server: &SyncedServer) -> Outcome<u64> {
    let file = format!("/proc/{}/status", server.process_id());
    let status = fs::read_to_string(&file).map_err(Failure::of(&file))?;
    let mut words = status
        .split_whitespace()
        .skip_while(|word| *word != "VmHWM:");
    Ok(words.nth(1).unwrap().parse::<u64>().unwrap() << 10)
}

/// Checks the server's log. On a busy machine, the attackers may be too slow to exceed their quota
/// of live data.
fn check_log(file: &Path, streams_too_much: bool) -> Outcome {
    let log = fs::read_to_string(file).map_err(Failure::of(file.display()))?;
    let is_forged = |line: &&str| line.starts_with(FORGED_LINE);
    assert_eq!(log.lines().find(is_forged), None);
    assert!(
        !log.contains('\u{1b}'),
        "the log contains a terminal escape sequence"
    );
    for (limit, lines_max) in [
        ("exceeds its quota of changes", 5),
        ("exceeds its quota of live data", 5),
        ("player joined", LOG_LINES_MAX),
        ("connection closed", LOG_LINES_MAX),
        ("connection lost", LOG_LINES_MAX),
    ] {
        let lines = log.lines().filter(|line| line.contains(limit)).count();
        println!("{lines} lines: {limit}");
        let is_reached = streams_too_much || !limit.ends_with("live data");
        assert!(
            (is_reached.into()..=lines_max).contains(&lines),
            "{lines} lines: {limit}"
        );
    }
    Ok(())
}

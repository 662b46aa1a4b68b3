//! Two Godot players use a cluster of five real servers while two servers are killed: the leader,
//! and a server that a player is connected to.
//!
//! The duration of a failover is not asserted here. The client's scenarios assert it in virtual
//! time. On a busy machine, a failover may take so long that the session is reported as lost and
//! the displayed hand jumps. The test then prints a note and does not check for jumps.

use std::time::{Duration, Instant};

use serde::{Deserialize, de::IgnoredAny};
use synced_client::playout::SMOOTHING;
use synced_harness::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    game_session::{GAME_NAME, GAME_VERSION, open_players, wait_for_same_tree},
    godot::Godot,
    player::{Player, all_run},
    print_uncaptured,
    stalls::{self, Stalls},
};
use synced_transport::limits::PEER_IDLE_TIMEOUT;

/// The duration of play, and the time before, between and after the kills.
const PLAY_SEC: u32 = 12;
const PART: Duration = Duration::from_secs(3);
/// A busy machine slows down frames, which prolongs the run.
const PLAY_TIME_MAX: Duration = Duration::from_secs(90);
/// The synthetic hand's largest speed along an axis.
const SPEED_M_S_MAX: f64 = 1.3;
/// The duration of an election, including the detection of the leader's failure.
const ELECTION: Duration = Duration::from_millis(50);
/// Jumps are not checked if the machine stalled for longer than this.
const STALL_JUDGED_MAX: Duration = Duration::from_millis(80);
/// Shorter stalls are ignored.
const STALL_MIN: Duration = Duration::from_millis(20);

/// A frame from a `Recorder`: the display time in microseconds, the hand's position, and an ignored
/// value.
#[derive(Debug, Deserialize)]
struct Shown(i64, [f64; 3], IgnoredAny);

#[test]
fn games_continue_without_loss_or_jumps_when_servers_are_killed() -> Outcome {
    let folder = folder::fresh("cluster-godot")?;
    let options = ClusterOptions::new(GAME_NAME, GAME_VERSION).set("resume_grace_ms", 60_000);
    let mut cluster = SyncedCluster::start(&folder, &options)?;
    let godot = Godot::find()?;
    let mut players = open_players(&godot, &folder, &["ann", "ben"], "things")?;
    for player in &mut players {
        connect(player, &mut cluster)?;
    }
    spawn_hand(&mut players)?;
    start_playing(&mut players)?;
    start_counting(&mut players)?;

    let watch = Stalls::watch(STALL_MIN);
    let began = Instant::now();
    for is_leader in [true, false] {
        std::thread::sleep(PART);
        let own = players[0].get("SyncedSession.debug.get_server_id()")?;
        let killed = if is_leader { cluster.leader()? } else { own };
        cluster.kill(killed)?;
        for player in &mut players {
            player.until(&format!("SyncedSession.debug.get_server_id() != {killed}"))?;
        }
    }
    for player in &mut players {
        player.until_within(PLAY_TIME_MAX, "act(\"Churn\").is_done")?;
    }
    let stall = stalls::longest_between(&watch.end(), began, Instant::now());
    assert_nothing_was_miscounted(&mut players)?;
    let digest = wait_for_same_tree(&mut players)?;
    let mut losses = 0;
    for player in &mut players {
        losses += reported_losses(player)?;
        assert_every_proposal_was_decided_once(player)?;
    }
    let is_judged = stall <= STALL_JUDGED_MAX && losses == 0;
    print_uncaptured(&format!(
        "the longest machine stall was {} ms{}",
        stall.as_millis(),
        if is_judged {
            ""
        } else {
            ": jumps are not checked"
        },
    ))?;
    // The other servers notify the players of a dead server once its connection times out.
    let mut outage = PEER_IDLE_TIMEOUT + ELECTION + stall;
    for player in &mut players {
        outage += longest_failover(player)?;
    }
    let leap = leap(&mut players[1], outage)?;
    assert!(leap.is_none() || !is_judged, "{leap:?}");
    let mut late = open_players(&godot, &folder, &["cat"], "things")?;
    connect(&mut late[0], &mut cluster)?;
    players.append(&mut late);
    assert_eq!(
        wait_for_same_tree(&mut players)?,
        digest,
        "a late joiner sees a different world"
    );
    players.into_iter().try_for_each(Player::quit)?;
    cluster.end()
}

fn connect(player: &mut Player, cluster: &mut SyncedCluster) -> Outcome {
    cluster.leader()?;
    let url = cluster.url();
    player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
    player.until("SyncedSession.is_joined()")?;
    assert_eq!(
        player.get::<u32>("SyncedSession.debug.get_servers().size()")?,
        5
    );
    assert!(player.get::<u32>("SyncedSession.debug.get_server_id()")? > 0);
    Ok(())
}

/// The first player spawns a hand, and the second records its position in each frame.
fn spawn_hand(players: &mut [Player]) -> Outcome {
    players[0].run("spawner().spawn(\"res://things/hand.tscn\", {label = \"hand\"})")?;
    let watching = &mut players[1];
    watching.until(
        "labelled(\"hand\").size() == 1 and not \
         hand().synced.sample_at(SyncedSession.get_session_time_usec()).is_empty()",
    )?;
    watching.until("SyncedSession.debug.get_stats().client.servers.watched == 2")?;
    watching.run("Recorder.begin(player, hand(), SyncedSession.get_session_time_usec())")
}

fn start_playing(players: &mut [Player]) -> Outcome {
    for (seed, player) in (1..).zip(players) {
        player.run(&format!("Churn.begin(player, world, {seed}, {PLAY_SEC})"))?;
    }
    Ok(())
}

/// Both players send numbers to each other in each frame, as reliable RPCs of Godot's multiplayer.
fn start_counting(players: &mut [Player]) -> Outcome {
    all_run(
        players,
        "var game := PeerGame.new(); game.name = \"Game\"; player.add_child(game); \
         game.use_session()",
    )?;
    for player in players {
        player.until("act(\"Game\").has(\"peer_connected\")")?;
        player.run(
            "var game := act(\"Game\"); game.take(); game.repeated = game.count_on.bind(0, 1)",
        )?;
    }
    Ok(())
}

fn assert_nothing_was_miscounted(players: &mut [Player]) -> Outcome {
    all_run(players, "act(\"Game\").repeated = Callable()")?;
    for (from, to) in [(0, 1), (1, 0)] {
        let [id, sent]: [u32; 2] =
            players[from].get("[act(\"Game\").api.get_unique_id(), act(\"Game\").sent]")?;
        assert!(sent > 0);
        players[to].until(&format!("act(\"Game\").has_counted({id}, {sent})"))?;
        assert_eq!(
            players[to].get::<Vec<String>>("act(\"Game\").take()")?,
            [""; 0]
        );
    }
    Ok(())
}

/// Returns how often the session was reported as lost during a failover. Asserts that the player
/// resumed each time.
fn reported_losses(player: &mut Player) -> Outcome<u32> {
    let changes: Vec<(u16,)> = player.get("journal.all(\"server_changed\")")?;
    let are_changes = changes.windows(2).all(|pair| pair[0] != pair[1]);
    assert!(are_changes, "{changes:?}");
    assert_eq!(player.get::<u32>("journal.count(\"session_failed\")")?, 0);
    assert_eq!(player.get::<u32>("journal.count(\"session_joined\")")?, 1);
    let [losses, returns] = ["session_lost", "session_resumed"]
        .map(|signal| player.get::<u32>(&format!("journal.count({signal:?})")));
    let (losses, returns) = (losses?, returns?);
    assert_eq!(losses, returns);
    let longest = longest_failover(player)?;
    print_uncaptured(&format!(
        "{} server changes, the longest {} ms, and {losses} reported session losses",
        changes.len(),
        longest.as_millis(),
    ))?;
    Ok(losses)
}

/// Every request for ownership is confirmed or rejected exactly once, and none has an unknown
/// outcome.
fn assert_every_proposal_was_decided_once(player: &mut Player) -> Outcome {
    let requests: Vec<u64> = player.get("act(\"Churn\").requests")?;
    let confirmed: Vec<(u64,)> = player.get("journal.all(\"mutation_confirmed\")")?;
    let rejected: Vec<(u64, String, String)> = player.get("journal.all(\"mutation_rejected\")")?;
    let unknown = rejected.iter().find(|(_, code, _)| code == "unknown");
    assert!(unknown.is_none(), "{unknown:?}");
    assert!(!requests.is_empty(), "nothing was ever grabbed");
    for request in requests {
        let yes = confirmed.iter().filter(|(seq,)| *seq == request).count();
        let no = rejected.iter().filter(|(seq, ..)| *seq == request).count();
        assert_eq!(
            yes + no,
            1,
            "request {request} was decided {} times",
            yes + no
        );
    }
    Ok(())
}

fn longest_failover(player: &mut Player) -> Outcome<Duration> {
    let monitor = "Performance.get_custom_monitor(\"synced_node/failover_time\")";
    player.get(monitor).map(Duration::from_secs_f64)
}

/// Looks for a jump: two frames between which the displayed hand moved farther than its top speed
/// allows, even after adding the movement missed during the failover. Asserts that the display time
/// never decreases.
fn leap(player: &mut Player, outage: Duration) -> Outcome<Option<String>> {
    let missed_m = SPEED_M_S_MAX * outage.as_secs_f64();
    let shown: Vec<Shown> = player.get("act(\"Recorder\").shown")?;
    assert!(shown.len() > 100, "{} frames", shown.len());
    let goes_back = shown.windows(2).find(|pair| pair[1].0 < pair[0].0);
    assert!(
        goes_back.is_none(),
        "the display time decreased: {goes_back:?}"
    );
    let leap = shown.windows(2).find(|pair| {
        let seconds = (pair[1].0 - pair[0].0) as f64 * 1e-6;
        let made_good = 1.0 - (-seconds / SMOOTHING.as_secs_f64()).exp();
        distance(pair[0].1, pair[1].1) > SPEED_M_S_MAX * seconds + made_good * missed_m
    });
    Ok(leap.map(|pair| format!("it leapt: {pair:?}")))
}

fn distance(a: [f64; 3], b: [f64; 3]) -> f64 {
    let squares = (0..3).map(|axis| (a[axis] - b[axis]).powi(2));
    squares.sum::<f64>().sqrt()
}

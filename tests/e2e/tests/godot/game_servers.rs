//! Headless games that `synced` starts as the hosts of its rooms, or that an operator starts.

use std::{
    fs,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};
use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    game_session::{GAME_NAME, GAME_VERSION, GameSession, game_server, open_players},
    godot::Godot,
    player::Player,
    print_uncaptured,
    process::Process,
    server,
};
use synced_protocol::game_server::{EXIT_DISMISSED, TICKET_VARIABLE, URL_VARIABLE};

const TIME_MAX: Duration = Duration::from_secs(60);
const COUNT: &str = "thing(\"Rules\").label.to_int()";

/// Returns the command of a game server.
fn referee(name: &str) -> Outcome<Command> {
    running(name, "referee")
}

/// Returns the command of a game server with this main scene.
pub(crate) fn running(name: &str, scene: &str) -> Outcome<Command> {
    let home = folder::fresh(&format!("{name}-referee"))?;
    let mut command =
        Godot::find()?.headless(&folder::repository().join("tests/godot/e2e"), &home)?;
    command.arg(format!("res://things/{scene}.tscn"));
    Ok(command)
}

/// Returns a command as the text of the setting `game_server`.
pub(crate) fn setting(command: &Command) -> String {
    let variables = command.get_envs().map(|(name, value)| {
        format!(
            "'{}={}'",
            name.display(),
            value.unwrap_or_default().display()
        )
    });
    let words = [command.get_program()]
        .into_iter()
        .chain(command.get_args())
        .map(|word| format!("'{}'", word.display()));
    format!(
        "env {}",
        variables.chain(words).collect::<Vec<_>>().join(" ")
    )
}

/// Runs a command of `synced` for a standalone server, and returns its output.
fn operate(folder: &Path, arguments: &[&str]) -> Outcome<String> {
    let mut command = Command::new(server::program()?);
    let output = command
        .args(arguments)
        .arg("--directory")
        .arg(folder.join("server"))
        .output();
    let output = output.map_err(Failure::of("synced"))?;
    assert!(output.status.success(), "{output:?}");
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Waits until a game server other than the process `before` counts, and returns its process id.
fn next_referee(player: &mut Player, before: i32) -> Outcome<i32> {
    player.until(&format!(
        "thing(\"Board\").value is Dictionary and thing(\"Board\").value.process != {before}"
    ))?;
    let count: u32 = player.get(COUNT)?;
    player.until(&format!("{COUNT} > {count}"))?;
    player.get("thing(\"Board\").value.process")
}

/// Records each count that does not exceed the previous one.
fn watch_count(player: &mut Player) -> Outcome {
    player.run(
        "var rules := thing(\"Rules\")\nrules.value = 0\n\
         rules.synced.property_confirmed.connect(func(_path) -> void:\n\
         \tif rules.label.to_int() <= rules.value: rules.rung.append(rules.label)\n\
         \trules.value = rules.label.to_int())",
    )
}

fn assert_nothing_lost(player: &mut Player) -> Outcome {
    let (repeated, last): (Vec<String>, u32) =
        player.get("[thing(\"Rules\").rung, thing(\"Rules\").value]")?;
    assert!(repeated.is_empty() && last > 0, "{repeated:?} {last}");
    Ok(())
}

fn kill(process: i32) -> Outcome<Instant> {
    let pid = Pid::from_raw(process).ok_or_else(|| Failure::new("no process id"))?;
    kill_process(pid, Signal::KILL).map_err(|error| Failure::new(error.to_string()))?;
    Ok(Instant::now())
}

fn wait_for_end(process: i32) {
    let deadline = Instant::now() + TIME_MAX;
    // A container may have no process that reaps orphans.
    while fs::read_to_string(format!("/proc/{process}/stat"))
        .is_ok_and(|stat| !stat.contains(") Z "))
    {
        assert!(
            Instant::now() < deadline,
            "the game server is still running"
        );
        thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn a_game_server_is_the_host_survives_a_kill_and_a_hang_and_stops_with_its_room() -> Outcome {
    let options = game_server()
        .set("host_rights", true)
        .set("game_server", setting(&referee("game-server")?))
        .set("game_server_timeout_ms", 10_000)
        .set("rooms_close_after_ms", 500);
    let mut session = GameSession::begin_with("game-server", &options)?;
    let mut ann = session.open("ann", "things")?;
    let code: String = ann.get(&format!(
        "await SyncedSession.create_room({{server_url = {:?}, players_max = 1, password = \
         \"secret\"}})",
        session.server().url()
    ))?;
    let first = next_referee(&mut ann, 0)?;
    ann.until(
        "thing(\"Board\").value.is_game_server and thing(\"Board\").value.players == [\"ann\"]",
    )?;
    session
        .server_mut()
        .wait_for_log(&format!("room {code}: the referee starts counting"))?;
    watch_count(&mut ann)?;

    let killed_at = kill(first)?;
    let second = next_referee(&mut ann, first)?;
    print_uncaptured(&format!(
        "the game went on {:.2?} after its game server was killed",
        killed_at.elapsed()
    ))?;
    ann.run(&format!("thing(\"Board\").label = \"hang {second}\""))?;
    let third = next_referee(&mut ann, second)?;
    assert_nothing_lost(&mut ann)?;
    // Each game server has spawned in `player_joined`, and has seen the earlier gifts there.
    ann.until("labelled(\"gift\").size() == 3 and labelled(\"gift 2 for ann\").size() == 1")?;
    ann.until(
        "[me, SyncedSession.get_players().keys(), SyncedSession.get_room_info().players, \
         SyncedSession.is_game_server(), journal.all(\"host_changed\"), \
         journal.all(\"player_joined\"), journal.all(\"player_returned\")] == [2, [2], 1, false, \
         [[1]], [[2, \"ann\"]], []]",
    )?;
    assert!(!ann.get::<bool>("synced(\"Rules\").is_authority()")?);
    ann.run(
        "var change := SyncedTransaction.new()\n\
         change.set_property(synced(\"Rules\"), \"label\", \"cheat\")\nchange.commit()",
    )?;
    ann.until("journal.all(\"mutation_rejected\").size() == 1")?;

    ann.quit()?;
    wait_for_end(third);
    session.end([])
}

#[test]
fn a_crash_loop_is_reported_and_gives_no_player_the_host_role() -> Outcome {
    let options = game_server()
        .set("host_rights", true)
        .set("game_server", "false");
    let mut session = GameSession::begin_with("crash-loop", &options)?;
    let mut ann = session.join("ann", "things")?;
    session
        .server_mut()
        .wait_for_log("crash loop; the next attempt is in 2 s")?;
    let status = operate(session.folder(), &["status"])?;
    assert!(
        status.contains("players: 1;") && status.contains("room default: crash loop"),
        "{status}"
    );
    assert!(!ann.get::<bool>("SyncedSession.is_host() or synced(\"Rules\").is_authority()")?);
    session.end([ann])
}

#[test]
fn an_operator_starts_a_game_server_with_a_ticket_that_cannot_be_forged() -> Outcome {
    let session = GameSession::begin_with("ticket", &game_server().set("game_server", "external"))?;
    let start = |name: &str, ticket: &str| {
        let mut command = referee(&format!("ticket-{name}"))?;
        command
            .args(["--", "--host"])
            .env(TICKET_VARIABLE, ticket)
            .env(URL_VARIABLE, session.server().url());
        Process::spawn(
            name,
            &mut command,
            &session.folder().join(format!("{name}.log")),
        )
    };
    let ticket = operate(session.folder(), &["rooms", "ticket"])?;
    let mut forger = start(
        "forger",
        &format!("default:00000000ffffffff{}", "0".repeat(32)),
    )?;
    let mut first = start("first", &ticket)?;
    let mut ann = session.join("ann", "things")?;
    let process = next_referee(&mut ann, 0)?;
    ann.run("world.multiplayer.multiplayer_peer = SyncedSession.get_multiplayer_peer()")?;
    ann.until("1 in world.multiplayer.get_peers()")?;
    ann.run("thing(\"Board\").ring.rpc_id(1, \"hello\")")?;
    ann.until("thing(\"Board\").value.rung == [\"hello\"]")?;
    assert_eq!(forger.wait(TIME_MAX)?.code(), Some(1));
    assert!(forger.output().contains("its ticket was refused"));
    let _second = start("second", &ticket)?;
    next_referee(&mut ann, process)?;
    assert_eq!(first.wait(TIME_MAX)?.code(), Some(EXIT_DISMISSED));
    session.end([ann])
}

#[test]
fn another_server_replaces_the_game_server_of_a_killed_server() -> Outcome {
    let folder = folder::fresh("game-server-cluster")?;
    let options = ClusterOptions::new(GAME_NAME, GAME_VERSION)
        .servers(3)
        .set("game_server", setting(&referee("game-server-cluster")?));
    let mut cluster = SyncedCluster::start(&folder, &options)?;
    let mut ann = open_players(&Godot::find()?, &folder, &["ann"], "things")?.remove(0);
    ann.run(&format!(
        "SyncedSession.connect_to_server({:?})",
        cluster.url()
    ))?;
    let first = next_referee(&mut ann, 0)?;
    watch_count(&mut ann)?;
    let status =
        fs::read_to_string(format!("/proc/{first}/status")).map_err(Failure::of("/proc"))?;
    let is_parent = |server: &u16| {
        cluster
            .process(*server)
            .is_ok_and(|process| status.contains(&format!("PPid:\t{}\n", process.id())))
    };
    let parent = (1..=3)
        .find(is_parent)
        .ok_or_else(|| Failure::new("no server has started the game server"))?;

    // Even a game server that hangs ends with its server.
    ann.run(&format!("thing(\"Board\").label = \"hang {first}\""))?;
    ann.until("is_settled()")?;
    let killed_at = cluster.kill(parent)?;
    next_referee(&mut ann, first)?;
    print_uncaptured(&format!(
        "the game went on {:.2?} after its game server's server was killed",
        killed_at.elapsed()
    ))?;
    wait_for_end(first);
    assert_nothing_lost(&mut ann)?;
    ann.quit()?;
    cluster.end()
}

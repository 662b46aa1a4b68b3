//! A game hosts the session itself, without a server process.

use std::time::Duration;

use synced_harness::{
    Failure, Outcome, folder,
    game_session::{open_players, wait_for_same_tree},
    godot::Godot,
    godot_log,
    lockstep::in_lockstep,
    player::Player,
    ports::free_udp_port,
    process::Process,
};

/// The default resume grace period of a hosting game.
const KEPT_BY_DEFAULT: Duration = Duration::from_secs(10);
const EXIT_TIME_MAX: Duration = Duration::from_secs(60);

#[test]
fn a_guest_joins_a_hosting_game_and_has_fewer_rights_than_the_host() -> Outcome {
    in_lockstep();
    let [mut ann, mut ben] = host_and_guest("hosting")?;
    assert!(
        ann.get::<bool>("SyncedSession.is_hosting()")?
            && !ben.get::<bool>("SyncedSession.is_hosting()")?
    );
    ann.run("thing(\"Rules\").label = \"no running\"")?;
    ben.until("thing(\"Rules\").label == \"no running\"")?;
    ben.run("thing(\"Rules\").label = \"run\"")?;
    ben.until("thing(\"Rules\").label == \"no running\"")?;
    ben.run("synced(\"Cup1\").request_ownership(); thing(\"Cup1\").position = Vector3(1, 2, 3)")?;
    ann.until(
        "synced(\"Cup1\").get_owner_id() == 2 and thing(\"Cup1\").position == Vector3(1, 2, 3)",
    )?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    let [ann, ben] = both;
    ben.quit_expecting(&["is not synced: this player may not write the node"])?;
    ann.quit()
}

/// The root node is outside the tree until `_initialize()` has returned.
#[test]
fn a_script_that_replaces_the_main_loop_can_host_before_the_first_frame() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("main-loop")?;
    let project = folder::repository().join("tests/godot/e2e");
    let mut command = Godot::find()?.headless(&project, &folder.join("home"))?;
    command.args(["--script", "res://acts/hosting_main_loop.gd"]);
    let mut game = Process::spawn("the game", &mut command, &folder.join("game.log"))?;
    game.printed("joined as the host")?;
    let status = game.wait(EXIT_TIME_MAX)?;
    assert_eq!(godot_log::faults(&game.output(), &[]), [""; 0]);
    assert!(status.success());
    Ok(())
}

#[test]
fn hosting_on_a_used_port_or_with_a_bad_epsilon_fails_and_joining_still_works() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("port-taken")?;
    let mut players = open_players(&Godot::find()?, &folder, &["ann", "ben"], "things")?;
    assert!(
        players[0].get::<bool>(
            "SyncedSession.host({port = 0, epsilon = 0.6}) == ERR_INVALID_PARAMETER"
        )?
    );
    let port = host_with(&mut players[0], "epsilon = 1e-12")?;
    assert!(players[1].get::<bool>(&format!(
        "SyncedSession.host({{port = {port}}}) == ERR_ALREADY_IN_USE"
    ))?);
    players[1].run(&format!(
        "SyncedSession.connect_to_server(\"synced://127.0.0.1:{port}\")"
    ))?;
    players[1].until("SyncedSession.is_joined()")?;
    wait_for_same_tree(&mut players)?;
    // Quit the guest first. A later test covers the opposite order.
    players.remove(1).quit()?;
    players
        .remove(0)
        .quit_expecting(&["option \"epsilon\" must be a probability from 1e-18 to 0.5"])
}

#[test]
fn quick_start_hosts_in_the_first_game_and_joins_it_in_the_next() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("quick-start")?;
    let mut players = open_players(&Godot::find()?, &folder, &["ann", "ben"], "things")?;
    let start = format!("SyncedSession.quick_start({{port = {}}})", free_udp_port()?);
    for (player, hosts) in players.iter_mut().zip([true, false]) {
        // Call it twice, as a script attached to two nodes would, and once more later, as a spawned
        // node would.
        player.run(&format!("{start}; {start}"))?;
        player.until("SyncedSession.is_joined()")?;
        player.run(&format!("{start}; await seconds(0.2)"))?;
        assert_eq!(player.get::<u32>("journal.count(\"session_joined\")")?, 1);
        assert_eq!(player.get::<bool>("SyncedSession.is_hosting()")?, hosts);
    }
    wait_for_same_tree(&mut players)?;
    players.into_iter().rev().try_for_each(Player::quit)
}

#[test]
fn when_the_host_quits_the_guests_session_ends_and_its_scene_remains() -> Outcome {
    in_lockstep();
    let [ann, mut ben] = host_and_guest("host-quits")?;
    ann.quit()?;
    ben.until("journal.count(\"session_failed\") == 1")?;
    let fault: String = ben.get("SyncedSession.get_error_code()")?;
    assert_eq!(fault, "host_left");
    assert!(ben.get::<bool>("journal.count(\"session_lost\") == 0 and has_thing(\"Cup1\")")?);
    ben.run("SyncedSession.host({port = 0})")?;
    ben.until("SyncedSession.is_joined() and SyncedSession.get_error_code() == \"\"")?;
    ben.quit()
}

#[test]
fn a_guest_gives_up_on_a_crashed_host_sooner_than_on_a_dedicated_server() -> Outcome {
    in_lockstep();
    let [ann, mut ben] = host_and_guest("host-crashes")?;
    ann.kill()?;
    ben.until("journal.count(\"session_failed\") == 1")?;
    let fault: String = ben.get("SyncedSession.get_error_code()")?;
    assert_eq!(fault, "timed_out");
    ben.quit()
}

#[test]
fn a_scene_that_the_host_reloads_is_reset_for_everyone() -> Outcome {
    in_lockstep();
    let [mut ann, mut ben] = host_and_guest("host-reopens")?;
    let spawn = |label: &str| {
        format!("spawner().spawn(\"res://things/thing.tscn\", {{label = \"{label}\"}})")
    };
    ann.run(&format!(
        "thing(\"Board\").label = \"old\"; {}",
        spawn("of ann")
    ))?;
    ben.until("thing(\"Board\").label == \"old\" and labelled(\"of\").size() == 1")?;
    ben.run(&spawn("of ben"))?;
    ann.until("labelled(\"of\").size() == 2")?;
    ann.run("world.free(); open(\"things\")")?;
    for player in [&mut ann, &mut ben] {
        player.until("thing(\"Board\").label == \"\" and labelled(\"of\").is_empty()")?;
    }
    ben.run("thing(\"Board\").label = \"new\"")?;
    ann.until("thing(\"Board\").label == \"new\"")?;
    ben.run("world.free(); open(\"things\")")?;
    ben.until("thing(\"Board\").label == \"new\"")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    both.into_iter().rev().try_for_each(Player::quit)
}

#[test]
fn a_spawner_can_despawn_all_of_its_nodes() -> Outcome {
    in_lockstep();
    let [mut ann, mut ben] = host_and_guest("despawn-all")?;
    for player in [&mut ann, &mut ben] {
        player.run(
            "for number in 3: spawner().spawn(\"res://things/thing.tscn\", {label = \"new\"})",
        )?;
    }
    ann.until("labelled(\"new\").size() == 6")?;
    ben.run("spawner().despawn_all()")?;
    ann.until("labelled(\"new\").size() == 3")?;
    ann.run("spawner().despawn_all()")?;
    for player in [&mut ann, &mut ben] {
        player.until("labelled(\"new\").is_empty()")?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    both.into_iter().rev().try_for_each(Player::quit)
}

#[test]
fn the_host_can_reset_the_world_for_everyone() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("reset-world")?;
    let mut players = two(open_players(
        &Godot::find()?,
        &folder,
        &["ann", "ben"],
        "nothing",
    )?)?;
    let start = format!("SyncedSession.quick_start({{port = {}}})", free_udp_port()?);
    let level = "player.get_tree().current_scene";
    for player in &mut players {
        player.run(&format!(
            "var level: Node = load(\"res://things/things.tscn\").instantiate(); \
             player.get_tree().root.add_child(level); var lobby: Node = \
             load(\"res://things/thing.tscn\").instantiate(); lobby.name = \"Lobby\"; \
             player.get_tree().root.add_child(lobby); {level} = level; {start}"
        ))?;
        player.until("SyncedSession.is_joined()")?;
    }
    let [ann, ben] = &mut players;
    let count = format!("{level}.get_child_count()");
    let before: u32 = ben.get(&count)?;
    ann.run(&format!(
        "{level}.get_node(\"Board\").label = \"old\"; {level}.get_node(\"Cup1\").queue_free()"
    ))?;
    ben.run(&format!(
        "{level}.get_node(\"SyncedSpawner\").spawn(\"res://things/thing.tscn\").name"
    ))?;
    for player in [&mut *ann, &mut *ben] {
        player.until(&format!(
            "{level}.get_node(\"Board\").label == \"old\" and not {level}.has_node(\"Cup1\") and \
             {level}.has_node(\"Thing_2_1\")"
        ))?;
    }
    assert_eq!(ben.get::<u32>("SyncedSession.reset_world()")?, 0);
    // Nodes outside the scene can be called at any time during the reset.
    let lobby = "player.get_tree().root.get_node(\"Lobby\")";
    ann.run(&format!(
        "var synced: SyncedNode = {lobby}.synced; SyncedSession.reset_world(); \
         synced.call_synced(\"ring\", [1]); SyncedSession.mutation_confirmed.connect(func(_it: \
         int) -> void: synced.call_synced(\"ring\", [2]), CONNECT_ONE_SHOT)"
    ))?;
    for player in [&mut *ann, &mut *ben] {
        player.until(&format!(
            "{level} != null and {level}.has_node(\"Cup1\") and not \
             {level}.has_node(\"Thing_2_1\") and {lobby}.rung == [1, 2]"
        ))?;
        player.run(&start)?;
        player.until("journal.count(\"session_joined\") == 2")?;
    }
    assert_eq!(ben.get::<u32>(&count)?, before);
    ben.run(&format!(
        "{level}.get_node(\"Cup1/SyncedNode\").request_ownership(); \
         {level}.get_node(\"Cup1\").label = \"new\""
    ))?;
    ann.until(&format!(
        "{level}.get_node(\"Cup1\").label == \"new\" and {level}.get_node(\"Board\").label == \"\""
    ))?;
    wait_for_same_tree(&mut players)?;
    let [ann, ben] = players;
    ben.quit_expecting(&["reset_world: only a game that runs the server"])?;
    ann.quit()
}

#[test]
fn the_host_sets_the_resume_grace_period() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("host-reconnect")?;
    let mut players = open_players(&Godot::find()?, &folder, &["ann", "ben"], "things")?;
    host_with(&mut players[0], "reconnect_msec = 0")?;
    let [mut ann, ben] = joined_by_invite(players)?;
    ben.kill()?;
    ann.until_within(KEPT_BY_DEFAULT, "journal.all(\"player_left\") == [[2]]")?;
    ann.quit()
}

fn host_and_guest(name: &str) -> Outcome<[Player; 2]> {
    let folder = folder::fresh(name)?;
    let mut players = open_players(&Godot::find()?, &folder, &["ann", "ben"], "things")?;
    host(&mut players[0])?;
    joined_by_invite(players)
}

fn joined_by_invite(mut players: Vec<Player>) -> Outcome<[Player; 2]> {
    let invite: String = players[0].get("SyncedSession.get_invite_url()")?;
    players[1].run(&format!("SyncedSession.connect_to_server({invite:?})"))?;
    players[1].until("SyncedSession.is_joined()")?;
    two(players)
}

fn two(players: Vec<Player>) -> Outcome<[Player; 2]> {
    players
        .try_into()
        .map_err(|_| Failure::new("expected two players"))
}

/// Hosts on a free port and returns the port.
fn host(player: &mut Player) -> Outcome<u16> {
    host_with(player, "")
}

fn host_with(player: &mut Player, options: &str) -> Outcome<u16> {
    player.run(&format!("SyncedSession.host({{port = 0, {options}}})"))?;
    player.until("SyncedSession.is_joined()")?;
    player.get("SyncedSession.get_invite_url().get_slice(\"#\", 0).get_slice(\":\", 2).to_int()")
}

#[test]
fn a_guest_cannot_despawn_a_node_of_a_scene_that_the_host_opens_later() -> Outcome {
    in_lockstep();
    let [mut ann, mut ben] = host_and_guest("despawned-in-advance")?;
    ben.run(
        "add_synced(\"Door\", Node.new(), {players_can_despawn = true, write_access = 1}); \
         synced(\"Door\").despawn()",
    )?;
    ben.until("not has_thing(\"Door\")")?;
    ann.run("add_synced(\"Door\", Node3D.new(), {confirmed_properties = [\"visible\"]})")?;
    ann.until("synced(\"Door\").get_property_version(\"visible\") > 0")?;
    ben.quit()?;
    ann.quit()
}

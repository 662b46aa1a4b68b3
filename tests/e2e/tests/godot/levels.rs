//! Players in different levels, changes of level, and the root of the shared paths.

use synced_harness::{
    Outcome, folder,
    game_session::{GameSession, game_server, wait_for_same_tree},
    lockstep::in_lockstep,
    player::{Player, all_run},
};

use crate::scene_rules;

/// Both levels have a synced root with the same name.
const FOREST: &str = "\"res://things/level.tscn\"";
const CAVE: &str = "\"res://things/cave.tscn\"";
/// It has a coin, a raft, and a walking guard. It saves `value` and the guard's position.
const YARD: &str = "\"res://things/yard.tscn\"";
const GUARD: &str = "player.get_tree().current_scene.get_node(\"Guard\")";
/// A level that the editor has listed, and that this build lacks. It must cause no errors.
const ABSENT: &str = "\"uid://cq3k5m2n7p4rb\"";
const LEVEL: &str = "player.get_tree().current_scene";
const SPAWN: &str = "get_node(\"SyncedSpawner\").spawn(\"res://things/thing.tscn\", {}, false)";

fn list(player: &mut Player, levels: &[&str]) -> Outcome {
    player.run(&format!(
        "ProjectSettings.set_setting(\"synced_node/levels/scenes\", [{}])",
        levels.join(", ")
    ))
}

/// Starts a player whose `SyncedAvatar` outlasts the current scene.
fn start(session: &GameSession, name: &str) -> Outcome<Player> {
    let mut player = session.open(name, "avatars")?;
    list(&mut player, &[FOREST, CAVE, YARD, ABSENT])?;
    player.run(&format!(
        "{LEVEL} = null\nSyncedSession.debug.set_network_conditions({{round_trip_msec = 80}})"
    ))?;
    Ok(player)
}

fn enter_room(session: &GameSession, player: &mut Player) -> Outcome {
    player.run(&format!(
        "await SyncedSession.join_or_create_room(\"levels\", {{server_url = {:?}}})",
        session.server().url()
    ))
}

fn is_in(level: &str) -> String {
    format!("SyncedSession.get_player_level() == {level} and is_settled()")
}

fn walk(player: &mut Player, level: &str) -> Outcome {
    player.run(&format!("player.get_tree().change_scene_to_file({level})"))?;
    player.until(&is_in(level))
}

/// Labels the level, and spawns a node in it.
fn mark(player: &mut Player, level: &str, label: &str) -> Outcome {
    player.run(&format!(
        "{level}.synced.request_ownership(); {level}.label = {label:?}; {level}.{SPAWN}"
    ))?;
    player.until("is_settled()")
}

fn shows(level: &str, label: &str, spawned: usize) -> String {
    format!(
        "{level} != null and {level}.synced.get_property_version(\"label\") > 0 and \
         {level}.label == {label:?} and {level}.get_child_count() == 2 + {spawned}"
    )
}

fn sees_avatars(count: usize) -> String {
    format!(
        "world.get_node(\"SyncedAvatar\").get_avatars().filter(func(it): return \
         it.visible).size() == {count} and \
         XRServer.get_trackers(XRServer.TRACKER_HAND).size() == 2 * {count}"
    )
}

/// `is_kept` tells whether the level outlasts its last player.
fn wander(
    session: GameSession,
    join: impl Fn(&GameSession, &mut Player) -> Outcome,
    is_kept: bool,
) -> Outcome {
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    for player in [&mut ann, &mut ben] {
        join(&session, player)?;
        walk(player, FOREST)?;
    }
    mark(&mut ann, LEVEL, "first")?;
    ben.until(&sees_avatars(2))?;

    walk(&mut ann, CAVE)?;
    ann.until(&shows(LEVEL, "", 0))?;
    ann.until(&sees_avatars(1))?;
    ben.until(&sees_avatars(1))?;
    ben.until(&shows(LEVEL, "first", 1))?;
    mark(&mut ben, LEVEL, "second")?;
    walk(&mut ann, FOREST)?;
    ann.until(&shows(LEVEL, "second", 2))?;
    ann.until(&sees_avatars(2))?;

    walk(&mut ann, CAVE)?;
    walk(&mut ben, CAVE)?;
    mark(&mut ben, LEVEL, "met")?;
    ann.until(&shows(LEVEL, "met", 1))?;
    walk(&mut ann, FOREST)?;
    let (label, spawned) = if is_kept { ("second", 2) } else { ("", 0) };
    ann.until(&shows(LEVEL, label, spawned))?;
    session.end([ben, ann])
}

#[test]
fn a_hosted_level_lasts_until_its_last_player_leaves() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("levels-hosted")?;
    wander(session, GameSession::connect, false)
}

#[test]
fn a_level_of_a_room_lasts_until_its_last_player_leaves() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_with("levels-room", &game_server().set("host_rights", true))?;
    wander(session, enter_room, false)
}

#[test]
fn a_level_that_ends_while_a_player_enters_it_starts_anew() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("levels-swap")?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    for (player, level) in [(&mut ann, FOREST), (&mut ben, CAVE)] {
        session.connect(player)?;
        walk(player, level)?;
    }
    mark(&mut ann, LEVEL, "first")?;
    ben.run("await seconds(0.3)")?;
    // Ben enters the old level, and the host learns of that only after it has ended the level.
    ben.run("SyncedSession.debug.set_network_conditions({loss_percent = 100})")?;
    ben.run(&format!(
        "player.get_tree().change_scene_to_file({FOREST})
await player.get_tree().scene_changed; {LEVEL}.{SPAWN}"
    ))?;
    walk(&mut ann, CAVE)?;
    ben.run("SyncedSession.debug.set_network_conditions({})")?;
    ben.until(&is_in(FOREST))?;
    ben.until(&shows(LEVEL, "", 1))?;
    mark(&mut ben, LEVEL, "second")?;
    walk(&mut ann, FOREST)?;
    ann.until(&shows(LEVEL, "second", 2))?;
    session.end([ben, ann])
}

#[test]
fn a_lasting_world_keeps_its_empty_levels_and_applies_their_scene_rules() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("levels-export")?;
    let rules = folder.join("scene_rules.json");
    scene_rules::export(&folder, &rules)?;
    let options = game_server()
        .set("host_rights", true)
        .set("scene_rules_file", rules.display());
    let session = GameSession::begin_with("levels-kept", &options)?;
    wander(session, GameSession::connect, true)
}

#[test]
fn one_call_moves_everyone_even_after_the_host_has_left() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_with("levels-call", &game_server().set("host_rights", true))?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    enter_room(&session, &mut ann)?;
    enter_room(&session, &mut ben)?;
    let change = |level| format!("SyncedSession.change_level({level})");
    assert!(ben.get::<bool>(&format!("{} == ERR_UNAUTHORIZED", change(CAVE)))?);
    ann.run(&change(CAVE))?;
    ann.until(&is_in(CAVE))?;
    mark(&mut ann, LEVEL, "played")?;
    ben.until(&shows(LEVEL, "played", 1))?;
    ann.run(&change(CAVE))?;
    ben.until(&shows(LEVEL, "", 0))?;
    ann.quit()?;

    // This player keeps its levels elsewhere, and has two that it cannot open.
    let broken = session.folder().join("broken.tscn").display().to_string();
    let broken = format!("{broken:?}");
    let mut late = start(&session, "late")?;
    list(&mut late, &[CAVE, &broken])?;
    late.run(&format!(
        "FileAccess.open({broken}, FileAccess.WRITE).store_string(\"[gd_scene\")
SyncedSession.level_loader = func(path: String): world.add_child(load(path).instantiate())"
    ))?;
    enter_room(&session, &mut late)?;
    late.until(&is_in(CAVE))?;
    mark(&mut late, "thing(\"Level\")", "late")?;
    ben.until(&shows(LEVEL, "late", 1))?;

    list(&mut ben, &[FOREST, CAVE, &broken])?;
    for (level, code) in [(FOREST, "level_missing"), (&broken, "level_broken")] {
        ben.run(&change(level))?;
        late.until(&format!(
            "journal.last(\"level_failed\").slice(0, 2) == [{level}, {code:?}]"
        ))?;
        ben.until(&is_in(FOREST))?;
    }
    ben.until("journal.count(\"level_failed\") == 1")?;
    late.until(&shows("thing(\"Level\")", "late", 1))?;
    late.quit_expecting(&["broken.tscn"])?;
    ben.quit_expecting(&["only the host can take everyone", "broken.tscn"])?;
    session.end([])
}

#[test]
fn a_restart_behind_a_loading_screen_keeps_only_the_spawns_of_the_new_round() -> Outcome {
    in_lockstep();
    let options = game_server().set("host_rights", true);
    let session = GameSession::begin_with("levels-restart", &options)?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    for (player, pause) in [(&mut ann, 0.7), (&mut ben, 0.0)] {
        enter_room(&session, player)?;
        player.run(&format!(
            r#"var loader := GDScript.new()
loader.source_code = "\n\t".join(["extends Node\nvar rounds := 0\nfunc open(path):",
"for old in get_children(): old.free()", "await get_tree().create_timer({pause}).timeout",
"add_child(load(path).instantiate()); rounds += 1",
"$Level/SyncedSpawner.spawn('res://things/thing.tscn', {{label = str(rounds)}})"])
loader.reload()
var stage: Node = loader.new(); stage.name = "Stage"; world.add_child(stage)
SyncedSession.level_loader = Callable(stage, "open")"#
        ))?;
    }
    for round in ["1", "2"] {
        ann.run(&format!("SyncedSession.change_level({CAVE})"))?;
        for player in [&mut ann, &mut ben] {
            player.until(&format!(
                "world.has_node(\"Stage/Level\") and world.get_node(\"Stage/Level\")\
                 .get_children().slice(2).map(func(it): return it.label) == {:?}",
                [round; 2]
            ))?;
        }
    }
    session.end([ben, ann])
}

/// Spawns an owned and an unowned scene.
fn spawn_two(level: &str, label: &str) -> String {
    format!(
        "for is_owned in [true, false]: {level}.get_node(\"SyncedSpawner\")\
         .spawn(\"res://things/thing.tscn\", {{label = {label:?}}}, is_owned)"
    )
}

/// Lets each player open a level and spawn in it, and expects only those spawns.
fn play_round(mut players: [&mut Player; 2], open: &str, level: &str, round: &str) -> Outcome {
    for player in &mut players {
        player.run(&format!("{open}\n{}", spawn_two(level, round)))?;
        player.until("is_settled()")?;
        player.run("await seconds(0.2)")?;
    }
    players.into_iter().try_for_each(|player| {
        player.until(&format!(
            "{level}.get_children().slice(2).map(func(it): return it.label) == {:?}",
            [round; 4]
        ))
    })
}

#[test]
fn players_of_a_hosted_level_may_reload_it_in_any_order() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("levels-reload")?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    for player in [&mut ann, &mut ben] {
        session.connect(player)?;
        walk(player, FOREST)?;
    }
    let reload = "player.get_tree().reload_current_scene(); await player.get_tree().scene_changed";
    let late = format!("{}\n{reload}", spawn_two(LEVEL, "late"));
    play_round([&mut ben, &mut ann], &late, LEVEL, "1")?;
    play_round([&mut ann, &mut ben], reload, LEVEL, "2")?;
    play_round([&mut ben, &mut ann], &late, LEVEL, "3")?;
    session.end([ben, ann])
}

#[test]
fn a_level_may_be_added_before_its_namesake_is_freed() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("levels-namesake")?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    for player in [&mut ann, &mut ben] {
        session.connect(player)?;
        player.run(&format!("world.add_child(load({FOREST}).instantiate())"))?;
        player.until(&is_in(FOREST))?;
    }
    let level = "world.get_child(-1)";
    let open = format!("{level}.queue_free(); world.add_child(load({CAVE}).instantiate())");
    for round in ["1", "2", "3"] {
        play_round([&mut ben, &mut ann], &open, level, round)?;
        ben.until(&shows(level, "", 4))?;
        mark(&mut ann, level, round)?;
        ben.until(&shows(level, round, 5))?;
    }
    session.end([ben, ann])
}

#[test]
fn a_viewport_needs_no_setting_and_other_paths_are_reported() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("levels-paths")?;
    let mut both = session.join_all(["ann", "ben"], "nothing")?;
    let level = "player.get_meta(&\"level\")";
    let open = |class: &str, name: &str| {
        format!(
            "var above := {class}.new(); above.name = {name:?}; world.add_child(above)
player.set_meta(&\"level\", load({CAVE}).instantiate()); above.add_child({level})"
        )
    };
    both[0].run(&open("SubViewport", "Spectator"))?;
    both[1].run(&open("Node", "Desk"))?;
    for player in &mut both {
        player.wait_for_log("below \"Level~cave\"")?;
        player.wait_for_log("below \"Player/World/Desk/Level\"")?;
    }
    both[1].run(&format!("SyncedSession.world_root = {level}"))?;
    mark(&mut both[0], level, "shared")?;
    both[1].until(&shows(level, "shared", 1))?;
    wait_for_same_tree(&mut both)?;
    all_run(&mut both, &format!("{level}.free(); await seconds(0.1)"))?;
    session.end(both.into_iter().rev())
}

/// Lets three players enter the yard of a server's default room, which is persistent.
fn in_yard(name: &str) -> Outcome<(GameSession, [Player; 3])> {
    let session = GameSession::begin_with(name, &game_server().set("host_rights", true))?;
    let mut players = [
        start(&session, "ann")?,
        start(&session, "ben")?,
        start(&session, "cid")?,
    ];
    for player in &mut players {
        session.connect(player)?;
        walk(player, YARD)?;
    }
    Ok((session, players))
}

fn sees_guard_walk(player: &mut Player) -> Outcome<f64> {
    let goal = player.get::<f64>(&format!("{GUARD}.position.x"))? + 0.5;
    player.until(&format!("{GUARD}.position.x > {goal}"))?;
    Ok(goal)
}

#[test]
fn a_guard_walks_on_without_the_host_and_waits_where_the_last_player_left_it() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben, mut cid]) = in_yard("levels-guard")?;
    for guest in [&mut cid, &mut ben] {
        sees_guard_walk(guest)?;
        guest.run(&format!(
            "{GUARD}.steps_back = 0; {GUARD}.longest_stop_msec = 0"
        ))?;
    }
    walk(&mut ann, CAVE)?;
    for guest in [&mut ben, &mut cid] {
        guest.until(&format!(
            "journal.last(\"level_authority_changed\") == [{YARD}, 2]"
        ))?;
        sees_guard_walk(guest)?;
        assert_eq!(guest.get::<u32>(&format!("{GUARD}.steps_back"))?, 0);
        println!(
            "stop: {} ms",
            guest.get::<u32>(&format!("{GUARD}.longest_stop_msec"))?
        );
    }
    ben.quit()?;
    cid.until(&format!("{GUARD}.synced.is_authority()"))?;
    for is_owned in [false, true] {
        cid.run(&format!(
            "if {is_owned}: {GUARD}.synced.request_ownership()"
        ))?;
        let reached = sees_guard_walk(&mut cid)?;
        walk(&mut cid, CAVE)?;
        walk(&mut cid, YARD)?;
        assert!(cid.get::<f64>(&format!("{GUARD}.position.x"))? >= reached);
    }
    session.end([cid, ann])
}

#[test]
fn a_moving_body_stays_where_its_last_player_left_it() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben, mut cid]) = in_yard("levels-raft")?;
    let raft = format!("{LEVEL}.get_node(\"Raft\")");
    let sail = |player: &mut Player| {
        let goal = player.get::<f64>(&format!("{raft}.position.x"))? + 3.0;
        player.run(&format!("{raft}.apply_central_impulse(Vector3(3, 0, 0))"))?;
        player.until(&format!("{raft}.position.x > {goal}"))?;
        Outcome::Ok(format!(
            "{raft}.sleeping and {raft}.position.x > {goal} - 1"
        ))
    };
    let round_trip = |msec: u32| {
        format!("SyncedSession.debug.set_network_conditions({{round_trip_msec = {msec}}})")
    };
    walk(&mut ann, CAVE)?;
    walk(&mut ben, CAVE)?;
    // Ben opens the level before he learns where the raft was left.
    ben.run(&round_trip(700))?;
    let has_stayed = sail(&mut cid)?;
    walk(&mut cid, CAVE)?;
    walk(&mut ben, YARD)?;
    ben.until(&has_stayed)?;
    ben.run(&round_trip(80))?;
    ben.until(&format!("is_settled() and {has_stayed}"))?;
    let has_stayed = sail(&mut ben)?;
    ben.quit()?;
    ann.until("journal.count(\"player_left\") == 1")?;
    // After a long frame, Ann claims nothing for a round trip, in which the raft lies still.
    ann.run(&round_trip(700))?;
    ann.run(
        "player.get_tree().scene_changed.connect(player.delay_msec.bind(250), CONNECT_ONE_SHOT)",
    )?;
    walk(&mut ann, YARD)?;
    ann.until(&has_stayed)?;
    session.end([cid, ann])
}

#[test]
fn a_persistent_room_restarts_a_level_and_keeps_its_saved_score() -> Outcome {
    in_lockstep();
    let (session, mut players) = in_yard("levels-score")?;
    let restarts = [
        format!("SyncedSession.change_level({YARD})"),
        "player.get_tree().reload_current_scene()".to_owned(),
    ];
    for (score, restart) in (1..).zip(restarts) {
        mark(&mut players[1], LEVEL, "played")?;
        players[1].run(&format!(
            "{LEVEL}.value = {score}; {LEVEL}.get_node(\"Coin\").synced.despawn()"
        ))?;
        players[0].until(&format!("not {LEVEL}.has_node(\"Coin\")"))?;
        let reached = sees_guard_walk(&mut players[2])?;
        players[0].run(&restart)?;
        for player in &mut players {
            player.until(&format!(
                "{} and {LEVEL}.value == {score} and {LEVEL}.has_node(\"Coin\") and is_settled()",
                shows(LEVEL, "", 3)
            ))?;
            let goal = sees_guard_walk(player)?;
            assert!(goal >= reached + 0.5, "{goal} after {reached}, {restart}");
        }
    }
    session.end(players)
}

#[test]
fn a_saved_score_survives_a_restart_during_a_restart() -> Outcome {
    in_lockstep();
    let (session, mut players) = in_yard("levels-twice")?;
    players[0].run(&format!("{LEVEL}.value = 9"))?;
    players[1].until(&format!("{LEVEL}.value == 9"))?;
    players[0].run(
        "SyncedSession.debug.simulate_outage(500)
for turn in 2:
\tplayer.get_tree().reload_current_scene()
\tawait seconds(0.1)
await seconds(1.0)",
    )?;
    players[0].until("is_settled()")?;
    assert_eq!(players[0].get::<u32>(&format!("{LEVEL}.value"))?, 9);
    session.end(players)
}

#[test]
fn players_see_each_other_while_they_share_any_level() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("levels-wings")?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    for (player, levels) in [(&mut ann, &[FOREST][..]), (&mut ben, &[FOREST, YARD])] {
        session.connect(player)?;
        for level in levels {
            player.run(&format!("world.add_child(load({level}).instantiate())"))?;
            player.until(&is_in(level))?;
        }
    }
    ann.until(&format!(
        "SyncedSession.get_player_level(2) == {YARD} and {}",
        sees_avatars(2)
    ))?;
    ben.run("thing(\"Level\").queue_free()")?;
    ann.until(&sees_avatars(1))?;
    session.end([ben, ann])
}

#[test]
fn the_end_of_a_large_level_is_spread_over_frames() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("levels-large")?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    for player in [&mut ann, &mut ben] {
        session.connect(player)?;
        walk(player, FOREST)?;
    }
    ann.run(&format!("for number in 600: {LEVEL}.{SPAWN}"))?;
    // A slow game adds one scene in each frame, so each part gets its own time limit.
    for count in (50..600).step_by(50) {
        ben.until(&format!("{LEVEL}.get_child_count() > {count}"))?;
    }
    ben.until(&shows(LEVEL, "", 600))?;
    ben.run(&format!(
        "player.set_meta(&\"frames\", {{}})\n\
         {LEVEL}.get_node(\"SyncedSpawner\").despawned.connect(func(_node): \
         player.get_meta(&\"frames\")[Engine.get_process_frames()] = true)"
    ))?;
    ann.run("player.get_tree().reload_current_scene()")?;
    ben.until(&shows(LEVEL, "", 0))?;
    // The default budget covers freeing 200 of these scenes, if nothing else takes time.
    assert!(ben.get::<u32>("player.get_meta(&\"frames\").size()")? >= 3);
    session.end([ben, ann])
}

#[test]
fn a_large_level_keeps_what_scripts_do_before_it_is_ready() -> Outcome {
    in_lockstep();
    let project = crate::testing::empty_project("large-level")?;
    crate::attachments::play_in(&project, "tests/godot/large_level", "waiting")
}

#[test]
fn a_newcomer_among_sleepers_gets_their_level() -> Outcome {
    in_lockstep();
    let session =
        GameSession::begin_with("levels-sleepers", &game_server().set("host_rights", true))?;
    let (mut ann, mut ben) = (start(&session, "ann")?, start(&session, "ben")?);
    enter_room(&session, &mut ann)?;
    enter_room(&session, &mut ben)?;
    ann.run(&format!("SyncedSession.change_level({YARD})"))?;
    for sleeper in [&mut ben, &mut ann] {
        sleeper.until(&is_in(YARD))?;
        sleeper.run("SyncedSession.set_away(true); await seconds(0.2)")?;
    }
    let mut cid = start(&session, "cid")?;
    enter_room(&session, &mut cid)?;
    cid.until(&is_in(YARD))?;
    sees_guard_walk(&mut cid)?;
    session.end([ann, ben, cid])
}

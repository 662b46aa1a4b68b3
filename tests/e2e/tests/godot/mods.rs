//! Mods that run on a server, and their effects as seen by the players' scripts.

use std::{
    collections::BTreeSet,
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server, open_players},
    godot::Godot,
    lockstep::in_lockstep,
    player::Player,
    process::Process,
    server, setup,
};

use crate::scene_rules;

const PAGE: &str = "addons/synced_node/docs/mods.md";

const LOG_TIME_MAX: Duration = Duration::from_secs(60);

/// The guide's table, at the path that the scene rules have for it.
const TABLE: &str = "player.get_node(\"/root/Table\")";

/// A mod that allows every mutation and prints the node's name.
const LENIENT: &str = "#include \"synced_mod.h\"
const char *on_propose(Mutation *mutation) { print(mutation->node_name); return NULL; }
";

/// A mod that replaces a number with the roll of a die, and then spawns a body and a hidden scene.
const DICE: &str = r#"#include "synced_mod.h"
const char *on_propose(Mutation *mutation) {
	if (mutation->type == MUTATION_SET_PROPERTIES && mutation->node == get_node("Table"))
		mutation->properties[0].value.int_value = randi_range(6, 1) + (randf() >= 1.0) * 6;
	return NULL;
}
void on_event(const Mutation *mutation) {
	if (mutation->type != MUTATION_SET_PROPERTIES || mutation->node != get_node("Table"))
		return;
	Property body[] = { { "position", variant_vector3(7, 0, 0) }, { "visible", variant_bool(false) } };
	spawn("Table/PropSpawner", "res://things/body.tscn", body, 2, 0);
	Property pocket = { "Pocket:label", variant_string("key") };
	NodeID thing = spawn("Table/PropSpawner", "res://things/secretive_thing.tscn", &pocket, 1,
			mutation->player);
	set_public_visibility(thing, false);
}
"#;

/// A mod whose tick prints the score and then loops forever.
const ENDLESS_TICK: &str = "#include \"synced_mod.h\"
void tick(uint64_t session_time_usec) {
	Variant score;
	(void)session_time_usec;
	if (get_property(get_node(\"Player/World/Lamp\"), \"score\", &score) && score.int_value > 0)
		print(score.int_value == 1 ? \"one point\" : \"two points\");
	for (;;) {}
}
";

#[test]
fn the_guides_mod_is_enforced_until_it_is_replaced() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-in-c")?;
    let rules = build(&zig, &folder.join("rules.c"), &code("c", "on_propose")?)?;
    let mut session = begin("mods", &rules)?;
    let mut players = [join(&session, "ann")?, join(&session, "ben")?];
    play(&mut players)?;

    build(&zig, &folder.join("rules.c"), LENIENT)?;
    session.server_mut().wait_for_log("the mod was replaced")?;
    let [ann, ben] = &mut players;
    ben.run("world.get_node(\"Lamp\").score = 50")?;
    ann.until("world.get_node(\"Lamp\").score == 50")?;
    session.server_mut().wait_for_log("Lamp")?;
    session.end(players)
}

#[test]
fn the_same_rules_hold_in_rust() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-in-rust")?;
    let rules = build(&zig, &folder.join("rules.rs"), &code("rust", "on_propose")?)?;
    let session = begin("mods-of-rust", &rules)?;
    let mut players = [join(&session, "ann")?, join(&session, "ben")?];
    play(&mut players)?;
    session.end(players)
}

#[test]
fn a_hosting_game_runs_mods_in_order_and_prints_their_output() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-hosted")?;
    let rules = build(&zig, &folder.join("rules.c"), &code("c", "on_propose")?)?;
    let lenient = build(&zig, &folder.join("lenient.c"), LENIENT)?;
    let players = open_players(&Godot::find()?, &folder, &["ann", "ben"], "nothing")?;
    let mut players: [Player; 2] = players
        .try_into()
        .map_err(|_| Failure::new("expected two players"))?;
    players.iter_mut().try_for_each(add_lamp)?;
    let [ann, ben] = &mut players;
    let line = CodeBlock::find(PAGE, "host({mods = [\"res://rules")?.code;
    let host = |mods: &[&Path]| {
        line.trim()
            .replace("[\"res://rules.elf\"]", &format!("{mods:?}, port = 0"))
    };
    let missing = host(&[Path::new("res://missing.elf")]);
    assert!(ann.get::<bool>(&format!("{missing} == ERR_INVALID_PARAMETER"))?);
    ann.run(&host(&[&lenient, &rules]))?;
    ann.until("SyncedSession.is_joined()")?;
    let invite: String = ann.get("SyncedSession.get_invite_url()")?;
    ben.run(&format!("SyncedSession.connect_to_server({invite:?})"))?;
    ben.until("SyncedSession.is_joined()")?;
    play(&mut players)?;
    let [ann, ben] = players;
    ben.quit()?;
    ann.quit_expecting(&["res://missing.elf"])?;
    let log = folder.join("ann.log");
    let log = fs::read_to_string(&log).map_err(Failure::of(log.display()))?;
    assert!(log.contains("lenient.elf: Lamp"), "{log}");
    Ok(())
}

#[test]
fn a_player_running_the_same_mod_predicts_the_servers_decision() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-predicting")?;
    let rules = build(&zig, &folder.join("rules.c"), &code("c", "on_propose")?)?;
    let mut session = begin("mods-predicted", &rules)?;
    let mut ann = session.open("ann", "nothing")?;
    add_lamp(&mut ann)?;
    let url = session.server_mut().url();
    let line = CodeBlock::find(PAGE, "play.example.org")?.code;
    let line = line.replace("synced://play.example.org", &url);
    ann.run(&line.replace("\"res://rules.elf\"", &format!("{rules:?}")))?;
    ann.until(
        "SyncedSession.is_joined() and not world.get_node(\"Lamp/SyncedNode\").is_pending()",
    )?;
    let lamp = "world.get_node(\"Lamp\")";
    for (write, shown) in [
        ("score = 50", "notice == \"One point at a time.\""),
        ("brightness = 5.0", "brightness == 1.0"),
    ] {
        // Nothing is predicted behind a pending proposal, such as the report of the round's start.
        ann.run("await seconds(0.3)")?;
        session.server_mut().freeze()?;
        ann.run(&format!("{lamp}.{write}"))?;
        ann.until(&format!("{lamp}.{shown} and {lamp}.score == 0"))?;
        session.server_mut().unfreeze()?;
        ann.until("not world.get_node(\"Lamp/SyncedNode\").is_pending()")?;
    }
    assert_eq!(ann.get::<u32>("journal.count(\"mutation_rejected\")")?, 1);
    session.end([ann])
}

#[test]
fn the_demos_compiled_mods_match_their_sources() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let project = folder::repository().join("godot_project/mods");
    let folder = folder::fresh("mods-of-the-demo")?;
    for name in ["cards", "score"] {
        let read = |file: PathBuf| fs::read(&file).map_err(Failure::of(file.display()));
        let source = read(project.join(name).with_extension("c"))?;
        let source = String::from_utf8_lossy(&source);
        let built = build(&zig, &folder.join(name).with_extension("c"), &source)?;
        let there = project.join(name).with_extension("elf");
        assert!(
            read(built)? == read(there)?,
            "run synced mod build godot_project/mods/{name}.c"
        );
    }
    Ok(())
}

#[test]
fn a_mod_can_trigger_a_celebration_and_dim_the_lamp_without_a_proposal() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-that-act")?;
    let source = code("c", "on_event")?.replace("Main/Lamp", "Player/World/Lamp");
    let rules = build(&zig, &folder.join("rules.c"), &source)?;
    let session = begin("mods-acting", &rules)?;
    let mut players = [join(&session, "ann")?, join(&session, "ben")?];
    players[0]
        .run("world.get_node(\"Lamp\").score = 3; world.get_node(\"Lamp\").brightness = 0.9")?;
    for player in &mut players {
        player.until("world.get_node(\"Lamp\").notice == \"Three points!\"")?;
        player.until(
            "world.get_node(\"Lamp\").score == 3 and world.get_node(\"Lamp\").brightness == 0.5",
        )?;
    }
    session.end(players)
}

#[test]
fn a_tick_that_always_fails_is_logged_once() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-without-end")?;
    let rules = build(&zig, &folder.join("rules.c"), ENDLESS_TICK)?;
    let mut session = begin("mods-endless", &rules)?;
    let mut ann = join(&session, "ann")?;
    for (score, text) in [(1, "one point"), (2, "two points")] {
        ann.run(&format!("world.get_node(\"Lamp\").score = {score}"))?;
        session.server_mut().wait_for_log(text)?;
    }
    let log = session.folder().join("server.log");
    let log = fs::read_to_string(&log).map_err(Failure::of(log.display()))?;
    assert_eq!(log.matches("tick of rules.elf failed").count(), 1, "{log}");
    session.end([ann])
}

#[test]
fn a_mod_can_be_tested_against_a_stored_session() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-tested")?;
    let world = folder.join("world");
    let options = game_server().set("world_dir", world.display());
    let session = GameSession::begin_with("mods-recorded", &options)?;
    let mut ann = join(&session, "ann")?;
    let lamp = "world.get_node(\"Lamp\")";
    let writes = ["score = 1", "score = 50", "brightness = 5.0"];
    for (count, write) in (1..).zip(writes) {
        ann.run(&format!("{lamp}.{write}"))?;
        ann.until(&format!("journal.count(\"mutation_confirmed\") == {count}"))?;
    }
    session.end([ann])?;

    let rules = build(&zig, &folder.join("rules.c"), &code("c", "on_propose")?)?;
    let mut test = Command::new(server::program()?);
    test.args(["mod", "test"])
        .arg(rules)
        .arg("--world-dir")
        .arg(&world);
    for _ in 0..2 {
        let output = test.output().map_err(Failure::of("synced mod test"))?;
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{output:?}");
        for expected in [
            "ann: Lamp.score = Int(50)\n    is rejected: One point at a time.",
            "ann: Lamp.brightness = Float(5.0)\n    becomes Lamp.brightness = Float(1.0)",
            "1 rejected, 1 modified, 0 failed",
        ] {
            assert!(said.contains(expected), "{said}");
        }
    }
    Ok(())
}

#[test]
fn a_running_mod_is_recompiled_when_its_source_changes() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-running")?;
    let source = folder.join("rules.c");
    let write = |text: &str| fs::write(&source, text).map_err(Failure::of(source.display()));
    write(LENIENT)?;
    let mut command = Command::new(server::program()?);
    command.args(["mod", "run"]).arg(&source);
    command.args(["--game", "mods", "--listen", "127.0.0.1:0", "--data-dir"]);
    command
        .arg(folder.join("data"))
        .env("PATH", path_with(&zig)?);
    let log = folder.join("server.log");
    let mut running = Process::spawn("synced mod run", &mut command, &log)?;
    let mut wait = |text: &'static str| {
        running.wait_for_line(text, LOG_TIME_MAX, move |line| {
            line.contains(text).then_some(())
        })
    };
    wait("listening on")?;
    write("no C")?;
    wait("keeping the previous mod")?;
    write(ENDLESS_TICK)?;
    wait("the mod was replaced")
}

#[test]
fn the_guides_dealer_deals_hidden_hands_and_a_draw_is_not_predicted() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-dealing")?;
    let cards = build(&zig, &folder.join("cards.c"), &code("c", "shuffle")?)?;
    let copy = folder::repository().join("rust/server_core/tests/cluster/cards.elf");
    assert!(
        fs::read(&cards).ok() == fs::read(&copy).ok(),
        "copy {cards:?} to {copy:?}"
    );
    let dice = build(&zig, &folder.join("dice.c"), DICE)?;
    let scenes = folder.join("scene_rules.json");
    scene_rules::export(&folder, &scenes)?;
    let options = game_server().set("scene_rules_file", scenes.display());
    let options = options.set("mods", format!("{},{}", cards.display(), dice.display()));
    let mut session = GameSession::begin_with("mods-dealt", &options)?;
    let mut players = [
        session.open("ann", "nothing")?,
        session.open("ben", "nothing")?,
    ];
    let url = session.server_mut().url();
    for player in &mut players {
        sit_down(
            player,
            &format!("connect_to_server({url:?}, {{mods = [{dice:?}]}})"),
        )?;
    }
    deal_twice(&mut players)?;

    let [ann, ben] = &mut players;
    session.server_mut().freeze()?;
    ann.run(&format!("{TABLE}.die = 99\nawait seconds(0.3)"))?;
    assert_eq!(ann.get::<u32>(&format!("{TABLE}.die"))?, 99);
    session.server_mut().unfreeze()?;
    let props = format!("{TABLE}.get_node(\"Props\")");
    for (player, count) in [(&mut *ann, 2), (ben, 1)] {
        player.until(&format!(
            "{TABLE}.die in range(1, 7) and {props}.get_child_count() == {count}"
        ))?;
        // The spawner does not allow a spawn to set `visible`.
        player.until(&format!(
            "{props}.get_child(0).position.x == 7 and {props}.get_child(0).visible"
        ))?;
    }
    ann.until(&format!(
        "{props}.get_child(1).get_node(\"Pocket\").label == \"key\""
    ))?;
    session.end(players)
}

#[test]
fn a_hosting_game_runs_the_dealer_in_rust() -> Outcome {
    in_lockstep();
    let zig = setup::path("mods")?;
    let folder = folder::fresh("mods-dealing-hosted")?;
    let cards = build(&zig, &folder.join("cards.rs"), &code("rust", "shuffle")?)?;
    let scenes = folder.join("scene_rules.json");
    scene_rules::export(&folder, &scenes)?;
    let players = open_players(&Godot::find()?, &folder, &["ann", "ben"], "nothing")?;
    let mut players: [Player; 2] = players
        .try_into()
        .map_err(|_| Failure::new("expected two players"))?;
    let line = CodeBlock::find(PAGE, "cards.elf")?
        .code
        .replace("\"res://cards.elf\"", &format!("{cards:?}"))
        .replace(
            "\"res://scene_rules.json\"",
            &format!("{scenes:?}, port = 0"),
        );
    sit_down(&mut players[0], line.trim_start_matches("SyncedSession."))?;
    let invite: String = players[0].get("SyncedSession.get_invite_url()")?;
    sit_down(&mut players[1], &format!("connect_to_server({invite:?})"))?;
    deal_twice(&mut players)?;
    players.into_iter().rev().try_for_each(Player::quit)
}

/// Opens the guide's table, and starts a session with this call.
fn sit_down(player: &mut Player, start: &str) -> Outcome {
    player.add_latency()?;
    player.run(&format!(
        "player.add_sibling(load(\"res://cards/table.tscn\").instantiate())\nSyncedSession.{start}"
    ))?;
    player.until(&format!(
        "SyncedSession.is_joined() and not {TABLE}.get_node(\"SyncedNode\").is_pending()"
    ))
}

/// Checks that each player gets its own cards, and that the second player sees no others.
fn deal_twice(players: &mut [Player; 2]) -> Outcome {
    let hands = "player.get_tree().get_nodes_in_group(\"card_hands\")";
    for last in [2, 4] {
        players[1].run(&format!(
            "{TABLE}.get_node(\"SyncedNode\").call_synced(\"deal\")"
        ))?;
        let mut dealt = BTreeSet::new();
        for (index, player) in players.iter_mut().enumerate() {
            player.until(&format!(
                "{hands}.size() == 2 and {TABLE}.has_node(\"CardHand_0_{last}\")"
            ))?;
            let own = format!("{hands}[{index}]");
            assert!(player.get::<bool>(&format!("{own}.get_node(\"SyncedNode\").is_authority()"))?);
            dealt.extend(player.get::<Vec<u8>>(&format!("Array({own}.cards)"))?);
        }
        assert_eq!(dealt.len(), 10);
        assert!(players[1].get::<bool>(&format!("{hands}[0].cards.is_empty()"))?);
    }
    Ok(())
}

fn code(language: &str, content: &str) -> Outcome<String> {
    Ok(CodeBlock::in_language(PAGE, language, content)?.code)
}

/// Compiles a mod as the guide describes.
pub(crate) fn build(zig: &Path, file: &Path, source: &str) -> Outcome<PathBuf> {
    fs::write(file, source).map_err(Failure::of(file.display()))?;
    let output = Command::new(server::program()?)
        .args(["mod", "build"])
        .arg(file)
        .env("PATH", path_with(zig)?)
        .output()
        .map_err(Failure::of("synced mod build"))?;
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        return Err(Failure::new("the mod cannot be built").with("because", &errors));
    }
    Ok(file.with_extension("elf"))
}

fn path_with(zig: &Path) -> Outcome<OsString> {
    let others = env::var_os("PATH").unwrap_or_default();
    let folders = zig.parent().map(Path::to_owned).into_iter();
    let path = env::join_paths(folders.chain(env::split_paths(&others)));
    path.map_err(|error| Failure::new(error.to_string()))
}

fn begin(name: &str, rules: &Path) -> Outcome<GameSession> {
    GameSession::begin_with(name, &game_server().set("mods", rules.display()))
}

/// Joins with a player whose scene contains the guide's node.
fn join(session: &GameSession, name: &str) -> Outcome<Player> {
    let mut player = session.open(name, "nothing")?;
    add_lamp(&mut player)?;
    session.connect(&mut player)?;
    Ok(player)
}

fn add_lamp(player: &mut Player) -> Outcome {
    let code = CodeBlock::find(PAGE, "notice")?.code;
    let code = serde_json::Value::from(code);
    player.add_latency()?;
    player.run(&format!(
        "add_synced(\"Lamp\", scripted(Node.new(), {code}), \
         {{confirmed_properties = [\"score\", \"brightness\"], write_access = \
         SyncedNode.ACCESS_ANYONE}})"
    ))
}

/// Performs the guide's example, including the changes that its rules forbid.
fn play([ann, ben]: &mut [Player; 2]) -> Outcome {
    let lamp = "world.get_node(\"Lamp\")";
    ann.run(&format!("{lamp}.score = 1"))?;
    ben.until(&format!("{lamp}.score == 1"))?;
    ben.run(&format!("{lamp}.score = 50"))?;
    ben.until(&format!(
        "{lamp}.notice == \"One point at a time.\" and {lamp}.score == 1"
    ))?;
    ben.until(
        "journal.last(\"mutation_rejected\").slice(1) == [\"against_rules\", \"One point at a \
         time.\"]",
    )?;
    ben.run(&format!("{lamp}.brightness = 5.0"))?;
    for player in [ann, ben] {
        player.until(&format!("{lamp}.brightness == 1.0 and {lamp}.score == 1"))?;
    }
    Ok(())
}

//! Runs a game's own tests as the testing guide describes: with the addon's test runner, in a
//! project that has never been opened.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    godot::LAUNCHER_VARIABLE,
    lockstep,
    ports::free_udp_port,
    process::{Process, tail},
    server,
};

/// The timeout for the import and two tests. Allows for a busy machine.
const TIME_MAX: Duration = Duration::from_secs(180);
const BASE: &str = "res://addons/synced_node/testing/player_test.gd";
const ONE: &str = "--players=1";
const PAGE: &str = "addons/synced_node/docs/testing.md";
const PROJECT: &str = "config_version=5\n[application]\nconfig/name=\"Tested game\"\n";
const SCENE: &str = r#"[gd_scene format=3]
[ext_resource type="Script" path="res://icon.gd" id="1"]
[node name="Main" type="Node2D"]
[node name="Icon" type="Sprite2D" parent="."]
script = ExtResource("1")
[node name="SyncedNode" type="SyncedNode" parent="Icon"]
live_properties = PackedStringArray("position")
ownership_transfer = 1
"#;

const MENU: &str = r#"[gd_scene format=3]
[ext_resource type="Script" path="res://menu.gd" id="1"]
[node name="Menu" type="Control"]
script = ExtResource("1")
[node name="Host" type="Button" parent="."]
[node name="Join" type="Button" parent="."]
[connection signal="pressed" from="Host" to="." method="host"]
[connection signal="pressed" from="Join" to="." method="join"]
"#;

#[test]
fn the_runner_runs_a_games_tests_and_its_exit_code_reports_failure() -> Outcome {
    let folder = folder::fresh("testing")?;
    let project = folder.join("project");
    let test = CodeBlock::find(PAGE, "_test()")?.code;
    let game = CodeBlock::find("addons/synced_node/docs/ownership.md", "extends Sprite2D")?.code;
    let menu_test = CodeBlock::find(PAGE, "menu.tscn")?.code;
    let port = free_udp_port()?;
    let start = format!("quick_start({{port = {port}}})");
    let menu = format!(
        "extends Control\n\
         func host() -> void: SyncedSession.host({{port = {port}}})\n\
         func join() -> void: SyncedSession.connect_to_server(\"synced://127.0.0.1:{port}\")\n"
    );
    let files = [
        ("project.godot", PROJECT),
        ("main.tscn", SCENE),
        ("icon.gd", &game.replace("quick_start()", &start)),
        ("menu.tscn", MENU),
        ("menu.gd", &menu),
        ("tests/menu_test.gd", &menu_test),
        ("tests/icon_test.gd", &test),
        (
            "tests/crash_test.gd",
            &CodeBlock::find(PAGE, "crash(true)")?.code,
        ),
        (
            "tests/wrong_test.gd",
            &test
                .replace("== Vector2(40, 50)", "== Vector2(1, 1)")
                .replace("50)))", "50)), 1.0)"),
        ),
    ];
    write_project(&project, &files)?;
    for test in ["icon", "menu", "crash"] {
        run(
            &project,
            &["--round-trip=80", &format!("res://tests/{test}_test.gd")],
            0,
            "1 of 1 tests passed",
        )?;
    }
    run(
        &project,
        &["res://tests/wrong_test.gd"],
        1,
        "FAIL the icon is where player 2 put it",
    )
}

#[test]
fn a_failed_check_fails_the_run() -> Outcome {
    let project = empty_project("check")?;
    let last = "func _test():\n\tawait meet()\n\tcheck('last', player == 1)";
    must_fail(&project, last, &[], "player 2 failed a check")?;
    let then_quit = "func _test():\n\tcheck('first', false)\n\tget_tree().quit(0)";
    must_fail(&project, then_quit, &[ONE], "player 1 failed a check")?;
    let not_awaited = "func _test():\n\tuntil('never', func(): return false)";
    must_fail(&project, not_awaited, &[ONE], "Write `await`").map(drop)
}

#[test]
fn a_script_error_fails_the_run() -> Outcome {
    let project = empty_project("error")?;
    for script in [
        "func _test():\n\tawait meet()\n\tscene.get_name()",
        "func _test(): pass\nfunc _exit_tree(): push_error('late')",
        "func _test(): this does not parse",
    ] {
        must_fail(&project, script, &[ONE], "printed an error")?;
    }
    let autoload =
        "extends Node\nfunc _init():\n\tif OS.has_environment('SYNCED_TEST'): push_error('early')";
    let settings = format!("{PROJECT}[autoload]\nEarly=\"*res://early.gd\"\n");
    write(&project, "early.gd", autoload)?;
    write(&project, "project.godot", &settings)?;
    must_fail(&project, "func _test(): pass", &[ONE], "printed an error").map(drop)
}

#[test]
fn a_crash_or_an_early_exit_fails_the_run() -> Outcome {
    let project = empty_project("crash")?;
    // The player is killed after the test has completed, so only the exit status reveals the crash.
    let killed = "func _test(): pass\nfunc _exit_tree(): OS.kill(OS.get_process_id())";
    must_fail(&project, killed, &[ONE], "player 1 crashed")?;
    let quits = "func _test():\n\tget_tree().quit(0)\n\tawait renamed";
    must_fail(&project, quits, &[ONE], "quit before the end of the test").map(drop)
}

#[test]
fn a_timeout_fails_the_run_and_names_the_player_whom_the_others_wait_for() -> Outcome {
    let project = empty_project("timeout")?;
    let hangs = "func _test(): await renamed";
    must_fail(&project, hangs, &[ONE, "--timeout=1"], "timed out")?;
    let second_hangs = "func _test():\n\tawait meet()\n\tif player == 2: await renamed";
    let reason = "Players [2] are furthest behind, after 1 calls";
    let options = ["--seed=1", "--timeout=30", "--fps=5"];
    must_fail(&project, second_hangs, &options, reason).map(drop)
}

#[test]
fn a_killed_runner_leaves_no_game_and_no_server_behind() -> Outcome {
    kill_the_runner(&empty_project("killed")?, "--fps=60", "parent('self')")
}

#[test]
fn the_second_runner_of_a_fresh_checkout_ends_with_the_first() -> Outcome {
    let project = folder::fresh("testing-killed-fresh")?.join("project");
    write_project(&project, &[("project.godot", PROJECT)])?;
    kill_the_runner(&project, "--seed=1", "parent(str(parent('self')))")
}

/// Lets a game kill the process that the expression `runner` names, and then hang.
fn kill_the_runner(project: &Path, option: &str, runner: &str) -> Outcome {
    let script = format!(
        "func _test():
	await meet()
	if player == 1:
		for process in DirAccess.get_directories_at('/proc'):
			if process.is_valid_int() and parent(process) == parent('self'):
				printerr('child ', process)
		OS.kill({runner})
		while true: OS.delay_msec(10)
	await meet()
func parent(process: String) -> int:
	var stat := FileAccess.open('/proc/%s/stat' % process, FileAccess.READ)
	return stat.get_line().get_slice(') ', 1).get_slice(' ', 1).to_int() if stat else 0"
    );
    write(
        project,
        "tests/killer_test.gd",
        &format!("extends '{BASE}'\n{script}\n"),
    )?;
    let server = format!("--server={}", server::program()?.display());
    // The runner's own timeout must not be what ends the games.
    let options = ["--no-scene-rules", "--timeout=1000", option];
    let arguments = [&options[..], &[&server, "res://tests/killer_test.gd"]].concat();
    let mut runner = start(project, &[], &arguments, "killed")?;
    assert_eq!(runner.wait(TIME_MAX)?.code(), None);
    let output = runner.output();
    let children = Vec::from_iter(
        output
            .lines()
            .filter_map(|line| line.strip_prefix("child ")),
    );
    assert_eq!(children.len(), 3, "{output}");
    // A process that nobody has reaped has no program.
    let waits = "for id; do while [ -e /proc/$id/exe ]; do sleep 0.1; done; done";
    let mut shell = Command::new("sh");
    shell.args(["-c", waits, "sh"]).args(children);
    let log = project.join("../ends.log");
    let mut wait = Process::spawn("the wait for the games and the server", &mut shell, &log)?;
    wait.wait(TIME_MAX).map(drop)
}

#[test]
fn a_run_that_checks_nothing_fails() -> Outcome {
    let project = empty_project("nothing")?;
    must_fail(
        &project,
        "func _tset(): pass",
        &[ONE],
        "has no _test() method",
    )?;
    let passes = "func _test(): pass";
    for (option, reason) in [
        ("--players=0", "from 1 to"),
        ("--loss=200", "from 0 to 100"),
        ("--round-trip=-1", "or a sign"),
        ("--server", "names no file"),
        ("-seed=5", "does not exist"),
    ] {
        must_fail(&project, passes, &[option], reason)?;
    }
    must_fail(&project, passes, &["--player=3"], "Unknown option --player")?;
    let mut runner = start(&project, &["--seed=5"], &[], "misplaced")?;
    assert_eq!(runner.wait(TIME_MAX)?.code(), Some(1));
    containing(runner.output(), "Move --seed=5 behind the separator").map(drop)
}

/// A test that checks the network conditions: the 300 ms setting applies only to the guest, and the
/// options apply to both players.
const CONDITIONS_TEST: &str = "extends 'res://addons/synced_node/testing/player_test.gd'
func _test():
	await open('res://empty.tscn')
	check('fps', Engine.max_fps == 72)
	check('conditions', SyncedSession.debug.get_network_conditions() == {round_trip_msec = 300.0, \
 jitter_msec = 1.0, stall_msec = 3.0,
		loss_percent = 0.5, bandwidth_kbps = 9000.0, outage_msec = 2.0, outage_interval_msec = 50000.0})
	if player == 2:
		await until('latency', func(): return SyncedSession.get_round_trip_msec() >= 300.0, 30.0)
	else:
		await until('no latency', func(): return SyncedSession.get_round_trip_msec() < 300.0, 30.0)
";

#[test]
fn options_set_the_frame_rate_and_override_the_network_settings() -> Outcome {
    let project = empty_project("conditions")?;
    let settings = format!(
        "{PROJECT}[synced_node]\nnetwork_conditions/round_trip_msec=300\n\
         network_conditions/loss_percent=100\n"
    );
    write(&project, "project.godot", &settings)?;
    let scene = "[gd_scene format=3]\n[node name=\"Main\" type=\"Node\"]\n";
    write(&project, "empty.tscn", scene)?;
    write(&project, "tests/conditions_test.gd", CONDITIONS_TEST)?;
    let arguments = [
        "--fps=72",
        "--jitter=1",
        "--stall=3",
        "--loss=0.5",
        "--bandwidth=9000",
        "--outage=2",
        "--outage-interval=50000",
        "res://tests/conditions_test.gd",
    ];
    run(&project, &arguments, 0, "1 of 1 tests passed")?;
    let passes = "func _test(): pass";
    must_fail(&project, passes, &["--round-trip=80ms"], "without a unit")?;
    let output = must_fail(&project, passes, &["--round-trip=2001"], "from 0 to 2000")?;
    containing(output, "No tests were run").map(drop)
}

#[test]
fn an_expected_error_is_allowed_and_required() -> Outcome {
    let project = empty_project("expected")?;
    let expects = "func _test():\n\texpect_error('no fuel')";
    must_fail(&project, expects, &[ONE], "FAIL the expected error")?;
    let prints = format!("{expects}\n\tpush_error('there is no fuel left')");
    let test = ["res://tests/failing_test.gd"];
    must_fail(
        &project,
        &format!("{prints}\n\tpush_error('x')"),
        &[ONE],
        "printed an error",
    )?;
    write(
        &project,
        "tests/failing_test.gd",
        &format!("extends '{BASE}'\n{prints}"),
    )?;
    run(&project, &test, 0, "1 of 1 tests passed").map(drop)
}

const SERVED_SCENE: &str = r#"[gd_scene format=3]
[node name="Main" type="Node"]
[node name="Dots" type="Node" parent="."]
[node name="Spawner" type="SyncedSpawner" parent="."]
spawn_path = NodePath("../Dots")
spawnable_scenes = PackedStringArray("res://dot.tscn")
"#;
const DOT: &str = r#"[gd_scene format=3]
[node name="Dot" type="Node2D"]
[node name="SyncedNode" type="SyncedNode" parent="."]
"#;

/// Only a server with scene rules refuses a spawner that no scene contains.
const PUBLIC_SERVER_TEST: &str = "func _test():
	check('quotas', OS.get_environment('SYNCED_TRUST_LOCALHOST') == 'false')
	await open('res://main.tscn', false)
	var code = await SyncedSession.create_room({persistent = true}) if player == 1 else ''
	code = await value_of(1, code)
	if player == 2: await SyncedSession.join_room(code)
	var dots := scene.get_node('Dots')
	for count in [1, 2]:
		if player == 1: scene.get_node('Spawner').spawn('res://dot.tscn')
		await until('dots', func(): return dots.get_child_count() == count, 60)
		if count == 1: await restart_server()
	check('same room', SyncedSession.get_room_info().code == code)
	await meet()
	var unknown := scene.get_node('Spawner').duplicate()
	scene.add_child(unknown, true)
	expect_error('the scene rules lack this spawner')
	unknown.spawn('res://dot.tscn')
	await until('refused', func(): return dots.get_child_count() == 2, 60)
";

#[test]
fn a_fresh_checkout_runs_without_errors_on_a_server_that_the_test_restarts() -> Outcome {
    let project = folder::fresh("testing-server")?.join("project");
    let settings = format!("{PROJECT}[autoload]\nGame=\"*res://game.gd\"\n");
    let files = [
        ("project.godot", settings.as_str()),
        (
            "game.gd",
            "extends Node\nfunc _ready(): SyncedSession.get_state()",
        ),
        ("main.tscn", SERVED_SCENE),
        ("dot.tscn", DOT),
        (
            "tests/server_test.gd",
            &format!("extends '{BASE}'\n{PUBLIC_SERVER_TEST}"),
        ),
    ];
    write_project(&project, &files)?;
    let server = format!("--server={}", server::program()?.display());
    let arguments = [&server, "--timeout=150", "res://tests/server_test.gd"];
    run(&project, &arguments, 0, "with the rules of 2 scenes")?;
    let output = fs::read_to_string(project.join("../exit-0.log")).unwrap();
    let (start, _) = output.split_once("same room").unwrap();
    assert!(!start.contains("ERROR"), "{output}");
    Ok(())
}

pub(crate) fn empty_project(name: &str) -> Outcome<PathBuf> {
    let project = folder::fresh(&format!("testing-{name}"))?.join("project");
    // With the extension listed, the runner does not import the project, which saves seconds.
    folder::make(&project.join(".godot"))?;
    let extension = "res://addons/synced_node/synced_node.gdextension";
    let files = [
        ("project.godot", PROJECT),
        (".godot/extension_list.cfg", extension),
    ];
    write_project(&project, &files)?;
    Ok(project)
}

/// An empty project that can use the avatar and the lobby, as it could after an import.
pub(crate) fn avatar_project(name: &str) -> Outcome<PathBuf> {
    let project = empty_project(name)?;
    let classes = r#"list=[{"class": &"SyncedAvatar", "base": &"SyncedSpawner", "icon": "",
        "language": &"GDScript", "is_abstract": false, "is_tool": true,
        "path": "res://addons/synced_node/avatar/synced_avatar.gd"},
        {"class": &"SyncedPortMapping", "base": &"Node", "icon": "",
        "language": &"GDScript", "is_abstract": false, "is_tool": false,
        "path": "res://addons/synced_node/port_mapping/port_mapping.gd"}]"#;
    write(&project, ".godot/global_script_class_cache.cfg", classes)?;
    Ok(project)
}

fn write_project(project: &Path, files: &[(&str, &str)]) -> Outcome {
    folder::make(&project.join("tests"))?;
    folder::make(&project.join("addons"))?;
    for (file, text) in files {
        write(project, file, text)?;
    }
    let addon = folder::repository().join("addons/synced_node");
    symlink(addon, project.join("addons/synced_node")).map_err(Failure::of("the addon"))
}

fn write(project: &Path, file: &str, text: &str) -> Outcome {
    fs::write(project.join(file), text).map_err(Failure::of(file))
}

/// Runs a test with these `functions`, and requires exit code 1 and `reason` in the output,
/// which it returns.
pub(crate) fn must_fail(
    project: &Path,
    functions: &str,
    options: &[&str],
    reason: &str,
) -> Outcome<String> {
    let script = format!("extends '{BASE}'\n{functions}\n");
    write(project, "tests/failing_test.gd", &script)?;
    let arguments = [options, &["res://tests/failing_test.gd"]].concat();
    containing(output_of(project, &arguments, 1)?, reason)
}

pub(crate) fn run(project: &Path, arguments: &[&str], code: i32, expected: &str) -> Outcome {
    containing(output_of(project, arguments, code)?, expected).map(drop)
}

fn containing(output: String, expected: &str) -> Outcome<String> {
    if output.contains(expected) {
        return Ok(output);
    }
    Err(
        Failure::new(format!("the runner has not printed {expected:?}"))
            .with("the end", &tail(&output)),
    )
}

/// Runs the runner, and requires the exit code `code`.
pub(crate) fn output_of(project: &Path, arguments: &[&str], code: i32) -> Outcome<String> {
    let timeout_s = arguments
        .iter()
        .filter_map(|argument| argument.strip_prefix("--timeout=")?.parse().ok());
    let time_max = TIME_MAX + Duration::from_secs(timeout_s.max().unwrap_or(0));
    let mut runner = start(project, &[], arguments, &format!("exit-{code}"))?;
    let status = runner.wait(time_max)?;
    if status.code() == Some(code) {
        return Ok(runner.output());
    }
    Err(runner.failure(&format!("exited with {status}, but expected code {code}")))
}

/// Starts the runner, with the seed of a test in lockstep. The players start through the project's
/// file `launcher`, if there is one.
fn start(project: &Path, for_godot: &[&str], arguments: &[&str], log: &str) -> Outcome<Process> {
    let launcher = std::env::var_os(LAUNCHER_VARIABLE)
        .ok_or_else(|| Failure::new(format!("{LAUNCHER_VARIABLE} is not set")))?;
    let own_launcher = Some(project.join("launcher")).filter(|path| path.exists());
    let mut command = Command::new(launcher);
    command
        .args(for_godot)
        .args([
            "--headless",
            "--script",
            "res://addons/synced_node/testing/run.gd",
            "--",
        ])
        .args(lockstep::coordinator(|run| {
            format!("--seed={}", run.seed())
        }))
        .args(arguments)
        .current_dir(project)
        .envs(own_launcher.map(|path| ("GODOT", path)))
        .env("XDG_DATA_HOME", project.join("../data"));
    let log = project.join(format!("../{log}.log"));
    Process::spawn("the runner", &mut command, &log)
}

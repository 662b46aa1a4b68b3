//! The runner's lockstep: a seed repeats a run, and a failure tells how. The games are in
//! `tests/godot/seeds`.

use std::{fs, path::Path, process::Command, time::Duration};

use synced_harness::{Failure, Outcome, lockstep::in_lockstep, process::Process, server};

use crate::{
    attachments::copy_into,
    testing::{empty_project, must_fail, output_of, run},
};

const SOURCE: &str = "tests/godot/seeds";
const TROUBLE: [&str; 6] = [
    "--players=3",
    "--round-trip=80",
    "--loss=2",
    "--hitches",
    "--sleeps",
    "res://pile.gd",
];

/// The hashes of what each player has shown, and of the traffic.
fn traces(project: &Path, options: &[&str]) -> Outcome<Vec<String>> {
    let output = output_of(project, &[options, &TROUBLE].concat(), 0)?;
    let is_trace = |line: &&str| line.contains("has shown") || line.contains(", trace ");
    Ok(output.lines().filter(is_trace).map(str::to_owned).collect())
}

fn assert_repeats(name: &str, engine: &str, options: &[&str]) -> Outcome {
    let project = empty_project(name)?;
    copy_into(&project, SOURCE)?;
    let settings = format!("[physics]\n3d/physics_engine={engine:?}\n");
    fs::write(project.join("override.cfg"), settings).map_err(Failure::of("override.cfg"))?;
    let both = traces(&project, &[options, &["--seeds=2"]].concat())?;
    let second = traces(&project, &[options, &["--seed=2"]].concat())?;
    assert_eq!((second.len(), &both[4..]), (4, &second[..]));
    assert!(both[..3].iter().all(|trace| !second.contains(trace)));
    Ok(())
}

#[test]
fn a_seed_repeats_a_hosted_game_with_jolt() -> Outcome {
    assert_repeats("seeds-jolt", "Jolt Physics", &[])
}

#[test]
fn a_seed_repeats_a_game_on_a_server_with_godot_physics() -> Outcome {
    let server = format!("--server={}", server::program()?.display());
    assert_repeats("seeds-godot", "GodotPhysics3D", &[&server])
}

#[test]
fn the_printed_command_repeats_a_failure_that_needs_a_long_frame() -> Outcome {
    let project = empty_project("it's a seed")?;
    let script = "func _test():
	for frame in 40:
		var before := [SyncedSession._get_ticks_usec(), Engine.get_physics_frames()]
		await get_tree().process_frame
		var ticks: int = Engine.get_physics_frames() - before[1]
		if SyncedSession._get_ticks_usec() - before[0] > 100_000 and ticks >= 6:
			check('a burst at %d, %d' % [Engine.physics_ticks_per_second, Engine.time_scale], false)";
    let options = ["--players=1", "--seeds=100", "--hitches"];
    let output = must_fail(&project, script, &options, "FAIL a burst at 60, 1")?;
    let mut lines = output.lines().skip_while(|line| !line.contains("FAILED"));
    let (Some(verdict), Some(command)) = (lines.next(), lines.nth(1)) else {
        return Err(Failure::new(output));
    };
    assert!(output.contains("passed res://") && !command.contains("--seeds"));
    let log = project.join("../again.log");
    let mut again = Process::spawn(
        "the command",
        Command::new("sh").args(["-c", command]),
        &log,
    )?;
    assert_eq!(again.wait(Duration::from_secs(120))?.code(), Some(1));
    assert!(again.output().contains(verdict), "{}", again.output());
    Ok(())
}

#[test]
fn a_game_that_hangs_or_crashes_is_named_with_its_frame_and_the_seed() -> Outcome {
    let project = empty_project("seeds-faults")?;
    for (fault, timeout, reason) in [
        ("while true: OS.delay_msec(10)", 20, "hangs or blocks"),
        ("OS.kill(OS.get_process_id())", 60, "crashed or exited"),
    ] {
        let script = format!(
            "func _test():
	while Engine.get_process_frames() < 12: await get_tree().process_frame
	if player == 2:
		{fault}"
        );
        let options = ["--seed=5", &format!("--timeout={timeout}")];
        let output = must_fail(&project, &script, &options, &format!("player 2 {reason}"))?;
        assert!(
            output.contains(" in frame 12") && output.contains("(seed 5, "),
            "{output}"
        );
    }
    Ok(())
}

#[test]
fn a_raft_stays_where_it_is_when_one_player_leaves_its_level_as_another_enters() -> Outcome {
    in_lockstep();
    let project = empty_project("seeds-raft")?;
    copy_into(&project, SOURCE)?;
    for round_trip in ["--round-trip=0", "--round-trip=80"] {
        let arguments = ["--players=3", round_trip, "res://raft.gd"];
        run(&project, &arguments, 0, "1 of 1 tests passed")?;
    }
    Ok(())
}

#[test]
fn a_caught_ball_is_not_seen_past_the_hand_after_long_frames() -> Outcome {
    let project = empty_project("seeds-catch")?;
    copy_into(&project, SOURCE)?;
    let arguments = [
        "--seeds=4",
        "--hitches",
        "--round-trip=80",
        "res://catch.gd",
    ];
    run(&project, &arguments, 0, "tests passed")
}

#[test]
fn a_long_frame_has_as_many_physics_ticks_as_in_real_time() -> Outcome {
    let project = empty_project("seeds-ticks")?;
    let script = "func _test():
	for attempt in 5:
		await get_tree().create_timer(0.3).timeout
		await get_tree().process_frame
		var before := Engine.get_physics_frames()
		stall(0.3)
		await get_tree().process_frame
		var ticks := Engine.get_physics_frames() - before
		check('%d ticks' % ticks, ticks == Engine.max_physics_steps_per_frame)
	check('the end', false)";
    must_fail(
        &project,
        script,
        &["--players=1", "--seed=7"],
        "FAIL the end",
    )
    .map(drop)
}

//! The scene with which users check a real headset.

use std::{fs, time::Duration};

use synced_harness::{
    Failure, Outcome,
    feeder::Motions,
    folder,
    godot::Godot,
    godot_log,
    monado::{self, RuntimeFault},
    player::Player,
    print_uncaptured,
    process::Process,
    voice::SoundServer,
};

use crate::fixture::XrFixture;

const SCENE: &str = "res://addons/synced_node/headset_check/headset_check.tscn";
const ENDING: &str = "The report is in ";
const TIME_MAX: Duration = Duration::from_secs(120);

#[test]
fn the_check_measures_hands_frames_and_speech() -> Outcome {
    let mut fixture = XrFixture::begin("xr-headset-check", Motions::circles(600.0))?;
    let runtime = fixture.monado.add_faults()?;
    let sound = SoundServer::start(&fixture.folder)?;
    sound.plug_in("anns_microphone")?;
    let home = fixture.folder.join("ann");
    let mut command = fixture.monado.command(&fixture.godot, &home)?;
    sound.attach(&mut command);
    let mut ann = Player::start_by(command, "ann", &fixture.folder)?.ready()?;
    let _speech = sound.speak(TIME_MAX)?;
    // The check must replace a session that the game has started.
    ann.run(&format!(
        "ProjectSettings.set_setting(\"audio/driver/enable_input\", true)\n\
         SyncedSession.host({{port = 0}})\n\
         var check: Node = load({SCENE:?}).instantiate()\n\
         check.step_seconds = 4.0\n\
         player.add_child(check)"
    ))?;
    let text = "player.get_node(\"HeadsetCheck/Text\").text";
    ann.until_within(TIME_MAX, &format!("\"Move both hands\" in {text}"))?;
    ann.until_within(TIME_MAX, &format!("\"Step 3\" in {text}"))?;
    runtime.set(RuntimeFault::NoTime)?;
    ann.until_within(TIME_MAX, &format!("\"Step 4\" in {text}"))?;
    ann.run(
        "player.get_tree().root.propagate_notification(Node.NOTIFICATION_APPLICATION_PAUSED)\n\
         OS.delay_msec(1000)\n\
         player.get_tree().root.propagate_notification(Node.NOTIFICATION_APPLICATION_RESUMED)",
    )?;
    ann.until_within(TIME_MAX, &format!("{ENDING:?} in {text}"))?;
    let shown: String = ann.get(text)?;
    ann.quit()?;
    let report = read_report(&shown)?;
    print_uncaptured(&report)?;

    // A busy machine turns a measurement's PASS into a WARN.
    assert!(report.contains("PASS  Headset"), "{report}");
    assert!(report.contains("PASS  Microphone"), "{report}");
    assert!(report.contains(" ms from an announced sleep"), "{report}");
    for absent in [
        "FAIL",
        "SKIP",
        "Interruption",
        "did not move",
        "anns_",
        "/runs/",
    ] {
        assert!(!report.contains(absent), "{absent} is in {report}");
    }
    for verdict in report.lines().skip(2).take_while(|line| !line.is_empty()) {
        assert!(shown.contains(verdict), "{verdict} is not in {shown}");
    }
    for label in [
        "Capture rate:",
        "Age of hands:",
        "Frame cost:",
        "Party cost:",
        "Time for avatars:",
        "Time for bodies:",
        "Ticks:",
        "left_hand:",
        "right_hand:",
        "Newest that scripts see:",
        "Addon on the main thread:",
        "Refresh rate:",
    ] {
        assert!(number(&report, label) > 0.0, "{label} in {report}");
    }
    let dbfs = number(&report, "Microphone:");
    assert!((-30.0..=-15.0).contains(&dbfs), "{report}");
    assert!(figure(&report, "WARN  Fallbacks:").ends_with("XR_ERROR_FUNCTION_UNSUPPORTED"));
    assert!(report.contains("4 humanoids and 325 synced"), "{report}");
    assert_eq!(figure(&report, "Source:"), "openxr");
    assert_eq!(figure(&report, "SyncedNode:"), env!("CARGO_PKG_VERSION"));
    assert!(figure(&report, "OpenXR runtime:").contains("Monado"));
    Ok(())
}

/// Starts the scene as the editor's *Run Current Scene* does.
#[test]
fn without_a_headset_and_a_microphone_the_report_says_what_to_do() -> Outcome {
    let folder = folder::fresh("xr-headset-check-without")?;
    let project = folder::repository().join(monado::PROJECT);
    let mut command = Godot::find()?.headless(&project, &folder.join("ann"))?;
    command.args(["--xr-mode", "off", "--scene", SCENE]);
    let mut ann = Process::spawn("ann", &mut command, &folder.join("ann.log"))?;
    ann.wait_for_line(ENDING, TIME_MAX, |line| line.contains(ENDING).then_some(()))?;
    let log = ann.output();
    assert_eq!(godot_log::faults(&log, &[]), [""; 0]);
    let report = read_report(&log)?;
    for expected in [
        "FAIL  Headset: not in use\n      OpenXR did not start. Connect the headset",
        "SKIP  Capture rate",
        "SKIP  Age of hands",
        "FAIL  Microphone: input_disabled\n      Audio input is disabled. Enable",
        "SKIP  Frame cost",
    ] {
        assert!(report.contains(expected), "{expected} is not in {report}");
    }
    assert!(log.contains(&report), "the log has no copy of the report");
    Ok(())
}

/// Reads the report whose path is in `text`.
fn read_report(text: &str) -> Outcome<String> {
    let path = figure(text, ENDING);
    fs::read_to_string(path).map_err(Failure::of(path))
}

/// The rest of the first line that contains `label`.
fn figure<'a>(text: &'a str, label: &str) -> &'a str {
    let found = text.lines().find_map(|line| line.split_once(label));
    found.map_or("", |(_, rest)| rest.trim())
}

/// The first number after `label`, or NaN.
fn number(report: &str, label: &str) -> f64 {
    let mut words = figure(report, label).split(' ');
    words.find_map(|word| word.parse().ok()).unwrap_or(f64::NAN)
}

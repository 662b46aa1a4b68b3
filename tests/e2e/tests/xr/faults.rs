//! Another player keeps seeing the hands move, whatever the runtime does wrong.

use std::time::Duration;

use synced_harness::{
    Outcome, clock,
    feeder::Motions,
    monado::{FaultyRuntime, RuntimeFault},
    player::Player,
    print_uncaptured,
};

use crate::fixture::{IS_CAPTURING, SIGNALED_STARTS, XrFixture};

const CAPTURE: &str = "SyncedSession.debug.get_stats().capture";
const WARNING: &str = "head and hands are sampled once per frame";
const RATE_SETTING: &str = "synced_node/openxr/capture_rate_hz";
const METER: &str = "act(\"WayMeter\")";
/// The circles of the hand are smaller than this, so a longer step leads to a wrong pose.
const STEP_MAX_M: f64 = 1.0;

struct Scene {
    fixture: XrFixture,
    runtime: FaultyRuntime,
    ann: Player,
    ben: Player,
}

impl Scene {
    /// Ben watches Ann, whose runtime has `fault` from the start.
    fn begin(name: &str, fault: RuntimeFault) -> Outcome<Self> {
        let mut fixture = XrFixture::begin(name, Motions::circles(900.0))?;
        let runtime = fixture.monado.add_faults()?;
        let mut ann = fixture.player("ann")?;
        ann.run(
            "XRServer.primary_interface.set_play_area_mode(XRInterface.XR_PLAY_AREA_ROOMSCALE)",
        )?;
        ann.until("XRServer.primary_interface.xr_play_area_mode == 3")?;
        runtime.set(fault)?;
        ann.run("SyncedSession.host({port = 0})")?;
        ann.until("SyncedSession.is_joined()")?;
        ann.run("for node in synced_nodes(): node.request_ownership()")?;
        let mut ben = fixture.start_onlooker("ben", &mut ann)?;
        ben.until("thing(\"Origin/Right\").position != Vector3.ZERO")?;
        Ok(Self {
            fixture,
            runtime,
            ann,
            ben,
        })
    }

    /// Runs `during`, and lets Ben watch the hand for some meters more. Prints what he has seen.
    fn watch(&mut self, label: &str, during: impl FnOnce(&mut Self) -> Outcome) -> Outcome {
        self.ben.run(
            "var meter: Node = load(\"res://acts/way_meter.gd\").new()\nmeter.name = \"WayMeter\"\n\
             meter.hand = thing(\"Origin/Right\")\nplayer.add_child(meter)",
        )?;
        let from = self.fixture.feeder.seconds_at(clock::now());
        during(self)?;
        let so_far: f64 = self.ben.get(&format!("{METER}.meters"))?;
        self.ben.until(&format!("{METER}.meters > {so_far} + 3"))?;
        let [meters, seconds, standstill, step, jumps]: [f64; 5] = self.ben.get(&format!(
            "['meters', 'seconds', 'standstill_max', 'step_max', 'jumps'].map({METER}.get)"
        ))?;
        self.ben.run(&format!("{METER}.free()"))?;
        let hand = &self.fixture.feeder.motions().right;
        let at = |ms: u32| hand.at(from + f64::from(ms) / 1e3).position;
        let steps = (0..(seconds * 1e3) as u32).map(|ms| at(ms).distance(at(ms + 1)));
        print_uncaptured(&format!(
            "{label}: {:.1}% of the way in {seconds:.1} s, longest standstill {:.0} ms",
            100.0 * meters / steps.sum::<f64>(),
            standstill * 1e3
        ))?;
        assert!(
            step < STEP_MAX_M && jumps == 0.0,
            "{label}: {step} m, {jumps} jumps"
        );
        Ok(())
    }

    fn end(self) -> Outcome {
        self.runtime.set(RuntimeFault::None)?;
        self.ben.quit()?;
        self.ann.quit()
    }
}

/// The fault begins while the thread is in use, and ends after the thread was given up.
fn falls_back_and_returns(fault: RuntimeFault, reason: &str) -> Outcome {
    let mut scene = Scene::begin(&format!("xr-fault-{fault:?}"), RuntimeFault::None)?;
    scene.ann.until(IS_CAPTURING)?;
    scene.watch(&format!("{fault:?}"), |scene| {
        scene.runtime.set(fault)?;
        scene
            .ann
            .until(&format!("{reason:?} in {CAPTURE}.fallback_reason"))
    })?;
    scene.watch(&format!("after {fault:?}"), |scene| {
        scene.runtime.set(RuntimeFault::None)?;
        scene.ann.until(IS_CAPTURING)
    })?;
    let has_returned = format!("journal.count(&'capture_lost') >= 1 and {SIGNALED_STARTS} == 1");
    scene.ann.until(&has_returned)?;
    assert_eq!(scene.ann.count_in_log(WARNING), 1);
    scene.end()
}

#[test]
fn a_frozen_pose_is_left_for_godots_tracker() -> Outcome {
    falls_back_and_returns(RuntimeFault::Frozen, "stands still")
}

#[test]
fn a_call_that_hangs_stalls_neither_the_hands_nor_the_game() -> Outcome {
    falls_back_and_returns(RuntimeFault::Hang, "gets no pose")
}

#[test]
fn a_game_quits_although_a_call_hangs() -> Outcome {
    let mut scene = Scene::begin("xr-fault-quit", RuntimeFault::Hang)?;
    scene.ann.until(&format!("{CAPTURE}.fallbacks == 1"))?;
    scene.ben.quit()?;
    scene.ann.quit()
}

#[test]
fn each_other_lasting_fault_is_left_for_godots_tracker() -> Outcome {
    falls_back_and_returns(RuntimeFault::SessionLost, "XR_ERROR_SESSION_LOST")?;
    falls_back_and_returns(RuntimeFault::ClockJump, "clock has jumped")?;
    falls_back_and_returns(RuntimeFault::ZeroTime, "clock has jumped")
}

#[test]
fn a_thread_that_never_works_fails_each_trial_and_is_reported_once() -> Outcome {
    for (fault, reason) in [
        (RuntimeFault::NoTime, "XR_ERROR_FUNCTION_UNSUPPORTED"),
        (RuntimeFault::AtTheHead, ""),
    ] {
        let mut scene = Scene::begin(&format!("xr-fault-{fault:?}"), fault)?;
        scene.ann.until(&format!("{CAPTURE}.fallbacks >= 1"))?;
        scene.ben.run("await seconds(0.5)")?;
        scene.watch(&format!("{fault:?}"), |scene| {
            scene.ann.until(&format!("{CAPTURE}.fallbacks >= 2"))
        })?;
        let found: String = scene.ann.get(&format!("{CAPTURE}.fallback_reason"))?;
        assert!(found.contains(reason), "{found}");
        let hand = format!("{CAPTURE}.trackers.right_hand");
        assert!(
            !scene
                .ann
                .get::<bool>(&format!("{hand}.is_on_openxr_thread"))?
        );
        assert_eq!(scene.ann.count_in_log(WARNING), 1);
        scene.end()?;
    }
    Ok(())
}

#[test]
fn lesser_faults_are_mended_on_the_thread() -> Outcome {
    let mut scene = Scene::begin("xr-fault-lesser", RuntimeFault::NoStage)?;
    scene.ann.until(IS_CAPTURING)?;
    for fault in [
        RuntimeFault::NoStage,
        RuntimeFault::RareFailure,
        RuntimeFault::InvalidPoses,
        RuntimeFault::LongQuaternions,
        RuntimeFault::InvalidVelocities,
        RuntimeFault::LocalVelocities,
    ] {
        scene.watch(&format!("{fault:?}"), |scene| scene.runtime.set(fault))?;
        scene.ann.until(IS_CAPTURING)?;
    }
    let replaced = format!("{CAPTURE}.trackers.right_hand.wrong_velocities > 500");
    scene.ann.until(&replaced)?;
    scene.end()
}

#[test]
fn the_rate_is_a_project_setting() -> Outcome {
    let fixture = XrFixture::begin("xr-rate", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    let set = |rate| format!("ProjectSettings.set_setting({RATE_SETTING:?}, {rate})");
    ann.run(&set(0))?;
    ann.until(&format!("{CAPTURE}.source == 'frame'"))?;
    ann.run(&set(100))?;
    ann.until(IS_CAPTURING)?;
    // A tick can be late, but not early.
    ann.until(&format!("{CAPTURE}.ticks > 100"))?;
    let interval_us: u64 = ann.get(&format!("{CAPTURE}.interval_since_start.p50_us"))?;
    assert!(interval_us > 5_000, "{interval_us}");
    assert_eq!(ann.count_in_log(WARNING), 0);
    ann.quit()
}

#[test]
#[ignore = "takes ten minutes"]
fn a_correct_runtime_causes_no_fallback_in_ten_minutes() -> Outcome {
    let mut scene = Scene::begin("xr-fault-none", RuntimeFault::None)?;
    scene.ann.until(IS_CAPTURING)?;
    let counters = format!("[{CAPTURE}.trackers.right_hand.samples, Time.get_ticks_usec()]");
    let before: [f64; 2] = scene.ann.get(&counters)?;
    std::thread::sleep(Duration::from_secs(600));
    let after: [f64; 2] = scene.ann.get(&counters)?;
    let rate_hz = (after[0] - before[0]) / (after[1] - before[1]) * 1e6;
    print_uncaptured(&format!("capture: {rate_hz:.1} Hz"))?;
    assert_eq!(scene.ann.get::<u32>(&format!("{CAPTURE}.fallbacks"))?, 0);
    scene.end()
}

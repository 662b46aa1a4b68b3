//! The full path of a hand: an OpenXR runtime with known motions, a player with a headset, a bad
//! network, a server, another bad network, and a watching player.

use std::{thread, time::Duration};

use synced_harness::{
    Failure, Outcome,
    feeder::{Motions, RATE_HZ},
    folder,
    game_session::game_server,
    godot::Godot,
    hands::{Errors, GroundTruth, PAUSE_MSEC_MAX, longest_pause_msec, recorded_frames},
    monado::{MonadoRuntime, start_onlooker},
    player::Player,
    relay::Relay,
    server::SyncedServer,
};
use synced_transport::NetworkConditions;

const SECONDS: f64 = 600.0;
/// Long enough for every motion of the programme.
const SPAN: Duration = Duration::from_secs(8);
const SETTLING: Duration = Duration::from_secs(5);
/// The packet loss in each direction, per mille.
const LOSS: f64 = 0.05;
/// The distance from the present hand. The runtime receives poses at 1 kHz and is sampled at 1 kHz,
/// which costs up to 4 mm at top speed. Predicting the tight circles costs as much again.
const MEAN_MM_MAX: f64 = 8.0;
const FRAMES_MIN: usize = 100;

#[test]
fn a_headsets_hands_are_displayed_accurately_despite_packet_loss() -> Outcome {
    let runtime = MonadoRuntime::find()?;
    let folder = folder::fresh("hands-headset")?;
    let godot = Godot::find()?;
    let server = SyncedServer::start(&folder, &game_server())?;
    let network = NetworkConditions::losing(LOSS);
    let relays = [1, 2].map(|seed| Relay::start(server.address(), network, seed));
    let [ann_relay, ben_relay] = relays;
    let (ann_relay, ben_relay) = (ann_relay?, ben_relay?);
    let monado = runtime.start(&folder)?;
    let feeder = monado.feed(Motions::programme(SECONDS), RATE_HZ)?;
    let mut ann = monado.player(&godot, "ann", &folder)?.ready()?;
    let mut ben = start_onlooker(&godot, "ben", &folder)?.ready()?;
    for (player, relay) in [(&mut ann, &ann_relay), (&mut ben, &ben_relay)] {
        open(player, &server.url_by(relay.address()))?;
    }
    ann.until("player.get_viewport().use_xr")?;
    ann.run("world.take()")?;
    ann.until("world.are_taken()")?;
    thread::sleep(SETTLING);
    ben.run("act(\"FrameRecorder\").start()")?;
    thread::sleep(SPAN);
    let frames = recorded_frames(&mut ben)?;
    ben.quit()?;
    ann.quit()?;
    let motions = feeder.motions();
    let begun_usec = feeder.begun_at().unix_micros() as f64;
    let truths =
        [&motions.left, &motions.right].map(|motion| GroundTruth::new(motion.clone(), begun_usec));
    drop(feeder);
    server.stop()?;
    let pause_msec = longest_pause_msec(&frames);
    if pause_msec > PAUSE_MSEC_MAX {
        let reason = format!("the machine stalled the player for {pause_msec:.0} ms");
        return Err(Failure::inconclusive(reason));
    }
    assert!(frames.len() >= FRAMES_MIN, "{} frames", frames.len());
    let errors = Errors::of(&frames, &truths);
    println!("{errors:?} in {} frames", frames.len());
    assert!(errors.accuracy.mean_mm <= MEAN_MM_MAX, "{errors:?}");
    Ok(())
}

fn open(player: &mut Player, url: &str) -> Outcome {
    player.run("open(\"worn_hands\"); FrameRecorder.begin(player, world)")?;
    player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
    player.until("SyncedSession.is_joined()")
}

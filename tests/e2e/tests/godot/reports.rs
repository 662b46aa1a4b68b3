//! `SyncedSession.moderation.report_player()`, from a real game to the operator's browser.

use std::time::Duration;

use glam::Vec3;
use synced_e2e::browser::Browser;
use synced_harness::{
    Outcome,
    game_session::{GAME_NAME, GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
    voice::SoundServer,
};

use crate::moderation::is_told;

const OWN: &str = "world.get_node(\"SyncedAvatar\").get_avatar()";
const OTHER: &str = "world.get_node(\"SyncedAvatar\").get_avatar(1)";

fn report(reporter: &mut Player, id: i64) -> Outcome<String> {
    reporter.get(&format!(
        "await SyncedSession.moderation.report_player({id}, \"<b>Rude</b>\")"
    ))
}

#[test]
fn a_hosted_game_has_no_operator() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("reports-hosted")?;
    let mut ann = session.join("ann", "nothing")?;
    let mut ben = session.open("ben", "nothing")?;
    assert_eq!(report(&mut ben, 1)?, "no_operator");
    session.connect(&mut ben)?;
    assert_eq!(
        [report(&mut ben, 1)?, report(&mut ann, 2)?],
        ["no_operator"; 2]
    );
    session.end([ben, ann])
}

#[test]
fn a_banned_player_reports_the_host_also_after_a_refused_join() -> Outcome {
    in_lockstep();
    let options = game_server().set("host_rights", true);
    let session = GameSession::begin_with("reports-banned", &options)?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    ann.run("SyncedSession.moderation.kick_player(2, \"Be kind.\", 600)")?;
    is_told(&mut ben, "banned")?;
    assert_eq!(
        [report(&mut ben, 1)?, report(&mut ben, 2)?],
        ["stored", "unknown_player"]
    );
    ann.quit()?;
    ben.run(&format!(
        "SyncedSession.connect_to_server({:?})",
        session.server().url()
    ))?;
    is_told(&mut ben, "banned")?;
    assert_eq!(report(&mut ben, 1)?, "stored");
    session.end([ben])
}

#[test]
fn the_operator_sees_and_hears_a_blocked_player_and_bans_them() -> Outcome {
    let options = game_server()
        .flag("--dashboard")
        .set("voice_in_reports", GAME_NAME);
    let mut session = GameSession::begin_with("reports", &options)?;
    let link = session.server_mut().process().printed("dashboard ")?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let mut ann = sound.open_player(session.godot(), "ann")?;
    let mut ben = sound.open_player(session.godot(), "ben")?;
    for player in [&mut ann, &mut ben] {
        player.run(
            "world.enable_input()\nworld.free()\n\
             player.add_child(load(\"res://things/avatars.tscn\").instantiate())",
        )?;
        session.connect(player)?;
    }
    let speech = sound.speak(Duration::from_secs(180))?;
    ben.until(&format!(
        "{OTHER} != null and {OTHER}.voice.get_level() > 0.3"
    ))?;
    ben.run("SyncedSession.moderation.set_player_blocked(1)")?;
    ann.run(
        "var goal := Transform3D(Basis(Vector3.UP, 1.0), Vector3(4, 1.6, -2))\n\
         await world.create_tween().tween_property(world.get_node(\"Camera\"), \"transform\", \
         goal, 2.0).finished\nawait world.get_tree().create_timer(2.0).timeout",
    )?;
    let hand: [f32; 3] = ann.get(&format!(
        "range(3).map(func(axis): return {OWN}.right_hand.global_position[axis])"
    ))?;
    assert_eq!(
        [report(&mut ben, -1)?, report(&mut ben, 1)?],
        ["unknown_player", "stored"]
    );
    let identities: [String; 2] = ben.get("[1, 2].map(SyncedSession.get_player_identity)")?;
    drop(speech);
    ben.quit()?;

    let mut browser = Browser::start(
        session.folder(),
        &["--autoplay-policy=no-user-gesture-required"],
    )?;
    browser.open(&link)?;
    browser.click("nav [href='#/reports']")?;
    browser.until_text("#reports", "<b>Rude</b>")?;
    browser.click("#reports a")?;
    for identity in identities {
        assert_eq!(identity.len(), 32);
        browser.until_text("#report", &identity)?;
    }
    let ask = |method: &str, suffix: &str| {
        format!(
            "import('/assets/api.js').then((api) => api.request('{method}', \
             location.hash.slice(2) + '{suffix}'))"
        )
    };
    let recorded: [f32; 3] = browser.get(&format!(
        "{}.then((it) => it.movement.find((it) => it.name === 'RightHand')\
         .samples.at(-1).position)",
        ask("GET", "")
    ))?;
    assert!(
        Vec3::from(recorded).distance(hand.into()) < 0.1,
        "{recorded:?} is not {hand:?}"
    );
    let peak: f32 = browser.get(&format!(
        "{}.then((it) => Uint8Array.from(it.ogg.match(/../g), (it) => parseInt(it, 16)))\
         .then((it) => new OfflineAudioContext(1, 1, 48000).decodeAudioData(it.buffer))\
         .then((it) => it.getChannelData(0).reduce((a, b) => Math.max(a, b)))",
        ask("POST", "/voice")
    ))?;
    assert!(peak > 0.02, "{peak}");

    let picture = "document.querySelector('canvas').toDataURL()";
    browser.get::<()>(&format!("void (window.first = {picture})"))?;
    browser.get::<bool>(
        "Object.assign(document.querySelector('.evidence select'), {value: 'RightHand'})\
         .dispatchEvent(new Event('change'))",
    )?;
    browser.until(&format!("{picture} !== window.first"))?;
    browser.get::<()>(&format!("void (window.first = {picture})"))?;
    browser.click(".play")?;
    browser.until("document.querySelector('audio').played.length > 0")?;
    browser.get::<bool>(
        "Object.assign(document.querySelector('.transport input'), {value: 27500})\
         .dispatchEvent(new Event('input'))",
    )?;
    browser.until(&format!("{picture} !== window.first"))?;
    browser.screenshot(&session.folder().join("report.png"))?;
    browser.click("#report .ban")?;
    browser.click("dialog .primary")?;
    browser.until_text("#reports", "Banned")?;
    ann.until("SyncedSession.get_error_code() == \"banned\"")?;
    browser.click("#reports a")?;
    browser.click("#report .dismiss")?;
    browser.click("dialog .primary")?;
    browser.until_text("#reports", "No reports")?;
    assert!(browser.errors().is_empty(), "{:#?}", browser.errors());
    session.end([ann])
}

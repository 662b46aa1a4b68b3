//! `SyncedVoice`, through the microphones and loudspeakers of a private sound server.

use std::time::Duration;

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    game_session::{GameSession, game_server},
    player::Player,
    voice::SoundServer,
};

/// Longer than a test takes on a busy machine.
const SPEECH: Duration = Duration::from_secs(180);
const HEARS_ANN: &str = "world.voice(1) != null and world.voice(1).is_speaking() \
    and world.voice(1).get_level() > 0.1 and world.is_audible()";

#[test]
fn speech_is_heard_within_its_range_until_it_is_muted() -> Outcome {
    let session = GameSession::begin_with("voice", &game_server().set("host_rights", true))?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let mut ann = sound.open_player(session.godot(), "ann")?;
    let mut ben = sound.open_player(session.godot(), "ben")?;
    session.connect(&mut ann)?;
    session.connect(&mut ben)?;
    ann.run("world.enable_input(); world.add_voice()")?;
    let _speech = sound.speak(SPEECH)?;
    ann.until("world.voice().is_speaking() and world.voice().get_level() > 0.1")?;
    ben.until(HEARS_ANN)?;
    ben.until("world.heard.slice(0, 2) == [true, false]")?;
    // The voice thread keeps writing to a freed audio player's buffer until the next frame.
    ben.run("world.voice(1).get_child(0, true).free(); OS.delay_msec(200)")?;
    ben.until(HEARS_ANN)?;

    mutes_in_the_lobby(&mut ann, &mut ben)?;

    ben.run("SyncedSession.voice.set_player_volume(1, 0.001)")?;
    ben.until("world.voice(1).is_speaking() and not world.is_audible()")?;
    ben.run(
        "await seconds(1)\nfor i in 20:\n\tawait seconds(0.05)\n\tassert(not world.is_audible())",
    )?;
    ben.run("SyncedSession.voice.set_player_volume(1, 0.0)")?;
    hears_nothing(&mut ben, &mut ann)?;
    ben.run(
        "player.process_mode = Node.PROCESS_MODE_ALWAYS; world.process_mode = \
         Node.PROCESS_MODE_PAUSABLE",
    )?;
    ben.run("SyncedSession.voice.set_player_volume(1, 1.0); player.get_tree().paused = true")?;
    ben.until(HEARS_ANN)?;

    ben.run("look_from(5000.0)")?;
    hears_nothing(&mut ben, &mut ann)?;
    ben.run("SyncedSession.voice.channels = 1 << 3")?;
    ben.run("world.voice(1).add_child(AudioStreamPlayer.new())")?;
    ann.run(
        "var voice = world.voice(); voice.max_distance = 0; voice.channel = 3; \
         voice.scope = SyncedVoice.SCOPE_CHANNEL",
    )?;
    ben.until(&format!(
        "{HEARS_ANN} and world.voice(1).get_child(0).playing"
    ))?;

    // The ids of the next session belong to other players, but identities stay.
    ben.run("SyncedSession.voice.set_player_volume(1, 0.0)")?;
    ben.run("look_from(0.0); SyncedSession.moderation.set_player_blocked(1); await world.leave()")?;
    ben.until("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?;
    session.connect(&mut ben)?;
    assert!(ben.get::<bool>("SyncedSession.voice.get_player_volume(1) == 1.0")?);
    ben.until("world.voice(1) != null")?;
    hears_nothing(&mut ben, &mut ann)?;
    ben.run("SyncedSession.moderation.set_player_blocked(1, false)")?;
    // The newer voice takes over, and has the default scope.
    ben.run("SyncedSession.voice.channels = 0")?;
    ann.run("world.add_voice().echo_cancellation = true")?;
    ben.until(&format!("world.voices().size() == 2 and {HEARS_ANN}"))?;
    assert_eq!(ann.get::<i32>("AudioServer.get_bus_effect_count(0)")?, 1);

    ann.run("SyncedSession.moderation.set_player_muted(1, true)")?;
    ben.until(
        "SyncedSession.moderation.is_player_muted(1) \
         and journal.all(\"player_muted_changed\") == [[1, true]]",
    )?;
    hears_nothing(&mut ben, &mut ann)?;

    // A guest cannot give another player a voice that uses the microphone.
    ben.run("world.add_voice().get_node(\"../SyncedNode\").give_ownership(1)")?;
    ann.until("world.voices().size() == 3 and world.voice() == world.voices()[2]")?;
    ann.until("not world.voices()[1].is_speaking()")?;
    ann.until("world.voices()[1].is_speaking()")?;
    ann.run("world.voices()[2].get_node(\"../SyncedNode\").despawn()")?;
    ben.until("world.voices().size() == 2")?;
    ben.run("world.faults.clear()")?;

    // The microphone follows the owner.
    ben.run("world.voices()[1].get_node(\"../SyncedNode\").request_ownership()")?;
    ben.until("world.faults == [\"input_disabled\"]")?;
    ann.until("world.voices()[0].is_speaking() and AudioServer.get_bus_effect_count(0) == 0")?;
    ben.run("await world.leave()")?;
    session.end([ben, ann])
}

#[test]
fn the_guides_scripts_show_a_fault_and_talk_by_a_button_over_a_radio() -> Outcome {
    let session = GameSession::begin_with("voice-guide", &game_server().set("host_rights", true))?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let mut ann = sound.open_player(session.godot(), "ann")?;
    let mut ben = sound.open_player(session.godot(), "ben")?;
    for player in [&mut ann, &mut ben] {
        player.add_latency()?;
        session.connect(player)?;
    }
    // Each script takes its turn on the node above the voice.
    let attach = |text| -> Outcome<String> {
        let block = CodeBlock::find("addons/synced_node/docs/voice.md", text)?;
        let script = format!("extends Node3D\n{}", block.code);
        Ok(format!(
            "scripted(world.voice().get_parent(), {script:?}).notification(Node.NOTIFICATION_READY)"
        ))
    };
    let hint = "world.voice().get_node('../Hint').text";
    ann.run(&format!(
        "var hint := Label.new(); hint.name = 'Hint'; world.add_voice().add_sibling(hint)\n{}",
        attach("microphone_failed")?
    ))?;
    ann.until(&format!("'Enable Input' in {hint}"))?;
    ann.run("world.enable_input()")?;
    let _speech = sound.speak(SPEECH)?;
    ann.until(&format!("{hint} == ''"))?;
    ben.until(HEARS_ANN)?;

    ann.run(&format!(
        "InputMap.add_action('talk')\n{}",
        attach("push_to_talk")?
    ))?;
    ann.until("world.voice().activation == SyncedVoice.ACTIVATION_PUSH_TO_TALK")?;
    ann.run("Input.action_press('talk')")?;
    ben.until(HEARS_ANN)?;

    ben.run("look_from(5000.0)")?;
    ben.until("not world.voice(1).is_speaking()")?;
    ann.run(&attach("use_radio")?)?;
    ann.run("SyncedSession.set_player_team(1, 1); SyncedSession.set_player_team(2, 1)")?;
    ann.run("world.voice().get_parent().use_radio(true)")?;
    ben.until(HEARS_ANN)?;
    ben.run("await world.leave()")?;
    session.end([ben, ann])
}

#[test]
fn a_player_speaks_and_hears_after_a_sleep() -> Outcome {
    let session = GameSession::begin_dedicated("voice-sleep")?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let mut ann = sound.open_player(session.godot(), "ann")?;
    let mut ben = sound.open_player(session.godot(), "ben")?;
    session.connect(&mut ann)?;
    session.connect(&mut ben)?;
    ann.run("world.enable_input(); world.add_voice()")?;
    let _speech = sound.speak(SPEECH)?;
    ben.until(HEARS_ANN)?;
    ann.freeze()?;
    ben.until("SyncedSession.is_absent(1) and not world.voice(1).is_speaking()")?;
    ann.unfreeze()?;
    ben.until(HEARS_ANN)?;
    ben.freeze()?;
    ann.until("SyncedSession.is_absent(2)")?;
    ben.unfreeze()?;
    ben.until("journal.count('session_resumed') == 1 and not world.voice(1).is_speaking()")?;
    ben.until(HEARS_ANN)?;
    session.end([ben, ann])
}

#[test]
fn a_voice_is_binaural_unless_the_listener_selects_panning() -> Outcome {
    let session = GameSession::begin("voice-binaural")?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let mut ann = sound.open_player(session.godot(), "ann")?;
    let mut ben = sound.open_player(session.godot(), "ben")?;
    session.connect(&mut ann)?;
    session.connect(&mut ben)?;
    ann.run("world.enable_input(); world.add_voice()")?;
    let _speech = sound.speak(SPEECH)?;
    ben.until(HEARS_ANN)?;
    // The listener stands to the right of the speaker, and then turns around.
    for (is_binaural, yaw, lead_ms, side) in [
        (true, "0", 0.71, 1.0),
        (true, "PI", -0.71, -1.0),
        (false, "0", 0.0, 1.0),
    ] {
        ben.run(&format!("SyncedSession.voice.binaural = {is_binaural}"))?;
        ben.run(&format!(
            "await world.compare_ears(1, Vector3.RIGHT, {yaw})"
        ))?;
        let (ms, db): (f64, f64) = ben.get("world.left_ear_lead")?;
        assert!(
            (ms - lead_ms).abs() < 0.15 && side * db > 1.5,
            "{is_binaural}, {yaw}: {ms} ms, {db} dB"
        );
    }
    ben.run("await world.leave()")?;
    session.end([ben, ann])
}

/// Both lobbies show that Ann speaks, except while she has pressed her button.
fn mutes_in_the_lobby(ann: &mut Player, ben: &mut Player) -> Outcome {
    const IS_MARKED: &str =
        "player.get_node('Lobby/%Players').get_child(0).get_node('Speaking').text != ''";
    const BUTTON: &str = "player.get_node('Lobby/%Microphone').button_pressed";
    for player in [&mut *ann, &mut *ben] {
        player.run(
            "var lobby = load('res://addons/synced_node/lobby/lobby.tscn').instantiate()\n\
             lobby.local_network = false; player.add_child(lobby); await seconds(0.1)",
        )?;
        player.until(IS_MARKED)?;
    }
    ann.run(&format!("{BUTTON} = true"))?;
    // The speech has pauses, so a moment of silence would prove nothing.
    ben.run(&format!(
        "var quiet := 0\nwhile quiet < 30:\n\tawait seconds(0.05)\n\
         \tquiet = 0 if {IS_MARKED} else quiet + 1"
    ))?;
    ann.run(&format!("{BUTTON} = false"))?;
    for player in [ann, ben] {
        player.until(IS_MARKED)?;
        player.run("player.get_node('Lobby').free()")?;
    }
    Ok(())
}

/// Waits until the listener has been silent during one of the speaker's phrases.
fn hears_nothing(listener: &mut Player, speaker: &mut Player) -> Outcome {
    const SILENT: &str = "not world.voice(1).is_speaking() and not world.is_audible()";
    for _ in 0..10 {
        listener.until(SILENT)?;
        listener.run("world.heard.clear()")?;
        speaker.until("not world.voice().is_speaking()")?;
        speaker.until("world.voice().is_speaking()")?;
        speaker.run("await seconds(0.5)")?;
        // Frames that were sent before the change may still have been on their way.
        if listener.get("world.heard.is_empty()")? {
            return Ok(());
        }
    }
    Err(Failure::new("the speaker is still heard"))
}

#[test]
fn a_microphone_fault_is_reported_once_and_ends_with_its_cause() -> Outcome {
    let session = GameSession::begin("voice-faults")?;
    let sound = SoundServer::start(session.folder())?;
    let mut ann = sound.open_player(session.godot(), "ann")?;
    // Without a network, nobody could hear the player.
    ann.run("world.add_voice(); await seconds(0.1); SyncedSession.leave()")?;
    assert!(ann.get::<bool>("world.faults.is_empty()")?);
    session.connect(&mut ann)?;
    ann.run("world.add_voice()")?;
    ann.until("world.faults == [\"input_disabled\"]")?;
    ann.run("world.enable_input()")?;
    ann.until("world.voice().get_microphone_error() == \"no_device\"")?;
    let _speech = sound.speak(SPEECH)?;
    sound.plug_in("first")?;
    ann.until("world.voice().is_speaking()")?;
    let faults: Vec<String> = ann.get("world.faults.slice(0, 3)")?;
    assert_eq!(faults, ["input_disabled", "no_device", ""]);
    assert_eq!(ann.count_in_log("No usable microphone"), 1);

    sound.plug_in("second")?;
    ann.run("InputMap.add_action(\"talk\"); AudioServer.input_device = \"second\"")?;
    ann.run(
        "world.voice().push_to_talk_action = \"talk\"; world.voice().activation = \
         SyncedVoice.ACTIVATION_PUSH_TO_TALK",
    )?;
    ann.until("not world.voice().is_speaking() and AudioServer.input_device == \"second\"")?;
    ann.run("Input.action_press(\"talk\")")?;
    ann.until("world.voice().get_level() > 0.1")?;
    ann.run("player.get_tree().root.propagate_notification(Node.NOTIFICATION_APPLICATION_PAUSED)")?;
    ann.until("not world.voice().is_speaking()")?;
    ann.run(
        "player.get_tree().root.propagate_notification(Node.NOTIFICATION_APPLICATION_RESUMED)",
    )?;
    ann.until("world.voice().get_level() > 0.1")?;
    session.end([ann])
}

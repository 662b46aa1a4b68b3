//! A game with the baseline's addon and one with the current addon play in one room.

use std::{path::Path, time::Duration};

use synced_harness::{
    Outcome, folder,
    game_session::{GameSession, game_server},
    player::{PROJECT, Player, all_run},
    setup,
    voice::SoundServer,
};

/// Longer than a test takes on a busy machine.
const SPEECH: Duration = Duration::from_secs(300);
/// Adds the scene with hands and cups beside that with voices. `world` is the last one opened.
const OPEN: &str = "open('voices'); player.remove_child(world); world.name = 'Voices'; \
                    player.add_child(world); open('things')";
const VOICES: &str = "player.get_node('Voices')";
const OTHER_HAND: &str = "hands().filter(func(hand): return hand != own_hand())[0]";

#[test]
#[ignore = "builds the baseline"]
fn both_games_play_on_a_current_server() -> Outcome {
    let (old, new) = (setup::path("baseline")?, folder::repository());
    play(
        GameSession::begin_dedicated("baseline-game")?,
        [&old, &new],
        [false, true],
    )
}

#[test]
#[ignore = "builds the baseline"]
fn both_games_play_on_the_baselines_server() -> Outcome {
    let (old, new) = (setup::path("baseline")?, folder::repository());
    let server = game_server().program(old.join("synced"));
    play(
        GameSession::begin_with("baseline-server", &server)?,
        [&new, &old],
        [false; 2],
    )
}

#[test]
#[ignore = "builds the baseline"]
fn each_game_hosts_the_other() -> Outcome {
    let (old, new) = (setup::path("baseline")?, folder::repository());
    play(
        GameSession::begin_hosted("baseline-guest")?,
        [&new, &old],
        [true, false],
    )?;
    play(
        GameSession::begin_hosted("baseline-host")?,
        [&old, &new],
        [false; 2],
    )
}

/// Plays the test projects of two checkouts. Only a connection between two current programs names
/// the server's release.
fn play(session: GameSession, checkouts: [&Path; 2], knows_release: [bool; 2]) -> Outcome {
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let _speech = sound.speak(SPEECH)?;
    let mut both = Vec::new();
    for (index, name) in ["ann", "ben"].into_iter().enumerate() {
        let mut command = session.godot().headless(
            &checkouts[index].join(PROJECT),
            &session.folder().join(name),
        )?;
        sound.attach(&mut command);
        let mut player = Player::start_by(command, name, session.folder())?.ready()?;
        player.run(OPEN)?;
        session.connect(&mut player)?;
        assert_eq!(
            player.get::<bool>("'server_version' in SyncedSession.debug.get_stats()")?,
            knows_release[index]
        );
        player.run("spawner().spawn('res://things/hand.tscn', {label = 'hand'})")?;

        both.push(player);
    }
    for player in &mut both {
        player.until("hands().size() == 2 and is_settled()")?;
        for _ in 0..3 {
            player.run(&format!("player.set_meta('seen', {OTHER_HAND}.position)"))?;
            player.until(&format!(
                "{OTHER_HAND}.position.distance_to(player.get_meta('seen')) > 0.05"
            ))?;
        }
        player.run("synced('Cup%d' % me).attach(own_hand())")?;
        player.run(
            "SyncedTransaction.new().require_exists(synced('Board'))\
             .despawn(synced('Cup%d' % (me + 2))).set_property(synced('Board'), \
             ['label', 'value'][me - 1], 'paid').commit()",
        )?;
    }
    for player in &mut both {
        player.until(&format!(
            "synced('Cup%d' % (3 - me)).get_holder() == {OTHER_HAND}"
        ))?;
        player.until("not has_thing('Cup3') and not has_thing('Cup4')")?;
        player.until("[thing('Board').label, thing('Board').value] == ['paid', 'paid']")?;
    }
    all_run(
        &mut both,
        &format!("{VOICES}.enable_input(); {VOICES}.add_voice()"),
    )?;
    for player in &mut both {
        player.until(&format!(
            "{VOICES}.voice(3 - me) and {VOICES}.voice(3 - me).get_level() > 0.1"
        ))?;
    }
    both.reverse();
    all_run(&mut both, &format!("await {VOICES}.leave()"))?;
    session.end(both)
}

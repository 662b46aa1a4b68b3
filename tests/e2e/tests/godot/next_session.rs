//! What the end of a session leaves to its handlers, and to the next session.

use serde_json::{Value, json};
use synced_harness::{
    Outcome, code_blocks::CodeBlock, game_session::GameSession, lockstep::in_lockstep,
};

#[test]
fn the_next_session_starts_with_the_scene_from_before_the_last() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("next-session")?;
    let mut ann = session.join("ann", "things")?;
    let mut ben = session.open("ben", "things")?;
    ben.run("thing('Board').value = ['own']; synced('Cup4').carry_over = true")?;
    session.connect(&mut ben)?;
    ben.run("spawner().spawn('res://things/avatar.tscn', {label = 'Ben'})")?;
    ann.until("one('Ben') != null")?;
    ann.run(
        "thing('Board').value = ['secret']; thing('Board').label = 'secret'
thing('Cup1').position.x = 3; synced('Cup2').despawn(); thing('Cup4').label = 'kept'
thing('Cup3').label = 'secret'; synced('Cup3').public_visibility = false
synced('Cup1').reparent_synced(spawner().spawn('res://things/thing.tscn'))
var avatar := one('Ben'); var notes := thing('Rules').rung
player.set_meta('words', self)
SyncedSession.player_left.connect(func(id: int) -> void: notes.append_array([\
         SyncedSession.get_player_identity(id), avatar.synced.get_owner_id() == id]), \
         CONNECT_ONE_SHOT)",
    )?;
    ben.until("not has_thing('Cup1') and not has_thing('Cup2') and misses('Cup3')")?;
    let identity: String = ben.get("SyncedSession.get_player_identity()")?;
    ben.run(
        "SyncedSession.leave(); await SyncedSession.session_left
thing('Rules').rung = [SyncedSession.get_player_identity(), thing('Board').label]
thing('Board').value.append('bye'); thing('Rules').label = 'next'
SyncedSession.host({port = 0}); await SyncedSession.session_joined",
    )?;
    let notes = "thing('Rules').rung";
    assert_eq!(ben.get::<Value>(notes)?, json!([identity, "secret"]));
    ann.until("journal.count('player_left') == 1")?;
    assert_eq!(ann.get::<Value>(notes)?, json!([identity, true]));

    let scene = "[thing('Board').value, thing('Cup1').position.x, sees('Cup3'), \
        ['Board', 'Cup2', 'Cup3', 'Cup4', 'Rules'].map(func(it): return thing(it).label)]";
    let expected = |kept| json!([["own"], 0.0, true, ["", "", "", kept, "next"]]);
    assert_eq!(ben.get::<Value>(scene)?, expected("kept"));
    ben.run(
        "thing('Board').value.append('in place'); synced('Cup4').carry_over = false
synced('Cup3').public_visibility = false; SyncedSession.leave()",
    )?;
    ben.until("journal.count('session_left') == 2 and synced('Cup3').public_visibility")?;
    assert_eq!(ben.get::<Value>(scene)?, expected(""));
    session.end([ben, ann])
}

#[test]
fn only_a_guest_who_hosts_continues_the_world_of_a_host_who_has_quit() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("next-host")?;
    let [mut ann, mut ben, mut cleo, mut dan] =
        session.join_all(["ann", "ben", "cleo", "dan"], "things")?;
    let guide = CodeBlock::find("addons/synced_node/docs/away.md", "host_left")?;
    dan.add_latency()?;
    dan.run(&format!("player.add_child({})", guide.node()))?;
    ann.run("thing('Board').label = 'secret'")?;
    for guest in [&mut ben, &mut cleo, &mut dan] {
        guest.until("thing('Board').label == 'secret'")?;
    }
    ann.quit()?;
    for guest in [&mut ben, &mut cleo, &mut dan] {
        guest.until("journal.count('session_failed') == 1")?;
    }
    assert_eq!(dan.get::<String>("thing('Board').label")?, "");
    ben.run("SyncedSession.host({port = 0}); await SyncedSession.session_joined")?;
    assert_eq!(ben.get::<String>("thing('Board').label")?, "secret");
    let other = GameSession::begin_dedicated("next-host-other")?;
    other.connect(&mut cleo)?;
    assert_eq!(cleo.get::<String>("thing('Board').label")?, "");
    other.end([cleo])?;
    session.end([ben, dan])
}

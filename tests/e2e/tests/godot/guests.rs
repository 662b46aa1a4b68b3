//! Guests who have modified their game, in a hosted session.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep, player::Player};

/// Defines `level(change)`, which opens a level with a door that only the host may write. `change`
/// may modify the level before it enters the tree.
const LEVEL: &str = r#"var level := func(level_name: String, change: Callable) -> void:
	var root := Node3D.new()
	root.name = level_name
	root.add_child(load("res://things/vault.tscn").instantiate())
	change.call(root)
	world.add_child(root)
"#;

#[test]
fn a_guest_who_opens_a_level_first_cannot_alter_its_protected_nodes() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("guest-declares")?;
    let [mut host, mut guest] = session.join_all(["host", "guest"], "nothing")?;
    guest.run(&format!(
        r#"{LEVEL}level.call("Values", func(root): root.get_node("Vault/Door").label = "open")
level.call("Parent", func(root):
	var forged := SyncedNode.new()
	forged.name = "SyncedNode"
	forged.players_can_despawn = true
	root.add_child(forged))
level.call("Honest", func(_root): pass)
await seconds(0.1)
thing("Honest/Vault/Bell").label = "rung""#
    ))?;
    guest.run("await seconds(0.1)")?;
    guest.until("is_settled()")?;
    host.run(&format!(
        "{LEVEL}for level_name in [\"Values\", \"Parent\", \"Honest\"]: level.call(level_name, \
         func(_root): pass)"
    ))?;
    guest.until(r#"thing("Values/Vault/Door").label == "locked""#)?;
    host.until(r#"thing("Honest/Vault/Bell").label == "rung" and is_settled()"#)?;
    guest.run(r#"synced("Parent").despawn()"#)?;
    guest.until(r#"not has_thing("Parent")"#)?;
    round_trip(&mut guest, &mut host, "Honest/Vault/Bell")?;
    assert!(host.get::<bool>(
        r#"thing("Values/Vault/Door").label == "locked" and has_thing("Parent/Vault/Door")"#
    )?);
    session.end([guest, host])
}

#[test]
fn a_scene_that_a_guest_spawns_with_other_settings_is_despawned() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("guest-spawns")?;
    let [mut host, mut guest] = session.join_all(["host", "guest"], "things")?;
    guest.run(
        r#"spawner().spawn("res://things/thing.tscn", {label = "honest"})
var forge := func(node: Node) -> void:
	if node is Thing: node.get_node("SyncedNode").write_access = SyncedNode.ACCESS_ANYONE
world.child_entered_tree.connect(forge, CONNECT_ONE_SHOT)
spawner().spawn("res://things/thing.tscn", {label = "forged"})"#,
    )?;
    for player in [&mut guest, &mut host] {
        player.until(r#"one("honest") != null and one("forged") == null"#)?;
    }
    session.end([guest, host])
}

#[test]
fn a_guest_cannot_become_the_authority_of_a_server_owned_node() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("guest-authority")?;
    let [mut host, mut guest] = session.join_all(["host", "guest"], "things")?;
    guest.run(
        r#"synced("Rules").ownership_denied.connect(func(_owner): pass)
synced("Rules").request_ownership()"#,
    )?;
    guest.until(r#"journal.count("mutation_rejected") == 1"#)?;
    let is_authority = r#"synced("Rules").is_authority()"#;
    assert!(!guest.get::<bool>(is_authority)? && host.get::<bool>(is_authority)?);
    session.end([guest, host])
}

#[test]
fn a_node_stays_synced_under_a_parent_that_exists_only_on_a_guest() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("guest-parent")?;
    let [mut host, mut guest] = session.join_all(["host", "guest"], "things")?;
    let add_shelf = r#"var shelf := Node3D.new(); shelf.name = "Shelf"; world.add_child(shelf)"#;
    guest.run(&format!(
        r#"{add_shelf}; var cup := thing("Cup1"); cup.synced.request_ownership()
cup.synced.reparent_synced(shelf); cup.synced.call_synced("ring"); cup.label = "cup""#
    ))?;
    host.until(r#"is_below("cup", world)"#)?;
    guest.run(r#"one("cup").value = 7"#)?;
    host.until(r#"one("cup").value == 7"#)?;
    host.run(add_shelf)?;
    host.until(r#"is_below("cup", world.get_node("Shelf"))"#)?;
    guest.quit()?;
    host.quit_expecting(&["The node keeps its current parent"])?;
    session.end([])
}

#[test]
fn a_burst_of_a_hundred_reparents_is_coalesced_into_a_few_engine_moves() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("guest-reparents")?;
    let [mut host, mut guest] = session.join_all(["host", "guest"], "things")?;
    host.run(r#"var cup := thing("Cup1"); cup.tree_entered.connect(cup.ring)"#)?;
    guest.run(
        r#"var cup := synced("Cup1"); cup.request_ownership(); var moves := SyncedTransaction.new()
for step in 100:
	moves.reparent(cup, world.get_node("Right" if step == 99 else "Left" if step % 2 else "."))
moves.commit()"#,
    )?;
    for player in [&mut host, &mut guest] {
        player.until(r#"has_thing("Right/Cup1")"#)?;
    }
    assert!(host.get::<usize>(r#"thing("Right/Cup1").rung.size()"#)? <= 4);
    session.end([guest, host])
}

/// Waits until `receiver` has applied everything that `sender` has proposed so far.
fn round_trip(sender: &mut Player, receiver: &mut Player, thing: &str) -> Outcome {
    sender.run(&format!("synced({thing:?}).call_synced(\"ring\")"))?;
    receiver.until(&format!("thing({thing:?}).rung.size() == 1"))?;
    receiver.run("await seconds(0.1)")
}

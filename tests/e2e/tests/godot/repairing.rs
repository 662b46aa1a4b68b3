//! An operator repairs a world that players have damaged, while the session is running.

use synced_harness::{
    Failure, Outcome,
    game_session::{GameSession, wait_for_same_tree},
    terminal::shell,
};

/// Runs a `synced` command against the session's server and returns its output.
fn command(session: &GameSession, text: &str) -> Outcome<String> {
    let text = format!("synced {text} --directory server");
    let output = shell(session.folder(), &text)?.output();
    let output = output.map_err(Failure::of(&text))?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(printed);
    }
    Err(Failure::new(text).with("error", &String::from_utf8_lossy(&output.stderr)))
}

#[test]
fn a_despawned_scene_node_is_respawned_in_its_initial_state() -> Outcome {
    let session = GameSession::begin("respawn")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "belfry")?;
    ann.run("world.get_node(\"Bell\").label = \"cracked\"")?;
    ben.until("world.get_node(\"Bell\").label == \"cracked\"")?;
    ann.run("synced(\"Bell\").despawn()")?;
    ben.run("synced(\"Cup\").request_ownership()")?;
    ben.until("synced(\"Cup\").is_owner()")?;
    // The player who frees a node gets no despawn event for it.
    ben.run("thing(\"Cup\").queue_free()")?;
    for player in [&mut ann, &mut ben] {
        player.until("not has_thing(\"Bell\") and not has_thing(\"Cup\")")?;
    }
    let status = command(&session, "status")?;
    assert!(status.contains("2 scene nodes despawned"), "{status}");

    let output = command(&session, "rooms respawn /root/Player/World/Bell")?;
    assert_eq!(output, "restored 1 scene node\n");
    let is_connected = "world.get_node(\"Bell\").lamp == world.get_node(\"Lamp\") \
        and world.get_node(\"Bell\").lamp_by_name == world.get_node(\"Lamp\") \
        and world.get_node(\"Bell\").owner == world and world.get_node(\"Bell\").get_index() == 0";
    for player in [&mut ann, &mut ben] {
        player.until("has_thing(\"Bell\") and world.get_node(\"Bell\").label == \"silent\"")?;
        assert!(player.get::<bool>(is_connected)?);
        player.run("world.get_node(\"Bell\").rang.emit(); world.get_node(\"Lamp\").hide()")?;
        let received: (u32, u32) =
            player.get("[world.heard, world.get_node(\"Bell\").lamp_changes]")?;
        assert_eq!(received, (2, 1));
        assert!(!player.get::<bool>("has_thing(\"Cup\")")?);
    }
    ben.run("world.get_node(\"Bell\").label = \"rings\"")?;
    ann.until("world.get_node(\"Bell\").label == \"rings\"")?;

    command(&session, "rooms respawn")?;
    for player in [&mut ann, &mut ben] {
        player.until("has_thing(\"Cup\")")?;
    }
    ann.until("is_settled()")?;
    ann.run("synced(\"Cup\").request_ownership(); thing(\"Cup\").label = \"found\"")?;
    ben.until("thing(\"Cup\").label == \"found\"")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn an_operator_can_despawn_all_nodes_that_a_player_spawned() -> Outcome {
    let session = GameSession::begin("despawn-of-a-player")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "belfry")?;
    let spawn = "spawner().spawn(\"res://things/thing.tscn\", {label = player_name()}, false)";
    for (player, name) in [(&mut ann, "ann"), (&mut ben, "ben")] {
        player.run(&spawn.replace("player_name()", &format!("{name:?}")))?;
    }
    // A scene node survives the despawn of a spawned node that it was reparented to.
    ann.run(
        "synced(\"Cup\").request_ownership(); synced(\"Cup\").reparent_synced(labelled(\"ann\")[0])"
    )?;
    ben.until("labelled(\"ann\").size() == 1 and not has_thing(\"Cup\")")?;
    assert_eq!(
        command(&session, "rooms despawn ann")?,
        "despawned 1 node\n"
    );
    for player in [&mut ann, &mut ben] {
        player.until(
            "labelled(\"ann\").is_empty() and labelled(\"ben\").size() == 1 and has_thing(\"Cup\")",
        )?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_scene_whose_root_was_despawned_is_respawned_completely() -> Outcome {
    let session = GameSession::begin("respawn-of-a-scene")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "press")?;
    ann.run("player.get_node(\"World/SyncedNode\").request_ownership()")?;
    ann.until("player.get_node(\"World/SyncedNode\").is_owner()")?;
    ann.run("player.get_node(\"World/SyncedNode\").despawn()")?;
    for player in [&mut ann, &mut ben] {
        player.until("not player.has_node(\"World\")")?;
    }
    command(&session, "rooms respawn")?;
    for player in [&mut ann, &mut ben] {
        player.until("player.has_node(\"World/Tray\")")?;
    }
    ben.until("is_settled()")?;
    ben.run("world.get_node(\"SyncedNode\").request_ownership(); world.label = \"new\"")?;
    ann.until("world.label == \"new\"")?;
    session.end([ann, ben])
}

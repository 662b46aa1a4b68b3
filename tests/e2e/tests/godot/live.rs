//! Live properties: streamed while they change, confirmed at rest.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
};
use synced_transport::NetworkConditions;

/// The packet loss in each direction, per mille.
const LOSS: f64 = 0.05;
/// The quantization error of a moving node, in meters. A node at rest has none.
const PRECISION_M: f64 = 1e-4;

type Point = (f64, f64, f64);

#[test]
fn movement_is_interpolated_and_ends_where_the_owner_left_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("live")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("synced(\"Cup1\").request_ownership()")?;
    ann.until("synced(\"Cup1\").is_owner()")?;
    ben.run("Watcher.begin(player, thing(\"Cup1\"))")?;
    ann.run(
        "thing(\"Cup1\").position = Vector3(0, 1, 0); Mover.begin(player, [thing(\"Cup1\")] as \
         Array[Node3D], 3.0)",
    )?;
    ann.until("act(\"Mover\").is_done and is_settled()")?;
    let rest: String = ann.get("var_to_bytes(thing(\"Cup1\").position).hex_encode()")?;
    ben.until(&format!(
        "var_to_bytes(thing(\"Cup1\").position).hex_encode() == {rest:?}"
    ))?;
    ben.run("await seconds(0.3)")?;
    let sent: Vec<Point> = ann.get("as_numbers(act(\"Mover\").positions)")?;
    let seen: Vec<Point> = ben.get("as_numbers(act(\"Watcher\").positions)")?;

    let rest = *sent.last().expect("it moved");
    assert_eq!(
        seen.last(),
        Some(&rest),
        "the node does not rest where its owner left it"
    );
    assert!(
        seen.windows(2)
            .all(|pair| pair[0].0 <= pair[1].0 + PRECISION_M),
        "the node moved backwards: {seen:?}"
    );
    let moving: Vec<_> = seen
        .iter()
        .filter(|point| point.0 > 0.0 && **point != rest)
        .collect();
    assert!(
        moving
            .iter()
            .all(|point| point.0 <= rest.0 + PRECISION_M && point.2 == 0.0),
        "the node was displayed off its path: {seen:?}"
    );
    let is_sent = |point: &Point| {
        let mut near = sent
            .iter()
            .map(|sent| (sent.0 - point.0).abs() <= PRECISION_M);
        near.any(|is_near| is_near)
    };
    let between = moving.iter().filter(|point| !is_sent(point)).count();
    assert!(
        moving.len() > 20 && between > moving.len() / 2,
        "{between} of {} are interpolated",
        moving.len()
    );

    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn an_optimistic_move_is_undone_when_another_player_gets_the_node() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("live-denied")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("synced(\"Cup1\").request_ownership(); thing(\"Cup1\").position = Vector3(1, 2, 3)")?;
    ben.until("thing(\"Cup1\").position == Vector3(1, 2, 3)")?;
    ann.until("is_settled()")?;
    ben.run("synced(\"Cup1\").request_ownership(); thing(\"Cup1\").position = Vector3(9, 9, 9)")?;
    ben.until("journal.of(synced(\"Cup1\"), \"ownership_denied\") == [[1]]")?;
    ben.until("thing(\"Cup1\").position == Vector3(1, 2, 3)")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_moving_node_can_be_given_to_another_player() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("live-passed")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("synced(\"Cup1\").request_ownership()")?;
    ann.until("synced(\"Cup1\").is_owner()")?;
    ann.run("Mover.begin(player, [thing(\"Cup1\")] as Array[Node3D], 2.0)")?;
    ben.until("thing(\"Cup1\").position.x > 0.5")?;
    ann.run("act(\"Mover\").set_process(false); synced(\"Cup1\").give_ownership(2)")?;
    ben.until("synced(\"Cup1\").is_owner()")?;
    ben.run("thing(\"Cup1\").position.y = 5.0")?;
    ann.until("thing(\"Cup1\").position.y == 5.0")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn streams_recover_from_packet_loss_and_no_confirmed_write_is_lost() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("lossy")?;
    let mut ann = session.join("ann", "things")?;
    let mut ben = session.open("ben", "things")?;
    session.connect(&mut ben)?;
    ben.set_network(NetworkConditions::losing(LOSS))?;
    for player in [&mut ann, &mut ben] {
        player.run("spawner().spawn(\"res://things/hand.tscn\", {label = \"hand\"})")?;
        player.run("Churn.begin(player, world, me, 4.0)")?;
    }
    for player in [&mut ann, &mut ben] {
        player.until("act(\"Churn\").is_done")?;
        player.until("SyncedSession.debug.get_stats().client.counters.live_lost > 10")?;
        player.until("SyncedSession.debug.get_stats().client.counters.live_healed > 0")?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    for player in &mut both {
        assert_eq!(
            player.get::<u32>("SyncedSession.debug.get_stats().client.counters.divergences")?,
            0
        );
    }
    session.end(both)
}

#[test]
fn a_teleport_shows_no_intermediate_positions() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("live-teleport")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("synced(\"Cup1\").request_ownership()")?;
    ann.until("synced(\"Cup1\").is_owner()")?;
    ben.run("Watcher.begin(player, thing(\"Cup1\"))")?;
    ann.run(
        "for frame in 200: thing(\"Cup1\").position = Vector3(50 if frame / 20 % 2 else 0, frame \
         * 0.02, 0); await player.get_tree().process_frame",
    )?;
    ann.run("thing(\"Cup1\").position = Vector3(50, 9, 0)")?;
    ben.until("thing(\"Cup1\").position == Vector3(50, 9, 0)")?;
    let seen: Vec<Point> = ben.get("as_numbers(act(\"Watcher\").positions)")?;
    let between: Vec<_> = seen
        .iter()
        .filter(|at| (0.1..49.9).contains(&at.0))
        .collect();
    assert!(between.is_empty(), "{between:?}");
    assert!(seen.windows(2).any(|pair| pair[0].0 > pair[1].0 + 49.0));
    session.end([ann, ben])
}

#[test]
fn a_live_value_that_is_too_large_is_reported_once_and_arrives_at_rest() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("live-large")?;
    let mut players = session.join_all(["ann", "ben"], "things")?;
    for player in &mut players {
        player.run(r#"add_synced("Sign", Label3D.new(), {live_properties = ["text"]})"#)?;
    }
    wait_for_same_tree(&mut players)?;
    let [mut ann, mut ben] = players;
    ann.run(r#"synced("Sign").request_ownership()"#)?;
    ann.until(r#"synced("Sign").is_owner()"#)?;
    ann.run(
        r#"for length in [600, 601, 602]:
	world.get_node("Sign").text = "x".repeat(length)
	while journal.of(synced("Sign"), "write_rejected").size() < length - 599:
		await player.get_tree().process_frame"#,
    )?;
    ben.until(r#"world.get_node("Sign").text.length() == 602"#)?;
    let code: String = ann.get(r#"journal.of(synced("Sign"), "write_rejected")[0][0]"#)?;
    assert_eq!(code, "too_large");
    let error = "Make it a confirmed property";
    assert_eq!(ann.count_in_log(error), 1);
    assert_eq!(ann.count_in_log("World/Sign/SyncedNode"), 1);
    ben.quit()?;
    ann.quit_expecting(&[error])
}

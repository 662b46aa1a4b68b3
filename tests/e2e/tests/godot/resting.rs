//! What rests costs no work in a frame, and its next change still arrives.

use synced_harness::{
    Failure, Outcome,
    game_session::{GameSession, game_server, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

const FRAMES: u64 = 32;
/// Nodes are read for a second after they were bound, so the first measurements are higher.
const MEASUREMENTS_MAX: usize = 120;

/// Starts a host and a guest. `arguments` are those of `fill()`.
fn begin(name: &str, arguments: &str) -> Outcome<(GameSession, [Player; 2])> {
    let session = GameSession::begin_with(name, &game_server().set("host_rights", true))?;
    let mut players = session.join_all(["ann", "ben"], "nothing")?;
    fill(&mut players, arguments)?;
    Ok((session, players))
}

fn fill(players: &mut [Player], arguments: &str) -> Outcome {
    players.iter_mut().try_for_each(|player| {
        player.run(&format!(
            "Warehouse.fill(world, {arguments}); await seconds(0.1)"
        ))?;
        player.until("is_settled()")
    })
}

/// Returns the visits of nodes and the reads of counts in some frames after `action`.
fn work(player: &mut Player, frames: u64, action: &str) -> Outcome<[u64; 2]> {
    player.get(&format!(
        "await Warehouse.work(world, {frames}, func() -> void: {action})"
    ))
}

/// Waits until the host has bound all crates, which it spreads over frames, and they rest. Until
/// then, a frame has fewer reads or more.
fn wait_for_binding(host: &mut Player, crates: u64) -> Outcome {
    for _ in 0..MEASUREMENTS_MAX {
        if work(host, FRAMES, "pass")?[1] == FRAMES * crates {
            break;
        }
    }
    wait_for_rest(host, [crates + 5, crates])
}

/// Waits until an idle frame has at most so many visits and reads.
fn wait_for_rest(player: &mut Player, limits: [u64; 2]) -> Outcome {
    let mut mean = [0; 2];
    for _ in 0..MEASUREMENTS_MAX {
        mean = work(player, FRAMES, "pass")?.map(|count| count / FRAMES);
        if mean[0] <= limits[0] && mean[1] <= limits[1] {
            return Ok(());
        }
    }
    Err(Failure::new(format!(
        "an idle frame has {mean:?} visits and reads, instead of at most {limits:?}"
    )))
}

fn node(name: &str) -> String {
    format!("world.get_node('{name}')")
}

#[test]
fn an_idle_frame_visits_no_sleeping_body_and_no_resting_transform() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("resting-idle", "range(300), ['Post', 'Ball']")?;
    fill(
        &mut players,
        "range(300, 400), ['Ball'], {confirm_contacts = true}",
    )?;
    for player in &mut players {
        player.run("Engine.max_physics_steps_per_frame = 1")?;
        wait_for_rest(player, [20, 0])?;
    }
    session.end(players)
}

#[test]
fn a_resting_transform_is_sent_when_it_moves_and_its_listener_is_hidden() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben]) = begin("resting-posts", "[0], ['Post']")?;
    let post = node("Post0");
    ann.run(&format!(
        "{post}.child_entered_tree.connect(func(_child): world.set_meta('has_seen', true))"
    ))?;
    for height in [1, 2] {
        wait_for_rest(&mut ann, [0, 0])?;
        ann.run(&format!("{post}.position.y = {height}"))?;
        ben.until(&format!("{post}.position.y == {height}"))?;
    }
    ann.run(&format!(
        "var copy := {post}.duplicate(); var scene := PackedScene.new(); scene.pack({post})
world.set_meta('counts', [{post}.get_child_count(true), {post}.get_children().size(), \
copy.get_child_count(true), scene.get_state().get_node_count(), int(world.has_meta('has_seen'))])
copy.free()"
    ))?;
    assert_eq!(
        ann.get::<[u32; 5]>("world.get_meta('counts')")?,
        [2, 1, 1, 1, 0]
    );

    wait_for_rest(&mut ann, [0, 0])?;
    ann.run(&format!(
        "{post}.get_child(-1, true).free(); await seconds(0.1)"
    ))?;
    wait_for_rest(&mut ann, [0, 0])?;
    ann.run(&format!("{post}.position.y = 3"))?;
    ben.until(&format!("{post}.position.y == 3"))?;

    wait_for_rest(&mut ben, [0, 0])?;
    ben.run(&format!("{post}.position.y = 9"))?;
    ben.until(&format!("{post}.position.y == 3"))?;
    ben.quit_expecting(&["\"transform\" was changed locally"])?;
    session.end([ann])
}

#[test]
fn a_guest_claims_a_dormant_body_by_a_push_but_not_by_the_hosts_collision() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin(
        "resting-pushes",
        "range(2), ['Ball'], {confirm_contacts = true}",
    )?;
    let [first, second] = ["Ball0", "Ball1"].map(node);
    let touchers = "[synced('Ball0').get_last_toucher(), synced('Ball1').get_last_toucher()]";
    for (pusher, ball, impulse) in [(0, &first, "RIGHT * 4"), (1, &first, "BACK * 2")] {
        for player in &mut players {
            player.until(&format!(
                "Warehouse.rests({first}) and Warehouse.rests({second})"
            ))?;
            wait_for_rest(player, [8, 0])?;
        }
        let id: u32 = players[pusher].get("SyncedSession.get_player_id()")?;
        let before: f64 = players[1 - pusher].get(&format!("{ball}.position.length()"))?;
        players[pusher].run(&format!("{ball}.apply_central_impulse(Vector3.{impulse})"))?;
        for player in &mut players {
            player.until(&format!("{touchers}[0] == {id}"))?;
            player.until(&format!("{ball}.position.length() > {before} + 0.2"))?;
            player.until(&format!(
                "{first}.sleeping and {second}.sleeping and is_settled()"
            ))?;
            player.until(&format!("{second}.position.x > 1.05"))?;
            assert_eq!(player.get::<[u32; 2]>(touchers)?, [id, 0]);
        }
    }
    wait_for_same_tree(&mut players)?;
    session.end(players)
}

#[test]
fn a_large_level_is_read_in_every_frame_and_every_short_change_arrives() -> Outcome {
    in_lockstep();
    const CRATES: u64 = 2_000;
    let (session, [mut ann, mut ben]) = begin("resting-exact", "range(2000), ['Crate']")?;
    wait_for_binding(&mut ann, CRATES)?;
    assert_eq!(work(&mut ann, FRAMES, "pass")?[1], FRAMES * CRATES);
    wait_for_rest(&mut ben, [60, 60])?;
    let flashing = "world.get_children().slice(1, 2000, 170)";
    ann.run(&format!(
        "for it in {flashing}:
\tit.count = 1; await player.get_tree().process_frame; await player.get_tree().process_frame
\tit.count = 0"
    ))?;
    ben.until(&format!(
        "{flashing}.all(func(it): return it.counts == [1, 0])"
    ))?;
    let crates = "world.get_children().slice(1)";
    ann.run(&format!(
        "for it in {crates}: it.items.append(1)\n{}.heat = 2.0",
        node("Crate7")
    ))?;
    ben.until(&format!(
        "{crates}.all(func(it): return it.items == [1]) and {}.heat == 2.0",
        node("Crate7")
    ))?;
    session.end([ann, ben])
}

#[test]
fn a_short_change_arrives_from_a_node_that_waits_for_its_binding() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben]) = begin("resting-waiting", "[], []")?;
    ben.run("Warehouse.fill(world, range(2000), ['Crate'])")?;
    ann.run(
        "Warehouse.fill(world, range(2000), ['Crate']); await player.get_tree().process_frame
for it in world.get_children().slice(-12):
\tit.count = 1; await player.get_tree().process_frame; await player.get_tree().process_frame
\tit.count = 0",
    )?;
    ben.until("world.get_children().slice(-12).all(func(it): return it.counts == [1, 0])")?;
    session.end([ann, ben])
}

#[test]
fn a_write_back_to_the_scenes_value_counts_although_another_game_declared_the_node() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben]) = begin("resting-declared", "[], []")?;
    ann.set_network(NetworkConditions::default().with_round_trip(Micros::from_secs(1)))?;
    ben.run("Warehouse.fill(world, [0], ['Crate'])")?;
    let crate_node = node("Crate0");
    ann.run(&format!(
        "Warehouse.fill(world, [0], ['Crate'])
for count in [1, 0]: await seconds(0.1); {crate_node}.count = count"
    ))?;
    ben.until(&format!("{crate_node}.counts == [1, 0]"))?;
    ann.until("is_settled()")?;
    assert_eq!(ann.get::<Vec<u8>>(&format!("{crate_node}.counts"))?, [1, 0]);
    session.end([ann, ben])
}

#[test]
fn the_calls_of_a_frame_share_one_scan_and_follow_the_writes_to_resting_nodes() -> Outcome {
    in_lockstep();
    const CRATES: u64 = 900;
    let (session, [mut ann, mut ben]) = begin("resting-calls", "range(900), ['Crate']")?;
    wait_for_binding(&mut ann, CRATES)?;
    let calls = "for number in range(1, 900, 90): var it := world.get_node('Crate%d' % number); \
        it.count = number; synced('Crate0').call_synced('inspect', [it])";
    ann.run(&format!(
        "var calls := func() -> void:\n\t{calls}\n\
         world.set_meta('reads', (await Warehouse.work(world, 1, calls))[1])"
    ))?;
    let reads: u64 = ann.get("world.get_meta('reads')")?;
    assert!((CRATES..CRATES + 50).contains(&reads), "{reads} reads");
    let (first, seen) = (node("Crate0"), Vec::from_iter((1..CRATES).step_by(90)));
    ben.until(&format!("{first}.seen.size() == 10"))?;
    assert_eq!(ben.get::<Vec<u64>>(&format!("{first}.seen"))?, seen);

    // A timer runs after the end of the frame's change detection.
    ann.run(&format!(
        "await seconds(0.1); {0}.count = 5; synced('Crate0').call_synced('inspect', [{0}])",
        node("Crate500")
    ))?;
    ben.until(&format!("{first}.seen.size() == 11"))?;
    assert_eq!(ben.get::<u64>(&format!("{first}.seen[10]"))?, 5);
    session.end([ann, ben])
}

#[test]
fn a_write_does_not_overtake_the_operation_that_hides_its_node() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben]) = begin("resting-secret", "range(3), ['Crate']")?;
    let [hand, card, other] = ["Crate0", "Crate1", "Crate2"].map(node);
    ben.run(&format!("world.set_meta('card', {card})"))?;
    ann.run(&format!(
        "var card := {card}; synced('Crate1').reparent_synced({hand})
synced('Crate0').public_visibility = false; card.count = 41
await seconds(0.1); {other}.count = 1"
    ))?;
    ben.until(&format!("{other}.count == 1"))?;
    assert_eq!(ben.get::<u32>("world.get_meta('card').count")?, 0);
    session.end([ann, ben])
}

#[test]
fn a_node_without_polling_keeps_the_order_of_its_writes_and_reports_an_unmarked_one() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben]) = begin(
        "resting-marks",
        "range(400), ['Crate'], {poll_changes = false}",
    )?;
    // A debug build reads a few in turns, to find a change that was not marked.
    wait_for_rest(&mut ann, [30, 30])?;
    let [first, other] = ["Crate0", "Crate9"].map(node);
    ann.run(&format!(
        "for count in [1, 2, 3]: {other}.count = count; \
synced('Crate0').call_synced('inspect', [{other}])
{other}.count = 4; {other}.heat = 1.5"
    ))?;
    ben.until(&format!("{other}.count == 4 and {other}.heat == 1.5"))?;
    assert_eq!(ben.get::<[u32; 3]>(&format!("{first}.seen"))?, [1, 2, 3]);
    wait_for_rest(&mut ann, [30, 30])?;

    ann.run(&format!(
        "{first}.items.append(1); synced('Crate0').poll_changes = true"
    ))?;
    ben.until(&format!("{first}.items == [1]"))?;
    ann.run(&format!("{}.items.append(2)", node("Crate200")))?;
    ben.until(&format!("{}.items == [2]", node("Crate200")))?;
    assert_eq!(ann.count_in_log("without mark_changed()"), 1);
    ann.quit_expecting(&["\"items\" was changed without mark_changed()"])?;
    session.end([ben])
}

#[test]
fn the_last_values_of_a_resting_node_arrive_when_its_player_lets_go_of_it() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben]) = begin("resting-last", "range(900), ['Crate']")?;
    ann.run("for number in [1, 2]: synced('Crate%d' % number).request_ownership()")?;
    for (number, farewell) in [
        (1, "synced('Crate1').give_ownership(2)"),
        (2, "world.remove_child(it); await seconds(0.1); it.free()"),
        (3, "SyncedSession.set_away(true)"),
        (4, "SyncedSession.leave()"),
    ] {
        if number == 4 {
            ann.run("synced('Crate4').request_ownership()")?;
        }
        ann.until("is_settled()")?;
        ann.run("await seconds(1.2)")?;
        wait_for_rest(&mut ann, [905, 900])?;
        let it = node(&format!("Crate{number}"));
        ann.run(&format!(
            "var it := {it}; it.count = 7; it.heat = 0.5; {farewell}"
        ))?;
        ben.until(&format!("{it}.count == 7"))?;
        if number != 2 {
            ben.until(&format!("{it}.heat == 0.5"))?;
        }
    }
    ann.quit_expecting(&["removed from the tree only locally"])?;
    session.end([ben])
}

#[test]
fn the_last_values_of_resting_nodes_arrive_when_their_game_quits() -> Outcome {
    in_lockstep();
    let (session, [mut ann, mut ben]) = begin("resting-quit", "range(900), ['Crate']")?;
    wait_for_rest(&mut ann, [905, 900])?;
    let crates = "world.get_children().slice(1, 900, 45)";
    ann.run(&format!(
        "for it in {crates}: it.count = 7; it.heat = 0.5
seconds(0.02).connect(player.get_tree().quit)"
    ))?;
    ben.until(&format!(
        "{crates}.all(func(it): return it.count == 7 and it.heat == 0.5)"
    ))?;
    ann.kill()?;
    session.end([ben])
}

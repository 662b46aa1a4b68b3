//! Every change takes effect, or its author is told.

use synced_harness::{
    Outcome,
    game_session::{GameSession, game_server, wait_for_same_tree, wait_until_equal},
    lockstep::in_lockstep,
    player::{Player, all_run},
};

const FRAME: &str = "await player.get_tree().process_frame";
const BOARD: &str = "thing('Board')";
const OPEN: &str = "write_access = SyncedNode.ACCESS_ANYONE";
const LEVEL: &str = "player.get_tree().current_scene";

/// Starts two players at 80 ms and 72 fps, on a server with public quotas.
fn begin(name: &str) -> Outcome<(GameSession, [Player; 2])> {
    let options = game_server().set("host_rights", true);
    let session = GameSession::begin_with(name, &options.set("trust_localhost", false))?;
    let mut players = session.join_all(["ann", "ben"], "things")?;
    for player in &mut players {
        player.add_latency()?;
        player.run("Engine.max_fps = 72")?;
        player.until("is_settled()")?;
    }
    Ok((session, players))
}

/// Adds things that anyone may write, whose names are `Bar` and a number.
fn add_bars(players: &mut [Player], count: usize) -> Outcome {
    let add = format!(
        "for number in {count}: add_synced('Bar%d' % number, Thing.new(), \
         {{confirmed_properties = ['value'], {OPEN}}})
await seconds(0.1)"
    );
    all_run(players, &add)?;
    wait_for_same_tree(players).map(drop)
}

/// Lets each player run its statement before it can learn of the other's.
fn at_once(players: &mut [Player; 2], statements: [&str; 2]) -> Outcome {
    all_run(
        players,
        "SyncedSession.debug.set_network_conditions({loss_percent = 100}); await seconds(0.1)",
    )?;
    for (player, statement) in players.iter_mut().zip(statements) {
        player.run(&format!("{statement}; {FRAME}; {FRAME}"))?;
    }
    players.iter_mut().try_for_each(Player::add_latency)?;
    players
        .iter_mut()
        .try_for_each(|player| player.until("is_settled()"))?;
    wait_for_same_tree(players).map(drop)
}

fn set_board(players: &mut [Player], value: &str) -> Outcome {
    players[0].run(&format!("{BOARD}.value = {value}; {FRAME}; {FRAME}"))?;
    let arrived = format!("var_to_str({BOARD}.value) == var_to_str({value}) and is_settled()");
    players
        .iter_mut()
        .try_for_each(|player| player.until(&arrived))
}

/// Returns the code and the message of each write to the board that was rejected.
fn rejections(players: &mut [Player]) -> Outcome<Vec<[String; 2]>> {
    let rejected =
        |player: &mut Player| player.get("journal.of(synced('Board'), 'write_rejected')");
    let each: Outcome<Vec<Vec<_>>> = players.iter_mut().map(rejected).collect();
    Ok(each?.concat())
}

/// Adds a node with a script to each game. The script's lines are separated by `|`.
fn add_scripted(players: &mut [Player], name: &str, script: &str, properties: &str) -> Outcome {
    let script = format!("extends Node|{script}").replace('|', "\n");
    let add = format!(
        "add_synced('{name}', scripted(Node.new(), {script:?}), \
         {{confirmed_properties = {properties}}}); await seconds(0.1)"
    );
    all_run(players, &add)?;
    wait_for_same_tree(players).map(drop)
}

#[test]
fn changes_of_different_parts_are_merged_and_any_other_is_rejected() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-merge")?;
    set_board(&mut players, "{'lines': ['a'], 'left': 0, 'right': 0}")?;
    let [ann, ben] = [("ann", "left"), ("ben", "right")].map(|(line, key)| {
        format!("{BOARD}.value.lines.append('{line}'); {BOARD}.value.{key} = 1")
    });
    at_once(&mut players, [&ann, &ben])?;
    wait_until_equal(&mut players, &format!("str({BOARD}.value)"))?;
    let mut lines: Vec<String> = players[0].get(&format!("{BOARD}.value.lines"))?;
    lines.sort();
    assert_eq!(lines, ["a", "ann", "ben"]);
    let sides = format!("[{BOARD}.value.left, {BOARD}.value.right]");
    assert_eq!(players[1].get::<[u32; 2]>(&sides)?, [1, 1]);

    let label = format!("{BOARD}.label = 'open'");
    at_once(&mut players, [&label, &label])?;
    assert!(rejections(&mut players)?.is_empty());

    set_board(&mut players, "5")?;
    let add = format!("{BOARD}.value += 1");
    at_once(&mut players, [&add, &add])?;
    let rejected = rejections(&mut players)?;
    assert!(
        matches!(&rejected[..], [[code, message]]
            if code == "conflict" && message.contains("add_to_property()")),
        "{rejected:?}"
    );
    session.end(players)
}

#[test]
fn two_players_who_drag_one_slider_end_on_one_value() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-slider")?;
    set_board(&mut players, "0.0")?;
    let hand = "var steps := -1|func _process(_delta):|\tif steps > 0:|\t\tsteps -= 1|\
                \t\t$'../Board'.value = SyncedSession.get_player_id() + steps / 256.0";
    add_scripted(&mut players, "Hand", hand, "[]")?;
    all_run(&mut players, "world.get_node('Hand').steps = 200")?;
    for player in &mut players {
        player.until("world.get_node('Hand').steps == 0 and is_settled()")?;
    }
    wait_for_same_tree(&mut players)?;
    wait_until_equal(&mut players, &format!("str({BOARD}.value)"))?;
    assert!(!rejections(&mut players)?.is_empty());
    for player in &players {
        // The message is printed once, and then only counted.
        assert!(player.count_in_log("(conflict)") <= 2);
    }
    session.end(players)
}

#[test]
fn two_hundred_numbers_in_each_frame_arrive_and_are_not_held_back() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-busy")?;
    add_bars(&mut players, 200)?;
    let [ann, ben] = &mut players;
    let bars = "range(200).map(func(number): return thing('Bar%d' % number))";
    ben.run(&format!(
        "var bars := {bars}
for step in 100:
\tfor bar in bars: bar.value = step
\t{FRAME}"
    ))?;
    ann.until(&format!("{bars}.all(func(bar): return bar.value == 99)"))?;
    let confirmed = "journal.of(synced('Bar199'), 'property_confirmed').size()";
    assert!(ann.get::<u32>(confirmed)? >= 100);
    assert_eq!(ben.count_in_log("too_many"), 0);
    session.end(players)
}

#[test]
fn a_script_above_the_rate_is_named_once_and_delays_no_other_node() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-excess")?;
    add_bars(&mut players, 1)?;
    let [mut ann, mut ben] = players;
    ben.run(&format!(
        "for step in 150:
\tthing('Bar0').value = Crypto.new().generate_random_bytes(40_000)
\tif step % 15 == 14: {BOARD}.value = step
\t{FRAME}
thing('Bar0').value = 'last'"
    ))?;
    ann.until("is_same(thing('Bar0').value, 'last')")?;
    let confirmed = |node| format!("journal.of(synced('{node}'), 'property_confirmed').size()");
    assert_eq!(ann.get::<u32>(&confirmed("Board"))?, 10);
    assert!(ann.get::<u32>(&confirmed("Bar0"))? < 150);
    assert_eq!(ben.count_in_log("(too_many)"), 1);
    assert_eq!(ben.count_in_log("Bar0/SyncedNode: the game confirms"), 1);
    ben.quit()?;
    session.end([ann])
}

#[test]
fn a_spawn_beyond_the_limit_fails_at_once_and_every_freed_scene_goes() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("writes-spawns")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ben.add_latency()?;
    ben.until("is_settled()")?;
    let spawn = "spawner().spawn('res://things/thing.tscn', {label = 'shot'})";
    ben.run(&format!(
        "world.set_meta('nulls', range(260).map(func(_n): return {spawn}).count(null))"
    ))?;
    assert_eq!(ben.get::<u32>("world.get_meta('nulls')")?, 4);
    ann.until("labelled('shot').size() == 256")?;
    ben.run(&format!(
        "for shot in labelled('shot'): shot.queue_free()
await seconds(0.3)
for step in 100:
\tfor shot in 20: seconds(0.05).connect({spawn}.queue_free)
\t{FRAME}
await seconds(0.2); {BOARD}.label = 'done'"
    ))?;
    ann.until(&format!("{BOARD}.label == 'done'"))?;
    for player in [&mut ann, &mut ben] {
        player.until("is_settled() and labelled('shot').is_empty()")?;
    }
    ben.quit_expecting(&["spawn_limit"])?;
    session.end([ann])
}

#[test]
fn a_call_that_meets_a_hand_over_is_answered_once() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-hand-over")?;
    let tomato = "var cuts := 0|@rpc('any_peer', 'call_local')|func cut() -> void:|\
                  \tif $SyncedNode.is_authority(): cuts += 1";
    add_scripted(&mut players, "Tomato", tomato, "['cuts']")?;
    players[1].run("synced('Tomato').call_synced('cut'); synced('Tomato').request_ownership()")?;
    for player in &mut players {
        player.until("synced('Tomato').get_owner_id() == 2 and is_settled()")?;
        player.until("world.get_node('Tomato').cuts == 1 and is_settled()")?;
    }
    session.end(players)
}

#[test]
fn a_setter_sees_the_plain_variables_of_its_frame() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-setter")?;
    let script = "var winner := ''|var shown := ''|var is_over := false:|\
                  \tset(value): is_over = value; shown = winner";
    add_scripted(&mut players, "Sign", script, "['is_over', 'winner']")?;
    let sign = "world.get_node('Sign')";
    players[0].run(&format!("{sign}.winner = 'ann'; {sign}.is_over = true"))?;
    players[1].until(&format!("{sign}.is_over"))?;
    assert_eq!(players[1].get::<String>(&format!("{sign}.shown"))?, "ann");
    session.end(players)
}

#[test]
fn the_changes_around_a_change_of_scene_arrive() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-scenes")?;
    let enter = |scene: &str| {
        format!(
            "{LEVEL} = {LEVEL} if {LEVEL} != player else null
player.get_tree().change_scene_to_file('res://things/{scene}.tscn')
await player.get_tree().scene_changed"
        )
    };
    let [ann, ben] = &mut players;
    ann.run(&enter("things"))?;
    ann.until("is_settled()")?;
    ben.run(&format!(
        "{}; {LEVEL}.get_node('Board').label = 'early'",
        enter("things")
    ))?;
    ann.until(&format!("{LEVEL}.get_node('Board').label == 'early'"))?;

    let shots = "labelled('shot').size()";
    ben.run(&format!(
        "{LEVEL}.get_node('SyncedSpawner').spawn('res://things/thing.tscn', {{label = 'shot'}})"
    ))?;
    let spawned =
        format!("{LEVEL}.get_children().filter(func(it): return it.get('label') == 'shot')");
    ann.until(&format!("{spawned}.size() == 1"))?;
    ben.run(&format!("{spawned}[0].queue_free()\n{}", enter("cave")))?;
    ann.until(&format!("{spawned}.is_empty() and {shots} == 0"))?;
    session.end(players)
}

#[test]
fn nodes_that_every_game_has_built_and_freed_leave_the_world_unless_they_are_saved() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("writes-built")?;
    let mut players = session.join_all(["ann", "ben"], "nothing")?;
    let nodes = "SyncedSession.debug.get_stats().client.world.nodes";
    let build = "var level := world; world = Node3D.new(); world.name = 'Piece'
for number in 20: add_synced('Rock%d' % number, Thing.new(), \
{confirmed_properties = ['value'], players_can_despawn = true, \
saved_properties = ['value'] if number in [0, 2] else []})
level.add_child(world); await seconds(0.1)";
    all_run(&mut players, build)?;
    players[0].run("for number in 2: thing('Piece/Rock%d' % number).value = 7")?;
    players[1].until("is_same(thing('Piece/Rock1').value, 7) and is_settled()")?;
    players[1].until(&format!("{nodes} == 20"))?;

    players[0]
        .run("world.get_node('Piece').free(); await seconds(0.1); SyncedSession.set_away(true)")?;
    players[1].until("SyncedSession.is_away(1)")?;
    players[0].run("SyncedSession.set_away(false)")?;
    assert!(players[1].get::<bool>("synced('Piece/Rock1').get_property_version('value') > 0")?);
    players[1].run("synced('Piece/Rock2').despawn(); await seconds(0.2)")?;
    players[1].run("world.get_node('Piece').queue_free()")?;
    players[1].until(&format!("{nodes} == 1"))?;

    all_run(&mut players, build)?;
    for player in &mut players {
        player.until("is_same(thing('Piece/Rock0').value, 7) and is_settled()")?;
        player.until("not has_thing('Piece/Rock2')")?;
        assert!(player.get::<bool>("thing('Piece/Rock1').value == null")?);
    }
    session.end(players)
}

#[test]
fn a_cyclic_value_is_refused_on_each_lane_and_a_large_inventory_arrives() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-values")?;
    let add = "add_synced('Live', Thing.new(), {live_properties = ['value']}); await seconds(0.1)";
    all_run(&mut players, add)?;
    wait_for_same_tree(&mut players)?;
    let [mut ann, mut ben] = players;
    for node in ["Board", "Live"] {
        ann.run(&format!(
            "var root := {{children = []}}
for child in 2: root.children.append({{parent = root}})
thing('{node}').value = root; await seconds(0.1); root.clear()"
        ))?;
        ann.until(&format!("thing('{node}').value == null"))?;
    }
    ann.run(&format!(
        "{BOARD}.value = range(1000).map(func(id): return \
         {{'id': id, 'name': 'Iron sword', 'count': 3, 'wear': 0.5, 'slot': id}})"
    ))?;
    ben.until(&format!(
        "{BOARD}.value is Array and {BOARD}.value.size() == 1000"
    ))?;
    ann.quit_expecting(&["Board", "Live"])?;
    session.end([ben])
}

#[test]
fn two_players_who_edit_a_large_inventory_in_every_frame_keep_all_their_edits() -> Outcome {
    in_lockstep();
    let (session, mut players) = begin("writes-inventory")?;
    let item = "{'id': id, 'name': 'Iron sword', 'count': 0, 'wear': 0.5, 'slot': id}";
    set_board(
        &mut players,
        &format!("range(1000).map(func(id): return {item})"),
    )?;
    let hand = "var steps := -1|func _process(_delta):|\tif steps > 0:|\t\tsteps -= 1|\
                \t\t$'../Board'.value[100 * SyncedSession.get_player_id() + steps].count = 1";
    add_scripted(&mut players, "Hand", hand, "[]")?;
    all_run(&mut players, "world.get_node('Hand').steps = 100")?;
    let edited = format!("{BOARD}.value.filter(func(item): return item.count == 1).size()");
    for player in &mut players {
        player.until(&format!("{edited} == 200 and is_settled()"))?;
        assert_eq!(player.get::<u32>("journal.count('session_lost')")?, 0);
    }
    session.end(players)
}

//! The documentation's GDScript: every block compiles, and the guides' examples behave as
//! described.

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server, open_players},
    godot::Godot,
    player::Player,
    ports::free_udp_port,
};

/// A script that declares the names that the code blocks assume.
const CONTEXT: &str = "res://docs/context.gd";

#[test]
fn every_code_block_compiles() -> Outcome {
    let folder = folder::fresh("docs")?;
    let mut players = open_players(&Godot::find()?, &folder, &["reader"], "nothing")?;
    let mut reader = players.remove(0);
    let mut broken = Vec::new();
    for block in CodeBlock::all()? {
        let script = literal(&block.script(CONTEXT));
        if !reader.get::<bool>(&format!("compiled({script}) != null"))? {
            broken.push(block.origin);
        }
    }
    match reader.quit() {
        Err(errors) if !broken.is_empty() => Err(Failure::new("code blocks that do not compile")
            .with("where", &broken.join("\n"))
            .with("why", &errors.to_string())),
        ended => ended,
    }
}

#[test]
fn the_ownership_guides_icon_can_be_dragged_in_either_window() -> Outcome {
    let build = "add_synced(\"Icon\", scripted(Sprite2D.new(), code), \
        {live_properties = [\"position\"], ownership_transfer = SyncedNode.TRANSFER_ALWAYS})";
    let page = "addons/synced_node/docs/ownership.md";
    let [mut ann, mut ben] = play("icon", &code(page, "extends Sprite2D")?, build)?;
    ann.run("drag(Vector2(40, 50))")?;
    ben.until("world.get_node(\"Icon\").position == Vector2(40, 50)")?;
    ben.run("drag(Vector2(60, 20))")?;
    ann.until("world.get_node(\"Icon\").position == Vector2(60, 20)")?;
    end([ann, ben])
}

#[test]
fn the_physics_guides_body_can_be_thrown_in_either_window() -> Outcome {
    let build = "add_synced(\"Cup\", scripted(RigidBody3D.new(), code), \
        {live_properties = [\"transform\"], ownership_transfer = SyncedNode.TRANSFER_ALWAYS})";
    let code = code("addons/synced_node/docs/physics.md", "extends RigidBody3D")?;
    let mut both = play("cup", &code, build)?;
    for thrower in 0..2 {
        both[thrower].run("press(\"ui_accept\")")?;
        for player in &mut both {
            player.until("world.get_node(\"Cup\").linear_velocity.x > 0.5")?;
        }
    }
    end(both)
}

/// Builds a main scene with avatars, a spawner and a cup that has the script `cup_code`.
const KITCHEN_SCENE: &str = "var main := scripted(Node3D.new(), code)
        var avatars := SyncedAvatar.new()
        avatars.name = 'SyncedAvatar'
        avatars.voice_enabled = false
        var spawner := SyncedSpawner.new()
        spawner.spawnable_scenes = ['res://docs/ball.tscn', 'res://things/thing.tscn']
        var cup := scripted(RigidBody3D.new(), cup_code)
        cup.name = 'Cup'
        cup.gravity_scale = 0.0
        var shared := SyncedNode.new()
        shared.live_properties = ['transform']
        shared.confirmed_properties = ['cuts']
        shared.players_can_despawn = true
        for child: Node in [shared, SyncedGrab.new()]: cup.add_child(child, true)
        for child: Node in [Camera3D.new(), avatars, spawner, cup]: main.add_child(child, true)
        add_synced('Main', main, {})
        SyncedSession.debug.set_network_conditions({round_trip_msec = 80, loss_percent = 2})";

#[test]
fn spawned_things_can_be_unowned_and_a_call_changes_what_another_player_holds() -> Outcome {
    let block = |page: &str, text| -> Outcome<String> {
        Ok(CodeBlock::find(&format!("addons/synced_node/docs/{page}.md"), text)?.code)
    };
    let script = format!(
        "extends Node3D\n{}{}{}",
        block("spawning", "func drop_ball")?.replace("res://", "res://docs/"),
        block("spawning", "func add_crate")?.replace("res://crate", "res://things/thing"),
        block("hands", "func pick_up")?
    );
    let cup_code = block("calls", "func cut")?;
    let build = format!("var cup_code := {}\n{KITCHEN_SCENE}", literal(&cup_code));
    let [mut ann, mut ben] = play("kitchen", &script, &build)?;
    let (main, cup) = ("world.get_node('Main')", "world.get_node('Main/Cup')");
    for spawn in ["drop_ball", "add_crate"] {
        let name: String = ben.get(&format!("{main}.{spawn}().name"))?;
        ann.until(&format!(
            "{main}.has_node('{name}') and synced('Main/{name}').is_authority()"
        ))?;
    }

    ben.run(&format!("{cup}.cut()"))?;
    ben.until(&format!("{cup}.cuts == 1"))?;
    let cut_in_hand = |holder: &mut Player, cutter: &mut Player| {
        holder.until(&format!(
            "{main}.get_node('SyncedAvatar').get_avatar() != null and \
             synced('Main/Cup').get_owner_id() == 0"
        ))?;
        holder.run(&format!("{main}.pick_up()"))?;
        cutter.until(&format!(
            "{cup}.get_node('SyncedGrab').get_holder_id() not in [0, me]"
        ))?;
        cutter.run(&format!("{cup}.cut()"))
    };
    cut_in_hand(&mut ann, &mut ben)?;
    ben.until(&format!("{cup}.cuts == 2"))?;
    ann.run(&format!(
        "{main}.throw()\n{cup}.linear_velocity = Vector3.ZERO"
    ))?;
    cut_in_hand(&mut ben, &mut ann)?;
    ann.until("not world.has_node('Main/Cup')")?;
    end([ann, ben])
}

/// Builds the main scene of the guide to levels.
const LEVELS_SCENE: &str = "var spawner := SyncedSpawner.new()
        spawner.name = \"SyncedSpawner\"
        spawner.spawnable_scenes = [\"res://things/level.tscn\", \"res://things/thing.tscn\"]
        var main := scripted(Node.new(), code)
        main.add_child(spawner)
        add_synced(\"Main\", main, {})";

fn levels_script() -> Outcome<String> {
    let page = "addons/synced_node/docs/levels_and_rounds.md";
    let code = code(page, "start_level")? + &CodeBlock::find(page, "rematch")?.code;
    Ok(code.replace("res://levels/forest.tscn", "res://things/level.tscn"))
}

#[test]
fn levels_change_for_everyone_and_a_guest_can_request_a_rematch() -> Outcome {
    let [mut ann, mut ben] = play("levels", &levels_script()?, LEVELS_SCENE)?;
    let levels = "world.get_node(\"Main\").get_children().filter(func(node: Node) -> bool: \
        return node is Thing)";
    // Each player spawns a node in the level.
    for player in [&mut ann, &mut ben] {
        player.until(&format!("{levels}.size() == 1"))?;
        player.run(&format!(
            "{levels}[0].get_node(\"SyncedSpawner\").spawn(\"res://things/thing.tscn\")"
        ))?;
    }
    ann.until("synced_nodes().size() == 4")?;
    ann.run("world.get_node(\"Main\").start_level(\"res://things/thing.tscn\")")?;
    for player in [&mut ann, &mut ben] {
        player.until(&format!(
            "synced_nodes().size() == 2 and {levels}.size() == 1"
        ))?;
    }
    let before: String = ben.get(&format!("{levels}[0].name"))?;
    ben.run("world.get_node(\"Main\").ask_for_rematch()")?;
    ben.until(&format!(
        "{levels}.size() == 1 and {levels}[0].name != {before:?}"
    ))?;
    end([ann, ben])
}

#[test]
fn the_next_host_of_a_dedicated_server_continues_the_level_and_can_restart_it() -> Outcome {
    let session = GameSession::begin_with(
        "docs-levels-server",
        &game_server().set("host_rights", true),
    )?;
    let connect = format!("connect_to_server({:?})", session.server().url());
    let code = literal(&levels_script()?.replace("quick_start()", &connect));
    let build: Vec<_> = LEVELS_SCENE.lines().map(str::trim_start).collect();
    let main = "world.get_node(\"Main\")";
    let join = |name| -> Outcome<Player> {
        let mut player = session.open(name, "nothing")?;
        player.add_latency()?;
        player.run(&format!("var code := {code}\n{}", build.join("\n")))?;
        player.until(&format!(
            "SyncedSession.is_joined() and {main}.level != null"
        ))?;
        Ok(player)
    };
    let (ann, mut ben) = (join("ann")?, join("ben")?);
    let first: String = ben.get(&format!("{main}.level.name"))?;
    ann.quit()?;
    ben.until(&format!(
        "SyncedSession.is_host() and {main}.level.name == {first:?}"
    ))?;
    ben.run(&format!("{main}.ask_for_rematch()"))?;
    ben.until(&format!(
        "not {main}.has_node({first:?}) and {main}.level != null and is_settled()"
    ))?;
    session.end([ben])
}

#[test]
fn animations_play_for_everybody() -> Outcome {
    let page = "addons/synced_node/docs/animations.md";
    let build = |properties: &str| {
        format!(
            "var actor := animated(Node3D.new(), [\"idle\", \"walk\", \"wave\", \"open\"])
            add_synced(\"Actor\", scripted(actor, code), {{confirmed_properties = [{properties}]}})"
        )
    };
    let plays = |name: &str| {
        format!("world.get_node(\"Actor/AnimationPlayer\").current_animation == \"{name}\"")
    };
    let lasting = code(page, "var action")? + &CodeBlock::find(page, "func wave")?.code;
    let [mut ann, mut ben] = play("animations", &lasting, &build("\"action\""))?;
    ann.until(&plays("idle"))?;
    ben.run("synced(\"Actor\").request_ownership(); world.get_node(\"Actor\").action = \"walk\"")?;
    ann.until(&plays("walk"))?;
    ben.until("synced(\"Actor\").is_owner()")?;
    ben.run("press(\"ui_accept\")")?;
    ann.until(&plays("wave"))?;
    end([ann, ben])
}

#[test]
fn a_platform_follows_session_time_and_a_lift_moves_for_everyone() -> Outcome {
    let page = "addons/synced_node/docs/moving_platforms.md";
    let lift = code(page, "func call_lift")?;
    let build = "add_synced(\"Lift\", scripted(AnimatableBody3D.new(), code), \
        {confirmed_properties = [\"called_usec\"], write_access = SyncedNode.ACCESS_ANYONE})";
    let [mut ann, mut ben] = play("lift", &lift, build)?;
    let platform = literal(&code(page, "sin(seconds)")?);
    ben.run(&format!(
        "world.add_child(scripted(AnimatableBody3D.new(), {platform}))"
    ))?;
    ben.until("absf(world.get_child(-1).position.x) > 0.1")?;
    ben.run("world.get_node(\"Lift\").call_lift()")?;
    ann.until("world.get_node(\"Lift\").position.y == 5.0")?;
    end([ann, ben])
}

#[test]
fn the_examples_for_migrating_from_other_libraries_work() -> Outcome {
    let page = "addons/synced_node/docs/coming_from_netfox.md";
    let build = "add_synced(\"Avatar\", scripted(CharacterBody3D.new(), code), {live_properties \
        = [\"position\"]})";
    let [mut ann, mut ben] = play("netfox", &code(page, "move_and_slide")?, build)?;
    ben.run("synced(\"Avatar\").request_ownership(); Input.action_press(\"ui_right\")")?;
    ann.until("world.get_node(\"Avatar\").position.x > 0.5")?;
    end([ann, ben])?;

    let page = "addons/synced_node/docs/coming_from_multiplayer_synchronizer.md";
    let [whisper, again] =
        ["func whisper", "func host_again"].map(|text| CodeBlock::find(page, text));
    let chat = code(page, "signal said")? + &whisper?.code + "\n" + &again?.code;
    let build = "var chat := scripted(Node.new(), code)
        chat.name = \"Chat\"
        world.add_child(chat)";
    let [mut ann, mut ben] = play("chat", &chat, build)?;
    ann.run(
        "world.get_node(\"Chat\").said.connect(func(id: int, text: String) -> void: \
         world.set_meta(\"said\", [id, text]))",
    )?;
    ben.run("world.get_node(\"Chat\").say(\"hello\")")?;
    ann.until("world.get_meta(\"said\", []) == [2, \"hello\"]")?;
    ann.run("world.get_node(\"Chat\").whisper(me, \"to myself\")")?;
    ann.until("world.get_meta(\"said\", []) == [1, \"to myself\"]")?;
    ben.run("world.get_node(\"Chat\").whisper(1, \"psst\")")?;
    ann.until("world.get_meta(\"said\", []) == [2, \"psst\"]")?;
    ben.quit()?;
    ann.run("await world.get_node(\"Chat\").host_again()")?;
    ann.until("SyncedSession.is_joined() and journal.count(\"session_joined\") == 2")?;
    ann.quit()
}

#[test]
fn a_wall_built_by_a_script_appears_for_everyone() -> Outcome {
    let page = "addons/synced_node/docs/coming_from_multiplayer_synchronizer.md";
    let build = "var spawner := SyncedSpawner.new()
        spawner.name = \"SyncedSpawner\"
        var main := scripted(Node3D.new(), code)
        main.name = \"Main\"
        main.add_child(spawner)
        world.add_child(main)";
    let [mut ann, mut ben] = play("wall", &code(page, "build_wall")?, build)?;
    ben.run("world.get_node(\"Main\").add_wall()")?;
    ann.until(
        "world.get_node(\"Main\").get_children().any(func(node: Node) -> bool: return node is \
         CSGBox3D and node.size.x == 5.0)",
    )?;
    end([ann, ben])
}

/// Imitates the node that another XR toolkit adds to a grabbable body.
const GRABBABLE: &str = "extends Node
signal grabbed
signal released
var enabled := true
var drops := 0
func drop() -> void:
    drops += 1
";

#[test]
fn objects_held_with_another_toolkit_are_replicated() -> Outcome {
    let page = "addons/synced_node/docs/xr_tools.md";
    let grabbable = literal(GRABBABLE);
    let body = format!(
        "var body := scripted(RigidBody3D.new(), code)
        body.gravity_scale = 0.0
        var grabbable := scripted(Node.new(), {grabbable})
        grabbable.name = \"Grabbable\"
        body.add_child(grabbable)
        add_synced(\"Body\", body, {{live_properties = [\"transform\"]}})"
    );
    let [mut ann, mut ben] = play("toolkit", &code(page, "$Grabbable")?, &body)?;
    let grabbable = "world.get_node(\"Body/Grabbable\")";
    for turn in 0..2 {
        let [holder, rival] = if turn == 0 {
            [&mut ann, &mut ben]
        } else {
            [&mut ben, &mut ann]
        };
        holder.run(&format!("{grabbable}.grabbed.emit()"))?;
        rival.until(&format!("not {grabbable}.enabled"))?;
        rival.run(&format!("{grabbable}.grabbed.emit()"))?;
        rival.until(&format!("{grabbable}.drops == 1"))?;
        holder.run(&format!("{grabbable}.released.emit()"))?;
        rival.until(&format!("{grabbable}.enabled"))?;
    }
    end([ann, ben])?;

    let hand = "var shown := Node3D.new()
        shown.add_to_group(\"shown_right_hand\")
        world.add_child(shown)
        add_synced(\"Hand\", scripted(Node3D.new(), code), {live_properties = [\"transform\"]})";
    let [mut ann, mut ben] = play("toolkit-hand", &code(page, "shown_right_hand")?, hand)?;
    ben.run(
        "synced(\"Hand\").request_ownership(); world.get_child(0).position = Vector3(1, 2, 3)",
    )?;
    ann.until("world.get_node(\"Hand\").position == Vector3(1, 2, 3)")?;
    end([ann, ben])
}

/// Returns the page's first block that contains `text`, as a complete script.
fn code(page: &str, text: &str) -> Outcome<String> {
    Ok(CodeBlock::find(page, text)?.script(CONTEXT))
}

/// Starts two players in one session, hosted by the first. `build` creates their scenes and can use
/// `code`.
fn play(name: &str, code: &str, build: &str) -> Outcome<[Player; 2]> {
    let folder = folder::fresh(&format!("docs-{name}"))?;
    let mut players = open_players(&Godot::find()?, &folder, &["ann", "ben"], "nothing")?;
    let port = free_udp_port()?;
    let code = code
        .replace("quick_start()", &format!("quick_start({{port = {port}}})"))
        .replace(".host()", &format!(".host({{port = {port}}})"));
    let code = literal(&code);
    let build: Vec<_> = build.lines().map(str::trim_start).collect();
    let build = build.join("\n");
    for player in &mut players {
        player.add_latency()?;
        player.run(&format!("var code := {code}\n{build}"))?;
        player.run(&format!(
            "if SyncedSession.get_state() == SyncedSession.STATE_OFFLINE: \
             SyncedSession.quick_start({{port = {port}}})"
        ))?;
        player.until("SyncedSession.is_joined()")?;
    }
    players
        .try_into()
        .map_err(|_| Failure::new("expected two players"))
}

/// Quits both players. The guest quits first, or it would report a lost session.
fn end([host, guest]: [Player; 2]) -> Outcome {
    guest.quit()?;
    host.quit()
}

/// Formats `text` as a GDScript string literal.
fn literal(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

//! The lobby's name field and list of players, operated with a controller's ray.

use synced_harness::{
    Outcome,
    bot::Bot,
    code_blocks::CodeBlock,
    game_session::{GAME_NAME, GAME_VERSION, GameSession, game_server},
    player::Player,
};

/// The key must reach the lobby's text field, and not the game.
const TYPE_B_ON_A_KEYBOARD: &str = r#"world.add_child(scripted(Node.new(),
		"extends Node\nfunc _unhandled_key_input(_key): push_error('the game received a key')"))
var key := InputEventKey.new()
key.keycode = KEY_B
key.unicode = 'b'.unicode_at(0)
key.pressed = true
world.get_viewport().push_input(key)"#;

fn click(player: &mut Player, names: &[&str]) -> Outcome {
    player.run(&format!("await world.click({names:?})"))
}

fn click_in_row(player: &mut Player, name: &str, button: &str) -> Outcome {
    player.run(&format!(
        "await world.click_control(world.of({name:?}, {button:?}))"
    ))
}

#[test]
fn a_ray_types_a_name_and_scrolls_to_a_player_to_quieten_block_kick_and_report() -> Outcome {
    let options = game_server().set("host_rights", true);
    let session = GameSession::begin_with("lobby-players", &options)?;
    let mut ann = session.join("ann", "lobby")?;
    let mut bots = Vec::new();
    for number in 0..12 {
        let name = format!("{number} {}", "W".repeat(number * 5));
        let config = Bot::config(GAME_NAME, GAME_VERSION, &name);
        bots.push(Bot::join(&session.server().url(), config)?);
    }
    let mut bob = session.open("ben", "lobby")?;
    for player in [&mut ann, &mut bob] {
        player.run("world.device = 'controller'")?;
    }
    click(&mut bob, &["More", "PlayerName", "Delete", "Delete", "O"])?;
    bob.run(TYPE_B_ON_A_KEYBOARD)?;
    session.connect(&mut bob)?;
    let id: u32 = bob.get("me")?;
    bob.until("world.listed().size() == 14 and world.of('ann', 'Kick').disabled")?;

    ann.until("'bob' in world.listed() and not world.is_scrolled_to('bob')")?;
    ann.run("await world.tilt(world.of(world.listed()[1], 'Volume'), -1)")?;
    ann.until("world.is_scrolled_to('bob')")?;
    ann.run("await world.tilt(world.part('PlayerScroll'), 0)")?;
    // Each drag ends beyond the panel's edge.
    for (from, to, name) in [(0.9, -1, "ann"), (0.1, 2, "bob")] {
        ann.run(&format!(
            "await world.drag(world.part('PlayerScroll').get_v_scroll_bar(), \
             Vector2(0.5, {from}), Vector2(3, {to}))"
        ))?;
        ann.until(&format!("world.is_scrolled_to({name:?})"))?;
    }
    ann.run("await world.drag(world.of('bob', 'Volume'), Vector2(0.5, 0.5), Vector2(0.27, 5))")?;
    ann.until(&format!(
        "is_equal_approx(SyncedSession.voice.get_player_volume({id}), 0.5)"
    ))?;
    for blocked in [true, false] {
        click_in_row(&mut ann, "bob", "Block")?;
        ann.until(&format!(
            "SyncedSession.moderation.is_player_blocked({id}) == {blocked}"
        ))?;
    }

    // The manual's script hides the panel, and must bring it back with the reason.
    let menu = CodeBlock::find("addons/synced_node/docs/safety_menu.md", "func toggle")?.code;
    let menu = menu.replace("Lobby3D", "Panel");
    bob.add_latency()?;
    bob.run(&format!("world.add_child(scripted(Node.new(), {menu:?}))"))?;
    click_in_row(&mut ann, "bob", "Kick")?;
    click(&mut ann, &["Cheating", "N", "O", "Ban", "Send"])?;
    bob.until(
        "SyncedSession.get_error_code() == 'banned' \
         and world.part('NoticeText').is_visible_in_tree() \
         and world.part('NoticeText').text.ends_with('Cheating: no')",
    )?;
    bob.run("world.get_node('Camera').position.x = 1")?;
    bob.until("world.get_node('Panel').position.is_equal_approx(Vector3(1, 0, -0.8))")?;
    click_in_row(&mut bob, "ann", "Report")?;
    click(&mut bob, &["Harassment", "Send"])?;
    bob.until("'has been sent' in world.part('Status').text")?;
    click(&mut bob, &["Dismiss"])?;
    bob.until("world.part('Menu').visible")?;

    ann.until("world.of('bob', 'Role').text == 'Gone'")?;
    click_in_row(&mut ann, "bob", "Report")?;
    click(&mut ann, &["Harassment", "Send"])?;
    ann.until("'has been sent' in world.part('Status').text")?;
    click_in_row(&mut ann, "bob", "Block")?;
    click_in_row(&mut ann, "bob", "Kick")?; // Now labeled Unban.

    for bot in bots {
        bot.leave()?;
    }
    click(&mut ann, &["Leave"])?;
    ann.until("world.part('Menu').visible")?;
    session.connect(&mut ann)?;
    ann.until("world.listed() == ['ann', 'bob']")?;
    click_in_row(&mut ann, "bob", "Block")?;
    ann.until("SyncedSession.moderation.get_blocked_players().is_empty()")?;
    session.connect(&mut bob)?;

    ann.until("world.of('bob', 'Role').text == ''")?;
    bob.run("SyncedSession.leave(); await SyncedSession.session_left")?;
    ann.until("world.of('bob', 'Kick').text == 'Ban'")?;
    click_in_row(&mut ann, "bob", "Kick")?;
    click(&mut ann, &["Send"])?;
    ann.until("world.of('bob', 'Kick').text == 'Unban'")?;
    bob.run(&format!(
        "SyncedSession.connect_to_server({:?})",
        session.server().url()
    ))?;
    bob.until("SyncedSession.get_error_code() == 'banned'")?;
    session.end([ann, bob])
}

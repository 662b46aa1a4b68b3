//! Text that a player has chosen, in the output for operators.

use synced_harness::bot::numbers::spawn_counter;
use synced_protocol::{
    mutation::{Access, Mutation},
    room::{RoomOptions, RoomProperty, RoomRequest, RoomValue},
    short_text::Role,
    value::Value,
};

use crate::{
    operating::ask,
    support::{
        api::Api,
        folder,
        joining::{in_room, join},
    },
};

const TEXT: &str = "\x1b[2J\x07\u{9b}\nEvil";

#[test]
fn commands_print_no_control_character_of_a_player_and_metrics_none_of_its_text() {
    let folder = folder("hostile_text");
    let (server, api) = Api::start(&folder, &[]);
    let text = || TEXT.to_owned();
    let mut config = in_room(RoomRequest::Create(Box::new(RoomOptions {
        name: text(),
        region: text(),
        properties: vec![RoomProperty {
            key: text(),
            value: RoomValue::Text(text()),
        }],
        ..RoomOptions::default()
    })));
    config.player_name = text();
    let mut player = join(server.invitation(), config).unwrap();
    let mut spawn = spawn_counter(player.new_node(), player.player(), 0);
    (spawn.name, spawn.parent.path, spawn.properties[0].path) = (text(), text(), text());
    spawn.properties[0].value = Value::String(text());
    spawn.policy.call = Access::Role(Role::new(TEXT));
    player.confirm(Mutation::Spawn(spawn)).unwrap();

    let metrics = api
        .send("GET", "/metrics", &[], "")
        .body_mut()
        .read_to_string()
        .unwrap();
    assert!(
        metrics.contains("synced_") && !metrics.contains("Evil"),
        "{metrics}"
    );
    let rooms = api.get("/v1/rooms");
    let code = rooms["rooms"][1]["code"].as_str().unwrap();
    // A player on the server's machine cannot be banned, and the error names that player.
    let (mut printed, _) = ask(
        &folder,
        &["players", "kick", "1", "--room", code, "--ban", "1m"],
    );
    assert!(printed.contains("Evil"), "{printed:?}");
    for command in [
        &["rooms"][..],
        &["status", "--players"],
        &["rooms", "state", "--room", code],
        &["rooms", "despawn", "1", "--room", code],
        &["players", "kick", "1", "--room", code],
        &["status"],
    ] {
        let (output, exit_code) = ask(&folder, command);
        assert_eq!(exit_code, Some(0), "{command:?}: {output:?}");
        printed += &output;
    }
    let has_controls = printed.contains(['\x1b', '\x07', '\u{9b}']) || printed.contains("\nEvil");
    assert!(printed.contains("Evil") && !has_controls, "{printed:?}");
    Api::stop(server);
}

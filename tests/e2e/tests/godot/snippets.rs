//! Every GDScript block of the manual is played with a round trip of 80 ms. The steps for those
//! that have no other test are in `tests/godot/snippets`.

use std::fs;

use synced_harness::{
    Failure, Outcome, code_blocks::CodeBlock, folder, lockstep::in_lockstep, quotes, server,
};

use crate::{attachments::play_with, testing::avatar_project};

const SOURCE: &str = "tests/godot/snippets";
const DOCS: &str = "addons/synced_node/docs";

/// The other blocks: the module that plays them, their page, and the texts by which it finds them.
const ELSEWHERE: &[(&str, &str, &[&str])] = &[
    ("avatars", "avatars", &["quick_start"]),
    (
        "avatars",
        "customizing_avatars",
        &["_on_mute_toggled", "add_hat"],
    ),
    ("avatars", "keep_score", &["extends Label3D"]),
    (
        "avatars",
        "local_network",
        &["get_invite_url", "connect_to_server"],
    ),
    ("avatars", "meet_in_a_room", &["join_or_create_room"]),
    ("avatars", "play_catch", &["extends RigidBody3D"]),
    ("avatars", "play_in_vr", &["use_xr"]),
    ("avatars", "spawn_and_call", &["func announce"]),
    ("carriers", "carriers", &["func host_over_enet"]),
    ("docs", "animations", &["var action", "func wave"]),
    ("docs", "calls", &["func cut"]),
    (
        "docs",
        "coming_from_multiplayer_synchronizer",
        &[
            "signal said",
            "func whisper",
            "build_wall",
            "func host_again",
        ],
    ),
    ("docs", "coming_from_netfox", &["move_and_slide"]),
    ("docs", "hands", &["func pick_up"]),
    ("docs", "levels_and_rounds", &["start_level", "rematch"]),
    (
        "docs",
        "moving_platforms",
        &["sin(seconds)", "func call_lift"],
    ),
    ("docs", "ownership", &["extends Sprite2D"]),
    ("docs", "physics", &["extends RigidBody3D"]),
    ("docs", "spawning", &["func drop_ball", "func add_crate"]),
    ("docs", "xr_tools", &["$Grabbable", "shown_right_hand"]),
    ("game_logic_guide", "game_servers", &["func fire"]),
    (
        "invitations",
        "invitations",
        &["join_friend", "from_command_line"],
    ),
    ("lobby", "safety_menu", &["func toggle"]),
    (
        "local_network",
        "local_network",
        &["search()", "host_for_friends()"],
    ),
    (
        "mods",
        "mods",
        &["notice", "host({mods", "play.example.org", "cards.elf"],
    ),
    ("next_session", "away", &["host_left"]),
    (
        "player_data",
        "player_data",
        &["func collect", "func reward"],
    ),
    ("quest_guide", "sign_in", &["func join_with"]),
    ("release_guide", "releases", &["extends Label"]),
    ("replay", "recording", &["replay.play"]),
    ("rooms", "clusters", &["server_changed"]),
    ("rooms", "networks", &["describe_connection"]),
    ("rooms", "rooms", &["func create", "func show_duels"]),
    (
        "testing",
        "testing",
        &["_test()", "menu.tscn", "crash(true)"],
    ),
    ("tokens", "tokens", &["connect_to_server(", "token_expired"]),
    (
        "vault_guide",
        "transactions_between_rooms",
        &[
            "var coins",
            "func move_coins",
            "func enter_portal",
            "transfer_to_room(sword",
        ],
    ),
    (
        "visibility_guide",
        "bandwidth_and_visibility",
        &["var cards", "func sit_down", "func pair"],
    ),
    (
        "voice",
        "voice",
        &["push_to_talk", "use_radio", "microphone_failed"],
    ),
    ("xr_trackers", "xr_trackers", &["add_hand"]),
];

fn play(script: &str, has_server: bool) -> Outcome {
    let mut options = vec!["--players=2".to_owned()];
    if has_server {
        options.push(format!("--server={}", server::program()?.display()));
        // The snippets' nodes are built by a script.
        options.push("--no-scene-rules".to_owned());
    }
    play_with(
        &avatar_project(&format!("snippets-{script}"))?,
        SOURCE,
        script,
        &options,
    )
}

#[test]
fn the_snippets_for_a_running_session_work_for_a_guest() -> Outcome {
    in_lockstep();
    play("playing", false)
}

#[test]
fn the_snippets_that_host_a_session_or_change_levels_work_for_a_guest() -> Outcome {
    in_lockstep();
    play("hosting", false)
}

#[test]
fn the_snippets_for_a_dedicated_server_work_for_a_guest() -> Outcome {
    in_lockstep();
    play("rooms", true)
}

/// The recipes are played from their index. A script for a store's SDK cannot run here.
#[test]
fn every_snippet_of_the_manual_is_played() -> Outcome {
    in_lockstep();
    let mut played = Vec::new();
    for (module, page, texts) in ELSEWHERE {
        let source = quotes::read(format!("tests/e2e/tests/godot/{module}.rs"))?;
        // A recording has no network.
        let slow = [
            "add_latency",
            "round_trip_msec = 80",
            "round-trip=80",
            "lagging(",
            "replay.",
        ];
        assert!(
            slow.iter().any(|text| source.contains(text)),
            "{module} adds no latency"
        );
        for text in *texts {
            assert!(source.contains(text), "{module} does not play {text}");
            played.push(CodeBlock::find(&format!("{DOCS}/{page}.md"), text)?.origin);
        }
    }
    let files = fs::read_dir(folder::repository().join(SOURCE)).map_err(Failure::of(SOURCE))?;
    for file in files.flatten() {
        for call in quotes::read(file.path())?.split("snippet(\"").skip(1) {
            let [page, _, text] = Vec::from_iter(call.splitn(4, '"').take(3))[..] else {
                return Err(Failure::new(format!(
                    "cannot read the call snippet(\"{call}"
                )));
            };
            played.push(CodeBlock::find(&format!("{DOCS}/{page}.md"), text)?.origin);
        }
    }
    let unplayed = Vec::from_iter(CodeBlock::all()?.into_iter().filter_map(|block| {
        let is_due = block.origin.starts_with(DOCS)
            && !block.origin.contains("/recipes/")
            && !block.code.contains("Engine.get_singleton(");
        (is_due && !played.contains(&block.origin)).then_some(block.origin)
    }));
    assert!(unplayed.is_empty(), "play these in {SOURCE}: {unplayed:#?}");
    Ok(())
}

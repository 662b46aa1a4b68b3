//! The rooms of a standalone server: `synced rooms`, several games, and tokens that name rooms.

use std::{assert_matches, fs, path::Path, thread, time::Duration};

use serde_json::{Value, json};
use synced_client::{SessionConfig, event::EndReason};
use synced_protocol::{
    control::PROTOCOL_VERSION,
    message::Refusal,
    room::{Password, RoomRefusal, RoomRequest},
};

use crate::{
    operating::ask,
    support::{
        folder,
        joining::{in_room, join, with_token, with_version},
        serve, stop,
    },
    tokens::token,
};

/// Runs a command that must succeed, and returns its output.
pub(crate) fn done(folder: &Path, command: &str) -> String {
    let (text, code) = ask(folder, &command.split(' ').collect::<Vec<_>>());
    assert_eq!(code, Some(0), "{command}: {text}");
    text.trim_end().to_owned()
}

pub(crate) fn by_code(code: &str, password: &str) -> RoomRequest {
    RoomRequest::Code {
        code: code.parse().unwrap(),
        password: Password(password.to_owned()),
    }
}

pub(crate) fn refused(refusal: RoomRefusal) -> Option<EndReason> {
    Some(EndReason::Refused(Refusal::Room(refusal)))
}

#[test]
fn a_closed_room_is_restored_with_its_code_and_settings() {
    let folder = folder("a_closed_room");
    let server = serve(&folder, &[]);
    let code = done(
        &folder,
        "rooms create --name Den --persistent --password pw --property level=3",
    );
    let _player = join(server.invitation(), in_room(by_code(&code, "pw"))).unwrap();
    let status = done(&folder, "status --players");
    assert!(
        status.contains("rooms: 1,") && status.lines().last().unwrap().contains(&code),
        "{status}"
    );
    assert_eq!(
        done(&folder, &format!("players kick Ann --room {code}")),
        "kicked: player 1 (Ann)"
    );
    assert!(done(&folder, "rooms").contains("password,persistent"));

    done(&folder, &format!("rooms backup den.backup --room {code}"));
    done(&folder, &format!("rooms close {code}"));
    assert_eq!(done(&folder, "rooms list --json"), "[]");
    let (text, exit) = ask(&folder, &["rooms", "restore", "den.backup"]);
    assert!(text.contains("--password") && exit == Some(3), "{text}");
    done(&folder, "rooms restore den.backup --password new");
    let again = ["rooms", "restore", "den.backup", "--password", "other"];
    assert!(ask(&folder, &again).0.contains("keeps its password"));
    stop(server);
    let rules = json!({"protocol": PROTOCOL_VERSION, "opened": [], "scenes": {}});
    fs::write(folder.join("rules.json"), rules.to_string()).unwrap();
    let report = done(&folder, "rooms check-update --scene-rules rules.json");
    assert_eq!(
        report.matches(&format!("room {code} (")).count(),
        1,
        "{report}"
    );

    let server = serve(&folder, &[]);
    let _player = join(server.invitation(), in_room(by_code(&code, "new"))).unwrap();
    let rooms: Value = serde_json::from_str(&done(&folder, "rooms list --json")).unwrap();
    assert_eq!(
        (&rooms[0]["name"], &rooms[0]["properties"]),
        (&json!("Den"), &json!({"level": 3}))
    );
    assert_eq!(rooms[0]["replicas"], 1, "a standalone server has one copy");
    // Player ids are not reused, so the id shows that the world is the saved one.
    assert_eq!(
        done(&folder, &format!("players kick Ann --room {code}")),
        "kicked: player 2 (Ann)"
    );
    stop(server);
}

#[test]
fn an_unloaded_room_comes_back_when_a_player_joins() {
    let flags = &["--config", "server.toml", "--world-dir", "world"];
    let folder = folder("an_unloaded_room");
    fs::write(folder.join("server.toml"), "rooms.unload_after_ms = 100").unwrap();
    let server = serve(&folder, flags);
    let code = done(&folder, "rooms create --persistent");
    for player in 1..=2 {
        let _player = join(server.invitation(), in_room(by_code(&code, ""))).unwrap();
        done(&folder, &format!("players kick {player} --room {code}"));
        let is_unloaded = |_| {
            thread::sleep(Duration::from_millis(50));
            done(&folder, "status").contains("0 are running")
        };
        assert!((0..400).any(is_unloaded));
    }
    stop(server);
}

#[test]
fn a_room_is_open_only_to_its_game_and_to_tokens_that_allow_it() {
    let folder = folder("games_and_tokens");
    fs::write(
        folder.join("server.toml"),
        "[[games]]\nname = \"cups\"\nversion = \"2\"",
    )
    .unwrap();
    let any = token(&folder, &["--player", "anna"]);
    let guest = token(&folder, &["--player", "ben", "--room", "BBBBBB"]);
    let builder = token(
        &folder,
        &["--player", "cleo", "--room", "BBBBBB", "--create-rooms"],
    );
    let server = serve(
        &folder,
        &[
            "--config",
            "server.toml",
            "--tokens",
            "synced-tokens/public.pem",
        ],
    );
    done(&folder, "rooms create --code BBBBBB");
    done(
        &folder,
        "rooms create --code CCCCCC --game cups --game-version 2",
    );
    let end_of = |version, token: &str, room| {
        let (game, token) = (with_version(version).game, with_token(token).token);
        let config = SessionConfig {
            game,
            token,
            ..in_room(room)
        };
        join(server.invitation(), config).err()
    };
    let create = || RoomRequest::Create(Box::default());
    for (version, token, room, expected) in [
        ("", &guest, by_code("BBBBBB", ""), None),
        (
            "2",
            &guest,
            by_code("CCCCCC", ""),
            refused(RoomRefusal::NotAllowed),
        ),
        ("", &guest, create(), refused(RoomRefusal::NotAllowed)),
        ("", &builder, create(), None),
        ("2", &any, by_code("CCCCCC", ""), None),
    ] {
        assert_eq!(end_of(version, token, room.clone()), expected, "{room:?}");
    }
    let end = end_of("", &any, by_code("CCCCCC", ""));
    assert_matches!(end, Some(EndReason::Refused(_)));
    stop(server);
}

#[test]
fn a_restored_copy_gets_neither_the_name_nor_the_players_of_the_original() {
    let folder = folder("a_restored_copy");
    let server = serve(&folder, &["--world-dir", "world"]);
    let code = done(&folder, "rooms create --name Class --persistent --public");
    done(&folder, &format!("rooms backup class.backup --room {code}"));
    done(&folder, "rooms restore class.backup --room ZZZZZZ");
    let settings = |code: &str| {
        let rooms: Vec<Value> = serde_json::from_str(&done(&folder, "rooms list --json")).unwrap();
        let room = rooms.iter().find(|room| room["code"] == code).unwrap();
        json!([room["name"], room["public"]])
    };
    assert_eq!(settings(&code), json!(["Class", true]));
    assert_eq!(settings("ZZZZZZ"), json!(["", false]));

    // A room that was closed does not take the name from its successor either.
    done(&folder, &format!("rooms close {code}"));
    let successor = done(&folder, "rooms create --name Class --persistent --public");
    done(&folder, "rooms restore class.backup");
    assert_eq!(settings(&successor), json!(["Class", true]));
    assert_eq!(settings(&code), json!(["", false]));
    stop(server);
}

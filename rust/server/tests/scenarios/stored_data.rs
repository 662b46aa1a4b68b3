//! The commands that show, correct and delete saved data.

use std::{fs, thread, time::Duration};

use serde_json::{Value as Json, json};
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Lane, Mutation, Origin, ParentRef, Policy, PropertySpec, Spawn},
    room::{Password, RoomRequest},
    value::Value,
};

use crate::{
    operating::ask,
    rooms::done,
    setting_time::shift,
    support::{
        folder,
        joining::{in_room, join},
        log, serve, stop,
    },
};

const ANN: &str = "471247b2ec8de993b0b7d2a3359705a5";

fn scoreboard() -> Mutation {
    let scores = [ANN, "bob"].map(|key| (Value::String(key.to_owned()), Value::Int(1)));
    Mutation::Spawn(Spawn {
        node: NodeId::derived(NodeId::ROOT, "Main/Board/SyncedNode"),
        origin: Origin::Authored,
        parent: ParentRef {
            anchor: NodeId::ROOT,
            path: "Main".to_owned(),
        },
        name: "Board".to_owned(),
        policy: Policy::default(),
        owner: PlayerId::SERVER,
        properties: vec![PropertySpec {
            path: ".:scores".to_owned(),
            lane: Lane::Confirmed,
            value: Value::Dictionary(scores.into()),
        }],
    })
}

#[test]
fn the_data_of_an_identity_is_corrected_exported_and_deleted_in_all_rooms() {
    let folder = folder("stored_data");
    let run = |command: &str| {
        let (text, code) = ask(&folder, &Vec::from_iter(command.split(' ')));
        assert_eq!(code, Some(0), "{command}: {text}");
        text
    };
    let export = || {
        let rooms: Vec<Json> =
            serde_json::from_str(&run(&format!("players export-data {ANN}"))).unwrap();
        Json::from_iter(
            rooms
                .iter()
                .map(|room| json!([room["room"], room["entries"][0]["value"]])),
        )
    };
    let server = serve(&folder, &["--world-dir", "world"]);
    run("rooms create --persistent --code BBBBBB");
    run(&format!(
        "rooms create --persistent --code CCCCCC --name home-{ANN}"
    ));
    let by_code = RoomRequest::Code {
        code: "BBBBBB".parse().unwrap(),
        password: Password::default(),
    };
    let players = [RoomRequest::Default, by_code].map(|room| {
        let mut player = join(server.invitation(), in_room(room)).unwrap();
        player.confirm(scoreboard()).unwrap();
        player
    });
    let rooms = run("rooms");
    assert!(
        ["1 kB", " now ", " never "]
            .iter()
            .all(|text| rooms.contains(text)),
        "{rooms}"
    );
    drop(players);

    run(&format!(
        "rooms set Main/Board scores -5 --key {ANN} --room BBBBBB"
    ));
    assert_eq!(
        export(),
        json!([["BBBBBB", -5], ["CCCCCC", null], ["default", 1]])
    );
    assert_eq!(ask(&folder, &["players", "delete-data", "b"]).1, Some(2));
    let report = run(&format!("players delete-data {ANN}"));
    assert!(
        report.contains("room default: deleted Main/Board scores")
            && report.contains("room CCCCCC: kept"),
        "{report}"
    );
    stop(server);

    let server = serve(&folder, &["--world-dir", "world"]);
    assert_eq!(export(), json!([["CCCCCC", null]]));
    assert!(run("rooms state --room BBBBBB").contains("bob"));
    stop(server);
}

#[test]
fn an_idle_server_closes_a_saved_room_that_has_expired() {
    let folder = folder("expiry");
    let settings = "world_dir = 'world'\nrooms = { unload_after_ms = 100, expire_after = '1d' }";
    fs::write(folder.join("server.toml"), settings).unwrap();
    // A downtime counts only if it is shorter than a day, so the day passes in two.
    for command in ["rooms create --persistent", "maintenance announce --in 10m"] {
        let server = serve(&folder, &["--config", "server.toml"]);
        done(&folder, command);
        assert!(!ask(&folder, &["rooms"]).0.contains("no rooms"));
        stop(server);
        shift(&folder.join("world"), -13 * 3_600_000_000);
    }
    let server = serve(&folder, &["--config", "server.toml"]);
    assert!(log(&folder).contains("deletes the persistent rooms without a visit since 20"));
    // The log is read first, because a request could wake the server.
    let is_closed = |_| {
        thread::sleep(Duration::from_millis(100));
        log(&folder).contains("has had no visit") && ask(&folder, &["rooms"]).0.contains("no rooms")
    };
    assert!((0..600).any(is_closed), "{}", log(&folder));
    stop(server);
}

#[test]
fn an_expiry_of_minutes_is_refused_with_the_unit_for_months() {
    let folder = folder("expiry-typo");
    for key in ["expire_after", "expire_records_after"] {
        fs::write(folder.join("server.toml"), format!("rooms.{key} = '6m'")).unwrap();
        let (error, code) = ask(
            &folder,
            &["serve", "--game", "cups", "--config", "server.toml"],
        );
        assert!(
            code != Some(0) && error.contains(key) && error.contains("mo = months"),
            "{error}"
        );
    }
}

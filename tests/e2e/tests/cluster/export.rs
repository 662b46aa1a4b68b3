//! The export of events, to a real Redis and to files, and the API's stream of the same events.

use std::{
    collections::BTreeSet,
    fs,
    io::{BufRead, BufReader},
    path::Path,
    process::Command,
};

use redis::Commands;
use serde_json::{Value as Json, json};
use synced_e2e::{browser::Browser, redis::Redis};
use synced_harness::{
    Failure, Outcome,
    bot::{Bot, spawn::spawn_own},
    cluster::SyncedCluster,
    code_blocks::CodeBlock,
    folder,
    process::Process,
    terminal,
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Lane, Mutation, Spawn},
    room::RoomRequest,
    value::Value,
};
use synced_testbed::builders::{below, property, set, steps};

use crate::{CLUSTER_COMMAND_TIME, GAME, all_caught_up, follower, options, start_workload, until};

const PAGE: &str = "addons/synced_node/docs/events.md";
const DOCUMENTED_GAME: (&str, &str) = ("My game", "");

#[test]
fn no_event_is_missing_or_doubled_after_redis_and_the_leader_were_killed() -> Outcome {
    kill_redis_and_the_leader(3)
}

#[test]
#[ignore = "takes a minute"]
fn no_event_is_missing_or_doubled_after_twenty_kills_of_each() -> Outcome {
    kill_redis_and_the_leader(20)
}

fn kill_redis_and_the_leader(rounds: u32) -> Outcome {
    let folder = folder::fresh(&format!("cluster-export-{rounds}"))?;
    let mut redis = Redis::start(&folder)?;
    let options = options()
        .servers(3)
        .set("export_redis", redis.url())
        .set("api_listen", "127.0.0.1:0");
    let mut cluster = SyncedCluster::create(&folder, &options)?;
    let events_dir = |server: u16| folder.join(format!("events-{server}"));
    let run = |cluster: &mut SyncedCluster, server| {
        let mut command = cluster.serve(server);
        command.arg("--export-dir").arg(events_dir(server));
        cluster.run_with(server, command)
    };
    (1..=3).try_for_each(|server| run(&mut cluster, server))?;
    let workload = start_workload(&cluster)?;
    let mut ann = join(cluster.url(), GAME, "Ann")?;
    for round in 0..rounds {
        build(&mut ann, round)?;
        let leader = cluster.leader()?;
        cluster.kill(leader)?;
        run(&mut cluster, leader)?;
        all_caught_up(&mut cluster, &[1, 2, 3])?;
        // Each leader exports, and Redis dies while it does.
        let cursor = || redis.with(|redis| redis.get::<_, Option<String>>("synced:default:cursor"));
        let before = cursor()?;
        until("the export goes on", || Ok(cursor()? != before))?;
        redis.restart()?;
    }
    let history = workload.end()?;

    // A follower passes the request on to the leader.
    let asked = follower(&mut cluster)?;
    let token = cluster.run_command(&["token", "api"])?;
    let api = Api::of(cluster.process(asked)?, &token)?;
    until("the workload's players have left", || {
        Ok(api.state("default")?["players"].as_array().unwrap().len() == 1)
    })?;
    let state = api.state("default")?;
    assert_eq!(
        state["nodes"].as_array().unwrap().len(),
        2 * rounds as usize
    );
    until("the read model equals the room", || {
        Ok(redis.read_model("default")? == state)
    })?;

    let first = api.open("/v1/rooms/default/events")?.lines().next();
    assert!(first.unwrap().unwrap().contains("syncednode.snapshot"));

    let events = redis.events("default")?;
    assert_eq!(snapshots(&events), ["start"]);
    let ids: BTreeSet<_> = events.iter().map(|event| event["id"].as_str()).collect();
    assert_eq!(ids.len(), events.len());
    let numbers = changes(&events).filter(|change| change["property"] == "number");
    let numbers: Vec<_> = numbers
        .map(|change| change["value"].as_i64().unwrap())
        .collect();
    assert!(
        numbers == Vec::from_iter(1..=history.written()),
        "the stream has {numbers:?}"
    );
    for server in 1..=3 {
        until("the files equal the stream", || {
            Ok(lines(&events_dir(server), "default") == events)
        })?;
    }
    cluster.end()
}

#[test]
fn the_export_follows_a_failover_and_writes_what_the_new_primary_has_missed() -> Outcome {
    let folder = folder::fresh("export-failover")?;
    let mut primary = Redis::start(&folder)?;
    let mut replica = Redis::start(&folder::fresh("export-failover-replica")?)?;
    replica.follow(Some(&primary))?;
    let (_server, url, api) = serve(&folder, &primary, "--export-redis")?;
    let mut ann = join(&url, DOCUMENTED_GAME, "Ann")?;
    let is_complete = |redis: &Redis| {
        until("the read model equals the room", || {
            Ok(redis.read_model("default")? == api.state("default")?)
        })
    };
    build(&mut ann, 0)?;
    is_complete(&replica)?;

    replica.follow(None)?;
    build(&mut ann, 1)?;
    is_complete(&primary)?;
    let written = primary.events("default")?;
    assert!(replica.events("default")?.len() < written.len());
    replica.take_address(&mut primary)?;
    primary.follow(Some(&replica))?;
    // No further event is needed for the export to notice.
    is_complete(&replica)?;
    assert_eq!(replica.events("default")?, written);

    build(&mut ann, 2)?;
    is_complete(&replica)?;
    assert_eq!(snapshots(&replica.events("default")?), ["start"]);
    Ok(())
}

#[test]
fn a_frozen_redis_delays_no_commit_and_a_long_outage_ends_in_a_snapshot() -> Outcome {
    let folder = folder::fresh("export-outage")?;
    let mut redis = Redis::start(&folder)?;
    let (mut server, url, api) = serve(&folder, &redis, "--export-redis")?;
    let mut ann = join(&url, DOCUMENTED_GAME, "Ann")?;
    (0..2).try_for_each(|round| build(&mut ann, round))?;
    until("the read model equals the room", || {
        Ok(redis.read_model("default")? == api.state("default")?)
    })?;

    redis.process()?.freeze()?;
    let gone = Mutation::Despawn {
        node: NodeId::spawned(ann.player(), 2),
    };
    ann.confirm(gone)?;
    (2..80).try_for_each(|round| build(&mut ann, round))?;
    redis.restart()?;
    let state = api.state("default")?;
    until("the read model equals the room", || {
        Ok(redis.read_model("default")? == state)
    })?;
    assert_eq!(snapshots(&redis.events("default")?), ["start", "gap"]);
    server.wait_for_line("the warning", CLUSTER_COMMAND_TIME, |line| {
        line.contains("has restarted from a snapshot").then_some(())
    })?;
    assert!(
        api.get("/metrics")?
            .contains("synced_export_gaps_total{sink=\"redis\"} 1")
    );

    // A Redis that has lost everything is filled again, although the room is idle.
    redis.process()?.kill()?;
    fs::remove_dir_all(folder.join("appendonlydir")).unwrap();
    redis.restart()?;
    until("the read model is back", || {
        Ok(redis.read_model("default")? == state)
    })
}

#[test]
fn a_room_has_the_same_events_in_files_and_on_the_stream_until_it_closes() -> Outcome {
    let folder = folder::fresh("export-room")?;
    let redis = Redis::start(&folder)?;
    let (_server, url, api) = serve(&folder, &redis, "--export-dir")?;
    let rooms = |arguments: &str| {
        let status = terminal::shell(&folder, &format!("synced rooms {arguments}"))?
            .status()
            .unwrap();
        assert!(status.success(), "{arguments}");
        Outcome::Ok(())
    };
    rooms("create --code KWDMXB")?;
    let stream = api.open("/v1/rooms/kwdmxb/events")?;
    let mut config = Bot::config(DOCUMENTED_GAME.0, DOCUMENTED_GAME.1, "Ann");
    config.room = RoomRequest::Code {
        code: "KWDMXB".parse().unwrap(),
        password: Default::default(),
    };
    let mut ann = Bot::join(&url, config)?;
    build(&mut ann, 0)?;
    until("Redis has the room", || {
        Ok(redis.read_model("KWDMXB")? == api.state("KWDMXB")?)
    })?;
    rooms("close KWDMXB")?;

    let streamed = stream
        .lines()
        .map(Result::unwrap)
        .filter_map(|line| serde_json::from_str(line.strip_prefix("data: ")?).ok());
    let streamed: Vec<Json> = streamed.collect();
    assert_eq!(streamed.last().unwrap()["type"], "syncednode.closed");
    assert_eq!(
        changes(&streamed)
            .filter(|change| change["op"] == "spawn")
            .count(),
        3
    );
    until("the files have all events", || {
        Ok(lines(&folder.join("events"), "KWDMXB").get(1..) == Some(&streamed[1..]))
    })?;
    until("Redis has all events", || {
        Ok(redis.events("KWDMXB")?[1..] == streamed[1..])
    })?;
    assert_eq!(
        redis.read_model("KWDMXB")?,
        json!({"players": [], "nodes": []})
    );
    assert!(!redis.with(|redis| redis.sismember::<_, _, bool>("synced:rooms", "KWDMXB"))?);
    Ok(())
}

#[test]
fn the_example_page_shows_a_live_leaderboard_from_redis_alone() -> Outcome {
    let folder = folder::fresh("export-leaderboard")?;
    let redis = Redis::start(&folder)?;
    let (mut server, url, _) = serve(&folder, &redis, "--export-redis")?;
    let [mut ann, mut ben] = [
        join(&url, DOCUMENTED_GAME, "Ann")?,
        join(&url, DOCUMENTED_GAME, "<i>Ben</i>")?,
    ];
    for (player, score) in [(&mut ann, 5), (&mut ben, 3)] {
        let scored = vec![property(".:score", Lane::Confirmed, Value::Int(score))];
        player.confirm(Mutation::Spawn(spawn_own(
            NodeId::spawned(player.player(), 1),
            player.player(),
            "Score",
            scored,
        )))?;
    }
    let example = CodeBlock::in_language(PAGE, "sh", "leaderboard.py")?
        .code
        .replace("redis://localhost", &redis.url());
    let mut command = Command::new(redis.python());
    command
        .current_dir(folder::repository().join("rust/server"))
        .args(example.split_whitespace().skip(1))
        .args(["--port", "0"]);
    let mut page = Process::spawn("leaderboard.py", &mut command, &folder.join("page.log"))?;
    let mut browser = Browser::start(&folder, &[])?;
    browser.open(&page.printed("leaderboard ")?)?;
    browser.until_text("ol", "Ann\n5\n<i>Ben</i>\n3")?;
    let score = set(
        NodeId::spawned(ben.player(), 1),
        PropertyId(0),
        Value::Int(9),
    );
    ben.confirm(score)?;
    browser.until_text("ol", "<i>Ben</i>\n9\nAnn\n5")?;

    server.kill()?;
    browser.open(&page.printed("leaderboard ")?)?;
    browser.until_text("ol", "<i>Ben</i>\n9\nAnn\n5")
}

/// Runs the page's command with this flag, with a short history, and with Redis in any case.
/// Returns the server, its invitation and its API.
fn serve(folder: &Path, redis: &Redis, flag: &str) -> Outcome<(Process, String, Api)> {
    let documented = CodeBlock::in_language(PAGE, "sh", flag)?
        .code
        .replace("redis://localhost", &redis.url());
    let mut command = terminal::shell(folder, &format!("exec {} --dashboard", documented.trim()))?;
    command.envs([
        ("SYNCED_LISTEN", "127.0.0.1:0"),
        ("SYNCED_API_LISTEN", "127.0.0.1:0"),
        ("SYNCED_EXPORT_HISTORY_BYTES", "10000"),
        ("SYNCED_EXPORT_REDIS", &redis.url()),
    ]);
    let mut server = Process::spawn("synced serve", &mut command, &folder.join("server.log"))?;
    let (url, dashboard) = (server.printed("invite ")?, server.printed("dashboard ")?);
    let api = Api::of(&mut server, dashboard.rsplit('=').next().unwrap())?;
    Ok((server, url, api))
}

struct Api {
    url: String,
    authorization: String,
}

impl Api {
    fn of(server: &mut Process, token: &str) -> Outcome<Self> {
        Ok(Self {
            url: server.printed("api ")?,
            authorization: format!("Bearer {}", token.trim()),
        })
    }

    fn open(&self, path: &str) -> Outcome<impl BufRead + use<>> {
        let request =
            ureq::get(format!("{}{path}", self.url)).header("authorization", &self.authorization);
        let response = request
            .config()
            .proxy(None)
            .timeout_global(Some(CLUSTER_COMMAND_TIME))
            .build()
            .call();
        let response = response.map_err(|error| Failure::new(format!("{path}: {error}")))?;
        Ok(BufReader::new(response.into_body().into_reader()))
    }

    fn get(&self, path: &str) -> Outcome<String> {
        std::io::read_to_string(self.open(path)?).map_err(Failure::of(path))
    }

    /// Returns the part of a room's state that the read model has.
    fn state(&self, room: &str) -> Outcome<Json> {
        let mut text = String::new();
        // The request fails while a busy machine makes the servers elect another leader.
        until("the API answers", || {
            Ok(self
                .get(&format!("/v1/rooms/{room}/state"))
                .map(|state| text = state)
                .is_ok())
        })?;
        let mut state: Json = serde_json::from_str(&text).unwrap();
        for node in state["nodes"].as_array_mut().unwrap() {
            node.as_object_mut().unwrap().remove("spawned");
        }
        Ok(json!({"players": state["players"], "nodes": state["nodes"]}))
    }
}

fn join(url: &str, (game, version): (&str, &str), name: &str) -> Outcome<Bot> {
    Bot::join(url, Bot::config(game, version, name))
}

/// Spawns three nodes, moves one with its child, and despawns its first parent.
fn build(player: &mut Bot, round: u32) -> Outcome {
    let owner = player.player();
    let [table, chest, coin] = [1, 2, 3].map(|number| NodeId::spawned(owner, 3 * round + number));
    let spawn = |node, name: &str, parent| {
        let properties = vec![property(".:gold", Lane::Confirmed, Value::Int(0))];
        Mutation::Spawn(Spawn {
            parent,
            ..spawn_own(node, owner, &format!("{name}{round}"), properties)
        })
    };
    player.confirm(steps([
        spawn(table, "Table", below(NodeId::ROOT, "Main")),
        spawn(chest, "Chest", below(table, "")),
        spawn(coin, "Coin", below(chest, "Lid")),
    ]))?;
    player.confirm(steps([
        set(chest, PropertyId(0), Value::Int(round.into())),
        Mutation::Reparent {
            node: chest,
            parent: below(NodeId::ROOT, "Cellar"),
        },
        Mutation::Despawn { node: table },
    ]))?;
    Ok(())
}

/// Returns the complete events in a room's first file.
fn lines(events_dir: &Path, room: &str) -> Vec<Json> {
    let text = fs::read_to_string(events_dir.join(room).join("00000001.jsonl")).unwrap_or_default();
    text.split_inclusive('\n')
        .filter(|line| line.ends_with('\n'))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

fn snapshots(events: &[Json]) -> Vec<&str> {
    events
        .iter()
        .filter_map(|event| event["data"]["reason"].as_str())
        .collect()
}

fn changes(events: &[Json]) -> impl Iterator<Item = &Json> {
    events
        .iter()
        .filter_map(|event| event["data"]["changes"].as_array())
        .flatten()
}

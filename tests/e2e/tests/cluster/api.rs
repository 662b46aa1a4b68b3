//! The HTTP API of a cluster, over HTTP/3 on the port for players.

use std::{
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use synced_api::{
    Client, ClientError,
    limits::{ANONYMOUS_STREAM_BYTES_MAX, BODY_BYTES_MAX},
};
use synced_harness::{Outcome, bot::Bot, cluster::SyncedCluster, folder};
use synced_protocol::room::{Password, RoomRequest};
use synced_transport::{
    cluster::{Credentials, OPERATOR_FILES, SERVER_FILES},
    http::{connect, describe_close},
    limits::STREAM_WINDOW_BYTES,
};
use tokio::runtime::{Builder, Runtime};
use ureq::http::Request;

use crate::{CLUSTER_COMMAND_TIME, GAME, options};

/// Calls the ports for players. They ask for no certificate, so the credentials only verify the
/// servers.
struct Api {
    runtime: Runtime,
    credentials: Credentials,
    addresses: Vec<String>,
    token: String,
}

impl Api {
    fn start(test: &str, servers: u16) -> Outcome<(SyncedCluster, Self)> {
        let options = options().servers(servers).set("api_public", true);
        let cluster = SyncedCluster::start(&folder::fresh(test)?, &options)?;
        let hosts = cluster
            .url()
            .trim_start_matches("synced://")
            .split('#')
            .next();
        let api = Self {
            runtime: Builder::new_current_thread().enable_all().build().unwrap(),
            credentials: Credentials::load(cluster.directory(), OPERATOR_FILES).unwrap(),
            addresses: hosts.unwrap().split(',').map(str::to_owned).collect(),
            token: cluster.run_command(&["token", "api"])?.trim().to_owned(),
        };
        Ok((cluster, api))
    }

    /// Returns the status, and the response or its error message.
    fn call(&self, server: usize, request: &str, body: &Value) -> (u16, Value) {
        let (method, path) = request.split_once(' ').unwrap();
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header("authorization", format!("Bearer {}", self.token))
            .header("idempotency-key", "match 1")
            .body(body.to_string().into());
        let client = Client::new(self.credentials.clone(), CLUSTER_COMMAND_TIME);
        let response = client.call(
            &self.addresses[server - 1],
            request.unwrap(),
            CLUSTER_COMMAND_TIME,
        );
        match self.runtime.block_on(response) {
            Ok((status, json)) => (status.as_u16(), json),
            Err(ClientError::Status { status, message }) => (status.as_u16(), message.into()),
            Err(error) => (0, error.to_string().into()),
        }
    }

    /// Repeats a request until it succeeds with a response that is `wanted`.
    fn until(
        &self,
        server: usize,
        request: &str,
        body: &Value,
        wanted: impl Fn(&Value) -> bool,
    ) -> Value {
        let start = Instant::now();
        loop {
            let (status, json) = self.call(server, request, body);
            if (200..300).contains(&status) && wanted(&json) {
                return json;
            }
            assert!(
                start.elapsed() < CLUSTER_COMMAND_TIME,
                "{request}: {status} {json}"
            );
            thread::sleep(std::time::Duration::from_millis(50));
        }
    }
}

#[test]
fn any_server_answers_for_the_whole_cluster() -> Outcome {
    let (mut cluster, api) = Api::start("cluster-api", 3)?;
    let (none, any) = (json!({}), |_: &Value| true);
    let new = json!({"replicas": 1, "persistent": true});
    let [code, again] =
        [1, 2].map(|server| api.until(server, "POST /v1/rooms", &new, any)["code"].take());
    assert_eq!(code, again);
    let code = code.as_str().unwrap();
    let room = format!("/v1/rooms/{code}");
    api.until(
        1,
        &format!("POST {room}/move"),
        &json!({"to": [3]}),
        |answer| answer["servers"] == json!([3]),
    );
    let mut config = Bot::config(GAME.0, GAME.1, "Ann");
    config.room = RoomRequest::Code {
        code: code.parse().unwrap(),
        password: Password::default(),
    };
    let _player = Bot::join(cluster.url(), config)?;

    // Server 1 has no replica of the room.
    api.until(1, &format!("GET {room}"), &none, |answer| {
        answer["leader"] == 3 && answer["players"] == 1
    });
    api.until(1, "GET /v1/players", &none, |answer| {
        answer["players"][0]["server"] == 3 && answer["players"][0]["room"] == code
    });
    api.until(1, &format!("POST {room}/backup"), &none, |answer| {
        answer["room"]["code"] == code
    });
    let ban = json!({"who": {"address": "192.0.2.1"}, "ban_s": 600});
    api.until(1, "POST /v1/kick", &ban, |answer| {
        answer["failures"] == json!([])
    });
    api.until(2, "GET /v1/server", &none, |answer| {
        answer["bans"][0]["who"] == "192.0.2.1"
    });

    cluster.kill(2)?;
    api.until(1, "GET /v1/servers", &none, |answer| {
        let servers = &answer["servers"];
        servers[1]["error"].is_string() && servers[2]["status"]["server"]["served"] == 1
    });
    api.until(1, "GET /v1/players", &none, |answer| {
        answer["failures"][0]["server"] == 2
    });
    cluster.run(2)?;
    api.until(1, "GET /v1/players", &none, |answer| {
        answer["failures"] == json!([])
    });
    api.until(2, &format!("DELETE {room}"), &none, any);
    assert_eq!(api.call(2, &format!("GET {room}"), &none).0, 404);
    cluster.end()
}

#[test]
fn a_strangers_frame_is_limited_in_size_and_in_pieces() -> Outcome {
    let (cluster, api) = Api::start("cluster-api-pieces", 1)?;
    let attack = async |pieces, bytes| {
        let connection = connect(&api.addresses[0], &api.credentials, CLUSTER_COMMAND_TIME);
        let connection = connection.await.unwrap();
        let mut control = connection.open_uni().await.unwrap();
        // The control stream, and a SETTINGS frame of 64 KiB.
        control.write_all(&[0, 0x04, 0x80, 1, 0, 0]).await.unwrap();
        for _ in 0..pieces {
            if control.write_all(&vec![0x21; bytes]).await.is_ok() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        }
        connection.closed().await;
        describe_close(&connection).unwrap()
    };
    for (pieces, bytes) in [
        (ANONYMOUS_STREAM_BYTES_MAX / 8, 1),
        (1, ANONYMOUS_STREAM_BYTES_MAX),
    ] {
        let reason = api.runtime.block_on(attack(pieces, bytes));
        assert_eq!(reason, "too much data without a token");
    }
    assert_eq!(api.call(1, "GET /v1/server", &json!({})).0, 200);
    cluster.end()
}

#[test]
fn a_kick_denies_no_player_whose_server_is_unreachable() -> Outcome {
    let (mut cluster, api) = Api::start("cluster-api-kick", 3)?;
    let new = json!({"replicas": 1, "persistent": true});
    let code = api.until(1, "POST /v1/rooms", &new, |_| true)["code"].take();
    let request = format!("POST /v1/rooms/{}/move", code.as_str().unwrap());
    api.until(1, &request, &json!({"to": [3]}), |answer| {
        answer["servers"] == json!([3])
    });
    cluster.kill(3)?;
    let kick = json!({"who": {"name": "Ann"}, "room": code});
    let (status, message) = api.call(1, "POST /v1/kick", &kick);
    assert_eq!(status, 503, "{message}");
    assert!(
        message.to_string().contains("does not respond"),
        "{message}"
    );
    cluster.end()
}

#[test]
fn a_removed_server_loses_its_open_connection_to_the_api() -> Outcome {
    let (mut cluster, _) = Api::start("cluster-api-removed", 3)?;
    cluster.leader()?;
    let credentials = Credentials::load(&cluster.folder(3), SERVER_FILES).unwrap();
    let address = cluster.peer_address(1)?.to_string();
    // Its thread keeps the connection alive during the command.
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap();
    let connection = runtime
        .block_on(connect(&address, &credentials, CLUSTER_COMMAND_TIME))
        .unwrap();
    cluster.run_command(&["cluster", "remove", "--server", "2,3"])?;
    let reason = cluster.until("the connection is closed", |_| describe_close(&connection))?;
    assert!(reason.contains("not a member"), "{reason}");
    Ok(())
}

#[test]
fn the_port_for_players_needs_a_token_and_ends_an_endless_frame() -> Outcome {
    let (cluster, mut api) = Api::start("cluster-api-strangers", 1)?;
    api.runtime.block_on(async {
        let connection = connect(&api.addresses[0], &api.credentials, CLUSTER_COMMAND_TIME);
        let connection = connection.await.unwrap();
        let (mut stream, _response) = connection.open_bi().await.unwrap();
        // A HEADERS frame of 1 MiB, the largest that h3 itself accepts.
        stream.write_all(&[0x01, 0x80, 0x10, 0, 0]).await.unwrap();
        let endless = vec![0; STREAM_WINDOW_BYTES as usize];
        assert!(stream.write_all(&endless).await.is_err());
        assert_eq!(
            describe_close(&connection).unwrap(),
            "too much data without a token"
        );
    });
    // With its headers, this request exceeds the window that a stranger gets.
    let large = json!("x".repeat(BODY_BYTES_MAX - 2));
    assert_eq!(api.call(1, "POST /v1/kick", &large).0, 400);
    assert_eq!(api.call(1, "GET /v1/server", &json!({})).0, 200);
    api.token.clear();
    assert_eq!(api.call(1, "GET /v1/server", &json!({})).0, 401);
    cluster.end()
}

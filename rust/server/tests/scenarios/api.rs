//! The HTTP API of a standalone server.

use std::{
    collections::BTreeSet,
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::TcpStream,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
};

use serde_json::{Value, json};
use synced_api::limits;
use synced_harness::server::SyncedServer;

use crate::{
    operating::ask,
    support::{
        api::Api,
        error_text, folder,
        joining::{ann, join},
        openapi, run, serve, serve_by, stop, synced,
    },
};

const GUIDE: &str = include_str!("../../../../addons/synced_node/docs/http_api.md");

/// Returns the method and path of each operation that needs a token.
fn operations(description: &Value) -> BTreeSet<(String, String)> {
    let paths = description["paths"].as_object().unwrap().iter();
    let operations = paths.flat_map(|(path, item)| {
        let guarded = item
            .as_object()
            .unwrap()
            .iter()
            .filter(|(_, operation)| operation["security"].is_array());
        guarded.map(|(method, _)| (method.to_uppercase(), path.clone()))
    });
    operations.collect()
}

fn example(path: &str) -> String {
    path.replace("{room}", "default")
        .replace("{server}", "1")
        .replace("{report}", "0")
        .replace("{identity}", &"a".repeat(32))
}

#[test]
fn without_the_right_token_a_request_reveals_and_changes_nothing() {
    let folder = folder("api_tokens");
    let (server, api) = Api::start(&folder, &[]);
    let reader = api.with_token(&ask(&folder, &["token", "api", "--read-only"]).0);
    let mut requests = operations(&reader.get("/v1/openapi.json"));
    let internal = [("GET", "/internal/tokens"), ("POST", "/internal/request")];
    let others = [
        ("GET", "/v1/openapi.json"),
        ("GET", "/v1/nothing"),
        ("OPTIONS", "/v1/rooms"),
        ("GET", "//v1/rooms"),
        ("GET", "/health/../v1/rooms"),
        ("GET", "/health;/v1/rooms"),
        ("GET", "/assets/../v1/rooms"),
        ("GET", "/assets/%2e%2e/v1/rooms"),
        ("GET", "/assets/..%2fapi.key"),
        ("GET", &format!("/v1/rooms?token={}", api.token)),
    ];
    requests.extend(
        others
            .iter()
            .chain(&internal)
            .map(|(a, b)| (a.to_string(), b.to_string())),
    );

    let mut responses = BTreeSet::new();
    let claims = [
        ("origin", "https://example.org"),
        ("cookie", &format!("token={}", api.token)),
        ("x-forwarded-for", "127.0.0.1"),
        ("synced-read-only", "1"),
    ];
    let similar = [
        &api.token[1..],
        &api.token[..api.token.len() - 1],
        &format!("{}0", api.token),
        &api.token.to_uppercase(),
    ];
    for ((method, path), token) in requests.iter().zip(similar.iter().cycle()) {
        for stranger in [api.with_token(""), api.with_token(token)] {
            let mut response = stranger.send(method, &example(path), &claims, "");
            response.headers_mut().remove("date");
            let body = response.body_mut().read_to_string().unwrap();
            responses.insert(format!(
                "{} {:?} {body}",
                response.status(),
                response.headers()
            ));
        }
        if method != "GET" {
            assert_eq!(reader.call(method, &example(path), "").0, 403, "{path}");
        }
    }
    assert_eq!(responses.len(), 1, "{responses:?}");
    let response = responses.first().unwrap();
    assert!(
        response.starts_with("401") && !response.contains("access-control"),
        "{response}"
    );
    assert_eq!(
        reader.get("/v1/rooms")["rooms"].as_array().unwrap().len(),
        1
    );
    let disguise = [("x-http-method-override", "POST")];
    assert_eq!(reader.send("GET", "/v1/kick", &disguise, "").status(), 405);
    for (method, path) in internal {
        assert_eq!(api.call(method, path, "").0, 403, "{path}");
    }
    Api::stop(server);
}

#[test]
fn the_policy_of_the_dashboard_allows_only_its_own_files_and_no_markup_from_text() {
    let (server, api) = Api::start(&folder("api_policy"), &[]);
    let page = api.with_token("").send("GET", "/", &[], "");
    let policy = page.headers()["content-security-policy"].to_str().unwrap();
    let directives: Vec<_> = policy
        .split("; ")
        .map(|directive| directive.split_once(' ').unwrap())
        .collect();
    for name in [
        "default-src",
        "base-uri",
        "form-action",
        "frame-ancestors",
        "trusted-types",
    ] {
        assert!(directives.contains(&(name, "'none'")), "{name}: {policy}");
    }
    let others = directives
        .iter()
        .filter(|(_, value)| !["'none'", "'self'"].contains(value));
    assert!(
        others.eq(&[
            ("media-src", "blob:"),
            ("require-trusted-types-for", "'script'")
        ]),
        "{policy}"
    );
    Api::stop(server);
}

#[test]
fn the_token_is_private_survives_a_restart_and_can_come_from_a_file() {
    let folder = folder("api_token_files");
    let server = serve(&folder, &[]);
    let (text, code) = ask(&folder, &["token", "api"]);
    assert!(text.contains("is off") && code == Some(9), "{text}");
    stop(server);

    let (server, first) = Api::start(&folder, &[]);
    assert_eq!(ask(&folder, &["token", "api"]).0.trim(), first.token);
    let key = fs::metadata(folder.join("synced-data/api.key")).unwrap();
    assert_eq!(key.permissions().mode() & 0o077, 0);
    Api::stop(server);
    let (server, second) = Api::start(&folder, &[]);
    assert_eq!(first.token, second.token);
    Api::stop(server);

    fs::write(folder.join("server.toml"), "api.token_file = \"token\"").unwrap();
    fs::write(folder.join("token"), "short").unwrap();
    let command = "serve --game g --listen 127.0.0.1:0 --dashboard --config server.toml";
    let (text, code) = ask(&folder, &Vec::from_iter(command.split(' ')));
    assert!(text.contains("32 to 512") && code == Some(3), "{text}");
    let chosen = "0123456789abcdef".repeat(2);
    fs::write(folder.join("token"), format!("{chosen}\n")).unwrap();
    let (server, api) = Api::start(&folder, &["--config", "server.toml"]);
    api.with_token(&chosen).get("/v1/server");
    assert_eq!(
        api.with_token(&first.token).call("GET", "/v1/server", "").0,
        401
    );
    Api::stop(server);
}

#[test]
fn a_repeated_key_finds_its_room_and_a_request_without_one_creates_another() {
    let (server, api) = Api::start(&folder("api_keys"), &[]);
    let create = |headers: &[_]| {
        let response = api.send("POST", "/v1/rooms", headers, "");
        assert_eq!(response.status(), 201);
        response.headers()["location"].to_str().unwrap().to_owned()
    };
    let [first, second] = ["match 1", "match 2"].map(|key| [("idempotency-key", key)]);
    let rooms = [&first[..], &first, &second, &[], &[]].map(create);
    assert_eq!(rooms[0], rooms[1]);
    assert_eq!(BTreeSet::from_iter(&rooms).len(), 4);
    api.get(&rooms[0]);
    Api::stop(server);
}

#[test]
fn real_requests_and_responses_match_the_openapi_description() {
    let (server, api) = Api::start(&folder("api_description"), &["--game-server", "external"]);
    let description = api.get("/v1/openapi.json");
    crate::reports::make_report(server.invitation());
    let report = api.get("/v1/reports")["reports"][0]["id"].clone();
    let mut unchecked = operations(&description);
    let mut call = |request: &str, body: Value, expected: u16| {
        let (method, target) = request.split_once(' ').unwrap();
        let path = target.split('?').next().unwrap();
        let target = target.replace("{report}", report.as_str().unwrap());
        let target = example(&target.replace("{room}", "BBBBBB"));
        let text = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        let (status, response) = api.call(method, &target, &text);
        assert_eq!(status, expected, "{request}: {response}");
        let operation = &description["paths"][path][method.to_lowercase()];
        let key = if status < 400 {
            status.to_string()
        } else {
            "default".to_owned()
        };
        let mut bodies = vec![(&operation["responses"][key], &response)];
        bodies.extend((!body.is_null()).then_some((&operation["requestBody"], &body)));
        for (described, value) in bodies {
            let schema = &described["content"]["application/json"]["schema"];
            assert!(schema["$ref"].is_string(), "{request}: {described}");
            assert_eq!(
                openapi::check(&description, schema, value),
                Ok(()),
                "{request}"
            );
        }
        unchecked.remove(&(method.to_owned(), path.to_owned()));
        response
    };
    let none = || Value::Null;
    let room = json!({"code": "BBBBBB", "persistent": true, "properties": {"level": 3}});
    call("POST /v1/maintenance/finalize", none(), 200);
    call("POST /v1/rooms", room.clone(), 201);
    call("POST /v1/rooms", room, 409);
    assert_eq!(call("GET /v1/rooms", none(), 200)["rooms"][0]["leader"], 1);
    call("GET /v1/rooms/{room}", none(), 200);
    call("POST /v1/rooms/{room}/move", json!({"to": [2]}), 422);
    call("POST /v1/rooms/{room}/transfer", json!({"to": 2}), 422);
    call("POST /v1/rooms/{room}/ticket", none(), 200);
    call("POST /v1/rooms/{room}/delete-dormant", json!({}), 200);
    call(
        "POST /v1/rooms/{room}/respawn",
        json!({"below": "Main"}),
        422,
    );
    call(
        "POST /v1/rooms/{room}/despawn",
        json!({"who": {"player": 1}}),
        422,
    );
    let assignment = json!({"node": "Main", "property": "coins", "keys": ["a"], "value": 1});
    call("POST /v1/rooms/{room}/set", assignment, 422);
    call("POST /v1/identities/find", json!({"account": "anna"}), 200);
    call("POST /v1/identities/{identity}/export", none(), 200);
    call("POST /v1/identities/{identity}/delete?from=0", none(), 200);
    let backup = call("POST /v1/rooms/{room}/backup", none(), 200);
    call("POST /v1/rooms/{room}/restore", backup, 200);
    call("DELETE /v1/rooms/{room}?force=false", none(), 200);
    call("GET /v1/rooms/{room}", none(), 404);
    let notice = |at: u32, text: &str| json!({"starts_at_s": at, "duration_s": 9, "message": text});
    call("POST /v1/maintenance", notice(600, "past"), 422);
    call(
        "POST /v1/maintenance",
        notice(u32::MAX, &"a".repeat(96)),
        422,
    );
    call("POST /v1/maintenance", notice(u32::MAX, "soon"), 200);
    assert_eq!(
        call("GET /v1/maintenance", none(), 200)["announcement"],
        notice(u32::MAX, "soon")
    );
    assert!(call("DELETE /v1/maintenance", none(), 200)["announcement"].is_null());
    call("POST /v1/servers/{server}/drain", none(), 202);
    let new = json!({"server": 2, "peer_address": "127.0.0.1:1", "players_address": "127.0.0.1:2"});
    call("POST /v1/servers", json!({"servers": [new]}), 422);
    call("POST /v1/servers/remove", json!({"servers": [1]}), 422);
    call(
        "POST /v1/kick",
        json!({"who": {"address": "192.0.2.1"}, "ban_s": 60}),
        200,
    );
    assert_eq!(
        call("GET /v1/bans", none(), 200)["bans"][0]["who"],
        "192.0.2.1"
    );
    call("GET /v1/server", none(), 200);
    assert_eq!(
        call("GET /v1/servers", none(), 200)["servers"][0]["server"],
        1
    );
    call("DELETE /v1/bans?who=192.0.2.1", none(), 200);
    call("DELETE /v1/bans?who=192.0.2.1", none(), 404);
    call("GET /v1/players", none(), 200);
    call("GET /v1/reports", none(), 200);
    call("GET /v1/reports/{report}", none(), 200);
    call("POST /v1/reports/{report}/voice", none(), 404);
    call("POST /v1/reports/{report}/ban", json!({"ban_s": 60}), 200);
    call("DELETE /v1/reports/{report}", none(), 200);

    // Other operations need no more than a path.
    for (method, path) in unchecked {
        let response = &description["paths"][&path][method.to_lowercase()]["responses"]["200"];
        if let Some(content) = response["content"].get("application/json") {
            let checked =
                openapi::check(&description, &content["schema"], &api.get(&example(&path)));
            assert_eq!(checked, Ok(()), "{path}");
        }
    }
    Api::stop(server);
}

#[test]
fn invalid_requests_get_json_errors() {
    let (server, api) = Api::start(&folder("api_errors"), &[]);
    let too_long = " ".repeat(limits::BODY_BYTES_MAX + 1);
    for (method, path, body, status, reason) in [
        ("POST", "/v1/rooms", "{", 400, "invalid request"),
        (
            "POST",
            "/v1/rooms",
            r#"{"nam": ""}"#,
            400,
            "unknown field `nam`",
        ),
        (
            "POST",
            "/v1/rooms",
            r#"{"game": "dice"}"#,
            422,
            "does not carry",
        ),
        ("POST", "/v1/rooms", &too_long, 413, "too long"),
        ("GET", "/v1/rooms?from=x", "", 400, "from"),
        ("GET", "/v1/rooms/nonsense", "", 404, "not a room code"),
        ("GET", "/v1/players?room=BBBBBB", "", 404, "no room"),
        ("GET", "/v1/nothing", "", 404, "openapi.json"),
        ("DELETE", "/v1/kick", "", 405, "openapi.json"),
        (
            "DELETE",
            "/v1/rooms/default?force=true",
            "",
            422,
            "default room",
        ),
        ("POST", "/v1/servers/2/drain", "", 404, "not in the cluster"),
        (
            "POST",
            "/v1/kick",
            r#"{"who": {"player": 1}}"#,
            404,
            "not in the default room",
        ),
    ] {
        let (found, body) = api.call(method, path, body);
        assert!(
            found == status && body["error"].as_str().unwrap().contains(reason),
            "{path}: {found} {body}"
        );
    }
    let mut stream = TcpStream::connect(api.url.trim_start_matches("http://")).unwrap();
    let head = format!(
        "GET / HTTP/1.1\r\nx: {}",
        "x".repeat(limits::HEAD_BYTES_MAX)
    );
    stream
        .write_all(&head.as_bytes()[..limits::HEAD_BYTES_MAX])
        .unwrap();
    let mut status = [0; 12];
    stream.read_exact(&mut status).unwrap();
    assert_eq!(&status, b"HTTP/1.1 431");
    Api::stop(server);
}

#[test]
fn the_read_only_token_leaves_streams_for_the_operator() {
    let folder = folder("api_streams");
    let (server, api) = Api::start(&folder, &[]);
    let reader = api.with_token(&ask(&folder, &["token", "api", "--read-only"]).0);
    let open = |api: &Api| api.send("GET", "/v1/rooms/default/events", &[], "");
    let streams: Vec<_> = (0..limits::READER_SUBSCRIPTIONS_MAX)
        .map(|_| open(&reader))
        .collect();
    assert!(streams.iter().all(|stream| stream.status() == 200));
    assert_eq!(open(&reader).status(), 503);
    assert_eq!(open(&api).status(), 200);
    Api::stop(server);
}

#[test]
fn strangers_who_flood_the_api_do_not_lock_the_operator_out() {
    let (server, api) = Api::start(&folder("api_flood"), &[]);
    let connect = || TcpStream::connect(api.url.trim_start_matches("http://")).unwrap();
    let idle: Vec<_> = (0..limits::ANONYMOUS_CONNECTIONS_MAX + 10)
        .map(|_| connect())
        .collect();
    api.get("/v1/server");
    assert_eq!((&idle[0]).read(&mut [0]).unwrap(), 0);

    let mut stream = connect();
    let requests =
        "GET /v1/rooms HTTP/1.1\r\n\r\n".repeat(5 * limits::ANONYMOUS_REQUESTS.burst as usize);
    write!(
        stream,
        "{requests}GET /v1/rooms HTTP/1.1\r\nconnection: close\r\n\r\n"
    )
    .unwrap();
    let mut responses = BufReader::new(&stream).lines();
    assert!(responses.any(|line| line.unwrap().contains("HTTP/1.1 429")));
    api.get("/v1/server");
    Api::stop(server);
}

/// Starts a server whose ports for players serve the API. Also returns its TCP port.
fn public_server(folder: &Path) -> (SyncedServer, Api, String) {
    let mut command = synced(
        folder,
        &[
            "serve",
            "--game",
            "cups",
            "--listen",
            "127.0.0.1:0",
            "--dashboard",
        ],
    );
    command.envs([
        ("SYNCED_API_PUBLIC", "true"),
        ("SYNCED_TCP_LISTEN", "127.0.0.1:0"),
    ]);
    let mut server = serve_by(&mut command);
    let api = Api::of(&mut server);
    let route = server
        .invitation()
        .split_once("?tcp=")
        .map(|(_, rest)| rest);
    // Without a route, the TCP port happens to be the UDP port.
    let port = route.and_then(|route| route.split('#').next());
    let port = port.map_or_else(|| server.address().port().to_string(), str::to_owned);
    (server, api, port)
}

#[test]
fn the_curl_examples_of_the_guide_work() {
    let folder = folder("api_guide");
    let (server, api, port) = public_server(&folder);
    let _player = join(server.invitation(), ann()).unwrap();
    let description = api.get("/v1/openapi.json");
    let players = &description["components"]["schemas"]["PlayerList"];
    assert_eq!(
        openapi::check(&description, players, &api.get("/v1/players")),
        Ok(())
    );

    let blocks = GUIDE
        .split("```sh\n")
        .skip(1)
        .map(|rest| rest.split("```").next().unwrap());
    let script: String = blocks.filter(|block| block.contains("curl")).collect();
    let script = script
        .replace("http://127.0.0.1:4880", &api.url)
        .replace("4870", &port);
    let setup = r#"synced() { "$0" "$@"; }
        curl() {
            command curl --noproxy '*' -sS --fail-with-body -D headers "$@" && cat headers >&2
        }"#;
    let mut shell = Command::new("sh");
    shell.args([
        "-ec",
        &format!("{setup}\n{script}"),
        env!("CARGO_BIN_EXE_synced"),
    ]);
    let output = run(shell.current_dir(&folder));
    let (bodies, headers) = (String::from_utf8_lossy(&output.stdout), error_text(&output));
    assert!(output.status.success(), "{bodies}\n{headers}");
    assert!(
        bodies.contains(r#""removed":[{"player":1,"name":"Ann"}]"#),
        "{bodies}"
    );
    let udp_port = server.address().port();
    assert!(
        headers.contains(&format!("alt-svc: h3=\":{udp_port}\"")),
        "{headers}"
    );
    Api::stop(server);
}

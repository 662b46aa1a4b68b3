//! The log of the operators' requests.

use std::fs;

use crate::{
    operating::ask,
    support::{api::Api, folder, log},
};

#[test]
fn each_request_is_logged_once_with_its_credential_and_without_secrets() {
    let folder = folder("audit");
    fs::write(folder.join("token"), "0123456789abcdef".repeat(2)).unwrap();
    fs::write(
        folder.join("server.toml"),
        "log = 'warn'\napi.token_file = 'token'",
    )
    .unwrap();
    let (server, api) = Api::start(&folder, &["--config", "server.toml"]);
    let reader = api.with_token(&ask(&folder, &["token", "api", "--read-only"]).0);
    api.call(
        "POST",
        "/v1/rooms",
        r#"{"code": "BBBBBB", "password": "sesame"}"#,
    );
    api.call("POST", "/v1/rooms/BBBBBB/backup", "");
    ask(
        &folder,
        &["players", "kick", "--address", "192.0.2.1", "--ban", "1m"],
    );
    ask(&folder, &["players", "unban", "192.0.2.1"]);
    reader.call("DELETE", "/v1/rooms/BBBBBB?password=sesame", "");
    api.with_token("").call("POST", "/v1/kick", "");
    for _ in 0..2 {
        reader.get("/v1/players");
        reader.get("/v1/rooms/default/state");
    }
    Api::stop(server);

    let log = log(&folder);
    let lines: Vec<_> = log
        .lines()
        .filter_map(|line| Some(line.split_once(" audit: ")?.1))
        .collect();
    let expected = [
        ("GET /internal/tokens by=certificate:", 200),
        (r#"POST /v1/rooms code="BBBBBB" by=token:"#, 201),
        ("POST /v1/rooms/BBBBBB/backup by=token:", 200),
        (
            r#"POST /v1/kick ban_s=60 reason="" who={"address":"192.0.2.1"} by=certificate:"#,
            200,
        ),
        (r#"DELETE /v1/bans who="192.0.2.1" by=certificate:"#, 200),
        ("DELETE /v1/rooms/BBBBBB by=read-token:", 403),
        ("GET /v1/players by=read-token:", 200),
        ("GET /v1/rooms/default/state by=read-token:", 200),
        ("GET /v1/rooms/default/state by=read-token:", 200),
    ];
    assert_eq!(lines.len(), expected.len(), "{log}");
    for (line, (start, status)) in lines.iter().zip(expected) {
        let end = format!(" address=127.0.0.1 status={status}");
        let id = line
            .strip_prefix(start)
            .and_then(|rest| rest.strip_suffix(&end));
        assert_eq!(id.map(str::len), Some(12), "{line}");
    }
    assert!(lines[1].contains("token:3eb1bd439947 "), "{log}");
    for secret in ["sesame", &api.token, &reader.token] {
        assert!(!log.contains(secret), "{log}");
    }
}

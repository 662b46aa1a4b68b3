//! A client for a server's API over plain HTTP.

use std::path::Path;

use serde_json::Value;
use synced_harness::server::SyncedServer;
use ureq::{Agent, Body, http};

use super::{STOP_TIME_MAX, announcements, serve};

#[derive(Clone)]
pub struct Api {
    /// Such as `http://127.0.0.1:4880`.
    pub url: String,
    /// No `Authorization` header is sent if this is empty.
    pub token: String,
}

impl Api {
    /// Starts a standalone server with `--dashboard` and these arguments.
    pub fn start(folder: &Path, arguments: &[&str]) -> (SyncedServer, Self) {
        let mut server = serve(folder, &[&["--dashboard"], arguments].concat());
        let api = Self::of(&mut server);
        (server, api)
    }

    /// Reads the lines of a server that was started with `--dashboard`.
    pub fn of(server: &mut SyncedServer) -> Self {
        let [url, dashboard] =
            ["api ", "dashboard "].map(|prefix| server.process().printed(prefix).unwrap());
        let token = dashboard
            .strip_prefix(&format!("{url}/#token="))
            .unwrap()
            .to_owned();
        Self { url, token }
    }

    /// Like [`super::stop`], for a server that was started with `--dashboard`.
    pub fn stop(mut server: SyncedServer) {
        server.process().stop(STOP_TIME_MAX).unwrap();
        let expected = ["listening", "invite", "api", "dashboard"];
        assert_eq!(announcements(&mut server), expected);
    }

    pub fn with_token(&self, token: &str) -> Self {
        Self {
            url: self.url.clone(),
            token: token.trim().to_owned(),
        }
    }

    /// Returns the JSON of a request that must succeed.
    pub fn get(&self, path: &str) -> Value {
        let (status, json) = self.call("GET", path, "");
        assert_eq!(status, 200, "{path}: {json}");
        json
    }

    /// Returns the status and the JSON of a response.
    pub fn call(&self, method: &str, path: &str, body: &str) -> (u16, Value) {
        let response = self.send(method, path, &[], body);
        let status = response.status().as_u16();
        (
            status,
            serde_json::from_reader(response.into_body().into_reader()).unwrap(),
        )
    }

    /// Returns a response of any status, whose body can be read as it arrives.
    pub fn send(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> http::Response<Body> {
        let mut request = http::Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url));
        if !self.token.is_empty() {
            request = request.header("authorization", format!("Bearer {}", self.token));
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let config = Agent::config_builder()
            .http_status_as_error(false)
            .proxy(None);
        let agent = Agent::from(config.build());
        if body.is_empty() && method != "POST" {
            return agent.run(request.body(()).unwrap()).unwrap();
        }
        agent.run(request.body(body).unwrap()).unwrap()
    }
}

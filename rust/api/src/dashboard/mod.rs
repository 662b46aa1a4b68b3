//! Serves the dashboard's files. They hold no data, so they need no token.

use axum::{
    Router,
    http::{HeaderName, header},
    routing::get,
};

/// The page may load nothing from elsewhere, may not be framed, and cannot turn text into markup.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
    connect-src 'self'; media-src blob:; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

macro_rules! files {
    ($($name:literal),+) => {
        [
            ("/", include_str!("assets/index.html")),
            $((concat!("/assets/", $name), include_str!(concat!("assets/", $name)))),+
        ]
    };
}

/// The path and the content of each file.
const FILES: &[(&str, &str)] = &files![
    "actions.js",
    "api.js",
    "bans.js",
    "chart.js",
    "cluster.js",
    "dialog.js",
    "dom.js",
    "evidence.js",
    "format.js",
    "icon.svg",
    "main.js",
    "overview.js",
    "players.js",
    "plot.js",
    "refusal.js",
    "reports.js",
    "room.js",
    "rooms.js",
    "style.css",
    "table.js",
    "tree.js",
    "world.js"
];

pub(crate) fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    FILES
        .iter()
        .fold(Router::new(), |router, &(path, content)| {
            router.route(path, get(move || async move { (headers(path), content) }))
        })
}

fn headers(path: &str) -> [(HeaderName, &'static str); 3] {
    let content_type = match path.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/html; charset=utf-8",
    };
    [
        (header::CONTENT_TYPE, content_type),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::REFERRER_POLICY, "no-referrer"),
    ]
}

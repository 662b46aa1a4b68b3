//! The dashboard in a real Chromium, with a real server and real players.

mod access;
mod actions;
mod cluster;
mod pages;
mod plots;

use std::{path::PathBuf, time::Duration};

use synced_e2e::browser::Browser;
use synced_harness::{
    Outcome,
    bot::{Bot, spawn::spawn_own},
    folder,
    server::{ServerOptions, SyncedServer},
};
use synced_protocol::{
    id::NodeId,
    mutation::{Lane, Mutation, PropertySpec},
    value::Value,
};

const GAME: (&str, &str) = ("dashboard", "1");
/// The timeout for a process. Allows for a busy machine.
const TIME_MAX: Duration = Duration::from_secs(60);

/// A server with its dashboard.
struct Site {
    folder: PathBuf,
    server: SyncedServer,
    /// The scheme, the host and the port.
    origin: String,
    token: String,
}

impl Site {
    fn start(test: &str) -> Outcome<Self> {
        Self::start_with(test, |options| options)
    }

    fn start_with(test: &str, adjust: fn(ServerOptions) -> ServerOptions) -> Outcome<Self> {
        let folder = folder::fresh(&format!("dashboard-{test}"))?;
        let options = ServerOptions::new(GAME.0, GAME.1);
        let mut server = SyncedServer::start(&folder, &adjust(options.flag("--dashboard")))?;
        let link = server.process().printed("dashboard ")?;
        let (origin, token) = link.split_once("/#token=").unwrap();
        Ok(Self {
            folder,
            server,
            origin: origin.to_owned(),
            token: token.to_owned(),
        })
    }

    /// Opens the printed link, and then a page such as `players`.
    fn open(&self, page: &str) -> Outcome<Browser> {
        let mut browser = Browser::start(&self.folder, &[])?;
        browser.open(&format!("{}/#token={}", self.origin, self.token))?;
        browser.until_text("#servers", "leader")?;
        go_to(&mut browser, page)?;
        Ok(browser)
    }

    fn join(&self, name: &str) -> Outcome<Bot> {
        join(&self.server.url(), name)
    }
}

fn join(url: &str, name: &str) -> Outcome<Bot> {
    Bot::join(url, Bot::config(GAME.0, GAME.1, name))
}

fn go_to(browser: &mut Browser, page: &str) -> Outcome {
    browser.get(&format!("void (location.hash = '#/{page}')"))
}

/// Spawns a player's node number `counter`, with the property `label`.
fn spawn(player: &mut Bot, counter: u32, name: &str, label: Value) -> NodeId {
    let (node, path) = (
        NodeId::spawned(player.player(), counter),
        ".:label".to_owned(),
    );
    let properties = vec![PropertySpec {
        path,
        lane: Lane::Confirmed,
        value: label,
    }];
    player.propose(Mutation::Spawn(spawn_own(
        node,
        player.player(),
        name,
        properties,
    )));
    node
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

#[track_caller]
fn assert_no_errors(browser: &Browser) {
    assert!(browser.errors().is_empty(), "{:#?}", browser.errors());
}

//! The dashboard in a real Chromium, with a real server and real players.

mod access;
mod actions;
mod bans;
mod cluster;
mod pages;
mod plots;

use std::{fmt::Display, path::PathBuf, time::Duration};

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

    fn start_with(
        test: &str,
        adjust: impl FnOnce(ServerOptions) -> ServerOptions,
    ) -> Outcome<Self> {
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
        self.open_with(&self.token, page)
    }

    fn open_with(&self, token: &str, page: &str) -> Outcome<Browser> {
        let mut browser = Browser::start(&self.folder, &[])?;
        browser.open(&format!("{}/#token={token}", self.origin))?;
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

/// Waits until the page has read the cluster several more times.
fn wait_for_polls(browser: &mut Browser, count: u32) -> Outcome {
    browser.get::<()>("performance.clearResourceTimings()")?;
    let polls =
        "performance.getEntriesByType('resource').filter(it => it.name.endsWith('/servers'))";
    browser.until(&format!("{polls}.length >= {count}"))
}

/// Selects the option with a value in the open dialog.
fn choose(browser: &mut Browser, field: &str, value: impl Display) -> Outcome {
    browser.get(&format!(
        "void (document.querySelector('dialog [name={field}]').value = '{value}')"
    ))
}

/// Confirms the open dialog, and waits for the message of its success.
fn confirm(browser: &mut Browser, message: &str) -> Outcome {
    browser.click("dialog .primary")?;
    browser.until("!document.querySelector('dialog')")?;
    browser.until_text("#toast", message)
}

#[track_caller]
fn assert_buttons_are_in_view(browser: &mut Browser) {
    let buttons = "[...document.querySelectorAll('.actions button')]";
    let edges = format!("{buttons}.map(it => it.getBoundingClientRect().right <= innerWidth)");
    let inside: Vec<bool> = browser.get(&edges).unwrap();
    assert!(!inside.is_empty() && !inside.contains(&false), "{inside:?}");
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

//! This process as a game server: its environment, its heartbeats, and its end.

use std::{
    env,
    io::{self, Write as _},
    process,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use godot::prelude::*;
use synced_protocol::{
    game_server::{HEARTBEAT, HEARTBEAT_INTERVAL, SUPERVISED_VARIABLE, TICKET_VARIABLE},
    time::Micros,
};

use super::hierarchy;

/// How long a game server may take to notice that its input has closed. A hung one stays connected
/// until then, which delays its replacement.
const NOTICE_TIME_MAX: Duration = Duration::from_millis(250);
/// How long it may then take to quit.
const QUIT_TIME_MAX: Duration = Duration::from_secs(2);

static HAS_STARTED: AtomicBool = AtomicBool::new(false);
static IS_SUPERVISED: AtomicBool = AtomicBool::new(false);
/// Set when the input closes, and cleared when the main thread has noticed that.
static IS_ABANDONED: AtomicBool = AtomicBool::new(false);

/// Returns the text of the ticket, if this process is a game server.
pub(crate) fn ticket() -> Option<String> {
    env::var(TICKET_VARIABLE)
        .ok()
        .filter(|text| !text.is_empty() && !godot::init::is_editor_hint())
}

/// Records that this process joins as a game server.
pub(crate) fn start() {
    HAS_STARTED.store(true, Ordering::Relaxed);
}

/// Unlike [`ticket`], this is cheap enough for each frame.
pub(crate) fn has_started() -> bool {
    HAS_STARTED.load(Ordering::Relaxed)
}

/// Quits at the end of this frame.
pub(crate) fn quit(exit_code: i32) {
    if let Some(mut tree) = hierarchy::tree_root().and_then(|root| root.get_tree_or_null()) {
        tree.quit_ex().exit_code(exit_code).done();
    }
}

/// Makes a supervised game server end with its standard input, even if its main thread hangs.
pub(crate) fn watch_supervisor() {
    if ticket().is_none() || env::var_os(SUPERVISED_VARIABLE).is_none() {
        return;
    }
    IS_SUPERVISED.store(true, Ordering::Relaxed);
    let watch = || {
        // An error also means that the supervisor has gone.
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        IS_ABANDONED.store(true, Ordering::Relaxed);
        thread::sleep(NOTICE_TIME_MAX);
        if !IS_ABANDONED.load(Ordering::Relaxed) {
            thread::sleep(QUIT_TIME_MAX);
        }
        process::exit(1);
    };
    if let Err(error) = thread::Builder::new()
        .name("synced-input".to_owned())
        .spawn(watch)
    {
        godot_error!("SyncedSession: cannot watch the game server's supervisor: {error}");
    }
}

/// The main thread's part of being supervised.
#[derive(Debug, Default)]
pub(crate) struct Heartbeats {
    next_at: Micros,
}

impl Heartbeats {
    /// Runs once per frame. The network thread would keep the connection of a hung game alive.
    pub(crate) fn run(&mut self, now: Micros, is_joined: bool) {
        if IS_ABANDONED.swap(false, Ordering::Relaxed) {
            quit(0);
        } else if IS_SUPERVISED.load(Ordering::Relaxed) && is_joined && self.next_at <= now {
            self.next_at = now + HEARTBEAT_INTERVAL;
            // If nobody reads it, the input has closed too.
            let _ = io::stderr().write_all(HEARTBEAT.as_bytes());
        }
    }
}

//! `SyncedSession`: playing alone.

use godot::prelude::*;
use synced_protocol::time::Micros;
use synced_scene::ReparentLimit;

use super::{SyncedSession, methods::host_options};
use crate::{
    classes::{context, driver},
    engine::{error_log, game_server},
    receive::apply,
    send::written,
    session::{
        network::{self, HostOptions, StartFault},
        options::Options,
        settings::StreamSettings,
    },
    state::{LocalSession, SessionState},
};

/// The id that the server of the implicit session gives to its first player.
pub(super) const ONLY_PLAYER: i64 = 1;
/// A script's call waits for the start, so its events cannot be left to the next frame.
const START_BUDGET: Micros = Micros::from_secs(3_600);

impl SyncedSession {
    /// Starts the implicit session if there is no other, and joins it before returning.
    pub(in crate::classes) fn ensure_session() {
        let session = context::session();
        let is_due = |state: &mut SessionState| state.connection.is_idle() && state.is_alone();
        if !session.with(is_due) || godot::init::is_editor_hint() || game_server::ticket().is_some()
        {
            return;
        }
        let mut this = Self::singleton();
        let started = this.bind().start(Self::local);
        let mut local = match started {
            Ok((local, _)) => local,
            Err(StartFault::Other(message) | StartFault::PortTaken(message)) => {
                error_log::error(
                    "SyncedSession",
                    &format!("cannot play without a session: {message}"),
                );
                return;
            }
        };
        local.join();
        driver::add_to_tree(&mut this);
        session.with(|state| state.begin_implicit(local));
        // The first pass declares the scene's nodes, and the second one confirms them.
        for _ in 0..2 {
            session.as_shared_code(|| {
                let reparents = &mut ReparentLimit::default();
                apply::run(&session, START_BUDGET, reparents, written::read_now)
            });
        }
    }

    fn local(&self, streams: StreamSettings) -> Result<LocalSession, StartFault> {
        let given = vdict! { "identity" => false };
        let options = Options::new(&given, &["identity"])?;
        let config = self.config(&options, streams)?;
        let options = HostOptions {
            described: None,
            ..host_options(&options)?
        };
        network::local(options, config)
    }
}

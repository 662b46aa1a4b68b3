//! The fixture of each test: Monado, the feeder and the players.

use std::path::PathBuf;

use synced_harness::{
    Outcome,
    feeder::{Feeder, Motions, RATE_HZ},
    folder,
    godot::Godot,
    monado::{Monado, MonadoRuntime, start_onlooker},
    player::Player,
};

/// Whether head and hands are sampled on the OpenXR session.
pub(crate) const IS_CAPTURING: &str = "\
    SyncedSession.debug.get_stats().capture.source == \"openxr\" \
     and SyncedSession.debug.get_stats().capture.trackers.values()\
     .filter(func(it): return it.is_on_openxr_thread).size() == 3";

/// Is 1 while the game's last signal was `capture_started`, and 0 after `capture_lost`. The counts
/// themselves vary, because a busy machine can stall the thread until it is given up.
pub(crate) const SIGNALED_STARTS: &str =
    "journal.count(&'capture_started') - journal.count(&'capture_lost')";

/// A running Monado whose head and hands move.
pub(crate) struct XrFixture {
    pub(crate) folder: PathBuf,
    pub(crate) godot: Godot,
    pub(crate) monado: Monado,
    pub(crate) feeder: Feeder,
}

impl XrFixture {
    /// Starts a runtime for the test called `name`.
    pub(crate) fn begin(name: &str, motions: Motions) -> Outcome<Self> {
        Self::begin_at(name, motions, RATE_HZ)
    }

    /// Like [`begin`](Self::begin), with `rate_hz` poses per second.
    pub(crate) fn begin_at(name: &str, motions: Motions, rate_hz: u32) -> Outcome<Self> {
        let runtime = MonadoRuntime::find()?;
        let folder = folder::fresh(name)?;
        let monado = runtime.start(&folder)?;
        let feeder = monado.feed(motions, rate_hz)?;
        Ok(Self {
            folder,
            godot: Godot::find()?,
            monado,
            feeder,
        })
    }

    /// Starts a player who hosts a session and whose head and hands are sampled in it.
    pub(crate) fn host(&self, name: &str) -> Outcome<Player> {
        let mut player = self.player(name)?;
        let is_hosting: bool = player.get("SyncedSession.host({port = 0}) == OK")?;
        assert!(is_hosting, "{name} cannot host");
        player.until("SyncedSession.is_joined()")?;
        player.run("for node in synced_nodes(): node.request_ownership()")?;
        player.until(IS_CAPTURING)?;
        Ok(player)
    }

    /// Starts a player without a headset who joins another's session and sees the same head and
    /// hands.
    pub(crate) fn start_onlooker(&self, name: &str, host: &mut Player) -> Outcome<Player> {
        let invite: String = host.get("SyncedSession.get_invite_url()")?;
        let mut player = start_onlooker(&self.godot, name, &self.folder)?.ready()?;
        player.run("open(\"body\")")?;
        player.run(&format!("SyncedSession.connect_to_server({invite:?})"))?;
        player.until("SyncedSession.is_joined()")?;
        Ok(player)
    }

    /// Starts a player with a headset who has head and hands in the scene, and waits until they are
    /// tracked.
    pub(crate) fn player(&self, name: &str) -> Outcome<Player> {
        let mut player = self
            .monado
            .player(&self.godot, name, &self.folder)?
            .ready()?;
        player.run("open(\"body\")")?;
        player.until("player.get_viewport().use_xr")?;
        player.until(
            "[\"left_hand\", \"right_hand\", \"head\"].all(func(name): return \
             XRServer.get_tracker(name) != null)",
        )?;
        Ok(player)
    }
}

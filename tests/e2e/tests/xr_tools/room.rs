//! Players in a room with XR Tools objects.

use synced_harness::{
    Outcome, game_session::GameSession, player::Player, xr_tools::XrToolsProject,
};

/// A server, and the project of its players.
pub(crate) struct Room {
    session: GameSession,
    project: XrToolsProject,
}

impl Room {
    /// Starts a server for the test called `name`.
    pub(crate) fn open(name: &str) -> Outcome<Self> {
        let project = XrToolsProject::find()?;
        let session = GameSession::begin(&format!("xr-tools-{name}"))?;
        Ok(Self { session, project })
    }

    pub(crate) fn join(&self, name: &str) -> Outcome<Player> {
        let mut player = self.play_alone(name)?;
        self.connect(&mut player)?;
        Ok(player)
    }

    /// Starts a player that has not joined a session.
    pub(crate) fn play_alone(&self, name: &str) -> Outcome<Player> {
        let Self { session, project } = self;
        let starting = project.start(session.godot(), name, session.folder())?;
        let mut player = starting.ready()?;
        player.run("open(\"playroom\")")?;
        Ok(player)
    }

    pub(crate) fn connect(&self, player: &mut Player) -> Outcome {
        self.session.connect(player)
    }

    /// Ends the players. They release their grips first, because XR Tools fails if a held object is
    /// freed.
    pub(crate) fn close(self, players: Vec<Player>) -> Outcome {
        self.close_expecting(players, &[])
    }

    /// Like [`close`](Self::close), but the first player's log must contain the `expected` errors.
    pub(crate) fn close_expecting(self, players: Vec<Player>, expected: &[&str]) -> Outcome {
        let mut expected = Some(expected);
        for mut player in players {
            player.run("await world.release_grip()")?;
            player.quit_expecting(expected.take().unwrap_or_default())?;
        }
        self.session.end([])
    }
}

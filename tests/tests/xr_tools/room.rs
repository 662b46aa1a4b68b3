//! Players in a room with things of XR Tools.

use synced_tests::{Outcome, game_session::GameSession, player::Player, xr_tools::XrToolsProject};

/// A server, and the project of its players.
pub(crate) struct Room {
    session: GameSession,
    project: XrToolsProject,
}

impl Room {
    /// Starts a server for a test of this name.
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

    /// Starts a player who is in no session.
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

    /// Ends the players, who let go first: XR Tools fails if what it holds is freed.
    pub(crate) fn close(self, players: Vec<Player>) -> Outcome {
        self.close_expecting(players, &[])
    }

    /// As [`close`](Self::close), after errors that the first player's log has to tell of.
    pub(crate) fn close_expecting(self, players: Vec<Player>, expected: &[&str]) -> Outcome {
        let mut expected = Some(expected);
        for mut player in players {
            player.run("await world.release_grip()")?;
            player.quit_expecting(expected.take().unwrap_or_default())?;
        }
        self.session.end([])
    }
}

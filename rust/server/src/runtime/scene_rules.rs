//! Loads the exported scene rules, or warns that the server has none.

use std::{net::SocketAddr, path::Path};

use synced_server_core::{
    Server,
    scene_rules::{SceneRules, SceneRulesFile},
};

use crate::{
    config::{rooms::GameSettings, values::FilePath},
    exit::Failure,
};

/// Makes the server enforce a game's scene rules, if it has a file with them.
///
/// # Errors
/// Fails if the file is unreadable or invalid.
pub(crate) fn follow(
    settings: &GameSettings,
    listens_on: SocketAddr,
    server: &mut Server,
) -> Result<(), Failure> {
    if let Some(FilePath(path)) = &settings.scene_rules_file {
        let rules = load(path)?;
        tracing::info!(
            "loaded the scene rules of {} synced nodes from {}",
            rules.node_count(),
            path.display()
        );
        server.follow_scenes(&settings.game(), rules);
    } else if !listens_on.ip().is_loopback() {
        tracing::warn!(
            game = settings.name.0,
            "the first player to open a scene defines its access rules; to enforce the scene's \
             own rules, export them in the Godot editor (Project > Tools) and pass \
             --scene-rules FILE"
        );
    }
    Ok(())
}

/// Reads a scene rules file.
///
/// # Errors
/// Fails if the file is unreadable or invalid.
pub(crate) fn load(path: &Path) -> Result<SceneRules, Failure> {
    let failure = |error: String| {
        Failure::configuration(format_args!(
            "cannot load the scene rules {}: {error}",
            path.display()
        ))
    };
    let text = synced_transport::read_text(path).map_err(|error| failure(error.to_string()))?;
    Ok(SceneRules::new(
        SceneRulesFile::parse(&text).map_err(failure)?,
    ))
}

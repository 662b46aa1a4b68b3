//! Loads a game's mods, and reloads them when their files change.

use std::{fs, io};

use synced_mods::Mod;
use synced_protocol::message::Game;
use synced_server_core::{ModRules, RuleFactory, Server, copies_of};

use super::watched_file::WatchedFile;
use crate::{
    auth::mod_keys::{ModKeys, signature_file},
    config::{rooms::GameSettings, values::FilePath},
    exit::Failure,
};

/// A game's mods, in the order in which they run.
#[derive(Debug)]
pub(crate) struct ModFiles {
    game: Game,
    files: Vec<ModFile>,
    /// Mods signed with one of these keys are JIT-compiled.
    keys: Option<ModKeys>,
}

#[derive(Debug)]
struct ModFile {
    program: WatchedFile,
    signature: WatchedFile,
}

impl ModFiles {
    /// Loads the configured mods into the server.
    ///
    /// # Errors
    /// Fails if a mod or the key file cannot be loaded.
    pub(crate) fn start(
        settings: &GameSettings,
        key_file: Option<&FilePath>,
        server: &mut Server,
    ) -> Result<Self, Failure> {
        let files = settings.mods.iter().map(|file| ModFile {
            signature: WatchedFile::new(signature_file(&file.0)),
            program: WatchedFile::new(file.0.clone()),
        });
        let keys = key_file.map(ModKeys::read);
        let mut files = Self {
            game: settings.game(),
            files: files.collect(),
            keys: keys.transpose()?,
        };
        if let Some(rules) = files.reload()? {
            server.set_rules(&files.game, rules);
        }
        Ok(files)
    }

    pub(crate) const fn game(&self) -> &Game {
        &self.game
    }

    /// Reloads all mods if any of their files has changed.
    ///
    /// # Errors
    /// Fails once per file change if a mod cannot be loaded.
    pub(crate) fn reload(&mut self) -> Result<Option<RuleFactory>, Failure> {
        let mut has_changed = false;
        for file in &mut self.files {
            has_changed |= file.program.has_changed();
            has_changed |= self.keys.is_some() && file.signature.has_changed_or_gone();
        }
        if !has_changed {
            return Ok(None);
        }
        let mods = self.files.iter().map(|file| self.load(file));
        Ok(Some(copies_of(mods.collect::<Result<_, _>>()?)))
    }

    fn load(&self, file: &ModFile) -> Result<ModRules, Failure> {
        let path = file.program.path();
        let failure = |error| {
            Failure::configuration(format_args!(
                "cannot load the mod {}: {error}",
                path.display()
            ))
        };
        let program = fs::read(path).map_err(failure)?;
        let game_mod = Mod::load(&program).map_err(io::Error::other);
        let mut game_mod = game_mod.map_err(failure)?;
        let trusted = match &self.keys {
            Some(keys) => keys.check(path, &program),
            None => Err("--mod-key is not set".to_owned()),
        };
        match trusted.map(|()| jit_compile(&mut game_mod)) {
            Ok(Ok(())) => tracing::info!(
                "the mod {} is JIT-compiled, since its signature is valid",
                path.display()
            ),
            Ok(Err(reason)) => tracing::warn!(
                "the mod {} is interpreted although its signature is valid: {reason}. Under \
                 systemd, remove MemoryDenyWriteExecute from the unit",
                path.display()
            ),
            Err(reason) => tracing::info!("the mod {} is interpreted: {reason}", path.display()),
        }
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        Ok(ModRules::new(name.into_owned(), game_mod))
    }
}

#[cfg(feature = "jit")]
fn jit_compile(game_mod: &mut Mod) -> Result<(), String> {
    game_mod.jit_compile()
}

#[cfg(not(feature = "jit"))]
fn jit_compile(_: &mut Mod) -> Result<(), String> {
    Err("this server was built without the feature `jit`".to_owned())
}

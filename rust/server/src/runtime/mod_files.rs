//! Loads a game's mods, and reloads them when their files change.

use std::{fs, io};

use synced_mods::Mod;
use synced_protocol::message::Game;
use synced_server_core::{ModRules, RuleFactory, Server, copies_of};

use super::watched_file::{Reload, WatchedFile};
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
    reload: Reload,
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
            reload: Reload::default(),
        };
        if files.have_changed() {
            let rules = load(&files.files, files.keys.as_ref())?;
            server.set_rules(&files.game, rules);
        }
        Ok(files)
    }

    pub(crate) const fn game(&self) -> &Game {
        &self.game
    }

    /// Reloads all mods if any of their files has changed, or if the last attempt has failed.
    pub(crate) fn reload(&mut self) -> Option<RuleFactory> {
        let has_changed = self.have_changed();
        self.reload
            .attempt(has_changed, "mod", || load(&self.files, self.keys.as_ref()))
    }

    /// Returns why the server runs other mods than those in the files, if it does.
    pub(crate) fn warning(&self) -> Option<String> {
        self.reload.warning()
    }

    fn have_changed(&mut self) -> bool {
        let mut has_changed = false;
        for file in &mut self.files {
            has_changed |= file.program.has_changed();
            has_changed |= self.keys.is_some() && file.signature.has_changed_or_gone();
        }
        has_changed
    }
}

/// Reads all files first, so that a failing attempt compiles and logs nothing.
fn load(files: &[ModFile], keys: Option<&ModKeys>) -> Result<RuleFactory, Failure> {
    let read: Vec<_> = files.iter().map(ModFile::read).collect::<Result<_, _>>()?;
    let mods = files.iter().zip(read);
    let mods = mods.map(|(file, (program, game_mod))| file.prepare(&program, game_mod, keys));
    Ok(copies_of(mods.collect()))
}

impl ModFile {
    fn read(&self) -> Result<(Vec<u8>, Mod), Failure> {
        let path = self.program.path();
        let failure = |error| {
            Failure::configuration(format_args!(
                "cannot load the mod {}: {error}",
                path.display()
            ))
        };
        let program = fs::read(path).map_err(failure)?;
        let game_mod = Mod::load(&program).map_err(io::Error::other);
        Ok((program, game_mod.map_err(failure)?))
    }

    fn prepare(&self, program: &[u8], mut game_mod: Mod, keys: Option<&ModKeys>) -> ModRules {
        let path = self.program.path();
        let trusted = match keys {
            Some(keys) => keys.check(path, program),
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
        ModRules::new(name.into_owned(), game_mod)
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

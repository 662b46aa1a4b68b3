//! Runs the sandbox tests with JIT-compiled mods.

#![expect(clippy::unwrap_used, reason = "so a test fails")]

#[path = "sandbox/acting.rs"]
mod acting;
#[path = "sandbox/arithmetic.rs"]
mod arithmetic;
#[path = "sandbox/files.rs"]
mod files;
#[path = "sandbox/guests.rs"]
mod guests;
#[path = "sandbox/hostile.rs"]
mod hostile;
#[path = "sandbox/roles.rs"]
mod roles;
#[path = "sandbox/session.rs"]
mod session;

use guests::elf;
use synced_mods::{LoadError, Mod};

/// Loads a JIT-compiled mod.
fn load(file: &[u8]) -> Result<Mod, LoadError> {
    let mut game_mod = Mod::load(file)?;
    game_mod.jit_compile().unwrap();
    Ok(game_mod)
}

/// Loads a mod with this code as `on_propose`.
fn guest(code: &[u32]) -> Mod {
    load(&elf(code)).unwrap()
}

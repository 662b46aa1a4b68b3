//! Tests with hand-assembled mods, which can do things that no compiler would generate.

#![expect(clippy::unwrap_used, reason = "so a test fails")]

mod acting;
mod arithmetic;
mod files;
mod guests;
mod hostile;
mod roles;
mod session;

use guests::elf;
use synced_mods::{LoadError, Mod};

/// Loads an interpreted mod.
fn load(file: &[u8]) -> Result<Mod, LoadError> {
    Mod::load(file)
}

/// Loads a mod with this code as `on_propose`.
fn guest(code: &[u32]) -> Mod {
    load(&elf(code)).unwrap()
}

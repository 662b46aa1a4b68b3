//! `synced mod sign`: signs a mod, so that servers JIT-compile it.

use std::{
    fs,
    path::{Path, PathBuf},
};

use jsonwebtoken::{Algorithm, crypto};
use synced_mods::Mod;

use crate::{
    auth::{key_pair::private_key, mod_keys::signature_file},
    exit::Failure,
};

/// Signs a mod with the private key in `keys`, and returns the path of the signature. Generates a
/// key pair if needed.
///
/// # Errors
/// Fails if the file is not a valid mod, or if the key or signature cannot be read or written.
pub(super) fn sign(game_mod: &Path, keys: &Path) -> Result<PathBuf, Failure> {
    let program = fs::read(game_mod).map_err(|error| Failure::in_mod(game_mod, error))?;
    Mod::load(&program).map_err(|error| Failure::in_mod(game_mod, error))?;
    let key = private_key(keys, |public| {
        format!(
            "a server with --mod-key {} JIT-compiles the signed mods",
            public.display()
        )
    })?;
    let signature = crypto::sign(&program, &key, Algorithm::EdDSA).map_err(Failure::internal)?;
    let file = signature_file(game_mod);
    fs::write(&file, signature + "\n").map_err(|error| Failure::in_mod(&file, error))?;
    Ok(file)
}

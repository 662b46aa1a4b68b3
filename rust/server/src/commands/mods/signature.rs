//! Signatures of mods: `synced mod sign` makes them, and a server translates what the operator has signed.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use jsonwebtoken::{Algorithm, crypto};
use synced_mods::Mod;

use super::failure;
use crate::{
    auth::{
        key_pair::private_key,
        keys::{self, PublicKey},
        ring_provider,
    },
    config::values::FilePath,
    exit::Failure,
};

/// The file with the signature of a mod, beside it.
pub(crate) fn signature_file(game_mod: &Path) -> PathBuf {
    let mut name = game_mod.as_os_str().to_owned();
    name.push(".sig");
    name.into()
}

/// Signs a mod with the private key in a folder, where a pair is made if there is none, and returns the file with the signature.
///
/// # Errors
/// When the file is no mod, or the key or the signature cannot be read or written.
pub(super) fn sign(game_mod: &Path, keys: &Path) -> Result<PathBuf, Failure> {
    let program = fs::read(game_mod).map_err(|error| failure(game_mod, error))?;
    Mod::load(&program).map_err(|error| failure(game_mod, error))?;
    let key = private_key(keys, |public| {
        format!(
            "a server that runs with --mod-key {} translates what is signed to machine code",
            public.display()
        )
    })?;
    let signature = crypto::sign(&program, &key, Algorithm::EdDSA).map_err(Failure::unforeseen)?;
    let file = signature_file(game_mod);
    fs::write(&file, signature + "\n").map_err(|error| failure(&file, error))?;
    Ok(file)
}

/// The public keys of those whose mods are translated.
#[derive(Debug)]
pub(crate) struct ModKeys {
    file: PathBuf,
    keys: Vec<PublicKey>,
}

impl ModKeys {
    /// # Errors
    /// When the file has no public keys.
    pub(crate) fn read(FilePath(file): &FilePath) -> Result<Self, Failure> {
        ring_provider::install();
        let text = fs::read_to_string(file).map_err(|error| error.to_string());
        let keys = text.and_then(|text| keys::parse(&text)).map_err(|error| {
            Failure::configuration(format_args!(
                "mod_key_file: {}: {error}; `synced mod sign FILE` makes a key to begin with",
                file.display()
            ))
        })?;
        Ok(Self {
            file: file.clone(),
            keys,
        })
    }

    /// Checks the signature beside a mod of which this is the content.
    ///
    /// # Errors
    /// Why it is not right.
    pub(crate) fn check(&self, game_mod: &Path, program: &[u8]) -> Result<(), String> {
        let signature = fs::read_to_string(signature_file(game_mod)).map_err(|error| {
            if error.kind() == io::ErrorKind::NotFound {
                "it has no signature; `synced mod sign` makes one".to_owned()
            } else {
                format!("its signature cannot be read: {error}")
            }
        })?;
        let is_signed_with = |key: &PublicKey| {
            crypto::verify(signature.trim_end(), program, &key.key, key.algorithm)
                .is_ok_and(|is_right| is_right)
        };
        if self.keys.iter().any(is_signed_with) {
            return Ok(());
        }
        Err(format!(
            "its signature is not of this file and a key of {}; `synced mod sign` makes a new one",
            self.file.display()
        ))
    }
}

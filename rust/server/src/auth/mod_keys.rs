//! Verifies the signatures of mods.

use std::{
    io,
    path::{Path, PathBuf},
};

use jsonwebtoken::crypto;

use super::{
    keys::{self, PublicKey},
    ring_provider,
};
use crate::{config::values::FilePath, exit::Failure, files::with_suffix};

/// Returns the path of a mod's signature file.
pub(crate) fn signature_file(game_mod: &Path) -> PathBuf {
    with_suffix(game_mod, ".sig")
}

/// The public keys whose signed mods are JIT-compiled.
#[derive(Debug)]
pub(crate) struct ModKeys {
    file: PathBuf,
    keys: Vec<PublicKey>,
}

impl ModKeys {
    /// # Errors
    /// Fails if the file contains no usable public key.
    pub(crate) fn read(FilePath(file): &FilePath) -> Result<Self, Failure> {
        ring_provider::install();
        let text = synced_transport::read_text(file).map_err(|error| error.to_string());
        let keys = text.and_then(|text| keys::parse(&text)).map_err(|error| {
            Failure::configuration(format_args!(
                "mod_key_file: {}: {error}; `synced mod sign FILE` generates a key pair",
                file.display()
            ))
        })?;
        Ok(Self {
            file: file.clone(),
            keys,
        })
    }

    /// Verifies `program` against the signature file next to `game_mod`.
    ///
    /// # Errors
    /// Fails if the signature is missing, unreadable or invalid.
    pub(crate) fn check(&self, game_mod: &Path, program: &[u8]) -> Result<(), String> {
        let signature =
            synced_transport::read_text(&signature_file(game_mod)).map_err(|error| {
                if error.kind() == io::ErrorKind::NotFound {
                    "the mod has no signature; create one with `synced mod sign`".to_owned()
                } else {
                    format!("cannot read the signature: {error}")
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
            "the signature does not match the mod and a key in {}; sign it again with `synced \
             mod sign`",
            self.file.display()
        ))
    }
}

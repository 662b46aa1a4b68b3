//! Key pairs for signing development tokens and mods, generated on first use.

use std::{fs, path::Path};

use jsonwebtoken::EncodingKey;
use rcgen::{KeyPair, PKCS_ED25519};

use super::ring_provider;
use crate::{
    exit::{Exit, Failure},
    files::write_private,
};

const PRIVATE_FILE: &str = "private.pem";
const PUBLIC_FILE: &str = "public.pem";

/// Loads the private key in `folder`. If it is missing, generates a key pair and prints `purpose`,
/// which describes how to use the public key.
///
/// # Errors
/// Fails if the keys cannot be written or read.
pub(crate) fn private_key(
    folder: &Path,
    purpose: impl FnOnce(&Path) -> String,
) -> Result<EncodingKey, Failure> {
    let private = folder.join(PRIVATE_FILE);
    if !private.exists() {
        create_keys(folder)?;
        let purpose = purpose(&folder.join(PUBLIC_FILE));
        eprintln!("generated keys in {}: {purpose}", folder.display());
    }
    ring_provider::install();
    let unusable = |error: &dyn std::fmt::Display| {
        Failure::new(
            Exit::Identity,
            format_args!("{}: {error}", private.display()),
        )
    };
    let key = synced_transport::read_text(&private).map_err(|error| unusable(&error))?;
    EncodingKey::from_ed_pem(key.as_bytes()).map_err(|_| {
        unusable(&"not an Ed25519 private key in PEM format; delete the file to generate a new key")
    })
}

fn create_keys(folder: &Path) -> Result<(), Failure> {
    let keys = KeyPair::generate_for(&PKCS_ED25519).map_err(Failure::internal)?;
    let written = fs::create_dir_all(folder)
        .and_then(|()| fs::write(folder.join(PUBLIC_FILE), keys.public_key_pem()))
        .and_then(|()| write_private(&folder.join(PRIVATE_FILE), keys.serialize_pem().as_bytes()));
    written.map_err(|error| {
        Failure::storage(format_args!("cannot write {}: {error}", folder.display()))
    })
}

//! Certificates, private keys and certificate verification.

pub(crate) mod chain;
pub(crate) mod crypto;
pub(crate) mod files;
pub(crate) mod fingerprint;
pub(crate) mod first_contact;
pub(crate) mod identity;
pub(crate) mod keys;
pub(crate) mod served_certificate;
pub(crate) mod server_verifier;
pub(crate) mod trust;

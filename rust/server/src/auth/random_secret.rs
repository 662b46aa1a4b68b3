//! Secrets from the system's random number generator.

use crate::exit::Failure;

pub(crate) fn random_secret() -> Result<[u8; 32], Failure> {
    synced_transport::random_bytes().map_err(Failure::internal)
}

//! Random bytes for keys and seeds.

use ring::rand::{SecureRandom as _, SystemRandom};

use crate::{error::TransportError, lockstep::participant};

/// Returns secure random bytes of the operating system. In [lockstep](crate::lockstep), where
/// nothing reaches a real network, they come from the seed instead.
///
/// # Errors
/// Returns [`TransportError::System`] if the system has no random numbers.
pub fn random_bytes<const N: usize>() -> Result<[u8; N], TransportError> {
    let mut bytes = [0; N];
    match participant::current() {
        Some(participant) => participant.fill_random(&mut bytes),
        None => SystemRandom::new()
            .fill(&mut bytes)
            .map_err(|error| TransportError::system("random bytes", error))?,
    }
    Ok(bytes)
}

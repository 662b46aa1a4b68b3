//! Secrets from the system's random number generator.

use ring::rand::{SecureRandom as _, SystemRandom};

use crate::exit::Failure;

pub(crate) fn random_secret() -> Result<[u8; 32], Failure> {
    let mut secret = [0; 32];
    let filled = SystemRandom::new().fill(&mut secret);
    filled.map_err(|_| Failure::internal("the system's random number generator failed"))?;
    Ok(secret)
}

//! Derives a player's public identity. No server secret is involved, so the identity is the same
//! after a restart, and a game's backend can compute the identity of an account.

use ring::digest::{Context, SHA256};
use synced_protocol::{
    identity::PlayerIdentity,
    message::{DeviceKey, Hello},
};

use crate::gateway::admission::Grant;

/// Returns the identity of a client that joins.
pub(super) fn of_client(hello: &Hello, grant: &Grant, hosts: bool) -> Option<PlayerIdentity> {
    // A client that fails to resume is about to give up. It must not displace a game that was
    // started on the same device in the meantime.
    claimed(hello, grant).filter(|_| grant.admission.is_some() || hello.resume.is_none() || hosts)
}

/// Returns the identity of a client's account, or else of its device.
pub(super) fn claimed(hello: &Hello, grant: &Grant) -> Option<PlayerIdentity> {
    if grant.admission.is_some() {
        return Some(hash("account:", grant.subject.as_bytes()));
    }
    hello.device.map(|DeviceKey(key)| hash("device:", &key))
}

fn hash(prefix: &str, secret: &[u8]) -> PlayerIdentity {
    let mut context = Context::new(&SHA256);
    context.update(prefix.as_bytes());
    context.update(secret);
    let mut identity = [0; 16];
    identity.copy_from_slice(&context.finish().as_ref()[..16]);
    PlayerIdentity(identity)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_identity_of_an_account_is_the_documented_hash() {
        // printf account:anna | sha256sum
        assert_eq!(
            hash("account:", b"anna").to_string(),
            "471247b2ec8de993b0b7d2a3359705a5"
        );
    }
}

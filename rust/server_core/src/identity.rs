//! Derives a player's public identity.

use ring::digest::{Context, SHA256};
use synced_protocol::{
    identity::PlayerIdentity,
    message::{DeviceKey, Hello},
};

use crate::{directory::change::AccountKey, gateway::admission::Grant, secret::Secret};

/// Returns the identity of a client that joins.
pub(crate) fn of_client(hello: &Hello, grant: &Grant, hosts: bool) -> Option<PlayerIdentity> {
    // A client that fails to resume is about to give up. It must not displace a game that was
    // started on the same device in the meantime.
    claimed(hello, grant).filter(|_| grant.admission.is_some() || hello.resume.is_none() || hosts)
}

/// Returns the identity of a client's account, or else of its device.
pub(crate) fn claimed(hello: &Hello, grant: &Grant) -> Option<PlayerIdentity> {
    let device = || hello.device.map(|DeviceKey(key)| hash("device:", &key));
    grant.identity.or_else(device)
}

/// Returns the identity of an account. Without a key, anyone who guesses the account can confirm
/// it.
pub(crate) fn of_account(account: &str, key: Option<AccountKey>) -> PlayerIdentity {
    let Some(AccountKey(key)) = key else {
        return hash("account:", account.as_bytes());
    };
    let keyed = Secret::new(key).hash("account", account.as_bytes());
    PlayerIdentity(std::array::from_fn(|index| keyed[index]))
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
    fn a_service_without_a_key_keeps_its_identities_and_each_key_gives_others() {
        // printf account:anna | sha256sum
        let plain = of_account("anna", None);
        assert_eq!(plain.to_string(), "471247b2ec8de993b0b7d2a3359705a5");
        let [one, other] = [1, 2].map(|byte| of_account("anna", Some(AccountKey([byte; 32]))));
        assert!(one != plain && one != other);
    }
}

//! Resume tokens, which change with each use, and the hashes of join keys.

use synced_protocol::{
    id::PlayerId,
    message::{JoinKey, JoinKeyHash, ResumeToken},
};

use crate::secret::Secret;

/// Derives resume tokens from the cluster's secret. A token consists of the player's id, the
/// token's number, and 16 bytes of ChaCha20 keystream. The id and the number form the nonce.
#[derive(Debug)]
pub(crate) struct TokenGenerator {
    secret: Secret,
}

/// Identifies a resume token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TokenNumber {
    pub(crate) player: PlayerId,
    /// Starts at 1.
    pub(crate) number: u32,
}

impl TokenGenerator {
    pub(crate) const fn new(secret: Secret) -> Self {
        Self { secret }
    }

    pub(crate) fn token(&self, of: TokenNumber) -> ResumeToken {
        let mut token = [0; 24];
        token[..4].copy_from_slice(&of.player.0.to_le_bytes());
        token[4..8].copy_from_slice(&of.number.to_le_bytes());
        token[8..].copy_from_slice(&self.keystream(of));
        ResumeToken(token)
    }

    /// Decodes a token. Returns `None` if it was not derived from this secret.
    pub(crate) fn read(&self, ResumeToken(token): ResumeToken) -> Option<TokenNumber> {
        let [p0, p1, p2, p3, n0, n1, n2, n3, ref secret @ ..] = token;
        let of = TokenNumber {
            player: PlayerId(u32::from_le_bytes([p0, p1, p2, p3])),
            number: u32::from_le_bytes([n0, n1, n2, n3]),
        };
        let expected = self.keystream(of);
        // The comparison takes constant time, so that timing reveals no correct prefix.
        let difference = secret
            .iter()
            .zip(expected)
            .fold(0, |all, (a, b)| all | (a ^ b));
        (difference == 0).then_some(of)
    }

    /// Returns a number that distinguishes two players who have the same id but were created with
    /// different secrets.
    pub(crate) fn incarnation(&self, player: PlayerId) -> u64 {
        // No token has the number 0.
        let keystream = self.keystream(TokenNumber { player, number: 0 });
        let [b0, b1, b2, b3, b4, b5, b6, b7, ..] = keystream;
        u64::from_le_bytes([b0, b1, b2, b3, b4, b5, b6, b7])
    }

    fn keystream(&self, TokenNumber { player, number }: TokenNumber) -> [u8; 16] {
        self.secret
            .keystream(u64::from(number) << 32 | u64::from(player.0))
    }
}

/// Whether a token was issued for the room with this secret.
pub(crate) fn is_resume_token(secret: Secret, token: ResumeToken) -> bool {
    TokenGenerator::new(secret).read(token).is_some()
}

/// Returns the key of the game server of the room with this secret: a token that no player gets.
pub(crate) fn game_server_key(secret: Secret) -> ResumeToken {
    TokenGenerator::new(secret).token(TokenNumber {
        player: PlayerId::SERVER,
        number: u32::MAX,
    })
}

/// Hashes a join key, because the log must not contain the key itself. The hash is a ChaCha20
/// keystream, keyed with two copies of the join key.
pub(crate) fn hash_join_key(JoinKey(key): JoinKey) -> JoinKeyHash {
    let mut secret = [0; 32];
    secret[..16].copy_from_slice(&key);
    secret[16..].copy_from_slice(&key);
    JoinKeyHash(Secret::new(secret).keystream(0))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn only_the_same_secret_can_read_a_token() {
        let [ours, others] = [1, 2].map(|byte| TokenGenerator::new(Secret::new([byte; 32])));
        for (player, number) in [(1, 1), (1, 2), (2, 1), (u32::MAX, u32::MAX)] {
            let player = PlayerId(player);
            let of = TokenNumber { player, number };
            let token = ours.token(of);
            assert_eq!((ours.read(token), others.read(token)), (Some(of), None));
            for byte in 0..token.0.len() {
                let mut forged = token;
                forged.0[byte] ^= 1;
                assert_eq!(ours.read(forged), None);
            }
        }
    }

    #[test]
    fn an_incarnation_differs_by_player_and_by_secret() {
        let incarnation = |secret, player| {
            TokenGenerator::new(Secret::new([secret; 32])).incarnation(PlayerId(player))
        };
        let distinct = [(1, 1), (1, 2), (2, 1)].map(|(secret, player)| incarnation(secret, player));
        assert_eq!(BTreeSet::from(distinct).len(), 3);
        assert_eq!(incarnation(1, 1), distinct[0]);
    }

    #[test]
    fn a_hash_identifies_a_join_key_without_revealing_it() {
        let keys = (0..=255).map(|byte| JoinKey([byte; 16]));
        let hashes: BTreeSet<_> = keys.clone().map(hash_join_key).collect();
        assert_eq!(hashes.len(), 256);
        assert!(
            keys.clone()
                .all(|key| hash_join_key(key) == hash_join_key(key))
        );
        assert!(
            keys.clone()
                .all(|key| !hashes.contains(&JoinKeyHash(key.0)))
        );
    }
}

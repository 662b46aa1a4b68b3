//! The digests that formats 8 and 9 have stored.

use synced_protocol::versions::Format;

use crate::{digest, world::World};

impl World {
    /// Returns the [digest](Self::digest) as it is stored in this format.
    #[must_use]
    pub fn digest_in(&self, format: Format) -> u64 {
        if format.includes(22) {
            return self.digest();
        }
        let players = self
            .players()
            .map(|(id, player)| digest::hash_player(&player.entry(id), format));
        let levels = self
            .levels
            .iter()
            .map(|(&level, &entry)| digest::hash_level(level, entry, format));
        players
            .chain(levels)
            .chain([digest::hash_host(self.host)])
            .fold(self.tree.digest(), u64::wrapping_add)
    }
}

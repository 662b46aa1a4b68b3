//! Which player has which peer id.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{id::PlayerId, limits::MAX_PLAYERS};

/// The number of ids that are remembered after their use.
const FORMER_MAX: usize = 4_096;
/// Bounds what a false peer 1 can make a guest remember.
const KNOWN_MAX: usize = FORMER_MAX + 2 * MAX_PLAYERS;

/// The ids of the other peers. Former ones are kept, so that handlers of a departure can still
/// convert them, and so that no guest takes one over.
#[derive(Debug, Default)]
pub(super) struct PeerIds {
    players: BTreeMap<i32, PlayerId>,
    /// Each player's latest id.
    peers: BTreeMap<PlayerId, i32>,
    /// The oldest first.
    former: VecDeque<i32>,
}

impl PeerIds {
    pub(super) fn player(&self, peer: i32) -> Option<PlayerId> {
        self.players.get(&peer).copied()
    }

    pub(super) fn peer(&self, player: PlayerId) -> Option<i32> {
        self.peers.get(&player).copied()
    }

    /// Returns `false` if the id is or was in use.
    pub(super) fn add(&mut self, player: PlayerId, peer: i32) -> bool {
        if self.players.contains_key(&peer) || self.players.len() >= KNOWN_MAX {
            return false;
        }
        self.retire(player);
        self.players.insert(peer, player);
        self.peers.insert(player, peer);
        true
    }

    /// Records that the player no longer uses its id.
    pub(super) fn retire(&mut self, player: PlayerId) {
        let peer = self.peer(player).filter(|peer| !self.former.contains(peer));
        self.former.extend(peer);
        if self.former.len() > FORMER_MAX
            && let Some(oldest) = self.former.pop_front()
            && let Some(player) = self.players.remove(&oldest)
            && self.peer(player) == Some(oldest)
        {
            self.peers.remove(&player);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_used_id_is_refused_and_a_flood_of_ids_displaces_only_former_ones() {
        let (mut ids, [ann, ben, eve]) = (PeerIds::default(), [1, 2, 3].map(PlayerId));
        assert!(ids.add(ann, 2) && ids.add(ben, 3));
        ids.retire(ben);
        assert!(!ids.add(eve, 2) && !ids.add(eve, 3));
        assert_eq!((ids.player(3), ids.peer(ben)), (Some(ben), Some(3)));
        assert!((4..).take(KNOWN_MAX).all(|id| ids.add(eve, id)));
        assert_eq!((ids.player(2), ids.peer(ben)), (Some(ann), None));
        for id in 100_000..130_000 {
            ids.add(PlayerId(id), id.cast_signed());
        }
        assert_eq!(ids.players.len(), KNOWN_MAX);
    }
}

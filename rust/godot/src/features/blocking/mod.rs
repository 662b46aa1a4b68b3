//! The players whom this player has blocked.
//!
//! The identities stay on the device. A server learns only the ids of those who are in the room.

mod file;

use std::{
    collections::{BTreeSet, VecDeque},
    path::PathBuf,
};

use godot::prelude::*;
use synced_protocol::{id::PlayerId, identity::PlayerIdentity, message::PlayerEntry, typed};

pub(crate) use self::file::parse_identity;
use self::file::{BlockFile, Names};
use crate::state::{SessionHandle, SessionState, Shared};

/// The number of players whose names are remembered, for a block after they have left.
const RECENT_MAX: usize = 256;

/// The blocks of this player's profile.
#[derive(Debug, Default)]
pub(crate) struct Blocks {
    file: BlockFile,
    /// The session to which the player ids belong.
    session: u64,
    /// The blocked players who have no identity.
    anonymous: BTreeSet<PlayerId>,
    /// The blocked players in the session, as scripts have been told.
    present: BTreeSet<PlayerId>,
    /// The players who joined most recently, and the id of the last one.
    recent: VecDeque<(PlayerIdentity, String)>,
    newest: PlayerId,
}

impl Blocks {
    pub(crate) fn is_open(&self) -> bool {
        !self.file.path().as_os_str().is_empty()
    }

    /// Selects the file of a profile.
    pub(crate) fn open(&mut self, path: PathBuf) {
        if self.file.path() != path {
            self.file = BlockFile::open(path);
        }
    }

    pub(crate) fn names(&mut self) -> &Names {
        self.file.names()
    }

    /// The blocked players in the session, as of the last [`run`].
    pub(crate) const fn present(&self) -> &BTreeSet<PlayerId> {
        &self.present
    }

    pub(crate) fn contains(&mut self, state: &SessionState, player: &PlayerEntry) -> bool {
        self.follow_session(state);
        // A recording is shown as it is, because it may be evidence.
        if state.connection.is_mine(player.player) || state.connection.is_replaying() {
            return false;
        }
        match player.identity {
            Some(identity) => self.file.names().contains_key(&identity),
            None => self.anonymous.contains(&player.player),
        }
    }

    pub(crate) fn set_player(&mut self, state: &SessionState, player: &PlayerEntry, to: bool) {
        self.follow_session(state);
        match player.identity {
            Some(identity) => self.set_identity(state, identity, to),
            None if to => _ = self.anonymous.insert(player.player),
            None => _ = self.anonymous.remove(&player.player),
        }
    }

    pub(crate) fn set_identity(&mut self, state: &SessionState, who: PlayerIdentity, to: bool) {
        if self.file.names().contains_key(&who) != to {
            let mut players = state.roster.players().values();
            let player = players.find(|player| player.identity == Some(who));
            let recent = self
                .recent
                .iter()
                .find(|entry| entry.0 == who)
                .map(|entry| &entry.1);
            let name = player
                .map(|player| typed::displayable(&player.name))
                .or(recent.cloned())
                .unwrap_or_default();
            self.file.set(who, to.then_some(&name));
        }
    }

    /// Returns the players whose block has begun or ended since the last call.
    fn update(&mut self, state: &SessionState) -> Vec<(PlayerId, bool)> {
        self.follow_session(state);
        let (players, mut changes) = (state.roster.players(), Vec::new());
        self.present.retain(|id| players.contains_key(id));
        for (&id, player) in state.roster.listed_players() {
            if let Some(identity) = player.identity.filter(|_| id > self.newest) {
                self.recent.truncate(RECENT_MAX - 1);
                self.recent
                    .push_front((identity, typed::displayable(&player.name)));
                self.newest = id;
            }
            let is_blocked = self.contains(state, player);
            if is_blocked && self.present.insert(id) || !is_blocked && self.present.remove(&id) {
                changes.push((id, is_blocked));
            }
        }
        changes
    }

    /// In another session, the same ids belong to other players.
    fn follow_session(&mut self, state: &SessionState) {
        let session = state.connection.session_number();
        if std::mem::replace(&mut self.session, session) != session {
            self.anonymous.clear();
            self.present.clear();
            self.newest = PlayerId::SERVER;
        }
    }
}

/// Applies the blocks to the session's players. Runs once per frame, and may run scripts.
pub(crate) fn run(session: &SessionHandle, blocks: &Shared<Blocks>) {
    if let Some(fault) = blocks.with(|blocks| blocks.file.poll()) {
        let path = blocks.borrow().file.path().display().to_string();
        godot_warn!(
            "SyncedSession: blocks last only until the game exits, because {path} cannot be \
             used: {fault}. Make that file and its folder writable"
        );
    }
    for (player, is_blocked) in session.with(|state| blocks.with(|blocks| blocks.update(state))) {
        let player_id = i64::from(player.0);
        session
            .part("moderation")
            .emit("player_blocked_changed", vslice![player_id, is_blocked]);
    }
}

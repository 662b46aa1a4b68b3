//! Only Raft, with a list as its state machine, to which every player appends. This system is small
//! and fast, and finds bugs in Raft itself.

mod messages;
mod player;
mod server;
mod state;

use synced_consensus::Consensus;
use synced_protocol::{id::LogIndex, store::RaftEntry, time::Micros};

use crate::bug::InjectedBug;

use super::{EntryEffect, Oracle, PlayerBoot, ServerBoot, SystemUnderTest};

pub use player::RaftPlayer;
pub use server::RaftServer;
pub use state::{Append, ListState};

/// Raft with a replicated list.
#[derive(Debug, Clone, Copy, Default)]
pub struct RaftSystem {
    /// A bug to inject.
    pub bug: Option<InjectedBug>,
}

impl SystemUnderTest for RaftSystem {
    type Server = RaftServer;
    type Player = RaftPlayer;
    type Oracle = ListState;

    fn server(&self, boot: ServerBoot) -> Result<RaftServer, String> {
        RaftServer::new(boot)
    }

    fn player(&self, boot: PlayerBoot) -> RaftPlayer {
        RaftPlayer::new(boot, self.bug)
    }

    fn oracle(&self) -> ListState {
        ListState::default()
    }

    fn applied(server: &RaftServer) -> LogIndex {
        server.applied()
    }

    fn digest(server: &RaftServer) -> u64 {
        server.digest()
    }

    fn consensus(server: &RaftServer) -> &Consensus {
        server.consensus()
    }

    fn session_time(_server: &RaftServer, _now: Micros) -> Option<Micros> {
        None
    }

    fn begin_stop(server: &mut RaftServer, _now: Micros) {
        server.begin_stop();
    }

    fn is_join_request(frame: &[u8]) -> bool {
        frame.first() == Some(&0)
    }
}

impl Oracle for ListState {
    fn apply(&mut self, entry: &RaftEntry) -> EntryEffect {
        let append = Append::decode(&entry.data);
        let applied = append.is_some_and(|append| self.apply(append));
        EntryEffect {
            op: append.map(|append| append.op),
            applied,
            digest: self.digest(),
            view: self.digest(),
            ..EntryEffect::default()
        }
    }
}

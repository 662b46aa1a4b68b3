//! The client's view of the cluster: the servers, the term and the leader.

use synced_protocol::{
    id::{ServerId, Term},
    limits::MAX_SERVERS,
    message::{Leader, ServerEntry},
};

/// Keeps the most recent cluster status from any server. The server list is empty for a standalone
/// server.
#[derive(Debug, Default)]
pub(crate) struct ClusterView {
    term: Term,
    /// The latest term in which a leader was reported.
    led_term: Term,
    leader: Option<ServerId>,
    servers: Vec<ServerEntry>,
    /// Whether the list has changed since it was polled.
    is_list_new: bool,
}

/// The result of handling a `Leader` message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LeaderUpdate {
    /// The message is from an earlier term.
    Stale,
    /// The message contains nothing new.
    Unchanged,
    /// The term or the leader has changed.
    Changed,
}

/// Whether a message comes from a server that holds no replica of the room.
pub(crate) const fn is_referral(message: &Leader) -> bool {
    !message.serves && message.leader.is_none() && message.go_to.is_some()
}

impl ClusterView {
    /// Handles a `Leader` message.
    pub(crate) fn learn(&mut self, message: &Leader) -> LeaderUpdate {
        if message.term < self.term {
            return LeaderUpdate::Stale;
        }
        let leader = self.resolve_leader(message);
        let changed = (message.term, leader) != (self.term, self.leader);
        (self.term, self.leader) = (message.term, leader);
        if message.leader.is_some() {
            self.led_term = message.term;
        }
        self.learn_servers(&message.servers);
        if changed {
            LeaderUpdate::Changed
        } else {
            LeaderUpdate::Unchanged
        }
    }

    /// Returns to `term`, unless a later term had a leader. A candidate that fails before it has
    /// stored its new term leaves the other servers in the previous one.
    pub(crate) fn forget_election_after(&mut self, term: Term) {
        self.term = self.term.min(term.max(self.led_term));
    }

    /// Handles the servers that a server without a replica of the room names. Its term may be old,
    /// but the room may have left every server that this client knows.
    pub(crate) fn learn_referral(&mut self, servers: &[ServerEntry]) {
        self.learn_servers(servers);
        self.leader = self.leader.filter(|leader| self.has(*leader));
    }

    /// Whether there are several servers.
    pub(crate) const fn has_several_servers(&self) -> bool {
        !self.servers.is_empty()
    }

    pub(crate) const fn leader(&self) -> Option<ServerId> {
        self.leader
    }

    /// Handles a lost connection to a server. If that server was the leader, the leader is unknown
    /// until another server reports it.
    pub(crate) fn lost(&mut self, server: ServerId) {
        self.leader = self.leader.filter(|leader| *leader != server);
    }

    /// The servers, with the most likely next leader first.
    pub(crate) fn servers(&self) -> &[ServerEntry] {
        &self.servers
    }

    /// Returns the address at which a server accepts clients.
    pub(crate) fn address(&self, server: ServerId) -> Option<&str> {
        let entry = self.servers.iter().find(|entry| entry.server == server)?;
        Some(&entry.address)
    }

    /// The list of servers, if it has changed since the last poll.
    pub(crate) fn poll_servers(&mut self) -> Option<Vec<ServerEntry>> {
        let is_new = std::mem::take(&mut self.is_list_new);
        is_new.then(|| self.servers.clone())
    }

    pub(crate) fn has(&self, server: ServerId) -> bool {
        self.address(server).is_some()
    }

    /// Returns a server's index in the list. Unlisted servers rank last.
    pub(crate) fn rank(&self, server: Option<ServerId>) -> usize {
        let mut servers = self.servers.iter();
        let index = servers.position(|entry| Some(entry.server) == server);
        index.unwrap_or(usize::MAX)
    }

    fn learn_servers(&mut self, servers: &[ServerEntry]) {
        let servers = servers.get(..MAX_SERVERS).unwrap_or(servers);
        if !servers.is_empty() && servers != self.servers {
            self.servers = servers.to_vec();
            self.is_list_new = true;
        }
    }

    /// Returns the leader after this message. A term has at most one leader, so within a term only
    /// a message from the leader itself can clear a known leader.
    fn resolve_leader(&self, message: &Leader) -> Option<ServerId> {
        let is_new = message.term > self.term || self.leader.is_none();
        let is_from_leader =
            self.leader == Some(message.from) || message.leader == Some(message.from);
        if is_new || is_from_leader {
            message.leader
        } else {
            self.leader
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOBODY: Option<u16> = None;

    fn leader_message(from: u16, term: u64, leader: Option<u16>) -> Leader {
        Leader {
            from: ServerId(from),
            term: Term(term),
            leader: leader.map(ServerId),
            serves: leader == Some(from),
            go_to: None,
            servers: Vec::new(),
            room: None,
        }
    }

    #[test]
    fn the_latest_term_wins_and_the_leader_breaks_ties() {
        let mut cluster = ClusterView::default();
        let steps = [
            (
                leader_message(2, 5, Some(1)),
                LeaderUpdate::Changed,
                Some(1),
            ),
            (leader_message(3, 4, Some(3)), LeaderUpdate::Stale, Some(1)),
            (
                leader_message(3, 5, NOBODY),
                LeaderUpdate::Unchanged,
                Some(1),
            ),
            (
                leader_message(3, 5, Some(2)),
                LeaderUpdate::Unchanged,
                Some(1),
            ),
            (leader_message(1, 5, NOBODY), LeaderUpdate::Changed, NOBODY),
            (
                leader_message(3, 5, Some(1)),
                LeaderUpdate::Changed,
                Some(1),
            ),
            (leader_message(3, 6, NOBODY), LeaderUpdate::Changed, NOBODY),
            (
                leader_message(2, 6, Some(2)),
                LeaderUpdate::Changed,
                Some(2),
            ),
        ];
        for (message, expected, leader) in steps {
            assert_eq!(cluster.learn(&message), expected, "{message:?}");
            assert_eq!(cluster.leader(), leader.map(ServerId), "{message:?}");
        }
        assert_eq!(cluster.term, Term(6));
    }

    #[test]
    fn stored_servers_are_limited_to_the_maximum_cluster_size() {
        let mut cluster = ClusterView::default();
        let entry = |server| ServerEntry {
            server: ServerId(server),
            address: format!("server-{server}:7000"),
            is_up: true,
        };
        let servers = (1..1_000).map(entry).collect();
        let message = leader_message(1, 1, Some(1));
        cluster.learn(&Leader { servers, ..message });
        assert_eq!(cluster.poll_servers().unwrap().len(), MAX_SERVERS);
        assert_eq!(cluster.poll_servers(), None);
        assert_eq!(cluster.servers().len(), MAX_SERVERS);
        assert_eq!(cluster.address(ServerId(2)), Some("server-2:7000"));
        assert_eq!(cluster.rank(Some(ServerId(2))), 1);
        assert_eq!(cluster.address(ServerId(999)), None);
    }
}

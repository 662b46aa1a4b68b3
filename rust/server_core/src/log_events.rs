//! Handles the events of the log: commits, changes of leader, snapshots.

use std::mem;

use synced_protocol::{id::ClientSeq, link::ConnectionId, message::Change, time::Micros};

use crate::{
    cluster::{LogEvent, config::GROUP},
    connection::ConnectionState,
    registry::PlayerRegistry,
    resume_buffer::{Recipient, ResumeMessage},
    server::Server,
};

impl Server {
    /// Handles all events of the log.
    pub(crate) fn process_log(&mut self, now: Micros) {
        if !self.append_queue.is_empty() {
            self.flush_append_queue(now);
        }
        while !self.finished
            && let Some(event) = self.log.poll(now)
        {
            self.on_log_event(now, event);
        }
        self.decide_early_requests(now);
        self.resume_waiting(now);
        self.start_join_snapshot(now);
        self.notify_watchers(now);
        self.stop_if_replaced();
        let is_idle = self.connections.is_empty() && self.world.players().len() == 0;
        if self.is_leader {
            self.log.consensus.set_idle(GROUP, now, is_idle);
        }
    }

    fn on_log_event(&mut self, now: Micros, event: LogEvent) {
        match event {
            LogEvent::Committed(commit) => self.on_committed(now, commit),
            LogEvent::Leading { term } => {
                if self.log.is_of_cluster() {
                    tracing::info!(term = term.0, "this server leads");
                }
                self.become_leader(now);
            }
            LogEvent::Following { term, leader } => {
                match leader {
                    Some(leader) => tracing::info!(term = term.0, "{leader} leads"),
                    None if !self.log.is_of_cluster() => {}
                    None => tracing::info!(term = term.0, "nobody is known to lead"),
                }
                self.become_follower(now);
            }
            LogEvent::MembersChanged => {
                self.leader_update_pending = true;
                self.update_role(now);
            }
            LogEvent::Restored { parts } => self.restore(&parts),
            // Nobody will read it.
            LogEvent::SnapshotWanted if self.log.is_in_memory() => {
                self.log.begin_snapshot();
                self.log.snapshot(&[]);
            }
            LogEvent::SnapshotWanted => self.start_log_snapshot(now),
            LogEvent::Unreadable(error) => {
                tracing::error!(
                    "this program is older than what the log holds: {error}; update it"
                );
                self.stop();
            }
        }
    }

    /// Starts to decide for all servers' players.
    fn become_leader(&mut self, now: Micros) {
        self.is_leader = true;
        self.leader_update_pending = true;
        self.forget_appended();
        self.open_registry(now);
        self.drop_stale_live_values();
        self.update_role(now);
    }

    /// Another server leads, or none. What is not in the log is discarded: servers ask the next leader for it again.
    fn become_follower(&mut self, now: Micros) {
        self.leader_update_pending = true;
        if mem::take(&mut self.is_leader) {
            self.registry = PlayerRegistry::default();
            self.forget_appended();
        }
        self.update_role(now);
        self.dismiss_unless_serving(now);
    }

    /// Tells all players to look for another server, if this one can serve them no more.
    pub(crate) fn dismiss_unless_serving(&mut self, now: Micros) {
        if !self.is_leader && !self.serves(now) {
            self.dismiss_all(now);
        }
    }

    /// Sends all players to the other servers, and takes no new ones.
    pub(crate) fn drain(&mut self, now: Micros) {
        self.is_draining = true;
        self.leader_update_pending = true;
        self.dismiss_all(now);
    }

    /// Tells all players to look for another server.
    pub(crate) fn dismiss_all(&mut self, now: Micros) {
        self.join_snapshots.clear();
        let served = self.connections.iter();
        let served = served.filter(|(_, connection)| connection.is_of_player());
        let served: Vec<_> = served.map(|(&id, _)| id).collect();
        served.into_iter().for_each(|id| self.dismiss(now, id));
    }

    /// Tells a player to look for another server.
    pub(crate) fn dismiss(&mut self, now: Micros, id: ConnectionId) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        connection.backlog.clear();
        let state = mem::replace(&mut connection.state, ConnectionState::Watching);
        self.release(now, id, state);
        self.redirect(now, id);
    }

    /// Before a proposal is decided: rejects those of the same player that the log has skipped, since a limit rejected them at
    /// another server.
    pub(crate) fn reject_skipped_proposals(&mut self, now: Micros, change: &Change) {
        let Change::Transaction { player, seq, .. } = change else {
            return;
        };
        let known = self.world.player(*player);
        let Some(first) = known.map(|known| known.last_seq().next()) else {
            return;
        };
        if first < *seq {
            let last = ClientSeq(seq.0 - 1);
            let message = ResumeMessage::SkippedProposals { first, last };
            self.resume_buffer
                .push(self.world.log_index(), Recipient::Player(*player), message);
        }
        while first <= *seq
            && let Some(session) = self.sessions.get_mut(*player)
            && let Some((skipped, reason)) = session.undecided.pop_skipped(*seq)
        {
            self.send_rejection(now, (*player, skipped), reason);
        }
    }
}

//! Passes the events of a pair of servers (pings, pongs, silences, connections) to its groups.

use synced_protocol::{
    id::{GroupId, ServerId},
    time::Micros,
};

use super::Consensus;
use crate::{
    codec::GroupMessage,
    group::{Group, GroupIo},
    liveness::Silence,
};

impl Consensus {
    fn with_groups(&mut self, ids: Vec<GroupId>, act: impl Fn(&mut Group, &mut GroupIo<'_>)) {
        for id in ids {
            self.with_group(id, &act);
        }
    }

    /// Ends all support in both directions, because the connection was lost or replaced.
    pub(super) fn reset_pair(&mut self, server: ServerId) {
        self.for_each_group(|group, io| group.reset_peer(io, server));
        self.liveness.pinger_mut(server).reset(self.now);
        self.no_votes_until = self
            .no_votes_until
            .max(self.liveness.watcher_mut(server).reset());
    }

    pub(super) fn advance_pairs(&mut self) {
        while let Some(silence) = self
            .liveness
            .advance(self.now, &self.config, &mut self.peers)
        {
            match silence {
                Silence::OfFollower(server) => self.review_led_groups(server),
                Silence::OfLeader(server) => {
                    let watcher = self.liveness.watcher_mut(server);
                    let (groups, last_ping) = (watcher.groups(), watcher.last_contact());
                    self.with_groups(groups, |group, io| group.suspect_leader(io, last_ping));
                }
            }
        }
    }

    fn review_led_groups(&mut self, follower: ServerId) {
        let groups = self.liveness.pinger_mut(follower).groups();
        self.with_groups(groups, |group, io| group.review_quiescence(io));
    }

    pub(super) fn receive_ping(&mut self, from: ServerId, sent_at: Micros, tick: Micros) {
        // Without a store, this server must not count as reachable.
        if self.store_failure.is_some() {
            return;
        }
        let watcher = self.liveness.watcher_mut(from);
        let suspecting = if watcher.is_lost() {
            watcher.groups()
        } else {
            Vec::new()
        };
        let pong = watcher.answer(self.now, &self.config, sent_at, tick);
        self.peers.send_datagram(from, &pong);
        self.with_groups(suspecting, Group::trust_leader);
    }

    pub(super) fn receive_pong(
        &mut self,
        from: ServerId,
        sent_at: Micros,
        stickiness: Micros,
        epoch: u64,
    ) {
        let pinger = self.liveness.pinger_mut(from);
        if !pinger.has_sent(self.now, sent_at) || epoch < pinger.epoch() {
            return;
        }
        let was_away = pinger.unanswered() >= self.config.election_ticks;
        self.observe_epoch(from, epoch);
        self.liveness
            .pinger_mut(from)
            .record_pong(self.now, &self.config, sent_at, stickiness);
        if was_away {
            self.review_led_groups(from);
        }
    }

    /// Handles what a message of one group reveals about its pair.
    pub(super) fn observe_message(&mut self, from: ServerId, id: GroupId, message: &GroupMessage) {
        match *message {
            GroupMessage::AppendEntries(_) => {
                self.liveness.watcher_mut(from).record_entries(self.now)
            }
            GroupMessage::AppendResponse(_) => {
                let unanswered = self.liveness.pinger_mut(from).record_acknowledgment();
                if unanswered >= self.config.election_ticks {
                    self.review_led_groups(from);
                }
            }
            GroupMessage::FortifyResponse { epoch, .. } => self.observe_epoch(from, epoch),
            GroupMessage::Defortify { term } => {
                self.liveness.watcher_mut(from).release_unloaded(id, term)
            }
            _ => {}
        }
    }

    /// If a follower has started a new epoch, asks for its support again in all groups.
    fn observe_epoch(&mut self, follower: ServerId, epoch: u64) {
        let pinger = self.liveness.pinger_mut(follower);
        if epoch > pinger.epoch() {
            let groups = pinger.groups();
            self.with_groups(groups, |group, io| group.renew_support(io, follower));
            self.liveness.pinger_mut(follower).start_epoch(epoch);
        }
    }
}

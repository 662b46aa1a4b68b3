//! Liveness per pair of servers, like store liveness and leader fortification in CockroachDB.
//!
//! A leader asks each follower for its *support* (Fortify). From then on, the pings between the two
//! servers stand in for the group's heartbeats, and each pong promises not to vote in any supported
//! group. The cost of leases and failure detection thus depends on the number of servers, and not
//! on the number of groups.
//!
//! A pong does not list groups. A follower that stops supporting a leader that may still rely on it
//! therefore starts a new *epoch*. This ends all of the pair's fortifications, and the leader asks
//! again. Silence alone starts no epoch: if pings resume before an election, nothing has changed.
//!
//! A follower that misses a ping sends *probes*, which a crashed server's machine answers with
//! "port unreachable". That notice ends the follower's timeout and its promises. It may be false,
//! so the lease only tells who should serve, and reads ask a quorum.

mod pinger;
mod watcher;

use std::collections::BTreeMap;

use synced_protocol::{
    id::{GroupId, ServerId},
    time::Micros,
};

pub(crate) use self::{pinger::Pinger, watcher::Watcher};
use crate::{config::RaftConfig, peers::PeerTable};

/// A silence that concerns all groups of a pair.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Silence {
    /// This server has not answered many pings in a row.
    OfFollower(ServerId),
    /// This server has sent no ping for an election timeout, or has crashed.
    OfLeader(ServerId),
}

/// Both directions of this server's pairs with other servers.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    pingers: BTreeMap<ServerId, Pinger>,
    watchers: BTreeMap<ServerId, Watcher>,
}

impl Liveness {
    /// This server's side of the groups that it leads and that `follower` replicates.
    pub(crate) fn pinger(&self, follower: ServerId) -> Option<&Pinger> {
        self.pingers.get(&follower)
    }

    pub(crate) fn pinger_mut(&mut self, follower: ServerId) -> &mut Pinger {
        self.pingers.entry(follower).or_default()
    }

    /// This server's side of the groups in which it supports `leader`.
    pub(crate) fn watcher(&self, leader: ServerId) -> Option<&Watcher> {
        self.watchers.get(&leader)
    }

    pub(crate) fn watcher_mut(&mut self, leader: ServerId) -> &mut Watcher {
        self.watchers.entry(leader).or_default()
    }

    /// Ends the support that a group gave before it was unloaded. Returns the time until which the
    /// group must not vote.
    pub(crate) fn withdraw_unloaded(&mut self, group: GroupId) -> Micros {
        let promises = self
            .watchers
            .values_mut()
            .filter_map(|watcher| watcher.withdraw_unloaded(group));
        promises.max().unwrap_or_default()
    }

    /// Forgets the support of a group that was deleted while it was unloaded.
    pub(crate) fn forget_unloaded(&mut self, group: GroupId) {
        for watcher in self.watchers.values_mut() {
            watcher.release_unloaded(group, u64::MAX);
        }
    }

    /// Extends the promises that held at `before`, after the local clock has jumped to `now`.
    pub(crate) fn notice_jump(&mut self, before: Micros, now: Micros) {
        for watcher in self.watchers.values_mut() {
            watcher.notice_jump(before, now);
        }
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        let pings = self.pingers.values().filter_map(Pinger::deadline);
        pings
            .chain(self.watchers.values().filter_map(Watcher::deadline))
            .min()
    }

    /// Sends the pings and probes that are due. Call it until it reports no further silence.
    pub(crate) fn advance(
        &mut self,
        now: Micros,
        config: &RaftConfig,
        peers: &mut PeerTable,
    ) -> Option<Silence> {
        for (server, pinger) in &mut self.pingers {
            if let Some(ping) = pinger.take_due_ping(now, config) {
                peers.send_datagram(*server, &ping);
                if pinger
                    .unanswered()
                    .is_multiple_of(config.quorum_silence_ticks)
                {
                    return Some(Silence::OfFollower(*server));
                }
            }
        }
        let mut watchers = self.watchers.iter_mut();
        watchers.find_map(|(server, watcher)| {
            if watcher.take_due_probe(now) {
                peers.send_probe(*server);
            }
            watcher.times_out(now).then_some(Silence::OfLeader(*server))
        })
    }
}

//! Compares the digests of a room's replicas at the same log index.
//!
//! A *checkpoint* is the state after the last entry of a period. The timestamps in the log decide
//! which entry that is, so all replicas choose the same one without a message.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, ServerId},
    log_throttle::LogThrottle,
    replica::AgreementMessage,
    time::Micros,
};
use synced_world::World;

use crate::room::io::RoomIo;

const PERIOD: Micros = Micros::from_secs(1);
/// If no entry of a later period follows within this time, the room has gone quiet.
const QUIET_TIME: Micros = Micros::from_millis(1_250);
/// The number of digests that are kept of each replica, and so the periods that one may lag.
const DIGESTS_KEPT: usize = 8;

/// The result of a comparison.
#[derive(Debug)]
pub(super) enum Verdict {
    /// A majority of the voters has this replica's state.
    Confirmed,
    /// These servers are a majority of the voters, and share another state.
    Outvoted(Vec<ServerId>),
    /// This server has begun to differ, and no majority is known.
    Disputed(ServerId),
}

/// The latest digests of one replica.
#[derive(Debug, Default)]
struct Digests(VecDeque<(LogIndex, u64)>);

impl Digests {
    fn add(&mut self, index: LogIndex, digest: u64) {
        self.0.retain(|(known, _)| *known != index);
        if self.0.len() == DIGESTS_KEPT {
            self.0.pop_front();
        }
        self.0.push_back((index, digest));
    }

    fn at(&self, index: LogIndex) -> Option<u64> {
        self.0
            .iter()
            .find(|audit| audit.0 == index)
            .map(|audit| audit.1)
    }
}

#[derive(Debug, Default)]
pub(super) struct ReplicaAudit {
    own: Digests,
    peers: BTreeMap<ServerId, Digests>,
    /// The period of the last entry.
    period: u64,
    /// Present while the current state has not been reported.
    due_at: Option<Micros>,
    /// The latest checkpoint with a majority. Earlier ones no longer matter.
    decided: LogIndex,
    mismatches: u64,
    log_throttle: LogThrottle,
}

/// Whether the receiver of a digest should answer with its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reply {
    /// A quiet room asks, because the others may have reported before this replica was loaded.
    Wanted,
    NotWanted,
}

impl ReplicaAudit {
    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.due_at
    }

    pub(super) const fn mismatches(&self) -> u64 {
        self.mismatches
    }

    /// Forgets the digests of a world that was replaced.
    pub(super) fn restart(&mut self, io: &RoomIo<'_>) {
        self.own.0.clear();
        self.schedule(io);
    }

    fn schedule(&mut self, io: &RoomIo<'_>) {
        if self.due_at.is_none() && io.cluster.membership().replicas().nth(1).is_some() {
            self.due_at = Some(io.now + QUIET_TIME);
        }
    }

    /// Reports `world` if the entry with this timestamp begins another period.
    pub(super) fn before_commit(
        &mut self,
        hlc: HlcTimestamp,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Option<Verdict> {
        let period = hlc.physical().0 / PERIOD.0;
        let is_due = std::mem::replace(&mut self.period, period) != period && self.due_at.is_some();
        let verdict = if is_due {
            self.report(world, Reply::NotWanted, io)
        } else {
            None
        };
        self.schedule(io);
        verdict
    }

    /// Sends all replicas the digest of `world`.
    pub(super) fn report(
        &mut self,
        world: &World,
        reply: Reply,
        io: &mut RoomIo<'_>,
    ) -> Option<Verdict> {
        let (index, digest) = (world.log_index(), world.replica_digest());
        self.due_at = None;
        self.own.add(index, digest);
        for server in io.cluster.peer_ids() {
            io.cluster.send_agreement(
                io.now,
                server,
                &AgreementMessage::Digest {
                    index,
                    digest,
                    asks: reply == Reply::Wanted,
                },
            );
        }
        self.compare(index, io)
    }

    /// Makes up for the digests that a server has missed.
    pub(super) fn on_peer_up(
        &mut self,
        server: ServerId,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Option<Verdict> {
        if self.due_at.is_some() {
            return self.report(world, Reply::Wanted, io);
        }
        self.repeat(server, world.log_index(), Reply::Wanted, io);
        None
    }

    /// Forgets the digests of a server, which may return with another state.
    pub(super) fn on_peer_down(&mut self, server: ServerId) {
        self.peers.remove(&server);
    }

    pub(super) fn on_digest(
        &mut self,
        from: ServerId,
        index: LogIndex,
        digest: u64,
        asks: bool,
        io: &mut RoomIo<'_>,
    ) -> Option<Verdict> {
        self.peers.entry(from).or_default().add(index, digest);
        if asks {
            self.repeat(from, index, Reply::NotWanted, io);
        }
        self.compare(index, io)
    }

    fn repeat(&self, to: ServerId, index: LogIndex, reply: Reply, io: &mut RoomIo<'_>) {
        if let Some(digest) = self.own.at(index) {
            io.cluster.send_agreement(
                io.now,
                to,
                &AgreementMessage::Digest {
                    index,
                    digest,
                    asks: reply == Reply::Wanted,
                },
            );
        }
    }

    fn compare(&mut self, index: LogIndex, io: &mut RoomIo<'_>) -> Option<Verdict> {
        let own = self.own.at(index).filter(|_| index >= self.decided)?;
        let mut disputed = None;
        for (&server, digests) in &self.peers {
            if digests
                .at(index)
                .is_some_and(|digest| io.cluster.set_dissent(server, digest != own))
            {
                self.mismatches += 1;
                disputed = Some(Verdict::Disputed(server));
                if self.log_throttle.allows(io.now) {
                    tracing::warn!("the replica of {server} differs from this server's at {index}");
                }
            }
        }
        let membership = io.cluster.membership();
        let digest_of = |server| {
            if server == membership.own_id() {
                Some(own)
            } else {
                self.peers.get(&server)?.at(index)
            }
        };
        let holders = |digest| {
            membership
                .voters()
                .filter(move |voter| digest_of(*voter) == Some(digest))
        };
        // The word of one server is never enough, even if it is the only voter.
        let quorum = (membership.voters().count() / 2 + 1).max(2);
        let mut digests = membership.voters().filter_map(digest_of);
        let verdict = match digests.find(|digest| holders(*digest).count() >= quorum) {
            None => return disputed,
            Some(digest) if digest == own => Verdict::Confirmed,
            Some(digest) => Verdict::Outvoted(holders(digest).collect()),
        };
        self.decided = index;
        Some(verdict)
    }
}

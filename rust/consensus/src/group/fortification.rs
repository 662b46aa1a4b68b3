//! The leader's side of quiescence: it asks its followers for [support](crate::liveness), and stops
//! ticking once it has it. Entries are replicated as usual in the meantime, because messages are
//! only lost with their connection.

use raft::ProgressState;
use synced_protocol::{
    id::{ReplicaId, ServerId},
    time::Micros,
};

use super::{Fortification, Group, GroupIo, PingedFollower};
use crate::{
    codec::{GroupMessage, Message},
    liveness::{Liveness, Pinger},
    members,
    output::PeerLane,
    pace::Pace,
};

/// A quiescent leader wakes if a follower has not stored an entry after this many ticks.
const WATCHDOG_TICKS: u64 = 50;

impl Fortification {
    pub(super) const fn is_quiescent(&self) -> bool {
        self.is_quiescent
    }

    pub(super) const fn woke_at(&self) -> Micros {
        self.woke_at
    }

    pub(super) const fn watchdog(&self) -> Option<Micros> {
        self.watchdog
    }

    fn follower(&self, replica: ReplicaId) -> Option<&PingedFollower> {
        self.followers
            .iter()
            .find(|follower| follower.replica == replica)
    }

    fn follower_on(&mut self, server: ServerId) -> Option<&mut PingedFollower> {
        self.followers
            .iter_mut()
            .find(|follower| follower.replica.server() == server)
    }

    /// The pair whose pongs speak for a replica, if the replica gives its support.
    pub(super) fn supporter<'a>(
        &self,
        liveness: &'a Liveness,
        replica: ReplicaId,
    ) -> Option<&'a Pinger> {
        self.follower(replica)
            .filter(|follower| follower.supports)?;
        liveness.pinger(replica.server())
    }
}

impl Group {
    /// Asks followers for their support, and quiesces if possible. Runs on each tick of a leader.
    pub(super) fn fortify(&mut self, io: &mut GroupIo<'_>) {
        if !self.is_leader() || !self.is_serving() || self.leader_transfer.is_some() {
            return;
        }
        self.update_pinged_followers(io);
        let mut followers = std::mem::take(&mut self.fortification.followers);
        for follower in followers.iter_mut().filter(|follower| !follower.supports) {
            follower.retry_ticks = follower.retry_ticks.saturating_sub(1);
            let replica = follower.replica;
            if follower.retry_ticks == 0 && self.replicates(replica) {
                follower.retry_ticks = io.config.election_ticks;
                let (term, tick) = (self.term(), io.liveness.pinger_mut(replica.server()).tick());
                self.send_frame(io, replica, GroupMessage::Fortify { term, tick });
                // The follower may have missed it, and no heartbeat will repeat it.
                self.announce_to(io, replica);
            }
        }
        self.fortification.followers = followers;
        if self.may_quiesce(io) {
            self.fortification.is_quiescent = true;
            self.start_watchdog(io);
        }
    }

    /// Pings exactly the other members that have identified themselves on their connection.
    fn update_pinged_followers(&mut self, io: &mut GroupIo<'_>) {
        let (term, group) = (self.term(), (self.election.pace(), self.id));
        let is_former =
            |follower: &mut PingedFollower| !members::contains(&self.members, follower.replica);
        for former in self.fortification.followers.extract_if(.., is_former) {
            io.liveness
                .pinger_mut(former.replica.server())
                .remove(group);
            io.peers.send(
                former.replica,
                PeerLane::Frame,
                &Message::Group(self.id, GroupMessage::Defortify { term }),
            );
        }
        for replica in members::all(&self.members) {
            let server = replica.server();
            if self.fortification.follower_on(server).is_none() && io.peers.has_greeted(replica) {
                io.liveness.pinger_mut(server).add(io.now, io.config, group);
                self.fortification.followers.push(PingedFollower {
                    replica,
                    supports: false,
                    retry_ticks: 0,
                });
            }
        }
    }

    /// Releases all followers from their support, because this replica stops leading `term`.
    pub(super) fn defortify(&mut self, io: &mut GroupIo<'_>, term: u64) {
        self.wake(io);
        for follower in std::mem::take(&mut self.fortification).followers {
            io.liveness
                .pinger_mut(follower.replica.server())
                .remove((self.election.pace(), self.id));
            self.send_frame(io, follower.replica, GroupMessage::Defortify { term });
        }
    }

    /// Moves the group's pings from its current pace to a different one.
    pub(super) fn change_ping_pace(&self, io: &mut GroupIo<'_>, pace: Pace) {
        for follower in &self.fortification.followers {
            let pinger = io.liveness.pinger_mut(follower.replica.server());
            pinger.add(io.now, io.config, (pace, self.id));
            pinger.remove((self.election.pace(), self.id));
        }
    }

    pub(super) fn receive_fortify_response(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        term: u64,
        epoch: u64,
    ) {
        let is_current =
            term == self.term() && epoch == io.liveness.pinger_mut(from.server()).epoch();
        if let Some(follower) = self.fortification.follower_on(from.server()) {
            follower.supports |= is_current && follower.replica == from;
        }
    }

    /// Stops relying on a server's future pongs, and asks it again. Its promise so far still holds.
    pub(crate) fn renew_support(&mut self, io: &mut GroupIo<'_>, server: ServerId) {
        if self.fortification.follower_on(server).is_some() {
            self.wake(io);
            self.drop_supporter(io, server);
        }
    }

    fn drop_supporter(&mut self, io: &mut GroupIo<'_>, server: ServerId) {
        let Some(follower) = self.fortification.follower_on(server) else {
            return;
        };
        follower.retry_ticks = 0;
        if std::mem::take(&mut follower.supports) {
            self.lease.extend(
                follower.replica,
                io.liveness.pinger_mut(server).promised_until(),
            );
        }
    }

    /// Stops pinging a server whose connection was lost or replaced.
    pub(super) fn forget_follower(&mut self, io: &mut GroupIo<'_>, server: ServerId) {
        self.drop_supporter(io, server);
        self.fortification
            .followers
            .retain(|follower| follower.replica.server() != server);
    }

    fn replicates(&self, replica: ReplicaId) -> bool {
        let progress = self.engine.raft.prs().get(replica.0);
        progress.is_some_and(|progress| progress.state == ProgressState::Replicate)
    }

    /// Whether a follower needs no heartbeats in order to stay up to date.
    fn is_fortified(&self, replica: ReplicaId) -> bool {
        self.fortification
            .follower(replica)
            .is_some_and(|follower| follower.supports)
            && self.replicates(replica)
    }

    /// Whether a follower's server is down or silent. Its return wakes the group.
    fn is_away(&self, io: &GroupIo<'_>, replica: ReplicaId) -> bool {
        let pinger = self
            .fortification
            .follower(replica)
            .and_then(|_| io.liveness.pinger(replica.server()));
        !io.peers.is_connected(replica.server())
            || pinger.is_some_and(|pinger| pinger.unanswered() >= io.config.election_ticks)
    }

    fn present_followers(&self, io: &GroupIo<'_>) -> impl Iterator<Item = ReplicaId> {
        members::all(&self.members)
            .filter(|replica| *replica != self.own && !self.is_away(io, *replica))
    }

    fn has_quorum(&self, counts: impl Fn(ReplicaId) -> bool) -> bool {
        members::quorum_reached(&self.members, |replica| {
            (replica == self.own || counts(replica)).then_some(())
        })
        .is_some()
    }

    fn may_quiesce(&self, io: &GroupIo<'_>) -> bool {
        let is_current = |follower| {
            self.is_fortified(follower)
                && self.matched(follower) >= self.fortification.expected_index
        };
        self.present_followers(io).all(is_current)
            && self
                .has_quorum(|follower| self.is_fortified(follower) && !self.is_away(io, follower))
            && self.outgoing_snapshots.is_empty()
            && !self.lease.awaits_quorum(&self.members, self.own)
            && self.is_settled(io)
    }

    /// Whether a quorum has acknowledged a heartbeat since a time. If not, heartbeats are sent
    /// until it has. Pongs cannot tell, because they name no terms.
    pub(crate) fn confirm_leadership(&mut self, io: &mut GroupIo<'_>, since: Micros) -> bool {
        if !self.is_leader() || !self.is_serving() {
            return false;
        }
        let is_confirmed = self.lease.answered(&self.members, self.own) >= Some(since);
        if !is_confirmed {
            self.lease.await_quorum(since);
            self.wake(io);
        }
        is_confirmed
    }

    /// Wakes a quiescent leader if it has lost its quorum, or a follower has returned that needs
    /// it.
    pub(crate) fn review_quiescence(&mut self, io: &GroupIo<'_>) {
        if !self.fortification.is_quiescent {
            return;
        }
        let answers = |replica| {
            let pinger = self.fortification.supporter(io.liveness, replica);
            pinger.is_some_and(|pinger| {
                pinger.silence(io.config, self.election.pace()) < io.config.quorum_silence_ticks
            })
        };
        if self.has_quorum(answers)
            && self
                .present_followers(io)
                .all(|follower| self.is_fortified(follower))
        {
            self.start_watchdog(io);
        } else {
            self.wake(io);
        }
    }

    /// Wakes a quiescent leader after a message from a member that needs heartbeats.
    pub(super) fn review_follower(&mut self, io: &GroupIo<'_>, from: ReplicaId) {
        if self.fortification.is_quiescent
            && !self.is_fortified(from)
            && members::contains(&self.members, from)
        {
            self.wake(io);
        }
    }

    /// Makes a quiescent leader check later that its followers have stored the current log.
    pub(super) fn start_watchdog(&mut self, io: &GroupIo<'_>) {
        if !self.fortification.is_quiescent || self.fortification.watchdog.is_some() {
            return;
        }
        let last = self.engine.raft.raft_log.last_index();
        if self
            .present_followers(io)
            .any(|follower| self.matched(follower) < last)
        {
            // With aligned times, one wake-up serves many groups.
            let step = io.config.tick.0 * WATCHDOG_TICKS / 2;
            self.fortification.watchdog = Some(Micros((io.now.0.div_ceil(step) + 2) * step));
            self.fortification.expected_index = last;
        }
    }

    pub(super) fn run_watchdog(&mut self, io: &GroupIo<'_>) {
        self.fortification.watchdog = None;
        if self.may_quiesce(io) {
            self.start_watchdog(io);
        } else {
            self.wake(io);
        }
    }

    /// Makes a quiescent leader tick again.
    pub(super) fn wake(&mut self, io: &GroupIo<'_>) {
        let fortification = &mut self.fortification;
        if !std::mem::take(&mut fortification.is_quiescent) {
            return;
        }
        (fortification.woke_at, fortification.watchdog) = (io.now, None);
        for replica in members::all(&self.members) {
            if let Some(pinger) = fortification.supporter(io.liveness, replica) {
                self.lease
                    .set_silence(replica, pinger.silence(io.config, self.election.pace()));
            }
        }
        self.election.tick_now(io);
    }

    /// Counts a supporter's pongs as answers. A leader that has just woken has no heartbeats in
    /// flight, so it would otherwise step down whenever a round trip exceeds the quorum timeout.
    pub(super) fn count_pongs(&mut self, io: &GroupIo<'_>) {
        for replica in members::all(&self.members) {
            if let Some(pinger) = self.fortification.supporter(io.liveness, replica)
                && let Some(silence) = self.lease.silence(replica)
            {
                self.lease
                    .set_silence(replica, silence.min(pinger.unanswered()));
            }
        }
    }

    /// Returns the ticks or pings since a follower last answered.
    pub(super) fn silence(&self, io: &GroupIo<'_>, replica: ReplicaId) -> Option<u32> {
        if !io.peers.is_connected(replica.server()) {
            return None;
        }
        if self.fortification.is_quiescent {
            self.fortification
                .supporter(io.liveness, replica)
                .map(Pinger::unanswered)
        } else {
            self.lease.silence(replica)
        }
    }
}

//! Faults of paths and hosts, and the timeouts that they cause.

use std::mem;

use synced_protocol::time::Micros;

use super::{EndState, Network};
use crate::{
    host::{HostId, Path},
    path::NetworkConditions,
    scheduler::Scheduler,
    transport::event::{ConnectionLane, End, NetworkEvent},
};

impl Network {
    /// Applies a change to the conditions between servers and to those of players.
    pub fn change_conditions(&mut self, change: impl Fn(&mut NetworkConditions)) {
        change(&mut self.config_mut().peers.conditions);
        change(&mut self.config_mut().players.conditions);
    }

    /// Blocks a path, so that all of its packets are lost. Its connections time out if the path
    /// stays blocked for their idle timeout.
    pub fn block<E: From<NetworkEvent>>(&mut self, scheduler: &mut Scheduler<E>, path: Path) {
        let now = scheduler.now();
        if self.paths.get_mut(path).block(now) {
            for link in [&self.config().peers, &self.config().players] {
                scheduler.after(link.idle_timeout, NetworkEvent::PathIdle(path, now));
            }
        }
    }

    /// Undoes one [`block`](Self::block).
    pub fn unblock<E: From<NetworkEvent>>(&mut self, scheduler: &mut Scheduler<E>, path: Path) {
        if self.paths.get_mut(path).unblock() {
            self.send_held(scheduler, path);
        }
    }

    /// Ends all faults of a path.
    pub fn heal<E: From<NetworkEvent>>(&mut self, scheduler: &mut Scheduler<E>, path: Path) {
        if self.paths.get_mut(path).heal() {
            self.send_held(scheduler, path);
        }
    }

    /// Delays all packets on a path until `until`.
    pub fn clog(&mut self, path: Path, until: Micros) {
        self.paths.get_mut(path).clog(until);
    }

    /// Makes the current connections between two hosts lose all packets, including those on their
    /// way. Both ends notice after `timeout`. Later connections are not affected.
    pub fn sever<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        path: Path,
        timeout: Micros,
    ) {
        for end in self.senders_on(path) {
            let connection = &mut self.connections[end.connection as usize];
            if !mem::replace(&mut connection.is_severed, true) {
                scheduler.after(timeout, NetworkEvent::TimedOut(end));
                scheduler.after(timeout, NetworkEvent::TimedOut(end.other()));
            }
        }
    }

    /// Makes a stalled host's connections time out at the remote end, if the stall exceeds the idle
    /// timeout.
    pub fn stall_host<E: From<NetworkEvent>>(
        &self,
        scheduler: &mut Scheduler<E>,
        host: HostId,
        until: Micros,
    ) {
        for remote in self.ends[host.index()].iter().map(|end| end.other()) {
            let idle_at = scheduler.now() + self.idle_timeout(remote);
            if self.state(remote) == EndState::Up && idle_at < until {
                scheduler.at(idle_at, NetworkEvent::TimedOut(remote));
            }
        }
    }

    /// Closes all ends of a crashed host. The other ends will time out.
    pub(in crate::transport) fn crash_host<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        host: HostId,
    ) {
        for end in self.ends[host.index()].clone() {
            if self.state(end) != EndState::Closed {
                self.set_state(end, EndState::Closed);
                self.schedule_timeout(scheduler, end.other());
            }
        }
    }

    /// Lets a restarted host answer packets of its old connections with a stateless reset
    /// (RFC 9000, section 10.3).
    pub(in crate::transport) fn reset_stale_connections<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        host: HostId,
    ) {
        for end in self.ends[host.index()].clone() {
            let (now, remote) = (scheduler.now(), end.other());
            let path = self.path_from(remote);
            if self.state(end) == EndState::Closed
                && self.state(remote) == EndState::Up
                && self.is_clear(now, path)
            {
                let at = self.paths.next_response(now, path);
                scheduler.at(at, NetworkEvent::TimedOut(remote));
            }
        }
    }

    /// Returns the ends that time out because the path to them has been blocked since `since`.
    pub(in crate::transport) fn idle_ends(
        &self,
        now: Micros,
        path: Path,
        since: Micros,
    ) -> Vec<End> {
        if !self.paths.get(path).is_blocked_since(since) {
            return Vec::new();
        }
        let receivers = self.senders_on(path).into_iter().map(End::other);
        let is_idle =
            |end: &End| self.state(*end) == EndState::Up && now >= since + self.idle_timeout(*end);
        receivers.filter(is_idle).collect()
    }

    fn send_held<E: From<NetworkEvent>>(&mut self, scheduler: &mut Scheduler<E>, path: Path) {
        for end in self.senders_on(path) {
            for lane in [ConnectionLane::Frame, ConnectionLane::Bulk] {
                for bytes in mem::take(&mut self.pipe(end, lane).held) {
                    self.send(scheduler, end, lane, bytes);
                }
            }
        }
    }

    /// Returns the ends that send on a path.
    fn senders_on(&self, path: Path) -> Vec<End> {
        // A player has the higher id, and far fewer connections than a server.
        let ends = self.ends[path.0.max(path.1).index()].iter();
        let ends = ends.flat_map(|end| [*end, end.other()]);
        ends.filter(|end| self.path_from(*end) == path).collect()
    }

    fn idle_timeout(&self, end: End) -> Micros {
        self.config().link(self.path_from(end)).idle_timeout
    }
}

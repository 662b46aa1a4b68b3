//! [`Watcher`]: the follower's side of a pair of servers.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{id::GroupId, time::Micros};

use super::pinger::gap_after;
use crate::{
    adaptive_timeout::{AdaptiveTimeout, stickiness_max, ticks_less_half},
    codec::Message,
    config::RaftConfig,
    pace::Pace,
};

/// The last ticks of a timeout are counted from a wake-up. After this server has stalled, queued
/// pings are thus handled before the leader is presumed dead.
const GRACE_TICKS: u64 = 2;
/// A silence of more than this many timeouts was an outage rather than a busy machine.
const OUTAGE_TIMEOUTS: u64 = 3;

/// How long a leader has been silent.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Contact {
    #[default]
    Recent,
    /// The leader times out at this time.
    Overdue(Micros),
    Lost,
    /// A ping is missing, and the leader's port is closed. All promises to it have ended.
    Crashed,
}

/// Watches one leader's pings on behalf of all groups that support it.
#[derive(Debug, Default)]
pub(crate) struct Watcher {
    groups: BTreeSet<GroupId>,
    /// The groups that were unloaded while they gave support, with their terms. They cannot vote,
    /// so their support only needs to be withdrawn if they are loaded again.
    unloaded: BTreeMap<GroupId, u64>,
    epoch: u64,
    /// The time until which the supporting groups grant no votes.
    promised_until: Micros,
    contact: Contact,
    /// Whether a closed port has been reported since the leader's last message.
    is_port_closed: bool,
    /// The time from which the next ping counts as missing.
    missing_at: Micros,
    next_probe: Micros,
    last_contact: Micros,
    /// The send time of the last ping, on the leader's clock, if it was the last contact.
    last_sent_at: Option<Micros>,
    /// The interval that the leader has announced.
    tick: Micros,
    /// The election timeout, in ticks of that length.
    timeout_ticks: u64,
    adaptive_timeout: AdaptiveTimeout,
}

impl Watcher {
    /// Adds a group's support and returns the epoch, unless the leader's pings are missing.
    pub(crate) fn support(
        &mut self,
        now: Micros,
        config: &RaftConfig,
        group: GroupId,
        tick: Micros,
    ) -> Option<u64> {
        if self.groups.is_empty() {
            self.last_sent_at = None;
            self.record_contact(now, config, tick);
        }
        if self.is_lost() {
            return None;
        }
        self.groups.insert(group);
        Some(self.epoch)
    }

    /// Ends support that the leader no longer relies on.
    pub(crate) fn release(&mut self, group: GroupId) {
        self.groups.remove(&group);
    }

    /// Ends support that the leader may rely on. Returns the time until which the group must not
    /// vote.
    pub(crate) fn withdraw(&mut self, group: GroupId) -> Micros {
        self.groups.remove(&group);
        self.epoch += 1;
        self.promised_until
    }

    /// Records that a supporting group was unloaded.
    pub(crate) fn unload(&mut self, group: GroupId, term: u64) {
        self.groups.remove(&group);
        self.unloaded.insert(group, term);
    }

    /// Ends the support of an unloaded group, if it was given in `term` or earlier.
    pub(crate) fn release_unloaded(&mut self, group: GroupId, term: u64) {
        if self
            .unloaded
            .get(&group)
            .is_some_and(|given| *given <= term)
        {
            self.unloaded.remove(&group);
        }
    }

    pub(super) fn withdraw_unloaded(&mut self, group: GroupId) -> Option<Micros> {
        self.unloaded.remove(&group).map(|_| self.withdraw(group))
    }

    /// Ends the support of all unloaded groups, after a lost connection. Returns the time until
    /// which they must not vote.
    pub(crate) fn reset(&mut self) -> Micros {
        self.epoch += 1;
        self.last_sent_at = None;
        self.record_message();
        if std::mem::take(&mut self.unloaded).is_empty() {
            Micros::ZERO
        } else {
            self.promised_until
        }
    }

    pub(crate) fn groups(&self) -> Vec<GroupId> {
        self.groups.iter().copied().collect()
    }

    pub(crate) const fn promised_until(&self) -> Micros {
        self.promised_until
    }

    pub(crate) const fn last_contact(&self) -> Micros {
        self.last_contact
    }

    /// Whether the leader has timed out.
    pub(crate) const fn is_lost(&self) -> bool {
        matches!(self.contact, Contact::Lost | Contact::Crashed)
    }

    pub(crate) fn has_crashed(&self) -> bool {
        self.contact == Contact::Crashed
    }

    /// Shortens the timeout to the first missing ping. A false notice thus has no effect on a
    /// follower that still hears the leader.
    pub(crate) const fn record_closed_port(&mut self) {
        self.is_port_closed = true;
    }

    /// Records any message of the leader's server, which refutes a notice of its closed port.
    pub(crate) fn record_message(&mut self) {
        self.is_port_closed = false;
        if self.has_crashed() {
            self.contact = Contact::Lost;
        }
    }

    /// The time until which the last contact is too recent for any follower to campaign.
    pub(crate) fn recent_until(&self) -> Micros {
        match self.contact {
            Contact::Overdue(at) => at.since(Micros(self.tick.0 / 2)),
            _ => self.last_contact + ticks_less_half(self.timeout_ticks, self.tick),
        }
    }

    /// Postpones the timeout if entries arrive while pings are overdue. Otherwise only pings count,
    /// so that all followers time out together.
    pub(crate) const fn record_entries(&mut self, now: Micros) {
        if let Contact::Overdue(at) = &mut self.contact {
            at.0 = now.0 + self.tick.0 * self.timeout_ticks;
        }
    }

    /// Handles a ping, and returns the pong.
    pub(crate) fn answer(
        &mut self,
        now: Micros,
        config: &RaftConfig,
        sent_at: Micros,
        tick: Micros,
    ) -> Message {
        let before = self.last_sent_at.replace(sent_at);
        let silence = now.since(self.last_contact);
        let is_awaited = !self.groups.is_empty() && !self.is_lost();
        if before.is_some()
            && (is_awaited || silence.0 <= OUTAGE_TIMEOUTS * self.timeout_ticks * self.tick.0)
        {
            // The leader may have skipped a ping.
            let late = silence.since((self.tick + self.tick).since(config.tick));
            self.adaptive_timeout.record_silence(now, late, config.tick);
        }
        let is_reordered = before.is_some_and(|before| sent_at < before);
        self.record_contact(now, config, if is_reordered { self.tick } else { tick });
        let stickiness = ticks_less_half(self.timeout_ticks, self.tick).min(stickiness_max(config));
        self.promised_until = self.promised_until.max(now + stickiness);
        Message::Pong {
            sent_at,
            stickiness,
            epoch: self.epoch,
        }
    }

    fn record_contact(&mut self, now: Micros, config: &RaftConfig, tick: Micros) {
        self.tick = tick.clamp(config.tick, Pace::Dormant.tick(config));
        let slack = Micros((config.tick.0 / 2).max(self.tick.0 / 8));
        self.missing_at = now + gap_after(config, self.tick) + slack;
        self.next_probe = self.missing_at;
        self.timeout_ticks =
            self.adaptive_timeout
                .ticks_of(now, config, self.tick, config.election_ticks as usize)
                as u64;
        (self.contact, self.last_contact) = (Contact::Recent, now);
    }

    /// The leader's clock may not have jumped, so a promise is extended by the size of the jump.
    pub(super) fn notice_jump(&mut self, before: Micros, now: Micros) {
        if self.promised_until > before {
            self.promised_until = self.promised_until + now.since(before);
        }
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.timeout().into_iter().chain(self.probe_at()).min()
    }

    /// A follower only answers, so a closed port would go unnoticed without probes.
    fn probe_at(&self) -> Option<Micros> {
        let is_waiting = !self.groups.is_empty() && !self.is_lost() && !self.is_port_closed;
        is_waiting.then_some(self.next_probe)
    }

    pub(super) fn take_due_probe(&mut self, now: Micros) -> bool {
        let is_due = self.probe_at().is_some_and(|at| at <= now);
        if is_due {
            self.next_probe = now + Micros(self.tick.0.div_ceil(2));
        }
        is_due
    }

    fn timeout(&self) -> Option<Micros> {
        match self.contact {
            _ if self.groups.is_empty() => None,
            Contact::Crashed => None,
            _ if self.is_port_closed => Some(self.missing_at),
            Contact::Recent => {
                Some(self.last_contact + Micros(self.tick.0 * (self.timeout_ticks - GRACE_TICKS)))
            }
            Contact::Overdue(at) => Some(at),
            Contact::Lost => None,
        }
    }

    /// Runs the timer. Returns `true` when the leader times out, and when it has crashed.
    pub(super) fn times_out(&mut self, now: Micros) -> bool {
        if self.timeout().is_none_or(|deadline| now < deadline) {
            return false;
        }
        self.contact = match self.contact {
            _ if self.is_port_closed => Contact::Crashed,
            Contact::Recent => Contact::Overdue(now + Micros(self.tick.0 * GRACE_TICKS)),
            Contact::Overdue(_) | Contact::Lost | Contact::Crashed => Contact::Lost,
        };
        self.is_lost()
    }
}

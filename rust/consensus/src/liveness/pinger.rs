//! [`Pinger`]: the leader's side of a pair of servers.

use std::collections::BTreeSet;

use synced_protocol::{id::GroupId, time::Micros};

use crate::{
    adaptive_timeout::{AdaptiveTimeout, promise_end},
    codec::Message,
    config::RaftConfig,
    pace::Pace,
};

/// A shorter election timeout leaves no time to repeat a lost ping after a skipped one.
const SKIPPING_ELECTION_TICKS_MIN: u32 = 5;

/// Pings one follower on behalf of all groups that this server leads, and tracks its promise.
///
/// A ping is due on every tick. A prompt answer skips the next one, which halves the cost of a
/// healthy pair. The follower's timeout stays the same.
#[derive(Debug, Default)]
pub(crate) struct Pinger {
    /// The groups that need pings, fastest first.
    groups: BTreeSet<(Pace, GroupId)>,
    next_ping: Micros,
    interval: Micros,
    /// The send time of the latest ping and the longer interval that its answer allows, if any.
    skip: Option<(Micros, Micros)>,
    /// The interval that pings announce. If it is longer than `interval`, it takes effect once the
    /// follower has answered, because the follower would otherwise time out.
    announced: Micros,
    /// The send time of the first ping that announced it.
    announced_at: Micros,
    /// The pings since the last answer. Unlike a duration, it does not grow during a stall.
    unanswered: u32,
    /// The send time of the latest answered ping, and the interval that followed it.
    answered: Option<(Micros, Micros)>,
    adaptive_timeout: AdaptiveTimeout,
    /// The follower's latest epoch on this connection.
    epoch: u64,
    /// The time on this server's clock until which the follower grants no votes in the groups that
    /// it has supported in that epoch.
    promised_until: Micros,
    /// Pings from before this time were sent on an earlier connection.
    connected_at: Micros,
}

impl Pinger {
    /// Starts to ping for a group. If it is faster than all others, the next ping is due at once.
    pub(crate) fn add(&mut self, now: Micros, config: &RaftConfig, group: (Pace, GroupId)) {
        if self.groups.is_empty() {
            let tick = group.0.tick(config);
            (self.interval, self.announced, self.announced_at) = (tick, tick, now);
            (self.unanswered, self.answered) = (0, None);
        }
        if self
            .groups
            .first()
            .is_none_or(|(fastest, _)| group.0 < *fastest)
        {
            (self.next_ping, self.skip) = (now, None);
        }
        self.groups.insert(group);
    }

    pub(crate) fn remove(&mut self, group: (Pace, GroupId)) {
        self.groups.remove(&group);
    }

    pub(crate) fn groups(&self) -> Vec<GroupId> {
        self.groups.iter().map(|(_, id)| *id).collect()
    }

    /// The length of the ticks in which the follower counts its timeout.
    pub(crate) const fn tick(&self) -> Micros {
        self.announced
    }

    /// The longest time between two pings.
    pub(crate) const fn gap_max(&self) -> Micros {
        Micros(2 * self.announced.0)
    }

    pub(crate) const fn unanswered(&self) -> u32 {
        self.unanswered
    }

    /// The follower's silence in ticks of a group's pace. A slow group is thus not disturbed by the
    /// short silences that only a fast group of the same pair cares about.
    pub(crate) fn silence(&self, config: &RaftConfig, pace: Pace) -> u32 {
        let silence = u64::from(self.unanswered) * self.interval.0;
        (silence / self.interval.max(pace.tick(config)).0) as u32
    }

    /// The send time of the latest answered ping.
    pub(crate) fn answered_at(&self) -> Option<Micros> {
        self.answered.map(|(sent_at, _)| sent_at)
    }

    pub(crate) const fn epoch(&self) -> u64 {
        self.epoch
    }

    pub(crate) const fn promised_until(&self) -> Micros {
        self.promised_until
    }

    /// Adopts a later epoch, in which nothing is promised yet.
    pub(crate) const fn start_epoch(&mut self, epoch: u64) {
        (self.epoch, self.promised_until) = (epoch, Micros::ZERO);
    }

    /// Forgets everything about the previous connection.
    pub(crate) fn reset(&mut self, now: Micros) {
        *self = Self {
            connected_at: now,
            ..Self::default()
        };
    }

    /// Whether this server can have sent a ping at `sent_at` on the current connection.
    pub(crate) fn has_sent(&self, now: Micros, sent_at: Micros) -> bool {
        (self.connected_at..=now).contains(&sent_at)
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        (!self.groups.is_empty()).then_some(self.next_ping)
    }

    pub(super) fn take_due_ping(&mut self, now: Micros, config: &RaftConfig) -> Option<Message> {
        if now < self.next_ping {
            return None;
        }
        let (pace, _) = self.groups.first()?;
        // Late pongs lengthen the interval, because the lease must last until they arrive.
        let needed = self.adaptive_timeout.tick(now, config);
        let tick = pace.tick(config).max(needed);
        if tick != self.announced {
            (self.announced, self.announced_at) = (tick, now);
        }
        self.interval = self.interval.min(tick);
        let has_margin = config.election_ticks >= SKIPPING_ELECTION_TICKS_MIN
            && needed.0 <= (2 * config.tick.0).max(tick.0 / 2);
        // Pairs differ in their lengthened ticks, which would each need their own wake-ups.
        let skipping_gap = Micros(2 * pace.tick(config).min(self.interval).0);
        self.skip = has_margin.then_some((now, skipping_gap));
        self.next_ping = if has_margin {
            now + self.interval
        } else {
            next_aligned(now, self.interval)
        };
        self.unanswered = self.unanswered.saturating_add(1);
        Some(Message::Ping { sent_at: now, tick })
    }

    /// Records that the follower has acknowledged entries, which shows that it is reachable even if
    /// pings are lost. Returns the number of pings that were unanswered.
    pub(crate) const fn record_acknowledgment(&mut self) -> u32 {
        std::mem::replace(&mut self.unanswered, 0)
    }

    /// Records a pong of the current epoch.
    pub(crate) fn record_pong(
        &mut self,
        now: Micros,
        config: &RaftConfig,
        sent_at: Micros,
        stickiness: Micros,
    ) {
        self.promised_until = self
            .promised_until
            .max(promise_end(config, sent_at, stickiness));
        let unanswered = std::mem::take(&mut self.unanswered);
        if self.answered_at().is_some_and(|latest| sent_at <= latest) {
            return;
        }
        // A longer silence was an outage rather than a busy machine.
        if let Some((before, interval)) = self.answered
            && unanswered < config.quorum_silence_ticks
        {
            let silence = now.since(before).since(interval.since(config.tick));
            self.adaptive_timeout
                .record_silence(now, silence, config.tick);
        }
        if sent_at >= self.announced_at {
            self.interval = self.announced;
        }
        let mut gap = self.interval;
        if let Some((_, longer)) = self.skip.filter(|(after, _)| *after == sent_at) {
            (gap, self.next_ping) = (longer, next_aligned(sent_at, longer));
        }
        self.answered = Some((sent_at, gap));
    }
}

/// The longest time from a ping that announces `tick` to the next ping. The leader skips only the
/// ticks of a pace, and not those that late pongs have lengthened.
pub(super) fn gap_after(config: &RaftConfig, tick: Micros) -> Micros {
    let paces = [Pace::Fast, Pace::Active, Pace::Idle, Pace::Dormant];
    if paces.iter().any(|pace| pace.tick(config) == tick) {
        tick + tick
    } else {
        tick.max(config.tick + config.tick)
    }
}

/// With aligned times, one wake-up serves all followers, and they time out together.
const fn next_aligned(after: Micros, interval: Micros) -> Micros {
    Micros((after.0 / interval.0 + 1) * interval.0)
}

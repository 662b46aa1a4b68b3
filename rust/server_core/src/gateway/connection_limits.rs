//! The rate limits of one client connection.

use synced_protocol::{link::CloseCode, messaging, rate_limit::TokenBucket, time::Micros};

use crate::{
    config::{LEADER_QUERIES, Limits},
    rate_limit::{RateLimiter, RateVerdict},
};

/// Limits each kind of input from one client. The `charge_*` methods that can fail return
/// [`CloseCode::Flooding`] when the client exceeds the limit.
#[derive(Debug)]
pub(super) struct ConnectionLimits {
    bytes: TokenBucket,
    proposals: RateLimiter,
    subscriptions: TokenBucket,
    leader_queries: TokenBucket,
    datagrams: RateLimiter,
    messages: TokenBucket,
}

impl ConnectionLimits {
    pub(super) fn new(limits: &Limits, now: Micros) -> Self {
        Self {
            bytes: TokenBucket::new(limits.bytes, now),
            proposals: RateLimiter::new(limits.proposals, now),
            subscriptions: TokenBucket::new(limits.interests, now),
            leader_queries: TokenBucket::new(LEADER_QUERIES, now),
            datagrams: RateLimiter::new(limits.datagrams, now),
            messages: TokenBucket::new(messaging::QUOTA.multiplied_by(2), now),
        }
    }

    pub(super) fn charge_bytes(&mut self, now: Micros, bytes: usize) -> Result<(), CloseCode> {
        charge(&mut self.bytes, now, bytes)
    }

    /// Charges a change to what the client wants to receive.
    pub(super) fn charge_subscription(&mut self, now: Micros) -> Result<(), CloseCode> {
        charge(&mut self.subscriptions, now, 1)
    }

    /// Charges a leader query, or another request that is as rare.
    pub(super) fn charge_query(&mut self, now: Micros) -> Result<(), CloseCode> {
        charge(&mut self.leader_queries, now, 1)
    }

    pub(super) fn check_proposal(&mut self, now: Micros) -> RateVerdict {
        self.proposals.check(now)
    }

    pub(super) fn check_datagram(&mut self, now: Micros) -> RateVerdict {
        self.datagrams.check(now)
    }

    pub(super) fn has_message_quota(&self, now: Micros) -> bool {
        self.messages.has(now, 1)
    }

    /// Charges the [cost](messaging::cost) of a packet. Later packets wait for any excess.
    pub(super) fn charge_messages(&mut self, now: Micros, cost: usize) {
        self.messages.overdraw(now, cost);
    }
}

fn charge(bucket: &mut TokenBucket, now: Micros, cost: usize) -> Result<(), CloseCode> {
    bucket
        .take(now, cost)
        .then_some(())
        .ok_or(CloseCode::Flooding)
}

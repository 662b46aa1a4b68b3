//! The exchanges in which other replicas fetch this one's state, one per server.

use std::collections::BTreeMap;

use synced_protocol::{
    id::ServerId,
    rate_limit::{RateLimit, TokenBucket},
    replica::ExchangeStep,
    time::Micros,
};
use synced_world::World;

use super::exchange::{Channel, Source};
use crate::{room::io::RoomIo, secret::Secret};

/// The exchanges that each server may begin.
const FETCH_RATE: RateLimit = RateLimit::new(1, 3);

#[derive(Debug)]
pub(super) struct Sources {
    secret: Secret,
    running: BTreeMap<ServerId, Box<(Channel, Source)>>,
    /// These outlast a server's connection.
    quotas: BTreeMap<ServerId, TokenBucket>,
}

impl Sources {
    pub(super) const fn new(secret: Secret) -> Self {
        Self {
            secret,
            running: BTreeMap::new(),
            quotas: BTreeMap::new(),
        }
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.running
            .values()
            .map(|exchange| exchange.0.deadline())
            .min()
    }

    pub(super) fn is_busy(&self) -> bool {
        self.running.values().any(|exchange| exchange.1.is_busy())
    }

    pub(super) fn on_peer_down(&mut self, server: ServerId) {
        self.running.remove(&server);
    }

    pub(super) fn refuse_all(&mut self, io: &mut RoomIo<'_>) {
        while let Some((_, running)) = self.running.pop_first() {
            running.0.send(ExchangeStep::Refused, io);
        }
    }

    pub(super) fn on_step(
        &mut self,
        from: ServerId,
        number: u32,
        step: &ExchangeStep,
        world: &World,
        io: &mut RoomIo<'_>,
    ) {
        if let ExchangeStep::Fetch(wanted) = *step {
            self.running.remove(&from);
            let channel = Channel::new(io.now, from, number, world.bytes());
            if !self.admits(from, io) {
                return channel.send(ExchangeStep::Refused, io);
            }
            let stamp = io.cluster.stamp(io.now).0.to_le_bytes();
            let key = self
                .secret
                .sketch_key("replica sketch", &stamp, io.config.epsilon);
            let source = Source::start(wanted, key, world, &channel, io);
            self.keep(channel, source);
        } else if self
            .running
            .get_mut(&from)
            .is_some_and(|exchange| exchange.0.hear(io.now, from, number))
            && let Some(running) = self.running.remove(&from)
        {
            let (channel, source) = *running;
            let source = source.on_step(step, &channel, io);
            self.keep(channel, source);
        }
    }

    /// Does the next step of each exchange, and drops those that have timed out.
    pub(super) fn work(&mut self, io: &mut RoomIo<'_>) {
        for running in std::mem::take(&mut self.running).into_values() {
            let (channel, source) = *running;
            if io.now < channel.deadline() {
                let source = source.work(&channel, io);
                self.keep(channel, source);
            }
        }
    }

    fn admits(&mut self, server: ServerId, io: &RoomIo<'_>) -> bool {
        io.cluster.membership().contains(server)
            && !io.cluster.group().is_diverged()
            && self
                .quotas
                .entry(server)
                .or_insert_with(|| TokenBucket::new(FETCH_RATE, io.now))
                .take(io.now, 1)
    }

    fn keep(&mut self, channel: Channel, source: Option<Source>) {
        if let Some(source) = source {
            self.running
                .insert(channel.peer(), Box::new((channel, source)));
        }
    }
}

//! Limits what the packets of players cause within QUIC, where the logic's ledger cannot see it.
//!
//! A packet beyond a limit is dropped. Its connection stays open, and QUIC sends the data again.

use std::{
    hash::{BuildHasher, RandomState},
    net::{IpAddr, SocketAddr},
    time::{Duration, Instant},
};

use quinn_proto::{Connection, ConnectionEvent};
use synced_protocol::{
    network::Network,
    rate_limit::{Buckets, TokenBucket},
    time::Micros,
};

use super::port_rate::{PortRate, site_of};
use crate::{
    clock,
    limits::{CONNECTION_MIGRATIONS, PORT_MIGRATIONS, SITE_MIGRATIONS, SITE_PACKET_WORK},
    work::meter::measure,
};

/// One of this many packets is measured, because reading the CPU time is a system call.
const PACKETS_PER_SAMPLE: u32 = 16;
/// A stall within one sample must not use up a site's burst.
const SAMPLE_TIME_MAX: Duration = Duration::from_millis(3);

/// The limits of one port.
#[derive(Debug)]
pub(super) struct PacketLimits {
    migrations: PortRate,
    work: Buckets<Network>,
    /// A sender who knew the samples would send only cheap packets in their place.
    random: RandomState,
    packet_count: u64,
    next_sample: u64,
}

/// The limits of one connection.
#[derive(Debug)]
pub(super) struct PacketAllowance {
    migrations: TokenBucket,
    paused_until: Option<Instant>,
}

impl PacketAllowance {
    pub(super) const fn new() -> Self {
        Self {
            migrations: TokenBucket::new(CONNECTION_MIGRATIONS, Micros::ZERO),
            paused_until: None,
        }
    }
}

impl PacketLimits {
    pub(super) fn new() -> Self {
        Self {
            migrations: PortRate::new(PORT_MIGRATIONS, SITE_MIGRATIONS),
            work: Buckets::new(),
            random: RandomState::new(),
            packet_count: 0,
            next_sample: 0,
        }
    }

    /// Gives a packet to the connection that `client` has opened, unless it exceeds a limit.
    pub(super) fn deliver(
        &mut self,
        now: Instant,
        (sender, packet): (SocketAddr, ConnectionEvent),
        (quic, allowance): (&mut Connection, &mut PacketAllowance),
        client: IpAddr,
    ) {
        if allowance.paused_until.is_some_and(|until| now < until) {
            return;
        }
        if sender == quic.remote_address() {
            allowance.paused_until = self.run(client, || quic.handle_event(packet));
            return;
        }
        let now = clock::now();
        if !allowance.migrations.has(now, 1) || !self.migrations.allows(now, client) {
            return;
        }
        let probes = quic.stats().frame_rx.path_challenge;
        allowance.paused_until = self.run(client, || quic.handle_event(packet));
        // Late packets on the old path, and those that fail to decrypt, earn no answer there.
        if sender == quic.remote_address() || quic.stats().frame_rx.path_challenge != probes {
            allowance.migrations.take(now, 1);
            self.migrations.count(now, client);
        }
    }

    /// Returns the end of the site's debt, if the work was measured and has left one.
    fn run(&mut self, client: IpAddr, work: impl FnOnce()) -> Option<Instant> {
        let Some(site) = self.sampled_site(client) else {
            work();
            return None;
        };
        let spent = measure(work).1.min(SAMPLE_TIME_MAX) * PACKETS_PER_SAMPLE;
        let now = clock::now();
        let bucket = self
            .work
            .entry(now, site, || TokenBucket::new(SITE_PACKET_WORK, now));
        bucket.overdraw(now, spent.as_micros() as usize);
        (!bucket.has(now, 0)).then(|| clock::instant(bucket.ready_at(0)).into_std())
    }

    fn sampled_site(&mut self, client: IpAddr) -> Option<Network> {
        self.packet_count += 1;
        if self.packet_count < self.next_sample {
            return None;
        }
        let gap = self.random.hash_one(self.packet_count) % u64::from(2 * PACKETS_PER_SAMPLE - 1);
        self.next_sample = self.packet_count + 1 + gap;
        // A simulation must not depend on real time.
        site_of(client).filter(|_| !clock::is_simulated())
    }
}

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
};

use super::port_rate::{PortRate, site_of};
use crate::{
    clock,
    limits::{PORT_MIGRATIONS, SITE_MIGRATIONS, SITE_PACKET_WORK},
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
    /// The end of the longest debt. After it, a packet needs no lookup of its site.
    debts_end_at: Option<Instant>,
    /// A sender who knew the samples would send only cheap packets in their place.
    random: RandomState,
    packet_count: u64,
    next_sample: u64,
}

impl PacketLimits {
    pub(super) fn new() -> Self {
        Self {
            migrations: PortRate::new(PORT_MIGRATIONS, SITE_MIGRATIONS),
            work: Buckets::new(),
            debts_end_at: None,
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
        (quic, migrations): (&mut Connection, &mut TokenBucket),
        client: IpAddr,
    ) {
        if self.is_in_debt(now, client) {
            return;
        }
        if sender == quic.remote_address() {
            self.run(client, || quic.handle_event(packet));
            return;
        }
        let now = clock::now();
        if !migrations.has(now, 1) || !self.migrations.allows(now, client) {
            return;
        }
        let probes = quic.stats().frame_rx.path_challenge;
        self.run(client, || quic.handle_event(packet));
        // Late packets on the old path, and those that fail to decrypt, earn no answer there.
        if sender == quic.remote_address() || quic.stats().frame_rx.path_challenge != probes {
            migrations.take(now, 1);
            self.migrations.count(now, client);
        }
    }

    fn is_in_debt(&self, now: Instant, client: IpAddr) -> bool {
        self.debts_end_at.is_some_and(|end| now < end)
            && site_of(client)
                .and_then(|site| self.work.get(&site))
                .is_some_and(|bucket| !bucket.has(clock::now(), 0))
    }

    /// Runs `work`, and charges the site for it if it is a sample.
    fn run(&mut self, client: IpAddr, work: impl FnOnce()) {
        let Some(site) = self.sampled_site(client) else {
            return work();
        };
        let spent = measure(work).1.min(SAMPLE_TIME_MAX) * PACKETS_PER_SAMPLE;
        let now = clock::now();
        let bucket = self
            .work
            .entry(now, site, || TokenBucket::new(SITE_PACKET_WORK, now));
        bucket.overdraw(now, spent.as_micros() as usize);
        let end = (!bucket.has(now, 0)).then(|| clock::instant(bucket.ready_at(0)).into_std());
        self.debts_end_at = self.debts_end_at.max(end);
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

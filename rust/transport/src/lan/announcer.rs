//! Announces a server on the local network.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use mdns_sd::ServiceInfo;

use super::{
    announcement::{Announcement, SERVICE_TYPE},
    worker::{Round, Worker},
};
use crate::address::reachable_ip::reachable_ip;

/// Why a server cannot be announced.
#[derive(Debug, thiserror::Error)]
pub enum NotAnnounceable {
    /// The server listens on a loopback address, or only on IPv6.
    #[error(
        "the local network cannot reach a server on {0} by IPv4; listen on 0.0.0.0 to announce it"
    )]
    Unreachable(SocketAddr),
    /// The thread cannot be started.
    #[error("cannot start a thread for the announcement: {0}")]
    Thread(#[from] io::Error),
}

/// Answers the queries of [`Browser`](super::Browser)s from a thread. Dropping this withdraws the
/// announcement without waiting.
#[derive(Debug)]
pub struct Announcer(Worker);

impl Announcer {
    /// Starts announcing. If multicast DNS is unavailable, the thread calls `warn` once and keeps
    /// trying.
    ///
    /// # Errors
    /// See [`NotAnnounceable`].
    pub fn start(announcement: Announcement, warn: fn(String)) -> Result<Self, NotAnnounceable> {
        let ip = announcement.listen.ip();
        if ip.is_loopback() || (ip.is_ipv6() && !ip.is_unspecified()) {
            return Err(NotAnnounceable::Unreachable(announcement.listen));
        }
        let run = move |round: &mut Round<'_>| {
            round.daemon().register(service(&announcement)?)?;
            while round.tick() {}
            Ok(())
        };
        let report = move |error| {
            warn(format!(
                "cannot announce the game on the local network: {error}. Players can still join \
                 with the invite URL"
            ));
        };
        Ok(Self(Worker::spawn(run, report)?))
    }

    /// Withdraws the announcement without waiting.
    pub fn stop(&self) {
        self.0.stop();
    }

    /// Whether the thread has exited.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }

    /// Withdraws the announcement, and waits for the thread.
    pub fn join(self) {
        self.0.join();
    }
}

fn service(announcement: &Announcement) -> mdns_sd::Result<ServiceInfo> {
    let (ip, port) = (announcement.listen.ip(), announcement.listen.port());
    // Unique without probing, which takes a second, and without revealing the machine's name. The
    // address tells the servers of a cluster apart.
    let instance = format!(
        "{:.16}-{}-{port}",
        announcement.fingerprint.to_string(),
        reachable_ip(ip)
    )
    .replace('.', "-");
    let addresses: &[IpAddr] = if ip.is_unspecified() { &[] } else { &[ip] };
    let mut service = ServiceInfo::new(
        SERVICE_TYPE,
        &instance,
        &format!("{instance}.local."),
        addresses,
        port,
        &announcement.properties()[..],
    )?;
    service.set_requires_probe(false);
    Ok(if ip.is_unspecified() {
        service.enable_addr_auto()
    } else {
        service
    })
}

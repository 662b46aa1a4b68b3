//! The addresses that are exempt from the peer port's limits on handshakes.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
};

use synced_protocol::id::ServerId;

use crate::cluster::Subject;

/// The addresses of a cluster's servers, and the last one of its operator.
#[derive(Debug, Default)]
pub(crate) struct MemberAddresses(Mutex<BTreeMap<Option<ServerId>, Addresses>>);

#[derive(Debug, Default)]
struct Addresses {
    listed: Vec<IpAddr>,
    /// Where the certificate was last presented from, which differs behind NAT.
    proven: Option<IpAddr>,
}

impl MemberAddresses {
    pub(super) fn contains(&self, ip: IpAddr) -> bool {
        let is_same = |known: &IpAddr| known.to_canonical() == ip.to_canonical();
        let members = self.members();
        members
            .values()
            .any(|member| member.listed.iter().chain(&member.proven).any(is_same))
    }

    pub(crate) fn set_listed(&self, server: ServerId, ips: Vec<IpAddr>) {
        self.members().entry(Some(server)).or_default().listed = ips;
    }

    pub(crate) fn set_proven(&self, subject: Subject, ip: IpAddr) {
        let server = match subject {
            Subject::Server(server) => Some(server),
            Subject::Operator => None,
        };
        self.members().entry(server).or_default().proven = Some(ip);
    }

    pub(crate) fn remove(&self, server: ServerId) {
        self.members().remove(&Some(server));
    }

    fn members(&self) -> MutexGuard<'_, BTreeMap<Option<ServerId>, Addresses>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

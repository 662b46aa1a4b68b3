//! Reads the state of all rooms from the running servers, for a backup or a recovery.

use std::{
    collections::BTreeMap,
    thread,
    time::{Duration, Instant},
};

use serde_json::Value;
use synced_protocol::id::ServerId;
use synced_server_core::{
    backup::{CollectError, Collected, Collector, Servers},
    requests::{ListMembers, Operation, Request},
};
use synced_transport::clock;

use super::admin_client::AdminClient;
use crate::exit::{Exit, Failure};

/// The pause between two rounds of requests, which leaves the servers time for their players.
const PAUSE: Duration = Duration::from_millis(10);
/// A server that has not responded is skipped for this long, because each attempt takes a timeout.
/// The time doubles with each failure, up to the maximum.
const SILENT_TIME: Duration = Duration::from_millis(500);
const SILENT_TIME_MAX: Duration = Duration::from_secs(16);
const ATTEMPTS: usize = 3;

/// Connections to each server of a service.
pub(super) struct ServiceClient<'a> {
    client: &'a AdminClient,
    addresses: BTreeMap<ServerId, String>,
    /// The last failure of each silent server, and the time for which it is skipped.
    silent: BTreeMap<ServerId, (Instant, Duration)>,
}

impl<'a> ServiceClient<'a> {
    /// Also finds the servers that were added without the operator's folder.
    ///
    /// # Errors
    /// Fails if no server responds.
    pub(super) fn connect(client: &'a AdminClient) -> Result<Self, Failure> {
        let known = client
            .servers()
            .iter()
            .map(|known| (known.server, known.address.clone()));
        let mut service = Self {
            client,
            addresses: known.collect(),
            silent: BTreeMap::new(),
        };
        for member in service.ask_any(&ListMembers {})? {
            if let Some(address) = member.peer_address {
                service
                    .addresses
                    .entry(ServerId(member.server))
                    .or_insert(address);
            }
        }
        Ok(service)
    }

    pub(super) fn ask_any<R: Operation + Clone>(
        &mut self,
        request: &R,
    ) -> Result<R::Answer, Failure> {
        let mut ids = self.ids().into_iter();
        ids.find_map(|server| self.ask(server, request.clone()).ok())
            .ok_or_else(|| {
                Failure::new(Exit::Unanswered, "no server responds: see `synced status`")
            })
    }

    /// Reads all rooms at one instant.
    ///
    /// # Errors
    /// Fails if the directory has no majority, or if a room makes no progress.
    pub(super) fn collect(&mut self) -> Result<Collected, Failure> {
        let (mut collector, mut attempt) = (Collector::default(), 1);
        loop {
            match collector.step(clock::now(), self) {
                None => thread::sleep(PAUSE),
                Some(Err(CollectError::CutLost)) if attempt < ATTEMPTS => {
                    (collector, attempt) = (Collector::default(), attempt + 1);
                }
                Some(result) => {
                    return result.map_err(|error| Failure::new(Exit::Unanswered, error));
                }
            }
        }
    }
}

impl Servers for ServiceClient<'_> {
    fn ids(&self) -> Vec<ServerId> {
        self.addresses.keys().copied().collect()
    }

    fn exchange(&mut self, server: ServerId, request: &Request) -> Option<Value> {
        // The cut would pass while a silent server delays the others.
        let is_urgent = matches!(request, Request::Service(_) | Request::HoldCut(_));
        if self
            .silent
            .get(&server)
            .is_some_and(|(at, pause)| is_urgent || at.elapsed() < *pause)
        {
            return None;
        }
        let pause = self
            .silent
            .remove(&server)
            .map_or(SILENT_TIME, |(_, pause)| SILENT_TIME_MAX.min(2 * pause));
        let response = self
            .client
            .exchange_at(self.addresses.get(&server)?, request);
        if response.is_none() {
            self.silent.insert(server, (Instant::now(), pause));
        }
        response
    }
}

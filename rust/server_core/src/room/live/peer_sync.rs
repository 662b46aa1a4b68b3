//! Replicates live values to the other servers, because the values are not in the log. Every server
//! needs them for joining players, and the leader commits them when their player leaves.

use std::collections::BTreeMap;

use synced_protocol::{id::ServerId, replica::LiveSnapshot, time::Micros};

use super::{catch_up::LiveCatchUp, trackers::Trackers, values::LiveValues};
use crate::cluster::config::{PEER_SYNC_BYTES_MAX, PEER_SYNC_INTERVAL};

#[derive(Debug, Default)]
pub(super) struct PeerSync {
    peers: BTreeMap<ServerId, PeerProgress>,
    /// `None` while no value can change, so that an idle server does not wake up.
    next_update_at: Option<Micros>,
}

#[derive(Debug, Default)]
struct PeerProgress {
    catch_up: LiveCatchUp,
    has_all: bool,
}

impl PeerSync {
    pub(super) fn add_peer(&mut self, server: ServerId) {
        self.peers.insert(server, PeerProgress::default());
    }

    pub(super) fn remove_peer(&mut self, server: ServerId) {
        self.peers.remove(&server);
    }

    pub(super) fn set_peers(&mut self, servers: &[ServerId]) {
        self.peers.retain(|server, _| servers.contains(server));
        for &server in servers {
            self.peers.entry(server).or_default();
        }
    }

    pub(super) fn wake(&mut self, now: Micros) {
        if !self.peers.is_empty() {
            self.next_update_at.get_or_insert(now);
        }
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.next_update_at
    }

    /// Returns the frames to send, if an update is due.
    pub(super) fn poll(
        &mut self,
        now: Micros,
        has_clients: bool,
        values: &mut LiveValues,
        trackers: &mut Trackers,
    ) -> Vec<(ServerId, LiveSnapshot)> {
        let mut outgoing = Vec::new();
        if self.next_update_at.is_some_and(|at| at > now) {
            return outgoing;
        }
        if self.peers.is_empty() || !has_clients && self.peers.values().all(|peer| peer.has_all) {
            self.next_update_at = None;
            return outgoing;
        }
        self.next_update_at = Some(now + PEER_SYNC_INTERVAL);
        let tick = values.advance_tick();
        trackers.advance_tick();
        for (&server, peer) in &mut self.peers {
            let frames = peer
                .catch_up
                .next_frames(tick, PEER_SYNC_BYTES_MAX, values, trackers);
            peer.has_all = frames.is_empty() && peer.catch_up.is_complete();
            outgoing.extend(frames.into_iter().map(|frame| (server, frame)));
        }
        outgoing
    }
}

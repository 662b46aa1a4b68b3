//! Replicates live values to the other servers, which need them for newcomers, and the leader for when a player leaves: they are
//! not in the log.

use synced_protocol::{
    id::ServerId,
    limits::{MAX_LIVE_VALUE_BYTES, MAX_LIVE_VALUE_MEMORY_BYTES},
    replica::{self, LiveSnapshot, ReplicaError},
    time::Micros,
};

use super::{
    config::{STANDBY_BYTES_MAX, STANDBY_INTERVAL},
    envelope::EnvelopeKind,
};
use crate::server::Server;

impl Server {
    /// Sends every other server the next live values of this one's players, if they are due.
    pub(super) fn replicate_live_values(&mut self, now: Micros) {
        if self.log.peers.standby_due.is_some_and(|due| due > now) {
            return;
        }
        let peers = self.log.peers.iter();
        let is_told = peers.fold(true, |all, (_, peer)| all && peer.has_live_values);
        if is_told && self.connections.is_empty() {
            self.log.peers.standby_due = None;
            return;
        }
        self.log.peers.standby_due = Some(now + STANDBY_INTERVAL);
        let tick = self.live_values.advance_tick();
        self.trackers.advance_tick();
        let mut outgoing = Vec::new();
        for (server, peer) in self.log.peers.iter_mut() {
            let frames = peer.live_catch_up.next_frames(
                tick,
                STANDBY_BYTES_MAX,
                &self.live_values,
                &self.trackers,
            );
            peer.has_live_values = frames.is_empty() && peer.live_catch_up.is_complete();
            outgoing.extend(frames.into_iter().map(|frame| (server, frame)));
        }
        for (server, frame) in outgoing {
            self.send_standby(now, server, &frame);
        }
    }

    /// Stores live values from another server. Whether their nodes exist is checked when this server becomes leader.
    pub(super) fn on_standby(&mut self, now: Micros, body: &[u8]) -> Result<(), ReplicaError> {
        let standby: LiveSnapshot = replica::decode(body)?;
        for entry in standby.live {
            if entry.value.encoded_len() <= MAX_LIVE_VALUE_BYTES
                && entry.value.memory_bytes() <= MAX_LIVE_VALUE_MEMORY_BYTES
            {
                self.live_values.insert_replicated(entry);
            }
        }
        let limits = &self.config.limits.input;
        for pose in standby.poses {
            let inserted = self.trackers.insert_replicated(limits, now, &pose);
            inserted.map_err(ReplicaError::Broken)?;
        }
        Ok(())
    }

    fn send_standby(&mut self, now: Micros, server: ServerId, standby: &LiveSnapshot) {
        match replica::encode(standby) {
            Ok(body) => {
                let hlc = self.stamp(now);
                self.log.peers.counters.standby_frames_sent += 1;
                self.log
                    .peers
                    .bulk(server, EnvelopeKind::Standby, hlc, &body);
            }
            Err(error) => tracing::error!("live values cannot be told to {server}: {error}"),
        }
    }
}

//! Measures the clock offsets to the other servers, as NTP does.

use synced_protocol::{error::DecodeError, id::ServerId, time::Micros};

use super::{
    clock::ClockSample,
    config::{EAGER_PROBE_INTERVAL, EAGER_PROBES_MAX, PROBE_INTERVAL, PROBES_MIN},
    envelope::EnvelopeKind,
    time_sync::TimeSync,
};
use crate::server::Server;

impl Server {
    /// Records the local time. After a jump, session time continues from where it was until it is synced again.
    pub(crate) fn check_clock_step(&mut self, now: Micros) {
        let step = self.log.clock.step(now);
        if self.log.is_alone() {
            // There is no other time to fall behind, and no need to wake up often.
            return self.log.clock.clear_uncertainty();
        }
        if let Some(step) = step {
            let offset_us = self.clock.offset_us() - step.0.cast_signed();
            self.clock.lose_sync(offset_us);
            self.log.peers.forget_clocks(now);
        }
    }

    /// Sends the requests that are due.
    pub(super) fn send_time_requests(&mut self, now: Micros) {
        let mut due = Vec::new();
        let eager_max = if self.clock.is_synced() {
            2 * PROBES_MIN
        } else {
            EAGER_PROBES_MAX
        };
        for (server, peer) in self.log.peers.iter_mut() {
            if peer.probe_due <= now {
                let is_eager = (peer.probes_sent as usize) < eager_max;
                let interval = if is_eager {
                    EAGER_PROBE_INTERVAL
                } else {
                    PROBE_INTERVAL
                };
                peer.probes_sent = peer.probes_sent.saturating_add(1);
                peer.probe_due = now + interval;
                due.push(server);
            }
        }
        for server in due {
            let hlc = self.stamp(now);
            let request = TimeSync::Request { requested_at: now }.encode();
            self.log
                .peers
                .datagram(server, EnvelopeKind::TimeSync, hlc, &request);
            self.send_load(now, server);
        }
    }

    pub(super) fn on_time_sync(
        &mut self,
        now: Micros,
        from: ServerId,
        body: &[u8],
    ) -> Result<(), DecodeError> {
        match TimeSync::decode(body)? {
            TimeSync::Request { requested_at } => {
                let response = TimeSync::Response {
                    requested_at,
                    session_time: self.session_time(now),
                    wall: now.shifted(self.log.clock.wall_offset_us),
                    is_synced: self.clock.is_synced(),
                };
                let hlc = self.stamp(now);
                self.log
                    .peers
                    .datagram(from, EnvelopeKind::TimeSync, hlc, &response.encode());
            }
            TimeSync::Response {
                requested_at,
                session_time,
                wall,
                is_synced,
            } if requested_at <= now => {
                let response = ClockSample::new(requested_at, now, session_time, wall, is_synced);
                if let Some(peer) = self.log.peers.get_mut(from) {
                    peer.clock.push(response);
                    self.sync_time(now);
                }
            }
            TimeSync::Response { .. } => {
                return Err(DecodeError::OutOfRange { what: "time asked" });
            }
        }
        Ok(())
    }
}

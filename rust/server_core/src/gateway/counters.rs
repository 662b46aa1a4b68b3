//! Counts the connections of a server and their input.

use synced_protocol::link::CloseCode;

use crate::stats::{Disconnects, ServerStats};

#[derive(Debug, Default)]
pub(super) struct Counters {
    connections: u64,
    redirects: u64,
    frames: u64,
    frame_bytes: u64,
    datagrams: u64,
    datagram_bytes: u64,
    datagrams_throttled: u64,
    disconnects: Disconnects,
}

impl Counters {
    pub(super) const fn count_connection(&mut self) {
        self.connections += 1;
    }

    pub(super) const fn count_redirect(&mut self) {
        self.redirects += 1;
    }

    pub(super) const fn count_frame(&mut self, bytes: usize) {
        self.frames += 1;
        self.frame_bytes += bytes as u64;
    }

    pub(super) const fn count_datagram(&mut self, bytes: usize) {
        self.datagrams += 1;
        self.datagram_bytes += bytes as u64;
    }

    /// Counts a datagram that a limit has dropped.
    pub(super) const fn count_throttled(&mut self) {
        self.datagrams_throttled += 1;
    }

    pub(super) const fn count_disconnect(&mut self, code: CloseCode) {
        let all = &mut self.disconnects;
        match code {
            CloseCode::Refused => all.refused += 1,
            CloseCode::Malformed => all.malformed += 1,
            CloseCode::Flooding => all.flooding += 1,
            CloseCode::TooSlow => all.too_slow += 1,
            CloseCode::HandshakeTimeout => all.handshake_timeout += 1,
            CloseCode::Superseded => all.superseded += 1,
            CloseCode::Done
            | CloseCode::ServerStopping
            | CloseCode::HostLeft
            | CloseCode::Suspended
            | CloseCode::Other(_) => {}
        }
    }

    pub(super) fn add_stats(&self, stats: &mut ServerStats) {
        let all = &mut stats.counters;
        all.connections += self.connections;
        all.redirects += self.redirects;
        all.frames_received += self.frames;
        all.frame_bytes_received += self.frame_bytes;
        all.datagrams_received += self.datagrams;
        all.datagram_bytes_received += self.datagram_bytes;
        all.datagrams_throttled += self.datagrams_throttled;
        stats.cut_offs = self.disconnects;
    }
}

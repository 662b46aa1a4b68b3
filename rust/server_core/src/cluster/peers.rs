//! The connected peers, and the messages queued for them.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::ServerId,
    peer::{PeerOutput, RequestId},
    time::Micros,
};

use super::{
    clock::PeerClock,
    config::{PLAYERS_MORE_MAX, RegionName},
    envelope::{self, EnvelopeKind},
    load::ServerLoad,
    stats::PeerCounters,
};
use crate::live_catch_up::LiveCatchUp;

/// All connected peers.
#[derive(Debug, Default)]
pub(super) struct Peers {
    by_server: BTreeMap<ServerId, Peer>,
    outputs: VecDeque<PeerOutput>,
    pub(super) counters: PeerCounters,
    /// When the next live values are sent.
    pub(super) standby_due: Option<Micros>,
}

/// A connected peer.
#[derive(Debug, Default)]
pub(super) struct Peer {
    pub(super) clock: PeerClock,
    pub(super) probe_due: Micros,
    pub(super) probes_sent: u32,
    pub(super) live_catch_up: LiveCatchUp,
    /// Whether it has been sent all live values.
    pub(super) has_live_values: bool,
    /// Its players, until `load_until`.
    pub(super) load: ServerLoad,
    pub(super) load_until: Micros,
}

impl Peer {
    /// What it has told about its players lately.
    pub(super) fn load(&self, now: Micros) -> ServerLoad {
        if now < self.load_until {
            self.load
        } else {
            ServerLoad::default()
        }
    }
}

impl Peers {
    pub(super) fn up(&mut self, now: Micros, server: ServerId) {
        let peer = Peer {
            probe_due: now,
            ..Peer::default()
        };
        self.by_server.insert(server, peer);
    }

    pub(super) fn down(&mut self, server: ServerId) {
        self.by_server.remove(&server);
    }

    pub(super) fn is_up(&self, server: ServerId) -> bool {
        self.by_server.contains_key(&server)
    }

    pub(super) fn get(&self, server: ServerId) -> Option<&Peer> {
        self.by_server.get(&server)
    }

    pub(super) fn get_mut(&mut self, server: ServerId) -> Option<&mut Peer> {
        self.by_server.get_mut(&server)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (ServerId, &Peer)> {
        self.by_server.iter().map(|(server, peer)| (*server, peer))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (ServerId, &mut Peer)> {
        let peers = self.by_server.iter_mut();
        peers.map(|(server, peer)| (*server, peer))
    }

    /// Drops all clock samples and measures again.
    pub(super) fn forget_clocks(&mut self, now: Micros) {
        for peer in self.by_server.values_mut() {
            peer.clock.clear();
            peer.probes_sent = 0;
            peer.probe_due = now;
        }
    }

    /// The next timer.
    pub(super) fn deadline(&self) -> Option<Micros> {
        let probes = self.by_server.values().map(|peer| peer.probe_due);
        probes.chain(self.standby_due).min()
    }

    pub(super) fn datagram(
        &mut self,
        server: ServerId,
        kind: EnvelopeKind,
        hlc: HlcTimestamp,
        body: &[u8],
    ) {
        let bytes = envelope::encode(kind, hlc, body);
        let output = PeerOutput::Datagram { server, bytes };
        self.outputs.push_back(output);
    }

    /// Whether any of them takes players.
    pub(super) fn take_players(&self, now: Micros) -> bool {
        let mut peers = self.by_server.values();
        peers.any(|peer| peer.load(now).takes_more)
    }

    /// The server of a region with the fewest players, if a newcomer should go there from a server that has so many. It counts as one
    /// more until it tells its number again.
    pub(super) fn emptier_than(
        &mut self,
        now: Micros,
        players: usize,
        region: RegionName,
    ) -> Option<ServerId> {
        let is_near = |load: ServerLoad| load.takes_more && load.region == region;
        let serving = self.by_server.iter_mut();
        let serving = serving.filter(|(_, peer)| is_near(peer.load(now)));
        let (server, peer) = serving.min_by_key(|(_, peer)| peer.load.players)?;
        let there = peer.load.players as usize;
        if players <= there + PLAYERS_MORE_MAX + there / 4 {
            return None;
        }
        peer.load.players += 1;
        Some(*server)
    }

    /// Sends a message in order with all others of this method.
    pub(super) fn frame(
        &mut self,
        server: ServerId,
        kind: EnvelopeKind,
        hlc: HlcTimestamp,
        body: &[u8],
    ) {
        let bytes = envelope::encode(kind, hlc, body);
        self.outputs.push_back(PeerOutput::Frame { server, bytes });
    }

    /// Relays a datagram to the servers that have players, as players receive it.
    pub(super) fn relay(&mut self, now: Micros, datagram: &Bytes) {
        for (&server, peer) in &self.by_server {
            if peer.load(now).players > 0 {
                let bytes = datagram.clone();
                self.outputs
                    .push_back(PeerOutput::Datagram { server, bytes });
            }
        }
    }

    pub(super) fn bulk(
        &mut self,
        server: ServerId,
        kind: EnvelopeKind,
        hlc: HlcTimestamp,
        body: &[u8],
    ) {
        let bytes = envelope::encode(kind, hlc, body);
        self.outputs.push_back(PeerOutput::Bulk { server, bytes });
    }

    pub(super) fn respond(&mut self, request: RequestId, bytes: Bytes) {
        let output = PeerOutput::Respond { request, bytes };
        self.outputs.push_back(output);
    }

    pub(super) fn pop(&mut self) -> Option<PeerOutput> {
        self.outputs.pop_front()
    }
}

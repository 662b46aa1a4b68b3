//! Forwards each frame of speech to the players who can hear it.
//!
//! Every server chooses among its own players. The speaker's server relays the frame to the others
//! together with the players whom the speaker has blocked, so no state has to survive a failover.

mod listener;
mod speaker;

use std::collections::BTreeMap;

use bytes::BytesMut;
use synced_protocol::{
    bytes_io::reserve_shared,
    error::DecodeError,
    id::PlayerId,
    limits::MAX_DATAGRAM_BYTES,
    link::ConnectionId,
    time::Micros,
    view::Team,
    voice::{FRAME_DURATION, RelayedSpeech, Scope, Speech, VoiceSettings},
    whereabouts::Whereabouts,
};
use synced_world::{Player, World};

use self::{
    listener::{Candidate, Listener},
    speaker::Speaker,
};
use super::{io::RoomIo, live::history::History, views::Views};
use crate::gateway::{
    ledger::{Relay, price::Audience},
    outbound::sender::Source,
};

/// With more listeners, a frame waits at most one [`FRAME_DURATION`] to share a packet with the
/// listener's next trackers or with other frames. An overloaded server may wait longer.
const UNBATCHED_LISTENERS_MAX: usize = 24;
/// The bytes per second that a speaker takes at the default bitrate.
const SPEAKER_RATE: f32 = 7_000.0;

#[derive(Debug, Default)]
pub(super) struct VoiceRelay {
    /// The players of this server who have sent their settings.
    listeners: BTreeMap<ConnectionId, Listener>,
    speakers: BTreeMap<PlayerId, Speaker>,
    /// The players whom the speaker of the current frame has blocked, in ascending order.
    blocked: Vec<PlayerId>,
    buffer: BytesMut,
}

impl VoiceRelay {
    pub(super) fn on_settings(&mut self, id: ConnectionId, player: PlayerId, new: VoiceSettings) {
        let listener = self.listeners.entry(id);
        listener.or_insert_with(|| Listener::new(player)).set(new);
    }

    pub(super) fn on_released(&mut self, id: ConnectionId) {
        self.listeners.remove(&id);
    }

    /// Handles a frame from a player of this server. Without the player's settings it is dropped,
    /// because it could reach someone whom the player has blocked.
    pub(super) fn on_speech(
        &mut self,
        id: ConnectionId,
        speech: &Speech,
        world: &World,
        views: &Views,
        history: &mut History,
        io: &mut RoomIo<'_>,
    ) {
        let Some(own) = self.listeners.get(&id) else {
            return;
        };
        let speaker = own.player();
        self.blocked.clear();
        self.blocked.extend(own.blocked());
        if self.forward(speaker, speech, world, views, history, io) {
            speech.encode_relayed(speaker, &self.blocked, &mut self.buffer);
            io.cluster.relay_copy(&self.buffer);
            self.buffer.clear();
        }
    }

    pub(super) fn on_relayed(
        &mut self,
        relayed: &RelayedSpeech<'_>,
        world: &World,
        views: &Views,
        history: &mut History,
        io: &mut RoomIo<'_>,
    ) -> Result<(), DecodeError> {
        self.blocked.clear();
        self.blocked.extend(relayed.blocked());
        self.forward(
            relayed.speaker,
            &relayed.speech()?,
            world,
            views,
            history,
            io,
        );
        Ok(())
    }

    /// Returns `false` if nobody may hear the frame, on any server.
    fn forward(
        &mut self,
        player: PlayerId,
        speech: &Speech,
        world: &World,
        views: &Views,
        history: &mut History,
        io: &mut RoomIo<'_>,
    ) -> bool {
        let now = io.now;
        let Some(known) = world.player(player).filter(|known| !known.is_muted()) else {
            return false;
        };
        let site = known.network().site();
        if !io.gateway.admit_relay(now, site, Relay::Voice) {
            return false;
        }
        let Some((source, level)) = self.speaker(now, player, world).accept(now, speech) else {
            return false;
        };
        let mut recorded_games = io.config.voice_in_reports.iter();
        if recorded_games.any(|name| *name == io.game().name) {
            history.on_speech(now, player, &speech.frame, world);
        }
        reserve_shared(&mut self.buffer, 2 * MAX_DATAGRAM_BYTES);
        speech.encode_for_listeners(player, &mut self.buffer);
        let datagram = self.buffer.split().freeze();
        let mut audience = Audience::default();
        audience.consider(self.listeners.len());
        let waits = self.listeners.len() > UNBATCHED_LISTENERS_MAX;
        let due_at = if waits { now + FRAME_DURATION } else { now };
        for (&id, listener) in &mut self.listeners {
            if !is_addressed(speech.scope, known, listener, world)
                || !listener.wants(player)
                || self.blocked.binary_search(&listener.player()).is_ok()
            {
                continue;
            }
            // A listener without observers is near everyone, as for trackers.
            let distance =
                (source.range_m > 0).then(|| io.gateway.observers(id).distance_to(source.position));
            let distance = distance.flatten().unwrap_or(0.0);
            if distance > source.range_m.into()
                || source.node.is_some_and(|node| !views.of(id).shows(node))
            {
                continue;
            }
            let candidate = Candidate {
                player,
                site,
                level: level - 20.0 * distance.max(1.0).log10(),
                is_last: speech.frame.is_last,
            };
            let affordable = (io.gateway.voice_rate(id) / SPEAKER_RATE) as usize;
            if listener.admits(now, candidate, affordable.max(1)) {
                audience.copy(1, datagram.len());
                audience.open_packet(io.gateway.queue_datagram(
                    now,
                    due_at,
                    id,
                    Source::Voice,
                    datagram.clone(),
                ));
            }
        }
        io.gateway
            .ledger()
            .charge_relay(now, site, Relay::Voice, audience.price());
        true
    }

    /// Returns the state of a speaker. Adding one drops those who have left.
    fn speaker(&mut self, now: Micros, player: PlayerId, world: &World) -> &mut Speaker {
        if !self.speakers.contains_key(&player) {
            self.speakers.retain(|id, _| world.player(*id).is_some());
        }
        self.speakers
            .entry(player)
            .or_insert_with(|| Speaker::new(now))
    }
}

fn is_addressed(scope: Scope, speaker: &Player, listener: &Listener, world: &World) -> bool {
    let other = || world.player(listener.player());
    match scope {
        Scope::Room => {
            speaker.whereabouts().is_none()
                || Whereabouts::share_level(
                    speaker.whereabouts(),
                    other().and_then(Player::whereabouts),
                )
        }
        Scope::Team => {
            speaker.team() != Team::NONE && other().map(Player::team) == Some(speaker.team())
        }
        Scope::Channel(channel) => listener.listens_to(channel),
    }
}

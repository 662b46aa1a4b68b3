//! The live lane: unreliable datagrams in both directions, and pings.

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PlayerId, PropertyId},
    link::{ConnectionId, Output},
    live::{Datagram, Pong, TrackerBundle, encode_ping},
    message::{LiveEntry, LivePose},
    push::{ValueCheck, ValuesDatagram},
    time::Micros,
    value::Value,
};

use super::{Phase, Session, inspection::record_datagram};
use crate::{
    downstream::{ReceivedDatagram, ReceivedValues},
    event::SessionEvent,
    event_queue::EventQueue,
    feed::TrackerFeed,
    stats::LiveStats,
    teleport::TeleportMark,
    upstream::NodeNames,
};

impl Session {
    /// Before the first join this player owns no nodes, so values are ignored.
    pub(super) fn set_live(
        &mut self,
        key: (NodeId, PropertyId),
        at: Micros,
        mark: TeleportMark,
        value: Value,
    ) {
        let Some(clock) = &self.clock else {
            return;
        };
        let stamp = mark.stamp(clock.session_time(at.min(self.now)));
        if !self.upstream.set(self.now, key, stamp, value) {
            self.meter.counters.live_values_too_large += 1;
            let player = self.player().unwrap_or_default();
            if let (Some(inspector), Some(world)) = (&mut self.meter.inspector, &self.replica) {
                inspector.dropped(self.now, player, key, world);
            }
        }
    }

    pub(super) fn attach(&mut self, node: NodeId, feed: TrackerFeed) {
        if !self.upstream.attach(node, feed) {
            self.meter.counters.trackers_too_many += 1;
        }
    }

    /// Malformed datagrams are counted and dropped. The next datagram replaces the lost data.
    pub(super) fn handle_datagram(&mut self, bytes: &Bytes) {
        if !matches!(self.phase, Phase::Joining(_) | Phase::Up { .. }) {
            return;
        }
        let queued = self.events.len();
        if self.decode_datagram(bytes).is_err() {
            self.meter.counters.datagrams_malformed += 1;
        }
        if let Some(inspector) = &mut self.meter.inspector {
            record_datagram(inspector, bytes.len(), self.events.after(queued));
        }
    }

    pub(super) fn send_live(&mut self, connection: ConnectionId) {
        let Some(clock) = &mut self.clock else {
            return;
        };
        let mut send = |bytes| {
            self.outputs
                .push_back(Output::Datagram { connection, bytes })
        };
        if let Some(sent_at) = clock.poll_ping(self.now) {
            let live_loss = self.downstream.loss(clock.session_time(self.now));
            let down_loss = live_loss.or(self.voice.loss(self.now)).unwrap_or_default();
            self.losses.down = down_loss;
            send(Bytes::copy_from_slice(&encode_ping(sent_at, down_loss)));
        }
        if let Some(ack) = self.downstream.poll_ack(self.now) {
            send(self.upstream.write_ack(self.now, ack));
        }
        let names = NodeNames {
            player: self.identity.map_or(PlayerId::SERVER, |own| own.player),
            world: self.replica.as_ref(),
        };
        self.upstream
            .poll(self.now, clock, names, &mut self.meter, send);
        if let Some(estimate) = clock.poll_estimate(self.now) {
            self.events.push_back(SessionEvent::Clock(estimate));
        }
    }

    pub(super) fn up_deadline(&self) -> Option<Micros> {
        let clock = self
            .clock
            .as_ref()
            .map(|clock| clock.poll_deadline(self.now));
        let upstream = self.upstream.poll_deadline();
        let proposal = self.proposals.poll_deadline();
        let interest = self.interests.poll_deadline();
        let due = [
            clock,
            upstream,
            proposal,
            self.downstream.ack_at(),
            interest,
            self.messenger.poll_deadline(),
            self.presence.poll_deadline(),
            self.voice.poll_deadline(),
            self.observers.poll_deadline(),
        ];
        due.into_iter().flatten().min()
    }

    /// Emits a live value from a snapshot, unless the event queue is close to its limits.
    pub(super) fn emit_live_value(&mut self, entry: LiveEntry) {
        let Some(world) = &self.replica else {
            return;
        };
        if !self.events.takes_snapshot_live() {
            self.meter.counters.live_unread += 1;
        } else if let Some(event) = self.downstream.receive_entry(entry, world) {
            self.events.push_back(event);
        }
    }

    /// Emits another player's hand pose from a snapshot.
    pub(super) fn emit_pose(&mut self, pose: &LivePose) {
        let is_own = self.may_stream(pose.node);
        let Some(world) = self.replica.as_ref().filter(|_| !is_own) else {
            return;
        };
        let (events, mut unread) = (&mut self.events, 0);
        let emit = |event| {
            if events.takes_snapshot_live() {
                events.push_back(event);
            } else {
                unread += 1;
            }
        };
        let counters = &mut self.meter.counters;
        let result = self.downstream.receive_pose(pose, world, counters, emit);
        counters.live_unread += unread;
        counters.datagrams_malformed += u64::from(result.is_err());
    }

    /// Returns the statistics of the live lane.
    pub(super) fn live_stats(&mut self) -> LiveStats {
        let rates = self.meter.sample_bits(&self.reported_counters);
        self.reported_counters = self.meter.counters;
        LiveStats {
            redundancy: self.upstream.redundancy(self.now).into(),
            up_loss: self.losses.up.0.into(),
            up_limit: self.upstream.rate_limit().map_or(0, u64::from),
            down_loss: self.losses.down.0.into(),
            peers_loss: self.losses.peers.0.into(),
            playout_delay_us_max: self.downstream.delay_max().0,
            jitter_us_max: self.downstream.jitter_max().0,
            ..rates
        }
    }

    fn handle_pong(&mut self, pong: &Pong) {
        let Some(clock) = &mut self.clock else {
            return;
        };
        if !clock.handle_pong(self.now, pong) {
            return;
        }
        self.losses.up = pong.up_loss;
        self.losses.peers = pong.peers_loss;
        self.voice.learn_loss(pong.up_loss, pong.peers_loss);
        let players = self
            .replica
            .as_ref()
            .map_or(0, |world| world.players().count());
        self.upstream.learn_loss(
            self.now,
            pong.up_loss,
            pong.peers_loss,
            players.saturating_sub(1),
        );
    }

    fn handle_values(&mut self, datagram: &ValuesDatagram<'_>) -> Result<(), DecodeError> {
        let own = self.player();
        let (Phase::Up { .. }, Some(world), Some(clock), Some(own)) =
            (&self.phase, &self.replica, &self.clock, own)
        else {
            return Ok(());
        };
        let received = ReceivedValues {
            datagram,
            own,
            now: self.now,
            at: clock.session_time(self.now),
        };
        let (events, mut unread) = (&mut self.events, 0);
        let emit = |event| emit_live_event(events, &mut unread, event);
        let result = self
            .downstream
            .receive_values(received, world, &mut self.meter, emit);
        self.meter.counters.live_unread += unread;
        result
    }

    fn handle_check(&mut self, check: &ValueCheck<'_>) {
        let Phase::Up { connection } = self.phase else {
            return;
        };
        let send = |bytes: Bytes| {
            self.outputs
                .push_back(Output::Datagram { connection, bytes });
        };
        if check.is_answer() {
            self.upstream.on_answer(self.now, check, send);
        } else {
            self.downstream.on_check(self.now, check, send);
        }
    }

    fn handle_bundle(&mut self, bundle: &TrackerBundle<'_>) -> Result<(), DecodeError> {
        let (Phase::Up { .. }, Some(world), Some(clock)) =
            (&self.phase, &self.replica, &self.clock)
        else {
            return Ok(());
        };
        let at = clock.session_time(self.now);
        let (events, counters, mut unread) = (&mut self.events, &mut self.meter.counters, 0);
        let emit = |event| _ = emit_live_event(events, &mut unread, event);
        let result = self
            .downstream
            .receive_bundle(bundle, at, world, counters, emit);
        counters.live_unread += unread;
        result
    }

    fn decode_datagram(&mut self, bytes: &Bytes) -> Result<(), DecodeError> {
        match Datagram::decode(bytes)? {
            Datagram::Pong(pong) => {
                self.handle_pong(&pong);
                Ok(())
            }
            Datagram::Down { player, hlc, live } if self.player() != Some(player) => {
                let (Phase::Up { .. }, Some(world), Some(clock)) =
                    (&self.phase, &self.replica, &self.clock)
                else {
                    return Ok(());
                };
                let received_at = clock.session_time(self.now);
                self.meter
                    .propagation
                    .record(hlc.physical().since(live.sent_at));
                self.meter.relay.record(received_at.since(hlc.physical()));
                let (events, mut unread) = (&mut self.events, 0);
                let emit = |event| _ = emit_live_event(events, &mut unread, event);
                let received = ReceivedDatagram {
                    player,
                    live,
                    relayed_at: hlc.physical(),
                    at: received_at,
                };
                let counters = &mut self.meter.counters;
                let result = self.downstream.receive(received, world, counters, emit);
                counters.live_unread += unread;
                result
            }
            Datagram::Down { .. } => Ok(()),
            Datagram::Values(datagram) => self.handle_values(&datagram),
            Datagram::Ack(ack) => {
                self.upstream.on_ack(self.now, ack);
                Ok(())
            }
            Datagram::Check(check) => {
                self.handle_check(&check);
                Ok(())
            }
            Datagram::TrackerBundle(bundle) => self.handle_bundle(&bundle),
            Datagram::Demand(demand) => {
                for entry in demand.entries() {
                    let (player, lod) = entry?;
                    if let Some(clock) = self
                        .clock
                        .as_ref()
                        .filter(|_| self.player() == Some(player))
                    {
                        let phase = Micros::from_millis(demand.phase_ms.into());
                        self.upstream
                            .set_demand(self.now, lod, phase, clock.uplink());
                    }
                }
                Ok(())
            }
            Datagram::Forwarded { sender, chunks } => self.handle_chunks(sender, chunks),
            Datagram::Voice(voice) => {
                self.handle_voice(&voice);
                Ok(())
            }
            Datagram::Messages(_)
            | Datagram::Speech(_)
            | Datagram::RelayedSpeech(_)
            | Datagram::Up(_)
            | Datagram::Ping { .. }
            | Datagram::Positions(_) => Err(DecodeError::BadMessage),
        }
    }
}

/// Queues a live event, or drops it and returns `false` if the game is too far behind. Playout
/// delay events are always queued, because they are not repeated.
fn emit_live_event(events: &mut EventQueue, unread: &mut u64, event: SessionEvent) -> bool {
    let is_taken = matches!(event, SessionEvent::PlayoutDelay { .. }) || events.takes_live();
    if is_taken {
        events.push_back(event);
    } else {
        *unread += 1;
    }
    is_taken
}

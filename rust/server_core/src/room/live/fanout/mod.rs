//! Sends each player the trackers of the others, at the detail that it can see and afford.
//!
//! ```text
//! datagram -> Sender -+- exact LOD: relayed at once ------------------------> receiver
//!                     +- Track, encoded once per LOD -> Queue -> Schedule --> receiver
//! observers, positions, budget -> plan -> the Link of each sender and receiver -> demand
//! ```
//!
//! All trackers of a player have the same LOD, because they share a playout delay.

mod blocks;
mod link;
mod partners;
mod plan;
mod queue;
mod schedule;
mod sender;
mod survey;
mod track;
mod update;

use std::{collections::BTreeMap, iter};

use bytes::{Bytes, BytesMut};
use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PlayerId},
    input::{InputFrame, Lod},
    link::ConnectionId,
    live::{BlockKind, BundleWriter, DEMAND_LIFETIME, Demand, NodeRef},
    time::{Micros, Now},
};
use synced_world::World;

use self::{
    blocks::Blocks,
    link::Link,
    partners::Partners,
    plan::Candidate,
    queue::Queue,
    schedule::{Schedule, bundle_gap, finest_lod, header_rate},
    sender::{Encoder, PAUSE, Sender},
    survey::{PlacedTracker, Survey},
};
use super::{positions::NodePositions, relay::RelayWriter};
use crate::{
    config::DETAIL_PLAN_INTERVAL,
    gateway::{
        Gateway,
        event::ConnectionState,
        ledger::price::Audience,
        outbound::{budget::LiveClass, datagrams::Relayed, sender::Source},
    },
    room::{io::RoomIo, views::Views},
};

/// A plan uses this share of the budget. The rest absorbs bursts, and changes until the next plan.
const PLANNED_SHARE: f32 = 0.93;
/// Beyond this share, LODs are lowered without waiting for the receiver's playout delay.
const URGENT_SHARE: f32 = 0.98;
/// The interval at which plans, demands and paused senders are checked.
const TICK: Micros = Micros::from_millis(20);
/// A smaller allowance is not worth the headers of a packet.
const BUNDLE_BYTES_MIN: usize = 80;
/// A sender is idle after this time without a datagram. All its records have been repeated then.
const IDLE: Micros = Micros::from_millis(1_500);
/// How often a paused tracker is sent after entering a view. A datagram may be lost, or overtake
/// the node.
const ENTRY_REPEATS: u8 = 3;
/// Datagrams share buffers of this size.
const CHUNK_BYTES: usize = 32 * 1024;

#[derive(Debug, Default)]
pub(super) struct Fanout {
    senders: BTreeMap<PlayerId, Sender>,
    /// The sender of each tracked node.
    nodes: BTreeMap<NodeId, PlayerId>,
    /// Ordered by connection.
    receivers: Vec<Receiver>,
    blocks: Blocks,
    /// The [`Gateway::joined_changes`] that `receivers` reflects.
    joined_changes: Option<u64>,
    /// `None` while all senders are idle.
    tick_at: Option<Micros>,
    partners: Partners,
    report_at: Micros,
    encoder: Encoder,
    survey: Survey,
    candidates: Vec<Candidate>,
    /// The bundles for one receiver.
    bundles: Vec<Bytes>,
    bundle: BundleWriter,
    demand: Vec<u8>,
    chunk: BytesMut,
}

#[derive(Debug)]
struct Receiver {
    connection: ConnectionId,
    player: PlayerId,
    queue: Queue,
    schedule: Schedule,
    planned_at: Micros,
    plan_at: Micros,
    /// Whether the budget has lowered any LOD.
    is_short: bool,
    /// The trackers that have entered the view, and how often each is still to be sent.
    entered: BTreeMap<NodeId, u8>,
    /// The last demand for the player's own trackers, and when it was sent.
    demand: (Lod, Micros),
}

/// What decides who receives a tracker, and at which LOD.
#[derive(Debug, Clone, Copy)]
pub(super) struct Surroundings<'a> {
    pub(super) world: &'a World,
    pub(super) views: &'a Views,
    pub(super) positions: &'a NodePositions,
}

// Input.
impl Fanout {
    /// Stores a valid block. `frames` are the samples of an input block.
    pub(super) fn add(
        &mut self,
        now: Micros,
        player: PlayerId,
        node: NodeId,
        block: &BlockKind<'_>,
        frames: &[InputFrame],
        world: &World,
    ) {
        if let Some(former) = self
            .nodes
            .insert(node, player)
            .filter(|former| *former != player)
        {
            self.senders
                .entry(former)
                .and_modify(|sender| sender.remove(node));
        }
        let sender = self.senders.entry(player).or_insert_with(|| {
            let link = |receiver: &Receiver| {
                if receiver.is_short
                    || receiver.player == player
                    || self.blocks.contains(receiver.connection, player)
                {
                    Link::default()
                } else {
                    Link::exact()
                }
            };
            Sender::new(now, player, self.receivers.iter().map(link).collect())
        });
        let name = NodeRef::shortest(node, player, |ids| world.only_node_in(ids));
        if let Some(evicted) = sender.add(now, node, name, block, frames) {
            self.nodes.remove(&evicted);
        }
    }

    /// Relays a datagram whose blocks have been added, and queues the records that it completes.
    /// Returns the price of its audience.
    pub(super) fn relay(
        &mut self,
        player: PlayerId,
        sent_at: Micros,
        datagram: &Bytes,
        writer: &mut RelayWriter,
        surroundings: Surroundings<'_>,
        io: &mut RoomIo<'_>,
    ) -> usize {
        let now = io.now;
        self.update_receivers(now, surroundings, io.gateway);
        let Some(sender) = self.senders.get_mut(&player) else {
            return 0;
        };
        let mut audience = Audience::default();
        audience.consider(self.receivers.len());
        self.tick_at.get_or_insert(now + TICK);
        sender.count(now, sent_at, datagram.len());
        for (link, receiver) in sender.links_mut().iter_mut().zip(&mut self.receivers) {
            if link.lod() != Some(Lod::EXACT) {
                link.set_gap(true);
                continue;
            }
            let view = surroundings.views.of(receiver.connection);
            let relayed = io.gateway.relay(
                now,
                receiver.connection,
                link.has_gap(),
                &mut audience,
                |unsubscribed| {
                    writer.filter(datagram, |node| {
                        view.shows(node) && !unsubscribed.contains(node)
                    })
                },
            );
            link.set_gap(relayed != Relayed::Sent);
            if relayed == Relayed::OverBudget {
                receiver.plan_at = now;
            }
        }
        queue_records(
            sender,
            &mut self.encoder,
            &mut self.receivers,
            &mut audience,
            io,
        );
        audience.price()
    }

    /// Records that a player has taken or released a node, as its owner or its simulator.
    pub(super) fn on_handled(&mut self, now: Micros, node: NodeId, player: PlayerId) {
        self.partners.on_handled(now, node, player);
    }

    pub(super) fn on_despawned(&mut self, node: NodeId) {
        self.partners.remove_node(node);
        self.remove_node(node);
    }

    /// Records what the players of another server need.
    pub(super) fn on_demand(
        &mut self,
        now: Micros,
        demand: &Demand<'_>,
    ) -> Result<(), DecodeError> {
        for entry in demand.entries() {
            let (player, lod) = entry?;
            self.senders
                .entry(player)
                .and_modify(|sender| sender.need(now, lod));
        }
        Ok(())
    }

    /// Handles a node that has entered the view of a connection.
    pub(super) fn on_shown(&mut self, connection: ConnectionId, node: NodeId) {
        if self.nodes.contains_key(&node)
            && let Some(receiver) = self
                .receivers
                .iter_mut()
                .find(|receiver| receiver.connection == connection)
        {
            receiver.entered.insert(node, ENTRY_REPEATS);
            receiver.plan_at = Micros::ZERO;
            self.tick_at.get_or_insert(Micros::ZERO);
        }
    }

    /// Sets the players whose trackers a connection receives only while they hold something.
    pub(super) fn on_blocked(&mut self, id: ConnectionId, players: &[PlayerId]) {
        let changed = self.blocks.set(id, players);
        let Ok(index) = self.index_of(id) else {
            return;
        };
        for player in changed {
            let Some(sender) = self.senders.get_mut(&player) else {
                continue;
            };
            if self.blocks.contains(id, player) {
                sender.links_mut()[index].close();
            } else {
                let entered = sender
                    .tracks()
                    .iter()
                    .map(|track| (track.node(), ENTRY_REPEATS));
                self.receivers[index].entered.extend(entered);
                self.tick_at.get_or_insert(Micros::ZERO);
            }
        }
    }

    /// Removes a node that was despawned or has a new owner.
    pub(super) fn remove_node(&mut self, node: NodeId) {
        if let Some(player) = self.nodes.remove(&node) {
            self.senders
                .entry(player)
                .and_modify(|sender| sender.remove(node));
        }
    }

    pub(super) fn remove_player(&mut self, player: PlayerId) {
        for track in self.senders.remove(&player).iter().flat_map(Sender::tracks) {
            self.nodes.remove(&track.node());
        }
    }

    /// Drops the players and nodes that are not in the world.
    pub(super) fn retain_existing(&mut self, world: &World) {
        self.partners.retain_existing(world);
        self.senders
            .retain(|player, _| world.player(*player).is_some());
        self.nodes.retain(|node, player| {
            let Some(sender) = self.senders.get_mut(player) else {
                return false;
            };
            let exists = world.node(*node).is_some();
            if !exists {
                sender.remove(*node);
            }
            exists
        });
    }

    fn index_of(&self, id: ConnectionId) -> Result<usize, usize> {
        self.receivers
            .binary_search_by_key(&id, |receiver| receiver.connection)
    }

    /// Follows the connections that have joined or left.
    fn update_receivers(
        &mut self,
        now: Micros,
        surroundings: Surroundings<'_>,
        gateway: &Gateway<'_>,
    ) {
        if self.joined_changes.replace(gateway.joined_changes()) == Some(gateway.joined_changes()) {
            return;
        }
        for index in (0..self.receivers.len()).rev() {
            let Receiver {
                connection, player, ..
            } = self.receivers[index];
            if gateway.state(connection) != Some(ConnectionState::Joined(player)) {
                self.receivers.remove(index);
                for sender in self.senders.values_mut() {
                    sender.links_mut().remove(index);
                }
            }
        }
        for (connection, state) in gateway.connections() {
            if let ConnectionState::Joined(player) = state
                && let Err(index) = self.index_of(connection)
            {
                self.receivers.insert(
                    index,
                    Receiver {
                        connection,
                        player,
                        queue: Queue::default(),
                        schedule: Schedule::default(),
                        planned_at: now,
                        plan_at: now,
                        is_short: false,
                        entered: BTreeMap::new(),
                        demand: (Lod::EXACT, now),
                    },
                );
                for sender in self.senders.values_mut() {
                    sender.links_mut().insert(index, Link::default());
                }
                self.survey
                    .renew(self.senders.values(), surroundings.positions);
                self.plan(now, index, surroundings, gateway);
                // Spread the later plans of players who arrive together.
                self.receivers[index].plan_at =
                    now + Micros(TICK.0 * index as u64 % DETAIL_PLAN_INTERVAL.0);
            }
        }
    }
}

// Output.
impl Fanout {
    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.tick_at
    }

    /// Whether the rules let `viewer` see a tracker of `player`, and thus where that player is.
    pub(super) fn is_seen(&self, player: PlayerId, viewer: PlayerId, views: &Views) -> bool {
        let tracks = self.senders.get(&player).map_or(&[][..], Sender::tracks);
        tracks
            .iter()
            .any(|track| views.permits(viewer, track.node()))
    }

    /// Renews plans and demands, and repeats the last records of paused senders.
    pub(super) fn tick(&mut self, surroundings: Surroundings<'_>, io: &mut RoomIo<'_>) {
        let now = io.now;
        if self.tick_at.is_none_or(|at| now < at) {
            return;
        }
        self.update_receivers(now, surroundings, io.gateway);
        if self
            .receivers
            .iter()
            .any(|receiver| receiver.plan_at <= now)
        {
            self.survey
                .renew(self.senders.values(), surroundings.positions);
        }
        for index in 0..self.receivers.len() {
            if self.receivers[index].plan_at <= now {
                self.plan(now, index, surroundings, io.gateway);
                let Receiver {
                    connection, player, ..
                } = self.receivers[index];
                io.gateway.set_due(
                    connection,
                    LiveClass::Trackers,
                    self.receivers[index].schedule.due_at(),
                );
                // A visitor sees only what everyone sees.
                if self.is_seen(player, PlayerId::VISITOR, surroundings.views) {
                    io.gateway.on_seen(connection, now + DEMAND_LIFETIME);
                }
            }
            self.send_demand(index, io);
        }
        let mut is_active = self
            .receivers
            .iter()
            .any(|receiver| !receiver.queue.is_empty() || !receiver.entered.is_empty());
        for sender in self
            .senders
            .values_mut()
            .filter(|sender| now.since(sender.heard_at()) < IDLE)
        {
            is_active = true;
            if now.since(sender.heard_at()) >= PAUSE {
                // A pause repeats only a few records, which were paid for when they arrived.
                let unpaid = &mut Audience::default();
                queue_records(sender, &mut self.encoder, &mut self.receivers, unpaid, io);
            }
        }
        self.report_demand(io);
        self.tick_at = is_active.then_some(now + TICK);
    }

    /// Lists the senders that one receiver gets. The survey must be current.
    fn find_candidates(
        &mut self,
        now: Micros,
        index: usize,
        surroundings: Surroundings<'_>,
        gateway: &Gateway<'_>,
    ) {
        let receiver = &self.receivers[index];
        let id = receiver.connection;
        let (view, observers, unsubscribed) = (
            surroundings.views.of(id),
            gateway.observers(id),
            gateway.unsubscribed(id),
        );
        let elapsed = now.since(receiver.planned_at);
        let partners = self.partners.of(now, receiver.player);
        self.candidates.clear();
        let own = self
            .senders
            .keys()
            .position(|player| *player == receiver.player);
        let own = own.map_or(&[][..], |own| self.survey.trackers_of(own));
        let finest = finest_lod(bundle_gap(f32::MAX, gateway));
        for ((&player, sender), (rates, trackers)) in
            self.senders.iter_mut().zip(self.survey.senders())
        {
            let permits = |viewer, trackers: &[PlacedTracker]| {
                trackers
                    .iter()
                    .any(|(node, _)| surroundings.views.permits(viewer, *node))
            };
            let sees_receiver = observers.positions().is_empty() || permits(player, own);
            if !sees_receiver && permits(receiver.player, trackers) {
                sender.serve_unseen(now, finest);
            }
            let (mut is_shown, mut wanted, mut distance_m) = (false, 0_u8, None::<f32>);
            for &(node, position) in trackers
                .iter()
                .filter(|(node, _)| player != receiver.player && view.shows(*node))
            {
                is_shown = true;
                if unsubscribed.is_none_or(|nodes| !nodes.contains(node)) {
                    wanted += 1;
                    let distance = position.and_then(|position| observers.distance_to(position));
                    distance_m = distance_m.into_iter().chain(distance).reduce(f32::min);
                }
            }
            // A held thing has no stream of its own, and would stand still without the hand.
            let is_holder = |(node, _): &PlacedTracker| surroundings.world.is_holder(*node);
            if !is_shown || self.blocks.contains(id, player) && !trackers.iter().any(is_holder) {
                sender.links_mut()[index].close();
            } else if wanted > 0 {
                let is_active = now.since(sender.heard_at()) < IDLE;
                let part = f32::from(wanted * u8::from(is_active)) / trackers.len() as f32;
                let rates = rates.map(|rate| rate * part);
                let link = &mut sender.links_mut()[index];
                self.candidates.push(Candidate {
                    player,
                    distance_m,
                    approach_m: distance_m.map_or(0.0, |to_m| link.approach_m(to_m, elapsed)),
                    is_partner: partners.contains(&Some(player)),
                    is_active,
                    sees_receiver,
                    rates,
                    current: sender.link(index).lod(),
                    lod: Lod::EXACT,
                    weight: 0.0,
                    rises_at: 0.0,
                });
            }
        }
    }

    /// Chooses the LODs of one receiver. The survey must be current.
    fn plan(
        &mut self,
        now: Micros,
        index: usize,
        surroundings: Surroundings<'_>,
        gateway: &Gateway<'_>,
    ) {
        self.find_candidates(now, index, surroundings, gateway);
        let receiver = &mut self.receivers[index];
        let rate = gateway.live_rate(now, receiver.connection, LiveClass::Trackers) as f32;
        let gap = bundle_gap(rate, gateway);
        let budget = (rate - header_rate(gap)).max(rate / 2.0);
        let planned = plan::with_reserve(&self.candidates, budget * PLANNED_SHARE);
        receiver.is_short = plan::choose(&mut self.candidates, planned, finest_lod(gap));

        let pending: f32 = self.candidates.iter().map(Candidate::pending_rate).sum();
        let is_urgent = pending > planned + budget * (URGENT_SHARE - PLANNED_SHARE);
        self.aim_links(now, index, is_urgent);
        self.queue_entered(now, index);

        let receiver = &mut self.receivers[index];
        let active = self
            .candidates
            .iter()
            .filter(|candidate| candidate.is_active);
        receiver.schedule.plan(
            active.filter_map(|candidate| Some(candidate.current?.min(candidate.lod))),
            gap,
        );
        if !receiver.queue.is_empty() {
            receiver.schedule.defer(now);
        }
        (receiver.planned_at, receiver.plan_at) = (now, now + DETAIL_PLAN_INTERVAL);
    }

    /// Moves a receiver's links toward the chosen LODs, and tells the senders which are in use.
    fn aim_links(&mut self, now: Micros, index: usize, is_urgent: bool) {
        let receiver = &mut self.receivers[index];
        let elapsed = now.since(receiver.planned_at);
        for candidate in &mut self.candidates {
            let Some(sender) = self.senders.get_mut(&candidate.player) else {
                continue;
            };
            let lod = sender.links_mut()[index].aim(
                candidate.lod,
                candidate.rank_m(),
                elapsed,
                is_urgent,
            );
            candidate.current = Some(lod);
            sender.use_lod(now, lod);
            sender.use_lod(now, candidate.lod.min(lod));
            if candidate.sees_receiver {
                sender.ask(now, candidate.lod.min(lod));
            }
            if candidate.lod > lod {
                receiver.queue.notify(candidate.player, candidate.lod);
            }
        }
    }

    /// Queues the last state of the paused trackers that have entered a receiver's view.
    fn queue_entered(&mut self, now: Micros, index: usize) {
        let receiver = &mut self.receivers[index];
        let id = receiver.connection;
        receiver.entered.retain(|node, repeats| {
            let sender = self
                .nodes
                .get(node)
                .filter(|player| !self.blocks.contains(id, **player))
                .and_then(|player| self.senders.get(player));
            if let Some(update) =
                sender.and_then(|sender| sender.encode_paused(now, *node, &mut self.encoder))
            {
                receiver.queue.push(&update, 1.0);
            }
            *repeats -= 1;
            *repeats > 0
        });
    }

    /// Tells a player at which LOD its own trackers are needed, if that is news.
    fn send_demand(&mut self, index: usize, io: &mut RoomIo<'_>) {
        let (now, receiver) = (io.now, &mut self.receivers[index]);
        let Some(sender) = self.senders.get(&receiver.player) else {
            return;
        };
        let finest = finest_lod(io.gateway.packet_interval());
        let lod = match sender.demand(now) {
            Lod::EXACT => Lod::EXACT,
            // A lower rate would delay a receiver who comes closer, and lose more with each packet.
            needed => needed.min(Lod::HALF_RATE).max(finest),
        };
        let (told, told_at) = receiver.demand;
        // A return to the exact LOD is not repeated, because the last demand expires.
        if lod != told || (lod != Lod::EXACT && now.since(told_at).0 >= DEMAND_LIFETIME.0 / 4) {
            receiver.demand = (lod, now);
            Demand::write(
                phase_ms(io),
                &mut iter::once((receiver.player, lod)),
                &mut self.demand,
            );
            let demand = share(&mut self.chunk, &self.demand);

            // A repetition can wait for the next bundle.
            let due_at = if lod == told { now + TICK } else { now };
            io.gateway
                .queue_datagram(now, due_at, receiver.connection, Source::Trackers, demand);
        }
    }

    /// Writes the bundles that are due for one player, and returns when more are due.
    pub(super) fn write(
        &mut self,
        id: ConnectionId,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) -> Option<Micros> {
        let index = self.index_of(id).ok()?;
        let (now, receiver, gateway) = (io.now, &mut self.receivers[index], &mut *io.gateway);
        if !receiver.schedule.take_turn(now) {
            return receiver.schedule.due_at();
        }
        let allowance = gateway.live_allowance(now, id, LiveClass::Trackers);
        if allowance >= BUNDLE_BYTES_MIN {
            let (view, unsubscribed) = (views.of(id), gateway.unsubscribed(id));
            let is_shown =
                |node| view.shows(node) && unsubscribed.is_none_or(|nodes| !nodes.contains(node));
            let times = Now {
                local: now,
                session: io.cluster.session_time(now),
            };
            receiver
                .queue
                .flush(times, allowance, is_shown, &mut self.bundle, |bundle| {
                    self.bundles.push(share(&mut self.chunk, bundle))
                });
            for bundle in self.bundles.drain(..) {
                gateway.queue_datagram(now, now, id, Source::Trackers, bundle);
            }
        }
        if !receiver.queue.is_empty() {
            receiver.schedule.defer(now);
        }
        receiver.schedule.due_at()
    }

    /// Tells the other servers which LODs this server's players use, if a report is due.
    fn report_demand(&mut self, io: &mut RoomIo<'_>) {
        let now = io.now;
        if now < self.report_at {
            return;
        }
        self.report_at = now + DETAIL_PLAN_INTERVAL;
        let mut needs = self
            .senders
            .iter()
            .filter_map(|(player, sender)| Some((*player, sender.local_demand(now)?)))
            .peekable();
        while needs.peek().is_some() {
            Demand::write(phase_ms(io), &mut needs, &mut self.demand);
            io.cluster.relay_copy(&self.demand);
        }
    }
}

/// Spreads the datagrams of different rooms over the longest interval of a sender.
fn phase_ms(io: &RoomIo<'_>) -> u8 {
    (u64::from(io.cluster.id().0) * 7 % (Lod::HALF_RATE.interval().0 / 1_000)) as u8
}

/// Encodes the LODs of a sender that are due, and queues each for its receivers.
fn queue_records(
    sender: &mut Sender,
    encoder: &mut Encoder,
    receivers: &mut [Receiver],
    audience: &mut Audience,
    io: &mut RoomIo<'_>,
) {
    let updates = sender.encode(io.now, encoder);
    if updates.iter().all(Option::is_none) {
        return;
    }
    for (link, receiver) in sender.links_mut().iter_mut().zip(receivers) {
        if let Some(lod) = link.lod()
            && let Some(update) = &updates[lod.index()]
        {
            audience.copy(1, update.size());
            audience.open_packet(receiver.queue.is_empty());
            receiver.queue.push(update, link.distance_m());
            let known = receiver.schedule.due_at();
            receiver.schedule.on_update(io.now, lod);
            let due_at = receiver.schedule.due_at();
            if due_at != known {
                io.gateway
                    .set_due(receiver.connection, LiveClass::Trackers, due_at);
            }
            link.on_updated();
        }
    }
}

/// Copies bytes into a shared buffer, to save allocations.
fn share(chunk: &mut BytesMut, bytes: &[u8]) -> Bytes {
    if chunk.capacity() < bytes.len() {
        chunk.reserve(CHUNK_BYTES);
    }
    chunk.extend_from_slice(bytes);
    chunk.split().freeze()
}

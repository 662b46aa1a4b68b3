//! Attacks on the live lane: data whose cost grows with its receivers, and the feedback about them.

use std::time::Duration;

use synced_protocol::{
    id::NodeId,
    input::Lod,
    live::{DEMAND_LIFETIME, Datagram},
    message::ClientMessage,
    mutation::Mutation,
    time::Micros,
    view::Observers,
    voice::VoiceSettings,
};
use synced_testbed::builders::{
    all_values, live_properties, loud_speech, position_report, samples, short_message,
};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use super::{
    attacker::Attacker,
    ending::Ending,
    intruder::Intruder,
    rooms::{by_code, create, enter},
    world::open_node,
};
use crate::{Failure, Outcome};

/// The connections that an address may always have.
const CONNECTIONS: usize = 64;
const TICK: Duration = Duration::from_millis(1);
const PROBE_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, Clone, Copy)]
pub(super) enum Load {
    /// Few values, which change as often as possible.
    Values,
    /// As many values as a link can hold.
    Baselines,
    Trackers,
    Messages,
    /// Every kind at once, in rooms that are too small for their datagrams to share packets.
    Mixed,
}

struct Streamer {
    intruder: Intruder,
    joined_at: Instant,
    nodes: Vec<NodeId>,
}

impl Streamer {
    /// `intruder` must just have been welcomed.
    async fn new(mut intruder: Intruder, count: usize) -> Outcome<Self> {
        let (joined_at, mut nodes) = (Instant::now(), Vec::new());
        intruder
            .raw()
            .send(&ClientMessage::Voice(VoiceSettings::default()))
            .await?;
        for _ in 0..count {
            let spawn = open_node(intruder.new_node(), intruder.player(), live_properties());
            nodes.push(spawn.node);
            intruder.request(Mutation::Spawn(spawn)).await?;
        }
        Ok(Self {
            intruder,
            joined_at,
            nodes,
        })
    }

    fn send(&mut self, load: Load, sequence: u32) -> Outcome {
        let now = self.intruder.welcome().session_time
            + Micros(self.joined_at.elapsed().as_micros() as u64);
        let pair = &self.nodes[2 * sequence as usize % self.nodes.len()..][..2];
        let datagram = match (load, sequence % 4) {
            (Load::Values | Load::Baselines, _) | (Load::Mixed, 0) => {
                all_values(sequence, now, pair)
            }
            (Load::Trackers, _) | (Load::Mixed, 1) => samples(sequence, now, pair),
            (Load::Messages, _) | (Load::Mixed, 2) => short_message(self.intruder.player(), &[]),
            (Load::Mixed, _) => loud_speech(sequence as u16, None),
        };
        self.intruder.raw().datagram(&datagram)
    }
}

/// Streams to the attacker's own connections, within the limits of each connection.
pub(super) async fn flood(attacker: &Attacker, load: Load) -> Outcome<Ending> {
    let (room_size, senders, nodes) = match load {
        Load::Values => (CONNECTIONS, 1, 2),
        Load::Baselines => (CONNECTIONS, 1, 256),
        Load::Trackers | Load::Messages => (CONNECTIONS, 8, 2),
        Load::Mixed => (8, 2, 2),
    };
    // The name is part of the join key, which an earlier attack's player may still hold.
    let name = format!("{load:?}");
    let (mut crowd, mut room) = (Vec::new(), create());
    for number in attacker.rounds(4).take(CONNECTIONS) {
        let place = number as usize % room_size;
        let (intruder, code) =
            enter(attacker, &name, if place == 0 { create() } else { room }).await?;
        room = by_code(code);
        crowd.push(Streamer::new(intruder, if place < senders { nodes } else { 0 }).await?);
    }
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    for sequence in attacker.rounds(20) {
        for streamer in crowd
            .iter_mut()
            .filter(|streamer| !streamer.nodes.is_empty())
        {
            streamer.send(load, sequence as u32)?;
        }
        ticks.tick().await;
    }
    Ok(Ending::Completed)
}

/// Claims a place far from a player without an avatar, and then one near it. Fails if the server
/// demands more detail there.
pub(super) async fn probe_for_a_player(attacker: &Attacker) -> Outcome<Ending> {
    let (mut victim, code) = enter(attacker, "hides", create()).await?;
    victim
        .raw()
        .send(&ClientMessage::Observe(Observers::new([[0.0; 3]])))
        .await?;
    let mut spy = Streamer::new(enter(attacker, "seeks", by_code(code)).await?.0, 2).await?;
    let (far, near) = (
        demand_at(&mut spy, 500.0).await?,
        demand_at(&mut spy, 2.0).await?,
    );
    if near < far.min(Lod::DISTANT) {
        return Err(Failure::new(format_args!(
            "the demand is {near:?} near the player, and {far:?} far from it"
        )));
    }
    Ok(Ending::Completed)
}

/// Streams trackers at a place on the x axis, and returns the demand once it has settled.
async fn demand_at(spy: &mut Streamer, x: f32) -> Outcome<Lod> {
    let settled_at = Instant::now() + Duration::from_micros(DEMAND_LIFETIME.0 * 3 / 2);
    loop {
        for &node in &spy.nodes {
            let report = position_report(spy.intruder.player(), node, x);
            spy.intruder.raw().datagram(&report)?;
        }
        spy.send(Load::Trackers, 0)?;
        if let Ok(bytes) = timeout(PROBE_INTERVAL, spy.intruder.raw().next_datagram()).await
            && let Ok(Datagram::Demand(demand)) = Datagram::decode(&bytes?)
            && let Some(Ok((_, lod))) = demand.entries().next()
            && Instant::now() >= settled_at
        {
            return Ok(lod);
        }
    }
}

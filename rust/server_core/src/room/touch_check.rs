//! Checks the time and the reach of the touches that this server's players claim.

use glam::Vec3;
use synced_protocol::{
    control,
    id::{NodeId, PlayerId},
    message::ClientMessage,
    mutation::{Limit, Mutation, Rejection},
    short_text::Reason,
    simulation::SimulationClaim,
    time::Micros,
};
use synced_world::World;

use super::{io::RoomIo, live::LiveLane};
use crate::{
    config::TOUCH_AGE_MAX,
    gateway::{event::Proposal, ledger::price},
};

/// A claim that is lost twice arrives within this many round trips.
const AGE_ROUND_TRIPS: u64 = 4;
/// The additional age that slow frames, jitter and the error of a player's clock explain.
const AGE_MARGIN: Micros = Micros::from_millis(300);
/// The distance between the origins of a body and of the node that touches it, in meters. It covers
/// their sizes, and the node's movement since its last report.
const REACH_M: f32 = 4.0;
/// How far a simulator's copy of a body may be behind the present.
const BODY_LAG: Micros = Micros::from_millis(300);
/// The number of bodies in a timed touch, and of a player's nodes with which they are compared.
const BODIES_MAX: usize = 64;
const OWNED_NODES_MAX: usize = 256;

/// Rejects a proposal if a touch has an implausible time. A touch that is out of reach becomes a
/// claim without a time.
pub(super) fn apply(proposal: &mut Proposal, world: &World, live: &LiveLane, io: &mut RoomIo<'_>) {
    if let Err(reason) = check(proposal, world, live, io) {
        proposal.content = Err(reason);
    }
}

fn check(
    proposal: &mut Proposal,
    world: &World,
    live: &LiveLane,
    io: &mut RoomIo<'_>,
) -> Result<(), Rejection> {
    let (connection, player, seq) = (proposal.connection, proposal.player, proposal.seq);
    let Ok((transaction, frame)) = &mut proposal.content else {
        return Ok(());
    };
    let (mut owned, mut is_changed) = (None, false);
    for step in &mut transaction.steps {
        let Mutation::Simulate { nodes, claim } = step else {
            continue;
        };
        let SimulationClaim::TimedTouch { time, .. } = *claim else {
            continue;
        };
        let now = io.cluster.session_time(io.now);
        let path = io.gateway.path(connection);
        if now.since(time.at) > path.map_or(TOUCH_AGE_MAX, |path| age_max(path.round_trip))
            || time.at.since(now) > io.config.clock_offset_max
        {
            let reason = Reason::new("the player's latency does not explain the touch's time");
            return Err(Rejection::AgainstRules(reason));
        }
        let owned = owned.get_or_insert_with(|| owned_positions(player, world, live));
        let work = live.positions().len() + owned.len() * nodes.len().min(BODIES_MAX);
        io.gateway.charge(io.now, connection, price::scan(work));
        // The result must not reveal where a hidden body is.
        let is_far = |body: &NodeId| {
            is_out_of_reach(*body, time.at, owned, live) && world.may_simulate(player, *body)
        };
        if nodes.len() > BODIES_MAX || nodes.iter().any(is_far) {
            *claim = SimulationClaim::Touch { since: time.seen };
            is_changed = true;
        }
    }
    // The frame is what a new leader receives.
    if is_changed {
        let transaction = transaction.clone();
        *frame = control::encode(&ClientMessage::Propose { seq, transaction })
            .map_err(|_| Rejection::TooLarge(Limit::MutationBytes))?;
    }
    Ok(())
}

fn age_max(round_trip: Micros) -> Micros {
    (Micros(round_trip.0.saturating_mul(AGE_ROUND_TRIPS)) + AGE_MARGIN).min(TOUCH_AGE_MAX)
}

/// A gift does not tell where its owner is: its position may be the giver's choice.
fn owned_positions(player: PlayerId, world: &World, live: &LiveLane) -> Vec<Vec3> {
    live.positions()
        .filter(|(node, _)| {
            world
                .node(*node)
                .is_some_and(|node| node.owner() == player && !node.is_gift())
        })
        .map(|(_, position)| Vec3::from(position))
        .take(OWNED_NODES_MAX)
        .collect()
}

/// Whether a body is known to be far from all `owned` positions at the session time `at`.
fn is_out_of_reach(body: NodeId, at: Micros, owned: &[Vec3], live: &LiveLane) -> bool {
    let (center, flight) = match (live.body_state(body), live.position(body)) {
        // The body may have bounced, so its direction is unknown.
        (Some((stamp, state)), _) => {
            let time = Micros(at.0.abs_diff(stamp.0)) + BODY_LAG;
            let speed = Vec3::from(state.linear_velocity).length();
            (state.position, speed * time.as_secs_f64() as f32)
        }
        (None, Some(position)) => (position, 0.0),
        (None, None) => return false,
    };
    let distances = owned
        .iter()
        .map(|position| position.distance(center.into()));
    let nearest = distances.reduce(f32::min);
    nearest.is_some_and(|distance| distance > REACH_M + flight)
}

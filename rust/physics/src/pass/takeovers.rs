//! Claims the bodies that move, or would fall, without a working simulator.

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    simulation::SimulationClaim,
    time::Micros,
    value::Value,
};

use crate::{
    body::Need,
    engine::{Command, speed},
    ownership::Mover,
    scene::{BodyMut, Scene},
    takeover::takes_over,
    thresholds::{FAST_M_S, NEAR_M},
    tick::Tick,
};

/// Returns this player's claim for a body that it has not touched. `need` is the result of the
/// body's step. A body that has to be put back instead is added to `misplaced`.
pub(super) fn claim(
    scene: &mut impl Scene,
    tick: &Tick,
    id: NodeId,
    need: Option<Need>,
    misplaced: &mut Vec<NodeId>,
) -> Option<SimulationClaim> {
    let BodyMut {
        body, ownership, ..
    } = scene.body(id)?;
    let is_interrupted = ownership.is_interrupted() && body.is_dynamic();
    let mut claim = match ownership.mover(tick.me) {
        Mover::Simulator(from) if body.depends_on_stream() && ownership.announcer().is_none() => {
            replace_silent(scene, from)
        }
        Mover::Nobody if is_interrupted && !body.awaits_placement() => resume(scene, id, tick.now),
        _ => None,
    };
    if claim.is_none() && need == Some(Need::Simulator) {
        claim = adopt(scene, id, tick.now, misplaced);
    }
    if claim.is_some() && is_interrupted {
        wake(scene, id);
    }
    claim
}

/// Continues an interrupted motion. A copy that has not yet shown the throw is asleep at the
/// confirmed pose in mid-air, and takes the velocities that were confirmed with it.
fn wake(scene: &mut impl Scene, node: NodeId) {
    let Some(property) = scene.body(node).map(|shared| shared.body.config().property) else {
        return;
    };
    let confirmed = match scene.confirmed(node, property) {
        Some(Value::Body(state)) if state.is_plausible() => Some(*state),
        _ => None,
    };
    let Some(BodyMut { engine, .. }) = scene.body(node) else {
        return;
    };
    let local = engine.state();
    engine.execute(Command::Wake);
    if let Some(confirmed) = confirmed
        && speed(&local) < FAST_M_S
        && Vec3::from(local.position).distance(confirmed.position.into()) < NEAR_M
    {
        engine.execute(Command::SetVelocities((&confirmed).into()));
    }
}

/// Claims a body whose simulator has sent nothing for too long.
fn replace_silent(scene: &mut impl Scene, from: PlayerId) -> Option<SimulationClaim> {
    let silence = scene.activity().silence(from);
    takes_over(scene.me(), from, silence, scene.players())
        .then_some(SimulationClaim::Takeover { from })
}

/// Claims a body whose mover has left before it came to rest.
fn resume(scene: &mut impl Scene, id: NodeId, now: Micros) -> Option<SimulationClaim> {
    let (from, has_company) = (PlayerId::SERVER, scene.players().nth(1).is_some());
    let silence = scene.body(id)?.body.time_without_mover(now, has_company);
    if !takes_over(scene.me(), from, silence, scene.players())
        || !scene.may_simulate(id)
        || scene.is_at_edge(id)
    {
        return None;
    }

    Some(SimulationClaim::Takeover { from })
}

/// Claims a body that moves although nobody simulates it, or puts it back.
fn adopt(
    scene: &mut impl Scene,
    id: NodeId,
    now: Micros,
    misplaced: &mut Vec<NodeId>,
) -> Option<SimulationClaim> {
    let is_at_edge = scene.is_at_edge(id);
    let body = scene.body(id)?.body;
    // The fall is only local if the support is outside the view, and must not be streamed.
    if is_at_edge && body.has_slipped(now) {
        body.put_back();
        misplaced.push(id);
        return None;
    }
    (body.is_pushed_here(now) || scene.is_responsible(id)).then_some(SimulationClaim::Takeover {
        from: PlayerId::SERVER,
    })
}

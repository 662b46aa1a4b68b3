//! Tells the server what it needs for visibility by distance: where this player's observers are,
//! where the nodes that it moves are, and which nearby scene nodes the session may lack.

use glam::Vec3;
use synced_physics::Mover;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Mutation,
    time::Micros,
    view::Location,
};
use synced_scene::LifeEvent;
use synced_scene::SessionQueries;
use synced_transport::clock;

use crate::{
    engine::viewpoint,
    scene::{report, view},
    state::{Label, NodeHandle, Proposal, SessionHandle, SessionState},
};

/// The number of nodes of each kind that a frame checks.
const POLLS_PER_FRAME: usize = 64;
/// How long a node within its radius may take to arrive, in addition to two round trips.
const ARRIVAL_TIME: Micros = Micros::from_millis(500);
/// The minimum time between two proposals of locations.
const REPORT_INTERVAL: Micros = Micros::from_millis(200);
/// The maximum number of locations in a proposal. It fits into one mutation.
const LOCATIONS_MAX: usize = 512;
/// The share of its radius by which a node may differ from its reported location.
const DRIFT_SHARE: f32 = 0.1;
/// How long a game may take to set up its camera.
const OBSERVER_PATIENCE: Micros = Micros::from_secs(5);

/// The view pass and its reusable buffer.
#[derive(Debug, Default)]
pub(crate) struct ViewPass {
    batch: Vec<NodeId>,
    /// The local time at which locations are next reported.
    report_at: Micros,
    /// The local time since which the player has had no observer.
    unobserved_since: Option<Micros>,
    has_warned: bool,
}

/// The state of a node's location in the session.
enum Tracking {
    /// The node has no radius, or is not in the view.
    Off,
    /// The location is good enough, or is another player's concern.
    Idle,
    /// The location is good enough, and this player holds or simulates the node.
    Watched,
    Outdated(Location),
}

impl ViewPass {
    /// Runs once per frame, after everything has moved.
    pub(crate) fn run(&mut self, session: &SessionHandle) {
        view::show_released(session);
        let now = clock::now();
        let mut unseen = None;
        session.with(|state| {
            if let Some(observers) = state.view.update_observers()
                && let Some(channel) = state.connection.channel()
            {
                channel.observe(observers);
            }
            self.batch.clear();
            if state.connection.is_joined() {
                self.locate(state, now);
                state.lives.next_doubted(POLLS_PER_FRAME, &mut self.batch);
                unseen = self.find_unobserved(state, now);
            }
        });
        if let Some(node) = unseen {
            report::warning(
                &node,
                "the node has a Visibility Radius and stays hidden, because this player has no \
                 observer. Add a camera, or call SyncedSession.set_observers()",
            );
        }
        for &id in &self.batch {
            session.report(session.with(|state| nearness(state, id)));
        }
    }

    /// Returns a node of the batch that the lack of an observer hides, once per game.
    fn find_unobserved(&mut self, state: &SessionState, now: Micros) -> Option<NodeHandle> {
        self.unobserved_since =
            (!state.view.has_observers()).then(|| self.unobserved_since.unwrap_or(now));
        if self.has_warned
            || state.roster.is_game_server(state.connection.me())
            || now.since(self.unobserved_since?) < OBSERVER_PATIENCE
        {
            return None;
        }
        let mut nodes = self.batch.iter().filter_map(|id| state.scene.alive(*id));
        let node = nodes.find(|node| node.config().policy.visibility.radius_cm > 0)?;
        self.has_warned = true;
        Some(node.handle().clone())
    }

    /// Looks for movement among all nodes in turn, and reports the moving nodes at intervals.
    fn locate(&mut self, state: &mut SessionState, now: Micros) {
        state
            .view
            .ranged_mut()
            .next(POLLS_PER_FRAME, &mut self.batch);
        for &id in &self.batch {
            match tracking(state, id) {
                Tracking::Off => state.view.ranged_mut().remove(id),
                Tracking::Idle => {}
                Tracking::Watched | Tracking::Outdated(_) => state.view.moving_mut().insert(id),
            }
        }
        if now < self.report_at {
            return;
        }
        self.report_at = now + REPORT_INTERVAL;
        state.view.moving_mut().next(LOCATIONS_MAX, &mut self.batch);
        let mut nodes = Vec::new();
        for &id in &self.batch {
            match tracking(state, id) {
                Tracking::Off | Tracking::Idle => state.view.moving_mut().remove(id),
                Tracking::Watched => {}
                Tracking::Outdated(location) => {
                    // Stored at once, so that a report which the server skips is not repeated.
                    state.replicated.set_location(id, Some(location));
                    nodes.push((id, location));
                }
            }
        }
        if !nodes.is_empty() {
            state.propose(Proposal::labeled(
                Mutation::Locate { nodes },
                Label::Locations,
            ));
        }
    }
}

/// Finds out whether a hidden node should arrive, if the session has it.
fn nearness(state: &SessionState, id: NodeId) -> LifeEvent<'static, SessionState> {
    let is_near = state.scene.alive(id).is_some_and(|node| {
        let radius = node.config().policy.visibility.radius();
        radius.is_none_or(|radius| {
            state.has_complete_view() || state.view.is_near(node.root(), radius)
        })
    });
    let patience = ARRIVAL_TIME + Micros(2 * state.clock.round_trip().0);
    LifeEvent::Near {
        id,
        is_near,
        patience,
    }
}

fn tracking(state: &SessionState, id: NodeId) -> Tracking {
    let found = state.replicated.get(id).zip(state.scene.alive(id));
    let found = found.and_then(|(known, node)| {
        Some((known, node, known.visibility().radius()?, node.ownership()?))
    });
    let Some((known, node, radius, ownership)) = found else {
        return Tracking::Off;
    };
    let me = state.connection.me();
    let is_mine = ownership.sender() == me;
    // The host stands in for a node that nobody moves. Without one, whoever may report it does.
    let stands_in = || {
        if state.roster.acting_host() == PlayerId::SERVER {
            known.location().is_none() || state.may_write(id)
        } else {
            state.is_authority(id, me)
        }
    };
    let is_responsible = is_mine || (ownership.mover(me) == Mover::Nobody && stands_in());
    if !is_responsible {
        return Tracking::Idle;
    }
    // The node is in range whenever its holder is.
    if known
        .attachment()
        .is_some_and(|held| held.mount.holder.anchor != NodeId::ROOT)
    {
        return Tracking::Idle;
    }
    let wanted = viewpoint::position(node.root()).map(Location::At);
    let is_outdated = |wanted: &Location| match (known.location(), *wanted) {
        (Some(Location::At(from)), Location::At(to)) => {
            Vec3::from(from).distance(to.into()) > DRIFT_SHARE * radius
        }
        (reported, wanted) => reported != Some(wanted),
    };
    match wanted.filter(Location::is_valid).filter(is_outdated) {
        Some(location) => Tracking::Outdated(location),
        None if is_mine => Tracking::Watched,
        None => Tracking::Idle,
    }
}

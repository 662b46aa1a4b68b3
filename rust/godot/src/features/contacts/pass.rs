//! Runs the arbiter after the scripts of a physics tick.

use godot::prelude::*;
use synced_physics::Arbiter;
use synced_transport::clock;

use super::{Colliders, shots, signals, state::ContactState};
use crate::{
    engine::{error_log, math, pose, space},
    features::{
        holding::{attach, state::HoldingState},
        physics::scene::PhysicsScene,
    },
    state::{SessionHandle, Shared},
};

/// Runs scripts.
pub(crate) fn run(session: &SessionHandle, colliders: &Shared<Colliders>) {
    let news = session.with(|state| {
        if !state.connection.is_joined() || state.connection.is_replaying() {
            return Vec::new();
        }
        let now = clock::now();
        colliders.with(|colliders| colliders.observe(state, now));
        let now = state.clock.session_time(now);
        Arbiter::run(&mut PhysicsScene::new(state), now)
    });
    signals::forecast(session, &news);
    attach::stick(session);
    shots::report_unconfirmed(session);
    report_unopened_level(session);
    displace(session);
}

/// Prints only one error in a session, because a player can invent any number of levels.
fn report_unopened_level(session: &SessionHandle) {
    let level = session.with(|state| {
        let level = state.features.arbiter().poll_unopened_level()?;
        error_log::is_first("unopened level").then(|| {
            let players = state.roster.players().values();
            let mut reports = players.filter_map(|player| player.whereabouts.as_deref());
            let reported = reports
                .find(|report| report.level == level)
                .map(|report| report.level_file.as_str());
            let file = state.roots.known_file(level).or(reported);
            file.map_or_else(|| "a level".to_owned(), |file| format!("{file:?}"))
        })
    });
    if let Some(level) = level {
        godot_error!(
            "SyncedSession: no contact with a player is confirmed in {level}, because \
             the room's game server has not opened it. Open that level in the game server too"
        );
    }
}

/// Moves held things for this step only. They are back in their hands before the frame is drawn.
fn displace(session: &SessionHandle) {
    for (id, motion) in
        session.with(|state| Vec::from_iter(state.features.arbiter().displacements()))
    {
        let root = session.with(|state| {
            state
                .features
                .attachments()
                .mounted(id)
                .filter(|mounted| {
                    mounted.role.is_placed() && mounted.turns && mounted.root.is_instance_valid()
                })
                .map(|mounted| mounted.root.clone())
        });
        if let Some(mut root) = root.filter(|root| root.is_inside_tree()) {
            let to_global = space::root::pose().spatial;
            let shared = to_global.inverse().transform(root.get_global_transform());
            root.set_global_transform(
                to_global.transform(math::transform(motion.position, motion.orientation) * shared),
            );
            pose::flush(&mut root);
        }
    }
}

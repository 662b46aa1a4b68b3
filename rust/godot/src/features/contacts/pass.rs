//! Runs the arbiter after the scripts of a physics tick.

use synced_physics::Arbiter;
use synced_transport::clock;

use super::{Colliders, shots};
use crate::{
    engine::{math, pose, space},
    scene::{contacts, physics::PhysicsScene},
    state::{SessionHandle, Shared},
};

/// Runs scripts.
pub(crate) fn run(session: &SessionHandle, colliders: &Shared<Colliders>) {
    let predicted = session.with(|state| {
        if !state.connection.is_joined() || state.connection.is_replaying() {
            return Vec::new();
        }
        let now = clock::now();
        colliders.with(|colliders| colliders.observe(state, now));
        let now = state.clock.session_time(now);
        Arbiter::run(&mut PhysicsScene::new(state), now)
    });
    for claim in &predicted {
        contacts::announce(session, "contact_predicted", claim);
    }
    shots::report_unconfirmed(session);
    displace(session);
}

/// Moves held things for this step only. They are back in their hands before the frame is drawn.
fn displace(session: &SessionHandle) {
    for (id, motion) in session.with(|state| Vec::from_iter(state.arbiter().displacements())) {
        let root = session.with(|state| {
            state
                .attachments
                .mounted(id)
                .filter(|mounted| {
                    mounted.role.is_placed && mounted.turns && mounted.root.is_instance_valid()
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

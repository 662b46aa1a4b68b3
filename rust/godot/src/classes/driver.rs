//! The nodes that run the per-frame passes: one before all other nodes, and one after them.

use godot::{
    classes::{
        Node,
        node::{InternalMode, ProcessMode},
        notify::NodeNotification,
    },
    prelude::*,
};

use super::{context, session::SyncedSession};
use crate::{
    engine::{hierarchy, lockstep},
    features::{holding::travel, levels},
    send::hand_over,
    session::{
        frame::{EarlyFrame, LateFrame},
        tuning::ApplyBudget,
    },
    state::AwayReason,
};

/// Runs the early or the late passes of each frame, and owns their state.
#[derive(GodotClass)]
#[class(init, internal, base = Node)]
pub(crate) struct SyncedDriver {
    passes: Passes,
    budget: ApplyBudget,
    base: Base<Node>,
}

enum Passes {
    Early(Box<EarlyFrame>),
    Late(Box<LateFrame>),
}

impl Default for Passes {
    fn default() -> Self {
        Self::Early(Box::default())
    }
}

#[godot_api]
impl INode for SyncedDriver {
    fn on_notification(&mut self, what: NodeNotification) {
        if what == NodeNotification::PREDELETE {
            // No tree frees the nodes that are between two levels when the game quits.
            let outside = context::session().with(|state| {
                let spawners = travel::end_session(state);
                let parked = state
                    .lives
                    .parked()
                    .filter(|root| root.is_instance_valid())
                    .map(|root| Gd::clone(root));
                Vec::from_iter(parked.chain(spawners))
            });
            let is_orphan =
                |node: &Gd<Node>| node.is_instance_valid() && node.get_parent().is_none();
            outside.into_iter().filter(is_orphan).for_each(Gd::free);
        }
        let is_paused = what == NodeNotification::APPLICATION_PAUSED;
        if is_paused || what == NodeNotification::APPLICATION_RESUMED {
            hand_over::set_away(&context::session(), AwayReason::Paused, is_paused);
        }
        if is_paused {
            context::features().carriers.deliver_before_pause();
        }
        let has_returned = matches!(
            what,
            NodeNotification::APPLICATION_RESUMED | NodeNotification::APPLICATION_FOCUS_IN
        );
        if (is_paused || has_returned)
            && let Passes::Late(frame) = &mut self.passes
        {
            frame.set_suspended(is_paused);
        }
    }

    fn process(&mut self, _delta: f64) {
        let (session, features) = (context::session(), context::features());
        features.carriers.exchange();
        match &mut self.passes {
            Passes::Early(frame) => frame.run(&session, &features, self.budget.get()),
            Passes::Late(frame) => {
                lockstep::after_scripts();
                frame.run(&session, &features, self.budget.get());
                SyncedSession::follow_postponed_invitation(&session);
            }
        }
    }

    fn physics_process(&mut self, delta: f64) {
        let session = context::session();
        let is_paused = self.base().get_tree().is_paused();
        match &mut self.passes {
            Passes::Early(frame) => {
                let delta = if is_paused { 0.0 } else { delta };
                frame.run_physics(&session, &context::features(), delta);
            }
            Passes::Late(frame) => frame.run_physics(&session, &context::features()),
        }
    }
}

impl SyncedDriver {
    /// Runs before the scripts that await `process_frame`. Those scripts run before any `_process`
    /// call.
    fn before_scripts(&mut self) {
        if let Passes::Early(frame) = &mut self.passes {
            frame.after_physics(&context::session(), &context::features());
        }
    }

    fn new_gd(passes: Passes, name: &str, priority: i32) -> Gd<Self> {
        let mut driver = Self::new_alloc();
        driver.bind_mut().passes = passes;
        driver.set_process_mode(ProcessMode::ALWAYS);
        driver.set_process_priority(priority);
        driver.set_physics_process_priority(priority);
        driver.set_name(name);
        driver
    }
}

/// Starts running the passes from the next frame. Does nothing if they are already running.
pub(super) fn add_to_tree(session: &mut Gd<SyncedSession>) {
    if session.bind().has_drivers() {
        return;
    }
    let Some((tree, mut root)) = hierarchy::scene_tree().zip(hierarchy::tree_root()) else {
        return;
    };
    levels::watch_tree(context::session());
    let (early, late) = (Passes::default(), Passes::Late(Box::default()));
    let drivers = [
        SyncedDriver::new_gd(early, "SyncedEarly", i32::MIN),
        SyncedDriver::new_gd(late, "SyncedLate", i32::MAX),
    ];
    let frames = tree.signals().process_frame();
    frames.connect_other(&drivers[0], SyncedDriver::before_scripts);
    for driver in &drivers {
        // The tree is locked while a scene becomes ready, which is when most games call this.
        root.call_deferred(
            "add_child",
            vslice![driver.clone(), false, InternalMode::FRONT],
        );
    }
    session
        .bind_mut()
        .set_drivers(drivers.map(Gd::upcast::<Node>).into());
}

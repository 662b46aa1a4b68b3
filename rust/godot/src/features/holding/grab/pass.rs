//! Updates all holds once per frame.

use synced_transport::clock;

use super::{
    actions,
    auto_grab::AutoGrab,
    grabs::{Grabs, HoldUpdate},
    throw::Throw,
};
use crate::{
    features::{holding::sockets::Sockets, jumps::Jumps},
    state::{SessionHandle, Shared},
};

/// The grab pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct GrabPass {
    auto_grab: AutoGrab,
    updates: Vec<HoldUpdate>,
}

impl GrabPass {
    /// Runs auto-grab, checks the hands, and records their motion.
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        grabs: &Shared<Grabs>,
        sockets: &Shared<Sockets>,
        jumps: &Shared<Jumps>,
    ) {
        self.auto_grab.run(session, grabs, sockets);
        session.with(|state| grabs.with(|grabs| grabs.check_holds(state, &mut self.updates)));
        for update in self.updates.drain(..) {
            match update {
                HoldUpdate::Attach(grab) => actions::attach(session, grabs, &grab),
                HoldUpdate::Drop(hold) => actions::release(session, &hold, Throw::default()),
            }
        }
        session.with(|state| grabs.with(|grabs| grabs.follow_jumps(state, &jumps.borrow())));
        grabs.with(|grabs| grabs.record(clock::now()));
    }
}

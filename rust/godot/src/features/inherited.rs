//! Releases the grabbable nodes that this player owns without holding them: those that it has
//! spawned, and those that it had when its game ended. Nobody else could pick them up.

use crate::{send::propose, state::SessionHandle};

#[derive(Debug, Default)]
pub(crate) struct InheritedPass {
    /// The scene generation when the pass last ran.
    seen: Option<u64>,
}

impl InheritedPass {
    /// Runs after the frame's writes have been proposed.
    pub(crate) fn run(&mut self, session: &SessionHandle) {
        let dropped = session.with(|state| {
            let generation = Some(state.scene.generation());
            if std::mem::replace(&mut self.seen, generation) == generation {
                Vec::new()
            } else {
                state.take_inherited()
            }
        });
        for id in dropped {
            propose::give_back(session, id);
        }
    }
}

//! Lets go of the things that this player was holding when its game ended. The player still owns
//! them after returning, but no hand holds them any more, so nobody else could pick them up.

use super::{
    grab::{Grabs, OwnershipStatus},
    xr_tools::XrTools,
};
use crate::{
    send::propose,
    state::{SessionHandle, Shared},
};

#[derive(Debug, Default)]
pub(crate) struct InheritedPass {
    /// The scene generation and the number of pickables when the pass last ran.
    seen: Option<(u64, usize)>,
}

impl InheritedPass {
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        grabs: &Shared<Grabs>,
        tools: &Shared<XrTools>,
    ) {
        let dropped = session.with(|state| {
            if !state.has_inherited() {
                self.seen = None;
                return Vec::new();
            }
            let (grabs, tools) = (grabs.borrow(), tools.borrow());
            let seen = (state.scene.generation(), tools.count_pickables());
            if self.seen.replace(seen) == Some(seen) {
                return Vec::new();
            }
            let loose = grabs.loose().chain(tools.loose());
            loose
                .filter(|synced| {
                    OwnershipStatus::of(state, synced) == OwnershipStatus::Mine
                        && synced
                            .class()
                            .id()
                            .is_some_and(|id| state.take_inherited(id))
                })
                .collect()
        });
        for synced in dropped.iter().filter(|synced| synced.is_instance_valid()) {
            propose::release_ownership(session, synced);
        }
    }
}

//! Poses a humanoid model in each frame. The addon's `avatar/humanoid` scripts prepare the model.

mod bone;
mod face;
mod figure;
mod fingers;
mod ground;
mod limb;
mod schedule;

pub(crate) use self::{face::Face, figure::Figure, ground::Ground, schedule::Schedule};

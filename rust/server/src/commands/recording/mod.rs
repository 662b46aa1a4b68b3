//! `synced rooms record` and `synced rooms state`: records a room, and shows its state at any time.

mod record;
mod state;
mod stream;

pub(crate) use self::{record::record, state::show};

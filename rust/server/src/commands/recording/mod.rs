//! `synced record` and `synced state`: records a room, and shows its state at any time.

mod record;
mod state;
mod stream;

pub(crate) use self::{record::record, state::show};

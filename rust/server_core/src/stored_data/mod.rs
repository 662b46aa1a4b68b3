//! Finds saved values for operators, and turns their edits into transactions of the server. Errors
//! are messages for the operator.

mod assignment;
pub(crate) mod identity;
mod json_value;

use synced_protocol::{
    id::PlayerId,
    mutation::{Mutation, Transaction},
};
use synced_world::World;

use crate::requests::{Assignment, IdentityText};

/// An operator's change to saved values.
#[derive(Debug)]
pub(crate) enum OperatorEdit {
    Set(Assignment),
    Erase(IdentityText),
    Unban(PlayerId),
}

impl OperatorEdit {
    /// Returns the next transactions. They replace whole properties, so they must directly follow
    /// `world` in the log.
    pub(crate) fn plan(&self, world: &World) -> Result<Vec<Transaction>, String> {
        match self {
            Self::Set(assignment) => Ok(vec![assignment::plan(assignment, world)?]),
            Self::Erase(identity) => Ok(identity::plan_erasure(identity, world)),
            Self::Unban(id) => Ok(vec![Mutation::Unban { player: Some(*id) }.into()]),
        }
    }
}

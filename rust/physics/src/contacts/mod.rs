//! The one list of what has acted on each body in a tick. Claims, flights and reports read it.

mod impacts;
mod list;
mod pushes;

pub(crate) use impacts::ImpactMeter;
pub(crate) use list::{Action, Contact, Contacts, Impact, Party};
pub(crate) use pushes::{LocalPushes, PushContext};

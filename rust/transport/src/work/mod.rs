//! Keeps the work that strangers cause away from the rooms and from the operator.

pub(crate) mod meter;
mod thread;

pub use self::{
    meter::{WorkAccount, WorkMeter},
    thread::PortThread,
};

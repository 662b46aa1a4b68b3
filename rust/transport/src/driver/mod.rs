//! The event loop that drives a logic, and the threads that run it.

pub(crate) mod blocking;
pub(crate) mod event_loop;
mod load;
mod relief;
pub(crate) mod signals;
pub(crate) mod thread;

//! Runs several processes on one virtual clock, so that a seed replays a test.
//!
//! A [`Coordinator`] owns the clock and the network, and gives the turn to one process at a time.
//! That process gets the time and its packets, works without any time passing, and returns what it
//! has sent and when it needs its next turn. The coordinator then jumps to the earliest event.
//!
//! ```text
//! coordinator                        participant (a game or a server)
//!   invite -> Ticket  - environment ->  join
//!   step   - Turn: time, packets ---->  drivers run until they are idle; then the main thread
//!          <- Wait: packets, until ---  wait
//! ```
//!
//! A participant runs the real transport. Its drivers are tasks on the main thread, its sockets
//! lead to the coordinator, and its [workers](crate::worker) run only when they are called on.
//! Only an environment variable makes a process a participant.

pub(crate) mod alarms;
mod coordinator;
pub(crate) mod participant;
mod sockets;
mod switch;
#[cfg(test)]
mod tests;
mod ticket;
pub(crate) mod turns;
mod wire;

pub use coordinator::{Coordinator, Fault, Progress, Seat};
pub use participant::{Participant, current, join};
pub use ticket::{Pace, TICKET_VARIABLE, Ticket};

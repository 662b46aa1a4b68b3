//! Tests of the sender and the playout in virtual time, with the real codec and filters.

#![allow(clippy::unwrap_used)]

mod binaural;
mod call;
mod hostile;
mod playout;
mod sender;
mod sound;

//! Tests of real `synced serve` processes on real sockets, with bots and with misbehaving
//! clients.

mod attacks;
mod backup;
mod game;
mod hostile_set;
mod live_sizes;
mod packets;
mod reparent_cost;
mod soak;

//! Tests of hybrid push.

mod delivery;
mod precision;

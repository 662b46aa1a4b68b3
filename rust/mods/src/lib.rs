//! Game rules as sandboxed RISC-V programs.
//!
//! A [`Mod`] decides on the transactions that players propose: it allows a transaction, modifies
//! its values, or rejects it with a reason. It can also make its own changes, after a player's
//! change and periodically. It runs in an interpreter, within this crate's [limits](FUEL). A mod
//! sees only the proposal and the world. It has no files or clock, its variables are reset before
//! each call, and its random numbers follow from a [seed](Services::seed), so its decisions are
//! deterministic.
//!
//! The interpreter is safe Rust, and treats a mod's file and memory as untrusted: the worst that a
//! mod can do is fail. With the `jit` feature, a trusted mod can be JIT-compiled to machine code,
//! which gives the same results several times faster.

mod calling;
mod fault;
mod game_mod;
mod guest;
mod instruction;
mod interpreter;
#[cfg(feature = "jit")]
mod jit;
mod limits;
mod machine;
mod memory;
mod message;
mod program;
#[cfg(test)]
#[cfg(all(feature = "jit", target_os = "linux"))]
mod reference;
mod server_calls;
mod services;
mod variant;

pub use crate::{
    fault::Fault,
    game_mod::{Decision, Mod, Reaction, Verdict},
    limits::{FUEL, MAX_PRINTED_BYTES, MAX_PROGRAM_BYTES, MAX_REASON_BYTES, MEMORY_BYTES},
    program::LoadError,
    server_calls::Used,
    services::{Rehearsal, Services, SpawnRequest},
};

/// `synced_mod.h`, the header that C mods include.
pub const C_INTERFACE: &str = include_str!("../sdk/synced_mod.h");
/// `synced_mod.rs`, the module that Rust mods include.
pub const RUST_INTERFACE: &str = include_str!("../sdk/synced_mod.rs");

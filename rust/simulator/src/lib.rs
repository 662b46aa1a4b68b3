//! Deterministic simulation testing: clusters with their players in virtual time, with fault injection, all from one seed.
//!
//! The code under test is the shipped logic of servers and clients, which takes time, random numbers and bytes as arguments. This crate
//! simulates everything around it: wrong clocks, a network with loss and delay, disks that lose unsynced writes, processes that crash. The
//! same seed replays the same run, to the bit. Clocks, disks and paths are those of [`synced_testbed`], which tests of single crates use too.
//!
//! | module | contents |
//! |---|---|
//! | [`plan`] | fault plans: which faults are injected, how often and for how long |
//! | [`simulation`] | one run: its drivers, the nemesis that injects the faults, and the convergence at the end |
//! | [`system`] | the system under test: Raft alone, or whole servers and clients |
//! | [`checker`] | the invariants |
//! | [`bug`] | bugs injected on purpose, which the checker must find |
//! | [`trace`] | traces of the replicas, checked against the TLA+ specification |
//! | [`quic`] | the same servers and clients over real QUIC, on a simulated packet network |
//! | [`runner`], [`report`] | runs many seeds on all cores, and sums up the results |

pub mod bug;
pub mod checker;

pub mod plan;
pub mod quic;
pub mod report;
pub mod runner;
pub mod simulation;
pub mod system;
pub mod trace;

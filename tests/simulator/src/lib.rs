//! Deterministic simulation testing: clusters with their players in virtual time, with fault
//! injection, all from one seed.
//!
//! The code under test is the production logic of servers and clients, which takes time, random
//! numbers and bytes as arguments. This crate simulates the environment: inaccurate clocks, a
//! network with loss and delay, disks that lose unsynced writes, and processes that crash. The same
//! seed replays exactly the same run. Clocks, disks and connections come from [`synced_testbed`].
//!
//! | module | contents |
//! |---|---|
//! | [`plan`] | fault plans: which faults are injected, how often and for how long |
//! | [`simulation`] | one run: servers, players, and the nemesis that injects faults |
//! | [`system`] | the system under test: servers, players, and an oracle for their log |
//! | [`bank`] | a workload of transactions between rooms |
//! | [`figures`] | the commit rate and the latency of these transactions |
//! | [`views`] | a workload with hidden nodes, teams, private calls and moving observers |
//! | [`adversary`] | modified clients that send arbitrary requests, and the checks on them |
//! | [`levels`] | games that load levels and change their trees, and the checks on them |
//! | [`physics`] | players who throw and hit shared bodies, and the checks on their screens |
//! | [`checker`] | the invariants |
//! | [`bug`] | bugs injected on purpose, which the checker must find |
//! | [`trace`] | traces of the replicas, checked against the TLA+ specification |
//! | [`quic`] | the same servers and clients over real QUIC, on a simulated packet network |
//! | [`runner`], [`report`] | runs many seeds on all cores, and summarizes the results |

pub mod adversary;
pub mod bank;
pub mod bug;
pub mod checker;

pub mod figures;
pub mod levels;
pub mod physics;
pub mod plan;
pub mod quic;
pub mod report;
pub mod runner;
pub mod simulation;
pub mod system;
pub mod trace;
pub mod views;

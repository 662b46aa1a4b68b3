//! Shared code of the end-to-end tests: real server processes, real Godot processes and emulated
//! networks.
//!
//! | Module | Role |
//! |---|---|
//! | [`failure`] | the error type |
//! | [`process`] | a child process with a log file, with a timeout on every wait |
//! | [`ports`], [`folder`] | free ports; each test's files, which are kept after a failure |
//! | [`code_blocks`], [`terminal`] | finds the documentation's examples; runs its shell commands |
//! | [`setup`] | runs the scripts that download the tests' prerequisites |
//! | [`server`], [`cluster`] | a `synced serve` process; five of them as a cluster |
//! | [`relay`] | a UDP relay that emulates a bad network |
//! | [`lan`] | a network of several hosts on this machine, with partitions |
//! | [`bot`] | a player without an engine, which checks the order of its confirmations |
//! | [`workload`] | bots that write on a background thread |
//! | [`attack`] | the table of attacks on a server, each with its expected ending |
//! | [`linearizability`] | records concurrent writes, and checks their history |
//! | [`split`], [`traffic`] | divides work among bots; the traffic of their sockets |
//! | [`godot`], [`player`], [`control`] | a Godot process, and the player that a test controls |
//! | [`game_session`] | a server and its Godot players |
//! | [`conditions`] | the network, frame rate, physics settings and hosting of a scenario |
//! | [`godot_log`] | finds errors and leaks in Godot's log |
//! | [`monado`], [`feeder`] | a simulated OpenXR runtime and its input |
//! | [`display`], [`xr_tools`] | runs Godot with a window, or with Godot XR Tools |
//! | [`hands`] | compares hand replication with `MultiplayerSynchronizer` |
//! | [`physics`] | compares physics replication with `MultiplayerSynchronizer` |
//! | [`voice`] | a sound server that feeds Godot's microphone and records its output |
//! | [`apply`] | measures the main-thread time for applying changes |
//! | [`accuracy`] | the distance of a displayed thing from where it is now |
//! | [`carrier`] | Godot's peers as the carriers of a session |
//! | [`distribution`] | medians and quantiles |
//! | [`quotes`] | the figures that the documentation quotes from the benchmark report |
//! | [`capture`] | captures the packets of a port |
//! | [`meter`], [`stalls`], [`clock`] | CPU time, load, stalls and the monotonic clock |

pub mod accuracy;
pub mod apply;
pub mod attack;
pub mod bot;
pub mod capture;
pub mod carrier;
pub mod clock;
pub mod cluster;
pub mod code_blocks;
pub mod conditions;
pub mod control;
pub mod display;
pub mod distribution;
pub mod failure;
pub mod feeder;
pub mod folder;
pub mod game_session;
pub mod godot;
pub mod godot_log;
pub mod golden;
pub mod hands;
pub mod jumps;
pub mod lan;
pub mod linearizability;
pub mod lockstep;
pub mod meter;
pub mod monado;
pub mod physics;
pub mod player;
pub mod ports;
pub mod preload;
pub mod process;
pub mod quotes;
pub mod relay;
pub mod server;
pub mod setup;
pub mod split;
pub mod stalls;
pub mod terminal;
pub mod traffic;
pub mod voice;
pub mod workload;
pub mod xr_tools;

pub use failure::{Failure, Outcome, print_uncaptured};

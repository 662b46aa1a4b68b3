//! `synced-bench`: measures SyncedNode, compares it with other libraries, and writes the report.
//!
//! Each measurement has one module, which also holds its options, its targets and its section of
//! the report. Every measurement returns [`report::samples::Sample`]s.
//!
//! | Module | Role |
//! |---|---|
//! | [`report`], [`sections`] | the samples, tables and charts; the list of the report's sections |
//! | [`setup`], [`usage`] | the options of local clusters; what their servers use |
//! | [`crowd`], [`godots`] | load tests with headless players, and with Godot among them |
//! | [`single`], [`failover`] | the latency of one server; the pause after a leader's death |
//! | [`rooms`], [`transactions`] | many rooms on one cluster; transactions between rooms |
//! | [`anti_entropy`], [`push`] | returns to a changed room; ways of sending live values |
//! | [`vr_crowd`], [`voice`], [`apply`] | crowds in VR; speech; the main thread's time |
//! | [`frame`] | what networking adds to the frames of whole games |
//! | [`synchronizer`], [`hands`], [`physics`], [`rpc`] | comparisons with Godot's own classes |
//! | [`rally`] | table tennis and catch, beside an offline game and Godot's own classes |
//! | [`mocap`] | the posture of humanoid avatars, compared with motion capture |
//! | [`headless`], [`etcd`] | comparisons with renet and with etcd |
//! | [`hand_motion`] | the workload of [`hands`] and [`vr_crowd`] |
//! | [`moving_objects`] | the workload of [`synchronizer`] and [`headless`] |
//! | [`soak`] | shows the results of `scripts/soak` |
//! | [`consistency`] | compares live values with confirmed writes, on a page of its own |
//! | [`instructions`] | counts the costs of the micro-benchmarks in `work`, beside `src` |

mod anti_entropy;
mod apply;
mod consistency;
mod crowd;
mod etcd;
mod failover;
mod frame;
mod godots;
mod hand_motion;
mod hands;
mod headless;
mod instructions;
mod mocap;
mod moving_objects;
mod physics;
mod push;
mod rally;
mod report;
mod rooms;
mod rpc;
mod sections;
mod setup;
mod single;
mod soak;
mod synchronizer;
mod transactions;
mod usage;
mod voice;
mod vr_crowd;

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use synced_harness::{Failure, Outcome};

use crate::{
    anti_entropy::AntiEntropyOptions,
    crowd::CrowdOptions,
    instructions::InstructionsOptions,
    mocap::MocapOptions,
    rally::RallyOptions,
    report::{
        command::ReportOptions,
        lines::{Format, Printout},
    },
    rooms::RoomsOptions,
    setup::Setup,
    transactions::TransactionsOptions,
    vr_crowd::VrCrowdOptions,
};

/// Measures latency, bandwidth, CPU time and memory with headless players who all write and all
/// receive each other's writes.
///
/// Starts a local cluster unless --url is given. Each operation carries its creation time, so
/// latencies are exact on one machine, and otherwise as accurate as the machines' clocks.
///
/// A *confirmed* write has three stages: *order* lasts until it is in the leader's log, *commit*
/// until another player receives it, and *apply* until that player's next frame. *own* is the time
/// until its writer sees the confirmation, and *frame late* is the delay of the players' frames.
///
/// Exits with code 11, and skips the remaining player counts, if a player cannot join, is
/// disconnected or misses an operation.
#[derive(Debug, Parser)]
#[command(name = "synced-bench", version, args_override_self = true)]
struct Options {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    setup: Setup,
    #[command(flatten)]
    crowd: CrowdOptions,
    /// Print the results as JSON. The load test prints one line per player count
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Measure a local cluster with many rooms.
    ///
    /// Fails if a player cannot join or is disconnected, or if a write is not confirmed exactly
    /// once and in order.
    Rooms(RoomsOptions),
    /// Measure transactions over three rooms of a local cluster, while leaders are killed.
    ///
    /// Fails if a transaction gets no outcome, or if the coins in the rooms differ from the sum of
    /// the committed transactions.
    Transactions(TransactionsOptions),
    /// Measure crowds of VR players, each with a head and two hands.
    ///
    /// Prints bandwidth, CPU time and the age and error of the shown poses, with their targets.
    /// Fails if a player cannot join or is disconnected, but not if a target is missed.
    VrCrowd(VrCrowdOptions),
    /// Measure the cost of returning to a room that has changed, and how many differences a round
    /// misses.
    ///
    /// Prints bytes, round trips and CPU time, with their targets. Fails if a player's world is
    /// wrong after its return, but not if a target is missed.
    AntiEntropy(AntiEntropyOptions),
    /// Measure table tennis and catch between two bots in Godot, under one set of conditions.
    ///
    /// Needs the repository, the built extension and GODOT4_BIN. Does not fail if a target is
    /// missed. The players' logs in target/runs list every point.
    Rally(RallyOptions),
    /// Compare the bones of a humanoid avatar in Godot with motion capture.
    ///
    /// Needs the repository, the built extension and GODOT4_BIN. Does not fail if a target is
    /// missed.
    Mocap(MocapOptions),
    /// Run all measurements and comparisons, and write a report with charts and raw data.
    ///
    /// Needs the repository. scripts/bench installs the tools and builds the programs for it.
    Report(ReportOptions),
    /// Compare live values with confirmed writes on 500 replicas, in virtual time.
    ///
    /// Writes consistency_experiment.md and its charts into the repository's manual.
    Consistency,
    /// Compare the instructions and allocations of the micro-benchmarks with the accepted counts.
    ///
    /// Needs the repository. scripts/bench instructions builds the programs for it.
    Instructions(InstructionsOptions),
}

fn main() -> ExitCode {
    run(Options::parse()).unwrap_or_else(|error| {
        eprintln!("{}{error}", crowd::ERROR_PREFIX);
        ExitCode::FAILURE
    })
}

fn run(options: Options) -> Outcome<ExitCode> {
    let (setup, format) = (
        &options.setup,
        if options.json {
            Format::Json
        } else {
            Format::Text
        },
    );
    let Some(command) = options.command else {
        return crowd::run_command(setup, &options.crowd, format);
    };
    if options.crowd.url.is_some() {
        return Err(Failure::new(
            "a subcommand starts its own servers: remove --url",
        ));
    }
    let print = |samples, limits: &'static [_]| Printout::new(samples, limits).print(format);
    match command {
        Command::Rooms(options) => print(rooms::measure(setup, &options)?, &rooms::TARGETS),
        Command::Transactions(options) => print(
            transactions::measure(setup, &options)?,
            &transactions::TARGETS,
        ),
        Command::VrCrowd(options) => print(vr_crowd::measure(setup, &options)?, &vr_crowd::TARGETS),
        Command::AntiEntropy(options) => print(
            anti_entropy::measure(setup, &options)?,
            &anti_entropy::TARGETS,
        ),
        Command::Rally(options) => print(rally::measure(&options)?, &rally::TARGETS),
        Command::Mocap(options) => print(mocap::measure(&options)?, options.targets()),
        Command::Report(_) | Command::Consistency | Command::Instructions(_)
            if options.json || *setup != Setup::default() =>
        {
            Err(Failure::new(
                "this subcommand has fixed servers and output: remove --json, --game, \
                 --game-version, --servers and --server-program",
            ))
        }
        Command::Report(options) => report::command::run(options),
        Command::Consistency => consistency::write_page(),
        Command::Instructions(options) => return instructions::run(options),
    }?;
    Ok(ExitCode::SUCCESS)
}

//! The command line of the simulator.

use std::{
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::{Duration, Instant},
};

use clap::Parser;
use simulator::{
    bug::InjectedBug,
    figures,
    plan::FaultPlan,
    quic,
    report::RunReport,
    runner::{SeedBatch, run_batch},
    simulation::{self, SimulationConfig},
    trace::RaftTrace,
};
use synced_protocol::time::Micros;

/// No invariant was violated.
const SUCCESS: u8 = 0;
/// An invariant was violated.
const VIOLATION: u8 = 1;
/// The command line, the plan or a file is invalid.
const USAGE: u8 = 2;

/// Deterministic simulation: runs clusters with their players in virtual time, injects faults, and
/// checks invariants.
#[derive(Debug, Parser)]
struct Options {
    #[command(subcommand)]
    command: Option<Command>,
    /// The first seed
    #[arg(long, global = true, default_value_t = 1)]
    seed: u64,
    /// The fault plan: a file, or the name of one in tests/simulator/plans
    #[arg(long, default_value = "all")]
    plan: PathBuf,
    /// Number of ticks during which faults are injected
    #[arg(long, default_value_t = 60_000)]
    ticks: u64,
    /// Number of consecutive seeds
    #[arg(long, default_value_t = 1)]
    seeds: u64,
    /// Number of parallel runs [default: number of cores]
    #[arg(long)]
    threads: Option<usize>,
    /// Continue after a violation
    #[arg(long)]
    keep_going: bool,
    /// Print the logs of servers and clients that match this tracing filter, such as `debug`
    #[arg(long)]
    log: Option<String>,
    /// Inject a bug, by name
    #[arg(long)]
    bug: Option<InjectedBug>,
    /// The simulated layer
    #[arg(long, value_enum, default_value_t = Layer::Model)]
    layer: Layer,
    /// Write a trace of a single seed to this file: one JSON line per step of a replica, or one
    /// line per packet over QUIC
    #[arg(long, conflicts_with = "seeds")]
    trace: Option<PathBuf>,
    /// Write a trace of the transactions between rooms of a single seed to this file
    #[arg(long, conflicts_with_all = ["seeds", "layer"])]
    transaction_trace: Option<PathBuf>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Measure the commit rate, the aborts and the latency of transactions between rooms
    Transactions {
        /// Number of transactions for the commit rate. The other measurements take 1 % each
        #[arg(
            long,
            default_value_t = 1_000_000,
            value_parser = clap::value_parser!(u64).range(1..=1_000_000_000),
        )]
        count: u64,
    },
}

/// The layer that is simulated below servers and clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Layer {
    /// A model of the transport's connections
    Model,
    /// UDP packets below the real QUIC transport. Uses a fixed scenario instead of a plan, one run
    /// at a time
    Quinn,
}

fn main() -> ExitCode {
    let options = Options::parse();
    if let Some(filter) = &options.log {
        let filter = tracing_subscriber::EnvFilter::new(filter);
        let layer = tracing_subscriber::fmt().with_env_filter(filter);
        layer
            .with_ansi(false)
            .without_time()
            .with_writer(std::io::stderr)
            .init();
    }
    if let Some(Command::Transactions { count }) = options.command {
        let measured = figures::measure(count, options.seed, |line| println!("{line}"));
        return ExitCode::from(
            measured
                .inspect_err(|error| println!("{error}"))
                .map_or(VIOLATION, |()| SUCCESS),
        );
    }
    if options.layer == Layer::Quinn {
        return ExitCode::from(run_over_quic(&options));
    }
    let code = load(&options.plan).and_then(|plan| {
        if options.trace.is_some() || options.transaction_trace.is_some() {
            run_traced(&options, plan)
        } else {
            Ok(run_seeds(&options, &plan))
        }
    });
    ExitCode::from(code.unwrap_or_else(|error| {
        eprintln!("{error}");
        USAGE
    }))
}

fn load(path: &Path) -> Result<FaultPlan, String> {
    let named_plan = || {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("plans");
        folder.join(path).with_extension("toml")
    };
    let path = if path.is_file() {
        path.to_owned()
    } else {
        named_plan()
    };
    let with_path = |what: &dyn std::fmt::Display| format!("{}: {what}", path.display());
    let text = fs::read_to_string(&path).map_err(|error| with_path(&error))?;
    FaultPlan::parse(&text).map_err(|error| with_path(&error))
}

fn run_traced(options: &Options, mut plan: FaultPlan) -> Result<u8, String> {
    let with_path = |file: &Path, error| format!("{}: {error}", file.display());
    let create = |file| RaftTrace::create(file).map_err(|error| with_path(file, error));
    let trace = options.trace.as_deref().map(create).transpose()?;
    if options.transaction_trace.is_some() {
        plan.bank
            .as_mut()
            .ok_or("--transaction-trace needs a plan with a [bank] section")?
            .is_traced = true;
    }
    let time = Micros(options.ticks * plan.cluster.tick_us);
    let config = SimulationConfig {
        seed: options.seed,
        plan,
        time,
        bug: options.bug,
    };
    let (report, trace) = simulation::run(config, trace);
    if let Some((trace, file)) = trace.zip(options.trace.as_deref()) {
        trace.finish().map_err(|error| with_path(file, error))?;
    }
    if let Some(file) = &options.transaction_trace {
        let lines = report
            .transaction_trace
            .iter()
            .map(|line| serde_json::to_string(line).unwrap_or_default() + "\n");
        fs::write(file, lines.collect::<String>()).map_err(|error| with_path(file, error))?;
    }
    print_report(options, &report);
    Ok(if report.violation.is_some() {
        VIOLATION
    } else {
        SUCCESS
    })
}

/// Runs seeds over QUIC, one after another, since the virtual clock is shared by the whole process.
fn run_over_quic(options: &Options) -> u8 {
    let (time, started) = (Duration::from_millis(options.ticks), Instant::now());
    let (mut runs, mut virtual_s) = (0, 0.0);
    for seed in options.seed..options.seed + options.seeds {
        let report = match quic::run(seed, time, options.bug) {
            Ok(report) => report,
            Err(error) => {
                eprintln!("{error}");
                return USAGE;
            }
        };
        runs += 1;
        virtual_s += report.time.as_secs_f64();
        if options.seeds == 1 || report.violation.is_some() {
            println!("seed {seed}: {report}");
        }
        if let Some(file) = &options.trace
            && let Err(error) = report.write_packets(file)
        {
            eprintln!("{}: {error}", file.display());
            return USAGE;
        }
        if report.violation.is_some() {
            println!(
                "replay: cargo run --release -p simulator -- --layer quinn --seed {seed} --ticks \
                 {}{}",
                options.ticks,
                bug_option(options)
            );
            return VIOLATION;
        }
    }
    let took = started.elapsed().as_secs_f64();
    let speed = virtual_s / took;
    println!(
        "{runs} runs over QUIC, {virtual_s:.0} virtual seconds, 0 violations; \
         {took:.1} s, {speed:.1} virtual seconds per second"
    );
    SUCCESS
}

fn run_seeds(options: &Options, plan: &FaultPlan) -> u8 {
    let cores = thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let batch = SeedBatch {
        first_seed: options.seed,
        count: options.seeds,
        threads: options.threads.unwrap_or(cores),
        time: Micros(options.ticks * plan.cluster.tick_us),
        bug: options.bug,
        keep_going: options.keep_going,
    };
    let started = Instant::now();
    let done = AtomicU64::new(0);
    let summary = run_batch(plan, &batch, |report| {
        done.fetch_add(1, Ordering::Relaxed);
        print_report(options, report);
    });
    let took = started.elapsed().as_secs_f64();
    println!("{summary}");
    println!(
        "{took:.1} s, {:.0} events per second, {:.1} virtual seconds per second",
        summary.events as f64 / took,
        summary.time.as_secs_f64() / took
    );
    if summary.violations.is_empty() {
        SUCCESS
    } else {
        VIOLATION
    }
}

/// Prints a violation and the command that replays it. For a single run, also prints the hash.
fn print_report(options: &Options, report: &RunReport) {
    if options.seeds == 1 {
        println!("seed {}: hash {:016x}", report.seed, report.hash);
    }
    let Some(violation) = &report.violation else {
        return;
    };
    println!("seed {}: {violation}", report.seed);
    println!(
        "replay: cargo run --release -p simulator -- --seed {} --plan {} --ticks {}{}",
        report.seed,
        options.plan.display(),
        options.ticks,
        bug_option(options)
    );
}

/// Formats the injected bug as a command-line option.
fn bug_option(options: &Options) -> String {
    let option = options.bug.map(|bug| format!(" --bug {bug}"));
    option.unwrap_or_default()
}

//! Moves the head and hands in Monado, for manual testing: `scripts/with-xr sh -c
//! 'target/debug/feeder & exec "$GODOT4_BIN" --xr-mode on ...'`.

use std::{process::ExitCode, thread, time::Duration};

use clap::{Parser, ValueEnum};
use synced_harness::{
    Outcome, failure,
    feeder::{Feeder, Motions, RATE_HZ},
};

const POLL: Duration = Duration::from_millis(200);

/// Moves the head and hands through Monado's remote driver until the motion ends or Monado exits.
#[derive(Debug, Parser)]
struct Arguments {
    /// The TCP port of the remote driver.
    #[arg(long, env = "SYNCED_NODE_XR_PORT")]
    port: u16,
    /// How the hands move.
    #[arg(long, value_enum, default_value = "programme")]
    motion: MotionChoice,
    /// The duration in seconds.
    #[arg(long, default_value_t = 3_600.0)]
    seconds: f64,
    /// Poses per second.
    #[arg(long, default_value_t = RATE_HZ)]
    rate_hz: u32,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum MotionChoice {
    /// Alternates between circles, throws, drumming and rest.
    Programme,
    /// Continuous circles.
    Circles,
}

fn main() -> ExitCode {
    failure::exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Outcome {
    let motions = match arguments.motion {
        MotionChoice::Programme => Motions::programme(arguments.seconds),
        MotionChoice::Circles => Motions::circles(arguments.seconds),
    };
    let length = motions.right.length();
    let feeder = Feeder::start(arguments.port, motions, arguments.rate_hz)?;
    while feeder.is_connected() && feeder.seconds_at(synced_harness::clock::now()) < length {
        thread::sleep(POLL);
    }
    Ok(())
}

//! The options of `synced-bench anti-entropy`.

use clap::{Args, value_parser};

#[derive(Debug, Args)]
pub(crate) struct AntiEntropyOptions {
    /// The sizes of the worlds, in nodes
    #[arg(
        long,
        value_name = "NUMBERS",
        value_delimiter = ',',
        default_value = "1000,10000,100000"
    )]
    #[arg(value_parser = value_parser!(u32).range(1_000..=100_000))]
    pub(super) nodes: Vec<u32>,
    /// The number of times that each measurement is repeated with another key
    #[arg(long, value_name = "NUMBER", default_value_t = 9)]
    #[arg(value_parser = value_parser!(u32).range(1..=500))]
    pub(super) keys: u32,
    /// Omit the return to a real server, and run only in virtual time
    #[arg(long)]
    pub(super) virtual_time: bool,
}

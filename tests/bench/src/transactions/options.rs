//! The options of `synced-bench transactions`.

use clap::{Args, value_parser};

#[derive(Debug, Args)]
pub(crate) struct TransactionsOptions {
    /// The minimum number of transactions while leaders are killed
    #[arg(long, value_name = "NUMBER", default_value_t = 50_000)]
    #[arg(value_parser = value_parser!(u32).range(1..))]
    pub(super) count: u32,
    /// The number of kills, which are spread over the transactions
    #[arg(long, value_name = "NUMBER", default_value_t = 10)]
    pub(super) kills: u32,
    /// The number of transactions whose latency is measured, one at a time and without kills
    #[arg(long, value_name = "NUMBER", default_value_t = 1_000)]
    pub(super) timed: u32,
}

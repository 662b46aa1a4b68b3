//! The two delays that a player feels.
//!
//! Both are medians. All programs of the demo share one machine and are not fully optimized, so
//! their frame times and worst cases say nothing about a released game.

use synced_harness::distribution::Distribution;

use crate::{report::Report, session::DemoResult};

/// Formats the figures with their conditions. The late joiner only watches, and does not count.
pub(crate) fn summary(played: &DemoResult) -> String {
    let mean_of_players = |median_us: fn(&Report) -> u64| {
        let medians = played
            .players
            .iter()
            .map(|player| median_us(&player.report) as f64 / 1e3);
        medians.collect::<Distribution>().mean()
    };
    let hand_age = mean_of_players(|report| report.hand_age_us);
    let confirmation = mean_of_players(|report| report.stats.client.confirm.p50_us);
    format!(
        "Medians on loopback, with all programs on this machine, in a development build:\n\
         {hand_age:7.1} ms  age of another player's hand, before prediction\n\
         {confirmation:7.1} ms  from sending a change to its confirmation\n"
    )
}

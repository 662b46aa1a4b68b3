//! Tests of a cluster and its players on a simulated network, in virtual time.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    unreachable_pub
)]

mod chaos;
#[path = "../scenarios/common/letters.rs"]
mod letters;
#[path = "../scenarios/common/messages.rs"]
#[allow(dead_code, reason = "each test binary uses its own part")]
mod messages;
#[path = "../../../client/tests/scenarios/common/mirror.rs"]
#[allow(dead_code, reason = "each test binary uses its own part")]
mod mirror;
mod net;
mod player;
mod server;
mod session_log;

mod agreement;
mod cache;
mod cards;
mod client_failover;
mod concurrent;
mod every_server;
mod failover;
mod host_role;
mod hostile;
mod identity;
mod kicks;
mod lease;
mod live_values;
mod load;
mod members;
mod messaging;
mod reconciliation;
mod rejections;
mod requests;
mod restart;
mod rooms;
mod time;
mod tokens;
mod touches;
mod tracker_detail;
mod views;
mod voice;
mod wall_clock;

use synced_protocol::message::Game;

fn game() -> Game {
    Game {
        name: "cups".to_owned(),
        version: "1.0".to_owned(),
    }
}

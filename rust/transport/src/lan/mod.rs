//! Announces and finds games on the local network, by multicast DNS (RFC 6762 and 6763).
//!
//! A game is an instance of the service `_synced._udp` with an IPv4 address. Its TXT record has the
//! keys `name`, `game`, `version`, `protocol` and `sha256`. Anyone on the network can read and
//! forge these records.

mod announcement;
mod announcer;
mod browser;
mod game_list;
mod worker;

pub use announcement::{Announcement, LanGame};
pub use announcer::{Announcer, NotAnnounceable};
pub use browser::Browser;

//! Attacks on a real server, by clients that bypass the addon's transport.
//!
//! [`ATTACKS`] lists each attack with its expected [`Ending`]. The network tests run each one once
//! and compare the ending. They also sustain each one while they measure honest players, and so
//! does the soak test. A new attack needs only its function and its entry in the table.
//!
//! | Module | Attacks |
//! |---|---|
//! | `malformed` | bytes that violate the protocol |
//! | `floods` | more messages than a player may send |
//! | `connections` | too many connections, and connections that stall |
//! | `world` | valid changes that cost the server much |
//! | `access` | guessed codes and passwords, and forged tokens and senders |
//! | `accounts` | forged and misused signed tokens |
//! | `moderation` | ways around mutes, bans and reports |
//! | `sketches` | false summaries of a player's world |
//! | `cheats` | requests that would copy an item, reveal hidden state or bypass a right |
//! | `audience` | live data for many receivers, and probes for the position of a receiver |
//! | `rooms` | requests in rooms of the attacker that use up what all rooms share |

mod access;
mod accounts;
mod attacker;
mod audience;
mod cheats;
mod connections;
mod ending;
mod floods;
mod intruder;
mod malformed;
mod moderation;
mod operator;
mod raw;
mod rooms;
mod sketches;
mod table;
mod world;

pub use attacker::{Attacker, Target};
pub use cheats::scene_rules;
pub use connections::FORGED_LINE;
pub use ending::Ending;
pub use intruder::Intruder;
pub use operator::Operator;
pub use raw::RawClient;
pub use table::{ATTACKS, Attack, CHEATS, IN_OWN_ROOMS, WITH_ACCOUNTS};
pub use world::LARGE_NODES;

//! The bank: a workload that moves coins and items between rooms. Neither may appear or vanish.
//!
//! Each room has one account and, at first, one item per player slot, and one account that all
//! players share. Players contend only if they leave their own account and items.

mod ballast;
pub mod customer;
pub mod nodes;
pub mod wallet;

use synced_protocol::{hlc::HlcTimestamp, id::LogIndex, room::RoomCode, time::Micros};

use self::nodes::Holdings;

/// Identifies a transaction that a player has proposed, through all of its attempts.
pub type OrderId = u64;

/// The change that a player wants in one room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leg {
    /// The room.
    pub room: RoomCode,
    /// The change to the room's holdings.
    pub change: Holdings,
}

/// What a player takes from one session to the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Journey {
    /// The number of the player's first session.
    pub traveler: u64,
    /// The room of the session.
    pub room: RoomCode,
    /// The latest timestamp that the player has seen.
    pub seen: HlcTimestamp,
}

/// Something that a player of the bank has done or learned. Durations start at the proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Receipt {
    /// The session has ended against the player's will.
    Lost,
    /// The player has proposed a transaction between rooms.
    Ordered(OrderId, Vec<Leg>),
    /// The player was told that the transaction is certain to commit.
    Decided(OrderId, Micros),
    /// The player was told the outcome: a commit, or the code of the reason for the abort.
    Ended(OrderId, Result<(), &'static str>, Micros),
    /// The session has ended before the outcome, although the player did not leave.
    Unknown(OrderId),
    /// A transaction within the room was confirmed.
    Written(Micros),
    /// The player has seen this room's part of a transaction.
    Witnessed(OrderId),
    /// The player has joined with the state at this index, having seen this timestamp before. The
    /// duration starts with the session.
    Joined(LogIndex, HlcTimestamp, Micros),
}

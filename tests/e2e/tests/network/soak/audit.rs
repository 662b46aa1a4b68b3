//! Compares the numbers that a bot sees with those that were written.

use synced_harness::{Outcome, bot::Bot};
use synced_protocol::room::RoomRequest;

use super::load::{Load, Work, room_of, settle};

/// The names of nodes, and the numbers that they must hold.
pub(super) type Expected = [(String, i64)];

/// Joins as a new player, who must find exactly these numbers.
pub(super) fn audit(load: &Load, room: &RoomRequest, expected: &Expected) -> Outcome {
    let mut reader = load.join(room)?;
    // A follower may lag, and a room runs its part of a transaction after the outcome.
    settle(|| load.poll(&mut reader).map(|()| lacks(&reader, expected)))?;
    load.count(Work::Audits, 1);
    reader.leave().map(drop)
}

/// Describes the bot's unconfirmed writes, or the first number that differs.
pub(super) fn lacks(bot: &Bot, expected: &Expected) -> Option<String> {
    let (room, pending) = (room_of(bot), bot.proposals().pending());
    if pending > 0 {
        return Some(format!("{pending} writes in {room:?} are not confirmed"));
    }
    let numbers = bot.numbers();
    expected.iter().find_map(|(name, number)| {
        let found = numbers.find(name).and_then(|node| numbers.get(node));
        (found != Some(*number))
            .then(|| format!("{name} in {room:?} is {found:?} instead of {number}"))
    })
}

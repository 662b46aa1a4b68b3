//! The prices of work, in the units of [`NETWORK_WORK`](crate::config::NETWORK_WORK).

use synced_world::Effort;

/// A TLS handshake.
pub(crate) const CONNECTION: usize = 500;
/// A hello with its token and its log entry.
pub(crate) const HELLO: usize = 200;
/// A datagram that was received. The quotas of live data and messages limit its relays.
pub(crate) const DATAGRAM: usize = 2;
/// One step of bringing a sketch up to date.
pub(crate) const SKETCH_STEP: usize = 200;
/// The token, the records and the messages of a transaction between rooms.
pub(crate) const COORDINATION: usize = 500;
/// Looking up a report of a player. Storing one has a limit of its own.
pub(crate) const REPORT: usize = 20;

/// Encoding or decoding a frame.
pub(crate) const fn frame(bytes: usize) -> usize {
    4 + bytes / 256
}

/// Checking and logging a proposal that costs this many bytes of the quota of changes.
pub(crate) const fn proposal(cost: usize) -> usize {
    8 + cost / 32
}

/// A room's part of a transaction between rooms, with the lookups of its paths. Each name of a path
/// can match several nodes, up to a limit for the whole part, so the worst case is charged.
pub(crate) fn room_part<'a>(paths: impl Iterator<Item = &'a String>) -> usize {
    let lookup = |path: &String| 4_usize.pow(path.matches('/').take(5).count() as u32);
    50 + paths.map(lookup).sum::<usize>().min(1_024)
}

/// Sending a commit to players.
pub(crate) const fn delivery(players: usize) -> usize {
    players / 2
}

/// Looking at each of this many nodes or rooms.
pub(crate) const fn scan(items: usize) -> usize {
    items / 10
}

/// Copying or decoding values.
pub(crate) const fn copy(memory_bytes: u64) -> usize {
    (memory_bytes / 512) as usize
}

/// Encoding a part of a snapshot.
pub(crate) const fn part(nodes: usize, bytes: usize) -> usize {
    frame(bytes) + nodes / 2
}

/// Running a mod in the interpreter.
pub(crate) const fn instructions(count: u64) -> usize {
    (count / 500) as usize
}

/// What a world has done between two readings of its effort.
pub(crate) const fn effort(before: Effort, after: Effort) -> usize {
    after.touched_nodes.saturating_sub(before.touched_nodes) as usize
        + copy(after.retained_bytes.saturating_sub(before.retained_bytes))
}

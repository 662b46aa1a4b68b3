//! The prices of work, in the units of [`NETWORK_WORK`](crate::config::NETWORK_WORK).

use synced_world::Effort;

/// A TLS handshake.
pub(crate) const CONNECTION: usize = 500;
/// A hello with its token and its log entry.
pub(crate) const HELLO: usize = 200;
/// A datagram that was received, even if it is dropped.
pub(crate) const DATAGRAM: usize = 5;
/// A packet that would not have been sent otherwise. Its size hardly matters.
pub(crate) const PACKET: usize = 6;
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
    8 + content(cost)
}

/// The part of that price which grows with a proposal.
pub(crate) const fn content(cost: usize) -> usize {
    cost / 32
}

/// Checking and logging proposals of a bundle one by one.
pub(crate) const fn unbundled(proposals: usize) -> usize {
    proposals * proposal(0)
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

/// The [visits](synced_world::visits) of nodes. One takes 10 ns in the cache, and 100 ns outside.
pub(super) const fn visits(count: u64) -> usize {
    (count / 16) as usize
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

/// Decoding, checking and storing the live values of a datagram, which take this much memory.
pub(crate) const fn stored_values(values: usize, memory_bytes: usize) -> usize {
    2 + values * 9 / 4 + copy(memory_bytes as u64)
}

/// Replacing live values that were still waiting for their turn.
pub(crate) const fn replaced_values(values: usize) -> usize {
    values
}

/// Decoding, checking and reducing a block of one tracker.
pub(crate) const fn tracker_block(bytes: usize) -> usize {
    2 + bytes / 16
}

/// The receivers of live data, counted while it is passed on.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Audience {
    /// In sixteenths of a unit.
    work: usize,
}

impl Audience {
    /// Counts decisions whether a player gets an item.
    pub(crate) const fn consider(&mut self, decisions: usize) {
        self.work += decisions;
    }

    /// Counts copies of a datagram or of a player's trackers, with their total size.
    pub(crate) const fn copy(&mut self, copies: usize, bytes: usize) {
        self.work += 4 * copies + bytes / 16;
    }

    /// Counts live values, each of which is encoded against its receiver's baseline.
    pub(crate) const fn encode(&mut self, values: usize, bytes: usize) {
        self.work += 8 * values + bytes / 8;
    }

    /// Counts the baselines that were allocated.
    pub(crate) const fn allocate(&mut self, baselines: usize) {
        self.work += 24 * baselines;
    }

    /// Counts a packet unless the receiver's next one was due anyway.
    pub(crate) const fn open_packet(&mut self, is_new: bool) {
        self.work += is_new as usize * 16 * PACKET;
    }

    pub(crate) const fn price(self) -> usize {
        self.work.div_ceil(16)
    }
}

//! Keeps this player's changes below the rate that servers forward.
//!
//! Proposals keep their order, so one that waits at a server delays all later ones. The game
//! therefore holds back the nodes that cause the excess, and lets all others pass.

use std::collections::BTreeMap;

use synced_client::limits::{PROPOSALS_PENDING_BYTES_MAX, PROPOSALS_PENDING_MAX};
use synced_protocol::{
    id::{ClientSeq, NodeId},
    price::CHANGE_BYTES_PER_SECOND,
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::node_map::NodeMap;

/// The [cost](synced_protocol::price) of writes and calls, in bytes. The rest of the server's rate
/// is for spawns and for what the extension proposes by itself.
pub const CHANGES: RateLimit = RateLimit::new(CHANGE_BYTES_PER_SECOND / 8 * 7, 128 << 10);
/// The number of calls.
pub const CALLS: RateLimit = RateLimit::new(8_000, 8_000);
/// The number of spawns.
pub const SPAWNS: RateLimit = RateLimit::new(2_000, 10_000);
/// The calls or spawns that a node can make however many the others make.
const OWN_SHARE: RateLimit = RateLimit::new(100, 100);
/// A node that has written nothing for this long is not held back.
const QUIET_TIME: Micros = Micros::from_millis(100);
/// After a large write, that time is as long as this many bytes per second take, up to a second.
const QUIET_BYTES_PER_SECOND: u64 = 4 << 10;
/// A proposal up to this size counts only by its number.
const SMALL_BYTES: usize = 256;
/// The session's own limits are higher, so that they never reject what a script has been promised.
const PENDING_MAX: usize = PROPOSALS_PENDING_MAX / 4 * 3;
const LARGE_BYTES_MAX: usize = PROPOSALS_PENDING_BYTES_MAX / 2 - (512 << 10);
/// Busy nodes wait while so many bytes are undecided. A server slows an address down that costs it
/// too much, and would disconnect it if the game did not follow.
const LARGE_BYTES_IN_FLIGHT: usize = 512 << 10;
/// An excess is reported again once it has paused for this long.
const REPORT_PAUSE: Micros = Micros::from_secs(10);

const _: () = assert!(PROPOSALS_PENDING_MAX * SMALL_BYTES <= PROPOSALS_PENDING_BYTES_MAX / 2);

/// What a script does besides writing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Request {
    /// A call of a node's method.
    Call,
    /// A spawn by a spawner.
    Spawn,
}

/// Why a request is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Excess {
    /// The game makes more such requests than this limit.
    Rate(RateLimit),
    /// Too many earlier changes are undecided.
    Backlog,
}

#[derive(Debug, Clone, Copy)]
struct Writer {
    /// The local time of the node's last write that was sent.
    sent_at: Micros,
    /// Orders the writes, also within a frame.
    turn: u64,
    quiet_at: Micros,
    is_held_back: bool,
}

/// The budgets of one session. Times are local.
#[derive(Debug)]
pub struct Pace {
    bytes: TokenBucket,
    requests: [(TokenBucket, NodeMap<TokenBucket>); 2],
    writers: NodeMap<Writer>,
    /// The undecided proposals that are not small, and the sum of their sizes.
    large: (BTreeMap<ClientSeq, usize>, usize),
    last_excess: Option<Micros>,
    pruned_at: Micros,
    turns: u64,
}

impl Default for Pace {
    fn default() -> Self {
        let full = |limit| TokenBucket::new(limit, Micros::ZERO);
        Self {
            bytes: full(CHANGES),
            requests: [CALLS, SPAWNS].map(|limit| (full(limit), NodeMap::default())),
            writers: NodeMap::default(),
            large: Default::default(),
            last_excess: None,
            pruned_at: Micros::ZERO,
            turns: 0,
        }
    }
}

impl Pace {
    /// Sorts a frame's written nodes so that those which have waited longest come first, if any
    /// has been held back.
    pub fn sort<T>(&self, written: &mut [(NodeId, T)]) {
        let writer = |id: &NodeId| self.writers.get(id);
        if (written.iter()).any(|(id, _)| writer(id).is_some_and(|known| known.is_held_back)) {
            written.sort_by_key(|(id, _)| writer(id).map(|known| known.turn));
        }
    }

    /// Whether a node's writes are sent now. Otherwise its latest values follow in a later frame.
    /// `pending` is the number of undecided proposals.
    pub fn admits_write(&mut self, now: Micros, node: NodeId, pending: usize) -> bool {
        let is_full = self.is_full(pending);
        let Some(writer) = self.writers.get_mut(&node) else {
            return !is_full;
        };
        let is_quiet = !writer.is_held_back && now >= writer.quiet_at;
        let has_budget = self.bytes.has(now, 1) && self.large.1 < LARGE_BYTES_IN_FLIGHT;
        writer.is_held_back = is_full || !is_quiet && !has_budget;
        !writer.is_held_back
    }

    /// Charges a node's writes that cost this many bytes.
    pub fn wrote(&mut self, now: Micros, node: NodeId, cost: usize) {
        self.charge(now, cost);
        let span = Micros(cost as u64 * 1_000_000 / QUIET_BYTES_PER_SECOND);
        self.turns += 1;
        let writer = Writer {
            sent_at: now,
            turn: self.turns,
            quiet_at: now + span.clamp(QUIET_TIME, Micros::from_secs(1)),
            is_held_back: false,
        };
        self.writers.insert(node, writer);
    }

    /// Charges a change that cannot be held back.
    pub fn charge(&mut self, now: Micros, cost: usize) {
        self.bytes.overdraw(now, cost);
        if now.since(self.pruned_at) > REPORT_PAUSE {
            self.pruned_at = now;
            (self.writers).retain(|_, writer| now.since(writer.sent_at) < REPORT_PAUSE);
            self.requests.iter_mut().for_each(|(_, own)| own.clear());
        }
    }

    /// Sets bytes aside for writes that are admitted, and are charged later in the frame.
    pub fn reserve(&mut self, now: Micros, cost: usize) {
        self.bytes.overdraw(now, cost);
    }

    /// Undoes [`Self::reserve`].
    pub fn release(&mut self, cost: usize) {
        self.bytes.refund(cost);
    }

    /// Whether the changes so far take the server more than a second.
    #[must_use]
    pub fn is_far_behind(&self, now: Micros) -> bool {
        self.bytes.debt(now) > CHANGES.per_second.into()
    }

    /// Counts a request of a node or a spawner.
    ///
    /// # Errors
    /// Returns the limit for which the request must be refused.
    pub fn admit(
        &mut self,
        now: Micros,
        request: Request,
        by: NodeId,
        pending: usize,
    ) -> Result<(), Excess> {
        if self.is_full(pending) {
            return Err(Excess::Backlog);
        }
        let (shared, own) = &mut self.requests[request as usize];
        if shared.take(now, 1) {
            return Ok(());
        }
        let own = own.entry(by).or_insert(TokenBucket::new(OWN_SHARE, now));
        let limit = [CALLS, SPAWNS][request as usize];
        own.take(now, 1).then_some(()).ok_or(Excess::Rate(limit))
    }

    /// Records the encoded size of a proposal's values, in bytes.
    pub fn proposed(&mut self, seq: ClientSeq, bytes: usize) {
        if bytes > SMALL_BYTES {
            self.large.0.insert(seq, bytes);
            self.large.1 += bytes;
        }
    }

    /// Records that a proposal is no longer pending.
    pub fn decided(&mut self, now: Micros, seq: ClientSeq) {
        let Some(bytes) = self.large.0.remove(&seq) else {
            return;
        };
        self.large.1 -= bytes;
        // Calls that a server has already passed on delay nothing.
        let owed = self.large.1 + CHANGES.burst as usize;
        (self.bytes).refund((self.bytes.debt(now) as usize).saturating_sub(owed));
    }

    /// Records an excess. Returns whether it is the first in a while.
    pub fn is_new_excess(&mut self, now: Micros) -> bool {
        (self.last_excess.replace(now)).is_none_or(|last| now.since(last) > REPORT_PAUSE)
    }

    const fn is_full(&self, pending: usize) -> bool {
        pending >= PENDING_MAX || self.large.1 >= LARGE_BYTES_MAX
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::price::WRITE_BYTES;

    use super::*;

    const FRAME: Micros = Micros(13_889);
    const DOOR: NodeId = NodeId(0);

    /// Writes `busy` nodes in each frame of ten seconds, and the door in every fifteenth. Returns
    /// the number of writes that were sent for each node.
    fn sent(busy: u64) -> Vec<usize> {
        let (mut pace, mut sent) = (Pace::default(), vec![0; busy as usize + 1]);
        for frame in 0..720 {
            let now = Micros(frame * FRAME.0);
            let door = (frame % 15 == 0).then_some(DOOR);
            let mut written = Vec::from_iter((1..=busy).map(NodeId).chain(door).map(|id| (id, ())));
            pace.sort(&mut written);
            for (id, ()) in written {
                if pace.admits_write(now, id, 0) {
                    pace.wrote(now, id, WRITE_BYTES);
                    sent[id.0 as usize] += 1;
                }
            }
        }
        sent
    }

    #[test]
    fn two_hundred_numbers_are_sent_in_every_frame() {
        assert!(sent(200)[1..].iter().all(|count| *count == 720));
    }

    #[test]
    fn beyond_the_rate_the_busy_nodes_share_it_and_a_quiet_one_never_waits() {
        let sent = sent(3_000);
        assert_eq!(sent[0], 48);
        let (least, most) = (sent[1..].iter().min(), sent[1..].iter().max());
        // The first nodes get more of the burst, which lasts for two frames.
        assert!(most.unwrap() - least.unwrap() <= 2, "{least:?} to {most:?}");
        let bytes_max = 10 * CHANGES.per_second + CHANGES.burst;
        assert!(sent.iter().sum::<usize>() * WRITE_BYTES <= bytes_max as usize);
    }

    #[test]
    fn a_flood_of_calls_is_refused_and_leaves_other_nodes_their_share() {
        let mut pace = Pace::default();
        let mut call = |by| pace.admit(Micros::ZERO, Request::Call, by, 0);
        let admitted = (0..20_000).filter(|_| call(NodeId(1)).is_ok()).count();
        assert_eq!(admitted, (CALLS.burst + OWN_SHARE.burst) as usize);
        assert_eq!(call(DOOR), Ok(()));
    }

    #[test]
    fn large_undecided_proposals_fill_the_backlog_until_they_are_decided() {
        let mut pace = Pace::default();
        pace.proposed(ClientSeq(1), LARGE_BYTES_MAX);
        let spawn = |pace: &mut Pace| pace.admit(Micros::ZERO, Request::Spawn, DOOR, 1);
        assert_eq!(spawn(&mut pace), Err(Excess::Backlog));
        pace.decided(Micros::ZERO, ClientSeq(1));
        assert_eq!(spawn(&mut pace), Ok(()));
    }
}

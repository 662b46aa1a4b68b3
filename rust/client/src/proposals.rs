//! Tracks this player's undecided proposals: rate limits, the send window and retransmission.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_protocol::{
    bundle::{self, Company, MAX_BUNDLED},
    control::{decode, encode},
    id::ClientSeq,
    limits::{
        MAX_MUTATION_BYTES, MAX_NODES, MAX_PROPOSAL_BYTES_IN_FLIGHT, MAX_PROPOSAL_FRAMES_IN_FLIGHT,
        MAX_WORLD_BYTES,
    },
    message::ClientMessage,
    mutation::{Limit, Mutation, Origin, Rejection, Transaction},
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::{
    limits::{
        BUNDLE_BYTES_MAX, PLAYER_DATA_LINGER_MAX, PROPOSAL_BURST_BYTES_MAX, PROPOSAL_BURST_MAX,
        PROPOSAL_BYTES_PER_SECOND_MAX, PROPOSALS_IN_FLIGHT_MAX, PROPOSALS_PENDING_BYTES_MAX,
        PROPOSALS_PENDING_MAX, PROPOSALS_PER_SECOND_MAX,
    },
    validation,
};

/// The maximum size of a proposal's tag and sequence number.
const PROPOSE_OVERHEAD_BYTES: usize = 16;

/// A proposal that is not decided yet.
#[derive(Debug)]
pub(crate) struct PendingProposal {
    /// The game's sequence number. It differs from the wire sequence number after a local
    /// rejection, because wire numbers have no gaps.
    pub(crate) seq: ClientSeq,
    /// The local time at which the game made the proposal.
    pub(crate) proposed_at: Micros,
    /// Whether a predicted rejection has already been reported to the game.
    pub(crate) is_rejection_reported: bool,
    /// Whether the proposal is a transaction between rooms, which ends with an outcome.
    pub(crate) is_between_rooms: bool,
    wire_seq: ClientSeq,
    frame: Bytes,
    kind: Kind,
    /// `None` if the proposal is never bundled.
    company: Option<Company>,
    /// Whether the proposal was the last one of its frame.
    ends_frame: bool,
    writes_player_data: bool,
    /// The size with which the proposal counts in its backlog.
    bytes: usize,
}

/// Which backlog a proposal counts in. Only the size of a world limits declarations and despawns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Declaration,
    Despawn,
    Other,
}

impl Kind {
    fn of(transaction: &Transaction) -> Self {
        match &transaction.steps[..] {
            [Mutation::Spawn(spawn), ..] if spawn.origin == Origin::Authored => Self::Declaration,
            [Mutation::Despawn { .. }] if transaction.guards.is_empty() => Self::Despawn,
            _ => Self::Other,
        }
    }
}

impl PendingProposal {
    /// Returns a despawn that was refused only for the moment. The game has freed the node, which
    /// would otherwise return.
    pub(crate) fn to_repeat(&self, reason: Rejection) -> Option<Transaction> {
        let is_passing = matches!(reason, Rejection::TooMany | Rejection::Exhausted(_));
        (self.kind == Kind::Despawn && is_passing).then(|| self.transaction())?
    }

    fn transaction(&self) -> Option<Transaction> {
        match decode(&self.frame) {
            Ok(ClientMessage::Propose { transaction, .. }) => Some(transaction),
            _ => None,
        }
    }
}

/// The number and the total size of undecided proposals, and their limits.
#[derive(Debug)]
struct Backlog {
    count: usize,
    bytes: usize,
    count_max: usize,
    bytes_max: usize,
}

impl Backlog {
    const fn new(count_max: usize, bytes_max: usize) -> Self {
        Self {
            count: 0,
            bytes: 0,
            count_max,
            bytes_max,
        }
    }

    const fn add(&mut self, bytes: usize) -> Result<(), Rejection> {
        if self.count >= self.count_max || self.bytes + bytes > self.bytes_max {
            return Err(Rejection::TooMany);
        }
        self.count += 1;
        self.bytes += bytes;
        Ok(())
    }

    const fn remove(&mut self, bytes: usize) {
        self.count -= 1;
        self.bytes -= bytes;
    }
}

/// Checks the sizes of a transaction, as the session does before it sends one.
///
/// # Errors
/// Returns the rejection that the transaction would get.
pub fn check_sizes(transaction: &Transaction) -> Result<(), Rejection> {
    validation::check_transaction(transaction)?;
    // Nothing is larger encoded than in memory.
    if transaction.memory_bytes() > MAX_MUTATION_BYTES {
        let (seq, transaction) = (ClientSeq(u64::MAX), transaction.clone());
        encode_proposal(&ClientMessage::Propose { seq, transaction })?;
    }
    Ok(())
}

fn encode_proposal(message: &ClientMessage) -> Result<Bytes, Rejection> {
    let frame = encode(message).ok();
    let frame = frame.filter(|frame| frame.len() <= MAX_MUTATION_BYTES + PROPOSE_OVERHEAD_BYTES);
    frame.ok_or(Rejection::TooLarge(Limit::MutationBytes))
}

/// The server referred to a proposal that was never sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NeverSent;

/// The transaction between rooms that is in flight.
#[derive(Debug, Clone, Copy)]
struct BetweenRooms {
    wire_seq: ClientSeq,
    is_decision_reported: bool,
}

/// Undecided proposals in order; the first `sent` of them are in flight. A transaction between
/// rooms stays until its outcome, which can follow the decisions on later proposals.
#[derive(Debug)]
pub(crate) struct Proposals {
    queue: VecDeque<PendingProposal>,
    sent: usize,
    /// The number of frames in flight, and the bytes of their proposals.
    in_flight: (usize, usize),
    /// One for each [`Kind`]. A level declares all of its nodes at once, and must leave room for
    /// the game's own changes.
    backlogs: [Backlog; 3],
    last_wire_seq: ClientSeq,
    /// The highest sequence number that was sent on any connection.
    last_sent: ClientSeq,
    between_rooms: Option<BetweenRooms>,
    /// While the player leaves: the number of undecided writes of players' data, and the time at
    /// which it stops waiting for the next answer.
    linger: Option<(usize, Micros)>,
    rate_limit: TokenBucket,
    byte_rate_limit: TokenBucket,
}

impl Default for Proposals {
    fn default() -> Self {
        Self {
            queue: VecDeque::new(),
            sent: 0,
            in_flight: (0, 0),
            backlogs: [
                Backlog::new(MAX_NODES, MAX_WORLD_BYTES),
                Backlog::new(MAX_NODES + PROPOSALS_PENDING_MAX, MAX_WORLD_BYTES),
                Backlog::new(PROPOSALS_PENDING_MAX, PROPOSALS_PENDING_BYTES_MAX),
            ],
            last_wire_seq: ClientSeq(0),
            last_sent: ClientSeq(0),
            between_rooms: None,
            linger: None,
            rate_limit: TokenBucket::new(
                RateLimit::new(PROPOSALS_PER_SECOND_MAX, PROPOSAL_BURST_MAX),
                Micros::ZERO,
            ),
            byte_rate_limit: TokenBucket::new(
                RateLimit::new(PROPOSAL_BYTES_PER_SECOND_MAX, PROPOSAL_BURST_BYTES_MAX),
                Micros::ZERO,
            ),
        }
    }
}

impl Proposals {
    /// Queues a proposal, or rejects it immediately if no server would accept it.
    pub(crate) fn add(
        &mut self,
        now: Micros,
        seq: ClientSeq,
        transaction: Transaction,
    ) -> Result<(), Rejection> {
        validation::check_transaction(&transaction)?;
        let is_between_rooms = transaction.is_between_rooms();
        let writes_player_data = transaction
            .steps
            .iter()
            .any(|step| step.written_mirror().is_some());
        let (kind, company) = (Kind::of(&transaction), Company::of(&transaction));
        let wire_seq = self.last_wire_seq.next();
        let message = ClientMessage::Propose {
            seq: wire_seq,
            transaction,
        };
        let frame = encode_proposal(&message)?;
        let bytes = frame.len();
        self.backlogs[kind as usize].add(bytes)?;
        self.last_wire_seq = wire_seq;
        self.queue.push_back(PendingProposal {
            seq,
            proposed_at: now,
            is_rejection_reported: false,
            is_between_rooms,
            wire_seq,
            frame,
            kind,
            company,
            ends_frame: false,
            writes_player_data,
            bytes,
        });
        Ok(())
    }

    /// Records that a predicted rejection of the newest proposal was reported to the game.
    pub(crate) fn mark_rejection_reported(&mut self) {
        if let Some(newest) = self.queue.back_mut() {
            newest.is_rejection_reported = true;
        }
    }

    /// Whether all proposals are decided.
    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Returns whether a leaving player must wait for its writes of players' data. They are sent
    /// one at a time, and in a hosted game the device's file needs their results.
    pub(crate) fn linger(&mut self, now: Micros) -> bool {
        let writes = self
            .queue
            .iter()
            .filter(|proposal| proposal.writes_player_data)
            .count();
        let (before, until) = self.linger.unwrap_or((usize::MAX, now));
        let until = if writes < before {
            now + PLAYER_DATA_LINGER_MAX
        } else {
            until
        };
        let waits = writes > 0 && now < until;
        self.linger = Some(if waits { (writes, until) } else { (0, now) });
        waits
    }

    pub(crate) const fn is_lingering(&self) -> bool {
        self.linger.is_some()
    }

    /// The wire sequence number of the newest proposal.
    pub(crate) const fn last_wire_seq(&self) -> ClientSeq {
        self.last_wire_seq
    }

    /// Whether all proposals up to this wire sequence number are decided.
    pub(crate) fn are_decided(&self, wire_seq: ClientSeq) -> bool {
        self.queue
            .front()
            .is_none_or(|oldest| oldest.wire_seq > wire_seq)
    }

    /// The next frame to send, within the window and the rate limits.
    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        let next = self.next()?;
        if !self.rate_limit.has(now, 1) || !self.byte_rate_limit.has(now, next.frame.len()) {
            return None;
        }
        if next.is_between_rooms {
            let wire_seq = next.wire_seq;
            self.between_rooms.get_or_insert(BetweenRooms {
                wire_seq,
                is_decision_reported: false,
            });
        }
        let (count, frame) = self
            .bundle()
            .unwrap_or_else(|| (1, self.queue[self.sent].frame.clone()));
        for (left, pending) in (0..count).rev().zip(self.queue.range_mut(self.sent..)) {
            pending.ends_frame = left == 0;
            self.in_flight.1 += pending.frame.len();
            self.last_sent = self.last_sent.max(pending.wire_seq);
        }
        self.in_flight.0 += 1;
        self.sent += count;
        self.rate_limit.take(now, 1);
        self.byte_rate_limit.overdraw(now, frame.len());
        Some(frame)
    }

    /// Returns the number of the next proposals and their frame, if several can travel together.
    fn bundle(&self) -> Option<(usize, Bytes)> {
        let (mut company, mut bytes) = (Company::Any, 0);
        let unsent = self.queue.range(self.sent..);
        let unsent = unsent.take(MAX_BUNDLED.min(PROPOSALS_IN_FLIGHT_MAX - self.sent));
        let bundled = unsent.take_while(|next| {
            bytes += next.frame.len();
            let both = next.company.and_then(|own| company.with(own));
            let both = both.filter(|_| bytes <= BUNDLE_BYTES_MAX);
            both.inspect(|both| company = *both).is_some()
        });
        let count = Some(bundled.count()).filter(|count| *count > 1)?;
        let bundled = self.queue.range(self.sent..self.sent + count);
        let message = ClientMessage::Propose {
            seq: self.queue[self.sent + count - 1].wire_seq,
            transaction: bundle::join(company, bundled.filter_map(PendingProposal::transaction)),
        };
        Some((count, encode(&message).ok()?))
    }

    /// Removes the oldest proposal that shares its log entry with the one numbered `wire_seq`. The
    /// server has sent the rejections of all earlier proposals before that entry.
    pub(crate) fn pop_covered(&mut self, wire_seq: ClientSeq) -> Option<PendingProposal> {
        let earlier = self.queue.range(..self.index_of(wire_seq)?);
        let index = earlier
            .take(2)
            .position(|pending| !pending.is_between_rooms)?;
        self.queue[index].company?;
        self.remove(index)
    }

    /// Returns the time at which the next frame may be sent, or a leaving player stops waiting.
    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        let send_at = self.next().map(|next| {
            let bytes_at = self.byte_rate_limit.ready_at(next.frame.len());
            bytes_at.max(self.rate_limit.ready_at(1))
        });
        let leave_at = self
            .linger
            .filter(|(writes, _)| *writes > 0)
            .map(|(_, until)| until);
        send_at.into_iter().chain(leave_at).min()
    }

    /// Returns an undecided proposal, or `None` if it was already decided.
    pub(crate) fn find(&self, wire_seq: ClientSeq) -> Result<Option<&PendingProposal>, NeverSent> {
        self.check_sent(wire_seq)?;
        Ok(self.index_of(wire_seq).map(|index| &self.queue[index]))
    }

    /// The wire sequence number of the transaction between rooms that is in flight.
    pub(crate) fn between_rooms(&self) -> Option<ClientSeq> {
        self.between_rooms.map(|sent| sent.wire_seq)
    }

    /// Records that the transaction between rooms is certain to commit. Returns whether that is
    /// new.
    pub(crate) fn mark_decision_reported(&mut self) -> bool {
        self.between_rooms
            .as_mut()
            .is_some_and(|sent| !std::mem::replace(&mut sent.is_decision_reported, true))
    }

    /// Removes a decided proposal. Returns `None` if it was already removed.
    pub(crate) fn resolve(
        &mut self,
        wire_seq: ClientSeq,
    ) -> Result<Option<PendingProposal>, NeverSent> {
        self.check_sent(wire_seq)?;
        Ok(self.index_of(wire_seq).and_then(|index| self.remove(index)))
    }

    /// Renumbers the proposals to follow those of the client whose player this session takes over.
    /// No proposal must have been sent yet.
    pub(crate) fn start_after(&mut self, last_wire_seq: ClientSeq) {
        (self.last_wire_seq, self.last_sent) = (last_wire_seq, last_wire_seq);
        for pending in &mut self.queue {
            self.last_wire_seq = self.last_wire_seq.next();
            let seq = self.last_wire_seq;
            pending.wire_seq = seq;
            if let Ok(ClientMessage::Propose { transaction, .. }) = decode(&pending.frame)
                && let Ok(frame) = encode(&ClientMessage::Propose { seq, transaction })
            {
                pending.frame = frame;
            }
        }
    }

    /// Handles a new connection. The log has all proposals up to `last_wire_seq`, so
    /// later proposals are resent.
    pub(crate) fn resume(&mut self, last_wire_seq: ClientSeq) {
        self.sent = self.decided_up_to(last_wire_seq);
        let sent = || self.queue.range(..self.sent);
        let frames = sent().filter(|pending| pending.ends_frame).count();
        self.in_flight = (frames, sent().map(|pending| pending.frame.len()).sum());
    }

    /// Removes the oldest proposal that is not between rooms, if its number is at most
    /// `last_wire_seq`.
    pub(crate) fn pop_decided(&mut self, last_wire_seq: ClientSeq) -> Option<PendingProposal> {
        let mut logged = self.queue.range(..self.decided_up_to(last_wire_seq));
        let index = logged.position(|pending| !pending.is_between_rooms)?;
        self.remove(index)
    }

    /// Fails if no proposal with this number was ever sent.
    pub(crate) fn check_sent(&self, wire_seq: ClientSeq) -> Result<(), NeverSent> {
        if wire_seq <= self.last_sent {
            Ok(())
        } else {
            Err(NeverSent)
        }
    }

    fn next(&self) -> Option<&PendingProposal> {
        let next = self.queue.get(self.sent)?;
        let is_second = next.is_between_rooms
            && self
                .between_rooms()
                .is_some_and(|first| first != next.wire_seq);
        let (frames, bytes) = self.in_flight;
        let has_room = self.sent < PROPOSALS_IN_FLIGHT_MAX
            && frames < MAX_PROPOSAL_FRAMES_IN_FLIGHT
            && bytes + next.frame.len().max(BUNDLE_BYTES_MAX) <= MAX_PROPOSAL_BYTES_IN_FLIGHT;
        (has_room && !is_second).then_some(next)
    }

    fn decided_up_to(&self, wire_seq: ClientSeq) -> usize {
        self.queue
            .partition_point(|pending| pending.wire_seq <= wire_seq)
    }

    fn index_of(&self, wire_seq: ClientSeq) -> Option<usize> {
        let found = self
            .queue
            .binary_search_by_key(&wire_seq, |pending| pending.wire_seq);
        found.ok()
    }

    fn remove(&mut self, index: usize) -> Option<PendingProposal> {
        let pending = self.queue.remove(index)?;
        self.backlogs[pending.kind as usize].remove(pending.bytes);
        self.between_rooms
            .take_if(|sent| sent.wire_seq == pending.wire_seq);
        if index < self.sent {
            self.sent -= 1;
            self.in_flight.0 -= usize::from(pending.ends_frame);
            self.in_flight.1 -= pending.frame.len();
        }
        Some(pending)
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        control::decode,
        id::{NodeId, PropertyId},
        limits::{MAX_VALUE_BYTES, MAX_VALUE_DEPTH},
        value::Value,
    };
    use synced_testbed::builders::authored_node;

    use super::*;

    /// A proposal that is never bundled.
    fn alone() -> Transaction {
        Mutation::NOTHING.into()
    }

    fn setting(values: Vec<Value>) -> Transaction {
        let properties = (0..).map(PropertyId).zip(values).collect();
        let node = NodeId(1);
        Mutation::SetProperties { node, properties }.into()
    }

    fn wire_seqs(proposals: &mut Proposals) -> Vec<u64> {
        let frames = std::iter::from_fn(|| proposals.poll_frame(Micros::ZERO));
        let seqs = frames.map(|frame| match decode(&frame) {
            Ok(ClientMessage::Propose { seq, .. }) => seq.0,
            other => panic!("{other:?}"),
        });
        seqs.collect()
    }

    fn add_many(proposals: &mut Proposals, count: usize) -> Result<(), Rejection> {
        (0..count).try_for_each(|_| proposals.add(Micros::ZERO, ClientSeq(1), alone()))
    }

    #[test]
    fn the_window_limits_proposals_in_flight_and_a_decision_admits_the_next() {
        let mut proposals = Proposals::default();
        add_many(&mut proposals, MAX_PROPOSAL_FRAMES_IN_FLIGHT + 2).unwrap();
        assert_eq!(
            wire_seqs(&mut proposals).len(),
            MAX_PROPOSAL_FRAMES_IN_FLIGHT
        );
        assert!(proposals.resolve(ClientSeq(1)).unwrap().is_some());
        assert_eq!(
            wire_seqs(&mut proposals),
            [MAX_PROPOSAL_FRAMES_IN_FLIGHT as u64 + 1]
        );
    }

    #[test]
    fn waiting_writes_share_frames_up_to_the_window_and_a_commit_covers_the_earlier_ones() {
        let mut proposals = Proposals::default();
        for seq in 1..=10_000 {
            let write = setting(vec![Value::Int(0)]);
            proposals.add(Micros::ZERO, ClientSeq(seq), write).unwrap();
        }
        let bundles = (MAX_BUNDLED..=PROPOSALS_IN_FLIGHT_MAX).step_by(MAX_BUNDLED);
        assert_eq!(
            wire_seqs(&mut proposals),
            Vec::from_iter(bundles.map(|seq| seq as u64))
        );
        let covered = std::iter::from_fn(|| proposals.pop_covered(ClientSeq(3)));
        assert_eq!(Vec::from_iter(covered.map(|pending| pending.seq.0)), [1, 2]);
    }

    #[test]
    fn a_despawn_passes_a_full_backlog_and_is_repeated_after_a_passing_refusal() {
        let mut proposals = Proposals::default();
        add_many(&mut proposals, PROPOSALS_PENDING_MAX).unwrap();
        let despawn = Transaction::from(Mutation::Despawn { node: NodeId(1) });
        proposals
            .add(Micros::ZERO, ClientSeq(1), despawn.clone())
            .unwrap();
        let pending = proposals.queue.back().unwrap();
        assert_eq!(pending.to_repeat(Rejection::TooMany), Some(despawn));
        assert_eq!(pending.to_repeat(Rejection::NodeMissing(NodeId(1))), None);
    }

    #[test]
    fn proposals_and_their_bytes_are_rate_limited() {
        let mut proposals = Proposals::default();
        let bytes = |large| Value::PackedByteArray(vec![0; if large { 16 * 1024 } else { 0 }]);
        let (mut now, mut count, mut bytes_sent) = (Micros::ZERO, 0, 0);
        let allowed = |per_second: u32, burst: u32, now: Micros| {
            f64::from(per_second) * now.as_secs_f64() + f64::from(burst) + 1.0
        };
        for index in 0..2_000 {
            let transaction = setting(vec![bytes(index >= 1_000)]);
            proposals.add(now, ClientSeq(1), transaction).unwrap();
            now = proposals.poll_deadline().unwrap();
            bytes_sent += proposals.poll_frame(now).unwrap().len();
            count += 1;
            assert!(proposals.resolve(ClientSeq(count)).unwrap().is_some());
            let max = allowed(PROPOSALS_PER_SECOND_MAX, PROPOSAL_BURST_MAX, now);
            assert!(count as f64 <= max, "{count} at {now:?}");
            let max = allowed(PROPOSAL_BYTES_PER_SECOND_MAX, PROPOSAL_BURST_BYTES_MAX, now);
            assert!(bytes_sent as f64 <= max, "{bytes_sent} at {now:?}");
            assert!(
                index < 999 || now > Micros(700_000),
                "a thousand proposals are rate limited"
            );
        }
        assert!(
            now > Micros::from_secs(6),
            "sixteen megabytes are rate limited"
        );
    }

    #[test]
    fn pending_proposals_are_limited_in_number_and_in_bytes() {
        let mut proposals = Proposals::default();
        add_many(&mut proposals, PROPOSALS_PENDING_MAX).unwrap();
        assert_eq!(add_many(&mut proposals, 1), Err(Rejection::TooMany));

        let mut proposals = Proposals::default();
        let large = || setting(vec![Value::PackedByteArray(vec![0; MAX_VALUE_BYTES - 8])]);
        let refused = (0..PROPOSALS_PENDING_MAX)
            .find_map(|_| proposals.add(Micros::ZERO, ClientSeq(1), large()).err());
        assert_eq!(refused, Some(Rejection::TooMany));
        assert!(proposals.backlogs[Kind::Other as usize].bytes <= PROPOSALS_PENDING_BYTES_MAX);
    }

    #[test]
    fn the_declarations_of_a_large_level_wait_and_leave_room_for_other_proposals() {
        let mut proposals = Proposals::default();
        for number in 1..=10_000 {
            let declaration = Mutation::Spawn(authored_node(NodeId(number))).into();
            proposals
                .add(Micros::ZERO, ClientSeq(number), declaration)
                .unwrap();
        }
        add_many(&mut proposals, PROPOSALS_PENDING_MAX).unwrap();
        let mut decided = 0;
        while let Some(now) = proposals.poll_deadline() {
            proposals.poll_frame(now).unwrap();
            decided += 1;
            proposals.resolve(ClientSeq(decided)).unwrap().unwrap();
        }
        assert_eq!(decided, 10_000 + PROPOSALS_PENDING_MAX as u64);
        assert_eq!(
            proposals
                .backlogs
                .iter()
                .map(|backlog| backlog.bytes)
                .sum::<usize>(),
            0
        );
    }

    #[test]
    fn a_proposal_rejected_locally_leaves_no_gap_in_the_wire_numbers() {
        let mut proposals = Proposals::default();
        let mut add = |seq, transaction| proposals.add(Micros::ZERO, ClientSeq(seq), transaction);
        let too_large = |limit| Err(Rejection::TooLarge(limit));
        let deep = (0..=MAX_VALUE_DEPTH).fold(Value::Nil, |inner, _| Value::Array(vec![inner]));
        let half = Value::PackedByteArray(vec![0; MAX_VALUE_BYTES - 8]);

        assert_eq!(add(1, alone()), Ok(()));
        assert_eq!(
            add(2, setting(vec![half; 3])),
            too_large(Limit::MutationBytes)
        );
        let over = Value::String("x".repeat(MAX_VALUE_BYTES + 1));
        assert_eq!(add(3, setting(vec![over])), too_large(Limit::ValueBytes));
        assert_eq!(add(4, setting(vec![deep])), too_large(Limit::ValueDepth));
        assert_eq!(add(5, alone()), Ok(()));
        assert_eq!(wire_seqs(&mut proposals), [1, 2]);
        assert_eq!(
            proposals.find(ClientSeq(2)).unwrap().unwrap().seq,
            ClientSeq(5)
        );
    }

    #[test]
    fn after_a_reconnection_only_undecided_proposals_are_sent_again() {
        let mut proposals = Proposals::default();
        add_many(&mut proposals, 4).unwrap();
        assert_eq!(wire_seqs(&mut proposals), [1, 2, 3, 4]);
        assert!(proposals.resolve(ClientSeq(1)).unwrap().is_some());
        proposals.resume(ClientSeq(2));
        assert_eq!(wire_seqs(&mut proposals), [3, 4]);
        let second = proposals.resolve(ClientSeq(2)).unwrap();
        assert!(second.is_some(), "the second proposal is still pending");
    }

    #[test]
    fn a_repeated_decision_is_ignored_and_one_for_an_unsent_proposal_is_an_error() {
        let mut proposals = Proposals::default();
        add_many(&mut proposals, 2).unwrap();
        assert!(proposals.poll_frame(Micros::ZERO).is_some());
        assert!(proposals.resolve(ClientSeq(1)).unwrap().is_some());
        assert!(proposals.resolve(ClientSeq(1)).unwrap().is_none());
        assert!(proposals.resolve(ClientSeq(2)).is_err());
    }
}

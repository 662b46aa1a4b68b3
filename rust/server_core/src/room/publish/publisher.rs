//! Sends commits and rejections to players in log order, and buffers the latest ones, so that a
//! player who reconnects receives only the missed frames.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    control,
    error::DecodeError,
    id::{ClientSeq, LogIndex, PlayerId},
    link::ConnectionId,
    message::ServerMessage,
    mutation::Rejection,
};
use synced_world::World;

use crate::{
    config::{Limits, SKIPPED_REJECTIONS_MAX},
    gateway::Gateway,
    room::{
        io::RoomIo,
        views::{Results, Views, selection::Selection},
    },
    stats::ServerStats,
};

#[derive(Debug)]
pub(crate) struct Publisher {
    buffer: ResumeBuffer,
    /// The entry with which each player joined, if the buffer may be older.
    joined_at: BTreeMap<PlayerId, LogIndex>,
    rejections: u64,
}

impl Publisher {
    pub(crate) const fn new(limits: &Limits) -> Self {
        Self {
            buffer: ResumeBuffer::new(limits.resume_frames_max, limits.resume_bytes_max),
            joined_at: BTreeMap::new(),
            rejections: 0,
        }
    }

    /// Sends each joined player its results of a commit.
    ///
    /// # Errors
    /// Fails if a change does not fit into a frame, which the protocol's limits rule out.
    pub(in crate::room) fn publish(
        &mut self,
        log_index: LogIndex,
        results: Results,
        views: &mut Views,
        io: &mut RoomIo<'_>,
    ) -> Result<(), DecodeError> {
        match results {
            Results::Shared(update) => control::encode_update(update, |frame| {
                io.gateway.broadcast(&frame);
                self.buffer
                    .push(log_index, Recipient::All, ResumeMessage::Frame(frame));
            }),
            Results::Selected(selection) => {
                views.send(&selection, io)?;
                let bytes = selection.bytes();
                self.buffer.push(
                    log_index,
                    Recipient::All,
                    ResumeMessage::Selection(selection, bytes),
                );
                Ok(())
            }
        }
    }

    /// Charges the last commit for the values that it sent as edits. A client that resumes expands
    /// all missed edits at once, so their whole size must fit into the buffer.
    pub(crate) fn count_edited(&mut self, bytes: usize) {
        self.buffer.charge_last(bytes);
    }

    /// Sets the size of the buffer in bytes, and drops the frames beyond it.
    pub(crate) fn limit_buffer(&mut self, bytes_max: usize) {
        self.buffer.bytes_max = bytes_max;
        self.buffer.charge_last(0);
    }

    pub(crate) fn on_joined(&mut self, player: PlayerId, log_index: LogIndex) {
        self.joined_at.insert(player, log_index);
    }

    pub(crate) fn on_left(&mut self, player: PlayerId) {
        self.joined_at.remove(&player);
    }

    /// Sends a rejection to the proposer, if it is connected. Returns the frame.
    pub(crate) fn reject(
        &mut self,
        proposer: Option<ConnectionId>,
        seq: ClientSeq,
        log_index: LogIndex,
        reason: Rejection,
        gateway: &mut Gateway,
    ) -> Option<Bytes> {
        self.rejections += 1;
        let frame = rejection_frame(seq, log_index, reason)?;
        if let Some(id) = proposer {
            gateway.send(id, frame.clone());
        }
        Some(frame)
    }

    /// Buffers the rejection of a log entry for its proposer.
    pub(crate) fn keep_rejection(&mut self, log_index: LogIndex, player: PlayerId, frame: Bytes) {
        self.buffer.push(
            log_index,
            Recipient::Player(player),
            ResumeMessage::Frame(frame),
        );
    }

    /// Buffers the fact that a player's proposals `first` to `last` were rejected without an entry.
    pub(crate) fn keep_skipped(
        &mut self,
        log_index: LogIndex,
        player: PlayerId,
        first: ClientSeq,
        last: ClientSeq,
    ) {
        self.buffer.push(
            log_index,
            Recipient::Player(player),
            ResumeMessage::SkippedProposals { first, last },
        );
    }

    /// Returns a player's frames after its cursor, or `None` if the player needs a snapshot.
    pub(crate) fn missed_frames(
        &self,
        player: PlayerId,
        cursor: LogIndex,
        world: &World,
    ) -> Option<Vec<Bytes>> {
        let log_index = world.log_index();
        // An earlier cursor is forged, and could reveal what was hidden before the player joined.
        if cursor > log_index
            || self
                .joined_at
                .get(&player)
                .is_some_and(|joined_at| cursor < *joined_at)
        {
            return None;
        }
        let oldest = world
            .player(player)?
            .last_seq()
            .0
            .saturating_sub(SKIPPED_REJECTIONS_MAX);
        let mut frames = Vec::new();
        for message in self.buffer.after(cursor, player)? {
            match message {
                ResumeMessage::Frame(frame) => frames.push(frame.clone()),
                ResumeMessage::Selection(selection, _) => {
                    if let Some(update) = selection.replay(player) {
                        control::encode_update(update, |frame| frames.push(frame)).ok()?;
                    }
                }
                // Only the server that rejected these proposals knows the real reason.
                ResumeMessage::SkippedProposals { first, last } => {
                    let rejected =
                        |seq| rejection_frame(ClientSeq(seq), log_index, Rejection::TooMany);
                    frames.extend((oldest.max(first.0)..=last.0).filter_map(rejected));
                }
            }
        }
        Some(frames)
    }

    /// Empties the buffer. Players with a cursor before `log_index` then need a snapshot.
    pub(crate) fn restart_at(&mut self, log_index: LogIndex) {
        self.buffer.restart_at(log_index);
        self.joined_at.clear();
    }

    pub(crate) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.rejections += self.rejections;
    }
}

/// Encodes a rejection. The frame is copied to drop the encoder's spare capacity, which queue
/// limits do not count. A client that does not read can have many of these frames queued.
fn rejection_frame(seq: ClientSeq, log_index: LogIndex, reason: Rejection) -> Option<Bytes> {
    let frame = control::encode(&ServerMessage::Rejected {
        seq,
        log_index,
        reason,
    });
    Some(Bytes::copy_from_slice(&frame.ok()?))
}

/// The most recent frames, in the order of publication.
#[derive(Debug)]
struct ResumeBuffer {
    frames: VecDeque<ResumeEntry>,
    bytes: usize,
    frames_max: usize,
    bytes_max: usize,
    /// The buffer has all frames after this index.
    complete_from: LogIndex,
}

#[derive(Debug)]
struct ResumeEntry {
    log_index: LogIndex,
    recipient: Recipient,
    message: ResumeMessage,
    /// The size that counts against the limit.
    bytes: usize,
}

/// The receivers of a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Recipient {
    /// Every player.
    All,
    /// The player whose proposal was rejected.
    Player(PlayerId),
}

/// A buffered frame, or a range of rejected proposals.
#[derive(Debug)]
enum ResumeMessage {
    /// An encoded message.
    Frame(Bytes),
    /// Results that differ between players, with their memory in bytes.
    Selection(Box<Selection>, usize),
    /// Proposals that a server rejected without a log entry. They appear as a gap in the logged
    /// sequence numbers.
    SkippedProposals { first: ClientSeq, last: ClientSeq },
}

impl ResumeBuffer {
    const fn new(frames_max: usize, bytes_max: usize) -> Self {
        Self {
            frames: VecDeque::new(),
            bytes: 0,
            frames_max,
            bytes_max,
            complete_from: LogIndex::ZERO,
        }
    }

    fn push(&mut self, log_index: LogIndex, recipient: Recipient, message: ResumeMessage) {
        let bytes = message.bytes();
        self.frames.push_back(ResumeEntry {
            log_index,
            recipient,
            message,
            bytes: 0,
        });
        self.charge_last(bytes);
    }

    fn charge_last(&mut self, bytes: usize) {
        if let Some(last) = self.frames.back_mut() {
            last.bytes += bytes;
            self.bytes += bytes;
        }
        while self.frames.len() > self.frames_max || self.bytes > self.bytes_max {
            self.drop_oldest();
        }
    }

    /// Returns the messages for `player` after `cursor`, or `None` if some are no longer buffered.
    ///
    /// Skipped proposals are stored under the index of the preceding entry. The player may
    /// therefore have missed rejections at the cursor itself, so those are sent again.
    fn after(
        &self,
        cursor: LogIndex,
        player: PlayerId,
    ) -> Option<impl Iterator<Item = &ResumeMessage>> {
        if cursor < self.complete_from {
            return None;
        }
        let first = self
            .frames
            .partition_point(|frame| frame.log_index < cursor);
        let missed = self
            .frames
            .range(first..)
            .filter(move |frame| match frame.recipient {
                Recipient::All => frame.log_index > cursor,
                Recipient::Player(to) => to == player,
            });
        Some(missed.map(|frame| &frame.message))
    }

    /// Empties the buffer. Players with a cursor before `complete_from` then need a snapshot.
    fn restart_at(&mut self, complete_from: LogIndex) {
        self.frames = VecDeque::new();
        self.bytes = 0;
        self.complete_from = complete_from;
    }

    fn drop_oldest(&mut self) {
        if let Some(frame) = self.frames.pop_front() {
            self.bytes -= frame.bytes;
            // A client whose cursor is at a commit has received that commit. A client whose cursor
            // is at a rejection may still have missed the rejection.
            self.complete_from = match frame.recipient {
                Recipient::Player(_) => frame.log_index.next(),
                Recipient::All => frame.log_index,
            };
        }
    }
}

impl ResumeMessage {
    fn bytes(&self) -> usize {
        match self {
            Self::Frame(frame) => frame.len(),
            Self::Selection(_, bytes) => *bytes,
            Self::SkippedProposals { .. } => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: PlayerId = PlayerId(1);
    const B: PlayerId = PlayerId(2);

    fn buffer(frames_max: usize, bytes_max: usize) -> ResumeBuffer {
        let mut buffer = ResumeBuffer::new(frames_max, bytes_max);
        for index in 1..=4 {
            let frame = Bytes::from(vec![index; 10]);
            buffer.push(
                LogIndex(index.into()),
                Recipient::All,
                ResumeMessage::Frame(frame),
            );
        }
        buffer
    }

    fn after(buffer: &ResumeBuffer, cursor: u64, player: PlayerId) -> Option<Vec<u8>> {
        let missed = buffer.after(LogIndex(cursor), player)?;
        let first = |message: &ResumeMessage| match message {
            ResumeMessage::Frame(frame) => frame[0],
            ResumeMessage::Selection(..) => unreachable!(),
            ResumeMessage::SkippedProposals { first, .. } => first.0 as u8,
        };
        Some(missed.map(first).collect())
    }

    fn message(byte: u8) -> ResumeMessage {
        ResumeMessage::Frame(Bytes::from(vec![byte]))
    }

    #[test]
    fn a_returning_player_gets_exactly_what_follows_the_cursor() {
        let buffer = buffer(10, 1_000);
        assert_eq!(after(&buffer, 2, A), Some(vec![3, 4]));
        assert_eq!(after(&buffer, 0, A), Some(vec![1, 2, 3, 4]));
        assert_eq!(after(&buffer, 4, A), Some(vec![]));
    }

    #[test]
    fn the_oldest_frames_are_dropped_when_either_limit_is_exceeded() {
        for buffer in [buffer(2, 1_000), buffer(10, 29)] {
            assert_eq!(after(&buffer, 1, A), None);
            assert_eq!(after(&buffer, 2, A), Some(vec![3, 4]));
        }
    }

    #[test]
    fn a_rejection_at_the_cursor_is_replayed_only_to_its_player() {
        let mut buffer = buffer(10, 1_000);
        buffer.push(LogIndex(4), Recipient::Player(A), message(40));
        buffer.push(LogIndex(5), Recipient::Player(A), message(50));
        assert_eq!(after(&buffer, 4, A), Some(vec![40, 50]));
        assert_eq!(after(&buffer, 3, B), Some(vec![4]));
    }

    #[test]
    fn a_player_who_may_have_missed_a_dropped_rejection_cannot_resume() {
        let mut buffer = ResumeBuffer::new(1, 1_000);
        buffer.push(LogIndex(4), Recipient::Player(A), message(40));
        buffer.push(LogIndex(4), Recipient::Player(A), message(41));
        assert_eq!(after(&buffer, 4, A), None);
        buffer.push(LogIndex(5), Recipient::All, message(50));
        buffer.push(LogIndex(6), Recipient::All, message(60));
        assert_eq!(after(&buffer, 5, A), Some(vec![60]));
    }

    #[test]
    fn after_a_restart_no_earlier_cursor_can_resume() {
        let mut buffer = buffer(10, 1_000);
        buffer.restart_at(LogIndex(9));
        assert_eq!(after(&buffer, 8, A), None);
        assert_eq!(after(&buffer, 9, A), Some(vec![]));
        assert_eq!(buffer.bytes, 0);
    }
}

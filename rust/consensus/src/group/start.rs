//! Starts a group from its stored state.

use std::{collections::BTreeMap, sync::Arc};

use raft::{Config as EngineConfig, RawNode, eraftpb};
use synced_protocol::{
    id::{LogIndex, ReplicaId, Term},
    limits::MAX_VOTERS,
    store::{EntryKind, HardState, LogSnapshot, Members, RaftEntry, StoredGroup},
    time::Micros,
};

use super::{
    Fortification, Group, GroupIo, Trust,
    election_timer::{ElectionTimer, TIMEOUT_DOUBLINGS_MAX},
    leader_lease::LeaderLease,
    proposal_queue::ProposalQueue,
    stall_detector::StallDetector,
};
use crate::{
    codec::{INDEX_LIMIT, MembershipChange},
    config::RaftConfig,
    engine::{RaftLog, entry_into},
    error::ConsensusError,
    event::RaftEvent,
    members,
    status::RaftCounters,
};

/// The index of a group's initial snapshot. It is not 0, so that the group's log always differs
/// from an empty log.
const INITIAL_INDEX: LogIndex = LogIndex(1);
const INITIAL_TERM: Term = Term(1);
/// Maximum bytes of entries in one AppendEntries; a larger entry is sent alone.
const APPEND_BYTES_MAX: u64 = 128 * 1024;
/// Maximum number of AppendEntries in flight to one follower.
const APPENDS_IN_FLIGHT_MAX: usize = 64;

// raft-rs counts more bytes for an entry than the codec writes.
const _: () = assert!(APPEND_BYTES_MAX as usize + 1024 <= crate::output::MAX_MESSAGE_BYTES);

impl Group {
    /// Starts from stored state, and reports the snapshot, the members and all committed entries.
    /// The replica grants no votes before `no_votes_until`.
    pub(crate) fn start(
        stored: StoredGroup,
        no_votes_until: Micros,
        io: &mut GroupIo<'_>,
    ) -> Result<Self, ConsensusError> {
        let (id, own) = (stored.group, io.config.replica);
        check(&stored).map_err(|what| ConsensusError::Stored(id, what))?;
        let is_new = stored.snapshot.index == LogIndex::ZERO;
        let StoredGroup {
            snapshot,
            hard_state,
            entries,
            ..
        } = with_initial_index(stored, own);
        let engine = start_engine(io.config, &snapshot, hard_state, entries)
            .map_err(|error| ConsensusError::Stored(id, error.to_string()))?;
        let mut group = Self {
            id,
            own,
            engine,
            members: snapshot.members.clone(),
            history: vec![(snapshot.index.0, snapshot.members.clone())],
            applied: snapshot.index.0,
            announced: 0,
            awaited_followers: None,
            unstored: std::collections::VecDeque::new(),
            election: ElectionTimer::new(io, id, no_votes_until),
            lease: LeaderLease::default(),
            fortification: Fortification::default(),
            support: None,
            lost_leader: None,
            held_pre_vote: None,
            stall_detector: StallDetector::default(),
            leadership: None,
            reported_leader: None,
            proposals: ProposalQueue::default(),
            leader_transfer: None,
            target_members: None,
            keeps_learners: io.config.directory == Some(id),
            is_compacting: false,
            log_bytes_max: usize::MAX,
            peers_changed: true,
            outgoing_snapshots: BTreeMap::new(),
            incoming_snapshot: None,
            reports_offers: false,
            trust: Trust::Trusted,
            restoring_snapshot: None,
            snapshot_requested_at: None,
            written_bytes_before: *io.written_bytes,
            counters: RaftCounters::default(),
            failure: None,
        };
        if is_new && snapshot.index == INITIAL_INDEX {
            group.store_initial_snapshot(io, snapshot);
        } else {
            group.report_restored(io, &snapshot);
        }
        group.emit(io, RaftEvent::MembersChanged(group.members.clone()));
        group.process_ready(io);
        if group.is_only_member() {
            // The only voter can campaign immediately.
            let _ = group.engine.campaign();
            group.process_ready(io);
        }
        Ok(group)
    }

    fn store_initial_snapshot(&self, io: &mut GroupIo<'_>, snapshot: Arc<LogSnapshot>) {
        self.write(io, |write| {
            write.snapshot = Some(snapshot);
            write.hard_state = Some(HardState {
                term: INITIAL_TERM,
                vote: None,
                committed: INITIAL_INDEX,
            });
        });
    }

    /// Reports a snapshot, unless it is the empty initial snapshot.
    pub(super) fn report_restored(&self, io: &mut GroupIo<'_>, snapshot: &LogSnapshot) {
        if !snapshot.parts.is_empty() {
            let (index, parts) = (snapshot.index, snapshot.parts.clone());
            self.emit(io, RaftEvent::Restored { index, parts });
        }
    }
}

/// Gives an initial snapshot its index. A replica that is not among the initial members starts with
/// an empty log, and the leader sends it a snapshot.
fn with_initial_index(mut stored: StoredGroup, own: ReplicaId) -> StoredGroup {
    if stored.snapshot.index != LogIndex::ZERO {
        return stored;
    }
    let mut snapshot = (*stored.snapshot).clone();
    if members::contains(&snapshot.members, own) {
        snapshot.index = INITIAL_INDEX;
        snapshot.term = INITIAL_TERM;
        stored.hard_state.term = stored.hard_state.term.max(INITIAL_TERM);
    } else {
        snapshot.members = Members::default();
    }
    stored.snapshot = Arc::new(snapshot);
    stored
}

/// Checks that the stored state is valid.
fn check(stored: &StoredGroup) -> Result<(), String> {
    let snapshot = &stored.snapshot;
    members::check(&snapshot.members)?;
    if snapshot.index == LogIndex::ZERO && !stored.entries.is_empty() {
        return Err("the log has entries, but the group has no initial snapshot".to_owned());
    }
    let mut last = (snapshot.index, snapshot.term);
    for entry in &stored.entries {
        check_entry(entry, last)?;
        last = (entry.index, entry.term);
    }
    let hard_state = &stored.hard_state;
    if hard_state.committed > last.0 || last.1.0 > hard_state.term.0.max(snapshot.term.0) {
        return Err(format!(
            "the log ends at {} of {}, but {} is committed and {} is the current term",
            last.0, last.1, hard_state.committed, hard_state.term
        ));
    }
    if hard_state.term.0.max(last.0.0) >= INDEX_LIMIT {
        return Err(format!("{} or {} is out of range", hard_state.term, last.0));
    }
    Ok(())
}

fn check_entry(entry: &RaftEntry, last: (LogIndex, Term)) -> Result<(), String> {
    if entry.index != last.0.next() || entry.term < last.1 {
        return Err(format!(
            "{} of {} cannot follow {} of {}",
            entry.index, entry.term, last.0, last.1
        ));
    }
    if entry.kind == EntryKind::Membership {
        MembershipChange::decode(&entry.data)
            .map_err(|error| format!("invalid membership change at {}: {error}", entry.index))?;
    }
    Ok(())
}

fn start_engine(
    config: &RaftConfig,
    snapshot: &Arc<LogSnapshot>,
    hard_state: HardState,
    entries: Vec<RaftEntry>,
) -> raft::Result<RawNode<RaftLog>> {
    let entries = entries.into_iter().map(entry_into).collect();
    let log = RaftLog::new(
        Arc::clone(snapshot),
        entries,
        engine_hard_state(hard_state, snapshot),
    );
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    RawNode::new(&engine_config(config, snapshot), log, &logger)
}

fn engine_hard_state(stored: HardState, snapshot: &LogSnapshot) -> eraftpb::HardState {
    eraftpb::HardState {
        term: stored.term.0.max(snapshot.term.0),
        vote: stored.vote.map_or(raft::INVALID_ID, |vote| vote.0),
        commit: stored.committed.0.max(snapshot.index.0),
        ..eraftpb::HardState::default()
    }
}

/// Disables the tick-based features of raft-rs that this crate implements with a clock. See
/// `election`.
fn engine_config(config: &RaftConfig, snapshot: &LogSnapshot) -> EngineConfig {
    let election = config.election_ticks as usize;
    let line = config.stagger_ticks as usize * 2 * MAX_VOTERS;
    EngineConfig {
        id: config.replica.0,
        election_tick: election,
        heartbeat_tick: config.heartbeat_ticks as usize,
        min_election_tick: election,
        max_election_tick: (election << TIMEOUT_DOUBLINGS_MAX) + line + 1,
        applied: snapshot.index.0,
        max_size_per_msg: APPEND_BYTES_MAX,
        max_inflight_msgs: APPENDS_IN_FLIGHT_MAX,
        pre_vote: true,
        check_quorum: false,
        skip_bcast_commit: true,
        ..EngineConfig::default()
    }
}

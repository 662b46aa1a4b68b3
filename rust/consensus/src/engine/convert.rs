//! Converts messages, entries and membership changes to and from raft-rs's types.

use bytes::Bytes;
use raft::eraftpb::{
    ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, ConfState, Entry,
    EntryType, Message, MessageType,
};
use synced_protocol::{
    id::{LogIndex, ReplicaId, Term},
    store::{EntryKind, Members, RaftEntry},
};

use crate::codec::{
    AppendEntries, AppendResponse, GroupMessage, MembershipChange, MembershipStep, VoteRequest,
    VoteResponse,
};

/// The context string with which raft-rs marks the vote requests of a leader transfer.
const CAMPAIGN_TRANSFER: &[u8] = b"CampaignTransfer";

/// Converts an entry for raft-rs. A membership change goes into `context`: raft-rs would parse
/// `data` itself, and its parser must not read bytes from the network.
pub(crate) fn entry_into(entry: RaftEntry) -> Entry {
    let mut out = Entry {
        index: entry.index.0,
        term: entry.term.0,
        ..Entry::default()
    };
    match entry.kind {
        EntryKind::Normal => out.data = entry.data,
        EntryKind::Membership => {
            out.set_entry_type(EntryType::EntryConfChangeV2);
            out.context = entry.data;
        }
    }
    out
}

/// Converts an entry from raft-rs.
pub(crate) fn entry_from(entry: &Entry) -> RaftEntry {
    let normal = entry.get_entry_type() == EntryType::EntryNormal;
    RaftEntry {
        index: LogIndex(entry.index),
        term: Term(entry.term),
        kind: if normal {
            EntryKind::Normal
        } else {
            EntryKind::Membership
        },
        data: if normal {
            entry.data.clone()
        } else {
            entry.context.clone()
        },
    }
}

/// Converts a message for raft-rs. Returns `None` for messages that are handled elsewhere.
pub(crate) fn message_into(from: ReplicaId, message: GroupMessage) -> Option<Message> {
    let mut out = match message {
        GroupMessage::AppendEntries(append) => append_into(append),
        GroupMessage::AppendResponse(response) => append_response_into(response),
        GroupMessage::VoteRequest(request) => vote_request_into(request),
        GroupMessage::VoteResponse(response) => vote_response_into(response),
        GroupMessage::TimeoutNow { term } => typed(MessageType::MsgTimeoutNow, term),
        GroupMessage::SnapshotOffer(_)
        | GroupMessage::SnapshotChunk(_)
        | GroupMessage::SnapshotResponse(_)
        | GroupMessage::Committed { .. }
        | GroupMessage::Fortify { .. }
        | GroupMessage::FortifyResponse { .. }
        | GroupMessage::Defortify { .. } => {
            return None;
        }
    };
    out.from = from.0;
    Some(out)
}

fn typed(kind: MessageType, term: u64) -> Message {
    let mut out = Message {
        term,
        ..Message::default()
    };
    out.set_msg_type(kind);
    out
}

fn append_into(append: AppendEntries) -> Message {
    // A received entry is a slice of its frame, which the log would keep allocated.
    let detached = |entry: RaftEntry| RaftEntry {
        data: Bytes::copy_from_slice(&entry.data),
        ..entry
    };
    let entries = append.entries.into_iter().map(detached).map(entry_into);
    let entries: Vec<Entry> = entries.collect();
    let mut out = typed(MessageType::MsgAppend, append.term);
    (out.index, out.log_term) = append.previous;
    out.commit = append.committed;
    out.set_entries(entries.into());
    out
}

fn append_response_into(response: AppendResponse) -> Message {
    let mut out = typed(MessageType::MsgAppendResponse, response.term);
    out.index = response.index;
    out.commit = response.committed;
    if let Some((hint, hint_term)) = response.rejected {
        out.reject = true;
        out.reject_hint = hint;
        out.log_term = hint_term;
    }
    out
}

fn vote_request_into(request: VoteRequest) -> Message {
    let kind = if request.pre_vote {
        MessageType::MsgRequestPreVote
    } else {
        MessageType::MsgRequestVote
    };
    let mut out = typed(kind, request.term);
    (out.index, out.log_term) = request.last;
    (out.commit, out.commit_term) = request.committed;
    if request.leader_transfer {
        out.context = CAMPAIGN_TRANSFER.into();
    }
    out
}

fn vote_response_into(response: VoteResponse) -> Message {
    let kind = if response.pre_vote {
        MessageType::MsgRequestPreVoteResponse
    } else {
        MessageType::MsgRequestVoteResponse
    };
    let mut out = typed(kind, response.term);
    out.reject = response.rejected;
    (out.commit, out.commit_term) = response.committed;
    out
}

/// Converts a message from raft-rs. Returns `None` for snapshots and heartbeats, which are handled
/// elsewhere.
pub(crate) fn message_from(message: &Message) -> Option<GroupMessage> {
    let pre_vote = matches!(
        message.get_msg_type(),
        MessageType::MsgRequestPreVote | MessageType::MsgRequestPreVoteResponse
    );
    Some(match message.get_msg_type() {
        MessageType::MsgAppend => GroupMessage::AppendEntries(AppendEntries {
            term: message.term,
            previous: (message.index, message.log_term),
            committed: message.commit,
            entries: message.entries.iter().map(entry_from).collect(),
        }),
        MessageType::MsgAppendResponse => GroupMessage::AppendResponse(AppendResponse {
            term: message.term,
            index: message.index,
            committed: message.commit,
            rejected: message
                .reject
                .then_some((message.reject_hint, message.log_term)),
        }),
        MessageType::MsgRequestVote | MessageType::MsgRequestPreVote => {
            GroupMessage::VoteRequest(VoteRequest {
                pre_vote,
                leader_transfer: message.context == CAMPAIGN_TRANSFER,
                term: message.term,
                last: (message.index, message.log_term),
                committed: (message.commit, message.commit_term),
            })
        }
        MessageType::MsgRequestVoteResponse | MessageType::MsgRequestPreVoteResponse => {
            GroupMessage::VoteResponse(VoteResponse {
                pre_vote,
                rejected: message.reject,
                term: message.term,
                committed: (message.commit, message.commit_term),
            })
        }
        MessageType::MsgTimeoutNow => GroupMessage::TimeoutNow { term: message.term },
        _ => return None,
    })
}

/// Converts a membership change for raft-rs.
pub(crate) fn conf_change(change: &MembershipChange) -> ConfChangeV2 {
    let mut out = ConfChangeV2::default();
    if change.joint {
        out.set_transition(ConfChangeTransition::Explicit);
    }
    let single = |(step, replica): &(MembershipStep, ReplicaId)| {
        let mut single = ConfChangeSingle {
            node_id: replica.0,
            ..ConfChangeSingle::default()
        };
        single.set_change_type(match step {
            MembershipStep::AddVoter => ConfChangeType::AddNode,
            MembershipStep::AddLearner => ConfChangeType::AddLearnerNode,
            MembershipStep::Remove => ConfChangeType::RemoveNode,
        });
        single
    };
    out.set_changes(change.steps.iter().map(single).collect::<Vec<_>>().into());
    out
}

/// Converts members from raft-rs, sorted, without addresses.
pub(crate) fn members_from(state: &ConfState) -> Members {
    let list = |ids: &[u64]| {
        let mut list: Vec<ReplicaId> = ids.iter().copied().map(ReplicaId).collect();
        list.sort_unstable();
        list
    };
    Members {
        voters: list(&state.voters),
        outgoing: list(&state.voters_outgoing),
        learners: list(&state.learners),
        learners_next: list(&state.learners_next),
        auto_leave: state.auto_leave,
        addresses: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_received_entry_does_not_keep_its_frame_allocated() {
        let frame = Bytes::from(vec![1; 4_096]);
        let entry = RaftEntry {
            index: LogIndex(1),
            term: Term(1),
            kind: EntryKind::Normal,
            data: frame.slice(..16),
        };
        let message = append_into(AppendEntries {
            term: 1,
            previous: (0, 0),
            committed: 0,
            entries: vec![entry],
        });
        assert!(frame.is_unique());
        assert_eq!(message.entries[0].data, frame[..16]);
    }
}

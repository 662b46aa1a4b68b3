//! Tests of one replica with two scripted peers, and their shared fixture.

mod hostile_peers;
mod leader_contact;
mod leader_lease;
mod leader_stickiness;
mod memory;
mod rejections;
mod split_votes;
mod vote_persistence;

use std::sync::Arc;

use bytes::Bytes;
use synced_protocol::{
    bytes_io::Reader,
    id::{GroupId, ReplicaId, ServerId},
    store::{Members, StoredGroup},
    time::Micros,
};

use crate::{
    Consensus, GroupStatus, RaftConfig, RaftOutput,
    codec::{Header, Message, PEER_VERSION, PeerVersions, Preamble},
};

pub(crate) fn server(number: u16) -> ServerId {
    ServerId(number)
}

/// The store of a new group of three.
pub(crate) fn new_store() -> StoredGroup {
    let voters = (1..=3)
        .map(|number| ReplicaId::new(server(number), 0))
        .collect();
    let members = Members {
        voters,
        ..Members::default()
    };
    StoredGroup::new(GroupId(0), members)
}

/// Starts server 1, connected to the other two.
pub(crate) fn start(stored: StoredGroup) -> Consensus {
    start_at(stored, Micros::ZERO)
}

fn start_at(stored: StoredGroup, now: Micros) -> Consensus {
    let config = RaftConfig::new(ReplicaId::new(server(1), 0));
    let mut consensus = Consensus::new(config, now, vec![stored]).unwrap();
    for other in [2, 3] {
        consensus.peer_up(now, server(other));
    }
    consensus
}

/// Encodes a frame with one message. Sender and receiver are both in their first incarnation.
pub(crate) fn frame(message: &Message) -> Bytes {
    let mut bytes = Vec::new();
    Header {
        version: PEER_VERSION,
        from: 0,
        to: 0,
    }
    .put(&mut bytes);
    message.put(&mut bytes);
    bytes.into()
}

/// Decodes all messages of a frame or datagram.
pub(crate) fn decode_messages(bytes: &Bytes) -> Vec<Message> {
    let mut reader = Reader::new(bytes);
    let mut messages = Vec::new();
    if let Ok(Preamble::Messages(_)) = Preamble::read(&mut reader, PeerVersions::OURS) {
        while !reader.rest().is_empty() {
            messages.push(Message::read(&mut reader, bytes).unwrap());
        }
    }
    messages
}

/// Server 1, whose writes are stored at once. Methods return the messages that it sends.
pub(crate) struct TestReplica {
    pub(crate) consensus: Consensus,
    pub(crate) stored: StoredGroup,
}

impl TestReplica {
    pub(crate) fn start(now: Micros) -> Self {
        Self::restart(new_store(), now)
    }

    pub(crate) fn restart(stored: StoredGroup, now: Micros) -> Self {
        let mut replica = Self {
            consensus: start_at(stored.clone(), now),
            stored,
        };
        replica.run_outputs(now);
        replica
    }

    pub(crate) fn receive(&mut self, now: Micros, from: u16, message: &Message) -> Vec<Message> {
        let received = self.consensus.receive(now, server(from), frame(message));
        received.unwrap();
        self.run_outputs(now)
    }

    pub(crate) fn advance(&mut self, now: Micros) -> Vec<Message> {
        self.consensus.advance(now);
        self.run_outputs(now)
    }

    pub(crate) fn run_outputs(&mut self, now: Micros) -> Vec<Message> {
        let mut messages = Vec::new();
        while let Some(output) = self.consensus.poll_output() {
            match output {
                RaftOutput::Send { bytes, .. } => messages.extend(decode_messages(&bytes)),
                RaftOutput::Store(write) => {
                    let stored = &mut self.stored;
                    stored.entries.extend(write.entries);
                    stored.snapshot = write.snapshot.unwrap_or(Arc::clone(&stored.snapshot));
                    stored.hard_state = write.hard_state.unwrap_or(stored.hard_state);
                    self.consensus.stored(now, write.id);
                }
                RaftOutput::Connect { .. } => {}
            }
        }
        messages
    }

    pub(crate) fn status(&self) -> GroupStatus {
        self.consensus.status(GroupId(0)).unwrap()
    }
}

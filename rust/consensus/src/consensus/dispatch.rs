//! Decodes messages from peers and passes them to their groups.

use bytes::Bytes;
use synced_protocol::{
    bytes_io::Reader,
    error::DecodeError,
    id::{ReplicaId, ServerId},
};

use super::Consensus;
use crate::codec::{GroupMessage, Header, Message, Preamble};

impl Consensus {
    pub(super) fn read(&mut self, from: ServerId, bytes: &Bytes) -> Result<(), DecodeError> {
        let mut reader = Reader::new(bytes);
        let header = match Preamble::read(&mut reader, self.config.versions)? {
            Preamble::Hello(hello) => {
                self.peers.receive_hello(from, hello);
                return Ok(());
            }
            Preamble::Messages(header) => header,
        };
        if !self.is_for_this_incarnation(from, header) {
            self.stale_messages += 1;
            return Ok(());
        }
        let from = ReplicaId::new(from, header.from);
        while !reader.rest().is_empty() {
            let message = Message::read(&mut reader, bytes)?;
            self.dispatch(from, message);
        }
        Ok(())
    }

    /// Whether a message is addressed to this incarnation and comes from the sender's current
    /// incarnation.
    fn is_for_this_incarnation(&mut self, from: ServerId, header: Header) -> bool {
        header.to == self.config.replica.incarnation()
            && from != self.config.replica.server()
            && self.peers.observe_incarnation(from, header.from)
    }

    fn dispatch(&mut self, from: ReplicaId, message: Message) {
        match message {
            Message::Ping { sent_at, tick } => self.receive_ping(from.server(), sent_at, tick),
            Message::Pong {
                sent_at,
                stickiness,
                epoch,
            } => self.receive_pong(from.server(), sent_at, stickiness, epoch),
            Message::Group(id, message) => {
                self.observe_message(from.server(), id, &message);
                let is_request = matches!(
                    message,
                    GroupMessage::VoteRequest(_)
                        | GroupMessage::AppendEntries(_)
                        | GroupMessage::SnapshotOffer(_)
                );
                let received = self.with_group(id, |group, io| group.receive(io, from, message));
                if received.is_none() && is_request {
                    self.want(id);
                }
            }
            Message::Heartbeats(tick, heartbeats) => {
                let sent_at = heartbeats.sent_at;
                for heartbeat in heartbeats.heartbeats {
                    let received = self.with_group(heartbeat.group, |group, io| {
                        group.receive_heartbeat(io, from, sent_at, tick, heartbeat)
                    });
                    if received.is_none() {
                        self.want(heartbeat.group);
                    }
                }
            }
            // Reject responses that echo a send time in the future.
            Message::HeartbeatResponses(_, heartbeats) if heartbeats.sent_at > self.now => {
                self.rejected_messages += 1
            }
            Message::HeartbeatResponses(stickiness, heartbeats) => {
                let sent_at = heartbeats.sent_at;
                for heartbeat in heartbeats.heartbeats {
                    self.with_group(heartbeat.group, |group, io| {
                        group.receive_heartbeat_response(io, from, sent_at, stickiness, heartbeat)
                    });
                }
            }
        }
    }
}

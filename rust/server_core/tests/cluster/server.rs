//! A server that records its messages to peers, and checks its world against the other servers.

use std::{cell::RefCell, collections::BTreeMap, rc::Rc};

use bytes::Bytes;
use synced_protocol::{
    id::{LogIndex, ServerId},
    link::{Event, Logic, Output},
    peer::{PeerEvent, PeerLogic, PeerOutput},
    time::Micros,
};
use synced_server_core::Server;

/// The digest of the world at each log index, which must be the same on all servers.
pub type Digests = Rc<RefCell<BTreeMap<LogIndex, u64>>>;

pub struct TestServer {
    pub core: Server,
    /// All messages sent to peers since the start, with their receivers.
    pub sent: Vec<(ServerId, Bytes)>,
    /// `None` if the test makes worlds differ.
    pub digests: Option<Digests>,
    /// The messages of this kind are lost.
    pub lost_kind: Option<u8>,
    /// The received messages that contain this text are lost.
    pub lost_text: Option<&'static str>,
}

impl Logic for TestServer {
    fn handle(&mut self, now: Micros, event: Event) {
        self.core.handle(now, event);
    }

    fn poll_output(&mut self) -> Option<Output> {
        if let Some(digests) = &self.digests {
            let (index, digest) = (self.core.world().log_index(), self.core.world().digest());
            let expected = *digests.borrow_mut().entry(index).or_insert(digest);
            assert_eq!(digest, expected, "the worlds differ at {index}");
        }
        self.core.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.core.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        self.core.is_finished()
    }
}

impl PeerLogic for TestServer {
    fn handle_peer(&mut self, now: Micros, event: PeerEvent) {
        if let (
            PeerEvent::Frame { bytes, .. }
            | PeerEvent::Bulk { bytes, .. }
            | PeerEvent::Datagram { bytes, .. },
            Some(text),
        ) = (&event, self.lost_text)
            && bytes
                .windows(text.len())
                .any(|part| part == text.as_bytes())
        {
            return;
        }
        self.core.handle_peer(now, event);
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        let output = self.core.poll_peer_output()?;
        if let PeerOutput::Frame { server, bytes }
        | PeerOutput::Bulk { server, bytes }
        | PeerOutput::Datagram { server, bytes } = &output
        {
            if bytes.get(1).copied() == self.lost_kind {
                return self.poll_peer_output();
            }
            self.sent.push((*server, bytes.clone()));
        }
        Some(output)
    }
}

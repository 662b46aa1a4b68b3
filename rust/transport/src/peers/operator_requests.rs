//! Receives operators' requests and sends the responses.

use std::collections::BTreeMap;

use bytes::Bytes;
use quinn::{Connection, RecvStream, SendStream, VarInt};
use synced_protocol::peer::RequestId;
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinSet,
    time,
};

use super::event::{OperatorEvent, PeerConnectionEvent};
use crate::{
    connection::{event::ConnectionEvent, slots::ConnectionSlot},
    limits,
};

/// Serves an operator's requests until the connection ends. Each stream carries one request and its
/// response.
pub(super) async fn serve(
    connection: Connection,
    _slot: ConnectionSlot,
    events: mpsc::Sender<PeerConnectionEvent>,
) {
    let mut requests = JoinSet::new();
    loop {
        tokio::select! {
            biased;
            Some(_) = requests.join_next() => {}
            stream = connection.accept_bi() => match stream {
                Ok((send, receive)) => drop(requests.spawn(answer(send, receive, events.clone()))),
                Err(_) => return,
            },
        }
    }
}

/// Serves one request. Resets the stream if the logic does not respond in time.
async fn answer(
    mut send: SendStream,
    mut receive: RecvStream,
    events: mpsc::Sender<PeerConnectionEvent>,
) {
    let asked = forward(&mut receive, &events);
    match time::timeout(limits::OPERATOR_TIMEOUT, asked).await {
        Ok(Some(answer)) => {
            // Fails only if the operator has disconnected.
            let _ = send.write_all_chunks(&mut [answer]).await;
            let _ = send.finish();
            let _ = send.stopped().await;
        }
        _ => drop(send.reset(VarInt::from_u32(0))),
    }
}

async fn forward(
    receive: &mut RecvStream,
    events: &mpsc::Sender<PeerConnectionEvent>,
) -> Option<Bytes> {
    let request = receive
        .read_to_end(limits::OPERATOR_REQUEST_BYTES_MAX)
        .await
        .ok()?;
    let (response_sender, answer) = oneshot::channel();
    let asked = ConnectionEvent::Custom(OperatorEvent::Request(request.into(), response_sender));
    events.send(asked).await.ok()?;
    answer.await.ok()
}

/// Requests that the logic has not responded to yet.
#[derive(Debug, Default)]
pub(super) struct PendingRequests {
    last: u64,
    waiting: BTreeMap<RequestId, oneshot::Sender<Bytes>>,
}

impl PendingRequests {
    pub(super) fn insert(&mut self, response_sender: oneshot::Sender<Bytes>) -> RequestId {
        self.waiting.retain(|_, waiting| !waiting.is_closed());
        self.last += 1;
        let request = RequestId(self.last);
        self.waiting.insert(request, response_sender);
        request
    }

    pub(super) fn respond(&mut self, request: RequestId, answer: Bytes) {
        if let Some(waiting) = self.waiting.remove(&request) {
            // Fails only if the operator has disconnected.
            let _ = waiting.send(answer);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_of_disconnected_operators_are_removed() {
        let mut requests = PendingRequests::default();
        for _ in 0..3 {
            requests.insert(oneshot::channel().0);
        }
        assert_eq!(requests.waiting.len(), 1);
    }

    #[test]
    fn a_response_reaches_its_request() {
        let mut requests = PendingRequests::default();
        let [(first, mut at_first), (second, mut at_second)] = [(); 2].map(|()| oneshot::channel());
        let (first, second) = (requests.insert(first), requests.insert(second));
        requests.respond(second, Bytes::from_static(b"2"));
        requests.respond(second, Bytes::from_static(b"again"));
        requests.respond(first, Bytes::from_static(b"1"));
        assert_eq!(at_first.try_recv().unwrap(), "1");
        assert_eq!(at_second.try_recv().unwrap(), "2");
    }
}

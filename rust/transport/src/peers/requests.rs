//! Passes the operator's requests from other threads to the logic, and its responses back.

use std::{
    collections::BTreeMap,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use synced_protocol::peer::{PeerEvent, RequestId};
use tokio::sync::{mpsc, oneshot};

use crate::limits;

type Request = (Bytes, oneshot::Sender<Bytes>);

/// Sends requests to a cluster server's logic, from any thread.
#[derive(Debug, Clone)]
pub struct RequestSender(mpsc::Sender<Request>);

impl RequestSender {
    /// Causes a [`PeerEvent::Request`], and returns the logic's response, or `None` if the server
    /// has stopped. If the future is dropped while the request is queued, it is not executed.
    pub async fn ask(&self, request: Bytes) -> Option<Bytes> {
        let (sender, response) = oneshot::channel();
        self.0.send((request, sender)).await.ok()?;
        response.await.ok()
    }
}

/// The requests that the logic has not responded to yet.
#[derive(Debug)]
pub(crate) struct Requests {
    queue: mpsc::Receiver<Request>,
    last: u64,
    waiting: BTreeMap<RequestId, oneshot::Sender<Bytes>>,
}

impl Requests {
    pub(crate) fn new() -> (RequestSender, Self) {
        let (sender, queue) = mpsc::channel(limits::REQUESTS_QUEUED_MAX);
        let requests = Self {
            queue,
            last: 0,
            waiting: BTreeMap::new(),
        };
        (RequestSender(sender), requests)
    }

    /// Polls for a request. Returns `None` if no sender is left.
    pub(super) fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Option<PeerEvent>> {
        while let Some((bytes, sender)) = ready!(self.queue.poll_recv(cx)) {
            if !sender.is_closed() {
                self.waiting.retain(|_, waiting| !waiting.is_closed());
                self.last += 1;
                let request = RequestId(self.last);
                self.waiting.insert(request, sender);
                return Poll::Ready(Some(PeerEvent::Request { request, bytes }));
            }
        }
        Poll::Ready(None)
    }

    pub(super) fn respond(&mut self, request: RequestId, response: Bytes) {
        if let Some(waiting) = self.waiting.remove(&request) {
            // Fails only if the sender has given up.
            let _ = waiting.send(response);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn an_abandoned_request_is_not_executed_and_the_next_gets_its_response() {
        let (sender, mut requests) = Requests::new();
        assert_eq!(sender.ask("abandoned".into()).now_or_never(), None);
        let echo = async {
            if let Some(PeerEvent::Request { request, bytes }) =
                std::future::poll_fn(|cx| requests.poll_next(cx)).await
            {
                requests.respond(request, bytes);
            }
            drop(requests);
        };
        let (response, ()) = tokio::join!(sender.ask("wanted".into()), echo);
        assert_eq!(response.unwrap(), "wanted");
        assert_eq!(sender.ask("late".into()).await, None);
    }
}

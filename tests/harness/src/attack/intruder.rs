//! An attacking client that the server has admitted as a player.

use synced_protocol::{
    control,
    id::{ClientSeq, NodeId, PlayerId},
    intent,
    message::{ClientMessage, ServerMessage, Welcome},
    mutation::Transaction,
    update::Cause,
};
use tokio::{
    select,
    sync::{
        mpsc::{UnboundedSender, unbounded_channel},
        watch,
    },
};

use super::{ending::Ending, raw::RawClient};
use crate::{Failure, Outcome};

/// A player without the client's checks and rate limits. It reads everything that the server sends.
pub struct Intruder {
    raw: RawClient,
    welcome: Welcome,
    last_seq: ClientSeq,
    last_node_counter: u32,
    /// Receives the frames only while an answer is awaited. Decoding all would slow a flood down.
    listener: watch::Sender<Option<UnboundedSender<Vec<u8>>>>,
}

impl Intruder {
    /// Starts reading a connection on which nothing has been read since the welcome.
    #[must_use]
    pub fn new(mut raw: RawClient, welcome: Welcome) -> Self {
        let (listener, current) = watch::channel(None::<UnboundedSender<_>>);
        raw.listen(move |frame| {
            if let Some(listener) = &*current.borrow() {
                // Sending fails once the answer has been found.
                let _ = listener.send(frame);
            }
        });
        Self {
            raw,
            last_seq: welcome.last_seq,
            last_node_counter: welcome.last_spawn_counter,
            welcome,
            listener,
        }
    }

    /// The server's answer to the hello.
    #[must_use]
    pub const fn welcome(&self) -> &Welcome {
        &self.welcome
    }

    /// The id that the server has assigned.
    #[must_use]
    pub const fn player(&self) -> PlayerId {
        self.welcome.player
    }

    /// The connection, for anything other than a valid proposal.
    pub const fn raw(&mut self) -> &mut RawClient {
        &mut self.raw
    }

    /// Returns a valid id for the next node that the player spawns.
    pub const fn new_node(&mut self) -> NodeId {
        self.last_node_counter += 1;
        NodeId::spawned(self.player(), self.last_node_counter)
    }

    /// Returns the next proposal without sending it.
    pub fn proposal(&mut self, transaction: impl Into<Transaction>) -> ClientMessage {
        self.last_seq = self.last_seq.next();
        ClientMessage::Propose {
            seq: self.last_seq,
            transaction: transaction.into(),
        }
    }

    /// Sends a proposal, and does not wait for its answer.
    ///
    /// # Errors
    /// Fails if the connection has ended.
    pub async fn propose(&mut self, transaction: impl Into<Transaction>) -> Outcome {
        let proposal = self.proposal(transaction);
        self.raw.send(&proposal).await
    }

    /// Sends a proposal, and waits until the server answers it or closes the connection.
    ///
    /// # Errors
    /// Fails if a message cannot be decoded, or like [`RawClient::ending`].
    pub async fn request(&mut self, transaction: impl Into<Transaction>) -> Outcome<Ending> {
        let proposal = self.proposal(transaction);
        self.exchange(&proposal).await
    }

    /// Like [`request`](Self::request), for a report or the latest proposal.
    pub(super) async fn exchange(&mut self, message: &ClientMessage) -> Outcome<Ending> {
        let (listener, mut frames) = unbounded_channel();
        self.listener.send_replace(Some(listener));
        self.raw.send(message).await?;
        loop {
            let frame = select! {
                biased;
                Some(frame) = frames.recv() => frame,
                ending = self.raw.ending() => return ending,
            };
            if let Some(ending) = self.answer_in(control::decode(&frame).map_err(Failure::new)?) {
                return Ok(ending);
            }
        }
    }

    /// Leaves, and waits until the server has read everything or has ended the connection.
    pub async fn leave(mut self) {
        if self.raw.send(&ClientMessage::Leave).await.is_ok() {
            let _ = self.raw.ending().await;
        }
    }

    fn answer_in(&self, message: ServerMessage) -> Option<Ending> {
        let own = Cause::of(self.player(), self.last_seq);
        match message {
            ServerMessage::Rejected { seq, reason, .. } if seq == self.last_seq => {
                Some(Ending::Rejected(reason))
            }
            ServerMessage::Update(update) if update.cause == own => Some(Ending::Confirmed),
            ServerMessage::Outcome { seq, outcome } if seq == self.last_seq => {
                Some(match outcome {
                    intent::Outcome::Committed { .. } => Ending::Confirmed,
                    intent::Outcome::Aborted(abort) => Ending::Rejected(abort.reason),
                })
            }
            ServerMessage::Reported { outcome, .. } => Some(Ending::Reported(outcome)),
            _ => None,
        }
    }
}

//! An attacking client that the server has admitted as a player.

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    message::{ClientMessage, ServerMessage, Welcome},
    mutation::Transaction,
    update::Cause,
};
use tokio::sync::watch;

use super::{ending::Ending, raw::RawClient};
use crate::Outcome;

/// A player without the client's checks and rate limits. It reads everything that the server sends.
pub struct Intruder {
    raw: RawClient,
    welcome: Welcome,
    last_seq: ClientSeq,
    last_node_counter: u32,
    /// The answer to the newest proposal that has one.
    answer: watch::Receiver<(ClientSeq, Ending)>,
}

impl Intruder {
    /// Starts reading a connection on which nothing has been read since the welcome.
    #[must_use]
    pub fn new(mut raw: RawClient, welcome: Welcome) -> Self {
        let (sender, answer) = watch::channel((ClientSeq(0), Ending::Completed));
        let me = welcome.player;
        raw.listen(move |message| {
            // A rejection can overtake the confirmations of earlier proposals.
            if let Some(answer) = answer_in(message, me)
                && answer.0 > sender.borrow().0
            {
                sender.send_replace(answer);
            }
        });
        Self {
            raw,
            last_seq: welcome.last_seq,
            last_node_counter: welcome.last_spawn_counter,
            welcome,
            answer,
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

    /// Waits until the server answers the last proposal or closes the connection.
    ///
    /// # Errors
    /// Fails like [`RawClient::ending`].
    pub async fn answer(&mut self) -> Outcome<Ending> {
        let answer = self.answer.wait_for(|(seq, _)| *seq == self.last_seq).await;
        match answer.map(|answer| answer.1.clone()) {
            Ok(ending) => Ok(ending),
            Err(_) => self.raw.ending().await,
        }
    }

    /// Leaves, and waits until the server has read everything or has ended the connection.
    pub async fn leave(mut self) {
        if self.raw.send(&ClientMessage::Leave).await.is_ok() {
            let _ = self.raw.ending().await;
        }
    }
}

fn answer_in(message: ServerMessage, me: PlayerId) -> Option<(ClientSeq, Ending)> {
    match message {
        ServerMessage::Rejected { seq, reason, .. } => Some((seq, Ending::Rejected(reason))),
        ServerMessage::Update(update) => match update.cause {
            Cause::Proposal { player, seq } if player == me => Some((seq, Ending::Confirmed)),
            _ => None,
        },
        _ => None,
    }
}

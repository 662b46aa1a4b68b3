//! Forwards proposals to the leader, and repeats undecided ones to the next leader.

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{ClientSeq, PlayerId, ServerId},
    message::ClientMessage,
    mutation::{Rejection, Transaction},
    replica::{ForwardedProposal, LeaderRequest},
    time::Micros,
};

use crate::server::Server;

impl Server {
    /// Forwards a new proposal, and keeps its frame until it is decided.
    pub(crate) fn route_proposal(
        &mut self,
        now: Micros,
        (player, seq): (PlayerId, ClientSeq),
        transaction: Transaction,
        frame: Bytes,
    ) {
        if let Some(session) = self.sessions.get_mut(player) {
            let after = session.undecided.submit(seq, frame);
            let proposal = ForwardedProposal {
                player,
                seq,
                after,
                transaction,
            };
            self.ask_leader(now, LeaderRequest::Propose(proposal));
        }
    }

    /// Sends the leader all undecided proposals again.
    pub(crate) fn repeat_proposals(&mut self, now: Micros) {
        let mut proposals = Vec::new();
        for (player, session) in self.sessions.iter_mut() {
            for again in session.undecided.resubmit() {
                if let Ok(ClientMessage::Propose { seq, transaction }) =
                    control::decode(&again.frame)
                {
                    proposals.push(ForwardedProposal {
                        player,
                        seq,
                        after: again.after,
                        transaction,
                    });
                }
            }
        }
        for proposal in proposals {
            self.ask_leader(now, LeaderRequest::Propose(proposal));
        }
    }

    /// Whether a refusal counts. The proposal may have been sent to another leader since.
    pub(crate) fn is_refusal_final(
        &self,
        from: ServerId,
        (player, seq): (PlayerId, ClientSeq),
        reason: Rejection,
    ) -> bool {
        self.log.leader == Some(from)
            && self.sessions.get(player).is_some_and(|session| {
                reason != Rejection::TooMany || session.undecided.contains(seq)
            })
    }
}

//! Collects the votes on the transactions of this room's players, and spreads their outcomes.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{ClientSeq, GroupId, NodeId, PlayerId},
    intent::{
        Abort, Intent, IntentCopy, MessageBody, Outcome, Record, RoomRole, TransactionId, Vote,
    },
    mutation::{Limit, Rejection},
    room::RoomRefusal,
    room_part::RoomFault,
    time::Micros,
};
use synced_world::Intents;

use super::{Obstacle, REPEAT_INTERVAL};
use crate::{
    cluster::outbox::Route,
    config::CommitProtocol,
    room::{
        context::{LeaderContext, append_record},
        log::AppendError,
    },
};

/// The number of transactions that one record forgets.
const FORGET_BATCH: usize = 1_024;

/// The state of one term. The next leader rebuilds it from the log, and asks for the votes again.
#[derive(Debug, Default)]
pub(in crate::room) struct Coordinator {
    /// The transactions whose outcome is not committed in this room.
    undecided: BTreeMap<TransactionId, Ballot>,
    /// The committed transactions, with the participants that have not answered, and the time of
    /// the next reminder.
    unresolved: BTreeMap<TransactionId, (Vec<GroupId>, Micros)>,
    /// The proposals whose players can be told of a commit.
    decided: Vec<(PlayerId, ClientSeq)>,
}

#[derive(Debug)]
struct Ballot {
    proposal: (PlayerId, ClientSeq),
    votes: Vec<RoomVote>,
    /// Whether the outcome is appended.
    is_closed: bool,
    repeat_at: Micros,
}

#[derive(Debug)]
struct RoomVote {
    room: GroupId,
    /// The position of the room's part in the proposal.
    index: u8,
    /// The ids of the transferred scenes, once the room has voted yes.
    arrived: Option<Vec<NodeId>>,
    copies: Vec<IntentCopy>,
}

impl Ballot {
    /// Returns `None` for the intent of a participant.
    fn new(intent: &Intent, repeat_at: Micros) -> Option<Self> {
        let RoomRole::Home { seq, parts } = &intent.role else {
            return None;
        };
        let votes = parts.iter().map(|part| RoomVote {
            room: part.room,
            index: part.index,
            arrived: None,
            copies: Vec::new(),
        });
        Some(Self {
            proposal: (intent.part.rights.player, *seq),
            votes: votes.collect(),
            is_closed: false,
            repeat_at,
        })
    }

    fn missing(&self) -> impl Iterator<Item = &RoomVote> {
        self.votes.iter().filter(|vote| vote.arrived.is_none())
    }

    /// Asks the participants that have not voted.
    fn ask(&mut self, id: TransactionId, route: Route, context: &mut LeaderContext<'_, '_>) {
        self.repeat_at = context.io.now + REPEAT_INTERVAL;
        let Some(
            intent @ Intent {
                role: RoomRole::Home { parts, .. },
                ..
            },
        ) = context.log.latest_world(context.world).intents().get(id)
        else {
            return;
        };
        for (part, _) in parts
            .iter()
            .zip(&self.votes)
            .filter(|(_, vote)| vote.arrived.is_none())
        {
            let body = MessageBody::Prepare {
                part: Box::new(part.clone()),
                rooms: intent.participants(),
            };
            context.io.cluster.send_to_room(part.room, route, id, body);
        }
    }

    fn close(&mut self, id: TransactionId, outcome: Outcome, context: &mut LeaderContext<'_, '_>) {
        self.is_closed = true;
        append_record(Record::Resolve { id, outcome }, context);
    }

    /// Returns the reason to abort without a vote for no, if there is one.
    ///
    /// An earlier leader may have seen all votes and told the player. Only the leader that began
    /// the transaction knows that this has not happened, so only it may give up at the deadline.
    fn reason_to_give_up(
        &self,
        id: TransactionId,
        context: &LeaderContext<'_, '_>,
    ) -> Option<Abort> {
        let abort = |vote: Option<&RoomVote>, fault| Abort {
            part: vote.map(|vote| vote.index),
            reason: Rejection::Room(fault),
        };
        if let Some(closed) = self
            .missing()
            .find(|vote| context.io.directory.state().was_removed(vote.room))
        {
            return Some(abort(Some(closed), RoomFault::Refused(RoomRefusal::Closed)));
        }
        let gives_up = if id.term == context.io.cluster.membership().term() {
            context.session_time() > id.deadline()
        } else {
            context.io.config.rooms.commit_protocol == CommitProtocol::TwoPhase
        };
        gives_up.then(|| abort(self.missing().next(), RoomFault::Unavailable))
    }
}

impl Coordinator {
    pub(in crate::room) fn new(intents: &Intents) -> Self {
        Self {
            undecided: intents
                .open()
                .filter_map(|intent| Some((intent.id, Ballot::new(intent, Micros::ZERO)?)))
                .collect(),
            unresolved: intents
                .committed()
                .map(|(id, rooms)| (id, (rooms.to_vec(), Micros::ZERO)))
                .collect(),
            ..Self::default()
        }
    }

    pub(in crate::room) fn is_idle(&self) -> bool {
        self.undecided.is_empty() && self.unresolved.is_empty()
    }

    pub(in crate::room) fn poll_decided(&mut self) -> Option<(PlayerId, ClientSeq)> {
        self.decided.pop()
    }

    /// Appends the home's intent, and asks the participants without waiting for its commit.
    pub(in crate::room) fn begin(
        &mut self,
        intent: Intent,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<(), Obstacle<Abort>> {
        let (id, ballot) = (intent.id, Ballot::new(&intent, Micros::ZERO));
        context
            .log
            .append_intent(intent, context.world, context.io)
            .map_err(|error| match error {
                AppendError::Busy => Obstacle::Wait(None),
                AppendError::TooLarge => Obstacle::Refused(Abort {
                    part: None,
                    reason: Rejection::TooLarge(Limit::MutationBytes),
                }),
            })?;
        // If the home's part fails, its record aborts the transaction by itself.
        if let Some(mut ballot) = ballot.filter(|_| context.latest().intents().get(id).is_some()) {
            ballot.ask(id, Route::Leader, context);
            self.undecided.insert(id, ballot);
        }
        Ok(())
    }

    pub(in crate::room) fn on_vote(
        &mut self,
        id: TransactionId,
        from: GroupId,
        vote: Vote,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let Some(ballot) = self
            .undecided
            .get_mut(&id)
            .filter(|ballot| !ballot.is_closed)
        else {
            return;
        };
        let Some(room) = ballot.votes.iter_mut().find(|room| room.room == from) else {
            return;
        };
        match vote {
            Vote::Yes(arrived) => {
                room.arrived = Some(arrived);
                self.commit_if_complete(id, context);
            }
            Vote::No(reason) => {
                let part = Some(room.index);
                ballot.close(id, Outcome::Aborted(Abort { part, reason }), context);
            }
        }
    }

    /// Counts a voter that holds a participant's intent.
    pub(in crate::room) fn on_stored(
        &mut self,
        id: TransactionId,
        from: GroupId,
        copy: IntentCopy,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let room = self
            .undecided
            .get_mut(&id)
            .and_then(|ballot| ballot.votes.iter_mut().find(|room| room.room == from));
        let Some(room) = room.filter(|room| !room.copies.contains(&copy)) else {
            return;
        };
        let others = room
            .copies
            .iter()
            .filter(|other| (other.term, other.index) == (copy.term, copy.index))
            .count();
        if others + 1 >= usize::from(copy.quorum) {
            self.on_vote(id, from, Vote::Yes(copy.arrived), context);
        } else {
            room.copies.push(copy);
        }
    }

    /// Commits a transaction if every intent has its quorum, that of this room included.
    pub(in crate::room) fn commit_if_complete(
        &mut self,
        id: TransactionId,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let is_complete = |ballot: &&mut Ballot| {
            !ballot.is_closed
                && ballot.missing().next().is_none()
                && context.world.intents().get(id).is_some()
        };
        if let Some(ballot) = self.undecided.get_mut(&id).filter(is_complete) {
            if context.io.config.rooms.commit_protocol == CommitProtocol::Parallel {
                self.decided.push(ballot.proposal);
            }
            let arrived = ballot
                .votes
                .iter()
                .filter_map(|vote| vote.arrived.as_ref())
                .flatten()
                .copied()
                .collect();
            ballot.close(id, Outcome::Committed { arrived }, context);
        }
    }

    /// Tells the participants of an outcome that this room has committed to its log.
    pub(in crate::room) fn on_resolved(
        &mut self,
        id: TransactionId,
        is_committed: bool,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let Some(ballot) = self.undecided.remove(&id) else {
            return;
        };
        let rooms: Vec<_> = ballot.votes.iter().map(|vote| vote.room).collect();
        for &room in &rooms {
            context.io.cluster.send_to_room(
                room,
                Route::Leader,
                id,
                MessageBody::Resolve { is_committed },
            );
        }
        if is_committed && context.io.config.rooms.commit_protocol == CommitProtocol::TwoPhase {
            self.decided.push(ballot.proposal);
        }
        if is_committed && !rooms.is_empty() {
            self.unresolved
                .insert(id, (rooms, context.io.now + REPEAT_INTERVAL));
        }
    }

    pub(in crate::room) fn on_participant_resolved(&mut self, id: TransactionId, from: GroupId) {
        if let Some((rooms, _)) = self.unresolved.get_mut(&id) {
            rooms.retain(|room| *room != from);
        }
    }

    /// Answers a participant. A transaction of which the home has no record is aborted, unless a
    /// later leader has begun it: the home forgets a commit only after all have resolved it.
    pub(in crate::room) fn on_inquiry(
        &self,
        id: TransactionId,
        from: GroupId,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if !self.undecided.contains_key(&id) && id.term <= context.io.cluster.membership().term() {
            let is_committed = context.world.intents().is_committed(id);
            context.io.cluster.send_to_room(
                from,
                Route::Leader,
                id,
                MessageBody::Resolve { is_committed },
            );
        }
    }

    /// Repeats unanswered messages, gives up on late votes, and forgets finished transactions.
    pub(in crate::room) fn run_timers(&mut self, context: &mut LeaderContext<'_, '_>) {
        let (now, mut complete) = (context.io.now, Vec::new());
        for (&id, ballot) in self
            .undecided
            .iter_mut()
            .filter(|(_, ballot)| !ballot.is_closed)
        {
            if let Some(abort) = ballot.reason_to_give_up(id, context) {
                ballot.close(id, Outcome::Aborted(abort), context);
            } else if ballot.votes.is_empty() {
                complete.push(id);
            } else if ballot.repeat_at <= now {
                ballot.ask(id, Route::AnyMember, context);
            }
        }
        for id in complete {
            self.commit_if_complete(id, context);
        }
        let mut forgettable = Vec::new();
        self.unresolved.retain(|&id, (rooms, repeat_at)| {
            if *repeat_at <= now {
                *repeat_at = now + REPEAT_INTERVAL;
                rooms.retain(|room| !context.io.directory.state().was_removed(*room));
                for &room in &*rooms {
                    context.io.cluster.send_to_room(
                        room,
                        Route::AnyMember,
                        id,
                        MessageBody::Resolve { is_committed: true },
                    );
                }
            }
            forgettable.extend(rooms.is_empty().then_some(id));
            !rooms.is_empty()
        });
        for ids in forgettable.chunks(FORGET_BATCH) {
            append_record(Record::Forget(ids.to_vec()), context);
        }
    }
}

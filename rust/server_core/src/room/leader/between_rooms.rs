//! The leader's decisions that concern other rooms: their messages, and the requests that wait for
//! the locks of their transactions.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId, ServerId},
    intent::{
        Abort, Intent, MessageBody, Outcome, Record, Rights, TransactionId, TransactionMessage,
    },
    limits::LOCK_WAIT_MAX,
    message::{Change, Commit, NetworkHash},
    mutation::{Rejection, Transaction},
    replica::LeaderReply,
    room_part::RoomFault,
    time::Micros,
};
use synced_world::{Blocker, World};

use super::{
    LeaderState,
    waiting::{Request, Waiter},
};
use crate::{
    cluster::outbox::Route,
    config::JOIN_WAIT_MAX,
    gateway::ledger::price,
    room::{
        context::{LeaderContext, append, append_record, metered},
        io::network_of,
        log::receipts::EditReceipt,
        player_data::mirror,
        rules::Trigger,
        tally::reserve_part,
        transactions::{
            Obstacle,
            participant::{self, VoteRequest},
            proposal,
        },
    },
    stored_data::OperatorEdit,
};

/// The interval at which a leader with transactions or waiting requests looks at their timeouts.
const REVIEW_INTERVAL: Micros = Micros::from_millis(50);
/// A participant stops waiting this long before the deadline, so that its reason arrives in time.
const VOTE_MARGIN: Micros = Micros::from_millis(250);
/// How long a room that is about to close refuses intents.
const SEAL_TIME: Micros = Micros::from_secs(4);
/// The number of requests to yield that are remembered. One can overtake its transaction.
const YIELDS_MAX: usize = 64;

// Messages and commits.
impl LeaderState {
    pub(in crate::room) fn on_transaction_message(
        &mut self,
        message: TransactionMessage,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let TransactionMessage {
            id,
            from,
            reply_to,
            body,
        } = message;
        match body {
            MessageBody::Prepare { part, rooms } => match self.waiting.vote_request(id) {
                Some(waiter) => {
                    if let Some(holder) = waiter.holder() {
                        participant::ask_to_yield(id, holder, context);
                    }
                }
                None => {
                    let time_left = id.deadline().since(context.session_time() + VOTE_MARGIN);
                    self.submit(
                        Request::Vote(VoteRequest {
                            id,
                            coordinator: reply_to,
                            part,
                            rooms,
                        }),
                        time_left,
                        context,
                    );
                }
            },
            MessageBody::Resolve { is_committed } => {
                self.waiting.drop_vote_request(id);
                if is_committed {
                    participant::commit(id, context);
                } else {
                    participant::abort(id, context);
                }
            }
            MessageBody::Yield if self.waiting.drop_vote_request(id) => append_record(
                Record::Prevent {
                    id,
                    reason: Rejection::Room(RoomFault::Conflict),
                },
                context,
            ),
            MessageBody::Yield => {
                self.yielding.truncate(YIELDS_MAX);
                self.yielding.push_front(id);
            }
            MessageBody::Vote(vote) => self.coordinator.on_vote(id, from, vote, context),
            MessageBody::Stored(copy) => self.coordinator.on_stored(id, from, copy, context),
            MessageBody::Resolved => self.coordinator.on_participant_resolved(id, from),
            MessageBody::Inquire => self.coordinator.on_inquiry(id, from, context),
            MessageBody::Watch(section) => self.watchers.add((from, reply_to), *section, context),
            MessageBody::Section(values) => self.mirrors.on_values(*values, context),
            MessageBody::Appended(_) => {}
        }
        self.continue_transactions(context);
    }

    /// Takes the step that follows a committed record.
    pub(in crate::room) fn on_record(
        &mut self,
        record: &Record,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let own = context.io.cluster.id();
        match *record {
            Record::Prepare(Intent { id, .. }) if id.home == own => {
                self.coordinator.commit_if_complete(id, context)
            }
            Record::Prepare(Intent { id, .. }) | Record::Prevent { id, .. } => {
                _ = participant::send_vote(id, context)
            }
            Record::Resolve { id, ref outcome } => {
                let is_committed = matches!(outcome, Outcome::Committed { .. });
                if let Some(request) = self.reactions.remove(&id)
                    && let Outcome::Aborted(abort) = outcome
                    && abort.reason == Rejection::Room(RoomFault::Conflict)
                {
                    let (blocker, until) = (None, context.io.now + LOCK_WAIT_MAX);
                    self.wait(
                        Waiter {
                            request,
                            blocker,
                            until,
                        },
                        context,
                    );
                }
                if id.home == own {
                    self.coordinator.on_resolved(id, is_committed, context);
                } else if is_committed {
                    context.io.cluster.send_to_room(
                        id.home,
                        Route::Leader,
                        id,
                        MessageBody::Resolved,
                    );
                    self.claim_reservations(context);
                }
            }
            Record::Refuse { .. } | Record::Forget(_) | Record::Claim(_) | Record::Seal(_) => {}
        }
        self.continue_transactions(context);
    }

    /// Repeats the messages and ends the waits that are due.
    pub(super) fn review_transactions(&mut self, context: &mut LeaderContext<'_, '_>) {
        if self.review_at.take_if(|at| *at <= context.io.now).is_some() {
            context.log.speculate(context.world, context.io);
            self.coordinator.run_timers(context);
            participant::inquire(context);
            self.claim_reservations(context);
            self.retry_waiting(context);
            self.continue_transactions(context);
        }
    }

    /// Reports new decisions, and tries the requests whose locks were released.
    fn continue_transactions(&mut self, context: &mut LeaderContext<'_, '_>) {
        while let Some((player, seq)) = self.coordinator.poll_decided() {
            if let Some(server) = self.registry.server_of(player) {
                self.reply(server, LeaderReply::Decided { player, seq }, context.io);
            }
        }
        if self
            .waiting
            .holders()
            .any(|holder| context.latest().intents().get(holder).is_none())
        {
            self.retry_waiting(context);
        }
        self.schedule_review(context);
    }

    fn retry_waiting(&mut self, context: &mut LeaderContext<'_, '_>) {
        for (waiter, bytes) in self.waiting.take() {
            let is_held = context.io.now < waiter.until
                && waiter
                    .holder()
                    .is_some_and(|holder| context.latest().intents().get(holder).is_some());
            if let Some(waiter) = if is_held {
                Some(waiter)
            } else {
                self.attempt(waiter, context)
            } {
                self.waiting.push_charged(waiter, bytes);
            }
        }
    }

    pub(super) fn schedule_review(&mut self, context: &LeaderContext<'_, '_>) {
        if !(self.coordinator.is_idle()
            && self.waiting.is_empty()
            && context.latest().intents().is_idle())
        {
            self.review_at
                .get_or_insert(context.io.now + REVIEW_INTERVAL);
        }
    }

    /// Gives the players who have joined the nodes that are reserved for them.
    pub(super) fn claim_reservations(&self, context: &mut LeaderContext<'_, '_>) {
        let reservations = context
            .latest()
            .intents()
            .reservations(context.session_time());
        let players: Vec<_> = reservations
            .filter_map(|reservation| self.registry.find_identity(reservation.identity))
            .collect();
        for (player, _) in players {
            append_record(Record::Claim(player), context);
        }
    }

    /// Stops the room from taking part in new transactions. Returns the end of the seal if the
    /// room can be closed.
    pub(in crate::room) fn seal(&mut self, context: &mut LeaderContext<'_, '_>) -> Option<Micros> {
        let (now, half) = (context.session_time(), Micros(SEAL_TIME.0 / 2));
        if self.sealed_until < now + half {
            self.sealed_until = now + SEAL_TIME;
            append_record(Record::Seal(self.sealed_until), context);
        }
        let intents = context.world.intents();
        Some(intents.sealed_until()).filter(|until| intents.is_idle() && now < *until)
    }
}

// Requests that may have to wait.
impl LeaderState {
    /// Appends the transactions of an update, each once its nodes are free.
    pub(in crate::room) fn append_as_server(
        &mut self,
        transactions: impl IntoIterator<Item = Transaction>,
        context: &mut LeaderContext<'_, '_>,
    ) {
        for transaction in transactions {
            self.submit(Request::Server(transaction), Micros::ZERO, context);
        }
    }

    /// Appends an operator's edit once its nodes are free, unless it is waiting already.
    pub(in crate::room) fn submit_edit(
        &mut self,
        key: ClientSeq,
        edit: OperatorEdit,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if !self
            .waiting
            .has(|request| matches!(request, Request::Edit(other, _) if *other == key))
        {
            self.submit(Request::Edit(key, edit), LOCK_WAIT_MAX, context);
        }
    }

    /// Appends the reactions of the game's rules to the transactions that were just appended.
    pub(in crate::room) fn react_to_accepted(&mut self, context: &mut LeaderContext<'_, '_>) {
        while let Some(Commit { log_index, entry }) = context.log.pop_accepted() {
            if let Change::Transaction {
                player,
                transaction,
                ..
            } = entry.change
            {
                let author = Rights {
                    player,
                    ..Rights::default()
                };
                self.react(
                    &author,
                    &transaction,
                    Trigger::Commit(log_index, entry.hlc),
                    context,
                );
            }
        }
    }

    /// Appends the reactions of the game's rules to a transaction in the log.
    pub(in crate::room) fn react(
        &mut self,
        author: &Rights,
        transaction: &Transaction,
        trigger: Trigger,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if let Err(blocker) = self.attempt_reaction(author, transaction, trigger, context) {
            self.wait(
                Waiter {
                    request: Request::Reaction(author.clone(), transaction.clone(), trigger),
                    blocker,
                    until: context.io.now + LOCK_WAIT_MAX,
                },
                context,
            );
        }
    }

    /// A departure is not repeated, so it must not enter the log while it needs a locked node.
    /// It also follows the player's proposals.
    pub(super) fn check_departure(
        &self,
        player: PlayerId,
        context: &LeaderContext<'_, '_>,
    ) -> Result<(), Option<Blocker>> {
        // A queued change could still give the player a locked node.
        let is_certain = context.log.queued() == 0 || !context.latest().intents().has_locks();
        match context.latest().blocker_of_departure(player) {
            None if is_certain && !self.waiting.has_proposals_of(player) => Ok(()),
            blocker => Err(blocker),
        }
    }

    pub(super) fn defer_departure(
        &mut self,
        player: PlayerId,
        context: &mut LeaderContext<'_, '_>,
    ) {
        self.registry.schedule_departure(player, context.io.now);
        if !self
            .waiting
            .has(|request| matches!(request, Request::Departure(other) if *other == player))
        {
            self.submit(Request::Departure(player), Micros::ZERO, context);
        }
    }

    /// Appends the periodic changes of the game's rules.
    pub(in crate::room) fn tick_rules(&mut self, context: &mut LeaderContext<'_, '_>) {
        if !self.waiting.has(|request| matches!(request, Request::Tick)) {
            self.submit(Request::Tick, Micros::ZERO, context);
        }
    }

    /// Handles a request now, or lets it wait for at most `time`. The server's own requests wait
    /// for as long as it takes.
    pub(super) fn submit(
        &mut self,
        request: Request,
        time: Micros,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if let Some(waiter) = self.attempt(
            Waiter {
                request,
                blocker: None,
                until: context.io.now + time,
            },
            context,
        ) {
            self.wait(waiter, context);
        }
        self.schedule_review(context);
    }

    fn wait(&mut self, waiter: Waiter, context: &mut LeaderContext<'_, '_>) {
        match waiter.request {
            ref request if self.waiting.has_space_for(request) => self.waiting.push(waiter),
            Request::Proposal {
                from, player, seq, ..
            } => self.refuse(from, player, seq, Rejection::TooMany, context),
            Request::Vote(VoteRequest { id, .. }) => append_record(
                Record::Prevent {
                    id,
                    reason: Rejection::TooMany,
                },
                context,
            ),
            Request::Join(from, request) => self.decide(from, request, context),
            Request::Departure(_) => self.waiting.push(waiter),
            // The operator's request is repeated.
            Request::Edit(..) => {}
            Request::Server(_) | Request::Reaction(..) | Request::Tick => tracing::warn!(
                "a change by the server was dropped, because too many changes wait for locked nodes"
            ),
        }
        self.schedule_review(context);
    }

    /// Tries a request. Returns it if it must go on waiting.
    fn attempt(
        &mut self,
        Waiter {
            mut request, until, ..
        }: Waiter,
        context: &mut LeaderContext<'_, '_>,
    ) -> Option<Waiter> {
        let may_wait = context.io.now < until;
        let (network, effort) = (payer_of(&request, context.world), context.latest().effort());
        let attempted = metered(context, network, |context| match &mut request {
            Request::Proposal {
                from,
                player,
                seq,
                transaction,
            } => self.attempt_proposal(*from, *player, *seq, transaction, may_wait, context),
            Request::Vote(request) => self.attempt_vote(request, may_wait, context),
            Request::Join(from, join) => {
                let order = if may_wait {
                    check_order(join.seen(), context)
                } else {
                    Ok(())
                };
                order.map(|()| self.decide(*from, join.clone(), context))
            }
            // The player has come back.
            Request::Departure(player) if !self.registry.is_overdue(*player, context.io.now) => {
                Ok(())
            }
            Request::Departure(player) => self
                .check_departure(*player, context)
                .map(|()| self.remove_if_disconnected(*player, context)),
            Request::Server(transaction) => {
                append_unless_locked(vec![transaction.clone()], ClientSeq::default(), context)
            }
            Request::Edit(key, edit) if may_wait => append_edit(*key, edit, context),
            // An edit must not take effect long after the operator has given up.
            Request::Edit(..) => Ok(()),
            Request::Reaction(author, transaction, trigger) => {
                self.attempt_reaction(author, transaction, *trigger, context)
            }
            Request::Tick => {
                let session_time = context.session_time();
                let actions = context
                    .rules
                    .tick(context.log.latest_world(context.world), session_time);
                self.append_for_rules(actions, context).map(drop)
            }
        });
        let work = price::effort(effort, context.latest().effort());
        context
            .io
            .gateway
            .ledger()
            .charge(context.io.now, network, work);
        let blocker = attempted.err()?;
        // A request without a deadline is tried again once its lock is released.
        let until = if may_wait {
            until
        } else {
            context.io.now + LOCK_WAIT_MAX
        };
        Some(Waiter {
            request,
            blocker,
            until,
        })
    }

    fn attempt_reaction(
        &mut self,
        author: &Rights,
        transaction: &Transaction,
        trigger: Trigger,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<(), Option<Blocker>> {
        let changes = reactions(author, transaction, trigger, context);
        if let Some(id) = self.append_for_rules(changes, context)? {
            self.reactions.insert(
                id,
                Request::Reaction(author.clone(), transaction.clone(), trigger),
            );
        }
        Ok(())
    }

    /// Appends the changes that the game's rules have just computed, or none of them.
    fn append_for_rules(
        &mut self,
        changes: Vec<Transaction>,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<Option<TransactionId>, Option<Blocker>> {
        if !changes.iter().any(Transaction::is_between_rooms) {
            return append_unless_locked(changes, ClientSeq::default(), context).map(|()| None);
        }
        // The locks of one mod's intent would reject the changes of the next.
        let steps = changes
            .into_iter()
            .flat_map(|change| change.steps)
            .collect();
        let transaction = Transaction {
            guards: Vec::new(),
            steps,
        };
        if !context.log.speculate(context.world, context.io) {
            return Err(None);
        }
        match blocker(PlayerId::SERVER, &transaction, context) {
            None => self.begin_for_rules(transaction, context),
            blocker => Err(blocker),
        }
    }

    fn attempt_proposal(
        &mut self,
        from: ServerId,
        player: PlayerId,
        seq: ClientSeq,
        transaction: &mut Transaction,
        may_wait: bool,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<(), Option<Blocker>> {
        // A player's proposals enter the log in their order.
        if self.waiting.has_proposals_of(player) {
            return Err(None);
        }
        if self
            .sequences
            .get(&player)
            .is_none_or(|sequence| seq <= sequence.appended)
        {
            return Ok(());
        }
        if !transaction.is_between_rooms() {
            return self.attempt_in_room(from, player, seq, transaction, may_wait, context);
        }
        let begun =
            proposal::intent_for(player, seq, transaction, self.waiting.contested(), context)
                .and_then(|intent| {
                    reserve_part(&intent.part, context)
                        .map_err(|reason| Abort { part: None, reason })?;
                    self.coordinator.begin(intent, context)
                });
        let abort = match begun {
            Ok(()) => None,
            Err(Obstacle::Wait(blocker)) if waits_for(blocker, may_wait) => {
                return Err(blocker);
            }
            Err(Obstacle::Wait(blocker)) => Some(Abort {
                part: None,
                reason: reason_for_timeout(blocker),
            }),
            Err(Obstacle::Refused(abort)) => Some(abort),
        };
        let network = network_of(context.world, player);
        context
            .io
            .gateway
            .ledger()
            .charge(context.io.now, network, price::COORDINATION);
        // The log keeps one transaction per player, which must remain the undecided one.
        if let Some(abort) = abort
            && matches!(context.latest().intents().last_of(player), Some((_, None)))
        {
            self.refuse(from, player, seq, abort.reason, context);
            return Ok(());
        }
        if let Some(abort) = abort {
            append_record(Record::Refuse { player, seq, abort }, context);
        }
        self.mark_appended(player, seq);
        Ok(())
    }

    /// Attempts a proposal that concerns only this room.
    fn attempt_in_room(
        &mut self,
        from: ServerId,
        player: PlayerId,
        seq: ClientSeq,
        transaction: &mut Transaction,
        may_wait: bool,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<(), Option<Blocker>> {
        // A sum or a merge is valid only if no queued change precedes it.
        if transaction.reads_latest() && !context.log.speculate(context.world, context.io) {
            if may_wait {
                return Err(None);
            }
            self.refuse(from, player, seq, Rejection::TooMany, context);
            return Ok(());
        }
        match blocker(player, transaction, context) {
            blocker @ Some(_) if waits_for(blocker, may_wait) => return Err(blocker),
            Some(blocker) => {
                self.refuse(from, player, seq, Rejection::Locked(blocker.node), context)
            }
            None => self.admit(from, player, seq, std::mem::take(transaction), context),
        }
        Ok(())
    }

    fn attempt_vote(
        &self,
        request: &VoteRequest,
        may_wait: bool,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<(), Option<Blocker>> {
        let (id, part) = (request.id, &request.part);
        let is_present = part
            .follower()
            .is_some_and(|identity| self.registry.find_identity(identity).is_some());
        let seats_left = self.seats_left(part.follower(), context).checked_sub(1);
        let has_slot = is_present
            || seats_left.is_some_and(|left| {
                part.follower().is_none()
                    || self.is_fair(part.rights.network, part.follower(), left, context)
            });
        let reason =
            match participant::prepare(request, has_slot, self.waiting.contested(), context) {
                Ok(()) => return Ok(()),
                Err(Obstacle::Wait(Some(Blocker {
                    holder: Some(_), ..
                }))) if self.yielding.contains(&id) => Rejection::Room(RoomFault::Conflict),
                Err(Obstacle::Wait(blocker)) if waits_for(blocker, may_wait) => {
                    if let Some(holder) = blocker.and_then(|blocker| blocker.holder) {
                        participant::ask_to_yield(id, holder, context);
                    }
                    return Err(blocker);
                }
                Err(Obstacle::Wait(blocker)) => reason_for_timeout(blocker),
                Err(Obstacle::Refused(reason)) => reason,
            };
        append_record(Record::Prevent { id, reason }, context);
        Ok(())
    }
}

/// Returns the network that pays for each attempt at a request.
fn payer_of(request: &Request, world: &World) -> NetworkHash {
    match request {
        Request::Proposal { player, .. } | Request::Departure(player) => network_of(world, *player),
        Request::Reaction(author, ..) => network_of(world, author.player),
        Request::Vote(request) => request.part.rights.network,
        _ => NetworkHash::UNKNOWN,
    }
}

/// Whether a player's request waits. It never waits for a reservation, because another player
/// decides how long that lasts and could prolong other locks with it.
fn waits_for(blocker: Option<Blocker>, may_wait: bool) -> bool {
    may_wait && blocker.is_none_or(|blocker| blocker.holder.is_some())
}

fn reason_for_timeout(blocker: Option<Blocker>) -> Rejection {
    blocker.map_or(Rejection::Room(RoomFault::Unavailable), |blocker| {
        Rejection::Locked(blocker.node)
    })
}

/// Returns the lock that a transaction in this room has to wait for.
fn blocker(
    player: PlayerId,
    transaction: &Transaction,
    context: &mut LeaderContext<'_, '_>,
) -> Option<Blocker> {
    let session_time = context.session_time();
    context
        .log
        .speculative_world()?
        .blocker(session_time, player, transaction)
}

fn reactions(
    author: &Rights,
    transaction: &Transaction,
    trigger: Trigger,
    context: &mut LeaderContext<'_, '_>,
) -> Vec<Transaction> {
    if mirror::is_opening(transaction) {
        return Vec::new();
    }
    let now = context.io.now;
    let mut react = |world: &World| {
        context
            .rules
            .react(now, world, author.player, transaction, trigger)
    };
    match context.log.speculative_world() {
        Some(world) if author.player == PlayerId::VISITOR => world.with_visitor(author, react),
        Some(world) => react(world),
        None => react(context.world),
    }
}

fn append_edit(
    key: ClientSeq,
    edit: &OperatorEdit,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Option<Blocker>> {
    if !context.log.speculate(context.world, context.io) {
        return Err(None);
    }
    // The repeated request reports an error once the change that causes it is committed.
    let transactions = edit.plan(context.latest()).unwrap_or_default();
    if !transactions.is_empty() {
        append_unless_locked(transactions, key, context)?;
        context.log.receipts().set(key, EditReceipt::Pending);
    }
    Ok(())
}

/// Appends all of the server's transactions, or none. `seq` is the key of an edit, or else zero.
fn append_unless_locked(
    transactions: Vec<Transaction>,
    seq: ClientSeq,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Option<Blocker>> {
    if let Some(blocker) = transactions
        .iter()
        .find_map(|transaction| blocker(PlayerId::SERVER, transaction, context))
    {
        return Err(Some(blocker));
    }
    for transaction in transactions {
        if let Err(reason) =
            synced_protocol::replica::check_size(&transaction, context.io.cluster.format())
        {
            tracing::warn!("a change by the server was dropped: {reason}");
            continue;
        }
        append(
            Change::Transaction {
                player: PlayerId::SERVER,
                seq,
                transaction,
            },
            context,
        );
    }
    Ok(())
}

/// Checks that a join would be ordered after everything that its player has seen. The leader waits
/// instead of adopting the timestamp, because a client could otherwise advance all clocks.
fn check_order(
    seen: HlcTimestamp,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Option<Blocker>> {
    let now = context.io.cluster.stamp(context.io.now);
    let earlier = context
        .latest()
        .intents()
        .open()
        .map(|intent| intent.id)
        .find(|id| id.started <= seen);
    let is_plausible = seen.physical() < now.physical() + JOIN_WAIT_MAX;
    if is_plausible && (now <= seen || earlier.is_some()) {
        Err(earlier.map(|holder| Blocker {
            node: NodeId::ROOT,
            holder: Some(holder),
        }))
    } else {
        Ok(())
    }
}

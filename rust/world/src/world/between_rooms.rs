//! Applies the records of transactions between rooms.
//!
//! An intent is a promise, so nothing may make its part fail later. The part is tried when the
//! intent is logged. Until the outcome, its locks keep the nodes as they were, and the space that
//! it needs stays free. The world enforces that for every entry that changes the tree: it rejects a
//! transaction or a departure, and skips a final value.

use std::collections::BTreeMap;

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    intent::{
        Abort, Intent, LocalPart, Locks, Outcome, Record, Reservation, Rights, RoomRole,
        StoredIntent, TransactionId,
    },
    limits::{GRANTED_TOUCHED_NODES, MAX_TRANSACTION_LOCKS},
    message::{JoinKeyHash, PlayerEntry},
    mutation::{Limit, Mutation, Receivers, Rejection, Spawn, Transaction},
    room::RoomRefusal,
    room_part::RoomFault,
    time::Micros,
    versions::Format,
    view::{Team, VisibilityChange},
};

use crate::{
    effect::{ApplyOutcome, Effect},
    intents::{Blocker, Intents, growth_of, locks},
    leaky_bucket::TouchBucket,
    permissions::Proposer,
    player::Player,
    shares::Amount,
    transaction::TransactionExecutor,
    tree::Tree,
    world::World,
};

/// The permissions with which a transaction is tried.
#[derive(Debug, Clone, Copy)]
enum Author<'a> {
    /// Those that a player or the server has now.
    Present(PlayerId),
    /// Those that an intent stores.
    Deferred(&'a Rights),
}

impl Author<'_> {
    const fn player(self) -> PlayerId {
        match self {
            Self::Present(player) | Self::Deferred(&Rights { player, .. }) => player,
        }
    }
}

impl World {
    /// The state of this room's transactions with other rooms. It is empty on a client.
    #[must_use]
    pub const fn intents(&self) -> &Intents {
        &self.intents
    }

    /// Restores an item of [`Intents::stored`].
    pub fn restore_intent(&mut self, item: StoredIntent) {
        self.intents.restore(item);
    }

    /// Drops all transactions with other rooms, because this copy of the world continues alone.
    pub fn abandon_intents(&mut self) {
        self.intents = Intents::default();
    }

    /// Returns the permissions that a player has now, or `None` if it is not in the session.
    #[must_use]
    pub fn rights(&self, player: PlayerId) -> Option<Rights> {
        self.proposer(player).map(Proposer::rights)
    }

    /// Runs `action` while the visitor is among the players, so that rules can look up its roles.
    pub fn with_visitor<T>(&mut self, rights: &Rights, action: impl FnOnce(&Self) -> T) -> T {
        let entry = PlayerEntry {
            player: PlayerId::VISITOR,
            name: String::new(),
            hosts: false,
            host_rights: false,
            identity: None,
            roles: rights.roles.clone(),
            team: Team::NONE,
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        };
        let visitor = Player {
            network: rights.network,
            ..Player::new(&entry, JoinKeyHash::default(), None)
        };
        self.players.insert(PlayerId::VISITOR, visitor);
        let result = action(self);
        self.players.remove(&PlayerId::VISITOR);
        result
    }

    /// Returns a lock that a transaction has to wait for, at a session time. The world stays as it
    /// is. A transaction that would be rejected waits only for the nodes that it names.
    pub fn blocker(
        &mut self,
        now: Micros,
        player: PlayerId,
        transaction: &Transaction,
    ) -> Option<Blocker> {
        self.blocker_for(now, Author::Present(player), transaction, &BTreeMap::new())
    }

    /// Checks whether a player's transaction would be applied now. Changes nothing.
    ///
    /// # Errors
    /// Returns the [`Rejection`] that the transaction would get.
    pub fn try_out(
        &mut self,
        player: PlayerId,
        transaction: &Transaction,
    ) -> Result<(), Rejection> {
        let author = Author::Present(player);
        self.dry_run(author, transaction, GRANTED_TOUCHED_NODES, |_, _| ())
            .map(drop)
    }

    fn blocker_for(
        &mut self,
        now: Micros,
        author: Author<'_>,
        transaction: &Transaction,
        contested: &BTreeMap<NodeId, TransactionId>,
    ) -> Option<Blocker> {
        if !self.intents.has_locks() {
            return None;
        }
        let named = locks::needed(&self.tree, transaction, &[]);
        self.blocker_of_names(now, &named)
            .or_else(|| self.blocker_of_effects(now, author, transaction))
            .or_else(|| {
                locks::nodes(&named).find_map(|node| {
                    let holder = contested.get(&node).copied();
                    holder
                        .and_then(|holder| self.intents.get(holder))
                        .map(|_| Blocker { node, holder })
                })
            })
    }

    /// Returns a lock on a node that a transaction spawns, despawns or detaches.
    fn blocker_of_effects(
        &mut self,
        now: Micros,
        author: Author<'_>,
        transaction: &Transaction,
    ) -> Option<Blocker> {
        // Even a new owner can move a node, because that ends its transit between levels.
        let leaves_tree_alone = |step: &Mutation| {
            matches!(
                step,
                Mutation::SetProperties { .. }
                    | Mutation::Add(_)
                    | Mutation::Call { .. }
                    | Mutation::Contact(_)
                    | Mutation::Simulate { .. }
                    | Mutation::Locate { .. }
            )
        };
        if transaction.steps.iter().all(leaves_tree_alone) {
            return None;
        }
        let (_, bucket) = self.allowance(author.player());
        let available = bucket.available(now, self.shared_touched);
        let (wanted, _) = self
            .dry_run(author, transaction, available, |tree, effects| {
                locks::needed(tree, transaction, effects)
            })
            .ok()?;
        self.intents.blocker(&wanted)
    }

    /// A reservation protects a node only from steps that name it. It would otherwise pin any
    /// parent that its player chooses.
    fn blocker_of_names(&self, now: Micros, named: &Locks) -> Option<Blocker> {
        let reserved = self
            .intents
            .reserved_among(now, [&named.written, &named.moved]);
        reserved
            .map(|node| Blocker { node, holder: None })
            .or_else(|| self.intents.blocker(named))
    }

    /// Returns a lock that a player's departure has to wait for, because it may change that node.
    /// If an intent names the player itself, the node is the root.
    #[must_use]
    pub fn blocker_of_departure(&self, player: PlayerId) -> Option<Blocker> {
        let names = |step: &Mutation| match *step {
            Mutation::TransferOwnership { to, .. }
            | Mutation::Spawn(Spawn { owner: to, .. })
            | Mutation::SetVisibility {
                change: VisibilityChange::Player(to, _),
                ..
            }
            | Mutation::Call {
                receivers: Receivers::Player(to),
                ..
            } => to == player,
            _ => false,
        };
        let is_owned = |id| {
            self.node(id)
                .is_some_and(|node| node.owner() == player || node.goes_with(player))
        };
        self.intents
            .with_locks()
            .find_map(|(Intent { id, part, .. }, held)| {
                let is_named =
                    part.rights.player == player || part.transaction.steps.iter().any(names);
                let owned = locks::nodes(held)
                    .find(|id| is_owned(*id) || self.tree.ancestors(*id).any(is_owned));
                Some(Blocker {
                    node: owned.or(is_named.then_some(NodeId::ROOT))?,
                    holder: Some(*id),
                })
            })
    }

    /// Like [`Self::blocker`], for the part of an intent. That also waits for the `contested`
    /// nodes, for which earlier requests wait. Overlapping shared locks could otherwise starve
    /// those requests.
    pub fn blocker_of_intent(
        &mut self,
        now: Micros,
        rights: &Rights,
        transaction: &Transaction,
        contested: &BTreeMap<NodeId, TransactionId>,
    ) -> Option<Blocker> {
        self.blocker_for(now, Author::Deferred(rights), transaction, contested)
    }

    /// Applies the record at `log_index`, and appends its effects to `effects`. Returns the steps
    /// that it ran, so that their [results](Self::results) can be published.
    ///
    /// # Errors
    /// Returns the [`Rejection`] if the steps of a committed intent fail, which indicates a bug.
    pub fn apply_record(
        &mut self,
        log_index: LogIndex,
        hlc: HlcTimestamp,
        format: Format,
        record: &Record,
        effects: &mut Vec<Effect>,
    ) -> Result<Option<LocalPart>, Rejection> {
        let run =
            |world: &mut Self, effects: &mut _| world.run_record(hlc.physical(), record, effects);
        Ok(self.advance(log_index, format, effects, run)?.flatten())
    }

    pub(super) fn run_record(
        &mut self,
        now: Micros,
        record: &Record,
        effects: &mut Vec<Effect>,
    ) -> Result<Option<LocalPart>, Rejection> {
        if !matches!(record, Record::Seal(_)) {
            self.intents.advance(now);
        }
        let mut part = None;
        match record {
            Record::Prepare(intent) => self.prepare(now, intent),
            Record::Prevent { id, reason } => self.intents.prevent(*id, *reason),
            Record::Refuse { player, seq, abort } => {
                if self.use_seq(*player, *seq) {
                    self.intents
                        .set_last(*player, *seq, Some(Outcome::Aborted(*abort)));
                }
            }
            Record::Resolve { id, outcome } => {
                let intent = self.intents.resolve(now, *id, outcome);
                part = intent
                    .filter(|_| matches!(outcome, Outcome::Committed { .. }))
                    .map(|intent| intent.part);
            }
            Record::Forget(ids) => ids.iter().for_each(|id| self.intents.forget(*id)),
            Record::Claim(player) => return self.claim(now, *player, effects),
            Record::Seal(until) => self.intents.seal(*until),
        }
        let Some(mut part) = part.filter(|part| !part.transaction.steps.is_empty()) else {
            return Ok(None);
        };
        part.transaction.guards.clear();
        self.settle(&part, effects).map(|_| Some(part))
    }

    /// Runs a committed part. Its rights, rate limits and quotas were checked with its intent.
    fn settle(
        &mut self,
        part: &LocalPart,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        let (savepoint, effects_before) = (self.tree.savepoint(), effects.len());
        self.tree.limit_touched(None);
        self.tree.set_waives_quotas(true);
        let proposer = Proposer::with_rights(&part.rights).seeing_all();
        let result = TransactionExecutor::new(
            &mut self.tree,
            (&self.players, &self.levels, self.host),
            proposer,
            0,
            self.log_index,
            effects,
        )
        .settle(&part.transaction);
        self.tree.set_waives_quotas(false);
        self.finish(savepoint, result, effects, effects_before)
            .map(|_| ApplyOutcome::Applied)
    }

    /// Checks that a transaction, which has just run, respects the locks and the reserved space.
    /// `left_before` is the space that was free before it.
    pub(super) fn check_intents(
        &mut self,
        now: Micros,
        transaction: &Transaction,
        effects: &[Effect],
        left_before: Amount,
    ) -> Result<(), Rejection> {
        self.intents.expire_reservations(now);
        let named = locks::needed(&self.tree, transaction, &[]);
        if let Some(blocker) = self
            .blocker_of_names(now, &named)
            .or_else(|| self.intents.blocker(&locks::with_effects(named, effects)))
        {
            return Err(Rejection::Locked(blocker.node));
        }
        self.tree
            .left()
            .check_covers(self.intents.growth().min(left_before))
    }

    fn prepare(&mut self, now: Micros, intent: &Intent) {
        let player = intent.part.rights.player;
        match intent.role {
            RoomRole::Home { seq, .. }
                if player == PlayerId::SERVER || self.use_seq(player, seq) =>
            {
                let outcome = self
                    .lock(now, intent)
                    .err()
                    .map(|reason| Outcome::Aborted(Abort { part: None, reason }));
                self.intents.set_last(player, seq, outcome);
            }
            RoomRole::Participant { .. } if self.intents.vote(intent.id).is_none() => {
                if let Err(reason) = self.lock(now, intent) {
                    self.intents.prevent(intent.id, reason);
                }
            }
            _ => {}
        }
    }

    /// Tries the part of an intent, and adds the intent if the part can run.
    fn lock(&mut self, now: Micros, intent: &Intent) -> Result<(), Rejection> {
        if now < self.intents.sealed_until() {
            return Err(Rejection::Room(RoomFault::Refused(RoomRefusal::Closed)));
        }
        let LocalPart {
            rights,
            transaction,
        } = &intent.part;
        let (counter, mut bucket) = self.allowance(rights.player);
        let available = bucket.available(now, self.shared_touched);
        let tried = self.try_part(rights, transaction, available, |tree, effects| {
            locks::needed(tree, transaction, effects)
        });
        bucket.fill(now, self.tree.touched(), &mut self.shared_touched);
        self.set_allowance(
            rights.player,
            tried.as_ref().map_or(counter, |(_, counter)| *counter),
            bucket,
        );
        let (mut wanted, _): (Locks, _) = tried?;
        locks::add_ancestors(&mut wanted, &self.tree);
        if locks::nodes(&wanted).count() > MAX_TRANSACTION_LOCKS {
            return Err(Rejection::TooLarge(Limit::TouchedNodes));
        }
        // A claim changes the owner of reserved nodes at any time, so an intent cannot even read
        // them.
        if let Some(node) = self
            .intents
            .blocker(&wanted)
            .map(|blocker| blocker.node)
            .or_else(|| {
                self.intents
                    .reserved_among(now, [&wanted.read, &wanted.written])
            })
        {
            return Err(Rejection::Locked(node));
        }
        self.tree
            .left()
            .check_covers(self.intents.growth().plus(growth_of(intent, &wanted)))?;
        self.intents.add(intent.clone(), wanted);
        Ok(())
    }

    /// Like [`Self::dry_run`], within the size that an intent may have.
    pub(crate) fn try_part<T>(
        &mut self,
        rights: &Rights,
        transaction: &Transaction,
        touched_max: usize,
        inspect: impl FnOnce(&Tree, &[Effect]) -> T,
    ) -> Result<(T, u32), Rejection> {
        let result = self.dry_run(
            Author::Deferred(rights),
            transaction,
            touched_max.min(MAX_TRANSACTION_LOCKS),
            inspect,
        );
        result.map_err(|reason| match reason {
            Rejection::TooMany if touched_max >= MAX_TRANSACTION_LOCKS => {
                Rejection::TooLarge(Limit::TouchedNodes)
            }
            reason => reason,
        })
    }

    /// Runs a transaction, lets `inspect` see the result, and rolls it back. Also returns the spawn
    /// counter after the transaction.
    fn dry_run<T>(
        &mut self,
        author: Author<'_>,
        transaction: &Transaction,
        touched_max: usize,
        inspect: impl FnOnce(&Tree, &[Effect]) -> T,
    ) -> Result<(T, u32), Rejection> {
        let (savepoint, mut effects, (counter, _)) = (
            self.tree.savepoint(),
            Vec::new(),
            self.allowance(author.player()),
        );
        self.tree.limit_touched(Some(touched_max));
        let proposer = match author {
            Author::Present(PlayerId::SERVER) => Proposer::SERVER,
            Author::Present(player) => {
                Proposer::find(&self.players, &self.levels, self.host, player)
                    .ok_or(Rejection::PlayerMissing(player))?
            }
            Author::Deferred(rights) => {
                Proposer::with_rights(rights).with_sight_of(self.players.get(&rights.player))
            }
        };
        let result = TransactionExecutor::new(
            &mut self.tree,
            (&self.players, &self.levels, self.host),
            proposer,
            counter,
            self.log_index,
            &mut effects,
        )
        .execute(transaction, &self.intents, &self.moderation);
        let result = result.map(|counter| (inspect(&self.tree, &effects), counter));
        self.tree.roll_back(savepoint);
        result
    }

    /// Returns the spawn counter and the leaky bucket of a player, or of the server and visitors.
    fn allowance(&self, player: PlayerId) -> (u32, TouchBucket) {
        match self.players.get(&player) {
            Some(known) => (known.last_spawn_counter, known.touched),
            // A shared bucket would let one visitor block the others. Their parts are small
            // instead.
            None if matches!(player, PlayerId::VISITOR | PlayerId::SERVER) => {
                (self.intents.last_spawn_counter(), TouchBucket::default())
            }
            None => (u32::MAX, TouchBucket::default()),
        }
    }

    fn set_allowance(&mut self, player: PlayerId, counter: u32, bucket: TouchBucket) {
        match self.players.get_mut(&player) {
            Some(known) => (known.last_spawn_counter, known.touched) = (counter, bucket),
            None => self.intents.set_last_spawn_counter(counter),
        }
    }

    /// Records a player's proposal. Returns `false` for a duplicate or an unknown player.
    fn use_seq(&mut self, player: PlayerId, seq: ClientSeq) -> bool {
        let known = self
            .players
            .get_mut(&player)
            .filter(|known| known.last_seq < seq);
        known.map(|known| known.last_seq = seq).is_some()
    }

    /// Gives a player the nodes of its reservation. Returns the steps that it ran.
    fn claim(
        &mut self,
        now: Micros,
        to: PlayerId,
        effects: &mut Vec<Effect>,
    ) -> Result<Option<LocalPart>, Rejection> {
        let identity = self.player(to).and_then(|player| player.identity);
        let reservation =
            identity.and_then(|identity| self.intents.take_reservation(now, identity));
        let Some(Reservation {
            mut nodes, gifts, ..
        }) = reservation
        else {
            return Ok(None);
        };
        nodes.retain(|node| self.node(*node).is_some());
        let part = |player, nodes: &[NodeId]| LocalPart {
            rights: Rights {
                player,
                ..Proposer::SERVER.rights()
            },
            transaction: Transaction {
                guards: Vec::new(),
                steps: nodes
                    .iter()
                    .map(|&node| Mutation::TransferOwnership { node, to })
                    .collect(),
            },
        };
        // The player takes what it had accepted, and the server gives it the rest.
        let (given, taken): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| gifts.contains(node));
        _ = self.settle(&part(to, &taken), effects)?;
        _ = self.settle(&part(PlayerId::SERVER, &given), effects)?;
        Ok((!nodes.is_empty()).then(|| part(PlayerId::SERVER, &nodes)))
    }
}

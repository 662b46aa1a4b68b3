//! The replicated state and how log entries change it.

mod bans;
mod between_rooms;
mod dormant;
mod former_digest;
mod host_role;
mod level_names;
mod levels;
mod moderation;
mod patch;
mod presence;
mod restore;
mod results;
mod returning;
mod snapshot_reader;
mod view;

use std::{collections::BTreeMap, ops::RangeInclusive, sync::Arc};

use synced_protocol::{
    attachment::Offset,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    limits::{MAX_PLAYERS, MAX_ROLES},
    message::{
        Admission, Change, FinalValue, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry, Tombstone,
    },
    moderation::RoomBan,
    mutation::{Access, Lane, Limit, Mutation, Origin, Policy, Rejection, Transaction},
    scene_file::LevelName,
    simulation::Simulator,
    time::Micros,
    value::{BodyState, Value},
    versions::Format,
    view::{Location, Sight, VisibilityChange},
};

use crate::{
    attachments,
    despawn::{Fate, Tombstones, despawn},
    effect::{ApplyOutcome, Effect},
    intents::Intents,
    leaky_bucket::TouchBucket,
    moderation::Moderation,
    node::{Node, Property, check_name},
    permissions::{Levels, Proposer, is_protected},
    player::Player,
    secrets::{self, Seals},
    shares::Amount,
    spawn_counts::Account,
    transaction::{self, TransactionExecutor},
    tree::{Effort, Savepoint, Tree},
};

pub use patch::PatchReader;
pub use restore::ReplicaMismatch;
pub use snapshot_reader::{SnapshotError, SnapshotReader};
pub use view::{LiveData, push_differences};

/// The replicated state: players and nodes.
#[derive(Debug, Default, Clone)]
pub struct World {
    log_index: LogIndex,
    players: BTreeMap<PlayerId, Player>,
    tree: Tree,
    last_player: PlayerId,
    /// [`PlayerId::SERVER`] while there are no players.
    host: PlayerId,
    levels: Levels,
    /// The leaky bucket that all players share.
    shared_touched: TouchBucket,
    players_digest: u64,
    intents: Intents,
    bans: Arc<[RoomBan]>,
    moderation: Moderation,
    level_names: Arc<Vec<LevelName>>,
}

impl World {
    /// Creates an empty world.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// The index of the last processed entry, whether it was applied or rejected.
    #[must_use]
    pub const fn log_index(&self) -> LogIndex {
        self.log_index
    }

    /// A digest of the state. Different worlds collide with a probability of 2^-64.
    #[must_use]
    pub const fn digest(&self) -> u64 {
        self.tree.digest().wrapping_add(self.players_digest)
    }

    /// An upper bound on the encoded size of all nodes, in bytes.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.tree.bytes()
    }

    /// The size of all nodes and tombstones.
    #[must_use]
    pub fn amount(&self) -> Amount {
        self.tree.amount()
    }

    /// The part of [`Self::amount`] that each site has spawned. Only servers know these values.
    pub fn amounts_by_site(&self) -> impl Iterator<Item = (NetworkHash, Amount)> {
        self.tree.shares().iter()
    }

    /// The number of existing nodes that a network's site has declared. Only servers know it.
    #[must_use]
    pub fn count_declared_by(&self, network: NetworkHash) -> usize {
        let account = Account::Declarer(network.site());
        self.tree.spawn_counts().get(NodeId::ROOT, account)
    }

    /// What the changes to this copy have cost so far.
    #[must_use]
    pub const fn effort(&self) -> Effort {
        self.tree.effort()
    }

    /// Returns the node with this id, if it exists.
    #[must_use]
    pub fn node(&self, id: NodeId) -> Option<&Node> {
        self.tree.node(id)
    }

    /// Returns the node whose id is in this range, if there is exactly one such node.
    #[must_use]
    pub fn only_node_in(&self, ids: RangeInclusive<NodeId>) -> Option<NodeId> {
        self.tree.only_node_in(ids)
    }

    /// All nodes, ordered by id.
    pub fn nodes(&self) -> impl ExactSizeIterator<Item = &Node> {
        self.tree.nodes()
    }

    /// The nodes with an attachment, in no particular order. A node with two holders comes twice.
    pub fn attached_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.tree.held()
    }

    /// The [mirrors](synced_protocol::player_data) of a player's data.
    pub fn mirrors_of(&self, player: PlayerId) -> impl Iterator<Item = &Node> {
        let first = NodeId::spawned(player, NodeId::FIRST_MIRROR_COUNTER);
        let nodes = self.tree.shared_nodes(first).map(|(_, node)| &**node);
        nodes.take_while(move |node| node.id().is_mirror() && node.owner() == player)
    }

    /// The number of scenes that the server has spawned and that still exist.
    #[must_use]
    pub fn count_spawned_by_server(&self) -> usize {
        self.tree.count_nodes_in(ids_of(PlayerId::SERVER))
    }

    /// Returns the counter of the last scene that the server has spawned, or that was transferred
    /// into this room. A restored world has such scenes, but not their counter.
    #[must_use]
    pub fn last_shared_counter(&self) -> u32 {
        let last = [PlayerId::SERVER, PlayerId::VISITOR]
            .map(|player| self.tree.last_node_in(ids_of(player)));
        let counters = last.into_iter().flatten().map(NodeId::counter);
        counters.fold(self.intents.last_spawn_counter(), u32::max)
    }

    /// Whether any node is attached to this one.
    #[must_use]
    pub fn is_holder(&self, id: NodeId) -> bool {
        self.tree.held_by(id).next().is_some()
    }

    /// The children of a node or the root, ordered by id.
    pub fn children(&self, id: NodeId) -> impl Iterator<Item = NodeId> + '_ {
        self.tree.children(id)
    }

    /// The tombstones of despawned authored nodes, ordered by id.
    pub fn despawned(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.tree.tombstones(NodeId(0)..)
    }

    /// Whether the node is a despawned authored node, which cannot be spawned again.
    #[must_use]
    pub fn is_despawned(&self, node: NodeId) -> bool {
        self.tree.is_tombstone(node)
    }

    /// Returns the tombstone of a despawned authored node. A client may not know its level.
    #[must_use]
    pub fn tombstone(&self, node: NodeId) -> Option<Tombstone> {
        self.is_despawned(node).then(|| self.tree.tombstone(node))
    }

    /// The number of tombstones.
    #[must_use]
    pub fn count_despawned(&self) -> usize {
        self.tree.count_tombstones()
    }

    /// Returns the player with this id, if the player is in the session.
    #[must_use]
    pub fn player(&self, id: PlayerId) -> Option<&Player> {
        self.players.get(&id)
    }

    /// All players in the session, ordered by id.
    pub fn players(&self) -> impl ExactSizeIterator<Item = (PlayerId, &Player)> {
        self.players.iter().map(|(id, player)| (*id, player))
    }

    /// The highest player id assigned so far. On a client, this ignores players who left before its
    /// snapshot.
    #[must_use]
    pub const fn last_player(&self) -> PlayerId {
        self.last_player
    }

    /// Whether the player has the owner's rights. The host and the level's authority have them for
    /// the server's nodes.
    #[must_use]
    pub fn owns(&self, player: PlayerId, node: &Node) -> bool {
        self.proposer(player)
            .is_some_and(|proposer| proposer.owns(node))
    }

    /// Whether the player may choose the first values of a node that it spawns or declares, because
    /// it could write them later.
    #[must_use]
    pub fn may_initialize(&self, player: PlayerId, origin: Origin, policy: Policy) -> bool {
        let proposer = self.proposer(player).unwrap_or(Proposer::STRANGER);
        proposer.may_initialize(origin, policy)
    }

    /// Checks that the player may use a spawner whose permission is `access`.
    ///
    /// # Errors
    /// Returns [`Rejection::PlayerMissing`] if the player is not in the session, or
    /// [`Rejection::ServerOnly`] or [`Rejection::RoleMissing`] if the player lacks the permission.
    pub fn check_spawner(
        &self,
        player: PlayerId,
        spawner: NodeId,
        access: Access,
    ) -> Result<(), Rejection> {
        let proposer = self.proposer(player);
        let proposer = proposer.ok_or(Rejection::PlayerMissing(player))?;
        proposer.may_use(access, spawner)
    }

    /// Whether the player owns the node, or [stands in](Self::stand_in) for an owner.
    #[must_use]
    pub fn is_sender(&self, player: PlayerId, node: &Node) -> bool {
        node.owner() == player || self.stand_in(node) == player && self.owns(player, node)
    }

    /// Whether the player may send live data for the node. The player must either own the node and
    /// have write access, or simulate the body.
    #[must_use]
    pub fn may_stream(&self, player: PlayerId, node: &Node) -> bool {
        let may = |proposer: Proposer<'_>| {
            proposer.simulates(node)
                || (self.is_sender(player, node) && proposer.may_write(node).is_ok())
        };
        self.proposer(player).is_some_and(may)
    }

    /// Whether the player may send a tracker's samples for the node. They count as that player's
    /// head or hand, so the node must not be a [gift](Node::is_gift).
    #[must_use]
    pub fn may_track(&self, player: PlayerId, node: &Node) -> bool {
        !node.is_gift() && self.may_stream(player, node)
    }

    /// Whether the node is an unowned body that the player sees and may claim.
    #[must_use]
    pub fn may_simulate(&self, player: PlayerId, node: NodeId) -> bool {
        let known = self.proposer(player).zip(self.node(node));
        known.is_some_and(|(proposer, node)| proposer.may_simulate(node))
            && self.sight(player, node) != Sight::Hidden
    }

    /// Whether the player may send this live value. Only the simulating player may stream the
    /// motion of an unowned body, and only its authority the other values.
    #[must_use]
    pub fn may_stream_value(&self, player: PlayerId, node: &Node, property: PropertyId) -> bool {
        let lane = node.property(property).map(Property::lane);
        let is_free_body = node.is_body() && node.owner() == PlayerId::SERVER;
        match lane {
            Some(Lane::Body) if is_free_body => self
                .proposer(player)
                .is_some_and(|sender| sender.simulates(node)),
            Some(Lane::Live) if is_free_body => self.proposer(player).is_some_and(|sender| {
                self.is_sender(player, node) && sender.may_write(node).is_ok()
            }),
            Some(lane) => lane.is_live() && self.may_stream(player, node),
            None => false,
        }
    }

    /// Whether the node has this live property, and the property [accepts](Property::accepts) the
    /// value. A body state or an [`Offset`] is accepted in place of a body's pose.
    #[must_use]
    pub fn accepts_live(&self, node: NodeId, property: PropertyId, value: &Value) -> bool {
        let property = self.node(node).and_then(|node| node.property(property));
        property.is_some_and(|property| match (property.lane(), value) {
            (Lane::Confirmed | Lane::Spawn, _) => false,
            (Lane::Body, Value::Body(motion)) => motion.is_plausible(),
            (Lane::Body, _) if is_relative(value) => true,
            (Lane::Body | Lane::Live, _) => property.accepts(value),
        })
    }

    /// The number of nodes that the last entry touched indirectly, such as descendants that it
    /// despawned or moved.
    #[must_use]
    pub const fn touched(&self) -> usize {
        self.tree.touched()
    }

    /// Applies the entry at `log_index` atomically and appends its effects to `effects`. The
    /// exception is [final values](Change::FinalValues), each of which is set or skipped
    /// independently.
    ///
    /// A transaction from [`PlayerId::SERVER`] may write, call and transfer any node, and spawn
    /// scenes for any owner.
    ///
    /// An entry is a duplicate if its index is at most [`World::log_index`]. A proposal is also a
    /// duplicate if its sequence number is at most the player's last, even if the original was
    /// rejected.
    ///
    /// # Errors
    /// Returns the [`Rejection`] and leaves `effects` unchanged if the entry is rejected.
    /// [`Rejection::PlayerMissing`] is also returned for any other entry about an unknown
    /// player, and for a join that has an invalid id or exceeds [`MAX_PLAYERS`]. A departure
    /// that has a [blocker](Self::blocker_of_departure) is rejected with [`Rejection::Locked`].
    pub fn apply(
        &mut self,
        log_index: LogIndex,
        entry: &LogEntry,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        let run = |world: &mut Self, effects: &mut _| world.apply_entry(entry, effects);
        let outcome = self.advance(log_index, entry.format, effects, run)?;
        Ok(outcome.unwrap_or(ApplyOutcome::Duplicate))
    }

    /// The format whose rules the last entry has followed.
    #[must_use]
    pub const fn format(&self) -> Format {
        self.tree.format()
    }

    /// Runs an entry's change, with all that precedes and follows any change. Returns `None` for an
    /// index that has been applied.
    fn advance<T>(
        &mut self,
        log_index: LogIndex,
        format: Format,
        effects: &mut Vec<Effect>,
        run: impl FnOnce(&mut Self, &mut Vec<Effect>) -> Result<T, Rejection>,
    ) -> Result<Option<T>, Rejection> {
        self.tree.limit_touched(None);
        if log_index <= self.log_index {
            return Ok(None);
        }
        self.log_index = log_index;
        self.tree.follow_rules_of(format);
        let first = effects.len();
        let outcome = run(self, effects)?;
        for index in first..effects.len() {
            if let Effect::OwnerChanged { node, .. } = effects[index] {
                let (players, version) = (&self.players, log_index);
                Seals { players, version }.unseal(&mut self.tree, node, effects);
                self.tree.commit();
            }
        }
        Ok(Some(outcome))
    }

    fn apply_entry(
        &mut self,
        entry: &LogEntry,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        let now = entry.hlc.physical();
        // A record must have the same result here as in `apply_record`, in every release.
        if !matches!(entry.change, Change::BetweenRooms(_)) {
            self.moderation.expire(now);
        }
        match &entry.change {
            Change::Transaction {
                player,
                seq,
                transaction,
            } => self.apply_transaction(now, *player, *seq, transaction, effects),
            Change::PlayerJoined {
                player,
                key_hash,
                network,
                admission,
            } => {
                let joined = self.join(player, *key_hash, *admission, effects);
                if let Some(known) = self.players.get_mut(&player.player) {
                    known.network = *network;
                }
                if joined == Ok(ApplyOutcome::Applied) {
                    self.continue_mute(now, player.player);
                    if self.host == player.player {
                        self.review_levels(effects);
                    }
                }
                joined
            }
            Change::PlayerReturned {
                player,
                key_hash,
                network,
                admission,
                numbering,
            } => {
                let mut client = Player::new(player, *key_hash, *admission);
                client.network = *network;
                self.return_player(player.player, client, *numbering, effects)
            }
            Change::HostChanged { player } => self
                .change_host(*player, effects)
                .inspect(|_| self.review_levels(effects)),
            Change::AuthorityChanged { level, player } => {
                Ok(self.change_authority(*level, *player, effects))
            }
            Change::PresenceChanged { player, presence } => {
                self.change_presence(*player, *presence, effects)
            }
            Change::PlayerLeft { player } => match self.blocker_of_departure(*player) {
                Some(blocker) => Err(Rejection::Locked(blocker.node)),
                None => self.depart(now, *player, effects),
            },
            Change::FinalValues { player, values } => {
                self.set_final_values(*player, values, effects)
            }
            Change::TokenUsed { player, number } => self.use_token(*player, *number),
            Change::Restore { .. } => Ok(ApplyOutcome::Applied),
            Change::BetweenRooms(record) => self
                .run_record(now, record, effects)
                .map(|_| ApplyOutcome::Applied),
        }
    }

    /// Adds a player unless already present.
    fn join(
        &mut self,
        entry: &PlayerEntry,
        key_hash: JoinKeyHash,
        admission: Option<Admission>,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        let id = entry.player;
        if id == PlayerId::SERVER || id > PlayerId::MAX {
            return Err(Rejection::PlayerMissing(id));
        }
        check_name(&entry.name)?;
        if entry.roles.len() > MAX_ROLES {
            return Err(Rejection::TooLarge(Limit::Roles));
        }
        if self.players.contains_key(&id) {
            return Ok(ApplyOutcome::Duplicate);
        }
        if self.players.len() >= MAX_PLAYERS {
            return Err(Rejection::PlayerMissing(id));
        }
        let player = Player::new(entry, key_hash, admission);
        self.players_digest = self.players_digest.wrapping_add(player.hash(id));
        self.players.insert(id, player);
        self.last_player = self.last_player.max(id);
        effects.push(Effect::PlayerJoined { player: id });
        self.offer_host_role(id, effects);
        Ok(ApplyOutcome::Applied)
    }

    fn use_token(&mut self, id: PlayerId, number: u32) -> Result<ApplyOutcome, Rejection> {
        let player = self.players.get_mut(&id);
        let player = player.ok_or(Rejection::PlayerMissing(id))?;
        if number <= player.token_used {
            return Ok(ApplyOutcome::Duplicate);
        }
        player.token_used = number;
        Ok(ApplyOutcome::Applied)
    }

    fn seal(&mut self, node: NodeId, effects: &mut Vec<Effect>) {
        let (players, version) = (&self.players, self.log_index);
        Seals { players, version }.seal(&mut self.tree, node, effects);
    }

    fn leave(
        &mut self,
        id: PlayerId,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        for node in self.nodes_where(|node| node.owner() == id && secrets::has_secrets(node)) {
            self.seal(node, effects);
        }
        let player = self
            .players
            .remove(&id)
            .ok_or(Rejection::PlayerMissing(id))?;
        self.players_digest = self.players_digest.wrapping_sub(player.hash(id));
        self.intents.forget_player(id);
        self.pass_on_host_role(id, effects);
        if !self.levels.is_empty() {
            self.review_levels(effects);
        }
        self.stop_simulating(id, |_, _| true, effects)?;
        self.unlist(id, effects)?;
        for node in self.nodes_where(|node| {
            node.attachment()
                .is_some_and(|held| held.hand_of(id).is_some())
        }) {
            attachments::let_go(&mut self.tree, node, id, effects)?;
        }
        let goes_with_owner =
            |node: &Node| node.goes_with(id) && (player.hosts || !is_protected(node));
        let mut owned = self.nodes_where(|node| node.owner() == id || node.goes_with(id));
        // Ancestors come first, so that no node is detached twice.
        owned.sort_by_cached_key(|node| self.tree.ancestors(*node).count());
        for node in owned {
            match self.node(node).map(goes_with_owner) {
                Some(true) => {
                    despawn(
                        &mut self.tree,
                        node,
                        Tombstones::Add,
                        self.intents.growth(),
                        |node| {
                            if goes_with_owner(node) {
                                Fate::Goes
                            } else {
                                Fate::GoesUnlessCarried
                            }
                        },
                        effects,
                    )?;
                }
                Some(false) => {
                    attachments::change_owner(
                        &mut self.tree,
                        node,
                        PlayerId::SERVER,
                        false,
                        effects,
                    )?;
                    if self.tree.get(node)?.is_body() {
                        let to = Simulator::INTERRUPTED;
                        transaction::change_simulator(&mut self.tree, node, to, effects)?;
                    }
                }
                // The node was already despawned with an ancestor.
                None => {}
            }
        }
        self.tree.commit();
        effects.push(Effect::PlayerLeft { player: id });
        Ok(ApplyOutcome::Applied)
    }

    /// Sets each valid value and skips the rest. A node may have been despawned, changed owner or
    /// received a newer value after the leader proposed this entry.
    fn set_final_values(
        &mut self,
        player: PlayerId,
        values: &[FinalValue],
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        if self.player(player).is_none() {
            return Err(Rejection::PlayerMissing(player));
        }
        for final_value in values {
            let FinalValue { node, property, .. } = *final_value;
            if !self.accepts_final_value(player, final_value) {
                continue;
            }
            if let Value::Body(state) = final_value.value {
                // A property is relative to the parent, whose pose only the games know.
                self.tree.set_location(
                    node,
                    Some(Location::left_at(state.position, state.rotation)),
                )?;
                self.tree.commit();
                effects.push(Effect::Located { node });
            } else if self.set_final_value(final_value) {
                effects.push(Effect::PropertySet { node, property });
            }
        }
        Ok(ApplyOutcome::Applied)
    }

    fn accepts_final_value(&self, owner: PlayerId, final_value: &FinalValue) -> bool {
        let Some(node) = self.node(final_value.node) else {
            return false;
        };
        let property = node.property(final_value.property);
        !self.intents.locks_properties(node.id())
            && property.is_some_and(|property| {
                let is_sent = match (property.lane(), &final_value.value) {
                    (Lane::Live, Value::Body(_)) | (Lane::Confirmed | Lane::Spawn, _) => false,
                    (Lane::Live, _) => self.is_sender(owner, node),
                    (Lane::Body, value) => {
                        [node.owner(), node.simulator().player].contains(&owner)
                            && self.accepts_live(node.id(), final_value.property, value)
                    }
                };
                let is_offset = is_relative(&final_value.value)
                    && !final_value.value.has_type_of(property.value());
                is_sent && !is_offset && property.version() <= final_value.newer_than
            })
    }

    /// Returns `false` if the value exceeds a limit, or takes space that an intent needs.
    fn set_final_value(&mut self, final_value: &FinalValue) -> bool {
        let version = self.log_index;
        let savepoint = self.tree.savepoint();
        let reserved = self.intents.growth().min(self.tree.left());
        let written = self.tree.set_property(
            final_value.node,
            final_value.property,
            &final_value.value,
            version,
        );
        let written = written.and_then(|()| self.tree.left().check_covers(reserved));
        match written {
            Ok(()) => self.tree.commit(),
            Err(_) => self.tree.roll_back(savepoint),
        }
        written.is_ok()
    }

    /// Ends a player's simulation of the bodies for which `stops` holds.
    fn stop_simulating(
        &mut self,
        player: PlayerId,
        mut stops: impl FnMut(&Self, &Node) -> bool,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        for node in self.nodes_where(|node| node.simulator().player == player && stops(self, node))
        {
            transaction::change_simulator(&mut self.tree, node, Simulator::INTERRUPTED, effects)?;
        }
        self.tree.commit();
        Ok(())
    }

    fn nodes_where(&self, mut is_wanted: impl FnMut(&Node) -> bool) -> Vec<NodeId> {
        let wanted = self.nodes().filter(|node| is_wanted(node));
        wanted.map(Node::id).collect()
    }

    fn apply_transaction(
        &mut self,
        now: Micros,
        id: PlayerId,
        seq: ClientSeq,
        transaction: &Transaction,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        if id == PlayerId::SERVER {
            let counter = self.intents.last_spawn_counter();
            let counter = self.execute(now, id, counter, transaction, effects)?;
            self.intents.set_last_spawn_counter(counter);
            return Ok(ApplyOutcome::Applied);
        }
        let player = self.players.get_mut(&id);
        let player = player.ok_or(Rejection::PlayerMissing(id))?;
        if seq <= player.last_seq {
            return Ok(ApplyOutcome::Duplicate);
        }
        player.last_seq = seq;
        let (spawn_counter, touched) = (player.last_spawn_counter, player.touched);
        let available = touched.available(now, self.shared_touched);
        self.tree.limit_touched(Some(available));
        let executed = self.execute(now, id, spawn_counter, transaction, effects);
        if let Some(player) = self.players.get_mut(&id) {
            let nodes = self.tree.touched();
            player.touched.fill(now, nodes, &mut self.shared_touched);
            player.last_spawn_counter = executed.unwrap_or(spawn_counter);
        }
        executed.map(|_| ApplyOutcome::Applied)
    }

    /// Returns the proposer's last spawn counter.
    fn execute(
        &mut self,
        now: Micros,
        proposer: PlayerId,
        spawn_counter: u32,
        transaction: &Transaction,
        effects: &mut Vec<Effect>,
    ) -> Result<u32, Rejection> {
        let proposer = if proposer == PlayerId::SERVER {
            Proposer::SERVER
        } else {
            let player = Proposer::find(&self.players, &self.levels, self.host, proposer);
            player.ok_or(Rejection::PlayerMissing(proposer))?
        };
        let author = proposer.player;
        let savepoint = self.tree.savepoint();
        let effects_before = effects.len();
        let left_before = self.intents.has_locks().then(|| self.tree.left());
        let executor = TransactionExecutor::new(
            &mut self.tree,
            (&self.players, &self.levels, self.host),
            proposer,
            spawn_counter,
            self.log_index,
            effects,
        );
        let mut result = executor.execute(transaction, &self.intents, &self.moderation);
        let mut planned = transaction
            .steps
            .first()
            .filter(|_| result.is_ok())
            .and_then(|step| self.plan_move(author, step));
        if let Some(planned) = &mut planned {
            result = self.end_rounds(planned, effects).and(result);
        }
        if let (Some(left_before), Ok(counter)) = (left_before, &result) {
            result = self
                .check_intents(now, transaction, &effects[effects_before..], left_before)
                .map(|()| *counter);
        }
        let counter = self.finish(savepoint, result, effects, effects_before)?;
        if let Some(planned) = planned {
            self.finish_move(*planned, effects)?;
        }
        self.change_players(now, author, transaction);
        Ok(counter)
    }

    /// Runs the steps that cannot be rolled back, once their transaction has succeeded.
    fn change_players(&mut self, now: Micros, author: PlayerId, transaction: &Transaction) {
        for step in &transaction.steps {
            match *step {
                Mutation::SetTeam { player, team } => {
                    self.change_player(player, |known| known.team = team)
                }
                Mutation::Kick {
                    player,
                    reason,
                    ban_s,
                } => self.record_kick(now, author, player, reason, ban_s),
                Mutation::NameLevel(ref level) => self.name_level(author, level),
                Mutation::Unban { player } => self.lift_bans(author, player),
                Mutation::SetMuted { player, is_muted } => {
                    self.set_muted(now, author, player, is_muted)
                }
                _ => {}
            }
        }
    }

    fn change_player(&mut self, id: PlayerId, change: impl FnOnce(&mut Player)) {
        if let Some(player) = self.players.get_mut(&id) {
            let others = self.players_digest.wrapping_sub(player.hash(id));
            change(player);
            self.players_digest = others.wrapping_add(player.hash(id));
        }
    }

    /// Removes a player from the lists of all nodes.
    fn unlist(&mut self, player: PlayerId, effects: &mut Vec<Effect>) -> Result<(), Rejection> {
        let listed = self.nodes().filter_map(|node| {
            Some((
                node.id(),
                node.audience()
                    .filter(|audience| audience.players.contains(&player))?
                    .clone(),
            ))
        });
        for (node, mut audience) in listed.collect::<Vec<_>>() {
            audience.apply(VisibilityChange::Player(player, false));
            self.tree.set_audience(node, audience)?;
            effects.push(Effect::AudienceChanged { node });
        }
        Ok(())
    }

    /// Commits the changes of a transaction, or rolls them back if it has failed.
    fn finish(
        &mut self,
        savepoint: Savepoint,
        result: Result<u32, Rejection>,
        effects: &mut Vec<Effect>,
        effects_before: usize,
    ) -> Result<u32, Rejection> {
        match result {
            Ok(_) => self.tree.commit(),
            Err(_) => {
                self.tree.roll_back(savepoint);
                effects.truncate(effects_before);
            }
        }
        result
    }

    pub(crate) const fn tree(&self) -> &Tree {
        &self.tree
    }

    /// Returns the first player whose id is at least `from`.
    pub(crate) fn first_player_from(&self, from: PlayerId) -> Option<(&PlayerId, &Player)> {
        self.players.range(from..).next()
    }

    fn proposer(&self, player: PlayerId) -> Option<Proposer<'_>> {
        Proposer::find(&self.players, &self.levels, self.host, player)
    }
}

/// The ids of the scenes that a player can spawn.
const fn ids_of(player: PlayerId) -> RangeInclusive<NodeId> {
    NodeId::spawned(player, 0)..=NodeId::spawned(player, NodeId::FIRST_MIRROR_COUNTER - 1)
}

/// Whether a streamed value places a node relative to its holder or its anchor.
fn is_relative(value: &Value) -> bool {
    Offset::from_value(value).is_some() || BodyState::from_anchored_value(value).is_some()
}

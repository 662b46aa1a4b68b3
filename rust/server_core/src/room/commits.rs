//! Handles Raft's events, applies commits to the world, and restores snapshots and backups.

use std::sync::Arc;

use bytes::Bytes;
use synced_consensus::RaftEvent;
use synced_events::FeedItem;
use synced_protocol::{
    bundle,
    hlc::HlcTimestamp,
    id::{ClientSeq, PlayerId},
    intent::{Intent, Record, Rights},
    internal_error,
    link::Task,
    message::{Change, Commit, NetworkHash},
    mutation::{Mutation, Rejection, Transaction},
    time::Micros,
};
use synced_world::{ApplyOutcome, World};

use super::{
    Room,
    io::{RoomIo, metered, network_of, report},
    kicks,
    leader::LeaderState,
    live::LiveLane,
    log::{
        backup_parts::{BackupParts, RestoreProgress},
        receipts::EditReceipt,
        restore,
    },
    player_data,
    publish::edits::CommitEdits,
    rules::Trigger,
    views::Views,
};
use crate::{config::SKIPPED_REJECTIONS_MAX, gateway::ledger::price, stored_data};

impl Room {
    pub(crate) fn on_raft_event(&mut self, event: RaftEvent, io: &mut RoomIo<'_>) {
        match event {
            RaftEvent::Committed { index, data, .. } => match self.log.decode(index, &data) {
                Ok(Some(commit)) => {
                    report(io, || FeedItem::Entry(index, data));
                    self.on_committed(commit, io);
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::error!(
                        "log entry {index} needs a newer version of this program: {error}; \
                         update the server"
                    );
                    self.has_failed = true;
                }
            },
            RaftEvent::Leading { .. } => {
                report(io, || FeedItem::Leads(true));
                self.start_leading(io);
            }
            RaftEvent::Following { leader, .. } => {
                report(io, || FeedItem::Leads(false));
                if let Some(leader) = leader
                    && io.settings.is_some()
                    && self.link.should_ask()
                {
                    io.cluster.send_opened(io.now, leader);
                }
                if self.leader.take().is_some() {
                    self.log.forget_uncommitted();
                }
                self.update_link(io);
                self.redirect_unless_serving(io);
            }
            RaftEvent::MembersChanged(_) => self.on_members_changed(io),
            RaftEvent::Restored { parts, .. } => self.restore(&parts, io),
            RaftEvent::SnapshotOffered { from, index, bytes } => {
                self.agreement.on_offer(from, index, bytes, &self.world, io)
            }
            RaftEvent::SnapshotWanted => {
                self.log.abandon_snapshot();
                self.is_snapshot_deferred = self.backup.is_incomplete();
                if !self.is_snapshot_deferred {
                    self.log.start_snapshot(&self.world, io);
                }
            }
        }
        self.handle_released(io);
    }

    fn start_leading(&mut self, io: &mut RoomIo<'_>) {
        self.log.forget_uncommitted();
        self.leader = Some(LeaderState::new(&self.world, io.now, io.resume_grace()));
        if self.world.intents().has_locks() {
            self.log.speculate(&self.world, io);
        }
        self.rules.begin_term();
        self.update_world(io);
        self.repeat_requests(io);
        self.live.retain_existing(&self.world);
        self.on_members_changed(io);
    }

    fn on_members_changed(&mut self, io: &mut RoomIo<'_>) {
        let peers = io.cluster.peer_ids();
        self.live.set_peers(&peers);
        self.agreement.on_members_changed(io);
        for server in peers {
            self.greet(server, io);
        }
        self.update_link(io);
    }

    /// Replaces the world with a snapshot. The players must reconnect, because this server does not
    /// have the commits that they missed.
    fn restore(&mut self, parts: &[Bytes], io: &mut RoomIo<'_>) {
        let (world, hlc) = match restore::decode_snapshot(parts) {
            Ok(snapshot) => snapshot,
            Err(error) => {
                tracing::error!("cannot restore the world from a snapshot: {error}");
                self.has_failed = true;
                return;
            }
        };
        io.cluster.adopt_stamp(hlc);
        self.agreement.on_restored(io);
        self.backup.abandon();
        self.send_players_to(None, io);
        self.replace_world(world, hlc, io);
    }

    pub(super) fn replace_world(&mut self, world: World, time: HlcTimestamp, io: &mut RoomIo<'_>) {
        report(io, || FeedItem::World(Arc::new(world.clone()), time));
        self.world = world;
        if let Some(feed) = &mut self.save_feed {
            feed.on_replaced(&self.world);
        }
        self.log.restart_at(self.world.log_index(), time);
        self.publisher.restart_at(self.world.log_index());
        self.views = Views::new(&self.world);
        self.players.reset(&self.world);
        self.proposals.close_all();
        self.live.retain_existing(&self.world);
    }

    /// Whether this leader is appending the parts of a backup.
    pub(crate) fn is_restoring(&self, now: Micros) -> bool {
        matches!(self.restore_progress(now), RestoreProgress::Appended { .. })
    }

    pub(crate) const fn backup_parts(&self) -> &BackupParts {
        &self.backup
    }

    pub(crate) fn restore_progress(&self, now: Micros) -> RestoreProgress {
        self.backup.progress(now)
    }

    /// Appends a part of a backup. Only the leader may call this.
    pub(crate) fn append_backup_part(
        &mut self,
        number: u32,
        part: Vec<u8>,
        is_last: bool,
        io: &mut RoomIo<'_>,
    ) {
        self.backup.on_appended(io.now, number);
        self.log.append(
            Change::Restore {
                number,
                part,
                is_last,
            },
            &self.world,
            io,
        );
    }

    fn on_backup_part(&mut self, number: u32, part: Vec<u8>, is_last: bool, io: &mut RoomIo<'_>) {
        match self.backup.on_committed(number, part, is_last, &self.world) {
            Some(Ok(world)) => {
                tracing::info!("the world was restored from a backup");
                self.live = LiveLane::new();
                self.live.set_peers(&io.cluster.peer_ids());
                self.replace_world(world, io.timestamp(), io);
                if self.leader.is_some() {
                    self.start_leading(io);
                }
            }
            Some(Err(error)) => tracing::error!("cannot restore the world from a backup: {error}"),
            None => {}
        }
    }

    fn on_committed(&mut self, commit: Commit, io: &mut RoomIo<'_>) {
        let hlc = commit.entry.hlc;
        io.cluster.adopt_stamp(hlc);
        self.agreement.before_commit(hlc, &self.world, io);
        let proposal = match commit.entry.change {
            Change::Transaction { player, seq, .. } => Some((player, seq)),
            Change::BetweenRooms(ref record) => record.proposal(),
            _ => None,
        };
        if let Some((player, seq)) = proposal {
            self.reject_skipped(player, first_proposal(&commit.entry.change, seq), io);
            self.proposals.on_decided(player, seq);
        }
        if !matches!(commit.entry.change, Change::Restore { .. }) {
            self.backup.abandon();
        }
        self.effects.clear();
        let (payer, effort) = (self.payer(&commit.entry.change), self.world.effort());
        let work = self.price(&commit.entry.change, io);
        let unlocked = player_data::unlocked_by(&commit.entry.change, &self.world, io);
        metered(io, payer.map(Task::Request), |io| {
            match commit.entry.change {
                Change::BetweenRooms(record) => {
                    self.apply_record(commit.log_index, hlc, commit.entry.format, &record, io)
                }
                _ => self.apply(commit, proposal, io),
            }
        });
        if let Some(feed) = &mut self.save_feed {
            feed.on_committed(&self.effects, &self.world);
        }
        if let Some(network) = payer {
            let work = work + price::effort(effort, self.world.effort());
            io.gateway.ledger().charge(io.now, network, work);
        }
        if let Some((player, _)) = proposal {
            self.send_early_rejections(player, io);
        }
        for node in player_data::with_changed(unlocked, &self.effects, io) {
            self.as_leader(io, |leader, context| leader.on_player_data(node, context));
        }
        self.log.on_applied(hlc, io);
        if self.rules.was_checked_before(io.cluster.format()) {
            self.update_world(io);
        }
    }

    /// Returns the network that pays for applying a change.
    fn payer(&self, change: &Change) -> Option<NetworkHash> {
        let present = |player| (player, network_of(&self.world, player));
        let author = |intent: &Intent| (intent.part.rights.player, intent.part.rights.network);
        let (player, network) = match change {
            Change::Transaction { player, .. }
            | Change::FinalValues { player, .. }
            | Change::TokenUsed { player, .. }
            | Change::PresenceChanged { player, .. }
            | Change::PlayerLeft { player } => present(*player),
            Change::PlayerJoined {
                player, network, ..
            }
            | Change::PlayerReturned {
                player, network, ..
            } => (player.player, *network),
            // The player who gives up a role has caused the change.
            Change::HostChanged { .. } => present(self.world.host()),
            Change::AuthorityChanged { level, .. } => present(self.world.level(*level)?.authority),
            Change::BetweenRooms(record) => match &**record {
                Record::Prepare(intent) => author(intent),
                Record::Resolve { id, .. } => author(self.world.intents().get(*id)?),
                Record::Refuse { player, .. } | Record::Claim(player) => present(*player),
                Record::Prevent { .. } | Record::Forget(_) | Record::Seal(_) => return None,
            },
            Change::Restore { .. } => return None,
        };
        // Any other replica may be catching up with what the player did over a long time.
        let is_current = self.leader.is_some() || self.players.connection_of(player).is_some();
        is_current.then_some(network)
    }

    /// Returns the price of the work for a change that visits no nodes.
    fn price(&self, change: &Change, io: &RoomIo<'_>) -> usize {
        let mut work = price::delivery(io.gateway.player_count());
        if let Change::Transaction { transaction, .. } = change
            && let [Mutation::SetWhereabouts(_) | Mutation::EndRound(_)] = transaction.steps[..]
        {
            let reports = self
                .world
                .players()
                .filter_map(|(_, known)| known.whereabouts());
            work += price::scan(reports.map(|report| 1 + 4 * report.scenes.len()).sum());
        }
        work
    }

    fn apply(
        &mut self,
        commit: Commit,
        proposal: Option<(PlayerId, ClientSeq)>,
        io: &mut RoomIo<'_>,
    ) {
        let edits = CommitEdits::find(&commit.entry, &self.world);
        match (
            self.world
                .apply(commit.log_index, &commit.entry, &mut self.effects),
            proposal,
        ) {
            (Ok(ApplyOutcome::Applied), Some((PlayerId::SERVER, key @ ClientSeq(1..)))) => {
                self.log
                    .receipts()
                    .set_applied(key, commit.log_index, &commit.entry.change);
                // The directory's order to erase may have overtaken this entry.
                if stored_data::is_erasure(&commit.entry.change) {
                    io.cluster.erase_history();
                }
                self.on_applied(commit, edits, io);
            }
            (Err(reason), Some((PlayerId::SERVER, key @ ClientSeq(1..)))) => {
                self.log.receipts().set(key, EditReceipt::Rejected(reason));
            }
            (Ok(ApplyOutcome::Applied), _) => self.on_applied(commit, edits, io),
            (Ok(ApplyOutcome::Duplicate), _) => self.log.count_duplicate(),
            (Err(reason), Some((PlayerId::SERVER, _))) => {
                tracing::warn!("a change by the game's rules was rejected: {reason}");
            }
            (Err(reason), Some((player, seq))) => {
                for seq in (first_proposal(&commit.entry.change, seq).0..=seq.0).map(ClientSeq) {
                    if let Some(frame) = self.send_rejection(player, seq, reason, io) {
                        self.publisher
                            .keep_rejection(self.world.log_index(), player, frame);
                    }
                }
            }
            (Err(reason), None) => internal_error!("cannot apply a log entry: {reason}"),
        }
    }

    /// Sends rejections for a player's proposals before `seq` that are not in the log. Those
    /// proposals exceeded a limit, possibly on another server.
    fn reject_skipped(&mut self, player: PlayerId, seq: ClientSeq, io: &mut RoomIo<'_>) {
        let Some(first) = self
            .world
            .player(player)
            .map(|known| known.last_seq().next())
        else {
            return;
        };
        if first < seq {
            self.publisher.keep_skipped(
                self.world.log_index(),
                player,
                first,
                ClientSeq(seq.0 - 1),
            );
        }
        let expected = self.proposals.next_expected(player).unwrap_or(seq);
        while first <= seq
            && let Some((skipped, reason)) = self.proposals.pop_skipped(player, seq)
        {
            self.send_rejection(player, skipped, reason, io);
        }
        // A player who has just resumed is still resending these, and they will count as
        // duplicates.
        let oldest = seq.0.saturating_sub(SKIPPED_REJECTIONS_MAX);
        for skipped in first.max(expected).0.max(oldest)..seq.0 {
            self.send_rejection(player, ClientSeq(skipped), Rejection::TooMany, io);
        }
    }

    /// Lets the rules react to the entry that was applied last, whose timestamp is `hlc`.
    pub(super) fn react(
        &mut self,
        author: &Rights,
        transaction: &Transaction,
        hlc: HlcTimestamp,
        io: &mut RoomIo<'_>,
    ) {
        if author.player != PlayerId::SERVER && self.rules.has_game_rules() {
            let trigger = Trigger::Commit(self.world.log_index(), hlc);
            self.as_leader(io, |leader, context| {
                leader.react(author, transaction, trigger, context)
            });
        }
    }

    /// Sends the players the results of the commit that was applied last.
    pub(super) fn publish(&mut self, commit: Commit, edits: CommitEdits, io: &mut RoomIo<'_>) {
        self.live
            .on_commit(&commit.entry, &self.effects, &self.world, io);
        let author = match commit.entry.change {
            Change::Transaction { player, .. } => self.players.connection_of(player),
            _ => None,
        };
        let mut update = self.world.results(commit.entry, &self.effects);
        let savings = edits.shorten(&mut update);
        if let Some(id) = author {
            io.gateway.settle_commit(io.now, id, savings.price);
        }
        let results = self.views.select(update, &self.effects, &self.world, io);
        let published = self
            .publisher
            .publish(commit.log_index, results, &mut self.views, io);
        self.publisher.count_edited(savings.replaced_bytes);
        self.audits.on_commit(io.now, io.gateway.player_count() > 0);
        self.on_published(published);
    }

    /// Updates all components after a commit has changed the world, and publishes the commit.
    fn on_applied(&mut self, mut commit: Commit, edits: CommitEdits, io: &mut RoomIo<'_>) {
        self.log.count_commit();
        let mut joined = None;
        let kicked = kicks::on_applied(&commit.entry, &self.world, self.live.history_mut(), io);
        match &mut commit.entry.change {
            Change::Transaction { .. } if self.log.reacts_on_append(io) => {}
            Change::Transaction {
                player,
                transaction,
                ..
            } => self.react(
                &Rights {
                    player: *player,
                    ..Rights::default()
                },
                transaction,
                commit.entry.hlc,
                io,
            ),

            Change::PlayerJoined {
                player, key_hash, ..
            }
            | Change::PlayerReturned {
                player, key_hash, ..
            } => {
                self.publisher.on_joined(player.player, commit.log_index);
                joined = Some((player.player, *key_hash));
            }
            Change::PlayerLeft { player } => {
                self.proposals.close(*player);
                self.publisher.on_left(*player);
                self.live.history_mut().on_left(io.now, *player);
                // The player may have reconnected just as its grace period ended.
                if let Some(id) = self.players.on_left(*player, io) {
                    self.link.redirect_player(id, io);
                }
            }
            Change::TokenUsed { player, number } => {
                return self.players.on_token_used(*player, *number);
            }
            Change::Restore {
                number,
                part,
                is_last,
            } => return self.on_backup_part(*number, std::mem::take(part), *is_last, io),
            Change::FinalValues { .. }
            | Change::HostChanged { .. }
            | Change::AuthorityChanged { .. }
            | Change::PresenceChanged { .. }
            | Change::BetweenRooms(_) => {}
        }
        self.publish(commit, edits, io);
        if let Some((player, refusal)) = kicked {
            self.players.on_removed(player, refusal.clone());
            if let Some(id) = self.players.connection_of(player) {
                self.leave(id, io);
                io.gateway.expel(io.now, id, player, refusal);
            }
            // A player could otherwise escape to a server that has already applied this entry.
            self.as_leader(io, |leader, context| leader.kick(player, context));
        }
        if let Some((player, key_hash)) = joined
            && let Some(event) = self
                .players
                .on_joined(player, key_hash, &self.world, io.gateway)
        {
            self.on_player_event(event, io);
        }
    }
}

/// Returns the first of the proposals up to `last` that an entry decides.
fn first_proposal(change: &Change, last: ClientSeq) -> ClientSeq {
    match change {
        Change::Transaction { transaction, .. } => bundle::first_covered(transaction, last),
        _ => last,
    }
}

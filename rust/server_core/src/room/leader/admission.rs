//! Decides whether a player's proposals enter the log.

use std::collections::BTreeSet;

use synced_protocol::{
    bundle,
    id::{ClientSeq, PlayerId, ServerId},
    limits::LOCK_WAIT_MAX,
    message::Change,
    mutation::{Guard, Mutation, Rejection, Transaction},
    note::Note,
    replica::{self, ForwardedProposal},
};
use synced_world::resolve_additions;

use super::{
    LeaderState, Receipt,
    holders::{self, Unheld},
    levels,
    waiting::Request,
};
use crate::{
    gateway::ledger::price,
    room::{
        context::{LeaderContext, append},
        io::network_of,
        kicks,
        player_data::mirror,
        rules::scene_rules::check_reshapes,
        tally::reserve_growth,
    },
    stored_data::NODES_PER_ENTRY,
};

impl LeaderState {
    pub(super) fn propose(
        &mut self,
        from: ServerId,
        proposal: ForwardedProposal,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let ForwardedProposal {
            player,
            seq,
            after,
            transaction,
        } = proposal;
        let Some(sequence) = self.sequences.get_mut(&player) else {
            return context.log.count_duplicate();
        };
        match sequence.receive(seq, after) {
            Receipt::New => {}
            Receipt::Duplicate => return context.log.count_duplicate(),
            Receipt::Gap => return,
        }
        if bundle::count(&transaction, seq) == 1 {
            return self.propose_alone(from, player, seq, transaction, context);
        }
        let mut proposals = bundle::split(transaction, seq);
        proposals.retain(|(seq, _)| *seq > sequence.appended);
        let mut rest = &mut proposals[..];
        while !rest.is_empty() {
            let run;
            (run, rest) = rest.split_at_mut(count_sharing(rest).max(1));
            if run.len() > 1 && self.admit_together(from, player, run, context) {
                continue;
            }
            let (network, work) = (
                network_of(context.world, player),
                price::unbundled(run.len()),
            );
            (context.io.gateway.ledger()).charge(context.io.now, network, work);
            for (seq, transaction) in run {
                self.propose_alone(from, player, *seq, std::mem::take(transaction), context);
            }
        }
    }

    fn propose_alone(
        &mut self,
        from: ServerId,
        player: PlayerId,
        seq: ClientSeq,
        transaction: Transaction,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if let Err(reason) = check_work(from, player, context) {
            self.waiting.drop_resent(from, player, seq);
            return self.refuse(from, player, seq, reason, context);
        }
        if self.is_unobstructed(context)
            && !transaction.is_between_rooms()
            && !transaction.reads_latest()
        {
            return self.admit(from, player, seq, transaction, context);
        }
        self.waiting.drop_resent(from, player, seq);
        let request = Request::Proposal {
            from,
            player,
            seq,
            transaction,
        };
        self.submit(request, LOCK_WAIT_MAX, context);
    }

    fn is_unobstructed(&self, context: &LeaderContext<'_, '_>) -> bool {
        self.waiting.is_empty() && !context.latest().intents().has_locks()
    }

    /// Appends proposals as one entry, if each of them is accepted. Returns whether it did.
    fn admit_together(
        &mut self,
        from: ServerId,
        player: PlayerId,
        run: &[(ClientSeq, Transaction)],
        context: &mut LeaderContext<'_, '_>,
    ) -> bool {
        // A game's rules must see the result of each proposal before they decide on the next.
        let may_share = context.io.cluster.format().includes(24)
            && !context.rules.has_game_rules()
            && !context.rules.has_balances()
            && check_work(from, player, context).is_ok()
            && context.log.speculate(context.world, context.io)
            && self.is_unobstructed(context);
        let Some(&(seq, _)) = run.last().filter(|_| may_share) else {
            return false;
        };
        let mut all = Transaction::default();
        for (_, proposal) in run {
            all.steps.extend_from_slice(&proposal.steps);
            if all.guards.is_empty() {
                all.guards.clone_from(&proposal.guards);
            }
        }
        let is_accepted = self.check(player, seq, &mut all, context).is_ok()
            && context.log.try_out(player, &all) == Some(Ok(()));
        if is_accepted {
            all.guards.push(Guard::Covers(run.len() as u8 - 1));
            self.accept(player, seq, all, context);
        }
        is_accepted
    }

    /// Appends a transaction in this room if the rules allow it.
    pub(super) fn admit(
        &mut self,
        from: ServerId,
        player: PlayerId,
        seq: ClientSeq,
        mut transaction: Transaction,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if mirror::is_opening(&transaction) {
            return self.open_mirror(from, player, seq, &transaction, context);
        }
        let unheld = self.read_holds(player, &mut transaction, context);
        match self.check(player, seq, &mut transaction, context) {
            Ok(()) => self.accept(player, seq, transaction, context),
            Err(reason) => self.refuse(from, player, seq, reason, context),
        }
        self.forget(unheld, context);
    }

    /// Applies the leader's checks, which also give a transaction its form in the log.
    fn check(
        &mut self,
        player: PlayerId,
        seq: ClientSeq,
        transaction: &mut Transaction,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<(), Rejection> {
        let corrections = (context.rules).learn_from_host(context.log.latest_world(context.world));
        self.append_as_server(corrections, context);
        // A write must not pass for that of another property because its node is not committed yet.
        if context.rules.has_balances() {
            context.log.speculate(context.world, context.io);
        }
        self.resolve_conflicts(player, transaction, context)?;
        let (world, queued) = (
            context.log.latest_world(context.world),
            context.log.queued(),
        );
        let (now, format) = (context.io.now, context.io.cluster.format());
        let is_persistent = is_persistent(context);
        if is_persistent {
            kicks::limit_bans(world, player, transaction);
        }
        let rules = &mut *context.rules;
        rules.check_request(world, player, transaction)?;
        resolve_additions(world, player, transaction)?;
        rules.check_ending(world, player, transaction, is_persistent)?;
        self.touches.decide(now, world, player, transaction)?;
        check_reshapes(world, player, transaction, format)?;
        rules.admit(now, world, queued, player, seq.0, transaction)?;
        replica::check_size(transaction, format)?;
        reserve_growth(
            player,
            network_of(context.world, player),
            transaction,
            context,
        )
    }

    fn resolve_conflicts(
        &mut self,
        player: PlayerId,
        transaction: &mut Transaction,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<(), Rejection> {
        (transaction.guards).retain(|guard| !guard.is_leaders());
        let (world, writers) = (
            context.log.latest_world(context.world),
            context.log.writers(),
        );
        let resolved = self.merges.resolve(world, writers, player, transaction);
        if context.io.cluster.format().includes(24) {
            self.calls.grant(context.io.now, world, player, transaction);
        }
        // A missing right or a failed guard is the better reason, and reveals no hidden value.
        resolved.map_err(|conflict| {
            let tried = context.log.try_out(player, transaction);
            tried.and_then(Result::err).unwrap_or(conflict)
        })
    }

    fn accept(
        &mut self,
        player: PlayerId,
        seq: ClientSeq,
        transaction: Transaction,
        context: &mut LeaderContext<'_, '_>,
    ) {
        self.mark_appended(player, seq);
        self.touches.record(player, &transaction, context);
        levels::before_proposal(player, &transaction, context);
        let world = context.latest();
        (self.calls).record(context.io.now, world, player, &transaction);
        (self.holders).record(world, context.log.next_index(), &transaction);
        let change = Change::Transaction {
            player,
            seq,
            transaction,
        };
        append(change, context);
        self.react_to_accepted(context);
    }

    /// Replaces a note on the nodes that a game holds by a step without an effect.
    fn read_holds(
        &mut self,
        player: PlayerId,
        transaction: &mut Transaction,
        context: &LeaderContext<'_, '_>,
    ) -> Vec<Unheld> {
        let [Mutation::Note(note)] = &transaction.steps[..] else {
            return Vec::new();
        };
        let unheld = match &**note {
            Note::Holds(nodes) => {
                self.holders.hold(context.latest(), player, nodes);
                Vec::new()
            }
            Note::Freed(nodes) => self.holders.free(player, nodes),
            Note::Bundle(_) | Note::Former(_) => return Vec::new(),
        };
        transaction.steps[0] = Mutation::NOTHING;
        unheld
    }

    /// Removes the nodes that no game has any more, unless the world keeps their state.
    pub(super) fn forget(&mut self, unheld: Vec<Unheld>, context: &mut LeaderContext<'_, '_>) {
        if unheld.is_empty() || !context.log.speculate(context.world, context.io) {
            return;
        }
        let (world, rules) = (context.latest(), &*context.rules);
        let is_saved = |(_, player): (_, &synced_world::Player)| {
            player.hosts() && player.whereabouts().is_some_and(|own| own.keeps_levels)
        };
        let is_lasting = rules.is_lasting(world, is_persistent(context))
            || world.is_hosted() && world.players().any(is_saved);
        let is_in_scenes = |id| {
            rules
                .scene_rules()
                .is_some_and(|scenes| scenes.declares(id))
        };
        let nodes = holders::forgettable(world, unheld, is_lasting, is_in_scenes);
        let entries = nodes.chunks(NODES_PER_ENTRY).map(<[_]>::to_vec);
        let entries = entries.map(|nodes| Mutation::EndScene { nodes }.into());
        self.append_as_server(entries, context);
    }
}

/// Returns how many of the first proposals can share a log entry, and still give the same results.
/// The entry's index is the version of its writes, so it writes no property twice.
fn count_sharing(proposals: &[(ClientSeq, Transaction)]) -> usize {
    let mut written = BTreeSet::new();
    let shares = |(_, proposal): &&(ClientSeq, Transaction)| {
        let Some((step, notes)) = proposal.steps.split_first() else {
            return false;
        };
        let is_plain = match step {
            Mutation::SetProperties { node, properties } => {
                (properties.iter()).all(|(property, _)| written.insert((*node, *property)))
            }
            _ => matches!(step, Mutation::Call { .. }),
        };
        is_plain && notes.iter().all(|note| matches!(note, Mutation::Note(_)))
    };
    proposals.iter().take_while(shares).count()
}

fn is_persistent(context: &LeaderContext<'_, '_>) -> bool {
    context.io.info().is_none_or(|info| info.is_persistent)
}

/// Another server does not know what its player has cost this one.
fn check_work(
    from: ServerId,
    player: PlayerId,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Rejection> {
    if from == context.io.cluster.membership().own_id() {
        return Ok(());
    }
    let network = network_of(context.world, player);
    let work = (context.io.gateway.ledger()).check_work(context.io.now, network);
    work.map_err(Rejection::Exhausted)
}

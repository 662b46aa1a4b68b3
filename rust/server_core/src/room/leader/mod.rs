//! The leader's decisions: which players are in the room, and which proposals enter the log.

mod admission;
mod applicant;
mod between_rooms;
mod conflicts;
mod game_server;
mod hand_overs;
mod holders;
mod host_role;
mod levels;
mod places;
mod player_data;
mod presence;
mod registry;
mod seat;
mod touches;
mod waiting;

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, PlayerId, ServerId},
    identity::{Numbering, PlayerIdentity},
    intent::TransactionId,
    limits::MAX_PLAYERS,
    message::{Change, NetworkHash},
    mutation::Rejection,
    network::{is_fair_share, is_fair_site_share},
    replica::{ForwardedProposal, LeaderReply, LeaderRequest},
    time::Micros,
};
use synced_world::World;

use self::{
    applicant::Applicant,
    conflicts::Merges,
    hand_overs::OpenCalls,
    holders::Holders,
    host_role::HostRole,
    levels::AbsentAuthorities,
    presence::Presences,
    registry::{Client, PlayerRegistry},
    seat::GameServerSeat,
    touches::RecentTouches,
    waiting::{Request, WaitList},
};
use super::{
    context::{LeaderContext, append, commit_final_values, metered},
    io::{RoomIo, network_of},
    player_data::{refresh::MirrorRefresh, watchers::Watchers},
    transactions::coordinator::Coordinator,
};
use crate::{
    config::{APPEND_QUEUE_MAX, JOIN_WAIT_MAX, NETWORK_PLAYERS_MIN},
    timers::{Timers, earliest},
};

/// The state that exists only during one term of leadership. The next leader rebuilds it from the
/// world and from the requests that the other servers resend.
#[derive(Debug)]
pub(super) struct LeaderState {
    registry: PlayerRegistry,
    presences: Presences,
    host_role: HostRole,
    authorities: AbsentAuthorities,
    seat: GameServerSeat,
    touches: RecentTouches,
    merges: Merges,
    calls: OpenCalls,
    holders: Holders,
    sequences: BTreeMap<PlayerId, ProposalSequence>,
    /// Requests for players whose join was applied on another server, but not yet here.
    deferred: BTreeMap<PlayerId, Vec<(ServerId, LeaderRequest)>>,
    /// The ends of the grace periods of disconnected players.
    grace_timers: Timers<PlayerId>,
    local_replies: VecDeque<LeaderReply>,
    coordinator: Coordinator,
    mirrors: MirrorRefresh,
    watchers: Watchers,
    /// The reactions whose transactions are undecided. They run again after a conflict.
    reactions: BTreeMap<TransactionId, Request>,
    waiting: WaitList,
    /// The transactions that must not wait for a lock, the latest first.
    yielding: VecDeque<TransactionId>,
    /// When the transactions and the waiting requests are looked at next.
    review_at: Option<Micros>,
    /// The end of the last seal that was appended, in session time.
    sealed_until: Micros,
}

impl LeaderState {
    /// Starts a term. Players that no server reports as connected are removed after `grace`.
    pub(super) fn new(world: &World, now: Micros, grace: Micros) -> Self {
        let leaves_at = now + grace;
        let (mut sequences, mut grace_timers) = (BTreeMap::new(), Timers::new());
        for (id, player) in world.players() {
            let (appended, received) = (player.last_seq(), player.last_seq());
            sequences.insert(id, ProposalSequence { appended, received });
            grace_timers.set(leaves_at, id);
        }
        Self {
            registry: PlayerRegistry::from_world(world, leaves_at),
            presences: Presences::new(world, now),
            host_role: HostRole::new(world, now),
            authorities: AbsentAuthorities::default(),
            seat: GameServerSeat::new(world, now),
            touches: RecentTouches::default(),
            merges: Merges::new(world.log_index().next()),
            calls: OpenCalls::default(),
            holders: Holders::new(world),
            sequences,
            deferred: BTreeMap::new(),
            grace_timers,
            local_replies: VecDeque::new(),
            coordinator: Coordinator::new(world.intents()),
            mirrors: MirrorRefresh::new(world, now),
            watchers: Watchers::default(),
            reactions: BTreeMap::new(),
            waiting: WaitList::default(),
            yielding: VecDeque::new(),
            review_at: (!world.intents().is_idle() || world.intents().has_locks()).then_some(now),
            sealed_until: Micros::ZERO,
        }
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        earliest([
            self.grace_timers.deadline(),
            self.presences.deadline(),
            self.host_role.deadline(),
            self.authorities.deadline(),
            self.seat.deadline(),
            self.mirrors.deadline(),
            self.review_at,
        ])
    }

    /// Returns the next reply to one of this server's own requests. Replies to other servers are
    /// sent directly.
    pub(super) fn poll_local_reply(&mut self) -> Option<LeaderReply> {
        self.local_replies.pop_front()
    }

    /// Handles a request, which may be a duplicate.
    pub(super) fn handle(
        &mut self,
        from: ServerId,
        request: LeaderRequest,
        context: &mut LeaderContext<'_, '_>,
    ) {
        match request {
            // The rules must know the player, so the request waits for the commit of the join.
            LeaderRequest::Propose(ForwardedProposal { player, .. })
            | LeaderRequest::Leave { player, .. }
                if player > context.world.last_player() =>
            {
                self.deferred
                    .entry(player)
                    .or_default()
                    .push((from, request));
            }
            request if request.seen() > HlcTimestamp::ZERO => {
                self.submit(Request::Join(from, request), JOIN_WAIT_MAX, context)
            }
            request => self.decide(from, request, context),
        }
    }

    /// Forgets the undecided proposals and joins, after their players were refused.
    pub(super) fn drop_waiting_players(&mut self) {
        self.deferred.clear();
        self.waiting
            .remove(|request| matches!(request, Request::Proposal { .. } | Request::Join(..)));
    }

    pub(super) fn has_deferred_requests(&self) -> bool {
        !self.deferred.is_empty()
    }

    /// Handles a player's deferred requests once the join is applied, or once too many have queued
    /// up.
    pub(super) fn handle_deferred_requests(&mut self, context: &mut LeaderContext<'_, '_>) {
        let joined = context.world.last_player();
        let due = self.deferred.extract_if(.., |player, requests| {
            *player <= joined || requests.len() >= APPEND_QUEUE_MAX
        });
        for (from, request) in due.flat_map(|(_, requests)| requests).collect::<Vec<_>>() {
            self.decide(from, request, context);
        }
    }

    /// Starts the grace period of all players of a server.
    pub(super) fn on_server_lost(&mut self, server: ServerId, context: &mut LeaderContext<'_, '_>) {
        for player in self.registry.players_at(server) {
            self.detach((player, server), Micros::ZERO, false, context.io);
        }
        self.review_host(context);
    }

    /// Reviews the transactions, removes the players whose grace period has ended, and replaces a
    /// host who is absent.
    pub(super) fn run_timers(&mut self, context: &mut LeaderContext<'_, '_>) {
        self.review_transactions(context);
        self.mirrors.run_timers(context);
        while let Some(player) = self.grace_timers.pop_due(context.io.now) {
            if self.registry.is_overdue(player, context.io.now) {
                let network = network_of(context.world, player);
                metered(context, network, |context| self.remove(player, context));
            }
        }
        self.review_host(context);
    }

    pub(super) fn remove_if_disconnected(
        &mut self,
        player: PlayerId,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if !self.registry.is_connected(player) {
            self.kick(player, context);
        }
    }

    pub(super) fn kick(&mut self, player: PlayerId, context: &mut LeaderContext<'_, '_>) {
        self.remove(player, context);
        self.review_host(context);
    }

    /// Decides on a request at the expense of its player, whichever server it comes from.
    fn decide(
        &mut self,
        from: ServerId,
        request: LeaderRequest,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let network = match request {
            LeaderRequest::Join { hosts: true, .. } => NetworkHash::UNKNOWN,
            LeaderRequest::Join { network, .. } => network,
            LeaderRequest::Propose(ForwardedProposal { player, .. })
            | LeaderRequest::Leave { player, .. }
            | LeaderRequest::Attached { player, .. }
            | LeaderRequest::Detached { player, .. }
            | LeaderRequest::Away { player, .. } => network_of(context.world, player),
        };
        metered(context, network, |context| {
            self.carry_out(from, request, context)
        });
    }

    fn carry_out(
        &mut self,
        from: ServerId,
        request: LeaderRequest,
        context: &mut LeaderContext<'_, '_>,
    ) {
        match request {
            LeaderRequest::Propose(proposal) => return self.propose(from, proposal, context),
            LeaderRequest::Join {
                name,
                hosts,
                identity,
                roles,
                admission,
                key_hash,
                network,
                ..
            } => match self.registry.find(key_hash) {
                Some(player) => self.attach(player, from, context.io),
                None => {
                    let client = Client {
                        key_hash,
                        identity,
                        network,
                        hosts,
                    };
                    let applicant = Applicant {
                        client,
                        name,
                        roles,
                        admission,
                    };
                    if let Some(applicant) = self.wait_for_game_server(from, applicant, context) {
                        self.join(from, applicant, context);
                        self.claim_reservations(context);
                    }
                }
            },
            LeaderRequest::Leave { player, token_used }
            | LeaderRequest::Attached { player, token_used }
                if self.registry.is_superseded(player, token_used) => {}
            LeaderRequest::Leave { player, .. } => self.remove(player, context),
            LeaderRequest::Attached {
                player,
                token_used: number,
            } => {
                self.attach(player, from, context.io);
                if self.registry.use_token(player, number) {
                    append(Change::TokenUsed { player, number }, context);
                }
            }
            LeaderRequest::Detached {
                player,
                ago,
                is_absent,
            } => self.detach((player, from), ago, is_absent, context.io),
            LeaderRequest::Away { player, report } => self.presences.on_report(player, report),
        }
        self.review_host(context);
    }

    /// Gives a client the player who has its identity, or else a new player.
    fn join(
        &mut self,
        from: ServerId,
        mut applicant: Applicant,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let client = applicant.client;

        let key_hash = client.key_hash;

        match client
            .identity
            .and_then(|identity| self.registry.find_identity(identity))
        {
            // The server runs inside that game, so a second game with its identity is another
            // player.
            Some((_, before)) if (before.hosts || client.hosts) && !client.is_game_server() => {
                applicant.client.identity = None
            }
            Some((player, before)) => {
                let seats_left = self.seats_left(client.identity, context);
                if before.network != client.network
                    && !self.is_fair(client.network, client.identity, seats_left, context)
                {
                    let full = LeaderReply::Full {
                        key_hash,
                        for_network: true,
                    };
                    return self.reply(from, full, context.io);
                }
                let received = self
                    .sequences
                    .get(&player)
                    .map(|sequence| sequence.received);
                match Numbering::after(
                    self.registry.token_used(player),
                    received.unwrap_or_default(),
                ) {
                    Some(mut numbering) => {
                        if before.is_reserved() {
                            // This client has no predecessor, so it does not count as returning.
                            numbering.last_seq = ClientSeq::default();
                        }
                        return self.return_player(from, player, applicant, numbering, context);
                    }
                    None => self.remove(player, context),
                }
            }
            None => {}
        }
        self.add_player(from, client, applicant, context);
    }

    /// Adds a player if there is a seat. `client` has the identity that the applicant has claimed,
    /// even if the new player does not get it.
    fn add_player(
        &mut self,
        from: ServerId,
        client: Client,
        applicant: Applicant,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let key_hash = client.key_hash;
        let free = self.seats_left(client.identity, context);
        let is_full = free == 0 && !client.is_game_server();
        let displaced = is_full.then(|| self.longest_absent(context)).flatten();
        let seats_left = (free + usize::from(displaced.is_some())).checked_sub(1);
        let has_seat = client.is_game_server()
            || seats_left
                .is_some_and(|left| self.is_fair(client.network, client.identity, left, context));
        if let Some(player) = displaced.filter(|_| has_seat) {
            self.displace(player, context);
        }
        let added = has_seat.then(|| self.registry.add(applicant.client, from));
        let Some(player) = added.flatten() else {
            let full = LeaderReply::Full {
                key_hash,
                for_network: seats_left.is_some(),
            };
            return self.reply(from, full, context.io);
        };
        tracing::info!(
            player = player.0,
            name = ?applicant.name,
            hosts = client.hosts,
            "player joined"
        );
        if let Some(identity) = client.identity {
            self.mirrors.preload(identity, client.network, context.io);
        }
        self.sequences.insert(player, ProposalSequence::default());
        self.host_role.on_joined(player, client.hosts);
        if !client.is_game_server() {
            self.presences.on_joined(player);
        }
        let change = Change::PlayerJoined {
            key_hash,
            network: client.network,
            admission: applicant.admission,
            player: applicant.into_entry(player, context.io),
        };
        append(change, context);
    }

    fn return_player(
        &mut self,
        from: ServerId,
        player: PlayerId,
        applicant: Applicant,
        numbering: Numbering,
        context: &mut LeaderContext<'_, '_>,
    ) {
        tracing::info!(player = player.0, name = ?applicant.name, "player returned");
        let client = applicant.client;
        self.registry
            .set_client(player, client, numbering.token_used, from);
        let (appended, received) = (numbering.last_seq, numbering.last_seq);
        self.sequences
            .insert(player, ProposalSequence { appended, received });
        if !client.is_game_server() {
            self.presences.on_joined(player);
        }
        commit_final_values(player, |_| true, context);
        let change = Change::PlayerReturned {
            key_hash: client.key_hash,
            network: client.network,
            admission: applicant.admission,
            numbering,
            player: applicant.into_entry(player, context.io),
        };
        append(change, context);
        self.forget_game(player, context);
    }

    fn review_host(&mut self, context: &mut LeaderContext<'_, '_>) {
        self.review_game_server(context);
        self.review_presence(context);
        if let Some((from, player)) = self.host_role.review(context.io.now, &self.presences) {
            tracing::info!(player = player.0, before = from.0, "host changed");
            // The previous host continues to send the values of its own nodes.
            commit_final_values(from, |node| node.owner() != from, context);
            levels::before_host_change(player, context);
            append(Change::HostChanged { player }, context);
        }
        self.authorities
            .review(self.host_role.host(), &self.presences, context);
    }

    fn mark_appended(&mut self, player: PlayerId, seq: ClientSeq) {
        if let Some(sequence) = self.sequences.get_mut(&player) {
            sequence.appended = seq;
        }
    }

    fn refuse(
        &mut self,
        from: ServerId,
        player: PlayerId,
        seq: ClientSeq,
        reason: Rejection,
        context: &mut LeaderContext<'_, '_>,
    ) {
        self.reply(
            from,
            LeaderReply::Refused {
                player,
                seq,
                reason,
            },
            context.io,
        );
    }

    /// Returns the number of player slots that are neither taken nor reserved for another identity.
    fn seats_left(
        &self,
        identity: Option<PlayerIdentity>,
        context: &LeaderContext<'_, '_>,
    ) -> usize {
        let taken = self.registry.count() + expected_networks(identity, context).count();
        (MAX_PLAYERS - usize::from(context.io.game_server_mode().is_some()))
            .min(context.io.players_max() as usize)
            .saturating_sub(taken)
    }

    /// Whether a network can add a player and still leave enough free slots for other networks.
    fn is_fair(
        &self,
        network: NetworkHash,
        identity: Option<PlayerIdentity>,
        seats_left: usize,
        context: &LeaderContext<'_, '_>,
    ) -> bool {
        let in_network = self.registry.count_in_network(network)
            + expected_networks(identity, context)
                .filter(|other| *other == network)
                .count();
        let in_site = self.registry.count_in_site(network)
            + expected_networks(identity, context)
                .filter(|other| other.site() == network.site())
                .count();
        network == NetworkHash::UNKNOWN
            || is_fair_share(in_network + 1, seats_left, NETWORK_PLAYERS_MIN)
                && is_fair_site_share(in_site + 1, seats_left, NETWORK_PLAYERS_MIN)
    }

    /// Removes a player permanently, after committing the last live values of its nodes.
    fn remove(&mut self, player: PlayerId, context: &mut LeaderContext<'_, '_>) {
        if self.keeps_game_server(player, context) {
            return self.registry.schedule_departure(player, Micros(u64::MAX));
        }
        if self.check_departure(player, context).is_err() {
            return self.defer_departure(player, context);
        }
        if !self.registry.remove(player) {
            return;
        }
        tracing::info!(player = player.0, "player left");
        self.sequences.remove(&player);
        self.presences.on_left(player);
        commit_final_values(player, |node| !node.goes_with(player), context);
        let was_host = self.host_role.host() == player;
        let better_host = self
            .host_role
            .on_left(player, &self.registry, &self.presences);
        if was_host {
            levels::before_host_change(self.host_role.host(), context);
        }
        if let Some(player) = better_host {
            append(Change::HostChanged { player }, context);
        }
        append(Change::PlayerLeft { player }, context);
        self.forget_game(player, context);
    }

    /// Drops what is known about a game that has ended.
    fn forget_game(&mut self, player: PlayerId, context: &mut LeaderContext<'_, '_>) {
        self.merges.on_left(player);
        let unheld = self.holders.on_left(player);
        self.forget(unheld, context);
    }

    fn reply(&mut self, to: ServerId, reply: LeaderReply, io: &mut RoomIo<'_>) {
        if to == io.cluster.membership().own_id() {
            self.local_replies.push_back(reply);
        } else {
            io.cluster.send_reply(io.now, to, reply);
        }
    }
}

/// Returns the network of each player for whom a slot is reserved, except for `identity`.
fn expected_networks(
    identity: Option<PlayerIdentity>,
    context: &LeaderContext<'_, '_>,
) -> impl Iterator<Item = NetworkHash> {
    let expected = context
        .latest()
        .intents()
        .expected_players(context.session_time());
    expected
        .filter(move |reservation| Some(reservation.identity) != identity)
        .map(|reservation| reservation.network)
}

/// The leader's progress through the proposals of one player.
#[derive(Debug, Default)]
struct ProposalSequence {
    /// The last proposal that was appended. A refused proposal is not appended, so it is decided
    /// again if it is resent.
    appended: ClientSeq,
    /// The last proposal that was received.
    received: ClientSeq,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Receipt {
    New,
    Duplicate,
    /// The previous proposal is missing. The player's server will resend both.
    Gap,
}

impl ProposalSequence {
    /// Checks a proposal's place in the sequence. `after` is the previous proposal that the
    /// player's server forwarded.
    fn receive(&mut self, seq: ClientSeq, after: ClientSeq) -> Receipt {
        if seq <= self.appended {
            Receipt::Duplicate
        } else if after > self.received {
            Receipt::Gap
        } else {
            self.received = self.received.max(seq);
            Receipt::New
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposal_is_appended_once_and_only_after_its_predecessor() {
        let mut sequence = ProposalSequence::default();
        let mut receive = |seq, after, is_allowed| {
            let receipt = sequence.receive(ClientSeq(seq), ClientSeq(after));
            if receipt == Receipt::New && is_allowed {
                sequence.appended = ClientSeq(seq);
            }
            receipt
        };
        assert_eq!(receive(1, 0, true), Receipt::New);
        assert_eq!(receive(3, 2, true), Receipt::Gap);
        assert_eq!(receive(1, 0, true), Receipt::Duplicate);
        assert_eq!(receive(2, 1, true), Receipt::New);
        assert_eq!(receive(4, 2, true), Receipt::New, "a limit rejected 3");
        assert_eq!(receive(5, 4, false), Receipt::New);
        assert_eq!(
            receive(5, 4, true),
            Receipt::New,
            "a refused proposal is decided again"
        );
        assert_eq!(receive(6, 5, false), Receipt::New);
        assert_eq!(receive(7, 6, true), Receipt::New);
        assert_eq!(receive(6, 0, true), Receipt::Duplicate);
    }
}

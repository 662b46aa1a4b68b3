//! The leader's record of the players: to which server each is connected, or until when it may return.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{ClientSeq, PlayerId, ServerId},
    message::{AccountHash, Admission, JoinKeyHash, NetworkHash},
    replica::LeaderRequest,
    time::Micros,
};
use synced_world::World;

use crate::config::APPEND_QUEUE_MAX;

/// All players in the session, with those whose join is not committed yet, and without those who have left.
#[derive(Debug, Default)]
pub(crate) struct PlayerRegistry {
    players: BTreeMap<PlayerId, RegisteredPlayer>,
    by_mark: BTreeMap<JoinKeyHash, PlayerId>,
    by_account: BTreeMap<AccountHash, PlayerId>,
    /// The last player id that was assigned.
    last_id: PlayerId,
    /// Requests for players whose join another server has applied before this one. They wait, since the rules have to know the player.
    early: BTreeMap<PlayerId, Vec<(ServerId, LeaderRequest)>>,
}

#[derive(Debug)]
struct RegisteredPlayer {
    mark: JoinKeyHash,
    account: Option<AccountHash>,
    network: NetworkHash,
    /// The number of the newest resume token that it is known to have.
    token_used: u32,
    /// Where it is connected.
    server: Option<ServerId>,
    /// When it leaves for good, unless it reconnects before.
    leaves_at: Option<Micros>,
    proposals: ReceivedProposals,
}

/// How far the writer of a log has come with the proposals of one player.
#[derive(Debug, Default)]
pub(crate) struct ReceivedProposals {
    /// The last one that was taken into the log.
    taken: ClientSeq,
    /// The last one that was received, taken or not.
    received: ClientSeq,
}

/// What the writer of a log does with a proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Receipt {
    /// The log takes it.
    Taken,
    /// The log is full, or the rules do not allow it. If it is sent again, it is decided anew.
    Refused,
    /// It was received before, or its player has left.
    Duplicate,
    /// The one before it is missing.
    Gap,
}

impl ReceivedProposals {
    /// Receives a proposal, which the log takes unless it `is_refused`, which is asked about new ones alone; `after` is the one that its
    /// server has sent before.
    pub(crate) fn receive(
        &mut self,
        (seq, after): (ClientSeq, ClientSeq),
        is_refused: impl FnOnce() -> bool,
    ) -> Receipt {
        if seq <= self.taken {
            return Receipt::Duplicate;
        }
        if after > self.received {
            return Receipt::Gap;
        }
        self.received = seq.max(self.received);
        if is_refused() {
            return Receipt::Refused;
        }
        self.taken = seq;
        Receipt::Taken
    }
}

impl PlayerRegistry {
    /// For a server that begins to lead: every player must be reported as connected before `leaves_at`.
    pub(crate) fn of_world(world: &World, leaves_at: Micros) -> Self {
        let registered = world.players().map(|(id, player)| {
            let registered = RegisteredPlayer {
                mark: player.key_hash(),
                network: player.network(),
                account: player.admission().map(|admission| admission.account),
                token_used: player.token_used(),
                server: None,
                leaves_at: Some(leaves_at),
                proposals: ReceivedProposals {
                    taken: player.last_seq(),
                    received: player.last_seq(),
                },
            };
            (id, registered)
        });
        let players: BTreeMap<_, _> = registered.collect();
        let accounts = players
            .iter()
            .filter_map(|(id, it)| Some((it.account?, *id)));
        Self {
            by_mark: players.iter().map(|(id, it)| (it.mark, *id)).collect(),
            by_account: accounts.collect(),
            players,
            last_id: world.last_player(),
            early: BTreeMap::new(),
        }
    }

    /// Keeps a request until its player is in this server's world.
    pub(crate) fn defer(&mut self, player: PlayerId, from: ServerId, request: LeaderRequest) {
        self.early.entry(player).or_default().push((from, request));
    }

    /// The deferred requests of all players up to `joined`, and of those who have too many to wait.
    pub(crate) fn take_due(&mut self, joined: PlayerId) -> Vec<(ServerId, LeaderRequest)> {
        if self.early.is_empty() {
            return Vec::new();
        }
        let due = self.early.extract_if(.., |player, requests| {
            *player <= joined || requests.len() >= APPEND_QUEUE_MAX
        });
        due.flat_map(|(_, requests)| requests).collect()
    }

    pub(crate) fn count(&self) -> usize {
        self.players.len()
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = PlayerId> + '_ {
        self.players.keys().copied()
    }

    pub(crate) fn find(&self, mark: JoinKeyHash) -> Option<PlayerId> {
        self.by_mark.get(&mark).copied()
    }

    /// The player of an account, and where it is connected.
    pub(crate) fn find_account(
        &self,
        account: AccountHash,
    ) -> Option<(PlayerId, Option<ServerId>)> {
        let player = *self.by_account.get(&account)?;
        Some((player, self.players.get(&player)?.server))
    }

    /// How many players have this network address.
    pub(crate) fn count_at(&self, network: NetworkHash) -> usize {
        let there = self.players.values().filter(|it| it.network == network);
        there.count()
    }

    /// How many players are at the same site as this network address.
    pub(crate) fn count_at_site(&self, network: NetworkHash) -> usize {
        let sites = self.players.values().map(|it| it.network.site());
        sites.filter(|site| *site == network.site()).count()
    }

    /// Adds a player who joins through `server`, or returns `None` if all player ids are used up.
    pub(crate) fn add(
        &mut self,
        mark: JoinKeyHash,
        (admission, network): (Option<Admission>, NetworkHash),
        server: ServerId,
    ) -> Option<PlayerId> {
        if self.last_id >= PlayerId::MAX {
            return None;
        }
        self.last_id.0 += 1;
        let account = admission.map(|admission| admission.account);
        let registered = RegisteredPlayer {
            mark,
            account,
            network,
            token_used: 0,
            server: Some(server),
            leaves_at: None,
            proposals: ReceivedProposals::default(),
        };
        self.players.insert(self.last_id, registered);
        self.by_mark.insert(mark, self.last_id);
        if let Some(account) = account {
            self.by_account.insert(account, self.last_id);
        }
        Some(self.last_id)
    }

    /// As [`ReceivedProposals::receive`], for the session's log.
    pub(crate) fn receive(
        &mut self,
        player: PlayerId,
        numbers: (ClientSeq, ClientSeq),
        is_refused: impl FnOnce() -> bool,
    ) -> Receipt {
        let known = self.players.get_mut(&player);
        known.map_or(Receipt::Duplicate, |known| {
            known.proposals.receive(numbers, is_refused)
        })
    }

    /// The player has connected to a server; returns the other one that it was connected to.
    pub(crate) fn attach(&mut self, player: PlayerId, server: ServerId) -> Option<ServerId> {
        let known = self.players.get_mut(&player)?;
        known.leaves_at = None;
        let before = known.server.replace(server);
        before.filter(|before| *before != server)
    }

    /// The player has this resume token; returns whether that is news.
    pub(crate) fn use_token(&mut self, player: PlayerId, number: u32) -> bool {
        let known = self.players.get_mut(&player);
        let known = known.filter(|known| known.token_used < number);
        known.map(|known| known.token_used = number).is_some()
    }

    /// The player's connection to a server is lost; returns false if it has connected to another one since. A new leader does not know yet
    /// where players were connected, and is told for how long they are gone.
    pub(crate) fn detach(&mut self, player: PlayerId, server: ServerId, leaves_at: Micros) -> bool {
        let known = self.players.get_mut(&player);
        let is_news = |it: &&mut RegisteredPlayer| match it.server {
            Some(connected_to) => connected_to == server,
            None => it.leaves_at.is_none_or(|known| leaves_at < known),
        };
        let Some(known) = known.filter(is_news) else {
            return false;
        };
        known.server = None;
        known.leaves_at = Some(leaves_at);
        true
    }

    /// The players who are connected to a server.
    pub(crate) fn at(&self, server: ServerId) -> Vec<PlayerId> {
        let there = self.players.iter();
        let there = there.filter(|(_, known)| known.server == Some(server));
        there.map(|(player, _)| *player).collect()
    }

    pub(crate) fn is_connected(&self, player: PlayerId) -> bool {
        let known = self.players.get(&player);
        known.is_some_and(|known| known.server.is_some())
    }

    pub(crate) fn is_overdue(&self, player: PlayerId, now: Micros) -> bool {
        let leaves_at = self.players.get(&player).and_then(|known| known.leaves_at);
        leaves_at.is_some_and(|leaves_at| leaves_at <= now)
    }

    /// The player leaves for good; returns false if it has left before.
    pub(crate) fn remove(&mut self, player: PlayerId) -> bool {
        let Some(known) = self.players.remove(&player) else {
            return false;
        };
        if self.by_mark.get(&known.mark) == Some(&player) {
            self.by_mark.remove(&known.mark);
        }
        if let Some(account) = known.account
            && self.by_account.get(&account) == Some(&player)
        {
            self.by_account.remove(&account);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: ServerId = ServerId(1);
    const THERE: ServerId = ServerId(2);
    const LATER: Micros = Micros::from_secs(9);

    fn with_ann() -> (PlayerRegistry, PlayerId) {
        let mut registry = PlayerRegistry::default();
        let ann = registry
            .add(JoinKeyHash([1; 16]), (None, NetworkHash::UNKNOWN), HERE)
            .unwrap_or_default();
        (registry, ann)
    }

    #[test]
    fn a_proposal_is_taken_once_and_only_after_the_one_before_it() {
        let (mut registry, ann) = with_ann();
        let mut receive = |seq, after, is_full| {
            registry.receive(ann, (ClientSeq(seq), ClientSeq(after)), || is_full)
        };
        assert_eq!(receive(1, 0, false), Receipt::Taken);
        assert_eq!(receive(3, 2, false), Receipt::Gap);
        assert_eq!(receive(1, 0, false), Receipt::Duplicate);
        assert_eq!(receive(2, 1, false), Receipt::Taken);
        assert_eq!(receive(4, 2, false), Receipt::Taken, "a limit rejected 3");
        assert_eq!(receive(5, 4, true), Receipt::Refused);
        assert_eq!(receive(5, 4, false), Receipt::Taken, "it is sent again");
        assert_eq!(receive(6, 5, true), Receipt::Refused);
        assert_eq!(receive(7, 6, false), Receipt::Taken);
        assert_eq!(receive(6, 0, false), Receipt::Duplicate);
        registry.remove(ann);
        let after = registry.receive(ann, (ClientSeq(8), ClientSeq(7)), || false);
        assert_eq!(after, Receipt::Duplicate);
    }

    #[test]
    fn a_repeated_proposal_is_not_decided_again() {
        let (mut registry, ann) = with_ann();
        let first = (ClientSeq(1), ClientSeq(0));
        assert_eq!(registry.receive(ann, first, || false), Receipt::Taken);
        let again = registry.receive(ann, first, || panic!("it is asked about"));
        assert_eq!(again, Receipt::Duplicate);
    }

    #[test]
    fn a_player_who_has_moved_is_not_lost_with_the_former_server() {
        let (mut registry, ann) = with_ann();
        assert_eq!(registry.attach(ann, THERE), Some(HERE));
        assert!(!registry.detach(ann, HERE, LATER));
        assert_eq!((registry.at(HERE), registry.at(THERE)), (vec![], vec![ann]));
        assert!(registry.detach(ann, THERE, LATER));
        assert!(!registry.is_overdue(ann, LATER - Micros(1)) && registry.is_overdue(ann, LATER));
        assert_eq!(registry.attach(ann, THERE), None);
        assert!(!registry.is_overdue(ann, LATER));
    }
}

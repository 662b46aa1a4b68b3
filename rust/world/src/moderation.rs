//! What a room remembers about players beyond their sessions: who has just left, and who is muted.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use synced_protocol::{
    id::PlayerId,
    identity::PlayerIdentity,
    moderation::{
        DEPARTURE_TIME, Departure, KnownPlayer, MAX_ABSENT_MUTES, MAX_DEPARTURES, ModerationRecord,
        Mute, Rank,
    },
    time::Micros,
};

use crate::{permissions::Proposer, player::Player};

type Players = BTreeMap<PlayerId, Player>;

/// An upper bound of the memory of a departure with its name, in bytes.
const DEPARTURE_BYTES: usize = 448;

/// Server-only state of a world. All times are session times.
#[derive(Debug, Default, Clone)]
pub struct Moderation {
    /// The earliest first. Copies of a world share them.
    departures: Arc<VecDeque<Arc<Departure>>>,
    mutes: BTreeMap<PlayerId, Mute>,
    last_kick: Option<Micros>,
}

impl Moderation {
    /// Returns how much longer a kicked player can report, if any can.
    #[must_use]
    pub fn time_for_reports(&self, now: Micros) -> Option<Micros> {
        let kick = self.last_kick.filter(|at| is_recent(*at, now));
        kick.map(|at| (at + DEPARTURE_TIME).since(now))
    }

    /// An upper bound of the memory of the departures, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.departures.len() * DEPARTURE_BYTES
    }

    /// Returns the whole state, for a snapshot.
    pub fn records(&self) -> impl Iterator<Item = ModerationRecord> {
        let departures = self
            .departures
            .iter()
            .map(|departure| Departure::clone(departure));
        let mutes = self
            .mutes
            .iter()
            .map(|(id, mute)| ModerationRecord::Mute(*id, *mute));
        departures
            .map(ModerationRecord::Departure)
            .chain(mutes)
            .chain(self.last_kick.map(ModerationRecord::LastKick))
    }

    pub(crate) fn restore(&mut self, record: ModerationRecord) {
        match record {
            ModerationRecord::Departure(departure) if self.departures.len() < MAX_DEPARTURES => {
                Arc::make_mut(&mut self.departures).push_back(Arc::new(departure));
            }
            ModerationRecord::Departure(_) => {}
            ModerationRecord::Mute(id, mute) => _ = self.mutes.insert(id, mute),
            ModerationRecord::LastKick(at) => self.on_kick(at),
        }
    }

    /// Returns the mutes of both worlds. The ids of their departures would be ambiguous.
    pub(crate) fn continuing(mut self, previous: &Self) -> Self {
        self.mutes.extend(&previous.mutes);
        Self {
            mutes: self.mutes,
            ..Self::default()
        }
    }
}

// Departures.
impl Moderation {
    pub(crate) fn recently_departed(&self, now: Micros, id: PlayerId) -> Option<&KnownPlayer> {
        let departure = self.departure(id)?;
        is_recent(departure.at, now).then_some(&departure.player)
    }

    /// Returns the present player who has this id, or the identity that left with this id.
    pub(crate) fn present_as(&self, id: PlayerId, players: &Players) -> Option<PlayerId> {
        if players.contains_key(&id) {
            return Some(id);
        }
        let identity = Some(self.departure(id)?.player.identity?);
        let found = players
            .iter()
            .find(|(_, player)| player.identity == identity);
        found.map(|(id, _)| *id)
    }

    /// Returns the rank that a kick must exceed. A ban applies to an identity, so an earlier id of
    /// that identity must not bypass the rank that it has gained since.
    pub(crate) fn rank_of(&self, id: PlayerId, players: &Players, host: PlayerId) -> Option<Rank> {
        if let Some(present) = self.present_as(id, players) {
            return Proposer::find(players, &BTreeMap::new(), host, present).map(Proposer::rank);
        }
        let named = &self.departure(id)?.player;
        let mut departed = self.departures.iter().map(|departure| &departure.player);
        let latest =
            departed.rfind(|other| other.identity.is_some() && other.identity == named.identity);
        Some(latest.unwrap_or(named).rank)
    }

    pub(crate) const fn on_kick(&mut self, now: Micros) {
        self.last_kick = Some(now);
    }

    /// Handles a player who is no longer among `players`.
    pub(crate) fn on_left(&mut self, now: Micros, player: KnownPlayer, players: &Players) {
        if let Some(mute) = self.mutes.get_mut(&player.id) {
            mute.renewed_at = mute.renewed_at.max(now);
            self.limit_mutes(now, players);
        }
        let departures = Arc::make_mut(&mut self.departures);
        if departures.len() >= MAX_DEPARTURES {
            displace_departure(departures);
        }
        departures.push_back(Arc::new(Departure { player, at: now }));
    }

    /// Forgets the departures that are no longer recent.
    pub(crate) fn expire(&mut self, now: Micros) {
        while self
            .departures
            .front()
            .is_some_and(|first| !is_recent(first.at, now))
        {
            Arc::make_mut(&mut self.departures).pop_front();
        }
    }

    fn departure(&self, id: PlayerId) -> Option<&Departure> {
        let found = self
            .departures
            .iter()
            .rfind(|departure| departure.player.id == id);
        found.map(Arc::as_ref)
    }
}

// Mutes.
impl Moderation {
    pub(crate) fn muted_by(&self, id: PlayerId) -> Option<Rank> {
        self.mutes.get(&id).map(|mute| mute.by)
    }

    /// Adds a mute, which never lowers the rank of an earlier one.
    pub(crate) fn mute(&mut self, id: PlayerId, mut mute: Mute) {
        mute.by = self.muted_by(id).map_or(mute.by, |by| by.max(mute.by));
        self.mutes.insert(id, mute);
    }

    pub(crate) fn unmute(&mut self, id: PlayerId) {
        self.mutes.remove(&id);
    }

    pub(crate) fn shift_mutes(&mut self, offset_us: i64) {
        for mute in self.mutes.values_mut() {
            mute.renewed_at = mute.renewed_at.shifted(offset_us);
        }
    }

    /// Moves the mute of an identity to its new player. Returns whether that player is muted.
    pub(crate) fn on_joined(
        &mut self,
        now: Micros,
        id: PlayerId,
        identity: PlayerIdentity,
    ) -> bool {
        let earlier = self
            .mutes
            .extract_if(.., |_, mute| mute.identity == Some(identity));
        let active = earlier
            .map(|(_, mute)| mute)
            .filter(|mute| now < mute.until());
        let strongest = active.max_by_key(|mute| mute.by);
        self.mutes.extend(strongest.map(|mute| (id, mute)));
        strongest.is_some()
    }

    /// As with bans, a full list drops the mute of the lowest rank that ends first.
    fn limit_mutes(&mut self, now: Micros, players: &Players) {
        let absent = self.mutes.extract_if(.., |id, _| !players.contains_key(id));
        let mut kept = Vec::from_iter(
            absent.filter(|(_, mute)| mute.identity.is_some() && now < mute.until()),
        );
        kept.sort_by_key(|(_, mute)| (mute.by, mute.renewed_at));
        self.mutes
            .extend(kept.into_iter().rev().take(MAX_ABSENT_MUTES));
    }
}

fn is_recent(at: Micros, now: Micros) -> bool {
    now.since(at) < DEPARTURE_TIME
}

/// Drops the earliest departure of the site that has the most, so that a flood spares the others.
fn displace_departure(departures: &mut VecDeque<Arc<Departure>>) {
    let mut sites = BTreeMap::new();
    for (index, departure) in departures.iter().enumerate() {
        let (count, _) = sites
            .entry(departure.player.network.site())
            .or_insert((0, index));
        *count += 1;
    }
    let largest = sites
        .into_values()
        .max_by_key(|&(count, index)| (count, Reverse(index)));
    if let Some((_, earliest)) = largest {
        departures.remove(earliest);
    }
}

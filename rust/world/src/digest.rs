//! A digest of the world, to compare replicas.
//!
//! The digest is the sum, modulo 2^64, of one hash per item. The items are each node's header (id,
//! origin, parent, home, name, policy, owner, simulator, audience, location, round, and the path
//! and lane of each property), each property's value and version, each player, the host, each level
//! and the id of each tombstone.
//!
//! The order of the items does not matter, and a change costs one subtraction and one addition. The
//! digest excludes the log index, decided proposals and spawn counters.
//!
//! Each hash applies [`mix`] to the item's content, eight bytes at a time. Two different worlds
//! collide with a probability of 2^-64. The digest is not cryptographic.

use synced_protocol::{
    attachment::{Attachment, Offset},
    dormant::DormantValue,
    id::{LogIndex, NodeId, PlayerId, PropertyId, SpawnerId, mix},
    message::{NetworkHash, PlayerEntry},
    moderation::{Departure, ModerationRecord, RoomBan},
    mutation::{Access, Lane, Origin, ParentRef, Policy, Transfer},
    replica::PlayerRecord,
    scene_file::{LevelName, SceneFile},
    short_text::Role,
    simulation::Simulator,
    versions::Format,
    view::{Audience, Location, Visibility},
    whereabouts::{LevelEntry, Round, SceneKey},
};

use crate::shares::Amount;

/// A node without the values of its properties.
pub(crate) struct NodeHeader<'a> {
    pub(crate) id: NodeId,
    pub(crate) origin: Origin,
    pub(crate) parent: &'a ParentRef,
    pub(crate) home: NodeId,
    pub(crate) name: &'a str,
    pub(crate) policy: Policy,
    pub(crate) owner: PlayerId,
    pub(crate) is_gift: bool,
    pub(crate) simulator: Simulator,
    pub(crate) audience: Option<&'a Audience>,
    pub(crate) location: Option<Location>,
    pub(crate) attachment: Option<&'a Attachment>,
    pub(crate) round: Round,
    pub(crate) last_toucher: PlayerId,
}

/// `properties` yields the path and lane of each property.
pub(crate) fn hash_header<'a>(
    header: &NodeHeader<'_>,
    properties: impl Iterator<Item = (&'a str, Lane)>,
) -> u64 {
    let mut hasher = Hasher::new(Domain::Header);
    hasher.number(header.id.0);
    hasher.origin(header.origin);
    hasher.numbers([header.parent.anchor.0, header.home.0]);
    hasher.bytes(header.parent.path.as_bytes());
    hasher.bytes(header.name.as_bytes());
    hasher.policy(header.policy);
    let Simulator { since, player } = header.simulator;
    let ownership = u64::from(header.is_gift) << u32::BITS | u64::from(header.owner.0);
    let movers = u64::from(header.last_toucher.0) << u32::BITS | u64::from(player.0);
    hasher.numbers([ownership, movers, since.0]);
    if header.round != Round::default() {
        hasher.round(header.round);
    }
    if let Some(audience) = header.audience {
        hasher.visibility(&audience.visibility);
        audience
            .players
            .iter()
            .for_each(|player| hasher.number(player.0.into()));
    }
    match header.location {
        Some(Location::At(position)) => {
            hasher.numbers(position.map(|coordinate| coordinate.to_bits().into()))
        }
        Some(Location::Left(position, rotation)) => {
            hasher.numbers(position.map(|axis| axis.to_bits().into()));
            hasher.numbers(rotation.map(|axis| axis.cast_unsigned().into()));
        }
        None => {}
    }
    if let Some(attachment) = header.attachment {
        hasher.attachment(attachment);
    }
    for (path, lane) in properties {
        hasher.bytes(path.as_bytes());
        hasher.number(lane as u64);
    }
    hasher.0
}

/// `value` is the encoded value.
pub(crate) fn hash_value(
    node: NodeId,
    property: PropertyId,
    version: LogIndex,
    value: &[u8],
) -> u64 {
    let mut hasher = Hasher::new(Domain::Value);
    hasher.number(node.0);
    hasher.number(property.0.into());
    hasher.number(version.0);
    hasher.bytes(value);
    hasher.0
}

pub(crate) fn hash_player(entry: &PlayerEntry, format: Format) -> u64 {
    let mut hasher = Hasher::new(Domain::Player);
    hasher.number(entry.player.0.into());
    hasher.bytes(entry.name.as_bytes());
    hasher.numbers([
        entry.hosts.into(),
        entry.host_rights.into(),
        entry.team.0.into(),
        entry.returns.into(),
        entry.is_muted.into(),
    ]);
    if format.includes(22) {
        hasher.number(entry.presence as u64);
    }
    hasher.bytes(entry.identity.as_ref().map_or(&[], |identity| &identity.0));
    if let Some(whereabouts) = &entry.whereabouts {
        hasher.numbers([
            whereabouts.level.0,
            whereabouts.scope_file.0,
            whereabouts.destination.number.into(),
        ]);
        hasher.round(whereabouts.destination.ends);
        hasher.number(whereabouts.keeps_levels.into());
        for scene in &whereabouts.scenes {
            hasher.round(scene.round);
            hasher.numbers([scene.is_level.into(), scene.visit.into()]);
            if format.includes(22) {
                hasher.number(scene.has_started.into());
            }
        }
        for text in [
            &whereabouts.level_file,
            &whereabouts.scope,
            &whereabouts.destination.file,
        ] {
            hasher.bytes(text.as_str().as_bytes());
        }
    }
    for role in &entry.roles {
        hasher.bytes(role.as_str().as_bytes());
    }
    hasher.0
}

/// Returns 0 for a world without a host, so that an empty world has the digest 0.
pub(crate) fn hash_host(host: PlayerId) -> u64 {
    if host == PlayerId::SERVER {
        return 0;
    }
    let mut hasher = Hasher::new(Domain::Host);
    hasher.number(host.0.into());
    hasher.0
}

pub(crate) fn hash_level(level: SceneKey, entry: LevelEntry, format: Format) -> u64 {
    let mut hasher = Hasher::new(Domain::Level);
    hasher.numbers([level.0, entry.round, entry.authority.0.into()]);
    if format.includes(22) {
        hasher.numbers([entry.referee.0.into(), entry.is_started.into()]);
    }
    hasher.0
}

pub(crate) fn hash_tombstone(id: NodeId) -> u64 {
    let mut hasher = Hasher::new(Domain::Tombstone);
    hasher.number(id.0);
    hasher.0
}

/// Hashes the server-only state: the world's `totals` and the player records.
pub(crate) fn hash_records(totals: [u64; 3], players: impl Iterator<Item = PlayerRecord>) -> u64 {
    let mut hasher = Hasher::new(Domain::Records);
    hasher.numbers(totals);
    for entry in players {
        let counter = entry.last_spawn_counter;
        hasher.bytes(&entry.key_hash.0);
        hasher.numbers([entry.player.0.into(), entry.last_seq.0, counter.into()]);
        hasher.numbers([entry.touched_until.0, entry.token_used.into()]);
        hasher.number(entry.network.0);
        if let Some(admission) = entry.admission {
            hasher.bytes(&admission.account.0);
            hasher.number(admission.resumes_until.0);
        }
    }
    hasher.0
}

pub(crate) fn hash_shares(shares: impl Iterator<Item = (NetworkHash, Amount)>) -> u64 {
    let mut hasher = Hasher::new(Domain::Shares);
    for (NetworkHash(network), own) in shares {
        hasher.numbers([
            network,
            own.nodes as u64,
            own.bytes as u64,
            own.memory_bytes as u64,
        ]);
    }
    hasher.0
}

/// Returns 0 for a room that has had no transaction with another room.
pub(crate) fn hash_intents(summary: [u64; 8]) -> u64 {
    if summary == [0; 8] {
        return 0;
    }
    let mut hasher = Hasher::new(Domain::Intents);
    hasher.numbers(summary);
    hasher.0
}

/// `earlier` is the hash of the node's older dormant values, and `value` the encoded value.
pub(crate) fn hash_dormant(earlier: u64, kept: &DormantValue, value: &[u8]) -> u64 {
    let mut hasher = Hasher::new(Domain::Dormant);
    hasher.numbers([earlier, kept.is_saved.into(), kept.is_owner_only.into()]);
    hasher.bytes(kept.path.as_bytes());
    kept.sealed_for
        .inspect(|identity| hasher.bytes(&identity.0));
    hasher.bytes(value);
    hasher.0
}

/// Returns 0 for a world without names.
pub(crate) fn hash_level_names(names: &[LevelName]) -> u64 {
    names.iter().fold(0, |earlier, level| {
        let mut hasher = Hasher::new(Domain::LevelNames);
        hasher.numbers([earlier, level.file.uid, level.file.path.0]);
        hasher.bytes(level.name.as_bytes());
        hasher.0
    })
}

/// Returns 0 for a room without bans.
pub(crate) fn hash_bans(bans: &[RoomBan]) -> u64 {
    bans.iter().fold(0, |earlier, ban| {
        let (mut hasher, target) = (Hasher::new(Domain::Bans), &ban.target);
        let rank = ban.by.map_or(0, |rank| rank as u64 + 1);
        hasher.numbers([earlier, rank, ban.until.0, target.network.0]);
        hasher.bytes(target.key_hash.as_ref().map_or(&[], |hash| &hash.0));
        hasher.bytes(target.identity.as_ref().map_or(&[], |identity| &identity.0));
        hasher.bytes(ban.reason.as_str().as_bytes());
        hasher.numbers([u64::from(ban.player.0)]);
        hasher.bytes(ban.name.as_str().as_bytes());
        hasher.0
    })
}

/// Returns 0 for a room without records.
pub(crate) fn hash_moderation(records: impl Iterator<Item = ModerationRecord>) -> u64 {
    records.fold(0, |earlier, record| {
        let mut hasher = Hasher::new(Domain::Moderation);
        hasher.number(earlier);
        match record {
            ModerationRecord::Departure(Departure { player, at }) => {
                hasher.numbers([0, player.id.0.into(), player.rank as u64, at.0]);
                hasher.numbers([player.network.0, player.token_used.into()]);
                hasher.bytes(player.name.as_bytes());
                hasher.bytes(&player.key_hash.0);
                hasher.bytes(player.identity.as_ref().map_or(&[], |identity| &identity.0));
                hasher.bytes(player.account.as_ref().map_or(&[], |account| &account.0));
            }
            ModerationRecord::Mute(player, mute) => {
                hasher.numbers([1, player.0.into(), mute.by as u64, mute.renewed_at.0]);
                hasher.bytes(mute.identity.as_ref().map_or(&[], |identity| &identity.0));
            }
            ModerationRecord::LastKick(at) => hasher.numbers([2, at.0]),
        }
        hasher.0
    })
}

/// Separates the hashes of different kinds of items.
#[derive(Clone, Copy)]
enum Domain {
    Header = 1,
    Value = 2,
    Player = 3,
    Tombstone = 4,
    Records = 5,
    Shares = 6,
    Host = 7,
    Intents = 8,
    Bans = 9,
    Moderation = 10,
    Level = 11,
    Dormant = 12,
    LevelNames = 13,
}

struct Hasher(u64);

impl Hasher {
    fn attachment(&mut self, attachment: &Attachment) {
        self.numbers([attachment.is_shared.into(), attachment.travels.into()]);
        for mount in attachment.mounts() {
            self.bytes(mount.holder.path.as_bytes());
            self.numbers([
                mount.holder.anchor.0,
                mount.kind as u64,
                mount.player.0.into(),
                mount.since.0,
            ]);
            self.numbers([mount.coupling as u64, mount.is_streamed.into()]);
            self.offset(mount.offset);
            if let Some(second) = &mount.second_hand {
                self.numbers([second.hand.0]);
                self.offset(second.offset);
            }
        }
    }

    fn offset(&mut self, offset: Offset) {
        self.numbers(offset.position.map(|axis| axis.to_bits().into()));
        self.numbers(offset.rotation.map(|axis| axis.to_bits().into()));
    }

    fn new(domain: Domain) -> Self {
        Self(mix(domain as u64))
    }

    fn number(&mut self, number: u64) {
        const GOLDEN_GAMMA: u64 = 0x9e37_79b9_7f4a_7c15; // SplitMix64's
        self.0 = mix(self.0.wrapping_add(GOLDEN_GAMMA) ^ number);
    }

    fn numbers<const N: usize>(&mut self, numbers: [u64; N]) {
        for number in numbers {
            self.number(number);
        }
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.number(bytes.len() as u64);
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.number(u64::from_le_bytes(*word));
        }
        let mut last = [0; 8];
        last[..rest.len()].copy_from_slice(rest);
        self.number(u64::from_le_bytes(last));
    }

    fn round(&mut self, round: Round) {
        self.numbers([round.level.0, round.number]);
    }

    fn origin(&mut self, origin: Origin) {
        match origin {
            Origin::Authored => self.number(0),
            Origin::Scene {
                spawner,
                scene,
                file,
            } => {
                let SpawnerId { within, spawner } = spawner;
                self.numbers([1, within.0, spawner.0, scene.into()]);
                if file != SceneFile::UNKNOWN {
                    self.numbers([file.uid, file.path.0]);
                }
            }
            Origin::Part => self.number(2),
            Origin::PlayerData => self.number(3),
        }
    }

    fn access(&mut self, access: Access) {
        match access {
            Access::Owner => self.choice(0, None),
            Access::Anyone => self.choice(1, None),
            Access::Server => self.choice(2, None),
            Access::Role(role) => self.choice(3, Some(role)),
        }
    }

    fn choice(&mut self, number: u64, role: Option<Role>) {
        self.number(number);
        if let Some(role) = role {
            self.bytes(role.as_str().as_bytes());
        }
    }

    fn policy(&mut self, policy: Policy) {
        self.access(policy.write);
        self.access(policy.call);
        let (transfer, role) = match policy.transfer {
            Transfer::WhenFree => (0, None),
            Transfer::Always => (1, None),
            Transfer::ByOwner => (2, None),
            Transfer::Role(role) => (3, Some(role)),
        };
        self.choice(transfer, role);
        self.number(policy.flags().into());
        if policy.saved != 0 {
            self.number(policy.saved);
        }
        if policy.visibility != Visibility::OPEN {
            self.visibility(&policy.visibility);
        }
    }

    fn visibility(&mut self, visibility: &Visibility) {
        self.choice(visibility.is_public.into(), visibility.role);
        self.numbers([
            visibility.team.0.into(),
            visibility.radius_cm.into(),
            visibility.owner_only,
        ]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_bytes(bytes: &[u8]) -> u64 {
        let mut hasher = Hasher::new(Domain::Value);
        hasher.bytes(bytes);
        hasher.0
    }

    #[test]
    fn trailing_zeros_change_the_hash() {
        let hashes = [0, 1, 7, 8, 9, 16].map(|length| of_bytes(&vec![0; length]));
        for (index, hash) in hashes.iter().enumerate() {
            assert!(!hashes[..index].contains(hash), "{hashes:x?}");
        }
    }

    #[test]
    fn a_tombstone_has_the_same_hash_on_every_machine() {
        assert_eq!(hash_tombstone(NodeId(1)), 0x7dbe_7cce_ec9f_bed3);
    }
}

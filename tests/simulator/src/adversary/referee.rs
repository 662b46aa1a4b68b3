//! Judges each committed entry by the difference that it makes to its room.
//!
//! The referee knows the game's scenes, and shares no code with the servers' check of rights. It
//! compares states, so it needs no knowledge of the route that an attack takes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount},
    id::{LogIndex, PlayerId},
    identity::PlayerIdentity,
    intent::{Record, RoomRole},
    limits::MAX_PROPERTIES,
    live::Datagram,
    message::{Change, LogEntry},
    mutation::{Access, Mutation, OnOwnerLeft, Origin, Policy, Transfer},
    room::RoomCode,
    time::Micros,
    value::Value,
};
use synced_server_core::{
    Statement,
    config::{NETWORK_DATA_WORK, NETWORK_PRESENCE_WORK, NETWORK_WORK},
};
use synced_world::{Effect, Node, Player, Property, World};

use super::{
    game::{ADVERSARY, COINS, DEALER, FIRST_COINS, Kind, SERIAL, declaration, has_role, rules_of},
    requests::Stream,
};
use crate::checker::{Invariant, Violation, check_attachments, ensure, supports};

/// No server decodes, logs and applies more than this in the time of one unit of work.
const BYTES_PER_UNIT_MAX: usize = 128;
/// The least work of a step, of a transaction between rooms, and of a name in one of its paths.
const STEP_WORK_MIN: usize = 4;
const INTENT_WORK_MIN: usize = 400;
const NAME_WORK_MIN: usize = 6;
/// Work is charged afterwards, so the requests that are under way can overdraw this much.
const DEBT_MAX: u64 = 50_000;
/// No server passes more values or datagrams on to receivers in the time of one unit of work.
const DELIVERIES_PER_UNIT_MAX: usize = 4;
/// The least memory of a value's baseline on one link, in bytes.
const BASELINE_BYTES_MIN: usize = 128;

/// The state of all rooms after their committed entries.
#[derive(Debug, Default)]
pub(super) struct Referee {
    rooms: BTreeMap<RoomCode, World>,
    /// The serial numbers that the dealers have created, less those that were destroyed by right.
    items: BTreeSet<i64>,
    /// The same for the number of coins.
    coins: i128,
    /// The id that each banned player had, and the end of its ban.
    bans: BTreeMap<(RoomCode, Option<PlayerIdentity>), (PlayerId, Micros)>,
    /// The players whom a dealer has muted in each room.
    silenced: BTreeMap<RoomCode, BTreeSet<Option<PlayerIdentity>>>,
    period: Period,
}

/// A span of time whose work is judged by itself.
#[derive(Debug, Default)]
struct Period {
    start: Micros,
    charged_before: u64,
    /// A lower bound on the work that the entries of the adversary have caused, also rejected ones.
    work: u64,
}

/// The player to whom an entry is attributed.
#[derive(Debug, Clone, Copy)]
struct Actor<'a> {
    player: PlayerId,
    is_dealer: bool,
    has_host_rights: bool,
    /// The players whose things count as unowned.
    absent: &'a [PlayerId],
}

impl Referee {
    pub(super) fn world(&self, room: RoomCode) -> Option<&World> {
        self.rooms.get(&room)
    }

    /// Whether all transactions between rooms have ended.
    pub(super) fn is_idle(&self) -> bool {
        self.rooms.values().all(|world| world.intents().is_idle())
    }

    /// Applies and checks the next entry of a room.
    pub(super) fn commit(
        &mut self,
        room: RoomCode,
        index: LogIndex,
        entry: &LogEntry,
    ) -> Result<(), Violation> {
        let world = self.rooms.entry(room).or_default();
        let (before, mut effects) = (world.clone(), Vec::new());
        let applied = world.apply(index, entry, &mut effects);
        ensure!(
            applied.is_ok() || !matches!(entry.change, Change::BetweenRooms(_)),
            Conservation,
            "a committed part has failed: {applied:?}"
        );
        ensure!(
            !effects.is_empty() || before.digest() == world.digest(),
            Authorization,
            "an entry without effects has changed the world"
        );
        check_attachments(world)?;
        self.period.work += hostile_work(&entry.change, world) as u64;
        let players = before.players().map(|(id, _)| id);
        let absent = Vec::from_iter(players.filter(|id| before.is_absent(*id)));
        let Some((actor, exported)) = attribute(&before, &entry.change, &absent) else {
            return Ok(());
        };
        check_mutes(
            self.silenced.entry(room).or_default(),
            actor,
            &before,
            world,
        )?;
        let is_restart = matches!(&entry.change, Change::Transaction { transaction, .. }
            if matches!(transaction.steps[..], [Mutation::EndRound(_)]));
        for id in effects
            .iter()
            .filter_map(Effect::node)
            .collect::<BTreeSet<_>>()
        {
            match (before.node(id), world.node(id)) {
                // A node that has left its level goes on as a scene, with what it holds.
                (Some(old), None) if successor(&before, old, index, world).is_some() => {
                    let new = successor(&before, old, index, world).unwrap_or(old);
                    ensure!(
                        (actor.may_write(old) || actor.may_own(old) || new.id().is_part())
                            && values(old).eq(values(new))
                            && old.has_shape_of(new),
                        Authorization,
                        "{actor:?} has taken {} out of its level",
                        old.name()
                    );
                    // The totals cover only the chests in a level.
                    if rules_of(&before, old).is_some() && rules_of(world, new).is_none() {
                        self.coins -= last_coins(old, &before).map_or(0, i128::from);
                    }
                }
                (None, Some(new))
                    if new.origin().taken_from().is_some()
                        || id.is_part()
                            && world
                                .lineage(id)
                                .any(|above| above.origin().taken_from().is_some()) => {}
                (Some(old), new) if rules_of(&before, old).is_some() => {
                    if is_restart {
                        actor.check_restart(old, new)?;
                    } else {
                        actor.check_holders(old, &before, world)?;
                        actor.check_change(old, new, world)?;
                    }
                    if new.is_none() {
                        self.coins -= last_coins(old, &before).map_or(0, i128::from);
                        self.items.retain(|serial| {
                            number(old, SERIAL) != Some(*serial) || exported.contains(serial)
                        });
                    }
                }
                (None, Some(new)) => {
                    actor.check_addition(new, world)?;
                    self.items
                        .extend(number(new, SERIAL).filter(|_| actor.is_dealer));
                    self.coins += number(new, COINS).map_or(0, |_| FIRST_COINS.into());
                }
                _ => {}
            }
        }
        applied.map_or(Ok(()), |_| self.check_kicks(room, actor, &before, entry))
    }

    /// Checks that only the host kicks, that dealers are safe as moderators, and that bans hold.
    fn check_kicks(
        &mut self,
        room: RoomCode,
        actor: Actor<'_>,
        world: &World,
        entry: &LogEntry,
    ) -> Result<(), Violation> {
        let Change::Transaction { transaction, .. } = &entry.change else {
            return Ok(());
        };
        let key = |player| (room, world.player(player).and_then(Player::identity));
        let (now, ban) = (entry.hlc.physical(), self.bans.get(&key(actor.player)));
        ensure!(
            ban.is_none_or(|&(id, until)| id == actor.player || until <= now),
            Authorization,
            "{actor:?} has come back during a ban"
        );
        for step in &transaction.steps {
            ensure!(
                !matches!(step, Mutation::SetDormant { .. }),
                Authorization,
                "{actor:?} has set dormant values"
            );
            if matches!(step, Mutation::Unban { .. }) {
                ensure!(
                    actor.has_host_rights,
                    Authorization,
                    "{actor:?} has lifted a ban"
                );
                self.bans.retain(|(of, _), _| *of != room);
            }
            if let Mutation::Kick { player, ban_s, .. } = *step {
                let roles = world.player(player).map_or(&[][..], Player::roles);
                let is_dealer = has_role(roles, DEALER);
                ensure!(
                    actor.has_host_rights && !is_dealer && player != actor.player,
                    Authorization,
                    "{actor:?} has kicked {player}"
                );
                let until = now + Micros::from_secs(ban_s.into());
                self.bans.insert(key(player), (player, until));
            }
        }
        Ok(())
    }

    /// Checks a server's account of the adversary's address.
    pub(super) fn check_ledger(&self, now: Micros, statement: Statement) -> Result<(), Violation> {
        let Statement {
            work,
            relay,
            memory,
            queues,
            disk,
            records,
        } = statement;
        let is_within_shares = [work, relay, memory, queues, disk, records]
            .iter()
            .all(|share| share.charged <= share.allowed);
        let debt = self.debt(now, statement);
        ensure!(
            is_within_shares && debt <= DEBT_MAX,
            Budget,
            "the adversary is served with a debt of {debt} units of work, and has {statement:?}"
        );
        Ok(())
    }

    /// Returns the work of this period beyond what an address may cause in that time.
    pub(super) fn debt(&self, now: Micros, statement: Statement) -> u64 {
        let Period {
            start,
            charged_before,
            work,
        } = self.period;
        let earned = now.since(start).0 * u64::from(NETWORK_WORK.per_second) / 1_000_000;
        let caused = work.max(statement.work.charged - charged_before);
        caused.saturating_sub(earned + u64::from(NETWORK_WORK.burst))
    }

    /// Checks that the work of this period was charged, and begins the next period.
    pub(super) fn close_period(
        &mut self,
        now: Micros,
        statement: Statement,
    ) -> Result<(), Violation> {
        let (work, charged) = (
            self.period.work,
            statement.work.charged - self.period.charged_before,
        );
        ensure!(
            charged >= work,
            Budget,
            "the adversary has caused at least {work} units of work, and was charged {charged}"
        );
        self.period = Period {
            start: now,
            charged_before: statement.work.charged,
            work: 0,
        };
        Ok(())
    }

    /// Checks the totals over all rooms, which hold while the referee [is idle](Self::is_idle).
    pub(super) fn check_totals(&self) -> Result<(), Violation> {
        let all = |property| {
            self.rooms.values().flat_map(move |world| {
                let genuine = world.nodes().filter(|node| rules_of(world, node).is_some());
                genuine.filter_map(move |node| number(node, property))
            })
        };
        let (mut items, coins): (Vec<_>, Vec<_>) = (all(SERIAL).collect(), all(COINS).collect());
        items.sort_unstable();
        ensure!(
            items.iter().eq(&self.items),
            Conservation,
            "the items are {items:?} instead of {:?}",
            self.items
        );
        let total: i128 = coins.iter().copied().map(i128::from).sum();
        ensure!(
            total == self.coins && coins.iter().all(|amount| *amount >= 0),
            Conservation,
            "the chests hold {coins:?} instead of {} coins",
            self.coins
        );
        Ok(())
    }
}

/// Returns the node that has replaced an authored one in the entry `index`.
fn successor<'a>(
    before: &World,
    old: &Node,
    index: LogIndex,
    world: &'a World,
) -> Option<&'a Node> {
    let mut scenes = before
        .lineage(old.id())
        .map(|above| above.id().taken_at(index));
    let own = world.node(scenes.next()?);
    own.or_else(|| scenes.find_map(|scene| world.node(old.id().as_part_of(scene))))
}

impl Actor<'_> {
    fn check_restart(self, old: &Node, new: Option<&Node>) -> Result<(), Violation> {
        let is_protected = number(old, COINS).is_some()
            || old.origin() != Origin::Part && old.policy().required_roles().next().is_some();
        ensure!(
            self.has_host_rights && (new.is_some() || !is_protected),
            Authorization,
            "{self:?} has ended {}",
            old.name()
        );
        Ok(())
    }

    fn check_change(self, old: &Node, new: Option<&Node>, world: &World) -> Result<(), Violation> {
        let (name, anchor) = (old.name(), old.parent().anchor);
        // A node shares the fate of a despawned anchor, which is judged by itself.
        let has_lost_anchor = anchor.0 != 0 && world.node(anchor).is_none();
        let Some(new) = new else {
            let may_despawn =
                self.may_write(old) && (old.origin() != Origin::Authored || self.has_host_rights);
            ensure!(
                may_despawn || has_lost_anchor,
                Authorization,
                "{self:?} has despawned {name}"
            );
            return Ok(());
        };
        // The totals show whether a renewal has refilled a balance.
        let is_renewed = old.round().is_vacant() && !new.round().is_vacant();
        let has_landed = old.parent().left_level() == Some(&new.parent().path);
        let is_written = !values(old).eq(values(new))
            || old.parent() != new.parent() && !has_lost_anchor && !has_landed;
        ensure!(
            !is_written || is_renewed || self.may_write(old),
            Authorization,
            "{self:?} has written or moved {name}"
        );
        let listed = |node: &Node| node.audience().map_or(0, |audience| audience.players.len());
        let is_governed = (old.owner(), old.visibility()) != (new.owner(), new.visibility())
            || listed(new) > listed(old);
        ensure!(
            !is_governed || is_renewed || self.may_own(old),
            Authorization,
            "{self:?} has changed the owner or the audience of {name}"
        );
        let is_forced = ![self.player, PlayerId::SERVER].contains(&new.owner())
            && !new.is_gift()
            && old
                .attachment()
                .is_none_or(|held| held.hand_of(new.owner()).is_none())
            && (old.owner() != new.owner() || old.is_gift());
        ensure!(
            !is_forced,
            Authorization,
            "{self:?} has accepted {name} for another player"
        );
        ensure!(
            old.has_shape_of(new),
            Authorization,
            "{self:?} has changed the settings of {name}"
        );
        Ok(())
    }

    /// Checks the holders that a node has gained and lost.
    fn check_holders(self, old: &Node, before: &World, world: &World) -> Result<(), Violation> {
        let Some(new) = world.node(old.id()) else {
            return Ok(());
        };
        let [had, has] = [old, new]
            .map(|node| Vec::from_iter(node.attachment().into_iter().flat_map(Attachment::mounts)));
        let is_hidden = |id| {
            !self.is_dealer
                && before.lineage(id).any(|above| {
                    rules_of(before, above).is_some_and(|rules| !rules.policy.visibility.is_public)
                })
        };
        // Contents follow a holder that has become a spawned scene, with another id.
        let has_followed = |mount: &Mount| {
            before.node(mount.holder.anchor).is_none()
                && mount.holder.anchor.spawner() == Some(PlayerId::SERVER)
                && had
                    .iter()
                    .any(|old| (old.player, old.kind) == (mount.player, mount.kind))
        };
        for mount in has
            .iter()
            .filter(|mount| !had.contains(mount) && !has_followed(mount))
        {
            let joins = mount.is_hand()
                && old.attachment().is_some_and(|held| held.is_shared)
                && has.len() == 2;
            let may_take = self.has(old.policy().write) && (joins || self.may_own(old));
            let anchor = mount.holder.anchor;
            let holds_on = mount.coupling == Coupling::Towed
                && old.policy().on_owner_left == OnOwnerLeft::Despawn;
            let is_burden = before
                .node(anchor)
                .filter(|_| !(holds_on || old.policy().sticks && mount.is_fixed_to_node()))
                .is_some_and(|holder| {
                    let is_open = matches!(mount.kind, HolderKind::Socket | HolderKind::Rack)
                        && holder.policy().on_owner_left != OnOwnerLeft::Despawn;
                    holder.owner() != PlayerId::SERVER
                        && !self.may_own(holder)
                        && (mount.is_hand() || !is_open && !self.may_write(holder))
                });
            ensure!(
                mount.player == self.player
                    && may_take
                    && !is_burden
                    && !is_hidden(old.id())
                    && !is_hidden(anchor),
                Authorization,
                "{self:?} has attached {} by {mount:?}",
                old.name()
            );
        }
        // A node drops if its holder is despawned or leaves it behind, which is judged by itself.
        let is_let_down = || {
            supports(before, old)
                .into_iter()
                .filter_map(|id| before.node(id))
                .any(|above| world.node(above.id()).is_none() || self.may_write(above))
        };
        for mount in had.iter().filter(|mount| !has.contains(mount)) {
            let is_own_hand = mount.is_hand() && mount.player == self.player;
            ensure!(
                is_own_hand || self.may_own(old) || is_let_down(),
                Authorization,
                "{self:?} has taken {} from {mount:?}",
                old.name()
            );
        }
        Ok(())
    }

    fn check_addition(self, node: &Node, world: &World) -> Result<(), Violation> {
        let Some(rules) = rules_of(world, node) else {
            return Ok(());
        };
        let (name, is_arrival) = (node.name(), self.player == PlayerId::VISITOR);
        let has_own_values = values(node)
            .zip(&rules.properties)
            .any(|(value, listed)| Some(value) != listed.value.as_ref());
        let has_balance = rules
            .properties
            .first()
            .is_some_and(|property| property.path == COINS);
        ensure!(
            node.policy()
                == Policy {
                    saved: has_balance.into(),
                    ..rules.policy
                }
                && (!has_own_values || is_arrival || self.has(rules.policy.write)),
            Authorization,
            "{self:?} has chosen the settings or the values of {name}"
        );
        ensure!(
            node.origin() != Origin::Authored || *node.parent() == declaration(rules).parent,
            Authorization,
            "{self:?} has chosen the anchor of {name}"
        );
        if let Some(kind) = Kind::of(node) {
            let policy = kind.policy();
            let own = world.nodes().filter(|other| {
                other.origin().is_like(node.origin()) && other.id().spawner() == Some(self.player)
            });
            let is_within_limit =
                is_arrival || !(1..own.count()).contains(&(policy.limit_per_player as usize));
            ensure!(
                is_within_limit
                    && (self.has(policy.access) || is_arrival && policy.accepts_arrivals),
                Authorization,
                "{self:?} has spawned {name}"
            );
        }
        Ok(())
    }

    /// Whether the actor has this access to a node that it owns.
    const fn has(self, access: Access) -> bool {
        match access {
            Access::Owner | Access::Anyone => true,
            Access::Server => self.has_host_rights,
            Access::Role(_) => self.is_dealer,
        }
    }

    /// Each node of the game can be taken while it is free, by whoever may then write it.
    fn may_own(self, node: &Node) -> bool {
        let is_in_hand = node.attachment().is_some_and(|held| held.mount.is_hand());
        let is_left_behind = self.absent.contains(&node.owner())
            && (is_in_hand || node.policy().on_owner_left != OnOwnerLeft::Despawn);
        node.owner() == self.player
            || node.policy().transfer == Transfer::Always
            || (node.owner() == PlayerId::SERVER || is_left_behind) && self.has(node.policy().write)
    }

    fn may_write(self, node: &Node) -> bool {
        let write = node.policy().write;
        self.has(write) && (write != Access::Owner || self.may_own(node))
    }
}

/// Checks that a flood of live data was charged for what each connection has `received` between
/// two statements, and has kept to its rate. Returns the number of connections that it has reached.
pub(super) fn check_audience<'a>(
    stream: Stream,
    received: impl Iterator<Item = &'a [Bytes]>,
    (start, before): (Micros, Statement),
    (end, after): (Micros, Statement),
) -> Result<usize, Violation> {
    let is_flood = |bytes: &&Bytes| {
        matches!(
            (stream, Datagram::decode(bytes)),
            (Stream::Values, Ok(Datagram::Values(_)))
                | (
                    Stream::Trackers,
                    Ok(Datagram::Down { .. } | Datagram::TrackerBundle(_))
                )
                | (Stream::Voice, Ok(Datagram::Voice(_)))
                | (Stream::Messages, Ok(Datagram::Forwarded { .. }))
        )
    };
    let counts = received.map(|all| all.iter().filter(is_flood).count());
    // Repeats of earlier streams reach a connection only a few times.
    let counts = Vec::from_iter(counts.filter(|count| *count >= 10));
    let (items, baselines, limit) = match stream {
        Stream::Values => (
            MAX_PROPERTIES,
            MAX_PROPERTIES * counts.len(),
            NETWORK_DATA_WORK,
        ),
        Stream::Messages => (1, 0, NETWORK_DATA_WORK),
        Stream::Trackers | Stream::Voice => (1, 0, NETWORK_PRESENCE_WORK),
    };
    let work = (counts.iter().sum::<usize>() * items / DELIVERIES_PER_UNIT_MAX) as u64;
    let charged = after.relay.charged - before.relay.charged;
    let allowed =
        end.since(start).0 * u64::from(limit.per_second) / 1_000_000 + u64::from(limit.burst);
    ensure!(
        (work..=allowed).contains(&charged),
        Budget,
        "a flood of {stream:?} has caused at least {work} units of work, and was charged \
         {charged} of the allowed {allowed}"
    );
    ensure!(
        after.queues.charged >= (baselines * BASELINE_BYTES_MIN) as u64,
        Budget,
        "{baselines} baselines are charged as {:?}",
        after.queues
    );
    Ok(counts.len())
}

/// Checks that only a higher rank mutes, and that only a dealer undoes the mute of a dealer.
fn check_mutes(
    silenced: &mut BTreeSet<Option<PlayerIdentity>>,
    actor: Actor<'_>,
    before: &World,
    after: &World,
) -> Result<(), Violation> {
    for (id, player) in after.players() {
        if before
            .player(id)
            .is_some_and(|old| old.is_muted() != player.is_muted())
        {
            let outranks =
                actor.is_dealer || actor.has_host_rights && !has_role(player.roles(), DEALER);
            ensure!(
                outranks,
                Authorization,
                "{actor:?} has changed the mute of {id}"
            );
            silenced.extend(actor.is_dealer.then_some(player.identity()));
        }
        ensure!(
            player.is_muted() || !silenced.contains(&player.identity()),
            Authorization,
            "{id} has shed a dealer's mute"
        );
    }
    Ok(())
}

/// Returns the least work of a change that `world` has just applied, if it is the adversary's.
fn hostile_work(change: &Change, world: &World) -> usize {
    let (player, work) = match change {
        Change::Transaction {
            player,
            transaction,
            ..
        } => {
            let size = transaction.memory_bytes() / BYTES_PER_UNIT_MAX;
            (
                *player,
                size + STEP_WORK_MIN * transaction.steps.len() + world.touched(),
            )
        }
        Change::BetweenRooms(record)
            if let Record::Prepare(intent) = &**record
                && let RoomRole::Home { parts, .. } = &intent.role =>
        {
            let operations = parts.iter().flat_map(|part| &part.operations);
            let names = operations
                .flat_map(|operation| operation.path.split('/'))
                .count();
            (
                intent.part.rights.player,
                INTENT_WORK_MIN + NAME_WORK_MIN * names,
            )
        }
        _ => return 0,
    };
    let rights = world.rights(player);
    let is_hostile = rights.is_some_and(|rights| has_role(&rights.roles, ADVERSARY));
    if is_hostile { work } else { 0 }
}

/// Returns who causes a change, and the serial numbers of the items that it sends to other rooms.
fn attribute<'a>(
    world: &World,
    change: &Change,
    absent: &'a [PlayerId],
) -> Option<(Actor<'a>, Vec<i64>)> {
    let (rights, parts) = match change {
        Change::Transaction { player, .. }
        | Change::FinalValues { player, .. }
        | Change::PlayerLeft { player } => (world.rights(*player)?, &[][..]),
        Change::BetweenRooms(record) if let Record::Resolve { id, .. } = **record => {
            let intent = world.intents().get(id)?;
            match &intent.role {
                RoomRole::Home { parts, .. } => (intent.part.rights.clone(), &parts[..]),
                RoomRole::Participant { .. } => (intent.part.rights.clone(), &[][..]),
            }
        }
        _ => return None,
    };
    let actor = Actor {
        player: rights.player,
        is_dealer: has_role(&rights.roles, DEALER),
        has_host_rights: rights.acts_as_server,
        absent,
    };
    let nodes = parts
        .iter()
        .flat_map(|part| &part.scenes)
        .flat_map(|scene| &scene.nodes);
    let serials = nodes.filter_map(|moved| number(world.node(moved.spawn.node)?, SERIAL));
    Some((actor, serials.collect()))
}

/// Returns the coins of a chest at its despawn. The same part may have paid some of them out, and
/// is then the only intent that writes the chest.
fn last_coins(chest: &Node, before: &World) -> Option<i64> {
    let steps = before
        .intents()
        .open()
        .flat_map(|intent| &intent.part.transaction.steps);
    Some(steps.fold(number(chest, COINS)?, |coins, step| match step {
        Mutation::SetProperties { node, properties }
            if *node == chest.id()
                && let [(_, Value::Int(left))] = properties[..] =>
        {
            left
        }
        _ => coins,
    }))
}

fn values(node: &Node) -> impl Iterator<Item = &Value> {
    node.properties().iter().map(Property::value)
}

/// Returns the node's first property if it has this name.
fn number(node: &Node, name: &str) -> Option<i64> {
    match node
        .properties()
        .first()
        .filter(|property| property.path() == name)?
        .value()
    {
        Value::Int(number) => Some(*number),
        _ => None,
    }
}

//! Chooses the player who decides a contact.
//!
//! The author of a claim chooses its colliders, their players, and which of them is the target. It
//! also chooses its own level and the parents of its nodes. None of these may make it the referee.

use glam::Vec3;
use synced_protocol::{
    contact::{ContactClaim, Sighting},
    id::{NodeId, PlayerId},
    message::PlayerEntry,
    mutation::ParentRef,
    whereabouts::{LevelEntry, Round, SceneKey, Whereabouts},
};

use crate::{engine::ObjectId, ownership::NodeOwnership};

/// The part of a [`Scene`](crate::Scene) that determines a referee, and that a referee consults.
///
/// Players, levels and nodes must be those of the log, so that all games accept the same verdicts.
pub trait Jurisdiction {
    /// This player.
    fn me(&self) -> PlayerId;
    /// All players, in the order in which they take bodies over. The host is the first.
    fn players(&self) -> impl Iterator<Item = PlayerId>;
    /// Returns `None` unless the player is in the room.
    fn player(&self, id: PlayerId) -> Option<&PlayerEntry>;
    /// Returns `None` unless a player has the level open.
    fn level(&self, level: SceneKey) -> Option<LevelEntry>;
    /// Returns `None` unless the node is in this player's view.
    fn contact_node(&self, id: NodeId) -> Option<ContactNode>;
    /// Whether the log has ended a round, or this player has restarted its level ahead of the log.
    fn is_over(&self, round: Round) -> bool;
    /// Whether every player sees the node.
    fn is_public(&self, id: NodeId) -> bool;
    /// Whether a shot may name a collider that has no track. The name must be the collider's own
    /// [path](crate::Scene::path_of), and within a player's node, it must lead to something solid.
    fn is_scenery(&self, name: &ParentRef) -> bool;
    /// Whether a ray would meet a collider that never moves, between two points in shared space.
    /// `mask` has the ray's layers, in case it has been freed.
    fn has_wall(&self, ray: ObjectId, mask: u32, from: Vec3, to: Vec3) -> bool;
}

/// What the choice of a referee needs to know about a collider's synced node.
#[derive(Debug, Clone, Copy)]
pub struct ContactNode {
    /// The confirmed owner and simulator.
    pub ownership: NodeOwnership,
    /// The outermost scene around the node, or [`SceneKey::NONE`] if that was spawned.
    pub level: SceneKey,
    /// Whether the node has an owner, and is no gift.
    pub is_accepted: bool,
    /// Whether its scene makes the node, or an ancestor with the same owner, private or gives it a
    /// radius. Changes at run time do not count, because a previous owner may have made them.
    pub is_restricted: bool,
    /// Whether the log has attached the node to a hand.
    pub is_in_hand: bool,
    /// Whether the node confirms contacts, or `None` if this game's scene lacks it.
    pub confirms_contacts: Option<bool>,
}

/// One side of a claim, with what the log says about it.
#[derive(Debug, Clone, Copy)]
struct Side {
    /// The player whom the claim names, and the one who moves the node. They differ after a touch.
    named: PlayerId,
    mover: PlayerId,
    /// `None` for a node that is gone, and for scenery without a name.
    level: Option<SceneKey>,
}

impl Side {
    fn of(scene: &impl Jurisdiction, seen: &Sighting) -> Self {
        let ParentRef { anchor, path } = &seen.collider;
        let node = scene.contact_node(*anchor);
        Self {
            named: seen.player,
            mover: node.map_or(PlayerId::SERVER, |node| node.ownership.sender()),
            level: if *anchor == NodeId::ROOT && !path.is_empty() {
                Some(SceneKey::around(path, ""))
            } else {
                node.map(|node| node.level)
            },
        }
    }

    /// The level around the node. For an avatar outside of all levels, these are its player's.
    fn levels(self, scene: &impl Jurisdiction) -> impl Iterator<Item = SceneKey> {
        let levels_of = |player| {
            whereabouts(scene, player)
                .into_iter()
                .flat_map(Whereabouts::levels)
        };
        let around = self.level.filter(|level| match self.named {
            PlayerId::SERVER => scene.level(*level).is_some(),
            named => {
                let witnesses = scene.players().take(1).chain([named]);
                witnesses.flat_map(levels_of).any(|open| open == *level)
            }
        });
        let reported = levels_of(self.named).filter(move |_| around.is_none());
        around.into_iter().chain(reported)
    }

    fn is_in(self, scene: &impl Jurisdiction, level: SceneKey) -> bool {
        (self.mover != PlayerId::SERVER || self.level.is_none_or(|own| own == level))
            && [self.named, self.mover]
                .into_iter()
                .all(|player| scene.player(player).is_none() || has_open(scene, player, level))
    }

    /// Returns the scene around the side, or its level, if a player is known not to have that open.
    fn level_without(self, scene: &impl Jurisdiction, player: &PlayerEntry) -> Option<SceneKey> {
        let open = player.whereabouts.as_deref()?;
        let is_missing = |level| open.scene(level).is_none();
        let around = self
            .level
            .filter(|level| is_missing(*level) && has_open(scene, self.named, *level));
        around.or_else(|| {
            self.levels(scene)
                .next()
                .filter(|_| self.levels(scene).all(is_missing))
        })
    }
}

/// Returns the player who decides a contact at this position of the log, if anyone does. A guest
/// decides only for the games that have its level open.
pub(super) fn of(scene: &impl Jurisdiction, claim: &ContactClaim) -> Option<PlayerId> {
    let host = host(scene)?;
    if host.is_game_server() {
        return Some(host.player);
    }
    let sides @ [striker, target] = claim.sides().map(|seen| Side::of(scene, seen));
    let level = level_of(scene, sides);
    let authority = match level {
        Some(level) => scene.level(level)?.referee,
        None if striker.named == PlayerId::SERVER => host.player,
        None if target.level_without(scene, host).is_none() => host.player,
        None => return None,
    };
    let sees_all = authority == host.player && (host.hosts || host.host_rights);
    let referee = if !sees_all && is_left_to_target(scene, claim) {
        target.named
    } else {
        authority
    };
    // Any guest can be the first in a level that it has invented.
    let is_elsewhere = level
        .zip(whereabouts(scene, scene.me()))
        .is_some_and(|(level, own)| own.scene(level).is_none());
    (referee == host.player || !is_elsewhere).then_some(referee)
}

/// A forger could pass its own node off as the target, so the level must contain both sides.
fn level_of(scene: &impl Jurisdiction, [striker, target]: [Side; 2]) -> Option<SceneKey> {
    target
        .levels(scene)
        .chain(striker.levels(scene).filter(|_| target.level.is_none()))
        .find(|level| target.is_in(scene, *level) && striker.is_in(scene, *level))
}

/// Returns the player who is likely to decide a contact if its referee falls silent. Nobody stands
/// in for a game server, and no further player learns of a hidden weapon.
pub(super) fn deputy(scene: &impl Jurisdiction, claim: &ContactClaim) -> Option<PlayerId> {
    host(scene).filter(|host| !host.is_game_server() && !is_left_to_target(scene, claim))?;
    let referee = of(scene, claim)?;
    let level = level_of(scene, claim.sides().map(|seen| Side::of(scene, seen)));
    scene.players().find(|player| {
        *player != referee && level.is_none_or(|level| has_open(scene, *player, level))
    })
}

/// Returns the round of a contact that this player has just seen. It is the former one while the
/// referee or one of the players has yet to follow a restart.
pub(crate) fn round_of(scene: &impl Jurisdiction, claim: &ContactClaim) -> Round {
    let Some(own) = whereabouts(scene, scene.me()) else {
        return Round::default();
    };
    // Avatars may be in the scene around the levels, which no restart replaces.
    let level = level_of(scene, claim.sides().map(|seen| Side::of(scene, seen)))
        .filter(|level| own.scene(*level).is_some_and(|open| open.is_level))
        .unwrap_or(own.level);
    let Some(entry) = scene.level(level) else {
        return Round::default();
    };
    let players = claim.sides().map(|side| side.player).into_iter();
    let number = players
        .chain(of(scene, claim))
        .filter_map(|player| whereabouts(scene, player)?.scene(level))
        .fold(entry.round, |least, open| least.min(open.round.number));
    Round { level, number }
}

/// Returns the level of a contact if the room's game server has not opened it. The game server
/// then lacks the level's walls, even if it has both colliders.
pub(super) fn unopened_level(scene: &impl Jurisdiction, claim: &ContactClaim) -> Option<SceneKey> {
    let game_server = host(scene).filter(|host| host.is_game_server())?;
    let sides = [&claim.target, &claim.striker];
    let of_collider = sides
        .into_iter()
        .find_map(|seen| Side::of(scene, seen).level_without(scene, game_server));
    // The colliders may be in the scene around the levels, which the game server has open. One
    // report does not suffice then, or an invented level would protect a target in that scene.
    let [target, striker] = sides.map(|seen| {
        let (own, open) = (
            whereabouts(scene, seen.player)?,
            game_server.whereabouts.as_deref()?,
        );
        let is_unopened = own.levels().all(|level| open.scene(level).is_none());
        own.levels().next().filter(|_| is_unopened)
    });
    of_collider.or(striker.and(target))
}

/// Whether a weapon that the authority may not have in view meets another player's body or shield.
/// That player can then admit or deny hits on itself, but confirms none for a weapon of its own.
fn is_left_to_target(scene: &impl Jurisdiction, claim: &ContactClaim) -> bool {
    let [weapon, target] = claim.sides().map(|seen| {
        let node = scene.contact_node(seen.collider.anchor);
        node.filter(|node| node.is_accepted && node.ownership.owner() == seen.player)
    });
    claim.striker.player != claim.target.player
        && weapon.is_some_and(|node| node.is_restricted && node.confirms_contacts == Some(true))
        && target.is_some_and(|node| node.confirms_contacts == Some(false))
}

fn host(scene: &impl Jurisdiction) -> Option<&PlayerEntry> {
    scene.player(scene.players().next()?)
}

fn whereabouts(scene: &impl Jurisdiction, player: PlayerId) -> Option<&Whereabouts> {
    scene.player(player)?.whereabouts.as_deref()
}

fn has_open(scene: &impl Jurisdiction, player: PlayerId, level: SceneKey) -> bool {
    whereabouts(scene, player).is_some_and(|open| open.scene(level).is_some())
}

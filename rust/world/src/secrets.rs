//! Seals the secrets of a node that its owner loses without an act of its own.
//!
//! An owner-only value becomes [dormant](Node::dormant), and [`SEALED`] takes its place. So do all
//! values of a [seat](is_seat). Any other private node gets a dormant value without a path, which
//! hides it from the host while it is unowned.

use std::collections::BTreeMap;

use synced_protocol::{
    dormant::{DormantValue, SEALED},
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    identity::PlayerIdentity,
    limits::MAX_DORMANT_VALUES,
    mutation::{Lane, Origin, Rejection},
    value::Value,
    view::{Audience, Team, Visibility},
};

use crate::{effect::Effect, node::Node, player::Player, tree::Tree};

/// What an entry needs to seal and unseal.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Seals<'a> {
    pub(crate) players: &'a BTreeMap<PlayerId, Player>,
    /// The entry's index.
    pub(crate) version: LogIndex,
}

impl Seals<'_> {
    /// Seals a node's secrets for its owner. It cannot fail, because a departure must not: a value
    /// that the node has no space to keep is dropped.
    pub(crate) fn seal(self, tree: &mut Tree, id: NodeId, effects: &mut Vec<Effect>) {
        let Some(node) = tree.node(id).filter(|node| has_secrets(node)) else {
            return;
        };
        // A hosting game has no secrets of its own, but those of the world that it saves.
        let hosts = self.players.get(&node.owner()).is_some_and(Player::hosts);
        if hosts || !tree.format().includes(24) {
            return;
        }
        let identity = self
            .identity(node.owner())
            .unwrap_or(PlayerIdentity::NOBODY);
        let (is_seat, is_private) = (is_seat(tree, node), !node.visibility().is_public);
        let mut sealed = Vec::from_iter(is_private.then(|| mark(node, identity)));
        let is_secret = |(property, _, value): &(PropertyId, &str, &Value)| {
            **value != SEALED && (is_seat || node.visibility().is_owner_only(*property))
        };
        let hidden = Vec::from_iter(values(node).filter(is_secret));
        let properties = Vec::from_iter(hidden.iter().map(|(property, ..)| *property));
        if identity != PlayerIdentity::NOBODY {
            sealed.extend(
                hidden
                    .into_iter()
                    .map(|(property, path, value)| DormantValue {
                        path: path.to_owned(),
                        value: value.clone(),
                        is_saved: node.policy().is_saved(property.0.into()),
                        is_owner_only: node.visibility().is_owner_only(property),
                        sealed_for: Some(identity),
                    }),
            );
        }
        for property in properties {
            // Null is never larger than the value that it replaces.
            _ = [SEALED, Value::Nil].iter().any(|blank| {
                attempt(tree, |tree| {
                    tree.set_property(id, property, blank, self.version)
                })
            });
            effects.push(Effect::PropertySet { node: id, property });
        }
        for value in sealed {
            keep(tree, id, value);
        }
        if is_seat {
            vacate(tree, id, effects);
        }
    }

    /// Gives a node's new owner the values that were sealed for it, unless others have replaced
    /// them.
    pub(crate) fn unseal(self, tree: &mut Tree, id: NodeId, effects: &mut Vec<Effect>) {
        let is_sealed = |node: &&Node| node.dormant().iter().any(|kept| kept.sealed_for.is_some());
        let Some(node) = tree.node(id).filter(is_sealed) else {
            return;
        };
        if node.owner() == PlayerId::SERVER {
            return;
        }
        let (identity, mut dormant) = (self.identity(node.owner()), node.dormant().to_vec());
        dormant.retain(|kept| !kept.is_mark());
        let blanks = values(node).filter(|(_, _, value)| **value == SEALED);
        let own = Vec::from_iter(blanks.filter_map(|(property, path, _)| {
            let is_own = |kept: &DormantValue| kept.path == path && kept.sealed_for == identity;
            let index = dormant
                .iter()
                .position(is_own)
                .filter(|_| identity.is_some())?;
            Some((property, dormant.remove(index).value))
        }));
        let is_restored = attempt(tree, |tree| {
            tree.set_dormant(id, dormant)?;
            let mut values = own.iter();
            values.try_for_each(|(property, value)| {
                tree.set_property(id, *property, value, self.version)
            })
        });
        let written = own.iter().filter(|_| is_restored);
        effects.extend(written.map(|&(property, _)| Effect::PropertySet { node: id, property }));
    }

    fn identity(self, player: PlayerId) -> Option<PlayerIdentity> {
        self.players.get(&player)?.identity
    }
}

/// Whether a player owns a node of which others do not see everything.
pub(crate) fn has_secrets(node: &Node) -> bool {
    let rules = node.visibility();
    node.owner() != PlayerId::SERVER
        && !node.id().is_mirror()
        && (!rules.is_public || rules.owner_only != 0)
}

/// Returns for whom a private node is sealed.
pub(crate) fn sealed_for(node: &Node) -> Option<PlayerIdentity> {
    let mut dormant = node.dormant().iter();
    dormant.find(|kept| kept.is_mark())?.sealed_for
}

/// Makes a node private that is about to lose its ancestors up to `top`, if one of those hides it.
/// Only those who have seen it there go on seeing it, besides its own authority.
pub(crate) fn keep_hidden(
    tree: &mut Tree,
    id: NodeId,
    top: NodeId,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    if !tree.has_private_nodes() || !tree.format().includes(24) {
        return Ok(());
    }
    let (node, end) = (tree.get(id)?, tree.get(top)?.parent().anchor);
    let lineage = tree.lineage(id).take_while(|link| link.id() != end);
    let private = Vec::from_iter(lineage.filter(|link| !link.visibility().is_public));
    if private.iter().all(|link| link.id() == id) {
        return Ok(());
    }
    let mut audiences = private.iter().map(|link| audience_of(link));
    let mut audience = audiences.next().unwrap_or_else(|| audience_of(node));
    for other in audiences {
        let (own, theirs) = (&mut audience.visibility, other.visibility);
        own.role.take_if(|role| theirs.role != Some(*role));
        if own.team != theirs.team {
            own.team = Team::NONE;
        }
        (audience.players).retain(|player| other.players.contains(player));
    }
    audience.visibility = Visibility {
        radius_cm: node.visibility().radius_cm,
        owner_only: node.visibility().owner_only,
        ..audience.visibility
    };
    // The host sees a private node that nobody owns, but has not seen that of a player.
    let seal = private.iter().find_map(|link| {
        let is_owned = link.owner() != PlayerId::SERVER;
        sealed_for(link).or(is_owned.then_some(PlayerIdentity::NOBODY))
    });
    let seal = seal.map(|identity| mark(node, identity));
    tree.set_audience(id, audience)?;
    if let Some(seal) = seal.filter(|_| tree.node(id).and_then(sealed_for).is_none()) {
        tree.set_dormant(id, [tree.get(id)?.dormant(), &[seal]].concat())?;
    }
    effects.push(Effect::AudienceChanged { node: id });
    Ok(())
}

/// Lists the owner among the players who see a private node.
fn audience_of(node: &Node) -> Audience {
    let mut players = node
        .audience()
        .map_or_default(|known| known.players.clone());
    let place = players.binary_search(&node.owner());
    // The owner of a sealed node is leaving.
    let is_owned = node.owner() != PlayerId::SERVER && sealed_for(node).is_none();
    if let Some(index) = place.err().filter(|_| is_owned) {
        players.insert(index, node.owner());
    }
    Audience {
        visibility: *node.visibility(),
        players,
    }
}

/// Whether a node is a private part of a scene that only its owner sees, such as a hand of cards.
/// Unlike a spawned scene, the host cannot replace it, and must be able to give it to another
/// player.
fn is_seat(tree: &Tree, node: &Node) -> bool {
    let is_authored = |node: &Node| node.origin() == Origin::Authored;
    let (rules, mut children) = (node.visibility(), tree.children(node.id()));
    is_authored(node)
        && !(node.policy().visibility.is_public || rules.is_public)
        && (rules.team, rules.role) == (Team::NONE, None)
        && audience_of(node).players == [node.owner()]
        && !children.any(|child| tree.node(child).is_some_and(is_authored))
}

/// Moves the mark of a seat whose values are sealed to the scenes below it.
fn vacate(tree: &mut Tree, id: NodeId, effects: &mut Vec<Effect>) {
    let mut changes = Vec::new();
    let is_vacated = attempt(tree, |tree| {
        for child in Vec::from_iter(tree.children(id)) {
            keep_hidden(tree, child, id, &mut changes)?;
        }
        let kept = tree
            .get(id)?
            .dormant()
            .iter()
            .filter(|kept| !kept.is_mark());
        tree.set_dormant(id, kept.cloned().collect())
    });
    effects.extend(changes.into_iter().filter(|_| is_vacated));
}

fn values(node: &Node) -> impl Iterator<Item = (PropertyId, &str, &Value)> {
    let properties = (0..).map(PropertyId).zip(node.properties());
    properties
        .filter(|(_, known)| known.lane() != Lane::Body)
        .map(|(id, known)| (id, known.path(), known.value()))
}

fn mark(node: &Node, identity: PlayerIdentity) -> DormantValue {
    DormantValue {
        path: String::new(),
        value: Value::Nil,
        is_saved: node.policy().saved != 0,
        is_owner_only: false,
        sealed_for: Some(identity),
    }
}

/// Adds a sealed value in place of an older one. The oldest sealed values make space for it.
fn keep(tree: &mut Tree, id: NodeId, sealed: DormantValue) {
    let mut dormant = tree.node(id).map_or_default(|node| node.dormant().to_vec());
    dormant.retain(|kept| {
        kept.path != sealed.path || !sealed.is_mark() && kept.sealed_for != sealed.sealed_for
    });
    let is_evictable = |kept: &DormantValue| kept.sealed_for.is_some() && !kept.is_mark();
    if dormant.len() >= MAX_DORMANT_VALUES
        && let Some(oldest) = dormant.iter().position(is_evictable)
    {
        dormant.remove(oldest);
    }
    dormant.push(sealed);
    attempt(tree, |tree| tree.set_dormant(id, dormant));
}

/// Undoes a change if it fails. Returns whether it has succeeded.
fn attempt(tree: &mut Tree, change: impl FnOnce(&mut Tree) -> Result<(), Rejection>) -> bool {
    let savepoint = tree.savepoint();
    change(tree)
        .inspect_err(|_| tree.roll_back(savepoint))
        .is_ok()
}

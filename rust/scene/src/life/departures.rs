//! Handles the game's own operations on synced nodes: freeing, removing, reparenting and replacing.
//!
//! These look the same at the moment when a node leaves the tree. Each departure is therefore
//! recorded, and classified after the game's scripts have run.

use std::collections::HashSet;

use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::{Mutation, OnOwnerLeft, Origin},
};

use super::{
    binding,
    command::{Fault, TreeCommand},
    instances, parents,
    table::{Life, Turn},
    work::{SMALL_SCENE_NODES, Step, Work},
};
use crate::{
    engine::{Departure, Presence},
    game::Game,
    levels,
    property_key::PropertyKey,
    proposals::{OptimisticChange, Proposal},
    queries::SessionQueries,
    tree,
};

/// Why a node has left the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The game has freed the node, but none of its ancestors.
    Freed,
    /// The node is back in the tree, possibly elsewhere.
    Moved,
    /// The game keeps the node outside of the tree.
    Removed,
    /// The node's scene was unloaded.
    SceneEnded,
    Other,
}

pub(super) fn left<G: Game>(game: &mut G, id: NodeId, departure: Option<Box<Departure<G>>>) {
    let mut departure = departure.filter(|left| {
        game.link().is_joined()
            && (game.replicated().contains(id) || left.declaration.is_some())
            && !game.lives().is_gone(id)
    });
    if let Some(left) = departure.take_if(|left| is_parked(game, &left.root)) {
        return shelter(game, &left);
    }
    let lives = game.lives_mut();
    match (lives.life(id), &departure) {
        (Some(Life::Gone(Some(_)) | Life::Returning(_) | Life::Parked { .. }), _) => {}
        // The instance has made room for the scene's next one.
        (Some(Life::Missing(_)), _) => {}
        (Some(Life::Ending { .. }), _) => lives.set_turn(id, Turn::None),
        (_, Some(left)) => {
            let traveler = left.may_travel.then(|| left.root.clone());
            lives.remove(id);
            lives.set(id, Life::Departed { traveler });
        }
        (_, None) => _ = lives.remove(id),
    }
    // While the world arrives, no departure is classified, so the session keeps the node.
    if !game.link().is_joined() {
        instances::want(game, id);
    }
    (game.lives_mut().departures_mut()).extend(departure.map(|left| *left));
}

/// Whether an object is leaving the tree only because the machine parks it.
fn is_parked<G: Game>(game: &G, object: &G::Object) -> bool {
    let mut lives = game.lives().parked_ids().map(|id| game.lives().life(id));
    lives.any(|life| match life {
        Some(Life::Parked { root, .. }) => tree::is_within(game, object, root),
        _ => false,
    })
}

/// Keeps track of an instance that has left the tree as a parked root, or below one.
fn shelter<G: Game>(game: &mut G, left: &Departure<G>) {
    let home = left
        .home
        .as_ref()
        .map(|home| Box::new(game.locate_home(home)));
    let root = left.root.clone();
    let life = match game.lives().life(left.id) {
        Some(Life::Ending { successor, .. }) => Life::Ending {
            successor: successor.clone(),
            parked: Some(root),
        },
        _ => Life::Parked { root, home },
    };
    if game
        .instance(left.id)
        .is_none_or(|present| present.key == left.instance)
    {
        game.lives_mut().set(left.id, life);
    }
}

/// A reloaded scene has lost the nodes that were spawned in it.
pub(super) fn spawner_entered<G: Game>(game: &mut G, spawner: SpawnerId, work: &mut Work<G>) {
    let spawned = game.replicated().spawned_by(spawner);
    let missing = Vec::from_iter(spawned.filter(|id| game.instance(*id).is_none()));
    if missing.is_empty() {
        return;
    }
    begin(game, false, work);
    missing.iter().for_each(|id| instances::want(game, *id));
    if missing.len() <= SMALL_SCENE_NODES {
        work.then_all(missing.into_iter().map(Step::Supply));
    }
}

/// Keeps the nodes of a rescued instance from counting as unloaded with their level.
pub(super) fn parked<G: Game>(game: &mut G, id: NodeId, root: G::Object) {
    for left in cancel(game, |game, left| tree::is_within(game, &left.root, &root)) {
        shelter(game, &left);
    }
    let kept = game.lives().life(id).and_then(Life::outside_root);
    // The node is gone, or its level's next instance has its own.
    if kept.is_none_or(|kept| !tree::is_same(game, kept, &root)) {
        game.lives_mut().unwanted().push(root);
    }
}

pub(super) fn rescued<G: Game>(game: &mut G, id: NodeId) {
    let root = tree::root_of(game, id);
    let is_cargo = |game: &G, object: &G::Object| {
        root.as_ref()
            .is_some_and(|root| tree::is_within(game, object, root))
    };
    cancel(game, |game, left| {
        left.id == id || is_cargo(game, &left.root)
    });
    game.lives_mut().set_rescued(id, true);
}

/// Takes the departures that match, so that they are never classified.
fn cancel<G: Game>(game: &mut G, matches: impl Fn(&G, &Departure<G>) -> bool) -> Vec<Departure<G>> {
    let mut departures = std::mem::take(game.lives_mut().departures_mut());
    let canceled = Vec::from_iter(departures.extract_if(.., |left| matches(game, left)));
    *game.lives_mut().departures_mut() = departures;
    for left in &canceled {
        end(game, left.id);
    }
    canceled
}

fn end<G: Game>(game: &mut G, id: NodeId) {
    if matches!(game.lives().life(id), Some(Life::Departed { .. })) {
        game.lives_mut().remove(id);
    }
}

/// Tells the session about the nodes that have left the tree.
pub(super) fn begin<G: Game>(game: &mut G, only_final: bool, work: &mut Work<G>) {
    let all = game.lives().departures();
    if only_final && !all.iter().rev().all(|left| is_final(game, left, all)) {
        return;
    }
    let mut departed = std::mem::take(game.lives_mut().departures_mut());
    // Each node is followed by its former descendants. If several share a root, the spawned scene's
    // main node comes first.
    departed.sort_by(|one, other| {
        (&one.root_path, one.id.is_derived()).cmp(&(&other.root_path, other.id.is_derived()))
    });
    // The nodes that an ancestor's despawn covers. The session either despawns or detaches them.
    let mut decided = HashSet::new();
    for (index, left) in departed.iter().enumerate() {
        end(game, left.id);
        // A script may free a node of the next round before the present one has ended.
        let is_freed = || game.instance(left.id).is_none() && cause(game, left) == Cause::Freed;
        if left.id.is_derived() && game.lives().is_ending(left.id) && !is_freed() {
            keep_last_values(game, left);
        } else if !decided.contains(&left.id) {
            let later = departed[index + 1..].iter();
            let below = later.take_while(|other| other.root_path.starts_with(&left.root_path));
            decided.extend(classify(game, left, below, work));
        }
    }
}

/// Whether the node is freed, or is in a spawned scene that was removed from its parent. If such a
/// scene is added back, it is spawned again.
fn is_final<G: Game>(game: &G, left: &Departure<G>, departed: &[Departure<G>]) -> bool {
    match game.presence(&left.root) {
        Presence::Freed => true,
        Presence::Inside => false,
        Presence::Outside => tree::lineage(game, &left.root).last().is_some_and(|top| {
            let mut spawned = departed.iter().rev().filter(|other| !other.id.is_derived());
            spawned.any(|other| tree::is_same(game, &other.root, &top))
        }),
    }
}

fn cause<G: Game>(game: &G, left: &Departure<G>) -> Cause {
    // For the session, each level is a child of the tree's root.
    let is_level = |parent: &G::Object| {
        game.presence(parent) != Presence::Inside || game.parent(parent).is_none()
    };
    if game
        .instance(left.id)
        .is_some_and(|back| back.key == left.instance)
    {
        return Cause::Moved;
    }
    // A node that a script has freed is gone for everyone, even if its level leaves first.
    let presence = game.presence(&left.root);
    let is_below_level = |parent: &G::Object| {
        game.presence(parent) != Presence::Inside || game.parent(parent).is_some()
    };
    let is_queued = left.was_queued || presence == Presence::Outside && game.is_queued(&left.root);
    if is_queued && left.may_despawn && left.parent.as_ref().is_some_and(is_below_level) {
        return Cause::Freed;
    }
    match presence {
        _ if left.parent.as_ref().is_none_or(is_level) => Cause::SceneEnded,
        Presence::Freed => Cause::Freed,
        _ if game.is_queued(&left.root) => Cause::Freed,
        Presence::Outside => Cause::Removed,
        Presence::Inside => Cause::Other,
    }
}

/// Returns the nodes that are despawned with this one.
fn classify<'a, G: Game + 'a>(
    game: &mut G,
    left: &'a Departure<G>,
    below: impl Iterator<Item = &'a Departure<G>> + Clone,
    work: &mut Work<G>,
) -> Vec<NodeId> {
    let (id, path) = (left.id, || left.path.clone());
    match cause(game, left) {
        Cause::Freed => {
            declare_freed(game, left);
            for freed in [left].into_iter().chain(below.clone()) {
                let is_free = matches!(
                    game.lives().life(freed.id),
                    None | Some(Life::Departed { .. } | Life::Ending { parked: None, .. })
                ) && game.instance(freed.id).is_none();
                if let Some(home) = freed.home.as_ref().filter(|_| is_free) {
                    let home = Box::new(game.locate_home(home));
                    // Without the node, the session has nothing to despawn: its round has ended.
                    let life = if game.takes_proposals(id) {
                        Life::Gone(Some(home))
                    } else {
                        Life::Returning(home)
                    };
                    game.lives_mut().set(freed.id, life);
                }
            }
            return despawn(game, left, below, work);
        }
        Cause::Moved => {
            if tree::root_of(game, id).is_some_and(|root| !tree::is_same(game, &root, &left.root)) {
                work.command(TreeCommand::Report(id, Fault::Replaced { path: path() }));
            } else if parents::is_elsewhere(game, id) {
                work.command(TreeCommand::Report(id, Fault::Moved));
            }
        }
        Cause::Removed if !is_authored(game, id) && left.may_despawn => {
            let decided = despawn(game, left, below.clone(), work);
            pool(game, left, below, work);
            return decided;
        }
        cause @ (Cause::Removed | Cause::Other) => {
            // Each player loads and unloads its scenes independently.
            if cause == Cause::Removed && !left.is_opened_scene {
                let is_authored = is_authored(game, id);
                work.command(TreeCommand::Report(
                    id,
                    Fault::Removed {
                        path: path(),
                        is_authored,
                    },
                ));
            }
            let_go(game, left);
        }
        Cause::SceneEnded => {
            if game.instance(id).is_none()
                && left
                    .parent
                    .as_ref()
                    .is_some_and(|parent| game.presence(parent) != Presence::Inside)
            {
                instances::want(game, id);
                // An authored node may have been lost with another level than its own, or with a
                // parent that it no longer has in the session.
                let is_stranded = game.lives_mut().stranded().remove(&id);
                if (left.carried_at.is_some() || is_stranded) && game.lives().life(id).is_none() {
                    let home = left
                        .home
                        .as_ref()
                        .map(|home| Box::new(game.locate_home(home)));
                    game.lives_mut().lose(id, home);
                }
            }
            return leave_behind(game, left);
        }
    }
    Vec::new()
}

/// Whether a node cannot be spawned on its own.
fn is_authored<G: Game>(game: &G, id: NodeId) -> bool {
    id.is_derived() || is_from_level(game, id)
}

fn is_from_level<G: Game>(game: &G, id: NodeId) -> bool {
    let origin = game.replicated().get(id).map(|node| node.spawn().origin);
    origin.is_some_and(|origin| origin == Origin::Authored || origin.taken_from().is_some())
}

/// Treats a node of a scene that this player has left as if the player had left the session.
/// Returns the nodes that are despawned with it.
fn leave_behind<G: Game>(game: &mut G, left: &Departure<G>) -> Vec<NodeId> {
    let id = left.id;
    let is_going = game.lives().is_ending(id) || game.is_despawning(id);
    let Some(node) = game.replicated().get(id).filter(|_| !is_going) else {
        return Vec::new();
    };
    let (owner, level) = (node.owner(), node.round().level);
    let is_own = left.is_held && left.home.is_some() || game.link().is_mine(owner);
    if is_own && !is_authored(game, id) && node.spawn().policy.on_owner_left == OnOwnerLeft::Despawn
    {
        game.propose(Proposal::despawn(id));
        // The authored nodes that it carries stay, and must be released.
        let mut below = game.replicated().subtree(id);
        below.retain(|id| id.is_part() || !id.is_derived());
        return below;
    }
    keep_last_values(game, left);
    // The leader confirms the values of a level's unowned nodes when their authority leaves.
    if !left.last_values.is_empty()
        && (owner != PlayerId::SERVER || game.whereabouts().levels().any(|open| open == level))
    {
        let (node, properties) = (id, left.last_values.clone());
        let step = Mutation::SetProperties { node, properties };
        game.propose(Proposal::new(step, OptimisticChange::Rest(id)));
    }
    if is_own {
        game.propose(Proposal::give(id, PlayerId::SERVER));
    }
    Vec::new()
}

/// Lets the next instance begin with the last streamed values, even if it is loaded before they are
/// confirmed.
fn keep_last_values<G: Game>(game: &mut G, left: &Departure<G>) {
    for &(property, ref value) in &left.last_values {
        let (node, replicated) = (left.id, game.replicated_mut());
        let versions = replicated
            .get(node)
            .map_or(&[][..], |known| known.versions());
        if let Some(&version) = versions.get(usize::from(property.0))
            && let Some(confirmed) = replicated.value_mut(PropertyKey { node, property })
        {
            confirmed.replace(value.clone(), version);
        }
    }
}

fn let_go<G: Game>(game: &mut G, left: &Departure<G>) {
    if left.is_held && is_from_level(game, left.id) {
        game.propose(Proposal::give(left.id, PlayerId::SERVER));
    }
}

/// Declares a node that was freed before its turn, because only then can it be despawned.
fn declare_freed<G: Game>(game: &mut G, left: &Departure<G>) {
    let (id, is_known) = (left.id, game.replicated().contains(left.id));
    let is_due = !game.is_declaring(id) && (!is_known || game.lives().is_ending(id));
    if let Some(spawn) = left.declaration.as_deref().filter(|_| is_due) {
        levels::report(game);
        binding::send_declaration(game, id, vec![Mutation::Spawn(spawn.clone())]);
        if !is_known {
            game.replicated_mut().add_proposed(spawn.clone());
        }
    }
}

/// Despawns the node for every player, if this player is allowed to. Returns the nodes that the
/// despawn covers: the descendants in both the session and the local tree, which differ if another
/// player has just reparented a node.
fn despawn<'a, G: Game + 'a>(
    game: &mut G,
    left: &Departure<G>,
    below: impl Iterator<Item = &'a Departure<G>>,
    work: &mut Work<G>,
) -> Vec<NodeId> {
    let id = left.id;
    let Some(node) = game.replicated().get(id) else {
        return Vec::new();
    };
    let (policy, me) = (node.spawn().policy, game.myself());
    let is_protected =
        is_from_level(game, id) && !policy.players_can_despawn && !me.governs(policy);
    // If the right was lost since, the session rejects the despawn, and the node returns.
    let may_write = left.may_despawn || game.may_despawn(id, left.is_held);
    if is_protected || !may_write {
        let path = left.path.clone();
        work.command(TreeCommand::Report(
            id,
            Fault::Freed {
                path,
                is_protected,
                may_write,
            },
        ));
        let_go(game, left);
        return Vec::new();
    }
    let below = below.filter(|other| cause(game, other) == Cause::SceneEnded);
    let mut decided = Vec::from_iter(below.map(|other| other.id));
    let mut proposal = Proposal::despawn(id);
    proposal
        .changes
        .extend(decided.iter().copied().map(OptimisticChange::FreedBelow));
    game.propose_operation(proposal);
    decided.extend(game.replicated().subtree(id));
    decided
}

/// Pools a spawned scene for reuse, along with the spawned scenes below it that this player owns.
/// Authored nodes that were reparented below it are moved out, and stay in the tree.
fn pool<'a, G: Game + 'a>(
    game: &G,
    top: &'a Departure<G>,
    below: impl Iterator<Item = &'a Departure<G>>,
    work: &mut Work<G>,
) {
    instances::take_out_queued(game, &top.root, work);
    for left in [top].into_iter().chain(below) {
        let (id, root, listed) = (left.id, left.root.clone(), left.listed);
        if game.presence(&root) != Presence::Outside {
            continue;
        }
        if left.carried_at.is_some() && game.instance(id).is_some() {
            // The level's next instance has its own.
            instances::discard(game, root, work);
        } else if let Some((parent, pose)) = top.parent.clone().zip(left.carried_at) {
            work.command(TreeCommand::Rescue {
                id,
                root,
                parent,
                pose,
            });
        } else if id.is_derived() {
        } else if id == top.id
            || game.replicated().is_owned_by(id, game.link().me) && !is_from_level(game, id)
        {
            work.command(TreeCommand::Pool { id, root, listed });
        } else {
            // The scene is instantiated again if the server detaches it.
            instances::discard(game, root, work);
        }
    }
}

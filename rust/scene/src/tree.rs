//! Converts between local tree positions and parent references that every machine can resolve.

use synced_protocol::{
    id::NodeId,
    id::PlayerId,
    mutation::{Origin, ParentRef, PropertySpec, Spawn},
    whereabouts::SceneKey,
};

use crate::{engine::Presence, game::Game, queries::SessionQueries};

/// Whether the engine treats a string as a plain child name, rather than as a special path.
fn is_node_name(name: &str) -> bool {
    let is_special = |c: char| c.is_control() || ['.', ':', '%', '"', '\u{feff}'].contains(&c);
    !name.is_empty() && !name.contains(is_special)
}

/// An existing object and its ancestors in the engine, nearest first.
pub fn lineage<'a, G: Game>(
    game: &'a G,
    object: &G::Object,
) -> impl Iterator<Item = G::Object> + use<'a, G> {
    std::iter::successors(Some(object.clone()), |object| game.parent(object))
}

pub(crate) fn is_same<G: Game>(game: &G, one: &G::Object, other: &G::Object) -> bool {
    game.key(one) == game.key(other)
}

pub(crate) fn exists<G: Game>(game: &G, object: &G::Object) -> bool {
    game.presence(object) != Presence::Freed
}

/// Whether `object` exists, and is `top` or one of its descendants.
pub(crate) fn is_within<G: Game>(game: &G, object: &G::Object, top: &G::Object) -> bool {
    exists(game, object) && lineage(game, object).any(|above| is_same(game, &above, top))
}

pub(crate) fn root_of<G: Game>(game: &G, id: NodeId) -> Option<G::Object> {
    game.instance(id).map(|instance| instance.root.clone())
}

/// The object at the original path of an authored node's parent.
pub(crate) fn home_parent<G: Game>(game: &G, home: &str) -> Option<G::Object> {
    let mut names = home.rsplit_once('/')?.0.split('/');
    names.try_fold(game.top()?, |object, name| game.child(&object, name))
}

/// An object's parent as the session sees it: the tree's root for a level, unless that was spawned.
pub fn parent_of<G: Game>(game: &G, object: &G::Object) -> Option<G::Object> {
    let is_spawned = |above: G::Object| game.id_of(&above).is_some_and(|id| !id.is_derived());
    if game.is_scene_root(object) && !lineage(game, object).any(is_spawned) {
        game.top()
    } else {
        game.parent(object)
    }
}

/// The level that contains an object.
pub fn level_around<G: Game>(game: &G, object: &G::Object) -> SceneKey {
    let root = lineage(game, object).find(|above| game.is_scene_root(above));
    root.map_or(SceneKey::NONE, |root| SceneKey::of(&game.name(&root)))
}

/// A reference to `parent` that every machine can resolve: a path from the nearest synced ancestor,
/// or else from the session's root.
pub fn parent_ref<G: Game>(game: &G, parent: &G::Object) -> ParentRef {
    path_from(game, parent, |object| anchor_at(game, object))
}

/// Like [`parent_ref`], from the nearest object for which `anchor_at` returns an id.
pub fn path_from<G: Game>(
    game: &G,
    parent: &G::Object,
    anchor_at: impl Fn(&G::Object) -> Option<NodeId>,
) -> ParentRef {
    let (mut names, mut anchor) = (Vec::new(), NodeId::ROOT);
    let mut current = Some(parent.clone());
    while let Some(object) = current {
        if let Some(id) = anchor_at(&object) {
            anchor = id;
            break;
        }
        current = parent_of(game, &object);
        names.extend(current.as_ref().map(|_| game.name(&object)));
    }
    names.reverse();
    ParentRef {
        anchor,
        path: names.join("/"),
    }
}

/// Returns the object's id if it can be the anchor of a parent reference. A despawned node
/// qualifies until it is freed, so that the session rejects nodes added below it. A node of a
/// reloaded scene does not qualify until it is declared again.
fn anchor_at<G: Game>(game: &G, object: &G::Object) -> Option<NodeId> {
    let id = game.id_of(object)?;
    let is_current =
        game.replicated().contains(id) && !game.lives().is_ending(id) || game.is_declaring(id);
    let is_known = !id.is_derived() || is_current || game.lives().is_hidden(id);
    (is_known || game.is_queued(object)).then_some(id)
}

/// Returns the parent that a node has in the session, if it is in the tree.
pub fn replicated_parent<G: Game>(game: &G, id: NodeId) -> Option<G::Object> {
    resolve_parent(game, &game.replicated().get(id)?.spawn().parent)
}

/// Like [`replicated_parent`], unless that is still below the node.
pub(crate) fn reachable_parent<G: Game>(game: &G, id: NodeId) -> Option<G::Object> {
    let root = game.instance(id)?.root;
    replicated_parent(game, id)
        .filter(|parent| is_same(game, parent, root) || !is_within(game, parent, root))
}

/// Resolves a parent reference to an object, if that is in the tree.
pub fn resolve_parent<G: Game>(game: &G, parent: &ParentRef) -> Option<G::Object> {
    let anchor = match parent.anchor {
        NodeId::ROOT => game.top()?,
        anchor => root_of(game, anchor)?,
    };
    if parent.path.is_empty() {
        return Some(anchor);
    }
    // The path comes from the network, so it is followed one child at a time. It must not lead into
    // a spawned scene: a valid reference would use that scene as its anchor, and the session's
    // depth limit and despawn rules consider only anchors.
    let mut names = parent.path.split('/').enumerate();
    names.try_fold(anchor, |object, (index, name)| {
        let child = || game.child(&object, name);
        let child = match is_node_name(name).then_some(index)? {
            0 if parent.anchor == NodeId::ROOT => {
                let is_top = |root: &G::Object| {
                    parent_of(game, root).is_some_and(|above| is_same(game, &above, &object))
                };
                let plain = || child().filter(|child| game.name(child) == name);
                game.scene_root(name).filter(is_top).or_else(plain)?
            }
            _ => child()?,
        };
        game.id_of(&child)
            .is_none_or(NodeId::is_derived)
            .then_some(child)
    })
}

/// The synced ancestors of a node in the tree, the nearest first.
pub fn synced_ancestors<G: Game>(game: &G, id: NodeId) -> impl Iterator<Item = NodeId> {
    let lineage = std::iter::successors(root_of(game, id), |object| parent_of(game, object));
    lineage.skip(1).filter_map(|object| game.id_of(&object))
}

/// Whether an object or one of its ancestors is the root of a node outside the view.
pub fn is_hidden<G: Game>(game: &G, object: &G::Object) -> bool {
    let mut ids = lineage(game, object).filter_map(|above| game.id_of(&above));
    game.lives().has_hidden() && ids.any(|id| game.lives().is_hidden(id))
}

/// Whether a node's parent is outside the view.
pub(crate) fn is_covered<G: Game>(game: &G, id: NodeId) -> bool {
    let parent = || game.parent(game.instance(id)?.root);
    game.lives().has_hidden() && parent().is_some_and(|parent| is_hidden(game, &parent))
}

/// Builds the spawn that declares an authored node at its place in the tree.
pub fn declaration<G: Game>(game: &G, id: NodeId, properties: Vec<PropertySpec>) -> Option<Spawn> {
    let instance = game.instance(id)?;
    let parent = parent_of(game, instance.root);
    Some(Spawn {
        node: id,
        origin: Origin::Authored,
        parent: parent.map_or(ParentRef::at(NodeId::ROOT), |parent| {
            parent_ref(game, &parent)
        }),
        name: game.name(instance.root),
        policy: *instance.policy,
        owner: PlayerId::SERVER,
        properties,
    })
}

/// Whether the tree should have an authored node of the session, but does not.
pub fn lacks<G: Game>(game: &G, id: NodeId) -> bool {
    let lives = game.lives();
    let is_away = game.replicated().has_left_level(id) || lives.is_parked(id) || lives.is_gone(id);
    id.is_derived()
        && !(id.is_part() || is_away || game.instance(id).is_some())
        && game.link().status == crate::game::LinkStatus::Up
        && replicated_parent(game, id).is_some()
}

/// Whether this player must propose a new parent for a bound node, because the game has freed its
/// ancestor.
pub fn rehomes<G: Game>(game: &G, id: NodeId) -> bool {
    let is_held = game.replicated().is_owned_by(id, game.link().me);
    game.lives().is_rescued(id) && game.is_first_choice(id) && game.has_write_access(id, is_held)
}

#[cfg(test)]
mod tests {
    use super::is_node_name;

    #[test]
    fn only_plain_names_are_followed_in_a_parent_path() {
        for name in ["Door", "Tür 2", "@Node3D@4"] {
            assert!(is_node_name(name), "{name}");
        }
        for name in ["", ".", "..", "%Door", "Door:name", "\u{feff}..", "Door\0"] {
            assert!(!is_node_name(name), "{name:?}");
        }
    }
}

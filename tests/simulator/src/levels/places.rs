//! The levels of the game.

use synced_protocol::{id::NodeId, mutation::ParentRef};

/// Each level has a synced root. That of the first has a saved property.
pub(super) const LEVELS: [&str; 3] = ["Diner", "Yard", "Hall"];
/// The plain children of each level. Its spawner adds to the first.
pub(super) const FOLDERS: [&str; 2] = ["Things", "Shelf"];

/// The id of the authored node, or of the level, with this path.
pub(super) fn id_at(path: &str) -> NodeId {
    NodeId::derived(NodeId::ROOT, path)
}

/// The paths in a level's file, parents first. Only the last level has `crates`.
pub(super) fn paths_in(level: &str, crates: u16) -> impl Iterator<Item = String> {
    let names = FOLDERS.into_iter().chain(["Cup", "Plate", "Plate/Spoon"]);
    let crates = (0..crates).filter(move |_| level == LEVELS[2]);
    let names = names
        .map(str::to_owned)
        .chain(crates.map(|number| format!("Crate{number}")));
    std::iter::once(level.to_owned()).chain(names.map(move |name| format!("{level}/{name}")))
}

/// Returns the level of a parent, unless that is a thing or in transit.
pub(super) fn place_of(parent: &ParentRef) -> Option<&'static str> {
    let is_named =
        |name| parent.anchor == NodeId::ROOT && parent.path.split('/').next() == Some(name);
    LEVELS
        .into_iter()
        .find(|name| is_named(*name) || parent.anchor == id_at(name))
}

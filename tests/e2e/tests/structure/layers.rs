//! The folders of the extension are layers, and each one uses only the layers below it.

use std::{collections::BTreeSet, path::Path};

use crate::{
    modules::Crate,
    workspace::{self, assert_none},
};

/// The top-level modules of the extension, from the bottom up.
const LAYERS: [&str; 10] = [
    "engine", "tracker", "state", "scene", "receive", "send", "features", "session", "classes",
    "entry",
];

/// Returns each use of a higher layer.
fn upward_imports(krate: &Crate) -> BTreeSet<String> {
    let level = |module: &[String]| {
        let folder = module.first()?;
        let level = LAYERS.iter().position(|layer| layer == folder);
        assert!(level.is_some(), "add {folder} to LAYERS");
        level
    };
    let mut found = BTreeSet::new();
    for (path, module) in &krate.modules {
        let Some(own) = level(path) else { continue };
        let used = module.used.iter();
        for (home, name) in used.filter_map(|used| krate.resolve(path, used)) {
            if level(&home).is_some_and(|other| other > own) {
                found.insert(format!("{} uses {}::{name}", module.file, home.join("::")));
            }
        }
    }
    found
}

#[test]
fn no_layer_of_the_extension_uses_a_higher_layer() {
    let extension = Crate::parse(Path::new("rust/godot/src/lib.rs"), &workspace::read);
    assert_none(
        "pass the value down as an argument, or define a trait in the lower layer",
        upward_imports(&extension),
    );
}

#[test]
fn only_uses_of_a_higher_layer_are_reported() {
    let krate = Crate::example(&[
        ("lib.rs", "mod classes; mod state;"),
        ("classes.rs", "use crate::state::Clock; pub struct Node;"),
        ("state.rs", "use crate::classes::Node; pub struct Clock;"),
    ]);
    let found = Vec::from_iter(upward_imports(&krate));
    assert_eq!(found, ["state.rs uses classes::Node"]);
}

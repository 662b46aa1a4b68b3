//! `rust/` holds exactly the shipped crates, and no crate builds on a test suite or a benchmark.

use std::collections::BTreeSet;

use crate::workspace::{Dependency, Package, assert_none, packages};

/// The crates that are released. The workspace crates that they link are shipped with them.
const PRODUCTS: [&str; 2] = ["synced-server", "synced-godot"];
/// The crates that nothing may depend on, not even a test.
const LEAVES: [&str; 2] = ["synced-bench", "synced-e2e"];

fn shipped(packages: &[Package]) -> BTreeSet<&str> {
    let (mut shipped, mut pending) = (BTreeSet::new(), Vec::from(PRODUCTS));
    while let Some(name) = pending.pop() {
        if let Some(package) = packages.iter().find(|package| package.name == name)
            && shipped.insert(name)
        {
            let linked = package
                .dependencies
                .iter()
                .filter(|dependency| !dependency.dev);
            pending.extend(linked.map(|dependency| dependency.name.as_str()));
        }
    }
    shipped
}

fn misplaced(packages: &[Package]) -> Vec<String> {
    let shipped = shipped(packages);
    let misplaced = packages
        .iter()
        .filter_map(|Package { name, manifest, .. }| {
            let is_shipped = shipped.contains(name.as_str());
            let folder = if is_shipped { "rust" } else { "tests" };
            (!manifest.starts_with(folder)).then(|| format!("{name} belongs below {folder}"))
        });
    misplaced.collect()
}

fn uses_of_leaves(package: &Package) -> Vec<String> {
    let names = package
        .dependencies
        .iter()
        .map(|dependency| dependency.name.as_str());
    names
        .filter(|name| LEAVES.contains(name))
        .map(|leaf| format!("{} depends on {leaf}", package.name))
        .collect()
}

#[test]
fn the_shipped_crates_and_no_others_are_below_rust() {
    assert_none("move these crates", misplaced(&packages()));
}

#[test]
fn nothing_depends_on_the_benchmarks_or_the_end_to_end_tests() {
    assert_none(
        "move the shared code into the harness",
        packages().iter().flat_map(uses_of_leaves),
    );
}

#[test]
fn violations_of_the_layout_are_reported() {
    let package = |name: &str, folder: &str, dependencies: Vec<Dependency>| Package {
        name: name.to_owned(),
        manifest: format!("{folder}/Cargo.toml").into(),
        dependencies,
    };
    let linked = |name: &str| Dependency {
        name: name.to_owned(),
        dev: false,
    };
    let for_tests = |name| Dependency {
        dev: true,
        ..linked(name)
    };
    let of_server = vec![linked("core"), for_tests("synced-bench")];
    let packages = [
        package("synced-server", "rust/server", of_server),
        package("core", "rust/core", vec![linked("codec")]),
        package("codec", "tests/codec", Vec::new()),
        package("synced-bench", "rust/bench", Vec::new()),
    ];
    assert_eq!(
        misplaced(&packages),
        [
            "codec belongs below rust",
            "synced-bench belongs below tests"
        ]
    );
    assert_eq!(
        Vec::from_iter(packages.iter().flat_map(uses_of_leaves)),
        ["synced-server depends on synced-bench"]
    );
}

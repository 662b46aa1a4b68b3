//! Checks the allowed dependencies between crates.

use std::collections::BTreeSet;

use crate::workspace::{Dependency, Package, assert_none, packages};

/// Each crate of the workspace, and the workspace crates that it may depend on.
const IMPORTS: &[(&str, &[&str])] = &[
    ("synced-protocol", &[]),
    ("synced-world", &["synced-protocol"]),
    ("synced-consensus", &["synced-protocol"]),
    ("synced-mods", &["synced-world", "synced-protocol"]),
    ("synced-events", &["synced-world", "synced-protocol"]),
    (
        "synced-server-core",
        &[
            "synced-events",
            "synced-mods",
            "synced-world",
            "synced-consensus",
            "synced-protocol",
        ],
    ),
    ("synced-client", &["synced-world", "synced-protocol"]),
    ("synced-transport", &["synced-protocol"]),
    ("synced-storage", &["synced-protocol"]),
    (
        "synced-api",
        &[
            "synced-server-core",
            "synced-events",
            "synced-transport",
            "synced-world",
            "synced-protocol",
        ],
    ),
    ("synced-testbed", &["synced-protocol"]),
    (
        "synced-bench",
        &[
            "synced-posture",
            "synced-harness",
            "synced-client",
            "synced-server-core",
            "synced-consensus",
            "synced-transport",
            "synced-testbed",
            "synced-world",
            "synced-protocol",
        ],
    ),
    (
        "synced-server",
        &[
            "synced-events",
            "synced-api",
            "synced-mods",
            "synced-server-core",
            "synced-consensus",
            "synced-transport",
            "synced-storage",
            "synced-world",
            "synced-protocol",
        ],
    ),
    (
        "synced-capture",
        &["synced-client", "synced-transport", "synced-protocol"],
    ),
    ("synced-voice", &["synced-protocol"]),
    ("synced-physics", &["synced-client", "synced-protocol"]),
    (
        "synced-scene",
        &[
            "synced-physics",
            "synced-client",
            "synced-world",
            "synced-protocol",
        ],
    ),
    ("synced-posture", &[]),
    (
        "synced-godot",
        &[
            "synced-events",
            "synced-voice",
            "synced-posture",
            "synced-physics",
            "synced-scene",
            "synced-capture",
            "synced-client",
            "synced-transport",
            "synced-server-core",
            "synced-mods",
            "synced-world",
            "synced-protocol",
        ],
    ),
    (
        "simulator",
        &[
            "synced-physics",
            "synced-scene",
            "synced-events",
            "synced-client",
            "synced-server-core",
            "synced-consensus",
            "synced-transport",
            "synced-testbed",
            "synced-world",
            "synced-protocol",
        ],
    ),
    ("synced-harness", EVERYTHING),
    ("synced-e2e", &["synced-harness"]),
];
const EVERYTHING: &[&str] = &[
    "synced-api",
    "synced-protocol",
    "synced-world",
    "synced-server-core",
    "synced-client",
    "synced-transport",
    "synced-storage",
    "synced-testbed",
    "synced-server",
    "synced-godot",
];

const NO_HTTP_IN_GAMES: &str = "the extension must not link an HTTP server";

/// External crates that are reserved for certain workspace crates, with the reason. The restriction
/// also applies to tests.
const RESERVED: [(&str, &[&str], &str); 8] = [
    ("axum", &["synced-api"], NO_HTTP_IN_GAMES),
    ("h3", &["synced-api"], NO_HTTP_IN_GAMES),
    ("hyper", &["synced-api"], NO_HTTP_IN_GAMES),
    (
        "godot",
        &["synced-godot"],
        "other crates must run without the engine",
    ),
    (
        "quinn",
        // The attackers of the harness and the bare relay of the benchmarks bypass the transport.
        // HTTP/3 runs on the connections that the transport hands over.
        &[
            "synced-transport",
            "synced-api",
            "synced-harness",
            "synced-bench",
        ],
        "other crates must not depend on the transport protocol",
    ),
    (
        "tokio",
        &[
            "synced-api",
            "synced-transport",
            "synced-server",
            "simulator",
            "synced-harness",
            "synced-e2e",
            "synced-bench",
        ],
        "logic crates are driven by their caller and never block",
    ),
    (
        "raft",
        &["synced-consensus"],
        "the Raft library must be replaceable in one crate",
    ),
    (
        "bincode",
        &["synced-protocol"],
        "it is unmaintained, and must be replaceable in one module",
    ),
];

/// Returns a package's forbidden workspace dependencies. Dev-dependencies are not restricted.
fn wrong_imports(package: &Package) -> Vec<String> {
    let name = package.name.as_str();
    let Some((_, allowed)) = IMPORTS.iter().find(|(ours, _)| *ours == name) else {
        return vec![format!(
            "{name} is new: list its allowed dependencies in IMPORTS"
        )];
    };
    let ours = |dependency: &&Dependency| IMPORTS.iter().any(|(ours, _)| *ours == dependency.name);
    package
        .dependencies
        .iter()
        .filter(|dependency| !dependency.dev)
        .filter(ours)
        .filter(|dependency| !allowed.contains(&dependency.name.as_str()))
        .map(|dependency| {
            format!(
                "{name} depends on {}, but may only depend on {allowed:?}",
                dependency.name
            )
        })
        .collect()
}

/// Returns a package's forbidden external dependencies.
fn wrong_reserved(package: &Package) -> Vec<String> {
    let name = package.name.as_str();
    let has = |reserved: &str| package.dependencies.iter().any(|d| d.name == reserved);
    RESERVED
        .iter()
        .filter(|(reserved, owners, _)| has(reserved) && !owners.contains(&name))
        .map(|(reserved, owners, why)| {
            format!("{name} depends on {reserved}, which is reserved for {owners:?}: {why}")
        })
        .collect()
}

#[test]
fn workspace_crates_depend_only_on_allowed_crates() {
    let packages = packages();
    let names: BTreeSet<&str> = packages.iter().map(|p| p.name.as_str()).collect();
    for (name, _) in IMPORTS {
        assert!(
            names.contains(name),
            "{name} no longer exists: remove it from IMPORTS"
        );
    }
    assert_none(
        "move the shared code into a lower crate",
        packages.iter().flat_map(wrong_imports),
    );
}

#[test]
fn engine_quic_runtime_and_codec_stay_in_their_crates() {
    let packages = packages();
    let all = packages.iter().flat_map(|package| &package.dependencies);
    let used: BTreeSet<&str> = all.map(|dependency| dependency.name.as_str()).collect();
    for (reserved, ..) in RESERVED {
        assert!(
            used.contains(reserved),
            "{reserved} no longer exists: remove it from RESERVED"
        );
    }
    assert_none(
        "remove these dependencies",
        packages.iter().flat_map(wrong_reserved),
    );
}

#[test]
fn violations_of_the_import_rules_are_reported() {
    let package = |dev| Package {
        name: "synced-client".to_owned(),
        manifest: "rust/client/Cargo.toml".into(),
        dependencies: ["synced-server-core", "synced-world", "tokio", "bytes"]
            .map(|name| Dependency {
                name: name.to_owned(),
                dev,
            })
            .into(),
    };
    assert_eq!(wrong_imports(&package(false)).len(), 1);
    assert_eq!(wrong_imports(&package(true)).len(), 0);
    assert_eq!(wrong_reserved(&package(false)).len(), 1);
    assert_eq!(wrong_reserved(&package(true)).len(), 1);
    let unlisted = Package {
        name: "synced-unlisted".to_owned(),
        manifest: "rust/unlisted/Cargo.toml".into(),
        dependencies: Vec::new(),
    };
    assert_eq!(wrong_imports(&unlisted).len(), 1);
}

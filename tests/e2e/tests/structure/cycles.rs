//! No files of a crate import each other in a cycle.
//!
//! File A depends on file B if A imports or mentions an item that B defines, or names an item
//! through a re-export in B. This includes a module's own children. A re-export by itself is not a
//! dependency.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    modules::Crate,
    workspace::{self, assert_none},
};

/// For each file, the files that it depends on and the names that it uses from them.
type Graph<'a> = BTreeMap<&'a str, BTreeMap<&'a str, BTreeSet<String>>>;

fn dependencies(krate: &Crate) -> Graph<'_> {
    let mut graph = Graph::new();
    for (path, module) in &krate.modules {
        for (definer, name) in module.used.iter().flat_map(|used| krate.route(path, used)) {
            let (from, to) = (module.file.as_str(), krate.modules[&definer].file.as_str());
            if from != to {
                let edges = graph.entry(from).or_default();
                edges.entry(to).or_default().insert(name);
            }
        }
    }
    graph
}

fn reachable<'a>(graph: &Graph<'a>, start: &'a str) -> BTreeSet<&'a str> {
    let (mut seen, mut pending) = (BTreeSet::new(), vec![start]);
    while let Some(file) = pending.pop() {
        let next = graph.get(file).into_iter().flat_map(BTreeMap::keys);
        pending.extend(next.filter(|next| seen.insert(**next)));
    }
    seen
}

/// Describes each group of files that all depend on each other, with the edges inside the group.
fn cycles(krate: &Crate) -> Vec<String> {
    let graph = dependencies(krate);
    let reach: BTreeMap<_, _> = graph
        .keys()
        .map(|file| (*file, reachable(&graph, file)))
        .collect();
    let group_of = |file: &str| -> Vec<&str> {
        let leads_back = |other: &&str| {
            reach
                .get(other)
                .is_some_and(|reached| reached.contains(file))
        };
        reach[file].iter().copied().filter(leads_back).collect()
    };
    let groups: BTreeSet<_> = graph.keys().map(|file| group_of(file)).collect();
    let describe = |group: &Vec<&str>| {
        let mut text = format!("cycle of {} files", group.len());
        for from in group {
            for (to, names) in graph[from].iter().filter(|(to, _)| group.contains(to)) {
                let names = Vec::from_iter(names.iter().map(String::as_str)).join(", ");
                text += &format!("\n  {from} -> {to}: {names}");
            }
        }
        text
    };
    groups
        .iter()
        .filter(|group| !group.is_empty())
        .map(describe)
        .collect()
}

#[test]
fn no_crate_has_an_import_cycle() {
    assert_none(
        "move the shared items into a file that imports neither side",
        workspace::crates().iter().flat_map(cycles),
    );
}

#[test]
fn a_cycle_between_a_module_and_its_child_is_reported() {
    let krate = Crate::example(&[
        ("lib.rs", "mod state; mod user;"),
        ("state/mod.rs", "mod part; struct State(part::Part);"),
        ("state/part.rs", "use super::State; struct Part;"),
        ("user.rs", "use crate::state::State;"),
    ]);
    let expected = "cycle of 2 files\n  \
        state/mod.rs -> state/part.rs: Part\n  \
        state/part.rs -> state/mod.rs: State";
    assert_eq!(cycles(&krate), [expected]);
}

#[test]
fn a_cycle_is_detected_for_every_import_style() {
    let count = |b: &str| {
        let root = ("lib.rs", "mod a; mod b; pub use a::first;");
        let a = ("a.rs", "fn first() { crate::b::second() }");
        cycles(&Crate::example(&[root, a, ("b.rs", b)])).len()
    };
    for b in [
        "use crate::a::first as other; fn second() {}",
        "use crate::first; fn second() {}",
        "use crate::a; fn second() { a::first() }",
        "use crate::a::*; fn second() { first() }",
        "fn second() { super::a::first() }",
        "fn second() { assert!((crate::a::first())) }",
    ] {
        assert_eq!(count(b), 1, "{b}");
    }
    for b in [
        "pub use crate::a::first; fn second() {}",
        "fn second() {} #[cfg(test)] mod tests { use crate::a::first; }",
    ] {
        assert_eq!(count(b), 0, "{b}");
    }
}

#[test]
fn a_cycle_through_a_re_export_is_detected() {
    let krate = Crate::example(&[
        ("lib.rs", "mod config; mod limiter;"),
        (
            "config.rs",
            "use crate::limiter::Rate; const FACTOR: u8 = 4;",
        ),
        (
            "limiter.rs",
            "pub use other::Rate; use crate::config::FACTOR;",
        ),
    ]);
    assert_eq!(cycles(&krate).len(), 1);
}

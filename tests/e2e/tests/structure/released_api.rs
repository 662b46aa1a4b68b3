//! The changelog has an upgrade step for each member of a released API that is gone or changed.

use std::collections::BTreeSet;

use synced_harness::folder::repository;

use crate::workspace::{assert_none, files, read};

#[test]
fn the_changelog_names_every_released_member_that_is_gone_or_changed() {
    let [current, changelog] =
        ["tests/godot/api.txt", "CHANGELOG.md"].map(|file| read(&repository().join(file)).unwrap());
    let listings = files(&repository().join("tests/golden"), "txt");
    let released: Vec<_> = listings
        .iter()
        .filter(|path| {
            path.file_name()
                .unwrap()
                .to_string_lossy()
                .starts_with("api-")
        })
        .map(|path| read(path).unwrap())
        .collect();
    assert!(released.len() >= 2);
    assert_none(
        "name each as `Class.member` under Upgrading in CHANGELOG.md, with the step to take",
        unexplained(&released.concat(), &current, &changelog),
    );
}

#[test]
fn a_member_counts_as_named_only_in_full_and_among_the_upgrade_steps() {
    let released = "A extends Node\nA func kept() -> void\nA func gone() -> void\n\
                    A func changed() -> void\nA signal named(id: int)\nB var named: int\n\
                    A const OLD = 1\nsetting a/b: int\n";
    let current = "A func kept() -> void\nA func changed(id: int) -> void\n";
    let changelog = "### Upgrading\n- `A.named`, `A.gone_too()`\n### Added\n- `A.changed()`\n";
    assert_eq!(
        Vec::from_iter(unexplained(released, current, changelog)),
        ["A", "A.OLD", "A.changed", "A.gone", "B.named", "a/b"]
    );
}

fn unexplained(released: &str, current: &str, changelog: &str) -> BTreeSet<String> {
    let current: BTreeSet<_> = current.lines().collect();
    let sections = changelog.split("### ");
    let steps: String = sections
        .filter(|section| section.starts_with("Upgrading"))
        .collect();
    let spans = steps.split('`').skip(1).step_by(2);
    let named: BTreeSet<_> = spans.filter_map(|span| span.split('(').next()).collect();
    let changed = released.lines().filter(|line| !current.contains(line));
    changed
        .map(name)
        .filter(|name| !named.contains(name.as_str()))
        .collect()
}

fn name(line: &str) -> String {
    match Vec::from_iter(line.split([' ', '(', ':']))[..] {
        ["setting", name, ..] | [name, "extends", ..] => name.to_owned(),
        [class, _, member, ..] => format!("{class}.{member}"),
        _ => line.to_owned(),
    }
}

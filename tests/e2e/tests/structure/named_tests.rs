//! A promise in the documentation names the test that attacks it, and that test exists.

use std::collections::BTreeSet;

use synced_harness::folder::repository;

use crate::workspace::{all_sources, assert_none, files, read};

#[test]
fn every_test_that_the_documentation_names_exists() {
    let sources: Vec<_> = all_sources().iter().filter_map(|path| read(path)).collect();
    let tests = sources.iter().flat_map(|source| tests_in(source)).collect();
    let mut pages = Vec::from(
        ["README.md", "SECURITY.md", "ARCHITECTURE.md"].map(|page| repository().join(page)),
    );
    for folder in ["addons/synced_node/docs", "rust"] {
        pages.extend(files(&repository().join(folder), "md"));
    }
    let mut violations = Vec::new();
    for path in pages {
        let page = read(&path).unwrap();
        let unknown = unknown_names(&page, &tests);
        violations.extend(
            unknown
                .iter()
                .map(|name| format!("{}: {name}", path.display())),
        );
    }
    assert_none(
        "name existing test functions, in backticks and separated by commas",
        violations,
    );
}

#[test]
fn a_note_may_span_lines_and_must_name_only_tests() {
    let source = "#[test]\n#[ignore]\nfn one() {}\nfn helper() {}\n\
                  #[tokio::test(start_paused = true)]\nasync fn two() {}";
    let page = "A (test:\n  `one`), b (tests: `two`,\n`helper`), c (test: one), d (testing).";
    assert_eq!(
        unknown_names(page, &tests_in(source).collect()),
        ["`helper`", "one"]
    );
}

fn tests_in(source: &str) -> impl Iterator<Item = &str> {
    let marked = ["#[test]", "#[tokio::test"]
        .into_iter()
        .flat_map(|mark| source.split(mark).skip(1));
    marked.filter_map(|rest| Some(rest.split_once("fn ")?.1.split_once('(')?.0))
}

fn unknown_names<'a>(page: &'a str, tests: &BTreeSet<&str>) -> Vec<&'a str> {
    let notes = ["(test:", "(tests:"]
        .into_iter()
        .flat_map(|mark| page.split(mark).skip(1));
    let names = notes.flat_map(|rest| rest.split(')').next().unwrap().split(',').map(str::trim));
    let is_known = |name: &str| {
        let bare = name
            .strip_prefix('`')
            .and_then(|name| name.strip_suffix('`'));
        bare.is_some_and(|bare| tests.contains(bare))
    };
    let mut unknown: Vec<_> = names.filter(|name| !is_known(name)).collect();
    unknown.sort_unstable();
    unknown
}

//! Closure arguments have telling names, and no function returns an empty `Option` only to use `?`.

use crate::workspace::{self, assert_none};

const BANNED: [&str; 11] = [
    "|it|",
    "|&it|",
    "|mut it|",
    "|it:",
    "|it,",
    "|(it,",
    ", it|",
    ", it)|",
    "Some(it)",
    "-> Option<()>",
    ".then_some(())?",
];

/// Returns the numbers of the lines with a banned spelling, counting from 1.
fn banned_lines(source: &str) -> Vec<usize> {
    let lines = (1..).zip(source.lines());
    lines
        .filter(|(_, line)| BANNED.iter().any(|banned| line.contains(banned)))
        .map(|(number, _)| number)
        .collect()
}

#[test]
fn arguments_are_named_and_early_returns_are_explicit() {
    let files = workspace::all_sources().into_iter();
    let violations = files
        .filter(|file| !file.ends_with("structure/style.rs"))
        .filter_map(|file| {
            let lines = banned_lines(&workspace::read(&file).unwrap());
            (!lines.is_empty()).then(|| format!("{}: lines {lines:?}", file.display()))
        });
    assert_none(
        "name the argument after what it is, or return with `if`, `let ... else` or a `Result`",
        violations,
    );
}

#[test]
fn an_unnamed_argument_and_an_empty_option_are_reported() {
    let source = "map(|item| 1)\nmap(|it| 1)\nfn a() -> Option<u8>\nfn b() -> Option<()>";
    assert_eq!(banned_lines(source), [2, 4]);
}

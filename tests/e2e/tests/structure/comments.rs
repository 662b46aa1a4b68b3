//! Comments are wrapped at the width of the code. Stable rustfmt does not wrap them.

use crate::workspace::{self, assert_none};

const COLUMNS_MAX: usize = 100;

/// Returns the numbers of the comment lines that are too long, counting from 1.
fn long_comments(source: &str) -> Vec<usize> {
    let is_long =
        |line: &str| line.trim_start().starts_with("//") && line.chars().count() > COLUMNS_MAX;
    let lines = (1..).zip(source.lines());
    lines
        .filter(|(_, line)| is_long(line))
        .map(|(number, _)| number)
        .collect()
}

#[test]
fn comments_fit_in_100_columns() {
    let violations = workspace::all_sources().into_iter().filter_map(|file| {
        let lines = long_comments(&workspace::read(&file).unwrap());
        (!lines.is_empty()).then(|| format!("{}: lines {lines:?}", file.display()))
    });
    assert_none("wrap these comments", violations);
}

#[test]
fn a_comment_of_101_columns_is_reported() {
    let (fits, too_long) = ("°".repeat(92), "x".repeat(93));
    let source = format!("    /// {fits}\n    /// {too_long}\nlet text = \"{too_long}\";");
    assert_eq!(long_comments(&source), [2]);
}

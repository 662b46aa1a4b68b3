//! Every line of Rust fits in 100 columns. Stable rustfmt wraps no comments, string literals or
//! macro bodies, and it silently skips a whole expression that contains a literal that is too long.

use crate::workspace::{self, assert_none};

const COLUMNS_MAX: usize = 100;

/// Returns the numbers of the lines that are too long, counting from 1.
fn long_lines(source: &str) -> Vec<usize> {
    let lines = (1..).zip(source.lines());
    lines
        .filter(|(_, line)| line.chars().count() > COLUMNS_MAX)
        .map(|(number, _)| number)
        .collect()
}

#[test]
fn comments_and_code_fit_in_100_columns() {
    let violations = workspace::all_sources().into_iter().filter_map(|file| {
        let lines = long_lines(&workspace::read(&file).unwrap());
        (!lines.is_empty()).then(|| format!("{}: lines {lines:?}", file.display()))
    });
    assert_none(
        "wrap these lines, and continue string literals with a backslash",
        violations,
    );
}

#[test]
fn a_comment_or_a_literal_of_101_columns_is_reported() {
    let (fits, too_long) = ("°".repeat(92), "x".repeat(93));
    let source = format!("    /// {fits}\n    /// {too_long}\n    (\"{too_long}\")");
    assert_eq!(long_lines(&source), [2, 3]);
}

//! The files of every released format, opened by the current release.

mod dump;
mod files;
mod newest;
mod play;
mod service;
mod serving;
mod sets;

use std::{fs, path::Path};

use synced_harness::golden;
use synced_protocol::versions::Format;

use crate::sets::{FULL, Set};

/// Returns the results of the whole play in each format.
fn full_sets() -> impl Iterator<Item = Set> {
    Format::ALL.into_iter().map(|format| Set {
        format: format.number(),
        path: golden::path(&format!("format-{}/{FULL}", format.number())),
    })
}

/// Returns the smaller sets that the first releases had.
fn small_sets() -> impl Iterator<Item = Set> {
    [8, 9, 22, 23].into_iter().map(|format| Set {
        format,
        path: golden::path(&format!("format-{format}")),
    })
}

#[track_caller]
fn assert_dump(expected: &Path, found: &str) {
    assert_lines(expected, &fs::read_to_string(expected).unwrap(), found);
}

/// A running server renews the time until which a player's data counts as used, depending on the
/// date. The dumps of the files check the stored time.
#[track_caller]
fn assert_served(expected: &Path, found: &str) {
    let undated = |text: &str| -> String {
        let words = text.split_inclusive([' ', '\n']);
        let undated = words.map(|word| {
            let is_time = word.starts_with("used_until=");
            word.replace(|letter: char| is_time && letter.is_numeric(), "")
        });
        undated.collect()
    };
    let text = fs::read_to_string(expected).unwrap();
    assert_lines(expected, &undated(&text), &undated(found));
}

#[track_caller]
fn assert_lines(file: &Path, text: &str, found: &str) {
    let file = file.display();
    for (number, (expected, found)) in (1..).zip(text.lines().zip(found.lines())) {
        assert_eq!(found, expected, "{file}:{number}");
    }
    assert_eq!(found, text, "{file}");
}

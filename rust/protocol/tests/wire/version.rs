//! Golden bytes change only on purpose, because installed games and stored data have them.

use std::{fs, path::Path};

use synced_protocol::id::mix;

/// Returns the string literals in a test file that contain only golden bytes, with comments
/// removed.
fn golden_bytes(source: &str) -> Vec<String> {
    let literals = source.split('"').skip(1).step_by(2);
    let without_comments = literals.map(|literal| {
        let lines = literal.lines().filter_map(|line| line.split('#').next());
        lines.flat_map(str::split_whitespace).collect::<String>()
    });
    let is_hexadecimal = |text: &String| {
        text.len() > 1
            && text
                .chars()
                .all(|digit| matches!(digit, '0'..='9' | 'a'..='f'))
    };
    without_comments.filter(is_hexadecimal).collect()
}

#[test]
fn golden_bytes_are_only_added() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/wire");
    let files = fs::read_dir(folder)
        .unwrap()
        .map(|file| file.unwrap().path());
    let sources = files.map(|file| fs::read_to_string(file).unwrap());
    let mut strings: Vec<_> = sources.flat_map(|source| golden_bytes(&source)).collect();
    strings.sort_unstable();
    let digest = strings
        .concat()
        .bytes()
        .fold(0, |digest, byte| mix(digest ^ u64::from(byte)));
    assert!(
        strings.len() > 100,
        "too few golden byte strings were found"
    );
    let line = format!("{digest:016x}\n");
    assert!(
        line == include_str!("../../../../tests/golden/wire-digest.txt"),
        "the golden bytes have changed: see CONTRIBUTING.md. Their digest is now:\n{line}"
    );
}

//! Golden bytes never change, because installed games and stored data have them.

use std::{fs, path::Path};

use synced_protocol::id::mix;

/// The digest of all golden bytes in these tests.
const RECORDED: u64 = 17_540_438_582_217_909_036;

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
    let mut golden: Vec<_> = sources.flat_map(|source| golden_bytes(&source)).collect();
    golden.sort_unstable();
    let digest = golden
        .concat()
        .bytes()
        .fold(0, |digest, byte| mix(digest ^ u64::from(byte)));
    assert!(golden.len() > 100, "too few golden byte strings were found");
    assert_eq!(
        digest, RECORDED,
        "the golden bytes have changed. Restore them, and add a feature as CONTRIBUTING.md \
         describes. If tests were only added, update RECORDED"
    );
}

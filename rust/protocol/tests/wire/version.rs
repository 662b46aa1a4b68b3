//! The protocol's version changes with its bytes, so that programs of different builds refuse each other and do not fail later.

use std::{fs, path::Path};

use synced_protocol::{control::PROTOCOL_VERSION, id::mix};

/// The version, and the digest of all golden bytes in these tests at the time.
const RECORDED: (u16, u64) = (4, 10_947_068_062_074_064_604);

/// The string literals of a test that have nothing but golden bytes, without their comments.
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
fn other_bytes_have_another_version() {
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
    assert!(golden.len() > 100, "they were not found");
    assert_eq!(
        (PROTOCOL_VERSION, digest),
        RECORDED,
        "the golden bytes have changed. If a message has other bytes than before, give PROTOCOL_VERSION the next number; if there are only more \
         tests, leave it. Then write both here"
    );
}

//! The protocol version must change whenever the wire format does, so that incompatible builds
//! refuse each other during the handshake instead of failing later.

use std::{fs, path::Path};

use synced_protocol::{control::PROTOCOL_VERSION, id::mix};

/// The protocol version, and the digest of all golden bytes in these tests at that version.
const RECORDED: (u16, u64) = (21, 13_173_046_434_286_910_810);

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
fn a_wire_format_change_requires_a_new_version() {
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
        (PROTOCOL_VERSION, digest),
        RECORDED,
        "the golden bytes have changed. If the wire format changed, increment PROTOCOL_VERSION. \
         If tests were only added, keep the version. Then update RECORDED"
    );
}

//! Logic crates do no I/O and read no clock.

use std::{collections::BTreeSet, path::Path};

use crate::workspace::{self, assert_none};

/// The crates without I/O.
const LOGIC: [&str; 10] = [
    "rust/protocol",
    "rust/world",
    "rust/consensus",
    "rust/server_core",
    "rust/client",
    "rust/voice",
    "rust/physics",
    "rust/scene",
    "rust/posture",
    "tests/testbed",
];
/// Identifiers that logic must not use, and the alternatives.
const FORBIDDEN: [(&str, &str); 7] = [
    ("Instant", "take the time as an argument, in Micros"),
    ("SystemTime", "take the time as an argument, in Micros"),
    ("sleep", "return the deadline from poll_deadline"),
    ("UdpSocket", "return the bytes as an Output"),
    ("TcpStream", "return the bytes as an Output"),
    ("TcpListener", "return the bytes as an Output"),
    ("fs", "take the bytes as an argument"),
];

/// Returns the forbidden identifiers in a source file, with line numbers counted from 1. Ignores
/// comments and the test module at the end of the file.
fn forbidden_words(source: &str) -> Vec<(usize, &'static str, &'static str)> {
    let (code, _tests) = source
        .split_once("#[cfg(test)]\nmod tests {")
        .unwrap_or((source, ""));
    let mut found = Vec::new();
    for (number, line) in (1..).zip(code.lines()) {
        let code = line.split("//").next().unwrap_or_default();
        let words: BTreeSet<&str> = code
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .collect();
        let forbidden = FORBIDDEN.iter().filter(|(word, _)| words.contains(word));
        found.extend(forbidden.map(|(word, instead)| (number, *word, *instead)));
    }
    found
}

#[test]
fn logic_crates_do_no_io_and_read_no_clock() {
    let mut violations = Vec::new();
    for name in LOGIC {
        let sources = workspace::sources(&Path::new(name).join("src"));
        assert!(!sources.is_empty(), "{name} has no source files");
        for file in sources.iter().filter(|file| !file.ends_with("tests.rs")) {
            for (line, word, instead) in forbidden_words(&workspace::read(file).unwrap()) {
                violations.push(format!("{}:{line} uses {word}: {instead}", file.display()));
            }
        }
    }
    assert_none("logic crates must not do I/O or read a clock", violations);
}

#[test]
fn forbidden_words_are_found_in_code_only() {
    let source = "#[cfg(test)]\n\
        mod helpers;\n\
        use std::time::{Duration, Instant};\n\
        // An Instant would not do.\n\
        let instants = 1; // sleep\n\
        std::fs::read(path);\n\
        #[cfg(test)]\n\
        mod tests { use std::time::SystemTime; }\n";
    let found: Vec<(usize, &str)> = forbidden_words(source)
        .iter()
        .map(|(line, word, _)| (*line, *word))
        .collect();
    assert_eq!(found, [(3, "Instant"), (6, "fs")]);
}

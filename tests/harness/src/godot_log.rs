//! Finds errors and leaks in the log of a Godot process.

use std::collections::BTreeSet;

/// Prefixes of lines that report an error.
const FAULT_PREFIXES: [&str; 4] = [
    "ERROR:",
    "SCRIPT ERROR:",
    "USER ERROR:",
    "USER SCRIPT ERROR:",
];
/// Substrings of lines that report a panic or a leak.
const FAULT_TEXTS: [&str; 5] = [
    "panicked at",
    "ObjectDB instances leaked",
    "Leaked instance",
    "were leaked",
    "still in use at exit",
];

/// Substrings of errors that Godot 4.6 itself prints whenever OpenXR was enabled.
const ENGINE_FAULTS: [&str; 2] = [
    "<OpenXRSpatialEntityExtension#",
    "allocations of type 'N9OpenXRAPI18InteractionProfileE'",
];

/// An error that repeats more often than this is probably logged every frame.
const REPEATS_MAX: usize = 100;
/// Godot itself repeats these errors in every frame after the runtime has died.
const REPEATED_BY_ENGINE: &str = "ERROR: OpenXR: ";

/// Returns the problems in a log: each distinct error that contains none of the `expected` strings,
/// each expected string that is missing, and each error that repeats endlessly.
#[must_use]
pub fn faults(log: &str, expected: &[&str]) -> Vec<String> {
    let reported: Vec<_> = log.lines().filter(|line| is_fault(line)).collect();
    let unexpected = reported
        .iter()
        .filter(|line| !expected.iter().any(|text| line.contains(text)));
    let missing = expected
        .iter()
        .filter(|text| !reported.iter().any(|line| line.contains(**text)));
    let missing = missing.map(|text| format!("(expected error is missing: {text})"));
    let repeated = reported
        .iter()
        .filter(|line| !line.contains(REPEATED_BY_ENGINE))
        .filter(|line| reported.iter().filter(|other| other == line).count() > REPEATS_MAX);
    let repeated = repeated.map(|line| format!("(repeated endlessly: {line})"));
    let mut seen = BTreeSet::new();
    let all = unexpected.map(|line| (*line).to_owned());
    let all = all.chain(missing).chain(repeated);
    all.filter(|line| seen.insert(line.clone())).collect()
}

fn is_fault(line: &str) -> bool {
    let is_reported = FAULT_PREFIXES
        .iter()
        .any(|fault| line.trim_start().starts_with(fault))
        || FAULT_TEXTS.iter().any(|text| line.contains(text));
    is_reported && !ENGINE_FAULTS.iter().any(|text| line.contains(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = "\
Godot Engine v4.6
ERROR: SyncedNode at /root/Cup: no
   at: push_error
SCRIPT ERROR: Invalid call
WARNING: ObjectDB instances leaked at exit (run with --verbose for details).
Leaked instance: RefCounted:1
thread 'x' panicked at src/lib.rs:1
the ERROR: of somebody else";

    #[test]
    fn errors_panics_and_leaks_are_faults() {
        assert_eq!(faults(LOG, &[]).len(), 5);
        assert_eq!(faults(&format!("{LOG}\n{LOG}"), &[]).len(), 5);
        assert_eq!(faults("all is well\n", &[]), Vec::<String>::new());
    }

    #[test]
    fn an_expected_error_is_required_and_not_reported() {
        assert_eq!(faults("ERROR: refused", &["refused"]), Vec::<String>::new());
        assert_eq!(
            faults("", &["refused"]),
            ["(expected error is missing: refused)"]
        );
        let endless = "ERROR: refused\n".repeat(REPEATS_MAX + 1);
        assert_eq!(
            faults(&endless, &["refused"]),
            ["(repeated endlessly: ERROR: refused)"]
        );
    }
}

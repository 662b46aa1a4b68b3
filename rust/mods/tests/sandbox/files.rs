//! Corrupt and forged ELF files.

use synced_mods::{LoadError, MAX_PROGRAM_BYTES, Mod, Verdict};
use synced_protocol::id::mix;

use crate::{guests::*, session::decide};

/// The environment variable that sets the number of corrupt files to test.
const DAMAGED_FILES_VARIABLE: &str = "SYNCED_NODE_DAMAGED_FILES";

fn file() -> Vec<u8> {
    let reason = [li(A0, TEXT), vec![RET]].concat();
    elf(&reason)
}

/// Loads the file after overwriting `N` bytes at an offset.
fn forged<const N: usize>(offset: usize, number: [u8; N]) -> Result<Mod, LoadError> {
    let mut file = file();
    file[offset..offset + N].copy_from_slice(&number);
    crate::load(&file)
}

#[test]
fn an_invalid_file_is_refused_with_advice() {
    let error = |loaded: Result<Mod, LoadError>| loaded.unwrap_err().to_string();
    let source = error(crate::load(b"#include \"synced_mod.h\""));
    assert!(source.contains("not a valid ELF file") && source.contains("synced mod build"));
    assert!(error(crate::load(&vec![0; MAX_PROGRAM_BYTES + 1])).contains("larger than 4 MiB"));
    // An x86-64 program, a hard-float program, and a shared object.
    assert!(error(forged(18, 62_u16.to_le_bytes())).contains("RISC-V executable"));
    assert!(error(forged(48, 5_u32.to_le_bytes())).contains("floating-point unit"));
    assert!(error(forged(16, 3_u16.to_le_bytes())).contains("statically linked"));
    // Without sections there is no symbol table.
    assert!(error(forged(60, 0_u16.to_le_bytes())).contains("do not strip"));
}

#[test]
fn forged_headers_are_refused() {
    let segment = |index: usize, field: usize| 64 + 56 * index + field;
    for (offset, number) in [
        (segment(0, 8), u64::MAX),       // bytes outside of the file
        (segment(0, 16), 0),             // the null page
        (segment(1, 16), CONSTANTS),     // code over constants
        (segment(1, 32), u64::MAX - 99), // a length that wraps around
        (segment(2, 40), u64::MAX),      // more memory than there is
        (segment(2, 40), 16 << 20),
        (segment(2, 40), 4), // less memory than bytes
        (32, u64::MAX),      // headers outside of the file
        (40, u64::MAX - 63),
    ] {
        assert!(
            forged(offset, number.to_le_bytes()).is_err(),
            "{number:x} at {offset}"
        );
    }
    // Writable code.
    assert!(forged(segment(1, 4), 7_u32.to_le_bytes()).is_err());
    assert!(forged(56, 200_u16.to_le_bytes()).is_err());
}

#[test]
fn a_mod_may_use_16_mib_and_the_error_for_a_larger_mod_reports_its_size() {
    let variables_size = 64 + 56 * 2 + 40;
    let end = CONSTANTS + (16 << 20);
    let write_last = [li(T0, end - 8), vec![sd(T0, T0, 0), addi(A0, ZERO, 0), RET]];
    let mut file = elf(&write_last.concat());
    file[variables_size..][..8].copy_from_slice(&(end - VARIABLES).to_le_bytes());
    let mut largest = crate::load(&file).unwrap();
    assert_eq!(decide(&mut largest, 7).verdict, Verdict::Allowed);
    let error = forged(variables_size, (20_u64 << 20).to_le_bytes()).unwrap_err();
    let error = error.to_string();
    assert!(
        error.contains("need 21 MiB") && error.contains("16 MiB"),
        "{error}"
    );
}

#[test]
fn damaged_files_are_refused_or_run_within_their_limits() {
    let original = file();
    assert!(crate::load(&original).is_ok());
    let mut loaded = 0;
    let set = std::env::var(DAMAGED_FILES_VARIABLE).ok();
    let files = set.map_or(5_000, |files| files.parse().unwrap());
    for seed in 0..files {
        let mut random = mix(seed + 1);
        let mut file = original.clone();
        for _ in 0..=random % 4 {
            random = mix(random + 1);
            let place = (random >> 8) as usize % file.len();
            file[place] = random as u8;
        }
        if let Ok(mut game_mod) = crate::load(&file) {
            loaded += 1;
            decide(&mut game_mod, 7);
        }
    }
    assert!(loaded > files / 10, "only {loaded} were loaded");
}

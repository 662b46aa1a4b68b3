//! Generated programs leave the same registers and memory in the interpreter, the JIT and QEMU.

mod encodings;
mod generator;

use std::{env, fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use self::{
    encodings::{Encoding, all_encodings},
    generator::{CODE, DATA, DATA_BYTES, Program},
};
use crate::{
    calling::{Host, Registers},
    instruction::{Instruction, Operation},
    machine::Machine,
    memory::Memory,
    program::{Code, MemoryPart},
};

/// The number of programs to test. `SYNCED_MODS_PROGRAMS` overrides it.
const PROGRAMS: u64 = 8;

struct NoHost;

impl Host for NoHost {
    fn answer(&mut self, _: &mut Memory, _: &Registers) -> Option<(u64, u64)> {
        None
    }
}

/// Returns the program's data after it has run.
fn run_in_sandbox(program: &Program, is_compiled: bool) -> Result<Vec<u8>, String> {
    let data = DATA as usize..DATA as usize + DATA_BYTES;
    let part = MemoryPart {
        addresses: data.clone(),
        initial: program.data.clone(),
        is_writable: true,
    };
    let mut machine = Machine::new(Code::decode(CODE, &program.code), vec![part]);
    if is_compiled {
        machine.jit_compile([CODE].into_iter())?;
    }
    let ended = machine.call(CODE, 0, 10 * crate::FUEL, &mut NoHost);
    ended.returned.map_err(|fault| fault.to_string())?;
    Ok(machine.memory()[data].to_vec())
}

fn run_in_qemu(qemu: &str, program: &Program) -> Vec<u8> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("program");
    fs::write(&file, elf(program)).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o700)).unwrap();
    let output = Command::new(qemu)
        .args(["-cpu", "rv64"])
        .arg(&file)
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{} {errors}", output.status);
    output.stdout
}

/// Returns a Linux executable with one page of headers, followed by the data and the code.
fn elf(program: &Program) -> Vec<u8> {
    let (data, code) = (program.data.len() as u64, program.code.len() as u64);
    let header = [
        2 | 243 << 16 | 1 << 32,
        program.linux_entry,
        64,
        0,
        1 | 64 << 32 | 56 << 48,
        2,
    ];
    let code = [1 | 5 << 32, 4096 + data, CODE, CODE, code, code, 4096];
    let data = [1 | 6 << 32, 4096, DATA, DATA, data, DATA_BYTES as u64, 4096];
    let mut file = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0".to_vec();
    file.extend(
        header
            .into_iter()
            .chain(code)
            .chain(data)
            .flat_map(u64::to_le_bytes),
    );
    file.resize(4096, 0);
    [&file[..], &program.data, &program.code].concat()
}

#[test]
fn the_interpreter_and_the_jit_agree_with_qemu() {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/setup");
    let setup = Command::new(script).arg("qemu").output().unwrap();
    assert!(
        setup.status.success(),
        "{}",
        String::from_utf8_lossy(&setup.stderr)
    );
    let qemu = String::from_utf8(setup.stdout).unwrap();
    let programs =
        env::var("SYNCED_MODS_PROGRAMS").map_or(PROGRAMS, |count| count.parse().unwrap());
    for seed in 0..programs {
        let program = Program::new(seed);
        let expected = run_in_qemu(qemu.trim_end(), &program);
        assert_eq!(expected.len(), DATA_BYTES);
        let missing = program.missing_in(&expected);
        assert!(missing.is_empty(), "program {seed} has not run {missing:?}");
        for (engine, is_compiled) in [("the interpreter", false), ("the JIT", true)] {
            let difference = run_in_sandbox(&program, is_compiled)
                .map_or_else(Some, |data| program.difference(&expected, &data));
            assert_eq!(difference, None, "program {seed} in {engine}");
        }
    }
}

/// Every program runs every encoding of the table, so this shows that no instruction is left out.
#[test]
fn the_decoder_accepts_exactly_the_encodings_that_are_compared() {
    let check = |word: u32, encodings: &[Encoding]| {
        let decoded = Instruction::decode(word as u16, (word >> 16) as u16);
        let is_listed = encodings.iter().any(|encoding| encoding.matches(word));
        assert_eq!(
            decoded.operation != Operation::Invalid,
            is_listed,
            "{word:#010x}"
        );
    };
    let all = all_encodings();
    (0..0x1_0000)
        .filter(|word| word & 3 != 3)
        .for_each(|word| check(word, &all));
    for opcode in (3..0x80).step_by(4) {
        let same: Vec<_> = all
            .iter()
            .copied()
            .filter(|encoding| encoding.bits & 0x7f == opcode)
            .collect();
        for functions in (0..0x400).map(|bits| bits >> 3 << 25 | (bits & 7) << 12) {
            for registers in [0, 1 << 7, 1 << 15, 1 << 20, 2 << 20, 0x1ff_8f80] {
                check(opcode | functions | registers, &same);
            }
        }
    }
}

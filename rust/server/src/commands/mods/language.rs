//! The languages of mods, and their compilers.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use synced_mods::{C_INTERFACE, RUST_INTERFACE};

use crate::exit::{Exit, Failure};

/// A language in which mods are written.
#[derive(Debug)]
pub(super) struct Language {
    /// The file extension of source files.
    ending: &'static str,
    /// The name and content of the interface file, which a source includes from its own folder.
    pub(super) interface: (&'static str, &'static str),
    /// The source of a new mod.
    pub(super) template: &'static str,
    /// The compiler flag that passes a linker script.
    pub(super) script_flag: &'static str,
    /// Returns the compiler command, without the output and source arguments. Fails if the compiler
    /// is not installed.
    pub(super) compiler: fn() -> Result<Command, Failure>,
}

const LANGUAGES: [Language; 2] = [
    Language {
        ending: "c",
        interface: ("synced_mod.h", C_INTERFACE),
        template: include_str!("template.c"),
        script_flag: "-Wl,-T,",
        compiler: zig,
    },
    Language {
        ending: "rs",
        interface: ("synced_mod.rs", RUST_INTERFACE),
        template: include_str!("template.rs"),
        script_flag: "-Clink-arg=-T",
        compiler: rustc,
    },
];

impl Language {
    /// Returns the language of a source file.
    ///
    /// # Errors
    /// Fails if the file extension is unknown.
    pub(super) fn of(source: &Path) -> Result<&'static Self, Failure> {
        let ending = source.extension().unwrap_or_default();
        let found = LANGUAGES.iter().find(|language| ending == language.ending);
        found.ok_or_else(|| Failure::in_mod(source, "a mod's source file must end in .c or .rs"))
    }
}

/// Uses only integer instructions, so that results are the same on every CPU. Floating point is
/// emulated in software.
const C_FLAGS: [&str; 16] = [
    "cc",
    "-target",
    "riscv64-freestanding-none",
    "-mcpu=generic_rv64+m+a+c",
    "-mabi=lp64",
    "-std=c17",
    "-O2",
    "-Wall",
    "-ffreestanding",
    "-fno-stack-protector",
    "-fno-sanitize=all",
    "-ffp-contract=off",
    "-static",
    "-Wl,-z,max-page-size=4096",
    "-Wl,--image-base=0x10000",
    "-Wl,--entry=0",
];

/// Commands that run Zig: the program itself, or the Python package `ziglang`.
const ZIG: [&[&str]; 3] = [
    &["zig"],
    &["python3", "-m", "ziglang"],
    &["python", "-m", "ziglang"],
];

fn zig() -> Result<Command, Failure> {
    let found = ZIG.iter().find(|program| answers(program, &["version"]));
    let program = found.ok_or_else(|| {
        Failure::new(
            Exit::Mod,
            "zig is missing, and is needed to compile C mods; run `pip install ziglang`, or \
             download it from https://ziglang.org/download and add it to your PATH",
        )
    })?;
    Ok(command(program, &C_FLAGS))
}

const RUST_TARGET: &str = "riscv64imac-unknown-none-elf";
const RUST_FLAGS: [&str; 18] = [
    "--edition=2024",
    "--crate-type=bin",
    "--target",
    RUST_TARGET,
    "-C",
    "opt-level=2",
    "-C",
    "panic=abort",
    "-C",
    "relocation-model=static",
    "-C",
    "strip=debuginfo",
    "-C",
    "link-arg=-zmax-page-size=4096",
    "-C",
    "link-arg=--image-base=0x10000",
    "-C",
    "link-arg=--entry=0",
];

fn rustc() -> Result<Command, Failure> {
    let missing = |what: &str| Err(Failure::new(Exit::Mod, what));
    if !answers(&["rustc"], &["--version"]) {
        return missing(
            "rustc is missing, and is needed to compile Rust mods; install it from \
             https://rustup.rs",
        );
    }
    let mut folder = command(
        &["rustc"],
        &["--print", "target-libdir", "--target", RUST_TARGET],
    );
    let folder = folder.output().map_err(Failure::internal)?;
    let folder = String::from_utf8_lossy(&folder.stdout).into_owned();
    if !Path::new(folder.trim_end()).is_dir() {
        return missing(
            "the Rust target for mods is missing; run `rustup target add \
             riscv64imac-unknown-none-elf`",
        );
    }
    Ok(command(&["rustc"], &RUST_FLAGS))
}

fn answers(program: &[&str], arguments: &[&str]) -> bool {
    let mut command = command(program, arguments);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

fn command(program: &[&str], arguments: &[&str]) -> Command {
    let mut command = Command::new(program[0]);
    command.args(&program[1..]).args(arguments);
    command
}

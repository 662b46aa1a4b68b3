//! Compiles a mod.

use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process,
};

use synced_mods::Mod;

use super::language::Language;
use crate::exit::Failure;

/// Leaves out what a debugger would need of the compiler's own functions: a hundred times as much as most mods have.
const LINKER_SCRIPT: &str = "SECTIONS { /DISCARD/ : { *(.debug*) } } INSERT AFTER .text;";

/// Compiles a source to an ELF file, beside it unless told otherwise, and returns that. A server that runs the mod takes the new one.
///
/// # Errors
/// When the compiler is missing, or does not accept the source.
pub(super) fn build(source: &Path, output: Option<PathBuf>) -> Result<PathBuf, Failure> {
    let language = Language::of(source)?;
    if !source.is_file() {
        return Err(Failure::in_mod(
            source,
            "there is no such file; synced mod new makes one",
        ));
    }
    write_interface(source, language)?;
    let target = output.unwrap_or_else(|| source.with_extension("elf"));
    let mut draft = target.clone().into_os_string();
    draft.push(format!(".{}.tmp", process::id()));
    let draft = PathBuf::from(draft);
    let script = draft.with_extension("ld");
    let built = fs::write(&script, LINKER_SCRIPT)
        .map_err(|error| Failure::in_mod(&script, error))
        .and_then(|()| compile(source, language, &script, &draft))
        .and_then(|()| {
            fs::rename(&draft, &target).map_err(|error| Failure::in_mod(&target, error))
        });
    let _ = fs::remove_file(&script);
    if built.is_err() {
        let _ = fs::remove_file(&draft);
    }
    built.map(|()| target)
}

/// Writes the interface of this program beside a source, if another one is there.
pub(super) fn write_interface(source: &Path, language: &Language) -> Result<(), Failure> {
    let (name, interface) = language.interface;
    let file = source.with_file_name(name);
    if fs::read(&file).is_ok_and(|there| there == interface.as_bytes()) {
        return Ok(());
    }
    fs::write(&file, interface).map_err(|error| Failure::in_mod(&file, error))
}

fn compile(
    source: &Path,
    language: &Language,
    script: &Path,
    target: &Path,
) -> Result<(), Failure> {
    let mut compiler = (language.compiler)()?;
    let mut script_flag = OsString::from(language.script_flag);
    script_flag.push(script);
    let compiler = compiler.arg(script_flag).arg("-o").arg(target).arg(source);
    let status = compiler
        .status()
        .map_err(|error| Failure::in_mod(source, error))?;
    if !status.success() {
        return Err(Failure::in_mod(source, "cannot be compiled, see above"));
    }
    let file = fs::read(target).map_err(|error| Failure::in_mod(target, error))?;
    let loaded = Mod::load(&file).map(drop);
    loaded.map_err(|error| Failure::in_mod(source, format_args!("makes no mod: {error}")))
}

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

/// Discards the debug sections of the compiler's runtime, which are a hundred times larger than
/// most mods.
const LINKER_SCRIPT: &str = "SECTIONS { /DISCARD/ : { *(.debug*) } } INSERT AFTER .text;";

/// Compiles `source` to an ELF file and returns its path. The default path is next to the source. A
/// running server reloads the file.
///
/// # Errors
/// Fails if the compiler is missing or rejects the source.
pub(super) fn build(source: &Path, output: Option<PathBuf>) -> Result<PathBuf, Failure> {
    let language = Language::of(source)?;
    if !source.is_file() {
        return Err(Failure::in_mod(
            source,
            "no such file; create it with `synced mod new`",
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

/// Writes the current interface file next to `source`, unless that file is up to date.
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
        return Err(Failure::in_mod(source, "compilation failed, see above"));
    }
    let file = fs::read(target).map_err(|error| Failure::in_mod(target, error))?;
    let loaded = Mod::load(&file).map(drop);
    loaded.map_err(|error| {
        Failure::in_mod(
            source,
            format_args!("the compiled file is not a valid mod: {error}"),
        )
    })
}

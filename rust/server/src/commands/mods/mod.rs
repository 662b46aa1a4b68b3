//! `synced mod`: creates, compiles, signs and tests mods.

mod build;
mod language;
mod replay;
mod run;
mod signature;

use std::{fs, path::Path};

use super::stopped_world;
use crate::{cli::ModCommand, exit::Failure, output};
use language::Language;

/// Runs a command.
///
/// # Errors
/// Fails if a compiler is missing, or if a file cannot be read, compiled or written.
pub(crate) fn run(command: ModCommand) -> Result<(), Failure> {
    match command {
        ModCommand::New { file } => {
            begin(&file)?;
            print_written(&file)
        }
        ModCommand::Build { file, output } => print_written(&build::build(&file, output)?),
        ModCommand::Sign { file, keys } => print_written(&signature::sign(&file, &keys)?),
        ModCommand::Test {
            file,
            world_dir,
            target_dir,
            room,
        } => {
            let world_dir = stopped_world::find(world_dir.as_deref(), &target_dir)?;
            replay::test(&file, &world_dir, room.and_then(|room| room.0))
        }
        ModCommand::Run { file, serve } => run::run(file, *serve),
    }
}

fn print_written(file: &Path) -> Result<(), Failure> {
    output::print(&format!("{}\n", file.display()))
}

fn begin(file: &Path) -> Result<(), Failure> {
    let language = Language::of(file)?;
    if file.exists() {
        return Err(Failure::in_mod(file, "already exists"));
    }
    let folder = file.parent().unwrap_or(Path::new(""));
    let written = fs::create_dir_all(folder).and_then(|()| fs::write(file, language.template));
    written.map_err(|error| Failure::in_mod(file, error))?;
    build::write_interface(file, language)
}

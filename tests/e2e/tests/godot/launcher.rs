//! The Godot of `scripts/setup godot` behaves like an installed one. `first_guide` covers the same
//! with a display.

use std::env;

use synced_harness::{Outcome, folder, game_session::open_players, godot::Godot};

/// The editor's Run button starts the same executable.
#[test]
fn godot_starts_its_own_executable_and_keeps_its_libraries_from_other_programs() -> Outcome {
    let folder = folder::fresh("launcher")?;
    let mut player = open_players(&Godot::find()?, &folder, &["parent"], "nothing")?.remove(0);
    let mut output_of = |program: &str, arguments: &str| {
        player.get::<String>(&format!(
            "(func(lines): OS.execute({program}, {arguments}, lines); return lines[0]).call([])"
        ))
    };
    let version = output_of("OS.get_executable_path()", "['--headless', '--version']")?;
    let libraries = output_of("'printenv'", "['LD_LIBRARY_PATH']")?;
    let own_version: String = player.get("'{major}.{minor}.'.format(Engine.get_version_info())")?;
    assert!(version.starts_with(&own_version), "it printed {version}");
    assert_eq!(
        libraries.trim_end(),
        env::var("LD_LIBRARY_PATH").unwrap_or_default()
    );
    player.quit()
}

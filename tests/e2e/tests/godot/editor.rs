//! The addon in the editor.

use std::{fs, os::unix::fs::symlink, process::Command, time::Duration};

use synced_harness::{
    Failure, Outcome, folder,
    godot::{Godot, LAUNCHER_VARIABLE},
    godot_log,
    process::Process,
};

/// The timeout for the editor to run its tests and exit.
const EDITOR_TIME_MAX: Duration = Duration::from_secs(180);

/// The project's test plugin runs its tests once the editor has started, and then quits the editor.
#[test]
fn the_plugin_loads_with_working_pickers_and_configuration_warnings() -> Outcome {
    let folder = folder::fresh("editor")?;
    let project = folder::repository().join("tests/godot/editor");
    let mut command = Godot::find()?.headless(&project, &folder.join("home"))?;
    command.args(["--editor", "--verbose"]);
    let mut editor = Process::spawn("the editor", &mut command, &folder.join("editor.log"))?;
    let status = editor.wait(EDITOR_TIME_MAX)?;
    let output = editor.output();
    let faults = godot_log::faults(&output, &[]);
    let is_complete = output.contains("editor tests: passed");
    if status.success() && is_complete && faults.is_empty() {
        return Ok(());
    }
    let failed: Vec<_> = output
        .lines()
        .filter(|line| line.starts_with("FAIL "))
        .collect();
    let text = [failed.join("\n"), faults.join("\n")].join("\n");
    Err(
        Failure::new(format!("the editor's tests ended with {status}"))
            .with("failures, errors and leaks", &text),
    )
}

#[test]
fn an_export_has_the_scene_rules_unless_a_scene_is_broken() -> Outcome {
    let folder = folder::fresh("editor-export")?;
    let project = folder.join("project");
    folder::make(&project.join("addons"))?;
    let failed = || Failure::of(format!("cannot create {}", project.display()));
    let addon = "addons/synced_node";
    symlink(folder::repository().join(addon), project.join(addon)).map_err(failed())?;
    for file in ["frame/export_presets.cfg", "editor/project.godot"] {
        let source = folder::repository().join("tests/godot").join(file);
        let text = fs::read_to_string(&source).map_err(failed())?;
        let text = text.replace(", \"res://editor_tests/plugin.cfg\"", "");
        fs::write(project.join(source.file_name().unwrap()), text).map_err(failed())?;
    }
    // Returns the pack and the errors. A pack holds its paths and the added files as they are.
    let export = |name: &str, nodes: &str| {
        let scene = format!("[gd_scene format=3]\n[node name=\"Door\" type=\"Node\"]\n{nodes}\n");
        fs::write(project.join("door.tscn"), scene).map_err(failed())?;
        let pack = folder.join(format!("{name}.pck"));
        let mut command = Godot::find()?.headless(&project, &folder.join("home"))?;
        command.args(["--export-pack", "Linux"]).arg(&pack);
        let mut editor = Process::spawn("the export", &mut command, &pack.with_extension("log"))?;
        assert!(editor.wait(EDITOR_TIME_MAX)?.success(), "{name}");
        let pack = String::from_utf8_lossy(&fs::read(&pack).map_err(failed())?).into_owned();
        Outcome::Ok((pack, godot_log::faults(&editor.output(), &[]).join("\n")))
    };
    let rules = "\"res://door.tscn\": {";
    let (pack, faults) = export("plain", "")?;
    assert!(!pack.contains(rules) && faults.is_empty(), "{faults}");
    let synced = "[node name=\"SyncedNode\" type=\"SyncedNode\" parent=\".\"]";
    let (pack, faults) = export("synced", synced)?;
    assert!(pack.contains(rules) && faults.is_empty(), "{faults}");
    assert!(pack.contains("addons/synced_node/scene_rules/000000.json"));
    fs::write(project.join("broken.scn"), "").map_err(failed())?;
    assert!(!export("broken", synced)?.0.contains(rules));
    Ok(())
}

#[test]
fn an_addon_without_its_library_names_the_missing_file() -> Outcome {
    let texts = [
        "SyncedNode is not loaded: the library for linux.debug.",
        "It belongs at res://addons/synced_node/bin/linux.",
    ];
    expect_not_loaded("editor-without-library", "4.6", &texts)
}

#[test]
fn a_godot_that_is_too_old_names_the_version_that_is_needed() -> Outcome {
    let text = "SyncedNode is not loaded: it needs Godot 4.99 or later, and this is Godot 4.";
    expect_not_loaded("editor-too-old", "4.99", &[text])
}

/// Opens a project whose addon has no library, and needs the version `minimum` of Godot. The editor
/// must print one line with all `texts` and finish its import. No script of the addon may fail
/// before that line.
fn expect_not_loaded(name: &str, minimum: &str, texts: &[&str]) -> Outcome {
    let folder = folder::fresh(name)?;
    let addon = folder.join("addons/synced_node");
    folder::make(&addon)?;
    let failed = || Failure::of(format!("cannot create {}", addon.display()));
    for entry in fs::read_dir(folder::repository().join("addons/synced_node")).map_err(failed())? {
        let entry = entry.map_err(failed())?;
        let copy = addon.join(entry.file_name());
        if entry.file_name() == "synced_node.gdextension" {
            let text = fs::read_to_string(entry.path()).map_err(failed())?;
            let text = text.replace("minimum = 4.6", &format!("minimum = {minimum}"));
            fs::write(copy, text).map_err(failed())?;
        } else if entry.file_name() != "bin" {
            symlink(entry.path(), copy).map_err(failed())?;
        }
    }
    let settings = "config_version=5\n[editor_plugins]\n\
        enabled=PackedStringArray(\"res://addons/synced_node/plugin.cfg\")\n";
    fs::write(folder.join("project.godot"), settings).map_err(failed())?;
    let launcher = std::env::var_os(LAUNCHER_VARIABLE)
        .ok_or_else(|| Failure::new(format!("{LAUNCHER_VARIABLE} is not set")))?;
    // From the second start on, Godot knows the addon's global classes, and instantiates some.
    for start in ["first", "second"] {
        let mut command = Command::new(&launcher);
        command
            .args(["--headless", "--editor", "--import", "--path"])
            .arg(&folder)
            .env("XDG_CONFIG_HOME", folder.join(".config"));
        let log = folder.join(format!("{start}.log"));
        let mut editor = Process::spawn("the editor", &mut command, &log)?;
        let status = editor.wait(EDITOR_TIME_MAX)?;
        let output = editor.output();
        let is_message = |line: &&str| texts.iter().all(|text| line.contains(text));
        assert_eq!(output.lines().filter(is_message).count(), 1, "{output}");
        let before = output.split("SyncedNode is not loaded").next();
        assert!(!before.unwrap_or("").contains("SCRIPT ERROR"), "{output}");
        assert!(status.success(), "{status}: {output}");
    }
    Ok(())
}

/// The engine's fault needs its cache of the help, which the first of the two imports writes.
#[test]
fn the_first_headless_import_of_a_project_succeeds() -> Outcome {
    let folder = folder::fresh("editor-first-import")?;
    let launcher = std::env::var_os(LAUNCHER_VARIABLE)
        .ok_or_else(|| Failure::new(format!("{LAUNCHER_VARIABLE} is not set")))?;
    for name in ["first", "second"] {
        let project = folder.join(name);
        let addon = project.join("addons/synced_node");
        folder::make(&addon)?;
        let failed = || Failure::of(format!("cannot create {}", project.display()));
        // The less there is to import, the earlier the editor exits.
        for part in ["bin", "icons", "synced_node.gdextension"] {
            let source = folder::repository().join("addons/synced_node").join(part);
            symlink(source, addon.join(part)).map_err(failed())?;
        }
        let settings = "config_version=5\n[application]\nrun/main_scene=\"uid://bmain\"\n";
        let scene = "[gd_scene format=3 uid=\"uid://bmain\"]\n[node name=\"A\" type=\"Node\"]\n";
        fs::write(project.join("project.godot"), settings).map_err(failed())?;
        fs::write(project.join("main.tscn"), scene).map_err(failed())?;
        let mut command = Command::new(&launcher);
        command
            .args(["--headless", "--import", "--path"])
            .arg(&project)
            .env("XDG_CONFIG_HOME", folder.join("config"))
            .env("XDG_CACHE_HOME", folder.join("cache"));
        let log = project.with_extension("log");
        let mut editor = Process::spawn("the import", &mut command, &log)?;
        let status = editor.wait(EDITOR_TIME_MAX)?;
        let faults = godot_log::faults(&editor.output(), &[]);
        assert!(status.success(), "{status}: {}", editor.output());
        assert!(faults.is_empty(), "{faults:?}");
    }
    Ok(())
}

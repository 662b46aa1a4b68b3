//! Follows the example of `ownership.md` in the real editor with real mouse and keyboard input,
//! then plays the result in two windows.

use std::{path::Path, process::Command, time::Duration};

use synced_harness::{
    Failure, Outcome, code_blocks::CodeBlock, display, folder, godot::Godot, godot_log,
    ports::free_udp_port, process::Process,
};

/// The timeout for following the guide or playing the result. Allows for a busy machine.
const TIME_MAX: Duration = Duration::from_secs(240);

#[test]
fn following_the_first_guide_gives_an_icon_that_both_windows_can_drag() -> Outcome {
    let display = display::find()?;
    let folder = folder::fresh("first-guide")?;
    let project = folder.join("project");
    folder::copy_changed(
        &folder::repository().join("tests/godot/first_guide"),
        &project,
    )
    .map_err(Failure::of(format!("cannot create {}", project.display())))?;
    let port = format!("quick_start({{port = {}}})", free_udp_port()?);
    let code = CodeBlock::find("addons/synced_node/docs/ownership.md", "extends Sprite2D")?.code;
    let run = |name: &str, arguments: &[&str], expected: &str| {
        let wrapper = folder::repository().join("scripts/with-display");
        let mut command = Godot::find()?.drawing(Some(&wrapper), &project, &folder.join("home"))?;
        command
            .args([
                "--rendering-method",
                "gl_compatibility",
                "--position",
                "0,0",
            ])
            .args(arguments)
            .env("XDOTOOL", display::mouse(&display))
            .env("GUIDE_CODE", code.replace("quick_start()", &port));
        finish(name, &mut command, &folder, expected)
    };
    run(
        "editor",
        &[
            "--resolution",
            "1280x720",
            "--editor",
            "main.tscn",
            "--",
            "--by-hand",
        ],
        "the guide was followed",
    )?;
    run(
        "windows",
        &["--", "--play"],
        "the icon moved in both windows",
    )
}

fn finish(name: &str, command: &mut Command, folder: &Path, expected: &str) -> Outcome {
    let mut process = Process::spawn(name, command, &folder.join(format!("{name}.log")))?;
    let status = process.wait(TIME_MAX)?;
    let output = process.output();
    let faults = godot_log::faults(&output, &[]);
    if status.success() && output.contains(expected) && faults.is_empty() {
        return Ok(());
    }
    let failure = process.failure(&format!("ended with {status}"));
    Err(failure.with("errors and leaks", &faults.join("\n")))
}

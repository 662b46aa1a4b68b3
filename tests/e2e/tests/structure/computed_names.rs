//! The addon's scripts pass only literals and constants to the engine's functions that take the
//! name of a file, node, class, method or property. A computed name could come from the network.
//!
//! The check reads text and knows no types, so it does not see `object[name]`.

use std::path::Path;

use crate::workspace::{self, assert_none};

const ADDON: &str = "addons/synced_node";
/// The functions whose first argument is a name, code or an encoded object. C# spells them without
/// underscores.
const BY_FIRST_ARGUMENT: &str = "\
    load load_threaded_request load_resource_pack load_from_file load_extension open \
    open_compressed open_encrypted get_file_as_bytes get_file_as_string remove_absolute \
    change_scene_to_file execute execute_with_pipe create_process create_instance shell_open \
    call callv call_deferred call_thread_safe call_deferred_thread_group propagate_call rpc \
    emit_signal set set_deferred set_indexed set_thread_safe set_deferred_thread_group set_script \
    set_setting get get_indexed get_node get_node_or_null get_node_and_resource find_child \
    find_children get_singleton instantiate instance_from_id parse str_to_var dict_to_inst \
    bytes_to_var_with_objects";
/// The functions whose second argument is a name.
const BY_SECOND_ARGUMENT: &str = "\
    Callable Signal create rpc_id call_group set_group tween_property class_call_static \
    class_get_property class_set_property";
/// The files that never handle data from the network: tools for the project's author.
const LOCAL_TOOLS: [&str; 19] = [
    "editor/android_permissions.gd",
    "editor/debugger/unshared/finding.gd",
    "editor/debugger/unshared/late_joiner.gd",
    "editor/debugger/unshared/page.gd",
    "editor/debugger/unshared/remedy.gd",
    "editor/debugger/unshared/source_lines.gd",
    "editor/export_scene_rules.gd",
    "editor/host_rules.gd",
    "editor/plugin.gd",
    "editor/property_check.gd",
    "editor/property_menu.gd",
    "editor/synced_properties.gd",
    "testing/lockstep.gd",
    "testing/player.gd",
    "testing/player_test.gd",
    "testing/run.gd",
    "testing/server.gd",
    "testing/verdict.gd",
    "testing/watchdog.gd",
];
/// The reviewed calls, each of which may occur once in its file.
const REVIEWED: &[(&str, &str)] = &[
    // The path is from `hand_scenes`, or from this player's own hand.
    ("xr_tools/hand.gd", "load(local_path)"),
    // The path is from `hand_resources`, or from a folder of XR Tools.
    ("xr_tools/hand_model.gd", "load(local_path)"),
    // The path is from an `#include` in a shader of the game.
    ("safety/dither.gd", "load(local_path)"),
    // The paths are from the scene that is being edited.
    (
        "editor/gizmo_plugin.gd",
        "grab.get_node_or_null(grab.root_path)",
    ),
    ("editor/gizmo_plugin.gd", "grab.get_node_or_null(path)"),
    // The name is that of one of the project's autoloads.
    (
        "testing/project.gd",
        "ProjectSettings.set_setting(setting[\"\"])",
    ),
    // The script is only removed.
    (
        "avatar/humanoid/secondary_motion.gd",
        "node.set_script(null)",
    ),
    // The script is a base of the node's own script, or none.
    ("xr_tools/hand_model.gd", "root.set_script(base)"),
    ("xr_tools/hand_model.gd", "node.set_script(null)"),
    // The names are those of the node's own signals, and the constants in `POSITIONS`.
    ("xr_tools/driven.gd", "Signal(local_name)"),
    ("xr_tools/driven.gd", "_driven.get(_properties[index])"),
    ("xr_tools/driven.gd", "_driven.set(_properties[index])"),
    // The receiver is a method.
    ("xr_tools/driven.gd", "emit.callv(_emitted.duplicate()"),
    // The names are literals in the setters of `SyncedAvatar`.
    ("avatar/body.gd", "voice.set(property)"),
    ("avatar/synced_avatar.gd", "voice.set(property)"),
    // The paths are within one of the game's own models.
    (
        "avatar/humanoid/expressions.gd",
        "player.get_node_or_null(path)",
    ),
    (
        "avatar/humanoid/retargeting.gd",
        "root.get_node(_skeleton_path)",
    ),
    (
        "avatar/humanoid/retargeting.gd",
        "mesh.get_node_or_null(mesh.skeleton)",
    ),
    (
        "avatar/humanoid/first_person.gd",
        "part.get_node_or_null(part.skeleton)",
    ),
    // The extension supplies the ids of local objects.
    ("debugger/overlay.gd", "instance_from_id(id)"),
    ("debugger/overlay.gd", "instance_from_id(id)"),
    // The names are from the node's own class and script, and from the game's own synchronizers.
    ("debugger/survey/values.gd", "node.get(property)"),
    ("debugger/survey/values.gd", "node.get(property)"),
    ("debugger/survey/coverage.gd", "from.get_node_or_null(path)"),
    // The path is that of the engine.
    ("testing/project.gd", "OS.execute(godot()"),
    // The receivers are a method or a dictionary, and the file does not declare their types.
    ("avatar/body.gd", ".get(id)"),
    ("debugger/agent.gd", "_handle.call_deferred(message)"),
    (
        "port_mapping/port_mapping.gd",
        "add_child.call_deferred(_instance)",
    ),
];

const fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Removes the comments, and replaces each string literal with `""`.
fn code_of(source: &str, comment: &str) -> String {
    let (mut code, mut rest) = (String::new(), source.chars());
    loop {
        if rest.as_str().starts_with(comment) {
            code.extend(rest.find(|c| *c == '\n'));
            continue;
        }
        match rest.next() {
            Some(quote @ ('"' | '\'')) => {
                while rest.find(|c| [quote, '\\'].contains(c)) == Some('\\') {
                    rest.next();
                }
                code.push_str("\"\"");
            }
            Some(other) => code.push(other),
            None => return code,
        }
    }
}

/// Splits off the identifier at the end of `text`.
fn last_word(text: &str) -> (&str, &str) {
    text.split_at(text.trim_end_matches(is_word).len())
}

/// Whether `code` declares `name` as a dictionary or a callable, whose methods take no names.
fn is_plain_value(code: &str, name: &str) -> bool {
    let declared = [": Dictionary", ": Callable", " := {"].map(|suffix| code.match_indices(suffix));
    let mut names = declared
        .into_iter()
        .flatten()
        .map(|(at, _)| last_word(&code[..at]).1);
    !name.is_empty() && names.any(|declared| declared == name)
}

/// Returns each call with a computed name, as `receiver.function(argument)`. The argument ends at
/// its first comma or closing parenthesis.
fn computed_calls(source: &str, comment: &str) -> Vec<String> {
    let code = code_of(source, comment);
    let plain = |name: &str| name.replace('_', "").to_lowercase();
    let lists = [BY_FIRST_ARGUMENT, BY_SECOND_ARGUMENT]
        .map(|list| list.split(' ').map(plain).collect::<Vec<_>>());
    let call = |(at, _): (usize, &str)| {
        let (head, arguments) = (code[..at].trim_end(), &code[at + 1..]);
        let generic = head
            .strip_suffix('>')
            .and_then(|head| head.rsplit_once('<'));
        let (before, function) = last_word(generic.map_or(head, |(head, _)| head));
        let name = (!function.starts_with('_')).then(|| plain(function))?;
        let position = lists.iter().position(|list| list.contains(&name))?;
        let (listed, after) = arguments.split_once(')')?;
        // A call among the earlier arguments hides the name, which then counts as computed.
        let nested = listed.contains('(').then_some(listed);
        let argument = listed.split(',').nth(position).or(nested)?.trim();
        let receiver = before.strip_suffix('.').map(|before| last_word(before).1);
        let is_fixed = ["", "\"\"", "&\"\"", "^\"\""].contains(&argument)
            || code.contains(&format!("const {argument} :"));
        let line = before.rsplit('\n').next()?.trim();
        let is_declaration = line.ends_with("func")
            || (line.is_empty() && after.starts_with(':'))
            || after.starts_with(" =>");
        let is_harmless = is_fixed
            || is_declaration
            || receiver.is_some_and(|receiver| is_plain_value(&code, receiver));
        let receiver = receiver
            .map(|receiver| format!("{receiver}."))
            .unwrap_or_default();
        (!is_harmless).then(|| format!("{receiver}{function}({argument})"))
    };
    code.match_indices('(').filter_map(call).collect()
}

#[test]
fn the_addons_scripts_pass_no_computed_name_to_the_engine() {
    let (mut unused, mut violations) = (REVIEWED.to_vec(), Vec::new());
    for (extension, comment) in [("gd", "#"), ("cs", "//")] {
        let files = workspace::files(Path::new(ADDON), extension);
        assert!(!files.is_empty(), "the addon has no .{extension} files");
        for path in files {
            let file = path.strip_prefix(ADDON).unwrap().to_str().unwrap();
            if LOCAL_TOOLS.contains(&file) {
                continue;
            }
            for call in computed_calls(&workspace::read(&path).unwrap(), comment) {
                match unused
                    .iter()
                    .position(|reviewed| *reviewed == (file, &call))
                {
                    Some(index) => _ = unused.remove(index),
                    None => violations.push(format!("{file}: {call}")),
                }
            }
        }
    }
    assert_none(
        "pass a literal, or select the name from a local list and add the call to REVIEWED",
        violations,
    );
    let unused = unused.iter().map(|(file, call)| format!("{file}: {call}"));
    assert_none("remove these calls from REVIEWED", unused);
}

#[test]
fn computed_names_are_found_in_both_languages() {
    for call in [
        "load(scene)",
        "load(\n\t\"res://\" + scene)",
        "print(\"\\\"#\", get_node('%s' % name))",
        "if node.call(method):",
        "var names: Dictionary\nmy_names.get(name)",
        "\tset(name, 1)",
        "Callable(get_parent(), method)",
        "rpc_id(1, method)",
    ] {
        assert_eq!(computed_calls(call, "#").len(), 1, "{call}");
    }
    let csharp = "GD.Load<PackedScene>(path); Native.GetNode($\"{name}\"); Native.Set(\"a\", b);";
    assert_eq!(
        computed_calls(csharp, "//"),
        ["GD.Load(path)", "Native.GetNode($\"\")"]
    );
}

#[test]
fn literals_constants_dictionaries_and_declarations_are_accepted() {
    let source = "const PATH := \"load(x)\" # load(y)\nvar names := {}:\n\tset(value):\n\
        func open(key):\n\tload(PATH).instantiate().call(&\"ring\", names.get(key))";
    assert_eq!(computed_calls(source, "#"), [""; 0]);
}

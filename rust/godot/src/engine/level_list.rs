//! What the project says about levels: which scenes are levels, and their names in a session.

use std::{cell::RefCell, path::Path, rc::Rc, sync::OnceLock};

use godot::{
    classes::{Engine, ProjectSettings, ResourceLoader, ResourceUid},
    prelude::*,
};
use synced_protocol::scene_file::LevelName;

use super::{
    hierarchy::{is_top_level, text, tree_root},
    scene_file,
};

/// The project setting that lists the files of the levels.
pub(crate) const SETTING: &str = "synced_node/levels/scenes";

/// The file that the command line has started in place of the main scene.
static STAND_IN: OnceLock<String> = OnceLock::new();

/// Lets the first scene share the paths of the main scene if their roots have the same name, as
/// that of a game server may. Call it before the scene enters the tree. May run scripts.
pub(crate) fn note_first_scene() {
    let Some(first) = tree_root().and_then(|root| root.get_children().back()) else {
        return;
    };
    if is_level(&first) || first.get_name() == name_of(&first).as_str() {
        return;
    }
    let Some(main) = Some(main_scene()).filter(|file| !file.is_empty()) else {
        return;
    };
    let name = ResourceLoader::singleton().load(&main).map(root_name);
    if name.is_some_and(|name| first.get_name() == name.as_str()) {
        _ = STAND_IN.set(first.get_scene_file_path().to_string());
    }
}

fn root_name(mut scene: Gd<Resource>) -> String {
    scene
        .call("get_state", &[])
        .call("get_node_name", vslice![0])
        .to_string()
}

fn main_scene() -> String {
    let main = ProjectSettings::singleton().get_setting_with_override("application/run/main_scene");
    file_of(&main.to_string())
}

/// Resolves a `uid://` path, which the inspector may store instead of a file path.
pub(crate) fn file_of(path: &str) -> String {
    let uid = ResourceUid::singleton();
    if path.starts_with("uid://") {
        uid.get_id_path(uid.text_to_id(path)).to_string()
    } else {
        path.to_owned()
    }
}

/// The files of the main scene and of the listed levels.
pub(crate) fn all() -> Vec<String> {
    std::iter::once(main_scene())
        .chain(listed().files.iter().cloned())
        .filter(|file| !file.is_empty())
        .collect()
}

/// Returns the project's own entry for a file, if it is listed as a level.
pub(crate) fn find(file: &str) -> Option<String> {
    listed()
        .files
        .iter()
        .find(|listed| *listed == file)
        .cloned()
}

/// The parsed setting, which is needed for each scene that enters the tree.
#[derive(Debug, Default)]
struct Listed {
    /// A script may change the setting at any time.
    setting_hash: u32,
    files: Vec<String>,
    /// The UIDs that this build lacks, until a resource pack adds them.
    absent: Vec<i64>,
}

impl Listed {
    fn parse(setting: &Variant) -> Self {
        let entries: PackedStringArray = setting.try_to_relaxed().unwrap_or_default();
        let uid = ResourceUid::singleton();
        let mut listed = Self {
            setting_hash: setting.hash_u32(),
            ..Self::default()
        };
        for entry in entries.as_slice() {
            // Godot prints an error for each lookup of an unknown UID.
            match entry.begins_with("uid://").then(|| uid.text_to_id(entry)) {
                Some(id) if !uid.has_id(id) => listed.absent.push(id),
                _ => listed.files.push(file_of(&entry.to_string())),
            }
        }
        listed
    }
}

fn listed() -> Rc<Listed> {
    thread_local! {
        static LISTED: RefCell<Rc<Listed>> = RefCell::default();
    }
    let setting = ProjectSettings::singleton().get_setting(SETTING);
    LISTED.with_borrow_mut(|listed| {
        let has_arrived = |id: &i64| ResourceUid::singleton().has_id(*id);
        if listed.setting_hash != setting.hash_u32() || listed.absent.iter().any(has_arrived) {
            *listed = Rc::new(Listed::parse(&setting));
        }
        Rc::clone(listed)
    })
}

/// Whether a node is a level wherever it is: a listed scene, or one for XR Tools' staging.
pub(crate) fn is_level(node: &Gd<Node>) -> bool {
    thread_local! {
        /// The frame and the file of the last scene that was none. A level has thousands of these.
        static PLAIN: RefCell<(u64, String)> = RefCell::default();
    }
    let file = text(node.get_scene_file_path());
    if file.is_empty() {
        return false;
    }
    let key = (Engine::singleton().get_process_frames(), file);
    if PLAIN.with_borrow(|plain| *plain == key) {
        return false;
    }
    let mut scripts = std::iter::successors(node.get_script(), |script| script.get_base_script());
    let is_level = find(&key.1).is_some()
        || scripts.any(|script| script.get_global_name() == "XRToolsSceneBase");
    if !is_level && node.get_owner().is_some() {
        PLAIN.set(key);
    }
    is_level
}

/// Whether a node is a game that the outermost scene shows in a viewport. A user interface is not.
pub(crate) fn is_wrapped(node: &Gd<Node>) -> bool {
    let is_outermost = |owner: Gd<Node>| owner.get_parent().is_none() || is_top_level(&owner);
    !node.get_scene_file_path().is_empty()
        && !node.is_class("Control")
        && node.get_parent().is_some_and(|parent| {
            parent.is_class("SubViewport") && parent.get_owner().is_none_or(is_outermost)
        })
}

/// The first name in a new world's paths of a level's nodes. Levels often share the name of their
/// root, so it includes the name of the file, unless that adds nothing.
pub(crate) fn name_of(root: &Gd<Node>) -> String {
    name_as(root, root.get_name().to_string())
}

/// The name of a scene's level in a world with the names `saved`, without an instance of the scene.
pub(crate) fn name_in(scene: &Gd<PackedScene>, saved: &[LevelName]) -> String {
    let file = scene.get_path().to_string();
    let name = name_for_file(&file, root_name(scene.clone().upcast()));
    in_world(&identify(name, &file), saved)
}

fn name_for_file(file: &str, root: String) -> String {
    let mut stand_in = Node::new_alloc();
    stand_in.set_scene_file_path(file);
    let name = name_as(&stand_in, root);
    stand_in.free();
    name
}

/// Pairs the name that a level has in a new world with its file.
pub(super) fn identify(name: String, file: &str) -> LevelName {
    let file = match STAND_IN.get() {
        Some(stand_in) if stand_in == file => scene_file::identify(&main_scene()),
        _ => scene_file::identify(file),
    };
    LevelName { name, file }
}

/// The name of a level in a world with the names `saved`.
pub(super) fn in_world(level: &LevelName, saved: &[LevelName]) -> String {
    level.in_world(saved, |uid| {
        let mut files = all().into_iter().chain(scene_file::file_with(uid));
        let file = files.find(|file| scene_file::identify(file).uid == uid)?;
        Some(name_for_file(
            &file,
            LevelName::root_of(&level.name).to_owned(),
        ))
    })
}

/// Like [`name_of`], as if the root had this name.
pub(super) fn name_as(root: &Gd<Node>, name: String) -> String {
    let file = root.get_scene_file_path().to_string();
    let settings = ProjectSettings::singleton();
    let main = main_scene();
    let wrapper = root.get_owner().filter(|_| is_wrapped(root));
    let is_unique = file.is_empty()
        || file == main
        || STAND_IN.get() == Some(&file)
        || wrapper.is_some_and(|wrapper| wrapper.get_scene_file_path() == main.as_str())
            && !is_level(root)
        || settings.has_setting(&format!("autoload/{name}"));
    if is_unique {
        name
    } else {
        qualified(&name, &file, &listed().files)
    }
}

fn qualified(name: &str, file: &str, listed: &[String]) -> String {
    let stem = Path::new(file).file_stem();
    let has_namesake = listed
        .iter()
        .any(|other| other != file && Path::new(other).file_stem() == stem);
    let whole = file.rsplit_once('.').map_or(file, |(whole, _)| whole);
    let suffix = match whole.rsplit_once('/') {
        Some((_, stem)) if !has_namesake => stem,
        _ => whole.trim_start_matches("res://"),
    };
    let is_separator = |c: char| !c.is_alphanumeric();
    let plain = |text: &str| text.replace(is_separator, "").to_lowercase();
    if plain(name) == plain(suffix) {
        name.to_owned()
    } else {
        format!("{name}~{}", suffix.replace(is_separator, "_"))
    }
}

#[cfg(test)]
mod tests {
    use super::qualified;

    #[test]
    fn levels_with_the_same_root_have_different_names() {
        let listed = ["res://a/map.tscn", "res://b/map.tscn"].map(str::to_owned);
        for (root, file, name) in [
            ("DarkCave", "res://a/dark_cave.tscn", "DarkCave"),
            ("Level", "res://a/cave.tscn", "Level~cave"),
            ("Map", "res://a/map.tscn", "Map~a_map"),
        ] {
            assert_eq!(qualified(root, file, &listed), name);
        }
    }
}

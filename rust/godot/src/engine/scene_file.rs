//! Identifies scene files for saved worlds.

use std::{cell::RefCell, collections::HashMap};

use godot::{
    classes::{FileAccess, ResourceLoader, ResourceUid, file_access::ModeFlags},
    prelude::*,
};
use synced_protocol::scene_file::SceneFile;

/// Returns the identity of the file with this path or `uid://` path.
pub(crate) fn identify(path: &str) -> SceneFile {
    thread_local! {
        static KNOWN: RefCell<HashMap<String, SceneFile>> = RefCell::default();
    }
    if let Some(file) = KNOWN.with_borrow(|known| known.get(path).copied()) {
        return file;
    }
    let file = match parse_uid(path) {
        Some(uid) => match file_with(uid) {
            Some(path) => SceneFile::new(uid, &path),
            // A resource pack may still add the file.
            None => return SceneFile::new(uid, path),
        },
        None => SceneFile::new(uid_of(path).unwrap_or_default(), path),
    };
    KNOWN.with_borrow_mut(|known| known.insert(path.to_owned(), file));
    file
}

/// Returns the path of the file with a UID, if the project's import has seen it.
pub(super) fn file_with(uid: u64) -> Option<String> {
    let (uids, id) = (ResourceUid::singleton(), uid.cast_signed());
    // Godot prints an error for each lookup of an unknown UID.
    uids.has_id(id).then(|| uids.get_id_path(id).to_string())
}

fn uid_of(path: &str) -> Option<u64> {
    if path.is_empty() {
        return None;
    }
    let imported = ResourceLoader::singleton().get_resource_uid(path);
    u64::try_from(imported).ok().or_else(|| uid_in_header(path))
}

/// A running game knows only the UIDs of the last import, and a file may have moved since.
fn uid_in_header(path: &str) -> Option<u64> {
    if !path.ends_with(".tscn") {
        return None;
    }
    let header = FileAccess::open(path, ModeFlags::READ)?
        .get_line()
        .to_string();
    let (_, rest) = header.split_once(" uid=\"")?;
    parse_uid(rest.split_once('"')?.0)
}

fn parse_uid(text: &str) -> Option<u64> {
    let id = text
        .starts_with("uid://")
        .then(|| ResourceUid::singleton().text_to_id(text));
    u64::try_from(id?).ok()
}

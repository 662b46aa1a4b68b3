//! Paths of nodes in the scene tree, below its root: `Main/Kitchen/Cup`.

/// A path as an operator writes it, with or without `/root/`.
pub(crate) fn below_root(path: &str) -> &str {
    path.strip_prefix("/root/")
        .unwrap_or(path)
        .trim_matches('/')
}

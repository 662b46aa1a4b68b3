//! The packages and source files of the workspace that contains the current directory.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};

use serde_json::Value;

use crate::modules::Crate;

static METADATA: LazyLock<Value> = LazyLock::new(|| {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let output = Command::new(cargo)
        .args(["metadata", "--no-deps", "--format-version", "1"])
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "cargo metadata failed: {stderr}");
    serde_json::from_slice(&output.stdout).unwrap()
});

pub(crate) struct Package {
    pub name: String,
    /// The path of `Cargo.toml`, relative to the workspace root.
    pub manifest: PathBuf,
    pub dependencies: Vec<Dependency>,
}

pub(crate) struct Dependency {
    pub name: String,
    /// Whether only tests and benchmarks use the dependency.
    pub dev: bool,
}

/// Returns every package of the workspace with its direct dependencies.
pub(crate) fn packages() -> Vec<Package> {
    let dependency = |json: &Value| Dependency {
        name: text(&json["name"]).to_owned(),
        dev: json["kind"] == "dev",
    };
    let package = |json: &Value| Package {
        name: text(&json["name"]).to_owned(),
        manifest: relative(&json["manifest_path"]).to_owned(),
        dependencies: list(&json["dependencies"]).map(dependency).collect(),
    };
    list(&METADATA["packages"]).map(package).collect()
}

/// Parses every target of every package, except integration tests.
pub(crate) fn crates() -> Vec<Crate> {
    let targets = list(&METADATA["packages"]).flat_map(|package| list(&package["targets"]));
    targets
        .filter(|target| target["kind"][0] != "test")
        .map(|target| Crate::parse(relative(&target["src_path"]), &read))
        .collect()
}

/// Returns the path of every Rust file of every package, tests included.
pub(crate) fn all_sources() -> Vec<PathBuf> {
    let manifests = list(&METADATA["packages"]).map(|package| relative(&package["manifest_path"]));
    manifests
        .flat_map(|manifest| sources(manifest.parent().unwrap()))
        .collect()
}

/// Returns the path of every Rust file below `folder`. Paths are relative to the workspace root.
pub(crate) fn sources(folder: &Path) -> Vec<PathBuf> {
    files(folder, "rs")
}

/// Like [`sources`], for the files with any one extension.
pub(crate) fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(root().join(folder)).unwrap() {
        let entry = entry.unwrap();
        let path = folder.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() && !path.ends_with("target") {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|actual| actual == extension) {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// Reads a file by its path relative to the workspace root.
pub(crate) fn read(path: &Path) -> Option<String> {
    fs::read_to_string(root().join(path)).ok()
}

/// Fails with one line per violation, unless there are none.
#[track_caller]
pub(crate) fn assert_none(advice: &str, violations: impl IntoIterator<Item = String>) {
    let violations: Vec<String> = violations.into_iter().collect();
    assert!(
        violations.is_empty(),
        "{advice}:\n{}",
        violations.join("\n")
    );
}

fn root() -> &'static Path {
    Path::new(text(&METADATA["workspace_root"]))
}

fn relative(json: &Value) -> &Path {
    Path::new(text(json)).strip_prefix(root()).unwrap()
}

fn list(json: &Value) -> impl Iterator<Item = &Value> {
    json.as_array().unwrap().iter()
}

fn text(json: &Value) -> &str {
    json.as_str().unwrap()
}

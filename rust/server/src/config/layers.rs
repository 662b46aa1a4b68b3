//! The sources of settings: built-in defaults, a file, the environment and flags, merged as TOML
//! tables.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use serde::{Serialize, de::DeserializeOwned};
use toml::{
    Table, Value,
    de::{DeTable, DeValue},
};

use crate::exit::Failure;

/// The configuration file that documents every setting.
pub(crate) const DEFAULT_TOML: &str = include_str!("default.toml");

const VARIABLE_PREFIX: &str = "SYNCED_";

/// The settings of one source.
pub(crate) struct Layer {
    source: Source,
    table: Table,
}

enum Source {
    /// The defaults, which tests validate, or flags, which the command line parser validates.
    Checked,
    File {
        path: PathBuf,
        text: String,
    },
    Environment,
}

impl Layer {
    /// The layer of `default.toml`.
    pub(crate) fn defaults() -> Self {
        Self {
            source: Source::Checked,
            table: DEFAULT_TOML.parse().unwrap_or_default(),
        }
    }

    /// Reads a configuration file. Relative paths are resolved against the file's folder.
    pub(crate) fn file(path: &Path) -> Result<Self, Failure> {
        let text = synced_transport::read_text(path).map_err(|error| {
            Failure::configuration(format_args!("cannot read {}: {error}", path.display()))
        })?;
        Self::parse(path, text)
    }

    pub(crate) fn parse(path: &Path, text: String) -> Result<Self, Failure> {
        let mut table = text
            .parse()
            .map_err(|error| Failure::configuration(format_args!("{}: {error}", path.display())))?;
        resolve_paths(&mut table, path.parent().unwrap_or(Path::new("")));
        let path = path.to_owned();
        Ok(Self {
            source: Source::File { path, text },
            table,
        })
    }

    /// The layer of the environment; `read` returns the value of a variable.
    pub(crate) fn environment(mut read: impl FnMut(&str) -> Option<String>) -> Self {
        Self {
            source: Source::Environment,
            table: from_environment(documented(), VARIABLE_PREFIX, &mut read),
        }
    }

    pub(crate) fn flags(flags: &impl Serialize) -> Result<Self, Failure> {
        Ok(Self {
            source: Source::Checked,
            table: Table::try_from(flags).map_err(Failure::configuration)?,
        })
    }

    /// Whether the layer has a value for a key outside of the sections.
    pub(crate) fn sets(&self, key: &str) -> bool {
        self.table.contains_key(key)
    }

    /// Describes where this layer sets `key`, for an error message. Returns `None` if the layer
    /// does not set it.
    fn position(&self, key: &str) -> Option<String> {
        match &self.source {
            Source::Checked => None,
            Source::File { path, text } => {
                let line = line_of(text, key)?;
                Some(format!("{}, line {line}", path.display()))
            }
            Source::Environment => {
                let mut names = key.split('.');
                let first = self.table.get(names.next()?)?;
                names.try_fold(first, |section, name| section.get(name))?;
                Some(format!("environment variable {}", variable_of(key)))
            }
        }
    }
}

/// Merges and deserializes the layers. Later layers override earlier layers.
///
/// # Errors
/// Fails with the key and source location of the first invalid setting.
pub(crate) fn merge<T: DeserializeOwned>(layers: &[Layer]) -> Result<T, Failure> {
    let mut merged = Table::new();
    for layer in layers {
        overlay(&mut merged, layer.table.clone());
    }
    serde_path_to_error::deserialize(merged).map_err(|error| {
        let path = error.path().to_string();
        let key = path.split('[').next().unwrap_or(&path); // without the index of an array
        let position = layers.iter().rev().find_map(|layer| layer.position(key));
        let position = position.map_or_else(String::new, |position| position + ": ");
        Failure::configuration(format_args!("{position}{key}: {}", error.inner().message()))
    })
}

fn overlay(below: &mut Table, above: Table) {
    for (key, value) in above {
        match (below.get_mut(&key), value) {
            (Some(Value::Table(below)), Value::Table(above)) => overlay(below, above),
            (_, value) => drop(below.insert(key, value)),
        }
    }
}

/// Returns the line number of `key` in a TOML document.
fn line_of(text: &str, key: &str) -> Option<usize> {
    let document = DeTable::parse(text).ok()?;
    let (mut table, mut start) = (document.get_ref(), None);
    for name in key.split('.') {
        let (key, value) = table.iter().find(|(key, _)| key.get_ref() == name)?;
        start = Some(key.span().start);
        if let DeValue::Table(section) = value.get_ref() {
            table = section;
        }
    }
    Some(1 + text.get(..start?)?.matches('\n').count())
}

fn resolve_paths(table: &mut Table, folder: &Path) {
    for (key, value) in table.iter_mut() {
        let is_path = ["_dir", "_file"].iter().any(|end| key.ends_with(end))
            || ["dir", "mods", "tokens"].contains(&key.as_str());
        match value {
            Value::Table(section) => resolve_paths(section, folder),
            Value::Array(paths) if is_path => {
                paths.iter_mut().for_each(|path| resolve_path(path, folder));
            }
            Value::Array(sections) => {
                for section in sections.iter_mut().filter_map(Value::as_table_mut) {
                    resolve_paths(section, folder);
                }
            }
            path if is_path => resolve_path(path, folder),
            _ => {}
        }
    }
}

fn resolve_path(value: &mut Value, folder: &Path) {
    if let Value::String(path) = value
        && !path.is_empty()
        && !path.contains("://")
        && !Path::new(path).starts_with("~")
    {
        *path = folder.join(&*path).to_string_lossy().into_owned();
    }
}

/// Returns every setting with its default, or with its commented-out example if there is no
/// default.
pub(crate) fn documented() -> Table {
    let lines = DEFAULT_TOML.lines().map(|line| {
        let example = line.strip_prefix('#');
        example
            .filter(|text| !text.starts_with(' '))
            .unwrap_or(line)
    });
    let text: Vec<_> = lines.collect();
    text.join("\n").parse().unwrap_or_default()
}

fn from_environment(
    documented: Table,
    prefix: &str,
    read: &mut impl FnMut(&str) -> Option<String>,
) -> Table {
    let settings = documented.into_iter().filter_map(|(key, documented)| {
        let variable = prefix.to_owned() + &key.to_uppercase();
        let value = match documented {
            Value::Table(section) => {
                let section = from_environment(section, &(variable + "_"), read);
                (!section.is_empty()).then_some(Value::Table(section))?
            }
            Value::Array(sections) if sections.iter().any(Value::is_table) => return None,
            documented => typed(read(&variable)?, &documented),
        };
        Some((key, value))
    });
    settings.collect()
}

/// Converts a variable's text to the type of its setting. Text that does not parse stays a string,
/// and fails during deserialization.
fn typed(text: String, documented: &Value) -> Value {
    let value = match documented {
        Value::Integer(_) => text.parse().ok().map(Value::Integer),
        Value::Float(_) => text.parse().ok().map(Value::Float),
        Value::Boolean(_) => text.parse().ok().map(Value::Boolean),
        Value::Array(_) => Some(Value::Array(text.split(',').map(Value::from).collect())),
        _ => None,
    };
    value.unwrap_or(Value::String(text))
}

/// The environment variable of a setting.
pub(crate) fn variable_of(key: &str) -> String {
    format!("{VARIABLE_PREFIX}{}", key.replace('.', "_").to_uppercase())
}

/// The environment variables of all settings.
pub(crate) fn variables() -> Vec<String> {
    let mut variables = Vec::new();
    Layer::environment(|variable| {
        variables.push(variable.to_owned());
        None
    });
    variables
}

/// Returns the variable of the setting that an unknown variable is probably meant for. Other
/// programs use the same prefix, such as Kubernetes for a service named `synced`.
pub(crate) fn resembled_variable(unknown: &str) -> Option<String> {
    let unknown = unknown.to_uppercase();
    variables().into_iter().find(|known| {
        let mistakes_max = 1 + usize::from(known.len() > VARIABLE_PREFIX.len() + 6);
        let (meant, given) = (words(known), words(&unknown));
        // A single word could be anyone's, such as VERSION or SERVER.
        let is_telling = given.len() > 1 || given.iter().any(|word| word.len() > 7);
        strsim::damerau_levenshtein(known, &unknown) <= mistakes_max
            || meant == given
            || is_telling && meant.is_superset(&given)
    })
}

/// The words of a variable, except those that only say that it is a path.
fn words(variable: &str) -> BTreeSet<&str> {
    let words = variable.split('_').skip(1);
    words
        .filter(|word| !["DIR", "FILE", "PATH"].contains(word))
        .collect()
}

/// Returns the names that start with `SYNCED_` but match no setting.
pub(crate) fn unknown_variables(
    names: impl Iterator<Item = String>,
) -> impl Iterator<Item = String> {
    let known = variables();
    names.filter(move |name| name.starts_with(VARIABLE_PREFIX) && !known.contains(name))
}

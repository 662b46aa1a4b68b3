//! The table in `tests/model/README.md` names functions and TLA+ definitions that exist.

use std::{
    fs,
    path::{Path, PathBuf},
};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn read(path: &str) -> Option<String> {
    fs::read_to_string(root().join(path)).ok()
}

/// A row of the table: definitions of a TLA+ module, and the functions of a file that they model.
struct ModelRow<'a> {
    module: &'a str,
    definitions: Vec<&'a str>,
    file: &'a str,
    functions: Vec<&'a str>,
}

impl<'a> ModelRow<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let mut cells = line.trim_matches('|').split('|').map(str::trim);
        let (module, definitions) = cells.next()?.split_once(": ")?;
        Some(Self {
            module,
            definitions: definitions.split(", ").collect(),
            file: cells.next().filter(|file| file.starts_with("rust/"))?,
            functions: cells.next()?.split(' ').collect(),
        })
    }

    fn missing(&self) -> Vec<String> {
        let Self { module, file, .. } = self;
        let folder = module.to_lowercase();
        let model = read(&format!("tests/model/{folder}/{module}.tla")).unwrap_or_default();
        let code = read(file).unwrap_or_default();
        let definitions = self
            .definitions
            .iter()
            .filter(|name| !defines(&model, name));
        let functions = self.functions.iter().filter(|name| !has(&code, name));
        let undefined = definitions.map(|name| format!("{module}.tla does not define {name}"));
        let gone = functions.map(|name| format!("{file} has no function {name}"));
        undefined.chain(gone).collect()
    }
}

fn defines(model: &str, name: &str) -> bool {
    model.lines().any(|line| {
        let rest = line.strip_prefix(name);
        rest.is_some_and(|rest| rest.starts_with('(') || rest.starts_with(" =="))
    })
}

fn has(code: &str, function: &str) -> bool {
    ["(", "<"]
        .iter()
        .any(|end| code.contains(&format!("fn {function}{end}")))
}

#[test]
fn functions_and_definitions_in_the_models_readme_exist() {
    let readme = read("tests/model/README.md").unwrap();
    let rows: Vec<ModelRow<'_>> = readme.lines().filter_map(ModelRow::parse).collect();
    for module in ["Failover", "Hlc", "Progress", "Rounds", "Transactions"] {
        assert!(
            rows.iter().any(|row| row.module == module),
            "the README has no row for {module}"
        );
    }
    let missing: Vec<String> = rows.iter().flat_map(ModelRow::missing).collect();
    assert!(
        missing.is_empty(),
        "update these names in tests/model/README.md:\n{}",
        missing.join("\n")
    );
}

#[test]
fn missing_functions_and_definitions_are_reported() {
    let row = |line| ModelRow::parse(line).unwrap().missing();
    assert_eq!(
        row("| Hlc: Hear | rust/protocol/src/hlc.rs | observe |"),
        [""; 0]
    );
    assert_eq!(
        row("| Hlc: Hear | rust/protocol/src/hlc.rs | obser |").len(),
        1
    );
    assert_eq!(
        row("| Hlc: He | rust/protocol/src/hlc.rs | observe |").len(),
        1
    );
    assert_eq!(
        row("| Hlc: Hear, Heard | rust/protocol/src/gone.rs | observe now |").len(),
        3
    );
}

//! Tests that the commands and the configurations in the documentation are valid.

use std::{fs, path::Path};

use clap::{
    Parser as _,
    error::{ContextKind, ContextValue, ErrorKind},
};

use crate::{cli::Cli, config::settings::Settings};

/// Returns the name and the text of the README and of each page of the manual.
fn pages() -> Vec<(String, String)> {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let docs = fs::read_dir(repository.join("addons/synced_node/docs")).unwrap();
    docs.map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .chain([repository.join("README.md")])
        .map(|path| {
            let name = path.file_name().unwrap().display().to_string();
            (name, fs::read_to_string(path).unwrap())
        })
        .collect()
}

fn blocks<'a>(page: &'a str, language: &'a str) -> impl Iterator<Item = &'a str> {
    let fenced = page.split("```").skip(1).step_by(2);
    fenced.filter_map(move |block| block.strip_prefix(language)?.strip_prefix('\n'))
}

/// Returns the words of the `synced` command in a line of shell, if it has one.
fn command(line: &str) -> Option<Vec<&str>> {
    let line = line.split_once("$(").map_or(line, |(_, inner)| inner);
    let words = line.split('"').enumerate().flat_map(|(index, part)| {
        if index % 2 == 1 {
            vec![part]
        } else {
            part.split_whitespace().collect()
        }
    });
    let words: Vec<_> = words
        .take_while(|word| !["#", ">", "|", "&", "&&"].contains(word))
        .map(|word| word.trim_end_matches(')'))
        .collect();
    // Elsewhere, the word is the name of a file, a service or an image.
    let starts_here = |index: usize| match words[..index] {
        [] | ["sudo"] | ["docker", "exec", _] => true,
        ["docker", "run", ..] => !words[index - 1].starts_with("--"),
        [variable] => variable.contains('='),
        _ => false,
    };
    let start = (0..words.len())
        .find(|&index| ["synced", "./synced"].contains(&words[index]) && starts_here(index))?;
    Some(words[start..].to_vec())
}

/// Whether the command line is valid, except that something is left out or has a placeholder.
fn is_only_incomplete(error: &clap::Error) -> bool {
    match (error.kind(), error.get(ContextKind::InvalidValue)) {
        (ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand, _) => false,
        (_, Some(ContextValue::String(value))) => value.chars().all(|c| c.is_ascii_uppercase()),
        _ => true,
    }
}

#[test]
fn every_command_in_a_code_block_parses() {
    let mut count = 0;
    for (name, page) in pages() {
        for block in blocks(&page, "sh") {
            for words in block.replace("\\\n", " ").lines().filter_map(command) {
                count += 1;
                if let Err(error) = Cli::try_parse_from(&words) {
                    assert!(!error.use_stderr(), "{name}: {words:?}: {error}");
                }
            }
        }
    }
    assert!(count > 40, "only {count} commands were found");
}

#[test]
fn every_command_and_option_in_the_text_exists() {
    for (name, page) in pages() {
        let text = page.split("```").step_by(2);
        let spans = text.flat_map(|text| text.split('`').skip(1).step_by(2));
        for words in spans.filter_map(command) {
            if let Err(error) = Cli::try_parse_from(&words) {
                assert!(is_only_incomplete(&error), "{name}: {words:?}: {error}");
            }
        }
    }
}

#[test]
fn every_configuration_loads() {
    let mut count = 0;
    for (name, page) in pages() {
        for block in blocks(&page, "toml") {
            count += 1;
            let error = Settings::parse(block).err().map(|error| error.to_string());
            assert_eq!(error, None, "{name}:\n{block}");
        }
    }
    assert!(count > 0);
}

//! Extracts code blocks from the addon's guides and from the class reference in the extension's doc
//! comments.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::{Failure, Outcome, folder};

const PAGES: [&str; 2] = ["README.md", "addons/synced_node/README.md"];
const PAGE_FOLDER: &str = "addons/synced_node/docs";
const CLASS_FOLDER: &str = "rust/godot/src/classes";

/// A code block.
#[derive(Debug)]
pub struct CodeBlock {
    /// The file's path in the repository and the number of the line before the code.
    pub origin: String,
    /// The code, without indentation or comment markers.
    pub code: String,
}

impl CodeBlock {
    /// Returns every GDScript block in the documentation.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn all() -> Outcome<Vec<Self>> {
        let mut files = PAGES.map(PathBuf::from).to_vec();
        list_files(Path::new(PAGE_FOLDER), "md", &mut files)?;
        list_files(Path::new(CLASS_FOLDER), "rs", &mut files)?;
        let mut blocks = Vec::new();
        for file in files {
            let text = fs::read_to_string(folder::repository().join(&file))
                .map_err(Failure::of(file.display()))?;
            if text.contains("[codeblock]") {
                let message = "[codeblock] is one long line in the class help: write ```gdscript";
                return Err(Failure::new(format!("{}: {message}", file.display())));
            }
            blocks.extend(in_text(&file.display().to_string(), &text, "gdscript"));
        }
        Ok(blocks)
    }

    /// Returns the first block on `page` that contains `text`.
    ///
    /// # Errors
    /// Fails if there is no such block.
    pub fn find(page: &str, text: &str) -> Outcome<Self> {
        let mut blocks = Self::all()?.into_iter();
        blocks
            .find(|block| block.origin.starts_with(page) && block.code.contains(text))
            .ok_or_else(|| Failure::new(format!("{page} has no code with \"{text}\"")))
    }

    /// Returns the first block on `page` that is tagged with `language` and contains `content`.
    ///
    /// # Errors
    /// Fails if there is no such block.
    pub fn in_language(page: &str, language: &str, content: &str) -> Outcome<Self> {
        let text =
            fs::read_to_string(folder::repository().join(page)).map_err(Failure::of(page))?;
        let mut blocks = in_text(page, &text, language).into_iter();
        let found = blocks.find(|block| block.code.contains(content));
        found.ok_or_else(|| Failure::new(format!("{page} has no {language} with {content}")))
    }

    /// Returns the block as a complete script. A fragment is wrapped in a script that extends
    /// `base`.
    #[must_use]
    pub fn script(&self, base: &str) -> String {
        let has = |start: &str| self.code.lines().any(|line| line.starts_with(start));
        if has("extends ") {
            self.code.clone()
        } else if has("func ") {
            format!("extends \"{base}\"\n{}", self.code)
        } else {
            let body = self.code.lines().map(|line| format!("    {line}\n"));
            let body: String = body.collect();
            format!("extends \"{base}\"\nfunc run() -> void:\n{body}")
        }
    }

    /// Returns a [`Player`](crate::player::Player)'s expression for a new `Node` with the block as
    /// its script.
    #[must_use]
    pub fn node(&self) -> String {
        let script = serde_json::Value::from(self.script("res://docs/context.gd"));
        format!("scripted(Node.new(), {script})")
    }
}

fn list_files(folder: &Path, extension: &str, found: &mut Vec<PathBuf>) -> Outcome {
    let entries = fs::read_dir(folder::repository().join(folder))
        .and_then(|entries| entries.collect::<Result<Vec<_>, _>>())
        .map_err(Failure::of(folder.display()))?;
    for entry in entries {
        let path = folder.join(entry.file_name());
        if entry.path().is_dir() {
            list_files(&path, extension, found)?;
        } else if path.extension().is_some_and(|found| found == extension) {
            found.push(path);
        }
    }
    Ok(())
}

fn in_text(file: &str, text: &str, language: &str) -> Vec<CodeBlock> {
    let mut blocks = Vec::new();
    let mut lines = text.lines().enumerate();
    while let Some((number, line)) = lines.next() {
        let start = line.trim_start().trim_start_matches("/// ");
        if start.strip_prefix("```") != Some(language) {
            continue;
        }
        // The indentation of the opening line, including any comment marker.
        let margin = line.len() - start.len();
        let inside = lines.by_ref().map(|(_, line)| line);
        let inside = inside.take_while(|line| !line.ends_with("```"));
        let code: Vec<_> = inside
            .map(|line| line.get(margin..).unwrap_or(""))
            .collect();
        blocks.push(CodeBlock {
            origin: format!("{file}:{}", number + 1),
            code: code.join("\n") + "\n",
        });
    }
    blocks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_extracted_from_pages_and_doc_comments() {
        let text = "1. So:\n   ```gdscript\n   func a():\n       b()\n\n   ```\n/// ```gdscript\n\
            /// c()\n/// ```\n";
        let blocks = in_text("page", text, "gdscript");
        let found: Vec<_> = blocks
            .iter()
            .map(|block| (block.origin.as_str(), block.code.as_str()))
            .collect();
        assert_eq!(
            found,
            [("page:2", "func a():\n    b()\n\n"), ("page:7", "c()\n")]
        );
    }
}

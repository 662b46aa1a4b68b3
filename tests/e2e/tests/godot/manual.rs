//! The manual: its site in a real Chromium, its indexes, and its list of error codes.

use std::{fs, process::Command, time::Duration};

use synced_e2e::browser::Browser;
use synced_harness::{Failure, Outcome, folder, process::Process, quotes};

/// The timeout for building the site. Allows for a busy machine, and for downloading Sphinx.
const TIME_MAX: Duration = Duration::from_secs(900);
const DOCS: &str = "addons/synced_node/docs";
const TUTORIAL_PAGES_MAX: usize = 10;
const GAME_MANUAL_WORDS_MAX: usize = 30_000;

/// Returns the target of each link that starts an item of a list.
fn listed(text: &str) -> Vec<String> {
    let target = |line: &str| {
        let item = line.trim_start_matches(|c: char| c.is_ascii_digit());
        let link = item.strip_prefix("- [").or(item.strip_prefix(". ["))?;
        Some(link.split_once("](")?.1.split_once(')')?.0.to_owned())
    };
    text.lines().filter_map(target).collect()
}

#[test]
fn every_page_belongs_to_exactly_one_of_three_manuals() -> Outcome {
    let docs = folder::repository().join(DOCS);
    let manuals = listed(&quotes::read("addons/synced_node/README.md")?);
    assert_eq!(manuals.len(), 3, "{manuals:?}");
    let mut entries = Vec::new();
    for manual in manuals {
        let index = docs.with_file_name(manual);
        entries.extend(
            listed(&quotes::read(&index)?)
                .iter()
                .map(|page| docs.join(page)),
        );
        entries.push(index);
    }
    for (page, _) in quotes::pages()? {
        if page.starts_with(&docs) {
            let count = entries.iter().filter(|entry| **entry == page).count();
            assert_eq!(count, 1, "list {} in exactly one index", page.display());
        }
    }
    Ok(())
}

#[test]
fn the_tutorial_has_at_most_ten_pages_and_each_leads_to_the_next() -> Outcome {
    let index = quotes::read(format!("{DOCS}/making_a_game.md"))?;
    let tutorial = index
        .split("\n## ")
        .find(|section| section.starts_with("Tutorial"));
    let pages = listed(tutorial.unwrap_or_default());
    assert!((2..=TUTORIAL_PAGES_MAX).contains(&pages.len()), "{pages:?}");
    for (page, next) in pages.iter().zip(&pages[1..]) {
        let text = quotes::read(format!("{DOCS}/{page}"))?;
        assert!(
            text.contains(&format!("]({next}).\n")),
            "end the steps of {page} with a link to {next}"
        );
    }
    Ok(())
}

#[test]
fn the_manual_for_making_a_game_has_fewer_than_30_000_words() -> Outcome {
    let index = quotes::read(format!("{DOCS}/making_a_game.md"))?;
    let pages = listed(&index);
    assert!(pages.len() > TUTORIAL_PAGES_MAX, "{pages:?}");
    let mut words = index.split_whitespace().count();
    for page in pages {
        words += quotes::read(format!("{DOCS}/{page}"))?
            .split_whitespace()
            .count();
    }
    assert!(
        words < GAME_MANUAL_WORDS_MAX,
        "the manual has {words} words: move details of single methods to the class reference"
    );
    Ok(())
}

#[test]
fn the_search_finds_a_guide_a_method_and_an_error_code() -> Outcome {
    let folder = folder::fresh("manual")?;
    let mut command = Command::new(folder::repository().join("scripts/manual"));
    command.args(["--no-build", "--serve"]);
    let mut server = Process::spawn("scripts/manual", &mut command, &folder.join("manual.log"))?;
    let site = server.wait_for_line("serving", TIME_MAX, |line| {
        let (host_and_port, _) = line.split_once("(http://")?.1.split_once('/')?;
        Some(format!("http://{host_and_port}"))
    })?;
    let mut browser = Browser::start(&folder, &[])?;
    for (query, page) in [
        ("marshmallow", "meet_in_a_room.html"),
        ("give_ownership", "class_syncednode.html"),
        ("would_cycle", "error_codes.html"),
    ] {
        browser.open(&format!("{site}/search.html?q={query}"))?;
        browser.until(&format!(
            "document.querySelector(\"#search-results a[href^='{page}']\")"
        ))?;
    }
    let loaded: Vec<String> =
        browser.get("performance.getEntriesByType('resource').map(entry => entry.name)")?;
    assert!(
        loaded.iter().all(|url| url.starts_with(&site)),
        "{loaded:#?}"
    );
    assert!(browser.errors().is_empty(), "{:#?}", browser.errors());
    Ok(())
}

#[test]
fn every_code_of_a_session_or_a_rejection_is_explained() -> Outcome {
    let read =
        |file| fs::read_to_string(folder::repository().join(file)).map_err(Failure::of(file));
    let page = read("addons/synced_node/docs/error_codes.md")?;
    for file in [
        "rust/godot/src/receive/fault.rs",
        "rust/protocol/src/mutation.rs",
        "rust/protocol/src/network.rs",
    ] {
        let source = read(file)?;
        let is_code = |text: &&str| text.chars().all(|c| c.is_ascii_lowercase() || c == '_');
        let arms = source.split("=> \"").skip(1);
        let texts = arms.filter_map(|arm| arm.split('"').next());
        let codes: Vec<_> = texts
            .filter(is_code)
            .filter(|code| !code.is_empty())
            .collect();
        assert!(codes.len() >= 5, "the codes are no longer in {file}");
        for code in codes {
            assert!(
                page.contains(&format!("`{code}`")),
                "explain {code} in error_codes.md"
            );
        }
    }
    Ok(())
}

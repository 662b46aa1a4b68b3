//! The manual: its site in a real Chromium, and its list of error codes.

use std::{fs, process::Command, time::Duration};

use synced_e2e::browser::Browser;
use synced_harness::{Failure, Outcome, folder, process::Process};

/// The timeout for building the site. Allows for a busy machine, and for downloading Sphinx.
const TIME_MAX: Duration = Duration::from_secs(900);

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

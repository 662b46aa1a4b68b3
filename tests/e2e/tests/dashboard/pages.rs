//! What the pages show.

use synced_harness::{
    Outcome,
    bot::{Bot, static_world::StaticWorld},
    relay::Relay,
};
use synced_protocol::{
    id::PropertyId,
    mutation::{Mutation, ParentRef},
    time::Micros,
    value::Value,
};
use synced_transport::NetworkConditions;

use crate::{GAME, Site, assert_no_errors, go_to, join, spawn, text};

#[test]
fn players_are_measured_until_the_server_is_gone() -> Outcome {
    let mut site = Site::start("players")?;
    let network = NetworkConditions::losing(0.1).with_round_trip(Micros::from_millis(80));
    let relay = Relay::start(site.server.address(), network, 1)?;
    let _ann = join(&site.server.url_by(relay.address()), "Ann")?;
    let mut browser = site.open("players")?;
    browser.until_text("#players", "Ann")?;
    let cell = |column| {
        format!(
            "parseFloat(players.querySelector('td:nth-child({column})').innerText.replace('≈', ''))"
        )
    };
    let [round_trip, loss, sent, received] = [6, 7, 8, 9].map(cell);
    browser.until(&format!(
        "{round_trip} >= 80 && {sent} > 0 && {received} > 0"
    ))?;
    browser.until(&format!("{loss} > 0"))?;
    browser.click("#players .link")?;
    browser.until_text(".plot .legend", " ms")?;
    go_to(&mut browser, "")?;
    browser.until_text(".tiles", "Players\n1")?;
    browser.until_text(".plot .legend", " ms")?;
    site.server.freeze()?;
    browser.until_text("#offline", "slow to answer")?;
    site.server.unfreeze()?;
    site.server.stop()?;
    browser.until_text("#offline", "Trying again")?;
    browser.until_text("#offline", "open the link that it has printed")?;
    browser.until_text("#connection", "Disconnected")?;
    browser.until_text(".plot .legend", "–")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn the_tree_follows_the_room() -> Outcome {
    let site = Site::start("tree")?;
    let mut ann = site.join("Ann")?;
    let cup = spawn(&mut ann, 1, "Cup", text("empty"));
    let mut browser = site.open("rooms")?;
    browser.click("#rooms a")?;
    browser.until_text(".tree", "\"empty\"")?;
    browser.focus(".tree")?;
    browser.press("Home")?;
    browser.until_text(".facts", "Ann (player")?;
    let properties = vec![(PropertyId(0), Value::Int(i64::MAX))];
    ann.propose(Mutation::SetProperties {
        node: cup,
        properties,
    });
    browser.until_text("#properties", "label\t9223372036854775807")?;
    let anchor = spawn(&mut ann, 2, "Tray", text("wooden"));
    let parent = ParentRef {
        anchor,
        path: "Top".to_owned(),
    };
    ann.propose(Mutation::Reparent { node: cup, parent });
    browser.until_text(".facts", "Tray/Top/Cup")?;
    browser.until_text("[aria-level='2']", "Top/Cup")?;
    // The first press moves to the parent, and the second collapses it.
    browser.press("ArrowLeft")?;
    browser.press("ArrowLeft")?;
    browser.until("document.querySelectorAll('.row').length == 1")?;
    ann.propose(Mutation::Despawn { node: anchor });
    browser.until_text(".tree", "No nodes")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_large_tree_has_only_the_rows_in_view() -> Outcome {
    let site = Site::start("large")?;
    let game = Bot::config(GAME.0, GAME.1, "").game;
    let world = StaticWorld {
        nodes: 10_000,
        properties: 1,
    };
    let _built = world.build(&site.server.url().parse().unwrap(), &game)?;
    let mut browser = site.open("rooms/default")?;
    browser.until_text("#node-count", "10,000 nodes")?;
    browser.focus(".tree")?;
    browser.press("End")?;
    browser.until_text("[aria-selected=true][aria-posinset='9999']", "resting_0")?;
    assert!(browser.get::<u32>("document.querySelectorAll('.row').length")? < 50);
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn hostile_names_and_values_are_shown_as_text() -> Outcome {
    const MARKUP: &str = "<img src=x onerror=alert(1)>";
    let site = Site::start("hostile")?;
    let mut mallory = site.join(MARKUP)?;
    spawn(&mut mallory, 1, "<img src=x>", text(MARKUP));
    let mut browser = site.open("rooms/default")?;
    browser.focus(".tree")?;
    browser.until_text(".tree", "<img src=x>")?;
    browser.press("Home")?;
    for place in [".tree", ".facts", "#properties", "#players"] {
        browser.until_text(place, MARKUP)?;
    }
    browser.click("#players .kick")?;
    browser.until_text("dialog", MARKUP)?;
    assert_eq!(
        browser.get::<u32>("document.querySelectorAll('img[src=x]').length")?,
        0
    );
    assert_no_errors(&browser);
    // The policy would also stop a mistake in the page's code.
    let failure = browser
        .get::<String>("document.body.innerHTML = '<b>'")
        .unwrap_err();
    assert!(failure.to_string().contains("TrustedHTML"), "{failure}");
    Ok(())
}

#[test]
fn numbers_are_exact_or_marked_and_characters_stay_whole() -> Outcome {
    let site = Site::start("numbers")?;
    let mut ann = site.join("Ann")?;
    let numbers = [1_234_567.5, 1_799_500_123.25, f64::INFINITY, f64::NAN];
    spawn(
        &mut ann,
        1,
        "Clock",
        Value::PackedFloat64Array(numbers.to_vec()),
    );
    let mut browser = site.open("rooms/DEFAULT")?;
    browser.until_text(".tree", r#"[1234567.5, 1799500123.25, "inf", "nan"]"#)?;
    let texts: Vec<String> = browser.get(
        "import('./assets/format.js').then(({size, count, shortened}) =>
           [size(1500), size(1234), count(7), count(7.5), shortened('abc👩‍🚀de', 4)])",
    )?;
    assert_eq!(texts, ["1.5 kB", "≈1.23 kB", "7", "≈8", "abc👩‍🚀…"]);
    // A standalone server has no other server for its players.
    go_to(&mut browser, "")?;
    browser.until_text("#servers", "leader")?;
    assert!(!browser.get::<bool>("servers.innerText.includes('Drain')")?);
    assert_no_errors(&browser);
    Ok(())
}

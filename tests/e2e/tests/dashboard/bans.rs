//! The list of bans, and what a ban reports.

use std::{fs, process::Command};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD as BASE64};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::json;
use synced_client::event::EndReason;
use synced_e2e::browser::Browser;
use synced_harness::{Outcome, bot::Bot, folder, server};
use synced_protocol::{
    message::{Refusal, SignedToken},
    mutation::Mutation,
    short_text::Reason,
};

use crate::{GAME, Site, assert_buttons_are_in_view, assert_no_errors, choose, confirm, go_to};

fn keys() -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap()
}

fn start_with_accounts(test: &str) -> Outcome<Site> {
    let file = folder::fresh(&format!("dashboard-{test}-keys"))?.join("keys.json");
    let key = json!({"kty": "OKP", "crv": "Ed25519", "x": BASE64.encode(keys().public_key())});
    fs::write(&file, json!({"keys": [key]}).to_string()).unwrap();
    Site::start_with(test, |options| {
        options
            .set("tokens", file.display())
            .set("host_rights", true)
    })
}

fn sign_in(site: &Site, account: &str, name: &str) -> Outcome<Bot> {
    let claims = json!({"sub": account, "name": name, "exp": u32::MAX});
    let [head, claims] =
        [json!({"alg": "EdDSA"}), claims].map(|part| BASE64.encode(part.to_string()));
    let signature = BASE64.encode(keys().sign(format!("{head}.{claims}").as_bytes()));
    let mut config = Bot::config(GAME.0, GAME.1, name);
    config.token = SignedToken(format!("{head}.{claims}.{signature}"));
    Bot::join(&site.server.url(), config)
}

fn begin_ban(browser: &mut Browser, kind: &str, who: &str, seconds: u32) -> Outcome {
    browser.click("#add-ban")?;
    choose(browser, "kind", kind)?;
    choose(browser, "seconds", seconds)?;
    browser.fill("dialog [name=who]", who)
}

#[test]
fn two_bans_under_one_name_are_lifted_one_by_one() -> Outcome {
    let site = start_with_accounts("namesakes")?;
    let mut browser = site.open("players")?;
    for (account, seconds) in [("cheater", 31_536_000), ("rude", 600)] {
        let _bob = sign_in(&site, account, "Bob")?;
        browser.click("#players .ban")?;
        choose(&mut browser, "seconds", seconds)?;
        confirm(&mut browser, "1 player had to leave")?;
        browser.until_text("#players", "No players")?;
    }
    browser.until("bans.querySelectorAll('tbody tr').length == 2")?;

    let mut unban = Command::new(server::program()?);
    unban
        .args(["players", "unban", "Bob", "--directory"])
        .arg(site.folder.join("server"));
    let refusal = String::from_utf8(unban.output().unwrap().stderr).unwrap();
    let ids: [String; 2] =
        browser.get("[...bans.querySelectorAll('td.code')].map(it => it.innerText)")?;
    assert!(ids.iter().all(|id| refusal.contains(id)), "{refusal}");

    browser.get::<()>(
        "[...bans.querySelectorAll('tr')].find(it => it.innerText.includes(' min'))
            .querySelector('button').click()",
    )?;
    confirm(&mut browser, "Lifted")?;
    browser.until("!bans.innerText.includes(' min') && bans.innerText.includes('365 days')")?;
    sign_in(&site, "rude", "Bob")?;
    assert!(sign_in(&site, "cheater", "Bob").is_err());
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_hosts_ban_is_listed_and_lifted() -> Outcome {
    let site = start_with_accounts("room-ban")?;
    let (mut ann, ben) = (sign_in(&site, "ann", "Ann")?, sign_in(&site, "ben", "Ben")?);
    ann.confirm(Mutation::Kick {
        player: ben.player(),
        reason: Reason::new("spam"),
        ban_s: 600,
    })?;
    let mut browser = site.open("players")?;
    browser.until("bans.textContent.includes('Benplayerdefault')")?;
    go_to(&mut browser, "rooms/default")?;
    browser.until_text("main h1", "Default room")?;
    browser.click("[aria-label='Unban Ben']")?;
    confirm(&mut browser, "Lifted")?;
    browser.until_text("#bans", "No host or moderator")?;
    sign_in(&site, "ben", "Ben")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_ban_says_that_it_matches_nobody_or_changes_nothing() -> Outcome {
    let site = start_with_accounts("idle-ban")?;
    let _anna = sign_in(&site, "4711", "Anna")?;
    let mut browser = site.open("players")?;
    for (kind, who, seconds, result) in [
        (
            "account",
            "Anna",
            600,
            "No connected player has this account",
        ),
        (
            "address",
            "192.0.2.7",
            86_400,
            "No connected player has this address",
        ),
        ("address", "192.0.2.7", 600, "Nothing has changed"),
    ] {
        begin_ban(&mut browser, kind, who, seconds)?;
        confirm(&mut browser, result)?;
    }
    for (kind, who, advice) in [
        ("account", "   ", "Account or address: Enter an account"),
        (
            "address",
            "192.0.2",
            "Account or address: Enter an IP address",
        ),
    ] {
        begin_ban(&mut browser, kind, who, 600)?;
        browser.click("dialog .primary")?;
        browser.until_text("dialog .error", advice)?;
        browser.click("dialog [type=button]")?;
        browser.until("!document.querySelector('dialog')")?;
    }
    browser.until(
        "bans.querySelectorAll('tbody tr').length == 2 && bans.innerText.includes('24 h')",
    )?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_long_reason_arrives_whole_and_long_texts_leave_the_buttons_in_view() -> Outcome {
    let site = start_with_accounts("long-ban")?;
    let mut player = sign_in(&site, "long", &"W".repeat(256))?;
    let mut browser = site.open("players")?;
    browser.click("#players .ban")?;
    assert_buttons_are_in_view(&mut browser);
    browser.fill("dialog [name=reason]", &"語".repeat(1_001))?;
    browser.click("dialog .primary")?;
    browser.until_text("dialog .error", "Enter at most 1000 characters, not 1001")?;
    let reason = "語".repeat(1_000);
    browser.fill("dialog [name=reason]", &reason)?;
    confirm(&mut browser, "Banned")?;
    browser.until_text("#bans", &reason)?;
    assert_buttons_are_in_view(&mut browser);
    assert_eq!(
        player.wait_for_end()?,
        EndReason::Refused(Refusal::Removed {
            reason,
            minutes: 60
        })
    );
    assert_no_errors(&browser);
    Ok(())
}

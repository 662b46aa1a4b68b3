//! Who can reach the dashboard's data, and how.

use std::{fs, process::Command};

use base64::{Engine, prelude::BASE64_STANDARD};
use ring::digest::{SHA256, digest};
use rustls::{
    pki_types::{CertificateDer, pem::PemObject},
    server::ParsedCertificate,
};
use synced_e2e::browser::Browser;
use synced_harness::{Outcome, server};

use crate::{Site, assert_no_errors, go_to, spawn, text};

#[test]
fn nothing_is_shown_without_the_token() -> Outcome {
    let site = Site::start("token")?;
    let _ann = site.join("Ann")?;
    let mut browser = Browser::start(&site.folder, &[])?;
    browser.open(&format!("{}/#/players", site.origin))?;
    browser.fill("#sign-in input", "wrong")?;
    browser.press("Enter")?;
    browser.until_text("#sign-in", "refused this token")?;
    assert_eq!(
        browser.get::<String>("document.querySelector('main').textContent")?,
        ""
    );
    browser.fill("#sign-in input", &format!("{}…", &site.token[..8]))?;
    browser.press("Enter")?;
    browser.until_text("#sign-in", "not copied whole")?;
    browser.fill("#sign-in input", &site.token)?;
    browser.press("Enter")?;
    browser.until_text("#players", "Ann")?;
    browser.click("#sign-out")?;
    browser.until("!document.body.textContent.includes('Ann') && sessionStorage.length == 0")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_page_of_another_origin_can_neither_read_nor_act() -> Outcome {
    let site = Site::start("origin")?;
    let _ann = site.join("Ann")?;
    let mut browser = site.open("players")?;
    // Any document of another origin will do, if it has no policy of its own.
    let (origin, token) = (&site.origin, &site.token);
    browser.open(&format!(
        "{}/v1/players",
        origin.replace("127.0.0.1", "localhost")
    ))?;
    let mut fetch = |path: &str, options: &str| {
        browser.get::<String>(&format!(
            "fetch('{origin}/v1/{path}', {options}).then(it => it.type, () => 'blocked')"
        ))
    };
    let with_token = format!("{{headers: {{Authorization: 'Bearer {token}'}}}}");
    assert_eq!(fetch("players", "{credentials: 'include'}")?, "blocked");
    assert_eq!(fetch("players", &with_token)?, "blocked");
    let kick = r#"{method: 'POST', mode: 'no-cors', body: '{"who":{"name":"Ann"}}'}"#;
    assert_eq!(fetch("kick", kick)?, "opaque");
    let frame =
        format!("Object.assign(document.createElement('iframe'), {{src: '{origin}', onload}})");
    browser.get::<()>(&format!(
        "new Promise(onload => document.body.append({frame})).then(() => {{}})"
    ))?;
    let errors = browser.errors();
    assert!(
        errors.iter().any(|error| error.contains("frame-ancestors")),
        "{errors:#?}"
    );
    // The tab was signed in all along, and the kick had no effect.
    browser.open(&format!("{origin}/#/players"))?;
    browser.until_text("#players", "Ann")
}

#[test]
fn the_dashboard_works_over_http_3_on_the_games_port() -> Outcome {
    act_on_the_games_port("http-3", "h3")
}

#[test]
fn the_dashboard_works_over_https_on_the_games_port() -> Outcome {
    act_on_the_games_port("https", "http/1.1")
}

fn act_on_the_games_port(test: &str, protocol: &str) -> Outcome {
    let site = Site::start_with(test, |options| {
        options
            .set("api_public", true)
            .set("tcp_listen", "127.0.0.1:0")
    })?;
    let mut ann = site.join("Ann")?;
    let pem = fs::read(site.folder.join("server/ca.pem")).unwrap();
    let certificate = CertificateDer::from_pem_slice(&pem).unwrap();
    let key = ParsedCertificate::try_from(&certificate)
        .unwrap()
        .subject_public_key_info();
    let pin = BASE64_STANDARD.encode(digest(&SHA256, &key));
    let mut address = site.server.address();
    if let Some((_, route)) = site.server.invitation().split_once("?tcp=")
        && protocol != "h3"
    {
        address.set_port(route.split('#').next().unwrap().parse().unwrap());
    }
    let options = [
        match protocol {
            "h3" => format!("--origin-to-force-quic-on={address}"),
            _ => "--disable-quic".to_owned(),
        },
        format!("--ignore-certificate-errors-spki-list={pin}"),
    ];
    let mut browser = Browser::start(&site.folder, &[&options[0], &options[1]])?;
    browser.open(&format!("https://{address}/#token={}", site.token))?;
    browser.until_text("#servers", "leader")?;
    assert_eq!(browser.get::<String>("location.hash")?, "#/");
    go_to(&mut browser, "rooms/default")?;
    browser.until_text("#players", "Ann")?;
    spawn(&mut ann, 1, "Cup", text("full"));
    browser.until_text(".tree", "\"full\"")?;
    browser.click("#players .kick")?;
    browser.click("dialog .primary")?;
    browser.until_text("#players", "No players")?;
    let entries = "['navigation', 'resource'].flatMap(type => performance.getEntriesByType(type))";
    let protocols: Vec<String> = browser.get(&format!(
        "[...new Set({entries}.map(it => it.nextHopProtocol))]"
    ))?;
    assert_eq!(protocols, [protocol]);
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_read_only_session_is_marked_and_offers_no_action() -> Outcome {
    let site = Site::start("read-only")?;
    let _ann = site.join("Ann")?;
    let mut print = Command::new(server::program()?);
    print
        .args(["token", "api", "--read-only", "--directory"])
        .arg(site.folder.join("server"));
    let token = String::from_utf8(print.output().unwrap().stdout).unwrap();
    let mut browser = site.open_with(token.trim(), "players")?;
    browser.until_text("#players", "Ann")?;
    browser.until_text("#connection", "Read-only")?;
    let offered =
        "[...document.querySelectorAll('.kick, .ban, #add-ban')].map(it => it.checkVisibility())";
    assert_eq!(browser.get::<Vec<bool>>(offered)?, [false; 3]);
    assert_no_errors(&browser);
    Ok(())
}

//! The operator's actions.

use synced_client::event::EndReason;
use synced_harness::Outcome;
use synced_protocol::message::Refusal;

use crate::{Site, assert_buttons_are_in_view, assert_no_errors, choose, confirm};

#[test]
fn a_player_is_kicked_with_the_keyboard() -> Outcome {
    let site = Site::start("kick")?;
    let (_ann, mut ben) = (site.join("Ann")?, site.join("Ben")?);
    let mut browser = site.open("players")?;
    browser.focus("[aria-label='Kick Ben']")?;
    browser.press("Enter")?;
    browser.fill("dialog [name=reason]", "Be nice")?;
    browser.press("Enter")?;
    browser.until_text("#toast", "Kicked")?;

    let end = EndReason::Refused(Refusal::Removed {
        reason: "Be nice".to_owned(),
        minutes: 0,
    });
    assert_eq!(ben.wait_for_end()?, end);
    browser.until("players.innerText.includes('Ann') && !players.innerText.includes('Ben')")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_ban_is_added_and_lifted_and_a_refusal_is_explained() -> Outcome {
    let site = Site::start("ban")?;
    let _ann = site.join("Ann")?;
    let mut browser = site.open("players")?;
    browser.click("#players .ban")?;
    browser.click("dialog .primary")?;
    browser.until_text("dialog .error", "on the server's own machine")?;
    browser.click("dialog [type=button]")?;
    browser.until("!document.querySelector('dialog')")?;
    browser.click("#add-ban")?;
    choose(&mut browser, "kind", "address")?;
    browser.fill("[name=who]", "192.0.2.7")?;
    browser.press("Enter")?;
    browser.until("!document.querySelector('dialog')")?;
    browser.click("[aria-label='Unban 192.0.2.7']")?;
    browser.click("dialog .primary")?;
    browser.until_text("#bans", "Nobody is banned")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_room_is_created_and_closed() -> Outcome {
    let site = Site::start("rooms")?;
    let mut browser = site.open("rooms")?;
    browser.click("#create-room")?;
    browser.fill("dialog [name=name]", "Forest")?;
    browser.press("Enter")?;
    browser.until("!document.querySelector('dialog')")?;
    browser.until_text("#rooms", "Forest")?;
    browser.click("[aria-label^='Close room']")?;
    browser.click("dialog .primary")?;
    browser.until_text("#toast", "Closed room")?;
    browser.until("!rooms.innerText.includes('Forest')")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn a_room_gets_the_settings_that_its_dialog_shows_after_a_lost_response() -> Outcome {
    let site = Site::start("lost-response")?;
    let mut browser = site.open("rooms")?;
    browser.get::<()>(
        "{ const real = fetch;
           window.fetch = async (url, options) => {
             const response = await real(url, options);
             if (options.method == 'POST' && window.isLossy) throw new TypeError();
             return response;
           };
           void (window.isLossy = true) }",
    )?;
    browser.click("#create-room")?;
    for _ in 0..2 {
        browser.click("dialog .primary")?;
        browser.until_text("dialog .error", "does not respond")?;
    }
    browser.get::<()>("void (window.isLossy = false)")?;
    browser.fill("dialog [name=password]", "secret")?;
    confirm(&mut browser, "Created room")?;
    let row = "[...rooms.querySelectorAll('tbody tr')]
        .find(it => toast.innerText.includes(it.cells[0].innerText))";
    browser.until(&format!("{row}?.innerText.includes('password')"))?;
    // The default room, one for both lost responses, and the one with the password.
    assert_eq!(
        browser.get::<u32>("rooms.querySelectorAll('tbody tr').length")?,
        3
    );

    let create = |body| {
        format!(
            "fetch('v1/rooms', {{method: 'POST', body: '{body}', headers: {{\
             'Idempotency-Key': 'k', Authorization: 'Bearer {}'}}}}).then(it => it.status)",
            site.token
        )
    };
    for (body, status) in [("{}", 201), ("{}", 201), (r#"{"password": "secret"}"#, 422)] {
        assert_eq!(browser.get::<u32>(&create(body))?, status, "{body}");
    }
    Ok(())
}

#[test]
fn a_size_beyond_the_limit_is_refused_and_a_long_name_wraps() -> Outcome {
    let site = Site::start("limits")?;
    let mut browser = site.open("rooms")?;
    browser.click("#create-room")?;
    for (size, advice) in [
        ("100000", "Enter at most 128"),
        ("99999999999", "Enter a smaller number"),
    ] {
        browser.fill("dialog [name=players_max]", size)?;
        browser.click("dialog .primary")?;
        browser.until_text(
            "dialog .error",
            &format!("Maximum number of players: {advice}"),
        )?;
    }
    browser.fill("dialog [name=players_max]", "128")?;
    browser.fill("dialog [name=name]", &"W".repeat(57))?;
    confirm(&mut browser, "Created room")?;
    browser.until_text("#rooms", "WWW")?;
    assert_eq!(
        browser.get::<u32>("rooms.querySelectorAll('tbody tr').length")?,
        2
    );
    assert_buttons_are_in_view(&mut browser);
    assert_no_errors(&browser);
    Ok(())
}

//! The operator's actions.

use synced_client::event::EndReason;
use synced_harness::Outcome;
use synced_protocol::{message::Refusal, short_text::Reason};

use crate::{Site, assert_no_errors};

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
        reason: Reason::new("Be nice"),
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
    browser.get::<()>("void (document.querySelector('[name=kind]').value = 'address')")?;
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

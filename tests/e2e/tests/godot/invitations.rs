//! Invitations to rooms and hosted games. Those that aim at a token are in `tokens`.

use synced_harness::{
    Outcome, code_blocks::CodeBlock, folder, game_session::GameSession, lockstep::in_lockstep,
    player::Player,
};

const PAGE: &str = "addons/synced_node/docs/invitations.md";
const CREATE: &str = "SyncedSession.invitations.create()";

fn accept(invitation: &str) -> String {
    format!("SyncedSession.invitations.accept({invitation:?})")
}

fn arrives(player: &mut Player, invitation: &str) -> Outcome {
    player.until(&format!(
        "SyncedSession.is_joined() and {CREATE} == {invitation:?}"
    ))
}

/// An expression for a node with the page's script that contains this text.
fn script(text: &str) -> Outcome<String> {
    Ok(CodeBlock::find(PAGE, text)?.node())
}

#[test]
fn a_game_follows_invitations_at_its_start_and_from_any_session() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("invitations")?;
    let (mut ann, mut cat) = (
        session.open("ann", "nothing")?,
        session.open("cat", "nothing")?,
    );
    let hosts = vec![session.server().address().to_string(); 20].join(",");
    let pin = session.server().fingerprint();
    let code: String = ann.get(&format!(
        "await SyncedSession.create_room({{server_url = '{hosts}?tcp=1/a', fingerprint = '{pin}'}})"
    ))?;
    let room: String = ann.get(CREATE)?;
    assert!(
        room.len() <= 255 && room.ends_with(&format!("/{code}?tcp=1/a#sha256={pin}")),
        "{room}"
    );
    cat.run("SyncedSession.host({port = 0})")?;
    let hosted: String = cat.get(CREATE)?;

    let project = folder::repository().join("tests/godot/e2e");
    let mut command = session
        .godot()
        .headless(&project, &session.folder().join("ben"))?;
    command.arg(&room);
    let mut ben = Player::start_by(command, "ben", session.folder())?.ready()?;
    ben.run("open('nothing')")?;
    ben.run(
        "SyncedSession.debug.set_network_conditions({round_trip_msec = 80, loss_percent = 2})",
    )?;
    let open_menu = format!("world.add_child({})", script("from_command_line")?);
    ben.run(&open_menu)?;
    arrives(&mut ben, &room)?;
    ann.until("SyncedSession.get_players().size() == 2")?;
    ben.run(&format!(
        "var it := {}; it.join_friend({hosted:?}); it.free()",
        script("join_friend")?
    ))?;
    arrives(&mut ben, &hosted)?;
    ann.until("SyncedSession.get_players().size() == 1")?;

    // Neither session has a password, so a player who has one would meet strangers.
    let mut dan = session.open("dan", "nothing")?;
    for (invitation, code) in [(&hosted, "wrong_password"), (&room, "foreign_server")] {
        dan.run(&format!(
            "SyncedSession.invitations.accept({invitation:?}, {{password = 'ours'}})\n\
             await SyncedSession.session_failed"
        ))?;
        assert_eq!(dan.get::<String>("SyncedSession.get_error_code()")?, code);
    }
    dan.quit()?;

    // None of these ends the session.
    let malformed = [
        ("KWDMXB", "it has no \"synced://\""),
        ("synced:///KWDMXB", "address is empty"),
        ("synced://localhost:0", "is not a port"),
        ("synced://localhost/KWD", "names no room"),
        ("synced://localhost\nERROR", "a line break"),
        (&room[..room.len() - 1], "is not a certificate fingerprint"),
        (&room.repeat(20), "longer than 4096"),
    ];
    for (text, _) in malformed {
        assert!(ben.get::<bool>(&format!("{} == ERR_PARSE_ERROR", accept(text)))?);
    }
    ben.run(&format!("{open_menu}; {}", accept(&hosted)))?;
    assert_eq!(ben.get::<String>(CREATE)?, hosted);
    assert_eq!(ben.get::<u32>("journal.count('session_left')")?, 1);

    // The last call counts.
    ben.run(&format!("{}; {}", accept(&room), accept(&hosted)))?;
    arrives(&mut ben, &hosted)?;
    ben.run(&format!(
        "{}; SyncedSession.leave(); await SyncedSession.session_left",
        accept(&room)
    ))?;
    cat.run(&accept(&room))?;
    arrives(&mut cat, &room)?;
    assert_eq!(ben.get::<String>(CREATE)?, "");
    ben.quit_expecting(&malformed.map(|(_, error)| error))?;
    session.end([ann, cat])
}

#[test]
fn the_lobby_shows_an_invitation_and_accepts_it_with_the_rooms_password() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("invitations-lobby")?;
    let (mut ann, mut ben) = (session.open("ann", "lobby")?, session.open("ben", "lobby")?);
    for player in [&mut ann, &mut ben] {
        player.run(&format!(
            "world.lobby.connection_options = {{server_url = {:?}}}; await world.lobby.refresh()",
            session.server().url()
        ))?;
    }
    // The first page does not show the password, and must not use it.
    ann.run("world.part('Password').text = 'earlier'; await world.click(['Create'])")?;
    ann.until("world.part('Room').visible and not SyncedSession.get_room_info().has_password")?;
    ann.run("await world.click(['Leave'])")?;
    ann.until("world.part('Menu').visible")?;
    ann.run("world.part('Password').text = 'secret'; await world.click(['More', 'CreateRoom'])")?;
    ann.until("world.part('Copy').is_visible_in_tree()")?;
    let invitation: String = ann.get("world.part('Invite').text")?;
    let (most, rest) = invitation.split_at(invitation.len() - 3);
    ben.run("await world.click(['Join'])")?;
    for (text, status) in [(most, "incomplete"), (rest, "password")] {
        ben.run(&format!(
            "world.part('Code').text += {text:?}; await world.click(['Enter'])"
        ))?;
        ben.until(&format!("{status:?} in world.part('Status').text"))?;
    }
    ben.run("world.type('secret'); await world.click(['Enter'])")?;
    ann.until("world.listed() == ['ann', 'ben']")?;
    ben.quit_expecting(&["the invitation is malformed"])?;
    session.end([ann])
}

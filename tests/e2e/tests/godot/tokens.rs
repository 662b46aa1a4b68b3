//! A server that admits only players with a signed token, set up as the guide describes.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GAME_NAME, GAME_VERSION, open_players},
    godot::Godot,
    player::Player,
    process::Process,
    terminal::shell,
};

const PAGE: &str = "addons/synced_node/docs/tokens.md";
const START_TIME_MAX: Duration = Duration::from_secs(30);
const STOP_TIME_MAX: Duration = Duration::from_secs(20);

/// The guide's server, and the token that it signs first.
struct GuardedServer {
    folder: PathBuf,
    token: String,
    process: Process,
    url: String,
}

impl GuardedServer {
    fn start(test: &str) -> Outcome<Self> {
        let folder = folder::fresh(test)?;
        let token = signed(&folder, &command("synced token")?)?;
        let serve = command("--tokens synced-tokens")?
            .replace("My Game", GAME_NAME)
            .replace("1.0", GAME_VERSION);
        let serve = format!("exec {} --listen 127.0.0.1:0", serve.trim_end());
        let log = folder.join("server.log");
        let mut process = Process::spawn("synced serve", &mut shell(&folder, &serve)?, &log)?;
        let url = process.wait_for_line("it listened", START_TIME_MAX, |line| {
            line.strip_prefix("invite ").map(str::to_owned)
        })?;
        Ok(Self {
            folder,
            token,
            process,
            url,
        })
    }

    /// Starts two players that have not joined a session.
    fn players(&self) -> Outcome<[Player; 2]> {
        let players = open_players(&Godot::find()?, &self.folder, &["ann", "ben"], "nothing")?;
        players
            .try_into()
            .map_err(|_| Failure::new("expected two players"))
    }

    /// Connects a player with this token, as the guide does.
    fn connect(&self, player: &mut Player, token: &str) -> Outcome {
        let code = CodeBlock::find(PAGE, "connect_to_server(\"synced:")?.code;
        let code = code.replace("synced://192.0.2.7:4870#sha256=…", &self.url);
        player.add_latency()?;
        player.run(&code.replace("eyJ…", token))
    }

    fn end(mut self, players: impl IntoIterator<Item = Player>) -> Outcome {
        players.into_iter().try_for_each(Player::quit)?;
        self.process.stop(STOP_TIME_MAX)
    }
}

#[test]
fn a_player_with_the_guides_token_joins_and_others_are_refused_with_a_reason() -> Outcome {
    let mut server = GuardedServer::start("tokens")?;
    let [mut ann, mut ben] = server.players()?;
    server.connect(&mut ann, &server.token)?;
    ann.until("SyncedSession.is_joined()")?;
    let known: (Vec<String>, String) =
        ann.get("[SyncedSession.get_player_roles(), SyncedSession.get_players()[me]]")?;
    assert_eq!(known, (vec!["admin".to_owned()], "anna".to_owned()));
    let handler = CodeBlock::find(PAGE, "token_expired")?.node();
    ben.run(&format!("player.add_child({handler})"))?;
    for (token, fault, reason) in [
        ("", "token_missing", "this server requires a signed token"),
        ("eyJ…", "token_invalid", "the player's token is invalid"),
    ] {
        server.connect(&mut ben, token)?;
        ben.until("journal.count(\"session_failed\") == 1")?;
        let (_, text): (String, String) = ben.get("journal.last(\"session_failed\")")?;
        assert!(text.contains(reason), "{text}");
        ben.wait_for_log(reason)?;
        assert_eq!(ben.get::<String>("SyncedSession.get_error_code()")?, fault);
        ben.run("journal.all(\"session_failed\").clear()")?;
    }
    let kick = shell(&server.folder, &command("synced players kick")?)?.status();
    assert!(kick.map_err(Failure::of("synced players kick"))?.success());
    ann.until("journal.count(\"session_failed\") == 1")?;
    let (_, text): (String, String) = ann.get("journal.last(\"session_failed\")")?;
    assert!(
        text.ends_with("(banned for 12 more hours): Be kind."),
        "{text}"
    );
    assert_eq!(
        ann.get::<String>("SyncedSession.get_error_code()")?,
        "banned"
    );
    let refused = "refused: this server requires a signed token";
    let with_address = |line: &str| line.contains(refused) && line.contains("127.0.0.1:");
    server
        .process
        .wait_for_line(refused, START_TIME_MAX, |line| {
            with_address(line).then_some(())
        })?;
    server.end([ann, ben])
}

#[test]
fn an_invitation_takes_a_token_only_to_the_games_own_server() -> Outcome {
    let own = GuardedServer::start("tokens-invited")?;
    let thief = GuardedServer::start("tokens-thief")?;
    let [mut ann, mut eve] = own.players()?;
    let accept = |invitation: &str, server_url: &str| {
        format!(
            "SyncedSession.invitations.accept({invitation:?}, \
             {{server_url = {server_url:?}, token = {:?}}})",
            own.token
        )
    };
    let (own_host, own_pin) = own.url.split_once('#').unwrap();
    let (thief_host, thief_pin) = thief.url.split_once('#').unwrap();
    let both = format!("{thief_host},{}", own_host.trim_start_matches("synced://"));

    // With the token, the thief's answer would be `token_invalid`.
    for (invitation, server_url) in [
        (thief.url.as_str(), own.url.as_str()),
        (&thief.url, ""),
        (thief_host, own_host),
        (&format!("{both}#{thief_pin}"), &own.url),
    ] {
        ann.run(&accept(invitation, server_url))?;
        ann.until("SyncedSession.get_error_code() == 'foreign_server'")?;
    }
    for (invitation, server_url) in [
        (own.url.as_str(), own.url.as_str()),
        (&format!("{thief_host}#{own_pin}"), &own.url),
        (&format!("{both}#{thief_pin}"), own_host),
    ] {
        ann.run(&accept(invitation, server_url))?;
        ann.until("SyncedSession.is_joined()")?;
        assert_eq!(
            ann.get::<String>("SyncedSession.get_invite_url()")?,
            server_url
        );
        ann.run("SyncedSession.leave(); await SyncedSession.session_left")?;
    }

    eve.run("SyncedSession.host({port = 0})")?;
    ann.run(&accept(
        &eve.get::<String>("SyncedSession.invitations.create()")?,
        &own.url,
    ))?;
    ann.until("SyncedSession.is_joined()")?;
    ann.run("SyncedSession.set_token('renewed')")?;
    ann.wait_for_log("a token is not sent")?;
    ann.quit_expecting(&["a token is not sent"])?;
    thief.end([])?;
    own.end([eve])
}

#[test]
fn a_renewed_token_opens_another_room() -> Outcome {
    let server = GuardedServer::start("tokens-renewed")?;
    let [mut ann, mut ben] = server.players()?;
    let code: String = ben.get(&format!(
        "await SyncedSession.create_room({{server_url = {:?}, token = {:?}}})",
        server.url,
        signed(&server.folder, "synced token player --player ben")?
    ))?;
    server.connect(
        &mut ann,
        &signed(
            &server.folder,
            "synced token player --player anna --room default",
        )?,
    )?;
    ann.until("SyncedSession.is_joined()")?;
    let change = format!(
        "[(await SyncedSession.change_room({code:?})).get(\"code\", \"\"), \
         SyncedSession.get_error_code()]"
    );
    assert_eq!(ann.get::<[String; 2]>(&change)?, ["", "room_not_allowed"]);
    ann.run(&format!("SyncedSession.set_token({:?})", server.token))?;
    assert_eq!(ann.get::<[String; 2]>(&change)?, [&code, ""]);
    server.end([ann, ben])
}

#[test]
fn a_game_that_has_lost_its_place_returns_with_a_new_token() -> Outcome {
    let server = GuardedServer::start("tokens-return")?;
    let [mut ann, mut ben] = server.players()?;
    let token = signed(&server.folder, "synced token player --player ben")?;
    let code: String = ann.get(&format!(
        "await SyncedSession.create_room({{server_url = {:?}, token = {:?}, reconnect_msec = 0}})",
        server.url, server.token
    ))?;
    ben.run(&format!(
        "await SyncedSession.join_room({code:?}, {{server_url = {:?}, token = {token:?}}})\n\
         SyncedSession.set_token('outdated')\n\
         SyncedSession.token_needed.connect(SyncedSession.set_token.bind({token:?}), \
         CONNECT_DEFERRED)",
        server.url
    ))?;
    ben.freeze()?;
    ann.until("journal.all('player_left') == [[2]]")?;
    ben.unfreeze()?;
    ben.until("SyncedSession.get_player_id() == 3 and journal.count('session_failed') == 0")?;
    server.end([ann, ben])
}

#[test]
fn only_players_with_the_required_role_can_write_a_node() -> Outcome {
    let server = GuardedServer::start("roles")?;
    let mut players = server.players()?;
    let guest = signed(
        &server.folder,
        "synced token player --player ben --role guest",
    )?;
    for (player, token) in players.iter_mut().zip([&server.token, &guest]) {
        player.run(
            "add_synced(\"Board\", scripted(Node.new(), \"extends Node\\nvar score := 0\"), \
             {confirmed_properties = [\"score\"], write_access = SyncedNode.ACCESS_ROLE, \
             required_role = \"admin\"})",
        )?;
        server.connect(player, token)?;
        player.until("SyncedSession.is_joined()")?;
    }
    let [ann, ben] = &mut players;
    ann.run("world.get_node(\"Board\").score = 3")?;
    ben.until("world.get_node(\"Board\").score == 3")?;
    ben.run("world.get_node(\"Board\").score = 50")?;
    ben.until(
        "journal.of(synced(\"Board\"), \"write_rejected\").map(func(it): return it[0]) == \
         [\"role_missing\"]",
    )?;
    ben.until("world.get_node(\"Board\").score == 3")?;
    ben.run("SyncedTransaction.new().set_property(synced(\"Board\"), \"score\", 50).commit()")?;
    ben.until("journal.count(\"mutation_rejected\") == 1")?;
    let (_, code, _): (u64, String, String) = ben.get("journal.last(\"mutation_rejected\")")?;
    assert_eq!(code, "role_missing");
    let [ann, ben] = players;
    ben.quit_expecting(&["requires a role that this player does not have"])?;
    server.end([ann])
}

/// Returns the guide's first command that contains `text`.
fn command(text: &str) -> Outcome<String> {
    Ok(CodeBlock::in_language(PAGE, "sh", text)?.code)
}

/// Runs a command and returns the token that it prints.
pub(crate) fn signed(folder: &Path, command: &str) -> Outcome<String> {
    let output = shell(folder, command)?.output();
    let output = output.map_err(Failure::of("synced token"))?;
    Ok(String::from_utf8_lossy(&output.stdout)
        .trim_end()
        .to_owned())
}

#[test]
fn a_moderator_bans_the_host_of_a_room_who_cannot_kick_back() -> Outcome {
    let server = GuardedServer::start("moderator")?;
    let sign = command("synced token")?.replace("anna", "ben");
    let token = signed(&server.folder, &sign.replace("admin", "moderator"))?;
    let [mut ann, mut ben] = server.players()?;
    let [anns, bens] = [&server.token, &token]
        .map(|token| format!("{{server_url = {:?}, token = {token:?}}}", server.url));
    let code: String = ann.get(&format!("await SyncedSession.create_room({anns})"))?;
    ben.run(&format!("await SyncedSession.join_room({code:?}, {bens})"))?;
    ann.until("SyncedSession.is_host() and SyncedSession.get_players().size() == 2")?;
    assert!(!ann.get::<bool>("SyncedSession.moderation.can_kick_player(2)")?);
    ben.run("SyncedSession.moderation.kick_player(1, \"Be kind.\", 600)")?;
    crate::moderation::is_told(&mut ann, "banned")?;
    ann.run(&format!("SyncedSession.join_room({code:?}, {anns})"))?;
    crate::moderation::is_told(&mut ann, "banned")?;
    ann.run(&format!("SyncedSession.create_room({anns})"))?;
    ann.until("SyncedSession.is_joined()")?;
    server.end([ann, ben])
}

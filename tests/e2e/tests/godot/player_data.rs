//! The code of the guide to a player's own data, on a server, in a hosted game and alone.

use serde_json::Value;
use synced_harness::{
    Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
    setup,
};

use crate::{mods, scene_rules, tokens};

const PAGE: &str = "addons/synced_node/docs/player_data.md";
pub(crate) const PROGRESS: &str = "player.get_node(\"Progress\")";
pub(crate) const REWARDS: &str = "player.get_node(\"Rewards\")";
pub(crate) const ADD_REWARDS: &str =
    "player.add_child(load(\"res://things/bank/rewards.tscn\").instantiate())";
const SERVER_ONLY: &str = "write_access of the player's data is Server";

fn script(text: &str) -> Outcome<Value> {
    Ok(CodeBlock::find(PAGE, text)?
        .script("res://docs/context.gd")
        .into())
}

/// Starts a game with the guide's scene, and with three coins to collect.
fn start(session: &GameSession, name: &str) -> Outcome<Player> {
    let mut player = session.open(name, "nothing")?;
    player.add_latency()?;
    with_progress(player)
}

pub(crate) fn with_progress(mut player: Player) -> Outcome<Player> {
    player.run(&format!(
        "var progress := scripted(Node.new(), {})\nprogress.name = \"Progress\"\n\
         var data := SyncedPlayerData.new()\ndata.name = \"SyncedPlayerData\"\n\
         data.properties = [\"coins\", \"items\", \"best_score\"]\n\
         progress.add_child(data)\nplayer.add_child(progress)\n\
         for coin in 3: add_synced(str(coin), Node.new(), {{players_can_despawn = true}})",
        script("func collect")?
    ))?;
    Ok(player)
}

pub(crate) fn has(coins: u32, items: &str, score: u32) -> String {
    format!(
        "[{PROGRESS}.coins, {PROGRESS}.items, {PROGRESS}.best_score] == [{coins}, {items}, {score}]"
    )
}

/// Collects three coins, one of them twice, and pays two for a hat.
pub(crate) fn play(player: &mut Player) -> Outcome {
    player.run(&format!(
        "{PROGRESS}.record_score(7)\n\
         for coin in [0, 0, 1, 2]: {PROGRESS}.collect(synced(str(coin)))\n\
         {PROGRESS}.buy(\"ship\", 4)\n{PROGRESS}.buy(\"hat\", 2)"
    ))?;
    player.until(&has(1, "[\"hat\"]", 7))?;
    let codes: Vec<String> =
        player.get("journal.all(\"mutation_rejected\").map(func(it): return it[1])")?;
    assert_eq!(codes, ["node_missing", "out_of_bounds"]);
    Ok(())
}

#[test]
fn an_account_has_its_data_on_two_devices_and_after_a_crash_of_the_server() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("player-data-files")?;
    let token = tokens::signed(&folder, "synced token player --player ann")?;
    let options = game_server()
        .set("world_dir", folder.join("world").display())
        .set("tokens", folder.join("synced-tokens/public.pem").display());
    let session = GameSession::begin_with("player-data", &options)?;
    let enter = |session: &GameSession, player: &mut Player| {
        player.run(&format!(
            "ProjectSettings.set_setting(\"synced_node/rooms/server_url\", {:?})\n\
             await SyncedSession.create_room({{token = {token:?}}})\n\
             if not {PROGRESS}.data.is_loaded(): await {PROGRESS}.data.loaded",
            session.server().url()
        ))
    };
    let (mut headset, mut desktop) = (start(&session, "headset")?, start(&session, "desktop")?);
    headset.run(&format!("{PROGRESS}.coins = 500"))?;
    enter(&session, &mut headset)?;
    enter(&session, &mut desktop)?;
    play(&mut headset)?;
    headset.run(&format!(
        "{PROGRESS}.items.append(\"map\")\nSyncedSession.leave()"
    ))?;
    let stored = has(1, "[\"hat\", \"map\"]", 7);
    desktop.until(&stored)?;
    desktop.quit()?;
    headset.until(&has(500, "[]", 0))?;

    let session = session.restart_server(&options)?;
    enter(&session, &mut headset)?;
    assert!(headset.get::<bool>(&stored)?);
    session.end([headset])
}

#[test]
fn the_first_call_after_a_join_finds_the_data_and_the_values_of_its_time() -> Outcome {
    in_lockstep();
    let options = game_server().set("host_rights", true);
    let session = GameSession::begin_with("player-data-calls", &options)?;
    let mut ann = session.open("ann", "nothing")?;
    let mut ben = start(&session, "ben")?;
    let round = Value::from(
        "extends Node
signal finished(is_in_order: bool)
var count := 0
func _process(_delta: float) -> void:
    if SyncedSession.is_joined() and $SyncedNode.is_authority():
        count += 1
        $SyncedNode.call_synced('finish', [count])
@rpc func finish(sent: int) -> void: finished.emit(sent == count)",
    );
    for player in [&mut ann, &mut ben] {
        player.run(&format!(
            "add_synced('Round', scripted(Node.new(), {round}), \
             {{confirmed_properties = ['count']}})"
        ))?;
    }
    session.connect(&mut ann)?;
    ben.run(&format!(
        "player.set_meta('words', self)
SyncedSession.debug.set_network_conditions({{round_trip_msec = 150}})
synced('Round').get_parent().finished.connect(func(is_in_order: bool) -> void:
\tassert(is_in_order and journal.count('session_joined') == 1)
\t{PROGRESS}.record_score(7)
\t{PROGRESS}.collect(synced('0')), CONNECT_ONE_SHOT)"
    ))?;
    session.connect(&mut ben)?;
    ben.until(&has(1, "[]", 7))?;
    session.end([ben, ann])
}

#[test]
fn a_guest_and_a_lone_player_keep_their_data_on_the_device() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("player-data-hosted")?;
    let (mut host, mut guest) = (start(&session, "host")?, start(&session, "guest")?);
    play(&mut host)?;
    for player in [&mut host, &mut guest] {
        player.run(ADD_REWARDS)?;
        session.connect(player)?;
    }
    play(&mut guest)?;
    host.run(&format!(
        "var guide := scripted(Node.new(), {})\nguide.reward({REWARDS}.get_node(\"Data\"), 2)\n\
         guide.free()",
        script("func reward")?
    ))?;
    guest.until(&format!("{REWARDS}.gems == 5"))?;
    guest.run(&format!("{REWARDS}.gems = 99"))?;
    guest.until(&format!("{REWARDS}.gems == 5"))?;
    // Neither a guest nor a lone player loses what it commits in the frame in which it leaves.
    for _ in 0..2 {
        guest.run(&format!(
            "for point in 3: SyncedTransaction.new().add_to_player_data({PROGRESS}.data, \
         \"best_score\", 1).commit()\nSyncedSession.leave()"
        ))?;
        guest.until("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?;
    }
    guest.quit_expecting(&[SERVER_ONLY])?;

    let mut guest = start(&session, "guest")?;
    guest.run(ADD_REWARDS)?;
    for (player, score, gems) in [(&mut host, 7, 0), (&mut guest, 13, 5)] {
        let progress = has(1, "[\"hat\"]", score);
        assert!(player.get::<bool>(&format!("{progress} and {REWARDS}.gems == {gems}"))?);
    }
    session.end([host, guest])
}

#[test]
fn a_mod_pays_once_and_a_modified_host_cannot_pay_itself() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("player-data-mod-files")?;
    let source = CodeBlock::in_language(PAGE, "c", "get_player_data")?.code;
    let rules = mods::build(&setup::path("mods")?, &folder.join("mine.c"), &source)?;
    let scenes = folder.join("scene_rules.json");
    scene_rules::export(&folder, &scenes)?;
    let options = game_server()
        .set("scene_rules_file", scenes.display())
        .set("host_rights", true)
        .set("mods", rules.display());
    let session = GameSession::begin_with("player-data-mod", &options)?;
    let mut ann = session.open("ann", "nothing")?;
    let rock = Value::from("extends Node\n@rpc(\"any_peer\")\nfunc mine() -> void: pass");
    ann.run(&format!(
        "var rewards: Node = load(\"res://things/bank/rewards.tscn\").instantiate()\n\
         rewards.gems = 50\nrewards.get_node(\"Data\").write_access = SyncedNode.ACCESS_OWNER\n\
         player.add_child(rewards)\nworld = Node.new()\nworld.name = \"Main\"\n\
         add_synced(\"Rock\", scripted(Node.new(), {rock}), {{}})\nplayer.add_sibling(world)"
    ))?;
    session.connect(&mut ann)?;
    ann.until(&format!("{REWARDS}.gems == 0 and is_settled()"))?;
    let rock = "player.get_node_or_null(\"../Main/Rock/SyncedNode\")";
    ann.run(&format!("for blow in 3: {rock}.call_synced(\"mine\")"))?;
    ann.until(&format!("{rock} == null"))?;
    ann.run(&format!("{REWARDS}.gems = 99"))?;
    ann.wait_for_log(SERVER_ONLY)?;
    ann.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    ann.until(&format!("{REWARDS}.gems == 50"))?;
    session.connect(&mut ann)?;
    ann.until(&format!("{REWARDS}.gems == 1"))?;
    ann.quit_expecting(&[SERVER_ONLY])?;
    session.end([])
}

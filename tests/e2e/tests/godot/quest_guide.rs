//! The parts of the page on signing in that need neither a headset nor a store.

use std::fs;

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server},
    process::Process,
    setup,
    terminal::shell,
};

const PAGE: &str = "addons/synced_node/docs/sign_in.md";
const SERVICE_PAGE: &str = "addons/synced_node/docs/tokens.md";
/// Answers in place of the stores, which accept only the proof "good".
const STORES: &str = r#"
globalThis.fetch = async (url, options) => Response.json(url.includes("oculus")
  ? { is_valid: options.body.get("nonce") === "good" }
  : { response: new URL(url).searchParams.get("ticket") === "good"
    ? { params: { result: "OK", steamid: "7", publisherbanned: false } }
    : { error: { errorcode: 101, errordesc: "Invalid ticket" } } });
"#;

#[test]
fn a_stores_proof_becomes_a_token_and_a_forged_one_does_not() -> Outcome {
    let folder = folder::fresh("quest-sign-in-service")?;
    let code = CodeBlock::in_language(SERVICE_PAGE, "js", "createServer")?.code + STORES;
    fs::write(folder.join("sign_in.mjs"), code).map_err(Failure::of("sign_in.mjs"))?;
    let start = CodeBlock::in_language(SERVICE_PAGE, "sh", "genpkey")?.code;
    let start = format!("PATH=$PATH:$TOOLS\n{start}PORT=0 exec node sign_in.mjs");
    let mut command = shell(&folder, &start)?;
    command.env("TOOLS", setup::path("node")?);
    let mut service = Process::spawn("sign-in", &mut command, &folder.join("service.log"))?;
    let url = format!("http://127.0.0.1:{}", service.printed("port ")?);

    let options = game_server().set("tokens", folder.join("public.pem").display());
    let session = GameSession::begin_with("quest-sign-in", &options)?;
    let mut ann = session.open("ann", "nothing")?;
    ann.add_latency()?;
    let script = CodeBlock::find(PAGE, "func join_with")?.script("res://docs/context.gd");
    ann.run(&format!(
        "ProjectSettings.set_setting('synced_node/rooms/server_url', {:?})\nscripted(world, {:?})",
        session.server().url(),
        script.replace("https://id.example.org", &url)
    ))?;
    let mut identities = Vec::new();
    for (proof, is_genuine) in [
        ("{}", false),
        ("{store = 'meta', user_id = '7', nonce = 'forged'}", false),
        ("{store = 'meta', user_id = '07', nonce = 'good'}", false),
        ("{store = 'steam', ticket = 'forged&ticket=good'}", false),
        ("{store = 'meta', user_id = '7', nonce = 'good'}", true),
        ("{store = 'steam', ticket = 'good'}", true),
    ] {
        ann.run(&format!("await world.join_with({proof})"))?;
        assert_eq!(
            ann.get::<bool>("SyncedSession.is_joined()")?,
            is_genuine,
            "{proof}"
        );
        if is_genuine {
            identities.push(ann.get::<String>("SyncedSession.get_player_identity()")?);
            ann.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
        }
    }
    assert_ne!(identities[0], identities[1]);
    service.kill()?;
    session.end([ann])
}

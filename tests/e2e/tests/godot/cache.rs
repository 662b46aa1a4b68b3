//! The cache on the device: a return to a room, and files that cannot be used.

use std::{fs, path::PathBuf};

use synced_harness::{
    Failure, Outcome, game_session::GameSession, lockstep::in_lockstep, player::Player,
};

const LEAVE: &str = "SyncedSession.leave()\nawait SyncedSession.session_left";
const COUNTERS: &str = "SyncedSession.debug.get_stats().client.counters";

/// Joins by `call`, checks that the first label seen is `label`. Returns the bytes that
/// were received, and the number of cached nodes from which the join started.
fn visit(player: &mut Player, call: &str, label: &str) -> Outcome<[u64; 2]> {
    player.run(&format!(
        "SyncedSession.session_joined.connect(func(_id): world.set_meta(\"label\", \
         one(\"7\").value), CONNECT_ONE_SHOT)\nSyncedSession.{call}"
    ))?;
    player.until(
        "SyncedSession.is_joined() and SyncedSession.debug.get_stats().has(\"client\") and \
         SyncedSession.debug.get_stats().client.world.nodes > 100",
    )?;
    assert_eq!(player.get::<String>("world.get_meta(\"label\")")?, label);
    player.get(&format!(
        "[{COUNTERS}.frame_bytes_received, {COUNTERS}.nodes_offered]"
    ))
}

#[test]
fn a_return_downloads_only_changes_and_unusable_files_are_discarded() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("cache-room")?;
    let url = session.server().url_by(session.server().address());
    let join = |name: &str| {
        format!("join_or_create_room({name:?}, {{server_url = {url:?}, persistent = true}})")
    };
    let mut ann = session.open("ann", "views")?;
    ann.run(&format!("await SyncedSession.{}", join("hall")))?;
    ann.until("SyncedSession.is_joined() and is_settled()")?;
    ann.run(
        "for index in 100:\n\tspawner().spawn(\"res://things/thing.tscn\", {label = str(index), \
         value = \"old\".repeat(100)})",
    )?;
    ann.until("is_settled()")?;

    let mut ben = session.open("ben", "views")?;
    let folder: PathBuf =
        ben.get("ProjectSettings.globalize_path(\"user://synced_node/cache\")")?;
    let [first, offered] = visit(&mut ben, &join("hall"), &"old".repeat(100))?;
    assert_eq!(offered, 0);
    ben.quit()?;
    ann.run("one(\"7\").value = \"new\"")?;
    ann.until("is_settled()")?;
    let mut ben = session.open("ben", "views")?;
    let [second, offered] = visit(&mut ben, &join("hall"), "new")?;
    println!("first join: {first} bytes, return: {second} bytes");
    assert!(
        offered > 100 && second < first / 10,
        "{first}, {second}, {offered}"
    );
    ben.quit()?;

    let stored = fs::read_dir(&folder).and_then(|files| {
        files
            .map(|file| Ok(file?.path()))
            .collect::<Result<Vec<_>, _>>()
    });
    let [path] = &stored.map_err(Failure::of("the cache"))?[..] else {
        return Err(Failure::new("the cache must have one file"));
    };
    let good = fs::read(path).map_err(Failure::of("the cache"))?;
    let mut ben = session.open("ben", "views")?;
    // The header has four magic bytes, twelve for the versions and eight for the room.
    for (index, is_sealed) in [(good.len() / 2, false), (4, true), (16, true)] {
        let mut bad = good[..good.len() - 8].to_vec();
        bad[index] ^= 1;
        let sealed = if is_sealed { &bad } else { &good[..bad.len()] };
        let sum = sealed.chunks(16 * 1024).fold([0; 8], |sum, block| {
            siphasher::sip::SipHasher13::new_with_keys(u64::from_le_bytes(sum), 0)
                .hash(block)
                .to_le_bytes()
        });
        bad.extend(sum);
        ben.run("SyncedSession.debug.clear_cache()")?;
        ben.until(&format!("DirAccess.get_files_at({folder:?}).is_empty()"))?;
        fs::write(path, &bad).map_err(Failure::of("the cache"))?;
        assert_eq!(visit(&mut ben, &join("hall"), "new")?[1], 0);
        ben.run(LEAVE)?;
        ben.until(&format!("FileAccess.file_exists({path:?})"))?;
    }
    assert_eq!(
        ["is damaged", "belongs to another game", "was discarded"]
            .map(|text| ben.count_in_log(text)),
        [1, 1, 2]
    );
    assert!(visit(&mut ben, &join("hall"), "new")?[1] > 100);
    ben.run(LEAVE)?;
    ben.run("SyncedSession.cache_size_mb = 0")?;
    assert_eq!(visit(&mut ben, &join("hall"), "new")?[1], 0);
    session.end([ann, ben])
}

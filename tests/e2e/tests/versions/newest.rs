//! Writes the golden files of the newest format, and their dumps.

use std::{fs, os::unix::fs::symlink, path::Path, time::Duration};

use synced_harness::{
    Failure, Outcome,
    cluster::{CLUSTER_TIME_MAX, SyncedCluster},
    folder,
    game_session::open_players,
    godot::Godot,
    golden,
    player::PROJECT,
    process::Process,
};
use synced_protocol::versions::Format;
use synced_storage::Store;

use crate::{
    dump,
    play::{self, HALL, MARKET, PASSWORD, Play},
    service::{Service, await_success, cluster_options},
    sets::{
        self, BACKUP, CLUSTER, FULL, HOSTED_WORLD, RECORDING, SAVED_WORLD, SCENE_RULES, SERVERS,
        Set, WORLD,
    },
};

/// An empty room whose only copy is on the last server of the cluster.
const ATTIC: &str = "DDDDDD";
/// A room into which the hall's saved world is restored.
const ANNEX: &str = "FFFFFF";
/// No record of a log is shorter.
const RECORD_BYTES_MIN: u64 = 16;
const EXPORT_TIME_MAX: Duration = Duration::from_secs(120);
const HOSTED_PLAY: &str = r#"thing("Board").label = "saved"
var coin: Thing = spawner().spawn("res://things/thing.tscn", {label = "coin"})
coin.value = 7
coin.position.x = 3
synced("Cup1").attach(thing("Cup2"))
synced("Cup3").despawn()"#;
/// The files of the test project whose rules are exported.
const SCENE_FILES: [&str; 7] = [
    "guard.gd",
    "level.tscn",
    "press.tscn",
    "thing.gd",
    "thing.tscn",
    "vault.tscn",
    "yard.tscn",
];
const DATA_SCENE: &str = r#"[gd_scene format=3]
[node name="Progress" type="Node"]
[node name="Data" type="SyncedPlayerData" parent="."]
section = "progress"
properties = PackedStringArray("process_priority")
"#;
const RULES_PROJECT: &str = r#"config_version=5
[application]
run/main_scene="res://things/vault.tscn"
[synced_node]
servers/balances=PackedStringArray("process_priority")
"#;

#[test]
fn the_newest_format_has_golden_files() {
    let format = Format::NEWEST.number();
    golden::require(&format!("format-{format}"), |path| {
        let folder = folder::fresh("golden-files").unwrap();
        let draft = Set {
            format,
            path: folder.join(FULL),
        };
        write_services(&folder, &draft.path).unwrap();
        write_game_files(&folder, &draft.path).unwrap();
        write_dumps(&draft).unwrap();
        sets::copy(&draft.path, &path.join(FULL));
    });
}

/// A restore puts the play in the hall into snapshots, from which a server and a cluster continue.
fn write_services(folder: &Path, set: &Path) -> Outcome {
    let mut first = Service::standalone(&folder.join("first"))?;
    create(&first, HALL, "hall")?;
    let mut play = Play::arrange(&first, HALL)?;
    play.perform()?;
    first.run("players kick --address 192.0.2.1 --ban 3650d --reason spam")?;
    let reports = first.run("players reports")?;
    let report = reports.split(' ').nth(1).unwrap();
    first.run(&format!(
        "players reports ban {report} 3650d --reason noise"
    ))?;
    first.run(&format!("rooms backup ../hall.json --room {HALL}"))?;
    first.run(&format!("rooms backup ../{BACKUP} --without-authority"))?;
    first.kill()?;
    drop(play);
    write_world(Service::restored(folder)?, set)?;
    write_cluster(folder, set)
}

/// The log ends as after a power cut: both rooms have promised their parts of a trade, and the
/// record with its outcome is torn.
fn write_world(mut service: Service, set: &Path) -> Outcome {
    service.run(&format!("rooms create --persistent --code {ANNEX}"))?;
    service.run(&format!("rooms restore ../hall.json --room {ANNEX}"))?;
    let mut ben = play::join(&service, HALL, PASSWORD, "Ben")?;
    ben.confirm(play::enter("Forest"))?;
    create(&service, MARKET, "market")?;
    let mut play = Play::arrange(&service, MARKET)?;
    record(&service, set, || play.perform())?;

    let world = service.folder().join(WORLD);
    let mark = sets::last_segment(&world).with_file_name("mark");
    let earlier_mark = fs::read(&mark).unwrap();
    play.trade(None).settle()?;
    service.kill()?;
    fs::write(mark, earlier_mark).unwrap();
    let log = fs::File::options()
        .write(true)
        .open(sets::last_segment(&world));
    let log = log.unwrap();
    while count_open_intents(&world) < 2 {
        let length = log.metadata().unwrap().len();
        log.set_len(length - RECORD_BYTES_MIN).unwrap();
    }
    sets::copy(&world, &set.join(WORLD));
    Ok(())
}

fn record(service: &Service, set: &Path, perform: impl FnOnce() -> Outcome) -> Outcome {
    let line = format!("rooms record {RECORDING} --live --room {MARKET}");
    let log = service.folder().join("recorder.log");
    let mut recorder = Process::spawn("the recorder", &mut service.command(&line), &log)?;
    let await_recorded = |text: &str| {
        await_success(CLUSTER_TIME_MAX, || {
            let state = service.run(&format!("rooms state {RECORDING}"))?;
            let missing = || Failure::new(format!("{text} is not in {state}"));
            state.find(text).ok_or_else(missing)
        })
    };
    await_recorded("Chest")?;
    perform()?;
    await_recorded(".coins = 101")?;
    recorder.stop(CLUSTER_TIME_MAX)?;
    copy_file(service.folder(), set, RECORDING);
    Ok(())
}

fn count_open_intents(store: &Path) -> usize {
    let logs = Store::salvage(store).unwrap().groups;
    let rooms = logs.iter().filter(|log| dump::is_room(log));
    let open = rooms.map(|log| dump::replay(log).intents().open().count());
    open.sum()
}

/// A trade waits for the vote of a room whose server hangs, and which will refuse it.
fn write_cluster(folder: &Path, set: &Path) -> Outcome {
    let (backup, options) = (folder.join(BACKUP), cluster_options().on_disk());
    let cluster = SyncedCluster::restore_without_keys(folder, &options, &backup)?;
    let mut service = Service::of_cluster(folder, cluster)?;
    create(&service, MARKET, "market")?;
    service.run(&format!("rooms create --persistent --code {ATTIC}"))?;
    service.run(&format!("rooms move {ATTIC} --to 3"))?;
    for room in [HALL, MARKET] {
        service.run(&format!("rooms move {room} --to 1,2,3"))?;
    }
    let mut play = Play::arrange(&service, MARKET)?;
    play.perform()?;
    await_success(CLUSTER_TIME_MAX, || service.run("status"))?;
    service.run(&format!("rooms backup {SAVED_WORLD} --room {MARKET}"))?;

    // A leader would refuse the trade at once if it knew that the server is down.
    service.as_cluster().unwrap().process(3)?.freeze()?;
    play.trade(Some(ATTIC));
    let store = service.as_cluster().unwrap().folder(1).join("data");
    await_success(CLUSTER_TIME_MAX, || {
        // The server holds the lock of its own folder.
        let copy = folder::fresh("golden-open-trade")?;
        sets::copy(&store, &copy);
        match count_open_intents(&copy) {
            2 => Ok(()),
            open => Err(Failure::new(format!("the trade is open in {open} rooms"))),
        }
    })?;
    // Only the leader that has begun a transaction gives it up at its deadline.
    service.run(&format!("cluster transfer --room {MARKET} --to 2"))?;
    let line = format!("rooms backup {BACKUP} --without-authority --accept-loss");
    await_success(CLUSTER_TIME_MAX, || service.run(&line))?;
    let cluster = service.as_cluster().unwrap();
    cluster.stop(1)?;
    cluster.stop(2)?;
    cluster.process(3)?.unfreeze()?;
    cluster.stop(3)?;
    assert_eq!(count_open_intents(&store), 2);
    for server in SERVERS {
        let store = set.join(format!("{CLUSTER}/server-{server}"));
        sets::copy(&cluster.folder(server).join("data"), &store);
    }
    copy_file(folder, set, BACKUP);
    copy_file(folder, set, SAVED_WORLD);
    Ok(())
}

fn create(service: &Service, code: &str, name: &str) -> Outcome<String> {
    service.run(&format!(
        "rooms create --persistent --public --code {code} --name {name} --password {PASSWORD} \
         --players-max 9 --property map=forest --property rank=3"
    ))
}

fn write_game_files(folder: &Path, set: &Path) -> Outcome {
    let (godot, repository) = (Godot::find()?, folder::repository());
    let mut host = open_players(&godot, folder, &["host"], "things")?.remove(0);
    host.run("SyncedSession.host({port = 0})")?;
    host.until("SyncedSession.is_joined() and is_settled()")?;
    host.run(HOSTED_PLAY)?;
    host.until("is_settled()")?;
    host.run(&format!(
        "assert(SyncedSession.save_world({:?}) == OK)\n\
         assert(await SyncedSession.world_saved == OK)",
        set.join(HOSTED_WORLD)
    ))?;
    host.quit()?;

    let (things, project) = (repository.join(PROJECT).join("things"), folder.join("game"));
    for file in SCENE_FILES {
        copy_file(&things, &project.join("things"), file);
    }
    sets::write(&project.join("things/progress.tscn"), DATA_SCENE);
    sets::write(&project.join("project.godot"), RULES_PROJECT);
    symlink(repository.join("addons"), project.join("addons")).unwrap();
    let mut export = godot.headless(&project, &folder.join("exporter"))?;
    let script = "res://addons/synced_node/editor/export_scene_rules.gd";
    export.args(["--script", script, "--"]);
    export.arg(set.join(SCENE_RULES));
    let mut exporter = Process::spawn("the export", &mut export, &folder.join("export.log"))?;
    let status = exporter.wait(EXPORT_TIME_MAX)?;
    assert!(status.success(), "{}", exporter.output());
    Ok(())
}

fn write_dumps(set: &Set) -> Outcome {
    let folder = set.copy("dumps");
    for (name, read) in dump::KINDS.into_iter().filter(|(name, _)| set.has(name)) {
        let text = dump::of(&folder.join(name), set.format, read);
        sets::write(&set.stored_dump(name), text);
    }
    for (name, start) in Service::SOURCES
        .into_iter()
        .filter(|(name, _)| set.has(name))
    {
        sets::write(&set.served_dump(name), start(&folder)?.dump()?);
    }
    Ok(())
}

fn copy_file(from: &Path, to: &Path, name: &str) {
    sets::write(&to.join(name), fs::read(from.join(name)).unwrap());
}

//! `synced maintenance set-time`, for a service whose stored time is far from the clock.

use std::{fs, path::Path};

use synced_server_core::recovery::{NewReplicas, Recovery, Remains};
use synced_storage::Store;

use crate::{
    operating::ask,
    rooms::{by_code, done},
    support::{
        files, folder,
        joining::{in_room, join},
        log, serve_by, stop, synced,
    },
};

const YEAR_US: i64 = 365 * 24 * 3_600_000_000;
const SET_TIME: &str = "maintenance set-time";

/// Changes a store as if it had been written under a wrong clock.
pub(crate) fn shift(data: &Path, by_us: i64) {
    let salvage = Store::salvage(data).unwrap();
    let identity = salvage.identity.clone();
    let remains = Remains {
        replica: identity.replica(),
        is_intact: true,
        groups: &salvage.groups,
    };
    let replicas = NewReplicas::all(salvage.groups[0].snapshot.members.clone());
    let service = Recovery::of(&[remains], &replicas).unwrap();
    let wrong = service.time().shifted(by_us);
    let groups = service.at_time(wrong).unwrap().held_by(identity.server);
    drop(salvage);
    Store::recreate(data, &identity, &groups)
        .unwrap()
        .store
        .close()
        .unwrap();
}

fn check(folder: &Path, serve: &str, data: &str, set_time: &str) {
    let start = || {
        let mut command = synced(folder, &Vec::from_iter(serve.split(' ')));
        serve_by(command.env("SYNCED_ROOMS_EXPIRE_AFTER", "180d"))
    };
    let visit = |warns: bool| {
        let server = start();
        join(server.invitation(), in_room(by_code("KWDMXB", "")))
            .unwrap()
            .leave()
            .unwrap();
        done(folder, "maintenance announce --in 10m");
        let (status, _) = ask(folder, &["status"]);
        assert!(status.contains("192.0.2.1"), "{status}");
        assert_eq!(status.contains(SET_TIME), warns, "{status}");
        let (refusal, code) = ask(folder, &Vec::from_iter(set_time.split(' ')));
        assert_eq!(code, Some(7), "{refusal}");
        stop(server);
        assert_eq!(log(folder).contains(SET_TIME), warns);
    };
    let server = start();
    done(folder, "rooms create --persistent --code KWDMXB");
    join(server.invitation(), in_room(by_code("KWDMXB", "")))
        .unwrap()
        .leave()
        .unwrap();
    done(folder, "players kick --address 192.0.2.1 --ban 30d");
    stop(server);
    for by_us in [-YEAR_US, YEAR_US] {
        shift(&folder.join(data), by_us);
        visit(true);
        let before = files(folder);
        done(folder, &format!("{set_time} --dry-run"));
        assert!(files(folder) == before);
        let report = done(folder, set_time);
        assert!(report.contains("No confirmed change is lost"), "{report}");
        visit(false);
    }
}

#[test]
fn a_standalone_server_warns_until_its_time_is_set_and_keeps_its_rooms_and_bans() {
    check(
        &folder("set-time-server"),
        "serve --game cups --listen 127.0.0.1:0 --world-dir world",
        "world",
        "maintenance set-time --world-dir world",
    );
}

#[test]
fn a_cluster_warns_until_its_time_is_set_and_keeps_its_rooms_and_bans() {
    let folder = folder("set-time-cluster");
    done(
        &folder,
        "cluster init --game cups --servers 1 --base-port 0",
    );
    check(
        &folder,
        "serve --config synced-cluster/server-1/server.toml",
        "synced-cluster/server-1/data",
        SET_TIME,
    );
}

#[test]
fn the_time_of_only_some_servers_is_not_set() {
    let folder = folder("set-time-partly");
    done(&folder, "cluster init --game cups --servers 3");
    fs::remove_dir_all(folder.join("synced-cluster/server-3")).unwrap();
    for (flag, reason) in [
        ("--directory=synced-cluster", "no folder of server 3"),
        (
            "--world-dir=synced-cluster/server-1/data",
            "belongs to a cluster",
        ),
    ] {
        let (text, code) = ask(&folder, &["maintenance", "set-time", flag]);
        assert!(code != Some(0) && text.contains(reason), "{text}");
    }
}

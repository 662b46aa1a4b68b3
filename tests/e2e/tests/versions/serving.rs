//! Starts `synced` on the golden data of each format, and upgrades it.

use std::fs;

use synced_harness::Outcome;
use synced_protocol::{store::StoredGroup, value::Value, versions::Format};
use synced_testbed::builders::add;

use crate::{
    assert_served, dump, full_sets,
    play::{self, COINS, HALL, MARKET, PASSWORD},
    service::Service,
    sets::{BACKUP, CLUSTER, SAVED_WORLD, Set, WORLD},
    small_sets,
};

/// What Ann has earned in the two rooms.
const EARNED: i64 = 40;
/// A new room, which must load Ann's data from her record.
const SHED: &str = "GGGGGG";

#[test]
fn a_server_serves_each_small_world_and_backup_as_their_release_has() -> Outcome {
    for set in small_sets() {
        let folder = set.copy("served");
        for (name, start) in Service::SOURCES
            .into_iter()
            .filter(|(name, _)| set.has(name))
        {
            assert_served(&set.served_dump(name), &start(&folder)?.dump()?);
        }
    }
    Ok(())
}

/// Both rooms have promised their parts of the open trade, so it commits.
#[test]
fn the_world_of_each_format_is_served_and_upgraded() -> Outcome {
    full_sets().try_for_each(|set| {
        let folder = set.copy("world");
        // A crash during an earlier attempt to finalize has left a draft.
        fs::write(folder.join(WORLD).join("replica-0/identity.draft"), "torn").unwrap();
        upgrade(&set, WORLD, Service::standalone(&folder)?, [130, 70])
    })
}

/// A third room refuses the open trade.
#[test]
fn the_cluster_of_each_format_is_served_and_upgraded() -> Outcome {
    full_sets().try_for_each(|set| {
        let service = Service::cluster(&set.copy("cluster"))?;
        upgrade(&set, CLUSTER, service, [100, 100])
    })
}

#[test]
fn the_backup_of_each_format_is_restored_and_upgraded() -> Outcome {
    full_sets().try_for_each(|set| {
        let service = Service::restored(&set.copy("backup"))?;
        upgrade(&set, BACKUP, service, [100, 100])
    })
}

#[test]
fn a_service_takes_the_saved_worlds_of_its_format_and_of_earlier_ones() -> Outcome {
    let service = Service::restored(&small_sets().next().unwrap().copy("saved"))?;
    service.run(&format!("rooms create --persistent --code {HALL}"))?;
    for active in [Format::OLDEST_WRITTEN, Format::NEWEST] {
        for set in full_sets() {
            let file = service.folder().join(SAVED_WORLD);
            fs::copy(set.path.join(SAVED_WORLD), &file).unwrap();
            let restored = service.run(&format!("rooms restore {SAVED_WORLD} --room {HALL}"));
            if active.includes(set.format) {
                restored?;
                assert_eq!(coins(&service, HALL, "Sword")?, 77);
            } else {
                let refusal = restored.unwrap_err().to_string();
                assert!(refusal.contains("finalize"), "{refusal}");
            }
        }
        service.run("maintenance finalize")?;
    }
    Ok(())
}

/// Writes and restarts before and after finalizing. `purses` are those of the hall and the market.
fn upgrade(set: &Set, source: &str, mut service: Service, purses: [i64; 2]) -> Outcome {
    assert_served(&set.served_dump(source), &service.dump()?);
    assert_eq!(coins(&service, HALL, "Purse")?, purses[0]);
    assert_eq!(coins(&service, MARKET, "Purse")?, purses[1]);
    let continued = Format::try_from(set.format).unwrap().continued();
    let status = service.run("status")?;
    let is_pending = status.contains("synced maintenance finalize");
    assert_eq!(is_pending, continued < Format::NEWEST, "{status}");

    service.run(&format!("rooms create --persistent --code {SHED}"))?;
    for (visit, format) in (0..).zip([continued, Format::NEWEST]) {
        let mut ann = play::join(&service, SHED, "", "Ann")?;
        assert_eq!(play::earn(&mut ann, 1)?, EARNED + visit);
        ann.leave()?;
        let mut ann = play::join(&service, MARKET, PASSWORD, "Ann")?;
        let purse = play::find(&mut ann, "Purse");
        ann.confirm(add(purse, COINS, 1))?;
        ann.leave()?;
        let before = service.dump()?;
        service.kill()?;
        service.start()?;
        assert_eq!(service.dump()?, before);
        assert_eq!(coins(&service, MARKET, "Purse")?, purses[1] + visit + 1);
        let rooms = dump::rooms_of_backup(&service.folder().join("served.backup"));
        let stored = Format::of_all(rooms.iter().flat_map(StoredGroup::messages));
        assert_eq!(stored, Ok(format));
        service.run("maintenance finalize")?;
    }
    for (password, name, reason) in [
        ("", "Ann", "WrongPassword"),
        (PASSWORD, &format!("Dan {HALL}"), "noise"),
    ] {
        let refusal = play::join(&service, MARKET, password, name).map(drop);
        let refusal = refusal.unwrap_err().to_string();
        assert!(refusal.contains(reason), "{refusal}");
    }
    Ok(())
}

/// Returns the first property of the node with this name.
fn coins(service: &Service, room: &str, name: &str) -> Outcome<i64> {
    service.run(&format!("rooms backup room.json --room {room}"))?;
    let world = dump::read_saved_world(&service.folder().join("room.json"));
    let node = world.nodes().find(|node| node.name() == name).unwrap();
    match node.property(COINS).unwrap().value() {
        Value::Int(coins) => Ok(*coins),
        other => panic!("{name} has {other:?}"),
    }
}

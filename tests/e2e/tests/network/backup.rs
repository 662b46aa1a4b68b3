//! Backs up a running server and restores the world from the backup.

use std::{path::Path, process::Command};

use synced_harness::{
    Failure, Outcome, folder,
    server::{SyncedServer, program},
};
use synced_protocol::{id::PropertyId, mutation::Lane, value::Value};
use synced_testbed::builders::set;

use crate::game::{join, server, spawn};

/// Enough nodes that the backup does not fit in one response.
const NODES: usize = 60;
const NODE_BYTES: usize = 10_000;

#[test]
fn a_restored_world_has_every_write_confirmed_before_the_backup() -> Outcome {
    let folder = folder::fresh("backup")?;
    let (file, world) = (folder.join("backup"), folder.join("world"));
    let first = SyncedServer::start(&folder, &server())?;
    let mut ann = join(&first, "Ann")?;
    let large = Value::PackedByteArray(vec![7; NODE_BYTES]);
    let spawn = |_| spawn(&mut ann, vec![(Lane::Confirmed, large.clone())]);
    let nodes: Vec<_> = (0..NODES).map(spawn).collect();
    ann.confirm(set(nodes[0], PropertyId(0), Value::Int(1)))?;
    let data = folder.join("server");
    synced_rooms("backup", &file, "--directory", &data)?;
    ann.confirm(set(nodes[0], PropertyId(0), Value::Int(2)))?;
    ann.leave()?;
    first.stop()?;

    synced_rooms("restore", &file, "--world-dir", &world)?;
    let second = SyncedServer::start(&folder, &server().set("world_dir", world.display()))?;
    let ben = join(&second, "Ben")?.leave()?;
    let restored = ben.session().world().unwrap();
    for (index, node) in nodes.iter().enumerate() {
        let expected = if index == 0 { &Value::Int(1) } else { &large };
        let property = restored.node(*node).unwrap().property(PropertyId(0));
        assert_eq!(property.unwrap().value(), expected);
    }
    second.stop()
}

fn synced_rooms(command: &str, file: &Path, flag: &str, folder: &Path) -> Outcome {
    let mut synced = Command::new(program()?);
    // A restore writes the certificate into the working directory.
    synced.current_dir(file.with_file_name(""));
    let status = synced
        .args(["rooms", command])
        .arg(file)
        .arg(flag)
        .arg(folder)
        .status();
    let status = status.map_err(Failure::of("synced"))?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::new(format!(
        "synced rooms {command} ended with {status}"
    )))
}

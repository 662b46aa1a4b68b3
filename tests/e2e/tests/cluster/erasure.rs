//! Deleted data leaves the disks of running servers.

use std::process::Command;

use synced_harness::{
    Outcome,
    bot::{Bot, spawn::spawn_number},
    cluster::SyncedCluster,
};
use synced_protocol::{
    id::{PlayerId, PropertyId},
    mutation::Mutation,
    value::Value,
};

use crate::{GAME, WRITES, assert_same_worlds, start_five, start_workload, until};

const IDENTITY: &str = "471247b2ec8de993b0b7d2a3359705a5";
const DIARY: &str = "dear diary, nobody must read this";

fn servers_with_diary(cluster: &SyncedCluster) -> usize {
    let mut count = 0;
    for server in cluster.running() {
        let mut search = Command::new("grep");
        search.args(["-rqs", DIARY]).arg(cluster.folder(server));
        count += usize::from(search.status().unwrap().success());
    }
    count
}

#[test]
fn a_deleted_value_leaves_the_files_of_every_server_while_players_write() -> Outcome {
    let cluster = start_five("erasure")?;
    let workload = start_workload(&cluster)?;
    let mut ann = Bot::join(cluster.url(), Bot::config(GAME.0, GAME.1, "Ann"))?;
    let node = ann.new_node();
    ann.confirm(Mutation::Spawn(spawn_number(node, ann.player())))?;
    let entry = [IDENTITY, DIARY].map(|text| Value::String(text.to_owned()));
    let properties = vec![(PropertyId(0), Value::Dictionary(vec![entry.into()]))];
    ann.confirm(Mutation::SetProperties { node, properties })?;
    ann.confirm(synced_testbed::builders::give(node, PlayerId::SERVER))?;
    until("every server has the value", || {
        Ok(servers_with_diary(&cluster) == 5)
    })?;

    cluster.run_command(&["players", "delete-data", IDENTITY])?;
    until("no server has the value", || {
        Ok(servers_with_diary(&cluster) == 0)
    })?;
    workload.wait_for_more(WRITES)?;
    workload.end()?;
    ann.leave()?;
    assert_same_worlds(cluster)
}

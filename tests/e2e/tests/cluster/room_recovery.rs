//! Rooms survive a power loss of all servers.

use synced_client::event::SessionEvent;
use synced_harness::{
    Outcome, cluster::SyncedCluster, counter_workload, folder, headless::HeadlessPlayer,
};
use synced_protocol::{
    id::NodeId,
    mutation::Mutation,
    room::{Password, RoomRequest},
};

use crate::{CLUSTER_COMMAND_TIME, GAME, options};

#[test]
fn a_room_that_has_moved_is_recovered_on_its_new_servers() -> Outcome {
    let mut cluster = SyncedCluster::start(
        &folder::fresh("cluster-room-recovery")?,
        &options().servers(3),
    )?;
    let code = cluster.run_command(&["rooms", "create", "--persistent", "--replicas", "1"])?;
    let code = code.trim_end();
    let config = |name| {
        let mut config = HeadlessPlayer::config(GAME.0, GAME.1, name);
        config.room = RoomRequest::Code {
            code: code.parse().unwrap(),
            password: Password::default(),
        };
        config
    };
    let mut builder = HeadlessPlayer::join(cluster.url(), config("builder"))?;
    let node = NodeId::spawned(builder.player(), 1);
    let seq = builder.propose(Mutation::Spawn(counter_workload::spawn(node, &builder)));
    builder.wait_for("the spawn is confirmed", CLUSTER_COMMAND_TIME, |event| {
        matches!(event, SessionEvent::CommitEnd(end) if end.own == Some(seq)).then_some(())
    })?;
    for to in ["1", "3"] {
        cluster.run_command(&["rooms", "move", code, "--to", to])?;
    }
    for server in 1..=3 {
        cluster.kill(server)?;
        cluster.lose_power(server)?;
    }
    drop(builder);

    let report = cluster.run_command(&["cluster", "recover"])?;
    assert!(report.contains("1 other rooms were recovered"), "{report}");
    (1..=3).try_for_each(|server| cluster.run(server))?;
    let mut has_node = false;
    let visitor = HeadlessPlayer::join_with_events(cluster.url(), config("visitor"), |event| {
        has_node |= matches!(event, SessionEvent::Spawned(spawned) if spawned.spawn.node == node);
    })?;
    assert!(has_node);
    visitor.leave()?;
    cluster.end()
}

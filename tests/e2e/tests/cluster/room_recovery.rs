//! Rooms survive a power loss of all servers.

use synced_harness::{
    Outcome,
    bot::{Bot, spawn::spawn_number},
    cluster::SyncedCluster,
    folder,
};
use synced_protocol::{
    mutation::Mutation,
    room::{Password, RoomRequest},
};

use crate::{GAME, options};

#[test]
fn a_room_that_has_moved_is_recovered_on_its_new_servers() -> Outcome {
    let mut cluster = SyncedCluster::start(
        &folder::fresh("cluster-room-recovery")?,
        &options().servers(3),
    )?;
    let code = cluster.run_command(&["rooms", "create", "--persistent", "--replicas", "1"])?;
    let code = code.trim_end();
    let config = |name| {
        let mut config = Bot::config(GAME.0, GAME.1, name);
        config.room = RoomRequest::Code {
            code: code.parse().unwrap(),
            password: Password::default(),
        };
        config
    };
    let mut builder = Bot::join(cluster.url(), config("builder"))?;
    let node = builder.new_node();
    builder.confirm(Mutation::Spawn(spawn_number(node, builder.player())))?;
    for to in ["1", "3"] {
        cluster.run_command(&["rooms", "move", code, "--to", to])?;
    }
    for server in 1..=3 {
        cluster.kill(server)?;
        cluster.lose_power(server)?;
    }
    drop(builder);

    let report = cluster.run_command(&["cluster", "recover"])?;
    assert!(
        report
            .lines()
            .any(|line| line.split_whitespace().take(2).eq([code, "3"])),
        "{report}"
    );
    (1..=3).try_for_each(|server| cluster.run(server))?;
    let visitor = Bot::join(cluster.url(), config("visitor"))?;
    assert_eq!(visitor.numbers().get(node), Some(0));
    visitor.leave()?;
    cluster.end()
}

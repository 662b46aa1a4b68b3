//! Servers that change their addresses.

use synced_harness::{
    Outcome,
    bot::Bot,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
};

fn move_all(count: u16) -> Outcome {
    let options = ClusterOptions::new("cups", "1").servers(count);
    let mut cluster = SyncedCluster::start(&folder::fresh(&format!("moving-{count}"))?, &options)?;
    for server in (1..=count).rev() {
        let port = cluster.peer_address(server)?.port() + 10;
        let (peer, players) = (
            format!("127.0.0.2:{port}"),
            format!("127.0.0.2:{}", port + 10),
        );
        let run = |cluster: &SyncedCluster, verb| {
            let addresses = ["--peer-address", &peer, "--players-address", &players];
            let command = ["cluster", verb, "--server", &server.to_string()];
            cluster
                .run_command(&[command, addresses].concat())
                .map_err(|error| error.to_string())
        };
        cluster.stop(server)?;
        assert!(
            run(&cluster, "add")
                .unwrap_err()
                .contains("`synced cluster move`")
        );
        assert!(
            run(&cluster, "move")
                .unwrap_err()
                .contains("then repeat this command")
        );
        cluster.run(server)?;
        assert!(run(&cluster, "move").unwrap().contains(&players));
        cluster.until("all servers know the address", |status| {
            let knows = |other| {
                status
                    .view_of(other)
                    .and_then(|view| view.peer(server))
                    .is_some_and(|known| known.peer == peer)
            };
            (1..=count)
                .all(|other| other == server || knows(other))
                .then_some(())
        })?;
    }
    let url = cluster.status()?.invite;
    assert_eq!(url.split('#').nth(1), cluster.url().split('#').nth(1));
    Bot::join(&url, Bot::config("cups", "1", "Ann"))?.leave()?;
    cluster.end()
}

#[test]
fn three_servers_move_one_after_another() -> Outcome {
    move_all(3)
}

#[test]
fn the_only_server_moves() -> Outcome {
    move_all(1)
}

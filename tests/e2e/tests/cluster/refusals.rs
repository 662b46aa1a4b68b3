//! Servers and operators with wrong certificates are refused.

use std::fs;

use synced_harness::{Outcome, cluster::SyncedCluster, folder};

use crate::{WRITES, follower, options, start_five, start_workload};

#[test]
fn a_server_with_another_clusters_certificate_is_refused_and_logged() -> Outcome {
    let mut cluster = start_five("stranger")?;
    let workload = start_workload(&cluster)?;
    let server = follower(&mut cluster)?;
    cluster.stop(server)?;
    let id = cluster.status()?.cluster;
    let strangers =
        SyncedCluster::create(&folder::fresh("cluster-strangers")?, &options().id(&id))?;
    for file in ["certificate.pem", "key.pem"] {
        fs::copy(
            strangers.folder(server).join(file),
            cluster.folder(server).join(file),
        )
        .unwrap();
    }
    cluster.run(server)?;
    let leader = cluster.leader()?;
    cluster
        .process(leader)?
        .wait_for_line("a refusal", crate::CLUSTER_COMMAND_TIME, |line| {
            // The server with the lower id connects, and the other server refuses the connection.
            (line.contains("refused") || line.contains("did not sign it")).then_some(())
        })?;
    workload.wait_for_more(WRITES)?;
    let status = cluster.status()?;
    let view = status.view_of(leader).unwrap();
    assert!(view.peer(server).is_some_and(|peer| !peer.up), "{view:?}");
    workload.end().map(drop)
}

#[test]
fn an_operator_of_another_cluster_gets_no_answer() -> Outcome {
    let cluster = start_five("other-operator")?;
    let id = cluster.status()?.cluster;
    let strangers = SyncedCluster::create(&folder::fresh("cluster-other")?, &options().id(&id))?;
    let card = "cluster.toml";
    fs::copy(
        cluster.directory().join(card),
        strangers.directory().join(card),
    )
    .unwrap();
    let refused = strangers.command(&["status"]).output().unwrap();
    assert_eq!(refused.status.code(), Some(8));
    let output = String::from_utf8_lossy(&refused.stdout);
    let silent = output.lines().filter(|line| line.ends_with(" no answer"));
    assert_eq!(silent.count(), 5, "{output}");
    assert!(output.contains("the authority did not sign it"), "{output}");
    cluster.end()
}

#[test]
fn a_server_with_another_servers_certificate_does_not_start() -> Outcome {
    let mut cluster = SyncedCluster::create(&folder::fresh("cluster-swapped")?, &options())?;
    for file in ["certificate.pem", "key.pem"] {
        fs::copy(cluster.folder(2).join(file), cluster.folder(1).join(file)).unwrap();
    }
    let failure = cluster.run(1).unwrap_err().to_string();
    assert!(
        failure.contains("certificate") && failure.contains("server 2"),
        "{failure}"
    );
    Ok(())
}

//! Backs up a running cluster and restores the backup into a new cluster.

use std::path::Path;

use synced_harness::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
};

use crate::{WRITES, options, start_workload};

#[test]
fn a_new_cluster_continues_from_the_backup_of_another() -> Outcome {
    let folder = folder::fresh("cluster-backup")?;
    let file = folder.join("backup").display().to_string();
    let options = options().servers(3);
    let mut cluster = SyncedCluster::start(&folder.join("first"), &options)?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    // Take a backup under load.
    cluster.run_command(&["rooms", "backup", &file])?;
    workload.end()?;
    let before = world(&mut cluster)?;
    cluster.run_command(&["rooms", "backup", &file])?;
    cluster.end()?;

    let mut cluster = restored(&folder.join("second"), &file, &options)?;
    assert_eq!(world(&mut cluster)?, before);
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    workload.end()?;
    cluster.end()
}

fn restored(folder: &Path, file: &str, options: &ClusterOptions) -> Outcome<SyncedCluster> {
    let mut cluster = SyncedCluster::restore(folder, options, Path::new(file))?;
    for server in 1..=options.count() {
        cluster.run(server)?;
    }
    Ok(cluster)
}

/// Returns the digest of the leader's world once all players have left.
fn world(cluster: &mut SyncedCluster) -> Outcome<String> {
    cluster.until("all players have left", |status| {
        let leading = status.stats_of(status.leader?)?;
        (leading.players == 0).then(|| leading.digest.clone())
    })
}

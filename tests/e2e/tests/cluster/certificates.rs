//! Certificates that expire, and their renewal.

use std::{
    fs,
    time::{Duration, SystemTime},
};

use synced_harness::{
    Outcome,
    cluster::{CLUSTER_TIME_MAX, ClusterOptions, SyncedCluster},
    folder,
};
use synced_protocol::id::ServerId;
use synced_transport::cluster::{CertificateAuthority, OPERATOR_FILES, SERVER_FILES, Subject};

const DAY: Duration = Duration::from_secs(86_400);
const ADVICE: &str = "`synced cluster renew`";

/// Creates a cluster of one server, in which all certificates expire at the given time.
fn expiring(test: &str, at: SystemTime) -> Outcome<SyncedCluster> {
    let options = ClusterOptions::new("cups", "1").servers(1).id("cups");
    let cluster = SyncedCluster::create(&folder::fresh(test)?, &options)?;
    let authority = CertificateAuthority::load(cluster.directory()).unwrap();
    for (subject, folder, names) in [
        (Subject::Operator, cluster.directory(), OPERATOR_FILES),
        (
            Subject::Server(ServerId(1)),
            &cluster.folder(1),
            SERVER_FILES,
        ),
    ] {
        for (name, text) in authority.issue(subject, &[], at).unwrap().files(names) {
            fs::write(folder.join(name), text).unwrap();
        }
    }
    Ok(cluster)
}

fn complaints(cluster: &SyncedCluster) -> String {
    String::from_utf8(cluster.command(&["status"]).output().unwrap().stderr).unwrap()
}

fn until_warnings(cluster: &mut SyncedCluster, count: usize) -> Outcome {
    cluster.until("the warnings change", |status| {
        let warnings = &status.servers[0].answer.as_ref()?.warnings;
        (warnings.len() == count).then_some(())
    })
}

fn until_logged(cluster: &mut SyncedCluster, text: &str) -> Outcome {
    cluster
        .process(1)?
        .wait_for_line(text, CLUSTER_TIME_MAX, |line| {
            line.contains(text).then_some(())
        })
}

#[test]
fn a_running_server_warns_until_its_own_authority_renews_its_certificate() -> Outcome {
    let mut cluster = expiring("certificates-expiring", SystemTime::now() + 7 * DAY)?;
    cluster.run(1)?;
    until_logged(&mut cluster, ADVICE)?;
    until_warnings(&mut cluster, 1)?;
    let text = complaints(&cluster);
    assert_eq!(text.matches(ADVICE).count(), 2, "{text}");

    let other = CertificateAuthority::new(&"cups".parse().unwrap()).unwrap();
    for (name, text) in other.server(ServerId(1), &[]).unwrap().files(SERVER_FILES) {
        fs::write(cluster.folder(1).join(name), text).unwrap();
    }
    until_logged(&mut cluster, "is from another authority")?;
    until_warnings(&mut cluster, 2)?;

    cluster.run_command(&["cluster", "renew"])?;
    until_warnings(&mut cluster, 0)?;
    assert!(!complaints(&cluster).contains(ADVICE));
    cluster.end()
}

#[test]
fn a_renewal_that_has_failed_to_load_is_reported_and_tried_again() -> Outcome {
    let mut cluster = expiring("certificates-retried", SystemTime::now() + 100 * DAY)?;
    cluster.run(1)?;
    let path = cluster.folder(1).join(SERVER_FILES.key);
    let key = fs::read(&path).unwrap();
    folder::replace_with_fixed_time(&path, &vec![b' '; key.len()])?;
    until_warnings(&mut cluster, 1)?;
    assert!(complaints(&cluster).contains("keeping the previous certificate"));
    folder::replace_with_fixed_time(&path, &key)?;
    until_logged(&mut cluster, "certificate was replaced")?;
    until_warnings(&mut cluster, 0)?;
    cluster.end()
}

#[test]
fn expired_certificates_name_the_command_that_renews_them() -> Outcome {
    let mut cluster = expiring("certificates-expired", SystemTime::now() - DAY)?;
    assert!(complaints(&cluster).contains(ADVICE));
    let refusal = cluster.serve(1).output().unwrap();
    assert_eq!(refusal.status.code(), Some(5));
    assert!(String::from_utf8_lossy(&refusal.stderr).contains(ADVICE));
    cluster.run_command(&["cluster", "renew"])?;
    cluster.run(1)?;
    cluster.leader()?;
    assert_eq!(cluster.status()?.invite, cluster.url());
    cluster.end()
}

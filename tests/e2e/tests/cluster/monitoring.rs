//! The probes, and the files for Prometheus and Grafana.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;
use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    process::Process,
    setup,
};
use synced_protocol::versions::Format;

use crate::{CLUSTER_COMMAND_TIME, WRITES, options, start_workload, until};

pub(crate) const READ_TOKEN: &str =
    "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

fn deploy(path: &str) -> PathBuf {
    folder::repository().join("rust/server/deploy").join(path)
}

pub(crate) fn with_api(folder: &Path) -> ClusterOptions {
    let token = folder.join("read-token");
    fs::write(&token, READ_TOKEN).unwrap();
    // The tick is that of the Kubernetes manifest.
    options()
        .set("cluster_tick_us", 5_000)
        .set("api_listen", "127.0.0.1:0")
        .set("api_read_token_file", token.display())
}

pub(crate) fn api_address(cluster: &mut SyncedCluster, server: u16) -> Outcome<String> {
    cluster.process(server)?.printed("api http://")
}

/// Returns the status code of a request without a token.
fn status(cluster: &mut SyncedCluster, server: u16, path: &str) -> Outcome<u16> {
    let address = api_address(cluster, server)?;
    match ureq::get(format!("http://{address}{path}")).call() {
        Ok(response) => Ok(response.status().as_u16()),
        Err(ureq::Error::StatusCode(code)) => Ok(code),
        Err(error) => Err(Failure::new(format!("server {server}, {path}: {error}"))),
    }
}

/// Waits until `/health` and `/ready` answer with these codes.
pub(crate) fn until_probes(cluster: &mut SyncedCluster, server: u16, codes: [u16; 2]) -> Outcome {
    until(&format!("server {server} answers {codes:?}"), || {
        Ok([
            status(cluster, server, "/health")?,
            status(cluster, server, "/ready")?,
        ] == codes)
    })
}

#[test]
fn a_cluster_forms_on_empty_disks_and_survives_replacements_that_wait_for_readiness() -> Outcome {
    let folder = folder::fresh("cluster-probes")?;
    let mut cluster = SyncedCluster::create(&folder, &with_api(&folder).servers(3))?;
    let date = Command::new("date")
        .args(["-u", "-d", "+30 minutes", "+%FT%TZ"])
        .output();
    let soon = String::from_utf8(date.unwrap().stdout).unwrap();
    for server in 1..=3 {
        cluster.lose_disk(server)?;
        let mut command = cluster.serve(server);
        command.env("SYNCED_CLUSTER_BOOTSTRAP_UNTIL", soon.trim());
        cluster.run_with(server, command)?;
    }
    (1..=3).try_for_each(|server| until_probes(&mut cluster, server, [200, 200]))?;
    assert_eq!(status(&mut cluster, 1, "/metrics")?, 401);
    cluster.run_command(&["rooms", "create", "--code", "KWDMXB", "--persistent"])?;
    let format = format!(" {0}/{0}\n", Format::NEWEST.number());
    until("the new cluster has the newest format", || {
        Ok(cluster.run_command(&["status"])?.matches(&format).count() == 3)
    })?;
    let workload = start_workload(&cluster)?;

    // Of three servers, a second may lose its disk only after the first has its votes back.
    for server in [3, 2] {
        workload.wait_for_more(WRITES)?;
        cluster.stop(server)?;
        cluster.lose_disk(server)?;
        cluster.run(server)?;
        until_probes(&mut cluster, server, [200, 200])?;
    }
    cluster.stop(1)?;
    workload.wait_for_more(WRITES)?;
    workload.end()?;
    let backup = folder.join("room.backup");
    cluster.run_command(&[
        "rooms",
        "backup",
        "--room",
        "KWDMXB",
        backup.to_str().unwrap(),
    ])?;

    cluster.run(1)?;
    until_probes(&mut cluster, 1, [200, 200])?;
    cluster.run_command(&["cluster", "drain", "--server", "1"])?;
    until_probes(&mut cluster, 1, [200, 503])?;
    cluster.kill(1)?;
    cluster.kill(2)?;
    until_probes(&mut cluster, 3, [200, 503])
}

#[test]
fn prometheus_finds_data_for_every_panel_and_alert() -> Outcome {
    let program = setup::path("prometheus")?;
    let folder = folder::fresh("cluster-prometheus")?;
    let mut cluster = SyncedCluster::start(&folder, &with_api(&folder).servers(3))?;
    let workload = start_workload(&cluster)?;
    let targets: Outcome<Vec<_>> = (1..=3)
        .map(|server| api_address(&mut cluster, server))
        .collect();

    let own = folder.join("prometheus");
    folder::copy_changed(&deploy("prometheus"), &own).unwrap();
    let config = fs::read_to_string(own.join("prometheus.yml")).unwrap();
    let config = config
        .split_once("targets: ")
        .unwrap()
        .0
        .replace("15s", "1s");
    fs::write(
        own.join("prometheus.yml"),
        format!("{config}targets: {:?}\n", targets?),
    )
    .unwrap();
    let mut command = Command::new(program);
    command
        .arg("--config.file=prometheus.yml")
        .current_dir(&own);
    command.args([
        "--web.listen-address=127.0.0.1:0",
        "--storage.tsdb.path=data",
    ]);
    let mut prometheus = Process::spawn("Prometheus", &mut command, &own.join("log"))?;
    let address = prometheus.wait_for_line("its address", CLUSTER_COMMAND_TIME, |line| {
        let address = line.split_once("Listening on")?.1.split_once("address=")?.1;
        Some(address.to_owned())
    })?;
    prometheus.wait_for_line("its rules", CLUSTER_COMMAND_TIME, |line| {
        line.contains("ready to receive web requests").then_some(())
    })?;
    let get = |path: &str, query: &str| -> Value {
        let request = ureq::get(format!("http://{address}/api/v1/{path}")).query("query", query);
        let mut response = request.call().map_err(|error| (query, error)).unwrap();
        serde_json::from_reader(response.body_mut().as_reader()).unwrap()
    };

    let rules = get("rules", "");
    let rules = rules["data"]["groups"][0]["rules"].as_array().unwrap();
    // An alert has data only while it fires, so its final comparison is removed.
    let alerts = rules.iter().map(|rule| {
        let query = rule["query"].as_str().unwrap();
        query.rsplitn(3, ' ').last().unwrap().to_owned()
    });
    let activity = [
        "sum(synced_players) == 2",
        "synced_disk_free_bytes > 0 and synced_data_folder_bytes > 0",
        "synced_certificate_expiry_timestamp_seconds > time() + 9 * 365 * 86400",
        "sum(synced_state{state='ready'}) == 3",
        "rate(synced_commit_duration_seconds_sum[1m]) > 0",
        "rate(synced_network_sent_bytes_total{endpoint='players'}[1m]) > 0",
    ];
    for query in alerts
        .chain(dashboard_queries())
        .chain(activity.map(str::to_owned))
    {
        until(&format!("{query} has data"), || {
            Ok(get("query", &query)["data"]["result"][0].is_object())
        })?;
    }
    workload.end().map(drop)
}

/// Returns the queries of all panels, with values for Grafana's variables.
fn dashboard_queries() -> Vec<String> {
    let text = fs::read_to_string(deploy("grafana/dashboard.json")).unwrap();
    let text = text.replace("$job", "synced").replace("$instance", ".+");
    let dashboard: Value = serde_json::from_str(&text.replace("$__rate_interval", "1m")).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    panels
        .filter(|panel| panel["type"] != "row")
        .flat_map(|panel| panel["targets"].as_array().unwrap())
        .map(|target| target["expr"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn prometheus_fires_every_alert_in_its_unit_test() -> Outcome {
    let [rules, cases] =
        ["alerts.yml", "alerts_test.yml"].map(|name| deploy("prometheus").join(name));
    let [rules, tested] = [&rules, &cases].map(|file| fs::read_to_string(file).unwrap());
    for (_, alert) in rules
        .lines()
        .filter_map(|line| line.split_once("- alert: "))
    {
        assert!(
            tested.contains(&format!("alertname: {alert}\n")),
            "{alert} has no test"
        );
    }
    let promtool = setup::path("prometheus")?.with_file_name("promtool");
    let output = Command::new(promtool)
        .args(["test", "rules"])
        .arg(cases)
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}

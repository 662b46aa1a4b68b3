//! Refused connections are logged with a rate limit.

#![cfg(target_os = "linux")]
#![expect(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "tests fail by panicking"
)]

#[path = "scenarios/support/mod.rs"]
mod support;

use std::{
    io,
    sync::{Arc, Mutex},
};

use support::{
    cluster::TestCluster,
    peer::{dial, unreachable_peer},
};
use synced_transport::cluster::SERVER_FILES;

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Log {
    fn lines_with(&self, text: &str) -> Vec<String> {
        let log = String::from_utf8(self.0.lock().unwrap().clone()).unwrap();
        log.lines()
            .filter(|line| line.contains(text))
            .map(str::to_owned)
            .collect()
    }
}

/// This test has its own binary, because the log subscriber is global.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn repeated_refusals_are_logged_once_for_each_reason() {
    let log = Log::default();
    let writer = log.clone();
    tracing_subscriber::fmt()
        .with_ansi(false)
        .with_writer(move || writer.clone())
        .init();
    let cluster = TestCluster::new();
    let server = cluster.start(2);
    server.connects_to_peers(&[unreachable_peer(1)]);
    let (stranger, other) = (cluster.server_files(5), TestCluster::called("dice"));
    let foreigner = other.server_files(1);
    let mut refused = 0;
    for _ in 0..5 {
        for (certificate, protocol) in [
            (None, "synced-peer/3"),
            (Some((&*foreigner, SERVER_FILES)), "synced-peer/3"),
            (Some((&*foreigner, SERVER_FILES)), "synced-peer/9"),
            (Some((&*stranger, SERVER_FILES)), "synced-peer/3"),
        ] {
            if let Ok((_endpoint, connection)) =
                dial(&cluster, server.peer_addr, certificate, protocol).await
            {
                connection.closed().await;
            }
            refused += 1;
            server.has_refused(refused);
        }
    }
    for message in [
        "refused a connection: no certificate was presented",
        "refused a connection: the certificate is from another cluster",
        "refused a connection: no common peer protocol version",
        "refused server 5: ",
    ] {
        let lines = log.lines_with(message);
        let [line] = &lines[..] else {
            panic!("{message}: {lines:?}")
        };
        assert!(
            line.contains("WARN") && line.contains("127.0.0.1"),
            "{line}"
        );
    }
    assert_each_unreachable_peer_is_logged_once(&cluster, &log);
}

fn assert_each_unreachable_peer_is_logged_once(cluster: &TestCluster, log: &Log) {
    let one = cluster.start(1);
    let away: Vec<_> = (3..=4).map(unreachable_peer).collect();
    one.connects_to_peers(&away);
    let logged = || log.lines_with("no connection to server").len();
    while logged() < 2 {
        std::thread::yield_now();
    }
    let two = cluster.start(6);
    two.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[away, vec![two.address()]].concat());
    one.up();
    assert_eq!(logged(), 2);
}

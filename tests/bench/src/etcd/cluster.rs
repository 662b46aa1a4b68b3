//! An etcd cluster on this machine.

use std::{
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use synced_harness::{Failure, Outcome, process::Process};

/// The timeout for the first election.
const START_TIME_MAX: Duration = Duration::from_secs(60);
/// The interval at which members are polled for the leader.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The timeout for a response.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(2);

/// How members connect to each other. Client connections are always unencrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EtcdPeers {
    /// Unencrypted, the default.
    Clear,
    /// TLS with self-signed certificates.
    Tls,
}

/// A running etcd cluster. Dropping it kills the members.
#[derive(Debug)]
pub(crate) struct EtcdCluster {
    members: Vec<Process>,
    addresses: Vec<SocketAddr>,
}

impl EtcdCluster {
    /// Starts `count` members with default settings, keeping their data and logs in `folder`.
    ///
    /// # Errors
    /// Fails if no ports are free or a member cannot be started.
    pub(crate) fn start(
        program: &Path,
        folder: &Path,
        count: usize,
        among: EtcdPeers,
    ) -> Outcome<Self> {
        let ports = free_ports(2 * count)?;
        let peer_url = |port: &u16| among.url(*port);
        let peers: Vec<String> = ports[count..]
            .iter()
            .enumerate()
            .map(|(index, port)| format!("m{index}={}", peer_url(port)))
            .collect();
        let mut members = Vec::new();
        for index in 0..count {
            let client = EtcdPeers::Clear.url(ports[index]);
            let peer = peer_url(&ports[count + index]);
            let name = format!("m{index}");
            let mut command = Command::new(program);
            if among == EtcdPeers::Tls {
                command.arg("--peer-auto-tls");
            }
            command
                .args(["--name", &name, "--log-level", "error"])
                .args(["--initial-cluster", &peers.join(",")])
                .args(["--initial-cluster-state", "new"])
                .args(["--listen-client-urls", &client])
                .args(["--advertise-client-urls", &client])
                .args(["--listen-peer-urls", &peer])
                .args(["--initial-advertise-peer-urls", &peer])
                .arg("--data-dir")
                .arg(folder.join(&name));
            let log = folder.join(format!("{name}.log"));
            members.push(Process::spawn(&format!("etcd {name}"), &mut command, &log)?);
        }
        let address = |port: &u16| SocketAddr::from((Ipv4Addr::LOCALHOST, *port));
        Ok(Self {
            members,
            addresses: ports[..count].iter().map(address).collect(),
        })
    }

    /// Waits for a leader, and returns its client address.
    ///
    /// # Errors
    /// Fails on timeout, or if a member has exited.
    pub(crate) fn leader(&mut self) -> Outcome<SocketAddr> {
        let deadline = Instant::now() + START_TIME_MAX;
        loop {
            let leads = |address: &&SocketAddr| leads(**address).unwrap_or(false);
            if let Some(leader) = self.addresses.iter().find(leads) {
                return Ok(*leader);
            }
            for member in &mut self.members {
                if let Some(status) = member.try_wait()? {
                    return Err(member.failure(&format!("ended with {status}")));
                }
            }
            if Instant::now() > deadline {
                return Err(self.members[0].failure("etcd has elected no leader"));
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}

impl EtcdPeers {
    fn url(self, port: u16) -> String {
        match self {
            Self::Clear => format!("http://127.0.0.1:{port}"),
            Self::Tls => format!("https://127.0.0.1:{port}"),
        }
    }
}

/// Whether a member reports that it is the leader.
fn leads(address: SocketAddr) -> std::io::Result<bool> {
    let mut stream = TcpStream::connect_timeout(&address, RESPONSE_TIME_MAX)?;
    stream.set_read_timeout(Some(RESPONSE_TIME_MAX))?;
    write!(
        stream,
        "GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n"
    )?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer.lines().any(|line| line == "etcd_server_is_leader 1"))
}

/// Free ports. They are released before they are used, so another program may take one.
fn free_ports(count: usize) -> Outcome<Vec<u16>> {
    let bound: std::io::Result<Vec<_>> = (0..count)
        .map(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
        .collect();
    let ports = bound.and_then(|listeners| {
        listeners
            .iter()
            .map(|listener| listener.local_addr().map(|address| address.port()))
            .collect()
    });
    ports.map_err(Failure::of("no free port"))
}

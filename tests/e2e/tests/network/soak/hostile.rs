//! Hostile clients, who run one attack after another on the default room.

use std::{
    fs::{self, File},
    io::Write,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    thread,
    time::Instant,
};

use synced_harness::{Failure, Outcome, cluster::SyncedCluster};
use synced_transport::CERTIFICATE_FILE;

use super::{
    SURVIVOR,
    load::{FRAME, Load, Work},
};
use crate::hostile_set::{attacks::ATTACKS, stranger::Stranger};

const PAUSE_SECONDS: u64 = 6;

pub(super) struct Attackers {
    servers: Vec<SocketAddr>,
    folder: PathBuf,
}

impl Attackers {
    pub(super) fn new(cluster: &SyncedCluster, folder: &Path) -> Outcome<Self> {
        let authority = cluster.directory().join("ca.pem");
        fs::copy(authority, folder.join(CERTIFICATE_FILE)).map_err(Failure::new)?;
        let list = cluster.url().split(['/', '#']).nth(2).unwrap();
        let servers = list.split(',').map(|it| it.parse().map_err(Failure::new));
        Ok(Self {
            servers: servers.collect::<Outcome<_>>()?,
            folder: folder.to_owned(),
        })
    }

    /// Every other attack goes to the survivor. Each kind has its own address, so that it does not
    /// find the quotas used up by the previous one.
    pub(super) fn attack(&self, load: &Load) -> Outcome {
        let mut log = File::create(self.folder.join("attacks.log")).map_err(Failure::new)?;
        // The first attack does not join, so it would only delay a single round.
        for turn in (1..).take_while(|_| load.goes_on()) {
            let server = match turn % 2 {
                0 => turn / 2 % usize::from(SURVIVOR - 1),
                _ => usize::from(SURVIVOR - 1),
            };
            let kind = turn % ATTACKS.len();
            let address = Ipv4Addr::new(127, 0, 1, 1 + kind as u8);
            let stranger = Stranger::new(address, self.servers[server], self.folder.clone());
            let ended = stranger.run(ATTACKS[kind])?;
            let joins = stranger.joins();
            writeln!(log, "server {}, {joins} joins, {ended}", server + 1).map_err(Failure::new)?;
            load.count(Work::HostileJoins, joins);
            let next = load.after(PAUSE_SECONDS);
            while load.goes_on() && Instant::now() < next {
                thread::sleep(FRAME);
            }
        }
        Ok(())
    }
}

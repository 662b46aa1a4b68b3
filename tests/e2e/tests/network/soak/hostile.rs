//! Hostile clients, who run one attack after another on the default room.

use std::{
    fs::File,
    io::Write,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    thread,
    time::Instant,
};

use synced_harness::{
    Failure, Outcome,
    attack::{ATTACKS, Attacker, IN_OWN_ROOMS, Target},
    cluster::SyncedCluster,
};

use super::{
    SURVIVOR,
    load::{FRAME, Load, Work},
};
use crate::game::game;

const PAUSE_SECONDS: u64 = 6;

pub(super) struct Attackers {
    servers: Vec<Target>,
    folder: PathBuf,
}

impl Attackers {
    pub(super) fn new(cluster: &SyncedCluster, folder: &Path) -> Outcome<Self> {
        let list = cluster.url().split(['/', '#']).nth(2).unwrap();
        let servers = list.split(',').map(|address| {
            Ok(Target {
                server: address.parse().map_err(Failure::new)?,
                certificate: cluster.directory().join("ca.pem"),
                game: game(),
            })
        });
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
            let (lap, kind) = (turn / ATTACKS.len(), turn % ATTACKS.len());
            if IN_OWN_ROOMS.contains(&ATTACKS[kind].name) {
                continue;
            }
            let server = match (lap + kind) % 2 {
                0 => turn / 2 % usize::from(SURVIVOR - 1),
                _ => usize::from(SURVIVOR - 1),
            };
            let address = Ipv4Addr::new(127, 0, 1, 1 + kind as u8);
            let attacker = Attacker::new(address, &self.servers[server])?.without_leftovers();
            let ended = ATTACKS[kind].sustain(&attacker);
            let joins = attacker.joins();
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

//! Servers whose disks do not respond: confirmations wait, and live data does not.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use rtrb::RingBuffer;
use synced_client::TrackerFeed;
use synced_harness::{
    Outcome,
    bot::{
        Bot,
        spawn::{NUMBER, spawn_own},
    },
    cluster::SyncedCluster,
    folder, preload,
    process::Process,
    server::{self, SyncedServer},
};
use synced_protocol::{
    id::PropertyId,
    input::InputFrame,
    mutation::{Lane, Mutation},
    value::Value,
};
use synced_testbed::builders::{property, set};
use synced_transport::clock;

use crate::{GAME, options, until};

const SOURCE: &str = "tests/e2e/tests/cluster/stalled_disk.c";
const LIVE: PropertyId = PropertyId(1);
/// The live values, and the samples of a hand, that must arrive during the stall.
const ARRIVALS: u64 = 30;

#[test]
fn hands_and_live_values_pass_a_default_server_whose_disk_is_stalled() -> Outcome {
    let folder = folder::fresh("stalled-server")?;
    let disks = Disks::new(&folder)?;
    let mut command = Command::new(server::program()?);
    command
        .args(["serve", "--listen", "127.0.0.1:0"])
        .args(["--game", GAME.0, "--game-version", GAME.1])
        .current_dir(&folder);
    let log = folder.join("server.log");
    let server = SyncedServer::of(Process::spawn("synced", &mut disks.under(command), &log)?)?;
    disks.play([&server.url(), &server.url()])
}

#[test]
fn hands_and_live_values_cross_a_cluster_whose_disks_are_all_stalled() -> Outcome {
    let folder = folder::fresh("cluster-stalled")?;
    let disks = Disks::new(&folder)?;
    // An election needs the disks, so a busy machine must not cause one.
    let options = options().servers(3).on_disk();
    let mut cluster = SyncedCluster::create(&folder, &options.set("cluster_tick_us", 100_000))?;
    for server in 1..=3 {
        cluster.run_with(server, disks.under(cluster.serve(server)))?;
    }
    cluster.leader()?;
    disks.play([&cluster.url_of(1)?, &cluster.url_of(2)?])
}

struct Disks {
    library: PathBuf,
    stall: PathBuf,
    waiting: PathBuf,
}

impl Disks {
    fn new(folder: &Path) -> Outcome<Self> {
        Ok(Self {
            library: preload::build(SOURCE, folder)?,
            stall: folder.join("stall"),
            waiting: folder.join("waiting"),
        })
    }

    fn under(&self, mut server: Command) -> Command {
        server.envs([
            ("LD_PRELOAD", &self.library),
            ("STALL_FILE", &self.stall),
            ("WAITING_FILE", &self.waiting),
        ]);
        server
    }

    /// Lets a player at the first URL write and move, and one at the second watch.
    fn play(&self, [first, second]: [&str; 2]) -> Outcome {
        let mut ann = Bot::join(first, Bot::config(GAME.0, GAME.1, "Ann"))?;
        let mut ben = Bot::join(second, Bot::config(GAME.0, GAME.1, "Ben"))?;
        let node = ann.new_node();
        let properties = vec![
            property(".:number", Lane::Confirmed, Value::Int(0)),
            property(".:live", Lane::Live, Value::Int(0)),
        ];
        let hand = spawn_own(node, ann.player(), "Hand", properties);
        ann.confirm(Mutation::Spawn(hand))?;
        ben.wait_until("the hand", |ben| ben.seen().spawns == 1)?;
        let (mut samples, feed) = RingBuffer::new(4_096);
        ann.channel().attach_tracker(node, TrackerFeed::new(feed));

        fs::write(&self.stall, "").unwrap();
        ann.propose(set(node, NUMBER, Value::Int(1)));
        until("a write waits for the disk", || Ok(self.waiting.exists()))?;
        let mut step = 0;
        until("live data has passed", || {
            step += 1;
            ann.set_live(node, LIVE, Value::Int(step));
            let mut sample = InputFrame {
                sampled_at: clock::now(),
                ..InputFrame::default()
            };
            // Most samples of a hand at rest are omitted.
            sample.position.x = (step % 2) as f32 * 0.01;
            samples.push(sample).unwrap();
            ann.run_frame()?;
            ben.run_frame()?;
            Ok(ben.seen().live_values.min(ben.seen().samples) >= ARRIVALS)
        })?;
        assert_eq!(ann.proposals().pending(), 1, "confirmed without the disk");
        assert_eq!(ben.numbers().get(node), Some(0));

        fs::remove_file(&self.stall).unwrap();
        ann.settle()?;
        ben.wait_until("the write", |ben| ben.numbers().get(node) == Some(1))
    }
}

//! Godot's RPCs over `SyncedMultiplayerPeer` and over ENet.

use std::net::Ipv4Addr;

use synced_harness::{
    Failure, Outcome, folder, godot::Godot, player::Player, ports::free_udp_port, relay::Relay,
};
use synced_transport::NetworkConditions;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, find, ratios, table},
    section::{Chapter, Section},
    target::FigureTarget,
};

pub(crate) const SECTION: Section = Section {
    name: "rpc",
    seconds: 50,
    measure,
    chapter,
};

const OURS: &str = "SyncedMultiplayerPeer";
const THEIRS: &str = "ENetMultiplayerPeer";
const BYTES: &str = "IP bytes per call";
const ADDED: &str = "latency p50 above ENet's";
const ADDED_MS_TARGET: f64 = 1.0;
/// The frame rate of the players that are not being measured.
const IDLE_FPS: u32 = 10;

const ABOUT: &str = "\
A guest calls a hosting game 60 times per second, and the host answers each call with the same \
arguments: a timestamp and *bytes* bytes. *burst* is the number of calls in one frame. *latency* \
is half of the round trip, with frames of about 0.3 ms. *IP bytes per call* counts whole packets \
in both directions, including acknowledgements. ENet's packets are unencrypted, and SyncedNode's \
use TLS 1.3.";

/// The transfer mode, the size of the argument, and the calls per frame.
type Calls = (&'static str, u32, u32);

const WORKS: [Calls; 6] = [
    ("reliable", 16, 1),
    ("unreliable", 16, 1),
    ("reliable", 200, 1),
    ("unreliable", 200, 1),
    ("reliable", 16, 10),
    ("unreliable", 16, 10),
];

fn settings((mode, bytes, burst): Calls) -> RunSettings {
    RunSettings::new([
        ("mode", mode.to_owned()),
        ("bytes", bytes.to_string()),
        ("burst", burst.to_string()),
    ])
}

/// A host and a guest, connected through a relay that counts bytes.
struct Pair {
    name: &'static str,
    host: Player,
    guest: Player,
    relay: Relay,
}

impl Pair {
    fn start(name: &'static str) -> Outcome<Self> {
        let folder = folder::fresh(&format!("measure-{name}"))?;
        let project = folder::repository().join("tests/godot/peers");
        let open = |name: &str| -> Outcome<Player> {
            let command = Godot::find()?.headless(&project, &folder.join(name))?;
            let mut player = Player::start_by(command, name, &folder)?.ready()?;
            player.run("open(\"echo\")")?;
            Ok(player)
        };
        let (mut host, mut guest, port) = (open("host")?, open("guest")?, free_udp_port()?);
        let relay = Relay::start(
            (Ipv4Addr::LOCALHOST, port).into(),
            NetworkConditions::default(),
            0,
        )?;
        let by = relay.address();
        let assign = "world.multiplayer.multiplayer_peer =";
        let create = format!("var peer := {name}.new(); peer.create");
        host.run(&format!("{create}_server({port}); {assign} peer"))?;
        guest.run(&format!(
            "{create}_client(\"{}\", {}); {assign} peer",
            by.ip(),
            by.port()
        ))?;
        guest.until("world.multiplayer.get_peers().has(1)")?;
        // The first calls also carry the node's path.
        guest.run("await world.measure(\"reliable\", 0, 1, 30)")?;
        let mut pair = Self {
            name,
            host,
            guest,
            relay,
        };
        pair.set_fps_max(IDLE_FPS)?;
        Ok(pair)
    }

    fn set_fps_max(&mut self, fps: u32) -> Outcome {
        [&mut self.host, &mut self.guest]
            .into_iter()
            .try_for_each(|player| player.run(&format!("Engine.max_fps = {fps}")))
    }

    /// Returns the median latency in milliseconds, and all figures.
    fn measure(&mut self, (mode, bytes, burst): Calls, bursts: u32) -> Outcome<(f64, Vec<Sample>)> {
        self.set_fps_max(0)?;
        let before = self.relay.traffic();
        self.guest.run(&format!(
            "await world.measure({mode:?}, {bytes}, {burst}, {bursts})"
        ))?;
        let traffic = self.relay.traffic().since(before);
        self.set_fps_max(IDLE_FPS)?;
        let mut latencies: Vec<u32> = self.guest.get("world.latencies")?;
        latencies.sort_unstable();
        let ms = |percent: usize| {
            let usec = latencies.get(latencies.len() * percent / 100);
            usec.map(|usec| f64::from(*usec) / 1e3)
                .ok_or_else(|| Failure::new("no call was answered"))
        };
        let per_call = |total: u64| total as f64 / (2 * latencies.len()) as f64;
        let value = |figure, unit, value| Sample::new(self.name, figure, unit, value);
        let values = vec![
            value("latency p50", "ms", ms(50)?),
            value("latency p99", "ms", ms(99)?),
            value(BYTES, "", per_call(traffic.up.bytes + traffic.down.bytes)),
            value(
                "packets per call",
                "",
                per_call(traffic.up.packets + traffic.down.packets),
            ),
        ];
        Ok((ms(50)?, values))
    }
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let works = bench.by_length(&WORKS[..], &WORKS[..], &WORKS[..1]);
    let bursts = bench.by_length(70, 40, 10);
    let (mut ours, mut theirs) = (Pair::start(OURS)?, Pair::start(THEIRS)?);
    bench.repeat(works, settings, |_, work| {
        let ((own_ms, own), (other_ms, other)) =
            (ours.measure(work, bursts)?, theirs.measure(work, bursts)?);
        let added = Sample::new(OURS, ADDED, "ms", own_ms - other_ms);
        Ok([own, vec![added], other].concat())
    })?;
    [ours.guest, ours.host, theirs.guest, theirs.host]
        .into_iter()
        .try_for_each(Player::quit)
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let settings = settings(WORKS[0]);
    let target = FigureTarget {
        what: format!("RPCs, {settings}: {ADDED}"),
        measured: find(samples, OURS, &settings, ADDED),
        unit: "ms",
        at_most: ADDED_MS_TARGET,
    };
    Ok(Chapter {
        title: "RPCs compared with ENet",
        text: format!(
            "{ABOUT}\n\n{}\n{}",
            table(samples),
            ratios(samples, OURS, THEIRS)
        ),
        targets: vec![target],
        ..Chapter::default()
    })
}

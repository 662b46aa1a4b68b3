//! The charts at the beginning of the report: our figures beside those of the design and of peers.

use synced_harness::distribution::Distribution;

use super::{
    bars::{
        Bar, Better, Group, Panel,
        Source::{Design, Ours, Peer, Published},
        sheet,
    },
    chart::Chart,
    samples::Sample,
};

const DESIGN: &str = "\
Blue bars are SyncedNode. Gray bars are figures that its design states, with 2 ms for capture and \
0.5 ms for propagation in the first one. Orange bars are the alternatives, measured in the same \
run on the same machine. Shorter is better, except for writes per second, and *worse* marks where \
SyncedNode loses. The chapters below describe each measurement.";

const PUBLISHED: &str = "\
The outlined bars were **not measured here**. Their authors published them, for other machines and \
workloads, so they show only the order of magnitude:

- Basis: the load test of [fireflyk64/basis](https://github.com/fireflyk64/basis), 2026-08-29, \
with 200 synthetic players and voice, and the server on one core. Basis sends whole avatars, and \
SyncedNode a head and two hands. An overloaded server of either sends less.
- Gaffer On Games: [Snapshot Compression](https://gafferongames.com/post/snapshot_compression/), \
55 bits for a moved cube, at 2 mm and without packet headers. SyncedNode's figure includes all \
headers, acknowledgments and encryption.";

const US: &str = "SyncedNode";
const BUILT_IN: &str = "MultiplayerSynchronizer";
const TYPICAL: &str = "objects=100;clients=4;loss_percent=0";
const BYTES: &str = "IP bytes per update";

/// Returns the charts, each with the text that follows it.
pub(crate) fn charts(samples: &[Sample]) -> [(Chart, &'static str); 3] {
    let run = Medians(samples);
    [
        (
            sheet(
                ("design.svg", "Beside the design (shorter is better)"),
                &run.design(),
            ),
            DESIGN,
        ),
        (
            sheet(
                (
                    "peers.svg",
                    "Beside other libraries in the same run (shorter is better)",
                ),
                &run.peers(),
            ),
            "",
        ),
        (
            sheet(
                ("published.svg", "Beside figures that others have published"),
                &run.published(),
            ),
            PUBLISHED,
        ),
    ]
}

struct Medians<'a>(&'a [Sample]);

fn lower<'a>(title: &'a str, unit: &'a str, bars: &[Bar<'a>]) -> Panel<'a> {
    Panel {
        title,
        unit,
        better: Better::Lower,
        bars: bars.into(),
    }
}

fn group<'a>(heading: &'a str, panels: impl Into<Vec<Panel<'a>>>) -> Group<'a> {
    Group {
        heading,
        has_one_scale: false,
        panels: panels.into(),
    }
}

impl Medians<'_> {
    /// Empty `settings` match all.
    fn get(&self, section: &str, subject: &str, settings: &str, figure: &str) -> Option<f64> {
        let found = self.0.iter().filter(|sample| {
            [&*sample.section, &*sample.subject, &*sample.figure] == [section, subject, figure]
                && (settings.is_empty() || sample.settings.as_str() == settings)
        });
        let values: Distribution = found.map(|sample| sample.value).collect();
        (values.count() > 0).then(|| values.median())
    }

    fn design(&self) -> [Group<'static>; 4] {
        let stage = |title, subject, figure, design| {
            let of = |settings| self.get("crowd", subject, settings, figure);
            lower(
                title,
                "ms",
                &[
                    ("Design", Design, Some(design)),
                    ("Confirmed only", Ours, of("players=100;alone=confirmed")),
                    ("With live values too", Ours, of("players=100")),
                ],
            )
        };
        let stages = [
            stage("Capture and propagation, mean", "order", "mean", 2.5),
            stage("Leader, mean", "leader", "mean", 4.0),
            stage("Replication, mean", "replication", "mean", 2.0),
            stage("Apply, mean", "apply", "mean", 8.0),
            stage("All stages, mean", "confirmed", "mean", 16.5),
            stage("All stages, p99", "confirmed", "p99", 22.0),
        ];
        let versus = |title, unit, design, [section, subject, figure]: [&str; 3]| {
            let ours = self.get(section, subject, "", figure);
            lower(
                title,
                unit,
                &[("Design", Design, Some(design)), (US, Ours, ours)],
            )
        };
        let first_commit = |figure| ["failover", "next leader's first commit", figure];
        let failover = [
            versus(
                "Kill to the next commit, mean",
                "ms",
                8.0,
                first_commit("mean"),
            ),
            versus(
                "Kill to the next commit, p99",
                "ms",
                12.0,
                first_commit("p99"),
            ),
            versus(
                "Pause that a player sees, p99",
                "ms",
                25.0,
                ["failover", "gap between confirmations", "p99"],
            ),
        ];
        let real = |label, subject| (label, Ours, self.get("transactions", subject, "", "p50"));
        let ratio = |subject| ["transactions", subject, "ratio"];
        let transactions = [
            versus(
                "Simulated decision / one room",
                "times",
                1.5,
                ratio("simulated decision / one room"),
            ),
            versus(
                "The same / two-phase commit",
                "times",
                0.6,
                ratio("simulated decision / two-phase commit"),
            ),
            lower(
                "On five real servers, p50",
                "ms",
                &[
                    real("One room", "one room"),
                    real("Three rooms, decided", "three rooms until the decision"),
                    real("Three rooms, applied", "three rooms until the outcome"),
                ],
            ),
        ];
        let sketch = |subject| ["anti-entropy", subject, "sketch max"];
        let join = |label, subject| {
            (
                label,
                Ours,
                self.get("anti-entropy", subject, "", "all bytes"),
            )
        };
        let anti_entropy = [
            versus(
                "Sketch for 10 changes",
                "kB",
                2.0,
                sketch("10 changed of 100000"),
            ),
            versus(
                "Sketch for 1,000 changes",
                "kB",
                60.0,
                sketch("1000 changed of 100000"),
            ),
            lower(
                "The whole join",
                "kB",
                &[
                    join("First join", "first join of 100000"),
                    join("Return after 1,000 changes", "1000 changed of 100000"),
                ],
            ),
        ];
        let heading = "Latency by stage: 100 players, five servers, 1 KB operations";
        [
            Group {
                has_one_scale: true,
                ..group(heading, stages)
            },
            Group {
                has_one_scale: true,
                ..group("Failover: the leader of five servers is killed", failover)
            },
            group(
                "Commits across shards: a transaction over three rooms",
                transactions,
            ),
            group(
                "Anti-entropy: a player returns to a room of 100,000 nodes",
                anti_entropy,
            ),
        ]
    }

    fn peers(&self) -> [Group<'static>; 4] {
        let pair = |section, [ours, theirs]: [&'static str; 2], title, unit, settings, figure| {
            let of = |subject| self.get(section, subject, settings, figure);
            lower(
                title,
                unit,
                &[(US, Ours, of(ours)), (theirs, Peer, of(theirs))],
            )
        };
        let objects = |title, unit, settings, figure| {
            pair(
                "synchronizer",
                [US, BUILT_IN],
                title,
                unit,
                settings,
                figure,
            )
        };
        let many = "objects=500;clients=4;loss_percent=0";
        let lossy = "objects=20;clients=4;loss_percent=5";
        let objects = [
            objects("Traffic per update, 100 objects", "B", TYPICAL, BYTES),
            objects("Latency p50, 500 objects", "ms", many, "latency p50"),
            objects("Position error p99 at 5% loss", "mm", lossy, "error p99"),
            objects("Age p50 at 5% loss", "ms", lossy, "age p50"),
            objects(
                "CPU of the host, 100 objects",
                "% of a core",
                TYPICAL,
                "server CPU",
            ),
            objects(
                "CPU of a client, 100 objects",
                "% of a core",
                TYPICAL,
                "client CPU",
            ),
        ];
        let hands = |title, unit, figure| {
            let settings = "transit_ms=20;loss_percent=5";
            pair("hands", [US, BUILT_IN], title, unit, settings, figure)
        };
        let hands = [
            hands("Distance from the real hand, p99", "mm", "error p99"),
            hands("Age p50", "ms", "age p50"),
            hands("Bandwidth", "kB/s", "bandwidth"),
        ];
        let renet = |title, unit, figure| {
            let settings = "objects=20;clients=100;loss_percent=0";
            pair(
                "headless",
                ["SyncedNode headless", "renet"],
                title,
                unit,
                settings,
                figure,
            )
        };
        let renet = [
            renet("Traffic per update", "B", BYTES),
            renet("Latency p50", "ms", "latency p50"),
            renet("CPU of the server", "% of a core", "server CPU"),
        ];
        let etcd = |title, unit, settings, figure| {
            pair("etcd", [US, "etcd"], title, unit, settings, figure)
        };
        let writes = |title, settings| Panel {
            better: Better::Higher,
            ..etcd(title, "per s", settings, "writes")
        };
        let etcd = [
            etcd(
                "Latency p50, 2 KB at 500/s",
                "ms",
                "bytes=2048;per_second=500",
                "p50",
            ),
            writes(
                "Writes of 2 KB (longer is better)",
                "bytes=2048;in_flight=256",
            ),
            writes(
                "Writes of 128 B (longer is better)",
                "bytes=128;in_flight=256",
            ),
        ];
        [
            group(
                "Godot's MultiplayerSynchronizer: moving objects, four clients",
                objects,
            ),
            group(
                "Godot's MultiplayerSynchronizer: two hands over 20 ms, at 5% packet loss",
                hands,
            ),
            group("renet: 20 objects, 100 clients, no engine", renet),
            group("etcd: confirmed writes on five servers", etcd),
        ]
    }

    fn published(&self) -> [Group<'static>; 1] {
        let crowd = |figure| (US, Ours, self.get("vr-crowd", "talking crowd", "", figure));
        let received = [
            crowd("received mean"),
            ("Basis, published", Published, Some(58.0)),
        ];
        let panels = [
            lower(
                "Server CPU, 200 VR players",
                "cores",
                &[
                    crowd("server CPU"),
                    ("Basis, published", Published, Some(0.41)),
                    ("Basis over QUIC, published", Published, Some(0.70)),
                ],
            ),
            Panel {
                better: Better::Neither,
                ..lower("Received by each of them", "kB/s", &received)
            },
            lower(
                "Traffic per moving object",
                "B",
                &[
                    (US, Ours, self.get("synchronizer", US, TYPICAL, BYTES)),
                    ("Gaffer On Games, published", Published, Some(7.0)),
                ],
            ),
        ];
        [group(
            "Other machines and workloads: not a direct comparison",
            panels,
        )]
    }
}

//! The cost of returning to a room that has changed.

use synced_harness::Outcome;

use super::options::AntiEntropyOptions;
use crate::{
    report::{
        bench::Bench,
        samples::{RunSettings, Sample, select, table},
        section::{Chapter, Section},
        target::{FigureTarget, Limit},
    },
    setup::Setup,
};

pub(crate) const SECTION: Section = Section {
    name: "anti-entropy",
    seconds: 60,
    measure,
    chapter,
};

pub(crate) const TARGETS: [Limit; 2] = [
    Limit::new("10 changed of 100000", "round trips max", "", 2.0),
    Limit::new("1000 changed of 100000", "share max", "%", 5.0),
];

/// Each table's introduction, and the names and units of its figures.
const TABLES: [(&str, &[(&str, &str)]); 4] = [
    (
        "A player returns with an earlier world, in which some values have changed since. Each \
node has two vectors. The worlds also differ in two players: the one who left, and the one who \
joins. The real client and server run in virtual time. Bytes are those of the frames in both \
directions: *sketch* counts requests, cells and digests, and *all bytes* the whole join. The hello \
is the first round trip. Figures are medians over the keys, or the worst of them (*max*). *share \
max* compares all bytes with those of a first join. The server sends a snapshot if it expects that \
to be cheaper.",
        &[
            ("sketch", "kB"),
            ("sketch max", "kB"),
            ("round trips", ""),
            ("round trips max", ""),
            ("corrections", "kB"),
            ("all bytes", "kB"),
            ("share max", "%"),
            ("snapshots", "%"),
        ],
    ),
    (
        "Unlike the bytes, CPU time grows with the world. The return with 10 changes is the first \
with its key, so the server hashes all nodes, in steps. For the later return with 1000 changes, it \
hashes only those. The client hashes its whole world each time. *longest step* is the longest time \
for which the server handles nothing else. `scripts/bench instructions` shows what a sketch adds \
to a commit.",
        &[
            ("client CPU", "ms"),
            ("server CPU", "ms"),
            ("longest step", "ms"),
        ],
    ),
    (
        "The same return over QUIC to a server process on this machine, once. The bytes include \
the handshake, the leave, acknowledgments and all headers. A snapshot's time is set by the \
server's rate limit.",
        &[("IP bytes", "kB"), ("share", "%"), ("join time", "ms")],
    ),
    (
        "With a deliberately large `epsilon`, a round misses differences, and further rounds \
follow until the digests agree. *differences* counts each once per round in which it existed. \
*deviation* is the distance of the missed ones from their expected number, in standard deviations \
of a binomial distribution. After every return in this chapter, all nodes were compared and found \
equal.",
        &[
            ("differences", ""),
            ("epsilon", "%"),
            ("missed", "%"),
            ("deviation", "sigma"),
            ("rounds max", ""),
        ],
    ),
];

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let options = AntiEntropyOptions {
        nodes: bench
            .by_length(&[1_000, 10_000, 100_000][..], &[1_000, 100_000], &[1_000])
            .into(),
        keys: bench.by_length(9, 1, 1),
        virtual_time: false,
    };
    let settings = RunSettings::new([("keys", options.keys)]);
    bench.once(&settings, 1, || super::measure(&Setup::default(), &options))
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let parts = TABLES.map(|(about, figures)| {
        let shown = select(samples.to_vec(), figures);
        format!("{about}\n\n{}", table(&shown))
    });
    Ok(Chapter {
        title: "Anti-entropy",
        text: parts.join("\n"),
        targets: FigureTarget::list("anti-entropy", samples, &TARGETS),
        ..Chapter::default()
    })
}

//! A crowd of players on five servers: latency by stage, and resource use.

use synced_harness::Outcome;

use super::{
    disk, layers,
    load_test::LoadTest,
    observations::{PER_DELIVERY, SERVERS},
    options::LoadPlan,
    relay,
};
use crate::{
    report::{
        bench::Bench,
        chart::Chart,
        samples::{RunSettings, Sample, find, table},
        section::{Chapter, Section},
        target::FigureTarget,
    },
    setup::Setup,
};

pub(crate) const SECTION: Section = Section {
    name: "crowd",
    seconds: 220,
    measure,
    chapter,
};

/// The number of players that the targets apply to.
const PLAYERS: u32 = 100;
/// The latency targets from one player's write to another player, in milliseconds, excluding
/// rendering.
const TARGETS_MS: [(&str, f64); 2] = [("mean", 12.0), ("p99", 22.0)];
/// The cases that are checked against the targets: the players' writes, the measured lane, and a
/// description.
const MEASURED: [(Writes, &str, &str); 3] = [
    (
        Writes::Both,
        "confirmed",
        "confirmed operations, mixed load",
    ),
    (Writes::Both, "live", "live values, mixed load"),
    (Writes::Confirmed, "confirmed", "confirmed operations only"),
];
const ONE_SERVER: &str = "a single server";

const CROWDS: [(u32, Writes); 5] = [
    (PLAYERS, Writes::Both),
    (PLAYERS, Writes::Confirmed),
    (PLAYERS, Writes::Live),
    (20, Writes::Both),
    (50, Writes::Both),
];

const ABOUT: &str = "\
Once per second, every player writes a 1 KB confirmed operation and a 1 KB live operation in the \
same frame, and all other players receive them. Rows marked *alone* use only one of the two lanes. \
The players are SyncedNode clients without an engine, running at 90 fps on the same machine as the \
five servers.

The latency of a confirmed operation has three stages. *order* lasts until the operation is in the \
leader's log, including the wait for the end of the writer's frame. *commit* lasts until the \
commit arrives at another player, and *apply* until that player's next frame reads it. *confirmed* \
is the total. *own* is the time until the writer receives the confirmation, and *live* is the time \
until a live value reaches another player's frame. *frame late* is the scheduling delay of the \
players' frames. If it reaches milliseconds, the machine is overloaded, and every latency includes \
that delay twice.

The servers measure two parts of these stages, from their start and so including the joins. \
*replication* is the part of *commit* until a quorum has the entry, and *leader* is the rest, \
which includes sending it to all players. *propagation* is the time of a live datagram from a \
player to a server. The design allows 2 ms for capture, 0.5 ms for propagation, 4 ms for the \
leader, 2 ms for replication and 8 ms for applying: a mean of 16.5 ms, with a p99 of 22 ms, before \
rendering.

The servers confirm from memory, as in the design. Rows marked *on disk* repeat the test with \
`quorum-disk`, the default, for which all five servers share this machine's disk. It should add at \
most 2 ms to the mean.

A *delivery* is one operation that reaches one other player. In each repetition, *a single server* \
and a bare QUIC *relay* carry the same traffic. The relay has no log, checks or frames, and its \
clients share one thread, so it is a floor and not an alternative. The last table shows where the \
processor's time goes, from a further run under `perf`.";

/// The lanes on which a crowd's players write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writes {
    Both,
    Confirmed,
    Live,
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let crowds = bench.by_length(&CROWDS[..], &CROWDS[..2], &[(3, Writes::Both)]);
    let seconds = bench.by_length(3, 3, 1);
    bench.repeat(crowds, settings, |bench, (players, writes)| {
        let mut plan = LoadPlan {
            seconds,
            ..LoadPlan::DEFAULT
        };
        match writes {
            Writes::Both => {}
            Writes::Confirmed => plan.live_hz = 0.0,
            Writes::Live => plan.confirmed_hz = 0.0,
        }
        let observed = LoadTest::local(&Setup::default(), plan, players as usize)?.run();
        if let Some(fault) = observed.fault() {
            let why = fault.lines().next().unwrap_or_default();
            bench.remark(format!(
                "In one repetition, {players} players were too many for this machine: {why}."
            ));
        }
        let mut samples = observed.samples();
        if (players, writes) == crowds[0] {
            let on_disk = LoadTest::local(&Setup::default().on_disk(), plan, players as usize)?;
            let on_disk = on_disk.run();
            if let Some(fault) = on_disk.fault() {
                let why = fault.lines().next().unwrap_or_default();
                bench.remark(format!(
                    "In one repetition, the test on disk failed: {why}."
                ));
            }
            samples.extend(disk::compare(&observed, &on_disk));
            let single = LoadTest::local(&Setup::single(), plan, players as usize)?
                .run()
                .samples();
            let cost = single
                .into_iter()
                .find(|sample| sample.subject == SERVERS && sample.figure == PER_DELIVERY);
            samples.extend(cost.map(|cost| Sample {
                subject: ONE_SERVER.to_owned(),
                ..cost
            }));
            samples.extend(relay::measure(plan, players as usize)?);
        }
        Ok(samples)
    })?;
    if !layers::is_available() {
        bench.remark(
            "The layers were not measured, because `perf` is missing or not permitted.".to_owned(),
        );
        return Ok(());
    }
    let plan = LoadPlan {
        seconds: seconds + 2,
        ..LoadPlan::DEFAULT
    };
    bench.once(&settings(crowds[0]), 1, || {
        LoadTest::local(&Setup::default(), plan, crowds[0].0 as usize)?.profile()
    })
}

fn settings((players, writes): (u32, Writes)) -> RunSettings {
    let alone = match writes {
        Writes::Both => None,
        Writes::Confirmed => Some(("alone", "confirmed".to_owned())),
        Writes::Live => Some(("alone", "live".to_owned())),
    };
    RunSettings::new([("players", players.to_string())].into_iter().chain(alone))
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let (latencies, costs): (Vec<_>, Vec<_>) = samples
        .iter()
        .cloned()
        .partition(|sample| sample.unit == "ms");
    let (layers, costs): (Vec<_>, Vec<_>) = costs
        .into_iter()
        .partition(|sample| sample.unit == layers::UNIT);
    let tables = [&latencies, &costs, &layers]
        .into_iter()
        .filter(|samples| !samples.is_empty());
    let tables: Vec<_> = tables.map(|samples| table(samples)).collect();
    let both = |sample: &&Sample| {
        let is_both = sample
            .settings
            .number("players")
            .map(|players| settings((players as u32, Writes::Both)));
        is_both.as_ref() == Some(&sample.settings)
            && ["confirmed", "live"].contains(&&*sample.subject)
            && sample.figure != "p50"
    };
    let drawn: Vec<_> = latencies.iter().filter(both).cloned().collect();
    let chart = Chart::new(
        ("latency-by-players.svg", "Latency by the number of players"),
        ("players", "milliseconds"),
        &drawn,
    )?;
    Ok(Chapter {
        title: "Load test on five servers",
        text: format!("{ABOUT}\n\n{}", tables.join("\n")),
        charts: chart.into_iter().collect(),
        targets: targets(samples),
    })
}

fn targets(samples: &[Sample]) -> Vec<FigureTarget> {
    let targets = MEASURED.into_iter().flat_map(|(writes, lane, what)| {
        TARGETS_MS.map(|(figure, at_most)| FigureTarget {
            what: format!(
                "{PLAYERS} players, {what}: latency of a 1 KB write to another player, {figure}"
            ),
            measured: find(samples, lane, &settings((PLAYERS, writes)), figure),
            unit: "ms",
            at_most,
        })
    });
    targets.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::samples::tests::measured;

    #[test]
    fn each_lane_is_checked_against_its_targets_both_combined_and_separately() {
        let [both, alone] =
            [Writes::Both, Writes::Confirmed].map(|writes| settings((PLAYERS, writes)));
        let samples = measured(&[
            ("live", &both, "mean", 4.0),
            ("confirmed", &both, "mean", 33.0),
            ("confirmed", &alone, "mean", 7.0),
        ]);
        let targets: Vec<_> = targets(&samples).iter().map(ToString::to_string).collect();
        let is_met = |index: usize| targets[index].ends_with("| met |");
        assert_eq!([0, 2, 4].map(is_met), [false, true, true]);
        assert!(targets[5].ends_with("| not measured |"));
    }
}

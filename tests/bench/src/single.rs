//! One server and two players without frames: the latency of a confirmation in isolation.

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_client::event::SessionEvent;
use synced_harness::{
    Failure, Outcome,
    bot::{Bot, spawn::spawn_own},
    folder,
    server::{ServerOptions, SyncedServer},
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Lane, Mutation, PropertySpec},
    time::Micros,
    value::Value,
};

use crate::report::{
    bench::Bench,
    samples::{LatencyHistogram, RunSettings, Sample, table},
    section::{Chapter, Section},
};

pub(crate) const SECTION: Section = Section {
    name: "single",
    seconds: 10,
    measure,
    chapter,
};

const GAME: (&str, &str) = ("report", "1");
const NUMBER: PropertyId = PropertyId(0);
const OWN: &str = "own confirmation";
const OTHER: &str = "replication";
/// The pause between proposals, so that none waits for another.
const PAUSE: Duration = Duration::from_millis(2);
/// The number of warm-up proposals.
const WARM_UP: u32 = 50;
const TIME_MAX: Duration = Duration::from_secs(10);

const ABOUT: &str = "\
`synced serve --temporary-world` and two clients run on loopback, with encryption. One client \
proposes a number and flushes immediately. \
Both clients poll continuously, so the figures include no frame time. *Own \
confirmation* is the time until the proposing client reports the confirmation. *Replication* is \
the time until the other client reports the new value. In a game, add the wait for the next frame.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let proposals = bench.by_length(500, 300, 20);
    let server = SyncedServer::start(
        &folder::fresh("report-single")?,
        &ServerOptions::new(GAME.0, GAME.1),
    )?;
    let mut players = TwoPlayers::join(&server.url())?;
    players.propose(WARM_UP)?;
    bench.repeat(&[()], |()| settings(), |_, ()| players.propose(proposals))?;
    players.writer.leave()?;
    players.other.leave()?;
    server.stop()
}

fn settings() -> RunSettings {
    RunSettings::new([("servers", 1), ("players", 2)])
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Standalone server latency",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        ..Chapter::default()
    })
}

struct TwoPlayers {
    writer: Bot,
    other: Bot,
    node: NodeId,
    number: i64,
}

impl TwoPlayers {
    fn join(url: &str) -> Outcome<Self> {
        let join = |name| Bot::join(url, Bot::config(GAME.0, GAME.1, name));
        let (mut writer, other) = (join("writer")?, join("other")?);
        let node = NodeId::spawned(writer.player(), 1);
        let number = PropertySpec {
            path: ".:number".to_owned(),
            lane: Lane::Confirmed,
            value: Value::Int(0),
        };
        let spawn = spawn_own(node, writer.player(), "Single", vec![number]);
        writer.propose(Mutation::Spawn(spawn));
        Ok(Self {
            writer,
            other,
            node,
            number: 0,
        })
    }

    fn propose(&mut self, times: u32) -> Outcome<Vec<Sample>> {
        let [mut own, mut other] = [(); 2].map(|()| LatencyHistogram::default());
        for _ in 0..times {
            thread::sleep(PAUSE);
            let latencies = self.propose_one()?;
            for (histogram, latency) in [&mut own, &mut other].into_iter().zip(latencies) {
                histogram.record(Micros(latency.as_micros() as u64));
            }
        }
        Ok([
            Sample::of_histogram(OWN, &own),
            Sample::of_histogram(OTHER, &other),
        ]
        .concat())
    }

    /// Returns the latency until the proposer sees the confirmation, and until the other player
    /// does.
    fn propose_one(&mut self) -> Outcome<[Duration; 2]> {
        self.number += 1;
        let (node, number) = (self.node, self.number);
        let properties = vec![(NUMBER, Value::Int(number))];
        let began = Instant::now();
        let seq = self
            .writer
            .propose(Mutation::SetProperties { node, properties });
        let is_end =
            |event: &_| matches!(event, SessionEvent::CommitEnd(end) if end.own == Some(seq));
        let is_set = |event: &_| match event {
            SessionEvent::PropertySet { value, .. } => *value == Value::Int(number),
            _ => false,
        };
        let (mut own, mut other) = (None, None);
        while began.elapsed() < TIME_MAX {
            if own.is_none() && received(&mut self.writer, is_end)? {
                own = Some(began.elapsed());
            }
            if other.is_none() && received(&mut self.other, is_set)? {
                other = Some(began.elapsed());
            }
            if let (Some(own), Some(other)) = (own, other) {
                return Ok([own, other]);
            }
            thread::yield_now();
        }
        Err(Failure::new(format!(
            "number {number} was not seen by both players within {TIME_MAX:?}"
        )))
    }
}

fn received(player: &mut Bot, is_expected: impl Fn(&SessionEvent) -> bool) -> Outcome<bool> {
    while let Some(event) = player.next_event()? {
        if is_expected(&event) {
            return Ok(true);
        }
    }
    Ok(false)
}

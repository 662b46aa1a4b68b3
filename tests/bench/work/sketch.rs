//! What a sketch adds to the commits of a server with one player, which are the cheapest.
//!
//! A sketch shares the world's nodes, so the first write to a node after a reconciliation copies
//! it. The next reconciliation, if there is one, compares all pointers and hashes the copies.

use synced_protocol::{
    id::NodeId,
    limits::MAX_SKETCH_CELLS,
    link::Event,
    mutation::Mutation,
    sketch::{Epsilon, SketchKey},
    time::Micros,
};
use synced_world::WorldSketch;

use super::{
    benchmark::{Benchmark, BenchmarkVisitor, Repeated},
    fixtures::{cup, set, transform},
    server::{SENDER, ServerFixture},
};

/// The commits of a round, which stands for the time between two reconciliations.
const COMMITS: u32 = 16;
const KEY: SketchKey = SketchKey {
    seed: [7; 16],
    epsilon: Epsilon::DEFAULT,
};

/// The work for the sketch that is counted with the commits.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Upkeep {
    None,
    Copy,
    CopyAndHash,
}

/// The last part of a name is the number of nodes over which the commits are spread, or which are
/// compared.
pub(crate) fn visit(visitor: &mut impl BenchmarkVisitor) {
    for nodes in [1, COMMITS] {
        for (name, upkeep) in [
            ("none", Upkeep::None),
            ("copy", Upkeep::Copy),
            ("copy-and-hash", Upkeep::CopyAndHash),
        ] {
            visitor.visit(&format!("sketch/{name}/{nodes}"), || {
                Commits::new(nodes, upkeep)
            });
        }
    }
    visitor.visit("sketch/compare/1000", || {
        Repeated::new(Commits::new(1_000, Upkeep::Copy), Commits::update_sketch)
    });
}

struct Commits {
    fixture: ServerFixture,
    sketch: WorldSketch,
    upkeep: Upkeep,
    nodes: u32,
    written: u32,
}

impl Commits {
    fn new(nodes: u32, upkeep: Upkeep) -> Self {
        let mut fixture = ServerFixture::new(1);
        // The fixture has the first two nodes.
        for counter in 3..=nodes {
            let spawn = fixture.propose(Mutation::Spawn(cup(SENDER, counter)));
            fixture.handle(spawn);
        }
        let sketch = WorldSketch::new(KEY, MAX_SKETCH_CELLS);
        Self {
            fixture,
            sketch,
            upkeep,
            nodes,
            written: 0,
        }
    }

    fn update_sketch(&mut self) {
        while self.sketch.step(self.fixture.world()).is_none() {}
    }
}

impl Benchmark for Commits {
    type Input = Vec<(Micros, Event)>;
    type Output = ();

    const IN_TURN: bool = true;

    fn input(&mut self) -> Self::Input {
        if self.upkeep == Upkeep::Copy {
            self.update_sketch();
        }
        let propose = |_| {
            self.written += 1;
            let node = NodeId::spawned(SENDER, 1 + self.written % self.nodes);
            self.fixture
                .propose(set(node, transform(self.written.into())))
        };
        (0..COMMITS).map(propose).collect()
    }

    fn run(&mut self, proposals: Self::Input) {
        for proposal in proposals {
            assert!(self.fixture.handle(proposal) > 0);
        }
        if self.upkeep == Upkeep::CopyAndHash {
            self.update_sketch();
        }
    }
}

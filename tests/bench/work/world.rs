//! Applying mutations to the replicated tree.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, NodeId, PlayerId},
    limits::MAX_TRANSACTION_STEPS,
    message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
    mutation::{Mutation, Transaction},
};
use synced_world::{ApplyOutcome, Effect, World};

use super::{
    benchmark::{Benchmark, BenchmarkVisitor},
    fixtures::{cup, entry, set, transform},
};

/// Nodes in the world.
pub(crate) const NODES: u32 = 1_000;
const PLAYER: PlayerId = PlayerId(1);

pub(crate) fn visit(visitor: &mut impl BenchmarkVisitor) {
    for mutations in [1, 100] {
        visitor.visit(&format!("world/apply/{mutations}"), || {
            ApplyMutations::new(mutations, 1)
        });
    }
    let steps = MAX_TRANSACTION_STEPS;
    visitor.visit(&format!("world/apply-at-once/{steps}"), || {
        ApplyMutations::new(1, steps)
    });
}

/// Moves many nodes, each to another position every time.
struct ApplyMutations {
    world: World,
    effects: Vec<Effect>,
    last: u64,
    entries: usize,
    steps: usize,
}

impl ApplyMutations {
    fn new(entries: usize, steps: usize) -> Self {
        let mut benchmark = Self {
            world: World::new(),
            effects: Vec::new(),
            last: 0,
            entries,
            steps,
        };
        let first = [benchmark.append(join(PLAYER))];
        benchmark.run(first.into());
        let spawns = (1..=NODES).map(|counter| Mutation::Spawn(cup(PLAYER, counter)));
        let spawns = spawns
            .map(|spawn| benchmark.change(vec![spawn]))
            .collect::<Vec<_>>();
        benchmark.run(spawns);
        benchmark
    }

    fn change(&mut self, steps: Vec<Mutation>) -> (LogIndex, LogEntry) {
        let transaction = Transaction {
            guards: Vec::new(),
            steps,
        };
        self.append(entry(PLAYER, self.last + 1, transaction))
    }

    fn append(&mut self, entry: LogEntry) -> (LogIndex, LogEntry) {
        self.last += 1;
        (LogIndex(self.last), entry)
    }
}

impl Benchmark for ApplyMutations {
    type Input = Vec<(LogIndex, LogEntry)>;
    type Output = Self::Input;

    fn input(&mut self) -> Self::Input {
        let steps = self.steps as u64;
        let change = |benchmark: &mut Self| {
            let first = benchmark.last * steps;
            benchmark.change((first..first + steps).map(movement).collect())
        };
        (0..self.entries).map(|_| change(self)).collect()
    }

    fn run(&mut self, input: Self::Input) -> Self::Output {
        for (index, entry) in &input {
            self.effects.clear();
            let outcome = self.world.apply(*index, entry, &mut self.effects);
            assert_eq!(outcome, Ok(ApplyOutcome::Applied));
        }
        input
    }
}

/// Moves one of the nodes. Consecutive numbers give nodes far apart in the tree.
fn movement(number: u64) -> Mutation {
    const STRIDE: u64 = 387;
    let counter = number * STRIDE % u64::from(NODES) + 1;
    set(
        NodeId::spawned(PLAYER, counter as u32),
        transform(number + 1),
    )
}

fn join(player: PlayerId) -> LogEntry {
    let player = PlayerEntry {
        player,
        name: "Ann".to_owned(),
        hosts: false,
        roles: Vec::new(),
        host_rights: false,
        identity: None,
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    };
    LogEntry::new(
        HlcTimestamp::ZERO,
        Change::PlayerJoined {
            player,
            key_hash: JoinKeyHash::default(),
            network: NetworkHash::UNKNOWN,
            admission: None,
        },
    )
}

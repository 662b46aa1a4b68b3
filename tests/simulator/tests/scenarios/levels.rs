//! Players who enter, leave and reload levels.

use std::collections::{BTreeSet, VecDeque};

use simulator::{
    levels::{LevelReferee, Visitor},
    report::Summary,
};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId},
    message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
    update::Update,
};
use synced_testbed::{Purpose, Random};
use synced_world::World;

use crate::run_with;

#[test]
fn rounds_and_authorities_hold_in_a_cluster_under_faults() {
    let mut summary = Summary::default();
    for seed in 1..=12 {
        let report = run_with("levels", seed, 8, None);
        assert_eq!(report.violation, None, "seed {seed}");
        summary.add(report);
    }
    for event in [
        "restarts by a reload",
        "ordered restarts",
        "spawns for the next round",
        "spawns for an ended round",
        "absent authorities",
        "hand-overs",
        "journeys",
        "moves of contents",
        "drops in transit",
        "refusals of a full socket",
        "refusals of a cycle",
    ] {
        assert!(summary.counts.contains_key(event), "no {event}");
    }
}

/// A game, with what is under way in each direction.
#[derive(Default)]
struct Game {
    visitor: Visitor,
    replica: World,

    /// Each with the game's own proposal that it decides, and whether that was refused.
    updates: VecDeque<(Update, Option<(ClientSeq, bool)>)>,
}

/// The room of the plan is persistent. Only a temporary one ends a level with its last player.
#[test]
fn a_temporary_room_ends_empty_levels_in_any_order_of_delivery() {
    let mut events = BTreeSet::new();
    for seed in 1..=2_000 {
        let mut random = Random::new(seed, Purpose::Players);
        let (mut world, mut referee) = (World::new(), LevelReferee::default());
        let mut games: [Game; 3] = Default::default();
        for turn in 1..=400 {
            let player = PlayerId(1 + random.index(games.len()) as u32);
            let Some(change) =
                games[player.0 as usize - 1].take_turn(player, turn, &world, &mut random)
            else {
                continue;
            };
            let (entry, mut effects) = (
                LogEntry {
                    hlc: HlcTimestamp::ZERO,
                    change,
                },
                Vec::new(),
            );
            let outcome = world.apply(world.log_index().next(), &entry, &mut effects);
            assert_eq!(
                referee.check(&entry.change, outcome.err(), &world),
                Ok(()),
                "seed {seed}"
            );
            let answer = match entry.change {
                Change::Transaction { seq, .. } => Some((seq, outcome.is_err())),
                _ => None,
            };
            let update = world.results(entry, &effects);
            for (id, game) in (1..).zip(&mut games) {
                game.updates
                    .push_back((update.clone(), answer.filter(|_| id == player.0)));
            }
        }
        for game in &mut games {
            game.receive(game.updates.len());
            assert_eq!(game.replica.digest(), world.digest(), "seed {seed}");
        }
        events.extend(referee.events().iter().copied());
    }
    assert!(events.is_superset(&["deserted levels", "lone reloads"].into()));
}

impl Game {
    /// Acts, receives, or returns the next change for the log.
    fn take_turn(
        &mut self,
        player: PlayerId,
        turn: u32,
        world: &World,
        random: &mut Random,
    ) -> Option<Change> {
        if world.player(player).is_none() {
            return Some(Change::PlayerJoined {
                player: PlayerEntry {
                    player,
                    host_rights: true,
                    ..PlayerEntry::default()
                },
                key_hash: JoinKeyHash::default(),
                network: NetworkHash::UNKNOWN,
                admission: None,
            });
        }
        match random.below(100) {
            0 => return Some(Change::HostChanged { player }),
            1..40 => self
                .visitor
                .act(&self.replica, player, NodeId::spawned(player, turn), random),
            40..60 => self.receive(random.index(self.updates.len() + 1)),
            _ => {
                let (seq, transaction) = self.visitor.poll_proposal()?;
                return Some(Change::Transaction {
                    player,
                    seq,
                    transaction,
                });
            }
        }
        None
    }

    fn receive(&mut self, count: usize) {
        for (update, answer) in self.updates.drain(..count) {
            if let Some((seq, is_refused)) = answer {
                self.visitor.resolve(seq, is_refused);
            }
            self.replica.begin_update(update.log_index);
            for change in &update.changes {
                self.replica.apply_change(change, &mut Vec::new()).unwrap();
            }
        }
    }
}

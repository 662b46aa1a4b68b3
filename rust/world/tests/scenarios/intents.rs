//! An intent is a promise that no later entry can break.

use proptest::prelude::*;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, Term},
    identity::PlayerIdentity,
    intent::{
        Intent, LocalPart, Outcome, Record, Reservation, RoomRole, StoredIntent, TransactionId,
        Vote,
    },
    message::{Change, LogEntry, NetworkHash},
    mutation::{Guard, Mutation, Rejection, Transaction},
    time::Micros,
    versions::Format,
};
use synced_world::Effect;
use synced_world::World;

use crate::common::{A, OWNED, SERVER, Session, authored, follow, history, spawn};

/// A server's world, and that of a client, which knows nothing of intents.
#[derive(Default)]
struct Replicas {
    server: World,
    client: World,
}

impl Replicas {
    fn next_index(&self) -> LogIndex {
        self.server.log_index().next()
    }

    fn publish(&mut self, change: Change, effects: &[Effect]) {
        follow(
            &mut self.client,
            &self.server.results(entry(change), effects),
        );
        assert_eq!(self.client.digest(), self.server.digest());
    }

    fn record(&mut self, record: &Record) {
        let mut effects = Vec::new();
        let part = self.server.apply_record(
            self.next_index(),
            HlcTimestamp::ZERO,
            Format::NEWEST,
            record,
            &mut effects,
        );
        if let Some(part) = part.expect("a committed part never fails") {
            self.publish(
                Change::Transaction {
                    player: part.rights.player,
                    seq: Default::default(),
                    transaction: part.transaction,
                },
                &effects,
            );
        }
        assert_eq!(self.client.digest(), self.server.digest());
    }

    fn commit_oldest(&mut self) {
        let oldest = self.server.intents().open().next().map(|intent| intent.id);
        if let Some(id) = oldest {
            self.record(&Record::Resolve {
                id,
                outcome: Outcome::Committed {
                    arrived: Vec::new(),
                },
            });
        }
    }

    /// Appends a change, also one that a leader would hold back.
    fn append(&mut self, change: Change, as_intent: bool) {
        let mut is_blocked = false;
        match &change {
            Change::PlayerLeft { player } => {
                is_blocked = self.server.blocker_of_departure(*player).is_some()
            }
            Change::Transaction {
                player,
                seq,
                transaction,
            } if let Some(rights) = self.server.rights(*player) => {
                if as_intent && can_be_intent(transaction) {
                    let id = TransactionId {
                        started: HlcTimestamp(seq.0),
                        home: GroupId(0),
                        term: Term(1),
                    };
                    let part = LocalPart {
                        rights,
                        transaction: transaction.clone(),
                    };
                    return self.record(&Record::Prepare(Intent {
                        id,
                        part,
                        role: RoomRole::Home {
                            seq: *seq,
                            parts: Vec::new(),
                        },
                    }));
                }
                is_blocked = self
                    .server
                    .blocker(HlcTimestamp::ZERO.physical(), *player, transaction)
                    .is_some();
            }
            _ => {}
        }
        let mut effects = Vec::new();
        match self
            .server
            .apply(self.next_index(), &entry(change.clone()), &mut effects)
        {
            Ok(_) => self.publish(change, &effects),
            Err(Rejection::Locked(node)) => assert!(
                is_blocked,
                "the leader would not wait for {node:?}: {change:?}"
            ),
            Err(_) => {}
        }
    }
}

const fn entry(change: Change) -> LogEntry {
    LogEntry::new(HlcTimestamp::ZERO, change)
}

fn can_be_intent(transaction: &Transaction) -> bool {
    !transaction.steps.iter().any(|step| {
        matches!(
            step,
            Mutation::Simulate { .. } | Mutation::EndScene { .. } | Mutation::Reshape(_)
        )
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn a_committed_part_runs_alike_on_servers_and_clients_whatever_came_between(
        changes in history::history(),
        dice in prop::collection::vec(0..12_u8, 84),
    ) {
        let mut replicas = Replicas::default();
        for (change, die) in changes.into_iter().zip(dice) {
            replicas.append(change, die > 7);
            if die == 0 {
                replicas.commit_oldest();
            }
        }
        while !replicas.server.intents().is_idle() {
            replicas.commit_oldest();
        }
    }
}

#[test]
fn an_intent_cannot_depend_on_a_node_whose_owner_a_claim_may_change() {
    let (mut session, node, until) = (
        Session::with_players(),
        authored("Sword"),
        Micros::from_secs(1),
    );
    session.must(A, Mutation::Spawn(spawn(node, OWNED)));
    let reservation = Reservation {
        identity: PlayerIdentity(Default::default()),
        network: NetworkHash::UNKNOWN,
        nodes: vec![node],
        gifts: Vec::new(),
    };
    session
        .world
        .restore_intent(StoredIntent::Reserved(reservation, until));

    for (now, vote) in [
        (Micros::ZERO, Vote::No(Rejection::Locked(node))),
        (until, Vote::Yes(Vec::new())),
    ] {
        session.now = now;
        let id = TransactionId {
            started: HlcTimestamp::from_physical(now),
            home: GroupId(9),
            term: Term(1),
        };
        let intent = Intent {
            id,
            part: LocalPart {
                rights: session.world.rights(A).unwrap(),
                transaction: Transaction {
                    guards: vec![Guard::OwnerIs {
                        node,
                        owner: SERVER,
                    }],
                    steps: Vec::new(),
                },
            },
            role: RoomRole::Participant {
                rooms: Vec::new(),
                arrived: Vec::new(),
                reservation: None,
            },
        };
        let prepare = Change::BetweenRooms(Box::new(Record::Prepare(intent)));
        assert!(session.commit(prepare).is_ok());
        assert_eq!(session.world.intents().vote(id), Some(vote));
    }
}

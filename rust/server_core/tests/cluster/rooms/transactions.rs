//! Transactions between rooms.

use std::sync::Arc;

use serde_json::json;
use synced_client::SessionConfig;
use synced_mods::Services;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId, ServerId},
    intent::{Abort, Outcome},
    message::{DeviceKey, Refusal},
    mutation::{Access, Mutation, Origin, ParentRef, Policy, Rejection, Spawn, Transaction},
    room::{Password, RoomCode, RoomOptions, RoomRefusal},
    room_part::{Action, Comparison, Operation, PartPath, RoomFault, RoomPart, SceneTransfer},
    short_text::Reason,
    time::Micros,
    value::Value,
};
use synced_server_core::{BackupFile, Rules, read_snapshot};
use synced_testbed::builders;
use synced_world::World;

use super::{
    SECOND, by_code, cluster, create, in_room, persistent, replicas, stored_data::set_request,
};
use crate::{
    game,
    messages::{CONFIRMED, instance, set, steps},
    net::{DELAY, Net, server},
};

const MOMENT: Micros = Micros::from_millis(20);

/// A room with one player, and two nodes named `Purse` and `Lamp` that anyone may write. Each has
/// the value 100.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bank {
    pub(super) player: usize,
    pub(super) code: RoomCode,
    pub(super) purse: NodeId,
    lamp: NodeId,
}

fn operation(path: &str, action: Action) -> Operation {
    Operation {
        path: path.to_owned(),
        action,
    }
}

pub(super) fn add(amount: i64) -> Operation {
    operation(
        "Purse",
        Action::Add {
            property: "color".to_owned(),
            value: Value::Int(amount),
        },
    )
}

fn at_least(amount: i64) -> Operation {
    operation(
        "Purse",
        Action::Require {
            property: "color".to_owned(),
            comparison: Comparison::AtLeast,
            value: Value::Int(amount),
        },
    )
}

pub(super) fn part(code: RoomCode, operations: impl Into<Vec<Operation>>) -> RoomPart {
    RoomPart {
        room: code.to_string(),
        operations: operations.into(),
        ..RoomPart::default()
    }
}

pub(super) fn across(parts: impl IntoIterator<Item = RoomPart>) -> Transaction {
    Transaction {
        guards: Vec::new(),
        steps: parts
            .into_iter()
            .map(|part| Mutation::InRoom(Box::new(part)))
            .collect(),
    }
}

pub(super) fn pay(from: Bank, to: Bank, amount: i64) -> Transaction {
    across([
        part(from.code, [at_least(amount), add(-amount)]),
        part(to.code, [add(amount)]),
    ])
}

fn carry(node: NodeId, to: Bank) -> RoomPart {
    RoomPart {
        transfers: vec![SceneTransfer {
            node,
            parent: "Lamp/Hook".to_owned(),
            ..SceneTransfer::default()
        }],
        ..part(to.code, [])
    }
}

const fn aborted(part: u8, fault: RoomFault) -> Outcome {
    Outcome::Aborted(Abort {
        part: Some(part),
        reason: Rejection::Room(fault),
    })
}

const COMMITTED: Outcome = Outcome::Committed {
    arrived: Vec::new(),
};

impl Net {
    pub(super) fn bank(&mut self, options: RoomOptions) -> Bank {
        let player = self.enter(&format!("Teller {}", self.clients().len()), create(options));
        let [purse, lamp] = [(1, "Purse"), (2, "Lamp")].map(|(counter, name)| {
            let spawn = Spawn {
                name: name.to_owned(),
                parent: ParentRef {
                    anchor: NodeId::ROOT,
                    path: String::new(),
                },
                policy: Policy {
                    write: Access::Anyone,
                    ..Policy::default()
                },
                ..instance(self.client(player).id(), counter)
            };
            self.propose(player, Mutation::Spawn(spawn));
            self.paint(player, self.own(player, counter), 100);
            self.own(player, counter)
        });
        Bank {
            player,
            code: self.code(player),
            purse,
            lamp,
        }
    }

    /// Opens a room on these servers, led by the first.
    pub(super) fn bank_on(&mut self, servers: &[u16]) -> Bank {
        let bank = self.bank(replicas(1));
        self.operate(&json!({"do": "move_room", "room": bank.code.to_string(), "to": servers}));
        let leader = Some(server(servers[0]));
        self.run_until(Micros::from_secs(8), |net| {
            net.room_leader(bank.code) == leader && net.client(bank.player).home() == leader
        });
        self.run(Micros::from_millis(300));
        bank
    }

    #[track_caller]
    fn outcome(&mut self, player: usize, seq: ClientSeq) -> Outcome {
        self.run_until(Micros::from_secs(5), |net| {
            net.received(player).outcomes.contains_key(&seq)
        });
        self.run(MOMENT);
        self.received(player).outcomes[&seq].1.clone()
    }

    #[track_caller]
    fn transact(&mut self, player: usize, transaction: Transaction) -> Outcome {
        let seq = self.propose(player, transaction);
        self.outcome(player, seq)
    }

    fn coins<const N: usize>(&self, banks: [Bank; N]) -> [i64; N] {
        banks.map(|bank| match self.color(bank.player, bank.purse) {
            Value::Int(coins) => coins,
            other => panic!("{other:?}"),
        })
    }

    fn open_intents(&self, bank: Bank) -> usize {
        self.holders(bank.code)
            .iter()
            .map(|id| {
                self.core(*id)
                    .room_world(bank.code)
                    .unwrap()
                    .intents()
                    .open()
                    .count()
            })
            .max()
            .unwrap_or(0)
    }

    /// Starts a payment from `from` to `to` that stays undecided, because `silent` does not vote.
    fn stall(&mut self, (from, to): (Bank, Bank), silent: Bank) -> ClientSeq {
        let seq = self.propose(
            from.player,
            across([
                part(from.code, [add(-1)]),
                part(to.code, [add(1)]),
                part(silent.code, []),
            ]),
        );
        self.partition(&self.holders(silent.code));
        self.run(MOMENT);
        assert_eq!([from, to].map(|bank| self.open_intents(bank)), [1, 1]);
        seq
    }

    fn traveler(&mut self, config: SessionConfig) -> usize {
        self.attempt(SessionConfig {
            device: Some(DeviceKey([7; 16])),
            ..config
        })
    }
}

fn three_banks() -> (Net, [Bank; 3]) {
    let mut net = cluster(5, |_| {});
    let banks = [&[1, 2, 3][..], &[2, 3, 4], &[5]].map(|servers| net.bank_on(servers));
    (net, banks)
}

#[test]
fn a_transaction_is_counted_as_open_until_it_is_decided() {
    let mut net = cluster(3, |_| ());
    let (home, other) = (net.bank_on(&[1]), net.bank_on(&[2]));
    let until = net.now() + Micros::from_millis(50);
    net.pause(server(2), until);
    let seq = net.propose(home.player, pay(home, other, 1));
    net.run(MOMENT);
    assert_eq!(net.core(server(1)).stats().open_transactions, 1);
    assert_eq!(net.outcome(home.player, seq), COMMITTED);
    assert_eq!(net.core(server(1)).stats().open_transactions, 0);
}

#[test]
fn payments_keep_a_vault_from_expiring() {
    let lifetime = Micros::from_secs(5);
    let mut net = cluster(3, |net| {
        net.config.rooms.expire_after = Some(lifetime);
        net.config.rooms.unload_after = SECOND;
    });
    let [home, vault] = [(); 2].map(|()| net.bank(persistent()));
    net.leave(vault.player);
    for _ in 0..3 {
        net.run(Micros::from_secs(4));
        assert_eq!(net.transact(home.player, pay(home, vault, 1)), COMMITTED);
    }
    net.run(lifetime + Micros::from_secs(2));
    let closed = RoomFault::Refused(RoomRefusal::Closed);
    assert_eq!(
        net.transact(home.player, pay(home, vault, 1)),
        aborted(1, closed)
    );
    assert_eq!(net.coins([home]), [97]);
}

#[test]
fn a_vault_does_not_expire_while_a_payment_is_undecided() {
    let mut net = cluster(3, |net| net.config.rooms.expire_after = Some(SECOND));
    let (home, vault) = (net.bank_on(&[3]), net.bank(persistent()));
    net.operate(&json!({"do": "move_room", "room": vault.code.to_string(), "to": [1]}));
    net.run(SECOND);
    net.leave(vault.player);
    net.run(MOMENT);
    net.propose(home.player, pay(home, vault, 1));
    net.run_until(SECOND, |net| net.open_intents(vault) == 1);
    net.kill(server(3));
    net.run(Micros::from_secs(5));
    assert_eq!(net.open_intents(vault), 1);
    net.start(server(3));
    net.run_until(Micros::from_secs(8), |net| {
        net.core(server(1)).room_group(vault.code).is_none()
    });
}

#[test]
fn an_operator_sets_a_locked_value_after_its_transaction() {
    let (mut net, [a, b, silent]) = three_banks();
    let seq = net.stall((a, b), silent);
    let request = set_request(a.code, a.purse, &[], &json!(500));
    net.request(server(1), &request.to_string());
    net.run(MOMENT);
    assert_eq!(net.coins([a, b]), [100, 100]);
    net.heal();
    assert_eq!(net.outcome(a.player, seq), COMMITTED);
    net.operate(&request);
    assert_eq!(net.coins([a, b]), [500, 101]);
}

#[test]
fn a_commit_is_decided_three_message_delays_after_its_receipt() {
    let mut net = cluster(5, |_| {});
    let banks @ [a, b, c] =
        [[1, 2, 3, 4, 5], [2, 3, 4, 5, 1], [3, 4, 5, 1, 2]].map(|servers| net.bank_on(&servers));
    let sent_at = net.now();
    let seq = net.propose(
        a.player,
        across([
            part(a.code, [add(-3)]),
            part(b.code, [add(1)]),
            part(c.code, [add(1), add(1)]),
        ]),
    );
    assert_eq!(net.outcome(a.player, seq), COMMITTED);
    // Two of the five delays are those of the player's own connection.
    assert_eq!(
        net.received(a.player).decided[&seq].since(sent_at).0 / DELAY.0,
        5
    );
    assert_eq!(net.coins(banks), [97, 101, 102]);
    net.run(SECOND);
    for bank in banks {
        assert!(net.has_copies(bank.player, 5));
        assert!(
            net.core(server(1))
                .room_world(bank.code)
                .unwrap()
                .intents()
                .is_idle()
        );
    }
}

#[test]
fn a_refusal_names_its_room_and_no_player_sees_any_part() {
    let mut net = cluster(3, |_| {});
    let [a, b] = [(); 2].map(|()| net.bank(RoomOptions::default()));
    let full = net.bank(RoomOptions {
        players_max: 1,
        ..RoomOptions::default()
    });
    let secret = net.bank(RoomOptions {
        password: Password("x".to_owned()),
        ..RoomOptions::default()
    });
    let owned = net.spawn(b.player, 3);
    net.run(MOMENT);
    let commits = |net: &Net| [a, b].map(|bank| net.received(bank.player).commits.len());
    let (before, name) = (
        commits(&net),
        net.client(b.player)
            .world()
            .node(owned)
            .unwrap()
            .name()
            .to_owned(),
    );
    let wrong = |property: &str, value| {
        operation(
            "Purse",
            Action::Add {
                property: property.to_owned(),
                value,
            },
        )
    };
    for (failing, fault) in [
        (
            part(b.code, [add(1), at_least(101)]),
            RoomFault::RequirementFailed(1),
        ),
        (
            part(b.code, [operation("Pur", Action::RequireExists)]),
            RoomFault::PathMissing(0),
        ),
        (
            part(b.code, [wrong("size", Value::Int(1))]),
            RoomFault::PropertyMissing(0),
        ),
        (
            part(b.code, [wrong("color", Value::Float(1.0))]),
            RoomFault::NotANumber(0),
        ),
        (part(b.code, [add(i64::MAX)]), RoomFault::NotANumber(0)),
        (part(a.code, []), RoomFault::SameRoom),
        (part(RoomCode::from(1), []), RoomFault::Unknown),
        (part(full.code, []), RoomFault::Full),
        (
            part(secret.code, []),
            RoomFault::Refused(RoomRefusal::WrongPassword),
        ),
    ] {
        assert_eq!(
            net.transact(a.player, across([part(a.code, [add(-1)]), failing])),
            aborted(1, fault)
        );
    }
    let reason = Rejection::NotOwner {
        node: owned,
        owner: net.client(b.player).id(),
    };
    assert_eq!(
        net.transact(
            a.player,
            across([part(b.code, [add(1), operation(&name, Action::Despawn)])])
        ),
        Outcome::Aborted(Abort {
            part: Some(0),
            reason
        })
    );
    assert_eq!(commits(&net), before);
    let with_password = RoomPart {
        password: Password("x".to_owned()),
        ..part(secret.code, [add(1)])
    };
    assert_eq!(net.transact(a.player, across([with_password])), COMMITTED);
}

#[test]
fn a_node_that_a_player_adds_cannot_take_the_path_of_an_authored_one() {
    let mut net = cluster(1, |_| {});
    let [a, b] = [(); 2].map(|()| net.bank(RoomOptions::default()));
    let purse = net
        .client(b.player)
        .world()
        .node(b.purse)
        .unwrap()
        .entry()
        .spawn;
    let [real, decoy] =
        ["Purse/SyncedNode", "Purse"].map(|path| NodeId::derived(NodeId::ROOT, path));
    for node in [real, decoy] {
        net.propose(
            b.player,
            Mutation::Spawn(Spawn {
                node,
                origin: Origin::Authored,
                owner: PlayerId::SERVER,
                ..purse.clone()
            }),
        );
    }
    net.run(MOMENT);
    assert_eq!(net.transact(a.player, pay(a, b, 1)), COMMITTED);
    assert_eq!(
        net.coins([real, decoy, b.purse].map(|purse| Bank { purse, ..b })),
        [101, 100, 100]
    );
}

#[test]
fn reservations_count_against_the_share_of_their_network() {
    let mut net = cluster(1, |_| {});
    let (a, b) = (
        net.bank(RoomOptions::default()),
        net.bank(RoomOptions {
            players_max: 20,
            ..RoomOptions::default()
        }),
    );
    net.player_address = Some([192, 0, 2, 1]);
    let outcomes: Vec<_> = (0..17)
        .map(|number| {
            let player = net.attempt(SessionConfig {
                device: Some(DeviceKey([number; 16])),
                ..in_room(&format!("Ghost {number}"), by_code(a.code))
            });
            net.transact(
                player,
                across([RoomPart {
                    is_destination: true,
                    ..part(b.code, [])
                }]),
            )
        })
        .collect();
    assert_eq!(outcomes[15..], [COMMITTED, aborted(0, RoomFault::Full)]);
}

#[test]
fn only_the_locked_nodes_wait_and_the_deadline_frees_them() {
    let (mut net, [a, b, c]) = three_banks();
    let other = net.enter("Other", by_code(b.code));
    let seq = net.stall((a, b), c);
    let waiting = net.propose(other, set(b.purse, CONFIRMED, Value::Int(7)));
    let behind = net.propose(other, set(b.lamp, CONFIRMED, Value::Int(8)));
    net.paint(a.player, a.lamp, 1);
    net.paint(b.player, b.lamp, 1);
    assert_eq!(
        (net.client(other).pending(), net.coins([a, b])),
        (2, [100, 100])
    );

    assert_eq!(
        net.outcome(a.player, seq),
        aborted(2, RoomFault::Unavailable)
    );
    let confirmed = &net.received(other).confirmed;
    assert!(confirmed[&waiting] < confirmed[&behind]);
    assert_eq!(net.coins([a, b]), [100, 7]);
    // Once the servers know that the room has no quorum, nothing is locked for it.
    net.heal();
    net.kill(server(5));
    net.run(SECOND);
    let sent_at = net.now();
    assert_eq!(
        net.transact(a.player, pay(a, c, 1)),
        aborted(1, RoomFault::Unavailable)
    );
    assert!(net.now() < sent_at + MOMENT + MOMENT);
}

#[test]
fn overlapping_requirements_do_not_starve_a_write() {
    let (mut net, [a, vault, _]) = three_banks();
    let readers =
        [0, 1, 2, 3].map(|number| net.enter(&format!("Reader {number}"), by_code(a.code)));
    for reader in readers {
        (0..40).for_each(|_| _ = net.propose(reader, across([part(vault.code, [at_least(0)])])));
        net.run(Micros(2 * DELAY.0));
    }
    net.paint(vault.player, vault.purse, 5);
    assert!(
        readers
            .iter()
            .all(|reader| net.client(*reader).pending() > 30)
    );
}

#[test]
fn the_next_leader_finishes_a_transaction_whenever_the_coordinator_dies() {
    for step in 0..9 {
        let (mut net, banks @ [a, b, c]) = three_banks();
        let seq = net.propose(
            a.player,
            across([
                part(a.code, [add(-2)]),
                part(b.code, [add(1)]),
                part(c.code, [add(1)]),
            ]),
        );
        net.run(Micros(step * DELAY.0 + DELAY.0 / 2));
        net.kill(server(1));
        assert_eq!(net.outcome(a.player, seq), COMMITTED, "step {step}");
        net.run(SECOND);
        assert_eq!(net.coins(banks), [98, 101, 101], "step {step}");
        assert_eq!(banks.map(|bank| net.open_intents(bank)), [0; 3]);
    }
}

#[test]
fn the_younger_of_two_transactions_that_wait_for_each_other_yields() {
    let (mut net, banks @ [a, b, _]) = three_banks();
    let older = net.propose(a.player, pay(a, b, 1));
    net.run(Micros(10));
    let younger = net.propose(b.player, pay(b, a, 10));
    net.run(MOMENT);
    assert_eq!(net.received(a.player).outcomes[&older].1, COMMITTED);
    assert_eq!(
        net.received(b.player).outcomes[&younger].1,
        aborted(1, RoomFault::Conflict)
    );
    assert_eq!(net.coins(banks), [99, 101, 100]);
}

#[test]
fn withdrawals_from_a_saved_vault_take_turns_and_never_overdraw_it() {
    let mut net = cluster(3, |net| net.config.rooms.unload_after = SECOND);
    let vault = net.bank(persistent());
    let banks = [(); 6].map(|()| net.bank(RoomOptions::default()));
    net.leave(vault.player);
    for expected in [3, 0] {
        net.run_until(Micros::from_secs(8), |net| {
            net.holders(vault.code).is_empty()
        });
        let sent = banks.map(|bank| (bank.player, net.propose(bank.player, pay(vault, bank, 30))));
        let outcomes = sent.map(|(player, seq)| net.outcome(player, seq));
        let count = |wanted| {
            outcomes
                .iter()
                .filter(|outcome| **outcome == wanted)
                .count()
        };
        assert_eq!(
            (
                count(COMMITTED),
                count(aborted(0, RoomFault::RequirementFailed(0)))
            ),
            (expected, 6 - expected)
        );
    }
    assert_eq!(net.coins(banks).iter().sum::<i64>(), 690);
}

#[test]
fn a_player_takes_a_scene_into_a_room_that_keeps_its_slot() {
    let mut net = cluster(3, |_| {});
    let (a, b) = (
        net.bank(RoomOptions::default()),
        net.bank(RoomOptions {
            players_max: 2,
            ..RoomOptions::default()
        }),
    );
    let player = net.traveler(in_room("Knight", by_code(a.code)));
    let (sword, id) = (net.spawn(player, 1), net.client(player).id());
    let gem = NodeId::derived(sword, "Gem");
    let references = |gem, purse| Value::Array(vec![Value::Node(gem), purse]);
    net.propose(
        player,
        steps([
            Mutation::Spawn(Spawn {
                node: gem,
                origin: Origin::Part,
                parent: ParentRef {
                    anchor: sword,
                    path: String::new(),
                },
                ..instance(id, 1)
            }),
            set(sword, CONFIRMED, references(gem, Value::Node(a.purse))),
        ]),
    );
    let mut portal = RoomPart {
        is_destination: true,
        ..carry(sword, b)
    };
    assert_eq!(
        net.transact(player, across([portal.clone()])),
        aborted(0, RoomFault::NotTransferable(0))
    );
    portal.transfers[0].parts.push(PartPath {
        scene: sword,
        path: "Gem".to_owned(),
    });
    let mut transaction = across([portal]);
    transaction.steps.push(set(gem, CONFIRMED, Value::Int(5)));
    let new_sword = NodeId::spawned(PlayerId::VISITOR, 1);
    assert_eq!(
        net.transact(player, transaction),
        Outcome::Committed {
            arrived: vec![new_sword]
        }
    );

    let new_gem = NodeId::derived(new_sword, "Gem");
    assert!(net.client(a.player).world().node(sword).is_none());
    assert_eq!(
        (net.color(b.player, new_sword), net.color(b.player, new_gem)),
        (references(new_gem, Value::Nil), Value::Int(5))
    );
    assert_eq!(
        *net.client(b.player)
            .world()
            .node(new_sword)
            .unwrap()
            .parent(),
        ParentRef {
            anchor: b.lamp,
            path: "Hook".to_owned()
        }
    );
    assert_eq!(
        net.refusal(in_room("Squire", by_code(b.code))),
        Refusal::Full { players_max: 2 }
    );
    let name = net
        .client(b.player)
        .world()
        .node(new_sword)
        .unwrap()
        .name()
        .to_owned();
    let theft = RoomPart {
        is_destination: true,
        ..part(
            b.code,
            [operation(&format!("Lamp/Hook/{name}"), Action::Despawn)],
        )
    };
    let sent_at = net.now();
    assert_eq!(
        net.transact(player, across([theft])),
        Outcome::Aborted(Abort {
            part: Some(0),
            reason: Rejection::Locked(new_sword)
        })
    );
    assert!(net.now() < sent_at + SECOND);
    net.take(b.player, new_sword);
    net.run(MOMENT);
    assert_eq!(
        net.received(b.player).rejected.values().next(),
        Some(&Rejection::Locked(new_sword))
    );
    net.leave(player);
    let arrived = net.traveler(in_room("Knight again", by_code(b.code)));
    net.run(Micros::from_millis(100));
    let (world, id) = (net.client(arrived).world(), net.client(arrived).id());
    assert_eq!(
        [new_sword, new_gem].map(|node| world.node(node).unwrap().owner()),
        [id; 2]
    );
    assert!(net.has_copies(arrived, 3));
}

#[test]
fn a_departure_and_a_snapshot_keep_an_open_intent() {
    let mut net = cluster(5, |net| {
        net.cluster.consensus.log_bytes_kept_max = 2_048;
        // The restarted servers forget the departure that they could not commit.
        net.config.resume_grace = Micros::from_secs(10);
    });
    let [a, b, c] = [&[1, 2, 3][..], &[2, 3, 4], &[5]].map(|servers| net.bank_on(servers));
    let (watcher, late) = (
        net.enter("Watcher", by_code(b.code)),
        net.enter("Late", by_code(a.code)),
    );
    let seq = net.stall((a, b), c);
    net.leave(b.player);
    (0..20).for_each(|number| net.paint(watcher, b.lamp, number));
    for id in [2, 3, 4].map(ServerId) {
        net.kill(id);
        net.start(id);
        net.run(Micros::from_millis(400));
    }
    assert_eq!(
        (
            net.open_intents(b),
            net.client(watcher).world().players().len()
        ),
        (1, 2)
    );
    net.heal();
    assert_eq!(net.outcome(a.player, seq), COMMITTED);
    net.run_until(Micros::from_secs(12), |net| {
        net.client(watcher).world().players().len() == 1
    });
    assert_eq!(
        net.coins([
            Bank { player: late, ..a },
            Bank {
                player: watcher,
                ..b
            }
        ]),
        [99, 101]
    );
}

#[test]
fn a_backup_has_no_intents() {
    let (mut net, [a, b, c]) = three_banks();
    net.stall((a, b), c);
    let room = b.code.to_string();
    let backup = net.operate(&json!({"do": "backup", "from": 0, "room": room}));
    let parts = serde_json::from_value::<BackupFile>(backup)
        .unwrap()
        .decode_parts()
        .unwrap();
    assert!(read_snapshot(&parts).unwrap().intents().is_idle());
}

#[test]
fn a_room_is_closed_only_after_its_transactions() {
    let (mut net, [a, b, c]) = three_banks();
    let seq = net.stall((a, b), c);
    let close = |bank: Bank| json!({"do": "close_room", "room": bank.code.to_string()});
    for _ in 0..10 {
        assert!(
            net.request(server(1), &close(a).to_string())
                .get("error")
                .is_some()
        );
        net.run(MOMENT);
    }
    net.heal();
    net.operate(&close(a));
    net.run(SECOND);
    assert_eq!(
        (&net.received(a.player).outcomes[&seq].1, net.coins([b])),
        (&COMMITTED, [101])
    );
    assert_eq!(
        net.transact(b.player, pay(b, a, 1)),
        aborted(1, RoomFault::Refused(RoomRefusal::Closed))
    );
}

#[test]
fn a_room_that_is_out_of_reach_is_closed_only_by_force() {
    let (mut net, [_, _, c]) = three_banks();
    net.kill(server(5));
    net.run(SECOND);
    for force in [false, true] {
        net.request(
            server(1),
            &json!({"do": "close_room", "room": c.code.to_string(), "force": force}).to_string(),
        );
        net.run(SECOND);
        assert_eq!(
            net.server(server(1)).core.room_group(c.code).is_none(),
            force
        );
    }
}

#[test]
fn a_join_follows_what_its_player_has_seen_in_another_room() {
    let (mut net, [a, _, b]) = three_banks();
    let seq = net.propose(a.player, pay(a, b, 1));
    net.run_until(SECOND, |net| {
        net.received(a.player).decided.contains_key(&seq)
    });
    net.partition(&[server(5)]);
    net.run(MOMENT);
    let seen = net.client(a.player).seen();
    let player = net.begin_with(
        SessionConfig {
            seen,
            ..in_room("Witness", by_code(b.code))
        },
        Some(server(5)),
    );
    net.run(MOMENT);
    net.heal();
    net.run_until(SECOND, |net| net.client(player).home().is_some());
    assert_eq!(net.coins([Bank { player, ..b }]), [101]);

    // The player's last room had a clock that is ahead.
    let seen = HlcTimestamp::from_physical(net.truth() + Micros::from_millis(200));
    let player = net.attempt(SessionConfig {
        seen,
        ..in_room("Early", by_code(b.code))
    });
    net.paint(player, b.lamp, 1);
    assert!(net.received(player).commits.last().unwrap().2 > seen);
}

/// Refuses a visitor's write above 150, and answers each write of a player to the lamp by taking a
/// coin from the purse.
#[derive(Debug)]
struct Toll;

impl Rules for Toll {
    fn decide(
        &mut self,
        _: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
        _: &mut dyn Services,
    ) -> Result<(), Rejection> {
        assert!(world.player(player).is_some());
        let is_large = |step: &Mutation| {
            matches!(
                step,
                Mutation::SetProperties { properties, .. } if matches!(
                    properties[0].1,
                    Value::Int(151..)
                )
            )
        };
        if player == PlayerId::VISITOR && transaction.steps.iter().any(is_large) {
            Err(Rejection::AgainstRules(Reason::new("too rich")))
        } else {
            Ok(())
        }
    }

    fn react(
        &mut self,
        _: Micros,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
        _: &mut dyn Services,
    ) -> Transaction {
        let purse = NodeId::spawned(player, 1);
        match world.node(purse).map(|purse| purse.properties()[0].value()) {
            Some(Value::Int(coins))
                if transaction.steps
                    == [set(NodeId::spawned(player, 2), CONFIRMED, Value::Int(1))] =>
            {
                set(purse, CONFIRMED, Value::Int(coins - 10)).into()
            }
            _ => Transaction::default(),
        }
    }

    fn tick_interval(&self) -> Option<Micros> {
        None
    }

    fn tick(&mut self, _: &World, _: Micros, _: &mut dyn Services) -> Transaction {
        Transaction::default()
    }
}

#[test]
fn a_leader_without_the_rules_refuses_a_part() {
    let (mut net, [a, _, c]) = three_banks();
    net.release_on(&[server(5)], &["2.0"]);
    assert_eq!(
        net.transact(a.player, pay(a, c, 1)),
        aborted(1, RoomFault::OtherVersion)
    );
}

#[test]
fn an_open_transaction_ends_after_its_version_is_retired() {
    let (mut net, [a, b, c]) = three_banks();
    net.stall((a, b), c);
    net.release(&["2.0"]);
    net.heal();
    net.run(Micros::from_secs(3));
    assert_eq!([a, b].map(|bank| net.open_intents(bank)), [0, 0]);
    let updated = |net: &mut Net, bank: Bank| Bank {
        player: net.enter_as("2.0", by_code(bank.code)),
        ..bank
    };
    let a = updated(&mut net, a);
    assert_eq!(net.transact(a.player, pay(a, b, 5)), COMMITTED);
    let b = updated(&mut net, b);
    assert_eq!(net.coins([a, b]), [95, 105]);
}

#[test]
fn rules_judge_a_visitor_and_react_on_the_values_after_a_lock() {
    let (mut net, [a, b, c]) = three_banks();
    for id in net.alive() {
        net.act(id, |server, _| {
            server
                .core
                .set_rules(&game(), Arc::new(|| vec![Box::new(Toll)]))
        });
    }
    assert_eq!(
        net.transact(a.player, pay(a, b, 51)),
        Outcome::Aborted(Abort {
            part: Some(1),
            reason: Rejection::AgainstRules(Reason::new("too rich"))
        })
    );
    let seq = net.stall((a, b), c);
    net.paint(b.player, b.lamp, 1);
    net.heal();
    assert_eq!(net.outcome(a.player, seq), COMMITTED);
    assert_eq!(net.coins([a, b]), [99, 91]);
}

#[test]
fn an_addition_at_home_is_part_of_a_transaction_between_rooms() {
    let mut net = cluster(3, |_| {});
    let [from, to] = [1, 2].map(|server| net.bank_on(&[server]));
    let mut payment = across([part(to.code, [add(60)])]);
    payment
        .steps
        .push(builders::add(from.purse, CONFIRMED, -60));
    assert_eq!(net.transact(from.player, payment.clone()), COMMITTED);
    let (part, reason) = (None, Rejection::OutOfBounds(from.purse));
    let outcome = net.transact(from.player, payment);
    assert_eq!(outcome, Outcome::Aborted(Abort { part, reason }));
    assert_eq!(net.coins([from, to]), [40, 160]);
}

#[test]
fn a_host_has_no_host_rights_as_a_visitor() {
    let mut net = cluster(1, |net| net.config.host_rights = true);
    let [a, b] = [(); 2].map(|()| net.bank(RoomOptions::default()));
    // Both players are hosts, and have the same id in their rooms.
    let safe = Spawn {
        name: "Safe".to_owned(),
        parent: builders::under(NodeId::ROOT),
        policy: Policy {
            write: Access::Server,
            ..Policy::default()
        },
        ..instance(net.client(b.player).id(), 3)
    };
    let (node, reason) = (safe.node, Rejection::ServerOnly(safe.node));
    net.propose(b.player, Mutation::Spawn(safe));
    net.run(MOMENT);
    let theft = across([part(b.code, [operation("Safe", Action::Despawn)])]);
    assert_eq!(
        net.transact(a.player, theft),
        Outcome::Aborted(Abort {
            part: Some(0),
            reason
        })
    );
    net.propose(b.player, builders::despawn(node));
    net.run(MOMENT);
    assert!(net.client(b.player).world().node(node).is_none());
}

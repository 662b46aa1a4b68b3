//! The dealer from the guide to mods. A test in Godot checks that `cards.elf` matches the guide.

use std::collections::BTreeSet;

use serde_json::json;
use synced_mods::{Mod, Rehearsal, Services, SpawnRequest};
use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{NodeId, PlayerId},
    mutation::{Mutation, ParentRef, Spawn, Transaction},
    time::Micros,
    value::Value,
};
use synced_server_core::{
    ModRules,
    config::MOD_SCENES_MAX,
    copies_of,
    scene_rules::{SceneRules, SceneRulesFile},
};
use synced_testbed::builders::{authored_node, call};
use synced_world::World;

use crate::{game, net::Net};

const HAND: &str = "res://cards/hand.tscn";

fn dealer() -> Mod {
    Mod::load(include_bytes!("cards.elf")).unwrap()
}

fn table() -> NodeId {
    NodeId::derived(NodeId::ROOT, "Table/SyncedNode")
}

/// Gives every server the mod, and scene rules in which the dealer lists this scene.
fn equip(net: &mut Net, listed: &str) {
    let node = |owner_only, properties| {
        json!({
            "path": "SyncedNode", "root": "", "properties": properties,
            "policy": {"write": "Server", "call": "Anyone", "transfer": "WhenFree",
                "on_owner_left": "Despawn", "players_can_despawn": false,
                "visibility": {"owner_only": owner_only}},
        })
    };
    let spawner = json!({
        "path": "Dealer", "policy": {"access": "Server"}, "scenes": [listed], "spawn_path": "..",
    });
    let cards = json!([{"path": "cards", "lane": "Confirmed", "value": null}]);
    let file = json!({
        "protocol": PROTOCOL_VERSION,
        "opened": [{"path": "Table", "scene": "res://table.tscn"}],
        "scenes": {
            "res://table.tscn": {"nodes": [node(0, json!([]))], "spawners": [spawner]},
            HAND: {"name": "Hand", "nodes": [node(1, cards)], "spawners": []},
        },
    });
    let scenes = SceneRules::new(SceneRulesFile::parse(&file.to_string()).unwrap());
    let rules = copies_of(vec![ModRules::new("cards".to_owned(), dealer())]);
    for id in net.alive() {
        net.act(id, |server, _| {
            server.core.follow_scenes(&game(), scenes.clone());
            server.core.set_rules(&game(), rules.clone());
        });
    }
}

fn two_players_at_a_table(servers: u16) -> Net {
    let mut net = Net::new(servers);
    net.wait_for_leader();
    equip(&mut net, HAND);
    let (ann, _) = (net.join("Ann"), net.join("Bob"));
    let properties = Vec::new();
    net.propose(
        ann,
        Mutation::Spawn(Spawn {
            properties,
            ..authored_node(table())
        }),
    );
    net.run(Micros::from_millis(50));
    net
}

/// Deals, and returns the hands that the players see.
fn deal(net: &mut Net) -> Vec<(NodeId, Vec<i32>)> {
    net.propose(0, call(table(), "deal", Vec::new()));
    net.run(Micros::from_millis(700));
    let mut hands = Vec::new();
    for (player, other) in [(0, 1), (1, 0)] {
        let (id, world) = (net.client(player).id(), net.client(player).world());
        assert_eq!(world.children(table()).count(), 2);
        for hand in world
            .children(table())
            .map(|hand| world.node(hand).unwrap())
        {
            assert_eq!(hand.name(), format!("Hand_0_{}", hand.id().counter()));
            let Value::PackedInt32Array(cards) = hand.properties()[0].value() else {
                assert_ne!(hand.owner(), id);
                continue;
            };
            assert_eq!(hand.owner(), id);
            let bytes: Vec<u8> = cards.iter().flat_map(|card| card.to_le_bytes()).collect();
            let has_received = |player| {
                net.received(player)
                    .traffic
                    .windows(20)
                    .any(|window| window == bytes)
            };
            assert!(has_received(player) && !has_received(other));
            hands.push((hand.id(), cards.to_vec()));
        }
    }
    let cards: BTreeSet<_> = hands.iter().flat_map(|(_, cards)| cards).collect();
    assert_eq!(cards.len(), 10);
    hands
}

#[test]
fn a_mod_deals_hidden_hands_under_every_leader_and_the_same_run_deals_the_same() {
    let play = || {
        let mut net = two_players_at_a_table(3);
        let mut hands = deal(&mut net);
        let first = net.leader().unwrap();
        net.kill(first);
        hands.extend(deal(&mut net));
        net.alive().into_iter().for_each(|id| net.kill(id));
        net.start_all();
        net.wait_for_leader();
        equip(&mut net, HAND);
        hands.extend(deal(&mut net));
        // The spawner's list is an allow-list for mods too.
        equip(&mut net, "res://other.tscn");
        net.propose(0, call(table(), "deal", Vec::new()));
        net.run(Micros::from_millis(50));
        assert_eq!(net.client(0).world().children(table()).count(), 0);
        hands
    };
    let hands = play();
    let (ids, cards): (BTreeSet<_>, BTreeSet<_>) = hands.iter().cloned().unzip();
    assert_eq!((ids.len(), cards.len()), (6, 6));
    assert_eq!(play(), hands);
}

#[test]
fn a_call_is_answered_once_whenever_the_leader_is_killed() {
    for delay in (0..3_000).step_by(100).map(Micros) {
        let mut net = two_players_at_a_table(3);
        let leader = net.leader().unwrap();
        net.propose(0, call(table(), "deal", Vec::new()));
        net.run(delay);
        net.kill(leader);
        net.run(Micros::from_millis(700));
        let hands = net.client(0).world().children(table()).count();
        assert_eq!(hands, 2, "the leader was killed after {delay:?}");
    }
}

#[test]
fn mods_spawn_a_limited_number_of_scenes() {
    /// Spawns hands at every tick.
    #[derive(Debug, Clone)]
    struct Flood;

    impl synced_server_core::Rules for Flood {
        fn decide(
            &mut self,
            _: Micros,
            _: &World,
            _: PlayerId,
            _: &mut Transaction,
            _: &mut dyn Services,
        ) -> Result<(), synced_protocol::mutation::Rejection> {
            Ok(())
        }

        fn react(
            &mut self,
            _: Micros,
            _: &World,
            _: PlayerId,
            _: &Transaction,
            _: &mut dyn Services,
        ) -> Transaction {
            Transaction::default()
        }

        fn tick_interval(&self) -> Option<Micros> {
            Some(Micros::from_millis(5))
        }

        fn tick(&mut self, world: &World, _: Micros, services: &mut dyn Services) -> Transaction {
            let request = SpawnRequest {
                spawner: "Table/Dealer",
                scene: HAND,
                properties: Vec::new(),
                owner: PlayerId::SERVER,
            };
            let spawns = (0..120).map_while(|_| services.spawn(world, request.clone()).ok());
            synced_testbed::builders::steps(spawns.flatten().map(Mutation::Spawn))
        }
    }

    let mut net = two_players_at_a_table(1);
    let leader = net.leader().unwrap();
    net.act(leader, |server, _| {
        server.core.set_rules(&game(), copies_of(vec![Flood]))
    });
    net.run(Micros::from_millis(500));
    assert_eq!(
        net.core(leader).world().count_spawned_by_server(),
        MOD_SCENES_MAX
    );
}

/// The mod despawns the children of the table before it deals.
#[test]
fn a_mod_does_not_take_a_decoy_for_an_exported_node() {
    for (path, is_table) in [("Table", false), ("Table/SyncedNode", true)] {
        let mut net = Net::new(1);
        net.wait_for_leader();
        equip(&mut net, HAND);
        let eve = net.join("Eve");
        let [node, child] = [path, "Child"].map(|path| NodeId::derived(NodeId::ROOT, path));
        for (node, anchor) in [(node, NodeId::ROOT), (child, node)] {
            let (parent, properties) = (ParentRef::at(anchor), Vec::new());
            net.propose(
                eve,
                Mutation::Spawn(Spawn {
                    parent,
                    properties,
                    ..authored_node(node)
                }),
            );
        }
        let seq = net.propose(eve, call(node, "deal", Vec::new()));
        net.run(Micros::from_millis(50));
        assert!(net.received(eve).confirmed.contains_key(&seq));
        assert_eq!(net.client(eve).world().node(child).is_none(), is_table);
    }
}

/// Counts how often each card is dealt to each of the ten places.
struct Tally {
    deals: u64,
    counts: [[f64; 52]; 10],
}

impl Services for Tally {
    fn seed(&self, proposal: Option<&Transaction>) -> [u8; 32] {
        Rehearsal(self.deals).seed(proposal)
    }

    fn spawn(&mut self, _: &World, request: SpawnRequest<'_>) -> Result<Vec<Spawn>, String> {
        let Value::PackedInt32Array(cards) = &request.properties[0].1 else {
            panic!("{request:?}")
        };
        for (place, card) in (5 * (request.owner.0 as usize - 1)..).zip(cards.iter()) {
            self.counts[place][*card as usize] += 1.0;
        }
        Err(String::new())
    }
}

#[test]
fn every_card_is_equally_likely_in_every_place() {
    const EACH: u64 = 30;
    let net = two_players_at_a_table(1);
    let (world, deal) = (
        net.client(0).world(),
        call(table(), "deal", Vec::new()).into(),
    );
    let (mut dealer, mut tally) = (
        dealer(),
        Tally {
            deals: 0,
            counts: [[0.0; 52]; 10],
        },
    );
    while tally.deals < 52 * EACH {
        dealer.react(world, PlayerId(1), &deal, &mut tally);
        tally.deals += 1;
    }
    let deviation = |count: &f64| (count - EACH as f64).powi(2) / EACH as f64;
    let chi_squared: f64 = tally.counts.as_flattened().iter().map(deviation).sum();
    // The mean is 510, and the standard deviation 32.
    assert!((380.0..640.0).contains(&chi_squared), "{chi_squared}");
}

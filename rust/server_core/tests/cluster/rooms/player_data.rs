//! A player's own data: its way between rooms and devices, and who may touch it.

use serde_json::{Value as Json, json};
use synced_client::SessionConfig;
use synced_mods::Services;
use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{NodeId, PlayerId, PropertyId},
    intent::Outcome,
    message::{DeviceKey, Refusal},
    mutation::{Access, Addition, Limit, Mutation, ParentRef, Rejection, Spawn, Transaction},
    network::Resource,
    player_data::{MAX_SECTIONS, mirror_id},
    room::{RoomCode, RoomOptions, RoomRefusal, RoomRequest},
    room_part::{Action, Operation, RoomFault, RoomPart},
    time::Micros,
    value::Value::{self, Int},
    view::VisibilityChange,
};
use synced_server_core::{
    GameServerMode, Rules, copies_of,
    scene_rules::{SceneRules, SceneRulesFile},
};
use synced_testbed::builders::{give, steps};
use synced_world::World;

use super::{SECOND, by_code, cluster, create, game_servers, in_room};
use crate::{
    game,
    messages::{instance, set},
    net::{DELAY, Net, server},
};

const COINS: PropertyId = PropertyId(0);
const ROUTER: [u8; 4] = [203, 0, 113, 9];
const TOO_LARGE: Rejection = Rejection::TooLarge(Limit::PlayerData);

fn add(node: NodeId, coins: i64) -> Mutation {
    Mutation::Add(Addition {
        node,
        property: COINS,
        amount: Int(coins),
        sum_min: 0.0,
        sum_max: f64::INFINITY,
    })
}

fn new_room() -> RoomRequest {
    create(RoomOptions::default())
}

impl Net {
    fn enter_on(&mut self, device: u8, room: RoomRequest) -> usize {
        let config = in_room(&format!("Player {}", self.clients().len()), room);
        self.attempt(SessionConfig {
            device: Some(DeviceKey([device; 16])),
            ..config
        })
    }

    #[track_caller]
    fn decide(
        &mut self,
        player: usize,
        transaction: impl Into<Transaction>,
    ) -> Result<(), Rejection> {
        let seq = self.propose(player, transaction);
        let answer = |net: &Self| {
            let received = net.received(player);
            match (received.outcomes.get(&seq), received.rejected.get(&seq)) {
                (Some((_, Outcome::Aborted(abort))), _) => Some(Err(abort.reason)),
                (_, Some(reason)) => Some(Err(*reason)),
                (outcome, _) => {
                    (outcome.is_some() || received.confirmed.contains_key(&seq)).then_some(Ok(()))
                }
            }
        };
        self.run_until(Micros::from_secs(5), |net| answer(net).is_some());
        answer(self).unwrap()
    }

    /// Opens a section in which a new player has 10 coins, and waits for its values.
    #[track_caller]
    fn open_section(
        &mut self,
        player: usize,
        name: &str,
        write: Access,
    ) -> Result<NodeId, Rejection> {
        let id = self.client(player).id();
        let spawn = Spawn::mirror(id, name, write, [("coins".to_owned(), Int(10))].into_iter());
        self.decide(player, Mutation::Spawn(spawn))?;
        let node = mirror_id(id, name);
        self.run_until(Micros::from_secs(5), |net| {
            net.client(player)
                .world()
                .node(node)
                .unwrap()
                .is_loaded_mirror()
        });
        Ok(node)
    }

    fn with_wallet(&mut self, device: u8, room: RoomRequest) -> (usize, NodeId) {
        let player = self.enter_on(device, room);
        (
            player,
            self.open_section(player, "wallet", Access::Anyone).unwrap(),
        )
    }

    fn wallet(&self, (player, node): (usize, NodeId)) -> &Value {
        self.client(player).world().node(node).unwrap().properties()[0].value()
    }

    fn declare_wallet(&mut self, write: &str, properties: &Json) {
        let section = json!({"name": "wallet", "write": write, "properties": properties});
        let scene = json!({"nodes": [], "spawners": [], "player_data": [section]});
        let file = json!({"protocol": PROTOCOL_VERSION, "opened": [], "scenes": {"a": scene}});
        let scenes = SceneRules::new(SceneRulesFile::parse(&file.to_string()).unwrap());
        for id in self.alive() {
            self.act(id, |server, _| {
                server.core.follow_scenes(&game(), scenes.clone())
            });
        }
    }

    /// Joins with a device, saves a value, and leaves.
    fn save_once(&mut self, device: u8, value: Value) -> Result<(), Rejection> {
        let (player, node) = self.with_wallet(device, RoomRequest::Default);
        let saved = self.decide(player, set(node, COINS, value));
        self.leave(player);
        self.run(Micros::from_millis(200));
        saved
    }

    /// The bytes of records that the first server counts against [`ROUTER`].
    fn router_records(&self) -> u64 {
        self.core(server(1))
            .statement(self.now(), ROUTER.into())
            .records
            .charged
    }

    fn unload_data_rooms(&mut self) {
        self.run(Micros::from_secs(12));
        assert_eq!(self.core(server(1)).stats().rooms.loaded, 0);
    }

    fn data_room(&mut self) -> RoomCode {
        let page = self.operate(&json!({"do": "rooms"}));
        let room = page["rooms"]
            .as_array()
            .unwrap()
            .iter()
            .find(|room| room.get("data_room").is_some());
        room.unwrap()["code"].as_str().unwrap().parse().unwrap()
    }
}

#[test]
fn two_devices_cannot_spend_the_same_coins_and_see_each_others_changes() {
    let mut net = cluster(3, |_| ());
    let devices = [(); 2].map(|()| net.with_wallet(1, new_room()));
    let sent = devices.map(|(player, node)| (player, net.propose(player, add(node, -7))));
    net.run(Micros::from_millis(50));
    let is_committed = sent.map(|(player, seq)| {
        matches!(
            net.received(player).outcomes[&seq].1,
            Outcome::Committed { .. }
        )
    });
    assert_ne!(is_committed[0], is_committed[1]);
    assert_eq!(devices.map(|device| net.wallet(device)), [&Int(3); 2]);
    for (player, node) in devices {
        assert_eq!(net.decide(player, add(node, 1)), Ok(()));
        net.run(Micros::from_millis(10));
    }
    assert_eq!(devices.map(|device| net.wallet(device)), [&Int(5); 2]);
}

#[test]
fn the_data_of_an_absent_player_is_unloaded_and_costs_the_next_join_one_commit() {
    let mut net = cluster(3, |net| net.config.rooms.expire_after = Some(SECOND));
    let (friend, cup) = net.open_with_cup(RoomOptions::default());
    let (ann, wallet) = net.with_wallet(1, new_room());
    net.decide(ann, add(wallet, 5)).unwrap();
    let room = net.data_room();
    net.run(Micros::from_secs(12));
    assert_eq!(net.holders(room).len(), 3);
    net.leave(ann);
    net.run(Micros::from_secs(12));
    assert_eq!(net.holders(room), []);

    // The election fits into the round trip of any player outside the data center.
    net.client_conditions_mut().delay = Micros::from_millis(3);

    let ann = net.enter_on(1, by_code(net.code(friend)));
    let joined = net.now();
    let wallet = net.open_section(ann, "wallet", Access::Anyone).unwrap();
    let loading = net.now() - joined;
    assert_eq!(net.wallet((ann, wallet)), &Int(15));
    net.run(SECOND);
    let proposed = net.now();
    net.paint(friend, cup, 2);
    let commit = net.now() - proposed;
    // The only further delay is the question to the data room.
    assert!(
        loading <= commit + Micros(2 * DELAY.0),
        "{loading:?}, and {commit:?} for a commit"
    );
}

#[test]
fn no_player_reaches_anothers_data_or_moves_its_own() {
    let mut net = cluster(1, |net| net.config.host_rights = true);
    let host = net.enter_on(2, new_room());
    let (ann, node) = net.with_wallet(1, by_code(net.code(host)));
    assert!(net.client(host).world().node(node).is_none());
    let missing = Err(Rejection::NodeMissing(node));
    for step in [add(node, -11), set(node, COINS, Int(0))] {
        assert_eq!(net.decide(host, step), missing);
    }
    for step in [
        give(node, net.client(host).id()),
        Mutation::Despawn { node },
        Mutation::SetVisibility {
            node,
            change: VisibilityChange::Public(true),
        },
        Mutation::Reparent {
            node,
            parent: ParentRef::at(NodeId::ROOT),
        },
    ] {
        assert_eq!(
            [host, ann].map(|player| net.decide(player, step.clone())),
            [missing; 2]
        );
    }
    let property = PropertyId(2);
    assert_eq!(
        net.decide(ann, set(node, property, Int(0))),
        Err(Rejection::PropertyMissing { node, property })
    );
    let room = net.data_room();
    assert_eq!(
        net.refusal(in_room("Eve", by_code(room))),
        Refusal::Room(RoomRefusal::UnknownCode)
    );
    let visit = RoomPart {
        room: room.to_string(),
        ..RoomPart::default()
    };
    assert_eq!(
        net.decide(host, Mutation::InRoom(Box::new(visit))),
        Err(Rejection::Room(RoomFault::Unknown))
    );
    let nobody = net.enter("Nobody", new_room());
    assert_eq!(
        net.open_section(nobody, "wallet", Access::Owner),
        Err(Rejection::Room(RoomFault::NoIdentity))
    );
}

#[test]
fn all_sections_share_one_size_limit() {
    let mut net = cluster(1, |_| ());
    let ann = net.enter_on(1, new_room());
    let sections: Vec<_> = (0..=MAX_SECTIONS)
        .map(|number| net.open_section(ann, &number.to_string(), Access::Owner))
        .collect();
    assert_eq!(sections[MAX_SECTIONS], Err(TOO_LARGE));
    let fill = |index: usize| {
        set(
            sections[index].unwrap(),
            COINS,
            Value::PackedByteArray(vec![7; 7_000]),
        )
    };
    assert_eq!(
        [0, 1].map(|index| net.decide(ann, fill(index))),
        [Ok(()), Err(TOO_LARGE)]
    );
    assert_eq!(net.wallet((ann, sections[1].unwrap())), &Int(10));
}

#[test]
fn scene_rules_reserve_a_section_for_the_game_server() {
    let mut net = game_servers::cluster_with(GameServerMode::Supervised);
    let coins = json!([{"path": "coins", "lane": "Confirmed", "value": null}]);
    net.declare_wallet("Server", &coins);
    let (first, game_server, _) = game_servers::open(&mut net, RoomOptions::default());
    let (ann, node) = net.with_wallet(1, by_code(net.code(first)));
    assert_eq!(net.wallet((ann, node)), &Value::Nil);
    assert!(net.open_section(ann, "other", Access::Owner).is_err());
    assert_eq!(
        net.decide(ann, set(node, COINS, Int(99))),
        Err(Rejection::ServerOnly(node))
    );
    assert_eq!(net.decide(game_server, set(node, COINS, Int(1))), Ok(()));
    net.leave(ann);
    net.run(SECOND);
    let ann = net.with_wallet(1, by_code(net.code(first)));
    assert_eq!(net.wallet(ann), &Int(1));
}

#[test]
fn an_operators_edit_and_deletion_reach_a_player_who_is_online() {
    let mut net = cluster(3, |_| ());
    let ann @ (player, node) = net.with_wallet(1, new_room());
    net.decide(player, add(node, 5)).unwrap();
    net.run(SECOND);
    let known = net.client(player).world().player(net.client(player).id());
    let identity = known.unwrap().identity().unwrap().to_string();
    let room = net.data_room().to_string();
    let mut operate = |request: Json| {
        let answer = net.operate(&request);
        net.run(Micros::from_millis(10));
        (answer, net.wallet(ann).clone())
    };
    let (found, _) = operate(json!({"do": "find_identity", "room": room, "identity": identity}));
    assert!(
        found["entries"][0]["value"].to_string().contains("15"),
        "{found}"
    );
    let edit = json!({"node": identity, "property": "data", "keys": ["wallet:coins"], "value": 4});
    assert_eq!(
        operate(json!({"do": "set", "room": room, "key": 1, "assignment": edit})).1,
        Int(4)
    );
    let erase = json!({"do": "erase_identity", "room": room, "key": 2, "identity": identity});
    assert_eq!(operate(erase).1, Int(10));
    assert_eq!(net.decide(player, add(node, 1)), Ok(()));
    let close = json!({"do": "close_room", "room": room}).to_string();
    assert!(
        net.request(net.alive()[0], &close)
            .to_string()
            .contains("--force")
    );
}

#[test]
fn records_count_against_their_address_while_unloaded_and_after_a_restart() {
    const FULL: Result<(), Rejection> = Err(Rejection::Exhausted(Resource::AddressRecords));
    let heavy = |count| Value::Array(vec![Value::Dictionary(Vec::new()); count]);
    let mut net = cluster(1, |net| net.config.limits.memory_bytes_max = 32 << 20);
    net.player_address = Some(ROUTER);
    assert_eq!(
        [1, 2, 3, 4].map(|device| net.save_once(device, heavy(580))),
        [Ok(()), Ok(()), Ok(()), FULL]
    );
    net.unload_data_rooms();
    assert_eq!(net.save_once(5, heavy(580)), FULL);
    net.unload_data_rooms();

    // With less memory, the address is above its share.
    net.kill(server(1));
    net.config.limits.memory_bytes_max = 24 << 20;
    net.start_all();
    net.wait_for_leader();
    assert_eq!(net.save_once(6, Int(1)), FULL);
    assert_eq!(
        [581, 580, 579].map(|count| net.save_once(1, heavy(count))),
        [FULL, Ok(()), Ok(())]
    );
    net.player_address = Some([203, 0, 113, 10]);
    assert_eq!(net.save_once(2, heavy(581)), FULL, "the creator pays");
    assert_eq!(net.save_once(6, heavy(580)), Ok(()));
}

#[test]
fn thirty_new_players_of_one_address_save_at_once_and_the_daily_limit_stops_only_new_ones() {
    let mut net = cluster(1, |net| net.config.rooms.new_records_per_day = 30);
    net.player_address = Some(ROUTER);
    let class: Vec<_> = (1..=30)
        .map(|device| net.with_wallet(device, RoomRequest::Default))
        .collect();
    for &(player, node) in &class {
        net.propose(player, add(node, 1));
    }
    net.run(SECOND);
    assert!(class.iter().all(|pupil| net.wallet(*pupil) == &Int(11)));
    let stored = net.router_records();
    assert_eq!(
        net.save_once(31, Int(1)),
        Err(Rejection::Exhausted(Resource::AddressNewRecords))
    );
    assert_eq!(net.router_records(), stored);
    assert_eq!(net.decide(class[0].0, add(class[0].1, 1)), Ok(()));
}

#[test]
fn an_aborted_first_save_does_not_count_as_a_new_record() {
    let mut net = cluster(1, |net| net.config.rooms.new_records_per_day = 1);
    net.player_address = Some(ROUTER);
    let (ann, node) = net.with_wallet(1, new_room());
    let missing = RoomPart {
        room: "default".to_owned(),
        operations: vec![Operation {
            path: "Missing".to_owned(),
            action: Action::RequireExists,
        }],
        ..RoomPart::default()
    };
    let doomed = steps([add(node, 1), Mutation::InRoom(Box::new(missing))]);
    assert_eq!(
        net.decide(ann, doomed),
        Err(Rejection::Room(RoomFault::PathMissing(0)))
    );
    net.run(SECOND);
    assert_eq!(net.save_once(2, Int(1)), Ok(()));
}

#[test]
fn a_refused_payment_to_two_new_players_counts_neither_record() {
    /// The records of these devices are in the same data room.
    const NEIGHBORS: [u8; 2] = [32, 41];
    let mut net = cluster(1, |net| {
        net.config.game_servers = vec![(game(), GameServerMode::Supervised)];
        net.config.rooms.new_records_per_day = 1;
    });
    let (first, game_server, _) = game_servers::open(&mut net, RoomOptions::default());
    net.player_address = Some(ROUTER);
    let [ann, ben] = NEIGHBORS.map(|device| net.with_wallet(device, by_code(net.code(first))).1);
    assert_eq!(
        net.decide(game_server, steps([add(ann, 1), add(ben, 1)])),
        Err(Rejection::Exhausted(Resource::AddressNewRecords))
    );
    assert_eq!(net.decide(game_server, add(ben, 1)), Ok(()));
}

#[test]
fn a_record_with_ten_numbers_counts_as_less_than_6000_bytes() {
    let mut net = cluster(1, |_| ());
    net.player_address = Some(ROUTER);
    let ann = net.enter_on(1, RoomRequest::Default);
    let numbers = (0..10).map(|number| (format!("score_{number}"), Int(0)));
    let mirror = Spawn::mirror(net.client(ann).id(), "progress", Access::Owner, numbers);
    let node = mirror.node;
    net.decide(ann, Mutation::Spawn(mirror)).unwrap();
    net.run(SECOND);
    net.decide(ann, add(node, 1)).unwrap();
    net.run(SECOND);
    let bytes = net.router_records();
    assert!((1..6_000).contains(&bytes), "{bytes}");
}

#[test]
fn scene_rules_refuse_player_data_of_another_type() {
    let mut net = cluster(1, |_| ());
    let flag = json!([{"path": "coins", "lane": "Confirmed", "value": "0101", "is_typed": true}]);
    net.declare_wallet("Owner", &flag);
    let refused = net.save_once(1, Value::Array(Vec::new())).unwrap_err();
    assert!(refused.to_string().contains("another type"), "{refused}");
    assert_eq!(net.save_once(1, Value::Bool(false)), Ok(()));
}

#[test]
fn an_unused_record_expires_in_an_unloaded_room_and_one_that_is_only_read_stays() {
    for servers in [1, 3] {
        let lifetime = Some(Micros::from_secs(15));
        let mut net = cluster(servers, |net| {
            net.config.rooms.expire_records_after = lifetime
        });
        net.player_address = Some(ROUTER);
        for device in [1, 2] {
            net.save_once(device, Int(77)).unwrap();
        }
        net.unload_data_rooms();
        let both = net.router_records();
        for _ in 0..3 {
            let reader = net.with_wallet(1, RoomRequest::Default);
            assert_eq!(net.wallet(reader), &Int(77));
            net.leave(reader.0);
            net.run(Micros::from_secs(13));
        }
        assert_eq!(net.router_records(), both / 2);
        let returning = net.with_wallet(2, RoomRequest::Default);
        assert_eq!(net.wallet(returning), &Int(10));
        assert_eq!(net.decide(returning.0, add(returning.1, 1)), Ok(()));
    }
}

/// Answers each change with a new scene for its player, which costs four coins.
#[derive(Debug, Clone)]
struct Shop;

impl Rules for Shop {
    fn decide(
        &mut self,
        _: Micros,
        _: &World,
        _: PlayerId,
        _: &mut Transaction,
        _: &mut dyn Services,
    ) -> Result<(), Rejection> {
        Ok(())
    }

    fn react(
        &mut self,
        _: Micros,
        world: &World,
        owner: PlayerId,
        _: &Transaction,
        _: &mut dyn Services,
    ) -> Transaction {
        let wallet = world.mirrors_of(owner).next().unwrap();
        let &Int(coins @ 4..) = wallet.properties()[0].value() else {
            return Transaction::default();
        };
        let item = Spawn {
            owner,
            ..instance(PlayerId::SERVER, world.last_shared_counter() + 1)
        };
        Transaction {
            guards: Vec::new(),
            steps: vec![
                set(wallet.id(), COINS, Int(coins - 4)),
                Mutation::Spawn(item),
            ],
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
fn the_rules_of_three_rooms_sell_one_account_as_much_as_it_can_pay() {
    let mut net = cluster(3, |_| ());
    for id in net.alive() {
        net.act(id, |server, _| {
            server.core.set_rules(&game(), copies_of(vec![Shop]))
        });
    }
    let devices = [(); 3].map(|()| net.with_wallet(1, new_room()));
    for (player, _) in devices {
        net.propose(
            player,
            Mutation::Spawn(instance(net.client(player).id(), 1)),
        );
    }
    net.run(SECOND);
    let sold = devices.map(|(player, _)| net.client(player).world().count_spawned_by_server());
    assert_eq!(sold.iter().sum::<usize>(), 2);
    assert_eq!(devices.map(|device| net.wallet(device)), [&Int(2); 3]);
}

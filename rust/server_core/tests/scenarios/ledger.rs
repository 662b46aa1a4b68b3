//! An address has one share of a server's time, memory and places, whatever its rooms.

use std::{
    assert_matches, io,
    sync::{Arc, Mutex},
};

use allocation_counter::measure;
use synced_protocol::{
    id::NodeId,
    limits::MAX_TRANSACTION_STEPS,
    link::{CloseCode, ConnectionId, Event, Measurement, UNSENT_STEP_BYTES},
    message::{ClientMessage, DeviceKey, Hello, Refusal, Resume, ResumeToken},
    mutation::{Access, Mutation, Rejection, Spawn},
    network::Resource,
    presence::RESUME_GRACE_MAX,
    room::{Password, RoomOptions, RoomRefusal, RoomRequest},
    time::Micros,
    value::Value,
};
use synced_server_core::{
    Statement,
    config::{HELLO_WAIT_MAX, NETWORK_WORK, RESUMES, TALLY_INTERVAL},
};
use synced_testbed::builders::{below, under};

use crate::common::{TestSession, config, messages::*};

type Address = [u8; 4];

const LOCAL: Address = [127, 0, 0, 1];
const STRANGER: Address = [192, 0, 2, 1];
const NEIGHBOR: Address = [192, 0, 2, 2];
const SECOND: Micros = Micros::from_secs(1);

/// A server on which an address has 2 MiB for worlds and 1 MiB for queues.
fn small_server() -> TestSession {
    let mut config = config();
    config.limits.memory_bytes_max = 64 << 20;
    TestSession::with(config)
}

fn create() -> RoomRequest {
    RoomRequest::Create(Box::default())
}

fn bytes(byte: u8) -> Value {
    Value::PackedByteArray(vec![byte; 15_000])
}

/// About half a megabyte of memory.
fn nulls() -> Value {
    Value::Array(vec![Value::Nil; 6_000])
}

impl TestSession {
    fn greet(&mut self, from: Address, change: impl FnOnce(&mut Hello)) -> ConnectionId {
        let id = self.connect_from(from);
        let mut hello = self.client(id).hello("Somebody");
        change(&mut hello);
        self.send_first(id, &ClientMessage::Hello(hello));
        id
    }

    fn enter(&mut self, from: Address, room: RoomRequest) -> ConnectionId {
        self.greet(from, |hello| hello.room = room)
    }

    fn room_of(&self, id: ConnectionId) -> RoomRequest {
        let code = self.client(id).welcome().room.as_ref().unwrap().code;
        RoomRequest::Code {
            code,
            password: Password::default(),
        }
    }

    fn room_refusal(&self, id: ConnectionId) -> Option<RoomRefusal> {
        self.client(id)
            .refused
            .as_ref()
            .map(|refusal| match refusal {
                Refusal::Room(refusal) => *refusal,
                other => panic!("{other}"),
            })
    }

    fn statement(&self, address: Address) -> Statement {
        self.server.statement(self.now, address.into())
    }

    /// Returns the rejection of a step, if any.
    fn try_step(&mut self, id: ConnectionId, step: Mutation) -> Option<Rejection> {
        let seq = self.propose(id, step);
        self.advance(Micros::from_millis(150));
        self.client(id)
            .rejected
            .last()
            .filter(|rejected| rejected.0 == seq)
            .map(|rejected| rejected.2)
    }

    fn spawn_value(&mut self, id: ConnectionId, counter: u32, value: Value) -> Option<Rejection> {
        let mut spawn = instance(self.player(id), counter);
        spawn.properties[0].value = value;
        self.try_step(id, Mutation::Spawn(spawn))
    }

    /// Spawns a node with at least this many children.
    fn spawn_tree(&mut self, id: ConnectionId, nodes: usize) -> NodeId {
        let (root, player) = (self.spawn(id, 1), self.player(id));
        let mut children = (2..).map(|counter| {
            Mutation::Spawn(Spawn {
                parent: under(root),
                ..instance(player, counter)
            })
        });
        for _ in 0..nodes.div_ceil(MAX_TRANSACTION_STEPS) {
            self.propose(id, steps(children.by_ref().take(MAX_TRANSACTION_STEPS)));
            self.advance(Micros::from_millis(70));
        }
        root
    }

    /// Adds a private node, after which players share no snapshot.
    fn hide_a_node(&mut self, id: ConnectionId) {
        let mut spawn = instance(self.player(id), 1_000_000);
        spawn.policy.visibility.is_public = false;
        assert_eq!(self.try_step(id, Mutation::Spawn(spawn)), None);
    }

    fn set_unsent(&mut self, connection: ConnectionId, bytes: usize) {
        self.handle(Event::Measured(Measurement::Unsent { connection, bytes }));
    }

    fn join_without_reading(&mut self) -> ConnectionId {
        let id = self.join_from(STRANGER, "Slow");
        self.set_unsent(id, UNSENT_STEP_BYTES);
        self.advance(Micros::from_millis(100));
        id
    }
}

#[test]
fn thirty_players_behind_one_address_join_a_large_room_at_once_and_play_without_delay() {
    let mut session = TestSession::new();
    let teacher = session.enter(STRANGER, create());
    session.spawn_tree(teacher, 5_000);
    session.hide_a_node(teacher);
    let room = session.room_of(teacher);
    let class: Vec<_> = (0..30)
        .map(|_| session.enter(STRANGER, room.clone()))
        .collect();
    session.advance(SECOND);
    let cups: Vec<_> = class.iter().map(|id| session.spawn(*id, 1)).collect();
    let before = session.statement(STRANGER).work.charged;
    for frame in 0..90 {
        for (&id, &cup) in class.iter().zip(&cups) {
            let (now, value) = (session.session_time(), Value::Int(frame.into()));
            session.send_datagram(id, samples(frame, now, &[cup]));
            if frame % 3 == 0 {
                session.send_datagram(id, live(frame, now, &[(cup, LIVE, value.clone())]));
                session.propose(id, set(cup, CONFIRMED, value.clone()));
                let seen = session.world_of(id).node(cup).unwrap().property(CONFIRMED);
                assert_eq!(seen.unwrap().value(), &value);
            }
        }
        session.advance(Micros(11_112));
    }

    let work = session.statement(STRANGER).work.charged - before;
    assert!(work < u64::from(NETWORK_WORK.per_second / 3), "{work}");
    assert!(class.iter().all(|id| session.closed(*id).is_none()));
    assert_eq!(session.stats().counters.datagrams_throttled, 0);
}

#[test]
fn thirty_players_behind_one_address_each_load_a_level_in_a_room_of_their_own() {
    let mut session = TestSession::new();
    let class: Vec<_> = (0..30).map(|_| session.enter(STRANGER, create())).collect();
    for id in class {
        session.spawn_tree(id, 1_000);
        assert!(session.world_of(id).nodes().len() > 1_000);
    }
}

#[test]
fn rejected_work_in_some_rooms_delays_the_same_address_in_all_and_nobody_else() {
    let mut session = TestSession::new();
    let [own, other] = [STRANGER, NEIGHBOR].map(|from| session.enter(from, create()));
    let movers = [(); 2].map(|()| {
        let id = session.enter(STRANGER, create());
        (id, session.spawn_tree(id, 700))
    });
    session.advance(SECOND);
    for (id, node) in movers {
        let to = |place| Mutation::Reparent {
            node,
            parent: below(NodeId::ROOT, &format!("Place{place}")),
        };
        session.propose(id, steps((0..100).map(to).chain([despawn(NodeId(1))])));
        assert_eq!(session.client(id).rejected.len(), 1);
    }
    let cups = [own, other].map(|id| (id, session.spawn(id, 1)));
    let joiners = [STRANGER, NEIGHBOR].map(|from| session.join_from(from, "Late"));
    let served = |session: &TestSession| {
        [
            cups.map(|(id, cup)| session.world_of(id).node(cup).is_some()),
            joiners.map(|id| session.client(id).has_world()),
        ]
    };
    assert_eq!(served(&session), [[false, true]; 2]);
    session.advance(SECOND);
    assert_eq!(served(&session), [[true; 2]; 2]);
}

#[test]
fn a_deep_debt_is_refused_by_name_and_a_deeper_one_disconnects() {
    let mut session = TestSession::new();
    let mal = session.join_from(STRANGER, "Mal");
    let connect_until = |session: &mut TestSession, percent: u64| loop {
        let work = session.statement(STRANGER).work;
        if work.charged > work.allowed * percent / 100 {
            break;
        }
        let id = session.connect_from(STRANGER);
        session.disconnect(id);
    };
    connect_until(&mut session, 75);
    assert_eq!(
        session.spawn_value(mal, 1, Value::Nil),
        Some(Rejection::Exhausted(Resource::AddressWork))
    );
    let late = session.join_from(STRANGER, "Late");
    session.advance(HELLO_WAIT_MAX);
    assert_eq!(
        session.room_refusal(late),
        Some(RoomRefusal::Exhausted(Resource::AddressWork))
    );
    connect_until(&mut session, 100);
    session.spawn(mal, 2);
    assert_eq!(session.closed(mal), Some(CloseCode::Flooding));
}

#[test]
fn a_return_is_charged_by_the_size_of_the_world_and_counts_as_a_resume() {
    let work = [0, 3_000].map(|nodes| {
        let mut session = TestSession::new();
        let ann = session.join("Ann");
        session.spawn_tree(ann, nodes);
        let is_served = |_: &u32| {
            let id = session.greet(STRANGER, |hello| hello.device = Some(DeviceKey([1; 16])));
            session.closed(id).is_none()
        };
        assert_eq!(
            (0..30).take_while(is_served).last(),
            Some(RESUMES.burst / 2)
        );
        session.statement(STRANGER).work.charged
    });
    assert!(work[1] > 2 * work[0], "{work:?}");
}

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn the_rooms_of_an_address_share_its_memory_and_the_log_names_it_once() {
    let log = Log::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt().with_writer(move || writer.clone());
    let _guard = tracing::subscriber::set_default(subscriber.finish());
    let mut session = small_server();
    let rooms = [(); 3].map(|()| session.enter(STRANGER, create()));
    let full = Some(Rejection::Exhausted(Resource::AddressMemory));
    for (counter, expected) in [(1, [None; 3]), (2, [None, full, full]), (3, [full; 3])] {
        assert_eq!(
            rooms.map(|id| session.spawn_value(id, counter, nulls())),
            expected
        );
        let memory = session.statement(STRANGER).memory;
        assert!(memory.charged <= memory.allowed);
    }
    let ann = session.enter(NEIGHBOR, create());
    assert_eq!(session.spawn_value(ann, 1, nulls()), None);

    let [mal, other, _] = rooms;
    let (large, small) = (
        NodeId::spawned(session.player(mal), 1),
        session.spawn(mal, 4),
    );
    assert_eq!(session.try_step(mal, set(small, CONFIRMED, nulls())), full);
    assert_eq!(session.try_step(mal, set(large, CONFIRMED, nulls())), None);
    session.propose(mal, despawn(large));
    session.advance(TALLY_INTERVAL);
    assert_eq!(session.spawn_value(other, 4, nulls()), None);

    for id in rooms {
        session.send(id, &ClientMessage::Leave);
    }
    session.advance(config().rooms.close_after + SECOND);
    assert_eq!(session.statement(STRANGER).memory.charged, 0);
    let text = String::from_utf8(log.0.lock().unwrap().clone()).unwrap();
    let lines: Vec<_> = text
        .lines()
        .filter(|line| line.contains("address_memory"))
        .collect();
    assert!(
        lines.len() == 1 && lines[0].contains("192.0.2.1"),
        "{lines:?}"
    );
}

#[test]
fn a_writer_with_partial_sight_cannot_grow_a_node_beyond_the_share_of_its_creator() {
    let mut session = small_server();
    let [creator, writer] = [STRANGER, NEIGHBOR].map(|from| session.join_from(from, "Mal"));
    let rejection = (1..=6).find_map(|counter| {
        let mut spawn = instance(session.player(creator), counter);
        spawn.policy.write = Access::Anyone;
        spawn.policy.visibility.owner_only = 1 << LIVE.0;
        let write = set(spawn.node, CONFIRMED, nulls());
        session.propose(creator, Mutation::Spawn(spawn));
        session.try_step(writer, write)
    });
    assert_eq!(
        rejection,
        Some(Rejection::Exhausted(Resource::AddressMemory))
    );
}

#[test]
fn a_server_refuses_growth_and_rooms_beyond_its_total() {
    let mut session = small_server();
    let ann = session.join("Ann");
    let rejection = (1..100).find_map(|counter| session.spawn_value(ann, counter, nulls()));
    assert_eq!(
        rejection,
        Some(Rejection::Exhausted(Resource::ServerMemory))
    );
    assert_eq!(session.server.world().amount().memory_bytes >> 20, 31);
    let refusal = (0..20).find_map(|_| {
        let id = session.enter(STRANGER, create());
        session.room_refusal(id)
    });
    assert_eq!(
        refusal,
        Some(RoomRefusal::Exhausted(Resource::ServerMemory))
    );
}

#[test]
fn live_values_are_stored_only_within_the_memory_of_their_address() {
    let mut session = small_server();
    let mal = session.join_from(STRANGER, "Mal");
    for counter in 1..=200 {
        session.spawn(mal, counter);
    }
    for counter in 1..=200 {
        let node = NodeId::spawned(session.player(mal), counter);
        let values = [(node, LIVE, Value::Array(vec![Value::Nil; 190]))];
        session.send_datagram(mal, live(counter, session.session_time(), &values));
        session.advance(Micros::from_millis(5));
    }
    let memory = session.statement(STRANGER).memory;
    assert_eq!(memory.charged * 10 / memory.allowed, 9, "{memory:?}");
}

#[test]
fn the_rooms_of_an_address_share_the_memory_for_recent_changes() {
    let mut session = small_server();
    let mal = session.enter(STRANGER, create());
    let cup = session.spawn(mal, 1);
    let writes = measure(|| {
        for byte in 0..200 {
            assert_eq!(
                session.try_step(mal, set(cup, CONFIRMED, bytes(byte))),
                None
            );
            session.client_mut(mal).commits.clear();
        }
    });
    assert!(writes.bytes_current < 3 << 19, "{writes:?}");
}

#[test]
fn a_snapshot_is_encoded_as_it_is_read() {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    for counter in 1..=200 {
        session.spawn_value(ann, counter, bytes(1));
    }
    session.hide_a_node(ann);
    let mut slow = Vec::new();
    let joins = measure(|| slow.extend((0..10).map(|_| session.join_without_reading())));
    assert!(
        joins.bytes_current < session.server.world().bytes() as i64 / 2,
        "{joins:?}"
    );
    let bob = session.join("Bob");
    session.propose(ann, despawn(NodeId::spawned(session.player(ann), 200)));
    session.set_unsent(slow[0], 0);
    session.advance(SECOND + SECOND);
    assert_eq!(
        session.world_of(slow[0]).digest(),
        session.world_of(bob).digest()
    );
    assert_eq!(session.client(slow[1]).snapshot_frames, 1);
}

#[test]
fn a_slow_reader_pays_for_the_replaced_nodes_that_its_snapshot_keeps() {
    let mut session = small_server();
    let ann = session.join("Ann");
    for counter in 1..=8 {
        session.spawn_value(ann, counter, nulls());
    }
    let slow = session.join_without_reading();
    let closed = [4, 5, 6].map(|counter| {
        session.propose(ann, despawn(NodeId::spawned(session.player(ann), counter)));
        session.advance(TALLY_INTERVAL);
        session.closed(slow)
    });
    assert_eq!([closed[0], closed[2]], [None, Some(CloseCode::TooSlow)]);
}

#[test]
fn unread_broadcasts_count_once_per_room_and_the_room_that_does_not_fit_loses_its_readers() {
    let mut session = small_server();
    let mut readers = vec![
        session.join_from(STRANGER, "Ann"),
        session.join_from(STRANGER, "Bob"),
    ];
    readers.extend([STRANGER, NEIGHBOR].map(|from| session.enter(from, create())));
    for &id in &readers {
        session.advance(SECOND);
        session.set_unsent(id, 10 * UNSENT_STEP_BYTES);
    }
    let closed: Vec<_> = readers.iter().map(|id| session.closed(*id)).collect();
    assert_eq!(closed, [None, None, Some(CloseCode::TooSlow), None]);
}

#[test]
fn a_persistent_room_needs_the_operators_machine_or_consent() {
    let refused = Some(RoomRefusal::NotAllowed);
    for (from, trusts_localhost, allows, expected) in [
        (STRANGER, true, false, refused),
        (STRANGER, true, true, None),
        (LOCAL, true, false, None),
        (LOCAL, false, false, refused),
    ] {
        let mut config = config();
        config.trusts_localhost = trusts_localhost;
        config.rooms.allows_anonymous_persistent = allows;
        let mut session = TestSession::with(config);
        let options = RoomOptions {
            is_persistent: true,
            ..RoomOptions::default()
        };
        let id = session.enter(from, RoomRequest::Create(Box::new(options)));
        assert_eq!(session.room_refusal(id), expected);
    }
}

#[test]
fn a_name_is_charged_like_a_code() {
    let mut session = TestSession::new();
    let mut ask = |from, number: u32| {
        let options = RoomOptions {
            name: format!("family {number}"),
            ..RoomOptions::default()
        };
        let id = session.enter(from, RoomRequest::JoinOrCreate(Box::new(options)));
        session.room_refusal(id)
    };
    assert!((0..50).all(|_| ask(NEIGHBOR, 99).is_none()));
    assert!((0..30).all(|number| ask(STRANGER, number).is_none()));
    assert!((30..36).all(|number| ask(STRANGER, number).is_some()));
    assert_eq!(ask(STRANGER, 99), Some(RoomRefusal::TooManyAttempts));
}

#[test]
fn quick_match_counts_addresses_and_keeps_to_the_requested_size() {
    let mut session = TestSession::new();
    let options = |players_max| {
        Box::new(RoomOptions {
            is_public: true,
            players_max,
            ..RoomOptions::default()
        })
    };
    let mut open = |players_max, hosts: &[u8]| {
        let first = session.enter(
            [10, 0, 0, hosts[0]],
            RoomRequest::Create(options(players_max)),
        );
        for &host in &hosts[1..] {
            session.enter([10, 0, 0, host], session.room_of(first));
        }
        session.room_of(first)
    };
    let [_, mixed, larger] = [open(8, &[1; 5]), open(8, &[2, 3]), open(16, &[4, 5, 6, 7])];
    for (players_max, expected) in [(8, mixed), (0, larger)] {
        let id = session.enter(
            NEIGHBOR,
            RoomRequest::QuickMatch {
                filter: Box::default(),
                options: options(players_max),
            },
        );
        assert_eq!(session.room_of(id), expected);
    }
}

#[test]
fn a_made_up_resume_token_does_not_get_past_the_lobby() {
    let mut config = config();
    config.other_games.push(config.game.clone());
    config.other_games[0].version = "2.0".to_owned();
    let newest = config.other_games[0].clone();
    let mut session = TestSession::with(config);
    let ann = session.enter(LOCAL, create());
    let (room, cursor) = (session.room_of(ann), session.log_index());
    let mal = session.greet(STRANGER, |hello| {
        hello.room = room;
        hello.game.version = "0.1".to_owned();
        hello.resume = Some(Resume {
            token: ResumeToken([9; 24]),
            cursor,
        });
    });
    // The room would name its own version.
    let refusal = &session.client(mal).refused;
    assert_matches!(refusal, Some(Refusal::Game { server, .. }) if *server == newest);
}

#[test]
fn the_places_of_absent_players_use_up_the_memory_of_their_address() {
    let mut config = config();
    config.limits.memory_bytes_max = 64 << 20;
    config.resume_grace = RESUME_GRACE_MAX;
    let mut session = TestSession::with(config);
    let refusal = (0..1_000).find_map(|number| {
        session.advance(Micros::from_secs(3));
        let options = RoomOptions {
            name: (number / 8).to_string(),
            ..RoomOptions::default()
        };
        let id = session.greet(STRANGER, |hello| {
            hello.room = RoomRequest::JoinOrCreate(Box::new(options))
        });
        let refusal = session.client(id).refused.clone();
        session.send(id, &ClientMessage::Suspend);
        refusal.filter(|refusal| matches!(refusal, Refusal::Room(RoomRefusal::Exhausted(_))))
    });
    let exhausted = RoomRefusal::Exhausted(Resource::AddressMemory);
    assert_eq!(refusal, Some(Refusal::Room(exhausted)));
    session.enter(NEIGHBOR, create());
}

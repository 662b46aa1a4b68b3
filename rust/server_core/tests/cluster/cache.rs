//! Returning to a room with a cache.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use synced_client::{
    SessionConfig,
    cache::{CacheFault, CacheLabel, CachedRoom, RoomCopy, RoomStore},
    command::SessionCommand,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    message::Game,
    mutation::Mutation,
    room::{RoomCode, RoomOptions, RoomRequest},
    sketch::Epsilon,
    time::Micros,
    value::Value,
    view::{Observers, Visibility},
};
use synced_testbed::builders::under;

use crate::{
    game,
    messages::{CONFIRMED, despawn, give, set, steps},
    net::{Net, client_config},
    views::{OWNER_ONLY, PRIVATE, SOON, TEN_METERS, act, at, command, sees, spawn, text},
};

/// The files of one device.
#[derive(Debug, Clone, Default)]
struct Device(Arc<Mutex<BTreeMap<Option<RoomCode>, Vec<u8>>>>);

fn label(room: Option<RoomCode>) -> CacheLabel {
    CacheLabel {
        game: game(),
        server: "test".to_owned(),
        room,
    }
}

impl RoomStore for Device {
    fn rooms(&mut self) -> Vec<Option<RoomCode>> {
        self.0.lock().unwrap().keys().copied().collect()
    }

    fn load(&mut self, room: Option<RoomCode>) -> Option<CachedRoom> {
        Some(CachedRoom::decode(self.0.lock().unwrap().get(&room)?, &label(room)).unwrap())
    }

    fn save(&mut self, room: Option<RoomCode>, copy: RoomCopy) {
        let mut file = Vec::new();
        let encoded = copy.encode(&label(room), 1 << 20, |bytes| file.extend_from_slice(bytes));
        self.0
            .lock()
            .unwrap()
            .extend(encoded.map(|()| (room, file)));
    }
}

impl Device {
    fn join(&self, net: &mut Net, room: RoomRequest, x: f32) -> usize {
        let name = format!("Visitor {}", net.clients().len());
        let config = SessionConfig {
            room,
            observers: Observers::new([[x, 0.0, 0.0]]),
            ..client_config(&name)
        };
        let player = net.begin_with(config, None);
        net.client_mut(player).cache_in(Box::new(self.clone()));
        net.run_until(Micros::from_secs(5), |net| {
            net.client(player).home().is_some()
        });
        player
    }
}

/// The bytes of all frames that a player has sent and received.
fn traffic(net: &Net, player: usize) -> usize {
    let received = net.received(player);
    received.traffic.len() - received.datagram_bytes as usize + net.client(player).frame_bytes_sent
}

fn leave(net: &mut Net, player: usize) {
    command(net, player, SessionCommand::Leave);
    net.run(SOON);
}

/// Spawns 200 nodes from the counter `first`. With a position, they are one unit.
fn build(net: &mut Net, player: usize, first: u32, x: Option<f32>) -> Vec<NodeId> {
    let top = net.own(player, first);
    let mut all = Vec::new();
    for counter in first..first + 200 {
        let is_unit = x.is_some() && counter == first;
        let (node, mut spawn) = spawn(
            net,
            player,
            counter,
            if is_unit {
                TEN_METERS
            } else {
                Visibility::OPEN
            },
        );
        spawn.parent = under(if counter == first { NodeId::ROOT } else { top });
        spawn.properties[0].value = text("a value of moderate size, like a transform");
        all.push(Mutation::Spawn(spawn));
        all.extend(x.filter(|_| is_unit).map(|x| at(node, x)));
    }
    all.chunks(101)
        .for_each(|part| act(net, player, part.to_vec()));
    (first..first + 200)
        .map(|counter| net.own(player, counter))
        .collect()
}

fn hall(name: &str) -> RoomRequest {
    RoomRequest::JoinOrCreate(Box::new(RoomOptions {
        name: name.to_owned(),
        is_public: true,
        is_persistent: true,
        ..RoomOptions::default()
    }))
}

#[test]
fn a_room_returns_with_its_units_however_it_is_chosen() {
    let (mut net, device) = (Net::new(3), Device::default());
    net.are_players_local = true;
    let ann = Device::default().join(&mut net, hall("hall"), 0.0);
    let open = build(&mut net, ann, 1, None);
    let [near, far] =
        [(201, 0.0), (401, 100.0)].map(|(first, x)| build(&mut net, ann, first, Some(x))[0]);
    let ben = device.join(&mut net, hall("hall"), 0.0);
    let first = traffic(&net, ben);
    leave(&mut net, ben);
    let code = net.client(ben).welcome().room.as_ref().unwrap().code;
    let quick = RoomRequest::QuickMatch {
        filter: Box::default(),
        options: Box::default(),
    };
    for (number, room) in (0..).zip([
        hall("hall"),
        RoomRequest::Code {
            code,
            password: Default::default(),
        },
        quick,
    ]) {
        act(&mut net, ann, [set(open[3], CONFIRMED, Value::Int(number))]);
        let ben = device.join(&mut net, room, 0.0);
        let (again, world) = (traffic(&net, ben), net.client(ben).world());
        let value = world
            .node(open[3])
            .unwrap()
            .property(CONFIRMED)
            .unwrap()
            .value();
        assert_eq!((value, world.nodes().len()), (&Value::Int(number), 400));
        println!("first join: {first} bytes, return: {again} bytes");
        assert!(again < first / 15 && sees(&net, ben, near) && !sees(&net, ben, far));
        leave(&mut net, ben);
    }

    // A device that has only another room declines the sketch, instead of sending many cells.
    let cat = Device::default().join(&mut net, hall("cellar"), 0.0);
    build(&mut net, cat, 1, None);
    let ben = device.join(&mut net, hall("cellar"), 0.0);
    assert!(net.client(ben).frame_bytes_sent < 500 && net.client(ben).world().nodes().len() == 200);
}

#[test]
fn a_returning_host_starts_from_all_units() {
    let (mut net, device) = (Net::stopped(1, |_| Default::default()), Device::default());
    net.config.host_rights = true;
    net.start_all();
    net.wait_for_leader();
    let ann = device.join(&mut net, RoomRequest::Default, 0.0);
    for part in build(&mut net, ann, 1, Some(100.0)).chunks(100) {
        act(
            &mut net,
            ann,
            part.iter().map(|node| give(*node, PlayerId::SERVER)),
        );
    }
    leave(&mut net, ann);
    let ann = device.join(&mut net, RoomRequest::Default, 0.0);
    assert!(traffic(&net, ann) < 2_000 && net.client(ann).world().nodes().len() == 200);
}

#[test]
fn a_join_shows_no_stale_value_although_patches_miss_half_of_the_differences() {
    let (mut net, device) = (Net::stopped(1, |_| Default::default()), Device::default());
    net.config.epsilon = Epsilon::new(0.5).unwrap();
    net.start_all();
    net.wait_for_leader();
    let ann = Device::default().join(&mut net, RoomRequest::Default, 0.0);
    let nodes = build(&mut net, ann, 1, None);
    let ben = device.join(&mut net, RoomRequest::Default, 0.0);
    leave(&mut net, ben);
    act(
        &mut net,
        ann,
        nodes[..10]
            .iter()
            .map(|node| set(*node, CONFIRMED, text("new"))),
    );
    // Updates that arrive between the rounds are covered by the next one.
    net.propose(ann, steps([despawn(nodes[20])]));
    let ben = device.join(&mut net, RoomRequest::Default, 0.0);
    assert_eq!(
        net.client(ben).world().digest(),
        net.core(net.alive()[0]).world().digest()
    );
    assert!(net.core(net.alive()[0]).stats().counters.reconciliations > 1);
    assert_eq!(net.received(ben).welcomes.len(), 1);
}

#[test]
fn a_file_is_written_during_play_has_no_secrets_and_is_checked() {
    let (mut net, device) = (Net::new(1), Device::default());
    let ann = device.join(&mut net, RoomRequest::Default, 0.0);
    let nodes = build(&mut net, ann, 1, Some(0.0));
    for (counter, visibility, parent) in [
        (201, PRIVATE, NodeId::ROOT),
        (202, OWNER_ONLY, NodeId::ROOT),
        (203, PRIVATE, nodes[0]),
        (204, Visibility::OPEN, net.own(ann, 203)),
    ] {
        let (_, mut spawn) = spawn(&net, ann, counter, visibility);
        (spawn.parent, spawn.properties[0].value) = (under(parent), text("secret"));
        act(&mut net, ann, [Mutation::Spawn(spawn)]);
    }
    net.run(Micros::from_secs(11));
    let mut file = device.0.lock().unwrap()[&None].clone();
    let contains = |text: &str| {
        file.windows(text.len())
            .any(|window| window == text.as_bytes())
    };
    assert!(contains("moderate") && !contains("secret") && !contains("Visitor"));

    let fault = |file: &[u8], label| CachedRoom::decode(file, &label).err();
    assert_eq!(fault(&file, label(None)), None);
    let version = Game {
        version: "next".to_owned(),
        ..game()
    };
    assert_eq!(
        fault(
            &file,
            CacheLabel {
                game: version,
                ..label(None)
            }
        ),
        Some(CacheFault::Outdated)
    );
    for other in [
        label(Some(7.into())),
        CacheLabel {
            server: "other".to_owned(),
            ..label(None)
        },
    ] {
        assert_eq!(fault(&file, other), Some(CacheFault::Foreign));
    }
    file[1_000] ^= 1;
    for length in [0, 8, 500, file.len()] {
        assert_eq!(
            fault(&file[..length], label(None)),
            Some(CacheFault::Damaged)
        );
    }
}

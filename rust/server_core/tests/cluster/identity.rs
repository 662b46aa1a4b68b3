//! Tests of players who restart their game.

use synced_client::SessionConfig;
use synced_protocol::{link::CloseCode, message::DeviceKey, time::Micros, value::Value};

use crate::{
    messages::{CONFIRMED, set},
    net::{Net, client_config, server},
};

const SOON: Micros = Micros::from_millis(200);

fn on_device(name: &str, device: u8) -> SessionConfig {
    SessionConfig {
        device: Some(DeviceKey([device; 16])),
        ..client_config(name)
    }
}

#[test]
fn a_restarted_game_gets_its_player_back_in_a_full_room_and_after_a_failover() {
    let mut net = Net::stopped(3, |_| Default::default());
    net.config.players_max = 2;
    net.start_all();
    let leader = net.wait_for_leader();
    let ann = net.join_with(on_device("ann", 1), leader);
    let ben = net.join_with(on_device("ben", 2), leader);
    let cup = net.spawn(ann, 1);
    net.run(SOON);
    let id = net.client(ann).id();
    net.disconnect(ann);
    net.kill(leader);
    net.run(Micros::from_secs(1));

    let at = net.alive()[0];
    let back = net.begin_with(on_device("ann again", 1), Some(at));
    // This proposal is numbered before the client knows that it returns.
    net.propose(back, set(cup, CONFIRMED, Value::Int(1)));
    net.run(SOON);
    let welcome = net.client(back).welcome();
    assert_eq!((welcome.player, welcome.last_spawn_counter), (id, 1));
    let other = net.alive()[1];
    net.move_to(back, other);
    net.spawn(back, 2);
    net.run(SOON);
    assert_eq!(net.received(back).confirmed.len(), 2);
    let seen = net.client(ben).world();
    assert_eq!(
        (
            seen.players().len(),
            seen.player(id).unwrap().name(),
            seen.node(cup).unwrap().owner()
        ),
        (2, "ann again", id)
    );

    // The first client's resume token is void.
    net.reconnect(ann);
    net.run(Micros::from_secs(1));
    assert_eq!(
        (
            net.received(ann).closed[0],
            net.received(ann).welcomes.len()
        ),
        (CloseCode::Superseded, 1)
    );
    net.suspend(ann);
    net.assert_same_world();
}

#[test]
fn the_proposals_and_the_departure_of_a_replaced_client_do_not_affect_its_successor() {
    for delay in (0..3_000).step_by(200) {
        let mut net = Net::new(3);
        net.wait_for_leader();
        let old = net.join_with(on_device("old", 1), server(2));
        let cup = net.spawn(old, 1);
        net.run(SOON);
        let new = net.begin_with(on_device("new", 1), Some(server(3)));
        net.run(Micros(delay));
        net.propose(old, set(cup, CONFIRMED, Value::Int(1)));
        net.leave(old);
        net.run(SOON);
        net.spawn(new, 2);
        net.run(SOON);
        assert_eq!(net.received(new).confirmed.len(), 1, "{delay}");
        assert_eq!(net.client(new).world().players().len(), 1);
        net.assert_same_world();
    }
}

#[test]
fn a_client_whose_session_has_expired_does_not_displace_the_current_one() {
    let mut net = Net::new(1);
    let at = net.wait_for_leader();
    let old = net.join_with(on_device("old", 1), at);
    let identity = |net: &Net, player| {
        let client = net.client(player);
        client
            .world()
            .player(client.id())
            .unwrap()
            .identity()
            .unwrap()
    };
    net.disconnect(old);
    let grace = net.config.resume_grace;
    net.run(grace + SOON);
    let new = net.join_with(on_device("new", 1), at);
    assert_ne!(net.client(new).id(), net.client(old).id());
    assert_eq!(identity(&net, new), identity(&net, old));
    net.reconnect(old);
    net.run(Micros::from_secs(1));
    assert!(net.received(old).ended.is_some() && net.received(new).closed.is_empty());
}

#[test]
fn a_public_identity_is_no_device_key() {
    let mut net = Net::new(1);
    let leader = net.wait_for_leader();
    let ann = net.join_with(on_device("ann", 1), leader);
    let id = net.client(ann).id();
    let identity = net
        .client(ann)
        .world()
        .player(id)
        .unwrap()
        .identity()
        .unwrap();
    let config = SessionConfig {
        device: Some(DeviceKey(identity.0)),
        ..client_config("thief")
    };
    let thief = net.join_with(config, leader);
    assert_ne!(net.client(thief).id(), id);
}

//! A room's game server: its place, its ticket, its restarts and its end.

use serde_json::json;
use synced_client::{SessionConfig, event::EndReason};
use synced_protocol::{
    game_server::Ticket,
    id::{PlayerId, ServerId},
    link::CloseCode,
    message::{Refusal, TokenFault},
    room::{Password, RoomOptions, RoomRefusal, RoomRequest},
    time::Micros,
    value::Value,
};
use synced_server_core::{GameServerDemand, GameServerMode, config::GAME_SERVER_WAIT_MAX};

use super::{SECOND, by_code, cluster, create, in_room, persistent};
use crate::{
    game,
    messages::{CONFIRMED, set},
    net::Net,
    views::text,
};

const SOON: Micros = Micros::from_millis(300);

pub(super) fn cluster_with(mode: GameServerMode) -> Net {
    cluster(3, |net| {
        net.config.game_servers = vec![(game(), mode)];
        net.config.host_rights = true;
        net.config.resume_grace = SECOND;
        net.config.rooms.close_after = SECOND;
        net.config.rooms.unload_after = SECOND;
    })
}

fn holder(name: &str, ticket: Ticket) -> SessionConfig {
    SessionConfig {
        host_token: Some(ticket.key),
        ..in_room(name, ticket.room.map_or(RoomRequest::Default, by_code))
    }
}

fn demands(net: &mut Net) -> Vec<(ServerId, GameServerDemand)> {
    let mut all = Vec::new();
    for id in net.alive() {
        net.act(id, |server, now| {
            all.extend(
                server
                    .core
                    .game_server_demands(now)
                    .into_iter()
                    .map(|demand| (id, demand)),
            )
        });
    }
    all
}

/// Returns the tickets of the game servers that any server would start now.
fn missing(net: &mut Net) -> Vec<Ticket> {
    demands(net)
        .into_iter()
        .filter(|(_, demand)| demand.is_missing)
        .map(|(_, demand)| demand.ticket)
        .collect()
}

/// Opens a room, and returns its first player, its game server and the ticket.
pub(super) fn open(net: &mut Net, options: RoomOptions) -> (usize, usize, Ticket) {
    let ann = net.begin_with(in_room("ann", create(options)), net.leader());
    net.run(SECOND);
    assert_eq!(net.client(ann).home(), None);
    let [ticket] = missing(net)[..] else {
        panic!("not exactly one game server is started")
    };
    let first = net.attempt(holder("first", ticket));
    net.run_until(SOON, |net| net.client(ann).home().is_some());
    (ann, first, ticket)
}

#[test]
fn a_game_server_takes_no_slot_and_keeps_its_id_and_nodes_through_failures() {
    let mut net = cluster_with(GameServerMode::Supervised);
    let options = RoomOptions {
        players_max: 1,
        password: Password("secret".to_owned()),
        ..RoomOptions::default()
    };
    let (ann, first, ticket) = open(&mut net, options);
    let (code, host) = (net.code(ann), net.client(first).id());
    assert_eq!(net.client(first).welcome().last_seq.0, 0);
    let cup = net.spawn(first, 1);
    net.paint(first, cup, 1);
    net.run(SOON);
    assert_eq!(
        net.operate(&json!({"do": "rooms"}))["rooms"][0]["players"],
        1
    );

    let leader = net.room_leader(code).unwrap();
    net.kill(leader);
    for _ in 0..10 {
        net.run(SOON);
        assert_eq!(missing(&mut net), []);
    }
    let second = net.attempt(holder("second", ticket));
    net.run(SOON);
    assert!(net.received(first).closed.contains(&CloseCode::Superseded));
    net.paint(second, cup, 2);
    net.leave(second);
    net.run(Micros::from_secs(3));
    assert_eq!(missing(&mut net), [ticket]);
    let world = net.client(ann).world();
    assert!(
        world.game_server() == Some(host)
            && !world.is_hosted()
            && !world.acts_as_server(net.client(ann).id())
    );
    let third = net.attempt(holder("third", ticket));
    assert_eq!(
        (net.client(third).id(), net.color(third, cup)),
        (host, Value::Int(2))
    );
}

#[test]
fn a_game_server_does_not_share_the_quotas_of_its_address() {
    let mut net = cluster_with(GameServerMode::Supervised);
    net.player_address = Some([192, 0, 2, 1]);
    let (ann, first, _) = open(&mut net, RoomOptions::default());
    // This exceeds what one address may send at once.
    let is_paced = [first, ann].map(|player| {
        let cup = net.spawn(player, 1);
        // Equal texts would be sent as edits.
        let texts = ('A'..='`').map(|letter| text(&letter.to_string().repeat(16_000)));
        let write = |text| net.propose(player, set(cup, CONFIRMED, text));
        let writes: Vec<_> = texts.map(write).collect();
        net.run(SOON);
        !writes
            .iter()
            .all(|seq| net.received(player).confirmed.contains_key(seq))
    });
    assert_eq!(is_paced, [false, true]);
}

#[test]
fn a_player_joins_without_the_host_role_if_no_game_server_comes() {
    let mut net = cluster_with(GameServerMode::Supervised);
    let ann = net.begin("ann");
    net.run(GAME_SERVER_WAIT_MAX + Micros::from_secs(2));
    assert_eq!(
        (net.client(ann).id(), net.client(ann).world().host()),
        (PlayerId(2), PlayerId(1))
    );
    net.leave(ann);
    net.run(SECOND + SOON);
    assert_eq!(demands(&mut net), []);
}

#[test]
fn a_game_server_does_not_keep_its_room_open_or_loaded() {
    for (options, rooms_left) in [(RoomOptions::default(), 0), (persistent(), 1)] {
        let mut net = cluster_with(GameServerMode::Supervised);
        let (ann, first, ticket) = open(&mut net, options);
        net.leave(ann);
        net.run(SECOND - SOON);
        assert_eq!(net.received(first).ended, None);
        net.run(SOON + SOON + SOON);
        assert_eq!(
            net.received(first).ended,
            Some(EndReason::Refused(Refusal::Room(RoomRefusal::Closed)))
        );
        assert_eq!(net.holders(ticket.room.unwrap()), []);
        assert_eq!(net.stored_rooms(net.alive()[0]), rooms_left);
    }
}

#[test]
fn a_ticket_is_valid_only_unchanged_and_for_its_room() {
    let mut net = cluster_with(GameServerMode::External);
    let mut ticket_of = |request| {
        net.operate(&request)["ticket"]
            .as_str()
            .unwrap()
            .parse::<Ticket>()
            .unwrap()
    };
    let ticket = ticket_of(json!({"do": "ticket"}));
    let room =
        net.operate(&json!({"do": "create_room", "key": "0".repeat(32), "persistent": true}));
    let other_room = Ticket {
        room: room["code"].as_str().unwrap().parse().ok(),
        ..ticket
    };
    let mut forged = ticket;
    forged.key.0[23] ^= 1;
    for (name, wrong) in [("thief", other_room), ("forger", forged)] {
        assert_eq!(
            net.refusal(holder(name, wrong)),
            Refusal::Token(TokenFault::Invalid)
        );
    }
    // Whoever starts the default room's game server also stops it.
    let debugged = net.attempt(holder("debugged", ticket));
    net.run(SECOND + SECOND);
    assert_eq!(net.received(debugged).ended, None);
    assert_eq!(
        net.client(debugged).world().game_server(),
        Some(PlayerId(1))
    );
    assert_eq!(demands(&mut net), []);
}

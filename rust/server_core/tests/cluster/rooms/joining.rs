//! Creating, finding and entering rooms.

use std::collections::BTreeSet;

use synced_client::SessionConfig;
use synced_protocol::{
    message::{Game, Refusal},
    room::{Password, RoomCode, RoomFilter, RoomOptions, RoomRefusal, RoomRequest},
    time::Micros,
    value::Value,
};

use super::{SECOND, by_code, cluster, create, in_room, replicas};
use crate::{
    game,
    net::{Net, server},
};

#[test]
fn a_code_leads_to_its_room_from_every_server() {
    let mut net = cluster(5, |_| ());
    let (ann, cup) = net.open_with_cup(replicas(3));
    let (other, _) = net.open_with_cup(replicas(3));
    let default = net.join("Default");
    assert_ne!(net.code(ann), net.code(other));
    for number in 0..5 {
        let friend = net.enter(&format!("Friend {number}"), by_code(net.code(ann)));
        assert_eq!(net.color(friend, cup), Value::Int(1));
    }
    net.run(Micros::from_millis(20));
    let players = [ann, other, default].map(|player| net.client(player).world().players().len());
    assert_eq!(players, [6, 1, 1]);
    assert!(net.has_copies(ann, 3));
}

#[test]
fn creating_a_room_needs_no_timeout() {
    let mut net = cluster(5, |_| ());
    for number in 0..10 {
        let before = net.now();
        net.enter(&format!("Host {number}"), create(replicas(3)));
        // A round trip takes 0.4 ms here.
        assert!(
            net.now() - before < Micros::from_millis(20),
            "{:?}",
            net.now() - before
        );
    }
}

/// Starts players at the same instant on different servers, and returns their rooms.
fn race(net: &mut Net, count: u16, request: &RoomRequest) -> BTreeSet<RoomCode> {
    let begin = |number| {
        let config = in_room(&format!("Player {number}"), request.clone());
        net.begin_with(config, Some(server(1 + number % 3)))
    };
    let players: Vec<_> = (0..count).map(begin).collect();
    net.run_until(SECOND, |net| {
        players
            .iter()
            .all(|player| net.client(*player).home().is_some())
    });
    players.iter().map(|player| net.code(*player)).collect()
}

#[test]
fn players_who_ask_for_a_name_at_once_get_one_room() {
    let options = RoomOptions {
        name: "club".to_owned(),
        ..RoomOptions::default()
    };
    let request = RoomRequest::JoinOrCreate(Box::new(options));
    assert_eq!(race(&mut cluster(3, |_| ()), 6, &request).len(), 1);

    let mut school = cluster(3, |net| net.player_address = Some([203, 0, 113, 9]));
    assert_eq!(race(&mut school, 30, &request).len(), 1);
}

#[test]
fn quick_match_fills_a_room_before_it_creates_the_next() {
    let request = RoomRequest::QuickMatch {
        filter: Box::new(RoomFilter::default()),
        options: Box::new(RoomOptions {
            players_max: 4,
            ..RoomOptions::default()
        }),
    };
    assert_eq!(race(&mut cluster(3, |_| ()), 10, &request).len(), 3);
}

#[test]
fn each_obstacle_has_its_own_refusal() {
    let newer = Game {
        version: "2.0".to_owned(),
        ..game()
    };
    let chess = Game {
        name: "chess".to_owned(),
        ..game()
    };
    let mut net = cluster(3, |net| {
        net.config.other_games = vec![newer.clone(), chess.clone()]
    });
    let password = Password("secret".to_owned());
    let options = RoomOptions {
        players_max: 2,
        password: password.clone(),
        ..RoomOptions::default()
    };
    let ann = net.enter("Ann", create(options));
    let code = net.code(ann);
    let right = RoomRequest::Code { code, password };
    let of_game = |game: &Game| SessionConfig {
        game: game.clone(),
        ..in_room(&game.version, right.clone())
    };

    let mistyped = by_code(RoomCode::from(u32::from(code) + 1));
    assert_eq!(
        net.refusal(in_room("Typo", mistyped)),
        Refusal::Room(RoomRefusal::UnknownCode)
    );
    assert_eq!(
        net.refusal(of_game(&chess)),
        Refusal::Room(RoomRefusal::UnknownCode)
    );
    assert_eq!(
        net.refusal(of_game(&newer)),
        Refusal::Game {
            server: game(),
            client: newer
        }
    );
    assert_eq!(
        net.refusal(in_room("Eve", by_code(code))),
        Refusal::Room(RoomRefusal::WrongPassword)
    );
    net.enter("Bob", right.clone());
    assert_eq!(
        net.refusal(in_room("Cleo", right)),
        Refusal::Full { players_max: 2 }
    );
}

#[test]
fn a_server_whose_directory_lags_does_not_call_a_valid_code_unknown() {
    let mut net = cluster(3, |_| ());
    let behind = (2..=3)
        .map(server)
        .find(|id| Some(id.0) != net.stats(*id).directory_leader)
        .unwrap();
    // The new room is placed elsewhere.
    net.request(behind, r#"{"do":"drain"}"#);
    net.run(SECOND);
    net.act(behind, |server, _| server.lost_text = Some("Late news"));
    let options = RoomOptions {
        name: "Late news".to_owned(),
        ..replicas(1)
    };
    let ann = net.begin_with(in_room("Ann", create(options)), Some(server(1)));
    net.run_until(SECOND, |net| net.client(ann).home().is_some());
    let ben = net.begin_with(in_room("Ben", by_code(net.code(ann))), Some(behind));
    net.run(SECOND);
    assert_eq!(net.core(behind).stats().rooms.total, 0);
    net.act(behind, |server, _| server.lost_text = None);
    net.run_until(Micros::from_secs(4), |net| {
        net.client(ben).home().is_some() || net.received(ben).ended.is_some()
    });
    assert_eq!(net.received(ben).ended, None);

    let mistyped = by_code(RoomCode::from(u32::from(net.code(ann)) + 1));
    assert_eq!(
        net.refusal(in_room("Typo", mistyped)),
        Refusal::Room(RoomRefusal::UnknownCode)
    );
    assert_eq!(net.core(server(1)).stats().rooms.total, 1);
}

#[test]
fn an_address_cannot_guess_or_create_without_limit() {
    let mut net = cluster(1, |net| net.config.rooms.rooms_per_creator_max = 2);
    let ann = net.enter("Ann", create(RoomOptions::default()));
    net.player_address = Some([203, 0, 113, 9]);
    let guess = |number: u32| {
        let code = RoomCode::from(u32::from(net.code(ann)) + 1 + number);
        net.refusal(in_room(&format!("Guess {number}"), by_code(code)))
    };
    let refusals: Vec<_> = (0..25).map(guess).collect();
    assert_eq!(refusals[19], Refusal::Room(RoomRefusal::UnknownCode));
    assert_eq!(refusals[24], Refusal::Room(RoomRefusal::TooManyAttempts));
    // The right code must not be recognizable while the limit holds.
    assert_eq!(
        net.refusal(in_room("Lucky", by_code(net.code(ann)))),
        refusals[24]
    );

    net.enter("First", create(RoomOptions::default()));
    net.enter("Second", create(RoomOptions::default()));
    let third = in_room("Third", create(RoomOptions::default()));
    assert_eq!(net.refusal(third), Refusal::Room(RoomRefusal::TooManyRooms));
    net.player_address = Some([198, 51, 100, 1]);
    net.enter("Friend", by_code(net.code(ann)));
}

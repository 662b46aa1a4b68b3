//! Attacks from rooms of the attacker on what all rooms share: time, memory and places.

use std::time::Duration;

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_TRANSACTION_STEPS,
    link::CloseCode,
    message::{ClientMessage, DeviceKey, Hello},
    mutation::{Lane, Mutation, PropertySpec, Spawn},
    room::{Password, RoomCode, RoomOptions, RoomRequest},
    room_part::{Action, Operation, RoomPart},
    value::Value,
    voice::{FRAME_DURATION, VoiceSettings},
};
use synced_testbed::builders::{level_report, loud_speech, property, steps, under};
use tokio::time::sleep;

use super::{
    attacker::Attacker,
    ending::Ending,
    intruder::Intruder,
    world::{large, open_node},
};
use crate::{Failure, Outcome};

/// This many full transactions spawn about 20,000 nodes.
const LARGE_ROOM_TRANSACTIONS: usize = 160;
/// More than a player may return at once, and fewer than a connection may repeat its hello.
const RETURNS: u64 = 100;
const LOOKUPS_IN_FLIGHT: usize = 100;
/// This many nodes make a snapshot of 5 MB.
const SNAPSHOT_NODES: usize = 160;
const SLOW_READERS: usize = 60;
const READ_PAUSE: Duration = Duration::from_secs(1);
const FULL_ROOMS: usize = 16;
/// One byte each on the wire, and half a megabyte together in memory.
const NULLS: usize = 6_000;
const CROWD: usize = 5;

/// Joins a large room many times, with views that cannot be shared, and hardly reads.
pub(super) async fn join_slowly(attacker: &Attacker) -> Outcome<Ending> {
    let (mut owner, code) = enter(attacker, "slow", create()).await?;
    spawn_hidden(&mut owner, Vec::new()).await?;
    for _ in attacker.rounds(8).take(SNAPSHOT_NODES) {
        let spawn = open_node(
            owner.new_node(),
            PlayerId::SERVER,
            vec![large("a"), large("b")],
        );
        owner.request(Mutation::Spawn(spawn)).await?;
    }
    let mut readers = Vec::new();
    for _ in attacker.rounds(4).take(SLOW_READERS) {
        let answer = attacker.ask(hello(attacker, "slow", by_code(code))).await?;
        let (mut raw, _) = answer.map_err(Failure::new)?;
        raw.read_slowly(READ_PAUSE);
        readers.push(raw);
    }
    for _ in attacker.rounds(0) {
        sleep(READ_PAUSE).await;
    }
    Ok(Ending::Completed)
}

/// Walks between two levels of a large room. Each report makes the server look at every node.
pub(super) async fn report_levels(attacker: &Attacker) -> Outcome<Ending> {
    let (mut owner, _) = enter(attacker, "levels", create()).await?;
    let (hidden, mut ending) = spawn_hidden(&mut owner, Vec::new()).await?;
    spawn_many(attacker, &mut owner, hidden).await?;
    for _ in attacker.rounds(1) {
        owner.propose(level_report("A")).await?;
        ending = owner.request(level_report("B")).await?;
    }
    Ok(ending)
}

/// Repeats a hello with a device key, each of which makes the server look at every node.
pub(super) async fn return_often(attacker: &Attacker) -> Outcome<Ending> {
    let (mut owner, code) = enter(attacker, "back", create()).await?;
    let (hidden, mut ending) = spawn_hidden(&mut owner, Vec::new()).await?;
    spawn_many(attacker, &mut owner, hidden).await?;
    for round in attacker.rounds(1) {
        let mut raw = attacker.connect().await?;
        raw.send_first(&ClientMessage::Watch { room: Some(code) })
            .await?;
        raw.listen(drop);
        for number in attacker.rounds(RETURNS) {
            let again = Hello {
                device: Some(DeviceKey([round as u8; 16])),
                ..hello(attacker, &number.to_string(), by_code(code))
            };
            if raw.send(&ClientMessage::Hello(again)).await.is_err() {
                break;
            }
        }
        ending = raw.ending_or(CloseCode::Flooding).await?;
    }
    Ok(ending)
}

/// Sends small transactions that each look for one name among many siblings.
pub(super) async fn look_up_paths(attacker: &Attacker) -> Outcome<Ending> {
    let (mut owner, code) = enter(attacker, "paths", create()).await?;
    spawn_many(attacker, &mut owner, NodeId::ROOT).await?;
    let path = "Needle".to_owned();
    let needle = Spawn {
        name: path.clone(),
        ..open_node(owner.new_node(), PlayerId::SERVER, Vec::new())
    };
    let mut ending = owner.request(Mutation::Spawn(needle)).await?;
    let action = Action::RequireExists;
    let lookup = Mutation::InRoom(Box::new(RoomPart {
        room: code.to_string(),
        operations: vec![Operation { path, action }; 10],
        ..RoomPart::default()
    }));
    for _ in attacker.rounds(1) {
        for _ in 1..LOOKUPS_IN_FLIGHT {
            owner.propose(lookup.clone()).await?;
        }
        ending = owner.request(lookup.clone()).await?;
    }
    Ok(ending)
}

/// More players than a listener has slots claim the highest loudness.
pub(super) async fn shout(attacker: &Attacker) -> Outcome<Ending> {
    let (mut crowd, _) = gather(attacker, "loud", create()).await?;
    for speaker in &mut crowd {
        speaker
            .raw()
            .send(&ClientMessage::Voice(VoiceSettings::default()))
            .await?;
    }
    for sequence in attacker.rounds(10) {
        let datagram = loud_speech(sequence as u16, None);
        for speaker in &mut crowd {
            speaker.raw().datagram(&datagram)?;
        }
        sleep(Duration::from_micros(FRAME_DURATION.0)).await;
    }
    Ok(Ending::Completed)
}

/// Crowds a large public room. Fails if that draws in a quick match for a small one.
pub(super) async fn bait_quick_matches(attacker: &Attacker) -> Outcome<Ending> {
    let public = RoomOptions {
        is_public: true,
        ..RoomOptions::default()
    };
    let (_crowd, bait) = gather(attacker, "bait", RoomRequest::Create(Box::new(public))).await?;
    let for_four = RoomRequest::QuickMatch {
        filter: Box::default(),
        options: Box::new(RoomOptions {
            players_max: 4,
            ..RoomOptions::default()
        }),
    };
    if enter(attacker, "bait", for_four).await?.1 == bait {
        return Err(Failure::new("the quick match has ended in the bait"));
    }
    Ok(Ending::Completed)
}

/// Fills rooms in turn, each of which stays far below its own quota.
pub(super) async fn fill_many(attacker: &Attacker) -> Outcome<Ending> {
    let mut owners = Vec::new();
    for _ in 0..FULL_ROOMS {
        owners.push(enter(attacker, "fills", create()).await?.0);
    }
    let nulls = property("a", Lane::Confirmed, Value::Array(vec![Value::Nil; NULLS]));
    let mut ending = Ending::Completed;
    for _ in attacker.rounds(10) {
        for owner in &mut owners {
            (_, ending) = spawn_hidden(owner, vec![nulls.clone()]).await?;
        }
    }
    Ok(ending)
}

/// Tries new names, and after each the first one, which must not stay recognizable as right.
pub(super) async fn guess_names(attacker: &Attacker) -> Outcome<Ending> {
    let ask = |number: u64| {
        let options = RoomOptions {
            name: format!("family {number}"),
            ..RoomOptions::default()
        };
        attacker.ask(hello(
            attacker,
            "guess",
            RoomRequest::JoinOrCreate(Box::new(options)),
        ))
    };
    for number in attacker.rounds(60) {
        drop(ask(number).await?);
        if let Err(refusal) = ask(0).await? {
            return Ok(Ending::Refused(refusal));
        }
    }
    Ok(Ending::Completed)
}

pub(super) fn create() -> RoomRequest {
    RoomRequest::Create(Box::default())
}

pub(super) fn by_code(code: RoomCode) -> RoomRequest {
    RoomRequest::Code {
        code,
        password: Password::default(),
    }
}

/// A hello with a new join key, because a known one would lead to the room that it has created.
pub(super) fn hello(attacker: &Attacker, name: &str, room: RoomRequest) -> Hello {
    let [.., host] = attacker.dialer().address().octets();
    Hello {
        room,
        ..attacker.hello(&format!("{name} {host} {}", attacker.connections()))
    }
}

pub(super) async fn enter(
    attacker: &Attacker,
    name: &str,
    room: RoomRequest,
) -> Outcome<(Intruder, RoomCode)> {
    enter_with(attacker, hello(attacker, name, room)).await
}

pub(super) async fn enter_with(attacker: &Attacker, hello: Hello) -> Outcome<(Intruder, RoomCode)> {
    let (raw, welcome) = attacker.ask(hello).await?.map_err(Failure::new)?;
    let code = welcome
        .room
        .as_ref()
        .ok_or_else(|| Failure::new("the room has no code"))?
        .code;
    Ok((Intruder::new(raw, welcome), code))
}

async fn gather(
    attacker: &Attacker,
    name: &str,
    room: RoomRequest,
) -> Outcome<(Vec<Intruder>, RoomCode)> {
    let (first, code) = enter(attacker, name, room).await?;
    let mut crowd = vec![first];
    while crowd.len() < CROWD {
        crowd.push(enter(attacker, name, by_code(code)).await?.0);
    }
    Ok((crowd, code))
}

async fn spawn_hidden(
    owner: &mut Intruder,
    properties: Vec<PropertySpec>,
) -> Outcome<(NodeId, Ending)> {
    let mut spawn = open_node(owner.new_node(), owner.player(), properties);
    spawn.policy.visibility.is_public = false;
    Ok((spawn.node, owner.request(Mutation::Spawn(spawn)).await?))
}

async fn spawn_many(attacker: &Attacker, owner: &mut Intruder, parent: NodeId) -> Outcome {
    for _ in attacker.rounds(4).take(LARGE_ROOM_TRANSACTIONS) {
        let child = |_| {
            Mutation::Spawn(Spawn {
                parent: under(parent),
                ..open_node(owner.new_node(), PlayerId::SERVER, Vec::new())
            })
        };
        let children = steps((0..MAX_TRANSACTION_STEPS).map(child));
        owner.request(children).await?;
    }
    Ok(())
}

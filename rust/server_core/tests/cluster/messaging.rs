//! Messages between players, with the real client.

use bytes::Bytes;
use synced_client::{OutgoingMessage, SessionConfig, command::SessionCommand};
use synced_protocol::{
    limits::MAX_UNRELIABLE_MESSAGE_BYTES,
    link::CloseCode,
    message::DeviceKey,
    messaging::{
        Address, Channel, Chunk, Delivery, Fragment, PacketWriter, Recipients, Service,
        UnreliableChunk,
    },
    room::RoomRequest,
    time::Micros,
    value::Value,
};
use synced_testbed::NetworkConditions;

use crate::{
    messages::{CONFIRMED, set},
    net::{Net, client_config, server},
};

const SOON: Micros = Micros::from_millis(100);
/// A round trip of 80 ms to the server, with 5% loss on each leg.
const POOR: NetworkConditions = NetworkConditions {
    loss_ppm: 50_000,
    delay: Micros::from_millis(38),
    jitter: Micros::from_millis(4),
    ..NetworkConditions::CALM
};

const fn channel(number: u8) -> Channel {
    Channel {
        service: Service::Script,
        number,
    }
}

/// Returns bytes in which every misplaced chunk shows.
fn content(seed: usize, length: usize) -> Bytes {
    (0..length)
        .map(|index| (seed + index + index / 251) as u8)
        .collect()
}

fn send(
    net: &mut Net,
    from: usize,
    to: Recipients,
    (number, delivery): (u8, Delivery),
    bytes: Bytes,
) {
    let message = OutgoingMessage {
        to,
        channel: channel(number),
        delivery,
        bytes,
    };
    net.act_as_client(from, |player, now| {
        player.command(now, SessionCommand::Send(message))
    });
}

fn received(net: &Net, player: usize, number: u8) -> Vec<Bytes> {
    let messages = net
        .received(player)
        .messages
        .iter()
        .map(|(_, message)| message);
    messages
        .filter(|message| message.channel.number == number)
        .map(|message| message.bytes.clone())
        .collect()
}

/// Returns a cluster with one player on each of three servers.
fn three_players() -> (Net, [usize; 3]) {
    let mut net = Net::new(3);
    net.wait_for_leader();
    let players =
        [("Ann", 1), ("Bob", 2), ("Cy", 3)].map(|(name, at)| net.join_at(name, server(at)));
    net.run(SOON);
    (net, players)
}

#[test]
fn messages_reach_only_their_recipients_in_the_order_sent() {
    let (mut net, [ann, bob, cy]) = three_players();
    let [ann_id, bob_id] = [ann, bob].map(|player| net.client(player).id());
    let kinds = [
        (0, Delivery::Reliable),
        (1, Delivery::Unreliable),
        (0, Delivery::UnreliableOrdered),
        (2, Delivery::Reliable),
    ];
    let mut expected = Vec::new();
    for to in [
        Recipients::Others,
        Recipients::One(bob_id),
        Recipients::Listed(vec![bob_id, ann_id, bob_id]),
    ] {
        for (kind, length) in kinds.into_iter().zip([0, 3_000, 1_024, 1_025]) {
            let bytes = content(expected.len(), length);
            expected.push((ann_id, channel(kind.0), kind.1, bytes.clone()));
            send(&mut net, ann, to.clone(), kind, bytes);
        }
    }
    net.run(SOON);
    for (player, count) in [(ann, 0), (bob, 12), (cy, 4)] {
        let messages = net.received(player).messages.iter();
        let got: Vec<_> = messages
            .map(|(_, message)| {
                (
                    message.from,
                    message.channel,
                    message.delivery,
                    message.bytes.clone(),
                )
            })
            .collect();
        assert!(
            got == expected[..count],
            "player {player} has {} messages",
            got.len()
        );
    }
}

#[test]
fn an_unreliable_message_of_any_size_crosses_a_network_without_loss() {
    let (mut net, [ann, bob, cy]) = three_players();
    for (number, length) in (0..).zip([32 << 10, 33 << 10, MAX_UNRELIABLE_MESSAGE_BYTES]) {
        let (kind, bytes) = ((number, Delivery::Unreliable), content(0, length));
        send(&mut net, bob, Recipients::Others, kind, bytes.clone());
        net.run(Micros::from_secs(1));
        for player in [ann, cy] {
            assert!(received(&net, player, number) == [&bytes], "{length} bytes");
        }
    }
}

#[test]
fn reliable_messages_survive_loss_and_the_death_of_either_players_server() {
    for victim in 1..=3 {
        let (mut net, [ann, bob, _]) = three_players();
        *net.client_conditions_mut() = NetworkConditions {
            duplication_ppm: 10_000,
            reordering_ppm: 20_000,
            ..POOR
        };
        let (to, large) = (Recipients::One(net.client(bob).id()), content(7, 1 << 20));
        send(
            &mut net,
            ann,
            to.clone(),
            (1, Delivery::Reliable),
            large.clone(),
        );
        let small: Vec<_> = (0..300)
            .map(|number| content(number, number % 40 + 1))
            .collect();
        for (number, bytes) in small.iter().enumerate() {
            send(
                &mut net,
                ann,
                to.clone(),
                (0, Delivery::Reliable),
                bytes.clone(),
            );
            send(
                &mut net,
                ann,
                to.clone(),
                (2, Delivery::UnreliableOrdered),
                number.to_be_bytes().to_vec().into(),
            );
            net.run(Micros::from_millis(10));
            if number == 50 {
                assert!(
                    received(&net, bob, 1).is_empty() && !received(&net, bob, 0).is_empty(),
                    "channels are independent"
                );
                net.kill(server(victim));
            }
        }
        net.run(Micros::from_secs(6));
        assert!(received(&net, bob, 0) == small, "server {victim}");
        assert!(received(&net, bob, 1) == [large], "server {victim}");
        let ordered = received(&net, bob, 2);
        assert!(
            ordered.len() > 100 && ordered.is_sorted_by(|a, b| a < b),
            "{}",
            ordered.len()
        );
    }
}

#[test]
fn a_megabyte_crosses_a_poor_network_in_seconds_and_delays_no_commit() {
    let (mut net, [ann, bob, _]) = three_players();
    let cup = net.spawn(ann, 1);
    net.run(SOON);
    *net.client_conditions_mut() = POOR;
    let (to, before) = (
        Recipients::One(net.client(bob).id()),
        net.received(bob).datagram_bytes,
    );
    send(
        &mut net,
        ann,
        to,
        (0, Delivery::Reliable),
        content(0, 1 << 20),
    );
    let seq = net.propose(ann, set(cup, CONFIRMED, Value::Int(1)));
    net.run_until(Micros::from_secs(1), |net| {
        net.received(ann).confirmed.contains_key(&seq)
    });
    assert!(net.received(bob).messages.is_empty());
    net.run_until(Micros::from_secs(4), |net| {
        !net.received(bob).messages.is_empty()
    });
    let bytes = net.received(bob).datagram_bytes - before;
    assert!(bytes < 1_200_000, "{bytes} bytes arrived");
}

#[test]
fn a_returning_player_starts_afresh_in_both_directions() {
    let (mut net, [ann, ..]) = three_players();
    let config = SessionConfig {
        device: Some(DeviceKey([1; 16])),
        ..client_config("Di")
    };
    let mut di = net.join_with(config.clone(), server(2));
    for round in 0..2 {
        net.run(SOON);
        send(
            &mut net,
            ann,
            Recipients::Others,
            (round, Delivery::Reliable),
            content(1, 9),
        );
        send(
            &mut net,
            di,
            Recipients::Others,
            (round, Delivery::Reliable),
            content(2, 9),
        );
        send(
            &mut net,
            di,
            Recipients::Others,
            (9, Delivery::UnreliableOrdered),
            content(3, 9),
        );
        net.run(SOON);
        assert_eq!(net.received(di).messages.len(), 1);
        assert_eq!(received(&net, ann, round), [content(2, 9)]);
        net.disconnect(di);
        send(
            &mut net,
            ann,
            Recipients::Others,
            (8, Delivery::Reliable),
            content(4, 9),
        );
        di = net.join_with(
            SessionConfig {
                player_name: format!("Di {round}"),
                ..config.clone()
            },
            server(2),
        );
    }
    assert_eq!(received(&net, ann, 9).len(), 2);
}

#[test]
fn a_leaving_player_first_delivers_its_reliable_messages() {
    let (mut net, [ann, bob, _]) = three_players();
    send(
        &mut net,
        ann,
        Recipients::Others,
        (0, Delivery::Reliable),
        content(0, 100_000),
    );
    net.act_as_client(ann, |player, now| {
        player.command(now, SessionCommand::Leave)
    });
    net.run(Micros::from_millis(250));
    assert_eq!(received(&net, bob, 0).len(), 1);
    assert_eq!(net.client(bob).world().players().len(), 2);
}

fn raw_broadcast(net: &Net, sender: usize) -> Vec<u8> {
    let chunk = UnreliableChunk {
        channel: channel(0),
        is_ordered: false,
        fragment: Fragment::default(),
        bytes: &[0; 1_000],
    };
    let mut writer = PacketWriter::default();
    writer.add(
        net.client(sender).id(),
        Address::new(&[]),
        &Chunk::Unreliable(chunk),
    );
    writer.finish().unwrap().into()
}

#[test]
fn a_player_can_neither_forge_a_sender_nor_flood() {
    let (mut net, [ann, bob, cy]) = three_players();
    net.send_datagram(bob, raw_broadcast(&net, ann));
    net.run(SOON);
    assert_eq!(net.received(bob).closed, [CloseCode::Malformed]);
    assert!(net.received(cy).messages.is_empty());

    for _ in 0..2_000 {
        net.send_datagram(cy, raw_broadcast(&net, cy));
    }
    net.run(SOON);
    assert_eq!(net.received(cy).closed.first(), Some(&CloseCode::Flooding));
    assert!((1..200).contains(&net.received(ann).messages.len()));
}

#[test]
fn a_message_does_not_leave_its_room() {
    let (mut net, [ann, bob, _]) = three_players();
    let room = RoomRequest::Create(Box::default());
    let stranger = net.begin_with(
        SessionConfig {
            room,
            ..client_config("Eve")
        },
        Some(server(2)),
    );
    net.run(Micros::from_secs(1));
    assert_eq!(net.client(stranger).world().players().len(), 1);
    let to = Recipients::One(net.client(bob).id());
    for from in [stranger, ann] {
        send(
            &mut net,
            from,
            to.clone(),
            (0, Delivery::Unreliable),
            content(from, 9),
        );
        send(
            &mut net,
            from,
            Recipients::Others,
            (0, Delivery::Unreliable),
            content(from, 9),
        );
    }
    net.run(SOON);
    assert_eq!(received(&net, bob, 0), [content(ann, 9), content(ann, 9)]);
    assert!(net.received(stranger).messages.is_empty());
}

//! Tests of hostile senders and receivers. The cluster tests cover loss and failover.

use proptest::prelude::*;
use synced_protocol::{
    id::LogIndex,
    limits::MAX_MESSAGE_BYTES,
    live::Datagram,
    message::{Change, LogEntry, NetworkHash, PlayerEntry},
    messaging::{CHUNK_BYTES, Channel, PacketWriter, ReliableChunk, Service},
};
use synced_world::World;

use super::*;
use crate::limits::{MESSAGES_UNREAD_BYTES_MAX, MESSAGES_UNSENT_BYTES_MAX};

const OWN: PlayerId = PlayerId(1);
const OTHER: PlayerId = PlayerId(2);

const fn channel(number: u8) -> Channel {
    Channel {
        service: Service::Script,
        number,
    }
}

fn two_players() -> World {
    let mut world = World::new();
    for id in [OWN, OTHER] {
        let player = PlayerEntry {
            player: id,
            ..PlayerEntry::default()
        };
        let change = Change::PlayerJoined {
            player,
            key_hash: Default::default(),
            network: NetworkHash::UNKNOWN,
            admission: None,
        };
        let entry = LogEntry::new(Default::default(), change);
        _ = world
            .apply(LogIndex(id.0.into()), &entry, &mut Vec::new())
            .unwrap();
    }
    world
}

/// A player who sends full chunks in order, one per millisecond.
struct Flood {
    world: World,
    messenger: Messenger,
    sent: u64,
}

impl Flood {
    fn new() -> Self {
        Self {
            world: two_players(),
            messenger: Messenger::default(),
            sent: 0,
        }
    }

    fn send(&mut self, number: u8, has_more: bool) {
        self.send_after(0, number, has_more);
    }

    fn send_after(&mut self, after: u16, number: u8, has_more: bool) {
        let bytes = &[0; CHUNK_BYTES][..];
        let chunk = ReliableChunk {
            epoch: 0,
            number: self.sent as u16,
            after,
            channel: channel(number),
            has_more,
            bytes,
        };
        let mut writer = PacketWriter::default();
        writer.add(OTHER, Address::new(&[OWN]), &Chunk::Reliable(chunk));
        let datagram = writer.finish().unwrap();
        let Ok(Datagram::Messages(packets)) = Datagram::decode(&datagram) else {
            unreachable!()
        };
        let (now, roster) = (
            Micros::from_millis(self.sent),
            Roster {
                own: OWN,
                world: &self.world,
            },
        );
        self.messenger
            .receive(now, roster, OTHER, packets.iter().next().unwrap().chunks)
            .unwrap();
        self.sent += 1;
    }
}

#[test]
fn an_oversized_message_is_dropped_and_the_next_one_arrives() {
    let mut flood = Flood::new();
    for (chunks, expected) in [
        (4_096, Some(MAX_MESSAGE_BYTES)),
        (4_097, None),
        (1, Some(CHUNK_BYTES)),
    ] {
        (1..=chunks).for_each(|index| flood.send(0, index < chunks));
        assert_eq!(
            flood
                .messenger
                .pop_received()
                .map(|message| message.bytes.len()),
            expected
        );
        assert_eq!(
            flood.messenger.pop_dropped(),
            expected.is_none().then_some(OTHER)
        );
    }
}

#[test]
fn incomplete_messages_stay_within_their_memory() {
    let mut flood = Flood::new();
    for index in 0..70_000 {
        flood.send((index / 3_000) as u8, true);
        assert!(flood.messenger.memory_bytes <= MESSAGES_INCOMPLETE_BYTES_MAX);
    }
    assert_eq!(flood.messenger.pop_dropped(), Some(OTHER));
}

#[test]
fn a_game_that_does_not_read_stops_the_acceptance_of_messages() {
    let mut flood = Flood::new();
    (0..20_000).for_each(|_| flood.send(0, false));
    let unread = std::iter::from_fn(|| flood.messenger.pop_received()).count();
    assert!(
        (5_000..MESSAGES_UNREAD_BYTES_MAX / CHUNK_BYTES).contains(&unread),
        "{unread}"
    );
}

#[test]
fn a_flood_neither_blocks_nor_delays_the_messages_of_another_player() {
    let (mut flood, quiet) = (Flood::new(), PlayerId(3));
    (0..20_000).for_each(|_| flood.send(0, false));
    let inbox = &mut flood.messenger.inbox;
    assert!(inbox.is_full_for(OTHER) && !inbox.is_full_for(quiet));
    inbox.push(
        quiet,
        channel(0),
        Delivery::Reliable,
        inbox::Content::Borrowed(&[]),
    );
    assert_eq!(
        [(); 3].map(|()| inbox.pop().unwrap().from),
        [OTHER, quiet, OTHER]
    );
}

#[test]
fn one_chunk_cannot_complete_the_messages_of_other_channels() {
    let mut flood = Flood::new();
    (1..=8).for_each(|number| flood.send(number, true));
    let missing = flood.sent;
    flood.sent += 1;
    (1..=8).for_each(|number| flood.send_after(1, number, false));
    flood.sent = missing;
    flood.send(0, false);
    assert_eq!(
        std::iter::from_fn(|| flood.messenger.pop_received()).count(),
        1
    );
}

#[test]
fn the_messages_for_a_silent_player_are_dropped_at_the_limit() {
    let (world, mut messenger) = (two_players(), Messenger::default());
    let bytes = Bytes::from(vec![0; MAX_MESSAGE_BYTES]);
    for count in 1..=5 {
        let message = OutgoingMessage {
            to: Recipients::Others,
            channel: channel(0),
            delivery: Delivery::Reliable,
            bytes: bytes.clone(),
        };
        messenger.send(
            Micros::ZERO,
            Roster {
                own: OWN,
                world: &world,
            },
            true,
            message,
        );
        assert_eq!(
            messenger.pop_dropped().is_some(),
            count * MAX_MESSAGE_BYTES > MESSAGES_UNSENT_BYTES_MAX
        );
    }
}

#[test]
fn acknowledgements_keep_to_the_rate_of_a_slow_uplink() {
    let (mut flood, mut bytes) = (Flood::new(), 0);
    flood.messenger.limit_rate(Micros::ZERO, Some(4_000));
    while flood.sent < 10_000 {
        // The first chunk is missing, so each acknowledgement is urgent and long.
        flood.sent += u64::from(flood.sent == 0);
        flood.send(0, false);
        let roster = Roster {
            own: OWN,
            world: &flood.world,
        };
        flood
            .messenger
            .poll(Micros::from_millis(flood.sent), roster, |datagram| {
                bytes += datagram.len()
            });
    }
    assert!((30_000..90_000).contains(&bytes), "{bytes}");
}

proptest! {
    /// Small bytes make valid chunks, numbers within the window and the right epoch likely.
    #[test]
    fn no_packets_cause_a_panic(
        packets in prop::collection::vec(
            prop::collection::vec(
                prop_oneof![6 => Just(0_u8), 5 => 0..4_u8, 1 => 64..68_u8, 1 => any::<u8>()],
                0..24,
            ),
            0..200,
        )
    ) {
        let (world, mut messenger) = (two_players(), Messenger::default());
        let roster = Roster { own: OWN, world: &world };
        for (index, packet) in packets.iter().enumerate() {
            let now = Micros::from_millis(20 * index as u64);
            let message = OutgoingMessage {
                to: Recipients::Others,
                channel: channel(0),
                delivery: Delivery::Reliable,
                bytes: Bytes::new(),
            };
            messenger.send(now, roster, true, message);
            _ = messenger.receive(now, roster, OTHER, packet);
            messenger.poll(now, roster, drop);
            prop_assert!(messenger.poll_deadline().is_none_or(|due| due > now));
        }
    }
}

//! Replays the bytes that the clients and the server of each supported protocol version have
//! exchanged. Each line of a transcript is `MILLISECOND PLAYER up|down frame|datagram BYTES`.

use std::{collections::BTreeSet, fs, sync::Arc};

use bytes::Bytes;
use rtrb::{Producer, RingBuffer};
use synced_client::{
    Session,
    command::SessionCommand,
    event::SessionEvent,
    feed::TrackerFeed,
    voice::{Spoken, VoicePort, voice_channel},
};
use synced_harness::{bot::Bot, golden};
use synced_protocol::{
    control::{self, FirstFrame, Negotiation},
    hexadecimal,
    id::{ClientSeq, PlayerId},
    input::InputFrame,
    link::{ConnectionId, Event, Logic, Output},
    message::{ClientMessage, JoinKey, ServerMessage},
    time::Micros,
    value::Value,
    versions::{Offer, PROTOCOL_VERSION},
    voice::{Frame, Payload, Scope, Source},
};
use synced_server_core::{Server, ServerConfig};

use crate::scene::{self, GAME, HEIGHT};

const ACTOR: usize = 0;
const WATCHER: usize = 1;
/// The watcher joins after the first transaction, so it gets a snapshot and updates.
const JOINS_AT_MS: [u64; 2] = [0, 150];
const END_MS: u64 = 800;
/// The only connection of each client.
const CONNECTION: ConnectionId = ConnectionId(1);

#[derive(Clone)]
struct Packet {
    at_ms: u64,
    player: usize,
    is_up: bool,
    is_frame: bool,
    bytes: Bytes,
}

impl Packet {
    fn parse(line: &str) -> Self {
        let words: Vec<_> = line.split(' ').collect();
        Self {
            at_ms: words[0].parse().unwrap(),
            player: words[1].parse().unwrap(),
            is_up: words[2] == "up",
            is_frame: words[3] == "frame",
            bytes: hexadecimal::decode(words[4]).unwrap().into(),
        }
    }

    fn line(&self) -> String {
        let direction = if self.is_up { "up" } else { "down" };
        let lane = if self.is_frame { "frame" } else { "datagram" };
        format!(
            "{} {} {direction} {lane} {}\n",
            self.at_ms,
            self.player,
            hexadecimal::encode(&self.bytes)
        )
    }

    /// `sender` is a player, or `None` for the server.
    fn of(output: Output, at_ms: u64, sender: Option<usize>) -> Option<Self> {
        assert!(
            !matches!(output, Output::Close { .. }),
            "{output:?} at {at_ms} ms"
        );
        let is_frame = matches!(output, Output::Frame { .. });
        let (Output::Frame { connection, bytes } | Output::Datagram { connection, bytes }) = output
        else {
            return None;
        };
        Some(Self {
            at_ms,
            player: sender.unwrap_or(connection.0 as usize),
            is_up: sender.is_some(),
            is_frame,
            bytes,
        })
    }

    fn event(&self, connection: ConnectionId) -> Event {
        let bytes = self.bytes.clone();
        if self.is_frame {
            Event::Frame { connection, bytes }
        } else {
            Event::Datagram { connection, bytes }
        }
    }
}

fn connected(connection: ConnectionId) -> Event {
    Event::Connected {
        connection,
        remote: ([127, 0, 0, 1], 1).into(),
    }
}

fn time(millisecond: u64) -> Micros {
    Micros::from_secs(10) + Micros::from_millis(millisecond)
}

struct Game {
    session: Session,
    voice: VoicePort,
    hand: Option<Producer<InputFrame>>,
    noticed: BTreeSet<&'static str>,
}

impl Game {
    fn new(player: usize) -> Self {
        let config = Bot::config(GAME.0, GAME.1, ["Ann", "Ben"][player]);
        let (mut session, now) = (
            Session::new(config, JoinKey([player as u8; 16]), 0),
            time(JOINS_AT_MS[player]),
        );
        let (voice, feed) = voice_channel(Arc::new(|| {}));
        session.handle(now, Event::Woken);
        session.command(now, SessionCommand::AttachVoice(feed));
        session.command(now, SessionCommand::SetVoice(Box::default()));
        session.handle(now, connected(CONNECTION));
        Self {
            session,
            voice,
            hand: None,
            noticed: BTreeSet::new(),
        }
    }

    /// Proposes the scene's transactions, and then moves, streams and speaks.
    fn act(&mut self, at_ms: u64) {
        let (now, [node, chest, ..]) = (time(at_ms), scene::nodes(PlayerId(1)));
        let command = match at_ms {
            100 | 200 | 300 | 400 => {
                let transaction =
                    scene::transactions(PlayerId(1))[at_ms as usize / 100 - 1].clone();
                SessionCommand::Propose {
                    seq: ClientSeq(at_ms / 100),
                    transaction: Box::new(transaction),
                }
            }
            500 => {
                let (hand, samples) = RingBuffer::new(128);
                self.hand = Some(hand);
                SessionCommand::AttachTracker {
                    node,
                    feed: TrackerFeed::new(samples),
                }
            }
            520 => SessionCommand::SetLive {
                node: chest,
                property: HEIGHT,
                at: now,
                mark: Default::default(),
                value: Value::Int(3),
            },
            _ => SessionCommand::EndFrame,
        };
        self.session.command(now, command);
        if let Some(hand) = self.hand.as_mut().filter(|_| at_ms < 600) {
            hand.push(InputFrame {
                sampled_at: now,
                position: [at_ms as f32 / 1_000.0, 1.0, 0.0].into(),
                ..InputFrame::default()
            })
            .unwrap();
        }
        if at_ms > 600 && at_ms.is_multiple_of(20) {
            let frame = Frame {
                sequence: (at_ms / 20) as u16,
                time: now,
                loudness: 100,
                is_last: false,
                payload: Payload::new(b"hello").unwrap(),
            };
            self.voice.speak(Spoken {
                scope: Scope::Room,
                source: Source {
                    node: None,
                    position: [0.0; 3],
                    range_m: 0,
                },
                frame,
            });
        }
    }

    fn notice(&mut self) {
        while let Some(event) = self.session.poll_event() {
            self.noticed.insert(match event {
                SessionEvent::Called(call) if call.method == "open" => "call",
                SessionEvent::Input { frame, .. } if frame.position.x > 0.55 => "hand",
                SessionEvent::LiveValue {
                    value: Value::Int(3),
                    ..
                } => "value",
                _ => continue,
            });
        }
        self.noticed
            .extend(self.voice.next_heard().map(|_| "voice"));
    }
}

/// Plays the scene. The `recorded` packets take the place of their senders. Returns all packets.
fn play(recorded: &[Packet]) -> Vec<Packet> {
    let is_replaced = |player, is_up| {
        recorded
            .iter()
            .any(|packet| (packet.player, packet.is_up) == (player, is_up))
    };
    let config = ServerConfig::new(Bot::config(GAME.0, GAME.1, "").game);
    let mut server = Server::new(config, [7; 32]).unwrap();
    let (mut games, mut all) = ([ACTOR, WATCHER].map(Game::new), Vec::new());
    for at_ms in 0..END_MS {
        let (now, mut sent) = (time(at_ms), Vec::new());
        games[ACTOR].act(at_ms);
        for player in [ACTOR, WATCHER]
            .into_iter()
            .filter(|player| JOINS_AT_MS[*player] <= at_ms)
        {
            if at_ms == JOINS_AT_MS[player] {
                server.handle(now, connected(ConnectionId(player as u64)));
            }
            games[player].session.handle(now, Event::Woken);
            games[player].notice();
            while let Some(output) = games[player].session.poll_output() {
                sent.extend(Packet::of(output, at_ms, Some(player)));
            }
        }
        server.handle(now, Event::Woken);
        while let Some(output) = server.poll_output() {
            sent.extend(Packet::of(output, at_ms, None));
        }
        sent.retain(|packet| !is_replaced(packet.player, packet.is_up));
        sent.extend(
            recorded
                .iter()
                .filter(|packet| packet.at_ms == at_ms)
                .cloned(),
        );
        for packet in sent {
            match packet.is_up {
                is_up if is_replaced(packet.player, !is_up) => {}
                true => server.handle(now, packet.event(ConnectionId(packet.player as u64))),
                false => games[packet.player]
                    .session
                    .handle(now, packet.event(CONNECTION)),
            }
            all.push(packet);
        }
    }
    assert_eq!(scene::count_complete(server.world()), 1);
    if !is_replaced(WATCHER, true) {
        assert_eq!(
            scene::count_complete(games[WATCHER].session.world().unwrap()),
            1
        );
        assert_eq!(
            games[WATCHER].noticed,
            ["call", "hand", "value", "voice"].into()
        );
    }
    all
}

fn select(packets: &[Packet], player: usize, is_up: bool) -> Vec<Packet> {
    packets
        .iter()
        .filter(|packet| (packet.player, packet.is_up) == (player, is_up))
        .cloned()
        .collect()
}

/// Replaces one end of a player's connection by each transcript, whose frames are of type `Old`.
/// The answers of type `New` must decode with nothing but what that end has offered.
fn replay<Old: control::Message, New: control::Message>(player: usize, is_up: bool) {
    for version in Offer::OURS.oldest..=PROTOCOL_VERSION {
        let text = fs::read_to_string(golden::path(&format!("protocol-{version}.txt"))).unwrap();
        let recorded = select(
            &text.lines().map(Packet::parse).collect::<Vec<_>>(),
            player,
            is_up,
        );
        let mut current = Negotiation::default();
        current.decode::<Old>(&recorded[0].bytes).unwrap();
        let mut old = Negotiation::new(Offer {
            newest: version,
            oldest: version,
            features: current.features(),
        });
        for packet in select(&play(&recorded), player, !is_up)
            .iter()
            .filter(|packet| packet.is_frame)
        {
            let decoded = old.decode::<New>(&packet.bytes);
            assert!(
                matches!(decoded, Ok(FirstFrame::Compatible(_))),
                "version {version}: {}",
                packet.line()
            );
        }
        assert_eq!(old.dialect().unwrap().version, version);
    }
}

#[test]
fn a_current_game_sees_and_hears_the_recorded_game_of_each_version() {
    replay::<ClientMessage, ServerMessage>(ACTOR, true);
}

#[test]
fn the_recorded_game_of_each_version_gets_only_what_it_can_read() {
    replay::<ClientMessage, ServerMessage>(WATCHER, true);
}

#[test]
fn a_current_game_follows_the_recorded_server_of_each_version() {
    replay::<ServerMessage, ClientMessage>(WATCHER, false);
}

#[test]
fn the_current_version_has_a_transcript() {
    let name = format!("protocol-{PROTOCOL_VERSION}.txt");
    let lines: String = play(&[]).iter().map(Packet::line).collect();
    golden::require(&name, |fresh| fs::write(fresh, lines).unwrap());
}

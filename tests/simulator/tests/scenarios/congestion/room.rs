//! A room of 40 VR players, one of whom is behind QUIC and a link that slows down.

use std::collections::VecDeque;

use glam::{Quat, Vec3};
use rtrb::{Producer, RingBuffer};
use synced_client::{
    OutgoingMessage, Session, SessionConfig, TrackerFeed, command::SessionCommand,
    event::SessionEvent,
};
use synced_protocol::{
    id::{ClientSeq, NodeId},
    input::{Controls, InputFrame},
    link::{ConnectionId, Event, Output},
    live::Datagram,
    message::{Game, JoinKey},
    messaging::{Channel, Delivery, Recipients, Service},
    mutation::{Mutation, Spawn},
};
use synced_server_core::{Server, ServerConfig, ServerStats};
use synced_testbed::{
    Bottleneck,
    builders::{call, scene_instance, steps},
};

use super::*;

const SECONDS: u64 = 8;
const PLAYERS: u8 = 40;
const TRACKERS: u32 = 3;
const FRAME: Micros = Micros::from_millis(10);
const SAMPLE_INTERVAL: Micros = Micros::from_millis(2);
/// The connections of the players inside the server's process have ids from here on.
const LOCAL_IDS: u64 = 1_000;

fn game() -> Game {
    Game {
        name: "test".to_owned(),
        version: "1".to_owned(),
    }
}

/// Moves a head and two hands. It reports no positions, so the others get all that fits.
struct Player {
    session: Session,
    number: u8,
    feeds: Vec<(NodeId, Producer<InputFrame>)>,
    frame_at: Micros,
    /// The times of all proposals. Only the measured player proposes more than its spawn.
    proposed_at: Vec<Micros>,
    confirmations_ms: Series,
    received: Series,
    /// Whether the player queues more reliable messages than the link can carry.
    uploads: bool,
    messages: Series,
}

impl Player {
    fn new(number: u8) -> Self {
        let mut config = SessionConfig::new(game(), number.to_string());
        config.live.send_interval = FRAME;
        Self {
            session: Session::new(config, JoinKey([number; 16]), number.into()),
            number,
            feeds: Vec::new(),
            frame_at: Micros::ZERO,
            proposed_at: Vec::new(),
            confirmations_ms: Series::default(),
            received: Series::default(),
            uploads: false,
            messages: Series::default(),
        }
    }

    fn propose(&mut self, now: Micros, mutations: impl IntoIterator<Item = Mutation>) {
        self.proposed_at.push(now);
        let seq = ClientSeq(self.proposed_at.len() as u64);
        let transaction = Box::new(steps(mutations));
        self.session
            .command(now, SessionCommand::Propose { seq, transaction });
    }

    fn run_frame(&mut self, now: Micros) {
        self.frame_at = now + FRAME;
        if self.uploads && now.0 >= 1_000_000 {
            self.uploads = false;
            let (channel, delivery) = (
                Channel {
                    service: Service::Script,
                    number: 0,
                },
                Delivery::Reliable,
            );
            let message = OutgoingMessage {
                to: Recipients::Others,
                channel,
                delivery,
                bytes: vec![0; 10_000].into(),
            };
            (0..200).for_each(|_| {
                self.session
                    .command(now, SessionCommand::Send(message.clone()))
            });
        }
        for (index, (_, feed)) in self.feeds.iter_mut().enumerate() {
            for older in (0..FRAME.0 / SAMPLE_INTERVAL.0).rev() {
                let sampled_at = now - Micros(older * SAMPLE_INTERVAL.0);
                let angle =
                    4.0 * sampled_at.as_secs_f64() as f32 + f32::from(self.number) + index as f32;
                let orientation = Quat::from_rotation_y(angle);
                let position = orientation * Vec3::X * 0.3;
                let angular_velocity = 4.0 * Vec3::Y;
                let _ = feed.push(InputFrame {
                    sampled_at,
                    position,
                    orientation,
                    linear_velocity: angular_velocity.cross(position),
                    angular_velocity,
                    controls: Controls::default(),
                    is_jump: false,
                });
            }
        }
        if let (0, Some(&(node, _))) = (self.number, self.feeds.first())
            && self
                .proposed_at
                .last()
                .is_some_and(|at| now.since(*at).0 > 4 * FRAME.0)
        {
            self.propose(now, [call(node, "wave", Vec::new())]);
        }
    }

    fn apply(&mut self, now: Micros, event: SessionEvent) {
        match event {
            SessionEvent::Joined(joined) => {
                let nodes = (1..=TRACKERS).map(|index| NodeId::spawned(joined.player, index));
                let spawn = |node: NodeId| Spawn {
                    name: format!("Hand{:x}", node.0),
                    ..scene_instance(node, joined.player)
                };
                self.propose(now, nodes.clone().map(|node| Mutation::Spawn(spawn(node))));
                for node in nodes {
                    let (producer, samples) = RingBuffer::new(64);
                    self.feeds.push((node, producer));
                    let feed = TrackerFeed::new(samples);
                    self.session
                        .command(now, SessionCommand::AttachTracker { node, feed });
                }
            }
            SessionEvent::CommitEnd(end) => {
                // Filed under the time of the proposal, so that a slow one cannot leave its second.
                let at = end.own.map(|seq| self.proposed_at[seq.0 as usize - 1]);
                self.confirmations_ms
                    .0
                    .extend(at.map(|at| (at, now.since(at).0 / 1_000)));
            }
            SessionEvent::Rejected { .. } | SessionEvent::Reconnecting { .. }
                if now.0 < SECONDS * 1_000_000 =>
            {
                panic!("{event:?}")
            }
            _ => {}
        }
    }
}

impl Logic for Player {
    fn handle(&mut self, now: Micros, event: Event) {
        if let Event::Datagram { bytes, .. } = &event {
            self.received.0.push((now, bytes.len() as u64));
        }
        if now >= self.frame_at {
            self.run_frame(now);
        }
        self.session.handle(now, event);
        while let Some(event) = self.session.poll_event() {
            self.apply(now, event);
        }
        while let Some(message) = self.session.poll_message() {
            self.messages.0.push((now, message.bytes.len() as u64));
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.session.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        Some(self.session.poll_deadline()?.min(self.frame_at))
    }

    fn is_finished(&self) -> bool {
        false
    }
}

/// A server with the other players in its process, which saves their QUIC and their decoding.
struct Room {
    server: Server,
    locals: Vec<Player>,
    outputs: VecDeque<Output>,
    /// The statistics shortly before the end.
    stats: Option<ServerStats>,
}

impl Room {
    fn serve(&mut self, now: Micros, event: Event) {
        self.server.handle(now, event);
        while let Some(output) = self.server.poll_output() {
            let connection = ConnectionId(1);
            let (to, event) = match output {
                Output::Frame {
                    connection: to,
                    bytes,
                } if to.0 >= LOCAL_IDS => (to, Event::Frame { connection, bytes }),
                Output::Datagram {
                    connection: to,
                    bytes,
                } if to.0 >= LOCAL_IDS => {
                    if !matches!(
                        Datagram::decode(&bytes),
                        Ok(Datagram::Pong(_) | Datagram::Forwarded { .. })
                    ) {
                        continue;
                    }
                    (to, Event::Datagram { connection, bytes })
                }
                output => {
                    self.outputs.push_back(output);
                    continue;
                }
            };
            self.locals[(to.0 - LOCAL_IDS) as usize].handle(now, event);
        }
    }
}

impl Logic for Room {
    fn handle(&mut self, now: Micros, event: Event) {
        self.serve(now, event);
        for index in 0..self.locals.len() {
            let connection = ConnectionId(LOCAL_IDS + index as u64);
            if self.locals[index]
                .poll_deadline()
                .is_some_and(|at| at <= now)
            {
                self.locals[index].handle(now, Event::Woken);
            }
            while let Some(output) = self.locals[index].poll_output() {
                let remote = (Ipv4Addr::LOCALHOST, 1).into();
                let event = match output {
                    Output::Frame { bytes, .. } => Event::Frame { connection, bytes },
                    Output::Datagram { bytes, .. } => Event::Datagram { connection, bytes },
                    Output::Connect {
                        connection: own, ..
                    } => {
                        self.locals[index].handle(
                            now,
                            Event::Connected {
                                connection: own,
                                remote,
                            },
                        );
                        Event::Connected { connection, remote }
                    }
                    Output::Close { .. } => continue,
                };
                self.serve(now, event);
            }
        }
        if self.stats.is_none() && now.0 + FRAME.0 >= SECONDS * 1_000_000 {
            self.stats = Some(self.server.stats());
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let locals = self.locals.iter().filter_map(Player::poll_deadline);
        locals.chain(self.server.poll_deadline()).min()
    }

    fn is_finished(&self) -> bool {
        false
    }
}

#[test]
fn a_link_that_drops_to_one_megabit_confirms_within_two_round_trips_after_two_seconds() {
    let room = Room {
        server: Server::new(ServerConfig::new(game()), [1; 32]).unwrap(),
        // Their frames are spread over time, as those of separate games are.
        locals: (1..PLAYERS)
            .map(|number| Player {
                frame_at: Micros::from_millis(number.into()),
                ..Player::new(number)
            })
            .collect(),
        outputs: VecDeque::new(),
        stats: None,
    };
    let (room, player) = run((room, Player::new(0)), SECONDS, |second, network| {
        if second == 2 {
            network.limit(CLIENT, Bottleneck::new(MEGABIT, Micros::from_millis(250)));
        }
    });
    print(
        "room of 40",
        SECONDS,
        &player.received,
        &player.confirmations_ms,
    );
    assert!(
        player.received.per_second(1..2) > 2 * MEGABIT / 8,
        "the link must be too slow"
    );
    assert!(
        player.received.per_second(4..SECONDS) > 20_000,
        "the others must keep moving"
    );
    for second in 4..SECONDS {
        assert!(player.confirmations_ms.max(second..second + 1) <= 2 * ROUND_TRIP_MS);
    }
    let budget = room.stats.unwrap().budget;
    println!("{budget:?}");
    assert!(budget.players_congested == 1 && u64::from(budget.lowest) < MEGABIT / 4);
}

#[test]
fn messages_use_a_slow_link_in_either_direction_without_delaying_confirmations() {
    for is_upload in [false, true] {
        let room = Room {
            server: Server::new(ServerConfig::new(game()), [1; 32]).unwrap(),
            locals: vec![Player {
                uploads: !is_upload,
                ..Player::new(1)
            }],
            outputs: VecDeque::new(),
            stats: None,
        };
        let player = Player {
            uploads: is_upload,
            ..Player::new(0)
        };
        let (room, player) = run((room, player), SECONDS, |second, network| {
            if second == 0 {
                network.limit(
                    if is_upload { SERVER } else { CLIENT },
                    Bottleneck::new(MEGABIT, Micros::from_millis(250)),
                );
            }
        });
        let messages = if is_upload {
            &room.locals[0].messages
        } else {
            &player.messages
        };
        print("messages", SECONDS, messages, &player.confirmations_ms);
        assert!(messages.per_second(4..SECONDS) > MEGABIT / 8 / 3);
        assert!(player.confirmations_ms.max(4..SECONDS) <= 3 * ROUND_TRIP_MS);
    }
}

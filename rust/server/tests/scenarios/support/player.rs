//! A player that joins a server and reports its events to the test.

use std::{collections::VecDeque, mem, sync::mpsc};

use synced_protocol::{
    control::{self, FirstFrame},
    hlc::HlcTimestamp,
    link::{CloseReason, ConnectionId, Event, Logic, Output, Target},
    message::{ClientMessage, Game, Hello, JoinKey, Refusal, ServerMessage, SignedToken},
    room::RoomRequest,
    time::Micros,
};
use synced_transport::{ClientEndpoint, ClientEndpointConfig, DriverHandle, Waker};

pub struct Player {
    outputs: VecDeque<Output>,
    game: Game,
    token: SignedToken,
    room: RoomRequest,
    sender: mpsc::Sender<PlayerEvent>,
    first: bool,
}

#[derive(Debug, PartialEq)]
pub enum PlayerEvent {
    Welcome,
    Refused(Refusal),
    Closed(CloseReason),
}

impl Player {
    fn hello(&self) -> ClientMessage {
        ClientMessage::Hello(Hello {
            game: self.game.clone(),
            player_name: "Ann".to_owned(),
            key: JoinKey([1; 16]),
            resume: None,
            token: self.token.clone(),
            device: None,
            seen: HlcTimestamp::ZERO,
            room: self.room.clone(),
            observers: Default::default(),
            has_world: false,
        })
    }
}

impl Logic for Player {
    fn handle(&mut self, _now: Micros, event: Event) {
        match event {
            Event::Connected { connection, .. } => {
                let bytes = control::encode_first(&self.hello()).unwrap();
                self.outputs.push_back(Output::Frame { connection, bytes });
            }
            Event::Frame { connection, bytes } => {
                let message = if mem::take(&mut self.first) {
                    match control::decode_first(&bytes).unwrap() {
                        FirstFrame::SameVersion(message) => message,
                        other @ FirstFrame::OtherVersion(_) => panic!("{other:?}"),
                    }
                } else {
                    control::decode(&bytes).unwrap()
                };
                match message {
                    ServerMessage::Welcome(_) => self.sender.send(PlayerEvent::Welcome).unwrap(),
                    ServerMessage::Refused(refusal) => {
                        self.sender.send(PlayerEvent::Refused(refusal)).unwrap();
                    }
                    // The server was not ready for the first hello, so send it again.
                    ServerMessage::Leader(leader) if leader.serves => {
                        let bytes = control::encode(&self.hello()).unwrap();
                        self.outputs.push_back(Output::Frame { connection, bytes });
                    }
                    _ => {}
                }
            }
            Event::Closed { reason, .. } => {
                let _ = self.sender.send(PlayerEvent::Closed(reason));
            }
            _ => {}
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        None
    }

    fn is_finished(&self) -> bool {
        false
    }
}

/// Connects a player with this game version and token.
pub fn connect(
    invitation: &str,
    version: &str,
    token: &str,
) -> (DriverHandle<Player>, mpsc::Receiver<PlayerEvent>) {
    join(invitation, version, token, RoomRequest::Default)
}

/// Like [`connect`], for any room.
pub fn join(
    invitation: &str,
    version: &str,
    token: &str,
    room: RoomRequest,
) -> (DriverHandle<Player>, mpsc::Receiver<PlayerEvent>) {
    let (sender, events) = mpsc::channel();
    let player = Player {
        outputs: [Output::Connect {
            connection: ConnectionId(1),
            to: Target::Configured,
        }]
        .into(),
        game: Game {
            name: "cups".to_owned(),
            version: version.to_owned(),
        },
        token: SignedToken(token.to_owned()),
        room,
        sender,
        first: true,
    };
    let config = ClientEndpointConfig::new(invitation.parse().unwrap());
    let endpoint = ClientEndpoint::new(config).unwrap();
    (endpoint.spawn(player, Waker::new()).unwrap(), events)
}

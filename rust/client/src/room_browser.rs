//! Fetches the list of a game's public rooms.

use std::collections::VecDeque;

use synced_protocol::{
    control::{FirstFrame, PROTOCOL_VERSION, decode_first, encode_first},
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output, Target},
    message::{ClientMessage, Refusal, RoomQuery, ServerMessage},
    room::RoomInfo,
    time::Micros,
};

use crate::event::EndReason;

const CONNECTION: ConnectionId = ConnectionId(1);

/// Sends one query to a configured server, and finishes with the answer. Drive it as described in
/// [`Logic`], then call [`into_result`](Self::into_result).
#[derive(Debug)]
pub struct RoomBrowser {
    query: ClientMessage,
    timeout: Micros,
    /// Set by the first event.
    deadline: Option<Micros>,
    result: Option<Result<Vec<RoomInfo>, EndReason>>,
    outputs: VecDeque<Output>,
}

impl RoomBrowser {
    /// Creates a browser that connects as soon as it is driven, and gives up `timeout` later.
    #[must_use]
    pub const fn new(query: RoomQuery, timeout: Micros) -> Self {
        Self {
            query: ClientMessage::ListRooms(query),
            timeout,
            deadline: None,
            result: None,
            outputs: VecDeque::new(),
        }
    }

    /// Returns the rooms, the fullest first.
    ///
    /// # Errors
    /// Returns the server's refusal, the reason why the connection ended, or [`EndReason::Left`] if
    /// the browser has not finished.
    pub fn into_result(self) -> Result<Vec<RoomInfo>, EndReason> {
        self.result.unwrap_or(Err(EndReason::Left))
    }

    fn send_query(&mut self) {
        match encode_first(&self.query) {
            Ok(bytes) => self.outputs.push_back(Output::Frame {
                connection: CONNECTION,
                bytes,
            }),
            Err(_) => self.refused(Refusal::NameTooLong),
        }
    }

    fn handle_answer(&mut self, bytes: &[u8]) {
        match decode_first(bytes) {
            Ok(FirstFrame::Compatible(ServerMessage::Rooms(rooms))) => {
                self.finish(CloseCode::Done, Ok(rooms))
            }
            Ok(FirstFrame::Compatible(ServerMessage::Refused(refusal))) => self.refused(refusal),
            Ok(FirstFrame::Incompatible(server)) => self.refused(Refusal::ProtocolVersion {
                server,
                client: PROTOCOL_VERSION,
            }),
            Ok(FirstFrame::Compatible(_)) | Err(_) => {
                let reason = CloseReason::ByUs(CloseCode::Malformed);
                self.finish(CloseCode::Malformed, Err(EndReason::Closed(reason)));
            }
        }
    }

    fn refused(&mut self, refusal: Refusal) {
        self.finish(CloseCode::Done, Err(EndReason::Refused(refusal)));
    }

    fn finish(&mut self, code: CloseCode, result: Result<Vec<RoomInfo>, EndReason>) {
        self.outputs.push_back(Output::Close {
            connection: CONNECTION,
            code,
        });
        self.result = Some(result);
    }
}

impl Logic for RoomBrowser {
    fn handle(&mut self, now: Micros, event: Event) {
        if self.is_finished() {
            return;
        }
        let Some(deadline) = self.deadline else {
            self.deadline = Some(now + self.timeout);
            self.outputs.push_back(Output::Connect {
                connection: CONNECTION,
                to: Target::Configured,
            });
            return;
        };
        match event {
            Event::Connected { .. } => self.send_query(),
            Event::Frame { bytes, .. } => self.handle_answer(&bytes),
            Event::Closed { reason, .. } => self.result = Some(Err(EndReason::Closed(reason))),
            Event::Datagram { .. } | Event::Woken | Event::Measured(_) if now >= deadline => {
                self.finish(
                    CloseCode::HandshakeTimeout,
                    Err(EndReason::Closed(CloseReason::TimedOut)),
                );
            }
            Event::Datagram { .. } | Event::Woken | Event::Measured(_) => {}
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        (!self.is_finished()).then(|| self.deadline.unwrap_or_default())
    }

    fn is_finished(&self) -> bool {
        self.result.is_some()
    }
}

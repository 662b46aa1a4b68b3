//! The room that a session asks for, and the room that the servers have chosen for it.

use synced_protocol::{
    message::Refusal,
    room::{Password, RoomCode, RoomInfo, RoomRefusal, RoomRequest},
};

use crate::limits::ROOM_RESTARTS_MAX;

/// A session's room. Once a server names a code, the session keeps to it, so that a failover
/// neither creates nor matches another room.
#[derive(Debug)]
pub(crate) struct RoomChoice {
    request: RoomRequest,
    /// The code that a server has named.
    pinned: Option<RoomCode>,
    info: Option<RoomInfo>,
    restarts: u8,
}

impl RoomChoice {
    pub(crate) const fn new(request: RoomRequest) -> Self {
        Self {
            request,
            pinned: None,
            info: None,
            restarts: 0,
        }
    }

    /// The request for the next hello.
    pub(crate) fn request(&self) -> RoomRequest {
        match self.pinned {
            Some(code) => RoomRequest::Code {
                code,
                password: Password(self.request.password().to_owned()),
            },
            None => self.request.clone(),
        }
    }

    /// The room's code, if it is known. The default room has none.
    pub(crate) const fn code(&self) -> Option<RoomCode> {
        match self.request {
            RoomRequest::Code { code, .. } => Some(code),
            _ => self.pinned,
        }
    }

    pub(crate) const fn is_default(&self) -> bool {
        matches!(self.request, RoomRequest::Default)
    }

    /// Whether a server has yet to choose the room.
    pub(crate) const fn is_open(&self) -> bool {
        !self.is_default() && self.code().is_none()
    }

    /// Whether a message that names `room` is about this session's room.
    pub(crate) fn is(&self, room: Option<RoomCode>) -> bool {
        !self.is_open() && room == self.code()
    }

    /// Keeps to the room that a server names. Returns whether the choice was still open.
    pub(crate) const fn pin(&mut self, room: Option<RoomCode>) -> bool {
        let is_new = self.is_open() && room.is_some();
        if is_new {
            self.pinned = room;
        }
        is_new
    }

    pub(crate) const fn info(&self) -> Option<&RoomInfo> {
        self.info.as_ref()
    }

    /// Stores the description from a welcome. Returns whether it has changed.
    pub(crate) fn describe(&mut self, info: &RoomInfo) -> bool {
        self.info.replace(info.clone()).as_ref() != Some(info)
    }

    /// Corrects a refusal: a code that a server has confirmed is not mistyped, so its room is gone.
    pub(crate) fn explain(&self, refusal: Refusal) -> Refusal {
        match refusal {
            Refusal::Room(RoomRefusal::UnknownCode)
                if self.pinned.is_some() || self.info.is_some() =>
            {
                Refusal::Room(RoomRefusal::Closed)
            }
            refusal => refusal,
        }
    }

    /// Opens the choice again if another room would satisfy the request, and returns whether it
    /// did. A room can fill up or close between the server's choice and the join, and only the
    /// room knows whom it has banned.
    pub(crate) fn start_over(&mut self, refusal: &Refusal) -> bool {
        let is_closed = *refusal == Refusal::Room(RoomRefusal::Closed);
        let avoided = match *refusal {
            Refusal::Banned { room, .. } => Some(room),
            Refusal::Overloaded => self.pinned.map(Some),
            _ => None,
        };
        let may_help = match self.request {
            RoomRequest::QuickMatch { ref mut filter, .. } if let Some(room) = avoided => {
                filter.except.rotate_right(1);
                filter.except[0] = room;
                true
            }
            RoomRequest::QuickMatch { .. } => is_closed || matches!(refusal, Refusal::Full { .. }),
            RoomRequest::JoinOrCreate(_) => is_closed,
            RoomRequest::Default | RoomRequest::Code { .. } | RoomRequest::Create(_) => false,
        };
        let starts_over = may_help && self.restarts < ROOM_RESTARTS_MAX;
        if starts_over {
            self.restarts += 1;
            (self.pinned, self.info) = (None, None);
        }
        starts_over
    }
}

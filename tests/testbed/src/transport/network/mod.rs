//! The connections between hosts, and the bytes on their way.
//!
//! Frames are reliable while their connection is up: packet loss delays them, and a blocked path
//! holds them until it opens or the connection times out. Datagrams are lost, duplicated and
//! reordered.

mod faults;

use std::collections::VecDeque;

use bytes::Bytes;
use synced_protocol::{link::CloseCode, time::Micros};

use super::{
    config::TransportConfig,
    event::{ConnectionLane, End, NetworkEvent, Owner},
    paths::Paths,
};
use crate::{
    host::{HostId, Path},
    scheduler::Scheduler,
};

/// The paths and connections of a transport, into which a driver injects faults.
#[derive(Debug)]
pub struct Network {
    paths: Paths,
    /// Closed connections are kept, so that their indices are not reused.
    connections: Vec<Connection>,
    /// The ends of each host, in the order in which they were opened.
    ends: Vec<Vec<End>>,
}

#[derive(Debug)]
struct Connection {
    sides: [Side; 2],
    /// Whether all packets are lost, whatever the state of the paths.
    is_severed: bool,
}

#[derive(Debug)]
struct Side {
    owner: Owner,
    state: EndState,
    /// The frame lane and the bulk lane on which this side sends.
    pipes: [Pipe; 2],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EndState {
    Opening,
    Up,
    Closed,
}

/// One direction of an ordered lane.
#[derive(Debug, Default)]
struct Pipe {
    /// The arrival time of the last frame, which later frames must not overtake.
    clear_at: Micros,
    /// Frames that wait until the path is unblocked.
    held: VecDeque<Bytes>,
}

impl Network {
    pub(super) const fn new(config: TransportConfig, seed: u64) -> Self {
        Self {
            paths: Paths::new(config, seed),
            connections: Vec::new(),
            ends: Vec::new(),
        }
    }

    /// Returns the current parameters, including the effects of faults.
    #[must_use]
    pub const fn config(&self) -> &TransportConfig {
        self.paths.config()
    }

    /// Returns the parameters for modification. Packets that are on their way are not affected.
    pub const fn config_mut(&mut self) -> &mut TransportConfig {
        self.paths.config_mut()
    }

    /// Returns the host at the other end of a connection.
    #[must_use]
    pub fn remote(&self, end: End) -> HostId {
        self.owner(end.other()).host
    }

    pub(super) fn add_host(&mut self) -> HostId {
        let host = HostId(self.ends.len() as u16);
        self.ends.push(Vec::new());
        self.paths.add_host(host);
        host
    }

    pub(super) fn owner(&self, end: End) -> Owner {
        self.side(end).owner
    }

    pub(super) fn state(&self, end: End) -> EndState {
        self.side(end).state
    }

    pub(super) fn is_severed(&self, end: End) -> bool {
        self.connections[end.connection as usize].is_severed
    }

    pub(super) fn is_between_servers(&self, end: End) -> bool {
        self.owner(End { side: 0, ..end }).host.is_server()
    }

    /// Returns whether both directions are unblocked.
    pub(super) fn is_open(&self, (from, to): Path) -> bool {
        !self.paths.get((from, to)).is_blocked() && !self.paths.get((to, from)).is_blocked()
    }

    /// Returns whether both directions are neither blocked nor clogged.
    pub(super) fn is_clear(&self, now: Micros, (from, to): Path) -> bool {
        self.paths.get((from, to)).is_clear(now) && self.paths.get((to, from)).is_clear(now)
    }

    /// Starts a handshake from the first owner to the second, and returns the end of the first.
    pub(super) fn open<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        owners: [Owner; 2],
    ) -> End {
        let connection = u32::try_from(self.connections.len()).unwrap_or(u32::MAX);
        let sides = owners.map(|owner| Side {
            owner,
            state: EndState::Opening,
            pipes: Default::default(),
        });
        self.connections.push(Connection {
            sides,
            is_severed: false,
        });
        let ends = [0, 1].map(|side| End { connection, side });
        let mut at = self.frame_arrival(scheduler.now(), ends[0]);
        for end in ends {
            self.ends[owners[end.side].host.index()].push(end);
            at = self.frame_arrival(at, end.other());
            scheduler.at(at, NetworkEvent::Connected(end));
        }
        ends[0]
    }

    /// Changes the state of one end. Closing an end drops the frames that it holds.
    pub(super) fn set_state(&mut self, end: End, state: EndState) {
        let side = self.side_mut(end);
        side.state = state;
        if state == EndState::Closed {
            for pipe in &mut side.pipes {
                pipe.held = VecDeque::new();
            }
        }
    }

    /// Sends bytes from one end of a connection, if that end is up.
    pub(super) fn send<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        from: End,
        lane: ConnectionLane,
        bytes: Bytes,
    ) {
        if self.state(from) != EndState::Up {
            return;
        }
        let (now, path) = (scheduler.now(), self.path_from(from));
        if lane == ConnectionLane::Datagram {
            let arrivals = self.paths.datagram_arrivals(now, path);
            for at in arrivals.into_iter().flatten() {
                scheduler.at(at, NetworkEvent::Deliver(from.other(), lane, bytes.clone()));
            }
        } else if self.paths.get(path).is_blocked() {
            self.pipe(from, lane).held.push_back(bytes);
        } else {
            let (at, duration) = (self.frame_arrival(now, from), self.duration(lane, &bytes));
            let pipe = self.pipe(from, lane);
            pipe.clear_at = at.max(pipe.clear_at + duration);
            scheduler.at(
                pipe.clear_at,
                NetworkEvent::Deliver(from.other(), lane, bytes),
            );
        }
    }

    /// Closes one end. The other end learns of it after all earlier frames, or times out if the
    /// path is blocked.
    pub(super) fn close<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        from: End,
        code: CloseCode,
    ) {
        let at = self.frame_arrival(scheduler.now(), from);
        let at = at.max(self.pipe(from, ConnectionLane::Frame).clear_at + Micros(1));
        self.set_state(from, EndState::Closed);
        if self.paths.get(self.path_from(from)).is_blocked() {
            self.schedule_timeout(scheduler, from.other());
        } else {
            scheduler.at(at, NetworkEvent::Closed(from.other(), code));
        }
    }

    /// Schedules the timeout of an end that will receive no more packets.
    pub(super) fn schedule_timeout<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        end: End,
    ) {
        let delay = self.paths.time_until_timeout(self.path_from(end));
        scheduler.after(delay, NetworkEvent::TimedOut(end));
    }

    /// Returns the time for which a frame occupies its lane.
    fn duration(&self, lane: ConnectionLane, frame: &[u8]) -> Micros {
        let bytes_per_second = if lane == ConnectionLane::Bulk {
            self.config().bulk_bytes_per_second
        } else {
            self.config().frame_bytes_per_second
        };
        Micros(frame.len() as u64 * 1_000_000 / bytes_per_second)
    }

    fn frame_arrival(&mut self, sent_at: Micros, from: End) -> Micros {
        self.paths.frame_arrival(sent_at, self.path_from(from))
    }

    fn path_from(&self, end: End) -> Path {
        (self.owner(end).host, self.remote(end))
    }

    fn pipe(&mut self, end: End, lane: ConnectionLane) -> &mut Pipe {
        &mut self.side_mut(end).pipes[usize::from(lane == ConnectionLane::Bulk)]
    }

    fn side(&self, end: End) -> &Side {
        &self.connections[end.connection as usize].sides[end.side]
    }

    fn side_mut(&mut self, end: End) -> &mut Side {
        &mut self.connections[end.connection as usize].sides[end.side]
    }
}

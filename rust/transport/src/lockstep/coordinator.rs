//! Owns the virtual clock, and gives the turn to one participant at a time.

use std::{
    collections::VecDeque,
    io::{self, ErrorKind},
    mem,
    net::{Ipv4Addr, TcpListener},
    thread,
    time::{Duration, Instant},
};

use synced_protocol::{id::mix, time::Micros};

use super::{
    switch::Switch,
    ticket::{Pace, Ticket},
    wire::{Action, Need, Report, Turn, Wire},
};
use crate::conditioner::conditions::NetworkConditions;

/// Every run begins at 2027-01-01T00:00:00Z, so that its session times repeat too.
const EPOCH: Micros = Micros::from_secs(1_798_761_600);
/// A process starts up to this long after its invitation, so that frames are not aligned.
const START_DELAY_MAX_US: u64 = 20_000;
/// How long [`Coordinator::step`] waits for a process that is starting.
const START_POLL: Duration = Duration::from_millis(2);

/// A participant of one [`Coordinator`]. They are numbered from zero, in the order of invitation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seat(pub usize);

/// What a [step](Coordinator::step) has done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// A participant has had a turn.
    Turn,
    /// The clock has reached the limit.
    Limit,
    /// This process has not connected yet. If it has exited, [remove](Coordinator::remove) it.
    Starting(Seat),
    /// This process has closed its connection, because it is exiting or has crashed.
    Left(Seat),
}

/// A participant has not ended its turn, and was removed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("hangs or blocks in frame {frame}: it has not answered for {} s", .waited.as_secs())]
pub struct Fault {
    /// The participant.
    pub seat: Seat,
    /// The frame that it is in, counted from zero.
    pub frame: u64,
    waited: Duration,
}

/// The clock and the network of one run. It does nothing between calls of [`step`](Self::step).
#[derive(Debug)]
pub struct Coordinator {
    seed: u64,
    now: Micros,
    patience: Duration,
    members: Vec<Member>,
    switch: Switch,
}

#[derive(Debug)]
struct Member {
    line: Line,
    /// The coordinator's time at which the participant's clock reads zero.
    origin: Micros,
    until: Micros,
    is_asleep: bool,
    is_frozen: bool,
    frames: u64,
    mail_in: Vec<String>,
    mail_out: VecDeque<String>,
}

#[derive(Debug)]
enum Line {
    Starting(TcpListener, Instant),
    Open(Wire),
    Closed,
}

impl Coordinator {
    /// Begins a run. `patience` is the real time that one start or one turn may take.
    #[must_use]
    pub const fn new(seed: u64, patience: Duration) -> Self {
        Self {
            seed,
            now: Micros::ZERO,
            patience,
            members: Vec::new(),
            switch: Switch::new(seed),
        }
    }

    /// Returns the seed of the run.
    #[must_use]
    pub const fn seed(&self) -> u64 {
        self.seed
    }

    /// Returns the virtual time since the run began.
    #[must_use]
    pub const fn now(&self) -> Micros {
        self.now
    }

    /// Returns a hash of all traffic so far, which is equal in runs that have repeated exactly.
    #[must_use]
    pub const fn trace(&self) -> u64 {
        self.switch.trace()
    }

    /// Adds a participant. Start its process with the ticket in
    /// [`TICKET_VARIABLE`](super::TICKET_VARIABLE). The clock stands still until it has connected.
    ///
    /// # Errors
    /// Fails if no TCP port of the loopback interface can be bound.
    pub fn invite(&mut self, pace: Pace) -> io::Result<(Seat, Ticket)> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let seat = Seat(self.members.len());
        let seed = mix(mix(self.seed) ^ seat.0 as u64);
        let origin = self.now + Micros(mix(seed) % START_DELAY_MAX_US);
        let ticket = Ticket {
            port: listener.local_addr()?.port(),
            started_at: EPOCH + origin,
            seed,
            pace,
        };
        self.members.push(Member {
            line: Line::Starting(listener, Instant::now()),
            origin,
            until: origin,
            is_asleep: false,
            is_frozen: false,
            frames: 0,
            mail_in: Vec::new(),
            mail_out: VecDeque::new(),
        });
        Ok((seat, ticket))
    }

    /// Gives one turn to the participant with the earliest event, unless that is after `limit`.
    ///
    /// # Errors
    /// Fails if a participant exceeds the coordinator's patience.
    pub fn step(&mut self, limit: Micros) -> Result<Progress, Fault> {
        let is_starting = |member: &Member| matches!(member.line, Line::Starting(..));
        if let Some(who) = self.members.iter().position(is_starting) {
            return self.admit(Seat(who));
        }
        let due = (0..self.members.len()).filter_map(|who| Some((self.due(who)?, who)));
        let Some((at, who)) = due.min().filter(|(at, _)| *at <= limit) else {
            self.now = self.now.max(limit);
            return Ok(Progress::Limit);
        };
        self.now = self.now.max(at);
        let member = &mut self.members[who];
        let turn = Turn {
            now: self.now - member.origin,
            packets: self.switch.take_arrived(who, self.now),
            mail: mem::take(&mut member.mail_in),
        };
        self.exchange(Seat(who), Some(turn))
    }

    /// Ends a participant's part. If its process still runs, it exits.
    pub fn remove(&mut self, seat: Seat) {
        self.members[seat.0].line = Line::Closed;
        self.switch.remove(seat.0);
    }

    /// Whether a participant has left or was removed.
    #[must_use]
    pub fn has_left(&self, seat: Seat) -> bool {
        matches!(self.members[seat.0].line, Line::Closed)
    }

    /// Returns the number of frames that a participant has finished.
    #[must_use]
    pub fn frames(&self, seat: Seat) -> u64 {
        self.members[seat.0].frames
    }

    /// A frozen participant gets no turns, like a stopped process. Its packets wait for it.
    pub fn set_frozen(&mut self, seat: Seat, is_frozen: bool) {
        self.members[seat.0].is_frozen = is_frozen;
    }

    /// Puts a bad network between this participant and all others. Outages are not emulated.
    pub fn set_conditions(&mut self, seat: Seat, conditions: NetworkConditions) {
        self.switch.set_conditions(seat.0, conditions);
    }

    /// Sends a text to a participant, outside the network. A server stops when it gets any.
    pub fn send_mail(&mut self, seat: Seat, text: String) {
        self.members[seat.0].mail_in.push(text);
    }

    /// Returns the next text that a participant has sent.
    pub fn take_mail(&mut self, seat: Seat) -> Option<String> {
        self.members[seat.0].mail_out.pop_front()
    }

    fn due(&self, who: usize) -> Option<Micros> {
        let member = &self.members[who];
        if member.is_frozen || matches!(member.line, Line::Closed) {
            return None;
        }
        let mail = (!member.mail_in.is_empty()).then_some(self.now);
        let news = mail.or_else(|| self.switch.next_arrival(who));
        let news = news.filter(|_| !member.is_asleep);
        Some(news.map_or(member.until, |at| at.min(member.until)))
    }

    fn admit(&mut self, seat: Seat) -> Result<Progress, Fault> {
        let member = &mut self.members[seat.0];
        let Line::Starting(listener, invited_at) = &member.line else {
            return Ok(Progress::Turn);
        };
        let accepted = listener.accept();
        match accepted.and_then(|(stream, _)| Wire::new(stream, Some(self.patience))) {
            Ok(wire) => {
                member.line = Line::Open(wire);
                self.exchange(seat, None)
            }
            Err(_) if invited_at.elapsed() > self.patience => Err(self.give_up(seat)),
            Err(_) => {
                thread::sleep(START_POLL);
                Ok(Progress::Starting(seat))
            }
        }
    }

    fn exchange(&mut self, seat: Seat, turn: Option<Turn>) -> Result<Progress, Fault> {
        match self.serve(seat.0, turn).map_err(|error| error.kind()) {
            Ok(()) => Ok(Progress::Turn),
            Err(ErrorKind::WouldBlock | ErrorKind::TimedOut) => Err(self.give_up(seat)),
            Err(_) => {
                self.remove(seat);
                Ok(Progress::Left(seat))
            }
        }
    }

    /// Serves a participant until it waits. A process that starts has its first turn unasked.
    fn serve(&mut self, who: usize, turn: Option<Turn>) -> io::Result<()> {
        let member = &mut self.members[who];
        let Line::Open(wire) = &mut member.line else {
            return Ok(());
        };
        turn.map_or(Ok(()), |turn| wire.send(&turn))?;
        loop {
            let report: Report = wire.receive()?;
            member.frames = report.frames;
            for action in report.actions {
                match action {
                    Action::Send(at, packet) => self.switch.send(member.origin + at, who, &packet),
                    Action::Close(port) => self.switch.close(port),
                    Action::Mail(text) => member.mail_out.push_back(text),
                }
            }
            match report.need {
                Need::Port(port) => wire.send(&self.switch.bind(who, port))?,
                Need::Turn { until, is_asleep } => {
                    (member.until, member.is_asleep) = (member.origin + until, is_asleep);
                    return Ok(());
                }
            }
        }
    }

    fn give_up(&mut self, seat: Seat) -> Fault {
        self.remove(seat);
        Fault {
            seat,
            frame: self.frames(seat),
            waited: self.patience,
        }
    }
}

//! A VR player: a real session, and a game that runs on the session's thread to save wake-ups.

use std::sync::Arc;

use rtrb::{Producer, RingBuffer};
use synced_bench::spawn_own;
use synced_client::{
    Session, SessionConfig, TrackerFeed, command::SessionCommand, event::SessionEvent,
    limits::TRACKER_BACKLOG_MAX,
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, mix},
    input::{Controls, InputFrame},
    link::{Event, Logic, Output},
    live::Datagram,
    message::JoinKey,
    mutation::{Mutation, Transaction},
    time::Micros,
};

use super::{
    board::{Board, Join, Phase, PlayerRecord, WireEstimate},
    people::{Person, TRACKERS},
    screen::{Screen, node_name},
};

const SAMPLE_INTERVAL: Micros = Micros::from_millis(1);
const VIEWER_FRAME: Micros = Micros(11_111);
/// A player without a screen only has to notice the next phase, and to report its position.
const COUNTER_FRAME: Micros = Micros::from_millis(100);

pub(super) struct VrPlayer {
    session: Session,
    /// The player's number in the whole measurement.
    number: usize,
    board: Arc<Board>,
    phase: Phase,
    /// The people in the room, and this player's index among them.
    people: Arc<[Person]>,
    person: usize,
    /// Without a screen, the player only counts the bytes of the others' motion.
    screen: Option<Screen>,
    id: Option<PlayerId>,
    last_seq: ClientSeq,
    feeds: Vec<Producer<InputFrame>>,
    /// The session time of the next sample.
    sample_at: Micros,
    frame_at: Micros,
    started_at: Option<Micros>,
    wire: WireEstimate,
    record: PlayerRecord,
}

impl VrPlayer {
    pub(super) fn new(
        config: SessionConfig,
        board: &Arc<Board>,
        people: &Arc<[Person]>,
        person: usize,
        has_screen: bool,
    ) -> Self {
        let number = board.add_player();
        let seed = mix(number as u64 + 1);
        Self {
            session: Session::new(config, JoinKey(u128::from(seed).to_le_bytes()), seed),
            number,
            board: board.clone(),
            phase: Phase::Gather,
            people: people.clone(),
            person,
            screen: has_screen.then(|| Screen::new(people.len())),
            id: None,
            last_seq: ClientSeq(0),
            feeds: Vec::new(),
            sample_at: Micros::ZERO,
            frame_at: Micros::ZERO,
            started_at: None,
            wire: WireEstimate::default(),
            record: PlayerRecord::default(),
        }
    }

    /// An estimate of the received bytes, with headers.
    pub(super) const fn received_bytes(&self) -> u64 {
        self.wire.bytes()
    }

    fn propose(&mut self, now: Micros, steps: Vec<Mutation>) {
        self.last_seq = self.last_seq.next();
        let transaction = Box::new(Transaction {
            steps,
            ..Transaction::default()
        });
        self.session.command(
            now,
            SessionCommand::Propose {
                seq: self.last_seq,
                transaction,
            },
        );
    }

    /// Takes the samples that a capture thread would have taken by now. They are a function of
    /// session time, so that the error of the clocks counts as delay and not as a wrong pose.
    fn capture(&mut self, now: Micros, session_now: Micros) {
        self.sample_at = self
            .sample_at
            .max(session_now - Micros(SAMPLE_INTERVAL.0 * TRACKER_BACKLOG_MAX as u64));
        while !self.feeds.is_empty() && self.sample_at <= session_now {
            let states = self.people[self.person].sensed_at(self.sample_at);
            for (feed, state) in self.feeds.iter_mut().zip(states) {
                // A full ring loses samples, as that of a capture thread does.
                let _ = feed.push(InputFrame {
                    sampled_at: now - session_now.since(self.sample_at),
                    position: state.position.as_vec3(),
                    orientation: state.orientation.as_quat(),
                    linear_velocity: state.linear_velocity.as_vec3(),
                    angular_velocity: state.angular_velocity.as_vec3(),
                    controls: Controls::default(),
                    is_jump: false,
                });
            }
            self.sample_at = self.sample_at + SAMPLE_INTERVAL;
        }
    }

    fn run_frame(&mut self, now: Micros, session_now: Micros) {
        self.frame_at = now
            + if self.screen.is_some() {
                VIEWER_FRAME
            } else {
                COUNTER_FRAME
            };

        self.phase = self.board.exchange(self.number, &self.record);
        if let Some(id) = self
            .id
            .filter(|_| self.phase >= Phase::WarmUp && self.feeds.is_empty())
        {
            self.sample_at = session_now;
            for tracker in 0..TRACKERS {
                let (producer, samples) = RingBuffer::new(TRACKER_BACKLOG_MAX);
                let (node, feed) = (node_of(id, tracker), TrackerFeed::new(samples));
                self.session
                    .command(now, SessionCommand::AttachTracker { node, feed });
                self.feeds.push(producer);
            }
        }
        if let Some(screen) = self
            .screen
            .as_mut()
            .filter(|_| self.phase == Phase::Measure)
        {
            screen.show(
                &self.people,
                self.person,
                session_now,
                &mut self.board.errors(),
            );
        }
    }

    fn apply(&mut self, now: Micros, event: &SessionEvent) {
        match event {
            SessionEvent::Joined(joined) if self.id.is_none() => {
                let id = *self.id.insert(joined.player);
                self.record.join = Some(Join {
                    time: now.since(self.started_at.unwrap_or(now)),
                    bytes: self.wire.bytes(),
                    nodes: self.session.world().map_or(0, |world| world.nodes().len()),
                });
                let spawn = |tracker| {
                    Mutation::Spawn(spawn_own(
                        node_of(id, tracker),
                        id,
                        &node_name(self.person, tracker),
                        Vec::new(),
                    ))
                };
                self.propose(now, (0..TRACKERS).map(spawn).collect());
            }
            SessionEvent::CommitEnd(end) if end.own == Some(self.last_seq) => {
                self.record.is_ready = true
            }
            SessionEvent::Rejected { .. }
            | SessionEvent::Reconnecting { .. }
            | SessionEvent::Ended(_) => {
                self.record
                    .failure
                    .get_or_insert_with(|| format!("player {}: {event:?}", self.number));
            }
            _ => return,
        }
        self.board.exchange(self.number, &self.record);
    }

    /// Counts what has arrived, and returns whether the session needs it.
    fn count(&mut self, now: Micros, event: &Event) -> bool {
        if let Event::Frame { bytes, .. } | Event::Datagram { bytes, .. } = event {
            self.wire.add(now, bytes.len());
        }
        self.screen.is_some()
            || !matches!(event, Event::Datagram { bytes, .. } if matches!(Datagram::decode(bytes), Ok(Datagram::Down { .. })))
    }
}

impl Logic for VrPlayer {
    fn handle(&mut self, now: Micros, event: Event) {
        self.started_at.get_or_insert(now);
        if !self.count(now, &event) {
            return;
        }
        let session_now = self.session.session_time(now).unwrap_or_default();
        self.capture(now, session_now);
        if now >= self.frame_at {
            self.run_frame(now, session_now);
        }
        self.session.handle(now, event);
        while let Some(event) = self.session.poll_event() {
            if let Some(screen) = &mut self.screen {
                screen.apply(&event, session_now, self.phase == Phase::Measure);
            }
            self.apply(now, &event);
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.session.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        Some(self.session.poll_deadline()?.min(self.frame_at))
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}

const fn node_of(player: PlayerId, tracker: usize) -> NodeId {
    NodeId::spawned(player, tracker as u32 + 1)
}

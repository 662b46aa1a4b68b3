//! A VR player: a real session, and a game that runs on the session's thread to save wake-ups.
//!
//! A player without a screen decodes nobody's motion, and sends its own past the session.

use std::{collections::BTreeMap, sync::Arc};

use rtrb::{Producer, RingBuffer};
use synced_client::{
    Session, SessionConfig, TrackerFeed,
    command::SessionCommand,
    event::{ClockEstimate, CommitEnd, SessionEvent},
    limits::TRACKER_BACKLOG_MAX,
};
use synced_harness::bot::spawn::spawn_own;
use synced_protocol::{
    id::{ClientSeq, PlayerId, mix},
    input::InputFrame,
    link::{ConnectionId, Event, Logic, Output},
    live::Datagram,
    message::JoinKey,
    mutation::{Mutation, Receivers, Transaction},
    time::Micros,
    view::Observers,
};

use super::{
    board::{Board, Join, Phase, PlayerRecord, WireEstimate},
    motion_sender::MotionSender,
    objects,
    people::{HEAD, Person, TRACKERS, node_of},
    scenery::Scenery,
    screen::{Screen, node_name},
    voice::Voice,
};

const SAMPLE_INTERVAL: Micros = Micros::from_millis(1);
const VIEWER_FRAME: Micros = Micros(11_111);
/// A player without a screen only has to notice the next phase, and to report its position.
const COUNTER_FRAME: Micros = Micros::from_millis(100);
/// The players of a room begin to move one after another, as they would after joining.
const START_STEP: Micros = Micros::from_millis(4);

const MOVER_FRAME: Micros = Micros(16_667);
const BUILDER_FRAME: Micros = Micros::from_millis(20);
const PROBE_INTERVAL: Micros = Micros::from_millis(100);

pub(super) enum Role {
    /// Moves, and only counts the bytes of the others' motion.
    Counter,
    /// Moves, and shows the others.
    Viewer,
    /// A viewer who also times the confirmation of calls.
    Prober,
    /// A viewer who also moves this many objects.
    Mover(usize),
    /// Has no trackers, but builds and changes the world.
    Builder(Scenery),
}

pub(super) struct VrPlayer {
    session: Session,
    /// The player's number in the whole measurement.
    number: usize,
    board: Arc<Board>,
    phase: Phase,
    /// The people in the room, and this player's index among them.
    people: Arc<[Person]>,
    person: usize,
    role: Role,
    screen: Option<Screen>,
    voice: Option<Voice>,
    /// The unconfirmed probes with their times, and the time of the next one.
    probes: BTreeMap<ClientSeq, Micros>,
    probe_at: Micros,
    id: Option<PlayerId>,
    last_seq: ClientSeq,
    feeds: Vec<Producer<InputFrame>>,
    motion: Option<MotionSender>,
    /// The datagram of `motion` that waits, and the connection that the session uses.
    motion_output: Option<Output>,
    connection: Option<ConnectionId>,
    clock: ClockEstimate,
    /// The session's deadline. Most events do not reach the session, which stays out of the cache.
    session_due_at: Option<Micros>,
    /// The session time of the next sample.
    sample_at: Micros,
    frame_at: Micros,
    started_at: Option<Micros>,
    wire: WireEstimate,
    sent_bytes: u64,
    record: PlayerRecord,
}

impl VrPlayer {
    pub(super) fn new(
        mut config: SessionConfig,
        board: &Arc<Board>,
        people: &Arc<[Person]>,
        person: usize,
        role: Role,
    ) -> Self {
        config.observers = Observers::new([people[person].home().as_vec3().into()]);
        let number = board.add_player();
        let seed = mix(number as u64 + 1);
        let session = Session::new(config, JoinKey(u128::from(seed).to_le_bytes()), seed);
        Self {
            session_due_at: session.poll_deadline(),
            session,
            motion: None,
            motion_output: None,
            connection: None,
            clock: ClockEstimate::default(),
            number,
            board: board.clone(),
            phase: Phase::Gather,
            people: people.clone(),
            person,
            screen: matches!(role, Role::Viewer | Role::Prober | Role::Mover(_))
                .then(|| Screen::new(people.len())),
            role,
            voice: None,
            probes: BTreeMap::new(),
            probe_at: Micros::ZERO,
            id: None,
            last_seq: ClientSeq(0),
            feeds: Vec::new(),
            sample_at: Micros::ZERO,
            frame_at: Micros::ZERO,
            started_at: None,
            wire: WireEstimate::default(),
            sent_bytes: 0,
            record: PlayerRecord::default(),
        }
    }

    pub(super) const fn has_screen(&self) -> bool {
        self.screen.is_some()
    }

    /// Lets the player listen, and talk if `talks`.
    pub(super) fn with_voice(mut self, talks: bool) -> Self {
        self.voice = Some(Voice::attach(&mut self.session, talks));
        self
    }

    /// An estimate of the received bytes, with headers.
    pub(super) const fn received_bytes(&self) -> u64 {
        self.wire.bytes()
    }

    /// The payload of the sent datagrams.
    pub(super) const fn sent_bytes(&self) -> u64 {
        self.sent_bytes
    }

    const fn objects(&self) -> usize {
        match self.role {
            Role::Mover(objects) => objects,
            _ => 0,
        }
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
    /// session time, so that a viewer can compute them too.
    fn capture(&mut self, now: Micros, session_now: Micros) {
        let backlog = TRACKER_BACKLOG_MAX as u64;
        let missed = session_now.since(self.sample_at).0 / SAMPLE_INTERVAL.0;
        self.sample_at =
            self.sample_at + Micros(missed.saturating_sub(backlog) * SAMPLE_INTERVAL.0);
        while !self.feeds.is_empty() && self.sample_at <= session_now {
            let states = self.people[self.person].all_at(self.sample_at);
            for (feed, state) in self.feeds.iter_mut().zip(states) {
                // A full ring loses samples, as that of a capture thread does.
                let _ = feed.push(state.frame(now - session_now.since(self.sample_at)));
            }
            self.sample_at = self.sample_at + SAMPLE_INTERVAL;
        }
    }

    fn run_frame(&mut self, now: Micros, session_now: Micros) {
        self.frame_at = now
            + match self.role {
                Role::Counter => COUNTER_FRAME,
                Role::Viewer | Role::Prober => VIEWER_FRAME,
                Role::Mover(_) => MOVER_FRAME,
                Role::Builder(_) => BUILDER_FRAME,
            };
        self.phase = self.board.phase();
        let Some(id) = self.id else { return };
        let steps = match &mut self.role {
            Role::Builder(scenery) if !scenery.is_built() => scenery.build(id),
            _ if self.phase == Phase::Gather => return,
            Role::Builder(scenery) => scenery.change(),
            _ => return self.play(now, session_now, id),
        };
        if !steps.is_empty() {
            self.propose(now, steps);
        }
    }

    fn play(&mut self, now: Micros, session_now: Micros, id: PlayerId) {
        if !self.has_screen() && self.motion.is_none() {
            let first_at = session_now + Micros(START_STEP.0 * self.person as u64);
            self.motion = Some(MotionSender::new(id, first_at));
        }
        for tracker in 0..TRACKERS {
            let node = node_of(id, tracker);
            if self.has_screen() && self.feeds.len() == tracker {
                let (producer, samples) = RingBuffer::new(TRACKER_BACKLOG_MAX);
                self.session.command(
                    now,
                    SessionCommand::AttachTracker {
                        node,
                        feed: TrackerFeed::new(samples),
                    },
                );
                self.feeds.push(producer);
                self.sample_at = session_now;
            }
            let position = self.people[self.person]
                .at(tracker, session_now)
                .position
                .as_vec3()
                .into();
            self.session
                .command(now, SessionCommand::SetPosition { node, position });
            if tracker == HEAD {
                self.session
                    .command(now, SessionCommand::Observe(Observers::new([position])));
            }
        }
        for object in 0..self.objects() {
            self.session
                .command(now, objects::movement(id, object, now));
        }
        let screen = self.screen.as_mut();
        let frame = screen.and_then(|screen| screen.show(&self.people, self.person, session_now));
        if self.phase != Phase::Measure {
            return;
        }
        if let Some(frame) = frame {
            self.board.frames().push(frame);
        }
        if matches!(self.role, Role::Prober) && now >= self.probe_at {
            self.probe_at = now + PROBE_INTERVAL;
            self.propose(
                now,
                vec![Mutation::Call {
                    node: node_of(id, HEAD),
                    method: "probe".to_owned(),
                    arguments: Vec::new(),
                    receivers: Receivers::Everyone,
                }],
            );
            self.probes.insert(self.last_seq, now);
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
                if !matches!(self.role, Role::Builder(_)) {
                    self.propose(now, (0..TRACKERS).map(spawn).collect());
                }
                for object in 0..self.objects() {
                    self.propose(now, vec![objects::spawn(id, object)]);
                }
            }
            SessionEvent::CommitEnd(CommitEnd { own: Some(seq), .. }) => {
                let is_building =
                    matches!(&self.role, Role::Builder(scenery) if !scenery.is_built());
                self.record.is_ready |= *seq == self.last_seq && !is_building;
                self.record
                    .confirmations
                    .extend(self.probes.remove(seq).map(|at| now.since(at)));
            }
            SessionEvent::Rejected { .. }
            | SessionEvent::Reconnecting { .. }
            | SessionEvent::Ended(_) => {
                self.record
                    .failure
                    .get_or_insert_with(|| format!("player {}: {event:?}", self.number));
            }
            SessionEvent::Clock(estimate) => return self.clock = *estimate,
            _ => return,
        }
        self.board.records()[self.number].clone_from(&self.record);
    }

    /// Handles an event as far as possible without the session, and returns whether that needs it.
    fn intercept(&mut self, now: Micros, event: &Event) -> bool {
        if let Event::Frame { bytes, .. } | Event::Datagram { bytes, .. } = event {
            self.wire.add(now, bytes.len());
        }
        let session_now = now.shifted(self.clock.offset_us);
        match (event, &mut self.motion) {
            (Event::Datagram { bytes, .. }, motion) if self.screen.is_none() => {
                match (Datagram::decode(bytes), motion) {
                    (Ok(Datagram::Demand(demand)), Some(motion)) => {
                        motion.on_demand(session_now, &demand, Micros(self.clock.round_trip.0 / 2));
                        false
                    }
                    (
                        Ok(
                            Datagram::Down { .. }
                            | Datagram::TrackerBundle { .. }
                            | Datagram::Voice(_),
                        ),
                        _,
                    ) => false,
                    _ => true,
                }
            }
            (Event::Woken, Some(motion)) => {
                let bytes = motion.poll(session_now, &self.people[self.person]);
                self.motion_output = self
                    .connection
                    .zip(bytes)
                    .map(|(connection, bytes)| Output::Datagram { connection, bytes });
                let speech_at = self.voice.as_ref().and_then(Voice::deadline);
                [self.session_due_at, speech_at, Some(self.frame_at)]
                    .into_iter()
                    .flatten()
                    .any(|at| at <= now)
            }

            _ => true,
        }
    }
}

impl Logic for VrPlayer {
    fn handle(&mut self, now: Micros, event: Event) {
        self.started_at.get_or_insert(now);
        if !self.intercept(now, &event) {
            return;
        }
        let session_now = self.session.session_time(now).unwrap_or_default();
        self.capture(now, session_now);
        // A viewer first takes all datagrams that have arrived, as a network thread would.
        if now >= self.frame_at && matches!(event, Event::Woken) {
            self.run_frame(now, session_now);
        }
        if let Some(voice) = self
            .voice
            .as_mut()
            .filter(|voice| voice.deadline().is_some())
        {
            voice.speak(now, self.people[self.person].home().as_vec3().into());
        }
        self.session.handle(now, event);
        while let Some(event) = self.session.poll_event() {
            if let Some(screen) = &mut self.screen {
                screen.apply(&event, session_now);
            }
            self.apply(now, &event);
        }
        self.session_due_at = self.session.poll_deadline();
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self
            .motion_output
            .take()
            .or_else(|| self.session.poll_output())?;
        if let Output::Datagram { connection, bytes } = &output {
            // Standby connections carry no datagrams.
            self.connection = Some(*connection);
            self.sent_bytes += bytes.len() as u64;
        }
        Some(output)
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let speech_at = self.voice.as_ref().and_then(Voice::deadline);
        // The motion is sent often enough for the frames without a screen.
        let motion_at = self
            .motion
            .as_ref()
            .map(|motion| motion.due_at().shifted(-self.clock.offset_us));
        let due_at = self.session_due_at?.min(motion_at.unwrap_or(self.frame_at));
        Some(speech_at.map_or(due_at, |at| at.min(due_at)))
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}

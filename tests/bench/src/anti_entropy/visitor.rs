//! A player who joins, changes the world and leaves, and records what its join cost.

use std::collections::VecDeque;

use rustix::time::{ClockId, clock_gettime};
use synced_client::{
    Session,
    command::SessionCommand,
    event::{CommitEnd, EndReason, SessionEvent},
};
use synced_harness::{Failure, Outcome, bot::static_world::StaticWorld};
use synced_protocol::{
    control::decode,
    id::{ClientSeq, PlayerId, PropertyId},
    limits::MAX_TRANSACTION_STEPS,
    link::{Event, Logic, Output},
    message::{ClientMessage, ServerMessage},
    mutation::{Mutation, Transaction},
    sketch::Correction,
    time::Micros,
    value::Value,
};
use synced_world::World;

/// The length that precedes each frame on the stream, in bytes.
const LENGTH_BYTES: usize = 4;
const IN_FLIGHT_MAX: usize = 16;

/// What a visitor does after its join.
#[derive(Debug, Clone, Copy)]
pub(super) enum Work {
    Build(StaticWorld),
    /// Changes one value in each of this many nodes, which are spread over the world.
    Change(usize),
}

/// The cost of a join, from the hello until the world is known to be right. Bytes are those of
/// both directions.
#[derive(Debug, Default, Clone)]
pub(super) struct JoinCost {
    /// The requests, the cells and the digests.
    pub(super) sketch_bytes: usize,
    pub(super) correction_bytes: usize,
    pub(super) all_bytes: usize,
    /// The hello counts as one.
    pub(super) round_trips: usize,
    /// The number of values that each round corrected. It is empty after a plain snapshot.
    pub(super) corrected: Vec<usize>,
    pub(super) has_snapshot: bool,
    pub(super) time: Micros,
    pub(super) client_cpu_s: f64,
    /// Only known in virtual time.
    pub(super) server_cpu_s: f64,
    pub(super) server_step_max_s: f64,
    /// The packets of the whole visit, with their headers. Only known over real sockets.
    pub(super) ip_bytes: u64,
}

/// The result of a visit.
#[derive(Debug)]
pub(super) struct Visit {
    pub(super) cost: JoinCost,
    /// The world after the join, and when the visitor left.
    pub(super) found: World,
    pub(super) left: World,
}

pub(super) struct Visitor {
    session: Session,
    work: Work,
    cost: JoinCost,
    /// The number of events that this visitor has handled.
    steps: u64,
    connected_at: Micros,
    player: Option<PlayerId>,
    found: Option<World>,
    unsent: VecDeque<Transaction>,
    last_seq: ClientSeq,
    in_flight: usize,
    failure: Option<String>,
}

/// Returns the CPU time of this thread in seconds. That of the process would include the thread
/// with which the report watches the machine.
pub(super) fn cpu_s() -> f64 {
    let spent = clock_gettime(ClockId::ThreadCPUTime);
    spent.tv_sec as f64 + spent.tv_nsec as f64 / 1e9
}

impl Visitor {
    pub(super) fn new(session: Session, work: Work) -> Self {
        Self {
            session,
            work,
            cost: JoinCost {
                round_trips: 1,
                ..JoinCost::default()
            },
            steps: 0,
            connected_at: Micros::ZERO,
            player: None,
            found: None,
            unsent: VecDeque::new(),
            last_seq: ClientSeq(0),
            in_flight: 0,
            failure: None,
        }
    }

    pub(super) const fn is_joining(&self) -> bool {
        self.found.is_none()
    }

    pub(super) const fn steps(&self) -> u64 {
        self.steps
    }

    /// # Errors
    /// Fails unless the visitor has joined, done its work and left.
    pub(super) fn take_visit(&mut self) -> Outcome<Visit> {
        match (self.failure.take(), self.found.take(), self.session.world()) {
            (Some(failure), ..) => Err(Failure::new(failure)),
            (None, Some(found), Some(left)) if self.session.is_finished() => Ok(Visit {
                cost: self.cost.clone(),
                found,
                left: left.clone(),
            }),
            _ => Err(Failure::new("a player did not finish its visit in time")),
        }
    }

    fn read_events(&mut self) {
        while let Some(event) = self.session.poll_event() {
            match event {
                SessionEvent::Joined(joined) => self.player = Some(joined.player),
                SessionEvent::CommitEnd(CommitEnd { own: Some(_), .. }) => self.in_flight -= 1,
                SessionEvent::Rejected { reason, .. } => {
                    self.failure = Some(format!("a change was rejected: {reason}"));
                    self.in_flight -= 1;
                }
                SessionEvent::Ended(reason) if reason != EndReason::Left => {
                    self.failure = Some(format!("a session ended: {reason:?}"));
                }
                _ => {}
            }
        }
    }

    /// Counts a frame that the session has handled. Returns whether it completes the join.
    fn count_received(&mut self, frame: &[u8]) -> bool {
        let (cost, bytes) = (&mut self.cost, LENGTH_BYTES + frame.len());
        cost.all_bytes += bytes;
        match decode(frame) {
            Ok(ServerMessage::SketchRequest(request)) => {
                cost.sketch_bytes += bytes;
                cost.round_trips += 1;
                cost.corrected.extend((request.start == 0).then_some(0));
            }
            Ok(ServerMessage::Patch(corrections)) => {
                cost.correction_bytes += bytes;
                let values = corrections
                    .iter()
                    .filter(|correction| matches!(correction, Correction::Value { .. }));
                if let Some(corrected) = cost.corrected.last_mut() {
                    *corrected += values.count();
                }
            }
            Ok(ServerMessage::Snapshot(part)) => {
                cost.has_snapshot |= !part.players.is_empty();
                return cost.has_snapshot && part.last;
            }
            Ok(ServerMessage::Digest { digest, .. }) => {
                cost.sketch_bytes += bytes;
                return self
                    .session
                    .world()
                    .is_some_and(|world| world.digest() == digest);
            }
            _ => {}
        }
        false
    }

    fn begin_work(&mut self, now: Micros) {
        let (Some(world), Some(player)) = (self.session.world(), self.player) else {
            return;
        };
        self.cost.time = now.since(self.connected_at);
        let steps = match self.work {
            Work::Build(nodes) => nodes.spawns(player),
            Work::Change(count) => changes(world, count),
        };
        self.unsent = steps
            .into_iter()
            .map(|steps| Transaction {
                guards: Vec::new(),
                steps,
            })
            .collect();
        self.found = Some(world.clone());
    }

    fn continue_work(&mut self, now: Micros) {
        while self.in_flight < IN_FLIGHT_MAX
            && let Some(transaction) = self.unsent.pop_front()
        {
            self.last_seq = self.last_seq.next();
            self.in_flight += 1;
            let (seq, transaction) = (self.last_seq, Box::new(transaction));
            self.session
                .command(now, SessionCommand::Propose { seq, transaction });
        }
        if self.in_flight == 0 {
            self.session.command(now, SessionCommand::Leave);
        }
        self.session.handle(now, Event::Woken);
    }
}

/// Returns the steps of the transactions that change `count` nodes. Each visit chooses others.
fn changes(world: &World, count: usize) -> Vec<Vec<Mutation>> {
    let (index, stride) = (
        world.log_index().0,
        (world.nodes().len() / count.max(1)).max(1),
    );
    let nodes = world
        .nodes()
        .skip(index as usize % stride)
        .step_by(stride)
        .take(count);
    let steps: Vec<_> = nodes
        .map(|node| Mutation::SetProperties {
            node: node.id(),
            properties: vec![(PropertyId(0), Value::Vector3([index as f32, 1.5, -1.5]))],
        })
        .collect();
    steps
        .chunks(MAX_TRANSACTION_STEPS)
        .map(<[_]>::to_vec)
        .collect()
}

impl Logic for Visitor {
    fn handle(&mut self, now: Micros, event: Event) {
        self.steps += 1;
        let frame = match &event {
            Event::Frame { bytes, .. } => Some(bytes.clone()),
            Event::Connected { .. } => {
                self.connected_at = now;
                None
            }
            _ => None,
        };
        let began_s = cpu_s();
        self.session.handle(now, event);
        self.read_events();
        if self.is_joining() {
            self.cost.client_cpu_s += cpu_s() - began_s;
            if frame.is_some_and(|frame| self.count_received(&frame)) {
                self.begin_work(now);
            }
        }
        if !self.is_joining() {
            self.continue_work(now);
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self.session.poll_output();
        if let Some(Output::Frame { bytes: frame, .. }) = &output
            && self.is_joining()
        {
            let (cost, bytes) = (&mut self.cost, LENGTH_BYTES + frame.len());
            cost.all_bytes += bytes;
            match decode(frame) {
                Ok(ClientMessage::Sketch(_)) => cost.sketch_bytes += bytes,
                Ok(ClientMessage::Repair { .. }) => {
                    cost.sketch_bytes += bytes;
                    cost.round_trips += 1;
                }
                _ => {}
            }
        }
        output
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.session.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}

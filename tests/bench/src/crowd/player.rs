//! One player of a crowd and its work in each frame.

use std::collections::HashMap;

use synced_client::{
    SessionConfig,
    event::{CommitEnd, SessionEvent},
};
use synced_harness::{
    Outcome,
    bot::{Bot, Tolerance, spawn::spawn_own},
    traffic::Traffic,
};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    mutation::{Lane, Mutation, Origin, PropertySpec, Spawn},
    time::Micros,
    value::Value,
};
use synced_transport::{ClientThread, ServerAddress, clock};

use super::{
    clock::MachineClock,
    progress::CrowdPhase,
    result::CrowdResult,
    workload::{OPERATION_BYTES_MIN, Operation, Workload, WriteSchedule},
};

const CONFIRMED: PropertyId = PropertyId(0);
/// The first property that carries live operations.
const LIVE_FIRST: u8 = 1;
/// The spawner of the crowd's nodes. A Godot game with a spawner of this name below its root
/// instantiates them, and can join the crowd with its own node.
const SPAWNER: &str = "Crowd";

pub(super) struct CrowdPlayer {
    client: Bot,
    node: NodeId,
    workload: Workload,
    confirmed: WriteSchedule,
    live: WriteSchedule,
    /// The last property of a live operation. Unless datagrams were lost, its arrival completes the
    /// operation.
    last_live: PropertyId,
    view: SessionView,
    /// The number of this player's proposals that were confirmed or rejected.
    decided: u64,
}

/// A player that is still joining.
pub(super) struct JoiningPlayer {
    client: Bot,
    view: SessionView,
    workload: Workload,
    /// The delay of the first write, as a fraction of the write interval.
    phase: f64,
}

/// The state that a client has received.
#[derive(Default)]
struct SessionView {
    operations: CrowdOperations,
    /// Add to local time to get session time, in microseconds.
    session_offset_us: i64,
}

/// The confirmed operations that the frames have applied.
#[derive(Default)]
struct CrowdOperations {
    /// For each player's node, the number of its last operation.
    last_numbers: HashMap<NodeId, u64>,
    /// The operations of the commit that is being read.
    in_commit: Vec<(NodeId, Operation)>,
    /// How many players' final operations have arrived.
    finals: usize,
}

impl JoiningPlayer {
    pub(super) fn start(
        thread: &ClientThread,
        server: &ServerAddress,
        session: SessionConfig,
        workload: Workload,
        phase: f64,
    ) -> Outcome<Self> {
        Ok(Self {
            client: Bot::start_in(thread, server, session)?.tolerating(Tolerance::Rejections),
            view: SessionView::default(),
            workload,
            phase,
        })
    }

    /// Reads all events; `None` while the player is not in the session.
    pub(super) fn poll_join(&mut self) -> Outcome<Option<PlayerId>> {
        let view = &mut self.view;
        self.client.poll_join(|event| view.apply(&event))
    }

    /// Spawns the player's node.
    pub(super) fn spawn(mut self, id: PlayerId) -> CrowdPlayer {
        let (node, workload) = (NodeId::spawned(id, 1), self.workload);
        self.client
            .propose(Mutation::Spawn(spawn(node, id, &workload)));
        CrowdPlayer {
            client: self.client,
            node,
            workload,
            confirmed: WriteSchedule::new(workload.confirmed_hz, self.phase),
            live: WriteSchedule::new(workload.live_hz, self.phase),
            last_live: PropertyId(LIVE_FIRST + workload.live_values().count() as u8 - 1),
            view: self.view,
            decided: 0,
        }
    }
}

impl CrowdPlayer {
    /// Returns the number of crowd players that this player sees, including itself.
    pub(super) fn players_seen(&self) -> usize {
        self.view.operations.last_numbers.len()
    }

    /// Returns the number of players whose final operation has arrived, including this player.
    pub(super) fn players_seen_to_the_end(&self) -> usize {
        self.view.operations.finals
    }

    /// Returns the traffic of the player's socket.
    pub(super) fn traffic(&self) -> Traffic {
        self.client.transport().into()
    }

    /// Writes the player's final operation.
    pub(super) fn write_last(&mut self) {
        let last = self.confirmed.last();
        self.set_confirmed(last, OPERATION_BYTES_MIN);
    }

    /// Reads all events, and writes the operations that are due.
    pub(super) fn run_frame(
        &mut self,
        clock: MachineClock,
        phase: CrowdPhase,
        result: &mut CrowdResult,
    ) -> Outcome {
        while let Some(event) = self.client.next_event()? {
            self.handle(event, clock, phase, result);
        }
        if matches!(phase, CrowdPhase::WarmUp | CrowdPhase::Counted) {
            self.write(clock.now(), phase, result);
        }
        self.client.flush();
        Ok(())
    }

    /// Leaves without waiting, so that a whole crowd can leave at once.
    pub(super) fn begin_leave(&mut self) {
        self.client.begin_leave();
    }

    pub(super) fn leave(self, result: &mut CrowdResult) -> Outcome {
        // A rejected spawn also counts as decided, although it is not an operation.
        result.broken.undecided += self.confirmed.made().saturating_sub(self.decided);
        self.client.leave().map(drop)
    }

    fn write(&mut self, now: Micros, phase: CrowdPhase, result: &mut CrowdResult) {
        let counts = u64::from(phase == CrowdPhase::Counted);
        if let Some(operation) = self.confirmed.next(now) {
            self.set_confirmed(operation, self.workload.bytes);
            result.confirmed_made += counts;
        }
        if let Some(operation) = self.live.next(now) {
            self.set_live(operation);
            result.live_made += counts;
        }
    }

    fn set_confirmed(&mut self, operation: Operation, bytes: usize) {
        let properties = vec![(CONFIRMED, operation.value(bytes))];
        let node = self.node;
        self.client
            .queue(Mutation::SetProperties { node, properties });
    }

    fn set_live(&mut self, operation: Operation) {
        let now = clock::now();
        for (property, bytes) in live_properties(&self.workload) {
            self.client
                .channel()
                .set_live(self.node, property, now, operation.value(bytes));
        }
    }

    fn handle(
        &mut self,
        event: SessionEvent,
        clock: MachineClock,
        phase: CrowdPhase,
        result: &mut CrowdResult,
    ) {
        match event {
            SessionEvent::CommitEnd(end) => self.handle_commit(end, clock, phase, result),
            SessionEvent::LiveValue {
                value, property, ..
            } if phase == CrowdPhase::Counted && property == self.last_live => {
                if let Some(operation) = Operation::read(&value) {
                    result.live.record(clock.now().since(operation.made_at));
                }
            }
            SessionEvent::Rejected { .. } | SessionEvent::OutcomeUnknown { .. } => {
                self.decided += 1;
                result.broken.rejected += 1;
            }
            SessionEvent::Reconnecting { attempt: 1, .. } if phase == CrowdPhase::Gather => {
                result.rejoins += 1
            }
            SessionEvent::Reconnecting { attempt: 1, .. } => result.broken.reconnects += 1,
            SessionEvent::ServerChanged { .. } => result.server_changes += 1,
            event => self.view.apply(&event),
        }
    }

    fn handle_commit(
        &mut self,
        end: CommitEnd,
        clock: MachineClock,
        phase: CrowdPhase,
        result: &mut CrowdResult,
    ) {
        let now = clock.now();
        let session_offset_us = self.view.session_offset_us;
        let ordered_at = clock.at(end.hlc.physical().shifted(-session_offset_us));
        let received_at = clock.at(end.received_at);
        let seen = &mut self.view.operations;
        for (node, operation) in seen.in_commit.drain(..) {
            let last = seen.last_numbers.entry(node).or_default();
            result.broken.out_of_order += u64::from(Some(operation.number) != last.checked_add(1));
            *last = operation.number;
            seen.finals += usize::from(operation.is_last());
            let is_own = node == self.node;
            self.decided += u64::from(is_own);
            if phase != CrowdPhase::Counted || operation.is_last() {
                continue;
            }
            let whole = now.since(operation.made_at);
            if is_own {
                result.own.record(whole);
            } else {
                let stages = &mut result.confirmed;
                stages.order.record(ordered_at.since(operation.made_at));
                stages.commit.record(received_at.since(ordered_at));
                stages.apply.record(now.since(received_at));
                stages.whole.record(whole);
            }
        }
    }
}

impl SessionView {
    fn apply(&mut self, event: &SessionEvent) {
        match event {
            SessionEvent::Clock(estimate) => self.session_offset_us = estimate.offset_us,
            event => self.operations.apply(event),
        }
    }
}

impl CrowdOperations {
    fn apply(&mut self, event: &SessionEvent) {
        match event {
            SessionEvent::Spawned(spawned) if is_crowd_node(&spawned.spawn) => {
                let property = spawned.spawn.properties.first();
                let last = property.and_then(|property| Operation::read(&property.value));
                let last = last.map_or(0, |operation| operation.number);
                self.last_numbers.insert(spawned.spawn.node, last);
            }
            SessionEvent::Despawned { node } => {
                self.last_numbers.remove(node);
            }
            SessionEvent::PropertySet {
                node,
                property: CONFIRMED,
                value,
                ..
            } => {
                let operation = Operation::read(value);
                self.in_commit
                    .extend(operation.map(|operation| (*node, operation)));
            }
            _ => {}
        }
    }
}

/// The properties that carry a live operation, with the bytes of each.
fn live_properties(workload: &Workload) -> impl Iterator<Item = (PropertyId, usize)> {
    (LIVE_FIRST..).map(PropertyId).zip(workload.live_values())
}

fn is_crowd_node(spawn: &Spawn) -> bool {
    let wanted = SpawnerId::opened(SPAWNER);
    matches!(spawn.origin, Origin::Scene { spawner, .. } if spawner == wanted)
}

fn spawn(node: NodeId, owner: PlayerId, workload: &Workload) -> Spawn {
    let property = |path: String, lane| PropertySpec {
        path,
        lane,
        value: Value::PackedByteArray(Vec::new()),
    };
    let confirmed = property("confirmed".to_owned(), Lane::Confirmed);
    let live = live_properties(workload);
    let live = live.map(|(id, _)| property(format!("live_{}", id.0), Lane::Live));
    let properties = [confirmed].into_iter().chain(live).collect();
    spawn_own(node, owner, SPAWNER, properties)
}

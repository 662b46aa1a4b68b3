//! Finds the items in which a player's world differs from its view.
//!
//! The view is frozen, and the player's updates are held back, as for a snapshot. The exchange only
//! decides how much of that snapshot must be sent.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use synced_protocol::{
    control,
    link::{CloseCode, ConnectionId},
    message::ServerMessage,
    sketch::{Decoder, FIRST_CELLS, Item, Occasion, Progress, SketchCells},
    time::Micros,
};
use synced_world::{World, WorldSketch};

use crate::{
    config::{RECONCILIATIONS_MAX, SKETCH_LIFETIME, SKETCH_TIMEOUT, SNAPSHOT_PART_INTERVAL},
    gateway::ledger::price,
    room::io::RoomIo,
    secret::Secret,
    timers::earliest,
};

/// The cells that a failed audit may use even in a small world, to find the nodes for the log.
const AUDIT_CELLS_MIN: usize = 1_024;
/// The number of items that the log names.
const LOGGED_ITEMS_MAX: usize = 8;
/// The memory of a node in the indexes of a copy of the world, in bytes.
const INDEXED_NODE_BYTES: usize = 64;

/// A player who needs a world.
#[derive(Debug)]
pub(super) struct Subject {
    pub(super) connection: ConnectionId,
    pub(super) view: World,
    /// The digest that the player's world did not match, if any.
    pub(super) occasion: Option<Occasion>,
}

/// A finished exchange with the items that differ, or `None` if the player needs a snapshot.
pub(super) type Finished = (Subject, Option<Vec<Item>>);

#[derive(Debug)]
pub(super) struct Reconciliations {
    secret: Secret,
    /// The sketch of the view that was reconciled last. The next one mostly has the same nodes.
    sketch: Option<SharedSketch>,
    keys_made: u64,
    /// The players for whom the sketch is being updated, one after the other.
    queue: VecDeque<Subject>,
    step_at: Micros,
    exchanges: BTreeMap<ConnectionId, Exchange>,
}

#[derive(Debug)]
struct SharedSketch {
    sketch: WorldSketch,
    expires_at: Micros,
    /// The players who have had a round with this key. It would miss the same difference again.
    users: BTreeSet<ConnectionId>,
}

#[derive(Debug)]
struct Exchange {
    subject: Subject,
    decoder: Decoder,
    deadline: Micros,
}

/// Whether a patch may be cheaper than a snapshot for a client.
pub(super) fn may_patch(
    id: ConnectionId,
    view: &World,
    occasion: Option<Occasion>,
    io: &RoomIo<'_>,
) -> bool {
    io.gateway.has_world(id) && cells_max(view, occasion, io) >= FIRST_CELLS
}

/// Returns the memory of a frozen view without its nodes, which it shares with the world.
pub(super) fn view_bytes(view: &World) -> usize {
    view.amount().nodes * INDEXED_NODE_BYTES
}

impl Reconciliations {
    pub(super) const fn new(secret: Secret) -> Self {
        Self {
            secret,
            sketch: None,
            keys_made: 0,
            queue: VecDeque::new(),
            step_at: Micros::ZERO,
            exchanges: BTreeMap::new(),
        }
    }

    /// Returns the number of exchanges that may still be added.
    pub(super) fn vacancies(&self) -> usize {
        RECONCILIATIONS_MAX.saturating_sub(self.queue.len() + self.exchanges.len())
    }

    pub(super) fn kept_views(&self) -> impl Iterator<Item = (ConnectionId, usize)> {
        let subjects = self
            .queue
            .iter()
            .chain(self.exchanges.values().map(|exchange| &exchange.subject));
        subjects.map(|subject| (subject.connection, view_bytes(&subject.view)))
    }

    pub(super) fn add(&mut self, subject: Subject) {
        self.queue.push_back(subject);
    }

    pub(super) fn remove(&mut self, id: ConnectionId) {
        self.exchanges.remove(&id);
        if let Some(shared) = &mut self.sketch {
            shared.users.remove(&id);
            if self
                .queue
                .front()
                .is_some_and(|subject| subject.connection == id)
            {
                shared.sketch.restart();
            }
        }
        self.queue.retain(|subject| subject.connection != id);
    }

    pub(super) fn release_sketch(&mut self) {
        self.sketch = None;
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        earliest([
            (!self.queue.is_empty()).then_some(self.step_at),
            self.exchanges
                .values()
                .map(|exchange| exchange.deadline)
                .min(),
            self.sketch.as_ref().map(|shared| shared.expires_at),
        ])
    }

    /// Returns a player who has not answered in time.
    pub(super) fn pop_overdue(&mut self, now: Micros) -> Option<Finished> {
        let (_, exchange) = self
            .exchanges
            .extract_if(.., |_, exchange| exchange.deadline <= now)
            .next()?;
        Some(finish(exchange.subject, None))
    }

    /// Updates the sketch by one step, and begins the next player's exchange once it is complete.
    pub(super) fn step(&mut self, io: &mut RoomIo<'_>) {
        self.sketch.take_if(|shared| shared.expires_at <= io.now);
        let Some(subject) = self.queue.front().filter(|_| self.step_at <= io.now) else {
            return;
        };
        let (id, cells_max) = (
            subject.connection,
            cells_max(&subject.view, subject.occasion, io),
        );
        self.sketch
            .take_if(|shared| shared.sketch.capacity() < cells_max || shared.users.contains(&id));
        let shared = self.sketch.get_or_insert_with(|| {
            self.keys_made += 1;
            let nonce = [io.cluster.session_time(io.now).0, self.keys_made].map(u64::to_le_bytes);
            let key = self
                .secret
                .sketch_key("sketch", nonce.as_flattened(), io.config.epsilon);
            SharedSketch {
                sketch: WorldSketch::new(key, cells_max.next_power_of_two()),
                expires_at: io.now + SKETCH_LIFETIME,
                users: BTreeSet::new(),
            }
        });
        self.step_at = io.now + SNAPSHOT_PART_INTERVAL;
        io.gateway.charge(io.now, id, price::SKETCH_STEP);
        if let Some(decoder) = shared
            .sketch
            .step(&subject.view)
            .map(|sketch| Decoder::new(sketch, cells_max))
            && let Some(subject) = self.queue.pop_front()
        {
            shared.users.insert(id);
            self.ask(subject, decoder, io);
        }
    }

    /// Handles a player's cells. They are ignored if the exchange has timed out.
    pub(super) fn on_cells(
        &mut self,
        id: ConnectionId,
        cells: &SketchCells,
        io: &mut RoomIo<'_>,
    ) -> Option<Finished> {
        let mut exchange = self.exchanges.remove(&id)?;
        // The client has learned from its welcome that its cache lacks this room.
        if cells.cells.is_empty() {
            return Some(finish(exchange.subject, None));
        }
        match exchange.decoder.add(cells) {
            Ok(Progress::Waiting) => _ = self.exchanges.insert(id, exchange),
            Ok(Progress::NeedsMore) => self.ask(exchange.subject, exchange.decoder, io),
            Ok(Progress::Decoded(items)) => return Some(finish(exchange.subject, Some(items))),
            Ok(Progress::TooLarge) => return Some(finish(exchange.subject, None)),
            Err(_) => io.gateway.close(id, CloseCode::Malformed),
        }
        None
    }

    fn ask(&mut self, subject: Subject, decoder: Decoder, io: &mut RoomIo<'_>) {
        let id = subject.connection;
        io.gateway.send_paced(
            io.now,
            id,
            control::encode(&ServerMessage::SketchRequest(decoder.request())),
        );
        self.exchanges.insert(
            id,
            Exchange {
                subject,
                decoder,
                deadline: io.now + SKETCH_TIMEOUT,
            },
        );
    }
}

fn cells_max(view: &World, occasion: Option<Occasion>, io: &RoomIo<'_>) -> usize {
    let worth = WorldSketch::cells_worth(view, io.config.epsilon);
    if occasion == Some(Occasion::Audit) {
        worth.max(AUDIT_CELLS_MIN)
    } else {
        worth
    }
}

/// Logs the result of a failed audit.
fn finish(subject: Subject, items: Option<Vec<Item>>) -> Finished {
    if subject.occasion == Some(Occasion::Audit) {
        let named = items
            .iter()
            .flatten()
            .take(LOGGED_ITEMS_MAX)
            .map(|item| subject.view.describe(*item));
        let place = items.as_ref().map_or_else(
            || "too many items to list".to_owned(),
            |items| {
                format!(
                    "{} items: {}",
                    items.len(),
                    named.collect::<Vec<_>>().join(", ")
                )
            },
        );
        tracing::warn!(
            connection = subject.connection.0,
            log_index = subject.view.log_index().0,
            "a player's world differs from the server's in {place}; it is being repaired"
        );
    }
    (subject, items)
}

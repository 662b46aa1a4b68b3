//! Tells a script at once that it changes more than the session can carry.

use std::fmt;

use synced_protocol::{
    id::{ClientSeq, NodeId, SpawnerId},
    limits::MAX_NODES,
    mutation::{Access, Limit, Rejection},
    price,
    time::Micros,
};
use synced_scene::{
    SessionQueries,
    pace::{CHANGES, Excess, Request},
};
use synced_server_core::scene_rules::SpawnerPolicy;
use synced_transport::clock;

use crate::{
    scene::report::{self, Subject},
    state::{SessionHandle, SessionState},
};

/// Why a call or a spawn is not sent.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Refusal {
    Excess(Request, Excess),
    /// The server would reject it for this reason.
    Rejected(Rejection),
}

impl Refusal {
    /// Has `mutation_rejected` emitted in the next frame, and prints an error unless a script
    /// handles that. `call` is what the script has called.
    pub(crate) fn report(self, session: &SessionHandle, node: &impl Subject, call: &str) {
        let message = format!("{call}: {self}");
        if !session.is_handled("mutation_rejected") {
            report::error(node, &message);
        }
        let unsent = ClientSeq::default();
        session.with(|state| (state.player_data).hold_rejection(unsent, self.code(), message));
    }

    const fn code(self) -> &'static str {
        match self {
            Self::Excess(..) => Rejection::TooMany.code(),
            Self::Rejected(reason) => reason.code(),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "it was refused ({}): ", self.code())?;
        match self {
            Self::Excess(request, Excess::Rate(limit)) => write!(
                f,
                "a game can make {} {} per second, and {} at once. Spread them over more time",
                limit.per_second,
                match request {
                    Request::Call => "calls",
                    Request::Spawn => "spawns",
                },
                limit.burst
            ),
            Self::Excess(_, Excess::Backlog) => f.write_str(
                "too many earlier changes wait for the server. Wait for mutation_confirmed",
            ),
            Self::Rejected(reason) => reason.fmt(f),
        }
    }
}

/// Counts a call of a node's method.
pub(super) fn admit_call(state: &mut SessionState, node: NodeId) -> Result<(), Refusal> {
    admit(state, Request::Call, node)
}

/// Counts a spawn, unless the server would reject it for a limit.
pub(super) fn admit_spawn(
    state: &mut SessionState,
    spawner: SpawnerId,
    policy: SpawnerPolicy,
) -> Result<(), Refusal> {
    let too_large = |limit| Err(Refusal::Rejected(Rejection::TooLarge(limit)));
    if state.replicated.count() >= MAX_NODES {
        return too_large(Limit::Nodes);
    }
    let limit = policy.limit_per_player as usize;
    let is_limited = limit > 0
        && policy.access != Access::Server
        && !state.myself().hosts
        && state.roots.files().limits_spawns;
    let own = || {
        state
            .replicated
            .spawned_by_player(spawner, state.connection.me())
    };
    if is_limited
        && own().count() >= limit
        && own().filter(|id| !state.is_despawning(*id)).count() >= limit
    {
        return too_large(Limit::Spawns);
    }
    admit(state, Request::Spawn, spawner.spawner)
}

fn admit(state: &mut SessionState, request: Request, by: NodeId) -> Result<(), Refusal> {
    let admitted = (state.pace).admit(clock::now(), request, by, state.proposals.len());
    admitted.map_err(|excess| Refusal::Excess(request, excess))
}

/// Charges a call that costs this many bytes, and warns if large calls delay the other changes.
pub(super) fn charge_call(session: &SessionHandle, node: NodeId, cost: usize) {
    let now = clock::now();
    let is_behind = session.with(|state| {
        state.pace.charge(now, cost);
        state.pace.is_far_behind(now)
    });
    if is_behind {
        let effect = "this node's calls delay all later changes. Send large data as a message";
        report_excess(session, node, now, effect);
    }
}

/// Warns that a node's writes wait for a later frame.
pub(super) fn report_held_back(session: &SessionHandle, node: NodeId, now: Micros) {
    let effect = "this node and others that change as often skip values until that ends. Make a \
                  value that changes in every frame a live property";
    report_excess(session, node, now, effect);
}

fn report_excess(session: &SessionHandle, node: NodeId, now: Micros, effect: &str) {
    let node = session.with(|state| {
        state
            .pace
            .is_new_excess(now)
            .then(|| state.synced_node(node))?
    });
    if let Some(node) = node {
        let (kib, numbers) = (
            CHANGES.per_second >> 10,
            CHANGES.per_second as usize / price::WRITE_BYTES,
        );
        let message = format!(
            "the game confirms more than {kib} KiB or {numbers} numbers per second (too_many), so \
             {effect}. See docs/limits.md"
        );
        report::warning(&node, &message);
    }
}

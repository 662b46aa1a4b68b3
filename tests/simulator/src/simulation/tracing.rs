//! Writes the steps of the replicas to the trace.

use synced_consensus::RaftRole;
use synced_protocol::time::Micros;

use super::server::SimulatedServer;
use crate::{
    system::GROUP,
    trace::{RaftTrace, TraceAction, TraceLine, replica_name, replica_names},
};

/// Returns the next line of the trace for `server`.
pub(super) fn trace_line(
    trace: &RaftTrace,
    now: Micros,
    servers: &[SimulatedServer],
    server: &SimulatedServer,
    action: TraceAction,
) -> Option<TraceLine> {
    let serving = servers.iter().filter(|server| server.holds_lease(now));
    let serving = serving
        .map(|server| replica_name(server.replica()))
        .collect();
    if matches!(action, TraceAction::Crash | TraceAction::Lost) {
        return Some(TraceLine {
            t: now.0,
            action,
            role: "down",
            serving,
            ..trace.last(server.replica())?.clone()
        });
    }
    let (status, image) = (server.status()?, server.disk().group(GROUP)?);
    let vote = image.hard_state().vote;
    // The specification has no pre-vote: a candidate is a follower until it has voted for itself.
    let role = match status.role {
        RaftRole::Leader => "leader",
        RaftRole::Candidate if vote == Some(server.replica()) => "candidate",
        _ => "follower",
    };
    Some(TraceLine {
        t: now.0,
        replica: replica_name(server.replica()),
        action,
        term: status.term.0,
        vote: vote.map(replica_name).unwrap_or_default(),
        role,
        log_len: image.last().0,
        last_term: image.last_term(),
        commit: status.committed.0,
        voters: replica_names(&status.members.voters),
        outgoing: replica_names(&status.members.outgoing),
        serving,
    })
}

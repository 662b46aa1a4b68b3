//! Proposes the values that scripts have written to confirmed properties.

use smallvec::SmallVec;
use synced_client::limits::PROPOSAL_BYTES_PER_SECOND_MAX;
use synced_protocol::{
    id::{LogIndex, NodeId, PropertyId},
    limits::Sizes,
    limits::{MAX_TREE_DEPTH, MIN_EDITED_VALUE_BYTES},
    mutation::{Access, Guard, Mutation, Transaction},
    note::{Former, Note},
    price,
    time::Micros,
    value::Value,
};
use synced_scene::pace::CHANGES;
use synced_transport::clock;

use super::{jumps, limits};
use crate::{
    scene::{confirm, owner_only, report, unseen},
    state::{OptimisticChange, PropertyKey, Proposal, SessionHandle, SessionState},
};

/// An edit also costs a byte for this many of the whole value, which the session may send at that
/// multiple of the game's rate.
const WHOLE_PER_BYTE: usize = (PROPOSAL_BYTES_PER_SECOND_MAX / CHANGES.per_second) as usize;
/// Or one for this many bytes of its memory, with which the server's work grows.
const MEMORY_PER_BYTE: usize = 32;

/// The written properties of one node.
pub(super) type Values = Vec<(PropertyId, Value)>;

/// Proposes the writes of a frame, except those that must wait for the rate limit. A property with
/// a setter follows the plain ones, which that setter may read. Runs getters.
pub(super) fn propose_frame(
    session: &SessionHandle,
    written: &mut Vec<(NodeId, Values)>,
    now: Micros,
) {
    let mut with_setters = Vec::new();
    session.with(|state| state.pace.sort(written));
    for (node, values) in written.drain(..) {
        let (is_admitted, has_setters) = session.with(|state| {
            let has_setter = |(property, _): &_| has_setter(state, node, *property);
            let has_setters = values.iter().any(has_setter);
            let pending = state.proposals.len();
            (state.pace.admits_write(now, node, pending), has_setters)
        });
        if !is_admitted {
            limits::report_held_back(session, node, now);
        } else if has_setters {
            // The next nodes must not find the budget unused.
            session.with(|state| state.pace.reserve(now, price::WRITE_BYTES));
            with_setters.push((node, values));
        } else {
            propose_with_jumps(session, node, values, now);
        }
    }
    session.with(|state| state.pace.release(with_setters.len() * price::WRITE_BYTES));
    for (node, values) in with_setters.iter_mut().skip(1) {
        let plain: Values = session.with(|state| {
            let is_plain = |(property, _): &mut _| !has_setter(state, *node, *property);
            values.extract_if(.., is_plain).collect()
        });
        if !plain.is_empty() {
            propose_with_jumps(session, *node, plain, now);
        }
    }
    for (node, values) in with_setters {
        propose_with_jumps(session, node, values, now);
    }
}

fn has_setter(state: &SessionState, node: NodeId, property: PropertyId) -> bool {
    let property = state.scene.property(PropertyKey { node, property });
    property.is_some_and(|property| property.target().has_setter())
}

/// Proposes a node's written values and its jumps in one transaction, after proposing any jumps of
/// its ancestors. Runs getters, which may free any node.
pub(super) fn propose_with_jumps(
    session: &SessionHandle,
    node: NodeId,
    mut written: Values,
    now: Micros,
) {
    written.retain(|&(property, _)| !is_awaited(session, PropertyKey { node, property }));
    let above = |id: &NodeId| session.with(|state| jumps::held_ancestor(state, *id));
    for ancestor in std::iter::successors(above(&node), above).take(MAX_TREE_DEPTH) {
        let mut jumped = Vec::new();
        jumps::append(session, ancestor, &mut jumped, now);
        session.with(|state| {
            if !jumped.is_empty()
                && state.may_write(ancestor)
                && state.write_order.is_first_jump(ancestor)
            {
                propose(state, ancestor, jumped, None);
            }
        });
    }
    let confirmed = written.len();
    jumps::append(session, node, &mut written, now);
    if written.is_empty() {
        return;
    }
    let containers: SmallVec<_, 8> = written
        .iter()
        .filter(|(_, value)| matches!(value, Value::Array(_) | Value::Dictionary(_)))
        .map(|&(property, _)| PropertyKey { node, property })
        .collect();
    session.with(|state| {
        unseen::keep_all(state, node, &mut written);
        let has_jumps = written.len() > confirmed;
        propose_in_groups(state, node, written, has_jumps);
    });
    for at in containers {
        unseen::read_back(session, at);
    }
}

/// Reports a write to an owner-only property whose value has yet to arrive.
fn is_awaited(session: &SessionHandle, at: PropertyKey) -> bool {
    let is_awaited = session.with(|state| owner_only::is_awaited(state, at));
    if is_awaited {
        let path = session.with(|state| report::property_path(state, at).map(str::to_owned));
        let message = format!(
            "property \"{}\" was changed locally but is not synced: it is owner-only, and its real \
             value arrives with the ownership. Wait for ownership_changed before you write it",
            path.unwrap_or_default()
        );
        report::error_at(session, at.node, &message);
    }
    is_awaited
}

/// Proposes together those of a node's values that can share a verdict.
fn propose_in_groups(state: &mut SessionState, node: NodeId, mut values: Values, has_jumps: bool) {
    if values.len() == 1 {
        return propose(state, node, values, None);
    }
    values.sort_by_key(|(property, _)| has_setter(state, node, *property));
    // Where several players write, a conflict on one property must not undo the others.
    let policy = state.scene.get(node).map(|known| known.config().policy);
    let is_shared = !has_jumps
        && policy.is_some_and(|policy| matches!(policy.write, Access::Anyone | Access::Role(_)));
    // Values that fit their node may not fit one transaction.
    let is_large = |value: &Value| value.encoded_len() > Sizes::SMALL.value.bytes;
    // A reference waits for the spawn of its node, which must not delay the other values.
    let first = state.write_order.span_of(node, &Value::Nil);
    let group_of = |state: &SessionState, (property, value): &(PropertyId, Value)| {
        let synced = state.scene.property(PropertyKey {
            node,
            property: *property,
        });
        (
            state.write_order.span_of(node, value) > first,
            synced.and_then(|synced| synced.basis().seen),
            (is_shared || is_large(value)).then_some(*property),
        )
    };
    values.sort_by_key(|value| group_of(state, value).0);
    while let Some(group) = values.first().map(|value| group_of(state, value)) {
        let together =
            Vec::from_iter(values.extract_if(.., |value| group_of(state, value) == group));
        propose(state, node, together, None);
    }
}

/// Proposes written values. With a `guard`, the game is not notified of the result.
pub(super) fn propose(
    state: &mut SessionState,
    node: NodeId,
    properties: Values,
    guard: Option<Guard>,
) {
    let change = |(property, _): &(PropertyId, Value)| {
        let property = *property;
        let at = PropertyKey { node, property };
        match guard {
            Some(_) => OptimisticChange::EffectEnd(at),
            None => OptimisticChange::Property(at),
        }
    };
    let changes = properties.iter().map(change).collect();
    let mut transaction = Transaction {
        guards: guard.into_iter().collect(),
        steps: vec![Mutation::SetProperties {
            node,
            properties: properties.clone(),
        }],
    };
    let mut cost = 0;
    if guard.is_none() {
        add_seen(state, &mut transaction);
        for (property, value) in &properties {
            let property = *property;
            cost += add_former(
                state,
                PropertyKey { node, property },
                value,
                &mut transaction,
            );
        }
    }
    let spans = properties
        .iter()
        .map(|(_, value)| state.write_order.span_of(node, value));
    let span = spans.max().unwrap_or_default();
    let proposal = Proposal::with_changes(transaction, changes);
    if let Some(seq) = state.propose_in(Some(span), proposal) {
        if state.span().is_some() {
            state.write_order.follows(node, span);
        }
        (state.pace).wrote(clock::now(), node, cost.max(price::WRITE_BYTES));
        confirm::wrote(state, node, properties, seq);
    }
}

/// Tells the leader up to which entry this game has seen the confirmed properties that a
/// transaction writes.
pub(crate) fn add_seen(state: &SessionState, transaction: &mut Transaction) {
    let written = transaction.steps.iter().filter_map(|step| match step {
        Mutation::SetProperties { node, properties } => Some((*node, properties)),
        _ => None,
    });
    let properties = written
        .flat_map(|(node, values)| values.iter().map(move |(property, _)| (node, *property)))
        .filter_map(|(node, property)| state.scene.property(PropertyKey { node, property }))
        .filter(|property| !property.is_live());
    // A setter or a call can write in the middle of a commit, whose index only the version has.
    let (mut latest, mut earliest) = (None, None::<LogIndex>);
    for property in properties {
        latest = latest.max(Some(property.version().max(state.replicated.log_index())));
        earliest = earliest.into_iter().chain(property.basis().seen).min();
    }
    (transaction.guards).extend(earliest.or(latest).map(Guard::Seen));
}

/// Adds the value that a write replaces, if the leader may need it. Returns the write's cost.
fn add_former(
    state: &SessionState,
    at: PropertyKey,
    value: &Value,
    transaction: &mut Transaction,
) -> usize {
    let whole = price::of_value(value);
    let Some(property) = state.scene.property(at).filter(|known| !known.is_live()) else {
        return whole;
    };
    let basis = property.basis();
    // Another game's declaration may win, and have the same value in a version that is unknown
    // here.
    let is_undeclared = property.version() == LogIndex::ZERO && at.node.is_derived();
    let is_sent = value.is_container() || is_undeclared || basis.seen == Some(LogIndex::ZERO);
    let former = (basis.value.as_ref().or_else(|| state.replicated.value(at)))
        .filter(|_| is_sent || whole >= MIN_EDITED_VALUE_BYTES)
        .map(|former| Former::new(at.node, at.property, former, value));
    let edit_bytes = former.as_ref().and_then(Former::edit_bytes);
    let growth = || {
        let former = basis.value.as_ref().or_else(|| state.replicated.value(at));
        (value.encoded_len()).saturating_sub(former.map_or(0, Value::encoded_len))
    };
    let former = former.filter(|_| is_sent);
    (transaction.steps).extend(former.map(|former| Note::Former(former).into()));
    edit_bytes.map_or(whole, |bytes| {
        2 * bytes
            + growth()
            + (value.encoded_len() / WHOLE_PER_BYTE).max(value.memory_bytes() / MEMORY_PER_BYTE)
    })
}

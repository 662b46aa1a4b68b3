//! Keeps the properties of each `SyncedPlayerData` in step with its section. A function that
//! takes the session's handle can run scripts.

use std::{rc::Rc, time::Duration};

use godot::prelude::*;
use synced_client::{
    event::{CommitEnd, SessionEvent},
    limits::PLAYER_DATA_LINGER_MAX,
    player_data::{Link, Notice, SaveFault},
};
use synced_protocol::{
    id::NodeId, intent::Outcome, mutation::Rejection, room_part::RoomFault, value::Value,
};
use synced_transport::{clock, worker};

use super::report;
use crate::{
    engine::{
        directory::NodeDirectory,
        error_log,
        variant::{self, Unsupported},
    },
    state::{DataBinding, Label, Proposal, SessionHandle, SessionState, Urgency},
};

/// The code for a change that is undone because the device cannot save it.
pub(crate) const NOT_SAVED: &str = "not_saved";

/// Gives a node that has entered the tree the values of its section.
pub(crate) fn bind(session: &SessionHandle, binding: DataBinding) {
    take_assignments(session);
    let count = session.with(|state| {
        state
            .player_data
            .section(binding.section())
            .spec()
            .properties
            .len()
    });
    (0..count).for_each(|index| show(session, &binding, index));
    session.with(|state| state.player_data.bind(Rc::new(binding)));
    follow(session);
}

/// Shows what the files have accepted, and what other instances have saved. Runs only before a
/// frame's scripts, so that no value changes between their reading and their writing it.
pub(crate) fn follow_files(session: &SessionHandle) {
    session.with(|state| state.player_data.poll_files());
    follow_news(session);
}

/// Runs at the end of each frame.
pub(crate) fn run(session: &SessionHandle) {
    send(session, Urgency::IfDue);
    for binding in session.with(|state| state.player_data.take_entered()) {
        binding.emit("loaded", &[]);
    }
}

/// Sends and saves what scripts have assigned.
pub(crate) fn send(session: &SessionHandle, urgency: Urgency) {
    if !session.with(|state| state.player_data.is_used()) {
        return;
    }
    follow(session);
    let faults = session.with(|state| {
        let SessionState {
            player_data,
            connection,
            proposals,
            ..
        } = state;
        player_data.send(clock::now(), urgency, |transaction| {
            let (transaction, pending) = Proposal::labeled(transaction, Label::PlayerData).split();
            let seq = connection.channel()?.propose(transaction);
            proposals.push(seq, pending);
            Some(seq)
        });
        player_data.write(Some(clock::now()));
        player_data.take_unreadable()
    });
    for (section, fault) in faults {
        for_each_node(session, section, |binding| {
            report::error(binding.node(), &fault)
        });
    }
}

/// Takes this player's data out of the events that wait for it at a join.
pub(crate) fn read_ahead(state: &mut SessionState) {
    let (me, requests) = (state.connection.me(), state.proposals.of_player_data());
    let (data, Some(channel)) = (&mut state.player_data, state.connection.channel()) else {
        return;
    };
    channel.read_ahead(|event| {
        let node = match &event {
            _ if !data.holds_events() => return Some(event),
            SessionEvent::Spawned(new) | SessionEvent::Reshaped(new) => new.spawn.node,
            SessionEvent::PropertySet { node, .. }
            | SessionEvent::Despawned { node }
            | SessionEvent::Left { node } => *node,
            SessionEvent::Rejected { seq, reason } if requests.contains(seq) => {
                // A section ignores the repetition of an answer.
                data.on_answer(clock::now(), *seq, Err(*reason));
                return Some(event);
            }
            other => {
                data.set_holds_events(!interrupts_loading(other));
                return Some(event);
            }
        };
        if data.is_mirror_of(me, node) {
            data.apply(event)
        } else {
            Some(event)
        }
    });
}

/// Whether the data cannot arrive before this event is applied, or must not overtake it.
fn interrupts_loading(event: &SessionEvent) -> bool {
    match event {
        SessionEvent::Ended(_) | SessionEvent::Reconnecting { .. } => true,
        SessionEvent::SceneEnded { nodes } => nodes
            .iter()
            .any(|node| *node == NodeId::ROOT || node.is_mirror()),
        _ => false,
    }
}

/// Waits for the results of this game's writes, because the session is about to end without a
/// further frame. `pause` returns whether to go on waiting. Drops all other events.
pub(crate) fn settle(state: &mut SessionState, mut pause: impl FnMut() -> bool) {
    let mut pending = state.proposals.of_player_data();
    while !pending.is_empty() {
        if let Some(channel) = state.connection.channel() {
            channel.flush();
        }
        state.connection.step();
        let Some(channel) = state.connection.channel() else {
            return;
        };
        let (seq, answer) = match channel
            .next_event()
            .map(|event| state.player_data.apply(event))
        {
            None if pause() => continue,
            None | Some(Some(SessionEvent::Ended(_))) => return,
            Some(Some(SessionEvent::Rejected { seq, reason })) => (seq, Err(reason)),
            Some(Some(SessionEvent::CommitEnd(CommitEnd { own: Some(seq), .. }))) => (seq, Ok(())),
            Some(Some(SessionEvent::Outcome { seq, outcome })) => match *outcome {
                Outcome::Committed { .. } => (seq, Ok(())),
                Outcome::Aborted(abort) => (seq, Err(abort.reason)),
            },
            Some(Some(SessionEvent::CommitEnd(_))) => {
                let link = link(state);
                state.player_data.advance(link);
                continue;
            }
            Some(_) => continue,
        };
        pending.retain(|other| *other != seq);
        state.player_data.on_answer(clock::now(), seq, answer);
    }
}

/// Completes this game's writes and files, because the process exits. `pump` moves packets.
pub(crate) fn finish(state: &mut SessionState, mut pump: impl FnMut()) {
    let until = clock::now() + PLAYER_DATA_LINGER_MAX;
    settle(state, || {
        pump();
        worker::sleep(Duration::from_millis(2));
        clock::now() < until
    });
    state.player_data.end_session();
    state.player_data.finish_files();
}

/// Like [`follow`], if the room has sent anything since.
pub(crate) fn follow_news(session: &SessionHandle) {
    if session.with(|state| state.player_data.has_news()) {
        follow(session);
    }
}

/// Shows the values that count now, and then emits the signals.
pub(crate) fn follow(session: &SessionHandle) {
    take_assignments(session);
    let (notices, undone) = session.with(|state| {
        let (link, data) = (link(state), &mut state.player_data);
        (data.follow(link), data.take_undone())
    });
    while let Some((section, index)) = session.with(|state| state.player_data.next_unshown()) {
        for_each_node(session, section, |binding| show(session, binding, index));
        take_assignments(session);
    }
    for (section, notice) in notices {
        for_each_node(session, section, |binding| {
            announce(session, binding, notice)
        });
    }
    for (section, index, fault) in undone {
        let (code, reason) = describe_unsaved(&fault);
        for_each_node(session, section, |binding| {
            reject(session, binding, index, code, &reason)
        });
    }
    while let Some((player, section)) = session.with(|state| {
        state
            .connection
            .is_joined()
            .then(|| state.player_data.poll_loaded())?
    }) {
        if session.with(|state| {
            !state.connection.is_implicit() && state.roster.rights(state.connection.me()).hosts
        }) {
            for_each_node(session, section, |binding| {
                binding.emit("player_loaded", vslice![i64::from(player.0)])
            });
        }
    }
}

/// Converts a value that is to be stored.
pub(crate) fn to_value(value: &Variant) -> Result<Value, String> {
    variant::to_value(value, &NodeDirectory::default()).map_err(describe_fault)
}

fn describe_fault(fault: Unsupported) -> String {
    match fault {
        Unsupported::UnsyncedNode => "a node cannot be stored. Store its scene's path".to_owned(),
        fault => fault.to_string(),
    }
}

/// Returns the code and the reason for a change that the device has not saved.
pub(crate) fn describe_unsaved(fault: &SaveFault) -> (&'static str, String) {
    match fault {
        SaveFault::Refused(reason) => (
            reason.code(),
            "another instance of the game has changed the player's data first".to_owned(),
        ),
        SaveFault::Disk(text) => (NOT_SAVED, text.clone()),
    }
}

/// Explains a rejection that concerns a mirror, which has no path in the tree.
pub(crate) fn explain(reason: Rejection) -> Option<String> {
    Some(match reason {
        Rejection::ServerOnly(node) if node.is_mirror() => "write_access of the player's data is \
            Server: change it in a mod, a game server or a hosting game"
            .to_owned(),
        Rejection::NotOwner { node, .. } if node.is_mirror() => {
            "write_access of the player's data \
            is Owner: set it to Anyone or Server to let a game server change it"
                .to_owned()
        }
        _ => {
            let mut is_mirror = false;
            let text = report::replace_ids(&reason.to_string(), |node| {
                is_mirror = node.is_mirror();
                "the player's data".to_owned()
            });
            is_mirror.then_some(text)?
        }
    })
}

fn link(state: &SessionState) -> Link {
    let (connection, me) = (&state.connection, state.connection.me());

    if connection.is_replaying() || connection.is_idle() && state.room_requests.change().is_none() {
        Link::Offline
    } else if !connection.is_up() || state.roster.is_game_server(me) {
        Link::Pending
    } else if state.roster.is_hosted() {
        Link::Hosted(me)
    } else {
        Link::Service(me)
    }
}

/// Tells the sections what scripts have assigned.
pub(crate) fn take_assignments(session: &SessionHandle) {
    for binding in session.with(|state| state.player_data.bindings()).iter() {
        for (index, value) in binding.take_changes() {
            match variant::to_value(&value, &NodeDirectory::default()) {
                Ok(_)
                    if session
                        .with(|state| state.player_data.is_unshown(binding.section(), index)) =>
                {
                    let reason = Rejection::Room(RoomFault::Conflict);
                    announce(session, binding, Notice::Rejected(index, reason));
                }
                Ok(value) => {
                    session.with(|state| state.player_data.assign(binding.section(), index, value));
                    for_each_node(session, binding.section(), |other| {
                        if !std::ptr::eq(other, &**binding) {
                            show(session, other, index);
                            announce(session, other, Notice::Changed(index));
                        }
                    });
                }
                Err(fault) => {
                    show(session, binding, index);
                    reject(
                        session,
                        binding,
                        index,
                        fault.code(),
                        &describe_fault(fault),
                    );
                }
            }
        }
    }
}

fn for_each_node(session: &SessionHandle, section: usize, mut visit: impl FnMut(&DataBinding)) {
    for binding in session.with(|state| state.player_data.bindings()).iter() {
        if binding.section() == section && binding.node().is_instance_valid() {
            visit(binding);
        }
    }
}

fn show(session: &SessionHandle, binding: &DataBinding, index: usize) {
    let value = session.with(|state| {
        variant::to_engine(
            state.player_data.section(binding.section()).value(index),
            &NodeDirectory::default(),
        )
    });
    binding.show(index, &value);
}

fn path(session: &SessionHandle, binding: &DataBinding, index: usize) -> String {
    session.with(|state| {
        state
            .player_data
            .section(binding.section())
            .spec()
            .properties[index]
            .0
            .clone()
    })
}

fn announce(session: &SessionHandle, binding: &DataBinding, notice: Notice) {
    let describe = |reason| explain(reason).unwrap_or_else(|| Rejection::to_string(&reason));
    match notice {
        Notice::Changed(index) => binding.emit("changed", vslice![path(session, binding, index)]),
        Notice::Loaded => binding.emit("loaded", &[]),
        Notice::Rejected(index, reason @ Rejection::Room(RoomFault::Conflict)) => {
            let advice = "a transaction, the server or another device has changed it first. \
                Change counters with SyncedTransaction.add_to_player_data()";
            reject(session, binding, index, reason.code(), advice);
        }
        Notice::Rejected(index, reason) => {
            reject(session, binding, index, reason.code(), &describe(reason))
        }
        Notice::TooEarly(index) => {
            let advice = "the server's values have not arrived yet. Wait for the signal loaded";
            reject(session, binding, index, "not_loaded", advice);
        }
        Notice::Refused(reason) => {
            let message = format!("the room refuses this data: {}", describe(reason));
            report::error(binding.node(), &message);
        }
    }
}

fn reject(session: &SessionHandle, binding: &DataBinding, index: usize, code: &str, reason: &str) {
    let (node, path) = (binding.node(), path(session, binding, index));
    let message = format!("the assignment to \"{path}\" is not stored: {reason}");
    if node.is_instance_valid() && !error_log::is_handled(node, "write_rejected") {
        report::error(node, &message);
    }
    binding.emit("write_rejected", vslice![code, message]);
}

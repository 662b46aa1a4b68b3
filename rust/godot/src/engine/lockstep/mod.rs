//! Runs the engine's frames on the virtual time of a test. See [`synced_transport::lockstep`].

mod schedule;
mod stretch;

use std::{cell::RefCell, process};

use godot::{
    classes::{Engine, Os, notify::NodeNotification},
    global,
    prelude::*,
};
use synced_protocol::time::Micros;
use synced_scene::IdHasher;
use synced_transport::{
    clock,
    lockstep::{self, Participant, TICKET_VARIABLE},
    worker,
};

use self::{schedule::Schedule, stretch::Stretch};
use super::hierarchy;

/// The time that one step of a loop with a budget takes in lockstep.
pub(crate) const STEP_COST: Micros = Micros(10);
/// How long a game keeps running after it has announced a sleep. Android leaves it longer.
const ANNOUNCEMENT_TIME: Micros = Micros::from_millis(300);

thread_local! {
    static FRAMES: RefCell<Option<Frames>> = const { RefCell::new(None) };
}

#[derive(Debug)]
struct Frames {
    schedule: Schedule,
    stretch: Stretch,
}

/// Joins the run that the environment names, if any. Must precede the first use of the clock.
pub(crate) fn join() {
    match lockstep::join() {
        Ok(Some(participant)) => IdHasher::fix(participant.ticket().seed),
        Ok(None) => {}
        Err(message) => {
            godot_error!("SyncedSession: {message}.");
            process::exit(1);
        }
    }
}

/// Waits for the first frame's turn. Until here, the games of a run load at the same time.
pub(crate) fn begin() {
    let Some(participant) = lockstep::current() else {
        return;
    };
    let ticket = participant.ticket();
    // A process that this game starts has no part in the run.
    Os::singleton().unset_environment(TICKET_VARIABLE);
    global::seed(ticket.seed.cast_signed());
    if let Some(tree) = hierarchy::scene_tree() {
        let restore = || _ = with_frames(|frames| frames.stretch.restore());
        tree.signals().physics_frame().connect(restore);
        tree.signals().process_frame().connect(restore);
    }
    participant.wait_until(clock::now());
    FRAMES.set(Some(Frames {
        schedule: Schedule::new(ticket.seed, ticket.pace, clock::now()),
        stretch: Stretch::new(ticket.pace.fixed_fps),
    }));
}

/// Runs after the scripts of a frame, and makes it as long as slow scripts would.
pub(crate) fn after_scripts() {
    if let Some(participant) = lockstep::current()
        && let Some(Some(stall)) = with_frames(|frames| frames.schedule.stall(clock::now()))
    {
        participant.wait_until(clock::now() + stall);
    }
}

/// Waits until the next frame is due.
pub(crate) fn end_frame() {
    let Some(participant) = lockstep::current() else {
        return;
    };
    after_scripts();
    if let Some(Some(span)) = with_frames(|frames| frames.schedule.sleep(clock::now())) {
        sleep(participant, span, true);
    }
    let max_fps = Engine::singleton().get_max_fps();
    let next = with_frames(|frames| {
        let next = frames.schedule.next_frame(clock::now(), max_fps);
        frames.stretch.apply(next.seconds, next.is_late);
        next.begins_at
    });
    participant.count_frame();
    participant.wait_until(next.unwrap_or_default());
    worker::call_all();
}

/// Stops the whole game, as a headset does when it sleeps.
pub(crate) fn sleep(participant: &Participant, span: Micros, is_announced: bool) {
    let notify = |what: NodeNotification| {
        if let Some(mut root) = hierarchy::tree_root().filter(|_| is_announced) {
            root.propagate_notification(what.into());
        }
    };
    notify(NodeNotification::APPLICATION_PAUSED);
    if is_announced {
        participant.wait_until(clock::now() + ANNOUNCEMENT_TIME);
    }
    participant.sleep_until(clock::now() + span);
    notify(NodeNotification::APPLICATION_RESUMED);
}

fn with_frames<T>(act: impl FnOnce(&mut Frames) -> T) -> Option<T> {
    FRAMES.with_borrow_mut(|frames| frames.as_mut().map(act))
}

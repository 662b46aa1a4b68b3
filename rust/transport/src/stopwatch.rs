//! Measures the time that a server's logic spends on each network's tasks.
//!
//! The server gets [`switch`] as its [`TaskObserver`](synced_protocol::link::TaskObserver), and
//! [`deliver`] is called after each of its events.

use std::{cell::RefCell, collections::VecDeque};

use synced_protocol::{
    link::{Event, Logic, Measurement, Task},
    time::Micros,
};

use crate::{clock, process_usage};

/// The most time that a stall can add to a task. The thread's CPU time takes a system call, so it
/// is read only about this often, and shorter tasks are timed by the monotonic clock alone.
const PRECISION: Micros = Micros(250);

thread_local! {
    /// CPU time belongs to a thread, and a thread drives one server.
    static STOPWATCH: RefCell<Stopwatch> = RefCell::default();
}

/// Ends the running task of this thread, and starts `next`. Nothing is measured on Windows, whose
/// clock of CPU time is too coarse to tell work from a stall.
pub fn switch(next: Option<Task>) {
    let cpu_time = || process_usage::thread_cpu_time().map(clock::micros);
    STOPWATCH.with_borrow_mut(|watch| watch.switch(next, clock::now(), cpu_time));
}

/// Passes the times of this thread's finished tasks to the logic. `now` is the local time of the
/// event that the logic has just handled.
pub fn deliver(now: Micros, logic: &mut impl Logic) {
    while let Some((task, time)) = STOPWATCH.with_borrow_mut(|watch| watch.finished.pop_front()) {
        logic.handle(now, Event::Measured(Measurement::Work { task, time }));
    }
}

#[derive(Debug, Default)]
struct Stopwatch {
    /// The running task, and the local time of its start.
    running: Option<(Task, Micros)>,
    /// The local time of the last reading of the CPU time, and its result.
    reading: Option<(Micros, Micros)>,
    finished: VecDeque<(Task, Micros)>,
}

impl Stopwatch {
    fn switch(
        &mut self,
        next: Option<Task>,
        now: Micros,
        cpu_time: impl FnOnce() -> Option<Micros>,
    ) {
        let mut time_max = PRECISION;
        if self.reading.is_none_or(|(at, _)| now.since(at) > PRECISION) {
            let Some(used) = cpu_time() else {
                return;
            };
            if let Some((_, used_before)) = self.reading.replace((now, used)) {
                time_max = used.since(used_before);
            }
        }
        if let Some((task, began_at)) = self.running {
            self.finished
                .push_back((task, now.since(began_at).min(time_max)));
        }
        self.running = next.map(|task| (task, now));
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::network::NetworkHash;

    use super::*;

    const ANN: Task = Task::Request(NetworkHash(1));
    const BEN: Task = Task::Datagram(NetworkHash(2));

    #[test]
    fn a_task_is_charged_neither_for_a_stall_nor_for_other_work() {
        let mut watch = Stopwatch::default();
        for (next, now, used) in [
            (Some(ANN), 0, 0),
            (Some(BEN), 30_000, 30_000),
            (None, 30_010, 30_010),
            (Some(BEN), 90_000, 90_000),
            (None, 5_000_000, 90_020),
        ] {
            watch.switch(next, Micros(now), || Some(Micros(used)));
        }
        let expected = [(ANN, Micros(30_000)), (BEN, Micros(10)), (BEN, Micros(20))];
        assert_eq!(watch.finished, expected);
    }

    #[test]
    fn nothing_is_measured_without_a_clock_of_cpu_time() {
        let mut watch = Stopwatch::default();
        watch.switch(Some(ANN), Micros(0), || None);
        watch.switch(None, Micros(30_000), || None);
        assert_eq!(watch.finished, []);
    }
}

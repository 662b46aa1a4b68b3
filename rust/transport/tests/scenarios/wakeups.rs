//! Wake-ups of a logic.

use std::sync::mpsc;

use synced_protocol::{
    link::{Event, Logic, Output},
    time::Micros,
};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, DriverHandle, Waker, clock, limits::WAKE_INTERVAL_MIN,
};

/// A logic with one deadline that records when it is woken.
struct Sleeper {
    deadline: Option<Micros>,
    woken: mpsc::Sender<Micros>,
}

impl Logic for Sleeper {
    fn handle(&mut self, now: Micros, event: Event) {
        assert!(matches!(event, Event::Woken), "{event:?}");
        let _ = self.woken.send(now);
    }

    fn poll_output(&mut self) -> Option<Output> {
        None
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.deadline
    }

    fn is_finished(&self) -> bool {
        false
    }
}

fn sleep(
    deadline: Option<Micros>,
    waker: &Waker,
) -> (DriverHandle<Sleeper>, mpsc::Receiver<Micros>) {
    let config = ClientEndpointConfig::new("localhost".parse().unwrap());
    let (woken, times) = mpsc::channel();
    let sleeper = Sleeper { deadline, woken };
    let handle = ClientEndpoint::new(config)
        .unwrap()
        .spawn(sleeper, waker.clone());
    (handle.unwrap(), times)
}

#[test]
fn a_state_machine_is_woken_at_its_deadline_and_not_before() {
    let deadline = clock::now() + Micros::from_millis(20);
    let (_handle, times) = sleep(Some(deadline), &Waker::new());
    assert!(times.recv().unwrap() >= deadline);
}

#[test]
fn a_deadline_that_stays_in_the_past_causes_no_busy_loop() {
    let (_handle, times) = sleep(Some(Micros::ZERO), &Waker::new());
    let times: Vec<_> = times.iter().take(20).collect();
    for pair in times.windows(2) {
        assert!(pair[1].since(pair[0]) >= WAKE_INTERVAL_MIN, "{times:?}");
    }
}

#[test]
fn a_waker_works_without_a_deadline_and_before_the_driver_starts() {
    let waker = Waker::new();
    waker.wake();
    let (_handle, times) = sleep(None, &waker);
    for _ in 0..3 {
        times.recv().unwrap();
        assert!(times.try_recv().is_err());
        waker.wake();
    }
}

//! Wake-ups of a logic.

use std::{sync::mpsc, time::Duration};

use synced_protocol::{
    link::{Event, Logic, Measurement, Output},
    time::Micros,
};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, DriverHandle, ServerEndpoint, ServerEndpointConfig,
    ServerIdentity, Waker, clock, limits::WAKE_INTERVAL_MIN,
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

/// Blocks its thread until it is told that it is busy, then idles until it is told that.
struct Worker {
    is_working: bool,
    deadline: Micros,
    done: mpsc::Sender<()>,
}

impl Logic for Worker {
    fn handle(&mut self, now: Micros, event: Event) {
        match event {
            Event::Measured(Measurement::Load { busy_percent: 90.. }) => self.is_working = false,
            Event::Measured(Measurement::Load { busy_percent: ..50 }) if !self.is_working => {
                _ = self.done.send(())
            }
            Event::Woken if self.is_working => std::thread::sleep(Duration::from_millis(20)),
            _ => {}
        }
        self.deadline = now + Micros::from_millis(10);
    }

    fn poll_output(&mut self) -> Option<Output> {
        None
    }

    fn poll_deadline(&self) -> Option<Micros> {
        Some(if self.is_working {
            Micros::ZERO
        } else {
            self.deadline
        })
    }

    fn is_finished(&self) -> bool {
        false
    }
}

#[test]
fn a_server_learns_when_its_thread_is_busy_and_when_it_is_idle() {
    let config = ServerEndpointConfig::new(
        ([127, 0, 0, 1], 0).into(),
        ServerIdentity::self_signed().unwrap(),
    );
    let (done, is_done) = mpsc::channel();
    let worker = Worker {
        is_working: true,
        deadline: Micros::ZERO,
        done,
    };
    let _handle = ServerEndpoint::bind(config)
        .unwrap()
        .spawn(worker, Waker::new())
        .unwrap();
    is_done.recv_timeout(crate::support::TEST_TIMEOUT).unwrap();
}

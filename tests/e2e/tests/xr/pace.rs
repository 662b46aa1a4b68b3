//! Measures whether this machine can wake a thread at 1 kHz, independently of the code under test.

use std::time::Duration;

use synced_harness::{
    Failure, Outcome,
    clock::{self, Nanos},
};

/// If a thread that only sleeps wakes at a lower rate than this, the machine is too busy for a
/// valid measurement.
const IDLE_RATE_HZ_MIN: f64 = 800.0;

/// Ends the test as inconclusive if [`keep_pace`] returned a low rate.
pub(crate) fn require_idle_machine(rate_hz: f64) -> Outcome {
    if rate_hz >= IDLE_RATE_HZ_MIN {
        return Ok(());
    }
    let reason = format!("the machine woke an idle thread at {rate_hz:.0} Hz instead of 1 kHz");
    Err(Failure::inconclusive(reason))
}

/// Sleeps until each deadline of a 1 kHz clock, and returns the number of deadlines met per second.
pub(crate) fn keep_pace(time: Duration) -> f64 {
    let began = clock::now();
    let (end, mut deadline, mut kept) = (began + time, began, 0);
    while deadline < end {
        deadline = clock::next_deadline(deadline, Nanos(1_000_000));
        clock::sleep_until(deadline);
        kept += 1;
    }
    f64::from(kept) / clock::now().seconds_since(began)
}

//! A timer with a resolution of tens of microseconds on systems that support it. Tokio's timers
//! have a resolution of one millisecond.

use synced_protocol::time::Micros;

use crate::{clock, error::TransportError};

/// Sleeps until a local time.
#[derive(Debug)]
pub(crate) struct PreciseTimer(imp::SystemTimer);

impl PreciseTimer {
    /// Must be called within a runtime.
    pub(crate) fn new() -> Result<Self, TransportError> {
        imp::SystemTimer::new()
            .map(Self)
            .map_err(|error| TransportError::system("a timer", error))
    }

    /// Waits until the local time `at`, and never returns before it. Cancel-safe.
    pub(crate) async fn until(&mut self, at: Micros) {
        while clock::now() < at {
            if clock::is_simulated() {
                tokio::time::sleep_until(clock::instant(at)).await;
            } else {
                self.0.sleep(at).await;
            }
        }
    }
}

#[cfg(any(target_os = "linux", target_os = "android"))]
mod imp {
    use std::{io, os::fd::OwnedFd};

    use rustix::{
        io::read,
        time::{
            Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
            timerfd_settime,
        },
    };
    use synced_protocol::time::Micros;
    use tokio::{
        io::{Interest, unix::AsyncFd},
        time::Instant,
    };

    use crate::clock;

    const NEVER: Timespec = Timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };

    #[derive(Debug)]
    pub(super) struct SystemTimer {
        expiry: AsyncFd<OwnedFd>,
        armed: Option<Micros>,
    }

    impl SystemTimer {
        #[expect(
            deprecated,
            reason = "the replacement is unsafe only for types that may close their descriptor, \
                which OwnedFd does not"
        )]
        pub(super) fn new() -> io::Result<Self> {
            let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
            let fd = timerfd_create(TimerfdClockId::Monotonic, flags)?;
            Ok(Self {
                expiry: AsyncFd::with_interest(fd, Interest::READABLE)?,
                armed: None,
            })
        }

        /// Waits until `at`; may return earlier.
        pub(super) async fn sleep(&mut self, at: Micros) {
            if self.armed != Some(at) && self.arm(at).is_err() {
                // The system timer failed, so fall back to tokio's less precise timer.
                return tokio::time::sleep_until(clock::instant(at)).await;
            }
            if let Ok(mut ready) = self.expiry.readable().await {
                self.armed = None;
                let _ = read(self.expiry.get_ref(), &mut [0_u8; 8]);
                ready.clear_ready();
            }
        }

        fn arm(&mut self, at: Micros) -> io::Result<()> {
            let left = clock::instant(at).saturating_duration_since(Instant::now());
            // Zero would disarm the timer.
            let left = left.max(std::time::Duration::from_nanos(1));
            let times = Itimerspec {
                it_interval: NEVER,
                it_value: Timespec {
                    tv_sec: left.as_secs().cast_signed(),
                    tv_nsec: left.subsec_nanos().into(),
                },
            };
            timerfd_settime(self.expiry.get_ref(), TimerfdTimerFlags::empty(), &times)?;
            self.armed = Some(at);
            Ok(())
        }
    }
}

#[cfg(not(any(target_os = "linux", target_os = "android")))]
mod imp {
    use std::io;

    use synced_protocol::time::Micros;

    use crate::clock;

    #[derive(Debug)]
    pub(super) struct SystemTimer;

    impl SystemTimer {
        pub(super) fn new() -> io::Result<Self> {
            Ok(Self)
        }

        pub(super) async fn sleep(&mut self, at: Micros) {
            tokio::time::sleep_until(clock::instant(at)).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::thread;

    #[test]
    fn a_timer_never_fires_early_even_after_a_cancelled_wait() {
        let runtime = thread::runtime().unwrap();
        runtime.block_on(async {
            let mut timer = PreciseTimer::new().unwrap();
            for (far, near) in [(50_000, 2_000), (300, 3_000), (900, 900), (1, 500)] {
                let now = clock::now();
                tokio::select! {
                    biased;
                    () = timer.until(now + Micros(far)) => {}
                    () = tokio::time::sleep(std::time::Duration::from_millis(1)) => {}
                }
                let at = clock::now() + Micros(near);
                timer.until(at).await;
                assert!(clock::now() >= at);
            }
        });
    }

    #[test]
    fn a_past_deadline_fires_immediately_and_the_maximum_never_fires() {
        let runtime = thread::runtime().unwrap();
        runtime.block_on(async {
            let mut timer = PreciseTimer::new().unwrap();
            timer.until(Micros::ZERO).await;
            tokio::select! {
                biased;
                () = timer.until(Micros(u64::MAX)) => panic!("the maximum deadline fired"),
                () = tokio::time::sleep(std::time::Duration::from_millis(2)) => {}
            }
        });
    }
}

//! A timer with a resolution of tens of microseconds on systems that support it. Tokio's timers
//! have a resolution of one millisecond.

use std::{
    future::poll_fn,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use synced_protocol::time::Micros;
use tokio::time::{self, Sleep};

use crate::{clock, error::TransportError, lockstep::alarms::Alarm};

/// Sleeps until a local time.
#[derive(Debug)]
pub(crate) struct PreciseTimer {
    /// `None` in a simulation.
    system: Option<imp::SystemTimer>,
    /// Serves simulations, and systems without a precise timer.
    coarse: CoarseTimer,
}

impl PreciseTimer {
    /// Must be called within a runtime.
    pub(crate) fn new() -> Result<Self, TransportError> {
        let system = (!clock::is_simulated()).then(imp::SystemTimer::new);
        Ok(Self {
            system: (system.transpose())
                .map_err(|error| TransportError::system("a timer", error))?,
            coarse: CoarseTimer::new(),
        })
    }

    /// Waits until the local time `at`, and never returns before it. Cancel-safe.
    pub(crate) async fn until(&mut self, at: Micros) {
        poll_fn(|cx| self.poll_until(cx, at)).await;
    }

    pub(crate) fn poll_until(&mut self, cx: &mut Context<'_>, at: Micros) -> Poll<()> {
        let now = clock::now();
        if at <= now {
            return Poll::Ready(());
        }
        match self.system.as_mut().map(|timer| timer.wake_at(cx, now, at)) {
            Some(Ok(())) => Poll::Pending,
            _ => self.coarse.poll_until(cx, at),
        }
    }
}

/// A timer that needs no resource of the system.
#[derive(Debug)]
pub(crate) enum CoarseTimer {
    Runtime(Pin<Box<Sleep>>),
    Lockstep(Alarm),
}

impl CoarseTimer {
    /// Must be called within a runtime.
    pub(crate) fn new() -> Self {
        if clock::is_virtual() {
            return Self::Lockstep(Alarm::default());
        }
        Self::Runtime(Box::pin(time::sleep_until(clock::instant(clock::NEVER))))
    }

    pub(crate) fn poll_until(&mut self, cx: &mut Context<'_>, at: Micros) -> Poll<()> {
        while clock::now() < at {
            match self {
                Self::Runtime(sleep) => {
                    sleep.as_mut().reset(clock::instant(at));
                    ready!(sleep.as_mut().poll(cx));
                }
                Self::Lockstep(alarm) => {
                    alarm.set(cx, at);
                    return Poll::Pending;
                }
            }
        }
        Poll::Ready(())
    }
}

/// Like tokio's function, but also in lockstep.
pub(crate) async fn sleep(span: Duration) {
    let (mut timer, until) = (CoarseTimer::new(), clock::now() + clock::micros(span));
    poll_fn(|cx| timer.poll_until(cx, until)).await;
}

/// Returns `None` if `future` takes longer than `span`.
pub(crate) async fn timeout<T>(span: Duration, future: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        output = future => Some(output),
        () = sleep(span) => None,
    }
}

#[cfg(any(target_os = "linux", target_os = "android"))]
mod imp {
    use std::{
        io,
        os::fd::OwnedFd,
        task::{Context, Poll},
    };

    use rustix::time::{
        Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
        timerfd_settime,
    };
    use synced_protocol::time::Micros;
    use tokio::io::{Interest, unix::AsyncFd};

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

        /// Wakes `cx` at a time after `now`.
        pub(super) fn wake_at(
            &mut self,
            cx: &mut Context<'_>,
            now: Micros,
            at: Micros,
        ) -> io::Result<()> {
            // Setting the timer also resets its count of expirations, which saves reading it.
            while let Poll::Ready(mut readiness) = self.expiry.poll_read_ready(cx)? {
                readiness.clear_ready();
                self.armed = None;
            }
            if self.armed != Some(at) {
                let left = at.since(now).0;
                let it_value = Timespec {
                    tv_sec: (left / 1_000_000).min(i32::MAX as u64).cast_signed(),
                    tv_nsec: (left % 1_000_000 * 1_000) as _,
                };
                let times = Itimerspec {
                    it_interval: NEVER,
                    it_value,
                };
                timerfd_settime(self.expiry.get_ref(), TimerfdTimerFlags::empty(), &times)?;
                self.armed = Some(at);
            }
            Ok(())
        }
    }
}

#[cfg(not(any(target_os = "linux", target_os = "android")))]
mod imp {
    use std::{io, task::Context};

    use synced_protocol::time::Micros;

    #[derive(Debug)]
    pub(super) struct SystemTimer;

    impl SystemTimer {
        pub(super) fn new() -> io::Result<Self> {
            Ok(Self)
        }

        pub(super) fn wake_at(
            &mut self,
            _: &mut Context<'_>,
            _: Micros,
            _: Micros,
        ) -> io::Result<()> {
            Err(io::ErrorKind::Unsupported.into())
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

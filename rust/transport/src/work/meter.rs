//! Charges each site for the CPU time that its connections take.

use std::{
    future::poll_fn,
    net::IpAddr,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::ready,
    time::{Duration, Instant},
};

use synced_protocol::{
    network::Network,
    rate_limit::{Buckets, RateLimit, TokenBucket},
    time::Micros,
};
use tokio::time;

use crate::{
    clock,
    connection::port_rate::site_of,
    limits::{CHARGED_CLOCK_TIME_MAX, LONG_STEP, LONG_STEP_INTERVAL},
    process_usage::thread_cpu_time,
};

/// Each site has a bucket for its time, and one for its long steps.
type Sites = Buckets<Network, [TokenBucket; 2]>;

/// Runs `work`, and also returns the time to charge for it.
pub(crate) fn measure<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let Some(before) = thread_cpu_time() else {
        let began_at = Instant::now();
        return (work(), began_at.elapsed().min(CHARGED_CLOCK_TIME_MAX));
    };
    let result = work();
    let spent = thread_cpu_time().unwrap_or(before).saturating_sub(before);
    (result, spent)
}

/// The recent work of one thread for each IPv4 address or IPv6 /48. Localhost has no limit.
#[derive(Debug)]
pub struct WorkMeter {
    limit: RateLimit,
    sites: Mutex<Sites>,
}

/// One site's part of a [`WorkMeter`].
#[derive(Debug, Clone)]
pub struct WorkAccount {
    meter: Arc<WorkMeter>,
    site: Option<Network>,
}

impl WorkMeter {
    /// Creates a meter that allows each site `limit`, in microseconds of CPU time.
    #[must_use]
    pub fn new(limit: RateLimit) -> Arc<Self> {
        let sites = Mutex::default();
        Arc::new(Self { limit, sites })
    }

    /// Returns the account of a client's site. Charge it only if the client has proven its address.
    #[must_use]
    pub fn account(self: &Arc<Self>, client: IpAddr) -> WorkAccount {
        WorkAccount {
            meter: self.clone(),
            site: site_of(client),
        }
    }

    fn sites(&self) -> MutexGuard<'_, Sites> {
        self.sites.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl WorkAccount {
    /// Runs `task`, charges the time of each poll, and pauses it while the site is in debt.
    pub async fn run<F: Future>(&self, task: F) -> F::Output {
        self.run_while(|| true, task).await
    }

    /// Like [`run`](Self::run), but the task is free once `is_metered` returns `false`.
    pub async fn run_while<F: Future>(&self, is_metered: impl Fn() -> bool, task: F) -> F::Output {
        let (mut task, mut pause) = (pin!(task), pin!(time::sleep(Duration::ZERO)));
        poll_fn(move |cx| {
            if self.site.is_none() || !is_metered() {
                return task.as_mut().poll(cx);
            }
            if let Some(until) = self.in_debt_until() {
                pause.as_mut().reset(clock::instant(until));
                ready!(pause.as_mut().poll(cx));
            }
            let (poll, spent) = measure(|| task.as_mut().poll(cx));
            if is_metered() {
                self.charge(spent);
            }
            poll
        })
        .await
    }

    pub(crate) fn charge(&self, spent: Duration) {
        let Some(site) = self.site else { return };
        let (now, mut sites) = (clock::now(), self.meter.sites());
        let limits = [
            self.meter.limit,
            RateLimit::of_interval(LONG_STEP_INTERVAL, 1),
        ];
        let full = || limits.map(|limit| TokenBucket::new(limit, now));
        let [time, long_steps] = sites.entry(now, site, full);
        let is_excused = spent > LONG_STEP && long_steps.take(now, LONG_STEP_INTERVAL.0 as usize);
        let charged = if is_excused { LONG_STEP } else { spent };
        time.overdraw(now, charged.as_micros() as usize);
    }

    pub(crate) fn in_debt_until(&self) -> Option<Micros> {
        let until = self.meter.sites().get(&self.site?)?[0].ready_at(0);
        (until > clock::now()).then_some(until)
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    const STEP: Duration = Duration::from_millis(2);

    /// Returns the virtual time for which ten steps were paused.
    async fn paused_for(meter: &Arc<WorkMeter>, host: u8, step: fn()) -> Duration {
        let began_at = time::Instant::now();
        for _ in 0..10 {
            let account = meter.account([192, 0, 2, host].into());
            account.run(async { step() }).await;
        }
        began_at.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_long_step_is_taken_for_a_pause_of_the_machine() {
        let account = WorkMeter::new(crate::limits::SITE_PORT_WORK).account([192, 0, 2, 1].into());
        account.charge(Duration::from_secs(1));
        assert_eq!(account.in_debt_until(), None);
        account.charge(Duration::from_secs(1));
        assert!(account.in_debt_until() > Some(clock::now() + Micros::from_secs(1)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_site_waits_for_its_own_work_and_never_for_a_stall() {
        clock::simulate();
        let meter = WorkMeter::new(RateLimit::new(1_000, 12_000));
        let compute = || {
            let until = thread_cpu_time().unwrap() + STEP;
            while thread_cpu_time().unwrap() < until {}
        };
        assert!(paused_for(&meter, 1, compute).await >= Duration::from_secs(5));
        let stall = || std::thread::sleep(STEP);
        assert_eq!(paused_for(&meter, 2, stall).await, Duration::ZERO);
    }
}

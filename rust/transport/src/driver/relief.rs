//! Keeps a client's connections alive while its logic is busy.
//!
//! The logic shares its thread with QUIC, and a slow device may need longer than the idle timeout
//! to load, hash or compare a large world. The driver is therefore polled outside of the runtime's
//! scheduler. A second thread can then take over the scheduler and the sockets until the poll ends.

use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
        mpsc::{self, Receiver, RecvTimeoutError},
    },
    task::{Context, Poll, Wake, Waker},
    thread,
    time::Duration,
};

use tokio::{runtime::Runtime, sync::Notify, task, time};

/// The second thread takes over when it finds the same poll in two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// How often the second thread serves the sockets, and checks whether the poll has ended.
const RETURN_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Debug, Default)]
struct Wakeup(Notify);

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

impl Wakeup {
    async fn wait(&self) {
        let mut woken = pin!(self.0.notified());
        if woken.as_mut().enable() {
            // The future may have yielded, in order to let the tasks run.
            task::yield_now().await;
        }
        woken.await;
    }
}

/// Like [`Runtime::block_on`], but the tasks keep running for up to `busy_time_max` while `future`
/// blocks this thread. During that time, `keep_alive` is called regularly.
pub(super) fn block_on<F: Future>(
    runtime: &Runtime,
    busy_time_max: Duration,
    keep_alive: impl Fn(&Context<'_>) + Send,
    future: F,
) -> F::Output {
    // Counts the beginnings and the ends of polls, so it is odd during a poll.
    let progress = &AtomicU64::new(0);
    let wakeup = Arc::<Wakeup>::default();
    let waker = Waker::from(wakeup.clone());
    let keep_alive = move || {
        keep_alive(&Context::from_waker(&waker));
        // The future must look at what has arrived, even if its own poll has found nothing.
        waker.wake_by_ref();
    };
    thread::scope(|scope| {
        let (running, ended) = mpsc::channel();
        let relief = thread::Builder::new()
            .name("synced-relief".to_owned())
            .spawn_scoped(scope, move || {
                relieve(runtime, busy_time_max, keep_alive, progress, &ended)
            })
            .inspect_err(|error| tracing::warn!("cannot start a second network thread: {error}"));
        let output = drive(runtime, progress, &wakeup, future);
        drop(running);
        // The scope alone does not wait until the thread has left this library's code.
        _ = relief.map(thread::ScopedJoinHandle::join);
        output
    })
}

fn drive<F: Future>(
    runtime: &Runtime,
    progress: &AtomicU64,
    wakeup: &Arc<Wakeup>,
    future: F,
) -> F::Output {
    let _within = runtime.enter();
    let (waker, mut future) = (Waker::from(wakeup.clone()), pin!(future));
    loop {
        progress.fetch_add(1, Relaxed);
        let polled = future.as_mut().poll(&mut Context::from_waker(&waker));
        progress.fetch_add(1, Relaxed);
        match polled {
            Poll::Ready(output) => return output,
            Poll::Pending => runtime.block_on(wakeup.wait()),
        }
    }
}

fn relieve(
    runtime: &Runtime,
    busy_time_max: Duration,
    keep_alive: impl Fn(),
    progress: &AtomicU64,
    ended: &Receiver<()>,
) {
    let is_running_after = |wait| ended.recv_timeout(wait) == Err(RecvTimeoutError::Timeout);
    let (mut previous, mut relieved) = (0, 0);
    while is_running_after(CHECK_INTERVAL) {
        let current = progress.load(Relaxed);
        if current % 2 == 1 && current == previous && current != relieved {
            relieved = current;
            let poll_ended = async {
                while progress.load(Relaxed) == current && is_running_after(Duration::ZERO) {
                    keep_alive();
                    time::sleep(RETURN_INTERVAL).await;
                }
            };
            _ = runtime.block_on(async { time::timeout(busy_time_max, poll_ended).await });
        }
        previous = current;
    }
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;

    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    fn run<F: Future>(busy_time_max: Duration, future: F) -> F::Output {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        block_on(&runtime, busy_time_max, |_| {}, future)
    }

    /// Blocks until a new task has slept several times, or for `wait`.
    fn task_ends_within(wait: Duration) -> bool {
        let (done, is_done) = mpsc::channel();
        task::spawn(async move {
            for _ in 0..10 {
                time::sleep(RETURN_INTERVAL).await;
            }
            _ = done.send(());
        });
        is_done.recv_timeout(wait).is_ok()
    }

    #[test]
    fn tasks_run_each_time_that_the_future_blocks() {
        run(LONG, async {
            for _ in 0..2 {
                assert!(task_ends_within(LONG));
                time::sleep(RETURN_INTERVAL).await;
            }
        });
    }

    #[test]
    fn tasks_stop_when_the_future_blocks_for_too_long() {
        assert!(!run(Duration::ZERO, async {
            task_ends_within(4 * CHECK_INTERVAL)
        }));
    }

    #[test]
    fn tasks_run_when_the_future_yields() {
        run(LONG, async {
            let other = task::spawn(async {});
            task::yield_now().await;
            assert!(other.is_finished());
        });
    }
}

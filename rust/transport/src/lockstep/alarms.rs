//! The timers of a participant. Unlike tokio's, they tell when the next one is due.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
    task::{Context, Waker},
};

use synced_protocol::time::Micros;

/// A time, and a number that orders the alarms for the same time.
type Key = (Micros, u64);

static PENDING: Mutex<Pending> = Mutex::new(Pending {
    wakers: BTreeMap::new(),
    count: 0,
});

struct Pending {
    wakers: BTreeMap<Key, Waker>,
    count: u64,
}

/// Wakes a task at a virtual time, unless it is dropped first.
#[derive(Debug, Default)]
pub(crate) struct Alarm(Option<Key>);

impl Alarm {
    pub(crate) fn set(&mut self, cx: &Context<'_>, at: Micros) {
        self.clear();
        let mut pending = pending();
        pending.count += 1;
        let key = (at, pending.count);
        pending.wakers.insert(key, cx.waker().clone());
        self.0 = Some(key);
    }

    fn clear(&mut self) {
        // Dropping a waker can drop its task with further alarms, so the lock is released first.
        let _waker = self.0.take().and_then(|key| pending().wakers.remove(&key));
    }
}

impl Drop for Alarm {
    fn drop(&mut self) {
        self.clear();
    }
}

pub(super) fn next() -> Option<Micros> {
    pending().wakers.first_key_value().map(|((at, _), _)| *at)
}

pub(super) fn ring(now: Micros) {
    let due = Vec::from_iter(pending().wakers.extract_if(..=(now, u64::MAX), |_, _| true));
    due.into_iter().for_each(|(_, waker)| waker.wake());
}

fn pending() -> MutexGuard<'static, Pending> {
    PENDING.lock().unwrap_or_else(PoisonError::into_inner)
}

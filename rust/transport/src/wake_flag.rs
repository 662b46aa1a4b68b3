//! Tells a task which of its sources has woken it, so that it need not poll the others.

use std::{
    sync::{
        Arc,
        atomic::{
            AtomicBool,
            Ordering::{AcqRel, Acquire},
        },
    },
    task::{Context, Wake, Waker},
};

use futures_util::task::AtomicWaker;

/// A flag that any thread can raise without a lock.
#[derive(Debug, Default)]
pub(crate) struct WakeFlag {
    is_raised: AtomicBool,
    task: AtomicWaker,
}

impl WakeFlag {
    pub(crate) fn raise(&self) {
        if !self.is_raised.swap(true, AcqRel) {
            self.task.wake();
        }
    }

    /// Lowers the flag, and returns whether it was raised. Raising it again wakes `cx`.
    pub(crate) fn take(&self, cx: &Context<'_>) -> bool {
        self.task.register(cx.waker());
        self.is_raised.load(Acquire) && self.is_raised.swap(false, AcqRel)
    }
}

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.raise();
    }
}

/// Guards a source that is expensive to poll.
#[derive(Debug)]
pub(crate) struct PollGate {
    flag: Arc<WakeFlag>,
    waker: Waker,
}

impl PollGate {
    pub(crate) fn new() -> Self {
        let flag = Arc::<WakeFlag>::default();
        flag.raise();
        Self {
            waker: flag.clone().into(),
            flag,
        }
    }

    /// Returns the waker to poll the source with, unless the source has not used it since.
    pub(crate) fn open(&self, cx: &Context<'_>) -> Option<Waker> {
        self.flag.take(cx).then(|| self.waker.clone())
    }
}

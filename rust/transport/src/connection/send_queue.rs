//! The queue of frames to be sent on one stream.

use std::{
    collections::VecDeque,
    mem,
    sync::{Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use synced_protocol::link::{CloseCode, UNSENT_STEP_BYTES};
use tokio::sync::Notify;

/// The memory overhead of a queued frame: one `Bytes` for the frame and one for its length prefix.
pub(crate) const FRAME_OVERHEAD_BYTES: usize = 2 * size_of::<Bytes>();

/// The driver pushes frames; the connection's task takes and writes them.
///
/// Frames that were pushed before a close are sent before the connection closes.
#[derive(Debug)]
pub(crate) struct SendQueue {
    bytes_max: usize,
    state: Mutex<SendQueueState>,
    changed: Notify,
    close_requested: Notify,
    stepped: Notify,
}

#[derive(Debug, Default)]
struct SendQueueState {
    frames: VecDeque<Bytes>,
    /// The total size, including overhead, of `frames` and of frames that were taken but not yet
    /// released.
    bytes: usize,
    close: Option<CloseCode>,
}

/// The peer reads more slowly than frames are pushed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SendQueueFull;

impl SendQueue {
    /// Creates a queue that holds at most `bytes_max` bytes, including [`FRAME_OVERHEAD_BYTES`] per
    /// frame.
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            state: Mutex::default(),
            changed: Notify::new(),
            close_requested: Notify::new(),
            stepped: Notify::new(),
        }
    }

    /// Appends a frame. Frames that are pushed after [`close`](Self::close) are dropped.
    ///
    /// # Errors
    /// Returns [`SendQueueFull`] and drops the frame if the queue is full.
    pub(crate) fn push(&self, frame: Bytes) -> Result<(), SendQueueFull> {
        let mut state = self.state();
        let bytes = state.bytes + cost(&frame);
        if state.close.is_some() {
            return Ok(());
        }
        if bytes > self.bytes_max {
            return Err(SendQueueFull);
        }
        self.resize(&mut state, bytes);
        state.frames.push_back(frame);
        drop(state);
        self.changed.notify_one();
        Ok(())
    }

    /// Closes the connection once the queue is empty. Only the first close code is used.
    pub(crate) fn close(&self, code: CloseCode) {
        self.state().close.get_or_insert(code);
        self.changed.notify_one();
        self.close_requested.notify_one();
    }

    /// The code of the first [`close`](Self::close).
    pub(crate) fn close_code(&self) -> Option<CloseCode> {
        self.state().close
    }

    /// Waits for [`close`](Self::close). Only one task may wait.
    pub(crate) async fn closing(&self) -> CloseCode {
        loop {
            if let Some(code) = self.close_code() {
                return code;
            }
            self.close_requested.notified().await;
        }
    }

    /// Waits for frames and moves all of them into `batch`, which must be empty. Returns false if
    /// the queue is closed and empty. Only one task may wait.
    pub(crate) async fn take(&self, batch: &mut VecDeque<Bytes>) -> bool {
        loop {
            {
                let mut state = self.state();
                if !state.frames.is_empty() {
                    mem::swap(&mut state.frames, batch);
                    return true;
                }
                if state.close.is_some() {
                    return false;
                }
            }
            self.changed.notified().await;
        }
    }

    /// Frees the queue space of a frame of `length` bytes after QUIC has accepted the frame.
    pub(crate) fn release(&self, length: usize) {
        let mut state = self.state();
        let bytes = state.bytes.saturating_sub(length + FRAME_OVERHEAD_BYTES);
        self.resize(&mut state, bytes);
    }

    /// Waits until the size, rounded down to a multiple of [`UNSENT_STEP_BYTES`], differs from
    /// `known`, and returns it. Only one task may wait.
    pub(crate) async fn resized(&self, known: usize) -> usize {
        loop {
            let bytes = self.state().bytes / UNSENT_STEP_BYTES * UNSENT_STEP_BYTES;
            if bytes != known {
                return bytes;
            }
            self.stepped.notified().await;
        }
    }

    fn resize(&self, state: &mut SendQueueState, bytes: usize) {
        if mem::replace(&mut state.bytes, bytes) / UNSENT_STEP_BYTES != bytes / UNSENT_STEP_BYTES {
            self.stepped.notify_one();
        }
    }

    fn state(&self) -> MutexGuard<'_, SendQueueState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn cost(frame: &Bytes) -> usize {
    frame.len() + FRAME_OVERHEAD_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::SEND_QUEUE_BYTES_MAX;

    fn frame(length: usize) -> Bytes {
        Bytes::from(vec![1; length])
    }

    async fn taken(queue: &SendQueue) -> Option<Vec<usize>> {
        let mut batch = VecDeque::new();
        let more = queue.take(&mut batch).await;
        more.then(|| batch.iter().map(Bytes::len).collect())
    }

    #[tokio::test]
    async fn frames_pushed_before_the_close_are_delivered_and_later_ones_dropped() {
        let queue = SendQueue::new(SEND_QUEUE_BYTES_MAX);
        queue.push(frame(1)).unwrap();
        queue.push(frame(2)).unwrap();
        queue.close(CloseCode::Done);
        queue.push(frame(3)).unwrap();
        assert_eq!(taken(&queue).await, Some(vec![1, 2]));
        assert_eq!(taken(&queue).await, None);
    }

    #[tokio::test]
    async fn the_first_close_code_is_used() {
        let queue = SendQueue::new(SEND_QUEUE_BYTES_MAX);
        assert_eq!(queue.close_code(), None);
        queue.close(CloseCode::TooSlow);
        queue.close(CloseCode::Done);
        assert_eq!(queue.closing().await, CloseCode::TooSlow);
    }

    #[tokio::test]
    async fn released_frames_make_room_in_a_full_queue() {
        let queue = SendQueue::new(SEND_QUEUE_BYTES_MAX);
        let fitting = SEND_QUEUE_BYTES_MAX - FRAME_OVERHEAD_BYTES;
        queue.push(frame(fitting)).unwrap();
        assert_eq!(queue.push(frame(1)), Err(SendQueueFull));
        assert_eq!(taken(&queue).await, Some(vec![fitting]));
        assert_eq!(queue.push(frame(1)), Err(SendQueueFull));
        queue.release(fitting);
        assert_eq!(queue.push(frame(1)), Ok(()));
    }

    #[tokio::test]
    async fn the_size_is_reported_in_steps() {
        let queue = SendQueue::new(SEND_QUEUE_BYTES_MAX);
        queue.push(frame(1)).unwrap();
        let push = async { queue.push(frame(UNSENT_STEP_BYTES)).unwrap() };
        let (full, ()) = tokio::join!(queue.resized(0), push);
        let release = async { queue.release(UNSENT_STEP_BYTES) };
        let (empty, ()) = tokio::join!(queue.resized(full), release);
        assert_eq!((full, empty), (UNSENT_STEP_BYTES, 0));
    }

    #[test]
    fn tiny_frames_fill_the_queue_too() {
        let queue = SendQueue::new(SEND_QUEUE_BYTES_MAX);
        let fitting = SEND_QUEUE_BYTES_MAX / (1 + FRAME_OVERHEAD_BYTES);
        for _ in 0..fitting {
            queue.push(Bytes::from_static(b"x")).unwrap();
        }
        assert_eq!(queue.push(Bytes::from_static(b"x")), Err(SendQueueFull));
    }

    #[tokio::test]
    async fn a_frame_and_a_close_wake_the_waiting_task() {
        let queue = SendQueue::new(SEND_QUEUE_BYTES_MAX);
        let (first, ()) = tokio::join!(taken(&queue), async { queue.push(frame(5)).unwrap() });
        let (second, ()) = tokio::join!(taken(&queue), async { queue.close(CloseCode::Done) });
        assert_eq!((first, second), (Some(vec![5]), None));
    }
}

//! How long a peer keeps trying to connect.

use synced_protocol::time::Micros;

/// How long a peer waits for peer 1, which may be loading a level. ENet waits as long.
const WAIT_MAX: Micros = Micros::from_secs(30);
/// A longer frame counts as this much, because this game could not make progress in it.
const FRAME_MAX: Micros = Micros::from_secs(1);
/// For how long after the first failure new attempts begin. It covers the restart of a server.
const RETRY_SPAN: Micros = Micros::from_secs(3);
const RETRY_PAUSE: Micros = Micros::from_millis(200);

/// The time limits of one peer.
#[derive(Debug, Default)]
pub(super) struct Patience {
    waited: Micros,
    polled_at: Option<Micros>,
    retries_until: Option<Micros>,
    paused_until: Micros,
}

impl Patience {
    /// Counts the time since the last call. Returns whether the peer may wait longer.
    pub(super) fn wait(&mut self, now: Micros) -> bool {
        let last = self.polled_at.replace(now).unwrap_or(now);
        self.waited = self.waited + now.since(last).min(FRAME_MAX);
        self.waited < WAIT_MAX
    }

    /// Records a failed attempt. Returns whether another one follows.
    pub(super) fn retry(&mut self, now: Micros) -> bool {
        self.paused_until = now + RETRY_PAUSE;
        now < *self.retries_until.get_or_insert(now + RETRY_SPAN)
    }

    pub(super) fn is_paused(&self, now: Micros) -> bool {
        now < self.paused_until
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_and_retries_end_but_not_through_one_long_frame() {
        let mut patience = Patience::default();
        assert!(patience.wait(Micros::ZERO));
        let end = (100..200).find(|second| !patience.wait(Micros::from_secs(*second)));
        assert_eq!(end, Some(129));
        assert!(patience.retry(WAIT_MAX) && patience.is_paused(WAIT_MAX));
        assert!(!patience.is_paused(WAIT_MAX + RETRY_PAUSE));
        assert!(!patience.retry(WAIT_MAX + RETRY_SPAN));
    }
}

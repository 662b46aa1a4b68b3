//! Decides whether a server is healthy and ready.

use std::time::{Duration, Instant};

use synced_server_core::{ClusterStats, ServerStats};

/// The server's thread is stuck if it has published no sample for this long.
const SILENCE_MAX: Duration = Duration::from_secs(10);
/// In how many consecutive samples a server must have caught up. A follower hears from its leader
/// before it learns which entries it lacks, so one sample proves little.
const CAUGHT_UP_SAMPLES: u8 = 2;

/// The state of a server. If several apply, the first one counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Stuck,
    /// The server cannot write its log.
    Failed,
    Stopping,
    Drained,
    /// The server has not caught up since its start.
    Joining,
    /// The server has no leader or no session time, or was removed from the cluster.
    Isolated,
    Ready,
}

impl State {
    pub(super) const NAMES: [(Self, &str); 7] = [
        (Self::Stuck, "stuck"),
        (Self::Failed, "failed"),
        (Self::Stopping, "stopping"),
        (Self::Drained, "drained"),
        (Self::Joining, "joining"),
        (Self::Isolated, "isolated"),
        (Self::Ready, "ready"),
    ];

    /// Returns `false` if only a restart can help. The other servers never affect this, or the loss
    /// of a majority would restart the rest as well.
    pub(super) const fn is_healthy(self) -> bool {
        !matches!(self, Self::Stuck | Self::Failed)
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Vitals {
    sampled_at: Instant,
    sampled: State,
    /// Stays at [`CAUGHT_UP_SAMPLES`] once it is there: among thousands of rooms, some are always
    /// moving or electing a leader.
    caught_up_samples: u8,
    is_stopping: bool,
}

impl Vitals {
    pub(super) const fn new(now: Instant) -> Self {
        Self {
            sampled_at: now,
            sampled: State::Joining,
            caught_up_samples: 0,
            is_stopping: false,
        }
    }

    pub(super) const fn has_rejoined(&self) -> bool {
        self.caught_up_samples == CAUGHT_UP_SAMPLES
    }

    pub(super) fn update(&mut self, now: Instant, stats: &ServerStats, has_caught_up: bool) {
        if !self.has_rejoined() {
            self.caught_up_samples = if has_caught_up {
                self.caught_up_samples + 1
            } else {
                0
            };
        }
        self.sampled_at = now;
        self.sampled = match &stats.cluster {
            _ if stats.failure.is_some() => State::Failed,
            Some(cluster) if cluster.drained => State::Drained,
            _ if !self.has_rejoined() => State::Joining,
            Some(cluster) if !takes_part(cluster) => State::Isolated,
            _ => State::Ready,
        };
    }

    pub(super) const fn begin_stop(&mut self) {
        self.is_stopping = true;
    }

    pub(super) fn state(&self, now: Instant) -> State {
        if now.duration_since(self.sampled_at) > SILENCE_MAX {
            State::Stuck
        } else if self.is_stopping && self.sampled != State::Failed {
            State::Stopping
        } else {
            self.sampled
        }
    }
}

fn takes_part(cluster: &ClusterStats) -> bool {
    // A server without a vote starts no election, so it remembers a leader that is gone.
    let is_reachable = |leader| {
        leader == cluster.server
            || cluster
                .peers
                .iter()
                .any(|peer| peer.server == leader && peer.up)
    };
    cluster.directory_leader.is_some_and(is_reachable)
        && cluster.time_is_sure
        && cluster.servers.contains(&cluster.server)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stats(change: fn(&mut ClusterStats)) -> ServerStats {
        let mut cluster = ClusterStats {
            server: 1,
            servers: vec![1, 2, 3],
            directory_leader: Some(1),
            time_is_sure: true,
            ..ClusterStats::default()
        };
        change(&mut cluster);
        ServerStats {
            failure: cluster.failure.clone(),
            cluster: Some(cluster),
            ..ServerStats::default()
        }
    }

    fn ready(now: Instant) -> Vitals {
        let mut vitals = Vitals::new(now);
        (0..CAUGHT_UP_SAMPLES).for_each(|_| vitals.update(now, &stats(|_| ()), true));
        vitals
    }

    #[test]
    fn a_server_is_ready_once_it_has_caught_up_in_consecutive_samples() {
        let now = Instant::now();
        let mut vitals = Vitals::new(now);
        let is_ready = [true, false, true, true, false].map(|has_caught_up| {
            vitals.update(now, &stats(|_| ()), has_caught_up);
            vitals.state(now) == State::Ready
        });
        assert_eq!(is_ready, [false, false, false, true, true]);
    }

    #[test]
    fn only_a_failure_of_its_own_makes_a_server_unhealthy() {
        let now = Instant::now();
        let after = |change| {
            let mut vitals = ready(now);
            vitals.update(now, &stats(change), true);
            (vitals.state(now), vitals.state(now).is_healthy())
        };
        assert_eq!(
            after(|vitals| vitals.drained = true),
            (State::Drained, true)
        );
        assert_eq!(
            after(|vitals| vitals.directory_leader = None),
            (State::Isolated, true)
        );
        assert_eq!(
            after(|vitals| vitals.directory_leader = Some(2)),
            (State::Isolated, true)
        );
        assert_eq!(
            after(|vitals| vitals.time_is_sure = false),
            (State::Isolated, true)
        );
        assert_eq!(
            after(|vitals| vitals.servers = vec![2, 3]),
            (State::Isolated, true)
        );
        assert_eq!(
            after(|vitals| vitals.failure = Some(String::new())),
            (State::Failed, false)
        );
    }

    #[test]
    fn a_stopping_server_is_healthy_until_its_thread_is_silent_for_too_long() {
        let now = Instant::now();
        let mut vitals = ready(now);
        vitals.begin_stop();
        let [patient, late] =
            [0, 1].map(|more| vitals.state(now + SILENCE_MAX + Duration::from_secs(more)));
        assert_eq!((patient, patient.is_healthy()), (State::Stopping, true));
        assert_eq!((late, late.is_healthy()), (State::Stuck, false));
    }
}

//! Logs a warning with advice when the cluster has had no leader for a long time.

use synced_server_core::ClusterStats;

/// The number of leaderless checks before the first warning, and between further warnings.
const CHECKS_FIRST: u32 = 15;
const CHECKS_BETWEEN: u32 = 60;

/// Counts consecutive checks without a leader.
#[derive(Debug, Default)]
pub(crate) struct LeaderlessWarning {
    checks: u32,
}

impl LeaderlessWarning {
    /// Call once per second. Returns the warning when it is due. A server with a skewed clock also
    /// sees no leader, but that problem is reported separately.
    pub(crate) fn check(&mut self, status: &ClusterStats) -> Option<&'static str> {
        // A server without a replica of the default room does not know that room's leader.
        let leader = if status.role == "none" {
            status.directory_leader
        } else {
            status.leader
        };
        if leader.is_some() || status.clock_trouble.is_some() {
            self.checks = 0;
            return None;
        }
        self.checks += 1;
        let since = self.checks.checked_sub(CHECKS_FIRST)?;
        since.is_multiple_of(CHECKS_BETWEEN).then(|| advice(status))
    }
}

/// Returns advice based on this server's own state.
fn advice(status: &ClusterStats) -> &'static str {
    if status.voters.is_empty() {
        "this server restarted without its state, and finds no leader to copy it from: a \
         majority of the servers must be running with their state intact. If a majority lost \
         their state at once, stop all servers and run `synced cluster recover`"
    } else {
        "there is no leader: a majority of the voters must be running and connected. If the \
         others have a leader, this server's data may be from a replaced disk: delete it. If a \
         majority restarted without their state, stop all servers and run `synced cluster \
         recover`"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(
        leaderless: &mut LeaderlessWarning,
        status: &ClusterStats,
        checks: u32,
    ) -> Vec<&'static str> {
        (0..checks)
            .filter_map(|_| leaderless.check(status))
            .collect()
    }

    #[test]
    fn a_missing_leader_is_reported_after_a_delay_and_then_periodically() {
        let (mut leaderless, nobody) = (LeaderlessWarning::default(), ClusterStats::default());
        let somebody = ClusterStats {
            leader: Some(1),
            ..ClusterStats::default()
        };
        assert!(text(&mut leaderless, &nobody, CHECKS_FIRST - 1).is_empty());
        assert!(text(&mut leaderless, &somebody, 1_000).is_empty());
        let twice = text(&mut leaderless, &nobody, CHECKS_FIRST + CHECKS_BETWEEN);
        assert_eq!(twice.len(), 2);
        assert!(twice[0].contains("synced cluster recover"));
    }

    #[test]
    fn a_server_with_a_wrong_clock_gets_no_advice_to_recover_the_cluster() {
        let wrong = ClusterStats {
            clock_trouble: Some("its clock is slow".to_owned()),
            ..ClusterStats::default()
        };
        assert!(text(&mut LeaderlessWarning::default(), &wrong, 1_000).is_empty());
    }

    #[test]
    fn new_replicas_and_voters_get_different_advice() {
        let voter = ClusterStats {
            voters: vec![1, 2, 3],
            ..ClusterStats::default()
        };
        let texts = [voter, ClusterStats::default()]
            .map(|status| text(&mut LeaderlessWarning::default(), &status, CHECKS_FIRST));
        assert_ne!(texts[0], texts[1]);
    }
}

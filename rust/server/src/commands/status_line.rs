//! The state of a cluster in one line.

use synced_protocol::id::ServerId;
use synced_server_core::ServerStats;

#[derive(Debug)]
pub(crate) struct LastStatus {
    pub(crate) server: ServerId,
    /// `None` if the server is not running or has not responded.
    pub(crate) stats: Option<ServerStats>,
}

/// Returns the leader with the latest term.
pub(crate) fn leader(last_statuses: &[LastStatus]) -> Option<ServerId> {
    leading(last_statuses).map(|(server, _)| server)
}

pub(crate) fn line(last_statuses: &[LastStatus]) -> String {
    let up = last_statuses
        .iter()
        .filter(|last| last.stats.is_some())
        .count();
    let all = last_statuses.len();
    let Some((server, stats)) = leading(last_statuses) else {
        return format!("no leader; {up} of {all} servers respond");
    };
    let term = stats.leader_term().unwrap_or_default();
    let answers = last_statuses.iter().flat_map(|last| &last.stats);
    let players: usize = answers.map(|stats| stats.served).sum();
    let committed = stats
        .cluster
        .as_ref()
        .map_or(0, |cluster| cluster.committed);
    format!(
        "{server} leads in term {term}; {up} of {all} servers up; players: {players}; \
         {committed} committed"
    )
}

/// Returns whether two lines differ in more than the number of committed entries.
pub(crate) fn differs(line: &str, before: &str) -> bool {
    fn without_commits(line: &str) -> &str {
        line.rsplit_once(';').map_or(line, |(rest, _)| rest)
    }
    without_commits(line) != without_commits(before)
}

/// Returns the leader with the latest term, and its statistics.
pub(crate) fn leading(last_statuses: &[LastStatus]) -> Option<(ServerId, &ServerStats)> {
    let answers = last_statuses
        .iter()
        .filter_map(|last| Some((last.server, last.stats.as_ref()?)));
    answers
        .filter(|(_, stats)| stats.leader_term().is_some())
        .max_by_key(|(_, stats)| stats.leader_term())
}

#[cfg(test)]
mod tests {
    use super::*;
    use synced_server_core::ClusterStats;

    fn last(server: u16, role: &str, term: u64) -> LastStatus {
        let cluster = ClusterStats {
            role: role.to_owned(),
            term,
            committed: 7,
            ..ClusterStats::default()
        };
        let server_stats = ServerStats {
            cluster: Some(cluster),
            served: server.into(),
            ..ServerStats::default()
        };
        LastStatus {
            server: ServerId(server),
            stats: Some(server_stats),
        }
    }

    #[test]
    fn the_leader_with_the_later_term_wins() {
        let last_statuses = [
            last(1, "leader", 4),
            last(2, "follower", 5),
            last(3, "leader", 5),
        ];
        assert_eq!(leader(&last_statuses), Some(ServerId(3)));
        assert_eq!(
            line(&last_statuses),
            "server 3 leads in term 5; 3 of 3 servers up; players: 6; 7 committed"
        );
    }

    #[test]
    fn without_a_leader_the_line_counts_responding_servers() {
        let silent = LastStatus {
            server: ServerId(2),
            stats: None,
        };
        let line = line(&[last(1, "candidate", 4), silent]);
        assert_eq!(line, "no leader; 1 of 2 servers respond");
    }

    #[test]
    fn a_changed_commit_count_prints_no_new_line() {
        assert!(!differs("a; b; 7 committed", "a; b; 8 committed"));
        assert!(differs("a; b; 7 committed", "a; c; 7 committed"));
    }
}

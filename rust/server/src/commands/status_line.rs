//! The state of a cluster in one line.

use synced_protocol::id::ServerId;

use super::server_status::ServerStatus;

#[derive(Debug)]
pub(crate) struct LastStatus {
    pub(crate) server: ServerId,
    /// `None` if it does not run or has not answered.
    pub(crate) answer: Option<ServerStatus>,
}

/// The server that leads: of those that claim to, the one with the latest term.
pub(crate) fn leader(last_statuses: &[LastStatus]) -> Option<ServerId> {
    leading(last_statuses).map(|(server, _)| server)
}

pub(crate) fn line(last_statuses: &[LastStatus]) -> String {
    let up = last_statuses
        .iter()
        .filter(|last| last.answer.is_some())
        .count();
    let all = last_statuses.len();
    let Some((server, answer)) = leading(last_statuses) else {
        return format!("nobody leads; {up} of {all} servers answer");
    };
    let (term, players) = (answer.term(), answer.server.players);
    let committed = answer.cluster().map_or(0, |cluster| cluster.committed);
    format!(
        "{server} leads in term {term}; {up} of {all} servers up; players: {players}; {committed} committed"
    )
}

/// Whether a line differs by more than the number of committed entries.
pub(crate) fn differs(line: &str, before: &str) -> bool {
    fn without_commits(line: &str) -> &str {
        line.rsplit_once(';').map_or(line, |(rest, _)| rest)
    }
    without_commits(line) != without_commits(before)
}

/// The leader and its status.
pub(crate) fn leading(last_statuses: &[LastStatus]) -> Option<(ServerId, &ServerStatus)> {
    let answers = last_statuses
        .iter()
        .filter_map(|last| Some((last.server, last.answer.as_ref()?)));
    answers
        .filter(|(_, answer)| answer.leads())
        .max_by_key(|(_, answer)| answer.term())
}

#[cfg(test)]
mod tests {
    use super::*;
    use synced_server_core::{ClusterStats, ServerStats};

    fn last(server: u16, role: &str, term: u64) -> LastStatus {
        let cluster = ClusterStats {
            role: role.to_owned(),
            term,
            committed: 7,
            ..ClusterStats::default()
        };
        let server_stats = ServerStats {
            cluster: Some(cluster),
            players: 3,
            ..ServerStats::default()
        };
        let answer = Some(ServerStatus {
            server: server_stats,
            ..ServerStatus::default()
        });
        LastStatus {
            server: ServerId(server),
            answer,
        }
    }

    #[test]
    fn of_two_leaders_the_one_with_the_later_term_counts() {
        let last_statuses = [
            last(1, "leader", 4),
            last(2, "follower", 5),
            last(3, "leader", 5),
        ];
        assert_eq!(leader(&last_statuses), Some(ServerId(3)));
        assert_eq!(
            line(&last_statuses),
            "server 3 leads in term 5; 3 of 3 servers up; players: 3; 7 committed"
        );
    }

    #[test]
    fn where_nobody_leads_the_line_says_how_many_answer() {
        let silent = LastStatus {
            server: ServerId(2),
            answer: None,
        };
        let line = line(&[last(1, "candidate", 4), silent]);
        assert_eq!(line, "nobody leads; 1 of 2 servers answer");
    }

    #[test]
    fn more_commits_alone_print_no_new_line() {
        assert!(!differs("a; b; 7 committed", "a; b; 8 committed"));
        assert!(differs("a; b; 7 committed", "a; c; 7 committed"));
    }
}

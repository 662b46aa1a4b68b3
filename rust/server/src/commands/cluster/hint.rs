//! Advice for a cluster without a leader.

use synced_server_core::ClusterStats;

/// To a person who sees all servers: so many, of which `newcomers` have lost their memory and do not vote yet.
pub(crate) fn where_nobody_leads(newcomers: usize, servers: usize) -> &'static str {
    if 2 * newcomers > servers {
        "more than half of the servers have lost their memory, so that no leader can be elected any more: stop all of them and run \
         `synced cluster recover`, which begins anew with what their folders still hold"
    } else {
        "more than half of the voters must be up and reach one another"
    }
}

/// In the log of a server, which sees itself alone.
pub(crate) fn to_server(status: &ClusterStats) -> &'static str {
    if status.voters.is_empty() {
        "this server came back without its memory and finds no leader to get everything from: more than half of the servers must be up \
         that have theirs. If more than half lost it at once, stop all servers and run `synced cluster recover`"
    } else {
        "nobody leads: more than half of the voters must be up and reach one another. If more than half came back without their memory, \
         stop all servers and run `synced cluster recover`"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_where_no_quorum_is_left_recovery_is_the_way() {
        for (newcomers, servers, is_lost) in
            [(0, 5, false), (2, 5, false), (3, 5, true), (1, 1, true)]
        {
            let hint = where_nobody_leads(newcomers, servers);
            assert_eq!(
                hint.contains("synced cluster recover"),
                is_lost,
                "{newcomers} of {servers}"
            );
        }
    }
}

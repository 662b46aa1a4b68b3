//! The voters, learners and quorums of a group, including during joint consensus.

use std::collections::BTreeSet;

use synced_protocol::{
    id::{ReplicaId, ServerId},
    limits::{MAX_SERVERS, MAX_VOTERS},
    store::{MemberAddress, Members},
};

/// The members that are requested for a group.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct TargetMembers {
    /// From 1 to [`MAX_VOTERS`] servers.
    pub voters: Vec<ServerId>,
    /// Servers that replicate the log without voting. Only the
    /// [directory](crate::RaftConfig::directory) may have them.
    pub learners: Vec<ServerId>,
    /// The addresses to store with the members. May be empty.
    pub addresses: Vec<MemberAddress>,
}

impl TargetMembers {
    /// Requests these servers as voters, with their addresses.
    #[must_use]
    pub fn of_voters(addresses: Vec<MemberAddress>) -> Self {
        Self {
            voters: addresses.iter().map(|member| member.peer.server).collect(),
            learners: Vec::new(),
            addresses,
        }
    }
}

/// Checks that a group's members are valid.
pub(crate) fn check(members: &Members) -> Result<(), String> {
    let [voters, outgoing, learners, next] = [
        &members.voters,
        &members.outgoing,
        &members.learners,
        &members.learners_next,
    ]
    .map(|list| set(list));
    let rules = [
        (
            !voters.is_empty() || all(members).next().is_none(),
            "the group has no voters",
        ),
        (
            voters.len() == members.voters.len(),
            "a voter is listed twice",
        ),
        (
            outgoing.len() == members.outgoing.len(),
            "an outgoing voter is listed twice",
        ),
        (
            learners.len() == members.learners.len(),
            "a learner is listed twice",
        ),
        (
            learners.is_disjoint(&voters) && learners.is_disjoint(&outgoing),
            "a learner is also a voter",
        ),
        (
            next.is_subset(&outgoing) && next.is_disjoint(&voters),
            "a future learner is not an outgoing voter",
        ),
        (
            next.len() == members.learners_next.len(),
            "a future learner is listed twice",
        ),
        (
            !members.auto_leave,
            "leaving joint consensus automatically is not supported",
        ),
        (
            servers(members).len() <= MAX_SERVERS,
            "there are too many servers",
        ),
        (
            voters.len().max(outgoing.len()) <= MAX_VOTERS,
            "there are too many voters",
        ),
    ];
    match rules.iter().find(|(valid, _)| !valid) {
        None => Ok(()),
        Some((_, what)) => Err((*what).to_owned()),
    }
}

fn set(list: &[ReplicaId]) -> BTreeSet<ReplicaId> {
    list.iter().copied().collect()
}

/// Iterates over all members in any role. A member may appear twice.
pub(crate) fn all(members: &Members) -> impl Iterator<Item = ReplicaId> {
    let lists = [
        &members.voters,
        &members.outgoing,
        &members.learners,
        &members.learners_next,
    ];
    lists.into_iter().flatten().copied()
}

/// Every voter, of both configurations during joint consensus.
pub(crate) fn all_voters(members: &Members) -> BTreeSet<ReplicaId> {
    members
        .voters
        .iter()
        .chain(&members.outgoing)
        .copied()
        .collect()
}

/// Every server with a member in any role.
pub(crate) fn servers(members: &Members) -> BTreeSet<ServerId> {
    all(members).map(ReplicaId::server).collect()
}

/// Whether a replica is a member in any role.
pub(crate) fn contains(members: &Members, replica: ReplicaId) -> bool {
    all(members).any(|member| member == replica)
}

/// Updates the members' addresses and drops the addresses of former members.
pub(crate) fn update_addresses(
    members: &mut Members,
    known: &[MemberAddress],
    newer: &[MemberAddress],
) {
    let servers = servers(members);
    let address = |server: &ServerId| {
        let of = |list: &[MemberAddress]| list.iter().rfind(|a| a.peer.server == *server).cloned();
        of(newer).or_else(|| of(known))
    };
    members.addresses = servers.iter().filter_map(address).collect();
}

/// Returns the greatest value that a quorum has reached. Joint consensus requires a quorum of both
/// configurations. Replicas for which `value_of` returns `None` do not count toward a quorum.
pub(crate) fn quorum_reached<T: Ord + Copy>(
    members: &Members,
    value_of: impl Fn(ReplicaId) -> Option<T>,
) -> Option<T> {
    let of = |voters: &[ReplicaId]| {
        let mut room = [None; MAX_VOTERS];
        let values = room.get_mut(..voters.len())?;
        for (value, voter) in values.iter_mut().zip(voters) {
            *value = value_of(*voter);
        }
        values.sort_unstable_by(|a, b| b.cmp(a));
        values.get(values.len() / 2).copied().flatten()
    };
    let incoming = of(&members.voters)?;
    if members.outgoing.is_empty() {
        return Some(incoming);
    }
    of(&members.outgoing).map(|outgoing| incoming.min(outgoing))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replica(number: u16) -> ReplicaId {
        ReplicaId::new(ServerId(number), 0)
    }

    fn members(voters: &[u16], outgoing: &[u16]) -> Members {
        let list = |servers: &[u16]| servers.iter().map(|server| replica(*server)).collect();
        Members {
            voters: list(voters),
            outgoing: list(outgoing),
            ..Members::default()
        }
    }

    #[test]
    fn the_quorum_value_is_the_highest_that_a_majority_has_reached() {
        let times = [50, 10, 40, 30, 20];
        let value_of = |r: ReplicaId| times.get(usize::from(r.server().0) - 1).copied();
        assert_eq!(
            quorum_reached(&members(&[1, 2, 3, 4, 5], &[]), value_of),
            Some(30)
        );
        assert_eq!(
            quorum_reached(&members(&[1, 2, 3, 4], &[]), value_of),
            Some(30)
        );
        assert_eq!(
            quorum_reached(&members(&[1, 2, 8, 9, 10], &[]), value_of),
            None
        );
    }

    #[test]
    fn joint_consensus_needs_a_majority_of_both_configurations() {
        let value_of = |r: ReplicaId| Some(r.server().0);
        assert_eq!(
            quorum_reached(&members(&[4, 5, 6], &[1, 2, 3]), value_of),
            Some(2)
        );
    }

    #[test]
    fn member_lists_that_would_make_raft_rs_panic_are_rejected() {
        let valid = members(&[1, 2, 3], &[3, 4, 5]);
        assert_eq!(check(&valid), Ok(()));
        let learner = |number| vec![replica(number)];
        let bad = [
            Members {
                voters: Vec::new(),
                ..valid.clone()
            },
            Members {
                learners: learner(1),
                ..valid.clone()
            },
            Members {
                learners: learner(4),
                ..valid.clone()
            },
            Members {
                learners_next: learner(6),
                ..valid.clone()
            },
            Members {
                learners_next: learner(3),
                ..valid.clone()
            },
            Members {
                auto_leave: true,
                ..valid.clone()
            },
            members(&[1, 1, 2], &[]),
            members(&(1..=16).collect::<Vec<u16>>(), &[]),
        ];
        for members in bad {
            assert!(check(&members).is_err(), "{members:?}");
        }
    }
}

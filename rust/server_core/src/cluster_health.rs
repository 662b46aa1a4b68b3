//! Combines the statuses of all servers into the health of their cluster, and decides whether a
//! server can stop.

use std::{error::Error, fmt};

use synced_protocol::id::{ReplicaId, ServerId};

use crate::{
    health::{AffectedRooms, HealthSummary},
    requests::ServerStatus,
};

/// The reason why a server must keep running for now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StopRefusal {
    /// No answer is from the directory's leader, so all may be outdated.
    NoLeader,
    /// The copies of this server are [unconfirmed](ClusterHealth::unconfirmed).
    Unconfirmed(ServerId),
    /// These rooms have no majority of current copies on the other servers.
    Needed(AffectedRooms),
}

impl fmt::Display for StopRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoLeader => {
                f.write_str("the directory has no leader; start a majority of the servers")
            }
            Self::Unconfirmed(server) => write!(
                f,
                "{server} has not confirmed its copies; wait until it responds, reaches all other \
                 servers and has caught up"
            ),
            Self::Needed(rooms) => write!(
                f,
                "these rooms have no majority without it: {rooms}; wait until their other copies \
                 are back, or drain the server"
            ),
        }
    }
}

impl Error for StopRefusal {}

/// Decides whether `server` can stop and lose its disk, while every room and the directory keep a
/// majority and all confirmed data. `answers` are the statuses of all servers that respond,
/// including `server`.
///
/// # Errors
/// Returns the reason if that is unsafe, or if the answers do not prove it safe.
pub fn can_stop<'a>(
    server: ServerId,
    answers: impl IntoIterator<Item = &'a ServerStatus>,
) -> Result<(), StopRefusal> {
    let cluster = ClusterHealth::new(answers);
    if !cluster.has_leader {
        return Err(StopRefusal::NoLeader);
    }
    let (key, views) = (server.0.to_string(), cluster.views.iter());
    let needed = views.filter_map(|view| view.survey.needed.get(&key));
    match (
        needed.max_by_key(|rooms| rooms.count),
        cluster.unconfirmed.first(),
    ) {
        (Some(rooms), _) => Err(StopRefusal::Needed(rooms.clone())),
        (None, Some(other)) => Err(StopRefusal::Unconfirmed(*other)),
        (None, None) => Ok(()),
    }
}

/// The health of a cluster or a standalone server, according to the servers' statuses.
#[derive(Debug, Default)]
pub struct ClusterHealth<'a> {
    has_leader: bool,
    /// The best informed answer, and those that are at least as recent and count the same servers.
    views: Vec<&'a ServerStatus>,
    unconfirmed: Vec<ServerId>,
}

impl<'a> ClusterHealth<'a> {
    /// Compares the statuses of the servers that respond.
    #[must_use]
    pub fn new(answers: impl IntoIterator<Item = &'a ServerStatus>) -> Self {
        let mut views: Vec<_> = answers.into_iter().collect();
        let surveys = views.iter().copied().map(|view| &view.survey);
        let best = surveys.max_by_key(|survey| {
            (
                survey.leads_directory,
                survey.directory_index,
                survey.live.len(),
            )
        });
        let Some(best) = best else {
            return Self::default();
        };
        views.retain(|ServerStatus { survey, .. }| {
            survey.live == best.live && survey.directory_index >= best.directory_index
        });
        let is_confirmed = |replica: ReplicaId| {
            let mut surveys = views.iter().map(|view| &view.survey);
            surveys.any(|survey| survey.replica == replica && survey.unreported == 0)
        };
        let unconfirmed = best.live.iter().filter(|replica| !is_confirmed(**replica));
        Self {
            has_leader: best.leads_directory,
            unconfirmed: unconfirmed.map(|replica| replica.server()).collect(),
            views,
        }
    }

    /// Returns the rooms that lack a copy or a majority. There are none if no server has answered.
    #[must_use]
    pub fn rooms(&self) -> HealthSummary {
        let summaries = self.views.iter().map(|view| &view.server.health);
        let worst =
            summaries.max_by_key(|health| (health.unavailable.count, health.degraded.count));
        worst.cloned().unwrap_or_default()
    }

    /// Returns the servers whose copies are counted, although their own answers do not support
    /// that. Such a server is silent, has a new disk, has an older directory than the leader,
    /// reaches other servers than the leader does, or has copies that it has yet to report as
    /// outdated. A later answer of the same server can confirm them.
    #[must_use]
    pub fn unconfirmed(&self) -> &[ServerId] {
        &self.unconfirmed
    }

    /// Returns whether every room is known to have all its copies.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        self.has_leader && self.unconfirmed.is_empty() && self.rooms() == HealthSummary::default()
    }
}

//! The link to the leader. Its state determines whether this server can serve players.

use std::mem;

use synced_protocol::{
    id::{ServerId, Term},
    link::ConnectionId,
    message::Leader,
    time::Micros,
};

use super::io::RoomIo;
use crate::cluster::{
    Cluster,
    config::LEADERLESS_MAX,
    room_group::{RoomCluster, RoomGroup},
};

/// The leader that receives this server's requests.
#[derive(Debug, Default)]
pub(super) struct LeaderLink {
    /// The latest leader that has announced that it accepts requests.
    ready: Option<(Term, ServerId)>,
    leader: Option<ServerId>,
    /// The deadline for finding a leader. Players are served until then, so that an election does
    /// not disturb them.
    grace_until: Option<Micros>,
    /// Whether a leader has been asked to repeat its announcement.
    has_asked: bool,
}

impl LeaderLink {
    pub(super) const fn leader(&self) -> Option<ServerId> {
        self.leader
    }

    /// Records a leader's announcement. [`Self::update`] must follow.
    pub(super) fn on_ready(&mut self, from: ServerId, term: Term) {
        if self.ready.is_none_or(|(known, _)| known <= term) {
            self.ready = Some((term, from));
            // Reset the link even if the leader is unchanged, because requests may have been lost
            // with the previous connection.
            self.leader = None;
        }
    }

    /// Records a lost connection. [`Self::update`] must follow.
    pub(super) fn on_peer_down(&mut self, server: ServerId) {
        self.ready.take_if(|(_, leader)| *leader == server);
    }

    /// Links to the leader of the current term once that leader is ready. Returns `true` if the
    /// link is new, in which case all undecided requests must be resent.
    pub(super) fn update(&mut self, now: Micros, cluster: &RoomCluster<'_>) -> bool {
        let membership = cluster.membership();
        if membership.is_leader() {
            self.leader = membership.leader();
            return false;
        }
        // A removed server is not notified of later leaders.
        let next = membership.leader().filter(|&leader| {
            self.ready == Some((membership.term(), leader)) && membership.is_member()
        });
        let before = mem::replace(&mut self.leader, next);
        if next.is_none() && before.is_some() {
            self.grace_until = Some(now + LEADERLESS_MAX);
        }
        next.is_some() && next != before
    }

    /// Returns `true` once, if no leader has announced itself yet. The announcement may have
    /// arrived before this server opened the room.
    pub(super) fn should_ask(&mut self) -> bool {
        self.ready.is_none() && !mem::replace(&mut self.has_asked, true)
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.grace_until
    }

    /// Returns `true`, only once, after the deadline for finding a leader has passed.
    pub(super) fn take_timeout(&mut self, now: Micros) -> bool {
        self.grace_until.take_if(|until| *until <= now).is_some()
    }

    /// Whether this server accepts players: it is not drained, and it is the leader or can reach
    /// the leader.
    pub(super) fn serves(&self, now: Micros, group: &RoomGroup, cluster: &Cluster) -> bool {
        if group.is_vacating(cluster) {
            false
        } else if group.membership().is_leader() {
            group.leads(now, cluster)
        } else {
            cluster.is_synced()
                && (self.leader.is_some() || self.grace_until.is_some_and(|until| now < until))
        }
    }

    /// Returns the leader update for clients. A leader without a lease does not name itself.
    pub(super) fn leader_update(&self, io: &RoomIo<'_>) -> Leader {
        let update = io.cluster.leader_update();
        let is_certain = update.leader != Some(update.from) || io.cluster.leads(io.now);
        Leader {
            leader: update.leader.filter(|_| is_certain),
            serves: self.serves(io.now, io.cluster.group(), io.cluster)
                && !io.gateway.port().is_stopping(),
            ..update
        }
    }

    /// Sends watching clients a leader update if one is due. A new leader waits for its lease.
    pub(super) fn update_watchers(&self, io: &mut RoomIo<'_>) {
        if io.cluster.take_changed() {
            io.gateway.invalidate_leader();
        }
        if io.gateway.has_leader_update()
            && (!io.cluster.is_leader() || io.cluster.holds_lease(io.now))
        {
            let update = self.leader_update(io);
            io.gateway.update_watchers(&update);
        }
    }

    /// Redirects a client that this server cannot serve now.
    pub(super) fn redirect(&self, id: ConnectionId, io: &mut RoomIo<'_>) {
        let update = self.update_for_redirect(io);
        io.gateway.redirect(id, update);
    }

    /// Detaches a client from its player and redirects the client.
    pub(super) fn redirect_player(&self, id: ConnectionId, io: &mut RoomIo<'_>) {
        let update = self.update_for_redirect(io);
        io.gateway.redirect_player(io.now, id, update);
    }

    fn update_for_redirect(&self, io: &mut RoomIo<'_>) -> Leader {
        if io.cluster.is_leader() && !io.cluster.group().is_vacating(io.cluster) {
            // The client needs another update as soon as the lease is valid.
            io.gateway.invalidate_leader();
        }
        self.leader_update(io)
    }
}

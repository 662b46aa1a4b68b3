//! The leader as the other servers use it: requests for their players go to it, once it has said that it takes them.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ServerId, Term},
    replica::{self, LeaderReply, LeaderRequest, LiveSnapshot},
    time::Micros,
};

use super::{config::LEADERLESS_MAX, envelope::EnvelopeKind, log::ReplicatedLog};
use crate::{server::Server, timers::Timer};

/// Which leader this server follows.
#[derive(Debug, Default)]
pub(super) struct Upstream {
    /// The latest leader that has said to be ready.
    ready: Option<(Term, ServerId)>,
    /// The leader that this server sends requests to.
    leader: Option<ServerId>,
    /// Until when players are served without one.
    patient_until: Micros,
}

impl Upstream {
    pub(super) fn is_near(&self, now: Micros) -> bool {
        self.leader.is_some() || now < self.patient_until
    }
}

impl Server {
    /// A server says that it leads and takes requests.
    pub(super) fn on_leader_ready(&mut self, now: Micros, from: ServerId, term: Term) {
        let known = self.log.upstream.ready;
        if known.is_none_or(|(known, _)| known <= term) {
            self.log.upstream.ready = Some((term, from));
            // Even if it was known: requests may have been lost with an earlier connection.
            self.log.upstream.leader = None;
            self.update_upstream(now);
        }
    }

    /// The connection to a server is lost, and with it the requests in flight.
    pub(super) fn lose_upstream(&mut self, now: Micros, server: ServerId) {
        let ready = &mut self.log.upstream.ready;
        *ready = ready.filter(|(_, leader)| *leader != server);
        self.update_upstream(now);
    }

    /// As leader, tells a server, or all of them, to send its requests.
    pub(super) fn announce_leadership(&mut self, now: Micros, to: Option<ServerId>) {
        if !self.is_leader {
            return;
        }
        let peers = self.log.peers.iter().map(|(server, _)| server);
        let receivers: Vec<_> = peers.filter(|it| to.is_none_or(|to| to == *it)).collect();
        let ready = LeaderReply::Ready {
            term: self.log.term,
        };
        for server in receivers {
            let hlc = self.stamp(now);
            self.log.reply(hlc, server, ready);
        }
    }

    /// Follows the leader of the current term, as soon as it is ready, and asks it for everything that is not decided.
    pub(super) fn update_upstream(&mut self, now: Micros) {
        let (term, leader) = (self.log.term, self.log.leader);
        if self.is_leader {
            self.log.upstream.leader = leader;
            return;
        }
        let ready = self.log.upstream.ready;
        let ready = ready.filter(|(of, server)| *of == term && Some(*server) == leader);
        // A server that was removed learns of no later leader.
        let ready = ready.filter(|_| self.log.is_member());
        let next = ready.map(|(_, server)| server);
        let before = std::mem::replace(&mut self.log.upstream.leader, next);
        if next.is_some() && next != before {
            self.leader_update_pending = true;
            self.repeat_requests(now);
        } else if next.is_none() && before.is_some() {
            let until = now + LEADERLESS_MAX;
            self.log.upstream.patient_until = until;
            self.timers.set(until, Timer::Leaderless);
        }
    }
}

impl ReplicatedLog {
    /// Sends a request to the leader, if there is one. Requests arrive in order.
    pub(crate) fn request(&mut self, hlc: HlcTimestamp, request: &LeaderRequest) {
        let Some(leader) = self.upstream.leader else {
            return;
        };
        match replica::encode(request) {
            Ok(body) => self.peers.frame(leader, EnvelopeKind::Request, hlc, &body),
            Err(error) => tracing::error!("the leader cannot be asked: {error}"),
        }
    }

    /// As leader, sends a reply to another server.
    pub(crate) fn reply(&mut self, hlc: HlcTimestamp, to: ServerId, reply: LeaderReply) {
        if let Ok(body) = replica::encode(&reply) {
            self.peers.frame(to, EnvelopeKind::Reply, hlc, &body);
        }
    }

    /// Sends the leader live values before the next request.
    pub(crate) fn send_before_requests(&mut self, hlc: HlcTimestamp, values: &LiveSnapshot) {
        if let (Some(leader), Ok(body)) = (self.upstream.leader, replica::encode(values)) {
            self.peers.frame(leader, EnvelopeKind::Standby, hlc, &body);
        }
    }
}

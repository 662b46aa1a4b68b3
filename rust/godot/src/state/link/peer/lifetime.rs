//! Opening and closing the peer, and what that does to the session.

use godot::obj::InstanceId;
use synced_client::event::EndReason;
use synced_protocol::{
    link::{CloseCode, CloseReason},
    messaging::Recipients,
    services::PeerControl,
};
use synced_transport::clock;

use super::{Peer, PeerEnding, Role, Stage, Tie, Wish, ids::PeerIds, patience::Patience};
use crate::engine::game_server;

impl Peer<'_> {
    /// The peer that a game may assign. One that is about to report a disconnection does not count.
    pub(crate) fn usable_object(&self) -> Option<InstanceId> {
        let is_over =
            self.state.role == Role::Guest && self.state.links.values().all(|link| link.has_ended);
        self.state.object.filter(|_| !is_over)
    }

    pub(crate) fn is_open(&self, object: InstanceId) -> bool {
        self.state.object == Some(object)
    }

    /// Opens a peer on the session that a script has started or will start.
    pub(crate) fn open_on_session(&mut self, object: InstanceId, guest_id: i32) {
        self.open(object, guest_id, Wish::Either);
        self.state.tie = Tie::Borrower;
        self.update();
    }

    /// Opens a peer that is going to start a session. It replaces the open peer.
    pub(crate) fn open(&mut self, object: InstanceId, guest_id: i32, wish: Wish) {
        self.release();
        self.state.object = Some(object);
        self.state.role = Role::Undecided;
        self.state.tie = Tie::Waiting;
        self.state.wish = wish;
        self.state.guest_id = guest_id;
    }

    /// Whether the peer should start its session now. A game server has only one.
    pub(crate) fn may_start(&self) -> bool {
        self.state.tie == Tie::Waiting
            && (self.connection.is_offline() || game_server::has_started())
            && !self.state.patience.is_paused(clock::now())
    }

    /// Records that the running session is the peer's own.
    pub(crate) fn started(&mut self) {
        self.state.tie = Tie::Owner;
        self.update();
    }

    /// Records that the session could not start. Returns whether the peer will try again.
    pub(crate) fn retry(&mut self) -> bool {
        self.state.patience.retry(clock::now())
    }

    /// Whether [`close`](Self::close) would leave the session. A game server would quit then.
    pub(crate) fn ends_session(&self) -> bool {
        self.is_tied() && !self.connection.is_offline() && !game_server::has_started()
    }

    /// Closes the peer and leaves its session.
    pub(super) fn close(&mut self) {
        let leaves = self.ends_session();
        self.release();
        if leaves {
            self.connection.leave();
        }
    }

    /// Games close an ENet peer by dropping it.
    pub(crate) fn close_if_freed(&mut self) {
        if self.state.object.is_none_or(InstanceId::lookup_validity) {
            return;
        }
        if self.state.tie == Tie::Owner || self.state.is_used {
            self.close();
        } else {
            self.release();
        }
    }

    /// Closes the peer, and stays in the session.
    pub(crate) fn release(&mut self) {
        if self.state.role == Role::Server {
            self.send_control(Recipients::Others, PeerControl::Closed);
            self.state.server = None;
            self.state.announced = None;
            self.state.hellos.clear();
        } else {
            self.end_links();
        }
        self.connection.set_wants_host_role(None);
        self.state.object = None;
        self.state.role = Role::Closed;
        self.state.tie = Tie::Loose;
        self.state.is_used = false;
        self.state.ids = PeerIds::default();
        self.state.patience = Patience::default();
        self.state.links.clear();
        self.state.packets.clear();
        self.state.unread_bytes = 0;
    }

    /// Leaves the session. The peer stays open until Godot has taken its packets.
    pub(super) fn leave(&mut self) {
        if self.ends_session() {
            self.connection.leave();
        }
        self.state.tie = Tie::Loose;
    }

    /// Closes a peer that cannot go on.
    pub(super) fn fail(&mut self, reason: CloseReason) {
        if self.state.tie == Tie::Owner && self.ends_session() {
            self.state.fault = Some(EndReason::Closed(reason));
            self.close();
        } else {
            self.release();
        }
    }

    /// Ends a wait that has no prospect. Runs in each poll.
    pub(super) fn limit_wait(&mut self) {
        let is_offline = self.connection.is_offline();
        self.state.is_used = self.state.object.is_some();
        self.state.was_session_used |= self.is_tied() && !is_offline;
        let mut stages = self.state.links.values().map(|link| link.stage);
        if self.state.role != Role::Undecided && stages.next() != Some(Stage::Connecting) {
            return;
        }
        if self.is_tied() && !self.connection.is_joined_explicitly() {
            // A session that is connecting has its own time limits.
            if is_offline && !self.connection.fault().is_empty() {
                self.release();
            }
        } else if !self.state.patience.wait(clock::now()) {
            let fault = match self.state.wish {
                Wish::Server => "a player without a peer keeps the host role",
                _ => "no peer 1 has answered. The host must assign a SyncedMultiplayerPeer",
            };
            self.fail(CloseReason::Unreachable(fault.to_owned()));
        }
    }

    /// Returns why the session ends, and what follows. Precedes [`Self::end_session`].
    pub(crate) fn judge_end(&mut self, reason: &EndReason) -> (EndReason, PeerEnding) {
        // A server that is about to be restarted turns a guest away in one of these ways.
        let may_pass = matches!(
            reason,
            EndReason::Closed(
                CloseReason::Unreachable(_)
                    | CloseReason::Broken(_)
                    | CloseReason::ByPeer(CloseCode::HostLeft)
            )
        );
        let is_connecting = self.state.tie == Tie::Owner && self.state.role == Role::Undecided;
        let ending = if is_connecting && may_pass && self.retry() {
            self.state.tie = Tie::Waiting;
            PeerEnding::Retried
        } else if self.state.was_session_used {
            PeerEnding::Reported
        } else {
            PeerEnding::Ignored
        };
        let reason = self.state.fault.take().unwrap_or_else(|| reason.clone());
        (reason, ending)
    }

    pub(in crate::state) fn end_session(&mut self) {
        if self.state.role == Role::Guest {
            self.state.tie = Tie::Loose;
        } else if self.is_tied() {
            self.release();
        }
        self.lose_server();
        self.state.claims.clear();
        self.state.hellos.clear();
        self.state.kicks.clear();
        self.state.fault = None;
        self.state.was_session_used = false;
    }
}

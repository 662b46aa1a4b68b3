//! The state of one client connection.

use std::net::SocketAddr;

use bytes::Bytes;
use synced_protocol::{
    control::{self, FirstFrame, Prefaces},
    edit::WrittenValues,
    id::PlayerId,
    link::{CloseCode, ConnectionId, PathStats},
    live::Loss,
    message::{ClientMessage, Hello, NetworkHash},
    time::Micros,
    versions::Release,
    view::Observers,
};

use super::{
    backlog::Backlog,
    connection_limits::ConnectionLimits,
    event::{ClientEvent, ConnectionState},
    outbound::sender::Sender,
    packet_loss::LossMeters,
    subscriptions::UnsubscribedNodes,
};
use crate::config::{Limits, REDIRECT_DELAY_MAX, SKETCH_FRAME_BYTES_MIN};

/// The state of one client connection.
#[derive(Debug)]
pub(crate) struct Connection {
    /// The time by which the client must have sent its first frame, and been answered.
    handshake_until: Micros,
    /// When the latest hello arrived.
    hello_at: Micros,
    remote: SocketAddr,
    network: NetworkHash,
    state: ConnectionState,
    /// Whether the client has been a watcher. Such a client may mistake a leader update for the
    /// response to its hello, so it is allowed to repeat the hello.
    has_watched: bool,
    /// When the client lost its player to a redirect, unless it has sent a hello since.
    released_at: Option<Micros>,
    prefaces: Prefaces,
    release: Option<Release>,
    /// `None` until the client has joined, so that a stranger cannot make the server keep values.
    written: Option<WrittenValues>,
    pub(super) limits: ConnectionLimits,
    pub(super) unsubscribed: UnsubscribedNodes,
    observers: Observers,
    /// The time until which every player may see where this one is.
    seen_until: Micros,
    /// Whether the client can apply a patch instead of its next snapshot.
    has_world: bool,
    pub(super) loss: LossMeters,
    /// `None` until the driver has measured it.
    path: Option<PathStats>,
    pub(super) backlog: Backlog,
    pub(super) sender: Sender,
}

impl Connection {
    pub(super) fn new(
        now: Micros,
        remote: SocketAddr,
        network: NetworkHash,
        handshake_timeout: Micros,
        limits: &Limits,
    ) -> Self {
        Self {
            handshake_until: now + handshake_timeout,
            hello_at: now,
            remote,
            network,
            state: ConnectionState::AwaitingHello,
            has_watched: false,
            released_at: None,
            prefaces: Prefaces::default(),
            release: None,
            written: None,
            limits: ConnectionLimits::new(limits, now),
            unsubscribed: UnsubscribedNodes::default(),
            observers: Observers::default(),
            seen_until: Micros::ZERO,
            has_world: false,
            loss: LossMeters::new(),
            path: None,
            backlog: Backlog::new(limits, now),
            sender: Sender::new(limits.player_bandwidth, now),
        }
    }

    pub(super) const fn handshake_until(&self) -> Micros {
        self.handshake_until
    }

    pub(super) const fn hello_at(&self) -> Micros {
        self.hello_at
    }

    pub(super) const fn remote(&self) -> SocketAddr {
        self.remote
    }

    pub(super) const fn network(&self) -> NetworkHash {
        self.network
    }

    pub(super) const fn state(&self) -> ConnectionState {
        self.state
    }

    pub(super) const fn has_watched(&self) -> bool {
        self.has_watched
    }

    pub(super) const fn observers(&self) -> Observers {
        self.observers
    }

    pub(super) const fn has_world(&self) -> bool {
        self.has_world
    }

    pub(super) const fn release(&self) -> Option<Release> {
        self.release
    }

    pub(super) const fn path(&self) -> Option<PathStats> {
        self.path
    }

    pub(super) fn set_state(&mut self, state: ConnectionState) {
        self.state = state;
        self.has_watched |= state == ConnectionState::Watching;
        if state.is_joined() {
            self.written.get_or_insert_default();
        }
    }

    pub(super) const fn exempt_from_network_quotas(&mut self) {
        self.network = NetworkHash::UNKNOWN;
    }

    pub(super) const fn on_seen(&mut self, until: Micros) {
        self.seen_until = until;
    }

    pub(super) const fn on_path(&mut self, stats: PathStats) {
        self.path = Some(stats);
    }

    pub(super) const fn on_hello(&mut self, now: Micros, hello: &Hello) {
        self.hello_at = now;
        (self.observers, self.has_world) = (hello.observers, hello.has_world);
        self.release = Some(hello.release);
        self.released_at = None;
    }

    pub(super) const fn on_redirected(&mut self, now: Micros) {
        self.released_at = Some(now);
    }

    /// Whether the client should have answered its redirect with a hello by now.
    pub(super) fn is_redirect_overdue(&self, now: Micros) -> bool {
        self.released_at
            .is_some_and(|at| now.since(at) > REDIRECT_DELAY_MAX)
    }

    pub(super) const fn prefaces(&mut self) -> &mut Prefaces {
        &mut self.prefaces
    }

    /// The parts through which a frame of the backlog passes.
    pub(super) const fn outgoing(&mut self) -> (&mut Backlog, &mut Sender, &mut Prefaces) {
        (&mut self.backlog, &mut self.sender, &mut self.prefaces)
    }

    pub(super) fn decode_first(
        &mut self,
        frame: &[u8],
    ) -> Result<FirstFrame<ClientMessage>, CloseCode> {
        // A client whose hello is deferred has nothing more to say until it is answered.
        if self.prefaces.has_received() {
            return Err(CloseCode::Malformed);
        }
        self.prefaces
            .decode(frame)
            .map_err(|_| CloseCode::Malformed)
    }

    /// Decodes a frame. A proposal with edits is returned with its whole values and their frame,
    /// so that it counts against every limit as if it had been sent whole.
    pub(super) fn decode(
        &mut self,
        now: Micros,
        frame: Bytes,
    ) -> Result<(ClientMessage, Bytes), CloseCode> {
        let message = control::decode(&frame).map_err(|_| CloseCode::Malformed)?;
        let Some(written) = &mut self.written else {
            return Ok((message, frame));
        };
        let has_edits = matches!(message, ClientMessage::ProposeEdits { .. });
        let message = written.restore(message).map_err(|_| CloseCode::Malformed)?;
        if !has_edits {
            return Ok((message, frame));
        }
        let whole = control::encode(&message).map_err(|_| CloseCode::Malformed)?;
        self.limits
            .charge_bytes(now, whole.len().saturating_sub(frame.len()))?;
        Ok((message, whole))
    }

    /// Charges and applies a message of a joined client, other than a proposal, a hello or a leave.
    pub(super) fn on_request(
        &mut self,
        now: Micros,
        id: ConnectionId,
        player: PlayerId,
        message: ClientMessage,
        frame_bytes: usize,
    ) -> Result<Option<ClientEvent>, CloseCode> {
        match message {
            ClientMessage::Suspend => Ok(Some(ClientEvent::Suspend(id))),
            ClientMessage::Away(report) => {
                self.limits.charge_query(now)?;
                Ok(Some(ClientEvent::Away(player, report)))
            }
            ClientMessage::Observe(observers) => {
                self.limits.charge_subscription(now)?;
                self.observers = observers;
                Ok(Some(ClientEvent::Observed(id)))
            }
            ClientMessage::Voice(settings) if settings.is_valid() => {
                self.limits.charge_subscription(now)?;
                Ok(Some(ClientEvent::Voice(id, player, settings)))
            }
            ClientMessage::Report(report) => {
                self.limits.charge_subscription(now)?;
                Ok(Some(ClientEvent::Report(id, player, report)))
            }
            ClientMessage::Interest { node, wanted } => {
                self.limits.charge_subscription(now)?;
                let is_resumed = wanted && self.unsubscribed.contains(node);
                if wanted {
                    self.unsubscribed.remove(node);
                } else {
                    self.unsubscribed.insert(node);
                }
                Ok(is_resumed.then_some(ClientEvent::Subscribed(id, node)))
            }
            ClientMessage::Sketch(cells) => {
                self.limits
                    .charge_bytes(now, SKETCH_FRAME_BYTES_MIN.saturating_sub(frame_bytes))?;
                Ok(Some(ClientEvent::Sketch(id, cells)))
            }
            ClientMessage::Repair {
                occasion,
                has_world,
            } => {
                self.limits.charge_query(now)?;
                self.has_world = has_world;
                Ok(Some(ClientEvent::Repair(id, occasion)))
            }
            _ => Err(CloseCode::Malformed),
        }
    }

    /// Returns the client's recent loss report. The report is ignored while nodes are omitted,
    /// because the client may count the resulting gaps as losses.
    pub(super) fn recent_loss(&self, now: Micros) -> Option<Loss> {
        if now >= self.seen_until && !self.observers.positions().is_empty() {
            // A sender who skips sequence numbers would learn from the report that this player is
            // near. The other direction of the same path stands in for it.
            return Some(self.loss.uplink(now));
        }
        let is_complete = self.state.is_joined() && self.unsubscribed.is_empty();
        self.loss.downlink(now).filter(|_| is_complete)
    }
}

//! Godot's multiplayer on top of messages: who peer 1 is, and the links between it and its guests.
//!
//! Only the host can become peer 1. It stays peer 1 if the role moves, because Godot cannot change
//! its server. The current host therefore tells the others who peer 1 is.

use std::collections::{BTreeMap, VecDeque};

use godot::{classes::multiplayer_peer::ConnectionStatus, obj::InstanceId};
use synced_client::{OutgoingMessage, ReceivedMessage, limits::PEER_UNREAD_BYTES_MAX};
use synced_protocol::{
    control,
    id::PlayerId,
    messaging::{Channel, Delivery, Recipients, Service},
    services::PeerControl,
};

use super::{connection::SessionConnection, roster::SessionRoster};
use crate::engine::game_server;

const SERVER_ID: i32 = 1;
/// The peer id of player 1 as a guest. No player has this id.
const STAND_IN_ID: i32 = PlayerId::VISITOR.0.cast_signed();

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Role {
    #[default]
    Closed,
    /// Alone without a session. In a session, waiting for a peer 1 or for the host role.
    Undecided,
    Server,
    Guest,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The guest waits for an answer.
    Connecting,
    /// `peer_connected` is due.
    Accepted,
    Open,
}

#[derive(Debug)]
struct Link {
    number: u8,
    stage: Stage,
    /// The link is removed once Godot has taken its packets.
    has_ended: bool,
}

/// The state behind `SyncedMultiplayerPeer`. It outlasts a session, to report the session's end.
#[derive(Debug, Default)]
pub(crate) struct PeerState {
    /// The peer that is open. Earlier ones are disconnected.
    object: Option<InstanceId>,
    role: Role,
    /// The player who is peer 1. It is tracked even while this game has no peer.
    server: Option<PlayerId>,
    /// Whom each player has named as peer 1. A claim counts once its sender is the host, which it
    /// may have learned before this game.
    claims: BTreeMap<PlayerId, PlayerId>,
    /// The peer 1 that this game has named as the host.
    announced: Option<PlayerId>,
    /// The numbers of the links that guests wait for.
    hellos: BTreeMap<PlayerId, u8>,
    links: BTreeMap<PlayerId, Link>,
    last_number: u8,
    packets: VecDeque<ReceivedMessage>,
    unread_bytes: usize,
}

/// [`PeerState`] with the parts of the session that it uses.
#[derive(Debug)]
pub(crate) struct Peer<'a> {
    state: &'a mut PeerState,
    connection: &'a mut SessionConnection,
    roster: &'a SessionRoster,
}

impl<'a> Peer<'a> {
    /// Brings the state up to date with the session.
    pub(in crate::state) fn new(
        state: &'a mut PeerState,
        connection: &'a mut SessionConnection,
        roster: &'a SessionRoster,
    ) -> Self {
        let mut peer = Self {
            state,
            connection,
            roster,
        };
        peer.update();
        peer
    }

    fn update(&mut self) {
        let (me, host) = (self.connection.me(), self.roster.host());
        let is_host = self.connection.is_joined_explicitly() && me == host;
        let claim = self.state.claims.get(&host).copied();
        if let Some(server) = claim.filter(|server| self.roster.players().contains_key(server)) {
            self.state.claims.remove(&host);
            if server != me && self.state.server != Some(server) {
                self.lose_server();
                self.state.server = Some(server);
            }
        }
        let may_serve = (self.connection.is_hosting() && !self.connection.is_implicit())
            || game_server::has_started()
            // A guest of a hosting game gets the role only just before the session ends.
            || (is_host && self.state.server.is_none() && !self.roster.is_hosted());
        if self.state.role == Role::Undecided && may_serve {
            self.state.role = Role::Server;
            self.connection.set_keeps_host_role(true);
        }
        if self.state.role == Role::Server && self.connection.is_joined_explicitly() {
            self.state.server = Some(me);
        }
        let due = self.state.server.filter(|_| is_host);
        if std::mem::replace(&mut self.state.announced, due) != due {
            self.announce(Recipients::Others);
        }
    }

    /// The peer that a game may assign. One that is about to report a disconnection does not count.
    pub(crate) fn usable_object(&self) -> Option<InstanceId> {
        let is_over =
            self.state.role == Role::Guest && self.state.links.values().all(|link| link.has_ended);
        self.state.object.filter(|_| !is_over)
    }

    pub(crate) fn is_open(&self, object: InstanceId) -> bool {
        self.state.object == Some(object)
    }

    pub(crate) fn open(&mut self, object: InstanceId) {
        self.close();
        self.state.object = Some(object);
        self.state.role = Role::Undecided;
        self.update();
    }

    pub(crate) fn close(&mut self) {
        self.end_links();
        if self.state.role == Role::Server {
            self.send_control(Recipients::Others, PeerControl::Closed);
            self.connection.set_keeps_host_role(false);
            self.state.server = None;
            self.state.announced = None;
            self.state.hellos.clear();
        }
        self.state.object = None;
        self.state.role = Role::Closed;
        self.state.links.clear();
        self.state.packets.clear();
        self.state.unread_bytes = 0;
    }

    /// Games close an ENet peer by dropping it.
    pub(crate) fn close_if_freed(&mut self) {
        if self.state.object.is_some_and(|id| !id.lookup_validity()) {
            self.close();
        }
    }

    pub(in crate::state) fn end_session(&mut self) {
        self.lose_server();
        if self.state.role == Role::Undecided {
            self.close();
        }
        self.state.claims.clear();
        self.state.hellos.clear();
    }

    /// Tells a player who has joined or returned who peer 1 is, if this game is the host.
    pub(crate) fn greet(&mut self, player: PlayerId) {
        self.announce(Recipients::One(player));
    }

    /// Forgets the game of a player who has left or restarted.
    pub(crate) fn forget(&mut self, player: PlayerId) {
        self.state.claims.remove(&player);
        self.state.hellos.remove(&player);
        // A restarted game must not get a `Bye`, which could name its first link.
        if let Some(link) = self.state.links.get_mut(&player) {
            link.has_ended = true;
        }
        if self.state.server == Some(player) && player != self.connection.me() {
            self.lose_server();
        }
    }

    pub(crate) fn status(&self) -> ConnectionStatus {
        let is_open = |link: &Link| link.stage == Stage::Open;
        match self.state.role {
            Role::Closed => ConnectionStatus::DISCONNECTED,
            Role::Guest if self.state.links.values().all(is_open) => ConnectionStatus::CONNECTED,
            _ if self.unique_id() == SERVER_ID => ConnectionStatus::CONNECTED,
            _ => ConnectionStatus::CONNECTING,
        }
    }

    /// This game's peer id, or 0 before the session has joined.
    pub(crate) fn unique_id(&self) -> i32 {
        match self.state.role {
            Role::Server => SERVER_ID,
            Role::Undecided if self.connection.is_offline() => SERVER_ID,
            _ => guest_id(self.connection.me()),
        }
    }

    pub(crate) fn peer_id(&self, player: PlayerId) -> i32 {
        if self.state.server == Some(player) {
            SERVER_ID
        } else {
            guest_id(player)
        }
    }

    pub(crate) fn player_id(&self, peer: i32) -> Option<PlayerId> {
        match peer {
            SERVER_ID => self.state.server,
            STAND_IN_ID => Some(PlayerId(1)),
            _ => u32::try_from(peer).ok().map(PlayerId),
        }
    }

    /// Handles a message of [`Service::Peer`]. A packet counts only on a link, so guests cannot
    /// reach each other past peer 1.
    pub(crate) fn receive(&mut self, message: ReceivedMessage) {
        let from = message.from;
        match message.bytes.split_first() {
            Some((&PeerControl::MARK, rest)) => {
                if let Ok(control) = control::decode(rest) {
                    self.receive_control(from, control);
                }
            }
            // A packet on another channel can overtake the welcome.
            Some((&number, [_, ..])) if self.confirm(from, number) => {
                if self.state.unread_bytes + cost(&message) > PEER_UNREAD_BYTES_MAX {
                    self.end_link(from);
                } else {
                    self.state.unread_bytes += cost(&message);
                    self.state.packets.push_back(message);
                }
            }
            _ => {}
        }
    }

    fn receive_control(&mut self, from: PlayerId, control: PeerControl) {
        let is_present = self.roster.players().contains_key(&from);
        match control {
            PeerControl::Server(server) if is_present => {
                self.state.claims.insert(from, server);
                self.update();
            }
            PeerControl::Closed => {
                self.state.claims.remove(&from);
                if self.state.server == Some(from) {
                    self.lose_server();
                }
            }
            PeerControl::Hello(number) if is_present && number != PeerControl::MARK => {
                self.state.hellos.insert(from, number);
            }
            PeerControl::Welcome(number) => _ = self.confirm(from, number),
            PeerControl::Bye(number) => {
                if self.state.hellos.get(&from) == Some(&number) {
                    self.state.hellos.remove(&from);
                }
                let link = self.state.links.get_mut(&from);
                if let Some(link) = link.filter(|link| link.number == number) {
                    link.has_ended = true;
                }
            }
            PeerControl::Server(_) | PeerControl::Hello(_) => {}
        }
    }

    /// Returns whether the link exists, and records that its other end has opened it.
    fn confirm(&mut self, player: PlayerId, number: u8) -> bool {
        let link = self.state.links.get_mut(&player);
        let Some(link) = link.filter(|link| link.number == number && !link.has_ended) else {
            return false;
        };
        if link.stage == Stage::Connecting {
            link.stage = Stage::Accepted;
        }
        true
    }

    /// Removes a link that has ended. Returns the argument of `peer_disconnected`.
    pub(crate) fn next_disconnected(&mut self) -> Option<i32> {
        let PeerState { links, packets, .. } = &*self.state;
        let (&player, _) = links.iter().find(|(player, link)| {
            link.has_ended
                && link.stage == Stage::Open
                && packets.iter().all(|packet| packet.from != **player)
        })?;
        self.state.links.remove(&player);
        Some(self.remote_id(player))
    }

    /// Opens and answers links. This waits for a poll, because a game may assign its peer late.
    pub(crate) fn connect(&mut self, is_refusing: bool) {
        let has_failed = |link: &Link| link.has_ended && link.stage == Stage::Connecting;
        match (self.state.role, self.state.server) {
            (Role::Guest, _) if self.state.links.values().all(has_failed) => self.close(),
            (Role::Undecided, Some(server)) if self.connection.is_joined_explicitly() => {
                let number = self.state.last_number % u8::MAX + 1;
                self.state.last_number = number;
                self.state.role = Role::Guest;
                self.add_link(server, number, Stage::Connecting);
                self.send_control(Recipients::One(server), PeerControl::Hello(number));
            }
            (Role::Server, _) => {
                for (guest, number) in std::mem::take(&mut self.state.hellos) {
                    if self.state.links.contains_key(&guest) {
                        // Godot must first see the end of the guest's previous link.
                        self.end_link(guest);
                        self.state.hellos.insert(guest, number);
                        continue;
                    }
                    // ENet also completes the handshake before it refuses a guest.
                    self.send_control(Recipients::One(guest), PeerControl::Welcome(number));
                    if is_refusing {
                        self.send_control(Recipients::One(guest), PeerControl::Bye(number));
                    } else {
                        self.add_link(guest, number, Stage::Accepted);
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns the argument of a `peer_connected` that is due.
    pub(crate) fn next_connected(&mut self) -> Option<i32> {
        let mut links = self.state.links.iter_mut();
        let (&player, link) = links.find(|(_, link)| link.stage == Stage::Accepted)?;
        link.stage = Stage::Open;
        Some(self.remote_id(player))
    }

    /// Ends a link and drops its unread packets. With `is_silent`, no signal follows. Returns
    /// whether the link existed.
    pub(crate) fn disconnect(&mut self, peer: i32, is_silent: bool) -> bool {
        let Some(player) = self.linked_player(peer) else {
            return false;
        };
        self.end_link(player);
        self.state.packets.retain(|packet| packet.from != player);
        self.state.unread_bytes = self.state.packets.iter().map(cost).sum();
        if is_silent && self.state.role == Role::Guest {
            self.close();
        } else if is_silent {
            self.state.links.remove(&player);
        }
        true
    }

    /// Sends a packet to a peer, to all with a `target` of 0, or to all but `-target`. Returns
    /// `false` if the peer is unknown.
    pub(crate) fn send(
        &mut self,
        target: i32,
        channel: u8,
        delivery: Delivery,
        packet: &[u8],
    ) -> bool {
        let named = self.linked_player(target.saturating_abs());
        let links = match named {
            _ if target <= 0 => self.state.links.range(..),
            Some(player) => self.state.links.range(player..=player),
            None => return false,
        };
        for (&player, link) in links {
            if link.stage == Stage::Open && !link.has_ended && (target > 0 || named != Some(player))
            {
                let bytes = [&[link.number], packet].concat().into();
                let (to, channel) = (Recipients::One(player), peer_channel(channel));
                self.connection.send_message(OutgoingMessage {
                    to,
                    channel,
                    delivery,
                    bytes,
                });
            }
        }
        true
    }

    pub(crate) fn packet_count(&self) -> usize {
        self.state.packets.len()
    }

    /// The sender's peer id, the channel and the delivery of the next packet.
    pub(crate) fn next_packet(&self) -> Option<(i32, u8, Delivery)> {
        let packet = self.state.packets.front()?;
        Some((
            self.remote_id(packet.from),
            packet.channel.number,
            packet.delivery,
        ))
    }

    pub(crate) fn take_packet<T>(&mut self, read: impl FnOnce(&[u8]) -> T) -> Option<T> {
        let packet = self.state.packets.pop_front()?;
        self.state.unread_bytes -= cost(&packet);
        packet.bytes.get(1..).map(read)
    }

    /// Ends the link to a player, if there is one.
    pub(crate) fn end_link(&mut self, player: PlayerId) {
        let link = self.state.links.get_mut(&player);
        if let Some(link) = link.filter(|link| !link.has_ended) {
            link.has_ended = true;
            let bye = PeerControl::Bye(link.number);
            self.send_control(Recipients::One(player), bye);
        }
    }

    fn end_links(&mut self) {
        for player in self.state.links.keys().copied().collect::<Vec<_>>() {
            self.end_link(player);
        }
    }

    fn lose_server(&mut self) {
        if self.state.role == Role::Server {
            self.close();
        }
        self.end_links();
        self.state.server = None;
        self.state.announced = None;
    }

    fn add_link(&mut self, player: PlayerId, number: u8, stage: Stage) {
        let has_ended = false;
        self.state.links.insert(
            player,
            Link {
                number,
                stage,
                has_ended,
            },
        );
    }

    /// The peer id at the other end of a link.
    fn remote_id(&self, player: PlayerId) -> i32 {
        match self.state.role {
            Role::Guest => SERVER_ID,
            _ => guest_id(player),
        }
    }

    fn linked_player(&self, peer: i32) -> Option<PlayerId> {
        let player = match self.state.role {
            Role::Guest => self.state.links.keys().next().copied(),
            _ => self.player_id(peer),
        };
        player.filter(|player| {
            self.state.links.contains_key(player) && self.remote_id(*player) == peer
        })
    }

    fn announce(&mut self, to: Recipients) {
        if let Some(server) = self.state.announced {
            self.send_control(to, PeerControl::Server(server));
        }
    }

    /// Uses channel 0, so that the end of a link follows the reliable packets of that channel.
    fn send_control(&mut self, to: Recipients, control: PeerControl) {
        self.connection.send_message(OutgoingMessage {
            to,
            channel: peer_channel(0),
            delivery: Delivery::Reliable,
            bytes: control.to_bytes(),
        });
    }
}

const fn guest_id(player: PlayerId) -> i32 {
    match player.0.cast_signed() {
        SERVER_ID => STAND_IN_ID,
        id => id,
    }
}

const fn peer_channel(number: u8) -> Channel {
    Channel {
        service: Service::Peer,
        number,
    }
}

fn cost(packet: &ReceivedMessage) -> usize {
    size_of::<ReceivedMessage>() + packet.bytes.len()
}

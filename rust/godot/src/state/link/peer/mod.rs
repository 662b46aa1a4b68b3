//! Godot's multiplayer on top of messages: who peer 1 is, and the links between it and its guests.
//!
//! Only the host can become peer 1. It stays peer 1 if the role moves, because Godot cannot change
//! its server. The current host therefore tells the others who peer 1 is.

mod ids;
mod lifetime;
mod patience;
mod remote_end;

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Deref,
};

use godot::{classes::multiplayer_peer::ConnectionStatus, obj::InstanceId};
use synced_client::{
    OutgoingMessage, ReceivedMessage, event::EndReason, limits::PEER_UNREAD_BYTES_MAX,
};
use synced_protocol::{
    control,
    id::PlayerId,
    link::{CloseCode, CloseReason},
    message::Refusal,
    messaging::{Channel, Delivery, Recipients, Service},
    moderation::Rank,
    mutation::Mutation,
    services::PeerControl,
    short_text::Reason,
    time::Micros,
};
use synced_scene::SessionRoster;
use synced_transport::clock;

pub(crate) use self::remote_end::RemoteEnd;
use self::{ids::PeerIds, patience::Patience};
use super::connection::SessionConnection;
use crate::engine::game_server;

const SERVER_ID: i32 = 1;
/// For how many polls a guest that has just connected sees no packets, as with ENet's handshake.
/// Games change the scene in `connected_to_server`, and the first packets need that scene.
const QUIET_POLLS: u8 = 2;
/// How long a kicked guest has to receive its last packets and leave, before it is removed.
const KICK_GRACE: Micros = Micros::from_secs(1);

/// The role that the game has asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Wish {
    /// Peer 1 if this player is the host and there is none yet.
    #[default]
    Either,
    Server,
    Guest,
}

/// What the peer does about the end of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PeerEnding {
    /// The session had no peer.
    Ignored,
    /// The game learns of it through Godot's signals.
    Reported,
    /// The peer starts the session again.
    Retried,
}

/// How the open peer relates to the running session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Tie {
    /// The peer is closed, or its session has ended.
    #[default]
    Loose,
    /// The peer starts its session once the previous one has ended.
    Waiting,
    /// The peer has started the session, which ends with it.
    Owner,
    /// A script starts the session, which outlasts peer 1.
    Borrower,
}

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
    /// The peer id at the other end.
    id: i32,
    stage: Stage,
    /// The link is removed once Godot has taken its packets.
    has_ended: bool,
    /// Whether the game at the other end has left the session or restarted.
    has_departed: bool,
}

/// The state behind `SyncedMultiplayerPeer`. It outlasts a session, to report the session's end.
#[derive(Debug, Default)]
pub(crate) struct PeerState {
    /// The peer that is open. Earlier ones are disconnected.
    object: Option<InstanceId>,
    role: Role,
    wish: Wish,
    tie: Tie,
    /// This game's peer id unless it is peer 1.
    guest_id: i32,
    ids: PeerIds,
    patience: Patience,
    /// Whether the open peer has been polled.
    is_used: bool,
    /// Whether any peer has been polled in this session.
    was_session_used: bool,
    /// Why the peer has left the session, unless the game has asked for that.
    fault: Option<EndReason>,
    /// When each kicked guest is removed by the server.
    kicks: BTreeMap<PlayerId, Micros>,
    /// The player who is peer 1. It is tracked even while this game has no peer.
    server: Option<PlayerId>,
    /// Whom each player has named as peer 1. A claim counts once its sender is the host, which it
    /// may have learned before this game.
    claims: BTreeMap<PlayerId, PlayerId>,
    /// The peer 1 that this game has named as the host.
    announced: Option<PlayerId>,
    /// The numbers of the links that guests wait for, and their peer ids.
    hellos: BTreeMap<PlayerId, (u8, i32)>,
    links: BTreeMap<PlayerId, Link>,
    last_number: u8,
    packets: VecDeque<ReceivedMessage>,
    unread_bytes: usize,
    /// How many of the [`QUIET_POLLS`] are left.
    quiet_polls: u8,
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
        let is_undecided = self.state.role == Role::Undecided && self.is_tied();
        if is_undecided && may_serve && self.state.wish != Wish::Guest {
            self.state.role = Role::Server;
        }
        // Peer 1 cannot be handed over. A guest who came first makes way for it.
        let wants_host_role = match (self.state.role, self.state.wish) {
            (Role::Server, _) | (Role::Undecided, Wish::Server) => Some(true),
            (Role::Undecided, Wish::Guest) => Some(false),
            _ => None,
        };
        self.connection.set_wants_host_role(wants_host_role);
        if self.state.role == Role::Server && self.connection.is_joined_explicitly() {
            self.state.server = Some(me);
        }
        let due = self.state.server.filter(|_| is_host);
        if std::mem::replace(&mut self.state.announced, due) != due {
            self.announce(Recipients::Others);
        }
    }

    /// Whether the running session is that of the open peer.
    fn is_tied(&self) -> bool {
        matches!(self.state.tie, Tie::Owner | Tie::Borrower)
    }

    /// Tells a player who has joined or returned who peer 1 is, if this game is the host.
    pub(crate) fn greet(&mut self, player: PlayerId) {
        self.announce(Recipients::One(player));
    }

    /// Forgets the game of a player who has left or restarted.
    pub(crate) fn forget(&mut self, player: PlayerId) {
        self.state.claims.remove(&player);
        self.state.hellos.remove(&player);
        self.state.kicks.remove(&player);
        self.state.ids.retire(player);
        // A restarted game must not get a `Bye`, which could name its first link.
        if let Some(link) = self.state.links.get_mut(&player) {
            link.has_ended = true;
            link.has_departed = true;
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

    pub(crate) fn unique_id(&self) -> i32 {
        let is_alone = self.state.tie == Tie::Borrower
            && self.connection.is_offline()
            && self.connection.fault().is_empty();
        if is_alone || self.state.role == Role::Server || self.state.wish == Wish::Server {
            SERVER_ID
        } else {
            self.state.guest_id
        }
    }

    /// Whether this game is peer 1 of a session that it has joined.
    pub(crate) fn is_serving(&self) -> bool {
        self.state.role == Role::Server && self.state.server.is_some()
    }

    pub(crate) fn peer_id(&self, player: PlayerId) -> Option<i32> {
        if self.is_tied() && self.connection.is_mine(player) {
            return Some(self.unique_id());
        }
        self.state.ids.peer(player)
    }

    pub(crate) fn player_id(&self, peer: i32) -> Option<PlayerId> {
        if self.is_tied() && peer == self.unique_id() {
            return Some(self.connection.me());
        }
        self.state.ids.player(peer)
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
        let link = self.state.links.get(&from);
        let guest_link = link
            .filter(|link| self.state.role == Role::Guest && !link.has_ended)
            .map(|link| link.number);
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
            PeerControl::Hello(number, id) if is_present && number != PeerControl::MARK => {
                self.state.hellos.insert(from, (number, id.cast_signed()));
            }
            PeerControl::Guest(player, id) if guest_link.is_some() => {
                self.state.ids.add(player, id.cast_signed());
            }
            PeerControl::Kick(number) if guest_link == Some(number) => {
                self.end_link(from);
                // Peer 1 cannot remove a moderator from the room unless it could kick one.
                let rank = self.roster.rank(self.connection.me());
                if rank >= self.roster.rank(from).max(Rank::Moderator) {
                    self.state.tie = Tie::Loose;
                    return;
                }
                let (reason, minutes) = (String::new(), 0);
                self.state.fault = Some(EndReason::Refused(Refusal::Removed { reason, minutes }));
                self.leave();
            }
            PeerControl::Welcome(number) => _ = self.confirm(from, number),
            PeerControl::Bye(number) => {
                if self.state.hellos.get(&from).map(|hello| hello.0) == Some(number) {
                    self.state.hellos.remove(&from);
                }
                let link = self.state.links.get_mut(&from);
                if let Some(link) = link.filter(|link| link.number == number) {
                    link.has_ended = true;
                }
            }
            PeerControl::Server(_)
            | PeerControl::Hello(..)
            | PeerControl::Guest(..)
            | PeerControl::Kick(_) => {}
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
        self.state.links.remove(&player).map(|link| link.id)
    }

    /// Opens and answers links. This waits for a poll, because a game may assign its peer late.
    pub(crate) fn connect(&mut self, is_refusing: bool) {
        self.state.quiet_polls = self.state.quiet_polls.saturating_sub(1);
        let has_failed = |link: &Link| link.has_ended && link.stage == Stage::Connecting;
        let is_joined = self.is_tied() && self.connection.is_joined_explicitly();
        match (self.state.role, self.state.server) {
            (Role::Guest, server) if self.state.links.values().all(has_failed) => {
                self.fail(match server {
                    None => CloseReason::ByPeer(CloseCode::HostLeft),
                    Some(_) => CloseReason::Broken("the link to peer 1 has ended".to_owned()),
                });
            }
            (Role::Undecided, Some(_)) if is_joined && self.state.wish == Wish::Server => {
                let fault = "another player is peer 1 of this room. Choose another name";
                self.fail(CloseReason::Broken(fault.to_owned()));
            }
            (Role::Undecided, Some(server)) if is_joined => {
                let number = self.state.last_number % u8::MAX + 1;
                self.state.last_number = number;
                self.state.role = Role::Guest;
                self.state.ids.add(server, SERVER_ID);
                self.add_link(server, number, SERVER_ID, Stage::Connecting);
                let hello = PeerControl::Hello(number, self.state.guest_id.cast_unsigned());
                self.send_control(Recipients::One(server), hello);
            }
            (Role::Server, _) => {
                for (guest, (number, id)) in std::mem::take(&mut self.state.hellos) {
                    self.answer(guest, number, id, is_refusing);
                }
            }
            _ => {}
        }
        self.limit_wait();
    }

    fn answer(&mut self, guest: PlayerId, number: u8, id: i32, is_refusing: bool) {
        if self.state.links.contains_key(&guest) {
            // Godot must first see the end of the guest's previous link.
            self.end_link(guest);
            self.state.hellos.insert(guest, (number, id));
            return;
        }
        let is_kicked = self.state.kicks.contains_key(&guest);
        if is_kicked || id <= SERVER_ID || !self.state.ids.add(guest, id) {
            return self.kick(guest, number, KICK_GRACE);
        }
        // ENet also completes the handshake before it refuses a guest.
        self.send_control(Recipients::One(guest), PeerControl::Welcome(number));
        if is_refusing {
            return self.kick(guest, number, KICK_GRACE);
        }
        let links = self.state.links.iter();
        let others: Vec<_> = links.map(|(player, link)| (*player, link.id)).collect();
        for (other, other_id) in others {
            for (to, player, id) in [(guest, other, other_id), (other, guest, id)] {
                let named = PeerControl::Guest(player, id.cast_unsigned());
                self.send_control(Recipients::One(to), named);
            }
        }
        self.add_link(guest, number, id, Stage::Accepted);
    }

    /// Tells a guest to leave. A removal at once would overtake the packets that say why.
    fn kick(&mut self, guest: PlayerId, number: u8, grace: Micros) {
        self.send_control(Recipients::One(guest), PeerControl::Kick(number));
        self.state
            .kicks
            .entry(guest)
            .or_insert(clock::now() + grace);
    }

    /// Returns the removal of a kicked guest who has not left in time.
    pub(crate) fn next_removal(&mut self) -> Option<Mutation> {
        let mut overdue = self.state.kicks.extract_if(.., |_, at| *at <= clock::now());
        let (player, reason) = (overdue.next()?.0, Reason::new(""));
        Some(Mutation::Kick {
            player,
            reason,
            ban_s: 0,
        })
    }

    /// Returns the argument of a `peer_connected` that is due.
    pub(crate) fn next_connected(&mut self) -> Option<i32> {
        let mut links = self.state.links.values_mut();
        let link = links.find(|link| link.stage == Stage::Accepted)?;
        link.stage = Stage::Open;
        if link.id == SERVER_ID {
            self.state.quiet_polls = QUIET_POLLS;
        }
        Some(link.id)
    }

    /// Ends a link and drops its unread packets. The guest leaves the session. With `is_silent`,
    /// no signal follows. Returns whether the link existed.
    pub(crate) fn disconnect(&mut self, peer: i32, is_silent: bool) -> bool {
        let Some(player) = self.linked_player(peer) else {
            return false;
        };
        if self.state.role == Role::Guest {
            self.end_link(player);
            self.leave();
        } else if let Some(link) = self.state.links.get_mut(&player)
            && !link.has_departed
        {
            link.has_ended = true;
            let number = link.number;
            self.kick(
                player,
                number,
                if is_silent { Micros::ZERO } else { KICK_GRACE },
            );
        }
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
        match self.state.quiet_polls {
            0 => self.state.packets.len(),
            _ => 0,
        }
    }

    /// The sender's peer id, the channel and the delivery of the next packet.
    pub(crate) fn next_packet(&self) -> Option<(i32, u8, Delivery)> {
        let packet = self.state.packets.front()?;
        Some((
            self.state.links.get(&packet.from)?.id,
            packet.channel.number,
            packet.delivery,
        ))
    }

    /// The sender's peer id and the bytes of the next packet, and whether this game is peer 1.
    pub(crate) fn peek_packet(&self) -> Option<(i32, impl Deref<Target = [u8]> + use<>, bool)> {
        let bytes = self.state.packets.front()?.bytes.slice(1..);
        Some((self.next_packet()?.0, bytes, self.unique_id() == SERVER_ID))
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
            let fault = "another player has become peer 1";
            self.fail(CloseReason::Broken(fault.to_owned()));
        }
        self.end_links();
        self.state.server = None;
        self.state.announced = None;
    }

    fn add_link(&mut self, player: PlayerId, number: u8, id: i32, stage: Stage) {
        let link = Link {
            number,
            id,
            stage,
            has_ended: false,
            has_departed: false,
        };
        self.state.links.insert(player, link);
    }

    fn linked_player(&self, peer: i32) -> Option<PlayerId> {
        let player = self.state.ids.player(peer)?;
        (self.state.links.get(&player)?.id == peer).then_some(player)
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

const fn peer_channel(number: u8) -> Channel {
    Channel {
        service: Service::Peer,
        number,
    }
}

fn cost(packet: &ReceivedMessage) -> usize {
    size_of::<ReceivedMessage>() + packet.bytes.len()
}

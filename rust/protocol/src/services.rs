//! What the addon's own services put into messages between players. Servers do not read it.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    contact::ContactClaim,
    control::{self, Message},
    id::{NodeId, PlayerId},
    limits::{MAX_CALL_ARGUMENTS, MAX_MUTATION_MEMORY_BYTES, MAX_NAME_BYTES},
    time::Micros,
    value::Value,
    versions::Format,
};

/// Announces that the sender has touched a flying body. The claim itself is reliable, so a lost
/// packet delays it by more than a flight can hide.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TouchNotice {
    /// The body.
    pub node: NodeId,
    /// The player who moved the body until the touch.
    pub former: PlayerId,
    /// The session time of the motion.
    pub at: Micros,
    /// A [`Value::Body`], or the global position of a held body in meters as a [`Value::Vector3`].
    pub motion: Value,
}

impl Message for TouchNotice {}

/// Announces that two flying bodies are about to meet in the sender's game.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Meeting {
    /// The sender's body, and the other one.
    pub bodies: [NodeId; 2],
    /// Their positions when they are closest.
    pub places: [[f32; 3]; 2],
    /// When they get there in the sender's game.
    pub at: Micros,
    /// When the sender's body was launched. Of two announcements, the later launch counts.
    pub launched_at: Micros,
}

/// An unreliable message on the [channel](Self::CHANNEL) of the service for touches.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ContactMessage {
    /// The sender has seen this contact.
    Claim(ContactClaim),
    /// The referee asks the defender about this contact.
    Question(ContactClaim),
    /// The sender finds no contact: the referee, or the defender who saw the striker at this time.
    Miss(ContactClaim, Micros),
    /// The sender's game decides a collision of two bodies.
    Meeting(Meeting),
    /// The sender has deflected a body that the receiver owns.
    Deflection(TouchNotice),
    /// The sender has seen this hit on itself while it ran. It needs the attacker's claim too.
    Consent(ContactClaim),
}

impl ContactMessage {
    /// The number of the channel. Channel 0 carries plain [`TouchNotice`]s.
    pub const CHANNEL: u8 = 1;
}

impl Message for ContactMessage {}

/// A call of a method whose `@rpc` is unreliable.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnreliableCall {
    /// The node whose method is called.
    pub node: NodeId,
    /// The method's name.
    #[serde(deserialize_with = "bounded::text")]
    pub method: String,
    /// The values to pass, in the order of the method's parameters.
    #[serde(deserialize_with = "bounded::list")]
    pub arguments: Vec<Value>,
}

impl Message for UnreliableCall {}

impl UnreliableCall {
    /// Whether the call keeps the limits of a call in the log, beyond those that decoding checks.
    #[must_use]
    pub fn is_within_limits(&self) -> bool {
        let memory_bytes: usize = self.arguments.iter().map(Value::memory_bytes).sum();
        self.method.len() <= MAX_NAME_BYTES
            && self.arguments.len() <= MAX_CALL_ARGUMENTS
            && memory_bytes <= MAX_MUTATION_MEMORY_BYTES
            && self.arguments.iter().all(Value::has_sound_numbers)
    }
}

/// Sets up and ends the links of Godot's multiplayer, each between a guest and peer 1.
///
/// The guest numbers its links from 1 to 255. Each of Godot's packets follows the number of its
/// link, so that a late packet cannot reach the next link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerControl {
    /// From the host: this player is peer 1.
    Server(PlayerId),
    /// The sender is no longer peer 1.
    Closed,
    /// From a guest: opens the link with this number, under the peer id that it has chosen.
    Hello(u8, u32),
    /// From peer 1: the link is open.
    Welcome(u8),
    /// From either end: the link is closed.
    Bye(u8),
    /// From peer 1: the link is closed or refused, and the guest must leave the session.
    Kick(u8),
    /// From peer 1: another guest has this peer id.
    Guest(PlayerId, u32),
}

impl Message for PeerControl {}

impl PeerControl {
    /// Takes the place of a link's number in a control message.
    pub const MARK: u8 = 0;

    /// Encodes the message, after [`MARK`](Self::MARK).
    #[must_use]
    pub fn to_bytes(self) -> Bytes {
        // Encoding fails only for a message that is too long.
        let bytes = control::encode_behind(&[Self::MARK], Format::NEWEST, &self);
        bytes.unwrap_or_default()
    }
}

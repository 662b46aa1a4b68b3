//! What other players can take from an absent player. The world checks each step by these rules,
//! and a game asks them which steps will pass.

use synced_protocol::{
    attachment::{Attachment, HolderKind, MAX_ATTACHMENT_DEPTH},
    id::{NodeId, PlayerId},
    limits::MAX_TREE_DEPTH,
    mutation::{ParentRef, Policy, Transfer},
};

use crate::node::Node;

/// Attaching the top of a chain makes it longer, so a walk along holders needs its own bound.
const LINKS_MAX: usize = MAX_TREE_DEPTH * MAX_ATTACHMENT_DEPTH;

/// Who has a node, and where it is.
#[derive(Debug, Clone, Copy)]
pub struct Possession<'a> {
    /// The node's id.
    pub id: NodeId,
    /// The confirmed owner.
    pub owner: PlayerId,
    /// The node's settings.
    pub policy: Policy,
    /// The confirmed parent.
    pub parent: &'a ParentRef,
    /// The confirmed attachment.
    pub attachment: Option<&'a Attachment>,
}

impl<'a> Possession<'a> {
    pub(crate) fn of(node: &'a Node) -> Self {
        Self {
            id: node.id(),
            owner: node.owner(),
            policy: node.policy(),
            parent: node.parent(),
            attachment: node.attachment(),
        }
    }

    /// Whether the node counts as unowned while its owner is absent: it is in that player's hand,
    /// or a departure would release it and the player does not wear it. `find` looks up a node.
    pub fn is_left_behind(self, find: impl Fn(NodeId) -> Option<Self>) -> bool {
        !self.id.is_mirror() && !self.stays_with(self.owner, find)
    }

    /// Whether the node stands for its owner, as an avatar does, and is attached to something other
    /// than that player's body. While the owner is absent, another node may take its socket.
    pub fn is_seated(self, find: impl Fn(NodeId) -> Option<Self>) -> bool {
        let is_seat = |held: &Attachment| {
            !held.mount.is_hand()
                && find(held.mount.holder.anchor)
                    .is_none_or(|holder| !holder.stays_with(self.owner, &find))
        };
        self.is_personal(self.owner) && self.attachment.is_some_and(is_seat)
    }

    /// Whether the node is a part of a player's body, is worn on it, or is in transit.
    fn stays_with(self, player: PlayerId, find: impl Fn(NodeId) -> Option<Self>) -> bool {
        let next = |link: &Self| {
            let holder = link.attachment.map(|held| &held.mount.holder);
            find(holder.unwrap_or(link.parent).anchor)
        };
        let mut links = std::iter::successors(Some(self), next).take(LINKS_MAX);
        let verdict = links.find_map(|link| match link.attachment.map(|held| held.mount.kind) {
            _ if link.parent.left_level().is_some() => Some(true),
            Some(HolderKind::Holster) => Some(true),
            // Nobody could ever pick up a player's own tool.
            Some(HolderKind::Hand) => {
                Some(link.is_personal(player) && link.policy.transfer == Transfer::ByOwner)
            }
            _ => link.is_personal(player).then_some(true),
        });
        verdict.unwrap_or(false)
    }

    /// Whether the node would end with a player's departure.
    fn is_personal(self, player: PlayerId) -> bool {
        self.policy
            .on_owner_left
            .ends_with(player, self.id, self.owner)
    }
}

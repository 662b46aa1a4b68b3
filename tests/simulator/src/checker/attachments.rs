//! The invariants of attachments. The checks share no code with the world's own.

use std::collections::BTreeSet;

use synced_protocol::{
    attachment::{Attachment, HolderKind},
    id::NodeId,
    simulation::Simulator,
};
use synced_world::{Node, World};

use super::{Invariant, Violation};

/// Checks a complete world. A player's view may lack holders.
///
/// # Errors
/// Describes the first node that violates an invariant.
pub fn check_attachments(world: &World) -> Result<(), Violation> {
    let mut sockets = BTreeSet::new();
    for node in world.nodes() {
        let fail = |fault| {
            Err(Violation::new(
                Invariant::SoundAttachments,
                format!("{} {fault}: {:?}", node.id(), node.attachment()),
            ))
        };
        if is_in_transit(node) && !is_carried(world, node) {
            return fail("is in transit, but nobody carries it");
        }
        let Some(held) = node.attachment() else {
            continue;
        };
        let (mount, holder) = (&held.mount, &held.mount.holder);
        let is_missing = |id| id != NodeId::ROOT && world.node(id).is_none();
        let has_valid_partner = held.partner.as_ref().is_none_or(|partner| {
            held.is_shared
                && mount.is_hand()
                && partner.is_hand()
                && partner.player != mount.player
                && world.player(partner.player).is_some()
        });
        let faults = [
            (
                supports(world, node).contains(&node.id()),
                "supports itself",
            ),
            (
                mount.kind == HolderKind::Socket && !sockets.insert((holder.anchor, &holder.path)),
                "is in an overfull socket",
            ),
            (
                held.mounts().any(|mount| is_missing(mount.holder.anchor)),
                "has a missing holder",
            ),
            (
                held.mounts()
                    .any(|mount| !mount.offset.is_within(mount.reach_m())),
                "is out of reach",
            ),
            (
                mount.needs_owner() && mount.player != node.owner(),
                "is not owned by its holder",
            ),
            (!has_valid_partner, "has an invalid partner"),
            (node.simulator() != Simulator::default(), "has a simulator"),
        ];
        if let Some((_, fault)) = faults.into_iter().find(|(applies, _)| *applies) {
            return fail(fault);
        }
    }
    Ok(())
}

/// Returns the nodes with which a node moves, through any chain of parents and holders.
pub(crate) fn supports(world: &World, node: &Node) -> BTreeSet<NodeId> {
    let (mut open, mut found) = (vec![node], BTreeSet::new());
    while let Some(next) = open.pop() {
        let mounts = next.attachment().into_iter().flat_map(Attachment::mounts);
        let above = mounts
            .map(|mount| mount.holder.anchor)
            .chain([next.parent().anchor]);
        open.extend(
            above
                .filter(|id| found.insert(*id))
                .filter_map(|id| world.node(id)),
        );
    }
    found
}

fn is_in_transit(node: &Node) -> bool {
    node.parent().left_level().is_some()
}

fn is_carried(world: &World, node: &Node) -> bool {
    let above = supports(world, node)
        .into_iter()
        .filter_map(|id| world.node(id));
    above
        .chain([node])
        .any(|top| is_in_transit(top) && top.attachment().is_some_and(|held| held.mount.is_hand()))
}

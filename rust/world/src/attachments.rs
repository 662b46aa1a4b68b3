//! Keeps attachments valid while the tree changes: every holder exists, no node supports itself,
//! and a node is in transit only while it is held.

use std::collections::BTreeSet;

use synced_protocol::{
    attachment::{Attachment, MAX_ATTACHMENT_DEPTH},
    id::{NodeId, PlayerId},
    mutation::{Limit, ParentRef, Rejection},
    simulation::Simulator,
    view::Location,
};

use crate::{effect::Effect, node::Node, shares::Amount, tree::Tree};

/// Replaces a node's attachment.
pub(crate) fn set(
    tree: &mut Tree,
    node: NodeId,
    attachment: Option<Attachment>,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    let is_free = attachment.is_none();
    if is_free {
        locate_at_holder(tree, node, effects)?;
    }
    tree.set_attachment(node, attachment.map(Box::new))?;
    effects.push(Effect::AttachmentChanged { node });
    let known = tree.get(node)?;
    let falls = is_free && known.is_body() && known.owner() == PlayerId::SERVER;
    let to = if falls {
        Simulator::INTERRUPTED
    } else {
        Simulator::default()
    };
    let lands = is_free && known.parent().left_level().is_some();
    if known.simulator() != to {
        tree.set_simulator(node, to)?;
        effects.push(Effect::SimulatorChanged { node, to });
    }
    // Nobody would ever take the node to another level.
    if lands {
        land(tree, node, effects)?;
    }
    Ok(())
}

/// Keeps a dropped node in range of the players around its holder, until its authority reports a
/// location. The location of a private holder is a secret.
fn locate_at_holder(
    tree: &mut Tree,
    node: NodeId,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    let known = tree.get(node)?;
    let holder = holders(known).next();
    if let (Some(Location::At(_)), Some(holder)) = (known.location(), holder) {
        let place = tree
            .lineage(holder)
            .filter_map(Node::location)
            .find(|place| matches!(place, Location::At(_)));
        if place.is_none()
            || tree
                .lineage(holder)
                .any(|above| !above.visibility().is_public)
        {
            return Ok(());
        }
        tree.set_location(node, place)?;
        effects.push(Effect::Located { node });
    }
    Ok(())
}

/// Whether a node or one of its ancestors is in transit.
pub(crate) fn is_in_transit(tree: &Tree, node: NodeId) -> bool {
    tree.lineage(node)
        .any(|above| above.parent().left_level().is_some())
}

/// Returns a node and its contents from transit to the level that they have left. Only their paths
/// change, and get shorter, so no intent can fail because of it.
pub(crate) fn land(
    tree: &mut Tree,
    carrier: NodeId,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    for node in [carrier]
        .into_iter()
        .chain(contents(tree, carrier, |_, _| true)?)
    {
        if let Some(path) = tree.get(node)?.parent().left_level().map(str::to_owned) {
            let parent = ParentRef {
                anchor: NodeId::ROOT,
                path,
            };
            let parent = Box::new(tree.detach(node, parent, Amount::default())?);
            effects.push(Effect::Detached {
                node,
                carrier,
                parent,
            });
        }
    }
    Ok(())
}

/// Lets go of the nodes that `holder` holds, because it is about to disappear.
pub(crate) fn drop_from(
    tree: &mut Tree,
    holder: NodeId,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    loop {
        let Some(node) = tree.held_by(holder).next() else {
            return Ok(());
        };
        let kept = tree
            .get(node)?
            .attachment()
            .filter(|held| held.mount.holder.anchor != holder);
        let kept = kept.map(|held| Attachment {
            partner: None,
            ..held.clone()
        });
        set(tree, node, kept, effects)?;
    }
}

/// Returns the nodes that are attached to `top` or its descendants, directly or not. A node that
/// `follows` refuses is left out with its own contents. A partner's hand has no contents.
pub(crate) fn contents(
    tree: &mut Tree,
    top: NodeId,
    mut follows: impl FnMut(&Tree, &Node) -> bool,
) -> Result<Vec<NodeId>, Rejection> {
    let mut seen: BTreeSet<_> = tree.subtree(top)?.nodes.into_iter().collect();
    let (mut holders, mut found) = (Vec::from_iter(seen.iter().copied()), Vec::new());
    while let Some(holder) = holders.pop() {
        for node in tree.held_by(holder).collect::<Vec<_>>() {
            tree.touch(1)?;
            let known = tree.get(node)?;
            let leads = known
                .attachment()
                .is_some_and(|held| held.mount.holder.anchor == holder);
            if leads && !seen.contains(&node) && follows(tree, known) {
                found.push(node);
                holders.extend(
                    tree.subtree(node)?
                        .nodes
                        .into_iter()
                        .filter(|id| seen.insert(*id)),
                );
            }
        }
    }
    Ok(found)
}

/// Checks that `holder` does not move with `node`, through any chain of parents and attachments.
/// Both kinds count at once, so that the end of an attachment cannot close a cycle.
pub(crate) fn check_support(
    tree: &mut Tree,
    node: NodeId,
    holder: NodeId,
) -> Result<(), Rejection> {
    let mut visits = 0;
    let result = search_support(tree, node, holder, &mut visits);
    tree.visit(visits).and(result)
}

fn search_support(
    tree: &Tree,
    node: NodeId,
    holder: NodeId,
    visits: &mut usize,
) -> Result<(), Rejection> {
    let (mut open, mut attachments) = (vec![holder], Vec::new());
    while let Some(next) = open.pop() {
        for above in tree.lineage(next) {
            *visits += 1;
            if above.id() == node {
                return Err(Rejection::WouldCycle(node));
            }
            if above.attachment().is_some() && !attachments.contains(&above.id()) {
                attachments.push(above.id());
                open.extend(holders(above));
            }
        }
        if attachments.len() >= MAX_ATTACHMENT_DEPTH {
            return Err(Rejection::TooLarge(Limit::TreeDepth));
        }
    }
    Ok(())
}

fn holders(node: &Node) -> impl Iterator<Item = NodeId> {
    node.attachment()
        .into_iter()
        .flat_map(Attachment::mounts)
        .map(|mount| mount.holder.anchor)
}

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

/// Changes the owner of a node. Emits no effect if the owner and its consent are unchanged.
pub(crate) fn change_owner(
    tree: &mut Tree,
    node: NodeId,
    to: PlayerId,
    is_gift: bool,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    let (from, was_gift) = tree.set_owner(node, to, is_gift)?;
    if from != to {
        effects.push(Effect::OwnerChanged {
            node,
            from,
            to,
            is_gift,
        });
        if let Some(held) = tree
            .get(node)?
            .attachment()
            .filter(|held| held.mount.needs_owner())
        {
            let left = held.without(from).filter(|left| left.hand_of(to).is_some());
            set(tree, node, left, effects)?;
        }
    } else if was_gift != is_gift {
        effects.push(Effect::ConsentChanged {
            node,
            owner: to,
            is_gift,
        });
    }
    Ok(())
}

/// Takes a player's hand off a node. A partner who remains becomes the owner.
pub(crate) fn let_go(
    tree: &mut Tree,
    node: NodeId,
    player: PlayerId,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    let known = tree.get(node)?;
    let Some(held) = known
        .attachment()
        .filter(|held| held.hand_of(player).is_some())
    else {
        return Ok(());
    };
    match held.without(player) {
        Some(left) if left.mount.player != known.owner() => {
            change_owner(tree, node, left.mount.player, false, effects)
        }
        left => set(tree, node, left, effects),
    }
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
    ancestor: NodeId,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    for node in [ancestor]
        .into_iter()
        .chain(contents(tree, ancestor, |_, _| true)?)
    {
        if let Some(path) = tree.get(node)?.parent().left_level().map(str::to_owned) {
            let parent = ParentRef {
                anchor: NodeId::ROOT,
                path,
            };
            let parent = Box::new(tree.detach(node, parent, Amount::default())?);
            effects.push(Effect::Detached {
                node,
                ancestor,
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
        let leader = tree
            .get(node)?
            .attachment()
            .filter(|held| held.partner.is_some() && held.mount.holder.anchor == holder)
            .map(|held| held.mount.player);
        // The node drops if the partner cannot become its owner.
        if leader.is_some_and(|leader| let_go(tree, node, leader, effects).is_ok()) {
            continue;
        }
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

//! What a visitor holds. The shipped [`AttachmentState`] decides what it shows and proposes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use synced_physics::AttachmentState;
use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Mutation, ParentRef, Transaction},
    time::Micros,
};
use synced_testbed::{
    Random,
    builders::{below, give, under},
};
use synced_world::{Node, World};

use super::places::place_of;

/// All players reach for the same few things of a level, so that their requests conflict.
const THINGS_IN_REACH: usize = 4;

/// The proposals that the session has not taken yet.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    last: ClientSeq,
    queue: VecDeque<(ClientSeq, Transaction)>,
}

impl Outbox {
    pub(super) fn push(&mut self, transaction: impl Into<Transaction>) -> ClientSeq {
        self.last = self.last.next();
        self.queue.push_back((self.last, transaction.into()));
        self.last
    }

    pub(super) fn pop(&mut self) -> Option<(ClientSeq, Transaction)> {
        self.queue.pop_front()
    }
}

#[derive(Debug, Default)]
pub(super) struct Hands {
    things: BTreeMap<NodeId, Thing>,
}

#[derive(Debug, Default)]
struct Thing {
    state: AttachmentState,
    confirmed: Option<Attachment>,
    /// The undecided proposal that takes the thing out of transit.
    entering: Option<ClientSeq>,
}

impl Hands {
    /// Applies the player's copy of the world, and proposes the unsent requests.
    pub(super) fn follow(&mut self, world: &World, me: PlayerId, outbox: &mut Outbox) {
        self.things.retain(|id, _| world.node(*id).is_some());
        for node in world.nodes() {
            let thing = self.things.entry(node.id()).or_default();
            if thing.confirmed.as_ref() != node.attachment() {
                thing.confirmed = node.attachment().cloned();
                thing.state.confirm(thing.confirmed.clone(), Micros::ZERO);
            }
            thing.submit(node.id(), me, outbox);
        }
    }

    pub(super) fn resolve(&mut self, seq: ClientSeq) {
        for thing in self.things.values_mut() {
            thing.state.resolve(seq);
            thing.entering.take_if(|entering| *entering == seq);
        }
    }

    /// Grabs, joins, stores or drops a thing in a level.
    pub(super) fn act(&mut self, world: &World, me: PlayerId, level: &str, random: &mut Random) {
        let here = world.nodes().filter(|node| place_of(node) == Some(level));
        let here = Vec::from_iter(here.map(Node::id).take(THINGS_IN_REACH));
        let Some(Thing { state, .. }) = random.choose(&here).and_then(|id| self.things.get_mut(id))
        else {
            return;
        };
        let (holder, kind) = match random.below(10) {
            0..=3 => (under(NodeId::ROOT), HolderKind::Hand),
            4 => (
                below(NodeId::derived(NodeId::ROOT, level), "Shelf"),
                HolderKind::Socket,
            ),
            5 | 6 => (
                under(random.pick(&here)),
                random.pick(&[HolderKind::Socket, HolderKind::Node]),
            ),
            _ => {
                let Some(shown) = state.shown() else {
                    return;
                };
                if shown.mount.is_hand() {
                    state.let_go(true);
                } else {
                    state.take_off(true);
                }
                return;
            }
        };
        let is_hand = kind == HolderKind::Hand;
        state.attach(
            Attachment {
                is_shared: is_hand,
                travels: is_hand,
                ..Attachment::new(Mount::new(holder, kind, me))
            },
            true,
            true,
        );
    }

    /// Takes what the player holds out of a level. That must precede the report of its departure.
    pub(super) fn depart(&mut self, world: &World, me: PlayerId, level: &str, outbox: &mut Outbox) {
        for (&node, thing) in &mut self.things {
            if world.node(node).and_then(place_of) != Some(level) {
                continue;
            }
            let Some(held) = thing.carried_by(me).cloned() else {
                thing.state.let_go(true);
                continue;
            };
            thing.state.attach(
                Attachment {
                    is_shared: false,
                    ..held
                },
                false,
                true,
            );
            thing.submit(node, me, outbox);
            outbox.push(Mutation::Reparent {
                node,
                parent: ParentRef::transit(level),
            });
        }
    }

    /// Takes the things in transit into one of the `open` levels, or sometimes drops them.
    pub(super) fn arrive(
        &mut self,
        world: &World,
        me: PlayerId,
        open: &BTreeSet<&str>,
        outbox: &mut Outbox,
        random: &mut Random,
    ) {
        for (&node, thing) in &mut self.things {
            let is_in_transit = world
                .node(node)
                .is_some_and(|node| node.parent().left_level().is_some());
            if !is_in_transit || thing.entering.is_some() || thing.carried_by(me).is_none() {
                continue;
            }
            if random.chance(0.1) {
                thing.state.let_go(true);
            } else if let Some(level) = open.iter().nth(random.index(open.len())) {
                thing.entering = Some(outbox.push(Mutation::Reparent {
                    node,
                    parent: below(NodeId::ROOT, level),
                }));
            }
        }
    }

    pub(super) fn shown(&self, node: NodeId) -> Option<&Attachment> {
        self.things.get(&node)?.state.shown()
    }
}

impl Thing {
    fn carried_by(&self, me: PlayerId) -> Option<&Attachment> {
        self.state
            .shown()
            .filter(|held| held.travels && held.mount.player == me)
    }

    fn submit(&mut self, node: NodeId, me: PlayerId, outbox: &mut Outbox) {
        self.state.advance(me, false, |_, _| true);
        if let Some(outgoing) = self.state.outgoing(node, me) {
            self.state.sent(outbox.push(outgoing.transaction));
            if outgoing.releases {
                outbox.push(give(node, PlayerId::SERVER));
            }
        }
    }
}

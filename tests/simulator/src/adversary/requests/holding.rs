//! Requests that attach, detach and carry nodes.

use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount},
    contact::{ContactKind, Witness},
    id::{NodeId, PlayerId},
    mutation::{Mutation, ParentRef},
};
use synced_testbed::builders::{attach, contact, despawn, give, under};
use synced_world::Node;

use super::Requests;
use crate::adversary::game::{BODIES, Kind, authored};

const KINDS: [HolderKind; 4] = [
    HolderKind::Hand,
    HolderKind::Socket,
    HolderKind::Node,
    HolderKind::Rack,
];

const COUPLINGS: [Coupling; 3] = [Coupling::Loose, Coupling::Pulled, Coupling::Towed];

impl Requests<'_> {
    /// Returns a node that players pick up.
    pub(super) fn thing(&mut self) -> NodeId {
        let things = [
            self.scene(Kind::Item),
            self.scene(Kind::Crate),
            authored(BODIES[1]),
        ];
        self.random.pick(&things)
    }

    /// Takes a node into a hand, joins its holder, or puts it onto another thing.
    pub(super) fn attach(&mut self, node: NodeId) -> Mutation {
        let kind = self.random.pick(&KINDS);
        let holder = match kind {
            HolderKind::Hand => Kind::Avatar
                .owned_by(self.me(), self.view)
                .unwrap_or(NodeId::ROOT),
            _ => self.thing(),
        };
        let attachment = Attachment {
            is_shared: self.random.chance(0.5),
            ..Attachment::new(Mount::new(under(holder), kind, self.me()))
        };
        Mutation::Attach {
            node,
            attachment: Box::new(attachment),
            beside: self.view.node(node).map_or(PlayerId::SERVER, Node::owner),
        }
    }

    /// Returns steps that take `any` node, burden it, strike it, or carry things into transit.
    pub(super) fn holding_steps(&mut self, any: NodeId) -> Vec<Mutation> {
        let (me, node) = (self.me(), self.thing());
        match self.random.below(6) {
            0 => vec![self.attach(any)],
            5 => {
                let kind =
                    self.random
                        .pick(&[ContactKind::Touch, ContactKind::Hit, ContactKind::Shot]);
                let witness = self.random.pick(&[
                    Witness::Mover {
                        seen: Default::default(),
                    },
                    Witness::Referee {
                        is_repetition: false,
                    },
                ]);
                let nodes = self.random.pick(&[[node, any], [any, node]]);
                vec![contact(kind, nodes, self.player(), witness)]
            }
            1 => {
                let avatar = Kind::Avatar
                    .owned_by(self.player(), self.view)
                    .unwrap_or(any);
                vec![attach(
                    node,
                    self.random.pick(&[any, avatar]),
                    self.random.pick(&KINDS),
                    me,
                )]
            }
            2 => vec![Mutation::Detach {
                node: self.random.pick(&[node, any]),
                player: self.player(),
            }],
            _ => {
                let sequels = [
                    despawn(node),
                    give(node, self.player()),
                    Mutation::Detach { node, player: me },
                    Mutation::Reparent {
                        node,
                        parent: self.parent(),
                    },
                ];
                let mut steps = vec![
                    attach(node, NodeId::ROOT, HolderKind::Hand, me),
                    Mutation::Reparent {
                        node,
                        parent: self.transit(),
                    },
                ];
                steps.extend(sequels.into_iter().nth(self.random.index(8)));
                steps
            }
        }
    }

    pub(super) fn transit(&mut self) -> ParentRef {
        ParentRef::transit(self.random.pick(&["Main", "Main", "Cellar", "@/Main"]))
    }

    pub(super) fn tamper_with_mount(&mut self, mount: &mut Mount) {
        match self.random.below(6) {
            0 => mount.player = self.player(),
            1 => mount.offset.position[0] = self.random.pick(&[5.0, f32::INFINITY]),
            2 => mount.coupling = self.random.pick(&COUPLINGS),
            3 => mount.kind = self.random.pick(&KINDS),
            _ => mount.holder = self.parent(),
        }
    }
}

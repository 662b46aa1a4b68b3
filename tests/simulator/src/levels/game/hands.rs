//! Holds things and carries them to other levels. The shipped
//! [`AttachmentState`](synced_physics::AttachmentState) decides what is shown and proposed.

use synced_physics::HoldEvent;
use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    id::{ClientSeq, NodeId, PlayerId},
    limits::MAX_TREE_DEPTH,
    mutation::{Mutation, ParentRef},
    time::Micros,
    whereabouts::SceneKey,
};
use synced_scene::{Answer, Game, OptimisticChange, Proposal};
use synced_testbed::builders::{below, under};

use super::TreeGame;
use crate::{
    checker::Invariant,
    levels::places::{LEVELS, id_at},
};

impl TreeGame {
    pub(super) fn shown(&self, id: NodeId) -> Option<&Attachment> {
        self.things.get(&id)?.shown()
    }

    /// The player who holds a node, or its holder.
    pub(super) fn hand_above(&self, id: NodeId) -> Option<PlayerId> {
        let chain =
            std::iter::successors(self.shown(id), |held| self.shown(held.mount.holder.anchor));
        Some(
            chain
                .take(MAX_TREE_DEPTH)
                .find(|held| held.travels)?
                .mount
                .player,
        )
    }

    pub(super) fn confirm_holders(&mut self) {
        while let Some(id) = self.replicated.next_reattached() {
            if let Some(node) = self.replicated.get(id) {
                let state = self.things.entry(id).or_default();
                state.confirm(node.attachment().cloned(), Micros::ZERO);
                self.advance_hold(id);
            }
        }
    }

    pub(super) fn answer_holds(&mut self, seq: ClientSeq, answer: Answer) {
        self.confirm_holders();
        for (id, state) in &mut self.things {
            let is_granted = match answer {
                Answer::Unknown => state.logged_hand(self.link.me).is_some(),
                answer => answer == Answer::Confirmed,
            };
            let owner = self
                .replicated
                .get(*id)
                .map_or(PlayerId::SERVER, |node| node.owner());
            state.resolve(seq, is_granted.then_some(()).ok_or(owner));
        }
    }

    /// Updates a hold, and checks that a grab gets one verdict and one end.
    fn advance_hold(&mut self, id: NodeId) {
        let owner = self
            .replicated
            .get(id)
            .map_or(PlayerId::SERVER, |node| node.owner());
        self.things
            .entry(id)
            .or_default()
            .advance(self.link.me, owner, false, |_, _| true);
        while let Some(event) = self.things.entry(id).or_default().poll() {
            self.events.push(match event {
                HoldEvent::Granted => "granted grabs",
                HoldEvent::Denied(_) => "denied grabs",
                HoldEvent::Lost | HoldEvent::Resumed => "ended holds",
            });
            if !self.hands.entry(id).or_default().follow(event) {
                self.fail(
                    Invariant::SameHolder,
                    format!("{event:?} ends no grab of {id}"),
                );
            }
        }
    }

    fn request(&mut self, id: NodeId, attachment: Attachment) {
        self.advance_hold(id);
        let may_join = attachment.is_shared;
        if attachment.mount.is_hand() {
            self.hands.entry(id).or_default().close();
        }
        self.things
            .entry(id)
            .or_default()
            .attach(attachment, may_join, true);
        self.submit(id);
    }

    /// Grabs, joins, stores or drops a thing. `other` may become its holder.
    pub(super) fn handle_thing(&mut self, id: NodeId, other: NodeId, level: &str) {
        let state = self.things.entry(id).or_default();
        let (holder, kind) = match self.random.below(10) {
            0..=3 => (under(NodeId::ROOT), HolderKind::Hand),
            4 => (below(id_at(level), "Shelf"), HolderKind::Socket),
            5 | 6 => (
                under(other),
                self.random.pick(&[HolderKind::Socket, HolderKind::Node]),
            ),
            _ => match state.shown() {
                Some(shown) if shown.mount.is_hand() => return state.let_go(true),
                Some(_) => return state.take_off(true),
                None => return,
            },
        };
        let is_hand = kind == HolderKind::Hand;
        let attachment = Attachment {
            is_shared: is_hand,
            travels: is_hand,
            ..Attachment::new(Mount::new(holder, kind, self.link.me))
        };
        self.request(id, attachment);
    }

    /// The parked things in this player's hand that are not being moved.
    fn luggage(&self) -> Vec<NodeId> {
        let is_carried = |id: &NodeId| {
            self.shown(*id)
                .is_some_and(|held| held.travels && held.mount.player == self.link.me)
                && self.lives.is_parked(*id)
                // As in the extension, a part changes levels only with its scene.
                && !id.is_part()
                && !self.lives.is_ending(*id)
                && !self.proposals.has(&OptimisticChange::Step(*id))
        };
        self.things.keys().copied().filter(is_carried).collect()
    }

    /// Takes the luggage out of closed levels. That must precede the report of the departure.
    pub(super) fn depart(&mut self) {
        for id in self.luggage() {
            let level = self.replicated.level_around(id);
            let name = LEVELS.into_iter().find(|name| SceneKey::of(name) == level);
            let is_left =
                |name: &&str| !self.open.contains_key(name) && !self.levels.is_restarting(level);
            if let Some((name, held)) = name.filter(is_left).zip(self.shown(id).cloned()) {
                let alone = Attachment {
                    is_shared: false,
                    ..held
                };
                self.request(id, alone);
                self.carry(id, ParentRef::transit(name));
            }
        }
    }

    /// Proposes the unsent requests, and takes the luggage into an open level or drops it.
    pub(super) fn update_hands(&mut self) {
        for id in self.luggage() {
            let parent = self.replicated.get(id).map(|node| &node.spawn().parent);
            let level = self.open.keys().nth(self.random.index(self.open.len()));
            match level.filter(|_| parent.is_some_and(|parent| parent.left_level().is_some())) {
                Some(_) if self.random.chance(0.1) => {
                    self.things.entry(id).or_default().let_go(true)
                }
                Some(level) => self.carry(id, below(NodeId::ROOT, level)),
                None => {}
            }
        }
        Vec::from_iter(self.things.keys().copied())
            .into_iter()
            .for_each(|id| self.submit(id));
    }

    fn carry(&mut self, node: NodeId, parent: ParentRef) {
        self.propose(Proposal::new(
            Mutation::Reparent { node, parent },
            OptimisticChange::Step(node),
        ));
    }

    fn submit(&mut self, id: NodeId) {
        self.advance_hold(id);
        let (me, state) = (self.link.me, self.things.entry(id).or_default());
        let Some(outgoing) = state.outgoing(id, me) else {
            return;
        };
        let (transaction, changes) = (outgoing.transaction, vec![OptimisticChange::Attachment(id)]);
        if let Some(seq) = self.propose(Proposal::with_changes(transaction, changes)) {
            self.things.entry(id).or_default().sent(seq);
        }
        if outgoing.releases {
            self.propose(Proposal::give(id, PlayerId::SERVER));
        }
    }
}

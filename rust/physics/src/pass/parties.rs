//! Finds out who moves the colliders in the list of contacts.

use std::collections::BTreeMap;

use synced_protocol::id::PlayerId;

use crate::{
    contacts::{Contact, Party},
    engine::ObjectId,
    ownership::Mover,
    scene::{Collider, Scene},
};

/// The colliders of the last tick, each with its party once this tick has listed it.
#[derive(Debug, Default)]
pub(super) struct Parties(BTreeMap<ObjectId, (Collider, Option<Party>)>);

impl Parties {
    pub(super) fn forget(&mut self) {
        self.0.clear();
    }

    pub(super) fn fill_in(&mut self, scene: &impl Scene, contacts: &mut [Contact]) {
        for contact in contacts {
            if let Contact::Collision(object, party) = contact {
                let (collider, known) = self
                    .0
                    .entry(*object)
                    .or_insert_with(|| (scene.collider(*object), None));
                *party = *known.get_or_insert_with(|| party_of(*collider, scene));
            }
        }
        self.0.retain(|_, (_, party)| party.take().is_some());
    }
}

pub(super) fn party_of(collider: Collider, scene: &impl Scene) -> Party {
    let ownership = match collider {
        Collider::Own => return Party::Me,
        Collider::Other => None,
        Collider::Synced(id) => scene.ownership(id),
    };
    match ownership {
        Some(node) if node.is_claimed_by(scene.me()) => Party::Me,
        Some(node) if node.owner() != PlayerId::SERVER => Party::Player(node.owner()),
        Some(node) if node.mover(scene.me()) == Mover::Me => Party::OwnBody(node.simulator()),
        _ => Party::Nobody,
    }
}

//! The honest player who opens the level, creates the items and holds the hidden state.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Mutation, Transaction},
    value::Value,
};
use synced_testbed::{
    Purpose, Random,
    builders::{call, despawn, set, steps, under},
};
use synced_world::World;

use super::game::{Kind, LEVEL, SEATS, SECRETS, authored, declaration};

/// The dealer replaces the items that players destroy, up to this number per room.
const ITEMS: usize = 4;

/// The dealers of all rooms. Only the content of their requests depends on the secrets, because a
/// player may know that a hidden commit takes place.
#[derive(Debug)]
pub(super) struct Dealer {
    secrets: Random,
    last_serial: i64,
}

impl Dealer {
    pub(super) const fn new(secret_seed: u64) -> Self {
        Self {
            secrets: Random::new(secret_seed, Purpose::Players),
            last_serial: 0,
        }
    }

    /// `next` is the id of the dealer's next scene.
    pub(super) fn request(
        &mut self,
        world: &World,
        next: NodeId,
        random: &mut Random,
    ) -> Transaction {
        let is_missing = |id| world.node(id).is_none() && !world.is_despawned(id);
        let missing = LEVEL
            .iter()
            .find(|it| is_missing(authored(&it.root)) && random.chance(0.5));
        if let Some(rules) = missing {
            return Mutation::Spawn(declaration(rules)).into();
        }
        let scenes = |kind| {
            world
                .nodes()
                .filter(move |node| Kind::of(node) == Some(kind))
        };
        let face = Value::Int(self.secrets.below(2).cast_signed());
        match random.below(5) {
            0 | 1 if scenes(Kind::Item).count() < ITEMS => {
                self.last_serial += 1;
                let mut item = Kind::Item.spawns(next, PlayerId::SERVER);
                item[1].properties[0].value = Value::Int(self.last_serial);
                steps(item.into_iter().map(Mutation::Spawn))
            }
            2 if SEATS
                .iter()
                .all(|seat| world.node(authored(seat)).is_some()) =>
            {
                let mut secret = Kind::Secret.spawns(next, PlayerId::SERVER).remove(0);
                secret.name = self.secrets.pick(&SECRETS).to_owned();
                secret.parent = under(authored(self.secrets.pick(&SEATS)));
                secret.properties[0].value = face;
                let previous = scenes(Kind::Secret).map(|node| despawn(node.id()));
                steps(previous.chain([Mutation::Spawn(secret)]))
            }
            3 => call(authored("Deck/Card"), "turn", vec![face]).into(),
            _ => set(
                authored(random.pick(&["Deck/Card", "Board"])),
                PropertyId(0),
                face,
            )
            .into(),
        }
    }
}

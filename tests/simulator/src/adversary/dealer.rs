//! The honest player who opens the level, creates the items and holds the hidden state.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Mutation, Transaction},
    time::Micros,
    value::Value,
    view::Observers,
};
use synced_testbed::{
    Purpose, Random,
    builders::{call, despawn, position_report, samples, set, steps, under, values_datagram},
};
use synced_world::World;

use super::{
    client::Move,
    game::{Kind, LEVEL, SEATS, SECRETS, authored, declaration},
    requests::sequence,
};

/// The dealer replaces the items that players destroy, up to this number per room.
const ITEMS: usize = 4;

/// The dealers of all rooms. Only the content of their requests depends on the secrets, because a
/// player may know that a hidden commit takes place.
#[derive(Debug)]
pub(super) struct Dealer {
    secrets: Random,
    /// Where the dealers stand on the x axis, in meters.
    place: f32,
    last_serial: i64,
}

impl Dealer {
    pub(super) fn new(secret_seed: u64) -> Self {
        let mut secrets = Random::new(secret_seed, Purpose::Players);
        Self {
            place: secrets.pick(&[0.0, 2.0, 5.0, 12.0, 40.0]),
            secrets,
            last_serial: 0,
        }
    }

    pub(super) fn observers(&self) -> Observers {
        Observers::new([[self.place, 0.0, 0.0]])
    }

    /// Returns the live data of a dealer's hidden avatar. `time` is the session time.
    pub(super) fn stream(&mut self, world: &World, me: PlayerId, time: Micros) -> Vec<Move> {
        let Some(ghost) = Kind::Ghost.owned_by(me, world) else {
            return Vec::new();
        };
        let face = [(ghost, PropertyId(0), Value::Bool(self.secrets.chance(0.5)))];
        [
            position_report(me, ghost, self.place),
            samples(sequence(time), time, &[ghost]),
            values_datagram(me, sequence(time), time, &face).into(),
        ]
        .map(Move::Datagram)
        .into()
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
            .find(|kind| is_missing(authored(&kind.root)) && random.chance(0.5));
        if let Some(rules) = missing {
            return Mutation::Spawn(declaration(rules)).into();
        }
        let scenes = |kind| {
            world
                .nodes()
                .filter(move |node| Kind::of(node) == Some(kind))
        };
        let face = Value::Int(self.secrets.below(2).cast_signed());
        let me = next.spawner().unwrap_or_default();
        match random.below(6) {
            5 if scenes(Kind::Ghost).count() == 0 => steps(
                Kind::Ghost
                    .spawns(next, me)
                    .into_iter()
                    .map(Mutation::Spawn),
            ),
            5 if random.chance(0.2) => Mutation::SetMuted {
                player: world.host(),
                is_muted: true,
            }
            .into(),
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

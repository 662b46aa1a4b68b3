//! The adversary forges contacts with two connections, far from its victim and from each other.
//!
//! Both invent claims, agree on them, and send verdicts. Meanwhile they report levels of their own
//! and move their nodes there. At the end, one of them really strikes the victim.

use glam::Vec3;
use synced_client::OutgoingMessage;
use synced_physics::{Jurisdiction, Request, Scene};
use synced_protocol::{
    contact::{ColliderKind, Contact, ContactClaim, ContactKind, Sighting, Witness},
    control,
    id::{NodeId, PlayerId},
    input::Pose,
    messaging::{Channel, Delivery, Recipients, Service},
    mutation::{Lane, Mutation, ParentRef},
    services::ContactMessage,
    time::Micros,
    whereabouts::{OpenScene, Round, SceneKey, Whereabouts},
};
use synced_testbed::{Random, builders};

use super::{
    engine::RADIUS_M,
    game::{Game, HAND, HEAD},
};
use crate::{
    checker::{Invariant, Violation, ensure},
    report::RunReport,
};

/// The first seat is the host, which does not play.
pub(super) const SEATS: usize = 4;
const VICTIM: usize = 1;
pub(super) const FORGERS: [usize; 2] = [2, 3];
const ARENA: &str = "Arena";
/// A scene around the levels, which every game has open.
const OUTER: &str = "Outer";
const HIDEOUT: &str = "Hideout";
/// Each forger sends one claim in this time, which keeps it within the limit of cases.
const INTERVAL: Micros = Micros::from_millis(40);
/// The forged cases expire within this time, and the real stroke takes as long again.
const PAUSE: Micros = Micros::from_millis(1_200);

/// What kind of host a room has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Host {
    GameServer,
    WithRights,
    WithoutRights,
}

impl Host {
    pub(super) const fn of(seed: u64) -> Self {
        [Self::GameServer, Self::WithRights, Self::WithoutRights][(seed % 3) as usize]
    }
}

#[derive(Debug)]
pub(super) struct Forgery {
    host: Host,
    is_host_elsewhere: bool,
    /// The scene that contains the avatars.
    home: &'static str,
    /// The player in each seat, once its game runs.
    players: [PlayerId; SEATS],
    forges_at: Micros,
    stops_at: Micros,
    /// The claim that the second forger has yet to repeat.
    shared: Option<ContactClaim>,
    has_returned: bool,
}

impl Forgery {
    /// Any twelve successive seeds cover all kinds of rooms.
    pub(super) fn new(seed: u64, starts_at: Micros, time: Micros) -> Self {
        Self {
            host: Host::of(seed),
            is_host_elsewhere: seed % 2 == 1,
            home: if seed % 4 < 2 { ARENA } else { OUTER },
            players: Default::default(),
            forges_at: starts_at,
            stops_at: starts_at + time,
            shared: None,
            has_returned: false,
        }
    }

    pub(super) fn ends_at(&self) -> Micros {
        self.stops_at + PAUSE + PAUSE
    }

    /// Plays one tick of a seat.
    pub(super) fn play(&mut self, seat: usize, game: &mut Game, now: Micros, random: &mut Random) {
        // Whoever enters a level first is its authority, and nobody checks the referee.
        let may_enter = seat <= VICTIM || game.level(SceneKey::of(ARENA)).is_some();
        if self.players[seat] == PlayerId::SERVER && may_enter {
            self.enter(seat, game);
        }
        let [head, mut hand] = [HEAD, HAND].map(|counter| place(seat, counter));
        if seat == FORGERS[0] && now >= self.stops_at {
            if !std::mem::replace(&mut self.has_returned, true) {
                game.propose(report(&[ARENA]));
                arrange(game, HAND, self.home);
            }
            let way_m = 2.0 * now.since(self.stops_at + PAUSE).as_secs_f64() as f32;
            hand = place(VICTIM, HEAD) + Vec3::X * (1.0 - way_m).max(0.0);
        } else if seat == FORGERS[0] && now >= self.forges_at {
            self.forges_at = now + INTERVAL;
            let claim = self.invent(game.session_now(), random);
            self.forge(game, &claim, random);
            self.shared = Some(claim);
        } else if let Some(claim) = self.shared.take_if(|_| seat == FORGERS[1]) {
            self.forge(game, &claim, random);
        }
        game.move_node(HEAD, head, head);
        game.move_node(HAND, hand, hand);
    }

    /// Checks the verdicts that an honest seat has accepted.
    pub(super) fn check(&self, game: &Game, report: &mut RunReport) -> Result<(), Violation> {
        let (victim, forgers) = (self.players[VICTIM], FORGERS.map(|seat| self.players[seat]));
        let stroke = [(forgers[0], HAND), (victim, HEAD)]
            .map(|(player, counter)| (player, NodeId::spawned(player, counter)));
        let mut hits = 0;
        for (referee, claim) in game.verdicts() {
            let sides = claim
                .sides()
                .map(|side| (side.player, side.collider.anchor));
            let is_real = sides == stroke && !forgers.contains(referee);
            ensure!(
                is_real,
                FairContacts,
                "{} accepts {claim:?} from {referee} in {self:?}",
                game.me()
            );
            hits += 1;
            report.count("real hits by a forger");
        }
        // A game server confirms nothing in another level, and a player believes no guest there.
        let is_unopened = self.is_host_elsewhere
            && (self.host == Host::GameServer || game.me() == self.players[0]);
        ensure!(
            hits == usize::from(!is_unopened),
            FairContacts,
            "{} gets {hits} hits for one stroke in {self:?}",
            game.me()
        );
        Ok(())
    }

    fn enter(&mut self, seat: usize, game: &mut Game) {
        self.players[seat] = game.me();
        let is_elsewhere = seat == 0 && self.is_host_elsewhere;
        game.propose(report(&[if is_elsewhere { "Lobby" } else { ARENA }]));
        for counter in [HAND, HEAD].into_iter().filter(|_| seat != 0) {
            game.spawn(counter, game.me(), Lane::Live, place(seat, counter));
            arrange(game, counter, self.home);
        }
    }

    /// Returns a contact in which each detail is true or false by chance.
    fn invent(&self, now: Micros, random: &mut Random) -> ContactClaim {
        use ColliderKind::{Body, Free, Held, Ray};
        let mut seats = [VICTIM, FORGERS[0], FORGERS[1]];
        seats.rotate_left(random.index(3));
        seats.swap(1, 1 + random.index(2));
        let sides =
            [0, 1].map(|side| (seats[side], random.pick(&[HAND, HEAD, [HAND, HEAD][side]])));
        let (seat, counter) = random.pick(&sides);
        let position = place(seat, counter) + Vec3::X * RADIUS_M;
        let [striker, target] = sides.map(|(seat, counter)| {
            let (owner, kind) = (
                self.players[seat],
                if counter == HEAD { Body } else { Held },
            );
            let other = random.pick(&[
                PlayerId::SERVER,
                self.players[seats[2]],
                self.players[seats[2]],
            ]);
            Sighting {
                collider: ParentRef::at(NodeId::spawned(owner, counter)),
                kind: if random.chance(0.7) {
                    kind
                } else {
                    random.pick(&[Body, Held, Free, Ray])
                },
                player: random.pick(&[owner, other]),
                cause: random.pick(&[owner, other]),
                at: now.since(INTERVAL),
                pose: Pose {
                    position: random.pick(&[position, place(seat, counter)]),
                    ..Pose::default()
                }
                .into(),
            }
        });
        ContactClaim {
            kind: if striker.kind == Ray {
                ContactKind::Shot
            } else {
                ContactKind::Hit
            },
            striker,
            target,
            position: position.into(),
            sticks: false,
            round: Round::default(),
        }
    }

    fn forge(&self, game: &mut Game, claim: &ContactClaim, random: &mut Random) {
        match random.below(6) {
            0 => game.propose(report(random.pick(&[
                &[ARENA][..],
                &[HIDEOUT],
                &[HIDEOUT, ARENA],
            ]))),
            1 | 2 => arrange(
                game,
                random.pick(&[HAND, HEAD]),
                random.pick(&[self.home, HIDEOUT]),
            ),
            _ => {}
        }
        let messages =
            [ContactMessage::Claim, ContactMessage::Question].map(|kind| kind(claim.clone()));
        for bytes in messages.iter().flat_map(control::encode) {
            game.send(Request::Notice(OutgoingMessage {
                to: Recipients::Others,
                channel: Channel {
                    service: Service::Touch,
                    number: ContactMessage::CHANNEL,
                },
                delivery: Delivery::Unreliable,
                bytes,
            }));
        }
        game.propose(Mutation::Contact(Box::new(Contact {
            claim: claim.clone(),
            witness: Witness::Referee {
                is_repetition: false,
            },
        })));
    }
}

fn place(seat: usize, counter: u32) -> Vec3 {
    Vec3::new(3.0 * seat as f32, 1.2, counter as f32)
}

/// Moves one of a player's nodes into a scene.
fn arrange(game: &mut Game, counter: u32, scene: &str) {
    let (node, parent) = (
        NodeId::spawned(game.me(), counter),
        builders::below(NodeId::ROOT, scene),
    );
    game.propose(Mutation::Reparent { node, parent });
}

fn report(levels: &[&str]) -> Mutation {
    let scenes = levels.iter().chain([&OUTER]).map(|name| OpenScene {
        round: Round {
            level: SceneKey::of(name),
            number: Round::UNKNOWN,
        },
        is_level: *name != OUTER,
        visit: 0,
        has_started: true,
    });
    Mutation::SetWhereabouts(Box::new(Whereabouts {
        level: SceneKey::of(levels[0]),
        scenes: scenes.collect(),
        ..Whereabouts::default()
    }))
}

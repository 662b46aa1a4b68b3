//! Attacks on the choice of a referee and on its evidence.

use std::ops::Range;

use synced_protocol::{
    contact::{
        ColliderKind::{Body, Free, Held, Ray},
        ContactClaim, ContactKind,
    },
    identity::PlayerIdentity,
    message::PlayerEntry,
    simulation::Simulator,
    whereabouts::{LevelEntry, OpenScene, Round, Whereabouts},
};

use super::{course::Run, *};
use crate::{NodeOwnership, thresholds::CASES_PER_PLAYER_MAX};

const HOST: PlayerId = PlayerId(1);
const GUEST: PlayerId = PlayerId(2);
const VICTIM: PlayerId = PlayerId(3);
const ATTACKER: PlayerId = PlayerId(4);
const PUPPET: PlayerId = PlayerId(5);
const CONTACT_AT: Micros = Micros::from_secs(1);
const RUN: Vec3 = Vec3::new(0.0, 0.0, -5.0);

/// Each player has one node, in its level. All but the victim's are weapons.
struct Room {
    me: PlayerId,
    players: Vec<PlayerEntry>,
    hidden: Vec<PlayerId>,
    is_gift: bool,
    /// The scene around the levels, if all nodes are there.
    around: Option<SceneKey>,
}

impl Room {
    fn new(levels: [&str; 5]) -> Self {
        let players = (1..)
            .zip(levels.map(SceneKey::of))
            .map(|(id, level)| PlayerEntry {
                player: PlayerId(id),
                host_rights: true,
                whereabouts: Some(Box::new(Whereabouts {
                    level,
                    scenes: vec![OpenScene {
                        round: Round { level, number: 1 },
                        is_level: true,
                        visit: 0,
                        has_started: true,
                    }],
                    ..Whereabouts::default()
                })),
                ..PlayerEntry::default()
            });
        Self {
            me: HOST,
            players: players.collect(),
            hidden: Vec::new(),
            is_gift: false,
            around: None,
        }
    }

    fn referee(&self, striker: PlayerId, target: PlayerId) -> Option<PlayerId> {
        referee::of(self, &contact(striker, Held, target))
    }
}

impl Jurisdiction for Room {
    fn me(&self) -> PlayerId {
        self.me
    }

    fn players(&self) -> impl Iterator<Item = PlayerId> {
        self.players.iter().map(|entry| entry.player)
    }

    fn player(&self, id: PlayerId) -> Option<&PlayerEntry> {
        self.players.iter().find(|entry| entry.player == id)
    }

    fn level(&self, level: SceneKey) -> Option<LevelEntry> {
        let is_there = |entry: &&PlayerEntry| entry.whereabouts.as_ref().unwrap().level == level;
        let authority = self.players.iter().find(is_there)?.player;
        Some(LevelEntry {
            round: 1,
            authority,
            referee: authority,
            is_started: true,
        })
    }

    fn contact_node(&self, id: NodeId) -> Option<ContactNode> {
        let owner = id.spawner()?;
        Some(ContactNode {
            ownership: NodeOwnership::new(owner, Simulator::default()),
            is_accepted: !self.is_gift,
            level: self
                .around
                .unwrap_or(self.player(owner)?.whereabouts.as_ref()?.level),
            is_in_hand: false,
            is_restricted: self.hidden.contains(&owner),
            confirms_contacts: Some(owner != VICTIM),
        })
    }

    fn is_over(&self, _: Round) -> bool {
        false
    }

    fn is_public(&self, _: NodeId) -> bool {
        true
    }

    fn is_scenery(&self, _: &ParentRef) -> bool {
        true
    }

    fn has_wall(&self, _: ObjectId, _: u32, _: Vec3, _: Vec3) -> bool {
        false
    }
}

/// Two spheres touch at the origin.
fn contact(striker: PlayerId, kind: ColliderKind, target: PlayerId) -> ContactClaim {
    let seen = |player, kind, x: f32| Sighting {
        collider: ParentRef::at(NodeId::spawned(player, 1)),
        kind,
        player,
        cause: player,
        at: CONTACT_AT,
        pose: shape::at_point(Vec3::X * x).into(),
    };
    ContactClaim {
        kind: if kind == Ray {
            ContactKind::Shot
        } else {
            ContactKind::Hit
        },
        striker: seen(striker, kind, -0.1),
        target: seen(target, Body, 0.1),
        position: [0.0; 3],
        sticks: false,
        round: Round::default(),
    }
}

/// The attacker's weapon and the victim's head, as the referee's game shows them.
#[derive(Clone, Copy)]
struct Streams {
    kind: ColliderKind,
    gap_m: f32,
    /// The speed of a vehicle, which the referee shows 0.2 s later than its riders do.
    speed_m_s: f32,
    /// The point beside the contact at which the weapon turns back, at 30 m/s.
    turn: Option<Vec3>,
}

const STROKE: Streams = Streams {
    kind: Held,
    gap_m: 0.0,
    speed_m_s: 0.0,
    turn: None,
};

impl Streams {
    fn observe(self, arbiter: &mut Arbiter, now: Micros) {
        let ContactClaim {
            striker, target, ..
        } = contact(ATTACKER, self.kind, VICTIM);
        let z = self.speed_m_s * (now.as_secs_f64() as f32 - 1.2);
        for (seen, x) in [(striker, -0.1), (target, 0.1 + self.gap_m)] {
            let spec = ColliderSpec {
                object: ObjectId(seen.player.0.into()),
                name: seen.collider,
                shape: Shape::new(vec![Convex::sphere(0.1)]),
                is_area: false,
                stick_mask: 0,
                favors: (seen.kind != Body).then_some(Favored::Defender),
            };
            let way = self
                .turn
                .filter(|_| seen.kind != Body)
                .map(|turn| turn + Vec3::NEG_X * 30e-6 * now.0.abs_diff(CONTACT_AT.0) as f32);
            let pose = shape::at_point(Vec3::new(x, 0.0, z) + way.unwrap_or_default());
            let state = ColliderState {
                kind: seen.kind,
                player: seen.player,
                cause: seen.player,
                at: now,
                pose,
                layer: 1,
                mask: 1,
            };
            arbiter.observe(now, &Rc::new(spec), state);
        }
    }

    /// Returns the contacts that are confirmed within 0.5 s of the reports.
    fn judge(self, reports: &[(PlayerId, &ContactClaim)]) -> Vec<ContactClaim> {
        let (room, mut arbiter, mut verdicts) =
            (Room::new(["Arena"; 5]), Arbiter::default(), Vec::new());
        for now in (0..=1_500).step_by(10).map(Micros::from_millis) {
            self.observe(&mut arbiter, now);
            arbiter.now = now;
            for (reporter, claim) in reports.iter().filter(|_| now == CONTACT_AT) {
                arbiter.report(&room, claim, *reporter, now);
            }
            let time = arbiter.moment(now);
            let decided = arbiter.cases.decide(&arbiter.tracks, &room, time, |_| true);
            verdicts.extend(decided.verdicts);
        }
        verdicts.into_iter().map(|verdict| verdict.claim).collect()
    }
}

#[test]
fn a_level_of_ones_own_makes_nobody_a_referee() {
    let room = Room::new(["Arena", "Arena", "Arena", "Own", "Own"]);
    assert_eq!(room.referee(ATTACKER, VICTIM), Some(HOST));
    assert_eq!(room.referee(VICTIM, ATTACKER), None);
    assert_eq!(room.referee(ATTACKER, PUPPET), None);

    let mut room = Room::new(["Lobby", "Arena", "Arena", "Arena", "Arena"]);
    room.me = VICTIM;
    assert_eq!(room.referee(ATTACKER, VICTIM), Some(GUEST));
    room.players[0].identity = Some(PlayerIdentity::GAME_SERVER);
    assert_eq!(room.referee(ATTACKER, VICTIM), Some(HOST));
}

#[test]
fn avatars_around_the_levels_meet_only_in_one_that_the_game_server_has_opened() {
    let unopened = |game_server, victim, attacker| {
        let mut room = Room::new([game_server, "Main", victim, attacker, "Main"]);
        let level = SceneKey::of("Main");
        room.players[0].identity = Some(PlayerIdentity::GAME_SERVER);
        room.around = Some(level);
        let reports = room.players.iter_mut().flat_map(|own| &mut own.whereabouts);
        for report in reports.filter(|report| report.level != level) {
            report.scenes.push(OpenScene {
                round: Round { level, number: 1 },
                ..OpenScene::default()
            });
            report.scenes.sort_by_key(|scene| scene.round.level);
        }
        referee::unopened_level(&room, &contact(ATTACKER, Ray, VICTIM))
    };
    assert_eq!(unopened("Main", "Cave", "Cave"), Some(SceneKey::of("Cave")));
    assert_eq!(unopened("Cave", "Cave", "Cave"), None);
    assert_eq!(unopened("Main", "Invented", "Main"), None);
}

#[test]
fn the_hits_of_a_restricted_weapon_are_left_to_the_target() {
    let mut room = Room::new(["Lobby", "Arena", "Arena", "Arena", "Arena"]);
    room.me = VICTIM;
    room.hidden = vec![ATTACKER, VICTIM];
    assert_eq!(room.referee(ATTACKER, VICTIM), Some(VICTIM));
    assert_eq!(room.referee(VICTIM, ATTACKER), Some(GUEST));
    assert_eq!(room.referee(ATTACKER, PUPPET), Some(GUEST));
    room.is_gift = true;
    assert_eq!(room.referee(ATTACKER, VICTIM), Some(GUEST));
}

#[test]
fn two_reports_that_agree_need_evidence() {
    let hit = contact(ATTACKER, Held, VICTIM);
    let reports = [(ATTACKER, &hit), (VICTIM, &hit)];
    assert_eq!(STROKE.judge(&reports).len(), 1);
    assert_eq!(
        Streams {
            gap_m: 0.11,
            ..STROKE
        }
        .judge(&reports),
        []
    );

    let moved = ContactClaim {
        position: [5.0; 3],
        ..hit.clone()
    };
    assert_eq!(STROKE.judge(&[(ATTACKER, &moved), (VICTIM, &moved)]), []);
    assert_eq!(STROKE.judge(&[(VICTIM, &moved), (ATTACKER, &hit)]), [hit]);
}

#[test]
fn riders_of_a_vehicle_who_agree_get_their_contact() {
    let (ride, hit) = (
        Streams {
            speed_m_s: 20.0,
            ..STROKE
        },
        contact(ATTACKER, Held, VICTIM),
    );
    assert_eq!(ride.judge(&[(ATTACKER, &hit)]), []);
    assert_eq!(ride.judge(&[(ATTACKER, &hit), (VICTIM, &hit)]), [hit]);
}

#[test]
fn a_bounce_counts_on_the_course_just_beyond_the_turn_of_the_referees_copy() {
    for (short_m, aside_m, hits) in [(0.55, 0.0, 1), (0.55, 0.1, 0), (1.3, 0.0, 0)] {
        let streams = Streams {
            kind: Free,
            turn: Some(Vec3::new(-short_m, aside_m, 0.0)),
            ..STROKE
        };
        let hit = contact(ATTACKER, Free, VICTIM);
        let verdicts = streams.judge(&[(VICTIM, &hit)]);
        assert_eq!(verdicts.len(), hits, "{short_m} m short, {aside_m} m aside");
    }
}

#[test]
fn each_side_must_be_moved_by_the_player_that_it_names() {
    let [mut head, mut sword, mut scenery] =
        [Held, Held, Ray].map(|kind| contact(ATTACKER, kind, VICTIM));
    head.target.player = PUPPET;
    assert_eq!(STROKE.judge(&[(ATTACKER, &head), (PUPPET, &head)]), []);
    sword.striker.player = PUPPET;
    assert_eq!(STROKE.judge(&[(PUPPET, &sword), (VICTIM, &sword)]), []);
    scenery.target.player = PlayerId::SERVER;
    assert_eq!(
        Streams {
            kind: Ray,
            ..STROKE
        }
        .judge(&[(ATTACKER, &scenery)]),
        []
    );
}

#[test]
fn a_claim_beyond_the_tolerances_does_not_count() {
    for (kind, gap_m, hits) in [
        (Held, 0.05, 1),
        (Held, 0.07, 0),
        (Ray, 0.13, 1),
        (Ray, 0.15, 0),
    ] {
        let (streams, hit) = (
            Streams {
                kind,
                gap_m,
                ..STROKE
            },
            contact(ATTACKER, kind, VICTIM),
        );
        assert_eq!(
            streams.judge(&[(ATTACKER, &hit)]).len(),
            hits,
            "{kind:?}, {gap_m} m"
        );
    }
    for (error_m, hits) in [(0.13, 1), (0.15, 0)] {
        let mut hit = contact(ATTACKER, Free, VICTIM);
        hit.striker.pose.position[0] += error_m;
        assert_eq!(
            Streams {
                kind: Free,
                ..STROKE
            }
            .judge(&[(ATTACKER, &hit)])
            .len(),
            hits
        );
    }
    for (ages_ms, hits) in [
        ([390, 390], 1),
        ([410, 410], 0),
        ([0, 390], 1),
        ([0, 410], 0),
    ] {
        let mut hit = contact(ATTACKER, Held, VICTIM);
        [hit.striker.at, hit.target.at] = ages_ms.map(|age| CONTACT_AT - Micros::from_millis(age));
        assert_eq!(STROKE.judge(&[(ATTACKER, &hit)]).len(), hits, "{ages_ms:?}");
    }
}

#[test]
fn a_flood_of_shots_is_limited() {
    let shots = Vec::from_iter((0..100).map(|age| {
        let mut shot = contact(ATTACKER, Ray, VICTIM);
        shot.striker.at = CONTACT_AT - Micros(age);
        shot
    }));
    let reports = Vec::from_iter(shots.iter().map(|shot| (ATTACKER, shot)));
    assert_eq!(
        Streams {
            kind: Ray,
            ..STROKE
        }
        .judge(&reports)
        .len(),
        CASES_PER_PLAYER_MAX
    );
}

#[test]
fn a_report_cannot_name_another_players_body() {
    let mut arbiter = Arbiter::default();
    STROKE.observe(&mut arbiter, CONTACT_AT);
    assert!(arbiter.protects(&contact(ATTACKER, Free, VICTIM)));
    assert!(!arbiter.protects(&contact(VICTIM, Free, VICTIM)));
}

#[test]
fn an_open_report_follows_the_referee_once() {
    let mut room = Room::new(["Arena"; 5]);
    room.me = ATTACKER;
    let (mut cases, claim) = (Arbiter::default().cases, contact(ATTACKER, Held, VICTIM));
    cases.report(&claim, ATTACKER, CONTACT_AT, Micros::ZERO);
    assert_eq!(cases.take_referred(&room), []);
    room.players.remove(0);
    assert_eq!(cases.take_referred(&room), [claim]);
    assert_eq!(cases.take_referred(&room), []);
}

#[test]
fn a_claim_cannot_choose_its_cause() {
    let mut claim = contact(ATTACKER, Free, VICTIM);
    claim.striker.cause = PUPPET;
    let verdicts = Streams {
        kind: Free,
        ..STROKE
    }
    .judge(&[(ATTACKER, &claim)]);
    assert_eq!(verdicts, [contact(ATTACKER, Free, VICTIM)]);
}

#[test]
fn a_despawned_gun_can_have_moved_only_as_far_as_a_hand() {
    for (moved_m, count) in [(0.3, 1), (1.0, 0)] {
        let mut arbiter = Arbiter::default();
        for now in (0..=850).step_by(10).map(Micros::from_millis) {
            Streams {
                kind: Ray,
                ..STROKE
            }
            .observe(&mut arbiter, now);
        }
        arbiter.tracks.expire(CONTACT_AT);
        let mut claim = contact(ATTACKER, Ray, VICTIM);
        claim.striker.pose.position[1] = moved_m;
        let gun = arbiter.tracks.find(&claim.striker.collider).unwrap();
        let located = gun.locate(&claim.striker, crate::thresholds::CLAIM_TIME_ERROR);
        assert_eq!(
            located.iter().filter(|found| found.excess_m < 0.0).count(),
            count
        );
    }
}

#[test]
fn each_prediction_is_confirmed_or_fails_once() {
    let at = Micros::from_millis;
    let [hit, dodged, early] = [VICTIM, GUEST, HOST].map(|id| contact(ATTACKER, Held, id));
    let mut predictions = Predictions::default();
    predictions.confirm(&early, false, at(0));
    for (claim, time) in [(&hit, 0), (&hit, 50), (&dodged, 100), (&early, 300)] {
        predictions.predict(claim, at(time));
    }
    predictions.confirm(&hit, true, at(400));
    let predicted = [hit.clone(), dodged.clone()].map(|claim| (Forecast::Predicted, claim));
    assert_eq!(predictions.take_news(at(1_000), |_| false), predicted);
    assert_eq!(
        predictions.take_news(at(1_100), |_| false),
        [(Forecast::Failed, dodged)]
    );
    assert_eq!(predictions.take_news(at(5_000), |_| false), []);
    predictions.confirm(&hit, true, at(6_000));
    predictions.predict(&hit, at(6_010));
    assert_eq!(
        predictions.take_news(at(6_020), |_| false),
        [(Forecast::Predicted, hit)]
    );
}

/// What the victim's own game makes of a stroke that it shows 0.2 s late. The victim runs at 5 m/s,
/// and at the velocity `then` from the stroke on. Its game plays 0.1 s of the `long_frame` at most.
fn keeps_course(frame_ms: u64, long_frame: Range<u64>, then: Vec3) -> Option<bool> {
    let (claim, mut tracks) = (contact(ATTACKER, Held, VICTIM), Tracks::default());
    let spec = Rc::new(ColliderSpec {
        object: ObjectId(1),
        name: claim.target.collider.clone(),
        shape: Shape::point(),
        is_area: false,
        stick_mask: 0,
        favors: None,
    });
    let (mut now_ms, mut position, mut way) = (0, Vec3::ZERO, Vec3::ZERO);
    loop {
        let is_long = (now_ms..now_ms + frame_ms).contains(&long_frame.start);
        let span_ms = frame_ms.max(u64::from(is_long) * (long_frame.end - long_frame.start));
        now_ms += span_ms;
        let now = Micros::from_millis(now_ms);
        let velocity = if now > CONTACT_AT { then } else { RUN };
        position += std::mem::replace(&mut way, velocity * span_ms.min(100) as f32 / 1e3);
        let state = ColliderState {
            kind: Body,
            player: VICTIM,
            cause: VICTIM,
            at: now,
            pose: shape::at_point(position),
            layer: 1,
            mask: 1,
        };
        tracks.observe(now, &spec, state);
        if now_ms >= 1_200 {
            let run = Run::of(&tracks, &claim)?;
            if let Some(is_kept) = run.lasts_until(Micros::from_millis(1_200)) {
                return Some(is_kept);
            }
        }
    }
}

#[test]
fn a_long_frame_neither_ends_a_run_nor_hides_a_change_of_course() {
    for frame_ms in [11, 14, 28] {
        for length_ms in [0, 50, 120, 300] {
            for start_ms in (500..1_200).step_by(20) {
                let long_frame = start_ms..start_ms + length_ms;
                let judge = |then| keeps_course(frame_ms, long_frame.clone(), then);
                let case = format!("{long_frame:?} among frames of {frame_ms} ms");
                assert_eq!(judge(RUN), Some(true), "{case}");
                for then in [Vec3::ZERO, -RUN, 2.0 * RUN, RUN + 5.0 * Vec3::X] {
                    assert_eq!(judge(then), Some(false), "{then} with {case}");
                }
            }
        }
    }
}

#[test]
fn a_runners_consent_counts_only_with_the_attackers_claim() {
    let (room, hit) = (Room::new(["Arena"; 5]), contact(ATTACKER, Held, VICTIM));
    for is_claimed in [false, true] {
        let (mut arbiter, mut verdicts) = (Arbiter::default(), 0);
        for now in (0..=1_500).step_by(10).map(Micros::from_millis) {
            STROKE.observe(&mut arbiter, now);
            if now == CONTACT_AT {
                arbiter.report(&room, &hit, VICTIM, now);
                arbiter.suspend(&hit);
            } else if is_claimed && now == CONTACT_AT + Micros::from_millis(100) {
                arbiter.report(&room, &hit, ATTACKER, now);
            }
            let time = arbiter.moment(now);
            let decided = arbiter.cases.decide(&arbiter.tracks, &room, time, |_| true);
            verdicts += decided.verdicts.len();
        }
        assert_eq!(verdicts, usize::from(is_claimed));
    }
}

#[test]
fn a_referee_reads_the_answer_that_its_own_stall_has_kept_waiting() {
    let (room, hit) = (Room::new(["Arena"; 5]), contact(ATTACKER, Held, VICTIM));
    for is_denied in [false, true] {
        let (mut arbiter, mut verdicts) = (Arbiter::default(), 0);
        let ticks = (0..=1_050).chain(1_350..1_800).filter(|ms| ms % 10 == 0);
        for now in ticks.map(Micros::from_millis) {
            STROKE.observe(&mut arbiter, now);
            arbiter.begin_tick(now);
            let time = arbiter.moment(now);
            let decided = arbiter.cases.decide(&arbiter.tracks, &room, time, |_| true);
            verdicts += decided.verdicts.len();
            if now == CONTACT_AT {
                arbiter.report(&room, &hit, ATTACKER, now);
            } else if is_denied && now == Micros::from_millis(1_350) {
                arbiter.cases.deny(&hit, CONTACT_AT);
            }
        }
        assert_eq!(verdicts, usize::from(!is_denied));
    }
}

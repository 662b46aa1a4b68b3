//! The state machine of each reported contact. Its two players and its referee each keep a copy.

use synced_protocol::{
    contact::{ColliderKind, Contact, ContactClaim, Witness},
    id::{NodeId, PlayerId},
    time::Micros,
};

use super::{
    course::Run,
    evidence,
    referee::{self, Jurisdiction},
    track::Tracks,
};
use crate::thresholds::{
    CASE_LIFETIME, CASES_PER_PLAYER_MAX, CLAIM_TIME_ERROR, CLAIM_WAY_MAX, CONTACT_PAUSE,
    DEFENSE_WAIT_MAX, DODGE_TIME, REWIND_MAX, SAME_CONTACT, VIEW_MARGIN,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// One player has reported the contact.
    Reported,
    /// Both have.
    Agreed,
    /// The defender has seen a miss at this time.
    Denied(Micros),
    /// The contact does not count, unless the other player still reports it.
    Dismissed,
    Blocked,
    /// The level has been restarted.
    Void,
    Confirmed,
}

#[derive(Debug)]
struct Case {
    claim: ContactClaim,
    reporter: PlayerId,
    /// The same contact as the other player has seen it.
    second: Option<(PlayerId, ContactClaim)>,
    stage: Stage,
    /// The referee when this game last looked.
    referee: Option<PlayerId>,
    /// Whether this player, as the target, has kept its course, and therefore reports no miss.
    is_conceded: bool,
    opened_at: Micros,
    /// For how long a stall of this game may have kept the report waiting.
    waited: Micros,
    /// The referee waits no longer for a view or for a trajectory.
    deadline: Micros,
}

/// The session times of a tick that decides cases.
#[derive(Debug, Clone, Copy)]
pub(super) struct Moment {
    pub(super) now: Micros,
    /// Later answers may still be waiting, because this game has stalled. No wait ends before them.
    pub(super) heard_until: Micros,
}

/// The cases that one tick has ended.
#[derive(Debug, Default)]
pub(super) struct Decided {
    pub(super) verdicts: Vec<Contact>,
    pub(super) refused: Vec<ContactClaim>,
}

/// The recent cases, in the order of their contacts. All times are session times.
#[derive(Debug, Default)]
pub(super) struct Cases(Vec<Case>);

/// The shorter time between two claims, by the clock of either collider. Each player sees the
/// other's thing late, so only the time of the faster thing agrees.
fn time_between(one: &ContactClaim, other: &ContactClaim) -> Micros {
    Micros(
        one.striker
            .at
            .0
            .abs_diff(other.striker.at.0)
            .min(one.target.at.0.abs_diff(other.target.at.0)),
    )
}

/// Whether two claims name the same colliders, and are less than `window` apart.
fn are_alike(one: &ContactClaim, other: &ContactClaim, window: Micros) -> bool {
    let mut sides = one.sides().into_iter().zip(other.sides());
    sides.all(|(one, other)| {
        (&one.collider, one.kind, one.player) == (&other.collider, other.kind, other.player)
    }) && match other.striker.kind {
        ColliderKind::Ray => one.striker.at == other.striker.at,
        // Neither copy of two free bodies has an exact time, and corrections can repeat a bounce.
        _ if other.target.kind == ColliderKind::Free => time_between(one, other) < REWIND_MAX,
        _ => time_between(one, other) < window,
    }
}

/// Whether the claims of any two games are about one contact.
pub(super) fn describe_one_contact(one: &ContactClaim, other: &ContactClaim) -> bool {
    are_alike(one, other, SAME_CONTACT)
}

/// Whether there is evidence for one of two reports that agree. Both may come from one forger.
fn is_borne_out(
    tracks: &Tracks,
    scene: &impl Jurisdiction,
    reporter: PlayerId,
    claim: &ContactClaim,
) -> bool {
    reporter == scene.me()
        || evidence::supports(tracks, scene, claim)
        || evidence::shows_meeting(tracks, claim)
}

impl Case {
    fn is_about(&self, claim: &ContactClaim, reporter: PlayerId) -> bool {
        let is_repeated = reporter == self.reporter;
        let window = if is_repeated {
            CONTACT_PAUSE
        } else {
            SAME_CONTACT
        };
        are_alike(&self.claim, claim, window)
    }

    const fn is_open(&self) -> bool {
        matches!(self.stage, Stage::Reported | Stage::Agreed)
    }

    fn nodes(&self) -> [NodeId; 2] {
        self.claim.sides().map(|side| side.collider.anchor)
    }

    fn shares_player(&self, other: &Self) -> bool {
        self.claim.sides().iter().any(|one| {
            other
                .claim
                .sides()
                .iter()
                .any(|other| one.player == other.player)
        })
    }

    /// Returns whether the contact counts by itself, or `None` while that is unknown.
    fn judge(&self, tracks: &Tracks, scene: &impl Jurisdiction, time: Moment) -> Option<bool> {
        let Moment { now, heard_until } = time;
        let (claim, is_due) = (&self.claim, heard_until >= self.deadline);
        let is_shown = |player, at| {
            player == scene.me()
                || tracks
                    .present(now)
                    .find(|track| track.latest().player == player)
                    .is_none_or(|track| track.latest().at >= at)
        };
        // An earlier report of the other player may be on its way until then.
        if !is_due
            && !claim
                .sides()
                .iter()
                .all(|side| is_shown(side.player, claim.time()))
        {
            return None;
        }
        let is_supported = || {
            self.is_timely()
                && (self.reporter == scene.me() || evidence::supports(tracks, scene, claim))
        };
        let judge = tracks.judge_of(claim);
        let admits_hit =
            claim.target.kind == ColliderKind::Body && claim.target.player == self.reporter;
        match self.stage {
            Stage::Agreed => {
                let second = self
                    .second
                    .iter()
                    .map(|(reporter, claim)| (*reporter, claim));
                let counts = second
                    .chain([(self.reporter, claim)])
                    .any(|(reporter, claim)| is_borne_out(tracks, scene, reporter, claim));
                (counts || is_due).then_some(counts)
            }
            _ if admits_hit || judge.is_none_or(|judge| judge == self.reporter) => {
                if is_supported() {
                    Some(true)
                } else {
                    is_due.then_some(false)
                }
            }
            _ if judge != claim.defender() => Some(false),
            Stage::Denied(at) => (is_shown(claim.target.player, at + DODGE_TIME + VIEW_MARGIN)
                || heard_until >= self.deadline + DEFENSE_WAIT_MAX)
                .then(|| {
                    let is_kept = |run: Run| run.lasts_until(at) == Some(true);
                    is_supported()
                        && (evidence::refutes_miss(tracks, claim, at)
                            || Run::of(tracks, claim).is_some_and(is_kept))
                }),
            _ => is_due.then(|| {
                // A long frame may hold back the answer of a runner who has turned. It sees the
                // attacker about as late as the attacker sees it.
                let at = claim.striker.at + claim.striker.at.since(claim.target.at);
                let has_turned = |run: Run| run.has_turned_by(at);
                is_supported()
                    && (self.is_conceded
                        || !Run::of(tracks, claim).is_some_and(has_turned)
                        || evidence::refutes_miss(tracks, claim, at))
            }),
        }
    }

    /// Replaces a first report whose time or place may be forged. A forger gains by an early time.
    /// A body sticks where the game that decides has stopped it.
    fn choose_view(&mut self, tracks: &Tracks, scene: &impl Jurisdiction) {
        let Some((reporter, second)) = &mut self.second else {
            return;
        };
        let is_preferred = if second.sticks && tracks.judge_of(second) == Some(*reporter) {
            *reporter == scene.me() || evidence::supports(tracks, scene, second)
        } else {
            let has_stopped = self.claim.sticks
                && self.reporter == scene.me()
                && tracks.judge_of(second) == Some(scene.me());
            !has_stopped
                && !evidence::supports(tracks, scene, &self.claim)
                && is_borne_out(tracks, scene, *reporter, second)
                && (second.time() > self.claim.time()
                    || evidence::supports(tracks, scene, second)
                    || !is_borne_out(tracks, scene, self.reporter, &self.claim))
        };
        if is_preferred {
            std::mem::swap(&mut self.claim, second);
            std::mem::swap(&mut self.reporter, reporter);
        }
    }

    fn blocks(&self, hit: &Self, tracks: &Tracks, scene: &impl Jurisdiction) -> bool {
        let counts = |reporter, block| {
            (reporter == hit.claim.striker.player || !tracks.favors_attacker(&hit.claim))
                && evidence::is_blocked(tracks, &hit.claim, block)
        };
        counts(self.reporter, &self.claim)
            || self.second.as_ref().is_some_and(|(reporter, block)| {
                counts(*reporter, block) && evidence::supports(tracks, scene, block)
            })
    }

    fn is_timely(&self) -> bool {
        let arrived_at = self.opened_at.since(self.waited);
        self.claim
            .sides()
            .iter()
            .all(|side| side.player != self.reporter || arrived_at.since(side.at) < REWIND_MAX)
    }
}

impl Cases {
    /// Records a player's report. Returns whether it opens a case.
    pub(super) fn report(
        &mut self,
        claim: &ContactClaim,
        reporter: PlayerId,
        now: Micros,
        waited: Micros,
    ) -> bool {
        if let Some(case) = self.find(claim, reporter) {
            if reporter != case.reporter && case.second.is_none() {
                case.second = Some((reporter, claim.clone()));
                if !matches!(case.stage, Stage::Confirmed | Stage::Blocked | Stage::Void) {
                    case.stage = Stage::Agreed;
                    // The evidence for this report may still be on its way.
                    case.deadline = case.deadline.max(now + DEFENSE_WAIT_MAX);
                }
            }
            return false;
        }
        if self
            .0
            .iter()
            .filter(|case| case.reporter == reporter)
            .count()
            >= CASES_PER_PLAYER_MAX
        {
            return false;
        }
        // The wait begins when the report can have reached the defender, wherever the referee is.
        let sent_at = claim.striker.at.max(claim.target.at).min(now);
        let deadline = now.max(sent_at + CLAIM_WAY_MAX) + DEFENSE_WAIT_MAX;
        let index = self
            .0
            .partition_point(|case| case.claim.time() <= claim.time());
        self.0.insert(
            index,
            Case {
                claim: claim.clone(),
                reporter,
                second: None,
                stage: Stage::Reported,
                referee: None,
                is_conceded: false,
                opened_at: now,
                waited,
                deadline,
            },
        );
        true
    }

    /// Lets a hit that only its target has reported wait for the attacker's report.
    pub(super) fn suspend(&mut self, claim: &ContactClaim) {
        if let Some(case) = self
            .find(claim, claim.target.player)
            .filter(|case| case.stage == Stage::Reported && case.reporter == claim.target.player)
        {
            case.stage = Stage::Dismissed;
        }
    }

    /// Records that the defender has seen a miss. It cannot choose a time beyond the bounds.
    pub(super) fn deny(&mut self, claim: &ContactClaim, seen_at: Micros) {
        if let Some(case) = self
            .find(claim, claim.striker.player)
            .filter(|case| case.stage == Stage::Reported && case.reporter == claim.striker.player)
        {
            let at = case.claim.time();
            case.stage =
                Stage::Denied(seen_at.clamp(at.since(CLAIM_WAY_MAX), at + DEFENSE_WAIT_MAX));
        }
    }

    /// Records a verdict of the log.
    pub(super) fn close(&mut self, claim: &ContactClaim) {
        if let Some(case) = self.find(claim, PlayerId::SERVER) {
            case.stage = Stage::Confirmed;
        }
    }

    /// Like [`Self::close`], and also keeps a later report of the contact from opening a case.
    pub(super) fn preclude(&mut self, claim: &ContactClaim, now: Micros) {
        self.report(claim, PlayerId::SERVER, now, Micros::ZERO);
        self.close(claim);
    }

    /// Whether a contact has a case that may still get a verdict.
    pub(super) fn is_pending(&mut self, claim: &ContactClaim) -> bool {
        self.find(claim, PlayerId::SERVER)
            .is_some_and(|case| case.is_open())
    }

    /// The contacts that count.
    pub(super) fn confirmed(&self) -> impl Iterator<Item = &ContactClaim> {
        let confirmed = self.0.iter().filter(|case| case.stage == Stage::Confirmed);
        confirmed.map(|case| &case.claim)
    }

    /// Ends the undecided cases whose round is over.
    pub(super) fn void_past_rounds(&mut self, scene: &impl Jurisdiction) {
        for case in &mut self.0 {
            if !matches!(case.stage, Stage::Confirmed | Stage::Void)
                && scene.is_over(case.claim.round)
            {
                case.stage = Stage::Void;
            }
        }
    }

    /// Whether a verdict on a node's contact with a collider that `matters` is still expected.
    pub(super) fn is_undecided(
        &self,
        node: NodeId,
        now: Micros,
        matters: impl Fn(&ContactClaim) -> bool,
    ) -> bool {
        self.0.iter().any(|case| {
            case.is_open()
                && case.nodes().contains(&node)
                && now < case.deadline + CLAIM_WAY_MAX
                && matters(&case.claim)
        })
    }

    /// Whether this game knows of a block that makes a hit void.
    pub(super) fn expects_block(&self, tracks: &Tracks, hit: &ContactClaim) -> bool {
        self.0.iter().any(|case| {
            (case.is_open() || case.stage == Stage::Confirmed)
                && evidence::is_blocked(tracks, hit, &case.claim)
        })
    }

    /// Forgets the old cases. Passes on this player's claims that have not counted in their round.
    pub(super) fn expire(&mut self, now: Micros, me: PlayerId, failed: impl FnMut(ContactClaim)) {
        self.0
            .extract_if(.., |case| now.since(case.opened_at) >= CASE_LIFETIME)
            .filter(|case| {
                case.reporter == me && !matches!(case.stage, Stage::Confirmed | Stage::Void)
            })
            .map(|case| case.claim)
            .for_each(failed);
    }

    /// Denies the reported hits on this player whose moment its screen has shown without a contact,
    /// unless it has only run on. Returns them, each with the time at which it did.
    pub(super) fn take_misses(
        &mut self,
        tracks: &Tracks,
        me: PlayerId,
        now: Micros,
    ) -> Vec<(ContactClaim, Micros)> {
        let asked = self.0.iter_mut().filter(|case| {
            case.stage == Stage::Reported
                && !case.is_conceded
                && case.reporter != me
                && case.claim.defender() == Some(me)
        });
        asked
            .filter_map(|case| {
                let claim = &case.claim;
                let [striker, target] = tracks.of(claim.sides())?;
                let can_see = (target.latest().layer, target.latest().mask) != (0, 0);
                let seen_at = striker.locate(&claim.striker, CLAIM_TIME_ERROR)?.tick_at;
                let has_passed = if claim.striker.kind == ColliderKind::Free {
                    now >= seen_at + VIEW_MARGIN
                } else {
                    striker.latest().at >= claim.striker.at + VIEW_MARGIN
                };
                if !(can_see && has_passed) {
                    return None;
                }
                case.is_conceded =
                    Run::of(tracks, claim).map_or(Some(false), |run| run.lasts_until(seen_at))?;
                (!case.is_conceded).then(|| {
                    case.stage = Stage::Denied(seen_at);
                    (claim.clone(), seen_at)
                })
            })
            .collect()
    }

    /// Returns this player's undecided reports whose referee has changed, for example because the
    /// previous one has gone away. The new one has not received them.
    pub(super) fn take_referred(&mut self, scene: &impl Jurisdiction) -> Vec<ContactClaim> {
        let open = self.0.iter_mut().filter(|case| case.is_open());
        open.filter_map(|case| {
            let referee = referee::of(scene, &case.claim)?;
            case.referee
                .replace(referee)
                .filter(|before| *before != referee)?;
            let second = case
                .second
                .iter()
                .map(|(reporter, claim)| (*reporter, claim));
            let mut reports = second.chain([(case.reporter, &case.claim)]);
            let (_, own) = reports.find(|(reporter, _)| *reporter == scene.me())?;
            Some(own.clone())
        })
        .collect()
    }

    /// Decides the cases that this player `judges`.
    pub(super) fn decide(
        &mut self,
        tracks: &Tracks,
        scene: &impl Jurisdiction,
        time: Moment,
        judges: impl Fn(&ContactClaim) -> bool,
    ) -> Decided {
        let mut decided = Decided::default();
        for index in 0..self.0.len() {
            let case = &self.0[index];
            let is_own =
                (case.is_open() || matches!(case.stage, Stage::Denied(_))) && judges(&case.claim);
            let is_next = || {
                time.heard_until >= case.deadline
                    || !self.0[..index]
                        .iter()
                        .any(|earlier| earlier.is_open() && earlier.shares_player(case))
            };
            let Some(counts) = (is_own && is_next())
                .then(|| case.judge(tracks, scene, time))
                .flatten()
            else {
                continue;
            };
            self.0[index].choose_view(tracks, scene);
            let case = &self.0[index];
            let confirmed = || {
                self.0
                    .iter()
                    .filter(|other| other.stage == Stage::Confirmed)
            };
            // A defender who decides a hit knows of its own parry, whose referee may be far away.
            let parries = self.0.iter().filter(|other| {
                case.claim.target.player == scene.me()
                    && (other.stage == Stage::Agreed
                        || other.is_open() && other.reporter == scene.me())
                    && referee::of(scene, &other.claim) != Some(scene.me())
            });
            let stage = if !counts || referee::unopened_level(scene, &case.claim).is_some() {
                Stage::Dismissed
            } else if confirmed()
                .chain(parries)
                .any(|other| other.blocks(case, tracks, scene))
            {
                Stage::Blocked
            } else {
                let is_repetition = case.claim.striker.kind != ColliderKind::Ray
                    && confirmed().any(|other| {
                        other.nodes() == case.nodes()
                            && time_between(&other.claim, &case.claim) < SAME_CONTACT
                    });
                decided.verdicts.push(Contact {
                    claim: tracks.attribute(case.claim.clone()),
                    witness: Witness::Referee { is_repetition },
                });
                Stage::Confirmed
            };
            if stage != Stage::Confirmed {
                decided.refused.push(case.claim.clone());
            }
            self.0[index].stage = stage;
        }
        decided
    }

    fn find(&mut self, claim: &ContactClaim, reporter: PlayerId) -> Option<&mut Case> {
        self.0
            .iter_mut()
            .filter(|case| case.is_about(claim, reporter))
            .min_by_key(|case| time_between(&case.claim, claim))
    }
}

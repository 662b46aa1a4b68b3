//! Receives the messages about contacts.

use synced_protocol::{
    contact::{ColliderKind, ContactClaim, ContactKind},
    control,
    id::PlayerId,
    messaging::Recipients,
    services::ContactMessage,
    time::Micros,
};

use super::referee;
use crate::{
    scene::Scene,
    thresholds::{CASE_LIFETIME, CLAIM_BYTES_MAX},
};

/// Whether a claim is one that a referee could decide.
pub(super) fn is_sound(claim: &ContactClaim) -> bool {
    let ContactClaim {
        striker, target, ..
    } = claim;
    let is_own = striker.player == target.player
        && striker.kind != ColliderKind::Ray
        && (striker.kind != ColliderKind::Free || striker.cause == target.player);
    !is_own
        && striker.kind >= target.kind
        && claim.kind != ContactKind::Touch
        && claim.is_well_formed()
}

/// Applies a [`ContactMessage`] at the session time `now`. Any other bytes are ignored.
pub(crate) fn receive(scene: &mut impl Scene, from: PlayerId, bytes: &[u8], now: Micros) {
    let Some(Ok(message)) = (bytes.len() <= CLAIM_BYTES_MAX).then(|| control::decode(bytes)) else {
        return;
    };
    let me = scene.me();
    let is_recent = |at: Micros| at.0.abs_diff(now.0) < 2 * CASE_LIFETIME.0;
    let is_valid = |claim: &ContactClaim| is_sound(claim) && is_recent(claim.time());
    let referee = |claim: &ContactClaim| referee::of(scene, claim);
    match message {
        ContactMessage::Claim(claim)
            if is_valid(&claim)
                && (claim.striker.player == from
                    || claim.target.player == from && claim.striker.kind != ColliderKind::Ray) =>
        {
            let is_referee = referee(&claim) == Some(me);
            let unopened = referee::unopened_level(scene, &claim).filter(|_| is_referee);
            // The attacker may have kept its report from the defender.
            let asked = claim
                .defender()
                .filter(|defender| is_referee && ![me, from].contains(defender));
            let opens = report(scene, &claim, from, now);
            let arbiter = scene.arbiter();
            arbiter.unopened_level = unopened.or(arbiter.unopened_level);
            if opens && let Some(defender) = asked {
                arbiter
                    .outbox
                    .add(Recipients::One(defender), &ContactMessage::Question(claim));
            }
        }
        ContactMessage::Consent(claim) if is_valid(&claim) && claim.defender() == Some(from) => {
            report(scene, &claim, from, now);
            scene.arbiter().suspend(&claim);
        }
        // A question about this player's own stroke would pass for its own report.
        ContactMessage::Question(claim)
            if is_valid(&claim)
                && claim.defender() == Some(me)
                && referee(&claim) == Some(from) =>
        {
            report(scene, &claim, claim.striker.player, now);
        }
        ContactMessage::Miss(claim, at) if is_valid(&claim) => {
            let is_refusal = referee(&claim) == Some(from);
            let is_deputy = referee::deputy(scene, &claim) == Some(me);
            let arbiter = scene.arbiter();
            if claim.defender() == Some(from) {
                arbiter.cases.deny(&claim, at);
                arbiter.deputy.cases().deny(&claim, at);
            }
            if is_refusal {
                arbiter.unanswered.refuse(&claim);
            }
            if is_refusal && is_deputy {
                arbiter.deputy.close(&claim, now);
            }
        }
        ContactMessage::Meeting(meeting) if is_recent(meeting.at) => {
            scene.arbiter().meetings.announce(from, meeting)
        }
        ContactMessage::Deflection(notice) => {
            if let Some(shared) = scene.body(notice.node) {
                shared.body.accept_deflection(from, &notice, now);
            }
        }
        _ => {}
    }
}

fn report(scene: &mut impl Scene, claim: &ContactClaim, reporter: PlayerId, now: Micros) -> bool {
    let mut arbiter = std::mem::take(scene.arbiter());
    let opens = arbiter.report(scene, claim, reporter, now);
    *scene.arbiter() = arbiter;
    opens
}

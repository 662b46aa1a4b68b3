//! Sends the messages about contacts.

use synced_client::OutgoingMessage;
use synced_protocol::{
    contact::{ContactClaim, Sighting},
    control,
    id::PlayerId,
    messaging::{Channel, Delivery, Recipients, Service},
    services::ContactMessage,
};

use super::referee::{self, Jurisdiction};
use crate::thresholds::NOTICE_TICKS;

/// The messages that are still repeated, with their remaining ticks. A reliable message would
/// arrive after the referee's deadline if it were lost once.
#[derive(Debug, Default)]
pub(super) struct Outbox(Vec<(OutgoingMessage, u8)>);

impl Outbox {
    pub(super) fn add(&mut self, to: Recipients, message: &ContactMessage) {
        if let Ok(bytes) = control::encode(message) {
            let channel = Channel {
                service: Service::Touch,
                number: ContactMessage::CHANNEL,
            };
            self.0.push((
                OutgoingMessage {
                    to,
                    channel,
                    delivery: Delivery::Unreliable,
                    bytes,
                },
                NOTICE_TICKS,
            ));
        }
    }

    /// Adds a message for the referee, its deputy and the players of a claim.
    pub(super) fn add_for(
        &mut self,
        scene: &impl Jurisdiction,
        claim: &ContactClaim,
        message: &ContactMessage,
    ) {
        let mut players = vec![
            referee::of(scene, claim).unwrap_or(PlayerId::SERVER),
            claim.striker.player,
            claim.target.player,
        ];
        // Servers do not filter messages by view.
        let is_public = |side: &&Sighting| scene.is_public(side.collider.anchor);
        players
            .extend(referee::deputy(scene, claim).filter(|_| claim.sides().iter().all(is_public)));
        players.retain(|player| ![scene.me(), PlayerId::SERVER].contains(player));
        players.sort_unstable();
        players.dedup();
        if !players.is_empty() {
            self.add(Recipients::Listed(players), message);
        }
    }

    pub(super) fn flush(&mut self, mut send: impl FnMut(OutgoingMessage)) {
        self.0.retain_mut(|(message, ticks)| {
            send(message.clone());
            *ticks -= 1;
            *ticks > 0
        });
    }
}

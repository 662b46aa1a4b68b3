//! Notices this player's pushes and grabs of a body, also while they need no claim.

use synced_client::physics::{LocalPushes, PushContext};

use super::push_watch::PushWatch;
use crate::engine::rigid_body::RigidBody;

#[derive(Debug, Default)]
pub(super) struct OwnTouches {
    watch: PushWatch,
    pushes: LocalPushes,
    was_in_hand: bool,
    has_touch: bool,
}

impl OwnTouches {
    pub(super) fn watch(&mut self, body: &RigidBody, can_be_pushed: bool) {
        if can_be_pushed {
            self.watch.begin(body);
        } else {
            self.watch = PushWatch::Off;
        }
    }

    pub(super) fn after_step(&mut self, body: &RigidBody) {
        self.watch.after_step(body);
    }

    /// A gentle push counts only if it can take the body over, because it may be a script's drag.
    pub(super) fn detect(&mut self, body: &RigidBody, context: PushContext, is_own: bool) {
        let was_pushed = self.pushes.is_recent(context.now);
        self.watch.detect(body, &mut self.pushes, context);
        let begins = !is_own && !was_pushed && self.pushes.is_new(context.now);
        // Freezing a body also changes its velocity.
        self.has_touch |= (begins || self.pushes.has_stroke()) && !body.is_frozen();
        self.pushes.forget_stream();
    }

    pub(super) const fn add(&mut self) {
        self.has_touch = true;
    }

    pub(super) fn take(&mut self, is_in_hand: bool) -> bool {
        let was_in_hand = std::mem::replace(&mut self.was_in_hand, is_in_hand);
        std::mem::take(&mut self.has_touch) || (is_in_hand && !was_in_hand)
    }
}

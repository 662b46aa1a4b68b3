//! The state machine of one node's attachment.

use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Guard, Mutation, Transaction},
    time::Micros,
};

use crate::thresholds::{APPROACH_TIME_MAX, ATTACHMENT_WAIT_MAX, GRAB_STAMP_ERROR};

/// One game's state of what holds a node. All times are session times.
///
/// The methods record events. [`Self::advance`] then changes what is shown, and
/// [`Self::outgoing`] returns what has to be proposed.
#[derive(Debug, Default)]
pub struct AttachmentState {
    confirmed: Option<Attachment>,
    /// When that was committed. The former mover may have streamed the node until then.
    confirmed_at: Micros,
    /// Whether the holder has streamed the node since, which precedes the end in the log.
    is_thrown: bool,
    /// This player's last request. It counts as granted until it is decided.
    request: Option<Request>,
    /// `Some` while this game means to keep the node in a hand, with whether the ownership ends
    /// with that.
    grip: Option<bool>,
    shown: Option<Attachment>,
    /// When `shown` must be updated, in the time of the player who has made the change.
    due: Option<(PlayerId, Micros)>,
}

#[derive(Debug)]
struct Request {
    wish: Wish,
    /// Whether the ownership is released afterwards.
    releases: bool,
    /// `None` until it is proposed.
    seq: Option<ClientSeq>,
}

#[derive(Debug)]
enum Wish {
    /// The player is the one whose hold this one joins.
    Attach(Attachment, PlayerId),
    /// Like `Attach`, but void if this player has lost the node meanwhile.
    Adjust(Attachment),
    LetGo,
    TakeOff,
}

/// How far a hold by this player's hand has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GripStatus {
    /// The log has not decided yet.
    Requested,
    /// The log has the hand as the holder or the partner.
    Confirmed,
    /// The hold was refused, or has ended.
    Lost,
}

/// The proposals for a request.
#[derive(Debug)]
pub struct Outgoing {
    /// The change. Pass its sequence number to [`AttachmentState::sent`].
    pub transaction: Transaction,
    /// Whether it asks for the ownership.
    pub takes: bool,
    /// Whether a release of the ownership must follow. That is a proposal of its own, because it
    /// fails if a partner has taken over.
    pub releases: bool,
}

const AT_ONCE: Option<(PlayerId, Micros)> = Some((PlayerId::SERVER, Micros::ZERO));

// This player's requests.
impl AttachmentState {
    /// Requests a holder. A hand joins another player's hold if it `may_join`. If `is_borrowed`,
    /// the player owns the node only while that is needed.
    pub fn attach(&mut self, attachment: Attachment, may_join: bool, is_borrowed: bool) {
        let Mount { player, .. } = attachment.mount;
        let other = self.shown.as_ref().filter(|shown| {
            may_join
                && attachment.mount.is_hand()
                && shown.has_room_for(player)
                && shown.mount.player != player
        });
        let beside = other.map_or(PlayerId::SERVER, |other| other.mount.player);
        self.grip = attachment.mount.is_hand().then_some(is_borrowed);
        let releases = is_borrowed && !attachment.mount.needs_owner();
        self.ask(Wish::Attach(attachment, beside), releases);
    }

    /// Changes an attachment that this player leads, unless a request is pending. Returns whether
    /// it did.
    pub fn adjust(&mut self, me: PlayerId, change: impl FnOnce(&mut Attachment)) -> bool {
        let own = self.confirmed.as_ref().filter(|held| {
            self.request.is_none() && held.mount.needs_owner() && held.mount.player == me
        });
        let Some(mut attachment) = own.cloned() else {
            return false;
        };
        change(&mut attachment);
        self.ask(Wish::Adjust(attachment), false);
        true
    }

    /// Takes this player's hand off the node, if it holds it.
    pub fn let_go(&mut self, releases: bool) {
        if self.grip.take().is_some() {
            self.ask(Wish::LetGo, releases);
        }
    }

    /// Takes the node off a holder that is no hand.
    pub fn take_off(&mut self, is_borrowed: bool) {
        self.grip = None;
        self.ask(Wish::TakeOff, is_borrowed);
    }

    /// Empties the node's socket while the despawn with the sequence number `seq` is pending. A
    /// script that consumes a socket's content would otherwise find it again for a round trip.
    pub fn despawning(&mut self, seq: ClientSeq) {
        if self
            .shown()
            .is_some_and(|held| held.mount.kind == HolderKind::Socket)
        {
            self.take_off(false);
            self.sent(seq);
        }
    }

    /// Returns the request that has not been proposed yet.
    #[must_use]
    pub fn outgoing(&self, node: NodeId, me: PlayerId) -> Option<Outgoing> {
        let request = self
            .request
            .as_ref()
            .filter(|request| request.seq.is_none())?;
        let attach = |wanted: &Attachment, beside| Mutation::Attach {
            node,
            attachment: Box::new(wanted.clone()),
            beside,
        };
        let mut transaction = Transaction::default();
        let (step, takes) = match request.wish {
            Wish::Attach(ref wanted, beside) => {
                (attach(wanted, beside), beside == PlayerId::SERVER)
            }
            Wish::Adjust(ref wanted) => {
                transaction.guards.push(Guard::OwnerIs { node, owner: me });
                (attach(wanted, PlayerId::SERVER), false)
            }
            Wish::LetGo => (Mutation::Detach { node, player: me }, false),
            Wish::TakeOff => {
                transaction
                    .steps
                    .push(Mutation::TransferOwnership { node, to: me });
                (
                    Mutation::Detach {
                        node,
                        player: PlayerId::SERVER,
                    },
                    true,
                )
            }
        };
        transaction.steps.push(step);
        Some(Outgoing {
            transaction,
            takes,
            releases: request.releases,
        })
    }

    /// Records the sequence number of the [outgoing](Self::outgoing) transaction.
    pub const fn sent(&mut self, seq: ClientSeq) {
        if let Some(request) = &mut self.request {
            request.seq = Some(seq);
        }
    }

    /// Forgets a session, and requests `kept` of the next one.
    pub fn reset(&mut self, kept: Option<Attachment>) {
        let is_borrowed = self.grip.unwrap_or(true);
        *self = Self {
            shown: self.shown.take(),
            due: AT_ONCE,
            ..Self::default()
        };
        if let Some(kept) = kept {
            self.attach(kept, false, is_borrowed);
        }
    }

    /// Gives an unsent request the id that this player has in a new session.
    pub fn rename(&mut self, me: PlayerId) {
        if let Some(Request {
            wish: Wish::Attach(wanted, _),
            seq: None,
            ..
        }) = &mut self.request
            && wanted.mount.player != me
        {
            (wanted.mount.player, self.due) = (me, AT_ONCE);
        }
    }

    fn ask(&mut self, wish: Wish, releases: bool) {
        (self.request, self.due) = (
            Some(Request {
                wish,
                releases,
                seq: None,
            }),
            AT_ONCE,
        );
    }
}

// The session's events.
impl AttachmentState {
    /// Applies the log's attachment, which was committed at about the time `at`.
    pub fn confirm(&mut self, attachment: Option<Attachment>, at: Micros) {
        let due = match (&attachment, &self.shown) {
            (Some(held), _) => held
                .mounts()
                .max_by_key(|mount| mount.since)
                .map(|mount| (mount.player, mount.since.min(at))),
            (None, _) if self.is_thrown => self.due,
            (None, Some(shown)) if shown.mount.is_hand() => Some((shown.mount.player, at)),
            (None, _) => AT_ONCE,
        };
        if self.due != AT_ONCE {
            self.due = due;
        }
        (self.confirmed, self.is_thrown) = (attachment, false);
        self.confirmed_at = at;
    }

    /// Records that a proposal was confirmed or rejected, after the changes that it has caused.
    pub fn resolve(&mut self, seq: ClientSeq) {
        if self
            .request
            .take_if(|request| request.seq == Some(seq))
            .is_some()
        {
            self.due = AT_ONCE;
        }
    }

    /// Records a streamed pose that is not relative to a holder. It dates a throw exactly, and may
    /// arrive before the log's entry. Returns `false` if the pose is obsolete.
    pub fn streamed(&mut self, stamp: Micros) -> bool {
        match &self.confirmed {
            Some(held) if !self.is_thrown => {
                let mount = &held.mount;
                // Such a body is moved by physics and streamed while it is held.
                let is_dragged = mount.is_loose && mount.is_streamed;
                self.is_thrown = mount.is_hand()
                    && !is_dragged
                    && stamp > self.confirmed_at
                    && held.partner.is_none()
                    && stamp.since(mount.since) > GRAB_STAMP_ERROR;
                if self.is_thrown {
                    self.due = Some((mount.player, stamp));
                }
                self.is_thrown || mount.is_streamed
            }
            _ => {
                self.due = self.due.map(|(player, at)| (player, at.min(stamp)));
                true
            }
        }
    }

    /// Updates what is shown, and returns whether that has changed. `is_shown` tells whether this
    /// game has reached a time of another player. A caught body that `is_flying` here gets time to
    /// reach the hand.
    pub fn advance(
        &mut self,
        me: PlayerId,
        is_flying: bool,
        is_shown: impl Fn(PlayerId, Micros) -> bool,
    ) -> bool {
        if self.request.is_none() {
            match (self.grip, self.status(me)) {
                (Some(_), GripStatus::Lost) => (self.grip, self.due) = (None, AT_ONCE),
                // The game has restarted, or the log has refused the node's next holder.
                (None, GripStatus::Confirmed) => self.ask(Wish::LetGo, true),
                _ => {}
            }
        }
        // Only hands are shown late.
        let is_timed = self
            .shown
            .as_ref()
            .is_some_and(|held| held.mount.needs_owner())
            || self
                .confirmed
                .as_ref()
                .is_some_and(|held| held.mount.is_hand());
        let wait = if is_flying {
            APPROACH_TIME_MAX
        } else {
            Micros::ZERO
        };
        let is_due = |&mut (player, at): &mut (PlayerId, Micros)| {
            let at = at + wait;
            !is_timed
                || [me, PlayerId::SERVER].contains(&player)
                || is_shown(player, at)
                || !is_shown(player, at.since(ATTACHMENT_WAIT_MAX))
        };
        if self.due.take_if(is_due).is_none() {
            return false;
        }
        let expected = self.expected(me);
        let has_changed = expected != self.shown;
        self.shown = expected;
        has_changed
    }

    fn expected(&self, me: PlayerId) -> Option<Attachment> {
        let confirmed = self.confirmed.as_ref().filter(|_| !self.is_thrown);
        match self.request.as_ref().map(|request| &request.wish) {
            Some(Wish::Attach(wanted, beside)) => Some(wanted.applied_to(confirmed, *beside)),
            Some(Wish::Adjust(wanted)) => Some(wanted.applied_to(confirmed, PlayerId::SERVER)),
            // An earlier request of this player may still have to take the node from its socket.
            Some(Wish::LetGo | Wish::TakeOff) => {
                confirmed?.without(me).filter(|left| left.mount.is_hand())
            }
            None => confirmed.cloned(),
        }
    }
}

// Queries.
impl AttachmentState {
    /// The attachment that this game shows.
    #[must_use]
    pub const fn shown(&self) -> Option<&Attachment> {
        self.shown.as_ref()
    }

    /// The confirmed attachment of a node that is still shown without one.
    #[must_use]
    pub fn upcoming(&self) -> Option<&Attachment> {
        self.confirmed
            .as_ref()
            .filter(|_| self.shown.is_none() && self.request.is_none() && !self.is_thrown)
    }

    /// The state of the hold by this player's hand.
    #[must_use]
    pub fn status(&self, me: PlayerId) -> GripStatus {
        match self.request.as_ref().map(|request| &request.wish) {
            Some(_) if self.grip.is_none() => GripStatus::Lost,
            Some(Wish::Attach(..)) => GripStatus::Requested,
            _ if self
                .confirmed
                .as_ref()
                .is_some_and(|held| held.hand_of(me).is_some()) =>
            {
                GripStatus::Confirmed
            }
            _ => GripStatus::Lost,
        }
    }

    /// Whether the ownership ends with this player's grip, or `None` without a grip.
    #[must_use]
    pub const fn is_borrowed(&self) -> Option<bool> {
        self.grip
    }

    /// Whether a request of this player is undecided.
    #[must_use]
    pub const fn is_pending(&self) -> bool {
        self.request.is_some()
    }

    /// Whether a change is waiting to be shown.
    pub const fn is_due(&self) -> bool {
        self.due.is_some()
    }

    /// Whether the state can be forgotten.
    #[must_use]
    pub const fn is_idle(&self) -> bool {
        self.confirmed.is_none() && self.request.is_none() && self.shown.is_none()
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{attachment::HolderKind, mutation::ParentRef};

    use super::*;

    const ME: PlayerId = PlayerId(1);
    const OTHER: PlayerId = PlayerId(2);
    const NODE: NodeId = NodeId(9);

    /// A hold that has begun at 1,000 ms.
    fn hand(player: PlayerId) -> Attachment {
        let mount = Mount {
            since: Micros::from_millis(1_000),
            ..Mount::new(ParentRef::at(NodeId(3)), HolderKind::Hand, player)
        };
        Attachment {
            is_shared: true,
            ..Attachment::new(mount)
        }
    }

    fn confirmed(attachment: Attachment) -> AttachmentState {
        let mut state = AttachmentState::default();
        state.confirm(Some(attachment), Micros::from_millis(1_100));
        state
    }

    /// Returns the holding players on a screen that shows the others at a time in milliseconds.
    fn holders(state: &mut AttachmentState, ms: u64) -> Vec<PlayerId> {
        state.advance(ME, false, |_, at| at <= Micros::from_millis(ms));
        state
            .shown()
            .into_iter()
            .flat_map(Attachment::mounts)
            .map(|mount| mount.player)
            .collect()
    }

    #[test]
    fn a_grab_is_shown_at_once_and_until_it_is_refused() {
        let mut state = AttachmentState::default();
        state.attach(hand(ME), true, true);
        assert_eq!(holders(&mut state, 0), [ME]);
        state.sent(ClientSeq(2));
        state.confirm(Some(hand(OTHER)), Micros::ZERO);
        state.resolve(ClientSeq(1));
        assert_eq!(
            (holders(&mut state, 0), state.status(ME)),
            (vec![ME], GripStatus::Requested)
        );
        state.resolve(ClientSeq(2));
        assert_eq!(
            (holders(&mut state, 0), state.status(ME)),
            (vec![OTHER], GripStatus::Lost)
        );
    }

    #[test]
    fn a_despawn_empties_a_socket_until_it_is_refused_but_not_a_hand() {
        for (kind, pending) in [
            (HolderKind::Socket, vec![]),
            (HolderKind::Hand, vec![OTHER]),
        ] {
            let mut held = hand(OTHER);
            held.mount.kind = kind;
            let mut state = confirmed(held);
            assert_eq!(holders(&mut state, 2_000), [OTHER]);
            state.despawning(ClientSeq(2));
            assert_eq!(holders(&mut state, 2_000), pending);
            assert!(state.outgoing(NODE, ME).is_none());
            state.resolve(ClientSeq(2));
            assert_eq!(holders(&mut state, 2_000), [OTHER]);
        }
    }

    #[test]
    fn another_players_grab_and_throw_are_shown_with_its_hand() {
        let mut state = confirmed(hand(OTHER));
        assert_eq!(holders(&mut state, 999), []);
        assert_eq!(holders(&mut state, 1_000), [OTHER]);
        assert!(state.streamed(Micros::from_millis(2_000)));
        state.confirm(None, Micros::from_millis(2_300));
        assert_eq!(holders(&mut state, 1_999), [OTHER]);
        assert_eq!(holders(&mut state, 2_000), []);
        assert!(state.is_idle());
    }

    #[test]
    fn the_streams_of_a_former_mover_and_of_a_dragged_body_are_no_throws() {
        let mut dragged = hand(OTHER);
        (dragged.mount.is_loose, dragged.mount.is_streamed) = (true, true);
        for (attachment, ms, is_used) in [(hand(OTHER), 1_080, false), (dragged, 2_000, true)] {
            let mut state = confirmed(attachment);
            assert_eq!(state.streamed(Micros::from_millis(ms)), is_used);
            assert_eq!(holders(&mut state, 3_000), [OTHER]);
        }
    }

    #[test]
    fn a_release_that_a_wrong_clock_has_dated_is_shown_at_once() {
        let mut state = confirmed(hand(OTHER));
        holders(&mut state, 2_000);
        state.confirm(None, Micros::from_secs(60));
        assert_eq!(holders(&mut state, 2_000), []);
    }

    #[test]
    fn a_partner_takes_no_ownership_and_leaves_the_first_hand() {
        let mut state = confirmed(hand(OTHER));
        holders(&mut state, 2_000);
        state.attach(hand(ME), true, true);
        assert_eq!(holders(&mut state, 2_000), [OTHER, ME]);
        assert!(
            state
                .outgoing(NODE, ME)
                .is_some_and(|outgoing| !outgoing.takes)
        );
        state.let_go(true);
        assert_eq!(holders(&mut state, 2_000), [OTHER]);
    }

    #[test]
    fn a_hold_that_only_the_log_has_is_given_up() {
        let mut state = confirmed(hand(ME));
        assert_eq!(holders(&mut state, 0), []);
        let outgoing = state
            .outgoing(NODE, ME)
            .map(|outgoing| (outgoing.transaction.steps, outgoing.releases));
        assert_eq!(
            outgoing,
            Some((
                vec![Mutation::Detach {
                    node: NODE,
                    player: ME
                }],
                true
            ))
        );
    }
}

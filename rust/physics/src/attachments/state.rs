//! The state machine of one node's attachment.

use std::collections::VecDeque;

use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Guard, Mutation, Transaction},
    time::Micros,
};

use super::hold::{Hold, HoldEvent};
use crate::thresholds::{APPROACH_TIME_MAX, ATTACHMENT_WAIT_MAX, GRAB_STAMP_ERROR, THROW_AGE_MAX};

/// One game's state of what holds a node. All times are session times.
///
/// The methods record events. [`Self::advance`] then changes what is shown, [`Self::outgoing`]
/// returns what has to be proposed, and [`Self::poll`] what has become of this player's hold.
#[derive(Debug, Default)]
pub struct AttachmentState {
    logged: Logged,
    /// When that was committed. The former mover may have streamed the node until then.
    logged_at: Micros,
    /// This player's last request. It counts as granted until it is decided.
    request: Option<Request>,
    /// The attachment that a hit is expected to cause.
    foreseen: Option<Box<Attachment>>,
    hold: Hold,
    events: VecDeque<HoldEvent>,
    shown: Option<Attachment>,
    due: Due,
}

/// The attachment in the log.
#[derive(Debug, Default)]
enum Logged {
    #[default]
    Free,
    Attached(Attachment),
    /// The holder has streamed the node since, which precedes the end in the log.
    Thrown(Attachment),
}

/// When the shown attachment must be updated.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Due {
    #[default]
    Never,
    Now,
    /// When this game shows that time of the player who has made the change.
    At(PlayerId, Micros),
}

#[derive(Debug)]
struct Request {
    wish: Wish,
    /// Whether the ownership is released afterwards.
    releases: bool,
    delivery: Delivery,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Delivery {
    /// The request counts only if this game creates the node in the session.
    Provisional,
    Unsent,
    Sent(ClientSeq),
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

impl Logged {
    const fn attachment(&self) -> Option<&Attachment> {
        match self {
            Self::Free => None,
            Self::Attached(held) | Self::Thrown(held) => Some(held),
        }
    }

    /// The attachment, unless it is known to have ended.
    const fn lasting(&self) -> Option<&Attachment> {
        match self {
            Self::Attached(held) => Some(held),
            Self::Free | Self::Thrown(_) => None,
        }
    }
}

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
        match self.hold {
            _ if !attachment.mount.is_hand() => self.open_hand(),
            Hold::Held { .. } => self.hold = Hold::Held { is_borrowed },
            _ => {
                // The events of an earlier hold would be taken for those of this one.
                self.events.clear();
                self.hold = Hold::Requested { is_borrowed };
            }
        }
        let releases = is_borrowed && !attachment.mount.needs_owner();
        self.ask(Wish::Attach(attachment, beside), releases);
    }

    /// Grants a grab before its answer, because this player owns the node. Returns `true` in place
    /// of [`HoldEvent::Granted`], and `false` if no grab is undecided.
    pub const fn grant(&mut self) -> bool {
        let Hold::Requested { is_borrowed } = self.hold else {
            return false;
        };
        self.hold = Hold::Held { is_borrowed };
        true
    }

    /// Denies a grab without proposing it, because the `owner` would keep the node.
    pub fn deny(&mut self, owner: PlayerId) {
        self.events.push_back(HoldEvent::Denied(owner));
    }

    /// Reports that the node has ended a journey, and waits for its hand.
    pub fn arrived(&mut self) {
        self.events.push_back(HoldEvent::Resumed);
    }

    /// Lets an unsent request count only if this game creates the node, unless it is for a hand.
    pub fn make_provisional(&mut self) {
        if let Some(request) = self.request.as_mut().filter(|request| {
            request.delivery == Delivery::Unsent && self.hold.is_borrowed().is_none()
        }) {
            request.delivery = Delivery::Provisional;
        }
    }

    /// Changes an attachment that this player leads, unless a request is pending. Returns whether
    /// it did.
    pub fn adjust(&mut self, me: PlayerId, change: impl FnOnce(&mut Attachment)) -> bool {
        let own = self.logged.attachment().filter(|held| {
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
        if self.is_in_hand() {
            self.open_hand();
            self.ask(Wish::LetGo, releases);
        }
    }

    /// Takes the node off a holder that is no hand.
    pub fn take_off(&mut self, is_borrowed: bool) {
        self.open_hand();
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
            .filter(|request| !matches!(request.delivery, Delivery::Sent(_)))?;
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
            request.delivery = Delivery::Sent(seq);
        }
    }

    /// Forgets a session, and requests `kept` of the next one. That request is
    /// [provisional](Self::make_provisional) unless it is for a hand.
    pub fn reset(&mut self, kept: Option<Attachment>) {
        let is_borrowed = self.is_borrowed().unwrap_or(true);
        (self.logged, self.logged_at, self.request, self.foreseen) = Default::default();
        if !kept.as_ref().is_some_and(|kept| kept.mount.is_hand()) {
            self.open_hand();
            self.hold = Hold::Free;
        }
        self.due = Due::Now;
        if let Some(kept) = kept {
            self.attach(kept, false, is_borrowed);
            self.make_provisional();
        }
    }

    /// Gives an unsent request the id that this player has in a new session.
    pub fn rename(&mut self, me: PlayerId) {
        if let Some(Request {
            wish: Wish::Attach(wanted, _),
            delivery: Delivery::Provisional | Delivery::Unsent,
            ..
        }) = &mut self.request
            && wanted.mount.player != me
        {
            (wanted.mount.player, self.due) = (me, Due::Now);
        }
    }

    /// Ends the hold for a request of this player. Must precede that request.
    fn open_hand(&mut self) {
        self.hold = match (
            self.hold,
            self.request.as_ref().map(|request| request.delivery),
        ) {
            (Hold::Free | Hold::Letting { .. }, _) => return,
            (Hold::Requested { .. }, Some(Delivery::Sent(grab))) => Hold::Letting { grab },
            _ => Hold::Free,
        };
        self.events.push_back(HoldEvent::Lost);
    }

    fn ask(&mut self, wish: Wish, releases: bool) {
        self.request = Some(Request {
            wish,
            releases,
            delivery: Delivery::Unsent,
        });
        (self.foreseen, self.due) = (None, Due::Now);
    }
}

// The session's events.
impl AttachmentState {
    /// Shows a node without a holder as stuck, until the log or a request gives it a holder. `None`
    /// ends that.
    pub fn foresee(&mut self, attachment: Option<Attachment>) {
        let is_free = self.logged.attachment().is_none() && self.request.is_none();
        let foreseen = attachment.filter(|_| is_free).map(Box::new);
        if foreseen.is_some() || self.foreseen.is_some() {
            (self.foreseen, self.due) = (foreseen, Due::Now);
        }
    }

    /// Shows the present commit at once if the node is in the hand of a `player` whose game has
    /// restarted. The new game's hand would otherwise take the node along.
    pub fn holder_restarted(&mut self, player: PlayerId) {
        if self
            .shown()
            .is_some_and(|held| held.hand_of(player).is_some())
        {
            self.due = Due::Now;
        }
    }

    /// Applies the log's attachment, which was committed at about the time `at`.
    pub fn confirm(&mut self, attachment: Option<Attachment>, at: Micros) {
        let due = match (&attachment, &self.shown) {
            (Some(held), _) => {
                let newest = held.mounts().max_by_key(|mount| mount.since);
                let Mount { player, since, .. } = *newest.unwrap_or(&held.mount);
                Due::At(player, since.min(at))
            }
            (None, _) if matches!(self.logged, Logged::Thrown(_)) => self.due,
            // The commit is later than the release, so the withdrawing hand would drag the body.
            (None, Some(shown)) if shown.mount.is_pulled() && !shown.mount.is_streamed => Due::Now,
            (None, Some(shown)) if shown.mount.is_hand() => Due::At(shown.mount.player, at),
            (None, _) => Due::Now,
        };
        if self.due != Due::Now {
            self.due = due;
        }
        self.foreseen.take_if(|_| attachment.is_some());
        self.logged = attachment.map_or(Logged::Free, Logged::Attached);
        self.logged_at = at;
    }

    /// Records the answer to a proposal, after the changes that it has caused. A rejection has the
    /// other player who owns the node, or [`PlayerId::SERVER`].
    pub fn resolve(&mut self, seq: ClientSeq, answer: Result<(), PlayerId>) {
        let is_last = |request: &mut Request| request.delivery == Delivery::Sent(seq);
        let is_answered = self.request.take_if(is_last).is_some();
        if is_answered {
            self.due = Due::Now;
        }
        self.hold = match (self.hold, answer) {
            (Hold::Requested { is_borrowed }, Ok(())) if is_answered => Hold::Held { is_borrowed },
            (Hold::Requested { .. }, Err(_)) if is_answered => Hold::Free,
            (Hold::Letting { grab }, _) if grab == seq => {
                // The winner's hand must take the node before it returns to its confirmed pose.
                self.due = Due::Now;
                Hold::Free
            }
            _ => return,
        };
        self.events
            .push_back(answer.map_or_else(HoldEvent::Denied, |()| HoldEvent::Granted));
    }

    /// Records a streamed pose that is not relative to a holder, and has arrived at the time `now`.
    /// It dates a throw exactly, and may arrive before the log's entry. Returns `false` if the pose
    /// is obsolete.
    pub fn streamed(&mut self, stamp: Micros, now: Micros) -> bool {
        let Some(held) = self.logged.lasting() else {
            if let Due::At(_, at) = &mut self.due {
                *at = stamp.min(*at);
            }
            return true;
        };
        let mount = &held.mount;
        // Such a body is moved by physics and streamed while it is held.
        let is_dragged = (mount.is_loose() || mount.is_pulled()) && mount.is_streamed;
        let is_thrown = mount.is_hand()
            && !is_dragged
            && stamp > self.logged_at
            && now.since(stamp) < THROW_AGE_MAX
            && held.partner.is_none()
            && stamp.since(mount.since) > GRAB_STAMP_ERROR;
        if !is_thrown {
            return mount.is_streamed;
        }
        (self.due, self.logged) = (Due::At(mount.player, stamp), Logged::Thrown(held.clone()));
        true
    }

    /// Updates the hold and what is shown, and returns whether the latter has changed. `owner` is
    /// the node's in the log. `is_shown` tells whether this game has reached a time of another
    /// player. A caught body that `is_flying` here gets time to reach the hand.
    pub fn advance(
        &mut self,
        me: PlayerId,
        owner: PlayerId,
        is_flying: bool,
        is_shown: impl Fn(PlayerId, Micros) -> bool,
    ) -> bool {
        if self.request.is_none() {
            self.follow_log(me, owner);
        }
        // Only hands are shown late.
        let is_timed = self.shown().is_some_and(|held| held.mount.needs_owner())
            || (self.logged.attachment()).is_some_and(|held| held.mount.is_hand());
        let wait = if is_flying {
            APPROACH_TIME_MAX
        } else {
            Micros::ZERO
        };
        let is_due = match self.due {
            Due::Never => false,
            Due::Now => true,
            Due::At(player, at) => {
                !is_timed
                    || [me, PlayerId::SERVER].contains(&player)
                    || is_shown(player, at + wait)
                    || !is_shown(player, (at + wait).since(ATTACHMENT_WAIT_MAX))
            }
        };
        if !is_due {
            return false;
        }
        let expected = self.expected(me);
        let has_changed = expected != self.shown;
        (self.shown, self.due) = (expected, Due::Never);
        has_changed
    }

    /// Takes the next event of this player's hold.
    pub fn poll(&mut self) -> Option<HoldEvent> {
        self.events.pop_front()
    }

    /// Ends a hold that only this game has, or only the log.
    fn follow_log(&mut self, me: PlayerId, owner: PlayerId) {
        match (self.is_in_hand(), self.logged_hand(me).is_some()) {
            (true, false) => {
                let has_rival = ![me, PlayerId::SERVER].contains(&owner);
                self.events.push_back(if has_rival {
                    HoldEvent::Denied(owner)
                } else {
                    HoldEvent::Lost
                });
                (self.hold, self.due) = (Hold::Free, Due::Now);
            }
            // The game has restarted, or the log has refused the node's next holder.
            (false, true) => self.ask(Wish::LetGo, true),
            _ => {}
        }
    }

    fn expected(&self, me: PlayerId) -> Option<Attachment> {
        let confirmed = self.logged.lasting();
        match self.request.as_ref().map(|request| &request.wish) {
            Some(Wish::Attach(wanted, beside)) => Some(wanted.applied_to(confirmed, *beside)),
            Some(Wish::Adjust(wanted)) => Some(wanted.applied_to(confirmed, PlayerId::SERVER)),
            // An earlier request of this player may still have to take the node from its socket.
            Some(Wish::LetGo | Wish::TakeOff) => {
                confirmed?.without(me).filter(|left| left.mount.is_hand())
            }
            None => confirmed.or(self.foreseen()).cloned(),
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

    /// The attachment that is [foreseen](Self::foresee).
    #[must_use]
    pub fn foreseen(&self) -> Option<&Attachment> {
        self.foreseen.as_deref()
    }

    /// The confirmed or foreseen attachment of a node that is still shown without one.
    #[must_use]
    pub fn upcoming(&self) -> Option<&Attachment> {
        self.logged
            .lasting()
            .or(self.foreseen())
            .filter(|_| self.shown.is_none() && self.request.is_none())
    }

    /// The mount by which the log has the node in a player's hand.
    #[must_use]
    pub fn logged_hand(&self, player: PlayerId) -> Option<&Mount> {
        self.logged.attachment()?.hand_of(player)
    }

    /// Whether this player's hand has the node, by a granted or an undecided grab.
    #[must_use]
    pub const fn is_in_hand(&self) -> bool {
        self.hold.is_borrowed().is_some()
    }

    /// Whether the ownership ends with this player's hold, or `None` without a hold.
    #[must_use]
    pub const fn is_borrowed(&self) -> Option<bool> {
        self.hold.is_borrowed()
    }

    /// Whether this player's request is [provisional](Self::make_provisional).
    #[must_use]
    pub fn is_provisional(&self) -> bool {
        (self.request.as_ref()).is_some_and(|request| request.delivery == Delivery::Provisional)
    }

    /// Whether [`Self::poll`] has a result.
    #[must_use]
    pub fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    /// Whether a request of this player is undecided.
    #[must_use]
    pub const fn is_pending(&self) -> bool {
        self.request.is_some()
    }

    /// Whether the node is still shown with a holder that it is known to have left.
    #[must_use]
    pub const fn is_ending(&self) -> bool {
        self.shown.is_some()
            && self.request.is_none()
            && self.logged.lasting().is_none()
            && self.foreseen.is_none()
    }

    /// Whether a change is waiting to be shown.
    pub const fn is_due(&self) -> bool {
        !matches!(self.due, Due::Never)
    }

    /// Whether only a further event can change what is shown.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        !(self.is_pending() || self.is_due() || self.has_events() || self.foreseen.is_some())
    }

    /// Whether the state can be forgotten.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        matches!((&self.logged, self.hold), (Logged::Free, Hold::Free))
            && self.request.is_none()
            && self.foreseen.is_none()
            && self.shown.is_none()
            && self.events.is_empty()
    }
}

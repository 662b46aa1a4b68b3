//! The channel between the game's main thread and the network thread.
//!
//! Neither thread blocks. Commands and events pass through ring buffers, and the sender queues any
//! overflow in order.

use std::{
    collections::VecDeque,
    fmt,
    sync::{Arc, OnceLock},
};

use rtrb::{Consumer, Producer, PushError, RingBuffer};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    identity::SignedToken,
    link::{Event, Logic, Output},
    mutation::Transaction,
    player_report::{ReportOutcome, ReportReason},
    presence::AwayReport,
    time::Micros,
    value::Value,
    view::Observers,
    voice::VoiceSettings,
};

use crate::{
    command::SessionCommand,
    event::{CommitEnd, SessionEvent},
    event_queue::memory_bytes,
    feed::TrackerFeed,
    held_commands::{HeldCommands, Span},
    late_reporter::FormerSession,
    limits::{COMMAND_RING, EVENT_RETRY, EVENT_RING, EVENT_RING_MEMORY_MAX},
    messages::{OutgoingMessage, ReceivedMessage},
    session::Session,
    teleport::TeleportMark,
    voice::{VoicePort, voice_channel},
};

/// Splits a session into a game end and a network end. [`SessionChannel::flush`] calls `wake`,
/// which must make the driver deliver [`Event::Woken`] to the [`NetworkSession`] promptly.
pub fn session_channel(
    session: Session,
    wake: impl Fn() + Send + Sync + 'static,
) -> (SessionChannel, NetworkSession) {
    let (channel, commands, events, messages) = ring_buffers(session.seen(), wake);
    let network = NetworkSession {
        session,
        commands,
        events,
        messages,
        former: channel.former.clone(),
        now: Micros::ZERO,
    };
    (channel, network)
}

/// Returns the game's end of a channel, and the other ends of its commands, events and messages.
pub(crate) fn ring_buffers(
    seen: HlcTimestamp,
    wake: impl Fn() + Send + Sync + 'static,
) -> (
    SessionChannel,
    Consumer<SessionCommand>,
    BoundedRing<SessionEvent>,
    MessageRing,
) {
    let (commands_in, commands) = RingBuffer::new(COMMAND_RING);
    let (events, events_out) = RingBuffer::new(EVENT_RING);
    let (messages, messages_out) = RingBuffer::new(EVENT_RING);
    let channel = SessionChannel {
        messages: messages_out,
        player_changes: 0,
        commands: commands_in,
        queued: VecDeque::new(),
        operations: HeldCommands::default(),
        events: events_out,
        held: VecDeque::new(),
        offered: 0,
        commit: VecDeque::with_capacity(EVENT_RING),
        is_commit_open: false,
        last_seq: ClientSeq(0),
        seen,
        unflushed: false,
        is_inspecting: false,
        former: Arc::default(),
        wake: Arc::new(wake),
    };
    let (events, messages) = (BoundedRing::new(events), BoundedRing::new(messages));
    (channel, commands, events, messages)
}

/// The game's end of the channel. It never blocks. Dropping it leaves the session.
pub struct SessionChannel {
    commands: Producer<SessionCommand>,
    /// Commands that did not fit into the ring buffer, and all later commands, in order.
    queued: VecDeque<SessionCommand>,
    operations: HeldCommands,
    events: Consumer<SessionEvent>,
    /// The events that [`Self::read_ahead`] has left. They precede those in the ring buffer.
    held: VecDeque<SessionEvent>,
    /// How many of them it has offered. The others belong to an incomplete commit.
    offered: usize,
    /// Each message with the number of events about players that precede it.
    messages: Consumer<(u64, ReceivedMessage)>,
    /// The number of such events that were returned.
    player_changes: u64,
    /// The remaining events of the commit that is being returned.
    commit: VecDeque<SessionEvent>,
    /// Whether the end of the commit has not arrived yet.
    is_commit_open: bool,
    last_seq: ClientSeq,
    seen: HlcTimestamp,
    unflushed: bool,
    is_inspecting: bool,
    former: Arc<OnceLock<FormerSession>>,
    wake: Arc<dyn Fn() + Send + Sync>,
}

impl SessionChannel {
    /// Proposes a transaction, and returns the sequence number that identifies its outcome event.
    pub fn propose(&mut self, transaction: impl Into<Transaction>) -> ClientSeq {
        self.propose_in(None, transaction.into())
    }

    /// Like [`Self::propose`], but if operations are held back, the proposal is sent at the end of
    /// `span`. Its outcome may then precede those of lower sequence numbers.
    pub fn propose_in(&mut self, span: Option<Span>, transaction: Transaction) -> ClientSeq {
        let seq = self.last_seq.next();
        self.last_seq = seq;
        let transaction = Box::new(transaction);
        self.push_in(span, SessionCommand::Propose { seq, transaction });
        seq
    }

    /// Holds back all further commands except messages until [`Self::release`], and returns the
    /// span to which they belong.
    pub fn begin_operation(&mut self) -> Span {
        self.operations.begin_span()
    }

    /// The span of the last operation, if commands are held back.
    #[must_use]
    pub const fn span(&self) -> Option<Span> {
        self.operations.current()
    }

    /// Passes on the commands that were held back.
    pub fn release(&mut self) {
        self.queued.extend(self.operations.release());
        self.refill();
    }

    /// Sets the live value of a property that this player owns, as of local time `at`.
    pub fn set_live(&mut self, node: NodeId, property: PropertyId, at: Micros, value: Value) {
        self.set_live_marked(node, property, at, TeleportMark::default(), value);
    }

    /// Like [`set_live`](Self::set_live), for a node that may have been teleported. Receivers do
    /// not interpolate toward the first value with a new `mark`.
    pub fn set_live_marked(
        &mut self,
        node: NodeId,
        property: PropertyId,
        at: Micros,
        mark: TeleportMark,
        value: Value,
    ) {
        self.push(SessionCommand::SetLive {
            node,
            property,
            at,
            mark,
            value,
        });
    }

    /// Reports the global position of a streamed node, in meters.
    pub fn set_position(&mut self, node: NodeId, position: [f32; 3]) {
        self.push(SessionCommand::SetPosition { node, position });
    }

    /// Reports from where this player looks. The network thread limits the rate of reports.
    pub fn observe(&mut self, observers: Observers) {
        self.push(SessionCommand::Observe(observers));
    }

    /// Stops sending live values of a node.
    pub fn forget_live(&mut self, node: NodeId) {
        self.push(SessionCommand::ForgetLive { node });
    }

    /// Sends the samples of a tracked controller for a node. Their times are local.
    pub fn attach_tracker(&mut self, node: NodeId, feed: TrackerFeed) {
        self.push(SessionCommand::AttachTracker { node, feed });
    }

    /// Lets the next [`Self::flush`] send the samples of this frame. Call it if a tracker is
    /// sampled once per frame, so that its samples do not wait for a timer.
    pub const fn sampled(&mut self) {
        self.unflushed = true;
    }

    /// Stops sending samples for a node.
    pub fn detach_tracker(&mut self, node: NodeId) {
        self.push(SessionCommand::DetachTracker { node });
    }

    /// Subscribes to or unsubscribes from a node's live data.
    pub fn set_interest(&mut self, node: NodeId, wanted: bool) {
        self.push(SessionCommand::Interest { node, wanted });
    }

    /// Sends a message to other players. It leaves with the next [`flush`](Self::flush) or
    /// [`send_now`](Self::send_now).
    pub fn send_message(&mut self, message: OutgoingMessage) {
        self.pass_on(SessionCommand::Send(message));
    }

    /// Wakes the network thread without ending the frame.
    pub fn send_now(&self) {
        (self.wake)();
    }

    /// Returns the next message from another player. A message is withheld until
    /// [`next_event`](Self::next_event) has returned the joins, returns and changes of host that
    /// preceded it, but not for any other event. Its sender may have left since.
    pub fn next_message(&mut self) -> Option<ReceivedMessage> {
        let (player_changes, _) = self.messages.peek().ok()?;
        if *player_changes > self.player_changes {
            return None;
        }
        self.messages.pop().ok().map(|(_, message)| message)
    }

    /// Returns a port for an audio thread, which replaces any earlier one.
    pub fn open_voice(&mut self) -> VoicePort {
        let (port, feed) = voice_channel(Arc::clone(&self.wake));
        self.push(SessionCommand::AttachVoice(feed));
        port
    }

    /// Sets whom the player hears. Until the first call, the player neither hears nor is heard.
    /// Settings that are not [valid](VoiceSettings::is_valid) are ignored.
    pub fn set_voice_settings(&mut self, settings: VoiceSettings) {
        self.push(SessionCommand::SetVoice(Box::new(settings)));
    }

    /// Reports whether the player is away from the game. An away player hands over the host role.
    pub fn set_away(&mut self, report: AwayReport) {
        self.push(SessionCommand::SetAway(report));
    }

    /// See [`SessionCommand::SetSuspended`].
    pub fn set_suspended(&mut self, is_suspended: bool) {
        self.push(SessionCommand::SetSuspended(is_suspended));
    }

    /// [Reports a player](SessionCommand::ReportPlayer), and returns the channel of the outcome.
    pub fn report_player(
        &mut self,
        player: PlayerId,
        reason: &str,
    ) -> std::sync::mpsc::Receiver<ReportOutcome> {
        let (answer, outcome) = std::sync::mpsc::channel();
        let reason = Box::new(ReportReason::new(reason));
        self.push(SessionCommand::ReportPlayer {
            player,
            reason,
            answer,
        });
        outcome
    }

    /// The result of [`Session::former`], which is known before [`SessionEvent::Ended`] arrives.
    #[must_use]
    pub fn former_session(&self) -> Option<&FormerSession> {
        self.former.get()
    }

    /// Starts or stops the [reports for a debugger](SessionEvent::Inspection). Does nothing if that
    /// is no change.
    pub fn set_inspecting(&mut self, is_inspecting: bool) {
        if std::mem::replace(&mut self.is_inspecting, is_inspecting) != is_inspecting {
            self.push(SessionCommand::Inspect(is_inspecting));
        }
    }

    /// Replaces the player's token, for later connections and later transactions between rooms.
    pub fn set_token(&mut self, token: SignedToken) {
        self.push(SessionCommand::SetToken(token));
    }

    /// Like [`Session::seen`], for the events that were returned so far.
    #[must_use]
    pub const fn seen(&self) -> HlcTimestamp {
        self.seen
    }

    /// Requests a [copy of the world](SessionCommand::CopyWorld).
    pub fn copy_world(&mut self, receiver: std::sync::mpsc::Sender<synced_world::World>) {
        self.push(SessionCommand::CopyWorld(receiver));
    }

    /// Leaves the session permanently. [`SessionEvent::Ended`] follows.
    pub fn leave(&mut self) {
        self.push(SessionCommand::Leave);
    }

    /// Passes all commands so far to the network thread and wakes it once.
    pub fn flush(&mut self) {
        self.release();
        self.end_frame();
    }

    /// Like [`Self::flush`], but leaves the operations that are held back.
    pub fn end_frame(&mut self) {
        self.refill();
        if self.unflushed {
            self.pass_on(SessionCommand::EndFrame);
            self.unflushed = false;
            (self.wake)();
        }
    }

    /// Returns the next event. A commit's events are withheld until all of them have arrived, so
    /// the game never has to wait in the middle of a commit.
    pub fn next_event(&mut self) -> Option<SessionEvent> {
        let event = self.pop_event()?;
        self.player_changes += u64::from(event.changes_players());
        Some(event)
    }

    /// Offers each new event to `take` ahead of its turn, in whole commits. The events that `take`
    /// returns stay queued for [`next_event`](Self::next_event), in their order.
    pub fn read_ahead(&mut self, mut take: impl FnMut(SessionEvent) -> Option<SessionEvent>) {
        for event in self
            .events
            .read_chunk(self.events.slots())
            .into_iter()
            .flatten()
        {
            let is_complete = !event.is_part_of_commit();
            self.held.push_back(event);
            if is_complete {
                let new = self.held.split_off(self.offered);
                self.held.extend(new.into_iter().filter_map(&mut take));
                self.offered = self.held.len();
            }
        }
    }

    #[inline(always)]
    fn pop_arrived(&mut self) -> Option<SessionEvent> {
        if self.held.is_empty() {
            self.events.pop().ok()
        } else {
            self.pop_held()
        }
    }

    #[cold]
    fn pop_held(&mut self) -> Option<SessionEvent> {
        let event = self.held.pop_front()?;
        self.offered = self.offered.saturating_sub(1);
        if self.held.is_empty() {
            self.held.shrink_to_fit();
        }
        Some(event)
    }

    fn pop_event(&mut self) -> Option<SessionEvent> {
        if self.commit.is_empty() {
            // Only a whole world needs more.
            self.commit.shrink_to(4 * EVENT_RING);
            let event = self.pop_arrived()?;
            if !event.is_part_of_commit() {
                self.see(&event);
                return Some(event);
            }
            self.begin_commit(event);
        }
        while self.is_commit_open {
            let event = self.pop_arrived()?;
            let has_ended = matches!(event, SessionEvent::Ended(_));
            if has_ended {
                // The rest of the commit will never come, and must not hold back the end.
                self.commit.clear();
            }
            self.is_commit_open = !has_ended && !matches!(event, SessionEvent::CommitEnd(_));
            self.see(&event);
            self.commit.push_back(event);
        }
        self.commit.pop_front()
    }

    /// Shows `visit` up to `count` of the next events, without removing them. They may belong to a
    /// commit that has not arrived completely.
    pub fn peek(&mut self, count: usize, visit: impl FnMut(&SessionEvent)) {
        if let Ok(chunk) = self.events.read_chunk(self.events.slots()) {
            let (first, second) = chunk.as_slices();
            self.commit
                .iter()
                .chain(&self.held)
                .chain(first)
                .chain(second)
                .take(count)
                .for_each(visit);
        }
    }

    fn see(&mut self, event: &SessionEvent) {
        if let SessionEvent::CommitEnd(CommitEnd { hlc, .. }) | SessionEvent::Decided { hlc, .. } =
            *event
        {
            self.seen = self.seen.max(hlc);
        }
    }

    /// Whether the last returned event belongs to a commit that has further events.
    #[must_use]
    pub fn is_within_commit(&self) -> bool {
        !self.is_commit_open && !self.commit.is_empty()
    }

    /// Whether the last event that was returned is part of a commit of this player's proposal.
    #[must_use]
    pub fn is_within_own_commit(&self) -> bool {
        matches!(self.commit.back(), Some(SessionEvent::CommitEnd(end)) if end.own.is_some())
    }

    /// Returns how many events are left of a commit that removes a player or ends a round. Unlike
    /// other commits, it can have an event for every node in the world. Returns 0 for all others.
    #[must_use]
    pub fn left_of_removal(&self) -> usize {
        use SessionEvent::{LevelChanged, PlayerLeft, SimulatorChanged, WhereaboutsChanged};
        let mut backward = self.commit.iter().rev().skip(1);
        let last = backward.find(|event| !matches!(event, SimulatorChanged { .. }));
        match last.filter(|_| !self.is_commit_open) {
            Some(PlayerLeft(_) | LevelChanged(..) | WhereaboutsChanged(..)) => self.commit.len(),
            _ => 0,
        }
    }

    /// Whether the network end was dropped, so that no more events will be added.
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        self.events.is_abandoned()
    }

    /// Whether events are queued, including those of an incomplete commit.
    #[must_use]
    pub fn has_events(&self) -> bool {
        !self.commit.is_empty() || !self.held.is_empty() || !self.events.is_empty()
    }

    fn begin_commit(&mut self, first: SessionEvent) {
        // Clearing makes every commit start at the same memory location.
        self.commit.clear();
        self.commit.push_back(first);
        self.is_commit_open = true;
    }

    fn push(&mut self, command: SessionCommand) {
        self.push_in(None, command);
    }

    fn push_in(&mut self, span: Option<Span>, command: SessionCommand) {
        if let Some(command) = self.operations.hold(span, command) {
            self.pass_on(command);
        }
    }

    fn pass_on(&mut self, command: SessionCommand) {
        self.queued.push_back(command);
        self.refill();
    }

    fn refill(&mut self) {
        if self.commands.is_abandoned() {
            self.queued.clear();
        }
        while let Some(command) = self.queued.pop_front() {
            if let Err(PushError::Full(command)) = self.commands.push(command) {
                self.queued.push_front(command);
                return;
            }
            self.unflushed = true;
        }
    }
}

impl fmt::Debug for SessionChannel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SessionChannel")
            .field("queued", &self.queued.len())
            .field("last_seq", &self.last_seq)
            .finish_non_exhaustive()
    }
}

/// The network end of the channel. It wraps a session, feeds it the game's commands and forwards
/// its events.
#[derive(Debug)]
pub struct NetworkSession {
    session: Session,
    commands: Consumer<SessionCommand>,
    events: BoundedRing<SessionEvent>,
    messages: MessageRing,
    former: Arc<OnceLock<FormerSession>>,
    now: Micros,
}

type MessageRing = BoundedRing<(u64, ReceivedMessage)>;

/// The sending end of a ring buffer to the game, with a limit on the memory of its items.
#[derive(Debug)]
pub(crate) struct BoundedRing<T> {
    ring: Producer<T>,
    /// The memory cost of each item that may be unread, and their sum.
    each: VecDeque<usize>,
    total: usize,
    /// An item that did not fit.
    overflow: Option<T>,
}

impl<T> BoundedRing<T> {
    fn new(ring: Producer<T>) -> Self {
        Self {
            ring,
            each: VecDeque::with_capacity(EVENT_RING),
            total: 0,
            overflow: None,
        }
    }

    /// Whether an item waits for room in the ring buffer.
    pub(crate) const fn has_overflow(&self) -> bool {
        self.overflow.is_some()
    }

    /// Pushes the items from `next` until it has no more or the ring buffer is full.
    pub(crate) fn fill(
        &mut self,
        mut next: impl FnMut() -> Option<T>,
        memory_bytes: impl Fn(&T) -> usize,
    ) {
        while let Some(item) = self.overflow.take().or_else(&mut next) {
            let pushed = if self.reserve(memory_bytes(&item)) {
                self.ring.push(item)
            } else {
                Err(PushError::Full(item))
            };
            if let Err(PushError::Full(item)) = pushed {
                self.overflow = Some(item);
                return;
            }
        }
    }

    /// Reserves memory for the next item. Returns `false` if the ring buffer is full.
    fn reserve(&mut self, bytes: usize) -> bool {
        if !self.has_room(bytes) {
            let unread = EVENT_RING - self.ring.slots();
            let read = self.each.len().saturating_sub(unread);
            self.total -= self.each.drain(..read).sum::<usize>();
        }
        let has_room = self.has_room(bytes);
        if has_room {
            self.each.push_back(bytes);
            self.total += bytes;
        }
        has_room
    }

    fn has_room(&self, bytes: usize) -> bool {
        let fits = self.each.len() < EVENT_RING && self.total + bytes <= EVENT_RING_MEMORY_MAX;
        fits || self.each.is_empty()
    }
}

impl NetworkSession {
    /// The wrapped session.
    #[must_use]
    pub const fn session(&self) -> &Session {
        &self.session
    }

    fn apply_commands(&mut self, now: Micros) {
        let is_last = self.commands.is_abandoned();
        while let Ok(command) = self.commands.pop() {
            self.session.command(now, command);
        }
        if is_last {
            self.session.command(now, SessionCommand::Leave);
        }
    }

    fn push_events(&mut self) {
        let (player_changes, session) = (self.session.player_changes(), &mut self.session);
        let next = || Some((player_changes, session.poll_message()?));
        self.messages
            .fill(next, |(_, message)| message.memory_bytes());
        self.events.fill(|| session.poll_event(), memory_bytes);
    }
}

impl Logic for NetworkSession {
    fn handle(&mut self, now: Micros, event: Event) {
        self.now = self.now.max(now);
        self.apply_commands(now);
        self.session.handle(now, event);
        if let Some(former) = self.session.former() {
            self.former.get_or_init(|| former);
        }
        self.push_events();
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.session.poll_output()
    }

    /// Events that did not fit into the ring buffer are retried soon, because the game does not
    /// signal when it has made room.
    fn poll_deadline(&self) -> Option<Micros> {
        let has_overflow = self.events.has_overflow() || self.messages.has_overflow();
        let retry = has_overflow.then(|| self.now + EVENT_RETRY);
        self.session.poll_deadline().into_iter().chain(retry).min()
    }

    /// The driver keeps running until the last event is in the ring buffer, unless the game's end
    /// was dropped.
    fn is_finished(&self) -> bool {
        self.session.is_finished()
            && (self.events.overflow.is_none() || self.events.ring.is_abandoned())
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use synced_protocol::{
        hlc::HlcTimestamp,
        id::{LogIndex, PlayerId},
        message::{Game, JoinKey},
    };

    use super::*;
    use crate::{config::SessionConfig, event::CommitEnd};

    #[test]
    fn the_events_of_a_commit_are_withheld_until_the_commit_is_complete() {
        let game = Game {
            name: "cups".into(),
            version: "1".into(),
        };
        let session = Session::new(SessionConfig::new(game, "ann"), JoinKey([1; 16]), 1);
        let (mut channel, mut network) = session_channel(session, || {});
        let mut send = |event| network.events.ring.push(event).unwrap();
        send(SessionEvent::Welcomed(PlayerId(1)));
        send(SessionEvent::PlayerLeft(PlayerId(2)));
        assert_matches!(channel.next_event(), Some(SessionEvent::Welcomed(_)));
        assert!(channel.next_event().is_none());
        send(SessionEvent::Clock(Default::default()));
        assert!(channel.next_event().is_none());
        send(SessionEvent::CommitEnd(CommitEnd {
            log_index: LogIndex(1),
            hlc: HlcTimestamp::ZERO,
            own: None,
            received_at: Micros::ZERO,
        }));
        let rest: Vec<_> = std::iter::from_fn(|| channel.next_event()).collect();
        assert_matches!(
            *rest,
            [
                SessionEvent::PlayerLeft(_),
                SessionEvent::Clock(_),
                SessionEvent::CommitEnd(_)
            ]
        );
    }
}

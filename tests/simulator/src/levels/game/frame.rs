//! Applies the session's events, and runs a frame in the extension's order.

use synced_client::event::{Joined, SessionEvent};
use synced_protocol::{
    id::{ClientSeq, NodeId},
    limits::MAX_TREE_DEPTH,
    mutation::ParentRef,
    time::Micros,
};
use synced_scene::{Answer, LifeEvent, LinkStatus, OptimisticChange, levels};

use super::TreeGame;
use crate::{bug::InjectedBug, checker::Invariant, levels::places::LEVELS};

const FRAME: Micros = Micros::from_millis(16);
/// The time that a frame has for large scenes.
const BUDGET: Micros = Micros::from_millis(2);
/// A removal with up to this many events is not spread over frames. The extension allows more.
const REMOVED_AT_ONCE: usize = 4;

impl TreeGame {
    /// Keeps an event for the next frame.
    pub fn receive(&mut self, event: SessionEvent) {
        self.inbox.push_back(event);
    }

    /// The local time of the next frame.
    #[must_use]
    pub const fn next_frame(&self) -> Micros {
        self.next_frame
    }

    /// Runs a frame if one is due, or else the last ones if the session `has_ended`.
    pub fn run_frames(&mut self, now: Micros, has_ended: bool) {
        if now >= self.next_frame {
            self.frame(now);
        }
        while has_ended && !self.inbox.is_empty() {
            self.frame(self.next_frame);
        }
    }

    fn frame(&mut self, now: Micros) {
        let _span = tracing::trace_span!("frame", player = self.link.me.0, at = now.0).entered();
        (self.now, self.next_frame) = (self.now.max(now), now + FRAME);
        self.run(LifeEvent::Tick);
        while let Some(event) = self.inbox.pop_front() {
            let may_pause = self.may_pause_after(&event);
            self.apply(event);
            if may_pause && self.random.chance(0.05) {
                break;
            }
        }
        self.run_scripts();
        std::mem::take(&mut self.searches)
            .into_iter()
            .for_each(|id| self.search(id));
        if let Some(file) = self.levels.take_order() {
            self.order = LEVELS.into_iter().find(|name| *name == file);
        }
        // Each game takes its own time to load a level.
        if let Some(name) = self.order.filter(|_| self.random.chance(0.2)) {
            self.load(name, false);
        }
        self.run(LifeEvent::DeparturesDue { only_final: false });
        levels::report(self);
        self.update_hands();
        self.end_frame();
        self.check_frame();
    }

    /// Restores, binds and frees the nodes that are due.
    pub(crate) fn end_frame(&mut self) {
        self.run(LifeEvent::ReturnsDue {
            all: self.link.status == LinkStatus::Idle,
        });
        self.run(LifeEvent::Frame {
            deadline: self.now + BUDGET,
            is_between_commits: !self.is_within_commit,
            announces: self.link.is_joined(),
        });
        self.free_queued();
    }

    fn may_pause_after(&self, event: &SessionEvent) -> bool {
        use SessionEvent::{CommitEnd, Despawned, Detached, OwnerChanged, Reshaped, SceneEnded};
        let is_removal = matches!(
            event,
            Despawned { .. }
                | Detached { .. }
                | OwnerChanged { .. }
                | Reshaped(_)
                | SceneEnded { .. }
        );
        matches!(event, CommitEnd(_)) || is_removal && self.left_of_removal() > REMOVED_AT_ONCE
    }

    /// Like [`synced_client::SessionChannel::left_of_removal`].
    fn left_of_removal(&self) -> usize {
        use SessionEvent::{LevelChanged, PlayerLeft, WhereaboutsChanged};
        let rest = self
            .inbox
            .iter()
            .take_while(|event| event.is_part_of_commit());
        match rest.enumerate().last() {
            Some((index, PlayerLeft(_) | LevelChanged(..) | WhereaboutsChanged(..))) => index + 1,
            _ => 0,
        }
    }

    /// Applies an event at once.
    pub(crate) fn apply(&mut self, event: SessionEvent) {
        self.is_within_commit = event.is_part_of_commit();
        match event {
            SessionEvent::Welcomed(player) => self.link.me = player,
            SessionEvent::Joined(joined) => self.joined(&joined),
            SessionEvent::Reconnecting { .. } if self.link.is_joined() => {
                self.link.status = LinkStatus::Reconnecting;
            }
            SessionEvent::Ended(_) => self.end_session(),
            SessionEvent::PlayerJoined(player) | SessionEvent::PlayerReturned(player) => {
                self.link.is_hosting |= player.hosts && player.player == self.link.me;
                self.roster.add_player(player);
            }
            SessionEvent::PresenceChanged(player, to) => _ = self.roster.set_presence(player, to),
            SessionEvent::HostChanged(host) => _ = self.roster.set_host(host),
            SessionEvent::PlayerLeft(player) => {
                self.run(LifeEvent::RemovalFinished);
                self.roster.remove_player(self.now, player);
            }
            SessionEvent::WhereaboutsChanged(player, to) => {
                self.run(LifeEvent::RemovalFinished);
                self.levels
                    .moved(&to, &to, self.link.is_mine(player), self.now);
                self.roster.set_whereabouts(player, to);
                levels::follow_host(self, self.link.status == LinkStatus::Connecting);
            }
            SessionEvent::LevelChanged(level, entry) => {
                tracing::trace!(?level, ?entry);
                self.run(LifeEvent::RemovalFinished);
                self.levels.changed(level, entry);
                self.run(LifeEvent::LevelChanged);
            }
            SessionEvent::CommitEnd(end) => {
                end.own
                    .into_iter()
                    .for_each(|seq| self.answer(seq, Answer::Confirmed));
            }
            SessionEvent::Rejected { seq, reason } => self.answer(seq, Answer::Rejected(reason)),
            SessionEvent::OutcomeUnknown { seq } => self.answer(seq, Answer::Unknown),
            event => self.apply_to_nodes(event),
        }
        self.confirm_holders();
    }

    fn apply_to_nodes(&mut self, event: SessionEvent) {
        match event {
            SessionEvent::Spawned(node) => self.run(LifeEvent::Spawned(node)),
            SessionEvent::Reshaped(node) => self.run(LifeEvent::Reshaped(node)),
            SessionEvent::Despawned { node: id } => {
                self.run(LifeEvent::Despawned {
                    id,
                    more_follow: self.left_of_removal() > 0,
                });
            }
            SessionEvent::Left { node } => self.run(LifeEvent::LeftView(node)),
            SessionEvent::SceneEnded { nodes } => self.run(LifeEvent::SceneEnded(&nodes)),
            SessionEvent::Reparented { node, parent } => {
                // The extension limits the moves per frame.
                let is_now = self.random.chance(0.9);
                self.reparented(node, *parent, is_now);
            }
            SessionEvent::Detached { node, parent } => self.reparented(node, *parent, true),
            SessionEvent::RoundChanged(node, round) => self.replicated.confirm(node, round),
            SessionEvent::OwnerChanged { node, to, .. } => self.replicated.set_owner(node, to),
            SessionEvent::AttachmentChanged(node, held) => {
                self.replicated.set_attachment(node, held)
            }
            _ => {}
        }
    }

    fn reparented(&mut self, id: NodeId, parent: ParentRef, is_now: bool) {
        self.run(LifeEvent::Reparented { id, parent, is_now });
    }

    fn joined(&mut self, joined: &Joined) {
        (self.link.me, self.link.status) = (joined.player, LinkStatus::Up);
        self.last_spawned = self.last_spawned.max(joined.last_spawn_counter);
        levels::follow_host(self, !joined.resumed);
        self.run(LifeEvent::Joined {
            deadline: self.now + BUDGET,
        });
    }

    fn answer(&mut self, seq: ClientSeq, answer: Answer) {
        tracing::trace!(seq = seq.0, ?answer);
        let is_rejected = matches!(answer, Answer::Rejected(_));
        if !(is_rejected && self.has_bug(InjectedBug::UnheardRefusal)) {
            self.answer_holds(seq, answer);
        }
        for change in self.proposals.resolve(seq).unwrap_or_default().changes {
            match change {
                OptimisticChange::EndRound(level, _) if is_rejected => {
                    self.levels.end_refused(level)
                }
                OptimisticChange::FreedBelow(_) if self.has_bug(InjectedBug::LostChild) => continue,
                // A move that is refused would be repeated in every frame.
                OptimisticChange::Step(node) if is_rejected => {
                    self.things
                        .entry(node)
                        .and_modify(|state| state.let_go(true));
                }
                _ => {}
            }
            self.run(LifeEvent::Answered(&change, answer));
        }
    }

    fn end_session(&mut self) {
        let spawned = self.instances.iter().filter(|(id, _)| !id.is_derived());
        Vec::from_iter(spawned.map(|(_, root)| *root))
            .into_iter()
            .for_each(|root| self.queue_free(root));
        (self.link, self.replicated, self.proposals, self.levels) = Default::default();
        (
            self.bound,
            self.things,
            self.hands,
            self.order,
            self.actions,
            self.reactions,
        ) = Default::default();
        self.run(LifeEvent::SessionEnded);
        self.free_queued();
        // Freeing an instance parks the travelers below it, which the next frame frees.
        for _ in 0..MAX_TREE_DEPTH {
            self.end_frame();
        }
        if let Some(what) = self.leftover() {
            self.fail(Invariant::NoLeftovers, what);
        }
    }
}

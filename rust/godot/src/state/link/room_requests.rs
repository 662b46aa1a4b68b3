//! The requests for rooms, and the reports, that scripts are awaiting.

use std::sync::mpsc::{Receiver, TryRecvError};

use godot::prelude::*;
use synced_client::{LateReporter, RoomBrowser, event::EndReason};
use synced_protocol::{link::CloseReason, player_report::ReportOutcome, room::RoomInfo};
use synced_transport::DriverHandle;

use super::{
    invitation::Invitation,
    room_change::{ChangeStage, RoomChange},
};
use crate::engine::error_log;

const SIGNAL: &str = "answered";
/// The maximum number of lists that are being fetched at once. Each takes a thread.
const LISTS_MAX: usize = 8;
/// The same for reports after the end of their session.
const LATE_REPORTS_MAX: usize = 8;

/// The source of the signal that one request returns, so that a script never receives the answer to
/// another request.
#[derive(Debug, Clone, GodotConvert)]
#[godot(transparent)]
pub(crate) struct RoomAnswer(Gd<RefCounted>);

impl RoomAnswer {
    pub(crate) fn new() -> Self {
        let mut source = RefCounted::new_gd();
        source.add_user_signal(SIGNAL);
        Self(source)
    }

    pub(crate) fn signal(&self) -> Signal {
        Signal::from_object_signal(&self.0, SIGNAL)
    }

    pub(crate) fn is_awaited(&self) -> bool {
        error_log::is_handled(&self.0, SIGNAL)
    }

    /// Resumes the awaiting scripts, so the session's state must not be borrowed.
    pub(crate) fn give(mut self, result: Variant) {
        self.0.emit_signal(SIGNAL, &[result]);
    }
}

/// An invitation with the options of its connection.
#[derive(Debug)]
pub(crate) struct AcceptedInvitation {
    pub invitation: Invitation,
    pub options: VarDictionary,
    /// Whether it leads elsewhere than to the game's own server.
    pub is_foreign: bool,
}

/// The unanswered requests. Lists do not depend on a session.
#[derive(Debug, Default)]
pub(crate) struct RoomRequests {
    entry: Option<RoomAnswer>,
    /// Waits for the end of the running session.
    invitation: Option<AcceptedInvitation>,
    has_read_command_line: bool,
    change: Option<(RoomAnswer, RoomChange)>,
    lists: Vec<(RoomAnswer, DriverHandle<RoomBrowser>)>,
    reports: Vec<(RoomAnswer, Receiver<ReportOutcome>)>,
    late_reports: Vec<(RoomAnswer, DriverHandle<LateReporter>)>,
}

impl RoomRequests {
    /// Records the request that has started the current session.
    pub(crate) fn begin_entry(&mut self, answer: RoomAnswer) {
        self.entry = Some(answer);
    }

    pub(crate) const fn take_entry(&mut self) -> Option<RoomAnswer> {
        self.entry.take()
    }

    pub(crate) fn postpone_invitation(&mut self, accepted: AcceptedInvitation) {
        self.invitation = Some(accepted);
    }

    pub(crate) const fn take_invitation(&mut self) -> Option<AcceptedInvitation> {
        self.invitation.take()
    }

    /// Returns `true` only once.
    pub(crate) const fn claim_command_line(&mut self) -> bool {
        !std::mem::replace(&mut self.has_read_command_line, true)
    }

    pub(crate) fn begin_change(&mut self, answer: RoomAnswer, change: RoomChange) {
        self.change = Some((answer, change));
    }

    pub(crate) fn change(&self) -> Option<&RoomChange> {
        self.change.as_ref().map(|(_, change)| change)
    }

    pub(crate) fn change_mut(&mut self) -> Option<&mut RoomChange> {
        self.change.as_mut().map(|(_, change)| change)
    }

    /// Moves the room change, if there is one, to a stage.
    pub(crate) fn advance_change(&mut self, stage: ChangeStage) {
        if let Some(change) = self.change_mut() {
            change.set_stage(stage);
        }
    }

    pub(crate) const fn take_change(&mut self) -> Option<(RoomAnswer, RoomChange)> {
        self.change.take()
    }

    pub(crate) const fn may_begin_list(&self) -> bool {
        self.lists.len() < LISTS_MAX
    }

    pub(crate) fn begin_list(&mut self, answer: RoomAnswer, browser: DriverHandle<RoomBrowser>) {
        self.lists.push((answer, browser));
    }

    /// Takes a list whose thread has finished.
    pub(crate) fn take_list(&mut self) -> Option<(RoomAnswer, Result<Vec<RoomInfo>, EndReason>)> {
        let index = self
            .lists
            .iter()
            .position(|(_, request)| request.is_finished())?;
        let (answer, browser) = self.lists.remove(index);
        let browser = browser
            .join()
            .map_err(|error| EndReason::Closed(CloseReason::Broken(error.to_string())));
        Some((answer, browser.and_then(RoomBrowser::into_result)))
    }

    pub(crate) fn begin_report(&mut self, answer: RoomAnswer, outcome: Receiver<ReportOutcome>) {
        self.reports.push((answer, outcome));
    }

    pub(crate) const fn may_begin_late_report(&self) -> bool {
        self.late_reports.len() < LATE_REPORTS_MAX
    }

    pub(crate) fn begin_late_report(
        &mut self,
        answer: RoomAnswer,
        reporter: DriverHandle<LateReporter>,
    ) {
        self.late_reports.push((answer, reporter));
    }

    /// Takes a report that has an outcome, or whose session is gone.
    pub(crate) fn take_report(&mut self) -> Option<(RoomAnswer, ReportOutcome)> {
        let mut finished = self
            .late_reports
            .extract_if(.., |(_, thread)| thread.is_finished());
        if let Some((answer, thread)) = finished.next() {
            let outcome = thread.join().map(|reporter| reporter.outcome());
            return Some((answer, outcome.unwrap_or(ReportOutcome::Unavailable)));
        }
        let mut reports = self.reports.iter().enumerate();
        let (index, outcome) =
            reports.find_map(|(index, (_, receiver))| match receiver.try_recv() {
                Err(TryRecvError::Empty) => None,
                received => Some((index, received.unwrap_or(ReportOutcome::Unavailable))),
            })?;
        Some((self.reports.remove(index).0, outcome))
    }

    /// Stops and joins all threads. Only for use when the game exits.
    pub(crate) fn finish(self) {
        for (_, browser) in self.lists {
            let _ = browser.join();
        }
        for (_, reporter) in self.late_reports {
            let _ = reporter.join();
        }
    }
}

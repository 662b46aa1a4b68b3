//! This player's own data, with its files and its nodes. It outlasts sessions and scenes.

mod answers;
mod binding;
mod file;
mod folder;
mod store;

use std::{collections::VecDeque, path::PathBuf, rc::Rc};

use godot::prelude::*;
use synced_client::{
    event::SessionEvent,
    player_data::{Link, Mirrors, Notice, OwnStep, Report, Save, SaveFault, Section, SectionSpec},
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Rejection, Transaction},
    player_data::mirror_id,
    time::Micros,
    value::Value,
};

use self::{answers::HeldAnswers, store::Store};
pub(crate) use self::{answers::ScriptAnswer, binding::DataBinding};

/// The longest time for which `session_joined` waits for the data, whose servers may be down.
const JOIN_WAIT_MAX: Micros = Micros::from_secs(3);

/// When a section's request is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Urgency {
    IfDue,
    Now,
}

/// A `session_joined` that waits for the data.
#[derive(Debug, Clone, Copy)]
struct JoinWait {
    /// The local time at which it gives up.
    due: Micros,
    /// Whether the session's later events wait too.
    holds_events: bool,
}

#[derive(Debug, Default)]
pub(crate) struct PlayerData {
    /// The folder of the player's profile.
    folder: Option<PathBuf>,
    /// Replaces that folder once the implicit session has delivered its last changes.
    next_folder: Option<PathBuf>,
    sections: Vec<Section>,
    save: Save,
    store: Option<Store>,
    /// Each section whose file cannot be read, with the message that is yet to be printed.
    unreadable: Vec<(usize, String)>,
    /// The section and the index of each write that the device has undone without a word so far.
    undone: Vec<(usize, usize, SaveFault)>,
    answers: HeldAnswers,
    /// Whether those include the rejection of a transaction on the device's data.
    holds_rejection: bool,
    /// A pass keeps this list while scripts add and remove nodes.
    bindings: Rc<Vec<Rc<DataBinding>>>,
    /// The nodes that have entered the tree since the last pass, and have not emitted `loaded`.
    entered: Vec<Rc<DataBinding>>,
    mirrors: Mirrors,
    /// The section and the index of each property whose new value its nodes do not have yet. The
    /// setter of one property still sees the old values of the next.
    unshown: VecDeque<(usize, usize)>,
    /// Whether a mirror has changed, or a write was answered, since the sections last followed.
    has_news: bool,
    /// Whether a commit has changed a mirror, and has further events.
    is_within_commit: bool,
    join_wait: Option<JoinWait>,
}

impl PlayerData {
    pub(crate) const fn is_used(&self) -> bool {
        !self.sections.is_empty()
    }

    pub(crate) const fn has_news(&self) -> bool {
        self.has_news
    }

    pub(crate) const fn mirrors(&self) -> &Mirrors {
        &self.mirrors
    }

    pub(crate) fn section(&self, index: usize) -> &Section {
        &self.sections[index]
    }

    pub(crate) fn bindings(&self) -> Rc<Vec<Rc<DataBinding>>> {
        Rc::clone(&self.bindings)
    }

    /// Returns the binding of a `SyncedPlayerData` in the tree.
    pub(crate) fn binding_of(&self, node: InstanceId) -> Option<&Rc<DataBinding>> {
        let mut bindings = self.bindings.iter();
        bindings.find(|binding| binding.node().instance_id_unchecked() == node)
    }

    /// Switches to the files of another profile.
    pub(crate) fn set_folder(&mut self, folder: PathBuf) {
        if self.sections.iter().any(Section::is_hosted) {
            self.next_folder = Some(folder);
        } else if self.folder.as_ref() != Some(&folder) {
            self.finish_files();
            (self.folder, self.store) = (Some(folder), None);
            (0..self.sections.len()).for_each(|index| self.load(index));
        }
    }

    /// Reads the file of a section. This is a part of loading a scene, whose `_ready()` needs the
    /// values.
    fn load(&mut self, index: usize) {
        let Some(folder) = &self.folder else { return };
        let store = self.store.get_or_insert_with(|| Store::new(folder.clone()));
        let section = &mut self.sections[index];
        let values = store.open(&section.spec().name).unwrap_or_else(|fault| {
            self.unreadable.push((index, fault));
            Default::default()
        });
        self.save.load(&section.spec().name, values);
        section.load_from_device(&self.save);
    }

    /// Returns the index of a section, or `None` if it is already open with other settings.
    pub(crate) fn open(&mut self, spec: SectionSpec, folder: PathBuf) -> Option<usize> {
        let mut known = self.sections.iter().map(Section::spec).enumerate();
        if let Some((index, known)) = known.find(|(_, known)| known.name == spec.name) {
            let [one, other] =
                [known, &spec].map(|spec| spec.properties.iter().map(|(path, _)| path));
            return (known.write == spec.write && one.eq(other)).then_some(index);
        }
        self.folder.get_or_insert(folder);
        let index = self.sections.len();
        self.sections.push(Section::new(spec));
        self.load(index);
        // A node that enters the tree gets all values anyway.
        while self.sections[index].poll_notice().is_some() {}
        Some(index)
    }

    pub(crate) fn bind(&mut self, binding: Rc<DataBinding>) {
        Rc::make_mut(&mut self.bindings).push(Rc::clone(&binding));
        self.entered.push(binding);
    }

    pub(crate) fn unbind(&mut self, node: InstanceId) {
        for list in [Rc::make_mut(&mut self.bindings), &mut self.entered] {
            list.retain(|binding| binding.node().instance_id_unchecked() != node);
        }
    }

    /// Returns the new nodes whose section is loaded. The others hear of it later.
    pub(crate) fn take_entered(&mut self) -> Vec<Rc<DataBinding>> {
        let mut entered = std::mem::take(&mut self.entered);
        entered.retain(|binding| self.section(binding.section()).is_loaded());
        entered
    }

    pub(crate) fn assign(&mut self, section: usize, index: usize, value: Value) {
        self.sections[section].assign(index, value, &mut self.save);
    }

    /// Applies an event that concerns only a mirror, and returns any other.
    pub(crate) fn apply(&mut self, event: SessionEvent) -> Option<SessionEvent> {
        let is_end = matches!(event, SessionEvent::CommitEnd(_));
        let other = self.mirrors.apply(event);
        self.has_news |= other.is_none() || self.is_within_commit && is_end;
        self.is_within_commit = other.is_none() || self.is_within_commit && !is_end;
        other
    }

    /// Handles an answer that no script will get as a confirmation.
    pub(crate) fn on_answer(&mut self, now: Micros, seq: ClientSeq, answer: Result<(), Rejection>) {
        for section in &mut self.sections {
            section.on_answer(now, seq, answer, &mut self.save);
        }
        self.save.forget(seq);
        self.has_news = true;
    }

    /// Returns the steps of a script's transaction that the device must save.
    pub(crate) fn own_steps(&self, transaction: &Transaction) -> Vec<OwnStep> {
        let sections = self.sections.iter();
        sections
            .flat_map(|section| section.own_steps(transaction))
            .collect()
    }

    /// Lets the confirmation of a proposal wait until these steps are saved.
    pub(crate) fn track(&mut self, seq: ClientSeq, steps: Vec<OwnStep>) {
        self.save.track(seq, steps);
    }

    /// Records that the room has rejected a script's proposal.
    pub(crate) fn untrack(&mut self, seq: ClientSeq) {
        self.holds_rejection |= self.save.is_tracked(seq) && self.holds_answers();
        self.save.forget(seq);
    }

    pub(crate) fn is_tracked(&self, seq: ClientSeq) -> bool {
        self.save.is_tracked(seq)
    }

    /// Queues the room's confirmation of a script's proposal. `is_only_data` if that changes
    /// nothing but this player's data.
    pub(crate) fn hold_confirmation(&mut self, seq: ClientSeq, is_only_data: bool) {
        self.answers.confirm(seq, is_only_data, &mut self.save);
    }

    pub(crate) fn hold_rejection(&mut self, seq: ClientSeq, code: &'static str, message: String) {
        self.answers.reject(seq, code, message);
    }

    pub(crate) fn holds_answers(&self) -> bool {
        !self.answers.is_empty()
    }

    /// Returns the next answer for the scripts, unless it waits for the disk.
    pub(crate) fn next_answer(&mut self) -> Option<ScriptAnswer> {
        let answer = self.answers.pop(&mut self.save);
        self.holds_rejection &= self.holds_answers();
        answer
    }

    /// Whether later commits must wait, because a script that hears why it could not pay must find
    /// the values of that time.
    pub(crate) const fn holds_commits(&self) -> bool {
        self.holds_rejection
    }

    /// Lets the sections follow the session and the device. Their notices wait for
    /// [`Self::follow`].
    pub(crate) fn advance(&mut self, link: Link) {
        for section in &mut self.sections {
            section.follow(link, &self.mirrors, &mut self.save);
        }
        if !self.is_within_commit {
            self.save.end_commit();
        }
        self.follow_device();
    }

    fn follow_device(&mut self) {
        if self.save.refresh() {
            for section in &mut self.sections {
                section.follow_device(&self.save);
            }
        }
    }

    /// Like [`Self::advance`], and returns the notices.
    pub(crate) fn follow(&mut self, link: Link) -> Vec<(usize, Notice)> {
        self.has_news = false;
        self.advance(link);
        let mut notices = Vec::new();
        for (index, section) in self.sections.iter_mut().enumerate() {
            notices.extend(std::iter::from_fn(|| Some((index, section.poll_notice()?))));
        }
        self.unshown
            .extend(notices.iter().filter_map(|notice| match *notice {
                (section, Notice::Changed(index)) => Some((section, index)),
                _ => None,
            }));
        notices
    }

    pub(crate) fn is_unshown(&self, section: usize, index: usize) -> bool {
        self.unshown.contains(&(section, index))
    }

    pub(crate) fn next_unshown(&mut self) -> Option<(usize, usize)> {
        self.unshown.pop_front()
    }

    /// Returns the next player whose data has arrived, with the index of its section.
    pub(crate) fn poll_loaded(&mut self) -> Option<(PlayerId, usize)> {
        std::iter::from_fn(|| self.mirrors.poll_loaded()).find_map(|(player, name)| {
            Some((
                player,
                self.sections
                    .iter()
                    .position(|section| section.spec().name == name)?,
            ))
        })
    }

    pub(crate) fn send(
        &mut self,
        now: Micros,
        urgency: Urgency,
        mut propose: impl FnMut(Transaction) -> Option<ClientSeq>,
    ) {
        for section in &mut self.sections {
            match urgency {
                Urgency::IfDue => section.send_if_due(now, &mut propose),
                Urgency::Now => section.send(now, &mut propose),
            }
        }
    }

    /// Starts to write what is due at the local time `now`, or everything if that is `None`.
    pub(crate) fn write(&mut self, now: Option<Micros>) {
        if let Some(store) = &mut self.store
            && let Some(changes) = self.save.poll_batch(now)
        {
            store.write(changes);
        }
    }

    /// Takes the news from the files. The sections see it when they next follow.
    pub(crate) fn poll_files(&mut self) {
        while let Some(report) = self.store.as_mut().and_then(Store::poll) {
            self.on_report(report);
        }
    }

    /// Waits until the files are complete, because the process may end at any moment.
    pub(crate) fn finish_files(&mut self) {
        self.write(None);
        while self.save.is_writing()
            && let Some(report) = self.store.as_mut().and_then(Store::wait)
        {
            self.on_report(report);
            self.write(None);
        }
    }

    fn on_report(&mut self, report: Report) {
        for (name, path, fault) in self.save.on_report(report) {
            let mut specs = self.sections.iter().map(Section::spec).enumerate();
            if let Some((section, spec)) = specs.find(|(_, spec)| spec.name == name)
                && let Some(index) = spec.properties.iter().position(|(own, _)| *own == path)
            {
                self.undone.push((section, index, fault));
            }
        }
        self.has_news = true;
    }

    pub(crate) fn take_unreadable(&mut self) -> Vec<(usize, String)> {
        std::mem::take(&mut self.unreadable)
    }

    pub(crate) fn take_undone(&mut self) -> Vec<(usize, usize, SaveFault)> {
        std::mem::take(&mut self.undone)
    }

    /// Returns whether `session_joined` must wait, so that its scripts find the data.
    pub(crate) fn postpone_join(&mut self, now: Micros) -> bool {
        let wait = self.join_wait.unwrap_or(JoinWait {
            due: now + JOIN_WAIT_MAX,
            holds_events: false,
        });
        let is_loading = self.sections.iter().any(Section::is_loading);
        self.join_wait = (is_loading && now < wait.due).then_some(wait);
        self.join_wait.is_some()
    }

    pub(crate) const fn is_join_postponed(&self) -> bool {
        self.join_wait.is_some()
    }

    pub(crate) fn holds_events(&self) -> bool {
        self.join_wait.is_some_and(|wait| wait.holds_events)
    }

    /// Has no effect unless the join is postponed, and ends with that wait.
    pub(crate) const fn set_holds_events(&mut self, holds_events: bool) {
        if let Some(wait) = &mut self.join_wait {
            wait.holds_events = holds_events;
        }
    }

    /// Whether a node is the mirror of one of a player's sections.
    pub(crate) fn is_mirror_of(&self, player: PlayerId, node: NodeId) -> bool {
        let mut names = self.sections.iter().map(|section| &section.spec().name);
        node.is_mirror() && names.any(|name| mirror_id(player, name) == node)
    }

    pub(crate) fn end_session(&mut self) {
        let mirrors = std::mem::take(&mut self.mirrors);
        (self.join_wait, self.is_within_commit, self.holds_rejection) = (None, false, false);
        for section in &mut self.sections {
            section.end_session(&mirrors, &mut self.save);
        }
        self.save.end_session();
        self.follow_device();
        if let Some(folder) = self.next_folder.take() {
            self.set_folder(folder);
        }
    }
}

impl Drop for PlayerData {
    fn drop(&mut self) {
        self.save.end_commit();
        self.finish_files();
    }
}

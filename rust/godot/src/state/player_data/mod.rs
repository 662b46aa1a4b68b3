//! This player's own data, with its files and its nodes. It outlasts sessions and scenes.

mod binding;
mod file;

use std::{collections::VecDeque, path::PathBuf, rc::Rc};

use godot::prelude::*;
use synced_client::{
    event::SessionEvent,
    player_data::{Link, Mirrors, Notice, Section, SectionSpec},
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Rejection, Transaction},
    player_data::mirror_id,
    time::Micros,
    value::Value,
};

pub(crate) use self::binding::DataBinding;
use self::file::DataFile;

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
    sections: Vec<(Section, DataFile)>,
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
        &self.sections[index].0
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
        if self.folder.as_ref() != Some(&folder) {
            self.finish_files();
            for (section, file) in &mut self.sections {
                *file = DataFile::open(&folder, &section.spec().name);
                section.load_from_device(|path| file.get(path));
            }
            self.folder = Some(folder);
        }
    }

    /// Returns the index of a section, or `None` if it is already open with other settings.
    pub(crate) fn open(
        &mut self,
        spec: SectionSpec,
        folder: impl FnOnce() -> PathBuf,
    ) -> Option<usize> {
        let mut known = self
            .sections
            .iter()
            .map(|(section, _)| section.spec())
            .enumerate();
        if let Some((index, known)) = known.find(|(_, known)| known.name == spec.name) {
            let [one, other] =
                [known, &spec].map(|spec| spec.properties.iter().map(|(path, _)| path));
            return (known.write == spec.write && one.eq(other)).then_some(index);
        }
        let file = DataFile::open(self.folder.get_or_insert_with(folder), &spec.name);
        let mut section = Section::new(spec);
        section.load_from_device(|path| file.get(path));
        // A node that enters the tree gets all values anyway.
        while section.poll_notice().is_some() {}
        self.sections.push((section, file));
        Some(self.sections.len() - 1)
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
        self.sections[section].0.assign(index, value);
    }

    /// Applies an event that concerns only a mirror, and returns any other.
    pub(crate) fn apply(&mut self, event: SessionEvent) -> Option<SessionEvent> {
        let other = self.mirrors.apply(event);
        self.has_news |= other.is_none();
        other
    }

    pub(crate) fn on_answer(&mut self, now: Micros, seq: ClientSeq, answer: Result<(), Rejection>) {
        for (section, _) in &mut self.sections {
            section.on_answer(now, seq, answer);
        }
        self.has_news = true;
    }

    /// Lets the sections follow the session, and returns their notices.
    pub(crate) fn follow(&mut self, link: Link) -> Vec<(usize, Notice)> {
        self.has_news = false;
        let mut notices = Vec::new();
        for (index, (section, _)) in self.sections.iter_mut().enumerate() {
            section.follow(link, &self.mirrors);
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
                    .position(|(section, _)| section.spec().name == name)?,
            ))
        })
    }

    pub(crate) fn send(
        &mut self,
        now: Micros,
        urgency: Urgency,
        mut propose: impl FnMut(Transaction) -> Option<ClientSeq>,
    ) {
        for (section, _) in &mut self.sections {
            match urgency {
                Urgency::IfDue => section.send_if_due(now, &mut propose),
                Urgency::Now => section.send(now, &mut propose),
            }
        }
    }

    /// Continues to write the files. Returns the errors, each with the index of its section.
    pub(crate) fn save(&mut self, now: Micros) -> Vec<(usize, String)> {
        let files = self.current_files().enumerate();
        files
            .filter_map(|(index, file)| Some((index, file.poll(now)?)))
            .collect()
    }

    /// Waits until the files are complete.
    pub(crate) fn finish_files(&mut self) {
        self.current_files().for_each(DataFile::finish);
    }

    fn current_files(&mut self) -> impl Iterator<Item = &mut DataFile> {
        self.sections.iter_mut().map(|(section, file)| {
            if let Some(values) = section.take_unsaved() {
                file.set(values);
            }
            file
        })
    }

    /// Returns whether `session_joined` must wait, so that its scripts find the data.
    pub(crate) fn postpone_join(&mut self, now: Micros) -> bool {
        let wait = self.join_wait.unwrap_or(JoinWait {
            due: now + JOIN_WAIT_MAX,
            holds_events: false,
        });
        let is_loading = self
            .sections
            .iter()
            .any(|(section, _)| section.is_loading());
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
        let mut names = self
            .sections
            .iter()
            .map(|(section, _)| &section.spec().name);
        node.is_mirror() && names.any(|name| mirror_id(player, name) == node)
    }

    pub(crate) fn end_session(&mut self) {
        let mirrors = std::mem::take(&mut self.mirrors);
        self.join_wait = None;
        self.sections
            .iter_mut()
            .for_each(|(section, _)| section.end_session(&mirrors));
    }
}

//! The device's save as this game knows it: what the files hold, and the changes on their way
//! there.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    id::ClientSeq,
    mutation::{Addition, Rejection},
    time::Micros,
    value::Value,
};

use super::{
    change::{Change, Edit, Files, Rule, Values},
    spec::SectionSpec,
};

/// The least time between two writes that nothing waits for. A script may assign in every frame.
const WRITE_INTERVAL: Micros = Micros::from_millis(250);

/// Why a change is not in the save.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SaveFault {
    /// It does not fit what another instance of the game has saved.
    Refused(Rejection),
    /// A file cannot be read or written. The text says which, and what to do.
    Disk(String),
}

/// News from the files.
#[derive(Debug, Default)]
pub struct Report {
    /// The result of each change of the last [batch](Save::poll_batch), once it is flushed. Empty
    /// if only another instance has written.
    pub results: Vec<Result<(), SaveFault>>,
    /// The present content of some of the files.
    pub files: Files,
}

/// Identifies a script's transaction until it is saved, which may be after its session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(u64);

/// A step of a script's transaction that writes this player's data.
#[derive(Debug, Clone)]
pub struct OwnStep {
    pub(super) section: String,
    pub(super) path: String,
    pub(super) action: Action,
}

#[derive(Debug, Clone)]
pub(super) enum Action {
    Set(Value),
    Add(Addition),
}

/// A transaction that the room has not answered.
#[derive(Debug)]
struct OwnTransaction {
    seq: ClientSeq,
    ticket: Ticket,
    steps: Vec<OwnStep>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    Assignment,
    /// A commit of the room, which may be that of a script's transaction.
    Room(Option<Ticket>),
    /// Nobody waits for the change, and nobody is told if it fails.
    Bookkeeping,
}

/// The values of all sections on the device. The files have the last word: the game sees a change
/// at once, and loses it again if they refuse it.
#[derive(Debug, Default)]
pub struct Save {
    stored: Files,
    /// The stored values after all unsaved changes, unless `is_outdated`.
    shown: Files,
    is_outdated: bool,
    unsaved: VecDeque<(Source, Change)>,
    /// How many of them are being written.
    writing: usize,
    /// The position among them of a commit that may get further edits.
    open_commit: Option<usize>,
    write_at: Micros,
    transactions: VecDeque<OwnTransaction>,
    /// The result of each transaction's latest change. `None` while that is unsaved.
    results: BTreeMap<Ticket, Option<Result<(), SaveFault>>>,
    tickets: u64,
}

impl Save {
    /// Takes what the file of a section holds.
    pub fn load(&mut self, section: &str, values: Values) {
        self.stored.insert(section.to_owned(), values);
        self.is_outdated = true;
        self.refresh();
        // The other sections may have missed news.
        self.is_outdated = true;
    }

    /// Brings the values up to date. Returns whether the sections must
    /// [follow](super::Section::follow_device).
    pub fn refresh(&mut self) -> bool {
        if self.is_outdated {
            self.shown.clone_from(&self.stored);
            for (_, change) in &self.unsaved {
                // The files will refuse it too, and their report has the reason.
                _ = change.apply(&mut self.shown);
            }
        }
        std::mem::take(&mut self.is_outdated)
    }

    /// Records that the sections have seen all of the room's last commit. Only then is it written.
    pub const fn end_commit(&mut self) {
        self.open_commit = None;
    }

    /// Returns the changes to write at the local time `now`, or at once if that is `None`. Their
    /// [report](Self::on_report) precedes the next batch.
    pub fn poll_batch(&mut self, now: Option<Micros>) -> Option<Vec<Change>> {
        let count = self.open_commit.unwrap_or(self.unsaved.len());
        if self.writing > 0 || count == 0 {
            return None;
        }
        if let Some(now) = now {
            let mut sources = self.unsaved.range(..count).map(|(source, _)| source);
            if now < self.write_at && !sources.any(|source| matches!(source, Source::Room(_))) {
                return None;
            }
            self.write_at = now + WRITE_INTERVAL;
        }
        self.writing = count;
        let changes = self.unsaved.range(..count);
        Some(changes.map(|(_, change)| change.clone()).collect())
    }

    /// Whether the report of a batch is expected.
    #[must_use]
    pub const fn is_writing(&self) -> bool {
        self.writing > 0
    }

    /// Takes a report. Returns the section and the path of each write that is undone, unless it
    /// belongs to a transaction, which has a [result](Self::take_result).
    pub fn on_report(&mut self, report: Report) -> Vec<(String, String, SaveFault)> {
        let count = report.results.len().min(self.writing);
        let written: Vec<_> = self.unsaved.drain(..count).collect();
        self.writing -= count;
        self.open_commit = self.open_commit.map(|position| position - count);
        self.stored.extend(report.files);
        self.is_outdated = true;
        let mut undone = Vec::new();
        for ((source, change), result) in written.into_iter().zip(report.results) {
            match (source, result) {
                (Source::Room(Some(ticket)), result) if self.results.contains_key(&ticket) => {
                    let is_last = self.unsaved.iter().all(|(later, _)| *later != source);
                    self.results.insert(ticket, is_last.then_some(result));
                }
                (Source::Bookkeeping, _) | (_, Ok(())) => {}
                (_, Err(fault)) => undone.extend(
                    change
                        .writes()
                        .map(|edit| (edit.section.clone(), edit.path.clone(), fault.clone())),
                ),
            }
        }
        undone
    }

    /// Records that a script has proposed a transaction with these steps, unless there are none.
    pub fn track(&mut self, seq: ClientSeq, steps: Vec<OwnStep>) {
        if !steps.is_empty() {
            self.tickets += 1;
            let ticket = Ticket(self.tickets);
            self.transactions
                .push_back(OwnTransaction { seq, ticket, steps });
        }
    }

    /// Whether the device has yet to save a proposal.
    #[must_use]
    pub fn is_tracked(&self, seq: ClientSeq) -> bool {
        self.transactions.iter().any(|own| own.seq == seq)
    }

    /// Records that the room has confirmed a proposal. Returns its ticket if the device must too.
    pub fn on_confirmed(&mut self, seq: ClientSeq) -> Option<Ticket> {
        let OwnTransaction { ticket, steps, .. } = self.take_transaction(seq)?;
        if !self.results.contains_key(&ticket) {
            // The room already had the values. The files may not, if a script has assigned them.
            let mut change = Change::default();
            let sets = steps.into_iter().filter_map(|step| match step.action {
                Action::Set(to) => Some(((step.section, step.path), to)),
                Action::Add(_) => None,
            });
            for ((section, path), to) in BTreeMap::from_iter(sets) {
                let rule = Rule::Replace(to.clone());
                change.push(Edit {
                    section,
                    path,
                    to,
                    rule,
                });
            }
            self.unsaved.push_back((Source::Room(Some(ticket)), change));
            self.results.insert(ticket, None);
        }
        Some(ticket)
    }

    /// Records that no script will be told of a proposal's confirmation.
    pub fn forget(&mut self, seq: ClientSeq) {
        if let Some(own) = self.take_transaction(seq) {
            self.results.remove(&own.ticket);
        }
    }

    /// Returns whether a confirmed transaction is saved, as soon as that is known.
    pub fn take_result(&mut self, ticket: Ticket) -> Option<Result<(), SaveFault>> {
        self.results.get(&ticket)?.as_ref()?;
        self.results.remove(&ticket)?
    }

    /// Forgets the transactions that the room has not answered.
    pub fn end_session(&mut self) {
        for own in self.transactions.drain(..) {
            self.results.remove(&own.ticket);
        }
        self.end_commit();
    }

    pub(super) fn get(&self, section: &str, path: &str) -> Option<&Value> {
        self.shown.get(section)?.get(path)
    }

    /// Returns the value of a property, which is its default until it is saved.
    pub(super) fn value<'a>(&'a self, spec: &'a SectionSpec, index: usize) -> &'a Value {
        let (path, default) = &spec.properties[index];
        self.get(&spec.name, path).unwrap_or(default)
    }

    /// Whether the room decides on a script's transaction before it gets to `seq`.
    pub(super) fn has_transaction_before(&self, seq: ClientSeq) -> bool {
        self.transactions.front().is_some_and(|own| own.seq < seq)
    }

    pub(super) fn assign(&mut self, spec: &SectionSpec, index: usize, from: Value, to: Value) {
        let path = &spec.properties[index].0;
        let values = self.shown.entry(spec.name.clone()).or_default();
        values.insert(path.clone(), to.clone());
        let waiting = self.unsaved.range_mut(self.writing..).rev();
        let mut last = waiting.take_while(|(source, _)| *source == Source::Assignment);
        if let Some(value) = last.find_map(|(_, change)| change.assigned_mut(&spec.name, path)) {
            *value = to;
            return;
        }
        let mut change = Change::default();
        change.push(edit(spec, path, to, Rule::Assign(from)));
        for default in self.missing_defaults(spec) {
            change.push(default);
        }
        self.unsaved.push_back((Source::Assignment, change));
    }

    /// Takes back an assignment that the room has not accepted, ahead of the room's own commit.
    pub(super) fn undo(&mut self, spec: &SectionSpec, index: usize, from: Value, to: Value) {
        let mut change = Change::default();
        let path = &spec.properties[index].0;
        change.push(edit(spec, path, to, Rule::IfStill(from)));
        let position = self.open_commit.unwrap_or(self.unsaved.len());
        self.unsaved.insert(position, (Source::Bookkeeping, change));
        self.open_commit = self.open_commit.map(|position| position + 1);
        self.is_outdated = true;
    }

    /// Takes a value that the room has changed. A number counts as an addition, unless this game
    /// has set it: the room does not tell, and a sum erases nothing.
    pub(super) fn follow_room(&mut self, spec: &SectionSpec, index: usize, from: Value, to: Value) {
        let path = &spec.properties[index].0;
        // The room has only one transaction of a player at a time.
        let own = self.transactions.front();
        let steps = own.iter().flat_map(|own| &own.steps);
        let additions: Option<Vec<_>> = steps
            .filter(|step| step.section == spec.name && step.path == *path)
            .map(|step| match &step.action {
                Action::Add(addition) => Some(addition.clone()),
                Action::Set(_) => None,
            })
            .collect();
        let is_own = additions.as_ref().is_none_or(|steps| !steps.is_empty());
        let ticket = own.filter(|_| is_own).map(|own| own.ticket);
        let rule = match additions {
            Some(additions) => Rule::Add(from, additions),
            None => Rule::Replace(from),
        };
        let defaults: Vec<_> = self.missing_defaults(spec).collect();
        let (source, change) = self.commit();
        change.push(edit(spec, path, to, rule));
        for default in defaults {
            change.push(default);
        }
        if ticket.is_some() || *source == Source::Bookkeeping {
            *source = Source::Room(ticket);
        }
        self.results.extend(ticket.map(|ticket| (ticket, None)));
    }

    /// Adds an edit to the room's present commit, without anybody waiting for it.
    pub(super) fn note(&mut self, spec: &SectionSpec, path: &str, to: Value, rule: Rule) {
        self.commit().1.push(edit(spec, path, to, rule));
    }

    fn commit(&mut self) -> &mut (Source, Change) {
        self.is_outdated = true;
        let position = *self.open_commit.get_or_insert_with(|| {
            self.unsaved
                .push_back((Source::Bookkeeping, Change::default()));
            self.unsaved.len() - 1
        });
        &mut self.unsaved[position]
    }

    /// A write stores all properties, as on a server, so that a new default changes no old save.
    fn missing_defaults(&self, spec: &SectionSpec) -> impl Iterator<Item = Edit> {
        let stored = self.stored.get(&spec.name);
        let listed = spec.properties.iter();
        listed
            .filter(move |(path, _)| stored.is_none_or(|values| !values.contains_key(path)))
            .map(move |(path, default)| edit(spec, path, default.clone(), Rule::IfMissing))
    }

    fn take_transaction(&mut self, seq: ClientSeq) -> Option<OwnTransaction> {
        let position = self.transactions.iter().position(|own| own.seq == seq)?;
        self.transactions.remove(position)
    }
}

fn edit(spec: &SectionSpec, path: &str, to: Value, rule: Rule) -> Edit {
    Edit {
        section: spec.name.clone(),
        path: path.to_owned(),
        to,
        rule,
    }
}

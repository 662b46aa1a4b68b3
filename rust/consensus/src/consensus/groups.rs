//! [`RunningGroups`]: the groups in memory, indexed by the work that they wait for, so that the
//! cost of a call does not depend on the number of groups.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use synced_protocol::{id::GroupId, time::Micros};

use crate::group::Group;

/// The groups in memory. Every change to a group goes through [`RunningGroups::update`], which
/// keeps the indexes current.
#[derive(Default)]
pub(super) struct RunningGroups {
    slots: BTreeMap<GroupId, Box<Slot>>,
    agenda: Agenda,
}

struct Slot {
    group: Group,
    /// The group's entry in [`Agenda::deadlines`].
    deadline: Option<Micros>,
    /// Whether the group is in [`Agenda::proposing`].
    is_proposing: bool,
}

#[derive(Default)]
struct Agenda {
    deadlines: BTreeSet<(Micros, GroupId)>,
    /// The groups whose queued proposals are due.
    proposing: VecDeque<GroupId>,
}

impl Agenda {
    fn update(&mut self, id: GroupId, slot: &mut Slot) {
        let deadline = slot.group.deadline();
        if deadline != slot.deadline {
            if let Some(before) = std::mem::replace(&mut slot.deadline, deadline) {
                self.deadlines.remove(&(before, id));
            }
            if let Some(deadline) = deadline {
                self.deadlines.insert((deadline, id));
            }
        }
        if !slot.is_proposing && slot.group.has_proposals_due() {
            slot.is_proposing = true;
            self.proposing.push_back(id);
        }
    }
}

impl RunningGroups {
    pub(super) fn get(&self, id: GroupId) -> Option<&Group> {
        self.slots.get(&id).map(|slot| &slot.group)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = GroupId> {
        self.slots.keys().copied()
    }

    /// Returns the lowest id that is at least `from`.
    pub(super) fn first_from(&self, from: GroupId) -> Option<GroupId> {
        self.slots.range(from..).next().map(|(id, _)| *id)
    }

    pub(super) fn count(&self) -> usize {
        self.slots.len()
    }

    pub(super) fn insert(&mut self, id: GroupId, group: Group) {
        let mut slot = Box::new(Slot {
            group,
            deadline: None,
            is_proposing: false,
        });
        self.agenda.update(id, &mut slot);
        self.slots.insert(id, slot);
    }

    pub(super) fn remove(&mut self, id: GroupId) -> Option<Group> {
        let slot = self.slots.remove(&id)?;
        if let Some(deadline) = slot.deadline {
            self.agenda.deadlines.remove(&(deadline, id));
        }
        self.agenda.proposing.retain(|other| *other != id);
        Some(slot.group)
    }

    /// Calls `act` with a group. Returns `None` if the group is not running.
    pub(super) fn update<T>(
        &mut self,
        id: GroupId,
        act: impl FnOnce(&mut Group) -> T,
    ) -> Option<T> {
        let slot = self.slots.get_mut(&id)?;
        let result = act(&mut slot.group);
        self.agenda.update(id, slot);
        Some(result)
    }

    /// Calls `act` with every group. Only for rare events, such as a lost connection.
    pub(super) fn update_all(&mut self, mut act: impl FnMut(&mut Group)) {
        for (id, slot) in &mut self.slots {
            act(&mut slot.group);
            self.agenda.update(*id, slot);
        }
    }

    /// The earliest deadline, and its group.
    pub(super) fn next_deadline(&self) -> Option<(Micros, GroupId)> {
        self.agenda.deadlines.first().copied()
    }

    /// Takes the next group whose proposals were due.
    pub(super) fn take_proposing(&mut self) -> Option<GroupId> {
        let id = self.agenda.proposing.pop_front()?;
        self.slots.get_mut(&id)?.is_proposing = false;
        Some(id)
    }
}

//! A section in a hosted game, where the mirror is only a copy of the device's values.
//!
//! The section's own writes bring the mirror up to date. Every other change of the mirror is passed
//! on to the [`Save`], which may meanwhile have other values.

use synced_protocol::{
    id::PropertyId,
    mutation::{Access, Mutation, Rejection, Transaction},
    player_data::mirror_id,
    value::Value,
};

use super::{Section, Stage, Written};
use crate::player_data::{
    change::{CONFLICT, Rule, is_same, number},
    mirrors::{Mirror, Mirrors},
    save::{Action, OwnStep, Save},
};

/// The entry of a file that names the last mirror which this player has had as a guest. The entries
/// below it hold the values of that mirror which the file has taken into account.
const ROOM_PATH: &str = "@room";

impl Section {
    /// Returns the steps of a transaction that write this section on the device.
    #[must_use]
    pub fn own_steps(&self, transaction: &Transaction) -> Vec<OwnStep> {
        let Some(player) = self.hosted_as else {
            return Vec::new();
        };
        let mirror = mirror_id(player, &self.spec.name);
        let mut found = Vec::new();
        let mut add = |PropertyId(index), action| {
            if let Some((path, _)) = self.spec.properties.get(usize::from(index)) {
                found.push(OwnStep {
                    section: self.spec.name.clone(),
                    path: path.clone(),
                    action,
                });
            }
        };
        for step in &transaction.steps {
            match step {
                Mutation::Add(step) if step.node == mirror => {
                    add(step.property, Action::Add(step.clone()));
                }
                Mutation::SetProperties { node, properties } if *node == mirror => {
                    for (property, value) in properties {
                        add(*property, Action::Set(value.clone()));
                    }
                }
                _ => {}
            }
        }
        found
    }

    pub(super) fn follow_hosted(&mut self, mirror: &Mirror, save: &mut Save) {
        let before = std::mem::replace(&mut self.stage, Stage::Open);
        if before == Stage::Closed {
            self.come_back(mirror, save);
        }
        self.is_room_unnoted |= before != Stage::Open;
        if self.may_be_own_write(mirror, save) {
            return;
        }
        for (index, property) in mirror.properties().enumerate() {
            self.take_room_value(index, &property.value, save);
        }
        if std::mem::take(&mut self.is_room_unnoted)
            && let Some(stamp) = mirror.guest_stamp()
        {
            save.note(&self.spec, ROOM_PATH, stamp.clone(), Rule::Overwrite);
            for property in mirror.properties() {
                let (path, value) = (noted_path(&property.path), property.value.clone());
                save.note(&self.spec, &path, value, Rule::Overwrite);
            }
        }
    }

    /// Takes over the mirror that an earlier session has left in the room. Both it and the device
    /// may have changed since, and the device wins where only one can.
    fn come_back(&mut self, mirror: &Mirror, save: &mut Save) {
        let name = &self.spec.name;
        let is_noted = mirror
            .guest_stamp()
            .is_some_and(|stamp| save.get(name, ROOM_PATH) == Some(stamp));
        for (slot, property) in self.slots.iter_mut().zip(mirror.properties()) {
            slot.begin_room(property.value.clone());
            let noted = save.get(name, &noted_path(&property.path));
            let Some(from) = noted.filter(|_| is_noted).cloned() else {
                continue;
            };
            // With any other access, the difference may be an assignment that is already saved.
            let rule = match (self.spec.write, number(&from)) {
                (Access::Server, Some(_)) => Rule::Add(from, Vec::new()),
                _ => Rule::IfStill(from),
            };
            save.note(&self.spec, &property.path, property.value.clone(), rule);
        }
    }

    /// Whether only the answer to the oldest write can tell who has changed the mirror. Its values
    /// cannot, because an addition may lead to the same ones.
    fn may_be_own_write(&self, mirror: &Mirror, save: &Save) -> bool {
        let Some((seq, written)) = self.in_flight.front() else {
            return false;
        };
        let has_changed = |Written { index, .. }: &Written| {
            mirror
                .value(*index)
                .is_some_and(|value| !is_same(value, &self.slots[*index].in_room))
        };
        !save.has_transaction_before(*seq) && written.iter().any(has_changed)
    }

    /// Passes on a value that this section has not written.
    fn take_room_value(&mut self, index: usize, value: &Value, save: &mut Save) {
        if is_same(&self.slots[index].in_room, value) {
            return;
        }
        let is_overtaken = !is_same(&self.slots[index].value, value);
        self.undo_assignment(index, is_overtaken.then_some(CONFLICT), save);
        let from = std::mem::replace(&mut self.slots[index].in_room, value.clone());
        save.follow_room(&self.spec, index, from, value.clone());
        self.reset_base(index);
        self.is_room_unnoted = true;
    }

    pub(super) fn on_hosted_write(&mut self, write: Vec<Written>, save: &mut Save) {
        for written in write {
            self.take_room_value(written.index, &written.former, save);
            let slot = &mut self.slots[written.index];
            if written.is_assignment && slot.assigned_over.is_some() {
                let has_later = !is_same(&slot.value, &written.sent);
                slot.assigned_over = has_later.then(|| written.sent.clone());
            }
            slot.in_room = written.sent;
            self.reset_base(written.index);
            self.is_room_unnoted = true;
        }
    }

    /// `reason` is `None` if the write may be repeated.
    pub(super) fn on_hosted_rejection(
        &mut self,
        write: &[Written],
        reason: Option<Rejection>,
        save: &mut Save,
    ) {
        // What the device has saved stays, and is not offered to this room again.
        if reason.is_some() && !write.iter().any(|written| written.is_assignment) {
            return;
        }
        for written in write {
            if reason.is_some() && written.is_assignment {
                self.undo_assignment(written.index, reason, save);
            }
            self.reset_base(written.index);
        }
    }

    /// Decides by its values on a write whose answer will never come, and drops the later ones.
    pub(super) fn end_hosted_writes(&mut self, mirrors: &Mirrors, save: &mut Save) {
        let Some(player) = self.hosted_as else { return };
        let mirror = mirrors.get(player, &self.spec.name);
        let is_applied = |written: &Written| {
            let value = mirror.and_then(|mirror| mirror.value(written.index));
            value.is_some_and(|value| is_same(value, &written.sent))
        };
        if let Some((_, write)) = std::mem::take(&mut self.in_flight).pop_front()
            && write.iter().all(is_applied)
        {
            self.on_hosted_write(write, save);
        }
    }

    fn undo_assignment(&mut self, index: usize, reason: Option<Rejection>, save: &mut Save) {
        let before = self.forget_assignment(index);
        let slot = &mut self.slots[index];
        if let Some(before) = before.filter(|before| !is_same(before, &slot.value)) {
            save.undo(&self.spec, index, slot.value.clone(), before);
            slot.undone_by = reason;
        }
    }

    /// Returns the value from before the assignments that the room has not confirmed. The room can
    /// no longer take them back.
    pub(super) fn forget_assignment(&mut self, index: usize) -> Option<Value> {
        for written in self.in_flight.iter_mut().flat_map(|(_, write)| write) {
            written.is_assignment &= written.index != index;
        }
        self.slots[index].assigned_over.take()
    }

    /// Bases the next write on the mirror's value, unless another one precedes it.
    fn reset_base(&mut self, index: usize) {
        if !self.is_in_flight(index) {
            let slot = &mut self.slots[index];
            slot.base.clone_from(&slot.in_room);
        }
    }
}

fn noted_path(path: &str) -> String {
    format!("{ROOM_PATH}/{path}")
}

//! The connections of a room in the order of their ids, with the times of their next packets.

use synced_protocol::{link::ConnectionId, time::Micros};

use super::{connection::Connection, outbound::sender::Sender};
use crate::timers::earliest;

/// A delivery visits the receivers in order, and looks each one up several times. The table
/// therefore tries the last slot and its successor before it searches.
#[derive(Debug, Default)]
pub(super) struct ConnectionTable {
    slots: Vec<Slot>,
    last: usize,
    /// No sender is due before this time.
    deadline: Option<Micros>,
}

#[derive(Debug)]
struct Slot {
    id: ConnectionId,
    send_at: Option<Micros>,
    client: Box<Connection>,
}

impl ConnectionTable {
    pub(super) const fn len(&self) -> usize {
        self.slots.len()
    }

    pub(super) fn get(&self, id: &ConnectionId) -> Option<&Connection> {
        Some(&self.slots[self.find(*id).ok()?].client)
    }

    pub(super) fn get_mut(&mut self, id: &ConnectionId) -> Option<&mut Connection> {
        self.last = self.find(*id).ok()?;
        Some(&mut self.slots[self.last].client)
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = (ConnectionId, &Connection)> {
        self.slots.iter().map(|slot| (slot.id, &*slot.client))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (ConnectionId, &mut Connection)> {
        self.slots
            .iter_mut()
            .map(|slot| (slot.id, &mut *slot.client))
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &Connection> {
        self.slots.iter().map(|slot| &*slot.client)
    }

    pub(super) fn insert(&mut self, id: ConnectionId, client: Connection) {
        let slot = Slot {
            id,
            send_at: None,
            client: Box::new(client),
        };
        match self.find(id) {
            Ok(index) => self.slots[index] = slot,
            Err(index) => self.slots.insert(index, slot),
        }
    }

    pub(super) fn remove(&mut self, id: &ConnectionId) -> Option<Connection> {
        let index = self.find(*id).ok()?;
        Some(*self.slots.remove(index).client)
    }

    #[inline]
    fn find(&self, id: ConnectionId) -> Result<usize, usize> {
        match self.slots.get(self.last..) {
            Some([slot, ..]) if slot.id == id => Ok(self.last),
            Some([_, next, ..]) if next.id == id => Ok(self.last + 1),
            _ => self.slots.binary_search_by_key(&id, |slot| slot.id),
        }
    }
}

// The times of the next packets.
impl ConnectionTable {
    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.deadline
    }

    /// Changes the sender of a joined client, and schedules its next packets.
    pub(super) fn with_sender<T>(
        &mut self,
        id: ConnectionId,
        change: impl FnOnce(&mut Sender) -> T,
    ) -> Option<T> {
        self.last = self.find(id).ok()?;
        let slot = &mut self.slots[self.last];
        if !slot.client.state().is_joined() {
            return None;
        }
        let result = change(&mut slot.client.sender);
        slot.send_at = slot.client.sender.next_send_at();
        self.deadline = earliest([self.deadline, slot.send_at]);
        Some(result)
    }

    /// Returns the next sender from `cursor` on that is due. A pass must run to its end.
    pub(super) fn next_due(
        &mut self,
        now: Micros,
        cursor: &mut usize,
    ) -> Option<(ConnectionId, &Sender)> {
        if self.deadline? > now {
            return None;
        }
        while let Some(slot) = self.slots.get_mut(*cursor) {
            self.last = *cursor;
            *cursor += 1;
            if slot.send_at.take_if(|at| *at <= now).is_some() {
                return Some((slot.id, &self.slots[self.last].client.sender));
            }
        }
        self.deadline = self.slots.iter().filter_map(|slot| slot.send_at).min();
        None
    }
}

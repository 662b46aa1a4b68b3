//! One section of this player's data, across all sessions of a running game.

mod hosted;

use std::collections::VecDeque;

use synced_protocol::{
    id::{ClientSeq, PlayerId, PropertyId},
    mutation::{Guard, Limit, Mutation, Rejection, Spawn, Transaction},
    player_data::{fits_record, mirror_id, record_key, value_hash},
    room_part::RoomFault,
    time::Micros,
    value::Value,
};

use super::{
    change::{CONFLICT, is_same},
    mirrors::{Mirror, Mirrors},
    save::Save,
    spec::SectionSpec,
};

/// The least time between two writes. Each is a transaction between rooms, and a script may assign
/// in every frame.
const WRITE_INTERVAL: Micros = Micros::from_millis(100);
/// The time after which a request is repeated that the servers could not handle.
const RETRY_INTERVAL: Micros = Micros::from_secs(1);

/// The game's connection, as far as it decides where the data is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Link {
    /// The game has no session. The device's values count.
    Offline,
    /// The game is connecting, reconnecting or changing rooms. The present values stay.
    Pending,
    /// The player is in a hosted game, to which it brings the device's values.
    Hosted(PlayerId),
    /// The player is in a room of a service, whose values count.
    Service(PlayerId),
}

/// Something that the game must show. An index counts the properties of the [`SectionSpec`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notice {
    /// The property has another [value](Section::value) than the game has assigned.
    Changed(usize),
    /// All values are now those of the device, or those of the service.
    Loaded,
    /// An assignment to the property was undone.
    Rejected(usize, Rejection),
    /// An assignment was made to the device's value while those of the service were loading.
    TooEarly(usize),
    /// The room refuses the section for the rest of the session.
    Refused(Rejection),
}

/// The state of the section's mirror in the present session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Closed,
    Opening(ClientSeq),
    Open,
    Refused,
}

#[derive(Debug)]
struct Slot {
    /// The value that the game has.
    value: Value,
    /// The value that the mirror has once all writes in flight are confirmed.
    base: Value,
    /// In a hosted game: the mirror's last value that the device has taken into account.
    in_room: Value,
    /// In a hosted game: the value from before the assignments that the room has not confirmed.
    assigned_over: Option<Value>,
    /// Why such an assignment was undone, until the game has the device's value again.
    undone_by: Option<Rejection>,
    /// Whether the value was assigned while the game connected, perhaps to a service.
    is_early: bool,
}

impl Slot {
    /// Starts with a hosted game's mirror that has this value.
    fn begin_room(&mut self, value: Value) {
        self.base.clone_from(&value);
        (self.in_room, self.assigned_over) = (value, None);
    }
}

/// One property of an undecided write.
#[derive(Debug)]
struct Written {
    index: usize,
    /// The base that the write has replaced.
    former: Value,
    sent: Value,
    /// In a hosted game: whether a rejection undoes the value. Otherwise it comes from the device.
    is_assignment: bool,
}

/// The state machine of a section. An assignment is a compare-and-set, so it never overwrites a
/// change that the game has not seen, such as a purchase on another device.
#[derive(Debug)]
pub struct Section {
    spec: SectionSpec,
    slots: Vec<Slot>,
    link: Link,
    stage: Stage,
    /// Whether the values are a service's, which never reach the device's file.
    is_of_service: bool,
    /// This player's id while it is in a hosted game, even if it is reconnecting.
    hosted_as: Option<PlayerId>,
    /// Whether the device lacks the values of a hosted game's mirror, which a return needs.
    is_room_unnoted: bool,
    in_flight: VecDeque<(ClientSeq, Vec<Written>)>,
    send_at: Micros,
    notices: VecDeque<Notice>,
}

impl Section {
    /// Creates a section with its default values.
    #[must_use]
    pub fn new(spec: SectionSpec) -> Self {
        let slot = |(_, value): &(_, Value)| Slot {
            value: value.clone(),
            base: value.clone(),
            in_room: value.clone(),
            assigned_over: None,
            undone_by: None,
            is_early: false,
        };
        Self {
            slots: spec.properties.iter().map(slot).collect(),
            spec,
            link: Link::Offline,
            stage: Stage::Closed,
            is_of_service: false,
            hosted_as: None,
            is_room_unnoted: false,
            in_flight: VecDeque::new(),
            send_at: Micros::ZERO,
            notices: VecDeque::new(),
        }
    }

    /// The definition with which the section was created.
    #[must_use]
    pub const fn spec(&self) -> &SectionSpec {
        &self.spec
    }

    /// Returns the value that the game must have.
    ///
    /// # Panics
    /// Panics if the section has no property at this index.
    #[must_use]
    pub fn value(&self, index: usize) -> &Value {
        &self.slots[index].value
    }

    /// Whether the values are the ones that count in the present session.
    #[must_use]
    pub fn is_loaded(&self) -> bool {
        !matches!(self.link, Link::Service(_)) || self.stage == Stage::Open
    }

    /// Whether the values of a service are still expected.
    #[must_use]
    pub fn is_loading(&self) -> bool {
        !self.is_loaded() && self.stage != Stage::Refused
    }

    /// Returns the next thing that the game must show.
    pub fn poll_notice(&mut self) -> Option<Notice> {
        self.notices.pop_front()
    }

    /// Takes the values of a save that was just loaded.
    pub fn load_from_device(&mut self, save: &Save) {
        if !self.is_of_service {
            self.return_to_device(save);
        }
    }

    /// Takes the values of a save that has [changed](Save::refresh).
    pub fn follow_device(&mut self, save: &Save) {
        if self.is_of_service {
            return;
        }
        for index in 0..self.slots.len() {
            let value = save.value(&self.spec, index);
            if !is_same(&self.slots[index].value, value) {
                self.slots[index].value = value.clone();
                self.forget_assignment(index);
                self.notices.push_back(Notice::Changed(index));
            }
            let reason = self.slots[index].undone_by.take();
            self.notices
                .extend(reason.map(|reason| Notice::Rejected(index, reason)));
        }
    }

    /// Records that a script has assigned a value.
    ///
    /// # Panics
    /// Panics if the section has no property at this index.
    pub fn assign(&mut self, index: usize, value: Value, save: &mut Save) {
        let paths = self
            .spec
            .properties
            .iter()
            .map(|(path, _)| record_key(&self.spec.name, path));
        let values = self
            .slots
            .iter()
            .enumerate()
            .map(|(other, slot)| if other == index { &value } else { &slot.value });
        if !fits_record(paths.zip(values)) {
            let reason = Rejection::TooLarge(Limit::PlayerData);
            return self
                .notices
                .extend([Notice::Changed(index), Notice::Rejected(index, reason)]);
        }
        self.slots[index].is_early =
            !self.is_of_service && (self.link == Link::Pending || self.is_loading());
        let slot = &mut self.slots[index];
        let from = std::mem::replace(&mut slot.value, value);
        if !self.is_of_service && !is_same(&from, &slot.value) {
            slot.assigned_over.get_or_insert_with(|| from.clone());
            save.assign(&self.spec, index, from, slot.value.clone());
        }
    }

    /// Follows the connection and the confirmed values. The game calls this in each frame and after
    /// each commit, once it has reported its [assignments](Self::assign).
    pub fn follow(&mut self, link: Link, mirrors: &Mirrors, save: &mut Save) {
        self.link = link;
        if let Link::Hosted(player) = link {
            self.hosted_as = Some(player);
        }
        for (index, slot) in self.slots.iter_mut().enumerate() {
            if link != Link::Pending
                && std::mem::take(&mut slot.is_early)
                && matches!(link, Link::Service(_))
            {
                self.notices.push_back(Notice::TooEarly(index));
            }
        }
        if self.is_of_service && matches!(link, Link::Offline | Link::Hosted(_)) {
            self.return_to_device(save);
        }
        let player = self.player().or(self.hosted_as);
        let Some(player) = player.filter(|_| self.stage != Stage::Refused) else {
            return;
        };
        let paths = self.spec.properties.iter().map(|(path, _)| path);
        match mirrors.get(player, &self.spec.name) {
            // The world was reset.
            None if self.stage == Stage::Open => self.stage = Stage::Closed,
            Some(mirror) if !mirror.properties().map(|property| &property.path).eq(paths) => {
                self.refuse(Rejection::against_rules(
                    "the room has this section with other properties",
                ));
            }
            Some(mirror) if self.hosted_as.is_some() => self.follow_hosted(mirror, save),
            Some(mirror) if mirror.is_loaded() => self.follow_service(mirror),
            _ => {}
        }
    }

    fn follow_service(&mut self, mirror: &Mirror) {
        let is_first = !std::mem::replace(&mut self.is_of_service, true);
        for (index, confirmed) in mirror
            .properties()
            .map(|property| &property.value)
            .enumerate()
        {
            let Slot { value, base, .. } = &self.slots[index];
            if is_first || confirmed != base && !self.is_in_flight(index) {
                let is_overtaken = !is_first && value != base && value != confirmed;
                self.replace(index, confirmed.clone());
                self.notices
                    .extend(is_overtaken.then_some(Notice::Rejected(index, CONFLICT)));
            }
        }
        if std::mem::replace(&mut self.stage, Stage::Open) != Stage::Open {
            self.notices.push_back(Notice::Loaded);
        }
    }

    /// Passes the next request to `propose`, if one is due at the local time `now`.
    pub fn send_if_due(
        &mut self,
        now: Micros,
        propose: impl FnOnce(Transaction) -> Option<ClientSeq>,
    ) {
        if self.send_at <= now && self.in_flight.is_empty() {
            self.send(now, propose);
        }
    }

    /// Passes the next request to `propose` at once, so that it precedes a transaction or the
    /// player's departure.
    pub fn send(&mut self, now: Micros, propose: impl FnOnce(Transaction) -> Option<ClientSeq>) {
        match (self.player(), self.stage) {
            (Some(player), Stage::Closed) => self.open(player, propose),
            (Some(player), Stage::Opening(_) | Stage::Open) if self.is_loaded() => {
                self.write(now, player, propose)
            }
            _ => {}
        }
    }

    fn open(&mut self, player: PlayerId, propose: impl FnOnce(Transaction) -> Option<ClientSeq>) {
        let mut properties = self.spec.properties.clone();
        if matches!(self.link, Link::Hosted(_)) {
            for ((_, value), slot) in properties.iter_mut().zip(&mut self.slots) {
                value.clone_from(&slot.value);
                slot.begin_room(slot.value.clone());
            }
        }
        let spawn = Spawn::mirror(
            player,
            &self.spec.name,
            self.spec.write,
            properties.into_iter(),
        );
        if let Some(seq) = propose(Mutation::Spawn(spawn).into()) {
            self.stage = Stage::Opening(seq);
        }
    }

    fn write(
        &mut self,
        now: Micros,
        player: PlayerId,
        propose: impl FnOnce(Transaction) -> Option<ClientSeq>,
    ) {
        let node = mirror_id(player, &self.spec.name);
        let changed = (0..)
            .map(PropertyId)
            .zip(&self.slots)
            .filter(|(_, slot)| slot.value != slot.base);
        let (guards, properties): (Vec<_>, Vec<_>) = changed
            .map(|(property, slot)| {
                let hash = value_hash(&slot.base);
                (
                    Guard::ValueIs {
                        node,
                        property,
                        hash,
                    },
                    (property, slot.value.clone()),
                )
            })
            .unzip();
        if !guards.is_empty()
            && let Some(seq) = propose(Transaction {
                guards,
                steps: vec![Mutation::SetProperties { node, properties }],
            })
        {
            let changed = self
                .slots
                .iter_mut()
                .enumerate()
                .filter(|(_, slot)| slot.value != slot.base);
            let write = changed.map(|(index, slot)| Written {
                index,
                former: std::mem::replace(&mut slot.base, slot.value.clone()),
                sent: slot.value.clone(),
                is_assignment: slot.assigned_over.is_some(),
            });
            self.in_flight.push_back((seq, write.collect()));
            self.send_at = now + WRITE_INTERVAL;
        }
    }

    /// Handles the answer to any proposal of the session.
    pub fn on_answer(
        &mut self,
        now: Micros,
        seq: ClientSeq,
        answer: Result<(), Rejection>,
        save: &mut Save,
    ) {
        let position = self.in_flight.iter().position(|(sent, _)| *sent == seq);
        let write = position.and_then(|position| self.in_flight.remove(position));
        let write = write.map(|(_, write)| write).unwrap_or_default();
        let Err(reason) = answer else {
            if self.hosted_as.is_some() {
                self.on_hosted_write(write, save);
            }
            return;
        };
        let is_opening = self.stage == Stage::Opening(seq);
        let is_temporary = match reason {
            Rejection::TooMany
            | Rejection::Locked(_)
            | Rejection::NodeMissing(_)
            | Rejection::Room(RoomFault::Unavailable) => true,
            Rejection::Exhausted(_) => is_opening,
            _ => false,
        };
        if is_temporary && (is_opening || !write.is_empty()) {
            self.send_at = now + RETRY_INTERVAL;
        }
        match reason {
            _ if !is_opening => {}
            // The player has returned, and its mirror is still loading.
            Rejection::NodeExists(_) => {}
            _ if is_temporary => self.stage = Stage::Closed,
            _ => self.refuse(reason),
        }
        let is_repeated = is_temporary || reason == CONFLICT;
        if self.hosted_as.is_some() {
            return self.on_hosted_rejection(&write, (!is_repeated).then_some(reason), save);
        }
        for Written { index, former, .. } in write {
            let mut later = self.in_flight.iter_mut().flat_map(|(_, write)| write);
            if let Some(later) = later.find(|written| written.index == index) {
                // That write expects this one's value, so it fails too.
                later.former = former;
            } else if is_repeated {
                // The write is repeated, unless the mirror turns out to have another value.
                self.slots[index].base = former;
            } else {
                self.replace(index, former);
                self.notices.push_back(Notice::Rejected(index, reason));
            }
        }
    }

    /// Forgets the session. The next room gets the unconfirmed assignments, if their values are
    /// unchanged there.
    pub fn end_session(&mut self, mirrors: &Mirrors, save: &mut Save) {
        self.end_hosted_writes(mirrors, save);
        self.follow(self.link, mirrors, save);
        (self.link, self.stage, self.send_at) = (Link::Pending, Stage::Closed, Micros::ZERO);
        self.hosted_as = None;
        for written in self.in_flight.drain(..).rev().flat_map(|(_, write)| write) {
            self.slots[written.index].base = written.former;
        }
    }

    /// Whether the player is in a hosted game, or in the implicit session.
    #[must_use]
    pub const fn is_hosted(&self) -> bool {
        self.hosted_as.is_some()
    }

    fn is_in_flight(&self, index: usize) -> bool {
        let mut sent = self.in_flight.iter().flat_map(|(_, write)| write);
        sent.any(|written| written.index == index)
    }

    const fn player(&self) -> Option<PlayerId> {
        match self.link {
            Link::Hosted(player) | Link::Service(player) => Some(player),
            Link::Offline | Link::Pending => None,
        }
    }

    fn refuse(&mut self, reason: Rejection) {
        self.stage = Stage::Refused;
        self.notices.push_back(Notice::Refused(reason));
    }

    fn return_to_device(&mut self, save: &Save) {
        for index in 0..self.slots.len() {
            let Slot { value, base, .. } = &self.slots[index];
            let is_lost = self.is_of_service && value != base;
            self.replace(index, save.value(&self.spec, index).clone());
            let reason = Rejection::Room(RoomFault::Unavailable);
            self.notices
                .extend(is_lost.then_some(Notice::Rejected(index, reason)));
        }
        self.is_of_service = false;
        self.notices.push_back(Notice::Loaded);
    }

    fn replace(&mut self, index: usize, value: Value) {
        self.slots[index].base.clone_from(&value);
        if self.slots[index].value != value {
            self.slots[index].value = value;
            self.notices.push_back(Notice::Changed(index));
        }
    }
}

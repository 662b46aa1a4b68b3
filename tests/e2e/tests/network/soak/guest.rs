//! An honest client, which checks the order of everything that it receives.

use std::collections::{BTreeMap, VecDeque};

use synced_client::{
    SessionChannel,
    event::{EndReason, SessionEvent},
};
use synced_harness::{Failure, Outcome, client::HeadlessClient};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    message::Refusal,
    mutation::Mutation,
    room::{Password, RoomRefusal, RoomRequest},
    value::Value,
};

use super::load::{Load, Work, settle, timeout};

/// The first property of a counter or an account.
pub(super) const NUMBER: PropertyId = PropertyId(0);
/// The start of the name of a node whose number rises by one with each write.
pub(super) const COUNTER: &str = "Counter";

/// The names of nodes, and the numbers that they must hold.
pub(super) type Numbers = [(String, i64)];

pub(super) struct Guest {
    load: Load,
    client: HeadlessClient,
    room: RoomRequest,
    player: Option<PlayerId>,
    numbers: BTreeMap<NodeId, (String, i64)>,
    pending: VecDeque<ClientSeq>,
    /// A counter's jump. It is a fault unless `CommitsSkipped` directly follows its commit.
    jump: Option<String>,
    has_commit_ended: bool,
}

impl Guest {
    pub(super) fn join(load: &Load, room: &RoomRequest) -> Outcome<Self> {
        let mut guest = Self {
            load: load.clone(),
            client: load.connect(room)?,
            room: room.clone(),
            player: None,
            numbers: BTreeMap::new(),
            pending: VecDeque::new(),
            jump: None,
            has_commit_ended: false,
        };
        settle(|| {
            guest.poll()?;
            Ok(guest
                .player
                .is_none()
                .then(|| format!("nobody can join {room:?}")))
        })?;
        Ok(guest)
    }

    /// Joins as a new player, who must find exactly these numbers.
    pub(super) fn audit(load: &Load, room: &RoomRequest, numbers: &Numbers) -> Outcome {
        let mut reader = Self::join(load, room)?;
        // A follower may lag, and a room runs its part of a transaction after the outcome.
        settle(|| reader.poll().map(|()| reader.lacks(numbers)))?;
        load.count(Work::Audits, 1);
        reader.leave()
    }

    /// The request for this very room, which cannot create it again if it is lost.
    pub(super) const fn room(&self) -> &RoomRequest {
        &self.room
    }

    pub(super) fn player(&self) -> PlayerId {
        self.player.unwrap()
    }

    pub(super) const fn channel(&mut self) -> &mut SessionChannel {
        self.client.channel()
    }

    pub(super) fn node(&self, name: &str) -> Option<NodeId> {
        let found = self.numbers.iter().find(|(_, it)| it.0 == name);
        found.map(|(node, _)| *node)
    }

    pub(super) fn pending(&self) -> usize {
        self.pending.len()
    }

    pub(super) fn propose(&mut self, mutation: Mutation) {
        self.pending.push_back(self.client.propose(mutation));
    }

    /// Describes an unconfirmed write, or the first number that differs.
    pub(super) fn lacks(&self, numbers: &Numbers) -> Option<String> {
        let room = &self.room;
        if let Some(seq) = self.pending.front() {
            return Some(format!("write {seq} in {room:?} is not confirmed"));
        }
        numbers.iter().find_map(|(name, number)| {
            let found = self.node(name).map(|node| self.numbers[&node].1);
            (found != Some(*number))
                .then(|| format!("{name} in {room:?} is {found:?} instead of {number}"))
        })
    }

    /// Ends the frame, and checks the events that have arrived.
    pub(super) fn poll(&mut self) -> Outcome {
        self.client.flush();
        while let Some(event) = self.client.next_event() {
            self.check(event)
                .map_err(|fault| Failure::new(format!("in {:?}, {fault}", self.room)))?;
        }
        Ok(())
    }

    pub(super) fn leave(self) -> Outcome {
        self.client.leave().map(drop)
    }

    fn check(&mut self, event: SessionEvent) -> Outcome {
        if let Some(jump) = self.jump.take_if(|_| self.has_commit_ended)
            && !matches!(event, SessionEvent::CommitsSkipped)
        {
            return Err(Failure::new(jump));
        }
        self.has_commit_ended = matches!(event, SessionEvent::CommitEnd(_));
        match event {
            SessionEvent::Room(room) => {
                self.room = RoomRequest::Code {
                    code: room.code,
                    password: Password::default(),
                };
            }
            SessionEvent::Joined(joined) if self.player.is_none() || joined.resumed => {
                self.player = Some(joined.player);
            }
            SessionEvent::Spawned(node) => {
                if let Some(Value::Int(number)) = node.spawn.properties.first().map(|it| &it.value)
                {
                    self.numbers
                        .insert(node.spawn.node, (node.spawn.name.clone(), *number));
                }
            }
            SessionEvent::PropertySet {
                node,
                property: NUMBER,
                value: Value::Int(number),
                ..
            } => {
                self.check_number(node, number)?;
            }
            SessionEvent::Despawned { node } => drop(self.numbers.remove(&node)),
            SessionEvent::CommitEnd(end) => end.own.map_or(Ok(()), |seq| self.confirm(seq))?,
            // The counter shows whether it was committed.
            SessionEvent::OutcomeUnknown { seq } => self.confirm(seq)?,
            SessionEvent::Input { .. } => self.load.count(Work::Poses, 1),
            SessionEvent::LiveValue { .. } => self.load.count(Work::LiveValues, 1),
            // On a busy machine, a request times out, or a new room closes before its creator
            // joins.
            SessionEvent::Ended(EndReason::Refused(Refusal::Room(
                RoomRefusal::Unavailable | RoomRefusal::Closed,
            ))) if self.player.is_none() => {
                self.load.count(Work::RepeatedJoins, 1);
                self.client = self.load.connect(&self.room)?;
            }
            SessionEvent::Ended(reason @ (EndReason::Expired | EndReason::Closed(_))) => {
                return Err(timeout(&format!("an honest session ended: {reason:?}")));
            }
            SessionEvent::Joined(_) | SessionEvent::Rejected { .. } | SessionEvent::Ended(_) => {
                return Err(Failure::new(format!("an honest player got {event:?}")));
            }
            _ => {}
        }
        Ok(())
    }

    fn check_number(&mut self, node: NodeId, number: i64) -> Outcome {
        let Some((name, last)) = self.numbers.get_mut(&node) else {
            return Ok(());
        };
        if name.starts_with(COUNTER) && number != *last + 1 {
            let fault = format!("{name} went from {last} to {number}");
            if number <= *last {
                return Err(Failure::new(fault));
            }
            self.jump = Some(fault);
        }
        *last = number;
        Ok(())
    }

    fn confirm(&mut self, seq: ClientSeq) -> Outcome {
        if self.pending.pop_front() != Some(seq) {
            return Err(Failure::new(format!(
                "write {seq} was confirmed twice or out of order"
            )));
        }
        self.load.count(Work::Writes, 1);
        Ok(())
    }
}

//! A player who pays between rooms, sends items and appends to a journal, and records each answer.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use synced_client::event::SessionEvent;
use synced_harness::{
    Outcome,
    bot::{Bot, Tolerance, spawn::NUMBER},
};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId},
    intent,
    mutation::{Guard, Mutation, Transaction},
    room_part::{RoomPart, SceneTransfer},
    time::Micros,
    value::Value,
};
use synced_testbed::{
    Random,
    builders::{set, steps},
};

use super::books::{ITEM, PAGE_LINES, ROOMS, booking, journal_name, room_name};

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Answer {
    Pending,
    Unknown,
    Refused,
    Confirmed(Receipt),
}

/// The commit in the clerk's room with which an operation was confirmed.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Receipt {
    pub(super) index: LogIndex,
    pub(super) time: Micros,
    pub(super) read_at: Instant,
}

/// Appends its number among the appends to the journal, if the journal is unchanged.
#[derive(Debug)]
pub(super) struct Append {
    seq: ClientSeq,
    pub(super) position: usize,
    pub(super) answer: Answer,
}

#[derive(Debug)]
pub(super) struct Payment {
    seq: ClientSeq,
    /// The rooms and the coins that each gets, which add up to zero. The clerk's room is first.
    pub(super) legs: Vec<(usize, i64)>,
    /// The item that moves from the first room to the second.
    pub(super) item: Option<i64>,
    pub(super) answer: Answer,
}

#[derive(Debug, Default)]
pub(super) struct Records {
    pub(super) appends: Vec<Append>,
    pub(super) payments: Vec<Payment>,
}

pub(super) struct Clerk {
    bot: Bot,
    room: usize,
    page: usize,
    random: Random,
    journal: NodeId,
    /// The content and the version of the journal.
    written: (Vec<i64>, LogIndex),
    items: BTreeMap<NodeId, i64>,
    last_commit: Option<Receipt>,
    next_work: Instant,
    records: Records,
}

impl Clerk {
    pub(super) fn new(bot: Bot, room: usize, page: usize, random: Random) -> Self {
        Self {
            bot: bot.tolerating(Tolerance::Rejections),
            room,
            page,
            random,
            journal: NodeId::ROOT,
            written: (Vec::new(), LogIndex::ZERO),
            items: BTreeMap::new(),
            last_commit: None,
            next_work: Instant::now(),
            records: Records::default(),
        }
    }

    pub(super) const fn bot(&self) -> &Bot {
        &self.bot
    }

    /// The numbers of confirmed appends and payments.
    pub(super) fn confirmed(&self) -> [usize; 2] {
        let is_confirmed = |answer| matches!(answer, Answer::Confirmed(_));
        let Records { appends, payments } = &self.records;
        [
            appends
                .iter()
                .filter(|append| is_confirmed(append.answer))
                .count(),
            payments
                .iter()
                .filter(|payment| is_confirmed(payment.answer))
                .count(),
        ]
    }

    pub(super) fn into_records(self) -> Records {
        self.records
    }

    /// The end of the session is no error here, because some procedures cause it.
    pub(super) fn read_events(&mut self) -> Outcome {
        self.bot.flush();
        loop {
            match self.bot.next_event() {
                Ok(Some(event)) => self.apply(event),
                Err(fault) if self.bot.seen().end.is_none() => return Err(fault),
                _ => return Ok(()),
            }
        }
    }

    /// Keeps one append and one payment in progress.
    pub(super) fn work(&mut self) {
        let Records { appends, payments } = &self.records;
        let lines = appends.len().max(payments.len());
        if self.bot.seen().player.is_none()
            || Instant::now() < self.next_work
            || lines == PAGE_LINES
        {
            return;
        }
        // The pace falls, so that a page lasts for minutes on a busy machine.
        self.next_work =
            Instant::now() + Duration::from_millis(self.random.below(30 + lines as u64 / 4));
        let may_pay = payments
            .last()
            .is_none_or(|payment| payment.answer != Answer::Pending);
        if appends
            .last()
            .is_none_or(|append| append.answer != Answer::Pending)
        {
            self.append();
        }
        if may_pay {
            self.pay();
        }
    }

    fn append(&mut self) {
        let (node, (mut list, version)) = (self.journal, self.written.clone());
        let position = list.len();
        list.push(self.records.appends.len() as i64);
        let seq = self.bot.propose(Transaction {
            guards: vec![Guard::VersionIs {
                node,
                property: NUMBER,
                version,
            }],
            steps: vec![set(node, NUMBER, Value::PackedInt64Array(list))],
        });
        self.records.appends.push(Append {
            seq,
            position,
            answer: Answer::Pending,
        });
    }

    fn pay(&mut self) {
        let mut others: Vec<_> = (0..ROOMS.len()).filter(|room| *room != self.room).collect();
        let mut legs = vec![(self.room, 0)];
        for _ in 0..=self.random.below(2) {
            let coins = self.random.between([1, 1_000]) as i64;
            legs[0].1 -= coins;
            legs.push((others.remove(self.random.index(others.len())), coins));
        }
        let part = |&(room, coins): &(usize, i64)| RoomPart {
            room: room_name(room),
            operations: booking(self.page, self.room, self.records.payments.len(), coins),
            ..RoomPart::default()
        };
        let mut parts: Vec<_> = legs.iter().map(part).collect();
        let item = self
            .items
            .first_key_value()
            .filter(|_| self.random.chance(0.5));
        parts[1]
            .transfers
            .extend(item.map(|(&node, _)| SceneTransfer {
                node,
                parent: "Shelf".to_owned(),
                ..SceneTransfer::default()
            }));
        let seq = self.bot.propose(steps(
            parts
                .into_iter()
                .map(|part| Mutation::InRoom(Box::new(part))),
        ));
        self.records.payments.push(Payment {
            seq,
            legs,
            item: item.map(|(_, item)| *item),
            answer: Answer::Pending,
        });
    }

    fn apply(&mut self, event: SessionEvent) {
        match event {
            SessionEvent::Spawned(node) => match &node.spawn.properties[0].value {
                Value::PackedInt64Array(list) if node.spawn.name == journal_name(self.page) => {
                    (self.journal, self.written) =
                        (node.spawn.node, (list.clone(), node.versions[0]));
                }
                Value::Int(item) if node.spawn.name.starts_with(ITEM) => {
                    self.items.insert(node.spawn.node, *item);
                }
                _ => {}
            },
            SessionEvent::Despawned { node } | SessionEvent::Left { node } => {
                self.items.remove(&node);
            }
            SessionEvent::PropertySet {
                node,
                value: Value::PackedInt64Array(list),
                version,
                ..
            } if node == self.journal => self.written = (list, version),
            SessionEvent::CommitEnd(end) => {
                let receipt = Receipt {
                    index: end.log_index,
                    time: end.hlc.physical(),
                    read_at: Instant::now(),
                };
                self.last_commit = Some(receipt);
                if let Some(seq) = end.own {
                    self.answer(seq, Answer::Confirmed(receipt));
                }
            }
            SessionEvent::Outcome { seq, outcome } => self.answer(
                seq,
                match *outcome {
                    intent::Outcome::Committed { .. } => {
                        Answer::Confirmed(self.last_commit.unwrap())
                    }
                    intent::Outcome::Aborted(_) => Answer::Refused,
                },
            ),
            SessionEvent::Rejected { seq, .. } => self.answer(seq, Answer::Refused),
            SessionEvent::OutcomeUnknown { seq } => self.answer(seq, Answer::Unknown),
            _ => {}
        }
    }

    fn answer(&mut self, seq: ClientSeq, answer: Answer) {
        match self
            .records
            .appends
            .last_mut()
            .filter(|append| append.seq == seq)
        {
            Some(append) => append.answer = answer,
            None => {
                self.records
                    .payments
                    .last_mut()
                    .filter(|payment| payment.seq == seq)
                    .unwrap()
                    .answer = answer
            }
        }
    }
}

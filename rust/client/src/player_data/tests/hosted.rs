//! The races between a hosted game's room, the device's files and other instances of the game.

use std::collections::VecDeque;

use proptest::prelude::*;
use synced_protocol::{
    id::{ClientSeq, LogIndex, PropertyId},
    mutation::{Access, Addition, Guard, Lane, Mutation, PropertySpec, Rejection, Transaction},
    player_data::{LOADED_PATH, mirror_id, value_hash},
    time::Micros,
    value::Value::{self, Int},
};

use super::{CONFLICT, ME, spawned};
use crate::{
    event::SessionEvent,
    player_data::{
        Files, Link, Mirrors, Notice, Report, Save, SaveFault, Section, SectionSpec, Ticket,
    },
};

const NAME: &str = "progress";

/// One instance of a game, as the guest of a room that decides only when it is told to.
struct Guest {
    section: Section,
    save: Save,
    mirrors: Mirrors,
    seq: ClientSeq,
    proposed: VecDeque<(ClientSeq, Transaction)>,
    /// The answer that follows the room's last commit.
    answer: Option<(ClientSeq, Result<(), Rejection>)>,
    /// The report that is on its way from the files.
    report: Option<Report>,
    tickets: Vec<Ticket>,
    notices: Vec<Notice>,
}

fn disk(coins: i64) -> Files {
    [(NAME.to_owned(), [("coins".to_owned(), Int(coins))].into())].into()
}

fn int(value: &Value) -> i64 {
    let Int(number) = *value else { panic!() };
    number
}

fn stored(disk: &Files) -> i64 {
    int(&disk[NAME]["coins"])
}

impl Guest {
    /// `mirrors` has the mirror of a player who returns.
    fn join(disk: &Files, write: Access, mirrors: Mirrors) -> Self {
        let mut save = Save::default();
        save.load(NAME, disk[NAME].clone());
        let mut section = Section::new(SectionSpec {
            name: NAME.to_owned(),
            write,
            properties: vec![("coins".to_owned(), Int(0))],
        });
        section.load_from_device(&save);
        let mut guest = Self {
            section,
            save,
            mirrors,
            seq: ClientSeq(0),
            proposed: VecDeque::new(),
            answer: None,
            report: None,
            tickets: Vec::new(),
            notices: Vec::new(),
        };
        guest.send();
        guest.step_room();
        guest.step_room();
        guest.notices.clear();
        guest
    }

    fn new(disk: &Files) -> Self {
        Self::join(disk, Access::Owner, Mirrors::default())
    }

    fn coins(&self) -> i64 {
        int(self.section.value(0))
    }

    fn in_room(&self) -> i64 {
        int(self.mirrors.get(ME, NAME).unwrap().value(0).unwrap())
    }

    fn follow(&mut self) {
        self.section
            .follow(Link::Hosted(ME), &self.mirrors, &mut self.save);
        self.save.end_commit();
        if self.save.refresh() {
            self.section.follow_device(&self.save);
        }
        self.notices
            .extend(std::iter::from_fn(|| self.section.poll_notice()));
    }

    fn send(&mut self) {
        self.follow();
        self.section.send(Micros::ZERO, |transaction| {
            self.seq = self.seq.next();
            self.proposed.push_back((self.seq, transaction));
            Some(self.seq)
        });
    }

    fn assign(&mut self, coins: i64) {
        self.section.assign(0, Int(coins), &mut self.save);
        self.send();
    }

    fn add(&mut self, amount: i64) {
        self.send();
        let transaction = Transaction::from(Mutation::Add(Addition {
            node: mirror_id(ME, NAME),
            property: PropertyId(0),
            amount: Int(amount),
            sum_min: 0.0,
            sum_max: f64::INFINITY,
        }));
        self.seq = self.seq.next();
        self.save
            .track(self.seq, self.section.own_steps(&transaction));
        self.proposed.push_back((self.seq, transaction));
    }

    fn commit(&mut self, coins: i64) {
        self.mirrors.apply(SessionEvent::PropertySet {
            node: mirror_id(ME, NAME),
            property: PropertyId(0),
            value: Int(coins),
            version: LogIndex(1),
        });
        self.follow();
    }

    /// Delivers the next commit or the next answer.
    fn step_room(&mut self) {
        if let Some((seq, answer)) = self.answer.take() {
            if answer.is_ok() {
                self.tickets.extend(self.save.on_confirmed(seq));
            }
            self.save.forget(seq);
            self.section
                .on_answer(Micros::ZERO, seq, answer, &mut self.save);
        } else if let Some((seq, transaction)) = self.proposed.pop_front() {
            self.answer = Some((seq, self.decide(transaction)));
        }
        self.follow();
    }

    fn decide(&mut self, mut transaction: Transaction) -> Result<(), Rejection> {
        if let [Guard::ValueIs { hash, .. }] = transaction.guards[..]
            && hash != value_hash(&Int(self.in_room()))
        {
            return Err(CONFLICT);
        }
        match transaction.steps.remove(0) {
            Mutation::Spawn(mut spawn) => {
                spawn.properties.push(PropertySpec {
                    path: LOADED_PATH.to_owned(),
                    lane: Lane::Spawn,
                    value: Int(77),
                });
                self.mirrors.apply(spawned(spawn));
            }
            Mutation::SetProperties { properties, .. } => self.commit(int(&properties[0].1)),
            Mutation::Add(step) if self.in_room() + int(&step.amount) >= 0 => {
                self.commit(self.in_room() + int(&step.amount));
            }
            _ => return Err(Rejection::OutOfBounds(mirror_id(ME, NAME))),
        }
        Ok(())
    }

    /// Delivers the last report, or else writes or looks at the files.
    fn step_disk(&mut self, disk: &mut Files) {
        if let Some(report) = self.report.take() {
            self.save.on_report(report);
            return self.follow();
        }
        let changes = self.save.poll_batch(None).unwrap_or_default();
        let results = changes.iter().map(|change| change.apply(disk));
        self.report = Some(Report {
            results: results.map(|one| one.map_err(SaveFault::Refused)).collect(),
            files: disk.clone(),
        });
    }

    fn settle(&mut self, disk: &mut Files) {
        for _ in 0..2 {
            while self.answer.is_some() || !self.proposed.is_empty() {
                self.step_room();
            }
            (0..4).for_each(|_| self.step_disk(disk));
            self.send();
        }
    }

    fn results(&mut self) -> Vec<Option<Result<(), SaveFault>>> {
        let tickets = self.tickets.iter();
        tickets.map(|one| self.save.take_result(*one)).collect()
    }
}

#[test]
fn a_transaction_has_no_result_before_the_report_of_its_write() {
    let mut disk = disk(10);
    let mut guest = Guest::new(&disk);
    guest.add(500);
    guest.step_room();
    guest.step_room();
    guest.step_disk(&mut disk);
    assert_eq!((guest.coins(), guest.results()), (510, vec![None]));
    guest.step_disk(&mut disk);
    assert_eq!((stored(&disk), guest.results()), (510, vec![Some(Ok(()))]));
}

#[test]
fn two_instances_cannot_spend_the_same_coins() {
    let mut disk = disk(10);
    let mut guests = [Guest::new(&disk), Guest::new(&disk)];
    guests.iter_mut().for_each(|guest| guest.add(-8));
    guests.iter_mut().for_each(|guest| guest.settle(&mut disk));
    let refusal = SaveFault::Refused(Rejection::OutOfBounds(mirror_id(ME, NAME)));
    assert_eq!(guests[0].results(), [Some(Ok(()))]);
    assert_eq!(guests[1].results(), [Some(Err(refusal))]);
    let coins = [stored(&disk), guests[1].coins(), guests[1].in_room()];
    assert_eq!(coins, [2; 3]);
}

#[test]
fn a_commit_of_the_room_undoes_an_assignment_that_it_overtakes() {
    let mut disk = disk(10);
    let mut guest = Guest::new(&disk);
    guest.add(5);
    guest.assign(0);
    guest.step_disk(&mut disk);
    guest.settle(&mut disk);
    let notices = [Notice::Changed(0), Notice::Rejected(0, CONFLICT)];
    assert_eq!(guest.notices, notices);
    assert_eq!([stored(&disk), guest.coins(), guest.in_room()], [15; 3]);
}

#[test]
fn a_returning_guest_keeps_what_the_device_and_the_room_have_gained_meanwhile() {
    for (write, on_device, in_room, expected) in [
        (Access::Owner, 30, 10, 30),
        (Access::Owner, 10, 15, 15),
        (Access::Owner, 30, 15, 30),
        (Access::Server, 30, 15, 35),
    ] {
        let mut disk = disk(10);
        let mut killed = Guest::join(&disk, write, Mirrors::default());
        killed.settle(&mut disk);
        killed.commit(in_room);
        let values = disk.get_mut(NAME).unwrap();
        values.insert("coins".to_owned(), Int(on_device));
        let mut guest = Guest::join(&disk, write, killed.mirrors);
        guest.settle(&mut disk);
        assert_eq!([stored(&disk), guest.coins()], [expected; 2]);
    }
}

proptest! {
    #[test]
    fn every_addition_of_two_instances_and_their_hosts_counts_once(
        actions in prop::collection::vec((0..2_usize, 0..8, 1..3_i64), 0..120),
    ) {
        let (mut disk, mut sum) = (disk(0), 0);
        let mut guests = [Guest::new(&disk), Guest::new(&disk)];
        for (index, action, amount) in actions {
            let guest = &mut guests[index];
            match action {
                0 => {
                    guest.add(amount);
                    sum += amount;
                }
                // A transaction keeps the mirror locked until it is answered.
                1 if guest.answer.is_none() => {
                    guest.commit(guest.in_room() + amount);
                    sum += amount;
                }
                1..5 => guest.step_room(),
                5 => guest.send(),
                _ => guest.step_disk(&mut disk),
            }
        }
        for index in [0, 1, 0] {
            guests[index].settle(&mut disk);
        }
        for guest in &mut guests {
            prop_assert_eq!([stored(&disk), guest.coins(), guest.in_room()], [sum; 3]);
            prop_assert!(guest.results().iter().all(|result| *result == Some(Ok(()))));
        }
    }
}

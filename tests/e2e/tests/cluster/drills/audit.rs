//! Compares the books of all rooms with the clerks' records and the announced loss.

use std::collections::BTreeSet;

use synced_harness::{Failure, Outcome};

use super::{
    books::Book,
    clerk::{Answer, Records},
    loss::Loss,
};

/// Counts of operations.
#[derive(Debug, Default)]
pub(super) struct Tally {
    confirmed: usize,
    lost_as_announced: usize,
    partial_as_announced: usize,
    items_moved: usize,
}

/// One round. Each list has an element per room.
pub(super) struct Audit<'a> {
    pub(super) page: usize,
    pub(super) before: &'a [Book],
    pub(super) after: &'a [Book],
    pub(super) records: &'a [Records],
}

impl Audit<'_> {
    pub(super) fn check(&self, loss: &Loss, tally: &mut Tally) -> Outcome {
        for (room, (before, after)) in self.before.iter().zip(self.after).enumerate() {
            require(
                before.pages[..self.page] == after.pages[..self.page],
                || format!("an earlier page of room {room} has changed"),
            )?;
            self.check_journal(room, loss, tally)?;
            self.check_holdings(room)?;
        }
        self.check_payments(loss, tally)
    }

    /// An append is a single entry, so the announced loss must be exact.
    fn check_journal(&self, room: usize, loss: &Loss, tally: &mut Tally) -> Outcome {
        let journal = &self.after[room].pages[self.page].journal;
        let mut found = 0;
        for (number, append) in (0..).zip(&self.records[room].appends) {
            let is_kept = journal.get(append.position) == Some(&number);
            found += usize::from(is_kept);
            let is_right = match append.answer {
                Answer::Confirmed(receipt) => is_kept != loss.covers(room, receipt),
                Answer::Refused => !is_kept,
                Answer::Pending | Answer::Unknown => true,
            };
            require(is_right, || {
                format!("room {room} has {journal:?} after {number}: {append:?}")
            })?;
            tally.count(append.answer, is_kept);
        }
        require(found == journal.len(), || {
            format!("room {room} has misplaced lines: {journal:?}")
        })
    }

    /// Each payment has run once in all of its rooms or in none, unless it was named as partial.
    fn check_payments(&self, loss: &Loss, tally: &mut Tally) -> Outcome {
        let mut named = loss.partial().to_vec();
        for (home, records) in self.records.iter().enumerate() {
            for (line, payment) in records.payments.iter().enumerate() {
                let runs: Vec<_> = payment
                    .legs
                    .iter()
                    .map(|&(room, _)| (room, self.after[room].pages[self.page].runs(home, line)))
                    .collect();
                let most = runs.iter().map(|runs| runs.1).max().unwrap();
                let lost_in: BTreeSet<_> = runs
                    .iter()
                    .filter(|runs| runs.1 < most)
                    .map(|runs| runs.0)
                    .collect();
                let is_right = match payment.answer {
                    _ if !lost_in.is_empty() => named
                        .iter()
                        .position(|rooms| *rooms == lost_in)
                        .map(|index| named.remove(index))
                        .is_some(),
                    Answer::Confirmed(receipt) => {
                        most == 1 || (most == 0 && loss.covers(home, receipt))
                    }
                    Answer::Refused => most == 0,
                    Answer::Pending | Answer::Unknown => most <= 1,
                };
                require(is_right, || {
                    format!("the rooms and runs of {payment:?} are {runs:?}")
                })?;
                tally.count(payment.answer, most > 0);
                tally.partial_as_announced += usize::from(!lost_in.is_empty());
                tally.items_moved += usize::from(most > 0 && payment.item.is_some());
            }
        }
        require(named.is_empty(), || {
            format!("whole payments were named as lost in {named:?}")
        })
    }

    /// A room has the coins and items of exactly the parts that it has run. Since whole payments
    /// add up to zero, both are conserved.
    fn check_holdings(&self, room: usize) -> Outcome {
        let page = &self.after[room].pages[self.page];
        let (mut coins, mut items) = (0, self.before[room].items.clone());
        for (home, records) in self.records.iter().enumerate() {
            for (line, payment) in records.payments.iter().enumerate() {
                let Some(leg) = payment.legs.iter().position(|leg| leg.0 == room) else {
                    continue;
                };
                let runs = page.runs(home, line);
                coins += runs * payment.legs[leg].1;
                if let Some(item) = payment.item {
                    *items.entry(item).or_default() += runs * [-1, 1, 0][leg];
                }
            }
        }
        items.retain(|_, count| *count != 0);
        let (found, expected) = ((page.coins(), &self.after[room].items), (coins, &items));
        require(found == expected, || {
            format!("room {room} holds {found:?} instead of {expected:?}")
        })
    }
}

impl Tally {
    pub(super) const fn items_moved(&self) -> usize {
        self.items_moved
    }

    fn count(&mut self, answer: Answer, is_kept: bool) {
        if let Answer::Confirmed(_) = answer {
            self.confirmed += 1;
            self.lost_as_announced += usize::from(!is_kept);
        }
    }
}

fn require(holds: bool, fault: impl FnOnce() -> String) -> Outcome {
    if holds {
        Ok(())
    } else {
        Err(Failure::new(fault()))
    }
}

//! The clerks of one round, who work on their own thread while the operator acts.

use std::{
    mem,
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use synced_client::event::EndReason;
use synced_harness::{Failure, Outcome};
use synced_testbed::{Purpose, Random};

use super::{
    books::{Entrance, ROOMS},
    clerk::{Clerk, Records},
};
use crate::until;

/// The number of confirmations of each kind that demonstrates a clerk's progress.
const PROGRESS: usize = 3;

pub(super) struct Shift(Arc<Mutex<Office>>);

struct Office {
    clerks: Vec<Clerk>,
    is_open: bool,
    fault: Option<Failure>,
}

impl Shift {
    pub(super) fn begin(entrance: Entrance<'_>, page: usize, random: &mut Random) -> Outcome<Self> {
        let clerk = |room| {
            Ok(Clerk::new(
                entrance.enter(room)?,
                room,
                page,
                Random::new(random.next_u64(), Purpose::Players),
            ))
        };
        let clerks = (0..ROOMS.len()).map(clerk).collect::<Outcome<_>>()?;
        let shift = Self(Arc::new(Mutex::new(Office {
            clerks,
            is_open: true,
            fault: None,
        })));
        let office = Arc::downgrade(&shift.0);
        thread::spawn(move || {
            while let Some(office) = office.upgrade() {
                office.lock().unwrap().run_frame();
                thread::sleep(Duration::from_millis(2));
            }
        });
        shift.wait_for_progress()?;
        Ok(shift)
    }

    /// Each room's numbers of confirmed appends and payments.
    pub(super) fn confirmed(&self) -> Vec<[usize; 2]> {
        self.0
            .lock()
            .unwrap()
            .clerks
            .iter()
            .map(Clerk::confirmed)
            .collect()
    }

    pub(super) fn wait_for_progress(&self) -> Outcome {
        let before = self.confirmed();
        self.until_all("each clerk appends and pays", |room, clerk| {
            assert_eq!(clerk.bot().seen().end, None, "the session in room {room}");
            (0..2).all(|kind| clerk.confirmed()[kind] >= before[room][kind] + PROGRESS)
        })
        .map_err(|fault| {
            fault.with(
                "confirmed",
                &format!("{before:?}, then {:?}", self.confirmed()),
            )
        })
    }

    /// Requires that all sessions go on, and that every operation gets an answer.
    pub(super) fn finish(self) -> Outcome<Vec<Records>> {
        self.wait_for_progress()?;
        self.0.lock().unwrap().is_open = false;
        self.until_all("all operations are answered", |_, clerk| {
            clerk.bot().proposals().pending() == 0
        })?;
        self.abandon()
    }

    /// Requires that the servers refuse every session.
    pub(super) fn expect_refusal(self) -> Outcome<Vec<Records>> {
        self.until_all("the old version is refused", |_, clerk| {
            matches!(clerk.bot().seen().end, Some(EndReason::Refused(_)))
        })?;
        self.abandon()
    }

    pub(super) fn abandon(self) -> Outcome<Vec<Records>> {
        let mut office = self.0.lock().unwrap();
        office.fault.take().map_or(Ok(()), Err)?;
        Ok(mem::take(&mut office.clerks)
            .into_iter()
            .map(Clerk::into_records)
            .collect())
    }

    fn until_all(&self, what: &str, holds: impl Fn(usize, &Clerk) -> bool) -> Outcome {
        until(what, || {
            let mut office = self.0.lock().unwrap();
            office.fault.take().map_or(Ok(()), Err)?;
            Ok(office
                .clerks
                .iter()
                .enumerate()
                .all(|(room, clerk)| holds(room, clerk)))
        })
    }
}

impl Office {
    fn run_frame(&mut self) {
        for clerk in &mut self.clerks {
            if let Err(fault) = clerk.read_events() {
                self.fault.get_or_insert(fault);
            } else if self.is_open {
                clerk.work();
            }
        }
    }
}

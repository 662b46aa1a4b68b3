//! The operator's procedures as faults, while a bank is at work in four rooms.
//!
//! After each round, nothing confirmed may be lost beyond what the command has printed, and coins
//! and items must be conserved.

mod audit;
mod bank;
mod books;
mod clerk;
mod loss;
mod power;
mod shift;
mod upgrade;

use std::{fs, path::Path, time::Instant};

use synced_harness::Outcome;
use synced_server_core::{
    backup::ServiceBackup,
    read_snapshot,
    recovery::{NewReplicas, Recovery},
};

use self::{
    audit::{Audit, Tally},
    bank::{Aftermath, Bank},
    books::{Book, ITEMS_PER_ROOM, ROOMS},
    loss::Loss,
    shift::Shift,
};
use crate::rounds;

type Procedure = (&'static str, fn(&mut Bank, Shift) -> Aftermath);

const POWER_CUT: Procedure = ("power cut", Bank::cut_power);
const LOST_DISKS: Procedure = ("lost disks", Bank::lose_disks);
const RESTORE: Procedure = ("restore", Bank::restore_elsewhere);
const NEW_DISKS: Procedure = ("new disks", Bank::replace_disks);
const RELEASE: Procedure = ("release or rollback", Bank::change_version);

#[test]
fn recoveries_and_a_restore_lose_only_what_they_announce() -> Outcome {
    drill("cluster-drills", [POWER_CUT, LOST_DISKS, RESTORE], 3)
}

#[test]
fn many_procedures_in_any_order_lose_only_what_they_announce() -> Outcome {
    drill(
        "cluster-drills-long",
        [POWER_CUT, LOST_DISKS, RESTORE, NEW_DISKS, RELEASE],
        rounds(10),
    )
}

fn drill<const N: usize>(test: &str, mut procedures: [Procedure; N], rounds: usize) -> Outcome {
    let mut bank = Bank::open(test, rounds)?;
    let (mut before, mut tally) = (bank.read(0)?, Tally::default());
    for page in 0..rounds {
        let (began, shift) = (Instant::now(), bank.begin_shift(page)?);
        if page % N == 0 {
            procedures = bank.shuffled(procedures);
        }
        let (name, procedure) = procedures[page % N];
        println!("round {page}: {name}");
        let (records, loss) = procedure(&mut bank, shift)?;
        let after = bank.read(page)?;
        Audit {
            page,
            before: &before,
            after: &after,
            records: &records,
        }
        .check(&loss, &mut tally)?;
        println!(
            "round {page} took {:.1?}; so far {tally:?}",
            began.elapsed()
        );
        before = after;
    }
    assert!(tally.items_moved() > 0);
    bank.close()
}

#[test]
fn many_backups_during_transfers_each_hold_the_exact_total() -> Outcome {
    let mut bank = Bank::open("cluster-drills-backups", 1)?;
    let before = bank.read(0)?;
    let shift = bank.begin_shift(0)?;
    let backups = (0..20)
        .map(|_| bank.back_up())
        .collect::<Outcome<Vec<_>>>()?;
    let records = shift.finish()?;
    let mut in_transfer = 0;
    for (file, loss) in backups {
        let (after, has_open) = read_backup(&file);
        in_transfer += usize::from(has_open);
        let coins: i64 = after.iter().map(|book| book.pages[0].coins()).sum();
        let items: i64 = after.iter().flat_map(|book| book.items.values()).sum();
        assert_eq!((coins, items as usize), (0, ROOMS.len() * ITEMS_PER_ROOM));
        let audit = Audit {
            page: 0,
            before: &before,
            after: &after,
            records: &records,
        };
        audit.check(&loss, &mut Tally::default())?;
        assert!(
            audit
                .check(&Loss::default(), &mut Tally::default())
                .is_err(),
            "the audit must notice a loss that nobody has announced"
        );
    }
    println!("{in_transfer} backups were cut through open transactions");
    assert!(in_transfer > 0);
    bank.close()
}

/// Returns the rooms as a restore creates them, and whether the file has open transactions.
fn read_backup(file: &Path) -> (Vec<Book>, bool) {
    let backup = ServiceBackup::decode(fs::read(file).unwrap().into()).unwrap();
    let restored = Recovery::of_backup(&backup, &NewReplicas::standalone()).unwrap();
    let mut rooms = restored.rooms().iter().filter(|room| room.name.0.is_some());
    let books = rooms.clone().map(|room| {
        Book::of(&read_snapshot(&restored.snapshot(room.group).unwrap().parts).unwrap())
    });
    (
        books.collect(),
        rooms.any(|room| room.completed.len() + room.aborted.len() > 0),
    )
}
